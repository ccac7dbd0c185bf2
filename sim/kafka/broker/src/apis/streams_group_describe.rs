//! StreamsGroupDescribe (KIP-1071): returns the state, topology, members and tasks of streams groups.

use trial_node::view::CoordinatorKind;
use trial_wire::messages::streams_group_describe_response::DescribedGroup;
use trial_wire::messages::{StreamsGroupDescribeRequest, StreamsGroupDescribeResponse};
use trial_wire::{ErrorCode, RequestKind, ResponseKind};

use super::Call;
use super::coordinated::{Part, answers, by_partition, serve_parts};
use super::streams_group_heartbeat::has_streams_groups;

pub(super) fn serve(call: &mut Call<'_, '_>, request: StreamsGroupDescribeRequest) {
    if !has_streams_groups(call.broker) {
        let version = call.token.api_version;
        let refusal = refuse(&request.into(), version, ErrorCode::UnsupportedVersion);
        return call.respond(refusal);
    }
    let kind = CoordinatorKind::Group;
    let parts = by_partition(call.broker, kind, request.group_ids, |group| group.as_str());
    let parts = parts.into_iter().map(|(partition, groups)| {
        let part = StreamsGroupDescribeRequest::default()
            .with_group_ids(groups)
            .with_include_authorized_operations(request.include_authorized_operations)
            .with_include_topology_description(request.include_topology_description);
        Part::Ask(partition, part.into(), refuse)
    });
    serve_parts(call, kind, parts.collect(), merge);
}

pub(super) fn refuse(request: &RequestKind, _: i16, error: ErrorCode) -> ResponseKind {
    let RequestKind::StreamsGroupDescribe(request) = request else { unreachable!("wrong request type") };
    let groups = request
        .group_ids
        .iter()
        .map(|group| DescribedGroup::default().with_group_id(group.clone()).with_error_code(error.code()));
    StreamsGroupDescribeResponse::default().with_groups(groups.collect()).into()
}

fn merge(parts: Vec<ResponseKind>) -> ResponseKind {
    let groups = answers!(parts, StreamsGroupDescribe).flat_map(|response| response.groups);
    StreamsGroupDescribeResponse::default().with_groups(groups.collect()).into()
}
