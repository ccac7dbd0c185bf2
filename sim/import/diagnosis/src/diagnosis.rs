//! The result of a search, as data.

use serde::Serialize;

/// The causes that can give the errors of a log.
#[derive(Clone, Debug, Default, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Diagnosis {
    /// The errors that Trial recognized. The one that the first cause explains best comes first.
    pub errors: Vec<LoggedError>,
    /// The settings that the runs took from the input, as `name=value`.
    pub settings: Vec<String>,
    /// The causes that fit, the likeliest first. Those with a `replay` gave one of the errors in a run. None is proved
    /// for the real cluster.
    pub causes: Vec<Cause>,
    /// The causes that the settings or the rest of the log exclude.
    pub ruled_out: Vec<RuledOut>,
    /// The number of less likely causes that were not run.
    pub not_tried: usize,
    /// The inputs and settings that were left out, with reasons.
    pub notes: Vec<String>,
}

/// An error in the input.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct LoggedError {
    /// Trial's name for it, such as `commit-failed`.
    pub id: String,
    /// Its usual name, such as `CommitFailedException`.
    pub title: String,
    /// The number of entries that have it.
    pub times: u64,
    /// The first group that they name.
    pub group: Option<String>,
    /// The first topic that they name.
    pub topic: Option<String>,
}

/// A candidate for the cause.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Cause {
    /// The name of its mechanism, such as `slow-batch`.
    pub id: String,
    /// The mechanism in a sentence or two.
    pub cause: String,
    /// The observation that tells it from the other causes.
    pub check: String,
    /// The remedy.
    pub fix: String,
    /// The ids of the errors that it explains.
    pub explains: Vec<String>,
    /// The settings that it needs and that the input does not show, as `name=value`.
    pub assumed: Vec<String>,
    /// Its run; null if the simulator cannot run it.
    pub replay: Option<Replay>,
    /// The reason why it has no run, in a sentence; null if it has one.
    pub obstacle: Option<String>,
}

/// The run in which a cause gave the error.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Replay {
    /// The text of the scenario.
    pub scenario: String,
    /// The file that has the scenario; null if it could not be written.
    pub file: Option<String>,
    /// The ways in which the run differs from the real thing, such as a shortened timer.
    pub differences: Vec<String>,
    /// The values for `--set` with which the error went away. Empty if only a run without the faults lacked it.
    pub fixed_by: Vec<String>,
}

/// A cause that does not fit.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct RuledOut {
    /// The name of its mechanism.
    pub id: String,
    /// The reason, as a clause.
    pub reason: String,
}
