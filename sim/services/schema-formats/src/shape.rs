//! The type of a schema's values, in the same terms for all formats.

use std::sync::Arc;

use crate::comparison::{Effort, MAX_DEPTH, TooComplex};
use crate::schema::Model;
use crate::{Datum, Nullable, Schema, SchemaError, SchemaType, avro, json_schema, protobuf};

/// The type of a [`Datum`]. It follows Kafka Connect's reading of each format.
#[derive(Clone, Debug, PartialEq)]
pub enum Shape {
    /// Only null.
    Null,
    /// Any JSON: a JSON Schema without one type, or Protobuf's `Struct`, `Value` and `ListValue`.
    Any,
    /// True or false.
    Bool,
    /// An integer that `connect.type` marks as `int8`.
    Int8,
    /// An integer that `connect.type` marks as `int16`.
    Int16,
    /// A signed 32-bit integer.
    Int32,
    /// A signed 64-bit integer.
    Int64,
    /// An unsigned 32-bit integer.
    UInt32,
    /// An unsigned 64-bit integer.
    UInt64,
    /// A 32-bit floating-point number.
    Float,
    /// A 64-bit floating-point number.
    Double,
    /// A string.
    Text,
    /// Bytes, of a fixed length or not.
    Bytes,
    /// One of these symbols.
    Enum(Vec<String>),
    /// An exact number. Only Avro always states its size.
    Decimal {
        /// The most digits.
        precision: Option<u32>,
        /// The number of digits after the point.
        scale: Option<u32>,
    },
    /// A day.
    Date,
    /// A time of day, stored in this unit.
    Time(TimeUnit),
    /// A point in time, stored in this unit.
    Timestamp(TimeUnit),
    /// A list of such items.
    List(Box<Shape>),
    /// A map with such keys and values. Connect's lists of entries count as maps.
    Map(Box<Shape>, Box<Shape>),
    /// A record, message or object.
    Record {
        /// The full name, or the title in JSON Schema. It may be empty.
        name: String,
        /// In the schema's order.
        fields: Vec<Field>,
    },
    /// Two or more named branches, none of them null. JSON Schema's are `connect_union_field_0` and so on.
    Union(Vec<(Arc<str>, Shape)>),
    /// The type inside, or null.
    Optional(Box<Shape>),
    /// The enclosing type of this name, once more.
    Recursive(String),
}

/// A field of a [`Shape::Record`].
#[derive(Clone, Debug, PartialEq)]
pub struct Field {
    /// As the schema spells it.
    pub name: Arc<str>,
    /// Its type.
    pub shape: Shape,
    /// The default that an Avro or JSON schema states.
    pub default: Option<Datum>,
    /// The Protobuf `oneof` that it belongs to.
    pub oneof: Option<String>,
}

/// The resolution of a time or a timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeUnit {
    /// Milliseconds.
    Millis,
    /// Microseconds.
    Micros,
    /// Nanoseconds.
    Nanos,
}

impl TimeUnit {
    /// Returns its length in nanoseconds.
    pub fn nanos(self) -> i64 {
        match self {
            TimeUnit::Millis => 1_000_000,
            TimeUnit::Micros => 1_000,
            TimeUnit::Nanos => 1,
        }
    }
}

impl Field {
    /// Creates a field without a default.
    pub fn new(name: &str, shape: Shape) -> Field {
        Field { name: name.into(), shape, default: None, oneof: None }
    }
}

impl Shape {
    /// Allows null too.
    #[must_use]
    pub fn optional(self) -> Shape {
        match self {
            Shape::Null | Shape::Optional(_) => self,
            _ => Shape::Optional(Box::new(self)),
        }
    }

    /// Returns the type inside an optional one, or else this one.
    pub fn required(&self) -> &Shape {
        if let Shape::Optional(inner) = self { inner.required() } else { self }
    }

    /// Applies the width that `connect.type` gives an integer.
    pub(crate) fn narrowed(self, connect_type: Option<&str>) -> Shape {
        match connect_type {
            Some("int8") => Shape::Int8,
            Some("int16") => Shape::Int16,
            Some("int32") => Shape::Int32,
            _ => self,
        }
    }

    /// Turns the record of a key and a value into the map of such entries.
    pub(crate) fn into_map(self) -> Shape {
        match self {
            Shape::Record { fields, .. } if fields.len() == 2 => {
                let mut shapes = fields.into_iter().map(|field| field.shape);
                let mut next = || Box::new(shapes.next().unwrap_or(Shape::Any));
                Shape::Map(next(), next())
            }
            // An entry that contains itself.
            other => Shape::Map(Box::new(Shape::Any), Box::new(other)),
        }
    }
}

impl Schema {
    /// Describes the schema's values. `message` is as for [`Codec::new`](crate::Codec::new).
    ///
    /// A type that is used twice appears twice, so more than 100,000 types in all are refused.
    pub fn shape(&self, message: Option<&str>) -> Result<Shape, SchemaError> {
        Ok(match self.model() {
            Model::Avro(schema) => schema.shape()?,
            Model::Json(schema) => schema.shape()?,
            Model::Protobuf(file) => protobuf::shape(&file.message(message)?)?,
        })
    }

    /// Writes a schema for `shape` as Kafka Connect's converters do under ksqlDB.
    ///
    /// A record without a name is called `PARENT_FIELD` in Avro, and `ConnectDefault2` and so on in Protobuf.
    /// Protobuf needs a record at the top, and makes no difference between optional and required scalars.
    pub fn from_shape(schema_type: SchemaType, shape: &Shape) -> Result<Schema, SchemaError> {
        let text = match schema_type {
            SchemaType::Avro => avro::schema_of(shape)?.to_string(),
            SchemaType::Json => json_schema::schema_of(shape)?.to_string(),
            SchemaType::Protobuf => protobuf::file_of(shape, Nullable::Zero)?,
        };
        Schema::parse(schema_type, &text, &[])
    }

    /// Writes a Protobuf schema like [`Schema::from_shape`], with a choice of how optional scalars are stored.
    pub fn protobuf_from_shape(shape: &Shape, nullable: Nullable) -> Result<Schema, SchemaError> {
        Schema::parse(SchemaType::Protobuf, &protobuf::file_of(shape, nullable)?, &[])
    }
}

/// Counts one more type of a shape, and the bytes of the names in it.
pub(crate) fn count_type(effort: &mut Effort, name_bytes: usize) -> Result<(), TooComplex> {
    effort.spend(19 + name_bytes / 16)?;
    effort.descend()
}

impl From<TooComplex> for SchemaError {
    fn from(_: TooComplex) -> SchemaError {
        let reason = format!("the schema expands to more than 100,000 types or {MAX_DEPTH} levels");
        SchemaError::invalid("", reason)
    }
}
