//! DescribeShareGroupOffsets, AlterShareGroupOffsets and DeleteShareGroupOffsets (KIP-932). The group's
//! coordinator serves them, with the help of share coordinators.

use trial_node::view::CoordinatorKind;
use trial_wire::messages::describe_share_group_offsets_response::DescribeShareGroupOffsetsResponseGroup;
use trial_wire::messages::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, DeleteShareGroupOffsetsRequest,
    DeleteShareGroupOffsetsResponse, DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse,
};
use trial_wire::{ErrorCode, RequestKind, ResponseKind};

use super::Call;
use super::coordinated::{self, CoordinatorRequest, Part, answers, serve_parts};

pub(super) fn describe(call: &mut Call<'_, '_>, request: DescribeShareGroupOffsetsRequest) {
    let kind = CoordinatorKind::Group;
    let parts = request.groups.into_iter().map(|group| {
        let partition = call.broker.coordinator_partition(kind, &group.group_id);
        let part = DescribeShareGroupOffsetsRequest::default().with_groups(vec![group]).into();
        match call.broker.published.has_share_groups() {
            true => Part::Ask(partition, part, refuse_describe),
            false => {
                Part::Done(refuse_describe(&part, call.token.api_version, ErrorCode::UnsupportedVersion))
            }
        }
    });
    serve_parts(call, kind, parts.collect(), merge);
}

/// Serves a request that alters or deletes offsets.
pub(super) fn change<R: CoordinatorRequest>(call: &mut Call<'_, '_>, request: R) {
    let error = if !call.broker.published.has_share_groups() {
        ErrorCode::UnsupportedVersion
    } else if request.key().is_empty() {
        ErrorCode::InvalidGroupId
    } else {
        return coordinated::serve(call, request);
    };
    call.respond(request.refuse(call.token.api_version, error).into());
}

pub(super) fn refuse_describe(request: &RequestKind, _: i16, error: ErrorCode) -> ResponseKind {
    let RequestKind::DescribeShareGroupOffsets(request) = request else { unreachable!("wrong request type") };
    let groups = request.groups.iter().map(|group| {
        DescribeShareGroupOffsetsResponseGroup::default()
            .with_group_id(group.group_id.clone())
            .with_error_code(error.code())
    });
    DescribeShareGroupOffsetsResponse::default().with_groups(groups.collect()).into()
}

fn merge(parts: Vec<ResponseKind>) -> ResponseKind {
    let groups = answers!(parts, DescribeShareGroupOffsets).flat_map(|response| response.groups);
    DescribeShareGroupOffsetsResponse::default().with_groups(groups.collect()).into()
}

impl CoordinatorRequest for AlterShareGroupOffsetsRequest {
    type Response = AlterShareGroupOffsetsResponse;
    const KIND: CoordinatorKind = CoordinatorKind::Group;

    fn key(&self) -> &str {
        &self.group_id
    }

    fn refuse(&self, _: i16, error: ErrorCode) -> AlterShareGroupOffsetsResponse {
        AlterShareGroupOffsetsResponse::default().with_error_code(error.code())
    }
}

impl CoordinatorRequest for DeleteShareGroupOffsetsRequest {
    type Response = DeleteShareGroupOffsetsResponse;
    const KIND: CoordinatorKind = CoordinatorKind::Group;

    fn key(&self) -> &str {
        &self.group_id
    }

    fn refuse(&self, _: i16, error: ErrorCode) -> DeleteShareGroupOffsetsResponse {
        DeleteShareGroupOffsetsResponse::default().with_error_code(error.code())
    }
}
