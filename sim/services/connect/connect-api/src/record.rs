//! Records in Connect's data model.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use trial_node::{Offset, TopicPartition};
use trial_schema_formats::{Datum, Shape};
use trial_wire::TopicName;

use crate::convert::java_text;
use crate::{SourceOffset, SourcePartition};

/// A key, a value or a header's value: Connect's `SchemaAndValue`.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum Data {
    /// Null without a schema. As a value, a tombstone.
    #[default]
    Null,
    /// Bytes with the schema `OPTIONAL_BYTES`. `ByteArrayConverter` passes them on without a copy.
    Bytes(Bytes),
    /// A value without a schema. Its objects are [`Datum::Record`]s, and stand for Connect's maps.
    Schemaless(Datum),
    /// A value with its schema. Share one `Arc` among records, since converters cache their work by it.
    Typed(Arc<Shape>, Datum),
}

impl Data {
    /// Creates a string with the schema `OPTIONAL_STRING`.
    pub fn text(text: impl Into<String>) -> Data {
        Data::Typed(Arc::new(Shape::Text.optional()), Datum::Text(text.into()))
    }

    /// Takes bytes that may be null.
    pub fn bytes(bytes: Option<Bytes>) -> Data {
        bytes.map_or(Data::Null, Data::Bytes)
    }

    /// Joins a value and its schema, if it has one.
    pub fn new(shape: Option<Arc<Shape>>, datum: Datum) -> Data {
        match (shape, datum) {
            (Some(shape), datum) => Data::Typed(shape, datum),
            (None, Datum::Null) => Data::Null,
            (None, datum) => Data::Schemaless(datum),
        }
    }

    /// Splits it into its schema and its value.
    pub fn into_parts(self) -> (Option<Arc<Shape>>, Datum) {
        match self {
            Data::Null => (None, Datum::Null),
            Data::Bytes(bytes) => (Some(Arc::new(Shape::Bytes.optional())), Datum::Bytes(bytes.into())),
            Data::Schemaless(datum) => (None, datum),
            Data::Typed(shape, datum) => (Some(shape), datum),
        }
    }

    /// Returns true for null, with or without a schema.
    pub fn is_null(&self) -> bool {
        matches!(self, Data::Null) || self.datum() == Some(&Datum::Null)
    }

    /// Returns the value, unless it is [`Data::Null`] or [`Data::Bytes`].
    pub fn datum(&self) -> Option<&Datum> {
        match self {
            Data::Schemaless(datum) | Data::Typed(_, datum) => Some(datum),
            Data::Null | Data::Bytes(_) => None,
        }
    }

    /// Names the type of its value, as Connect's messages do.
    pub fn type_name(&self) -> &'static str {
        match self.datum() {
            None if matches!(self, Data::Bytes(_)) => "BYTES",
            None | Some(Datum::Null) => "null",
            Some(Datum::Bool(_)) => "BOOLEAN",
            Some(Datum::Int(_) | Datum::UInt(_)) => "INT64",
            Some(Datum::Float(_)) => "FLOAT32",
            Some(Datum::Double(_)) => "FLOAT64",
            Some(Datum::Text(_)) => "STRING",
            Some(Datum::Bytes(_)) => "BYTES",
            Some(Datum::Decimal { .. }) => "Decimal",
            Some(Datum::Date(_)) => "Date",
            Some(Datum::Time(_)) => "Time",
            Some(Datum::Timestamp(_)) => "Timestamp",
            Some(Datum::List(_)) => "ARRAY",
            Some(Datum::Record(_) | Datum::Union(..)) if self.shape().is_some() => "STRUCT",
            Some(Datum::Map(_) | Datum::Record(_) | Datum::Union(..)) => "MAP",
        }
    }

    /// Returns the schema of [`Data::Typed`].
    pub fn shape(&self) -> Option<&Arc<Shape>> {
        if let Data::Typed(shape, _) = self { Some(shape) } else { None }
    }
}

/// Prints it as Java's `toString` does, except that bytes are read as UTF-8.
impl fmt::Display for Data {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Data::Bytes(bytes) => f.write_str(&String::from_utf8_lossy(bytes)),
            _ => f.write_str(&java_text(self.datum().unwrap_or(&Datum::Null), self.shape().is_some())),
        }
    }
}

/// A header of a record. Names may repeat.
#[derive(Clone, Debug, PartialEq)]
pub struct Header {
    /// In UTF-8.
    pub name: Bytes,
    /// The header converter turns it into bytes and back.
    pub value: Data,
}

/// The parts of a record that transforms can change: Connect's `ConnectRecord`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Record {
    /// The topic.
    pub topic: TopicName,
    /// The partition. A source may leave the choice to the producer.
    pub partition: Option<i32>,
    /// Milliseconds since 1970. A source may leave it to the producer.
    pub timestamp: Option<i64>,
    /// The key.
    pub key: Data,
    /// The value.
    pub value: Data,
    /// The headers, in order.
    pub headers: Vec<Header>,
}

impl Record {
    /// Creates a record without partition, timestamp or headers.
    pub fn new(topic: TopicName, key: Data, value: Data) -> Record {
        Record { topic, key, value, ..Record::default() }
    }
}

/// A record on its way to Kafka.
#[derive(Clone, Debug, PartialEq)]
pub struct SourceRecord {
    /// The part of the source that it comes from.
    pub source_partition: SourcePartition,
    /// The position from which a new task goes on once this record is safe.
    pub source_offset: SourceOffset,
    /// The content.
    pub record: Record,
    /// Commits the transaction after this record, under `transaction.boundary=connector`.
    pub ends_transaction: bool,
}

impl SourceRecord {
    /// Creates a record that ends no transaction.
    pub fn new(
        source_partition: SourcePartition,
        source_offset: SourceOffset,
        record: Record,
    ) -> SourceRecord {
        SourceRecord { source_partition, source_offset, record, ends_transaction: false }
    }
}

/// The end of a [`SourceRecord`]'s way.
#[derive(Clone, Debug, PartialEq)]
pub struct Acknowledged {
    /// As in the record.
    pub source_partition: SourcePartition,
    /// As in the record.
    pub source_offset: SourceOffset,
    /// The record's timestamp before the transforms.
    pub timestamp: Option<i64>,
    /// The size of its key and value in Kafka.
    pub bytes: usize,
    /// Its place in Kafka. `None` if a transform dropped it, or its error was tolerated.
    pub written: Option<(TopicPartition, Offset)>,
}

/// A record on its way from Kafka.
#[derive(Clone, Debug, PartialEq)]
pub struct SinkRecord {
    /// The partition that it was read from. Transforms may have changed the topic in `record`.
    pub origin: TopicPartition,
    /// Its offset there.
    pub offset: Offset,
    /// The content, after converters and transforms.
    pub record: Record,
}
