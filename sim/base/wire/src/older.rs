//! Lets a client speak to older brokers in the shapes of the newest ones.
//!
//! A few APIs moved their fields when they learned to batch. A client builds and reads only the batched
//! shape; [`fit_request`] and [`lift_response`] translate at the connection, where the version is known.

use trial_messages::find_coordinator_response::Coordinator;
use trial_messages::offset_fetch_request::OffsetFetchRequestTopic;
use trial_messages::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartitions, OffsetFetchResponseTopic,
    OffsetFetchResponseTopics,
};
use trial_messages::{
    ApiKey, ApiVersionsResponse, FindCoordinatorResponse, OffsetFetchRequest, OffsetFetchResponse,
    RequestKind, ResponseKind,
};

/// The first FindCoordinator version with a list of keys (KIP-699, Kafka 3.0).
const SEVERAL_KEYS: i16 = 4;
/// The first OffsetFetch version with a list of groups (KIP-709, Kafka 3.0).
const SEVERAL_GROUPS: i16 = 8;
/// The first OffsetFetch version that can wait for open transactions (KIP-447, Kafka 2.5).
const STABLE_OFFSETS: i16 = 7;
/// The first DeleteTopics version that takes topic ids (KIP-516, Kafka 2.8).
const DELETE_BY_ID: i16 = 6;

/// Returns the version in which to ask again after a broker refused the version `asked` of ApiVersions.
///
/// The refusal lists the versions that the broker has (KIP-511). Falling back further than that would hide
/// its features, which came with version 3.
pub fn api_versions_fallback(refusal: &ApiVersionsResponse, asked: i16) -> i16 {
    let offered = refusal.api_keys.iter().find(|api| api.api_key == ApiKey::ApiVersions as i16);
    offered.map(|api| api.max_version).filter(|version| (0..asked).contains(version)).unwrap_or(0)
}

/// Rewrites a request for `version`.
///
/// A request that the version cannot express, such as one for two groups, stays as it is and fails to encode.
#[inline]
pub fn fit_request(request: &mut RequestKind, version: i16) {
    match request {
        RequestKind::FindCoordinator(find) if version < SEVERAL_KEYS && find.coordinator_keys.len() == 1 => {
            find.key = find.coordinator_keys.remove(0);
        }
        RequestKind::OffsetFetch(fetch) if version < SEVERAL_GROUPS && fetch.groups.len() == 1 => {
            fit_offset_fetch(fetch, version);
        }
        RequestKind::DeleteTopics(delete)
            if version < DELETE_BY_ID && delete.topics.iter().all(|topic| topic.name.is_some()) =>
        {
            delete.topic_names.extend(delete.topics.drain(..).filter_map(|topic| topic.name));
        }
        _ => {}
    }
}

/// Gives a response of `version` the newest shape. The key or group that it answers stays empty.
#[inline]
pub fn lift_response(response: &mut ResponseKind, version: i16) {
    match response {
        ResponseKind::FindCoordinator(found) if version < SEVERAL_KEYS => lift_coordinator(found),
        ResponseKind::OffsetFetch(fetched) if version < SEVERAL_GROUPS => lift_offsets(fetched),
        _ => {}
    }
}

fn fit_offset_fetch(request: &mut OffsetFetchRequest, version: i16) {
    let group = request.groups.remove(0);
    request.group_id = group.group_id;
    request.topics = group.topics.map(|topics| {
        let topics = topics.into_iter().map(|topic| {
            OffsetFetchRequestTopic::default()
                .with_name(topic.name)
                .with_partition_indexes(topic.partition_indexes)
        });
        topics.collect()
    });

    // Java's consumer does the same unless it is part of an exactly-once application.
    request.require_stable &= version >= STABLE_OFFSETS;
}

fn lift_coordinator(response: &mut FindCoordinatorResponse) {
    let coordinator = Coordinator::default()
        .with_error_code(response.error_code)
        .with_error_message(response.error_message.take())
        .with_node_id(response.node_id)
        .with_host(std::mem::take(&mut response.host))
        .with_port(response.port);
    response.coordinators = vec![coordinator];
}

fn lift_offsets(response: &mut OffsetFetchResponse) {
    let topics = response.topics.drain(..).map(lift_topic).collect();
    let group = OffsetFetchResponseGroup::default().with_error_code(response.error_code).with_topics(topics);
    response.groups = vec![group];
}

