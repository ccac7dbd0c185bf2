//! Reads a record into JSON, given its layout.
//!
//! The brokers' own decoders know only the records and versions that Trial writes. A dump must read all of
//! Kafka's.

use trial_wire::java_double;
use trial_wire::primitive::{ReadError, Reader};

use super::json::Json;
use crate::uuid_text;

/// The layout of a record's key or value in all its versions.
pub(super) struct Schema {
    /// The record type.
    pub id: i16,
    pub name: &'static str,
    pub latest: i16,
    /// The first version with compact lengths and tagged fields (KIP-482).
    flexible_since: i16,
    fields: &'static [Field],
}

pub(super) struct Field {
    name: &'static str,
    kind: Kind,
    since: i16,
    until: i16,
    /// The tag, and the default as JSON. A tagged field is not printed if it has its default.
    tagged: Option<(u32, &'static str)>,
}

pub(super) enum Kind {
    Bool,
    Int8,
    Int16,
    Uint16,
    Int32,
    Int64,
    Float64,
    Uuid,
    String,
    Bytes,
    Array(&'static Kind),
    Struct(&'static [Field]),
    NullableStruct(&'static [Field]),
}

pub(super) const fn schema(
    id: i16,
    name: &'static str,
    latest: i16,
    flexible_since: i16,
    fields: &'static [Field],
) -> Schema {
    Schema { id, name, latest, flexible_since, fields }
}

pub(super) const fn field(name: &'static str, kind: Kind) -> Field {
    Field { name, kind, since: 0, until: i16::MAX, tagged: None }
}

impl Field {
    pub const fn since(self, since: i16) -> Field {
        Field { since, ..self }
    }

    pub const fn until(self, until: i16) -> Field {
        Field { until, ..self }
    }

    pub const fn tagged(self, tag: u32, default: &'static str) -> Field {
        Field { tagged: Some((tag, default)), ..self }
    }
}

impl Schema {
    pub fn read<'a>(&self, reader: &mut Reader<'a>, version: i16) -> Result<Json<'a>, ReadError> {
        Encoding { version, flexible: version >= self.flexible_since }.object(reader, self.fields)
    }
}

#[derive(Clone, Copy)]
struct Encoding {
    version: i16,
    flexible: bool,
}

impl Encoding {
    fn object<'a>(self, reader: &mut Reader<'a>, fields: &[Field]) -> Result<Json<'a>, ReadError> {
        let mut values = Vec::new();
        for field in fields.iter().filter(|field| (field.since..=field.until).contains(&self.version)) {
            let value = field.tagged.is_none().then(|| self.value(reader, &field.kind));
            values.push((field, value.transpose()?));
        }
        let tags = if self.flexible { reader.uvarint()? } else { 0 };
        for _ in 0..tags {
            let tag = reader.uvarint()?;
            let size = reader.uvarint()?;
            let mut content = Reader::new(reader.bytes(size as usize)?);
            for (field, value) in &mut values {
                if let Some((_, default)) = field.tagged.filter(|(known, _)| *known == tag) {
                    let read = self.value(&mut content, &field.kind)?;
                    *value = (read.to_string() != default).then_some(read);
                }
            }
        }
        Ok(Json::Object(values.into_iter().filter_map(|(field, value)| Some((field.name, value?))).collect()))
    }

    fn value<'a>(self, reader: &mut Reader<'a>, kind: &Kind) -> Result<Json<'a>, ReadError> {
        Ok(match kind {
            Kind::Bool => Json::Literal(reader.bool()?.to_string()),
            Kind::Int8 => Json::Literal(reader.i8()?.to_string()),
            Kind::Int16 => Json::Literal(reader.i16()?.to_string()),
            Kind::Uint16 => Json::Literal(reader.u16()?.to_string()),
            Kind::Int32 => Json::Literal(reader.i32()?.to_string()),
            Kind::Int64 => Json::Literal(reader.i64()?.to_string()),
            Kind::Float64 => Json::Literal(java_double(f64::from_bits(reader.i64()? as u64))),
            Kind::Uuid => Json::Text(uuid_text::encode(reader.uuid()?)),
            // Null is -1, or 0 in a tagged field.
            Kind::NullableStruct(_) if reader.i8()? <= 0 => Json::Null,
            Kind::Struct(fields) | Kind::NullableStruct(fields) => self.object(reader, fields)?,
            Kind::String | Kind::Bytes | Kind::Array(_) => match (self.length(reader, kind)?, kind) {
                (None, _) => Json::Null,
                (Some(length), Kind::Array(item)) => {
                    Json::Array((0..length).map(|_| self.value(reader, item)).collect::<Result<_, _>>()?)
                }
                (Some(length), Kind::Bytes) => Json::Binary(reader.bytes(length)?),
                (Some(length), _) => Json::Text(String::from_utf8_lossy(reader.bytes(length)?).into_owned()),
            },
        })
    }

    /// Reads a length prefix; `None` stands for null.
    fn length(self, reader: &mut Reader<'_>, kind: &Kind) -> Result<Option<usize>, ReadError> {
        let length = match kind {
            _ if self.flexible => i64::from(reader.uvarint()?) - 1,
            Kind::String => i64::from(reader.i16()?),
            _ => i64::from(reader.i32()?),
        };
        Ok(usize::try_from(length).ok())
    }
}
