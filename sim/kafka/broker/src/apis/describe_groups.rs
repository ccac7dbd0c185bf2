//! DescribeGroups: returns the state and members of classic groups.

use trial_node::view::CoordinatorKind;
use trial_wire::messages::describe_groups_response::DescribedGroup;
use trial_wire::messages::{DescribeGroupsRequest, DescribeGroupsResponse};
use trial_wire::{ErrorCode, RequestKind, ResponseKind};

use super::Call;
use super::coordinated::{Part, answers, by_partition, serve_parts};

pub(super) fn serve(call: &mut Call<'_, '_>, request: DescribeGroupsRequest) {
    let kind = CoordinatorKind::Group;
    let parts = by_partition(call.broker, kind, request.groups, |group| group.as_str());
    let parts = parts.into_iter().map(|(partition, groups)| {
        let part = DescribeGroupsRequest::default()
            .with_groups(groups)
            .with_include_authorized_operations(request.include_authorized_operations);
        Part::Ask(partition, part.into(), refuse)
    });
    serve_parts(call, kind, parts.collect(), merge);
}

pub(super) fn refuse(request: &RequestKind, _: i16, error: ErrorCode) -> ResponseKind {
    let RequestKind::DescribeGroups(request) = request else { unreachable!("wrong request type") };
    let groups = request
        .groups
        .iter()
        .map(|group| DescribedGroup::default().with_group_id(group.clone()).with_error_code(error.code()));
    DescribeGroupsResponse::default().with_groups(groups.collect()).into()
}

fn merge(parts: Vec<ResponseKind>) -> ResponseKind {
    let groups = answers!(parts, DescribeGroups).flat_map(|response| response.groups);
    DescribeGroupsResponse::default().with_groups(groups.collect()).into()
}
