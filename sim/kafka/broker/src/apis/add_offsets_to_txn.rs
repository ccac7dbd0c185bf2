//! AddOffsetsToTxn (KIP-98): adds a group's `__consumer_offsets` partition to a transaction.

use trial_node::view::CoordinatorKind;
use trial_wire::ErrorCode;
use trial_wire::messages::{AddOffsetsToTxnRequest, AddOffsetsToTxnResponse};

use super::coordinated::CoordinatorRequest;

impl CoordinatorRequest for AddOffsetsToTxnRequest {
    type Response = AddOffsetsToTxnResponse;
    const KIND: CoordinatorKind = CoordinatorKind::Transaction;

    fn key(&self) -> &str {
        &self.transactional_id
    }

    fn refuse(&self, _: i16, error: ErrorCode) -> AddOffsetsToTxnResponse {
        AddOffsetsToTxnResponse::default().with_error_code(error.code())
    }
}
