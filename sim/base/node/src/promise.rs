//! The terms on which the outputs of a pipeline or an application are judged.

use serde::Deserialize;

/// The delivery guarantee for each input record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Promise {
    /// Nothing is lost or written twice.
    #[default]
    ExactlyOnce,
    /// Nothing is lost.
    AtLeastOnce,
    /// Nothing is written twice.
    AtMostOnce,
}

/// The part of an application's outputs that must equal a run without faults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Comparison {
    /// The number of outputs for each input id, and those of their fields that runs without faults agree on.
    #[default]
    Values,
    /// Only the number of outputs for each input id.
    Ids,
    /// All outputs, by key and value, in any order.
    Outputs,
    /// The last value of each output key.
    Table,
}

impl Promise {
    /// The name in files and flags.
    pub fn name(self) -> &'static str {
        match self {
            Promise::ExactlyOnce => "exactly-once",
            Promise::AtLeastOnce => "at-least-once",
            Promise::AtMostOnce => "at-most-once",
        }
    }
}

impl Comparison {
    /// The name in files and flags.
    pub fn name(self) -> &'static str {
        match self {
            Comparison::Values => "values",
            Comparison::Ids => "ids",
            Comparison::Outputs => "outputs",
            Comparison::Table => "table",
        }
    }
}
