//! Measures the longest stall: the time in which work waited, nothing kept the application from it, and it did none.

use trial_node::{Span, Time};
use trial_sorted::SortedMap;

use super::Rig;
use crate::conduct::Partition;
use crate::plan::Drive;

/// The time between two looks, and so the precision of the result.
const INTERVAL: Span = Span::from_secs(1);

/// The stalls of one try.
#[derive(Default)]
pub(super) struct Stalls {
    /// The furthest position in each queue of work, and the time since which it counts as stalled.
    queues: SortedMap<Partition, (i64, Span)>,
    looked: Time,
    /// The number of requests at the last look.
    offers: usize,
}

impl Stalls {
    /// Returns the length of the queue's stall so far. Its work is done when the position has reached `end`.
    fn look(&mut self, now: Span, queue: Partition, position: i64, end: i64) -> Span {
        let (furthest, since) = self.queues.entry(queue).or_insert((position, now));
        // A position goes back after a restart, and is unknown while a coordinator loads.
        if position > *furthest || *furthest >= end {
            (*furthest, *since) = (position.max(*furthest), now);
        }
        now - *since
    }

    fn excuse(&mut self, now: Span) {
        self.queues.values_mut().for_each(|(_, since)| *since = now);
    }
}

impl Rig<'_> {
    pub(super) fn measure_stalls(&mut self) {
        if self.now().since(self.stalls.looked) < INTERVAL {
            return;
        }
        self.stalls.looked = self.now();

        let waited = self.pace.waited;
        if self.is_throttled || !self.down.is_empty() || self.run().hinders_applications() {
            return self.stalls.excuse(waited);
        }

        for (queue, position, end) in self.queues() {
            self.seen.longest_stall =
                self.seen.longest_stall.max(self.stalls.look(waited, queue, position, end));
        }
    }

    /// Lists the queues of work, each with the application's position and its end.
    fn queues(&mut self) -> Vec<(Partition, i64, i64)> {
        let only = |done: usize, has_more: bool| {
            vec![(Partition::default(), done as i64, done as i64 + i64::from(has_more))]
        };
        match self.plan.drive() {
            Drive::Streams => self.reading().queues(self.baseline.is_none_or(|it| it.commits_one_short)),
            Drive::Itself => only(self.seen.reports.count, self.baseline.is_some_and(|it| it.never_idles)),
            Drive::Requests => {
                let offers = &self.requests.offers;
                let is_new = std::mem::replace(&mut self.stalls.offers, offers.len()) != offers.len();
                // Trial's own pause after a failure counts only if the next request fails too.
                match is_new || !self.requests.is_pausing() {
                    true => only(offers.iter().filter(|it| it.is_accepted).count(), !self.requests.is_idle()),
                    false => Vec::new(),
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stall_lasts_while_work_waits_and_the_position_gets_no_further() {
        let mut stalls = Stalls::default();
        let look = |stalls: &mut Stalls, second, position, end| {
            stalls.look(Span::from_secs(second), Partition::default(), position, end).as_millis() / 1000
        };

        assert_eq!([0, 50].map(|second| look(&mut stalls, second, 4, 4)), [0, 0], "nothing waits");
        assert_eq!(look(&mut stalls, 60, 0, 4), 0, "the coordinator is away");
        assert_eq!(look(&mut stalls, 70, 2, 9), 10);
        assert_eq!(look(&mut stalls, 80, 4, 9), 20, "it only reads the same records again");
        stalls.excuse(Span::from_secs(85));
        assert_eq!(look(&mut stalls, 90, 4, 9), 5);
        assert_eq!(look(&mut stalls, 95, 5, 9), 0);
    }
}
