//! Records a session of scripted external clients in simulated time, without sockets. They talk only to the first broker.

use std::path::Path;
use std::sync::Arc;

use bytes::{BufMut, Bytes, BytesMut};
use trial_monitoring::LIVE_SAMPLING;
use trial_monitoring::prometheus::Monitoring;
use trial_node::{ConnId, Input, Request, Span};
use trial_reports::RunRecord;
use trial_runner::spec::{AlertSpec, Build, ScenarioSource};
use trial_runner::{Capture, OutsideHost, Preloaded, PreparedRun, RunSpec};
use trial_scenarios::RemovedFaults;
use trial_serve::session::{Journal, Recorded, SessionEntry, SessionHeader, SessionOutcome};
use trial_serve::{ControlCommand, ServedCluster, ServedRun};
use trial_sorted::SortedMap;
use trial_wire::frame::encode_request_frame;
use trial_wire::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use trial_wire::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use trial_wire::messages::fetch_request::{FetchPartition, FetchTopic};
use trial_wire::messages::join_group_request::JoinGroupRequestProtocol;
use trial_wire::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use trial_wire::messages::produce_request::{PartitionProduceData, TopicProduceData};
use trial_wire::messages::sync_group_request::SyncGroupRequestAssignment;
use trial_wire::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use trial_wire::messages::*;
use trial_wire::{BatchBuilder, Batches, Compression, Record, StrBytes};

/// The session's file.
pub const FILE: &str = "session.trial";
const GROUP: StrBytes = StrBytes::from_static_str("billing");
const TRANSACTIONAL_ID: StrBytes = StrBytes::from_static_str("billing-tx");
const TRANSACTION_TIMEOUT_MS: i32 = 20_000;
/// The errors of a coordinator that is not ready yet.
const TRY_AGAIN: [i16; 4] = [14, 15, 16, 51];

/// Sends a request until its coordinator is ready, and returns the response, which must have no error.
macro_rules! ask {
    ($script:expr, $host:expr, $api:ident $version:literal, $request:expr, $response:ident => $code:expr) => {
        loop {
            let answer = $script.ask($host, $version, RequestKind::$api($request.clone()));
            let ResponseKind::$api($response) = answer else { panic!("{answer:?}") };
            if !TRY_AGAIN.contains(&$code) {
                assert_eq!($code, 0, "{:?}", $response);
                break $response;
            }
            $script.wait(Span::from_millis(20));
        }
    };
}

pub struct Script {
    cluster: Recorded<ServedRun>,
    connections: SortedMap<OutsideHost, ConnId>,
    requests: i32,
}

/// A producer with an id.
pub struct Producer {
    host: OutsideHost,
    id: ProducerId,
    epoch: i16,
    is_transactional: bool,
    sequences: SortedMap<&'static str, i32>,
}

fn name(topic: &'static str) -> TopicName {
    TopicName(StrBytes::from_static_str(topic))
}

