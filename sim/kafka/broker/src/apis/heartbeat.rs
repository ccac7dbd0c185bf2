//! Heartbeat: a member of a classic group renews its session.

use trial_node::view::CoordinatorKind;
use trial_wire::ErrorCode;
use trial_wire::messages::{HeartbeatRequest, HeartbeatResponse};

use super::coordinated::CoordinatorRequest;

impl CoordinatorRequest for HeartbeatRequest {
    type Response = HeartbeatResponse;
    const KIND: CoordinatorKind = CoordinatorKind::Group;

    fn key(&self) -> &str {
        &self.group_id
    }

    fn refuse(&self, _: i16, error: ErrorCode) -> HeartbeatResponse {
        match error {
            // Heartbeats succeed while the group is loading.
            ErrorCode::CoordinatorLoadInProgress => HeartbeatResponse::default(),
            error => HeartbeatResponse::default().with_error_code(error.code()),
        }
    }
}
