//! A task's clocks, and their form in commit metadata.

use std::fmt;
use std::str::FromStr;

use trial_sorted::SortedMap;

use crate::plan::operator::NodeId;

/// A task's stream time and the clocks of its operators. With the stores, this is all of its state.
///
/// As text: the stream time, then `;3=1500` for an operator's time and `;7<1200` for a join's next unmatched record.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    stream_time: Option<i64>,
    /// The latest timestamp that reached each operator. Windows close by this, not by the task's stream time.
    observed: SortedMap<NodeId, i64>,
    /// For each left or outer join, the timestamp whose window must close before it looks for unmatched records.
    pub(super) next_unmatched: SortedMap<NodeId, i64>,
}

/// Commit metadata that is not a [`Progress`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the commit metadata was not written by a stream task")]
pub struct InvalidProgress;

impl Progress {
    /// Returns the latest event time that the task has seen.
    pub fn stream_time(&self) -> Option<i64> {
        self.stream_time
    }

    pub(super) fn advance_stream_time(&mut self, timestamp: i64) {
        self.stream_time = self.stream_time.max(Some(timestamp));
    }

    /// Advances an operator's clock and returns its time.
    pub(super) fn observe(&mut self, node: NodeId, timestamp: i64) -> i64 {
        let time = self.observed.entry(node).or_insert(timestamp);
        *time = timestamp.max(*time);
        *time
    }
}

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.stream_time.unwrap_or(-1))?;
        self.observed.iter().try_for_each(|(node, time)| write!(f, ";{node}={time}"))?;
        self.next_unmatched.iter().try_for_each(|(node, time)| write!(f, ";{node}<{time}"))
    }
}

impl FromStr for Progress {
    type Err = InvalidProgress;

    fn from_str(text: &str) -> Result<Self, InvalidProgress> {
        let mut parts = text.split(';');
        let stream_time: i64 = parts.next().and_then(|time| time.parse().ok()).ok_or(InvalidProgress)?;
        let mut progress = Self { stream_time: (stream_time >= 0).then_some(stream_time), ..Self::default() };
        for part in parts {
            let (node, time) = part.split_once(['=', '<']).ok_or(InvalidProgress)?;
            let (node, time) = node.parse().ok().zip(time.parse().ok()).ok_or(InvalidProgress)?;
            let clocks =
                if part.contains('=') { &mut progress.observed } else { &mut progress.next_unmatched };
            clocks.insert(node, time);
        }
        Ok(progress)
    }
}
