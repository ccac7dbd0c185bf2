//! Writes the input in the user's schemas.
//!
//! Each try has a registry of its own, so records get a provisional id, which [`stamp`] replaces.

use bytes::Bytes;
use serde_json::Value as Json;
use trial_node::Rng;
use trial_schema_formats::{Codec, Datum, Frame, RecordError, SchemaType};
use trial_serdes::ParsedSchema;
use trial_workloads::UserSchema;

/// The first id of a registry, so that a key usually lands where Kafka's partitioner would put it.
pub(crate) const PROVISIONAL_ID: u32 = 1;
/// The magic byte and the id.
const HEADER_SIZE: usize = 5;
/// The random values to draw for one that has an id. The field may be optional.
const DRAWS_MAX: usize = 200;
/// The start of the ids that take the place of a UUID.
const UUID_START: &str = "00000000-0000-4000-8000-";

/// The codec of the input's keys or values.
pub(crate) struct Encoder<'a> {
    /// The name of the schema's file.
    pub file: &'a str,
    codec: Codec,
}

impl<'a> Encoder<'a> {
    pub fn new(schema: &'a UserSchema) -> Encoder<'a> {
        Encoder { file: schema.name(), codec: schema.codec(PROVISIONAL_ID) }
    }

    /// Encodes JSON. Text needs no quotes.
    pub fn encode(&self, text: &[u8]) -> Result<Bytes, String> {
        let encode = |json: &Json| {
            let mut bytes = Vec::new();
            self.codec.encode(json, &mut bytes).map(|()| Bytes::from(bytes))
        };
        let encoded = match serde_json::from_slice(text) {
            Ok(json) => encode(&json).map_err(|error| error.to_string()),
            Err(error) => Err(format!("it is not JSON: {error}")),
        };
        encoded.or_else(|error| encode(&String::from_utf8_lossy(text).into()).map_err(|_| error))
    }

    /// Draws a value that has `number` in the field at `path`, or in its first field if the path is empty. Without
    /// a path, or if the schema has no such field, it is all random.
    pub fn generate(&self, number: usize, path: Option<&str>) -> Result<Bytes, RecordError> {
        let mut rng = Rng::named(number as u64, "records");
        let mut datum = Datum::Null;
        for _ in 0..DRAWS_MAX {
            datum = self.codec.random(&mut || rng.next_u64())?;
            let Some(path) = path else { break };
            if let Some(id) = id_mut(&mut datum, path) {
                set_number(id, number);
                break;
            }
        }
        self.write(&datum)
    }

    /// Returns a record with another id at `path`, unless the schema allows no such id.
    pub fn with_id(&self, record: &[u8], path: &str, id: &str) -> Option<Bytes> {
        let mut datum = self.decode(record)?;
        let field = id_mut(&mut datum, path)?;
        *field = match field {
            Datum::Text(_) => Datum::Text(id.to_owned()),
            _ => Datum::Int(id.parse().ok()?),
        };
        self.write(&datum).ok()
    }

    /// Returns one of its own records as the judges see it.
    pub fn plain(&self, record: &[u8]) -> Option<Bytes> {
        self.decode(record).map(plain)
    }

    fn decode(&self, record: &[u8]) -> Option<Datum> {
        Frame::read(record, None).and_then(|frame| frame.decode(self.codec.schema())).ok()
    }

    fn write(&self, datum: &Datum) -> Result<Bytes, RecordError> {
        let mut bytes = Vec::new();
        self.codec.encode_datum(datum, &mut bytes)?;

        // Only JSON Schema has rules beyond the types, such as a pattern that the id may break.
        if self.codec.schema().schema_type() == SchemaType::Json {
            self.codec
                .schema()
                .validate(&serde_json::from_slice(&bytes[HEADER_SIZE..]).unwrap_or_default())?;
        }
        Ok(bytes.into())
    }
}

/// Returns a decoded key or value as JSON. Text has no quotes, so that it equals the same text without a schema.
pub(crate) fn plain(datum: Datum) -> Bytes {
    match datum {
        Datum::Text(text) => text.into(),
        other => other.to_json().into(),
    }
}

/// Gives a record the id that its schema has in a try.
pub(crate) fn stamp(record: &mut Option<Bytes>, id: Option<u32>) {
    // A workload's row of text has no id.
    if let Some((record, id)) =
        record.as_mut().filter(|record| record.len() >= HEADER_SIZE && record[0] == 0).zip(id)
    {
        *record = [&record[..1], &id.to_be_bytes(), &record[HEADER_SIZE..]].concat().into();
    }
}

/// Returns true for text in the form of a UUID.
pub(crate) fn is_uuid(text: &str) -> bool {
    text.split('-').map(str::len).eq([8, 4, 4, 4, 12])
        && text.chars().all(|c| c == '-' || c.is_ascii_hexdigit())
}

fn set_number(id: &mut Datum, number: usize) {
    *id = match id {
        Datum::Text(text) if is_uuid(text) => Datum::Text(format!("{UUID_START}{number:012}")),
        Datum::Text(_) => Datum::Text(number.to_string()),
        _ => Datum::Int(number as i64),
    };
}

/// Finds a number or a text, as [`IdSource::Field`](crate::IdSource::Field) does.
fn id_mut<'a>(datum: &'a mut Datum, path: &str) -> Option<&'a mut Datum> {
    match datum {
        Datum::Union(_, inner) => id_mut(inner, path),
        Datum::Record(fields) => {
            fields.iter_mut().find_map(|(name, field)| match path.strip_prefix(&**name) {
                _ if path.is_empty() => id_mut(field, ""),
                Some("") if !matches!(field, Datum::Record(_)) => id_mut(field, ""),
                rest => id_mut(field, rest?.strip_prefix('.')?),
            })
        }
        Datum::Int(_) | Datum::UInt(_) | Datum::Float(_) | Datum::Double(_) | Datum::Text(_) => {
            path.is_empty().then_some(datum)
        }
        _ => None,
    }
}
