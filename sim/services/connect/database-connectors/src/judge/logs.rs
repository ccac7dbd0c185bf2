//! Notes the records in the brokers' logs as they are committed, before retention or compaction can remove them.

use serde_json::Value;
use trial_connect_api::{SourceOffset, SourcePartition};
use trial_kit::follow::{Follower, Leader, LogEvent};
use trial_node::view::{BrokerView, LogRecordView};
use trial_node::{Disk, Offset, Time};
use trial_sorted::SortedMap;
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
    partitions: SortedMap<i32, (Follower, PartitionLog)>,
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
    /// The records whose transactions have not ended.
    open: SortedMap<Offset, Uncommitted>,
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
            let Some(leader) = Leader::of(broker, id) else { continue };
            let name = leader.replica.topic.as_str();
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

            let (follower, log) = topic.partitions.entry(id.partition).or_default();
            follower.read(&leader, disk, &mut |event| log.note(now, topic.content, event, &mut self.connect));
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
            topic.partitions.iter().map(move |(index, (_, log))| (name.as_str(), *index, log))
        })
    }

    /// Lists the committed records of a topic, each with its partition.
    pub fn records(&self, topic: &str) -> impl Iterator<Item = (i32, &Noted)> + use<'_> {
        let partitions = self.topics.get(topic).into_iter().flat_map(|topic| &topic.partitions);
        partitions.flat_map(|(index, (_, log))| log.records.iter().map(move |record| (*index, record)))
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
    fn note(&mut self, now: Time, content: Content, event: LogEvent<'_>, connect: &mut ConnectState) {
        match event {
            LogEvent::Record(record) => match parse(now, content, record) {
                Some(parsed) if record.transactional => drop(self.open.insert(record.offset, parsed)),
                Some(parsed) => self.commit(parsed, connect),
                None => {}
            },
            LogEvent::Decided { offset, is_commit } => {
                if let Some(parsed) = self.open.remove(&offset).filter(|_| is_commit) {
                    self.commit(parsed, connect);
                }
            }
            LogEvent::Truncated(end) => self.truncate(end),
            LogEvent::Recreated => self.truncate(Offset::ZERO),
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
        self.records.retain(|record| record.offset < end.0);
        self.end_of_records = self.records.iter().map(|record| record.offset + 1).max().unwrap_or(0);
        self.open.retain(|offset, _| *offset < end);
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
