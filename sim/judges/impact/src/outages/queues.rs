//! Explains why healthy partitions wait: a broker answers the requests of one connection in order, so a
//! write that waits for a follower holds up the producer's other writes to that broker.

use trial_run_record::ReasonKind;
use trial_sorted::{Sort, SortedMap};
use trial_world::HostId;

use super::analysis::Analysis;
use super::explanation::{Explanation, during};
use super::partitions::State;
use super::period::Period;

impl Analysis<'_> {
    pub(super) fn find_held_requests(&self) -> SortedMap<(HostId, HostId), Vec<Explanation>> {
        let mut by_connection: SortedMap<(HostId, HostId), Vec<Explanation>> = SortedMap::new();
        for (tp, acks) in self.load.acks() {
            let Some(partition) = self.notes.partitions.get(tp) else { continue };
            for (part, state) in self.write_gaps(tp).into_iter().flat_map(|gap| partition.states(gap)) {
                let mut held = Explanation::new(part);
                self.explain_replication(&mut held, part, state);
                self.explain_catching_up(&mut held, part, state);
                let Some(leader) = state.leader else { continue };
                for finding in held.findings {
                    let held = Explanation { period: finding.period, findings: vec![finding] };
                    for producer in &acks.kept_waiting {
                        by_connection.entry((*producer, leader)).or_default().push(held.clone());
                    }
                }
            }
        }
        for held in by_connection.values_mut() {
            held.stable_sort_by_key(|held| held.period);
            // Many partitions wait for the same follower.
            held.dedup_by(|next, kept| next.period.to <= kept.period.to && next.faults() == kept.faults());
            held.dedup_by(|next, kept| {
                let overlaps = next.period.from <= kept.period.to;
                if overlaps {
                    kept.absorb(next);
                }
                overlaps
            });
        }
        by_connection
    }

    pub(super) fn explain_queueing(
        &self,
        outage: &mut Explanation,
        part: Period,
        state: &State,
        producer: HostId,
    ) {
        let held = state.leader.and_then(|leader| self.held_requests.get(&(producer, leader)));
        for held in during(held.map_or(&[], Vec::as_slice), part) {
            let what =
                "queued behind writes to another partition of the same leader, which waited for a follower";
            outage.add(ReasonKind::Queued, held.period, what.to_owned(), held.faults());
        }
    }
}
