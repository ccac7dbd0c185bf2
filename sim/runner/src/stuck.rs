//! Finds the clients that are stuck while no fault holds them up. A loss that comes later does not explain that.

use trial_checkers::{Part, Stall};
use trial_node::{Span, Symptom, Time};
use trial_sorted::SortedSet;
use trial_wire::TopicName;

use crate::run::AnyRun;
use crate::view::ClusterView;

const SAMPLE_GAP: Span = Span::from_secs(5);
/// The time for which a healed fault may still hold clients up, until sessions and transactions have timed out.
const AFTERMATH: Span = Span::from_secs(75);

impl AnyRun {
    pub(crate) fn sample_stuck_clients(&mut self) {
        // Only faults lose records, and only simulated brokers show that.
        if self.plan.entries.is_empty() || self.guest.is_some() || self.real.is_some() {
            return;
        }

        let now = self.world.now();
        for cluster in self.watch.cluster_ids() {
            let view = self.cluster(cluster);
            if now.since(view.watch.stuck.sampled_at) < SAMPLE_GAP {
                continue;
            }

            // A fault that never heals is reason enough for a stall that never ends.
            let mut ends = self.spans.iter().map(|span| Time(span.to_ns));
            let is_calm = now < self.planned() && ends.all(|end| end == Time::MAX || end + AFTERMATH <= now);
            let is_needed = is_calm || view.watch.stuck.is_any_stuck();
            let waiting = if is_needed { view.waiting_hosts() } else { Some(SortedSet::new()) };

            let stuck = &mut self.watch.of_mut(cluster).stuck;
            stuck.sampled_at = now;
            if let Some(waiting) = waiting {
                stuck.sample(now, &waiting, is_calm);
            }
        }
    }
}

impl ClusterView<'_> {
    /// Says since when each of the `stalls` has lasted, where that is known.
    pub(crate) fn date(&self, stalls: &mut [Stall]) {
        for stall in stalls {
            stall.since = self.watch.stuck.since(self.watch.checkers.links(), &stall.parts);
        }
    }

    /// Returns true if a known cause can explain that the owners of `parts` have done no work.
    pub(crate) fn is_held_up(&self, parts: Vec<Part>) -> bool {
        let checkers = &self.watch.checkers;
        if checkers.causes().all(|(_, cause)| cause.violations == 0) {
            return false;
        }

        let ends = self.log_ends();
        let is_empty = |topic: &TopicName| {
            ends.iter()
                .all(|(tp, ends)| tp.topic != *topic || ends.last_stable_offset <= ends.log_start_offset)
        };
        let since = self.watch.stuck.since(checkers.links(), &parts);
        checkers.explains_idleness(&checkers.links().with_suppliers(parts, &is_empty), since)
    }

    /// Returns `None` while the quorum has no leader, because the list of stalls is then incomplete.
    fn waiting_hosts(&self) -> Option<SortedSet<u32>> {
        let mut hosts = SortedSet::new();
        for Stall { pending, parts, .. } in self.pending_work() {
            match pending.symptom {
                Symptom::NoQuorumLeader => return None,
                // Healthy clients have these between two commits, and the history does not show a service's progress.
                Symptom::TransactionOpenInLog
                | Symptom::TransactionOpenAtCoordinator
                | Symptom::TransactionOpenAtProducer
                | Symptom::OffsetsUncommitted
                | Symptom::ConsumerBusy
                | Symptom::ServiceUncommitted
                | Symptom::ServiceBehind => {}
                _ => hosts.extend(parts.iter().flat_map(|part| self.watch.checkers.links().owners(part))),
            }
        }
        Some(hosts)
    }
}
