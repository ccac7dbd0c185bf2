//! Finds the schema that a record names, and reads the record with it.

use std::fmt;

use trial_java::json::{Json, JsonProblem};

use super::{Codec, Input, MAGIC, RecordError, Style};
use crate::schema::Model;
use crate::{Datum, Problem, Schema, SchemaError, Shape, protobuf};

/// The header in which newer serializers can name the schema of a record's key.
pub const KEY_SCHEMA_HEADER: &str = "__key_schema_id";
/// The header in which newer serializers can name the schema of a record's value.
pub const VALUE_SCHEMA_HEADER: &str = "__value_schema_id";

const MAGIC_GUID: u8 = 1;

/// A record's name for its schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SchemaId {
    /// The id that one registry gave it.
    Number(u32),
    /// A hash of its content, the same in every registry.
    Guid([u8; 16]),
}

impl From<u32> for SchemaId {
    fn from(id: u32) -> SchemaId {
        SchemaId::Number(id)
    }
}

impl fmt::Display for SchemaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SchemaId::Number(id) => id.fmt(f),
            SchemaId::Guid(bytes) => bytes.iter().enumerate().try_for_each(|(index, byte)| {
                write!(f, "{}{byte:02x}", if matches!(index, 4 | 6 | 8 | 10) { "-" } else { "" })
            }),
        }
    }
}

/// A key or a value whose schema is known by its id.
#[derive(Clone, Copy, Debug)]
pub struct Frame<'a> {
    /// The writer's schema.
    pub id: SchemaId,
    /// The bytes after the id. Protobuf's message indexes come first.
    after_id: &'a [u8],
    /// The value, if the id came from a header.
    apart: Option<&'a [u8]>,
}

impl<'a> Frame<'a> {
    /// Reads the id. `header` is the record's last [`KEY_SCHEMA_HEADER`] or [`VALUE_SCHEMA_HEADER`], if it has one.
    pub fn read(bytes: &'a [u8], header: Option<&'a [u8]>) -> Result<Frame<'a>, RecordError> {
        let split = match header.unwrap_or(bytes) {
            [MAGIC, rest @ ..] => {
                rest.split_first_chunk().map(|(id, rest)| (SchemaId::Number(u32::from_be_bytes(*id)), rest))
            }
            [MAGIC_GUID, rest @ ..] => {
                rest.split_first_chunk().map(|(guid, rest)| (SchemaId::Guid(*guid), rest))
            }
            _ => None,
        };

        let (id, after_id) = split.ok_or_else(|| match header {
            Some(_) => {
                RecordError::damaged("the record's header for the schema holds neither an id nor a GUID")
            }
            None => RecordError::NotFramed,
        })?;
        Ok(Frame { id, after_id, apart: header.map(|_| bytes) })
    }

    /// Decodes the value with the schema that it was written with. JSON Schema is not validated.
    pub fn decode(&self, writer: &Schema) -> Result<Datum, RecordError> {
        self.decode_in(Style::Typed, writer)
    }

    /// Decodes the value as an application does that has the schema of `reader`.
    ///
    /// Avro resolves the two schemas. Protobuf matches fields by number, and skips one whose wire type has changed.
    /// JSON Schema validates the value.
    pub fn decode_as(&self, writer: &Schema, reader: &Codec) -> Result<Datum, RecordError> {
        match (writer.model(), reader.schema.model()) {
            (Model::Avro(writer), Model::Avro(reader)) => writer.decode(self.value(), reader, Style::Typed),
            (Model::Json(_), Model::Json(reader)) => {
                let json = parse_json(self.value())?;
                reader.validate(&json)?;
                reader.to_datum(&json)
            }
            (Model::Protobuf(file), Model::Protobuf(_)) => {
                let (_, value) = self.message(file)?;
                protobuf::decode(reader.message(), value, Style::Typed).or_else(|error| {
                    // Bytes that their own schema can read are not damaged.
                    self.decode(writer)?;
                    Err(match error {
                        RecordError::Damaged { path, reason } => RecordError::Mismatch { path, reason },
                        other => other,
                    })
                })
            }
            _ => Err(RecordError::mismatch(Problem::OtherFormat {
                reader: reader.schema.schema_type(),
                writer: writer.schema_type(),
            })),
        }
    }

    /// Prints the value in its format's own JSON, as Confluent's REST proxy does. [`Codec::encode`] reads it back.
    ///
    /// Avro's unions have tags. Protobuf's JSON is canonical and includes zeros, but `Any` shows its two fields.
    pub fn to_native_json(&self, writer: &Schema) -> Result<String, RecordError> {
        match writer.model() {
            Model::Json(_) => Ok(parse_json(self.value())?.to_string()),
            _ => Ok(self.decode_in(Style::Native, writer)?.to_json()),
        }
    }

    /// Describes the value. In Protobuf that depends on the message that the record names.
    pub fn shape(&self, writer: &Schema) -> Result<Shape, RecordError> {
        let shape = match writer.protobuf() {
            Some(file) => protobuf::shape(&self.message(file)?.0).map_err(SchemaError::from),
            None => writer.shape(None),
        };
        shape.map_err(RecordError::mismatch)
    }

    fn decode_in(&self, style: Style, writer: &Schema) -> Result<Datum, RecordError> {
        match writer.model() {
            Model::Avro(schema) => schema.decode(self.value(), schema, style),
            Model::Json(schema) => schema.to_datum(&parse_json(self.value())?),
            Model::Protobuf(file) => {
                let (message, value) = self.message(file)?;
                protobuf::decode(&message, value, style)
            }
        }
    }

    fn value(&self) -> &'a [u8] {
        self.apart.unwrap_or(self.after_id)
    }

    fn message(
        &self,
        file: &protobuf::ProtobufSchema,
    ) -> Result<(prost_reflect::MessageDescriptor, &'a [u8]), RecordError> {
        // A header may leave out the indexes of the first message.
        let is_first = self.apart.is_some() && self.after_id.is_empty();
        let mut input = Input { rest: if is_first { &[0] } else { self.after_id } };
        let message = file.read_indexes(&mut input)?;
        Ok((message, self.apart.unwrap_or(input.rest)))
    }
}

fn parse_json(bytes: &[u8]) -> Result<Json, RecordError> {
    let text = str::from_utf8(bytes).map_err(|_| RecordError::damaged("the text is not UTF-8"))?;
    Json::parse(text).map_err(|error| match error.problem {
        JsonProblem::TooDeep => RecordError::damaged(error.problem),
        JsonProblem::TrailingText => {
            RecordError::damaged(SchemaError::syntax(error.text, error.at, "expected the end of the record"))
        }
        _ => RecordError::damaged(SchemaError::from(error)),
    })
}
