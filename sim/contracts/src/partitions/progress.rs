//! The rules for a leader's record of its followers (KIP-16), and for the high watermark that follows from it.

use trial_broker::replica::inspect::FollowerStatus;
use trial_node::{KafkaFault, NodeId, Offset, Span, Time};
use trial_sorted::SortedMap;

use super::fetch::{Fetches, FollowerFetch};
use super::replicas::Replica;
use super::scene::Scene;
use super::sessions::Wanted;
use crate::Breaches;

#[derive(Clone, Default)]
pub(super) struct Progress {
    /// The last time at which each follower may have fetched.
    heard: SortedMap<NodeId, Time>,
    /// The last time at which any may have, unseen.
    blurred: Time,
}

impl Progress {
    /// Judges a step. It is blurred if fetches may have begun in it that arrived earlier.
    pub fn stepped(
        &mut self,
        scene: &Scene<'_>,
        (fetch, is_blurred): (Option<&FollowerFetch>, bool),
        fetches: &Fetches,
        out: &mut Breaches,
    ) {
        if let Some(fetch) = fetch {
            self.heard.insert(fetch.follower, scene.now.mono);
        }
        if is_blurred {
            self.blurred = scene.now.mono;
        }
        if is_blurred || scene.directory_failed {
            return;
        }

        for (tp, wanted) in fetch.iter().flat_map(|fetch| fetch.positions.iter().flatten()) {
            if let (Some(fetch), Some(before), Some(now)) =
                (fetch, scene.replicas.before(*tp), scene.replicas.now(*tp))
            {
                check_fetched(scene, [before, now], (fetch, wanted), out);
            }
        }
        for (before, now) in scene.replicas.changes().filter(|(_, now)| now.leads) {
            match before {
                Some(before) if before.has_role_of(now) => {
                    self.check_others(scene, [before, now], (fetch, fetches), out);
                    check_high_watermark(scene, [before, now], out);
                }
                Some(before) if now.partition_epoch > before.partition_epoch + 1 => {}
                _ => check_new_epoch(scene, before, now, out),
            }
        }
    }

    /// A follower that does not fetch stays as it is, except that it was caught up until the log grew past it.
    fn check_others(
        &self,
        scene: &Scene<'_>,
        [before, now]: [&Replica; 2],
        (fetch, fetches): (Option<&FollowerFetch>, &Fetches),
        out: &mut Breaches,
    ) {
        let reads = |it: &FollowerFetch| {
            it.positions.as_ref().is_none_or(|all| all.iter().any(|(tp, _)| *tp == now.tp))
        };
        let fetcher = fetch.filter(|fetch| reads(fetch)).map(|fetch| fetch.follower);
        // The follower may have been removed and added again.
        if now.partition_epoch > before.partition_epoch + 1 {
            return;
        }

        for new in now.followers.iter().filter(|follower| Some(follower.id) != fetcher) {
            let Some(old) = before.follower(new.id) else { continue };
            let is_right = if now.end > before.end && old.end == before.end {
                let least = old.caught_up.max(fetches.last_asked(new.id, before));
                let most = old.caught_up.max(self.heard.get(&new.id).copied()).max(Some(self.blurred));
                (least..=most).contains(&new.caught_up) && (new.start, new.end) == (old.start, old.end)
            } else {
                new == old
            };
            if !is_right {
                let asked = fetches.last_asked(new.id, before);
                out.push(format!(
                    "went from {old:?} to {new:?} without a fetch, as the end of {} went from {} to {}; it last asked for the end at {asked:?}",
                    scene.name(now.tp),
                    before.end,
                    now.end
                ));
            }
        }
    }
}

/// Returns the record of a follower after its fetch.
pub(super) fn fetched(
    old: &FollowerStatus,
    (wanted, broker_epoch): (&Wanted, i64),
    leader_end: Offset,
    now: Time,
) -> FollowerStatus {
    let caught_up = match wanted.offset {
        offset if offset >= leader_end => Some(now),
        offset if offset >= old.leader_end_then => old.last_fetch,
        _ => None,
    };
    FollowerStatus {
        id: old.id,
        start: wanted.log_start,
        end: wanted.offset,
        broker_epoch: Some(broker_epoch),
        last_fetch: Some(now),
        leader_end_then: old.leader_end_then.max(leader_end),
        caught_up: old.caught_up.max(caught_up),
    }
}

fn check_fetched(
    scene: &Scene<'_>,
    [before, now]: [&Replica; 2],
    (fetch, wanted): (&FollowerFetch, &Wanted),
    out: &mut Breaches,
) {
    let (Some(old), Some(new)) = (before.follower(fetch.follower), now.follower(fetch.follower)) else {
        return;
    };
    let due = fetched(old, (wanted, fetch.broker_epoch), before.end, scene.now.mono);
    // The session stands in for a follower that idles at the end.
    let is_idle = !wanted.is_fresh && wanted.offset == before.end && before.isr.contains(&old.id);
    if *new != due && !(is_idle && new.end == due.end) {
        out.push(format!("has {new:?} after a fetch of {}; due: {due:?}", scene.name(now.tp)));
    }
}

