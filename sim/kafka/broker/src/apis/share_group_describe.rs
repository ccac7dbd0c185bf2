//! ShareGroupDescribe (KIP-932): returns the state, members and assignments of share groups.

use trial_node::view::CoordinatorKind;
use trial_wire::messages::share_group_describe_response::DescribedGroup;
use trial_wire::messages::{ShareGroupDescribeRequest, ShareGroupDescribeResponse};
use trial_wire::{ErrorCode, RequestKind, ResponseKind};

use super::Call;
use super::coordinated::{Part, answers, by_partition, serve_parts};

pub(super) fn serve(call: &mut Call<'_, '_>, request: ShareGroupDescribeRequest) {
    let version = call.token.api_version;
    if !call.broker.published.has_share_groups() {
        let refusal = refuse(&request.into(), version, ErrorCode::UnsupportedVersion);
        return call.respond(refusal);
    }

    let kind = CoordinatorKind::Group;
    let about = |groups| RequestKind::from(ShareGroupDescribeRequest::default().with_group_ids(groups));
    let (nameless, named): (Vec<_>, Vec<_>) = request.group_ids.into_iter().partition(|id| id.is_empty());
    let mut parts = vec![Part::Done(refuse(&about(nameless), version, ErrorCode::InvalidGroupId))];
    for (partition, groups) in by_partition(call.broker, kind, named, |group| group.as_str()) {
        parts.push(Part::Ask(partition, about(groups), refuse));
    }
    serve_parts(call, kind, parts, merge);
}

pub(super) fn refuse(request: &RequestKind, _: i16, error: ErrorCode) -> ResponseKind {
    let RequestKind::ShareGroupDescribe(request) = request else { unreachable!("wrong request type") };
    let groups = request
        .group_ids
        .iter()
        .map(|group| DescribedGroup::default().with_group_id(group.clone()).with_error_code(error.code()));
    ShareGroupDescribeResponse::default().with_groups(groups.collect()).into()
}

fn merge(parts: Vec<ResponseKind>) -> ResponseKind {
    let groups = answers!(parts, ShareGroupDescribe).flat_map(|response| response.groups);
    ShareGroupDescribeResponse::default().with_groups(groups.collect()).into()
}
