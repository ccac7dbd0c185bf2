//! End-to-end tests of share partitions: ShareFetch, ShareAcknowledge and dead letter queues.

use trial_broker::BROKER_PORT;
use trial_node::{Behavior, ConnId, Span, TraceEvent};
use trial_wire::messages::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};
use trial_wire::messages::fetch_request::{FetchPartition, FetchTopic};
use trial_wire::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use trial_wire::messages::produce_request::{PartitionProduceData, TopicProduceData};
use trial_wire::messages::{
    BrokerId, CreateTopicsRequest, FetchRequest, GroupId, IncrementalAlterConfigsRequest, ProduceRequest,
    ShareAcknowledgeRequest, ShareFetchRequest, ShareFetchResponse, ShareGroupHeartbeatRequest,
    share_acknowledge_request as acknowledge, share_fetch_request as fetch,
};
use trial_wire::{
    BatchBuilder, Batches, Compression, ErrorCode, KafkaVersion, Record, RequestKind, ResponseKind,
    TopicName, Uuid,
};

use crate::harness::{Cluster, Received};

const CONFIG: &[(&str, &str)] =
    &[("offsets.topic.num.partitions", "1"), ("share.coordinator.state.topic.num.partitions", "1")];
const GROUP_RESOURCE: i8 = 32;
const ACCEPT: i8 = 1;
const REJECT: i8 = 3;

/// Three brokers, and a share group that has been initialized on `orders-0`.
struct Queue {
    cluster: Cluster,
    orders: Uuid,
}

/// A member's connection and its next epoch.
struct Member {
    id: &'static str,
    conn: ConnId,
    epoch: i32,
}

impl Queue {
    fn new(group_config: &[(&'static str, &'static str)]) -> Queue {
        let mut cluster = Cluster::new(3, CONFIG);
        cluster.behave(Behavior::default().with_kafka(KafkaVersion::V4_4));
        (0..3).for_each(|i| cluster.start(i));
        cluster.run_until("all brokers are unfenced", |cluster| cluster.unfenced() == 3);
        let mut queue = Queue { cluster, orders: Uuid::nil() };

        queue.orders = queue.create("orders", &[]);
        queue.create("__consumer_offsets", &[]);
        queue.create("__share_group_state", &[]);
        let configs =
            [("share.auto.offset.reset", "earliest")].iter().chain(group_config).map(|&(name, value)| {
                AlterableConfig::default().with_name(name.into()).with_value(Some(value.into()))
            });
        let resource = AlterConfigsResource::default()
            .with_resource_type(GROUP_RESOURCE)
            .with_resource_name("billing".into())
            .with_configs(configs.collect());
        let request = IncrementalAlterConfigsRequest::default().with_resources(vec![resource]);
        let ResponseKind::IncrementalAlterConfigs(altered) = queue.cluster.ask(0, BROKER_PORT, request)
        else {
            panic!()
        };
        assert_eq!(altered.responses[0].error_code, 0, "{altered:?}");

        let heartbeat = ShareGroupHeartbeatRequest::default()
            .with_group_id(GroupId("billing".into()))
            .with_member_id("a".into())
            .with_subscribed_topic_names(Some(vec![TopicName("orders".into())]));
        let coordinator = queue.leader("__consumer_offsets");
        queue.cluster.ask_in(1, coordinator, BROKER_PORT, heartbeat.into());
        queue.cluster.run(Span::from_secs(5));
        queue
    }

