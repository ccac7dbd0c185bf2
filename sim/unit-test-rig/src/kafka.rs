//! The clusters, and the test as their client.

use std::sync::Arc;
use std::task::Poll;

use trial_broker::{BROKER_PORT, Broker, BrokerConfig, CONTROLLER_PORT};
use trial_client::admin::{Admin, AdminConfig, NewTopic};
use trial_client::timeout;
use trial_kit::response;
use trial_kit::wait::{Ask, Calls, Kafka, Offsets};
use trial_node::{Endpoint, Input, Io, Node, NodeId, Now, Offset, OpenError, Request, Time, TopicPartition};
use trial_wire::list_offsets::{EARLIEST, LATEST};
use trial_wire::messages::fetch_request::{FetchPartition, FetchTopic};
use trial_wire::messages::produce_request::{PartitionProduceData, TopicProduceData};
use trial_wire::messages::{FetchRequest, ProduceRequest};
use trial_wire::{
    BatchBuilder, Batches, Compression, ErrorCode, Record, RequestKind, ResponseKind, TopicName,
};
use trial_world::Engine;

use crate::Rig;

/// Fits Kafka's own topics to one broker, and keeps tests short.
const BROKER_CONFIGS: &[(&str, &str)] = &[
    ("group.initial.rebalance.delay.ms", "0"),
    ("offsets.topic.num.partitions", "1"),
    ("offsets.topic.replication.factor", "1"),
    ("transaction.state.log.min.isr", "1"),
    ("transaction.state.log.num.partitions", "1"),
    ("transaction.state.log.replication.factor", "1"),
];

/// Versions that name topics, so that the test needs no topic ids.
const PRODUCE_VERSION: i16 = 9;
const FETCH_VERSION: i16 = 12;
const FETCH_BYTES_MAX: i32 = 1 << 24;

impl Rig {
    /// Starts a cluster on a new host, whose name is also the cluster's id. It becomes the cluster in use.
    pub fn add_cluster(&mut self, broker: &str, configs: &[(&str, &str)]) {
        let configs = BROKER_CONFIGS.iter().chain(configs);
        let config = BrokerConfig {
            behavior: Default::default(),
            node_id: NodeId(1),
            cluster_id: broker.to_owned().into(),
            roles: Default::default(),
            voters: [(NodeId(1), broker.to_owned().into())].into(),
            rack: None,
            properties: configs.map(|(name, value)| (name.to_string(), value.to_string())).collect(),
            users: Default::default(),
            acls: Vec::new(),
            features: Default::default(),
            log_times: None,
            metadata_pool: Default::default(),
        };

        self.start::<Broker>(broker, &[BROKER_PORT, CONTROLLER_PORT], config);
        self.on(broker).until("the cluster to form", |rig| {
            rig.ask(|ask| ask.cluster().map_ok(|cluster| cluster.brokers.len())) == Ok(1)
        });
    }

    /// Uses this broker's cluster from now on.
    pub fn on(&mut self, broker: &str) -> &mut Rig {
        broker.clone_into(&mut self.broker);
        self
    }

    /// Returns `bootstrap.servers`.
    pub fn bootstrap(&self) -> Vec<Endpoint> {
        vec![Endpoint::new(self.broker.clone(), BROKER_PORT)]
    }

    /// Runs a procedure of admin calls to its end, with a new client.
    pub fn ask<T: Clone + Send + 'static>(
        &mut self,
        procedure: impl Fn(&mut Ask<'_>) -> Poll<T> + Send + Sync + 'static,
    ) -> T {
        let host = format!("operator-{}", self.world.host_count());
        self.start::<Operator<T>>(&host, &[], (self.bootstrap(), Arc::new(procedure)));
        self.until("a procedure", |rig| rig.node::<Operator<T>>(&host).result.is_some());

        let result = self.node::<Operator<T>>(&host).result.clone();
        self.crash(&host);
        result.expect("the procedure is done")
    }

    /// Creates a topic, and waits until it can be used.
    pub fn create_topic(&mut self, name: &str, partitions: i32, configs: &[(&str, &str)]) {
        let topic = [NewTopic {
            name: TopicName(name.to_owned().into()),
            partitions,
            replication_factor: 1,
            assignments: Vec::new(),
            configs: configs.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect(),
        }];
        self.ask(move |ask| ask.create_topics(&topic)).expect("the topic is valid");
        self.offset(name, 0, LATEST);
    }

    /// Returns a topic's number of partitions, which is 0 if it does not exist.
    pub fn partition_count(&mut self, topic: &str) -> usize {
        let topic = topic.to_owned();
        self.ask(move |ask| ask.topics().map_ok(|all| all.partitions(&topic).count()))
            .expect("the broker is up")
    }

    /// Commits an offset in partition 0 for a group that has no members.
    pub fn commit(&mut self, group: &str, topic: &str, offset: i64) {
        let group = group.to_owned();
        let offsets = Offsets::from([(TopicPartition::new(topic.to_owned(), 0), Offset(offset))]);
        self.ask(move |ask| ask.commit(&group, &offsets)).expect("the group has no members");
    }

