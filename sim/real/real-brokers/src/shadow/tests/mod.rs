//! Plays three servers, with files and encoded messages, to their shadows and on to the checkers.
//!
//! Each test of a property plays one story twice: as Kafka should, and with one mistake.

mod files;
mod quorum;
mod replication;
mod share_groups;
mod transactions;

use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use base64::Engine;
use bytes::BytesMut;
use trial_checkers::{Checkers, Insight};
use trial_metadata::{BrokerRegistration, MetadataRecord, PartitionChange, PartitionRegistration};
use trial_node::{ConnId, Message, Property, Request, Response, Span, Time};
use trial_wire::frame::{encode_request_frame, encode_response_frame};
use trial_wire::messages::*;
use trial_wire::{Batch, BatchBuilder, Batches, Compression, Uuid};
use trial_world::servers::ServerError;

use super::*;

const ALL: [i32; 3] = [1, 2, 3];
const ORDERS: TopicIdPartition = TopicIdPartition { topic_id: Uuid::from_u128(7), partition: 0 };
const STATE: TopicIdPartition = TopicIdPartition { topic_id: Uuid::from_u128(8), partition: 0 };

fn fires(property: Property, story: impl Fn(&mut Stage, bool)) {
    let [right, wrong] = [false, true].map(|is_wrong| {
        let mut stage = Stage::new();
        story(&mut stage, is_wrong);
        stage.violations()
    });
    assert_eq!(right, []);
    assert!(wrong.iter().any(|it| it.property == property), "{wrong:?}");
}

struct Judges {
    checkers: Checkers,
    now: Time,
}

impl Network for Judges {
    fn connect(&mut self, _: NodeId, _: NodeId, _: u16) -> Option<ConnId> {
        None
    }

    fn carry_out(&mut self, _: NodeId, _: Effect) -> std::result::Result<(), ServerError> {
        Ok(())
    }

    fn observe(
        &mut self,
        server: &dyn BrokerView,
        sighting: Sighting<'_>,
    ) -> std::result::Result<(), ServerError> {
        self.now += Span(1);
        match sighting {
            Sighting::Step => {
                self.checkers.broker_stepped(self.now, server, &mut trial_disk::SimDisk::new())?
            }
            Sighting::Input(input) => self.checkers.real_input(self.now, server, input),
            Sighting::Effect(effect) => self.checkers.real_effect(self.now, server, effect),
        }
        Ok(())
    }
}

/// At first, server 1 leads the quorum in epoch 1, and both partitions in epoch 0. All replicas are in sync.
struct Stage {
    shadows: SortedMap<i32, Shadow>,
    images: Images,
    judges: Judges,
    home: tempfile::TempDir,
    last_conn: u64,
}

fn nodes(ids: &[i32]) -> Vec<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}

fn name(id: TopicIdPartition) -> TopicName {
    TopicName(
        match id {
            ORDERS => "orders",
            STATE => trial_coordinator::TRANSACTION_STATE,
            _ => "__cluster_metadata",
        }
        .into(),
    )
}

fn batch(offset: i64, epoch: i32, value: &[u8]) -> BatchBuilder {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.base_offset(offset).leader_epoch(epoch).push(0, Some(b"key"), Some(value), &[]);
    builder
}

fn request(api_version: i16, body: impl Into<RequestKind>) -> Request {
    Request { correlation_id: 0, api_version, client_id: "a".into(), body: Box::new(body.into()) }
}

fn response(api_version: i16, body: impl Into<ResponseKind>) -> Response {
    Response { correlation_id: 0, api_version, body: Box::new(body.into()) }
}

impl Stage {
    fn new() -> Stage {
        let mut checkers =
            Checkers::new(&Vec::from_iter(Property::of_kafka().filter(|it| Insight::Steps.judges(*it))));
        checkers.follow_real_steps();
        checkers.follow_share_groups(false);
        let mut stage = Stage {
            shadows: SortedMap::new(),
            images: Images::default(),
            judges: Judges { checkers, now: Time::ZERO },
            home: tempfile::tempdir().unwrap(),
            last_conn: 0,
        };
        ALL.into_iter().for_each(|node| stage.add_server(node));

        for id in [ORDERS, STATE] {
            let registration = PartitionRegistration {
                replicas: nodes(&ALL),
                isr: nodes(&ALL),
                leader: NodeId(1),
                directories: vec![Uuid::nil(); 3],
                ..Default::default()
            };
            stage.decide(&MetadataRecord::Topic { name: name(id), topic_id: id.topic_id });
            stage.decide(&MetadataRecord::Partition { id, registration });
        }
        stage
    }