    fn create(&mut self, name: &'static str, configs: &[(&'static str, &'static str)]) -> Uuid {
        let configs = configs.iter().map(|&(name, value)| {
            CreatableTopicConfig::default().with_name(name.into()).with_value(Some(value.into()))
        });
        // The share coordinator is on another broker than the leader, so that each can fail alone.
        let replicas = if name == "__share_group_state" { [2, 0, 1] } else { [1, 2, 0] };
        let placed = CreatableReplicaAssignment::default().with_broker_ids(replicas.map(BrokerId).to_vec());
        let topic = CreatableTopic::default()
            .with_name(TopicName(name.into()))
            .with_num_partitions(-1)
            .with_replication_factor(-1)
            .with_assignments(vec![placed])
            .with_configs(configs.collect());
        let request = CreateTopicsRequest::default().with_topics(vec![topic]).with_timeout_ms(10_000);
        let ResponseKind::CreateTopics(created) = self.cluster.ask(0, BROKER_PORT, request) else { panic!() };
        assert_eq!(created.topics[0].error_code, 0, "{created:?}");
        self.cluster.run(Span::from_millis(500));
        created.topics[0].topic_id
    }

    fn leader(&self, topic: &'static str) -> usize {
        let (_, broker) = self.cluster.up().next().expect("a broker is running");
        broker.image().topic_named(&TopicName(topic.into())).expect("the topic exists").partitions[&0]
            .leader
            .0 as usize
    }

    /// Writes one batch, whose values are `v0`, `v1` and so on.
    fn produce(&mut self, records: usize) {
        let mut batch = BatchBuilder::new(Compression::None);
        (0..records).for_each(|n| batch.push(1_700_000_000_000, None, Some(format!("v{n}").as_bytes()), &[]));
        let data = PartitionProduceData::default().with_records(Some(batch.build().bytes().clone()));
        let topic = TopicProduceData::default().with_topic_id(self.orders).with_partition_data(vec![data]);
        let request =
            ProduceRequest::default().with_acks(-1).with_timeout_ms(10_000).with_topic_data(vec![topic]);
        self.cluster.ask(self.leader("orders"), BROKER_PORT, request);
    }

    fn read(&mut self, topic: &'static str, id: Uuid) -> Vec<Record> {
        let partition = FetchPartition::default().with_partition_max_bytes(1 << 20);
        let request = FetchRequest::default()
            .with_topics(vec![FetchTopic::default().with_topic_id(id).with_partitions(vec![partition])]);
        let ResponseKind::Fetch(response) = self.cluster.ask(self.leader(topic), BROKER_PORT, request) else {
            panic!()
        };
        let batches = Batches::new(response.responses[0].partitions[0].records.clone().unwrap());
        batches.flat_map(|batch| batch.unwrap().records(1 << 20).unwrap()).collect()
    }

    fn member(&mut self, id: &'static str) -> Member {
        Member { id, conn: self.cluster.connect(self.leader("orders"), BROKER_PORT), epoch: 0 }
    }

    fn send(&mut self, member: &mut Member, body: RequestKind) {
        self.cluster.send(member.conn, 2, body);
        member.epoch += 1;
    }

    #[track_caller]
    fn receive(&mut self, member: &Member) -> ResponseKind {
        self.cluster
            .run_until("the response", |cluster| cluster.inbox.iter().any(|(from, _)| *from == member.conn));
        let at = self.cluster.inbox.iter().position(|(from, _)| *from == member.conn).unwrap();
        match self.cluster.inbox.remove(at).1 {
            Received::Response(response) => *response.body,
            Received::Closed(reason) => panic!("closed: {reason:?}"),
        }
    }

    fn send_fetch(&mut self, member: &mut Member) {
        let topic =
            fetch::FetchTopic::default().with_topic_id(self.orders).with_partitions(vec![Default::default()]);
        let request = ShareFetchRequest::default()
            .with_group_id(Some(GroupId("billing".into())))
            .with_member_id(Some(member.id.into()))
            .with_share_session_epoch(member.epoch)
            .with_max_wait_ms(2_000)
            .with_min_bytes(1)
            .with_max_records(5)
            .with_batch_size(5)
            .with_topics(vec![topic]);
        self.send(member, request.into());
    }

    #[track_caller]
    fn fetched(&mut self, member: &Member) -> ShareFetchResponse {
        let ResponseKind::ShareFetch(response) = self.receive(member) else { panic!() };
        response
    }