fn lift_topic(topic: OffsetFetchResponseTopic) -> OffsetFetchResponseTopics {
    let partitions = topic.partitions.into_iter().map(|partition| {
        OffsetFetchResponsePartitions::default()
            .with_partition_index(partition.partition_index)
            .with_committed_offset(partition.committed_offset)
            .with_committed_leader_epoch(partition.committed_leader_epoch)
            .with_metadata(partition.metadata)
            .with_error_code(partition.error_code)
    });
    OffsetFetchResponseTopics::default().with_name(topic.name).with_partitions(partitions.collect())
}

#[cfg(test)]
mod tests {
    use bytes::{Bytes, BytesMut};
    use trial_messages::delete_topics_request::DeleteTopicState;
    use trial_messages::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
    use trial_messages::offset_fetch_response::OffsetFetchResponsePartition;
    use trial_messages::{DeleteTopicsRequest, FindCoordinatorRequest, GroupId, TopicName};

    use super::*;
    use crate::frame::decode_response_frame;
    use crate::message::{decode_request, encode_request, request_api};

    /// Returns what a broker reads when `request` is sent in `version`.
    fn received(request: impl Into<RequestKind>, version: i16) -> RequestKind {
        let mut request = request.into();
        fit_request(&mut request, version);

        let mut bytes = BytesMut::new();
        encode_request(&request, version, &mut bytes).unwrap();
        decode_request(request_api(&request), version, bytes.freeze()).unwrap()
    }

    #[test]
    fn the_refusal_of_kafka_3_7_leads_to_version_3() {
        let frame = Bytes::from_static(b"\0\0\0\x01\0\x23\0\0\0\x01\0\x12\0\0\0\x03");
        let (_, response) = decode_response_frame(ApiKey::ApiVersions, 4, frame).unwrap();
        let ResponseKind::ApiVersions(refusal) = response else { panic!("{response:?}") };

        assert_eq!((refusal.error_code, api_versions_fallback(&refusal, 4)), (35, 3));
        assert_eq!(api_versions_fallback(&refusal, 3), 0, "a refused version is not tried again");
        assert_eq!(api_versions_fallback(&ApiVersionsResponse::default(), 4), 0, "before Kafka 2.4");
    }

    #[test]
    fn batched_requests_reach_old_brokers() {
        let orders = TopicName("orders".into());
        let topic =
            OffsetFetchRequestTopics::default().with_name(orders.clone()).with_partition_indexes(vec![2]);
        let group = OffsetFetchRequestGroup::default()
            .with_group_id(GroupId("g".into()))
            .with_topics(Some(vec![topic]));
        let fetch = OffsetFetchRequest::default().with_groups(vec![group]).with_require_stable(true);
        for version in 1..=7 {
            let RequestKind::OffsetFetch(old) = received(fetch.clone(), version) else { panic!() };
            let topics = old.topics.unwrap();
            assert_eq!((old.group_id.as_str(), old.require_stable), ("g", version == 7));
            assert_eq!((&topics[0].name, &topics[0].partition_indexes[..]), (&orders, &[2][..]));
        }

        let find = FindCoordinatorRequest::default().with_coordinator_keys(vec!["g".into()]);
        assert_eq!(received(find.clone(), 3), FindCoordinatorRequest::default().with_key("g".into()).into());
        assert_eq!(received(find.clone(), 4), find.into());

        let delete = DeleteTopicsRequest::default()
            .with_topics(vec![DeleteTopicState::default().with_name(Some(orders.clone()))]);
        assert_eq!(received(delete, 5), DeleteTopicsRequest::default().with_topic_names(vec![orders]).into());
    }

    #[test]
    fn old_responses_get_the_batched_shape() {
        let partition =
            OffsetFetchResponsePartition::default().with_partition_index(2).with_committed_offset(9);
        let topic = OffsetFetchResponseTopic::default().with_partitions(vec![partition]);
        let mut response = OffsetFetchResponse::default().with_topics(vec![topic]).with_error_code(14).into();
        lift_response(&mut response, 7);
        let ResponseKind::OffsetFetch(fetched) = response else { panic!() };
        let partition = &fetched.groups[0].topics[0].partitions[0];
        assert_eq!(
            (fetched.groups[0].error_code, partition.partition_index, partition.committed_offset),
            (14, 2, 9)
        );

        let mut response = FindCoordinatorResponse::default().with_node_id(3.into()).with_port(9092).into();
        lift_response(&mut response, 3);
        let ResponseKind::FindCoordinator(found) = response else { panic!() };
        assert_eq!((found.coordinators[0].node_id.0, found.coordinators[0].port), (3, 9092));
    }
}