/// Makes records without headers.
pub fn records(values: &[&'static str]) -> Vec<Record> {
    let mut batch = BatchBuilder::new(Compression::None);
    for value in values {
        batch.push(1, None, Some(value.as_bytes()), &[]);
    }
    batch.build().records(1 << 20).unwrap()
}

fn batch(records: &[Record]) -> BatchBuilder {
    let mut batch = BatchBuilder::new(Compression::None);
    for record in records {
        let headers = record.headers.iter().map(|(key, value)| (&key[..], value.as_deref().unwrap()));
        batch.push(
            record.timestamp,
            record.key.as_deref(),
            record.value.as_deref(),
            &Vec::from_iter(headers),
        );
    }
    batch
}

pub fn produce_request(topic: &'static str, batch: &BatchBuilder) -> ProduceRequest {
    let partition = PartitionProduceData::default().with_records(Some(batch.build().bytes().clone()));
    let topic = TopicProduceData::default().with_name(name(topic)).with_partition_data(vec![partition]);
    ProduceRequest::default().with_acks(-1).with_timeout_ms(10_000).with_topic_data(vec![topic])
}

impl Script {
    pub fn start(folder: &Path, scenario: &str) -> Script {
        trial_parts::install();
        let source = ScenarioSource::Stored {
            path: "s.toml".to_owned(),
            text: scenario.to_owned(),
            removed_faults: RemovedFaults::default(),
        };
        let spec = RunSpec::new(source, 1);
        let header = SessionHeader::new(&spec, &Build::new("0.0.0", "script"), 1_700_000_000_000);
        let journal = Journal::create(&folder.join(FILE), header.to_json()).unwrap();

        let mut prepared = PreparedRun::new(&spec, Preloaded::default(), Capture::default()).unwrap();
        // The live page needs the metrics for its groups.
        let monitoring = Monitoring::without_rules(&AlertSpec::default(), &prepared.scenario, None).unwrap();
        prepared.options.monitoring =
            Some(Arc::new(Monitoring { interval: Some(LIVE_SAMPLING), ..monitoring }));
        let mut served = ServedRun::new(prepared, header.wall_start_ms).unwrap();
        served.run_until(served.run.warm()).unwrap();

        let brokers = served.run.bootstrap();
        let cluster = Recorded::new(served, journal, brokers, SortedMap::new());
        Script { cluster, connections: SortedMap::new(), requests: 0 }
    }

    /// Ends the session as `trial serve` does, and returns its record.
    pub fn stop(mut self) -> RunRecord {
        self.close_all();
        self.cluster.end_session().unwrap();
        self.finish()
    }

    /// Like `stop`, but lets the whole scenario run, as `trial test` does.
    pub fn end(mut self) -> RunRecord {
        self.close_all();
        self.cluster.cancel_manual_faults().unwrap();
        self.finish()
    }

    /// Renders the changing part of the live page.
    pub fn page(&mut self) -> String {
        trial_reports::live::content(&self.cluster.live(), "")
    }

    fn close_all(&mut self) {
        for conn in std::mem::take(&mut self.connections).into_values() {
            self.cluster.close(conn);
        }
    }

    fn finish(self) -> RunRecord {
        let (served, journal) = self.cluster.end();
        let record = served.run.finish(&mut |_| ()).unwrap().record;
        assert!(journal.put(vec![SessionEntry::Outcome(SessionOutcome::of(&record))]));
        journal.close().unwrap();
        record
    }

    pub fn wait(&mut self, time: Span) -> Vec<Input> {
        self.cluster.run_until(self.cluster.now() + time).unwrap();
        let arrivals = self.cluster.arrivals();
        for input in &arrivals {
            if let Input::Closed { conn, .. } = input {
                self.connections.retain(|_, open| open != conn);
            }
        }
        arrivals
    }

    /// Gives an order, and lets a second pass before and after it.
    pub fn order(&mut self, order: ControlCommand) {
        self.wait(Span::from_secs(1));
        self.cluster.execute(&order).unwrap();
        self.wait(Span::from_secs(1));
    }

    fn send(&mut self, host: OutsideHost, api_version: i16, body: RequestKind) {
        let broker = self.cluster.cluster().run.bootstrap().remove(0);
        let conn =
            *self.connections.entry(host).or_insert_with(|| self.cluster.connect(host, &broker).unwrap());

        self.requests += 1;
        let client_id = StrBytes::from_static_str("script");
        let mut frame = BytesMut::new();
        encode_request_frame(self.requests, api_version, &client_id, &body, &mut frame).unwrap();

        let request = Request { correlation_id: self.requests, api_version, client_id, body: Box::new(body) };
        self.cluster.request(conn, request, frame.split_off(4).freeze()).unwrap();
    }

    fn ask(&mut self, host: OutsideHost, version: i16, body: RequestKind) -> ResponseKind {
        self.send(host, version, body);
        for _ in 0..10_000 {
            for input in self.wait(Span::from_millis(1)) {
                if let Input::Response { response, .. } = input {
                    return *response.body;
                }
            }
        }
        panic!("there is no response")
    }

    fn find_coordinator(&mut self, host: OutsideHost, key: StrBytes, kind: i8) {
        let request = FindCoordinatorRequest::default().with_key(key).with_key_type(kind);
        ask!(self, host, FindCoordinator 2, request, it => it.error_code);
    }

    /// Writes a batch without a producer id.
    pub fn write(&mut self, host: OutsideHost, topic: &'static str, records: &[Record]) {
        let request = produce_request(topic, &batch(records));
        ask!(self, host, Produce 9, request, it => it.responses[0].partition_responses[0].error_code);
    }

    /// Like `write`, but with `acks=1`.
    pub fn write_to_leader_alone(&mut self, host: OutsideHost, topic: &'static str, records: &[Record]) {
        let request = produce_request(topic, &batch(records)).with_acks(1);
        ask!(self, host, Produce 9, request, it => it.responses[0].partition_responses[0].error_code);
    }

    /// Like `write`, but with `acks=0`.
    pub fn write_without_acks(&mut self, host: OutsideHost, topic: &'static str, records: &[Record]) {
        self.send(host, 9, RequestKind::Produce(produce_request(topic, &batch(records)).with_acks(0)));
        self.wait(Span::from_millis(100));
    }

    /// Deletes the records of a topic's first partition.
    pub fn delete_records(&mut self, host: OutsideHost, topic: &'static str) {
        let partition = DeleteRecordsPartition::default().with_offset(-1);
        let topic = DeleteRecordsTopic::default().with_name(name(topic)).with_partitions(vec![partition]);
        let request = DeleteRecordsRequest::default().with_topics(vec![topic]).with_timeout_ms(5_000);
        ask!(self, host, DeleteRecords 1, request, it => it.topics[0].partitions[0].error_code);
    }

    pub fn delete_topic(&mut self, host: OutsideHost, topic: &'static str) {
        let request =
            DeleteTopicsRequest::default().with_topic_names(vec![name(topic)]).with_timeout_ms(5_000);
        ask!(self, host, DeleteTopics 4, request, it => it.responses[0].error_code);
    }

    /// Like `write`, but closes the connection before the response comes.
    pub fn write_and_leave(&mut self, host: OutsideHost, topic: &'static str, records: &[Record]) {
        self.send(host, 9, RequestKind::Produce(produce_request(topic, &batch(records))));
        self.cluster.close(self.connections.remove(&host).unwrap());
    }

    /// Returns the records of the batches from `offset` on.
    pub fn fetch(&mut self, host: OutsideHost, topic: &'static str, offset: i64) -> Vec<Record> {
        let partition = FetchPartition::default().with_fetch_offset(offset).with_partition_max_bytes(1 << 20);
        let topic = FetchTopic::default().with_topic(name(topic)).with_partitions(vec![partition]);
        let request = FetchRequest::default().with_isolation_level(1).with_topics(vec![topic]);

        let response = ask!(self, host, Fetch 11, request, it => it.responses[0].partitions[0].error_code);
        let batches = Batches::new(response.responses[0].partitions[0].records.clone().unwrap());
        batches.flat_map(|batch| batch.unwrap().records(1 << 20).unwrap()).collect()
    }

    /// Joins the group as its only member, and takes `in-0`.
    pub fn join(&mut self, host: OutsideHost) {
        self.find_coordinator(host, GROUP, 0);
        let subscription = Bytes::from_static(b"\0\0\0\0\0\x01\0\x02in\xff\xff\xff\xff");
        let protocol =
            JoinGroupRequestProtocol::default().with_name("range".into()).with_metadata(subscription);
        let request = JoinGroupRequest::default()
            .with_group_id(GroupId(GROUP))
            .with_session_timeout_ms(6_000)
            .with_rebalance_timeout_ms(6_000)
            .with_protocol_type("consumer".into())
            .with_protocols(vec![protocol]);
        let joined = ask!(self, host, JoinGroup 3, request, it => it.error_code);

        let mut bytes = BytesMut::from(&b"\0\0\0\0\0\x01\0\x02in"[..]);
        [1, 0, -1].into_iter().for_each(|number| bytes.put_i32(number));
        let assignment = SyncGroupRequestAssignment::default()
            .with_member_id(joined.member_id.clone())
            .with_assignment(bytes.freeze());
        let request = SyncGroupRequest::default()
            .with_group_id(GroupId(GROUP))
            .with_generation_id(joined.generation_id)
            .with_member_id(joined.member_id)
            .with_assignments(vec![assignment]);
        ask!(self, host, SyncGroup 3, request, it => it.error_code);
    }

    /// Commits an offset of `in-0` from outside the group. Returns the error code.
    pub fn commit(&mut self, host: OutsideHost, offset: i64) -> i16 {
        let partition = OffsetCommitRequestPartition::default().with_committed_offset(offset);
        let topic =
            OffsetCommitRequestTopic::default().with_name(name("in")).with_partitions(vec![partition]);
        let request = OffsetCommitRequest::default().with_group_id(GroupId(GROUP)).with_topics(vec![topic]);

        let response = self.ask(host, 7, RequestKind::OffsetCommit(request));
        let ResponseKind::OffsetCommit(response) = response else { panic!("{response:?}") };
        response.topics[0].partitions[0].error_code
    }

    pub fn producer(&mut self, host: OutsideHost, is_transactional: bool) -> Producer {
        if is_transactional {
            self.find_coordinator(host, TRANSACTIONAL_ID, 1);
        }
        let request = InitProducerIdRequest::default()
            .with_transactional_id(is_transactional.then_some(TransactionalId(TRANSACTIONAL_ID)))
            .with_transaction_timeout_ms(TRANSACTION_TIMEOUT_MS);

        let it = ask!(self, host, InitProducerId 2, request, it => it.error_code);
        Producer {
            host,
            id: it.producer_id,
            epoch: it.producer_epoch,
            is_transactional,
            sequences: SortedMap::new(),
        }
    }

    pub fn produce(&mut self, producer: &mut Producer, topic: &'static str, records: &[Record]) {
        let mut batch = batch(records);
        let sequence = producer.sequences.entry(topic).or_default();
        batch.producer(producer.id.0, producer.epoch, *sequence);
        *sequence += records.len() as i32;

        if producer.is_transactional {
            batch.transactional();
            let topic = AddPartitionsToTxnTopic::default().with_name(name(topic)).with_partitions(vec![0]);
            let request = AddPartitionsToTxnRequest::default()
                .with_v3_and_below_transactional_id(TransactionalId(TRANSACTIONAL_ID))
                .with_v3_and_below_producer_id(producer.id)
                .with_v3_and_below_producer_epoch(producer.epoch)
                .with_v3_and_below_topics(vec![topic]);
            ask!(self, producer.host, AddPartitionsToTxn 3, request,
                it => it.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code);
        }

        let id = producer.is_transactional.then_some(TransactionalId(TRANSACTIONAL_ID));
        let request = produce_request(topic, &batch).with_transactional_id(id);
        ask!(self, producer.host, Produce 9, request, it => it.responses[0].partition_responses[0].error_code);
    }

    /// Adds an offset of `in-0` to the producer's transaction.
    pub fn send_offset(&mut self, producer: &Producer, offset: i64) {
        let request = AddOffsetsToTxnRequest::default()
            .with_transactional_id(TransactionalId(TRANSACTIONAL_ID))
            .with_producer_id(producer.id)
            .with_producer_epoch(producer.epoch)
            .with_group_id(GroupId(GROUP));
        ask!(self, producer.host, AddOffsetsToTxn 3, request, it => it.error_code);

        let partition = TxnOffsetCommitRequestPartition::default().with_committed_offset(offset);
        let topic =
            TxnOffsetCommitRequestTopic::default().with_name(name("in")).with_partitions(vec![partition]);
        let request = TxnOffsetCommitRequest::default()
            .with_transactional_id(TransactionalId(TRANSACTIONAL_ID))
            .with_producer_id(producer.id)
            .with_producer_epoch(producer.epoch)
            .with_group_id(GroupId(GROUP))
            .with_topics(vec![topic]);
        ask!(self, producer.host, TxnOffsetCommit 2, request, it => it.topics[0].partitions[0].error_code);
    }

    pub fn commit_transaction(&mut self, producer: &Producer) {
        let request = EndTxnRequest::default()
            .with_transactional_id(TransactionalId(TRANSACTIONAL_ID))
            .with_producer_id(producer.id)
            .with_producer_epoch(producer.epoch)
            .with_committed(true);
        ask!(self, producer.host, EndTxn 3, request, it => it.error_code);
    }
}