    /// Returns the first offset, last offset and delivery count of what a fetch acquires.
    #[track_caller]
    fn fetch(&mut self, member: &mut Member) -> Vec<(i64, i64, i16)> {
        self.send_fetch(member);
        acquired(&self.fetched(member))
    }

    /// Returns the error of the request or of its partition.
    #[track_caller]
    fn acknowledge(&mut self, member: &mut Member, first: i64, last: i64, kind: i8) -> Option<ErrorCode> {
        let batch = acknowledge::AcknowledgementBatch::default()
            .with_first_offset(first)
            .with_last_offset(last)
            .with_acknowledge_types(vec![kind]);
        let partition =
            acknowledge::AcknowledgePartition::default().with_acknowledgement_batches(vec![batch]);
        let topic = acknowledge::AcknowledgeTopic::default()
            .with_topic_id(self.orders)
            .with_partitions(vec![partition]);
        let request = ShareAcknowledgeRequest::default()
            .with_group_id(Some(GroupId("billing".into())))
            .with_member_id(Some(member.id.into()))
            .with_share_session_epoch(member.epoch)
            .with_topics(vec![topic]);
        self.send(member, request.into());

        let ResponseKind::ShareAcknowledge(response) = self.receive(member) else { panic!() };
        ErrorCode::try_from_code(
            response.responses.first().map_or(response.error_code, |it| it.partitions[0].error_code),
        )
    }

    fn events(&self, kind: &str) -> Vec<String> {
        let events = self.cluster.traces.iter().map(|(_, _, event)| event);
        events.filter(|event| event.kind() == kind).map(TraceEvent::to_string).collect()
    }
}

#[track_caller]
fn acquired(response: &ShareFetchResponse) -> Vec<(i64, i64, i16)> {
    let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    assert!(response.error_code == 0 && partitions.clone().all(|it| it.error_code == 0), "{response:?}");
    partitions
        .flat_map(|it| &it.acquired_records)
        .map(|it| (it.first_offset, it.last_offset, it.delivery_count))
        .collect()
}

#[test]
fn a_waiting_fetch_gets_new_records_and_only_their_batches() {
    let mut queue = Queue::new(&[]);
    let (mut a, mut b) = (queue.member("a"), queue.member("b"));
    queue.send_fetch(&mut a);
    queue.cluster.run(Span::from_millis(500));
    let before = queue.cluster.now;
    queue.produce(5);
    assert_eq!(acquired(&queue.fetched(&a)), [(0, 4, 1)]);
    assert!(queue.cluster.now.since(before) < Span::from_millis(100));

    queue.produce(8);
    queue.produce(5);
    queue.send_fetch(&mut b);
    let response = queue.fetched(&b);
    assert_eq!(acquired(&response), [(5, 12, 1)]);
    assert_eq!(Batches::new(response.responses[0].partitions[0].records.clone().unwrap()).count(), 1);
}

#[test]
fn locks_end_with_their_time_their_session_or_its_connection() {
    let mut queue = Queue::new(&[]);
    queue.produce(5);
    let (mut a, mut b, mut c) = (queue.member("a"), queue.member("b"), queue.member("c"));
    assert_eq!((queue.fetch(&mut a), queue.fetch(&mut b)), (vec![(0, 4, 1)], vec![]));

    queue.cluster.run(Span::from_secs(30));
    assert_eq!(queue.acknowledge(&mut a, 0, 4, ACCEPT), Some(ErrorCode::InvalidRecordState));
    assert_eq!(queue.fetch(&mut b), [(0, 4, 2)]);

    b.epoch = -1;
    assert_eq!(queue.acknowledge(&mut b, 0, 0, ACCEPT), None);
    assert_eq!(queue.fetch(&mut a), [(1, 4, 3)]);

    // The broker hangs up on a version that it does not have.
    queue.cluster.send(a.conn, 99, ShareFetchRequest::default().into());
    assert_eq!(queue.fetch(&mut c), [(1, 2, 4)]);
}

