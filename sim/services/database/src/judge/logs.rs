//! Notes the records in the brokers' logs as they are committed, before retention or compaction can remove them.

use serde_json::Value;
use trial_connector::{SourceOffset, SourcePartition};
use trial_node::view::{BrokerView, LogRecordView};
use trial_node::{Disk, LeaderEpoch, Offset, ProducerId, Time};
use trial_sorted::SortedMap;
use trial_wire::{ControlType, Uuid};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::row::Revision;
use crate::service::pipeline::Pipeline;

#[derive(Clone, Debug, Default)]
pub(super) struct Logs {
    /// Every topic that was seen. Those that concern no table have no partitions.
    topics: SortedMap<String, Topic>,
    pub connect: ConnectState,
}

/// The content of Connect's own topics. It tells how far to judge, and never what was delivered.
#[derive(Clone, Debug, Default)]
pub(super) struct ConnectState {
    offsets: SortedMap<(String, SourcePartition), SourceOffset>,
    /// The state of each connector and task that has failed, or is paused or stopped, by the key of its status.
    halted: SortedMap<String, String>,
}

#[derive(Clone, Debug)]
struct Topic {
    content: Content,
    partitions: SortedMap<i32, PartitionLog>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Content {
    Rows,
    Offsets,
    Statuses,
    Other,
}

#[derive(Clone, Debug, Default)]
pub(super) struct PartitionLog {
    /// The committed records, in the order of their commits.
    pub records: Vec<Noted>,
    /// The offset after the highest of them.
    pub end_of_records: i64,
    topic_id: Uuid,
    epoch: Option<LeaderEpoch>,
    read_to: Offset,
    open: SortedMap<ProducerId, Vec<Uncommitted>>,
}

/// The facts about one record.
#[derive(Clone, Copy, Debug)]
pub(super) struct Noted {
    pub offset: i64,
    /// The time at which it was seen, to within a second.
    pub at: Time,
    pub revision: Option<Revision>,
    /// A hash of the key.
    pub key: Option<u64>,
    /// A hash of key and value, which a dead letter shares with its original.
    pub digest: u64,
    pub is_tombstone: bool,
}

#[derive(Clone, Debug)]
enum Uncommitted {
    Row(Noted),
    Offset((String, SourcePartition), Option<SourceOffset>),
    /// The key, and the state if it is a halted one.
    Status(String, Option<String>),
}

impl Logs {
    pub fn read(&mut self, now: Time, pipeline: &Pipeline, broker: &dyn BrokerView, disk: &mut dyn Disk) {
        for &id in broker.changed_replicas() {
            let leader =
                broker.replica(id).or_else(|| broker.lost_replica(id)).filter(|replica| replica.leader);
            let Some(leader) = leader else { continue };
            let name = leader.topic.as_str();
            if !self.topics.contains_key(name) {
                self.topics.insert(
                    name.to_owned(),
                    Topic { content: content_of(name, pipeline), partitions: SortedMap::new() },
                );
            }
            let Some(topic) = self.topics.get_mut(name).filter(|topic| topic.content != Content::Other)
            else {
                continue;
            };

            let log = topic.partitions.entry(id.partition).or_default();
            if log.topic_id != id.topic_id {
                *log = PartitionLog { topic_id: id.topic_id, ..PartitionLog::default() };
            }
            if Some(leader.leader_epoch) < log.epoch {
                continue;
            }
            log.epoch = Some(leader.leader_epoch);
            if leader.log_end_offset < log.read_to {
                log.truncate(leader.log_end_offset);
            }
            if leader.high_watermark <= log.read_to {
                continue;
            }

            // A log that cannot be read now is read at its next change, or on the next leader.
            let read = broker.records(disk, id, log.read_to, &mut |record| {
                if (log.read_to..leader.high_watermark).contains(&record.offset) {
                    log.read_to = Offset(record.offset.0 + 1);
                    log.append(now, topic.content, &record, &mut self.connect);
                }
            });
            if read.is_ok() {
                log.read_to = leader.high_watermark;
            }
        }
    }

    /// Lists the partitions of the topics whose names are wanted.
    pub fn partitions(
        &self,
        is_wanted: impl Fn(&str) -> bool,
    ) -> impl Iterator<Item = (&str, i32, &PartitionLog)> {
        let topics =
            self.topics.iter().filter(move |(name, topic)| topic.content == Content::Rows && is_wanted(name));
        topics.flat_map(|(name, topic)| {
            topic.partitions.iter().map(move |(index, log)| (name.as_str(), *index, log))
        })
    }

