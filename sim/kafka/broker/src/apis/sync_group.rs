//! SyncGroup: the leader of a classic group submits the assignments, and each member receives its own.

use trial_node::view::CoordinatorKind;
use trial_wire::ErrorCode;
use trial_wire::messages::{SyncGroupRequest, SyncGroupResponse};

use super::coordinated::CoordinatorRequest;

impl CoordinatorRequest for SyncGroupRequest {
    type Response = SyncGroupResponse;
    const KIND: CoordinatorKind = CoordinatorKind::Group;

    fn key(&self) -> &str {
        &self.group_id
    }

    fn refuse(&self, _: i16, error: ErrorCode) -> SyncGroupResponse {
        SyncGroupResponse::default().with_error_code(error.code())
    }
}