#[test]
fn a_session_takes_only_its_next_epoch() {
    let mut queue = Queue::new(&[]);
    let mut a = queue.member("a");
    assert_eq!(queue.acknowledge(&mut a, 0, 0, ACCEPT), Some(ErrorCode::InvalidShareSessionEpoch));
    assert_eq!(queue.acknowledge(&mut a, 0, 0, ACCEPT), Some(ErrorCode::ShareSessionNotFound));

    a.epoch = 0;
    queue.fetch(&mut a);
    queue.send_fetch(&mut a);
    assert_eq!(queue.fetched(&a).responses, [], "an incremental response leaves out what is unchanged");
    queue.cluster.send(a.conn, 2, ShareFetchRequest::default().into());
    assert_eq!(queue.fetched(&a).error_code, ErrorCode::InvalidRequest.code());
    a.epoch = 7;
    assert_eq!(queue.acknowledge(&mut a, 0, 0, ACCEPT), Some(ErrorCode::InvalidShareSessionEpoch));
}

#[test]
fn a_new_leader_delivers_what_was_not_accepted() {
    let mut queue = Queue::new(&[]);
    (0..3).for_each(|_| queue.produce(5));
    let (mut a, mut b) = (queue.member("a"), queue.member("b"));
    assert_eq!((queue.fetch(&mut a), queue.fetch(&mut b)), (vec![(0, 4, 1)], vec![(5, 9, 1)]));
    assert_eq!(queue.acknowledge(&mut b, 5, 9, ACCEPT), None);

    queue.cluster.lose_power(queue.leader("orders"));
    queue.cluster.run(Span::from_secs(20));
    let mut a = queue.member("a");
    assert_eq!((queue.fetch(&mut a), queue.fetch(&mut a)), (vec![(0, 4, 1)], vec![(10, 14, 1)]));
}

#[test]
fn an_acknowledgement_outlasts_the_move_of_the_share_coordinator() {
    let mut queue = Queue::new(&[]);
    queue.produce(5);
    let mut a = queue.member("a");
    queue.fetch(&mut a);
    let coordinator = queue.leader("__share_group_state");
    assert_ne!(coordinator, queue.leader("orders"));

    queue.cluster.kill(coordinator);
    assert_eq!(queue.acknowledge(&mut a, 0, 4, ACCEPT), None);
}

#[test]
fn rejected_records_go_to_a_queue_that_has_agreed() {
    let config = [
        ("errors.deadletterqueue.topic.name", "dlq.orders"),
        ("errors.deadletterqueue.copy.record.enable", "true"),
    ];
    let mut queue = Queue::new(&config);
    queue.produce(5);
    let mut a = queue.member("a");
    queue.fetch(&mut a);

    assert_eq!(queue.acknowledge(&mut a, 0, 0, REJECT), None);
    let lost = "dead-letters-lost billing orders-0 offsets=0-0: dlq.orders does not exist, and \
                errors.deadletterqueue.auto.create.topics.enable is false";
    assert_eq!(queue.events("dead-letters-lost"), [lost]);

    let id = queue.create("dlq.orders", &[("errors.deadletterqueue.group.enable", "true")]);
    assert_eq!(queue.acknowledge(&mut a, 1, 2, REJECT), None);
    queue.cluster.run(Span::from_secs(1));
    let letters = queue.read("dlq.orders", id);
    assert_eq!(Vec::from_iter(letters.iter().flat_map(|it| it.value.clone())), ["v1", "v2"]);
    let headers = Vec::from_iter(letters[1].headers.iter().flat_map(|(_, value)| value.clone()));
    assert_eq!(headers, ["orders", "0", "2", "billing", "1", "Offset rejected by client."]);

    let leader = queue.cluster.broker(queue.leader("orders"));
    assert_eq!(Vec::from_iter(leader.share_partition_gauges().map(|it| it.start_offset.0)), [3]);
}
