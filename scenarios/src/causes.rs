//! Parses the names of Kafka's faults in `cluster.fix_bugs` and `[expect]`.

use serde::de::Error;
use serde::{Deserialize, Deserializer};
use trial_node::kafka_fault::UnknownKafkaFault;
use trial_node::{KafkaFault, KnownBug};
use trial_text::dashed;

/// Parses a fault's name, or `all`.
///
/// # Errors
/// [`UnknownKafkaFault`].
pub fn kafka_faults(name: &str) -> Result<Vec<KafkaFault>, UnknownKafkaFault> {
    match dashed(name).as_str() {
        "all" | "kafka-bugs" => Ok(KafkaFault::ALL.to_vec()),
        _ => Ok(vec![name.parse()?]),
    }
}

/// Reads one name or a list of names, each of which may stand for several items.
pub(crate) fn names<'de, D: Deserializer<'de>, T, E: std::fmt::Display>(
    deserializer: D,
    parse: fn(&str) -> Result<Vec<T>, E>,
) -> Result<Vec<T>, D::Error> {
    let values = match toml::Value::deserialize(deserializer)? {
        toml::Value::Array(values) => values,
        value => vec![value],
    };
    let mut items = Vec::new();
    for value in values {
        let name = match value {
            toml::Value::String(name) => name,
            toml::Value::Integer(number) => number.to_string(),
            _ => return Err(D::Error::custom("expected a name or a list of names")),
        };
        items.extend(parse(&name).map_err(D::Error::custom)?);
    }
    Ok(items)
}

pub(crate) fn fault_list<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<KafkaFault>, D::Error> {
    names(deserializer, kafka_faults)
}

pub(crate) fn bug<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<KnownBug>, D::Error> {
    String::deserialize(deserializer)?.parse().map(Some).map_err(D::Error::custom)
}
