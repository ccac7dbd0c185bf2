//! Turns the records of a case into bytes, and bytes into trees that can be compared.

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::Value as Tree;
use trial_sql_compiler::Source;
use trial_streams_operators::format::json;
use trial_streams_operators::{Codec, Format, Header, TopologyDriver, Type, Value, Window, WindowKind};

use crate::case::Json;
use crate::registry::Registry;

pub struct Message {
    pub topic: String,
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
    pub timestamp: i64,
    pub headers: Vec<Header>,
}

impl Message {
    pub fn pipe_into(&self, driver: &mut TopologyDriver) {
        let Message { topic, key, value, timestamp, headers } = self;
        // ksqlDB also skips the records that it cannot read.
        driver.pipe_with_headers(topic, key.as_deref(), value.as_deref(), *timestamp, headers).ok();
    }
}

pub fn encode(record: Json, source: &Source, registry: &Registry) -> Result<Message, String> {
    let part = |name, codec: &Codec| match (record.get(name), codec.subject()) {
        (spec, Some(subject)) if !spec.is_null() => {
            registry.encode(spec, subject, codec.format().uses_registry()).map(Some)
        }
        (spec, _) => Ok(encode_part(spec, codec)),
    };
    let mut key = part("key", &source.key_codec)?;
    if let Some((key, window)) = key.as_mut().zip(window(record)) {
        source.window.unwrap_or(WindowKind::Session).encode(window, key);
    }
    let value = part("value", &source.value_codec)?;
    let timestamp = record.number("timestamp").unwrap_or(0);
    Ok(Message { topic: source.topic.clone(), key, value, timestamp, headers: headers(record) })
}

pub fn headers(record: Json) -> Vec<Header> {
    let header = |header: Json| {
        let value = Some(header.get("VALUE")).filter(|value| !value.is_null());
        let value = value.and_then(|value| BASE64_STANDARD.decode(value.text()).ok());
        Header { name: header.get("KEY").text().into(), value: value.map(Into::into) }
    };
    record.list("headers").into_iter().map(header).collect()
}

fn window(record: Json) -> Option<Window> {
    let window = record.get("window");
    Some(Window { start: window.number("start")?, end: window.number("end")? })
}

fn encode_part(part: Json, codec: &Codec) -> Option<Vec<u8>> {
    let ty = codec.ty().fields().first().map_or(codec.ty(), |only| &only.ty);
    match codec.format() {
        _ if part.is_null() => None,
        Format::Json => Some(part.0.into()),
        Format::Kafka => {
            let value = json::decode(part.0, ty).unwrap_or_else(|_| Value::from(part.text()));
            Codec::new(Format::Kafka, Type::Null).to_bytes(&value).map(Vec::from)
        }
        _ => Some(part.text().into()),
    }
}

/// Returns the key, window and value that a case expects.
pub fn expected_tree(record: Json, source: &Source) -> Tree {
    let part = |name, codec: &Codec| match codec.subject() {
        Some(_) => serde_json::from_str(record.get(name).0).unwrap_or_default(),
        None => plain_tree(encode_part(record.get(name), codec).as_deref(), codec),
    };
    let window =
        window(record).filter(|_| !record.get("key").is_null()).map(|window| [window.start, window.end]);
    serde_json::json!([part("key", &source.key_codec), window, part("value", &source.value_codec)])
}

pub fn to_tree(message: &Message, source: &Source, registry: &Registry) -> Tree {
    let part = |bytes: Option<&[u8]>, codec: &Codec| {
        let by_schema = || registry.decode(bytes?, codec.subject()?, codec.format().uses_registry());
        by_schema().unwrap_or_else(|| plain_tree(bytes, codec))
    };
    let (key, window) =
        source.window.zip(message.key.as_ref()).and_then(|(kind, key)| kind.split(key)).unzip();
    let window = window.map(|window| [window.start, window.end]);
    serde_json::json!([
        part(key.or(message.key.as_deref()), &source.key_codec),
        window,
        part(message.value.as_deref(), &source.value_codec)
    ])
}

fn plain_tree(bytes: Option<&[u8]>, codec: &Codec) -> Tree {
    let json =
        bytes.filter(|_| codec.format() == Format::Json).and_then(|bytes| serde_json::from_slice(bytes).ok());
    json.unwrap_or_else(|| Tree::from(bytes.map(|bytes| bytes.escape_ascii().to_string())))
}

pub fn same(wanted: &Tree, found: &Tree) -> bool {
    match (wanted, found) {
        (Tree::Array(a), Tree::Array(b)) => a.len() == b.len() && a.iter().zip(b).all(|(a, b)| same(a, b)),
        // Like ksqlDB's harness, this accepts names in lower case, any name for a null, and a quoted decimal.
        (Tree::Object(a), Tree::Object(b)) => {
            a.len() == b.len()
                && a.iter().all(|(name, a)| same(a, b.get(name).unwrap_or(&found[name.to_uppercase()])))
        }
        (Tree::String(digits), Tree::Number(number)) if number.is_f64() => {
            digits.parse().ok() == number.as_f64()
        }
        _ if wanted.is_f64() || found.is_f64() => {
            wanted.as_f64().zip(found.as_f64()).is_some_and(|(a, b)| (a - b).abs() <= a.abs() * 1e-12)
        }
        _ => wanted == found,
    }
}
