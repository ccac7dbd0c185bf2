//! OffsetCommit: stores a group's consumed offsets. The sender need not be a member.

use trial_node::view::CoordinatorKind;
use trial_wire::messages::offset_commit_request::OffsetCommitRequestTopic;
use trial_wire::messages::offset_commit_response::OffsetCommitResponseTopic;
use trial_wire::messages::{OffsetCommitRequest, OffsetCommitResponse};
use trial_wire::{ErrorCode, RequestKind, ResponseKind, refusal};

use super::Call;
use super::coordinated::{Part, answers, serve_parts};
use super::known_partitions::take_unknown;
use crate::Broker;

/// The first version that names topics by id.
const TOPIC_ID_VERSION: i16 = 10;

pub(super) fn serve(call: &mut Call<'_, '_>, mut request: OffsetCommitRequest) {
    let kind = CoordinatorKind::Group;
    let mut parts = Vec::with_capacity(3);
    if call.token.api_version >= TOPIC_ID_VERSION {
        let (named, unknown) = name_topics(call.broker, &mut request);
        parts.extend([
            Part::Done(named.into()),
            Part::Done(refusal::offset_commit(&unknown, ErrorCode::UnknownTopicId)),
        ]);
    }

    // Version 0 stores offsets in ZooKeeper. Without it, any partition that exists fails the whole request.
    let refusal = (call.token.api_version == 0)
        .then(|| refusal::offset_commit(&request.topics, ErrorCode::UnsupportedVersion));

    let mut unknown = Vec::new();
    request.topics.retain_mut(|topic| {
        let gone = take_unknown(call.broker, &topic.name, &mut topic.partitions, |p| p.partition_index);
        if !gone.is_empty() {
            unknown.push(topic.clone().with_partitions(gone));
        }
        !topic.partitions.is_empty()
    });
    if let Some(refusal) = refusal.filter(|_| !request.topics.is_empty()) {
        return call.respond(refusal);
    }
    if !unknown.is_empty() {
        parts.push(Part::Done(refusal::offset_commit(&unknown, ErrorCode::UnknownTopicOrPartition)));
    }

    if !request.topics.is_empty() || parts.is_empty() {
        let partition = call.broker.coordinator_partition(kind, &request.group_id);
        parts.push(Part::Ask(partition, request.into(), refuse));
    }
    serve_parts(call, kind, parts, merge);
}

/// Resolves topic ids to names. Returns a response skeleton with the known topics (no partitions yet), and
/// the unknown topics, which are removed from the request.
fn name_topics(
    broker: &Broker,
    request: &mut OffsetCommitRequest,
) -> (OffsetCommitResponse, Vec<OffsetCommitRequestTopic>) {
    let unknown = request.topics.extract_if(.., |topic| match broker.published.image.topic(topic.topic_id) {
        Some(known) => {
            topic.name = known.name.clone();
            false
        }
        None => true,
    });
    let unknown: Vec<_> = unknown.collect();
    let named = request.topics.iter().map(|topic| {
        OffsetCommitResponseTopic::default().with_name(topic.name.clone()).with_topic_id(topic.topic_id)
    });
    (OffsetCommitResponse::default().with_topics(named.collect()), unknown)
}

pub(super) fn refuse(request: &RequestKind, _: i16, error: ErrorCode) -> ResponseKind {
    let RequestKind::OffsetCommit(request) = request else { unreachable!("wrong request type") };
    refusal::offset_commit(&request.topics, error)
}

/// Merges the parts by topic. The coordinator's part identifies topics by name only.
fn merge(parts: Vec<ResponseKind>) -> ResponseKind {
    let mut merged = OffsetCommitResponse::default();
    for topic in answers!(parts, OffsetCommit).flat_map(|part| part.topics) {
        let same = |other: &&mut OffsetCommitResponseTopic| match topic.name.is_empty() {
            true => other.topic_id == topic.topic_id,
            false => other.name == topic.name,
        };
        match merged.topics.iter_mut().find(same) {
            Some(merged) => merged.partitions.extend(topic.partitions),
            None => merged.topics.push(topic),
        }
    }
    merged.into()
}
