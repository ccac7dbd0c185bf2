//! Records as they enter a task, pass between its operators, and leave it.

use std::sync::Arc;

use bytes::Bytes;

use crate::{Context, Header, TopicId, Value, Window};

/// A decoded record, as the functions of a plan see it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Record {
    /// The key, or [`Value::Null`].
    pub key: Value,
    /// The window, if the key has one.
    pub window: Option<Window>,
    /// The value. [`Value::Null`] is a tombstone.
    pub value: Value,
    /// Event time, in milliseconds since the epoch.
    pub timestamp: i64,
    /// The clock, and the log for failures.
    pub context: Context,
}

impl Record {
    pub(crate) fn with_value(&self, value: Value) -> Self {
        Self { key: self.key.clone(), window: self.window, ..self.rekeyed(Value::Null, value) }
    }

    pub(crate) fn rekeyed(&self, key: Value, value: Value) -> Self {
        Self { key, window: None, value, timestamp: self.timestamp, context: self.context.clone() }
    }

    /// Hands the record to the task or query of `context`.
    pub fn within(self, context: Context) -> Self {
        Self { context, ..self }
    }

    pub(crate) fn at(self, timestamp: i64) -> Self {
        Self { timestamp, ..self }
    }

    pub(crate) fn in_window(self, window: Window) -> Self {
        Self { window: Some(window), ..self }
    }
}

/// The place of a record in its topic.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Position {
    /// The partition's index.
    pub partition: i32,
    /// The offset in that partition.
    pub offset: i64,
}

/// A record as it was fetched from a source topic.
#[derive(Clone, Copy, Debug)]
pub struct SourceRecord<'a> {
    /// The source topic.
    pub topic: TopicId,
    /// Its place there.
    pub position: Position,
    /// The encoded key.
    pub key: Option<&'a [u8]>,
    /// The encoded value.
    pub value: Option<&'a [u8]>,
    /// Kafka's timestamp, in milliseconds.
    pub timestamp: i64,
    /// The headers that [`Plan::framing`](crate::Plan::framing) asks for.
    pub headers: &'a [Header],
}

/// A record to produce to a sink, repartition or changelog topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Emitted {
    /// The destination.
    pub topic: TopicId,
    /// The encoded key.
    pub key: Option<Bytes>,
    /// The encoded value.
    pub value: Option<Bytes>,
    /// The timestamp to produce it with. Restoring depends on it.
    pub timestamp: i64,
    /// The headers of the record that led to it, if the plan reads headers.
    pub headers: Option<Arc<[Header]>>,
    pub(crate) partitioner: Partitioner,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Partitioner {
    Task,
    Fixed(i32),
    Key { window_bytes: usize },
}

/// The rule that picks the partition of an [`Emitted`] record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Route<'a> {
    /// The task's own partition: a changelog write.
    TaskPartition,
    /// A given partition: the answer to a foreign-key subscription.
    Partition(i32),
    /// The murmur2 hash of these bytes. They omit the window, so all windows of a key stay together.
    Key(&'a [u8]),
    /// Any partition: the record has no key.
    Any,
}

impl Emitted {
    /// Returns the rule that picks its partition.
    pub fn route(&self) -> Route<'_> {
        match (self.partitioner, &self.key) {
            (Partitioner::Task, _) => Route::TaskPartition,
            (Partitioner::Fixed(partition), _) => Route::Partition(partition),
            (Partitioner::Key { window_bytes }, Some(key)) => Route::Key(&key[..key.len() - window_bytes]),
            (Partitioner::Key { .. }, None) => Route::Any,
        }
    }
}

/// The reason why a record was skipped. The task can continue with the next one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants and their fields")]
pub enum RecordError {
    #[error("cannot read the record at offset {} of `{topic}`, partition {}: {cause}", .position.offset, .position.partition)]
    Undecodable { topic: String, position: Position, cause: String },
    #[error("cannot write a record to `{destination}`: {cause}")]
    Unencodable { destination: String, cause: String },
    #[error("the plan does not read the topic `{topic}`")]
    NotASource { topic: String },
    #[error("one record led to more than {limit} others; check whether the plan writes to its own source")]
    Endless { limit: usize },
}
