//! Buffers a task's records and picks the next one by timestamp (KIP-353, KIP-695).

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};
use trial_client::consumer::Consumer;
use trial_node::{Offset, Span, Time};
use trial_streams_operators::{Framing, Header, Position, SourceRecord, Task, TopicId};
use trial_wire::RecordRef;

use crate::SchemaLink;

/// A record of a partition.
#[derive(Clone, Debug)]
pub struct PartitionRecord {
    /// Its offset.
    pub offset: Offset,
    /// Its timestamp, in milliseconds since the Unix epoch.
    pub timestamp: i64,
    /// Its key.
    pub key: Option<Bytes>,
    /// Its value, or `None` for a tombstone.
    pub value: Option<Bytes>,
    /// Those of its headers that a plan reads.
    pub headers: Box<[Header]>,
}

impl PartitionRecord {
    pub(crate) fn source(&self, topic: TopicId, partition: i32) -> SourceRecord<'_> {
        SourceRecord {
            topic,
            position: Position { partition, offset: self.offset.0 },
            key: self.key.as_deref(),
            value: self.value.as_deref(),
            timestamp: self.timestamp,
            headers: &self.headers,
        }
    }
}

/// Copies keys and values into shared blocks, to save an allocation for each.
#[derive(Clone, Debug, Default)]
pub(crate) struct Arena(BytesMut);

impl Arena {
    const BLOCK_BYTES: usize = 16 << 10;

    pub fn copy(&mut self, bytes: Option<&[u8]>) -> Option<Bytes> {
        let bytes = bytes?;
        if self.0.capacity() < bytes.len() {
            self.0.reserve(bytes.len().max(Arena::BLOCK_BYTES));
        }
        self.0.extend_from_slice(bytes);
        Some(self.0.split().freeze())
    }

    pub fn record(&mut self, record: &RecordRef<'_>) -> PartitionRecord {
        let key = self.copy(record.key);
        let value = self.copy(record.value);
        PartitionRecord {
            offset: Offset(record.offset),
            timestamp: record.timestamp,
            key,
            value,
            headers: Box::default(),
        }
    }
}

/// One input partition of an active task.
#[derive(Clone, Debug)]
pub(crate) struct InputQueue {
    pub topic: TopicId,
    /// The partition's index in the consumer.
    pub index: usize,
    /// The records, each with its event time.
    pub records: VecDeque<(i64, PartitionRecord)>,
    /// The records behind those, whose schemas may have to be looked up. Each has the time at which it was fetched.
    unresolved: VecDeque<(Time, PartitionRecord)>,
    framing: Framing,
    /// The end of the log at the task's start, for use until a fetch reports one.
    pub listed_end: Option<Offset>,
    /// The end of the wait for producers, once the queue has run dry.
    pub idle_until: Option<Time>,
    paused: bool,
}

impl InputQueue {
    pub fn new(topic: TopicId, index: usize, framing: Framing) -> InputQueue {
        InputQueue {
            topic,
            index,
            records: VecDeque::new(),
            unresolved: VecDeque::new(),
            framing,
            listed_end: None,
            idle_until: None,
            paused: false,
        }
    }

    /// Adds a fetched record. `task` gives its event time, if the task has other inputs to choose from.
    pub fn push(
        &mut self,
        now: Time,
        arena: &mut Arena,
        fetched: &RecordRef<'_>,
        task: Option<(&Task, i32)>,
    ) {
        let record = PartitionRecord { headers: self.framing.keep(fetched.headers), ..arena.record(fetched) };
        if self.framing.key || self.framing.value {
            self.unresolved.push_back((now, record));
        } else {
            self.push_ready(record, task);
        }
    }

    /// Lets the records through whose schemas are settled, up to the first that must wait for the registry.
    pub fn resolve(&mut self, topic: &str, link: &mut SchemaLink, task: Option<(&Task, i32)>) {
        while let Some((fetched_at, PartitionRecord { key, value, headers, .. })) = self.unresolved.front()
            && link.resolve(
                topic,
                self.framing.schema_ids(key.as_deref(), value.as_deref(), headers),
                *fetched_at,
            )
            && let Some((_, record)) = self.unresolved.pop_front()
        {
            self.push_ready(record, task);
        }
    }

    fn push_ready(&mut self, record: PartitionRecord, task: Option<(&Task, i32)>) {
        let time = task.map(|(task, partition)| task.timestamp_of(&record.source(self.topic, partition)));
        self.records.push_back((time.unwrap_or(record.timestamp), record));
    }

    /// Returns the next offset to process.
    pub fn position(&self, consumer: &Consumer) -> Option<Offset> {
        let ready = self.records.front().map(|(_, record)| record);
        let first = ready.or(self.unresolved.front().map(|(_, record)| record));
        first.map(|record| record.offset).or(consumer.position(self.index))
    }

    pub fn end(&self, consumer: &Consumer) -> Option<Offset> {
        consumer.end_offset(self.index).or(self.listed_end)
    }

    /// Fetches only while the queue has at most `limit` records.
    pub fn throttle(&mut self, consumer: &mut Consumer, limit: usize) {
        let full = self.records.len() + self.unresolved.len() > limit;
        match (std::mem::replace(&mut self.paused, full), full) {
            (false, true) => consumer.pause(self.index),
            (true, false) => consumer.resume(self.index),
            _ => {}
        }
    }

    /// Returns true if the task must wait for this input before it takes a record from another.
    fn holds_up(&mut self, now: Time, consumer: &Consumer, max_idle: Span) -> bool {
        let is_dry = self.records.is_empty();
        if is_dry && self.end(consumer).is_some_and(|end| self.position(consumer) >= Some(end)) {
            return now < *self.idle_until.get_or_insert(now + max_idle);
        }
        self.idle_until = None;
        is_dry
    }
}

/// Takes the oldest record at the head of a queue, unless `max.task.idle.ms` says to wait for an empty one.
pub(crate) fn next_record(
    inputs: &mut [InputQueue],
    now: Time,
    consumer: &Consumer,
    max_idle: Option<Span>,
) -> Option<(TopicId, PartitionRecord)> {
    let mut held_up = false;
    for input in inputs.iter_mut() {
        held_up |= max_idle.is_some_and(|max_idle| input.holds_up(now, consumer, max_idle));
    }
    let ready = inputs.iter_mut().filter(|input| !held_up && !input.records.is_empty());
    let oldest = ready.min_by_key(|input| input.records[0].0)?;
    Some((oldest.topic, oldest.records.pop_front()?.1))
}
