//! AlterPartitionReassignments (KIP-455), served by the active controller.

use trial_metadata::{ControllerResult, QuorumController};
use trial_wire::ErrorCode;
use trial_wire::messages::{AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse};

use super::controller_request::{ControllerContext, ControllerRequest};

impl ControllerRequest for AlterPartitionReassignmentsRequest {
    type Response = AlterPartitionReassignmentsResponse;

    fn decide(
        &self,
        controller: &mut QuorumController,
        _: &mut ControllerContext<'_>,
    ) -> ControllerResult<AlterPartitionReassignmentsResponse> {
        controller.alter_partition_reassignments(self)
    }

    fn refuse(&self, error: ErrorCode) -> AlterPartitionReassignmentsResponse {
        AlterPartitionReassignmentsResponse::default().with_error_code(error.code())
    }
}
