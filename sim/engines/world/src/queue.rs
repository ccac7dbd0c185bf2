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

/// Pending events, earliest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct EventQueue {
    heap: BinaryHeap<Scheduled>,
    sequence: u64,
}

impl EventQueue {
    #[inline]
    pub(crate) fn schedule(&mut self, at: Time, event: Event) {
        self.sequence += 1;
        self.heap.push(Scheduled { at, sequence: self.sequence, event });
    }

    /// Time of the next event, even if it is stale.
    pub(crate) fn next_at(&self) -> Option<Time> {
        self.heap.peek().map(|scheduled| scheduled.at)
    }

    /// Pops the next event if it is due at or before `until`.
    pub(crate) fn pop_until(&mut self, until: Time) -> Option<(Time, Event)> {
        if self.heap.peek()?.at > until {
            return None;
        }
        self.heap.pop().map(|scheduled| (scheduled.at, scheduled.event))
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
}
