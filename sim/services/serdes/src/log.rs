//! The dealings of one client with schemas, for observers.

use std::fmt;

use trial_node::{Offset, Time, TopicPartition};
use trial_schema_formats::{Schema, SchemaId};
use trial_sorted::SortedMap;
use trial_workloads::{ClientNode, UserSchema};

/// Everything that a client has done with schemas since its process started. It only grows, and only by rare events.
#[derive(Clone, Debug, Default)]
pub struct SchemaLog {
    /// The start of the process, which tells its log from that of the one before it.
    pub started: Time,
    /// The events, oldest first.
    pub events: Vec<SchemaEvent>,
    /// The number of records that it has encoded.
    pub encoded: u64,
    /// The number of records that it has decoded.
    pub decoded: u64,
    /// The number of records that it could not decode.
    pub unreadable: u64,
    /// The number of records that it has read, but for which it has no schema.
    pub undecoded: u64,
    /// The schemas that it is asking for.
    pub awaited: SortedMap<SchemaId, AwaitedSchema>,
}

impl SchemaLog {
    /// Returns the log of a process's first client that uses a registry.
    pub fn of(process: &ClientNode) -> Option<&SchemaLog> {
        process.schema_log()?.downcast_ref()
    }
}

/// A schema that a consumer needs and does not have.
#[derive(Clone, Debug)]
pub struct AwaitedSchema {
    /// The time at which the registry first denied it, if it has.
    pub denied_at: Option<Time>,
    /// The latest error.
    pub error: Option<String>,
}

/// Something that a client did with a schema for the first time.
#[derive(Clone, Debug)]
pub enum SchemaEvent {
    /// A producer got the id with which it writes from now on.
    Registered {
        /// The producer's run-wide number.
        producer: u32,
        /// The subject.
        subject: String,
        /// The id.
        id: u32,
        /// The schema.
        schema: UserSchema,
    },
    /// The registry refused a producer's schema.
    Refused {
        /// The subject.
        subject: String,
        /// The schema.
        schema: UserSchema,
        /// The registry's message.
        reason: String,
    },
    /// A consumer took one producer's records with this id to be in this schema.
    Resolved {
        /// The first of the records.
        place: RecordPlace,
        /// The id.
        id: SchemaId,
        /// The schema that the registry has for it.
        schema: Schema,
    },
    /// The registry did not give a consumer the schema of an id. The consumer keeps asking.
    Denied {
        /// The first record with the id.
        place: RecordPlace,
        /// The id.
        id: SchemaId,
        /// The registry's message.
        reason: String,
    },
    /// A consumer could not decode a record.
    Unreadable(Unreadable),
}

/// The first record with some id that a consumer could not decode.
#[derive(Clone, Debug)]
pub struct Unreadable {
    /// The record.
    pub place: RecordPlace,
    /// The id in the record with its schema, unless it has none.
    pub writer: Option<(SchemaId, Schema)>,
    /// The consumer's own schema, if it has one.
    pub reader: Option<UserSchema>,
    /// The error, which names the field.
    pub reason: String,
}

/// The key or the value of a record in a topic.
#[derive(Clone, Debug)]
pub struct RecordPlace {
    /// The partition.
    pub tp: TopicPartition,
    /// The offset.
    pub offset: Offset,
    /// True for the key.
    pub is_key: bool,
    /// The run-wide number of its producer, if a workload wrote it.
    pub producer: Option<u32>,
}

impl fmt::Display for RecordPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the {} at {} offset {}", if self.is_key { "key" } else { "record" }, self.tp, self.offset)
    }
}
