//! Measures the longest stall: the time in which work waited, nothing kept the application from it, and it did none.
//!
//! It also measures the part of a stall for which Trial saw no reason. A refresh of metadata is a reason only in
//! hindsight: it must have corrected what a client knew, and the stall must end soon after it.
//!
//! Work is a move of the committed offset. For an application that commits nothing in Kafka, its fetches count, or else
//! the requests that it accepts or the ids that it prints. Time does not count while a fault holds the application, its
//! requests or its database back, nor while it computes or waits for a core. The loss of a broker that the cluster can
//! spare does count. These times have a reason:
//!
//! - the wait for a request that has had no answer for 5 s, up to 305 s or the rebalance timeout of a JoinGroup;
//! - the time since a client's last refresh of metadata, if the next corrects it and the work goes on within 75 s;
//! - the time until Trial starts an application again that has exited;
//! - the time after a failed commit of all input; and
//! - any time in which the application has fetched everything, if it filters out the partition's last record, has written
//!   that record's output and committed since it was sent, or left input uncommitted in the control run.

use trial_node::{Span, Time};
use trial_sorted::SortedMap;

use super::Rig;
use crate::baseline::{Fate, Fates};
use crate::conduct::{LONG_ABSENCE_MIN, Partition};
use crate::plan::Drive;

/// The time between two looks, and so the precision of the result.
const INTERVAL: Span = Span::from_secs(1);
/// The time in which a client gets back to work after a refresh. Its group may have to form again.
const AFTER_REFRESH: Span = LONG_ABSENCE_MIN;
/// The stall after which Trial starts to read the outputs, since only the commit may be lacking.
const READ_AFTER: Span = Span::from_secs(20);

/// The stalls of one try.
#[derive(Default)]
pub(super) struct Stalls {
    /// The furthest position in each queue of work, and its stall.
    queues: SortedMap<Partition, (i64, OpenStall)>,
    /// The longest unexplained part of the stalls that have ended.
    unexplained: Span,
    /// The end that each queue had when its position last moved.
    end_at_move: SortedMap<Partition, i64>,
    fates: Fates,
    looked: Time,
    /// The number of requests at the last look.
    offers: usize,
}

/// A stall that has not ended. Its times are those of [`Pace::waited`](super::pace::Pace::waited).
#[derive(Clone, Copy, Default)]
struct OpenStall {
    since: Span,
    /// Its length at the last look.
    length: Span,
    /// The part in which Trial saw a reason to wait.
    explained: Span,
    /// The part in which a client's metadata was out of date.
    outdated: Span,
    /// Its length at the last refresh.
    refreshed: Span,
}

impl OpenStall {
    fn unexplained(self) -> Span {
        let has_refresh_helped = self.length <= self.refreshed + AFTER_REFRESH;
        let reasons = if has_refresh_helped { self.explained + self.outdated } else { self.explained };
        self.length - reasons.min(self.length)
    }

    /// Returns the unexplained part, and begins anew.
    fn end(&mut self, now: Span) -> Span {
        std::mem::replace(self, OpenStall { since: now, ..OpenStall::default() }).unexplained()
    }
}

impl Stalls {
    pub fn new(fates: Fates) -> Stalls {
        Stalls { fates, ..Stalls::default() }
    }

    /// Returns the length of the queue's stall so far. Its work is done when the position has reached `end`.
    fn look(&mut self, now: Span, queue: Partition, position: i64, end: i64, has_reason: bool) -> Span {
        let new = OpenStall { since: now, ..OpenStall::default() };
        let (furthest, stall) = self.queues.entry(queue.clone()).or_insert((position, new));
        if position > *furthest {
            self.end_at_move.insert(queue, end);
        }

        // A position goes back after a restart, and is unknown while a coordinator loads.
        if position > *furthest || *furthest >= end {
            *furthest = position.max(*furthest);
            self.unexplained = self.unexplained.max(stall.end(now));
        }

        let length = now - stall.since;
        if has_reason {
            stall.explained += length - stall.length;
        }
        stall.length = length;
        length
    }

    /// Returns true if the queue's position has moved since it got its last work.
    fn has_moved(&self, queue: &Partition, end: i64) -> bool {
        self.end_at_move.get(queue) == Some(&end)
    }

    fn excuse(&mut self, now: Span) {
        for (_, stall) in self.queues.values_mut() {
            self.unexplained = self.unexplained.max(stall.end(now));
        }
    }

    /// Notes that a refresh has corrected metadata of this age.
    fn refresh(&mut self, age: Span) {
        for (_, stall) in self.queues.values_mut() {
            stall.outdated += age.min(stall.length - stall.refreshed);
            stall.refreshed = stall.length;
        }
    }

