//! Read-only snapshots of an instance.

use trial_node::Time;
use trial_streams_operators::Counts;
use trial_workloads::AssignedPartition;

use crate::{StoreRecord, TaskId};

/// A snapshot of an instance.
#[derive(Clone, Debug)]
pub struct InstanceView {
    /// `application.id`.
    pub application: String,
    /// The name of its process.
    pub name: String,
    /// Its state.
    pub state: InstanceState,
    /// True if it has processed records since its last commit.
    pub uncommitted: bool,
    /// The time from which the next commit is due. Each commit moves it.
    pub next_commit: Time,
    /// Its active and standby tasks.
    pub tasks: Vec<TaskView>,
    /// The first record that it could not decode or encode.
    pub first_error: Option<String>,
    /// The reason why it is waiting for the schema registry, if it is.
    pub registry_trouble: Option<String>,
    /// A result that a function of its present tasks could not compute.
    pub first_failure: Option<String>,
}

/// The state of an instance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InstanceState {
    /// It is looking up and creating topics.
    Starting,
    /// It is joining or leaving its group, or restoring.
    Rebalancing,
    /// All of its active tasks process records.
    Running,
    /// It was shut down.
    Stopped,
    /// It cannot run. The text gives the cause and the fix.
    Failed(String),
}

/// A task's role on an instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TaskRole {
    /// It processes records.
    Active,
    /// It will be active once its stores are complete.
    Restoring,
    /// It follows its changelogs.
    Standby,
}

/// A snapshot of a task.
#[derive(Clone, Debug)]
pub struct TaskView {
    /// The task.
    pub id: TaskId,
    /// Its role.
    pub role: TaskRole,
    /// The next offset to process in each input, or a standby's in each changelog.
    pub inputs: Vec<AssignedPartition>,
    /// Its stores.
    pub stores: Vec<StoreRecord>,
    /// The records since the task came to this instance.
    pub counts: Counts,
}
