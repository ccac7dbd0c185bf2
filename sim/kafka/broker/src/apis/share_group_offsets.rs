//! DescribeShareGroupOffsets, AlterShareGroupOffsets and DeleteShareGroupOffsets (KIP-932). The group's
//! coordinator serves them, with the help of share coordinators.

use trial_node::view::CoordinatorKind;
use trial_node::{Io, Now};
use trial_wire::messages::describe_share_group_offsets_response::DescribeShareGroupOffsetsResponseGroup;
use trial_wire::messages::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, DeleteShareGroupOffsetsRequest,
    DeleteShareGroupOffsetsResponse, DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse,
};
use trial_wire::{ErrorCode, RequestKind, ResponseKind, StrBytes};

use super::Caller;
use super::coordinated::{self, CoordinatorRequest, Part, answers, serve_parts};
use crate::Broker;

pub(super) fn describe(
    broker: &mut Broker,
    now: Now,
    io: &mut Io<'_>,
    (caller, client_id): (Caller, &StrBytes),
    request: DescribeShareGroupOffsetsRequest,
) {
    let kind = CoordinatorKind::Group;
    let parts = request.groups.into_iter().map(|group| {
        let partition = broker.coordinator_partition(kind, &group.group_id);
        let part = DescribeShareGroupOffsetsRequest::default().with_groups(vec![group]).into();
        match broker.published.has_share_groups() {
            true => Part::Ask(partition, part, refuse_describe),
            false => {
                Part::Done(refuse_describe(&part, caller.token.api_version, ErrorCode::UnsupportedVersion))
            }
        }
    });
    serve_parts(broker, now, io, (caller, client_id), kind, parts.collect(), merge);
}

/// Serves a request that alters or deletes offsets.
pub(super) fn change<R: CoordinatorRequest>(
    broker: &mut Broker,
    now: Now,
    io: &mut Io<'_>,
    (caller, client_id): (Caller, &StrBytes),
    request: R,
) {
    let error = if !broker.published.has_share_groups() {
        ErrorCode::UnsupportedVersion
    } else if request.key().is_empty() {
        ErrorCode::InvalidGroupId
    } else {
        return coordinated::serve(broker, now, io, (caller, client_id), request);
    };
    broker.connections.respond(io, caller.token, request.refuse(caller.token.api_version, error).into());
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