    fn add_server(&mut self, node: i32) {
        for id in [METADATA, ORDERS, STATE] {
            let text = base64::engine::general_purpose::URL_SAFE_NO_PAD.encode(id.topic_id);
            fs::create_dir_all(self.path(node, id, "")).unwrap();
            fs::write(self.path(node, id, "partition.metadata"), format!("version: 0\ntopic_id: {text}"))
                .unwrap();
            fs::write(self.path(node, id, "0.log"), "").unwrap();
        }
        let home = self.home.path().join(node.to_string());
        let shadow =
            Shadow::new(NodeId(node), nodes(&ALL), StaticConfig::default(), &home, &home.join("disk"));
        self.shadows.insert(node, shadow.unwrap());
        self.restart(node);
        self.store_election(node, 1, 1);
    }

    fn violations(&mut self) -> Vec<trial_checkers::Violation> {
        self.judges.checkers.finish(self.judges.now, &[]);
        self.judges.checkers.violations().to_vec()
    }

    fn path(&self, node: i32, id: TopicIdPartition, file: &str) -> PathBuf {
        self.home.path().join(format!("{node}/disk/{}-0/{file}", name(id).as_str()))
    }

    fn restart(&mut self, node: i32) {
        self.judges.checkers.broker_down(NodeId(node), false);
        self.shadows.get_mut(&node).unwrap().restart().unwrap();
        self.send(node, Message::Request(request(1, BrokerHeartbeatRequest::default())));
    }

    fn turn(&mut self, node: i32, events: &[FileEvent]) {
        self.shadows.get_mut(&node).unwrap().turn_ended(events, &mut self.images, &mut self.judges).unwrap();
    }

    fn moved(&mut self, node: i32) {
        self.turn(node, &[FileEvent { inode: 0, size: 0, change: FileChange::Moved }]);
    }

    fn touched(&mut self, node: i32, id: TopicIdPartition, change: FileChange) {
        let status = self.path(node, id, "0.log").metadata().unwrap();
        self.turn(node, &[FileEvent { inode: status.ino(), size: status.len(), change }]);
    }

    fn append(&mut self, on: &[i32], id: TopicIdPartition, batch: &Batch) {
        for &node in on {
            File::options()
                .append(true)
                .open(self.path(node, id, "0.log"))
                .unwrap()
                .write_all(batch.bytes())
                .unwrap();
            self.touched(node, id, FileChange::Written);
        }
    }

    fn drop_last_batch(&mut self, node: i32, id: TopicIdPartition) {
        let path = self.path(node, id, "0.log");
        let bytes = fs::read(&path).unwrap();
        let last = Batches::new(bytes.clone().into()).last().unwrap().unwrap();
        fs::write(path, &bytes[..bytes.len() - last.bytes().len()]).unwrap();
        self.touched(node, id, FileChange::Shortened);
    }

    fn store_election(&mut self, node: i32, epoch: i32, leader: i32) {
        let text = serde_json::json!({ "leaderEpoch": epoch, "leaderId": leader, "votedId": -1 });
        fs::write(self.path(node, METADATA, "quorum-state"), text.to_string()).unwrap();
        self.moved(node);
    }

    fn send(&mut self, node: i32, message: Message) {
        let effect = Effect::Send { conn: ConnId(self.last_conn), message };
        self.shadows.get_mut(&node).unwrap().effect(&effect, &mut self.images, &mut self.judges).unwrap();
    }

    fn receive(&mut self, node: i32, input: &Input) {
        self.shadows.get_mut(&node).unwrap().input(input).unwrap();
        self.turn(node, &[]);
    }

    /// Lets a server answer a client.
    fn serve(&mut self, node: i32, asked: impl Into<RequestKind>, answer: impl Into<ResponseKind>) {
        self.last_conn += 1;
        self.receive(node, &Input::Request { conn: ConnId(self.last_conn), request: request(1, asked) });
        self.send(node, Message::Response(response(1, answer)));
    }

