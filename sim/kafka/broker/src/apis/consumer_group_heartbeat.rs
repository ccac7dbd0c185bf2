//! ConsumerGroupHeartbeat (KIP-848): members use it to join a consumer group, renew their session, report
//! their partitions and leave.

use trial_coordinator::ClusterMetadata;
use trial_metadata::feature::GROUP_VERSION_FEATURE;
use trial_node::view::CoordinatorKind;
use trial_wire::ErrorCode;
use trial_wire::messages::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};

use super::Call;
use super::coordinated::{self, CoordinatorRequest};

pub(super) fn serve(call: &mut Call<'_, '_>, request: ConsumerGroupHeartbeatRequest) {
    if call.broker.published.feature_level(GROUP_VERSION_FEATURE) == 0 {
        let refusal = request.refuse(call.token.api_version, ErrorCode::UnsupportedVersion);
        return call.respond(refusal.into());
    }
    coordinated::serve(call, request);
}

impl CoordinatorRequest for ConsumerGroupHeartbeatRequest {
    type Response = ConsumerGroupHeartbeatResponse;
    const KIND: CoordinatorKind = CoordinatorKind::Group;

    fn key(&self) -> &str {
        &self.group_id
    }

    fn refuse(&self, _: i16, error: ErrorCode) -> ConsumerGroupHeartbeatResponse {
        ConsumerGroupHeartbeatResponse::default().with_error_code(error.code())
    }
}
