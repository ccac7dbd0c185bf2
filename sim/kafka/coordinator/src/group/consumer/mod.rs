//! The KIP-848 consumer group protocol.
//!
//! Members report their subscriptions and owned partitions in heartbeats and receive their assignments in the
//! responses. The group epoch increases whenever members, subscriptions or topics change. On the next
//! heartbeat, the coordinator computes a target assignment for the new epoch. Each member then converges on
//! it independently ([`reconcile`]).
//!
//! The contract with [`super::GroupCoordinator`]:
//! - Only [`ConsumerGroup::replay`] changes durable state. The coordinator creates a group on replaying its
//!   first record and drops it on replaying the ConsumerGroupMetadata tombstone.
//! - Request and timer handlers read the current state and emit their records in a single
//!   [`Outbox::append`](super::context::Outbox), with the response in
//!   [`AfterAppend::Respond`](super::context::AfterAppend). The records are replayed before the group
//!   is called again.
//! - Timers are set with [`GroupContext::schedule`]. A timer for a removed group or member
//!   does nothing.
//!
//! # Differences from Kafka
//!
//! These are deliberate. `docs/differences-from-kafka.md` has those that matter to users.
//!
//! - The `uniform` assignor has one algorithm for homogeneous and heterogeneous subscriptions. It balances first, with
//!   as few moves as possible.

mod assignor;
mod change;
mod classic;
mod describe;
mod evict;
mod heartbeat;
pub(super) mod inspect;
mod member;
mod migrate;
mod reconcile;
mod records;
mod regex;
mod target;
#[cfg(test)]
pub(super) mod tests;
mod timeout;

use trial_node::view::CoordinatorEntry;
use trial_node::{KafkaVersion, Offset, Reason, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::{StrBytes, TopicName, Uuid};

use self::member::{ConsumerGroupMember, LEAVE_EPOCH, MemberAssignment, MemberMetadata};
use self::regex::{Regexes, ResolvedRegex};
use super::context::{GroupContext, owned};
use super::record::ConsumerGroupRecord;
use crate::group::reasons;

pub(super) use assignor::Partitions;
pub(super) use heartbeat::{Heartbeat, heartbeat};
pub(super) use member::{JOIN_EPOCH, by_topic, each_of, partitions};
pub(super) use timeout::Timer;

/// A group that uses the KIP-848 protocol.
#[derive(Clone, Debug)]
pub(super) struct ConsumerGroup {
    group_id: StrBytes,
    /// The group epoch.
    epoch: i32,
    /// Metadata of the subscribed topics as of the last refresh.
    topics: SortedMap<TopicName, TopicMetadata>,
    members: SortedMap<StrBytes, ConsumerGroupMember>,
    /// The latest resolution of each regex subscription.
    regexes: Regexes,
    /// The group epoch the target assignment was computed for.
    target_epoch: i32,
    /// The time at which it was computed, in Unix milliseconds. 0 lets the next one follow at once (KIP-1263).
    target_timestamp_ms: i64,
    /// The target assignment by member.
    targets: SortedMap<StrBytes, Partitions>,
    /// True if `topics` may be stale. Not persisted.
    topics_outdated: bool,
    /// The metadata offset of the last topic or ACL change. Not persisted.
    topics_version: Offset,
}

/// The id and partition count of a subscribed topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct TopicMetadata {
    id: Uuid,
    partitions: i32,
}

impl ConsumerGroup {
    /// Creates an empty group.
    pub(super) fn new(group_id: StrBytes) -> ConsumerGroup {
        ConsumerGroup {
            group_id,
            epoch: 0,
            topics: SortedMap::new(),
            members: SortedMap::new(),
            regexes: Regexes::new(),
            target_epoch: 0,
            target_timestamp_ms: 0,
            targets: SortedMap::new(),
            topics_outdated: true,
            topics_version: Offset(-1),
        }
    }

