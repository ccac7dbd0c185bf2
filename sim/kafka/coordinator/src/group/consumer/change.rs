//! Computes the records by which a heartbeat updates the member, group epoch and target assignment.

use std::borrow::Cow;

use trial_node::KafkaVersion;
use trial_sorted::SortedMap;
use trial_wire::{StrBytes, TopicName};

use super::assignor::Partitions;
use super::member::{ConsumerGroupMember, MemberAssignment, MemberMetadata};
use super::regex::{InvalidRegex, RegexResolution, Regexes};
use super::target::Members;
use super::{ConsumerGroup, TopicMetadata};
use crate::CoordinatorRecord;
use crate::group::context::GroupContext;

/// The state of a heartbeat's sender before the heartbeat.
pub(super) struct Sender<'g> {
    /// The previous member id of a static member that rejoins under a new one.
    pub(super) predecessor: Option<&'g StrBytes>,
    /// True if the sender is neither an existing member nor a replacement for one.
    pub(super) is_new: bool,
    pub(super) metadata: MemberMetadata,
    pub(super) assignment: MemberAssignment,
}

impl<'g> Sender<'g> {
    /// A new member.
    pub(super) fn new() -> Sender<'g> {
        let ConsumerGroupMember { metadata, assignment } = ConsumerGroupMember::default();
        Sender { predecessor: None, is_new: true, metadata, assignment }
    }

    /// An existing member.
    pub(super) fn known(member: &ConsumerGroupMember) -> Sender<'g> {
        let ConsumerGroupMember { metadata, assignment } = member.clone();
        Sender { predecessor: None, is_new: false, metadata, assignment }
    }

    /// A static member rejoining under a new id. It inherits the partitions, but its epoch starts over.
    pub(super) fn successor(predecessor: &'g StrBytes, member: &ConsumerGroupMember) -> Sender<'g> {
        let MemberAssignment { assigned, mut assignment_epochs, .. } = member.assignment.clone();
        assignment_epochs.retain(|partition, _| assigned.contains(partition));
        Sender {
            predecessor: Some(predecessor),
            is_new: false,
            metadata: member.metadata.clone(),
            assignment: MemberAssignment { assigned, assignment_epochs, ..MemberAssignment::default() },
        }
    }
}

/// The changes a heartbeat makes to a group, not yet written to the log.
pub(super) struct Change<'a, 'g> {
    /// The group's current logged state.
    pub(super) group: &'g ConsumerGroup,
    /// The sender's member id.
    pub(super) id: &'a StrBytes,
    pub(super) sender: &'a Sender<'g>,
    /// The sender's updated metadata.
    pub(super) metadata: &'a MemberMetadata,
    /// The records to append, in order.
    pub(super) records: Vec<CoordinatorRecord>,
}

/// A group epoch and its subscription metadata.
pub(super) struct EpochUpdate<'g> {
    pub(super) epoch: i32,
    /// The subscribed topics that exist.
    pub(super) topics: Cow<'g, SortedMap<TopicName, TopicMetadata>>,
    /// The resolved regex subscriptions.
    pub(super) regexes: Cow<'g, Regexes>,
    /// True if the logged topic metadata is known to be up to date.
    pub(super) topics_confirmed: bool,
}

impl<'a, 'g: 'a> Change<'a, 'g> {
    /// Writes the member's metadata if the member is new, has changed, or replaces a static member.
    pub(super) fn member(&mut self) {
        if let Some(old) = self.sender.predecessor {
            self.group.member_tombstones(old, &mut self.records);
        }
        let known = !self.sender.is_new && self.sender.predecessor.is_none();
        if !known || *self.metadata != self.sender.metadata {
            self.records.push(self.group.metadata_record(self.id, self.metadata));
        }
    }

    /// Bumps the group epoch if a member joined or the subscriptions or topics changed.
    ///
    /// # Errors
    /// Fails if the sender's regex is invalid.
    pub(super) fn epoch(
        &mut self,
        ctx: &GroupContext<'_, '_>,
        resolving: RegexResolution<'_>,
    ) -> Result<EpochUpdate<'g>, InvalidRegex> {
        let group = self.group;
        let bump = self.sender.is_new || !self.metadata.has_same_subscription(&self.sender.metadata);
        // A successor that takes the id of another member ends that one's subscription.
        if !bump && !group.topics_outdated && self.sender.predecessor.is_none() {
            return Ok(EpochUpdate {
                epoch: group.epoch,
                topics: Cow::Borrowed(&group.topics),
                regexes: Cow::Borrowed(&group.regexes),
                topics_confirmed: true,
            });
        }

        let members = self.members();
        let before = self.records.len();
        let regexes = group.resolve(&members, self.metadata, ctx.env, resolving, &mut self.records)?;
        let resolved = self.records.len() != before;

        let topics = members.topics(ctx.env.metadata, &regexes);
        let changed = topics != group.topics;
        if changed {
            self.records.push(group.topics_record(&topics));
        }

        let epoch = group.epoch + i32::from(bump || changed || resolved);
        if epoch != group.epoch {
            self.records.push(group.epoch_record(epoch));
        }

        let all_resolved = regexes.is_empty() || matches!(resolving, RegexResolution::For(_));
        Ok(EpochUpdate {
            epoch,
            topics: Cow::Owned(topics),
            regexes,
            topics_confirmed: all_resolved && !bump && !changed && !resolved,
        })
    }

    /// Returns the assignment epoch and the member's target partitions. Recomputes the target assignment
    /// first if it is behind the group epoch, and not too recent.
    pub(super) fn target(
        &mut self,
        ctx: &GroupContext<'_, '_>,
        epoch_update: &EpochUpdate<'_>,
    ) -> (i32, Partitions) {
        let group = self.group;
        if epoch_update.epoch <= group.target_epoch || !group.may_assign(ctx) {
            let before = self.sender.predecessor.unwrap_or(self.id);
            let target = group.targets.get(before).cloned().unwrap_or_default();
            if self.sender.predecessor.is_some() {
                self.records.push(group.target_record(self.id, &target));
            }
            return (group.target_epoch, target);
        }
        let members = self.members();
        let assignor = members.preferred_assignor(&ctx.config.consumer_assignors);
        let mut targets = members.assign(assignor, &epoch_update.topics, &epoch_update.regexes);
        for (&member, partitions) in &targets {
            let before = group.targets.get(member.as_bytes());
            // If the predecessor had the same id, this batch tombstones its target, so write it again.
            let replaced = self.sender.predecessor.is_some_and(|old| old.as_str() == member);
            if replaced || before != Some(partitions) {
                self.records.push(group.target_record(member, partitions));
            }
        }
        let timestamp_ms =
            if ctx.config.behavior.kafka() >= KafkaVersion::V4_3 { ctx.env.now.wall_ms } else { 0 };
        self.records.push(group.target_epoch_record(epoch_update.epoch, timestamp_ms));
        (epoch_update.epoch, targets.remove(self.id.as_str()).unwrap_or_default())
    }

    fn members(&self) -> Members<'a> {
        let members = Members::of(self.group);
        match self.sender.predecessor {
            Some(old) => members.without(old).with(self.id, self.metadata).succeeding(old, self.id),
            None => members.with(self.id, self.metadata),
        }
    }
}
