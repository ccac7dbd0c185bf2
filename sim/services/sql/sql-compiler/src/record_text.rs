//! Shows a topic's keys and values to people.

use trial_schema_formats::{Datum, Frame, KEY_SCHEMA_HEADER, VALUE_SCHEMA_HEADER};
use trial_streams_operators::{Codec, DecodeError, Format, Framing, Header, KnownSchemas, Type, Value};

use crate::Source;

/// Tells which parts of a topic's records may name a schema, so that it is worth asking a registry.
pub fn text_framing(source: Option<&Source>) -> Framing {
    Framing {
        key: may_name_schema(source.map(|source| &source.key_codec)),
        value: may_name_schema(source.map(|source| &source.value_codec)),
        headers: false,
    }
}

/// Shows a key, with its window. Without a schema or a `source` that can decode it, the type is guessed.
pub fn key_text(source: Option<&Source>, key: &[u8], headers: &[Header], schemas: &KnownSchemas) -> String {
    let codec = source.map(|source| &source.key_codec);
    let text = |key| text(codec, key, Header::last(headers, KEY_SCHEMA_HEADER), schemas);
    match source.and_then(|source| source.window?.split(key)) {
        Some((key, window)) => {
            format!("{}@{}/{}", text(key), Value::Timestamp(window.start), Value::Timestamp(window.end))
        }
        None => text(key),
    }
}

/// Shows a value. Without a schema or a `source` that can decode it, the type is guessed.
pub fn value_text(
    source: Option<&Source>,
    value: &[u8],
    headers: &[Header],
    schemas: &KnownSchemas,
) -> String {
    text(source.map(|source| &source.value_codec), value, Header::last(headers, VALUE_SCHEMA_HEADER), schemas)
}

fn may_name_schema(codec: Option<&Codec>) -> bool {
    codec.is_none_or(|codec| {
        !matches!(codec.format(), Format::Kafka | Format::ProtobufNoSr) || *codec.ty() == Type::Null
    })
}

fn text(codec: Option<&Codec>, bytes: &[u8], id_header: Option<&[u8]>, schemas: &KnownSchemas) -> String {
    if may_name_schema(codec) {
        let is_declared = codec.is_some_and(|codec| codec.format().uses_registry());
        match by_schema(bytes, id_header, schemas) {
            Ok(Datum::Text(text)) => return text,
            Ok(datum) => return datum.to_json(),
            Err(error) if is_declared => return format!("{} ({error})", bytes.escape_ascii()),
            Err(_) => {}
        }
    }

    let Some(codec) = codec else { return guessed(bytes) };
    let read = || codec.read(Some(bytes), None, schemas);
    let shown = match codec.format() {
        Format::Kafka => {
            read().map(|value| if codec.ty().is_nested() { value.field(0) } else { &value }.to_string())
        }
        Format::ProtobufNoSr => read().map(|value| value.to_json(codec.ty())),
        _ => return guessed(bytes),
    };
    shown.unwrap_or_else(|_| guessed(bytes))
}

fn by_schema(bytes: &[u8], id_header: Option<&[u8]>, schemas: &KnownSchemas) -> Result<Datum, DecodeError> {
    let frame = Frame::read(bytes, id_header)?;
    Ok(frame.decode(schemas.schema(frame.id).ok_or(DecodeError::UnknownSchema { id: frame.id })?)?)
}

/// Tries text, then Kafka's integers, and escapes anything else.
fn guessed(bytes: &[u8]) -> String {
    let is_text = |text: &&str| text.chars().all(|c| !c.is_control() || c.is_whitespace());
    (str::from_utf8(bytes).ok().filter(is_text).map(str::to_owned))
        .or_else(|| Some(i32::from_be_bytes(bytes.try_into().ok()?).to_string()))
        .or_else(|| Some(i64::from_be_bytes(bytes.try_into().ok()?).to_string()))
        .unwrap_or_else(|| bytes.escape_ascii().to_string())
}
