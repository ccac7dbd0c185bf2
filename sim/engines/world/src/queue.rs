//! The event queue, ordered by time in nanoseconds, then by insertion order.

use std::cmp::Ordering;
use std::collections::BinaryHeap;

use trial_node::{ConnId, Time};

/// A scheduled event. Messages are stored elsewhere to keep this small and `Copy`. Events are never removed
/// early; one with an outdated `epoch` is ignored when it fires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Event {
    /// A node's timeout may be due.
    Timer { host: u32, epoch: u32 },
    /// A step's CPU and disk time has elapsed.
    StepDone { host: u32, epoch: u32 },
    /// A job on a broker's threads has had its CPU or disk time.
    Job { host: u32, job: u32, epoch: u32 },
    /// A tap may have an input for its host.
    Tapped { host: u32, conn: ConnId },
    /// A host starts.
    Start { host: u32 },
    /// A host's kernel writes back dirty pages.
    WriteBack { host: u32, epoch: u32 },
    /// A NIC finishes sending a chunk.
    NicDone { host: u32, epoch: u32 },
    /// A pipe's oldest in-flight segment arrives.
    Arrive { pipe: u32, epoch: u32 },
    /// A NIC finishes receiving a pipe's oldest segment.
    Received { pipe: u32, epoch: u32 },
    /// A pipe's retransmission timer fires.
    Retransmit { pipe: u32, epoch: u32 },
    /// A window update reaches a pipe's sender.
    WindowOpen { pipe: u32, epoch: u32 },
    /// A SYN reaches the server.
    Syn { conn: u32, epoch: u32 },
    /// A SYN times out.
    SynTimeout { conn: u32, epoch: u32 },
    /// A SYN-ACK reaches the client.
    SynAck { conn: u32, epoch: u32 },
    /// A refusal reaches the client.
    Refused { conn: u32, epoch: u32 },
    /// A reset arrives at one end of a connection.
    Reset { conn: u32, end: u8, epoch: u32 },
}

#[derive(Clone, Copy, Debug)]
struct Scheduled {
    at: Time,
    sequence: u64,
    event: Event,
}

impl Scheduled {
    fn key(&self) -> u128 {
        u128::from(self.at.0) << 64 | u128::from(self.sequence)
    }
}

impl PartialEq for Scheduled {
    fn eq(&self, other: &Self) -> bool {
        self.key() == other.key()
    }
}

impl Eq for Scheduled {}

impl PartialOrd for Scheduled {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Scheduled {
    /// Reversed, because `BinaryHeap` is a max-heap.
    fn cmp(&self, other: &Self) -> Ordering {
        other.key().cmp(&self.key())
    }
}

/// The most events that are kept sorted.
const SOON_MAX: usize = 24;

/// Pending events, earliest first.
///
/// Most new events are messages, which overtake all timers. In a heap, each would climb to the top and leave a hole
/// that sinks to the bottom. So the next few events wait in a sorted list.
#[derive(Clone, Debug, Default)]
pub(crate) struct EventQueue {
    /// The next events, with the earliest last. It is empty only if `later` is.
    soon: Vec<Scheduled>,
    /// The events that come after all of those.
    later: BinaryHeap<Scheduled>,
    sequence: u64,
}

impl EventQueue {
    #[inline]
    pub(crate) fn schedule(&mut self, at: Time, event: Event) {
        self.sequence += 1;
        let new = Scheduled { at, sequence: self.sequence, event };
        if self.later.peek().is_some_and(|first| first.at <= at) {
            return self.later.push(new);
        }

        let mut place = self.soon.len();
        self.soon.push(new);
        let soon = &mut self.soon[..];
        while place > 0 && soon[place - 1].at <= at {
            soon[place] = soon[place - 1];
            place -= 1;
        }
        soon[place] = new;

        if soon.len() > SOON_MAX {
            self.spill();
        }
    }

    /// Time of the next event, even if it is stale.
    pub(crate) fn next_at(&self) -> Option<Time> {
        self.soon.last().map(|scheduled| scheduled.at)
    }

    /// Pops the next event if it is due at or before `until`.
    #[inline]
    pub(crate) fn pop_until(&mut self, until: Time) -> Option<(Time, Event)> {
        let next = self.soon.pop_if(|next| next.at <= until)?;
        if self.soon.is_empty() {
            self.refill();
        }
        Some((next.at, next.event))
    }

    #[inline(never)]
    fn spill(&mut self) {
        self.later.extend(self.soon.drain(..SOON_MAX / 4));
    }

    #[inline(never)]
    fn refill(&mut self) {
        self.soon.extend(std::iter::from_fn(|| self.later.pop()).take(SOON_MAX / 2));
        self.soon.reverse();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_come_by_time_then_by_order_of_scheduling() {
        let mut queue = EventQueue::default();
        for (at, host) in [(5, 0), (3, 1), (5, 2), (3, 3), (9, 4)] {
            queue.schedule(Time(at), Event::Start { host });
        }
        let order: Vec<_> = std::iter::from_fn(|| queue.pop_until(Time(5))).collect();
        let start = |at, host| (Time(at), Event::Start { host });
        assert_eq!(order, [start(3, 1), start(3, 3), start(5, 0), start(5, 2)]);
    }

    #[test]
    fn the_order_holds_while_the_queue_grows_and_drains() {
        let mut rng = trial_node::Rng::named(1, "queue");
        let mut queue = EventQueue::default();
        let mut expected = trial_sorted::SortedSet::new();

        for host in 0..5_000 {
            let is_growing = host / 250 % 2 == 0;
            if rng.chance(if is_growing { 3 } else { 1 }, 4) {
                let at = Time(rng.below(20));
                queue.schedule(at, Event::Start { host });
                expected.insert((at, host));
            } else {
                let first = expected.pop_first().map(|(at, host)| (at, Event::Start { host }));
                assert_eq!(queue.pop_until(Time::MAX), first);
            }
            assert_eq!(queue.next_at(), expected.first().map(|(at, _)| *at));
        }
    }
}
