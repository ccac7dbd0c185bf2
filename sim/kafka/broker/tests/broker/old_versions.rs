//! Tests for the API versions that Kafka 3.9 serves and Kafka 4 has dropped (KIP-896).

use bytes::Bytes;
use trial_broker::BROKER_PORT;
use trial_node::{Behavior, Span};
use trial_wire::messages::create_topics_request::CreatableTopic;
use trial_wire::messages::fetch_request::{FetchPartition, FetchTopic};
use trial_wire::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use trial_wire::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use trial_wire::messages::offset_fetch_request::OffsetFetchRequestTopic;
use trial_wire::messages::produce_request::{PartitionProduceData, TopicProduceData};
use trial_wire::messages::{
    ApiVersionsRequest, CreateTopicsRequest, FetchRequest, GroupId, ListOffsetsRequest, OffsetCommitRequest,
    OffsetFetchRequest, ProduceRequest,
};
use trial_wire::{BatchBuilder, Compression, ErrorCode, KafkaVersion, ResponseKind, TopicName};

use crate::harness::Cluster;

const UNSUPPORTED: i16 = 35;

macro_rules! ask {
    ($cluster:expr, $api:ident, $version:expr, $request:expr) => {
        match $cluster.ask_in($version, 0, BROKER_PORT, $request.into()) {
            ResponseKind::$api(response) => response,
            other => panic!("{other:?}"),
        }
    };
}

fn orders() -> TopicName {
    TopicName("orders".into())
}

fn with_topics(kafka: KafkaVersion) -> Cluster {
    let config = [("offsets.topic.num.partitions", "1"), ("offsets.retention.check.interval.ms", "1000")];
    let mut cluster = Cluster::new(1, &config);
    cluster.behave(Behavior::default().with_kafka(kafka));
    cluster.start(0);
    cluster.run_until("the broker is unfenced", |cluster| cluster.unfenced() == 1);

    let topics = [orders(), TopicName("__consumer_offsets".into())].map(|name| {
        CreatableTopic::default().with_name(name).with_num_partitions(1).with_replication_factor(1)
    });
    ask!(cluster, CreateTopics, 0, CreateTopicsRequest::default().with_topics(topics.into()));
    cluster.run(Span::from_secs(2));
    cluster
}

fn produce(cluster: &mut Cluster, records: Bytes) -> i16 {
    let partition = PartitionProduceData::default().with_records(Some(records));
    let topic = TopicProduceData::default().with_name(orders()).with_partition_data(vec![partition]);
    let request = ProduceRequest::default().with_acks(1).with_topic_data(vec![topic]);
    ask!(cluster, Produce, 2, request).responses[0].partition_responses[0].error_code
}

#[test]
#[should_panic(expected = "closed the connection")]
fn kafka_4_disconnects() {
    with_topics(KafkaVersion::V4_0);
}

#[test]
fn old_clients_see_all_apis_of_kafka_3_9() {
    let offer = ask!(with_topics(KafkaVersion::V3_9), ApiVersions, 0, ApiVersionsRequest::default());
    assert_eq!(Vec::from_iter(offer.api_keys.iter().map(|api| api.min_version)), [0; 61]);
}

#[test]
fn old_message_formats_get_an_error() {
    let mut cluster = with_topics(KafkaVersion::V3_9);
    assert_eq!(produce(&mut cluster, vec![0; 26].into()), ErrorCode::UnsupportedForMessageFormat.code());

    let topic = FetchTopic::default().with_topic(orders()).with_partitions(vec![FetchPartition::default()]);
    for (version, error) in [(3, UNSUPPORTED), (4, 0)] {
        let fetched = ask!(cluster, Fetch, version, FetchRequest::default().with_topics(vec![topic.clone()]));
        assert_eq!(fetched.responses[0].partitions[0].error_code, error);
    }
}

#[test]
fn the_oldest_lookup_lists_the_boundaries_of_segments() {
    let mut cluster = with_topics(KafkaVersion::V3_9);
    let mut batch = BatchBuilder::new(Compression::None);
    batch.push(7, None, None, &[]);
    assert_eq!(produce(&mut cluster, batch.build().bytes().clone()), 0);

    for (timestamp, count, offsets) in
        [(-1, 9, &[1, 0][..]), (-1, 1, &[1]), (-2, 9, &[0]), (6, 9, &[]), (7, 9, &[0])]
    {
        let wanted = ListOffsetsPartition::default().with_timestamp(timestamp).with_max_num_offsets(count);
        let topic = ListOffsetsTopic::default().with_name(orders()).with_partitions(vec![wanted]);
        let listed = ask!(cluster, ListOffsets, 0, ListOffsetsRequest::default().with_topics(vec![topic]));
        assert_eq!(listed.topics[0].partitions[0].old_style_offsets, offsets, "{count} before {timestamp}");
    }
}

#[test]
fn offsets_need_version_1_and_expire_from_its_timestamp() {
    let mut cluster = with_topics(KafkaVersion::V3_9);
    let group = || GroupId("billing".into());
    for (version, timestamp, error, kept) in [(0, -1, UNSUPPORTED, -1), (1, -1, 0, 0), (1, 7, 0, -1)] {
        let partition = OffsetCommitRequestPartition::default().with_commit_timestamp(timestamp);
        let topic = OffsetCommitRequestTopic::default().with_name(orders()).with_partitions(vec![partition]);
        let commit = OffsetCommitRequest::default().with_group_id(group()).with_topics(vec![topic]);
        assert_eq!(ask!(cluster, OffsetCommit, version, commit).topics[0].partitions[0].error_code, error);
        cluster.run(Span::from_secs(3));

        let topic = OffsetFetchRequestTopic::default().with_name(orders()).with_partition_indexes(vec![0]);
        let fetch = OffsetFetchRequest::default().with_group_id(group()).with_topics(Some(vec![topic]));
        let fetched = ask!(cluster, OffsetFetch, version, fetch).topics.remove(0).partitions.remove(0);
        assert_eq!((fetched.error_code, fetched.committed_offset), (error, kept));
    }
}
