//! The lag of the groups that `expect.lag_max` bounds. Times are in ns of simulated time.

use serde::{Deserialize, Serialize};
use trial_text::format::{counted, precise_span, span};

/// The most that a group may be behind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum LagBound {
    /// The most records that may wait.
    Records(u64),
    /// The longest time for which a record may wait, in ns.
    WaitNs(u64),
}

/// The lag of one group over a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct GroupLag {
    /// `group.id`, or `workload 2` for consumers without one.
    pub group: String,
    /// A name for display, as in its outages.
    pub name: String,
    /// The topics that it reads.
    pub topics: Vec<String>,
    /// Its bound.
    pub bound: LagBound,
    /// True if `expect.falls_behind` names it.
    pub expected: bool,
    /// About one sample a second.
    pub samples: Vec<LagSample>,
    /// The records that waited in each partition at the peak, most first: (partition, records).
    pub partitions: Vec<(String, u64)>,
    /// The scenario's changes that gave it more to do.
    pub changes: Vec<LoadChange>,
}

/// A group's lag at one time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct LagSample {
    /// The time.
    pub at_ns: u64,
    /// The offsets below the high watermarks that it had not processed.
    pub records: u64,
    /// The time for which the oldest unprocessed record had waited.
    pub wait_ns: u64,
    /// The sum of its partitions' high watermarks.
    pub written: u64,
}

/// A time from which a group gets more records, takes longer over each, or lacks members.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct LoadChange {
    /// The time.
    pub at_ns: u64,
    /// The scenario's key for the change, as `--set` takes it.
    pub key: String,
    /// The change in words.
    pub what: String,
}

impl LagBound {
    /// Returns the figure that it bounds.
    pub fn figure(self, sample: &LagSample) -> u64 {
        match self {
            LagBound::Records(_) => sample.records,
            LagBound::WaitNs(_) => sample.wait_ns,
        }
    }

    /// Returns the highest figure that it allows.
    pub fn limit(self) -> u64 {
        let (LagBound::Records(limit) | LagBound::WaitNs(limit)) = self;
        limit
    }

    /// Describes a figure with its unit.
    pub fn amount(self, figure: u64) -> String {
        match self {
            LagBound::Records(_) => counted(figure, "record"),
            LagBound::WaitNs(limit) if figure == limit => precise_span(figure),
            LagBound::WaitNs(_) => span(figure),
        }
    }
}

impl GroupLag {
    /// Returns the first sample with the highest figure of the kind that is bounded.
    pub fn peak(&self) -> LagSample {
        self.samples.iter().rev().max_by_key(|sample| self.bound.figure(sample)).copied().unwrap_or_default()
    }

    /// Returns the first sample that is above the bound.
    pub fn breach(&self) -> Option<LagSample> {
        self.samples.iter().find(|sample| self.bound.figure(sample) > self.bound.limit()).copied()
    }

    /// Returns the most records that waited at a time.
    pub fn records_max(&self) -> u64 {
        self.samples.iter().map(|sample| sample.records).max().unwrap_or(0)
    }

    /// Returns the longest wait of a record.
    pub fn wait_max_ns(&self) -> u64 {
        self.samples.iter().map(|sample| sample.wait_ns).max().unwrap_or(0)
    }

    /// Returns the offsets that its topics got.
    pub fn written(&self) -> u64 {
        self.samples.iter().map(|sample| sample.written).max().unwrap_or(0)
    }
}
