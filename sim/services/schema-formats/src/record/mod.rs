//! Records in the wire format of Confluent's serializers: the byte 0, the schema's id in 4 bytes, and the value.
//!
//! Protobuf has the position of the message in its file before the value.

mod error;
mod frame;
mod input;

use prost_reflect::MessageDescriptor;
use serde_json::Value;

pub use self::error::RecordError;
pub use self::frame::{Frame, KEY_SCHEMA_HEADER, SchemaId, VALUE_SCHEMA_HEADER};
pub(crate) use self::input::Input;
use crate::dice::Dice;
use crate::schema::Model;
use crate::{Datum, Schema, SchemaError, Shape, protobuf};

const MAGIC: u8 = 0;

/// Writes the records of one schema.
#[derive(Clone, Debug)]
pub struct Codec {
    schema: Schema,
    id: u32,
    /// The message to use, for Protobuf.
    message: Option<MessageDescriptor>,
    /// The bytes before each value.
    header: Vec<u8>,
}

/// The form in which a record is decoded.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Style {
    /// As its [`Shape`] says.
    Typed,
    /// As a value whose plain JSON is the format's own JSON encoding.
    Native,
}

impl Codec {
    /// Creates the codec for a schema that is registered as `id`.
    ///
    /// `message` names a Protobuf message, with or without its package. The default is the first in the file.
    pub fn new(schema: &Schema, id: u32, message: Option<&str>) -> Result<Codec, SchemaError> {
        let mut header = vec![MAGIC];
        header.extend(id.to_be_bytes());

        let message = schema.protobuf().map(|file| file.message(message)).transpose()?;
        if let Some(message) = &message {
            protobuf::put_indexes(message, &mut header);
        }
        Ok(Codec { schema: schema.clone(), id, message, header })
    }

    /// Returns the schema.
    pub fn schema(&self) -> &Schema {
        &self.schema
    }

    /// Returns the id that its records carry.
    pub fn id(&self) -> u32 {
        self.id
    }

    /// Describes its values.
    pub fn shape(&self) -> Result<Shape, SchemaError> {
        match &self.message {
            Some(message) => Ok(protobuf::shape(message)?),
            None => self.schema.shape(None),
        }
    }

    /// Appends the record for a JSON value to `out`. After an error, `out` is as it was.
    ///
    /// - Avro: the value of a union is plain, or an object whose only key names the branch. `bytes` and `fixed` are
    ///   strings of the characters U+0000 to U+00FF. A decimal is a number, or such a string of its bytes. A date or
    ///   time is a number, or ISO 8601.
    /// - Protobuf: its canonical JSON, with either name of a field. `Any` is an object of its two fields, and a
    ///   timestamp, date, decimal or wrapper can be one too.
    /// - JSON Schema: the value is written as it is, if it passes [`Schema::validate`].
    ///
    /// `NaN`, `Infinity` and `-Infinity` are strings.
    pub fn encode(&self, value: &Value, out: &mut Vec<u8>) -> Result<(), RecordError> {
        let datum = Datum::from_json(value);
        let Model::Json(schema) = self.schema.model() else { return self.encode_datum(&datum, out) };

        schema.validate(&datum.plain())?;
        out.extend(&self.header);
        out.extend(value.to_string().bytes());
        Ok(())
    }

    /// Appends the record for `datum` to `out`. After an error, `out` is as it was.
    ///
    /// Fields can have any order. A missing one gets its default, and an unknown one is an error. A union needs no tag.
    /// Integers widen, decimals change their scale if no digit is lost, and times are cut to the schema's unit.
    /// JSON Schema is not validated, as by default in Confluent's serializers.
    pub fn encode_datum(&self, datum: &Datum, out: &mut Vec<u8>) -> Result<(), RecordError> {
        let start = out.len();
        out.extend(&self.header);

        let written = match self.schema.model() {
            Model::Avro(schema) => schema.encode(datum, out),
            Model::Json(schema) => schema.to_json(datum).map(|json| out.extend(json.to_string().bytes())),
            Model::Protobuf(_) => protobuf::encode(self.message(), datum, out),
        };
        written.inspect_err(|_| out.truncate(start))
    }

    /// Makes up a value that fits the schema, exactly as a reader will decode it. `next` gives uniform random numbers.
    ///
    /// Lists are short, and after six levels or 300 values only required parts are added. For JSON Schema it tries
    /// several values, so it can fail where few fit, as with `not` or a pattern that looks ahead.
    pub fn random(&self, next: &mut dyn FnMut() -> u64) -> Result<Datum, RecordError> {
        let dice = Dice::new(next);
        let rough = match self.schema.model() {
            Model::Avro(schema) => schema.random(dice)?,
            Model::Json(schema) => return schema.random(dice),
            Model::Protobuf(_) => protobuf::random(self.message(), dice)?,
        };

        let mut record = Vec::new();
        self.encode_datum(&rough, &mut record)?;
        Frame::read(&record, None)?.decode(&self.schema)
    }

    fn message(&self) -> &MessageDescriptor {
        self.message.as_ref().expect("a codec for Protobuf has a message")
    }
}

impl Schema {
    /// Checks that [`Codec::encode`] accepts `value`. For Protobuf it takes the first message.
    ///
    /// In JSON Schema, `format` and the `content` keywords are comments. A schema with dynamic references, over 500
    /// `$ref`s, or 16 schemas that apply one another to the same value gets a laxer check: dynamic references are read as
    /// `$ref`, and `unevaluatedProperties` and `unevaluatedItems` are skipped beside a reference or combination.
    pub fn validate(&self, value: &Value) -> Result<(), RecordError> {
        Codec::new(self, 0, None).map_err(RecordError::mismatch)?.encode(value, &mut Vec::new())
    }

    /// Lists the full names of a Protobuf file's outermost messages. Other formats have none.
    pub fn message_names(&self) -> Vec<String> {
        self.protobuf().map(|file| file.message_names()).unwrap_or_default()
    }
}

/// Appends a signed number as Avro and Protobuf's `sint64` write it.
pub(crate) fn put_zigzag(number: i64, out: &mut Vec<u8>) {
    prost_reflect::prost::encoding::encode_varint(((number << 1) ^ (number >> 63)) as u64, out);
}

pub(crate) fn from_zigzag(number: u64) -> i64 {
    (number >> 1) as i64 ^ -((number & 1) as i64)
}
