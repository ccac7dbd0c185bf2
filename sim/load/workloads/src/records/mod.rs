//! Structured records for the produce workload: generated field by field, or listed as rows.
//!
//! A record is a function of its number. The run's seed plays no part, so every seed sends the same input and
//! the results of a query can be compared between seeds.

mod cell;
mod check;
mod field;
mod generator;
mod outline;

use bytes::Bytes;
use serde::Deserialize;
use serde_json::Value as Json;
use trial_node::{Rng, Span, Time};
use trial_text::quantity;

pub use field::Field;
pub use generator::RecordGenerator;

/// The `[workload.records]` table of a produce workload.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct StructuredRecords {
    /// Up to 200 fields.
    #[serde(default)]
    fields: Vec<Field>,
    /// Literal records, instead of `fields`.
    #[serde(default)]
    rows: Vec<LiteralRow>,
    /// The field that is the record's key. A JSON value contains it too; other formats leave it out. By
    /// default there is no key.
    key: Option<String>,
    /// A field to take the timestamp from, in milliseconds since 1970.
    timestamp: Option<String>,
    /// The key's format, with the same choices as `format`. Defaults to `"kafka"`.
    key_format: Option<Format>,
    /// The value's format: `json`, `delimited` (commas), `kafka` (one string, BIGINT or DOUBLE) or `int` (as
    /// `kafka`, with an INT). With a registry, also `avro`, `protobuf` and `json_sr`. Defaults to `"json"`.
    format: Option<Format>,
    /// The name of the Avro record or Protobuf message, if the schema follows from the fields. Defaults to `"Value"`.
    name: Option<String>,
    /// The number of records after which the workload stops.
    count: Option<u64>,
    /// The number of consecutive records that have the same `shared` fields, such as three items of one
    /// purchase.
    group: Option<u64>,
    /// The percentage of records without a value. Defaults to `0`.
    #[serde(default)]
    tombstone_percent: Percent,
    /// Sets the timestamps of `percent` of the records back by up to `by`.
    late: Option<Lateness>,
    /// The seed for the fields' values, which by default follows from the topic's name. Workloads with the
    /// same seed draw the same values for fields of the same name.
    seed: Option<u64>,
}

impl StructuredRecords {
    /// Returns the number of records after which the workload stops.
    pub fn count(&self) -> Option<u64> {
        self.count.or((!self.rows.is_empty()).then_some(self.rows.len() as u64))
    }

    /// Returns the keys and values of the first `count` records for `topic`. The formats of a registry come as JSON.
    pub fn sample(&self, topic: &str, count: u64) -> Vec<(Option<Bytes>, Option<Bytes>)> {
        let mut generator = RecordGenerator::new(self.clone(), topic);
        let record = |number| {
            generator.generate(number, Time::ZERO);
            let (key, value) = generator.record();
            (key.map(Bytes::copy_from_slice), value.map(Bytes::copy_from_slice))
        };
        (0..count).map(record).collect()
    }

    /// Ties the contents to `topic`, unless they have a seed already, and returns the seed.
    pub(super) fn seed_from(&mut self, topic: &str) -> u64 {
        *self.seed.get_or_insert_with(|| Rng::named(0, topic).next_u64())
    }

    fn field(&self, name: Option<&str>) -> Option<&Field> {
        name.and_then(|name| self.fields.iter().find(|field| field.name == name))
    }
}

/// The encoding of a key or value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
enum Format {
    /// JSON without a schema.
    Json,
    /// Values separated by commas.
    #[serde(alias = "csv")]
    Delimited,
    /// Kafka's serializers for strings, longs and doubles.
    Kafka,
    /// Like `kafka`, with 4-byte integers.
    Int,
    /// Avro, with its schema in the registry.
    Avro,
    /// Protobuf, with its schema in the registry.
    #[serde(alias = "proto")]
    Protobuf,
    /// JSON, with its JSON Schema in the registry.
    #[serde(rename = "json_sr", alias = "json_schema")]
    JsonSr,
}

/// A literal record.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
struct LiteralRow {
    /// The key. By default there is none.
    key: Option<Json>,
    /// The value; text is sent as it stands. A record without one is a tombstone.
    value: Option<Json>,
    /// The timestamp, in milliseconds since 1970. By default it is the scheduled time less any lateness.
    timestamp: Option<i64>,
}

/// Sets the timestamps of some records back.
#[derive(Clone, Copy, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
struct Lateness {
    /// The percentage of records that are late.
    percent: Percent,
    /// The most by which a timestamp is set back.
    #[serde(with = "quantity::SpanText")]
    by: Span,
}

/// A probability, written as a percentage.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schemars", schemars(with = "f64", extend("type" = ["number", "string"])))]
#[serde(try_from = "Json")]
struct Percent {
    per_million: u64,
}

impl Percent {
    fn strikes(self, rng: &mut Rng) -> bool {
        self.per_million > 0 && rng.chance(self.per_million, 1_000_000)
    }
}

impl TryFrom<Json> for Percent {
    type Error = &'static str;

    fn try_from(written: Json) -> Result<Percent, Self::Error> {
        let quoted = || written.as_str()?.trim_end_matches('%').trim().parse().ok();
        match written.as_f64().or_else(quoted) {
            Some(percent @ 0.0..=100.0) => Ok(Percent { per_million: (percent * 1e4).round() as u64 }),
            _ => Err("must be a percentage from 0 to 100"),
        }
    }
}

#[cfg(test)]
mod tests;
