//! AssignReplicasToDirs (KIP-858): a broker reports the log directory of each replica to the active
//! controller.

use trial_metadata::{ControllerResult, QuorumController};
use trial_wire::ErrorCode;
use trial_wire::messages::{AssignReplicasToDirsRequest, AssignReplicasToDirsResponse};

use super::controller_request::{ControllerContext, ControllerRequest};

impl ControllerRequest for AssignReplicasToDirsRequest {
    type Response = AssignReplicasToDirsResponse;

    fn decide(
        &self,
        controller: &mut QuorumController,
        _: &mut ControllerContext<'_>,
    ) -> ControllerResult<AssignReplicasToDirsResponse> {
        controller.assign_replicas_to_dirs(self)
    }

    fn refuse(&self, error: ErrorCode) -> AssignReplicasToDirsResponse {
        AssignReplicasToDirsResponse::default().with_error_code(error.code())
    }
}
