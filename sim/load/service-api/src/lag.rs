//! The facts about a service's consumer groups that a bound on lag needs.

use trial_node::{Offset, TopicPartition};
use trial_workloads::ProcessingTime;

/// The progress of a group that should be reading, whether or not it has members.
#[derive(Clone, Debug, Default)]
pub struct GroupProgress {
    /// `group.id`.
    pub group: String,
    /// The topics that it should read.
    pub topics: Vec<String>,
    /// True if it passes over the records from before its start.
    pub starts_at_end: bool,
    /// The next offset that each member has to process, in each of its partitions.
    pub positions: Vec<(TopicPartition, Offset)>,
}

/// Members of a group that take the same time over each record.
#[derive(Clone, Debug)]
pub struct Processors {
    /// `group.id`.
    pub group: String,
    /// The place where the time is spent, as a noun phrase: `table orders`.
    pub place: String,
    /// The time for a record.
    pub time: ProcessingTime,
    /// The key for `--set` of the initial time. That of its changes ends in `_changes`.
    pub time_key: String,
    /// The number of members.
    pub count: u32,
    /// The key for `--set` of that number.
    pub count_key: String,
}
