//! The serializer and deserializer of SQL's formats.

use std::sync::Arc;

use bytes::Bytes;

use super::{DecodeError, Format, Subject, delimited, json, kafka, subject, utf8};
use crate::value::{Rounding, RowColumn, Type, Value};
use crate::{KnownSchemas, Serializer};

/// Serializer and deserializer for one type in one format.
///
/// A format with a schema has two encodings. [`read`](Self::read) and [`write`](Self::write) are for the user's topics.
/// [`decode`](Self::decode) and [`encode`](Self::encode) give the keys of stores, which must not change with the schema.
#[derive(Clone, Debug)]
pub struct Codec {
    format: Format,
    ty: Type,
    layout: Layout,
    subject: Option<Arc<Subject>>,
}

/// The relation between a value and what its bytes hold.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Layout {
    Same,
    /// The value is a row of one column, and the bytes hold only that column.
    Unwrapped,
    /// The bytes hold this struct, and the value is its only field.
    Wrapped(Type),
}

impl Codec {
    /// The lossless codec for values of any type.
    pub const INTERNAL: Codec = Codec::new(Format::Internal, Type::Null);

    /// Creates a codec.
    pub const fn new(format: Format, ty: Type) -> Codec {
        Codec { format, ty, layout: Layout::Same, subject: None }
    }

    /// Creates a codec for rows of one column that writes the column alone (`WRAP_SINGLE_VALUE=false`).
    pub fn unwrapped(format: Format, row: Type) -> Codec {
        let layout = if row.fields().len() == 1 { Layout::Unwrapped } else { Layout::Same };
        Codec { layout, ..Codec::new(format, row) }
    }

    /// Creates a codec that writes a column's values inside a struct, since Protobuf has no bare values.
    pub fn wrapped(format: Format, column: &RowColumn) -> Codec {
        let layout = Layout::Wrapped(Type::Struct([column.clone()].into()));
        Codec { layout, ..Codec::new(format, column.ty.clone()) }
    }

    /// Sets the schema to write with.
    pub fn with_subject(self, subject: Subject) -> Codec {
        Codec { subject: Some(Arc::new(subject)), ..self }
    }

    /// Returns the format.
    pub fn format(&self) -> Format {
        self.format
    }

    /// Returns true if it writes a row's only column without the row.
    pub fn is_unwrapped(&self) -> bool {
        self.layout == Layout::Unwrapped
    }

    /// Returns the type of the values.
    pub fn ty(&self) -> &Type {
        &self.ty
    }

    /// Returns the type of what the bytes hold.
    pub fn written_type(&self) -> &Type {
        match &self.layout {
            Layout::Same => &self.ty,
            Layout::Unwrapped => &self.ty.fields()[0].ty,
            Layout::Wrapped(row) => row,
        }
    }

    /// Returns the schema that it writes with.
    pub fn subject(&self) -> Option<&Subject> {
        self.subject.as_deref()
    }

    /// Reads a key or value of the user's topic. `id_header` is the header that names its schema, if it has one.
    pub fn read(
        &self,
        bytes: Option<&[u8]>,
        id_header: Option<&[u8]>,
        schemas: &KnownSchemas,
    ) -> Result<Value, DecodeError> {
        let Some(bytes) = bytes.filter(|_| self.format.has_schema()) else { return self.decode(bytes) };
        let value = match self.subject().filter(|_| !self.format.uses_registry()) {
            Some(subject) => subject.read_bare(bytes, self.written_type())?,
            None => subject::read(self.format, bytes, id_header, self.written_type(), schemas)?,
        };
        Ok(match self.layout {
            Layout::Same => value,
            Layout::Unwrapped => Value::row([value]),
            Layout::Wrapped(_) => value.field(0).clone(),
        })
    }

