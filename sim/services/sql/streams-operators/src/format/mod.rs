//! Converts between values and the bytes in topics.

mod codec;
mod datum;
mod delimited;
pub mod json;
mod kafka;
mod scalar;
mod subject;

use std::fmt;

use trial_schema_formats::{RecordError, SchemaId, SchemaType};

use crate::value::Type;
pub use codec::Codec;
pub use datum::{branch_field, field_of, is_oneof};
pub use subject::Subject;

/// The deepest nesting in a record, which bounds the stack that decoding needs.
pub(crate) const DEPTH_MAX: usize = trial_java::json::DEPTH_MAX;

/// A serialization format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// JSON without a schema.
    Json,
    /// One line of CSV with this delimiter.
    Delimited(char),
    /// Kafka's own serializers: one big-endian number, UTF-8 text, or raw bytes.
    Kafka,
    /// No data: for streams without a key.
    None,
    /// [`Value::encode`](crate::Value::encode), for any type.
    Internal,
    /// Avro, with a schema from a registry.
    Avro,
    /// Protobuf, with a schema from a registry.
    Protobuf,
    /// Protobuf without a registry. The columns give the schema.
    ProtobufNoSr,
    /// JSON, with a schema from a registry.
    JsonSr,
}

impl Format {
    /// Returns the format for a registry's schemas of this type.
    pub fn of(schema_type: SchemaType) -> Format {
        match schema_type {
            SchemaType::Avro => Format::Avro,
            SchemaType::Protobuf => Format::Protobuf,
            SchemaType::Json => Format::JsonSr,
        }
    }

    /// Returns the type of its schemas, if it has any.
    pub fn schema_type(self) -> Option<SchemaType> {
        match self {
            Format::Avro => Some(SchemaType::Avro),
            Format::Protobuf | Format::ProtobufNoSr => Some(SchemaType::Protobuf),
            Format::JsonSr => Some(SchemaType::Json),
            Format::Json | Format::Delimited(_) | Format::Kafka | Format::None | Format::Internal => None,
        }
    }

    /// Tells whether its bytes depend on a schema. Equal keys then need not be in the same partition.
    pub fn has_schema(self) -> bool {
        self.schema_type().is_some()
    }

    /// Tells whether its records name a schema in a registry.
    pub fn uses_registry(self) -> bool {
        self.has_schema() && self != Format::ProtobufNoSr
    }
}

impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Format::Json => "JSON",
            Format::Delimited(_) => "DELIMITED",
            Format::Kafka => "KAFKA",
            Format::None => "NONE",
            Format::Internal => "INTERNAL",
            Format::Avro => "AVRO",
            Format::Protobuf => "PROTOBUF",
            Format::ProtobufNoSr => "PROTOBUF_NOSR",
            Format::JsonSr => "JSON_SR",
        })
    }
}

/// The reason why bytes are not a value of the expected format and type.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum DecodeError {
    #[error("the bytes are not UTF-8 text")]
    NotText,
    #[error("invalid JSON at byte {at} of {text:?}")]
    Json { at: usize, text: String },
    #[error("the JSON is nested more than {DEPTH_MAX} levels deep")]
    TooDeep,
    #[error("cannot read `{found}` as {expected}")]
    Mismatch { expected: Type, found: String },
    #[error("{cause} for `{field}`")]
    Field { field: String, cause: Box<DecodeError> },
    #[error("expected {expected} delimited fields, found {found}")]
    FieldCount { expected: usize, found: usize },
    #[error("a quoted field does not end with a quote")]
    Quote,
    #[error("{ty} in the KAFKA format has {expected} bytes, not {found}")]
    Size { ty: Type, expected: usize, found: usize },
    #[error("the bytes are not in the format of Trial's internal topics")]
    Internal,
    #[error("the registry has no schema with the id {id}")]
    UnknownSchema { id: SchemaId },
    #[error("the schema with the id {id} cannot be used: {why}")]
    UnusableSchema { id: SchemaId, why: String },
    #[error("the schema with the id {id} is for {found}, not {expected}")]
    OtherFormat { id: SchemaId, found: Format, expected: Format },
    #[error(transparent)]
    Record(RecordError),
}

impl DecodeError {
    fn mismatch(expected: &Type, found: &str) -> DecodeError {
        DecodeError::Mismatch {
            expected: expected.clone(),
            found: excerpt(found).replace(char::is_control, " "),
        }
    }

    fn in_field(self, name: &str) -> DecodeError {
        match self {
            DecodeError::Field { field, cause } => {
                DecodeError::Field { field: format!("{name}->{field}"), cause }
            }
            DecodeError::Mismatch { .. } => DecodeError::Field { field: name.into(), cause: Box::new(self) },
            _ => self,
        }
    }
}

fn excerpt(text: &str) -> String {
    text.char_indices().nth(40).map_or_else(|| text.into(), |(end, _)| format!("{}...", &text[..end]))
}

fn utf8(bytes: &[u8]) -> Result<&str, DecodeError> {
    str::from_utf8(bytes).map_err(|_| DecodeError::NotText)
}
