//! The figures of a scenario's failovers.

mod bounds;
mod words;

use serde::{Deserialize, Serialize};

/// The cost of each `[[failover]]`, in the order of the file.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(transparent)]
pub struct FailoverRecord(pub Vec<StepCost>);

/// The cost of one step. Times are in ns of simulated time.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct StepCost {
    /// The time of the loss.
    pub at_ns: u64,
    /// The time until somebody acted.
    pub notice_ns: u64,
    /// The old cluster.
    pub from: String,
    /// The new cluster; null if the clients stayed.
    pub to: Option<String>,
    /// True if the writes were stopped first.
    pub planned: bool,
    /// The topics that were written in the old cluster.
    pub topics: Vec<TopicCost>,
    /// The groups.
    pub groups: Vec<GroupCost>,
}

/// The cost for one topic.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct TopicCost {
    /// Its name in the old cluster.
    pub topic: String,
    /// The records that the old cluster acknowledged.
    pub acked: u64,
    /// The acknowledged records that the new cluster lacked at the end of the run.
    pub lost: Figure,
    /// The time from the first lost record to the loss of the cluster, or to the last lost record if that came later.
    pub rpo_ns: Figure,
    /// The acknowledged records that arrived only after the first write in the new cluster.
    pub late: u64,
    /// The records that producers gave up on after the loss.
    pub failed: u64,
    /// The time without acknowledgements; null if the step is not about its producers.
    pub producers_away_ns: Option<Figure>,
    /// The median produce latency before the loss; null without writes.
    pub latency_p50_ns: Option<u64>,
    /// The p99 produce latency before the loss; null without writes.
    pub latency_p99_ns: Option<u64>,
}

/// The cost for one consumer group.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct GroupCost {
    /// Its id.
    pub group: String,
    /// The times that it got a record again after the loss.
    pub read_again: Figure,
    /// The records in the new cluster that it went past and never read.
    pub skipped: Figure,
    /// The acknowledged records that it never read and that the new cluster lacks.
    pub lost_unread: Figure,
    /// The records that still lay ahead of it at the end of the run.
    pub unread: u64,
    /// The time without reads.
    pub consumers_away_ns: Figure,
    /// True if it had offsets in the new cluster just before it moved. Null if that plays no part.
    pub had_offsets: Option<bool>,
}

/// A number, or the reason why there is none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(untagged)]
pub enum Figure {
    /// A count, or a time in ns.
    Measured(u64),
    /// The run does not show it.
    Missing {
        /// The reason, as a clause.
        not_measured: String,
    },
}

impl Figure {
    pub(crate) fn missing(reason: String) -> Figure {
        Figure::Missing { not_measured: reason }
    }

    /// Returns the number, if there is one.
    pub fn value(&self) -> Option<u64> {
        if let Figure::Measured(value) = self { Some(*value) } else { None }
    }
}