/// The ISR counts as caught up when an epoch begins, and positions last only if nobody else can have led.
fn check_new_epoch(scene: &Scene<'_>, before: Option<&Replica>, now: &Replica, out: &mut Breaches) {
    if before.is_some_and(|before| before.end != now.epoch_start) {
        out.push(format!(
            "began to lead {} at {}, which is not the end of its log",
            scene.name(now.tp),
            now.epoch_start
        ));
    }
    if before.is_none() && now.partition_epoch > 0 {
        return;
    }

    for new in &now.followers {
        let end = before.and_then(|before| before.follower(new.id)).map_or(Offset::UNKNOWN, |old| old.end);
        let caught_up = now.isr.contains(&new.id).then_some(scene.now.mono);
        let has_grown = now.end > now.epoch_start;
        if new.end != end || (new.caught_up != caught_up && !has_grown) {
            out.push(format!(
                "began an epoch of {} with {new:?}; due: the end {end}, caught up at {caught_up:?}",
                scene.name(now.tp)
            ));
        }
    }
}

pub(super) fn is_caught_up(follower: &FollowerStatus, leader_end: Offset, now: Time, lag_max: Span) -> bool {
    follower.end == leader_end || follower.caught_up.is_some_and(|at| now.since(at) <= lag_max)
}

/// Returns true if a follower's broker is active, and in the epoch in which it fetched (KIP-841, KIP-903).
pub(super) fn is_eligible(scene: &Scene<'_>, follower: &FollowerStatus) -> bool {
    let has_epoch = |epoch| follower.broker_epoch == Some(-1) || follower.broker_epoch == Some(epoch);
    scene
        .image
        .broker(follower.id)
        .is_some_and(|it| !it.fenced && !it.in_controlled_shutdown && has_epoch(it.broker_epoch))
}

/// Returns true unless the metadata has a follower's log in a failed directory (KIP-858).
pub(super) fn has_log(scene: &Scene<'_>, replica: &Replica, follower: NodeId) -> bool {
    let state = scene.image.partition(replica.tp).zip(scene.image.broker(follower));
    state.is_some_and(|(state, broker)| broker.has_online_dir(state.directory(follower)))
}

/// Returns the offset up to which a leader may commit. `is_awaited` tells the followers that are about to join the ISR.
pub(super) fn committable(replica: &Replica, is_awaited: impl Fn(&FollowerStatus) -> bool) -> Offset {
    if replica.isr.len() < replica.min_isr() {
        return Offset::UNKNOWN;
    }
    let counts = |it: &&FollowerStatus| {
        replica.isr.contains(&it.id) || replica.joining() == Some(it.id) || is_awaited(it)
    };
    replica.followers.iter().filter(counts).map(|it| it.end).fold(replica.end, Offset::min)
}

fn check_high_watermark(scene: &Scene<'_>, [before, now]: [&Replica; 2], out: &mut Breaches) {
    let has_moved = now.high_watermark != before.high_watermark;
    let has_cause = now.end != before.end
        || now.partition_epoch != before.partition_epoch
        || now.min_insync_replicas < before.min_insync_replicas
        || now.followers.iter().zip(&before.followers).any(|(new, old)| new.end != old.end);
    if !has_moved && !has_cause {
        return;
    }

    let stalls = scene.config.behavior.has(KafkaFault::FailedDiskStall);
    let is_awaited = |it: &FollowerStatus| {
        let may_join = || is_eligible(scene, it) && (stalls || has_log(scene, now, it.id));
        // The metadata may have changed again after the high watermark was computed.
        is_caught_up(it, now.end, scene.now.mono, scene.config.replica_lag_time_max)
            && (scene.metadata_changed || may_join())
    };
    // A proposal is withdrawn within its step if an earlier one still awaits its answer. Until then it counts.
    let was_proposed =
        |it: &FollowerStatus| now.is_queued && !now.proposes && it.end >= before.high_watermark;

    let due = committable(now, is_awaited).max(before.high_watermark);
    let least = committable(now, |it| is_awaited(it) || was_proposed(it)).max(before.high_watermark);
    let is_too_low = has_cause && now.high_watermark < least;
    let is_too_high = now.high_watermark > due && !scene.metadata_changed;
    if is_too_low || is_too_high {
        out.push(format!(
            "has the high watermark {} in {}; due: {due}, by {now:?}",
            now.high_watermark,
            scene.name(now.tp)
        ));
    }
}
