//! StreamsGroupHeartbeat (KIP-1071): the threads of a Kafka Streams application use it to join their group,
//! renew their sessions, report their tasks and leave.

use trial_coordinator::{ClusterMetadata, is_internal};
use trial_metadata::check_topic_name;
use trial_metadata::feature::STREAMS_VERSION_FEATURE;
use trial_node::view::CoordinatorKind;
use trial_sorted::Sort;
use trial_wire::messages::{StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse};
use trial_wire::{ErrorCode, TopicName};

use super::Call;
use super::coordinated::{self, CoordinatorRequest};
use crate::Broker;

pub(super) fn serve(call: &mut Call<'_, '_>, request: StreamsGroupHeartbeatRequest) {
    let refusal = match has_streams_groups(call.broker) {
        true => refuse_names(&request),
        false => Some(request.refuse(call.token.api_version, ErrorCode::UnsupportedVersion)),
    };
    match refusal {
        Some(refusal) => call.respond(refusal.into()),
        None => coordinated::serve(call, request),
    }
}

pub(super) fn has_streams_groups(broker: &Broker) -> bool {
    broker.published.feature_level(STREAMS_VERSION_FEATURE) > 0
}

/// Lists the topics of the request's topology, some of them twice.
pub(super) fn topics(request: &StreamsGroupHeartbeatRequest) -> impl Iterator<Item = &TopicName> {
    request.topology.iter().flat_map(|topology| &topology.subtopologies).flat_map(|part| {
        let internal = part.repartition_source_topics.iter().chain(&part.state_changelog_topics);
        part.source_topics
            .iter()
            .chain(&part.repartition_sink_topics)
            .chain(internal.map(|topic| &topic.name))
    })
}

/// Refuses a topology that uses one of Kafka's own topics, or a name that no topic can have.
pub(super) fn refuse_names(request: &StreamsGroupHeartbeatRequest) -> Option<StreamsGroupHeartbeatResponse> {
    let listed = |is_wrong: fn(&str) -> bool| {
        let mut names =
            Vec::from_iter(topics(request).map(|name| name.as_str()).filter(|name| is_wrong(name)));
        names.stable_sort();
        names.dedup();
        (!names.is_empty()).then(|| names.join(","))
    };
    let message = match listed(is_internal) {
        Some(names) => {
            format!("Use of Kafka internal topics {names} in a Kafka Streams topology is prohibited.")
        }
        None => format!(
            "Topic names {} are not valid topic names.",
            listed(|name| check_topic_name(name).is_err())?
        ),
    };
    Some(request.refuse(0, ErrorCode::StreamsInvalidTopology).with_error_message(Some(message.into())))
}

impl CoordinatorRequest for StreamsGroupHeartbeatRequest {
    type Response = StreamsGroupHeartbeatResponse;
    const KIND: CoordinatorKind = CoordinatorKind::Group;

    fn key(&self) -> &str {
        &self.group_id
    }

    fn refuse(&self, _: i16, error: ErrorCode) -> StreamsGroupHeartbeatResponse {
        StreamsGroupHeartbeatResponse::default().with_error_code(error.code())
    }
}
