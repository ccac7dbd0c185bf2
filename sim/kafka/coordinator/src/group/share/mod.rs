//! Share groups (KIP-932).
//!
//! Members send heartbeats as in KIP-848, but several may have the same partition, so nothing is revoked and a
//! member reaches its target at once. A partition is assigned only after its share coordinator has initialized
//! it ([`states`]). The group's progress is kept there, not in `__consumer_offsets`.
//!
//! The contract with [`super::GroupCoordinator`] is that of [`super::consumer`]. Work that needs other brokers is
//! an [`Operation`].
//!
//! # Differences from Kafka
//!
//! These are deliberate. `docs/differences-from-kafka.md` has those that matter to users.
//!
//! - Only the group's coordinator answers `DescribeShareGroupOffsets`. In Kafka any broker does if the request names
//!   its topics. If a partition's leader cannot be reached for the lag, the partition gets `LEADER_NOT_AVAILABLE`
//!   without a retry.
//! - A partition is not initialized again while the same coordinator's first attempt is under way. Kafka starts a
//!   second after 30 s.
//! - The `simple` assignor takes members and partitions in sorted order, and Kafka's in hash order. Both aim at the
//!   same number of members per partition.
//! - A change of racks does not bump the group epoch, because the hash of the topics leaves them out.

mod admin;
mod assignor;
mod config;
mod heartbeat;
mod lag;
mod operation;
mod states;
#[cfg(test)]
mod tests;

use trial_node::view::CoordinatorEntry;
use trial_node::{Behavior, KafkaVersion, TopicIdPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{ErrorCode, StrBytes, TopicName};

use self::states::StatePartitions;
use super::consumer::{Partitions, partitions};
use super::context::{Outbox, owned};
use super::coordinator::{Group, Groups};
use super::record::{ShareGroupEpoch, ShareGroupRecord, SharePart, TargetEpoch};
use crate::CoordinatorRecord;

pub(super) use admin::{alter_offsets, delete_groups, delete_offsets, describe};
pub use config::ShareConfig;
pub(super) use heartbeat::heartbeat;
pub(super) use lag::describe_offsets;
pub(super) use operation::{Operation, Operations, answered};

/// A share group.
#[derive(Clone, Debug, Default)]
pub(super) struct ShareGroup {
    id: StrBytes,
    /// The epoch is 0 before the first record; see [`ShareGroup::epochs`].
    epoch: ShareGroupEpoch,
    members: SortedMap<StrBytes, Member>,
    target_epoch: TargetEpoch,
    targets: SortedMap<StrBytes, Partitions>,
    /// `None` until the group first needs a share coordinator.
    states: Option<StatePartitions>,
}

#[derive(Clone, Debug, Default)]
struct Member {
    metadata: MemberMetadata,
    assignment: MemberAssignment,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct MemberMetadata {
    rack_id: Option<StrBytes>,
    client_id: StrBytes,
    client_host: StrBytes,
    topics: SortedSet<TopicName>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct MemberAssignment {
    epoch: i32,
    previous_epoch: i32,
    partitions: Partitions,
}

/// The timers of a share group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Timer {
    /// Runs while partitions that are initializing get no second attempt.
    Initializing,
    /// A member's session expired.
    Session(StrBytes),
}

/// An error, with its sentence.
struct Refusal {
    error: ErrorCode,
    message: Option<StrBytes>,
}

impl Refusal {
    fn new(error: ErrorCode, message: impl Into<String>) -> Refusal {
        Refusal { error, message: Some(message.into().into()) }
    }
}

impl From<ErrorCode> for Refusal {
    fn from(error: ErrorCode) -> Refusal {
        Refusal { error, message: None }
    }
}

/// Applies a record. The first one creates its group, and the tombstone of the epoch removes it.
pub(super) fn replay(groups: &mut Groups, out: &mut Outbox, record: ShareGroupRecord<'_>) {
    let ShareGroupRecord { group: id, part } = record;
    match groups.get_mut(id.as_bytes()) {
        Some(Group::Share(group)) if part == SharePart::Epoch(None) => {
            out.timers.cancel(&group.timer(Timer::Initializing));
            groups.remove(id.as_bytes());
        }
        Some(Group::Share(group)) => group.replay(part),
        _ if part.is_tombstone() => {}
        _ => {
            let mut group = ShareGroup::new(owned(id));
            group.replay(part);
            groups.insert(owned(id), Group::Share(group));
        }
    }
}

/// Looks up a share group. Returns `None` if the id is free.
fn find<'g>(groups: &'g Groups, id: &str) -> Result<Option<&'g ShareGroup>, Refusal> {
    match groups.get(id.as_bytes()) {
        Some(Group::Share(group)) => Ok(Some(group)),
        Some(_) => Err(Refusal::new(ErrorCode::GroupIdNotFound, format!("Group {id} is not a share group."))),
        // Its id would not fit into a record's key.
        None if i16::try_from(id.len()).is_err() => Err(ErrorCode::UnknownServerError.into()),
        None => Ok(None),
    }
}

