//! The state in which a coordinator starts once it has loaded its log.

use trial_coordinator::group::inspect::{
    ClassicFacts, ClassicPhase as Phase, ConsumerFacts, CoordinatorFacts, GroupFacts, MemberTimer, Progress,
    TimerFacts,
};
use trial_node::KafkaFault;
use trial_wire::StrBytes;

use super::classic::{metadata_of, subscribed_topics};
use super::{Model, is_at_most};

/// A load rarely goes further back.
const GENERATIONS_KEPT: usize = 16;

impl Model<'_> {
    /// Takes the durable state as it was observed, except for classic generations that were seen to be written.
    pub(super) fn load(&mut self, observed: &CoordinatorFacts) {
        *self.facts = CoordinatorFacts { timers: Vec::new(), empty_tables: 0, ..observed.clone() };
        for (id, group) in &observed.groups {
            match group {
                GroupFacts::Classic(group) => self.load_classic(id, group),
                GroupFacts::Consumer(group) => self.load_consumers(id, group),
            }
        }
        self.set_timer(TimerFacts::OffsetExpiry, self.around.config.offsets_retention_check_interval);
    }

    fn load_classic(&mut self, id: &StrBytes, observed: &ClassicFacts) {
        let Some((generation, _)) = observed.logged else { return };
        let known = self.memory.generations.get(id).into_iter().flatten();
        let mut written =
            known.filter(|it| it.generation == generation && it.members.keys().eq(observed.members.keys()));
        // After a failover, the same members may form a generation twice.
        let stored = match (written.next(), written.next()) {
            (Some(written), None) => written.clone(),
            _ => as_stored(ClassicFacts { generation, ..observed.clone() }),
        };

        let config = self.around.config;
        self.in_classic(id, |it| {
            it.group = stored;
            it.ids().iter().for_each(|id| it.renew_session(id));

            // Only a downgrade writes members without a leader.
            if it.group.leader.is_none() && config.behavior.has(KafkaFault::DowngradeForgetsPartitions) {
                it.group.leader = it.group.members.keys().next().cloned();
            }
            let is_downgraded = it.group.phase == Phase::Stable && it.group.leader.is_none();
            if is_downgraded || !is_at_most(it.group.members.len(), config.group_max_size) {
                it.start_rebalance();
            }
        });
    }

    fn load_consumers(&mut self, id: &StrBytes, group: &ConsumerFacts) {
        for (member_id, member) in &group.members {
            self.renew_member(id, member_id, member);
            if member.classic.is_none() && member.standing.progress == Progress::Revoking {
                self.await_member(id, member_id, member, MemberTimer::Revocation);
            }
        }
    }

    /// Notes a generation that is now in the log.
    pub(super) fn remember(&mut self, id: &StrBytes, group: ClassicFacts) {
        if group.members.is_empty() {
            return;
        }
        let known = self.memory.generations.entry(id.clone()).or_default();
        if known.len() == GENERATIONS_KEPT {
            // Half of a repeated generation would look like the only one.
            let oldest = known[0].generation;
            known.retain(|it| it.generation != oldest);
        }
        known.push(as_stored(group));
    }
}

/// Reduces a group to what its record holds.
pub(super) fn as_stored(group: ClassicFacts) -> ClassicFacts {
    let mut members = group.members.clone();
    for member in members.values_mut() {
        let metadata = metadata_of(&group, member);
        member.protocols = Vec::from_iter(group.protocol.clone().map(|name| (name, metadata)));
        (member.join, member.sync, member.is_new) = (None, None, false);
    }

    let mut stored = ClassicFacts {
        phase: if members.is_empty() { Phase::Empty } else { Phase::Stable },
        since_ms: group.since_ms,
        generation: group.generation,
        logged: Some((group.generation, members.len())),
        protocol_type: group.protocol_type,
        protocol: group.protocol,
        leader: group.leader,
        members,
        ..ClassicFacts::default()
    };
    stored.subscribed = subscribed_topics(&stored);
    stored
}
