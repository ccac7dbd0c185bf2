//! Streams groups (KIP-1071): the coordinator assigns the tasks of a Kafka Streams application.
//!
//! Epochs and reconciliation work as in [`super::consumer`], but on tasks. The first member describes the
//! application's topics. From them the coordinator derives the tasks ([`topology`]), and has the broker create
//! the internal topics. Until all topics fit, heartbeats succeed with a status and without tasks.
//!
//! Only [`replay`] changes durable state. Each handler emits its records in a single append.
//!
//! A heartbeat is served in this order:
//!
//! 1. `request` checks its form, and `membership` finds its sender.
//! 2. `topology` fits the group's topology to the topics. The result is kept in memory until the hash of
//!    those topics changes.
//! 3. The group epoch rises if the member, that hash or the assignor's settings changed. `target` then runs
//!    the `assignor`, unless a delay is running.
//! 4. `reconcile` moves the sender one step towards its target. Each active task keeps the epoch in which it
//!    was assigned, by which `commit` judges old epochs.
//! 5. Missing internal topics leave as `CoordinatorOutput::CreateTopics`. The broker checks the sender's
//!    rights, asks the controller, and adds earlier failures to the response's status
//!    (`sim/kafka/broker/src/coordinator/streams_topics.rs`).
//!
//! Task offsets, a request to shut down and the epoch of the endpoints are not in the log, as in Kafka.
//!
//! # Differences from Kafka
//!
//! These are deliberate. `docs/differences-from-kafka.md` has those that matter to users.
//!
//! - The assignor breaks ties by the order of process and member ids, where Kafka uses the order of a hash map. So do
//!   lists of topics in messages.
//! - Topology descriptions (KIP-1331) need a plugin in Kafka. Trial has none, and answers as Kafka does without one.
//! - The broker sends its `CreateTopics` for internal topics in its own name, after checking the member's rights, so no
//!   mutation quota applies.

mod assignor;
mod commit;
mod config;
mod describe;
mod endpoints;
mod heartbeat;
mod membership;
mod reconcile;
mod request;
mod target;
#[cfg(test)]
mod tests;
mod timeout;
mod topology;

use std::sync::Arc;

use trial_node::Time;
use trial_node::view::CoordinatorEntry;
use trial_sorted::SortedMap;
use trial_wire::StrBytes;

use self::topology::ConfiguredTopology;
use super::context::{Outbox, owned};
use super::coordinator::{Group, Groups};
use super::record::{
    StreamsAssignment, StreamsGroupEpoch, StreamsGroupRecord, StreamsMemberMetadata, StreamsMemberState,
    StreamsPart, TargetEpoch, TaskId, Tasks, Topology,
};
use super::timers;
use crate::CoordinatorRecord;

pub use config::StreamsConfig;
pub(super) use describe::describe;
pub(super) use heartbeat::heartbeat;
pub(super) use timeout::Timer;

/// Special member epochs.
const JOIN_EPOCH: i32 = 0;
const LEAVE_EPOCH: i32 = -1;
/// The epoch of a static member that has left and keeps its tasks.
const LEAVE_STATIC_EPOCH: i32 = -2;
/// The epoch of a new group and of its empty target. Members can have it, so it is not [`JOIN_EPOCH`].
const FIRST_EPOCH: i32 = 1;

/// The members and tasks of one application.
#[derive(Clone, Debug)]
pub(super) struct StreamsGroup {
    id: StrBytes,
    current: StreamsGroupEpoch,
    topology: Option<Arc<Topology>>,
    members: SortedMap<StrBytes, Member>,
    target_epoch: TargetEpoch,
    targets: SortedMap<StrBytes, Tasks>,
    memory: Memory,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Member {
    metadata: StreamsMemberMetadata,
    assignment: StreamsAssignment,
}

/// The state that is not in the log, and so ends with this coordinator.
#[derive(Clone, Debug, Default)]
struct Memory {
    configured: Option<Arc<ConfiguredTopology>>,
    /// Topics have changed since `configured` was checked.
    topics_outdated: bool,
    reports: SortedMap<StrBytes, Report>,
    /// The first member that asked the whole application to stop.
    shutdown_by: Option<StrBytes>,
    /// Rises whenever the tasks behind an endpoint change.
    endpoint_epoch: i32,
}

/// The last that a member said about its tasks.
#[derive(Clone, Debug, Default)]
struct Report {
    /// The sum of the changelog offsets of each task that it has state for.
    offsets: SortedMap<TaskId, i64>,
    end_offsets: SortedMap<TaskId, i64>,
    /// The time at which it listed other tasks than it was assigned, and was not corrected.
    mistaken_since: Option<Time>,
}

impl Default for StreamsMemberMetadata {
    fn default() -> Self {
        StreamsMemberMetadata {
            instance_id: None,
            rack_id: None,
            client_id: StrBytes::new(),
            client_host: StrBytes::new(),
            rebalance_timeout_ms: -1,
            topology_epoch: -1,
            process_id: StrBytes::new(),
            endpoint: None,
            client_tags: SortedMap::new(),
        }
    }
}

/// Applies a logged record. The first creates the group, in place of one that only stored offsets.
pub(super) fn replay(groups: &mut Groups, out: &mut Outbox, record: StreamsGroupRecord<'_>) {
    let StreamsGroupRecord { group: id, part } = record;
    match groups.get_mut(id.as_bytes()) {
        Some(Group::Streams(_)) if part == StreamsPart::Epoch(None) => {
            groups.remove(id.as_bytes());
            out.timers.cancel(&timers::Timer::Streams(owned(id), Timer::InitialDelay));
        }
        Some(Group::Streams(group)) => group.replay(part),
        _ if part.is_tombstone() => {}
        _ => {
            let mut group = StreamsGroup::new(owned(id));
            group.replay(part);
            groups.insert(owned(id), Group::Streams(group));
        }
    }
}

impl StreamsGroup {
    fn new(id: StrBytes) -> StreamsGroup {
        StreamsGroup {
            id,
            current: StreamsGroupEpoch {
                epoch: FIRST_EPOCH,
                metadata_hash: 0,
                validated_topology_epoch: -1,
                assignment_configs: SortedMap::new(),
            },
            topology: None,
            members: SortedMap::new(),
            target_epoch: TargetEpoch { epoch: FIRST_EPOCH, timestamp_ms: 0 },
            targets: SortedMap::new(),
            memory: Memory::default(),
        }
    }