    /// Lists the committed records of a topic, each with its partition.
    pub fn records(&self, topic: &str) -> impl Iterator<Item = (i32, &Noted)> + use<'_> {
        let partitions = self.topics.get(topic).into_iter().flat_map(|topic| &topic.partitions);
        partitions.flat_map(|(index, log)| log.records.iter().map(move |record| (*index, record)))
    }
}

fn content_of(topic: &str, pipeline: &Pipeline) -> Content {
    let is_written = pipeline.routes.iter().any(|route| route.topic.as_deref() == Ok(topic));
    let is_read = pipeline
        .sinks
        .iter()
        .any(|sink| sink.reads(topic) || sink.dead_letter_topic.as_deref() == Some(topic));
    match topic {
        _ if topic == pipeline.offsets_topic => Content::Offsets,
        _ if topic == pipeline.status_topic => Content::Statuses,
        _ if is_written || is_read => Content::Rows,
        _ => Content::Other,
    }
}

impl PartitionLog {
    fn append(
        &mut self,
        now: Time,
        content: Content,
        record: &LogRecordView<'_>,
        connect: &mut ConnectState,
    ) {
        if record.control {
            let ended = self.open.remove(&record.producer_id).unwrap_or_default();
            if record.key.map(ControlType::of_key) == Some(Ok(ControlType::Commit)) {
                ended.into_iter().for_each(|it| self.commit(it, connect));
            }
        } else if let Some(parsed) = parse(now, content, record) {
            match record.transactional {
                true => self.open.entry(record.producer_id).or_default().push(parsed),
                false => self.commit(parsed, connect),
            }
        }
    }

    fn commit(&mut self, record: Uncommitted, connect: &mut ConnectState) {
        match record {
            Uncommitted::Row(noted) => {
                self.end_of_records = self.end_of_records.max(noted.offset + 1);
                self.records.push(noted);
            }
            Uncommitted::Offset(key, Some(offset)) => drop(connect.offsets.insert(key, offset)),
            Uncommitted::Offset(key, None) => drop(connect.offsets.remove(&key)),
            Uncommitted::Status(key, Some(state)) => drop(connect.halted.insert(key, state)),
            Uncommitted::Status(key, None) => drop(connect.halted.remove(&key)),
        }
    }

    /// Forgets the records that a new leader lacks.
    fn truncate(&mut self, end: Offset) {
        self.read_to = end;
        self.records.retain(|record| record.offset < end.0);
        self.end_of_records = self.records.iter().map(|record| record.offset + 1).max().unwrap_or(0);
        for open in self.open.values_mut() {
            open.retain(|record| !matches!(record, Uncommitted::Row(noted) if noted.offset >= end.0));
        }
    }
}

fn parse(now: Time, content: Content, record: &LogRecordView<'_>) -> Option<Uncommitted> {
    let json = || record.value.and_then(|value| serde_json::from_slice::<Value>(value).ok());
    Some(match content {
        Content::Offsets => {
            let (connector, partition): (String, Value) = serde_json::from_slice(record.key?).ok()?;
            Uncommitted::Offset((connector, SourcePartition::new(&partition)), json().map(SourceOffset::new))
        }
        Content::Statuses => {
            let state = json().and_then(|status| Some(status.get("state")?.as_str()?.to_owned()));
            let halted = state.filter(|state| matches!(state.as_str(), "FAILED" | "PAUSED" | "STOPPED"));
            Uncommitted::Status(str::from_utf8(record.key?).ok()?.to_owned(), halted)
        }
        Content::Rows | Content::Other => {
            let key = record.key.map(xxh3_64);
            Uncommitted::Row(Noted {
                offset: record.offset.0,
                at: now,
                revision: record.value.and_then(Revision::find),
                key,
                digest: xxh3_64_with_seed(record.value.unwrap_or_default(), key.unwrap_or_default()),
                is_tombstone: record.value.is_none(),
            })
        }
    })
}

impl ConnectState {
    pub fn offset(&self, connector: &str, partition: &SourcePartition) -> Option<&SourceOffset> {
        self.offsets.get(&(connector.to_owned(), partition.clone()))
    }

    /// Returns the state, such as `FAILED`, if the connector or one of its tasks does not run.
    pub fn halted(&self, connector: &str) -> Option<&str> {
        let is_own = |key: &str| match key.strip_prefix("status-task-") {
            Some(task) => task.rsplit_once('-').is_some_and(|(name, _)| name == connector),
            None => key.strip_prefix("status-connector-") == Some(connector),
        };
        self.halted.iter().find(|(key, _)| is_own(key)).map(|(_, state)| state.as_str())
    }
}
