//! Turns what a workload has generated into the bytes of its schemas, and makes up the rest.

use std::sync::Arc;

use serde_json::{Map, Value as Json};
use trial_node::Rng;
use trial_schema_formats::{Codec, Datum, Frame, RecordError, Shape};
use trial_workloads::{KeyAndValue, StructuredRecords, UserSchema};

use crate::ParsedSchema;
use crate::plan::Stage;

/// A finished record.
pub(crate) type Encoded = KeyAndValue<Option<Vec<u8>>>;

/// The codecs of one [`Stage`]. As with structured records, the contents depend on a record's number alone.
#[derive(Clone, Debug)]
pub(crate) struct Encoder {
    parts: KeyAndValue<Option<Part>>,
    records: Option<Arc<StructuredRecords>>,
    topic: String,
}

#[derive(Clone, Debug)]
struct Part {
    name: String,
    codec: Codec,
    /// The names of the fields, if the schema is a record.
    fields: Vec<Arc<str>>,
}

impl Encoder {
    pub fn new(stage: &Stage, topic: &str, ids: KeyAndValue<u32>) -> Encoder {
        let KeyAndValue { key, value } = &stage.schemas;
        let parts = KeyAndValue {
            key: key.as_ref().map(|schema| Part::new(schema, ids.key)),
            value: value.as_ref().map(|schema| Part::new(schema, ids.value)),
        };
        Encoder { parts, records: stage.records.clone(), topic: topic.to_owned() }
    }

    /// Returns the description of the records that it expects.
    pub fn records(&self) -> Option<&Arc<StructuredRecords>> {
        self.records.as_ref()
    }

    /// Returns true if a generated field of this name ends up in the value.
    pub fn takes(&self, field: &str) -> bool {
        self.parts.value.as_ref().is_none_or(|part| part.has(field))
    }

    /// Encodes the record with this workload-wide number. An error is a predicate about the record.
    pub fn encode(
        &self,
        number: u64,
        plain: KeyAndValue<Option<&[u8]>>,
        out: &mut Encoded,
    ) -> Result<(), String> {
        out.key = match &self.parts.key {
            Some(part) => self.key(part, number, plain.key).map_err(|error| part.misfit(&error))?,
            None => plain.key.map(<[u8]>::to_vec),
        };
        out.value = match (self.value_part(number), plain.value) {
            (Some(part), Some(value)) => {
                Some(self.value(part, number, value).map_err(|error| part.misfit(&error))?)
            }
            (_, value) => value.map(<[u8]>::to_vec),
        };
        Ok(())
    }

    /// Decodes a record again, which also validates it against a JSON Schema.
    pub fn read_back(&self, number: u64, record: &Encoded) -> Result<(), String> {
        let parts = [
            self.parts.key.as_ref().zip(record.key.as_ref()),
            self.value_part(number).zip(record.value.as_ref()),
        ];
        parts.into_iter().flatten().try_for_each(|(part, bytes)| {
            let read =
                Frame::read(bytes, None).and_then(|frame| frame.decode_as(part.codec.schema(), &part.codec));
            read.map(drop).map_err(|error| part.misfit(&error))
        })
    }

    /// A row of text has no schema, so that it can be malformed on purpose.
    fn value_part(&self, number: u64) -> Option<&Part> {
        self.parts
            .value
            .as_ref()
            .filter(|_| self.records.as_ref().is_none_or(|records| !records.is_text(number)))
    }

    fn key(&self, part: &Part, number: u64, plain: Option<&[u8]>) -> Result<Option<Vec<u8>>, RecordError> {
        let mut out = Vec::new();
        if self.records.as_ref().is_some_and(|records| records.has_keys()) {
            let Some(key) = plain.map(parsed) else { return Ok(None) };
            // A schema that is a record takes a plain key in its first field.
            let key = match part.fields.first().filter(|_| !key.is_object()) {
                Some(field) => Json::Object(Map::from_iter([(field.to_string(), key)])),
                None => key,
            };
            part.codec.encode(&key, &mut out)?;
        } else {
            // Equal plain keys give equal keys.
            let seed = plain.and_then(|key| key.try_into().ok()).map_or(number, u64::from_be_bytes);
            part.codec.encode_datum(&part.random(seed, "key")?, &mut out)?;
        }
        Ok(Some(out))
    }

    fn value(&self, part: &Part, number: u64, plain: &[u8]) -> Result<Vec<u8>, RecordError> {
        let mut out = Vec::new();
        let mut given = Map::new();
        if let Some(records) = &self.records {
            match parsed(plain) {
                Json::Object(fields) if records.row_count() == 0 => given = fields,
                row => return part.codec.encode(&row, &mut out).map(|()| out),
            }
        }

        // Other stages may have the fields that this one lacks.
        given.retain(|name, _| part.has(name));
        if !given.is_empty() && given.len() == part.fields.len() {
            return part.codec.encode(&Json::Object(given), &mut out).map(|()| out);
        }

        let mut value = part.random(number, &self.topic)?;
        if let Datum::Record(fields) = &mut value {
            fields.retain(|(name, _)| !given.contains_key(&**name));
            fields.extend(given.iter().map(|(name, value)| (name.as_str().into(), Datum::from_json(value))));
        }
        part.codec.encode_datum(&value, &mut out).map(|()| out)
    }
}

impl Part {
    fn new(schema: &UserSchema, id: u32) -> Part {
        let codec = schema.codec(id);
        let fields = match codec.shape().as_ref().map(Shape::required) {
            Ok(Shape::Record { fields, .. }) => fields.iter().map(|field| field.name.clone()).collect(),
            _ => Vec::new(),
        };
        Part { name: schema.name().to_owned(), codec, fields }
    }

    fn has(&self, field: &str) -> bool {
        self.fields.iter().any(|name| **name == *field)
    }

    fn random(&self, number: u64, stream: &str) -> Result<Datum, RecordError> {
        let mut rng = Rng::named(number, stream);
        self.codec.random(&mut || rng.next_u64())
    }

    fn misfit(&self, error: &RecordError) -> String {
        format!("does not fit {}: {error}", self.name)
    }
}

fn parsed(json: &[u8]) -> Json {
    serde_json::from_slice(json).expect("the generator writes JSON for a part with a schema")
}