    /// Applies a logged record. The coordinator handles the ConsumerGroupMetadata tombstone itself.
    pub(super) fn replay(&mut self, record: ConsumerGroupRecord<'_>) {
        match record {
            ConsumerGroupRecord::Metadata { epoch, .. } => self.epoch = epoch.unwrap_or(0),
            ConsumerGroupRecord::PartitionMetadata { topics, .. } => {
                let topics = topics.unwrap_or_default();
                self.topics = topics
                    .iter()
                    .map(|topic| {
                        let metadata = TopicMetadata { id: topic.topic_id, partitions: topic.partitions };
                        (TopicName(owned(topic.name)), metadata)
                    })
                    .collect();
            }
            ConsumerGroupRecord::MemberMetadata { member, value: Some(value), .. } => {
                self.member_mut(member).metadata = MemberMetadata::replayed(&value);
            }
            ConsumerGroupRecord::MemberMetadata { member, value: None, .. } => {
                self.members.remove(member.as_bytes());
            }
            ConsumerGroupRecord::TargetAssignmentMetadata { epoch, .. } => {
                (self.target_epoch, self.target_timestamp_ms) =
                    epoch.map_or((0, 0), |it| (it.epoch, it.timestamp_ms));
            }
            ConsumerGroupRecord::TargetAssignmentMember { member, partitions: Some(partitions), .. } => {
                self.targets.insert(owned(member), member::partitions(&partitions));
            }
            ConsumerGroupRecord::TargetAssignmentMember { member, partitions: None, .. } => {
                self.targets.remove(member.as_bytes());
            }
            ConsumerGroupRecord::CurrentMemberAssignment { member, value: Some(value), .. } => {
                self.member_mut(member).assignment = MemberAssignment::replayed(&value);
            }
            ConsumerGroupRecord::CurrentMemberAssignment { member, value: None, .. } => {
                if let Some(member) = self.members.get_mut(member.as_bytes()) {
                    member.assignment =
                        MemberAssignment { epoch: LEAVE_EPOCH, ..MemberAssignment::default() };
                }
            }
            ConsumerGroupRecord::RegularExpression { regex, value: Some(value), .. } => {
                self.regexes.insert(owned(regex), ResolvedRegex::replayed(&value));
            }
            ConsumerGroupRecord::RegularExpression { regex, value: None, .. } => {
                self.regexes.remove(regex.as_bytes());
            }
        }
    }

    fn member_mut(&mut self, member_id: &str) -> &mut ConsumerGroupMember {
        self.members.entry(owned(member_id)).or_default()
    }

    fn member(&self, member_id: &str) -> Option<&ConsumerGroupMember> {
        self.members.get(member_id.as_bytes())
    }

    /// Finds a member by `group.instance.id`.
    fn static_member(&self, instance_id: &StrBytes) -> Option<(&StrBytes, &ConsumerGroupMember)> {
        self.members.iter().find(|(_, member)| member.metadata.instance_id.as_ref() == Some(instance_id))
    }

    /// Returns true if any member holds the partition.
    ///
    /// A scan avoids an owner index that could drift. It is cheap because groups are small and only newly
    /// assigned partitions are looked up.
    fn is_held(&self, partition: &TopicIdPartition) -> bool {
        self.members.values().any(|member| member.assignment.holds(partition))
    }

    fn is_reconciled(&self) -> bool {
        self.members.values().all(|member| member.assignment.is_reconciled_to(self.target_epoch))
    }

    /// Returns true unless the last target assignment is too recent (KIP-1263).
    fn may_assign(&self, ctx: &GroupContext<'_, '_>) -> bool {
        if self.target_timestamp_ms == 0 {
            return true;
        }
        let own = ctx.env.metadata.group_value(&self.group_id, "consumer.assignment.interval.ms");
        let default = ctx.config.consumer_assignment_interval.as_millis();
        let interval_ms = own.and_then(|text| text.parse().ok()).unwrap_or(default);
        interval_ms == 0
            || ctx.env.now.wall_ms >= self.target_timestamp_ms.saturating_add_unsigned(interval_ms)
    }

    /// Marks the topic metadata stale after a topic or ACL change. The next heartbeat refreshes it.
    pub(super) fn metadata_changed(&mut self, version: Offset) {
        self.topics_outdated = true;
        self.topics_version = version;
    }

