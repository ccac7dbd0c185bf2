//! The objects of `--json` that only wrap other records.

use serde::Serialize;

use crate::app::PlannedTry;
use crate::{Comparison, RunEdit, RunRecord};

/// The result of `trial confirm`.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Confirmation<'a> {
    /// `trial.confirm/1`.
    pub schema: &'static str,
    /// True if real brokers failed as the simulated ones did.
    pub confirmed: bool,
    /// A run record for each real run.
    pub tries: Vec<&'a RunRecord>,
    /// The fix that was tried on real brokers, if any.
    #[serde(rename = "cure")]
    pub fix: Option<TriedFix<'a>>,
}

/// A fix on real brokers.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct TriedFix<'a> {
    /// The fix in words.
    pub what: &'a str,
    /// The change to the scenario.
    pub edit: &'a RunEdit,
    /// True if it prevented the failure.
    pub holds: bool,
    /// The run record of its last run.
    pub run: &'a RunRecord,
}

/// The result of `trial test --list`.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct TryList<'a> {
    /// `trial.tries/1`.
    pub schema: &'static str,
    /// The tries that a test would make.
    pub tries: &'a [PlannedTry],
}

/// The result of `trial compare`.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(untagged)]
pub enum Compared<'a, Parting> {
    /// Benchmarks or runs with figures.
    Figures {
        /// The figures.
        #[serde(flatten)]
        comparison: &'a Comparison,
        /// The conditions of `--fail-if` that hold.
        failed: &'a [String],
        /// The conditions of `--fail-if` that could not be decided, with the reasons.
        undecided: &'a [String],
        /// For two runs, the point at which they begin to differ.
        #[serde(skip_serializing_if = "Option::is_none")]
        parting: Option<&'a Parting>,
    },
    /// Two sessions without workloads, which have no figures.
    Sessions {
        /// `trial.compare/1`.
        schema: &'static str,
        /// The point at which they begin to differ.
        parting: &'a Parting,
    },
}
