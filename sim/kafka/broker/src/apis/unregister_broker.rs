//! UnregisterBroker (KIP-631): permanently removes a broker from the cluster.

use trial_metadata::{ControllerResult, QuorumController};
use trial_wire::ErrorCode;
use trial_wire::messages::{UnregisterBrokerRequest, UnregisterBrokerResponse};

use super::controller_request::{ControllerContext, ControllerRequest};

impl ControllerRequest for UnregisterBrokerRequest {
    type Response = UnregisterBrokerResponse;

    fn decide(
        &self,
        controller: &mut QuorumController,
        _: &mut ControllerContext<'_>,
    ) -> ControllerResult<UnregisterBrokerResponse> {
        controller.unregister_broker(self)
    }

    fn refuse(&self, error: ErrorCode) -> UnregisterBrokerResponse {
        UnregisterBrokerResponse::default().with_error_code(error.code())
    }
}
