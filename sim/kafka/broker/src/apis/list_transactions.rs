//! ListTransactions (KIP-664, KIP-994): lists the transactional ids this broker coordinates.

use trial_node::view::CoordinatorKind;
use trial_wire::messages::{ListTransactionsRequest, ListTransactionsResponse};
use trial_wire::{ErrorCode, RequestKind, ResponseKind};

use super::Call;
use super::coordinated::{answers, serve_all};

pub(super) fn serve(call: &mut Call<'_, '_>, request: &ListTransactionsRequest) {
    serve_all(call, CoordinatorKind::Transaction, request, (refuse, merge));
}

fn refuse(_: &RequestKind, _: i16, error: ErrorCode) -> ResponseKind {
    ListTransactionsResponse::default().with_error_code(error.code()).into()
}

/// Returns all transactions or the first error, since a client could not detect a partial list.
fn merge(parts: Vec<ResponseKind>) -> ResponseKind {
    let mut merged = ListTransactionsResponse::default();
    for response in answers!(parts, ListTransactions) {
        if response.error_code != 0 {
            return ListTransactionsResponse::default().with_error_code(response.error_code).into();
        }
        // Every coordinator reports the same unknown states.
        merged.unknown_state_filters = response.unknown_state_filters;
        merged.transaction_states.extend(response.transaction_states);
    }
    merged.into()
}
