//! The state of a running cluster, for the live page.

use crate::RunRecord;

/// The served clusters at one moment.
#[derive(Clone, Debug, Default)]
pub struct Live {
    /// The name, the time, the series and the timeline so far. Other fields are empty.
    pub record: RunRecord,
    /// Each cluster's brokers, then its dedicated controllers. Other fields refer to them by index.
    pub nodes: Vec<LiveNode>,
    /// The hosts of services, such as Connect's workers.
    pub services: Vec<LiveNode>,
    /// The names of the regions.
    pub regions: Vec<String>,
    /// The partitions of users' topics.
    pub partitions: Vec<LivePartition>,
    /// The groups that have a coordinator.
    pub groups: Vec<LiveGroup>,
    /// True if some groups may be missing, because their coordinator is down.
    pub lacks_groups: bool,
    /// The acknowledged records of external clients that are gone.
    pub lost_records: u64,
    /// The active faults.
    pub faults: Vec<LiveFault>,
    /// The events so far, newest first.
    pub story: Vec<StoryLine>,
    /// The harm of each violated property, in words.
    pub violations: Vec<String>,
    /// The time at which the scenario's producers stop, if it has any.
    pub load_ends_ns: Option<u64>,
}

impl Live {
    /// Lists the servers of each cluster.
    pub fn clusters(&self) -> impl Iterator<Item = &[LiveNode]> {
        self.nodes.chunk_by(|one, next| one.cluster == next.cluster)
    }

    /// Returns true if the node with this index cannot serve.
    pub fn is_gone(&self, node: usize) -> bool {
        self.nodes[node].state != NodeState::Running
    }
}

/// A broker or controller.
#[derive(Clone, Debug, Default)]
pub struct LiveNode {
    /// The host's name.
    pub name: String,
    /// The name of its cluster, if there are several.
    pub cluster: Option<String>,
    /// The rack, if the cluster has racks.
    pub rack: Option<String>,
    /// The state of the process and its machine.
    pub state: NodeState,
    /// False for a dedicated controller.
    pub is_broker: bool,
    /// True for the active controller.
    pub is_controller: bool,
    /// True if the controller has fenced the broker.
    pub is_fenced: bool,
    /// The reason, if the process stopped by itself.
    pub halted: Option<String>,
}

/// The state of a [`LiveNode`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum NodeState {
    /// The process runs.
    #[default]
    Running,
    /// The process runs, but the network around it is cut.
    CutOff,
    /// The process is frozen.
    Paused,
    /// There is no process.
    Down,
    /// The machine has no power.
    Off,
}

/// A partition, according to the newest metadata.
#[derive(Clone, Debug, Default)]
pub struct LivePartition {
    /// The name, such as `orders-0`.
    pub name: String,
    /// The leader.
    pub leader: Option<usize>,
    /// All replicas.
    pub replicas: Vec<usize>,
    /// The in-sync replicas.
    pub isr: Vec<usize>,
    /// The effective `min.insync.replicas`.
    pub min_isr: usize,
    /// The committed records from the earliest offset on, if the leader has a process.
    pub records: Option<u64>,
}

/// A consumer group.
#[derive(Clone, Debug, Default)]
pub struct LiveGroup {
    /// The `group.id`.
    pub name: String,
    /// The coordinator.
    pub coordinator: usize,
    /// The number of members.
    pub members: usize,
    /// True during a rebalance.
    pub rebalancing: bool,
    /// Its lag.
    pub lag: LiveLag,
}

/// The records that a group has yet to commit. Worse ones sort later.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum LiveLag {
    /// The group has no offsets, so nothing says what it reads.
    #[default]
    NoOffsets,
    /// All its partitions have a leader.
    Known {
        /// The age of the oldest record.
        age_ns: u64,
        /// The number of records.
        records: u64,
    },
    /// A partition that it reads has no working leader.
    Unknown,
}

/// An active fault.
#[derive(Clone, Debug, Default)]
pub struct LiveFault {
    /// The id in the control API.
    pub id: usize,
    /// A description.
    pub what: String,
    /// The hosts that it names.
    pub hosts: Vec<String>,
    /// The groups of hosts that cannot reach each other, if it splits the network.
    pub sides: Vec<Vec<String>>,
    /// Start, in ns of simulated time.
    pub since_ns: u64,
}

/// One sentence of the story.
#[derive(Clone, Debug)]
pub struct StoryLine {
    /// The time, in ns of simulated time.
    pub at_ns: u64,
    /// The kind of event.
    pub kind: StoryKind,
    /// The sentence.
    pub text: String,
}

/// The kinds of [`StoryLine`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoryKind {
    /// A fault struck.
    Fault,
    /// A fault healed.
    Heal,
    /// The cluster did something.
    Reaction,
}
