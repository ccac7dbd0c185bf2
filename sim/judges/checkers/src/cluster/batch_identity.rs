//! Checks that an offset and a leader epoch identify the same batch on every replica.

use trial_log::PagedList;
use trial_node::view::BatchView;
use trial_node::{LeaderEpoch, Offset, Time};
use trial_sorted::SortedMap;

use crate::model::{Change, ClusterModel, PerSlot, ReplicaChanges, same_batch, show};
use crate::violation::Findings;
use crate::{ClusterProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::BatchIdentity,
    about: "A partition, offset and leader epoch identify the same batch on every replica.",
    source: "KIP-101; Raft (Ongaro 2014) §3.5, log matching",
};

#[derive(Clone, Default)]
pub(crate) struct BatchIdentity {
    /// Lists in offset order. A batch that is first seen after a later one needs another list.
    seen: PerSlot<SortedMap<LeaderEpoch, Vec<PagedList<BatchView>>>>,
}

impl ClusterProperty for BatchIdentity {
    fn concerns(&self) -> ReplicaChanges {
        ReplicaChanges::LOG
    }

    fn changed(&mut self, at: Time, _: &ClusterModel, change: &Change<'_>, out: &mut Findings) {
        if change.compacted {
            return;
        }
        for batch in change.appended.iter() {
            let seen = self.seen.of(change.slot).entry(batch.leader_epoch).or_default();
            let is_before = |known: &BatchView| known.last_offset < batch.base_offset;
            let next = seen.iter().filter_map(|list| list.after(is_before).next());
            match next.min_by_key(|known| known.base_offset) {
                Some(known) if overlaps(&known, &batch) => {
                    if !same_batch(&known, &batch) {
                        out.about(change.name, None).report(
                            at,
                            vec![
                                format!("{} on broker {}: {}", change.name, change.broker, show(Some(batch))),
                                format!("seen before: {}", show(Some(known))),
                            ],
                        );
                    }
                }
                _ => {
                    let place = seen
                        .iter()
                        .position(|list| list.last().is_some_and(is_before))
                        .unwrap_or_else(|| {
                            seen.reserve_exact(1);
                            seen.push(PagedList::new(change.now.batches.swap()));
                            seen.len() - 1
                        });
                    seen[place].push(batch);
                }
            }
        }
    }
}

fn overlaps(a: &BatchView, b: &BatchView) -> bool {
    let holds = |b: &BatchView, offset: Offset| b.base_offset <= offset && offset <= b.last_offset;
    holds(a, b.base_offset) || holds(b, a.base_offset)
}