fn existing<'g>(groups: &'g Groups, id: &str) -> Result<&'g ShareGroup, Refusal> {
    find(groups, id)?
        .ok_or_else(|| Refusal::new(ErrorCode::GroupIdNotFound, format!("Group {id} not found.")))
}

impl ShareGroup {
    fn new(id: StrBytes) -> ShareGroup {
        ShareGroup { id, ..ShareGroup::default() }
    }

    fn replay(&mut self, part: SharePart<'_>) {
        match part {
            SharePart::Epoch(epoch) => self.epoch = epoch.unwrap_or_default(),
            SharePart::TargetEpoch(epoch) => self.target_epoch = epoch.unwrap_or_default(),
            SharePart::StatePartitions(states) => self.states = states.map(StatePartitions::replayed),
            SharePart::Member(id, Some(value)) => {
                let topics = value.subscribed_topic_names.iter().map(|name| TopicName(owned(name)));
                self.members.entry(owned(id)).or_default().metadata = MemberMetadata {
                    rack_id: value.rack_id.map(owned),
                    client_id: owned(value.client_id),
                    client_host: owned(value.client_host),
                    topics: topics.collect(),
                };
            }
            SharePart::Member(id, None) => {
                self.members.remove(id.as_bytes());
            }
            SharePart::Target(id, Some(topics)) => {
                self.targets.insert(owned(id), partitions(&topics));
            }
            SharePart::Target(id, None) => {
                self.targets.remove(id.as_bytes());
            }
            SharePart::Assignment(id, Some(value)) => {
                self.members.entry(owned(id)).or_default().assignment = MemberAssignment {
                    epoch: value.member_epoch,
                    previous_epoch: value.previous_member_epoch,
                    partitions: partitions(&value.assigned),
                };
            }
            SharePart::Assignment(id, None) => {
                if let Some(member) = self.members.get_mut(id.as_bytes()) {
                    member.assignment = MemberAssignment::default();
                }
            }
        }
    }

    /// The group epoch and the assignment epoch. From Kafka 4.3 on they start at 1, so that a member which must
    /// wait for its first assignment gets another epoch than that of a join.
    fn epochs(&self, behavior: Behavior) -> (i32, i32) {
        let first = i32::from(behavior.kafka() >= KafkaVersion::V4_3);
        (self.epoch.epoch.max(first), self.target_epoch.epoch.max(first))
    }

    fn record(&self, part: SharePart<'_>) -> CoordinatorRecord {
        ShareGroupRecord { group: &self.id, part }.encode()
    }

    fn timer(&self, timer: Timer) -> super::timers::Timer {
        super::timers::Timer::Share(self.id.clone(), timer)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// Kafka's name for the current state.
    pub(super) fn state_name(&self) -> &'static str {
        if self.is_empty() { "Empty" } else { "Stable" }
    }

    /// Appends the tombstones of an empty group.
    pub(super) fn tombstones(&self, records: &mut Vec<CoordinatorRecord>) {
        let parts = [SharePart::TargetEpoch(None), SharePart::StatePartitions(None), SharePart::Epoch(None)];
        records.extend(parts.map(|part| self.record(part)));
    }

    pub(super) fn entries(&self, each: &mut dyn FnMut(CoordinatorEntry<'_>)) {
        let group: &str = &self.id;
        each(CoordinatorEntry::ShareGroup {
            group,
            epoch: self.epoch.epoch,
            assignment_epoch: self.target_epoch.epoch,
            members: self.members.len(),
        });
        for (member, Member { assignment, .. }) in &self.members {
            for &TopicIdPartition { topic_id, partition } in &assignment.partitions {
                let member_epoch = assignment.epoch;
                each(CoordinatorEntry::ShareAssigned { group, member, member_epoch, topic_id, partition });
            }
        }

        let Some(states) = &self.states else { return };
        for (partitions, done) in [(&states.initializing, false), (&states.initialized, true)] {
            for &TopicIdPartition { topic_id, partition } in partitions {
                each(CoordinatorEntry::ShareInitialization { group, topic_id, partition, done });
            }
        }
    }
}
