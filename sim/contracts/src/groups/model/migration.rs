//! Turns a classic group with members into a KIP-848 group, and back.

use trial_coordinator::group::inspect::{
    ClassicFacts, ClassicMemberFacts, ClassicTimer, ConsumerFacts, ConsumerMemberFacts, GroupFacts, Standing,
    TimerFacts,
};
use trial_node::{KafkaFault, KafkaVersion, Span};
use trial_wire::ErrorCode::{self, *};
use trial_wire::StrBytes;
use trial_wire::messages::ConsumerGroupHeartbeatRequest;

use super::classic::{elected_protocol, has_consumers};
use super::embedded::{self, CONSUMER};
use super::loading::as_stored;
use super::mixed::preferred;
use super::reconcile::is_held;
use super::{Caller, Model, Then, is_at_most, require};
use crate::groups::answer::Partitions;

impl Model<'_> {
    /// Serves a ConsumerGroupHeartbeat for a classic group that has members.
    pub(super) fn upgrade(
        &mut self,
        caller: &Caller,
        body: &ConsumerGroupHeartbeatRequest,
        classic: &ClassicFacts,
    ) -> Result<(), ErrorCode> {
        let config = self.around.config;
        let id = &body.group_id.0;
        require(self.allows("upgrade") && has_consumers(classic) && body.member_epoch >= 0, GroupIdNotFound)?;
        require(body.member_epoch == 0 || config.behavior.has(KafkaFault::MigrationPause), UnknownMemberId)?;
        require(
            body.member_epoch == 0 && is_at_most(classic.members.len(), config.group_consumer_max_size),
            GroupIdNotFound,
        )?;
        let group = self.converted(classic).ok_or(GroupIdNotFound)?;

        if classic.protocol.is_none() && config.behavior.has(KafkaFault::EarlyUpgradeKillsConsumer) {
            self.in_classic(id, |it| it.refuse_all(RebalanceInProgress));
            return Err(UnknownServerError);
        }
        self.check_heartbeat(caller, body)?;

        // The classic members are sent back only if the newcomer is let in.
        let untouched = self.facts.clone();
        let replies = self.outcome.replies.len();
        self.in_classic(id, |it| it.refuse_all(RebalanceInProgress));
        if let Err(error) = self.serve_heartbeat(caller, body, &group) {
            *self.facts = untouched;
            self.outcome.replies.truncate(replies);
            return Err(error);
        }

        group.members.iter().for_each(|(member_id, member)| self.renew_member(id, member_id, member));
        Ok(())
    }

    /// The generation becomes every epoch, and the assignment the target. All metadata must be readable.
    fn converted(&self, classic: &ClassicFacts) -> Option<ConsumerFacts> {
        let metadata = self.around.metadata;
        let epoch = classic.generation;
        let mut group = ConsumerFacts { epoch, target_epoch: epoch, ..ConsumerFacts::default() };

        let mut claims = Vec::new();
        for (id, member) in &classic.members {
            let subscription = embedded::subscription(&member.protocols.first()?.1)?;
            let assigned = embedded::with_ids(&embedded::assignment(&member.assignment)?, metadata);
            claims.push((id, embedded::with_ids(&subscription.owned, metadata)));
            let member = ConsumerMemberFacts {
                instance_id: member.instance_id.clone(),
                rack_id: subscription.rack_id,
                client_id: member.client_id.clone(),
                topics: subscription.topics,
                rebalance_timeout_ms: member.rebalance_timeout_ms,
                classic: Some((member.session_timeout_ms, member.protocols.clone())),
                standing: Standing { epoch, previous_epoch: epoch, assigned, ..Standing::default() },
                ..ConsumerMemberFacts::default()
            };
            group.members.insert(id.clone(), member);
        }

        // A cooperative member goes on reading during a rebalance (KIP-429).
        for (id, claimed) in claims {
            let free = Partitions::from_iter(claimed.into_iter().filter(|it| !is_held(&group, it)));
            let Standing { assigned, since, .. } = &mut group.members.get_mut(id)?.standing;
            assigned.extend(free);
            if self.is_from(KafkaVersion::V4_3) {
                since.extend(assigned.iter().map(|partition| (*partition, epoch)));
            }
            group.targets.insert(id.clone(), assigned.clone());
        }
        Some(group)
    }

    /// Returns true if the last KIP-848 members go, and the rest may be a classic group.
    pub(super) fn downgrades_without(&self, group: &ConsumerFacts, gone: &[StrBytes]) -> bool {
        let modern = Vec::from_iter(group.members.iter().filter(|(_, member)| member.classic.is_none()));
        let fits = is_at_most(group.members.len() - gone.len(), self.around.config.group_max_size);
        self.allows("downgrade")
            && fits
            && !modern.is_empty()
            && modern.iter().all(|(id, _)| gone.contains(id))
    }

    /// The members keep all that they may still read, and a rebalance follows at once.
    pub(super) fn downgrade(&mut self, id: &StrBytes, group: ConsumerFacts, gone: &[StrBytes], then: Then) {
        let mut classic = ClassicFacts {
            since_ms: Some(self.around.now.wall_ms),
            generation: group.epoch,
            protocol_type: Some(StrBytes::from_static_str(CONSUMER)),
            ..ClassicFacts::default()
        };
        for (id, member) in group.members.into_iter().filter(|(id, _)| !gone.contains(id)) {
            let held = &member.standing.assigned | &member.standing.revoking;
            let assignment = embedded::encoded(&held, &preferred(&member).1, self.around.metadata);
            let (session_timeout_ms, protocols) = member.classic.unwrap_or_default();
            let member = ClassicMemberFacts {
                instance_id: member.instance_id,
                client_id: member.client_id,
                protocols,
                rebalance_timeout_ms: member.rebalance_timeout_ms,
                session_timeout_ms,
                assignment,
                ..ClassicMemberFacts::default()
            };
            classic.members.insert(id, member);
        }
        classic.protocol = elected_protocol(&classic);

        self.set_timer(TimerFacts::Classic(id.clone(), ClassicTimer::Downgraded), Span::ZERO);
        if self.write(then).is_some() {
            self.remove_group(id);
            self.remember(id, classic.clone());
            self.facts.groups.insert(id.clone(), GroupFacts::Classic(as_stored(classic)));
        }
    }

    fn allows(&self, direction: &str) -> bool {
        let policy = &self.around.config.group_consumer_migration_policy;
        policy == direction || policy == "bidirectional"
    }
}
