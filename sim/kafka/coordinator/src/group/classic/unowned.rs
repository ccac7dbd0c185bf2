//! Finds the partitions that a stable group has assigned to nobody.
//!
//! Kafka's coordinator does not look for them. It relies on a member to ask for the next rebalance.

use trial_node::{KafkaFault, TopicPartition};
use trial_sorted::SortedSet;
use trial_wire::{StrBytes, TopicName};

use super::group::ClassicGroup;
use super::member::JoinParams;
use crate::group::consumer_protocol::{Subscription, decode_assignment};
use crate::group::context::GroupContext;

impl ClassicGroup {
    /// Lists the partitions of the subscribed topics that are in no member's assignment.
    pub(super) fn unowned_partitions(&self, ctx: &GroupContext<'_, '_>) -> Vec<TopicPartition> {
        let assignments =
            self.members.values().filter_map(|member| decode_assignment(&member.assignment).ok());
        let owned: SortedSet<(&str, i32)> = assignments
            .flatten()
            .flat_map(|each| each.partitions.into_iter().map(move |partition| (each.topic, partition)))
            .collect();

        let mut unowned = Vec::new();
        for name in self.subscribed_topics.iter().flatten() {
            let topic = TopicName(name.clone());
            let partitions = 0..ctx.env.metadata.partition_count(&topic).unwrap_or(0);
            let partitions = partitions.filter(|partition| !owned.contains(&(name.as_str(), *partition)));
            unowned.extend(partitions.map(|partition| TopicPartition { topic: topic.clone(), partition }));
        }
        unowned
    }

    /// Returns true if a stable group must rebalance because a static member has restarted.
    ///
    /// The old process, which joined with `before`, may have owed a JoinGroup: for the partitions that it had to
    /// give up (KIP-429), or as the leader for new ones. Its successor knows of neither.
    pub(super) fn takes_over_rebalance(
        &self,
        ctx: &mut GroupContext<'_, '_>,
        member_id: &StrBytes,
        before: &JoinParams,
    ) -> bool {
        let chosen = before.protocols.iter().find(|(name, _)| Some(name) == self.protocol.as_ref());
        let Some(Ok(subscription)) = chosen.map(|(_, metadata)| Subscription::decode(metadata)) else {
            return false;
        };
        let was_owner = |tp: &TopicPartition| {
            let mut owned = subscription.owned.iter();
            owned.any(|each| each.topic == tp.topic.as_str() && each.partitions.contains(&tp.partition))
        };

        let mut orphans = self.unowned_partitions(ctx);
        orphans.retain(|tp| self.is_leader(member_id) || was_owner(tp));
        if !ctx.config.behavior.has(KafkaFault::RestartSkipsRebalance) {
            return !orphans.is_empty();
        }

        for tp in orphans {
            let what = format!(
                "a static member of group {} restarted before it asked for the rebalance that gives {tp} an owner",
                self.id
            );
            ctx.out.trace(KafkaFault::RestartSkipsRebalance.met(Some(tp), what));
        }
        false
    }
}
