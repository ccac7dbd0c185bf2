//! ListGroups: lists the groups this broker coordinates.

use trial_node::view::CoordinatorKind;
use trial_wire::messages::{ListGroupsRequest, ListGroupsResponse};
use trial_wire::{ErrorCode, RequestKind, ResponseKind};

use super::Call;
use super::coordinated::{answers, serve_all};

pub(super) fn serve(call: &mut Call<'_, '_>, request: &ListGroupsRequest) {
    serve_all(call, CoordinatorKind::Group, request, (refuse, merge));
}

fn refuse(_: &RequestKind, _: i16, error: ErrorCode) -> ResponseKind {
    ListGroupsResponse::default().with_error_code(error.code()).into()
}

/// Returns all groups or the first error, since a client could not detect a partial list.
fn merge(parts: Vec<ResponseKind>) -> ResponseKind {
    let mut merged = ListGroupsResponse::default();
    for response in answers!(parts, ListGroups) {
        if response.error_code != 0 {
            return ListGroupsResponse::default().with_error_code(response.error_code).into();
        }
        merged.groups.extend(response.groups);
    }
    merged.into()
}
