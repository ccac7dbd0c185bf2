//! Kafka config values as written in scenario files.

use serde::{Deserialize, Serialize};
use trial_sorted::SortedMap;

use trial_text::quantity::{parse_bandwidth, parse_bytes, parse_count, parse_span};

/// A config value: a string, an integer or a boolean.
#[derive(Clone, Debug, Deserialize, Serialize, PartialEq)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(
    untagged,
    expecting = "a config value must be a quoted string, an integer, true or false; names with dots also \
                 need quotes, as in \"linger.ms\" = 5"
)]
pub enum Value {
    /// A string, such as `"all"`.
    Text(String),
    /// An integer.
    Number(i64),
    /// True or false.
    Switch(bool),
}

impl Value {
    /// Formats the value as a Kafka config string.
    pub fn text(&self) -> String {
        match self {
            Value::Text(text) => text.clone(),
            Value::Number(number) => number.to_string(),
            Value::Switch(switch) => switch.to_string(),
        }
    }
}

/// Converts configs to Kafka's string properties.
pub fn properties(config: &SortedMap<String, Value>) -> SortedMap<String, String> {
    config.iter().map(|(key, value)| (key.clone(), value.text())).collect()
}

/// Converts a value with a unit to the plain number that the config's name asks for: `batch.size=64KiB` becomes
/// 65536, and `retention.ms=1h` becomes 3600000. Other values are only trimmed.
pub fn plain_value(name: &str, value: &str) -> String {
    let number = name.rsplit(['.', '_']).find_map(|word| match word {
        "ms" | "seconds" | "minutes" | "hours" => {
            let unit = parse_span(&format!("1{word}")).ok()?.0;
            match parse_span(value) {
                Ok(span) => span.0.is_multiple_of(unit).then_some(span.0 / unit),
                Err(_) => parse_count(value),
            }
        }
        "bytes" | "size" | "memory" => parse_bytes(value).ok(),
        "rate" => parse_bandwidth(value).or_else(|_| parse_bytes(value)).ok(),
        "records" | "messages" | "retries" => parse_count(value),
        _ => None,
    });
    number.map_or_else(|| value.trim().to_owned(), |number| number.to_string())
}
