//! Upgrades a live classic group to KIP-848 and downgrades it again (KIP-848, "Consumer Group Migration").
//!
//! A group is upgraded when the first KIP-848 member joins. Existing members keep their partitions and
//! continue to use the classic protocol ([`super::classic`]). When the last KIP-848 member leaves, the group
//! is downgraded with its assignments intact and rebalances immediately.

use trial_wire::{StrBytes, TopicName};

use super::ConsumerGroup;
use super::assignor::Partitions;
use super::classic::{as_assignment, by_id};
use super::member::{ClassicMember, ConsumerGroupMember, MemberAssignment, MemberMetadata};
use crate::group::classic::{self, ClassicGroup};
use crate::group::consumer_protocol::{self, Subscription};
use crate::group::context::{GroupContext, owned};
use crate::group::migrant::MigratingMember;
use crate::group::{GroupConfig, timers};
use crate::{ClusterMetadata, CoordinatorRecord};

use trial_node::{KafkaVersion, Span};

impl ConsumerGroup {
    /// Converts a non-empty classic group. The generation becomes the epoch, and the current assignment
    /// becomes the target.
    ///
    /// Returns `None` if the policy forbids upgrades, the group is too large, or its members are not
    /// consumers or have malformed metadata.
    pub(in crate::group) fn upgraded(
        classic: &ClassicGroup,
        ctx: &GroupContext<'_, '_>,
    ) -> Option<ConsumerGroup> {
        if Self::upgrade_obstacle(classic, ctx.config).is_some() {
            return None;
        }
        let (id, generation, migrants) = classic.migrants();
        let mut group = ConsumerGroup::new(id);
        group.epoch = generation;
        group.target_epoch = generation;
        let mut claims = Vec::new();
        for migrant in migrants {
            let (metadata, claimed) = metadata_of(&migrant, ctx.env.metadata)?;
            let assigned =
                by_id(&consumer_protocol::decode_assignment(&migrant.assignment).ok()?, ctx.env.metadata);
            let assignment = MemberAssignment {
                epoch: generation,
                previous_epoch: generation,
                assigned,
                ..MemberAssignment::default()
            };
            claims.push((migrant.id.clone(), claimed));
            group.members.insert(migrant.id, ConsumerGroupMember { metadata, assignment });
        }
        // Assignments are empty during a rebalance, but cooperative members keep reading (KIP-429).
        for (id, claimed) in claims {
            let free: Vec<_> = claimed.into_iter().filter(|partition| !group.is_held(partition)).collect();
            group.members.get_mut(&id).expect("member was just inserted").assignment.assigned.extend(free);
        }
        if ctx.config.behavior.kafka() >= KafkaVersion::V4_3 {
            for member in group.members.values_mut() {
                member.assignment.date_partitions(&MemberAssignment::default());
            }
        }
        let targets =
            group.members.iter().map(|(id, member)| (id.clone(), member.assignment.assigned.clone()));
        group.targets = targets.collect();
        Some(group)
    }

    /// Returns the reason why a classic group may not be upgraded, in Kafka's words.
    pub(in crate::group) fn upgrade_obstacle(
        classic: &ClassicGroup,
        config: &GroupConfig,
    ) -> Option<&'static str> {
        if !config.consumer_migration_policy.upgrades() {
            Some("online upgrade is disabled")
        } else if !classic.uses_consumer_protocol() {
            Some("the group does not use the consumer embedded protocol")
        } else {
            let (_, _, members) = classic.migrants();
            (members.len() > config.consumer_max_size)
                .then_some("the group size exceeds the consumer group maximum size")
        }
    }

    /// Appends the records that create this group.
    pub(in crate::group) fn records(&self, records: &mut Vec<CoordinatorRecord>) {
        let members = &self.members;
        records.extend(members.iter().map(|(id, member)| self.metadata_record(id, &member.metadata)));
        records.push(self.epoch_record(self.epoch));
        records.extend(self.targets.iter().map(|(id, target)| self.target_record(id, target)));
        records.push(self.target_epoch_record(self.target_epoch, self.target_timestamp_ms));
        records.extend(members.iter().map(|(id, member)| self.assignment_record(id, &member.assignment)));
    }

    /// Starts or resets every member's session timer.
    pub(in crate::group) fn reset_session_timers(&self, ctx: &mut GroupContext<'_, '_>) {
        for (id, member) in &self.members {
            self.reset_session_timer(ctx, id, &member.metadata);
        }
    }

    /// Returns true if `gone` includes the last KIP-848 members and the config allows a downgrade.
    pub(super) fn downgrades_without(&self, config: &GroupConfig, gone: &[StrBytes]) -> bool {
        let mut modern =
            self.members.iter().filter(|(_, member)| member.metadata.classic.is_none()).peekable();
        config.consumer_migration_policy.downgrades()
            && self.members.len() - gone.len() <= config.max_size
            && modern.peek().is_some()
            && modern.all(|(id, _)| gone.contains(id))
    }

    /// Returns the records that convert the group, minus `gone`, to a classic group, and schedules a
    /// rebalance.
    pub(super) fn downgrade(
        &self,
        ctx: &mut GroupContext<'_, '_>,
        gone: &[StrBytes],
    ) -> Vec<CoordinatorRecord> {
        let migrants = self.members.iter().filter(|(id, _)| !gone.contains(id)).filter_map(|(id, member)| {
            let classic = member.metadata.classic.clone()?;
            let held = member.assignment.assigned.union(&member.assignment.pending_revocation);
            let held: Partitions = held.copied().collect();
            let subscription = classic.preferred().map_or(&[][..], |(_, subscription)| subscription);
            let assignment = as_assignment(&held, subscription, ctx.env.metadata);
            Some(MigratingMember {
                id: id.clone(),
                instance_id: member.metadata.instance_id.clone(),
                client_id: member.metadata.client_id.clone(),
                client_host: member.metadata.client_host.clone(),
                rebalance_timeout_ms: member.metadata.rebalance_timeout_ms,
                session_timeout_ms: classic.session_timeout_ms,
                protocols: classic.protocols,
                assignment,
            })
        });

        let mut records = Vec::new();
        self.tombstones(&mut records);
        records.push(ClassicGroup::downgrade_record(
            ctx,
            self.group_id.clone(),
            self.epoch,
            migrants.collect(),
        ));

        // If the append fails, the timer finds no classic group and does nothing.
        let timer = timers::Timer::Classic(self.group_id.clone(), classic::Timer::Downgraded);
        ctx.schedule(timer, Span::ZERO);
        records
    }
}

/// Returns a classic member's metadata and the partitions it reported owning.
fn metadata_of(
    migrant: &MigratingMember,
    metadata: &dyn ClusterMetadata,
) -> Option<(MemberMetadata, Partitions)> {
    let (_, subscription) = migrant.protocols.first()?;
    let subscription = Subscription::decode(subscription).ok()?;
    let classic = ClassicMember {
        session_timeout_ms: migrant.session_timeout_ms,
        protocols: migrant.protocols.clone(),
    };
    let known = MemberMetadata {
        instance_id: migrant.instance_id.clone(),
        rack_id: subscription.rack_id.map(owned),
        client_id: migrant.client_id.clone(),
        client_host: migrant.client_host.clone(),
        subscribed_topic_names: subscription.topics.iter().map(|name| TopicName(owned(name))).collect(),
        rebalance_timeout_ms: migrant.rebalance_timeout_ms,
        classic: Some(classic),
        ..MemberMetadata::default()
    };
    Some((known, by_id(&subscription.owned, metadata)))
}
