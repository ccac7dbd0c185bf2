//! Converts between values and the bytes in topics.

mod delimited;
pub mod json;
mod kafka;
mod scalar;

use std::fmt;

use bytes::Bytes;

use crate::Serializer;
use crate::value::{Rounding, Type, Value};

/// The deepest nesting in a record, which bounds the stack that decoding needs.
pub(crate) const DEPTH_MAX: usize = 200;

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
    /// [`Value::encode`], for any type.
    Internal,
}

impl fmt::Display for Format {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Format::Json => "JSON",
            Format::Delimited(_) => "DELIMITED",
            Format::Kafka => "KAFKA",
            Format::None => "NONE",
            Format::Internal => "INTERNAL",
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

/// Finds a decimal with more digits than its type has, which no reader of that type would accept.
fn overflow<'a>(value: &'a Value, ty: &'a Type) -> Option<(&'a Value, &'a Type)> {
    match (value, ty) {
        (Value::Decimal(number), &Type::Decimal { precision, scale }) => {
            number.fit(precision, scale, Rounding::Down).is_none().then_some((value, ty))
        }
        (_, Type::Array(item)) => value.items().iter().find_map(|it| overflow(it, item)),
        (_, Type::Map(_, item)) => value.entries().iter().find_map(|(_, it)| overflow(it, item)),
        (_, Type::Struct(fields)) => {
            value.items().iter().zip(fields.iter()).find_map(|(it, field)| overflow(it, &field.ty))
        }
        _ => None,
    }
}

/// Serializer and deserializer for one type in one format.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Codec {
    format: Format,
    ty: Type,
    /// The value is a row of one column, and the bytes hold only that column.
    unwrapped: bool,
}

impl Codec {
    /// The lossless codec for values of any type.
    pub const INTERNAL: Codec = Codec::new(Format::Internal, Type::Null);

    /// Creates a codec.
    pub const fn new(format: Format, ty: Type) -> Codec {
        Codec { format, ty, unwrapped: false }
    }

    /// Creates a codec for rows of one column that writes the column alone (`WRAP_SINGLE_VALUE=false`).
    pub fn unwrapped(format: Format, row: Type) -> Codec {
        Codec { format, unwrapped: row.fields().len() == 1, ty: row }
    }

    /// Returns the format.
    pub fn format(&self) -> Format {
        self.format
    }

    /// Returns true if it writes a row's only column without the row.
    pub fn is_unwrapped(&self) -> bool {
        self.unwrapped
    }

    /// Returns the type of the values.
    pub fn ty(&self) -> &Type {
        &self.ty
    }

    /// Decodes a record's key or value.
    pub fn decode(&self, bytes: Option<&[u8]>) -> Result<Value, DecodeError> {
        let Some(mut bytes) = bytes else { return Ok(Value::Null) };
        let ty = self.written_type();
        let value = match self.format {
            Format::Json => json::decode(utf8(bytes)?, ty)?,
            Format::Delimited(delimiter) => delimited::decode(utf8(bytes)?, delimiter, ty)?,
            Format::Kafka => kafka::decode(bytes, ty)?,
            Format::None => Value::Null,
            Format::Internal => Value::decode(&mut bytes)?,
        };
        Ok(if self.unwrapped { Value::row([value]) } else { value })
    }

    /// Appends the bytes of `value`. Returns false, and appends nothing, if the record's field is null.
    pub fn encode(&self, value: &Value, out: &mut Vec<u8>) -> bool {
        let value = if self.unwrapped { value.field(0) } else { value };
        match self.format {
            _ if value.is_null() => return false,
            Format::None => return false,
            Format::Json => json::encode(value, self.written_type(), out),
            Format::Delimited(delimiter) => delimited::encode(value, delimiter, out),
            Format::Kafka => kafka::encode(value, out),
            Format::Internal => value.encode(out),
        }
        true
    }

    /// Encodes a record's key or value.
    pub fn to_bytes(&self, value: &Value) -> Option<Bytes> {
        let mut out = Vec::new();
        self.encode(value, &mut out).then(|| out.into())
    }

    fn written_type(&self) -> &Type {
        if self.unwrapped { &self.ty.fields()[0].ty } else { &self.ty }
    }
}

impl Serializer for Codec {
    fn encode(&self, value: &Value, out: &mut Vec<u8>) -> Result<(), String> {
        if let Some((number, ty)) = overflow(value, &self.ty) {
            return Err(format!(
                "numeric field overflow: {number} does not fit {ty}; CAST the input to a DECIMAL with more digits"
            ));
        }
        Codec::encode(self, value, out);
        Ok(())
    }

    fn decode(&self, bytes: &[u8]) -> Result<Value, String> {
        Codec::decode(self, Some(bytes)).map_err(|error| error.to_string())
    }

    fn writes_null(&self, value: &Value) -> bool {
        self.format == Format::None || (self.unwrapped && value.field(0).is_null())
    }
}
