//! Shows a topic's keys and values to people.

use trial_streams::{Codec, Format, Value};

use crate::Source;

/// Shows a key, with its window. Without a `source` that can decode it, the type is guessed.
pub fn key_text(source: Option<&Source>, key: &[u8]) -> String {
    let codec = source.map(|source| &source.key_codec);
    match source.and_then(|source| source.window?.split(key)) {
        Some((key, window)) => {
            format!(
                "{}@{}/{}",
                text(codec, key),
                Value::Timestamp(window.start),
                Value::Timestamp(window.end)
            )
        }
        None => text(codec, key),
    }
}

/// Shows a value. Without a `source` that can decode it, the type is guessed.
pub fn value_text(source: Option<&Source>, value: &[u8]) -> String {
    text(source.map(|source| &source.value_codec), value)
}

fn text(codec: Option<&Codec>, bytes: &[u8]) -> String {
    match codec.filter(|codec| codec.format() == Format::Kafka).map(|codec| codec.decode(Some(bytes))) {
        Some(Ok(row @ Value::Struct(_))) => row.field(0).to_string(),
        Some(Ok(value)) => value.to_string(),
        _ => guessed(bytes),
    }
}

/// Tries text, then Kafka's integers, and escapes anything else.
fn guessed(bytes: &[u8]) -> String {
    let is_text = |text: &&str| text.chars().all(|c| !c.is_control() || c.is_whitespace());
    (str::from_utf8(bytes).ok().filter(is_text).map(str::to_owned))
        .or_else(|| Some(i32::from_be_bytes(bytes.try_into().ok()?).to_string()))
        .or_else(|| Some(i64::from_be_bytes(bytes.try_into().ok()?).to_string()))
        .unwrap_or_else(|| bytes.escape_ascii().to_string())
}
