//! The converters for bytes, strings, numbers and headers.

use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use trial_schema_formats::{Datum, Shape};
use trial_wire::java_double;

use crate::{ConnectError, Data};

pub(super) fn encode_bytes(data: &Data) -> Result<Bytes, ConnectError> {
    match data.datum() {
        Some(Datum::Bytes(bytes)) => Ok(Bytes::copy_from_slice(bytes)),
        _ => Err(ConnectError::data(format!(
            "Invalid schema type for ByteArrayConverter: {}",
            data.type_name()
        ))),
    }
}

pub(super) fn encode_text(data: &Data) -> Bytes {
    match data {
        Data::Bytes(bytes) => bytes.clone(),
        _ => data.to_string().into(),
    }
}

/// Prints a value as Java's `toString` does. Records with a schema are structs, and the others maps.
///
/// Java prints the address of bytes and a local time. Here they are UTF-8 and ISO 8601.
pub(crate) fn java_text(datum: &Datum, has_schema: bool) -> String {
    let text = |datum: &Datum| java_text(datum, has_schema);
    let joined = |parts: &mut dyn Iterator<Item = String>, between| parts.collect::<Vec<_>>().join(between);

    match datum {
        Datum::Text(text) => text.clone(),
        Datum::Bytes(bytes) => String::from_utf8_lossy(bytes).into_owned(),
        Datum::Double(number) => java_double(*number),
        Datum::List(items) => format!("[{}]", joined(&mut items.iter().map(text), ", ")),
        Datum::Map(entries) => {
            let mut entries = entries.iter().map(|(key, value)| format!("{}={}", text(key), text(value)));
            format!("{{{}}}", joined(&mut entries, ", "))
        }
        Datum::Record(fields) => {
            let shown = fields.iter().filter(|(_, value)| !has_schema || *value != Datum::Null);
            let mut shown = shown.map(|(name, value)| format!("{name}={}", text(value)));
            if has_schema {
                format!("Struct{{{}}}", joined(&mut shown, ","))
            } else {
                format!("{{{}}}", joined(&mut shown, ", "))
            }
        }
        Datum::Union(_, value) => text(value),
        _ => datum.to_json().trim_matches('"').to_owned(),
    }
}

/// Writes a header as `SimpleHeaderConverter` does: text as it is, bytes in base64, and structures in JSON.
pub(super) fn encode_header(data: &Data) -> Bytes {
    match (data, data.datum().unwrap_or(&Datum::Null)) {
        (Data::Bytes(bytes), _) => STANDARD.encode(bytes).into(),
        (_, Datum::Bytes(bytes)) => STANDARD.encode(bytes).into(),
        (_, whole @ (Datum::List(_) | Datum::Map(_) | Datum::Record(_))) => whole.to_json().into(),
        (_, scalar) => java_text(scalar, false).into(),
    }
}

/// Reads a flag or a number, in its narrowest type. Anything else stays a string.
pub(crate) fn parse_header(text: &str) -> Data {
    let is_decimal =
        || text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'.' | b'-')) && text.contains('.');
    let (shape, datum) = match (text.parse(), text.parse::<i64>(), text.parse()) {
        (Ok(flag), ..) => (Shape::Bool, Datum::Bool(flag)),
        (_, Ok(number), _) if i8::try_from(number).is_ok() => (Shape::Int8, Datum::Int(number)),
        (_, Ok(number), _) if i16::try_from(number).is_ok() => (Shape::Int16, Datum::Int(number)),
        (_, Ok(number), _) if i32::try_from(number).is_ok() => (Shape::Int32, Datum::Int(number)),
        (_, Ok(number), _) => (Shape::Int64, Datum::Int(number)),
        (.., Ok(number)) if is_decimal() => (Shape::Double, Datum::Double(number)),
        _ => (Shape::Text, Datum::Text(text.to_owned())),
    };
    Data::Typed(Arc::new(shape), datum)
}

/// The type that a converter for numbers writes, with the highest byte first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NumberType {
    Short,
    Integer,
    Long,
    Float,
    Double,
}

impl NumberType {
    /// Returns the name that error messages use. They can reach the trace hash.
    fn title(self) -> &'static str {
        match self {
            NumberType::Short => "Short",
            NumberType::Integer => "Integer",
            NumberType::Long => "Long",
            NumberType::Float => "Float",
            NumberType::Double => "Double",
        }
    }

    pub fn encode(self, data: &Data) -> Result<Bytes, ConnectError> {
        let bytes = match (self, data.datum()) {
            (NumberType::Short, Some(Datum::Int(n))) => {
                i16::try_from(*n).ok().map(|n| n.to_be_bytes().to_vec())
            }
            (NumberType::Integer, Some(Datum::Int(n))) => {
                i32::try_from(*n).ok().map(|n| n.to_be_bytes().to_vec())
            }
            (NumberType::Long, Some(Datum::Int(n))) => Some(n.to_be_bytes().to_vec()),
            (NumberType::Float, Some(Datum::Float(n))) => Some(n.to_be_bytes().to_vec()),
            (NumberType::Double, Some(Datum::Double(n))) => Some(n.to_be_bytes().to_vec()),
            _ => None,
        };
        let refusal =
            || ConnectError::data(format!("Failed to serialize {} as {}", data.type_name(), self.title()));
        bytes.map(Bytes::from).ok_or_else(refusal)
    }

    pub fn decode(self, bytes: &[u8]) -> Result<Data, ConnectError> {
        let read = match self {
            NumberType::Short => {
                bytes.try_into().map(|b| (Shape::Int16, Datum::Int(i16::from_be_bytes(b).into())))
            }
            NumberType::Integer => {
                bytes.try_into().map(|b| (Shape::Int32, Datum::Int(i32::from_be_bytes(b).into())))
            }
            NumberType::Long => bytes.try_into().map(|b| (Shape::Int64, Datum::Int(i64::from_be_bytes(b)))),
            NumberType::Float => {
                bytes.try_into().map(|b| (Shape::Float, Datum::Float(f32::from_be_bytes(b))))
            }
            NumberType::Double => {
                bytes.try_into().map(|b| (Shape::Double, Datum::Double(f64::from_be_bytes(b))))
            }
        };
        let refusal = |_| {
            ConnectError::data(format!("Failed to deserialize {} bytes as {}", bytes.len(), self.title()))
        };
        read.map(|(shape, datum)| Data::Typed(Arc::new(shape.optional()), datum)).map_err(refusal)
    }
}
