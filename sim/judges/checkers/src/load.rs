//! Workload settings that the checkers cannot derive from client events.

use trial_node::{NodeId, Promise, RecordId};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::TopicName;

/// The workload description given to the checkers.
#[derive(Clone, Debug, Default)]
pub struct DeclaredLoad {
    /// Consumers with `isolation.level=read_uncommitted`. All others either use `read_committed` or read
    /// non-transactional topics.
    pub read_uncommitted: SortedSet<u32>,
    /// Consumers that shut down before the end, and so need not read everything.
    pub leaving: SortedSet<u32>,
    /// The `group.instance.id` of each static member.
    pub instance_ids: SortedMap<u32, String>,
    /// Wall-clock time at the start of the run, in milliseconds since the Unix epoch.
    pub wall_start_ms: i64,
    /// The brokers that follow the metadata log without voting.
    pub quorum_observers: SortedSet<NodeId>,
    /// The topics whose leaders and replicas a probe moves. They hold no records.
    pub shuffled: SortedSet<TopicName>,
    /// The readers of the workloads.
    pub readers: Vec<DeclaredReader>,
    /// True if the run has a service, which may read topics too.
    pub has_services: bool,
    /// True if an operator may switch compaction on for a topic that has been read.
    pub may_compact_later: bool,
    /// The pipelines. No two of them may read and write the same topics.
    pub pipelines: Vec<DeclaredPipeline>,
}

impl DeclaredLoad {
    /// Returns true if two consumers of a group are processes of one static member.
    pub(crate) fn share_instance_id(&self, one: u32, other: u32) -> bool {
        self.instance_ids.get(&one).is_some_and(|id| self.instance_ids.get(&other) == Some(id))
    }
}

/// A consumer group, or a consumer without one.
#[derive(Clone, Debug)]
pub struct DeclaredReader {
    /// `group.id`.
    pub group: Option<String>,
    /// The consumers' numbers.
    pub consumers: Vec<u32>,
    /// True if a consumer has `auto.offset.reset=latest`.
    pub resets_to_latest: bool,
    /// True if a consumer has `auto.offset.reset=by_duration`.
    pub resets_by_duration: bool,
    /// True if a consumer has `enable.auto.offset.store=true`, so that it may commit a record while processing it.
    pub stores_early: bool,
}

/// A consumer group that copies records from one topic to another.
#[derive(Clone, Debug)]
pub struct DeclaredPipeline {
    /// `group.id`.
    pub group: String,
    /// The input topic.
    pub from: TopicName,
    /// The output topic.
    pub to: TopicName,
    /// The delivery guarantee.
    pub promise: Promise,
}

/// A pipeline's record counts at the end of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PipelineCounts {
    /// Input records, except those that were removed before the pipeline got to them.
    pub inputs: u64,
    /// Inputs below the group's committed offsets.
    pub committed: u64,
    /// Committed output records, including those removed since.
    pub outputs: u64,
    /// Inputs below the committed offset without an output.
    pub lost: u64,
    /// Inputs with two outputs or more.
    pub duplicated: u64,
    /// Inputs at or above the committed offset that have an output: they will be written again.
    pub early: u64,
    /// The lost inputs, as far as they have ids.
    pub lost_inputs: Vec<RecordId>,
    /// The outputs of each duplicated input.
    pub duplicated_outputs: Vec<Vec<RecordId>>,
}