    pub(super) fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// Kafka's name for the current state.
    pub(super) fn state_name(&self) -> &'static str {
        if self.members.is_empty() {
            "Empty"
        } else if self.epoch > self.target_epoch {
            "Assigning"
        } else if !self.is_reconciled() {
            "Reconciling"
        } else {
            "Stable"
        }
    }

    /// Returns true if any member subscribes to the topic, which protects its offsets from expiry and
    /// deletion.
    pub(super) fn is_subscribed_to(&self, topic: &str) -> bool {
        let names = |member: &ConsumerGroupMember| {
            member.metadata.subscribed_topic_names.iter().any(|name| name.as_str() == topic)
        };
        let matches = |resolved: &ResolvedRegex| resolved.topics.iter().any(|name| name.as_str() == topic);
        self.members.values().any(names) || self.regexes.values().any(matches)
    }

    /// Checks that the member may commit offsets for all of `partitions` in this epoch.
    ///
    /// From Kafka 4.3 on, an older epoch passes if the member has held each partition since then (KIP-1251).
    /// Non-members may commit to an empty group with a negative epoch. `supports_member_epoch` is false if the request
    /// version predates member epochs.
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID, UNSUPPORTED_VERSION, STALE_MEMBER_EPOCH, or ILLEGAL_GENERATION for a classic
    /// member.
    pub(super) fn validate_offset_commit<'t>(
        &self,
        ctx: &GroupContext<'_, '_>,
        (member_id, member_epoch): (&str, i32),
        supports_member_epoch: bool,
        mut partitions: impl Iterator<Item = (&'t TopicName, i32)>,
    ) -> Result<(), Reason> {
        if member_epoch < 0 && self.members.is_empty() {
            return Ok(());
        }
        let member =
            self.member(member_id).ok_or_else(|| reasons::stranger_commits(member_id, self.members.len()))?;
        if !supports_member_epoch && member.metadata.classic.is_none() {
            return Err(reasons::no_member_epoch());
        }

        let has_held = |(topic, partition)| {
            let partition =
                ctx.env.metadata.topic_id(topic).map(|topic_id| TopicIdPartition { topic_id, partition });
            partition.is_some_and(|it| member.assignment.assignment_epoch(&it) <= member_epoch)
        };
        let may_lag =
            ctx.config.behavior.kafka() >= KafkaVersion::V4_3 && member_epoch < member.assignment.epoch;
        if may_lag && partitions.all(has_held) {
            Ok(())
        } else {
            member.validate_epoch(member_id, member_epoch)
        }
    }

    /// Checks that the member may fetch offsets. A request with no member id and a negative epoch always may.
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID, STALE_MEMBER_EPOCH, or ILLEGAL_GENERATION for a classic member.
    pub(super) fn validate_offset_fetch(
        &self,
        member_id: Option<&str>,
        member_epoch: i32,
    ) -> Result<(), Reason> {
        match member_id {
            None if member_epoch < 0 => Ok(()),
            None => Err(reasons::unknown_member("")),
            Some(member_id) => {
                let member = self.member(member_id).ok_or_else(|| reasons::unknown_member(member_id))?;
                member.validate_epoch(member_id, member_epoch)
            }
        }
    }

    /// Calls `each` with [`CoordinatorEntry::Group`], then with every [`CoordinatorEntry::Owned`] in order.
    pub(super) fn entries(&self, each: &mut dyn FnMut(CoordinatorEntry<'_>)) {
        let group: &str = &self.group_id;
        each(CoordinatorEntry::Group {
            group,
            classic: false,
            epoch: self.epoch,
            members: self.members.len(),
            // An empty group never gets a new target assignment.
            rebalancing: !self.is_empty() && (self.epoch > self.target_epoch || !self.is_reconciled()),
        });
        for (id, ConsumerGroupMember { assignment, .. }) in &self.members {
            for partition in assignment.assigned.union(&assignment.pending_revocation) {
                each(CoordinatorEntry::Owned {
                    group,
                    member: id,
                    member_epoch: assignment.epoch,
                    assignment_epoch: assignment.assignment_epoch(partition),
                    topic_id: partition.topic_id,
                    partition: partition.partition,
                });
            }
        }
    }
}