    /// Lets one server answer another, in envelopes as the relay has them.
    fn call(
        &mut self,
        (from, to): (i32, i32),
        version: i16,
        asked: impl Into<RequestKind>,
        answer: impl Into<ResponseKind>,
    ) {
        self.last_conn += 1;
        let conn = ConnId(self.last_conn);
        let mut out = BytesMut::new();
        encode_request_frame(5, version, "a", &asked.into(), &mut out).unwrap();
        let request =
            request(0, EnvelopeRequest::default().with_request_data(out.split().freeze().slice(4..)));
        encode_response_frame(5, version, &answer.into(), &mut out).unwrap();
        let response =
            response(0, EnvelopeResponse::default().with_response_data(Some(out.freeze().slice(4..))));

        self.send(from, Message::Request(request.clone()));
        self.receive(to, &Input::Request { conn, request });
        self.send(to, Message::Response(response.clone()));
        self.receive(from, &Input::Response { conn, response });
    }

    /// Lets a follower fetch from the end of its log.
    fn fetch(&mut self, (from, to): (i32, i32), id: TopicIdPartition, high_watermark: i64) {
        use fetch_request::{FetchPartition, FetchTopic};
        use fetch_response::{FetchableTopicResponse, PartitionData};

        let shadow = &self.shadows[&from];
        let log = shadow.replicas.get(&id).map_or(&shadow.quorum.log, |it| &it.log);
        let partition = FetchPartition::default()
            .with_fetch_offset(log.end().0)
            .with_current_leader_epoch(shadow.quorum.election.epoch.0)
            .with_last_fetched_epoch(log.batches(Offset::ZERO).last().map_or(-1, |it| it.leader_epoch.0));
        let topic = FetchTopic::default().with_topic_id(id.topic_id).with_partitions(vec![partition]);
        let asked = FetchRequest::default().with_replica_id(BrokerId(from)).with_topics(vec![topic]);

        let data = PartitionData::default().with_high_watermark(high_watermark);
        let topic = FetchableTopicResponse::default().with_topic_id(id.topic_id).with_partitions(vec![data]);
        self.call((from, to), 13, asked, FetchResponse::default().with_responses(vec![topic]));
    }

    /// Lets a broker acknowledge a write with `acks=all`.
    fn acknowledge(&mut self, node: i32, offset: i64) {
        let result = produce_response::PartitionProduceResponse::default().with_base_offset(offset);
        let topic = produce_response::TopicProduceResponse::default()
            .with_name(name(ORDERS))
            .with_partition_responses(vec![result]);
        self.serve(
            node,
            ProduceRequest::default().with_acks(-1),
            ProduceResponse::default().with_responses(vec![topic]),
        );
    }

    /// Writes the first record of `orders` to some replicas, and acknowledges it.
    fn produce(&mut self, on: &[i32]) {
        self.append(on, ORDERS, &batch(0, 0, b"a").build());
        self.acknowledge(1, 0);
    }

    /// Appends to metadata logs that are equally long, and returns their new end.
    fn append_metadata(&mut self, on: &[i32], epoch: i32, record: &MetadataRecord) -> i64 {
        let mut value = Vec::new();
        record.encode(&mut value);
        let offset = self.shadows[&on[0]].quorum.log.end().0;
        self.append(on, METADATA, &batch(offset, epoch, &value).build());
        offset + 1
    }

    fn sync_metadata(&mut self, on: &[i32]) {
        on.iter().for_each(|node| self.touched(*node, METADATA, FileChange::Synced));
    }

    /// Commits a record, and lets all servers learn of it.
    fn decide(&mut self, record: &MetadataRecord) {
        let end = self.append_metadata(&ALL, 1, record);
        self.sync_metadata(&ALL);
        self.fetch((2, 1), METADATA, end);
        self.fetch((3, 1), METADATA, end);
    }

    fn change(&mut self, isr: &[i32], rest: PartitionChange) {
        self.decide(&MetadataRecord::PartitionChange(PartitionChange {
            id: ORDERS,
            isr: Some(nodes(isr)),
            ..rest
        }));
    }

    fn set_isr(&mut self, isr: &[i32]) {
        self.change(isr, PartitionChange::default());
    }

    fn configure(
        &mut self,
        resource: trial_metadata::ConfigResource,
        name: &'static str,
        value: &'static str,
    ) {
        self.decide(&MetadataRecord::Config { resource, name: name.into(), value: Some(value.into()) });
    }
}
