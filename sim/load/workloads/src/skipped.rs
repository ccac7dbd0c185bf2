//! Names a record that a produce workload leaves out.

use std::fmt;

use serde::{Deserialize, Deserializer, de};

/// An item of `skip_records`: `7`, or `"2:7"` for record 7 of producer 2.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schemars", schemars(with = "String", extend("type" = ["integer", "string"])))]
pub struct SkippedRecord {
    /// The run-wide number of the producer. A workload with one client needs none.
    pub producer: Option<u32>,
    /// The record's number within its producer.
    pub number: u64,
}

impl SkippedRecord {
    fn parse(text: &str) -> Option<SkippedRecord> {
        let (producer, number) = match text.split_once(':') {
            Some((producer, number)) => (Some(producer.trim().parse().ok()?), number),
            None => (None, text),
        };
        Some(SkippedRecord { producer, number: number.trim().parse().ok()? })
    }
}

impl<'de> Deserialize<'de> for SkippedRecord {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        SkippedRecord::parse(&text).ok_or_else(|| {
            de::Error::custom(format!(
                "{text:?} names no record; write its number, as in 7, or \"PRODUCER:NUMBER\", as in \"2:7\""
            ))
        })
    }
}

/// Writes the item in TOML.
impl fmt::Display for SkippedRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.producer {
            Some(producer) => write!(f, "\"{producer}:{}\"", self.number),
            None => write!(f, "{}", self.number),
        }
    }
}
