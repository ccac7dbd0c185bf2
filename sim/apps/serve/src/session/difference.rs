//! Compares a finished replay with its recording.

use std::fmt;

use trial_reports::RunRecord;

use super::entry::{RecordedCheckpoint, SessionOutcome};
use super::replay::{Mismatch, Replayed, SessionEnding};

/// The place where a replay parts from its recording.
#[derive(Debug)]
pub enum ReplayDifference {
    /// A checkpoint has another hash.
    Checkpoint {
        /// The first recorded checkpoint that differs.
        recorded: RecordedCheckpoint,
        /// The last event that is known to match.
        matched_until: u64,
    },
    /// An input met another cluster than in the recording, before any checkpoint differed.
    Input(Mismatch),
    /// Only the final hash differs.
    End {
        /// The recorded outcome.
        recorded: SessionOutcome,
        /// The event of the last checkpoint.
        matched_until: u64,
    },
}

impl Replayed {
    /// Returns the first difference between the recording and the run of `record`, if there is one.
    pub fn difference(&self, record: &RunRecord) -> Option<ReplayDifference> {
        let is_matched = |(index, recorded): &(usize, &RecordedCheckpoint)| {
            record.checkpoints.get(*index) == Some(&(recorded.event, recorded.at.0, hex(recorded.hash)))
        };
        let matched = self.checkpoints.iter().enumerate().take_while(is_matched).count();
        let matched_until = self.checkpoints[..matched].last().map_or(0, |checkpoint| checkpoint.event);
        let unmatched = self.checkpoints.get(matched);

        match (&self.mismatch, unmatched, &self.ending) {
            (Some(mismatch), ..) if unmatched.is_none_or(|checkpoint| mismatch.at < checkpoint.at) => {
                Some(ReplayDifference::Input(mismatch.clone()))
            }
            (_, Some(recorded), _) => {
                Some(ReplayDifference::Checkpoint { recorded: *recorded, matched_until })
            }
            (_, None, SessionEnding::Whole(recorded))
                if recorded.events != record.events || hex(recorded.hash) != record.trace_hash =>
            {
                Some(ReplayDifference::End { recorded: *recorded, matched_until })
            }
            _ => None,
        }
    }
}

impl fmt::Display for ReplayDifference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ReplayDifference::Checkpoint {
                recorded: RecordedCheckpoint { event, at, .. },
                matched_until,
            } => write!(
                f,
                "the first checkpoint that differs is after event {event} at {at}; the runs match up to event \
                 {matched_until}"
            ),
            ReplayDifference::Input(mismatch) => mismatch.fmt(f),
            ReplayDifference::End { recorded, matched_until } => write!(
                f,
                "expected final hash {} after {} events; all checkpoints up to event {matched_until} match",
                hex(recorded.hash),
                recorded.events
            ),
        }
    }
}

impl SessionOutcome {
    /// Describes the end of a finished run. Checkpoints after the clients have left are not recorded, because the
    /// run is deterministic from there.
    ///
    /// # Panics
    /// If the record has no trace hash.
    pub fn of(record: &RunRecord) -> SessionOutcome {
        let hash = u128::from_str_radix(&record.trace_hash, 16).expect("a run writes its hash in hex");
        SessionOutcome { events: record.events, hash, passed: record.has_held() }
    }
}

fn hex(hash: u128) -> String {
    format!("{hash:032x}")
}