    /// Returns a group's committed offset in partition 0.
    pub fn committed(&mut self, group: &str, topic: &str) -> Option<i64> {
        let group = group.to_owned();
        let offsets = self.ask(move |ask| ask.committed(&group)).expect("the broker is up");
        offsets.get(&TopicPartition::new(topic.to_owned(), 0)).map(|committed| committed.offset.0)
    }

    /// Writes records without keys to partition 0.
    pub fn produce(&mut self, topic: &str, values: &[&str]) {
        for value in values {
            self.produce_record(topic, 0, None, Some(value.as_bytes()));
        }
    }

    /// Writes one record.
    pub fn produce_record(&mut self, topic: &str, partition: i32, key: Option<&[u8]>, value: Option<&[u8]>) {
        let mut batch = BatchBuilder::new(Compression::None);
        batch.push(self.now().wall_ms, key, value, &[]);
        let data = PartitionProduceData::default()
            .with_index(partition)
            .with_records(Some(batch.build().bytes().clone()));
        let data = TopicProduceData::default()
            .with_name(TopicName(topic.to_owned().into()))
            .with_partition_data(vec![data]);
        let request =
            ProduceRequest::default().with_acks(-1).with_timeout_ms(30_000).with_topic_data(vec![data]);

        let produced = response!(Produce, self.exchange(PRODUCE_VERSION, request.into()));
        let error = ErrorCode::try_from_code(produced.responses[0].partition_responses[0].error_code);
        assert_eq!(error, None, "cannot write to {topic}-{partition}");
    }

    /// Reads the values in partition 0 as text. A tombstone is empty.
    pub fn values(&mut self, topic: &str) -> Vec<String> {
        let text = |record: Record| String::from_utf8_lossy(&record.value.unwrap_or_default()).into_owned();
        self.records(topic, 0).into_iter().map(text).collect()
    }

    /// Reads a whole partition as `read_uncommitted` does. It waits for the partition to exist.
    pub fn records(&mut self, topic: &str, partition: i32) -> Vec<Record> {
        let mut position = self.offset(topic, partition, EARLIEST);
        let end = self.offset(topic, partition, LATEST);

        let mut records = Vec::new();
        while position < end {
            for batch in self.fetch(topic, partition, position) {
                let batch = batch.expect("the batch is whole");
                position = batch.header().next_offset();
                if !batch.header().is_control() {
                    records.extend(batch.records(FETCH_BYTES_MAX as usize).expect("the batch is valid"));
                }
            }
        }
        records
    }

    /// Sends any request to the broker, on a connection of its own.
    pub fn exchange(&mut self, api_version: i16, body: RequestKind) -> ResponseKind {
        let conn = self.connect(&self.broker.clone());
        let request =
            Request { correlation_id: 0, api_version, client_id: "test".into(), body: Box::new(body) };
        self.world.outside_request(self.client, conn, request).expect("the request fits its version");

        let Input::Response { response, .. } = self.next_input(conn) else { panic!("the broker hung up") };
        self.hang_up(conn);
        *response.body
    }

    fn fetch(&mut self, topic: &str, partition: i32, offset: i64) -> Batches {
        let wanted = FetchPartition::default()
            .with_partition(partition)
            .with_fetch_offset(offset)
            .with_partition_max_bytes(FETCH_BYTES_MAX);
        let wanted = FetchTopic::default()
            .with_topic(TopicName(topic.to_owned().into()))
            .with_partitions(vec![wanted]);
        let request = FetchRequest::default().with_topics(vec![wanted]);

        let fetched = response!(Fetch, self.exchange(FETCH_VERSION, request.into()));
        let records = fetched.responses[0].partitions[0].records.clone().filter(|it| !it.is_empty());
        Batches::new(records.unwrap_or_else(|| panic!("cannot read {topic}-{partition}: {fetched:?}")))
    }

    fn offset(&mut self, topic: &str, partition: i32, end: i64) -> i64 {
        let partition = TopicPartition::new(topic.to_owned(), partition);
        self.ask(move |ask| ask.offset(&partition, end)).expect("the partition exists").0
    }
}

type Procedure<T> = Arc<dyn Fn(&mut Ask<'_>) -> Poll<T> + Send + Sync>;

/// The node that runs one procedure.
#[derive(Clone)]
struct Operator<T> {
    kafka: Kafka,
    calls: Calls,
    procedure: Procedure<T>,
    result: Option<T>,
}

impl<T: Clone> Node for Operator<T> {
    type Config = (Vec<Endpoint>, Procedure<T>);

    fn open((bootstrap, procedure): Self::Config, _: &mut Io<'_>, _: Now) -> Result<Self, OpenError> {
        let admin = Admin::new(AdminConfig::from_properties(&Default::default())?, "test".into(), bootstrap)?;
        Ok(Operator { kafka: Kafka::new(admin), calls: Calls::default(), procedure, result: None })
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.kafka.offer(now, input, io);
        if self.result.is_none()
            && let Poll::Ready(result) = self.kafka.run(now, io, &mut self.calls, &*self.procedure)
        {
            self.result = Some(result);
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        timeout::first([self.kafka.poll_timeout(), self.calls.poll_timeout()])
            .filter(|_| self.result.is_none())
    }
}
