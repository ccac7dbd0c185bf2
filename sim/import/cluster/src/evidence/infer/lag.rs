//! Explains the replicas that left an ISR although neither they nor their leader had failed.
//!
//! They get a `partition` between leader and follower, although `link_delay` or `slow_disk` leaves the same signs.

use trial_sorted::SortedSet;

use super::Kind::{Kill, LinkDelay, Partition, Pause, SlowDisk};
use super::downtime::Downtime;
use super::{Finding, HEARTBEAT_MS, History, REACTION_MS, Story};
use crate::evidence::facts::Sign;

/// A follower that its leader dropped.
#[derive(Clone, Copy)]
pub(super) struct Shrink {
    pub at: i64,
    pub leader: i32,
    pub follower: i32,
    pub end: Option<End>,
}

/// The end of a shrink, with its time.
#[derive(Clone, Copy)]
pub(super) enum End {
    Rejoined(i64),
    /// The replica or one of the two processes is gone, so the shrink no longer shows a fault.
    Moot(i64),
}

impl Shrink {
    pub fn involves(&self, node: i32) -> bool {
        self.leader == node || self.follower == node
    }
}

pub(super) fn add(history: &History<'_>, shrinks: Vec<Shrink>, story: &mut Story) {
    let lag_ms = history.evidence.number("replica.lag.time.max.ms", 30_000);
    // A leader looks for slow followers twice in that time.
    let noticed_ms = lag_ms * 3 / 2;
    let mut down = Downtime::of(&story.faults);
    let is_open = |shrink: &&Shrink, down: &Downtime| {
        let is_down = |node| down.overlaps(node, shrink.at - lag_ms, shrink.at + HEARTBEAT_MS);
        !is_down(shrink.leader)
            && !is_down(shrink.follower)
            && [Sign::Fenced, Sign::Unregistered].iter().all(|sign| {
                history
                    .between(shrink.follower, *sign, shrink.at - REACTION_MS, shrink.at + REACTION_MS)
                    .is_empty()
            })
    };

    for (index, first) in shrinks.iter().enumerate() {
        if !is_open(&first, &down) {
            continue;
        }
        let wave = shrinks[index..].iter().take_while(|it| it.at - first.at <= lag_ms);
        let wave = Vec::from_iter(wave.filter(|it| is_open(it, &down)));
        let peers = |node| {
            let ends = wave.iter().filter(|it| it.involves(node)).flat_map(|it| [it.leader, it.follower]);
            SortedSet::from_iter(ends.filter(|peer| *peer != node))
        };
        let node = if peers(first.leader).len() > peers(first.follower).len() {
            first.leader
        } else {
            first.follower
        };

        let ends = || wave.iter().filter(|it| it.involves(node)).map(|it| it.end);
        let rejoined =
            ends().filter_map(|end| if let End::Rejoined(at) = end? { Some(at) } else { None }).min();
        let moot = ends()
            .try_fold(first.at, |last, end| if let End::Moot(at) = end? { Some(last.max(at)) } else { None });
        let until = rejoined.or(moot);
        let mut fault = Finding::new(
            node,
            &[Partition, LinkDelay, SlowDisk],
            first.at - (lag_ms + noticed_ms) / 2,
            until,
        );
        fault.peers = peers(node).into_iter().collect();
        fault.guesses.push("its start");
        fault.guesses.extend(moot.map(|_| "its end"));
        fault.guesses.extend((fault.peers.len() == 1).then_some("which of the two brokers was slow"));

        let is_recorded = history.is_recorded(first.at);
        fault.grounds.push((history.source(first.at), "an ISR shrank, with no sign of a fencing"));
        fault.kinds.extend(
            [Pause, Kill].into_iter().filter(|_| !is_recorded && !history.has_own_log(node, first.at)),
        );
        down.add(&fault);
        story.faults.push(fault);
    }
}
