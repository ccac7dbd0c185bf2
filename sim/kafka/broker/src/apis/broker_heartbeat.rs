//! BrokerHeartbeat (KIP-631): a broker renews its session and can ask to be unfenced or shut down.

use trial_metadata::{ControllerResult, QuorumController};
use trial_wire::ErrorCode;
use trial_wire::messages::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};

use super::controller_request::{ControllerContext, ControllerRequest};

impl ControllerRequest for BrokerHeartbeatRequest {
    type Response = BrokerHeartbeatResponse;

    fn decide(
        &self,
        controller: &mut QuorumController,
        at: &mut ControllerContext<'_>,
    ) -> ControllerResult<BrokerHeartbeatResponse> {
        controller.broker_heartbeat(at.now.mono, self)
    }

    fn refuse(&self, error: ErrorCode) -> BrokerHeartbeatResponse {
        BrokerHeartbeatResponse::default().with_error_code(error.code())
    }
}
