//! The rules for a leader's proposals to change the ISR (KIP-497): neither early nor late, and kept until they are decided.

use trial_broker::replica::inspect::FollowerStatus;
use trial_node::{Effect, KafkaFault, Message, NodeId, Span, Time, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::messages::AlterPartitionRequest;
use trial_wire::messages::alter_partition_response::PartitionData;
use trial_wire::{ErrorCode, RequestKind, ResponseKind};

use super::fetch::FollowerFetch;
use super::progress::{has_log, is_caught_up, is_eligible};
use super::replicas::Replica;
use super::scene::Scene;
use crate::Breaches;

#[derive(Clone, Default)]
pub(super) struct Proposals {
    /// The controller's answers in this step's input.
    answers: Vec<(TopicIdPartition, PartitionData)>,
    /// The leader and partition epochs at which each proposal was queued.
    queued: SortedMap<TopicIdPartition, (i32, i32)>,
    /// The ISR members that have lagged for too long, with the time at which that was first seen.
    overdue: SortedMap<TopicIdPartition, (NodeId, Option<Time>, Time)>,
}

impl Proposals {
    pub fn hears(&mut self, response: &ResponseKind) {
        let ResponseKind::AlterPartition(response) = response else { return };
        for topic in response.topics.iter().filter(|_| response.error_code == 0) {
            let tp = |partition| TopicIdPartition { topic_id: topic.topic_id, partition };
            self.answers.extend(topic.partitions.iter().map(|it| (tp(it.partition_index), it.clone())));
        }
    }

    pub fn stepped(
        &mut self,
        scene: &Scene<'_>,
        (fetch, is_blurred): (Option<&FollowerFetch>, bool),
        effects: &[Effect],
        out: &mut Breaches,
    ) {
        for (tp, answer) in &self.answers {
            if let (Some(before), Some(now)) = (scene.replicas.before(*tp), scene.replicas.now(*tp))
                && before.proposes
                && self.queued.get(tp) == Some(&(before.leader_epoch.0, before.partition_epoch))
                && !is_blurred
            {
                check_answer(scene, [before, now], answer, out);
            }
        }

        for (before, now) in scene.replicas.changes() {
            let same = before.filter(|it| it.has_role_of(now) && it.partition_epoch == now.partition_epoch);
            if same.is_none() || now.proposes || now.is_queued {
                self.overdue.remove(&now.tp);
            }
            if now.proposes && !same.is_some_and(|before| before.proposes) {
                self.queued.insert(now.tp, (now.leader_epoch.0, now.partition_epoch));
            }
            if let Some(before) = same.filter(|_| !is_blurred && !scene.metadata_changed) {
                self.check_change(scene, [before, now], out);
            }
        }

        if let Some(fetch) = fetch.filter(|_| !is_blurred) {
            check_admissions(scene, fetch, out);
        }
        if scene.timers_ran {
            self.check_overdue(scene, out);
        }
        for effect in effects {
            if let Effect::Send { message: Message::Request(request), .. } = effect
                && let RequestKind::AlterPartition(request) = &*request.body
            {
                check_request(scene, request, out);
            }
        }
        self.answers.clear();
    }

    fn check_change(&self, scene: &Scene<'_>, [before, now]: [&Replica; 2], out: &mut Breaches) {
        if before.proposed_isr == now.proposed_isr {
            return;
        }

        let is_right = match now.joining() {
            // Until the controller refuses it, a proposal may have taken effect.
            _ if before.proposes => !now.proposes && self.answers.iter().any(|(tp, _)| *tp == now.tp),
            _ if !now.is_queued => false,
            Some(id) => {
                now.proposed_isr.len() == now.isr.len() + 1
                    && now.follower(id).is_some_and(|it| may_join(scene, before, it))
            }
            // An append may follow the check in the same step.
            None => {
                [before, now].iter().any(|it| {
                    now.proposed_isr == in_sync(it, scene.now.mono, scene.config.replica_lag_time_max)
                }) && now.proposed_isr != now.isr
            }
        };
        if !is_right {
            out.push(format!(
                "went from proposing {:?} to {:?} for {} without cause: {now:?}",
                before.proposed_isr,
                now.proposed_isr,
                scene.name(now.tp)
            ));
        }
    }

    /// The leader looks every half of `replica.lag.time.max.ms`.
    fn check_overdue(&mut self, scene: &Scene<'_>, out: &mut Breaches) {
        let (now, lag_max) = (scene.now.mono, scene.config.replica_lag_time_max);
        for replica in scene.replicas.all() {
            // A proposal that the controller refuses starts the wait again.
            let is_idle = replica.leads && !replica.proposes && !replica.is_queued;
            let is_late = |it: &&FollowerStatus| {
                is_idle && !is_caught_up(it, replica.end, now, lag_max) && replica.isr.contains(&it.id)
            };
            let Some(late) = replica.followers.iter().find(is_late) else {
                self.overdue.remove(&replica.tp);
                continue;
            };

            let seen = self.overdue.entry(replica.tp).or_insert((late.id, late.caught_up, now));
            if (seen.0, seen.1) != (late.id, late.caught_up) {
                *seen = (late.id, late.caught_up, now);
            } else if now.since(seen.2) > Span(lag_max.0 / 2) {
                out.push(format!(
                    "keeps {late:?} in the ISR of {}, which ends at {}",
                    scene.name(replica.tp),
                    replica.end
                ));
                seen.2 = now;
            }
        }
    }
}

/// The members of the ISR that may stay.
pub(super) fn in_sync(replica: &Replica, now: Time, lag_max: Span) -> Vec<NodeId> {
    let stays =
        |id: &NodeId| replica.follower(*id).is_none_or(|it| is_caught_up(it, replica.end, now, lag_max));
    replica.isr.iter().copied().filter(stays).collect()
}

fn may_join(scene: &Scene<'_>, replica: &Replica, follower: &FollowerStatus) -> bool {
    follower.end >= replica.high_watermark.max(replica.epoch_start)
        && is_eligible(scene, follower)
        && has_log(scene, replica, follower.id)
}

/// The fetch that qualifies a follower brings the proposal.
fn check_admissions(scene: &Scene<'_>, fetch: &FollowerFetch, out: &mut Breaches) {
    for (tp, _) in fetch.positions.iter().flatten() {
        let (Some(before), Some(now)) = (scene.replicas.before(*tp), scene.replicas.now(*tp)) else {
            continue;
        };
        let is_free = !before.proposes && !before.is_queued && !before.isr.contains(&fetch.follower);
        if let Some(follower) =
            now.follower(fetch.follower).filter(|it| is_free && may_join(scene, before, it))
            && now.joining() != Some(follower.id)
        {
            out.push(format!("does not ask to add {follower:?} to the ISR of {}: {now:?}", scene.name(*tp)));
        }
    }
}

fn check_answer(scene: &Scene<'_>, [before, now]: [&Replica; 2], answer: &PartitionData, out: &mut Breaches) {
    let error = ErrorCode::try_from_code(answer.error_code);
    let is_right = match error {
        Some(ErrorCode::IneligibleReplica | ErrorCode::OperationNotAttempted) => {
            !now.proposes && now.isr == before.isr
        }
        None if scene.config.behavior.has(KafkaFault::MinIsrRaised)
            && answer.leader_epoch == before.leader_epoch.0 =>
        {
            let has_members = now.isr.len() == answer.isr.len()
                && answer.isr.iter().all(|id| now.isr.contains(&NodeId(id.0)));
            !now.proposes && has_members && now.partition_epoch == answer.partition_epoch
        }
        _ => now.proposes && now.isr == before.isr,
    };
    if !is_right {
        out.push(format!(
            "went from {before:?} to {now:?} on the controller's answer {answer:?} for {}",
            scene.name(now.tp)
        ));
    }
}

/// A request that is about the current state has the pending proposal, and the leader's own broker epoch.
fn check_request(scene: &Scene<'_>, request: &AlterPartitionRequest, out: &mut Breaches) {
    for topic in &request.topics {
        for data in &topic.partitions {
            let members = &data.new_isr_with_epochs;
            let own = members.iter().find(|it| it.broker_id.0 == scene.me.0).map(|it| it.broker_epoch);
            let replica = scene
                .replicas
                .now(TopicIdPartition { topic_id: topic.topic_id, partition: data.partition_index });
            let current = replica.filter(|it| it.proposes && it.partition_epoch == data.partition_epoch);
            let differs = |it: &Replica| {
                members.iter().map(|it| NodeId(it.broker_id.0)).ne(it.proposed_isr.iter().copied())
            };
            if own != Some(request.broker_epoch) || current.is_some_and(differs) {
                out.push(format!(
                    "sent {data:?} in the broker epoch {}; its state is {replica:?}",
                    request.broker_epoch
                ));
            }
        }
    }
}
