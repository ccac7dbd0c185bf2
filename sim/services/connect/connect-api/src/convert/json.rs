//! `JsonConverter`: plain JSON, or an envelope with the schema beside each value.

use std::sync::Arc;

use bytes::Bytes;
use trial_schema_formats::{Datum, Shape};
use trial_sorted::Sort;

use super::cache::{Cache, is_same};
use super::json_write::JsonWriter;
use super::{json_read, json_schema};
use crate::{ConnectError, Data, Settings};

const NO_ENVELOPE: &str = "JsonConverter with schemas.enable requires \"schema\" and \"payload\" fields and may not \
    contain additional fields. If you are trying to deserialize plain JSON data, set schemas.enable=false in your \
    converter configuration.";

/// The settings and caches of one converter.
#[derive(Clone, Debug)]
pub(super) struct JsonConverter {
    has_envelope: bool,
    writer: JsonWriter,
    written: Cache<Arc<Shape>, String>,
    read: Cache<Datum, Arc<Shape>>,
}

impl JsonConverter {
    pub fn read(settings: &mut Settings<'_>) -> JsonConverter {
        JsonConverter {
            has_envelope: settings.flag("schemas.enable", true),
            writer: JsonWriter {
                has_numeric_decimals: settings
                    .choice("decimal.format", &[("BASE64", false), ("NUMERIC", true)]),
                uses_defaults: settings.flag("replace.null.with.default", true),
            },
            written: Cache::default(),
            read: Cache::default(),
        }
    }

    pub fn encode(&mut self, data: &Data) -> Result<Bytes, ConnectError> {
        let Some(datum) = data.datum() else {
            let (shape, datum) = data.clone().into_parts();
            return self.encode(&Data::Typed(shape.unwrap_or_else(|| Arc::new(Shape::Null)), datum));
        };

        let mut out = String::new();
        if self.has_envelope {
            out += "{\"schema\":";
            self.write_schema(data.shape(), &mut out)?;
            out += ",\"payload\":";
        }
        self.writer.write(data.shape().map_or(&Shape::Any, |shape| shape), datum, &mut out)?;
        if self.has_envelope {
            out.push('}');
        }
        Ok(out.into())
    }

    fn write_schema(&mut self, shape: Option<&Arc<Shape>>, out: &mut String) -> Result<(), ConnectError> {
        let Some(shape) = shape else {
            *out += "null";
            return Ok(());
        };
        *out += match self.written.find(|known| is_same(known, shape)) {
            Some(text) => text,
            None => self.written.insert(shape.clone(), json_schema::write(shape, self.writer)?),
        };
        Ok(())
    }

    pub fn decode(&mut self, bytes: &[u8]) -> Result<Data, ConnectError> {
        let json = json_read::parse(bytes)?;
        if !self.has_envelope {
            return Ok(Data::new(None, json));
        }

        let Datum::Record(mut fields) = json else { return Err(ConnectError::data(NO_ENVELOPE)) };
        fields.stable_sort_by(|(one, _), (other, _)| one.cmp(other));
        let (payload, schema) = match <[_; 2]>::try_from(fields) {
            Ok([(first, payload), (second, schema)]) if (&*first, &*second) == ("payload", "schema") => {
                (payload, schema)
            }
            _ => return Err(ConnectError::data(NO_ENVELOPE)),
        };
        if schema == Datum::Null {
            return Ok(Data::new(None, payload));
        }

        let shape = match self.read.find(|known| *known == schema) {
            Some(shape) => shape.clone(),
            None => {
                let shape = Arc::new(json_schema::read(&schema)?);
                self.read.insert(schema, shape).clone()
            }
        };
        let value = json_read::conform(&shape, payload, self.writer.uses_defaults)?;
        Ok(Data::Typed(shape, value))
    }
}
