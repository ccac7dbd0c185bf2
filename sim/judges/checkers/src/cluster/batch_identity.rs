//! Checks that an offset and a leader epoch identify the same batch on every replica.

use trial_node::view::BatchView;
use trial_node::{LeaderEpoch, Offset, Time};
use trial_sorted::SortedMap;

use crate::chunked::Chunked;
use crate::model::{Change, ClusterModel, PerSlot, ReplicaChanges, first_from, same_batch, show};
use crate::violation::Findings;
use crate::{ClusterProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::BatchIdentity,
    about: "A partition, offset and leader epoch identify the same batch on every replica.",
    source: "KIP-101; Raft (Ongaro 2014) §3.5, log matching",
};

#[derive(Clone, Default)]
pub(crate) struct BatchIdentity {
    seen: PerSlot<SortedMap<LeaderEpoch, Chunked<BatchView>>>,
}

impl ClusterProperty for BatchIdentity {
    fn concerns(&self) -> ReplicaChanges {
        ReplicaChanges::LOG
    }

    fn changed(&mut self, at: Time, _: &ClusterModel, change: &Change<'_>, out: &mut Findings) {
        if change.compacted {
            return;
        }
        for batch in change.appended {
            let seen = self.seen.of(change.slot).entry(batch.leader_epoch).or_default();
            let at_index = first_from(seen, batch.base_offset);
            match seen.get(at_index) {
                Some(known) if overlaps(known, batch) => {
                    if !same_batch(known, batch) {
                        out.about(change.name, None).report(
                            at,
                            vec![
                                format!(
                                    "{} on broker {}: {}",
                                    change.name,
                                    change.broker,
                                    show(Some(*batch))
                                ),
                                format!("seen before: {}", show(Some(*known))),
                            ],
                        );
                    }
                }
                _ => seen.insert(at_index, *batch),
            }
        }
    }
}

fn overlaps(a: &BatchView, b: &BatchView) -> bool {
    let holds = |b: &BatchView, offset: Offset| b.base_offset <= offset && offset <= b.last_offset;
    holds(a, b.base_offset) || holds(b, a.base_offset)
}