    /// Encodes a key or value for the user's topic. An error says what does not fit the schema.
    pub fn write(&self, value: &Value, schemas: &KnownSchemas) -> Result<Option<Bytes>, String> {
        if value.is_null() || self.writes_null(value) {
            return Ok(None);
        }
        let mut out = Vec::new();
        self.encode_external(value, schemas, &mut out)?;
        Ok(Some(out.into()))
    }

    /// Decodes a key or value that needs no schema.
    pub fn decode(&self, bytes: Option<&[u8]>) -> Result<Value, DecodeError> {
        let Some(mut bytes) = bytes else { return Ok(Value::Null) };
        let ty = self.written_type();
        let value = match self.format {
            Format::Json => json::decode(utf8(bytes)?, ty)?,
            Format::Delimited(delimiter) => delimited::decode(utf8(bytes)?, delimiter, ty)?,
            Format::Kafka => kafka::decode(bytes, ty)?,
            Format::None => Value::Null,
            _ => Value::decode(&mut bytes)?,
        };
        Ok(if self.layout == Layout::Unwrapped { Value::row([value]) } else { value })
    }

    /// Appends the bytes of `value`, without a schema. Returns false, and appends nothing, if the field is null.
    pub fn encode(&self, value: &Value, out: &mut Vec<u8>) -> bool {
        let value = if self.layout == Layout::Unwrapped { value.field(0) } else { value };
        match self.format {
            _ if value.is_null() => return false,
            Format::None => return false,
            Format::Json => json::encode(value, self.written_type(), out),
            Format::Delimited(delimiter) => delimited::encode(value, delimiter, out),
            Format::Kafka => kafka::encode(value, out),
            _ => value.encode(out),
        }
        true
    }

    /// Encodes a key or value without a schema.
    pub fn to_bytes(&self, value: &Value) -> Option<Bytes> {
        let mut out = Vec::new();
        self.encode(value, &mut out).then(|| out.into())
    }

    fn check_digits(&self, value: &Value) -> Result<(), String> {
        let Some((number, ty)) = overflow(value, &self.ty) else { return Ok(()) };
        Err(format!(
            "numeric field overflow: {number} does not fit {ty}; CAST the input to a DECIMAL with more digits"
        ))
    }
}

/// Codecs are equal if they read alike, whichever schemas they write with.
impl PartialEq for Codec {
    fn eq(&self, other: &Codec) -> bool {
        (self.format, &self.ty, &self.layout) == (other.format, &other.ty, &other.layout)
    }
}

impl Eq for Codec {}

impl Serializer for Codec {
    fn encode(&self, value: &Value, out: &mut Vec<u8>) -> Result<(), String> {
        self.check_digits(value)?;
        Codec::encode(self, value, out);
        Ok(())
    }

    fn decode(&self, bytes: &[u8]) -> Result<Value, String> {
        Codec::decode(self, Some(bytes)).map_err(|error| error.to_string())
    }

    fn writes_null(&self, value: &Value) -> bool {
        self.format == Format::None || (self.layout == Layout::Unwrapped && value.field(0).is_null())
    }

    fn with_schema(&self) -> Option<&Codec> {
        self.format.has_schema().then_some(self)
    }
}

impl Codec {
    /// Appends the bytes for the user's topic of a value that is not written as null.
    pub(crate) fn encode_external(
        &self,
        value: &Value,
        schemas: &KnownSchemas,
        out: &mut Vec<u8>,
    ) -> Result<(), String> {
        if !self.format.has_schema() {
            return Serializer::encode(self, value, out);
        }
        self.check_digits(value)?;

        let subject = self.subject().ok_or("there is no schema to write with")?;
        let id =
            self.format.uses_registry().then(|| schemas.id_of(subject).ok_or("its schema is not registered"));
        let written = match self.layout {
            Layout::Same => value.clone(),
            Layout::Unwrapped => value.field(0).clone(),
            Layout::Wrapped(_) => Value::row([value.clone()]),
        };
        subject.write(&written, self.written_type(), id.transpose()?, out)
    }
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