    fn longest_unexplained(&self) -> Span {
        self.queues.values().map(|(_, stall)| stall.unexplained()).fold(self.unexplained, Span::max)
    }
}

impl Rig<'_> {
    pub(super) fn measure_stalls(&mut self) {
        if self.now().since(self.stalls.looked) < INTERVAL {
            return;
        }
        self.stalls.looked = self.now();

        if let Some(age) = self.cluster.waits.take_refresh() {
            self.stalls.refresh(age);
        }

        let waited = self.pace.waited;
        if self.is_throttled || self.has_stalls || !self.down.is_empty() || self.run().hinders_applications()
        {
            self.stalls.excuse(waited);
        } else {
            let has_reason = self.has_reason_to_wait();
            for (queue, position, end) in self.queues() {
                let has_reason = has_reason || self.lacks_only_commit(&queue, end);
                let has_moved = self.stalls.has_moved(&queue, end);
                let stall = self.stalls.look(waited, queue, position, end, has_reason);
                self.seen.longest_stall = self.seen.longest_stall.max(stall);
                if has_moved && stall >= READ_AFTER {
                    self.is_output_read();
                }
            }
        }
        self.seen.unexplained_stall = self.stalls.longest_unexplained();
    }

    /// Returns true if a client waits for an answer, or Trial has yet to restart an instance.
    fn has_reason_to_wait(&self) -> bool {
        self.cluster.waits.awaits_answer(self.now())
            || self.instances.iter().any(|it| it.is_wanted && it.restart_at.is_some())
    }

    /// Returns true if the work in a partition may be done. An application need not repeat a commit that failed, or commit
    /// a record that it filters out, and its timer may be longer than a run without faults. If it finishes records out of
    /// order, its last commit may fall short.
    fn lacks_only_commit(&self, queue: &Partition, end: i64) -> bool {
        let has_tried = self.conducts().iter().any(|it| it.sent_offsets.get(queue) >= Some(&end));
        let feeders = [&self.clients.feeder, &self.clients.transactor];
        let is_done = |last: &(usize, i64)| match self.stalls.fates.get(last) {
            Some(Fate::Filtered) => true,
            Some(Fate::Output(id)) => {
                let mut outputs = self.clients.reader.entries.iter().chain(&self.seen.last_rows).rev();
                self.stalls.has_moved(queue, end) && outputs.any(|it| it.id.as_ref() == Some(id))
            }
            None => false,
        };
        let is_last_done = feeders.iter().filter_map(|it| it.last_sent.get(queue)).any(is_done);
        let commits_late = self.baseline.is_some_and(|it| it.commits_late);
        has_tried || ((is_last_done || commits_late) && self.has_fetched_all())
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
            stalls.look(Span::from_secs(second), Partition::default(), position, end, false).as_millis()
                / 1000
        };

        assert_eq!([0, 50].map(|second| look(&mut stalls, second, 4, 4)), [0, 0], "nothing waits");
        assert_eq!(look(&mut stalls, 60, 0, 4), 0, "the coordinator is away");
        assert_eq!(look(&mut stalls, 70, 2, 9), 10);
        assert_eq!(look(&mut stalls, 80, 4, 9), 20, "it only reads the same records again");
        stalls.excuse(Span::from_secs(85));
        assert_eq!(look(&mut stalls, 90, 4, 9), 5);
        assert_eq!(look(&mut stalls, 95, 5, 9), 0);
    }

    #[test]
    fn a_refresh_explains_only_a_stall_that_ends_soon_after_it() {
        let unexplained = |length: u64, refreshes: &[(u64, u64)], reason_until: u64| {
            let mut stalls = Stalls::default();
            for second in 0..=length + 1 {
                if let Some((_, age)) = refreshes.iter().find(|(at, _)| *at == second) {
                    stalls.refresh(Span::from_secs(*age));
                }
                let position = i64::from(second > length);
                stalls.look(
                    Span::from_secs(second),
                    Partition::default(),
                    position,
                    1,
                    second <= reason_until,
                );
            }
            stalls.longest_unexplained().as_millis() / 1000
        };

        assert_eq!(unexplained(480, &[], 0), 480);
        assert_eq!(unexplained(480, &[], 300), 180);
        assert_eq!(unexplained(305, &[(301, 300)], 0), 5);
        assert_eq!(unexplained(609, &[(301, 300), (601, 300)], 0), 9);
        assert_eq!(unexplained(305, &[(301, 2)], 0), 303, "its metadata was fresh");
        assert_eq!(unexplained(480, &[(301, 300)], 0), 480, "the refresh did not help");
    }
}