    fn replay(&mut self, part: StreamsPart<'_>) {
        match part {
            StreamsPart::Epoch(Some(current)) => self.current = current,
            StreamsPart::Member(id, Some(metadata)) => {
                self.members.entry(owned(id)).or_default().metadata = metadata
            }
            StreamsPart::Member(id, None) => {
                self.members.remove(id.as_bytes());
                self.memory.reports.remove(id.as_bytes());
                if self.members.is_empty() {
                    self.memory.shutdown_by = None;
                }
            }
            StreamsPart::TargetEpoch(Some(epoch)) => self.target_epoch = epoch,
            StreamsPart::Target(id, Some(tasks)) => {
                self.targets.insert(owned(id), tasks);
            }
            StreamsPart::Target(id, None) => {
                self.targets.remove(id.as_bytes());
            }
            StreamsPart::Assignment(id, Some(assignment)) => {
                self.members.entry(owned(id)).or_default().assignment = assignment;
            }
            StreamsPart::Assignment(id, None) => {
                if let Some(member) = self.members.get_mut(id.as_bytes()) {
                    member.assignment =
                        StreamsAssignment { epoch: LEAVE_EPOCH, ..StreamsAssignment::default() };
                }
            }
            StreamsPart::Topology(topology) => self.topology = topology.map(Arc::new),
            // These come only when the group is deleted.
            StreamsPart::Epoch(None) | StreamsPart::TargetEpoch(None) => {}
        }
    }

    fn record(&self, part: StreamsPart<'_>) -> CoordinatorRecord {
        part.encode(&self.id)
    }

    /// Appends the tombstones of an empty group.
    pub(super) fn tombstones(&self, records: &mut Vec<CoordinatorRecord>) {
        let parts = [StreamsPart::TargetEpoch(None), StreamsPart::Epoch(None), StreamsPart::Topology(None)];
        records.extend(parts.map(|part| self.record(part)));
    }

    /// Has the next heartbeat look at the topics again.
    pub(super) fn metadata_changed(&mut self) {
        self.memory.topics_outdated = true;
    }

    pub(super) fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// Returns true if the application runs and reads the topic, which protects its offsets from expiry and
    /// deletion.
    pub(super) fn is_subscribed_to(&self, topic: &str) -> bool {
        !self.is_empty() && self.topology.as_ref().is_some_and(|topology| topology.reader_of(topic).is_some())
    }

    /// Kafka's name for the current state.
    pub(super) fn state_name(&self) -> &'static str {
        let is_valid = |topology: &Arc<Topology>| topology.epoch == self.current.validated_topology_epoch;
        if self.is_empty() {
            "Empty"
        } else if !self.topology.as_ref().is_some_and(is_valid) {
            "NotReady"
        } else if self.current.epoch > self.target_epoch.epoch {
            "Assigning"
        } else if self.members.values().all(|member| member.is_reconciled_to(self.target_epoch.epoch)) {
            "Stable"
        } else {
            "Reconciling"
        }
    }

    /// Calls `each` with the group, then with every member and its active tasks.
    pub(super) fn entries(&self, each: &mut dyn FnMut(CoordinatorEntry<'_>)) {
        let group: &str = &self.id;
        each(CoordinatorEntry::Group {
            group,
            classic: false,
            epoch: self.current.epoch,
            members: self.members.len(),
            rebalancing: !matches!(self.state_name(), "Empty" | "Stable"),
        });
        for (member, Member { assignment, .. }) in &self.members {
            each(CoordinatorEntry::StreamsMember { group, member, member_epoch: assignment.epoch });
            for (task, since) in assignment.assigned.active.iter().chain(&assignment.revoking.active) {
                each(CoordinatorEntry::ActiveTask {
                    group,
                    member,
                    subtopology: &task.subtopology,
                    partition: task.partition,
                    assignment_epoch: *since,
                });
            }
        }
    }
}

impl Member {
    fn is_reconciled_to(&self, target_epoch: i32) -> bool {
        self.assignment.state == StreamsMemberState::Stable && self.assignment.epoch == target_epoch
    }
}
