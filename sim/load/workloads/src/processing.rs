//! The time that one record takes, which may change during a run.

use serde::Deserialize;
use trial_node::{Span, Time};
use trial_text::quantity;

/// A step in a workload's time per record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ProcessingTimeChange {
    /// Time since the start of the run.
    #[serde(with = "quantity::SpanText")]
    pub at: Span,
    /// The time for each record that is begun from then on.
    #[serde(with = "quantity::SpanText")]
    pub processing_time: Span,
}

/// The time per record over a whole run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProcessingTime {
    /// The time before the first change.
    pub initial: Span,
    /// The changes, earliest first.
    pub changes: Vec<ProcessingTimeChange>,
}

impl ProcessingTime {
    /// Returns the time for a record that is begun at `now`.
    pub fn at(&self, now: Time) -> Span {
        let latest = self.changes.iter().rfind(|change| Time::ZERO + change.at <= now);
        latest.map_or(self.initial, |change| change.processing_time)
    }

    /// Returns the longest time that any record can take.
    pub fn longest(&self) -> Span {
        self.changes.iter().map(|change| change.processing_time).fold(self.initial, Span::max)
    }

    /// Returns when the last of `records` is done, if the first is begun at `from`.
    pub fn end_of(&self, from: Time, records: usize) -> Time {
        if self.changes.is_empty() {
            return from + self.initial.times(records as u64);
        }
        (0..records).fold(from, |at, _| at + self.at(at))
    }

    /// Returns true if the changes ascend, and all come before `end`.
    pub fn is_ordered_before(&self, end: Span) -> bool {
        self.changes
            .iter()
            .map(|change| change.at)
            .chain([end])
            .is_sorted_by(|earlier, later| earlier < later)
    }
}

impl From<Span> for ProcessingTime {
    fn from(initial: Span) -> ProcessingTime {
        ProcessingTime { initial, changes: Vec::new() }
    }
}
