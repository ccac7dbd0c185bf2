//! A task on an instance: its stores, its place in their changelogs and, while it is active, its inputs.

use std::fmt;

use serde::{Deserialize, Serialize};
use trial_node::{Offset, Time};
use trial_streams_operators::{Plan, StoreId, Task, TopicId};

use crate::TaskRole;
use crate::inputs::InputQueue;
use crate::journal::TenureId;

/// One sub-topology on one partition, written `0_3`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct TaskId {
    /// The index of the sub-topology in its plan.
    pub sub_topology: usize,
    /// The partition of its inputs and changelogs.
    pub partition: i32,
}

impl fmt::Display for TaskId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}_{}", self.sub_topology, self.partition)
    }
}

impl TaskId {
    /// Lists the task's stores with their changelogs.
    pub(crate) fn logged_stores(self, plan: &Plan) -> impl Iterator<Item = (StoreId, TopicId)> {
        let stores = plan.sub_topologies()[self.sub_topology].stores.iter();
        stores.map(|store| (*store, plan.store(*store).changelog))
    }
}

#[derive(Clone, Debug)]
pub(crate) struct LocalTask {
    pub id: TaskId,
    pub task: Task,
    pub cache_bytes: usize,
    pub changelogs: Vec<Changelog>,
    /// `None` for a standby.
    pub tenure: Option<Tenure>,
}

#[derive(Clone, Debug)]
pub(crate) struct Changelog {
    pub store: StoreId,
    pub topic: TopicId,
    /// The offset up to which the store reflects the changelog.
    pub position: Offset,
    /// The high watermark at the start of restoring.
    pub listed_end: Option<Offset>,
    /// The end according to the last commit. A deposed leader may list a lower one.
    pub committed_end: Offset,
}

/// The state of a task while it is active.
#[derive(Clone, Debug)]
pub(crate) struct Tenure {
    pub id: TenureId,
    pub since: Time,
    pub stage: TaskStage,
    pub inputs: Vec<InputQueue>,
    pub restored: u64,
    pub commits: u64,
    pub uncommitted: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TaskStage {
    /// Waits for stable committed offsets. Until then the last owner may still commit to the changelogs.
    AwaitOffsets,
    Restoring,
    Running,
}

impl LocalTask {
    pub fn new(plan: &Plan, id: TaskId, cache_bytes: usize) -> LocalTask {
        let changelogs = id.logged_stores(plan).map(|(store, topic)| Changelog {
            store,
            topic,
            position: Offset::ZERO,
            listed_end: None,
            committed_end: Offset::ZERO,
        });
        let task = Task::new(plan, id.sub_topology, cache_bytes);
        LocalTask { id, task, cache_bytes, changelogs: changelogs.collect(), tenure: None }
    }

    pub fn role(&self) -> TaskRole {
        match &self.tenure {
            None => TaskRole::Standby,
            Some(Tenure { stage: TaskStage::Running, .. }) => TaskRole::Active,
            Some(_) => TaskRole::Restoring,
        }
    }

    pub fn is_uncommitted(&self) -> bool {
        self.tenure.as_ref().is_some_and(|tenure| tenure.uncommitted)
    }

    pub fn inputs(&self) -> &[InputQueue] {
        self.tenure.as_ref().map_or(&[], |tenure| &tenure.inputs)
    }

    pub fn offset_sum(&self) -> i64 {
        self.changelogs.iter().map(|changelog| changelog.position.0).sum()
    }
}
