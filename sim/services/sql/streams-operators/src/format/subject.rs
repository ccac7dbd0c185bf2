//! The formats with a schema: `AVRO`, `PROTOBUF`, `JSON_SR` and `PROTOBUF_NOSR`.

use std::sync::Arc;

use trial_schema_formats::{Frame, RecordError, Schema, SchemaError, SchemaType, Shape};
use xxhash_rust::xxh3::xxh3_64;

use super::{DecodeError, Format, datum, json, utf8};
use crate::{KnownSchemas, Type, Value};

/// The byte 0 and a schema's id.
const PREFIX_BYTES: usize = 5;
/// The prefix of a record of a file's first message, with the id 0.
const FIRST_MESSAGE: [u8; PREFIX_BYTES + 1] = [0; PREFIX_BYTES + 1];

/// The schema with which a topic's keys or values are written.
#[derive(Clone, Debug)]
pub struct Subject {
    /// Its subject in the registry, such as `orders-value`.
    pub name: String,
    /// Its id. Without one, the writer must register it; see [`KnownSchemas::register`].
    pub id: Option<u32>,
    /// A hash of the schema's text.
    pub(crate) fingerprint: u64,
    /// It writes the id 0.
    codec: trial_schema_formats::Codec,
    shape: Arc<Shape>,
}

impl Subject {
    /// Describes a schema that has no id yet. `message` picks one of a Protobuf file's messages.
    pub fn new(name: String, schema: &Schema, message: Option<&str>) -> Result<Subject, SchemaError> {
        let codec = trial_schema_formats::Codec::new(schema, 0, message)?;
        let fingerprint = xxh3_64(schema.canonical().as_bytes());
        Ok(Subject { name, id: None, fingerprint, shape: Arc::new(codec.shape()?), codec })
    }

    /// Returns the schema.
    pub fn schema(&self) -> &Schema {
        self.codec.schema()
    }

    /// Returns the shape of its records.
    pub fn shape(&self) -> &Shape {
        &self.shape
    }

    /// Replaces the id in a record that starts with one.
    pub fn set_id(record: &mut [u8], id: u32) {
        if let Some(place) = record.get_mut(1..PREFIX_BYTES) {
            place.copy_from_slice(&id.to_be_bytes());
        }
    }

    /// Returns the rest of a record that starts with an id.
    pub fn after_id(record: &[u8]) -> &[u8] {
        record.get(PREFIX_BYTES..).unwrap_or(record)
    }

    /// Appends a record with this id, or without a prefix if there is none.
    pub(super) fn write(
        &self,
        value: &Value,
        ty: &Type,
        id: Option<u32>,
        out: &mut Vec<u8>,
    ) -> Result<(), String> {
        let start = out.len();
        let datum = datum::from_value(value, ty, &self.shape)?;
        self.codec.encode_datum(&datum, out).map_err(|error| error.to_string())?;
        match id {
            Some(id) => Subject::set_id(&mut out[start..], id),
            None => _ = out.drain(start..start + FIRST_MESSAGE.len()),
        }
        Ok(())
    }

    /// Reads a Protobuf message of this schema that has no prefix.
    pub(super) fn read_bare(&self, bytes: &[u8], ty: &Type) -> Result<Value, DecodeError> {
        let framed = [&FIRST_MESSAGE, bytes].concat();
        datum::to_value(&Frame::read(&framed, None)?.decode(self.schema())?, None, ty)
    }
}

/// Reads a record with the schema that it names, in its prefix or else in `id_header`.
pub(super) fn read(
    format: Format,
    bytes: &[u8],
    id_header: Option<&[u8]>,
    ty: &Type,
    schemas: &KnownSchemas,
) -> Result<Value, DecodeError> {
    let frame = Frame::read(bytes, id_header)?;
    let id = frame.id;
    let writer = schemas.get(id).ok_or(DecodeError::UnknownSchema { id })?;
    let writer = writer.as_ref().map_err(|why| DecodeError::UnusableSchema { id, why: why.clone() })?;

    let found = writer.schema.schema_type();
    if format.schema_type() != Some(found) {
        return Err(DecodeError::OtherFormat { id, found: Format::of(found), expected: format });
    }

    // As in ksqlDB, the coercions of plain JSON apply. Only the schema can tell a union's branch.
    if found == SchemaType::Json && !ty.contains(&mut datum::is_json_union) {
        let text = if id_header.is_some() { bytes } else { Subject::after_id(bytes) };
        // Kafka Connect writes some maps as lists of entries, which only the schema tells from other lists. And a
        // list without a type for its items may hold objects.
        let by_schema = || datum::to_value(&frame.decode(&writer.schema).ok()?, None, ty).ok();
        return json::decode(utf8(text)?, ty).or_else(|error| {
            ty.contains(&mut |part| matches!(part, Type::Map(..) | Type::Array(_)))
                .then(by_schema)
                .flatten()
                .ok_or(error)
        });
    }
    datum::to_value(&frame.decode(&writer.schema)?, writer.shape.as_deref(), ty)
}

impl From<RecordError> for DecodeError {
    fn from(error: RecordError) -> DecodeError {
        DecodeError::Record(error)
    }
}
