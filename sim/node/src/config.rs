//! Kafka config values as written in scenario files.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// A config value: a string, an integer or a boolean.
#[derive(Clone, Debug, Deserialize, Serialize, PartialEq)]
#[serde(
    untagged,
    expecting = "a config value must be a quoted string, an integer, true or false; names with dots also \
                 need quotes, as in \"linger.ms\" = 5"
)]
pub enum Value {
    /// `"all"`.
    Text(String),
    /// `2`.
    Number(i64),
    /// `true`.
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
pub fn properties(config: &BTreeMap<String, Value>) -> BTreeMap<String, String> {
    config.iter().map(|(key, value)| (key.clone(), value.text())).collect()
}
