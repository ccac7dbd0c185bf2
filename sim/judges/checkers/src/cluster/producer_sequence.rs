//! Checks that each producer's sequence numbers appear in the log without gaps or repeats.

use trial_node::view::BatchView;
use trial_node::{Offset, ProducerEpoch, ProducerId, Time};
use trial_sorted::SortedMap;

use crate::cause::Scope;
use crate::model::{Change, ClusterModel, PerReplica, ReplicaChanges, show};
use crate::violation::Findings;
use crate::{ClusterProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::ProducerSequence,
    about: "In every replica's log, the sequence numbers of one producer id and epoch are contiguous, and an older \
            epoch never follows a newer one.",
    source: "KIP-98, idempotent producer",
};

/// The epoch, sequence and offset of each producer's last record.
type LastSequences = SortedMap<ProducerId, (ProducerEpoch, i32, Offset)>;

#[derive(Clone, Default)]
pub(crate) struct ProducerSequence {
    last: PerReplica<LastSequences>,
}

impl ClusterProperty for ProducerSequence {
    fn concerns(&self) -> ReplicaChanges {
        ReplicaChanges::LOG
    }

    fn changed(&mut self, at: Time, _: &ClusterModel, change: &Change<'_>, out: &mut Findings) {
        // A follower may replicate an already compacted log, which has gaps.
        if change.compacted || (change.appended.is_empty() && change.truncated_to.is_none()) {
            return;
        }

        let last = self.last.of(change);
        // A replica whose log directory was offline may have been truncated in the meantime. An empty one
        // may be a new replica, on a broker that the partition left earlier.
        let fresh = !change.before.up || change.before.log_end_offset <= change.before.log_start_offset;
        let reopened = || fresh.then(|| change.appended.iter().next().map(|batch| batch.base_offset));
        if let Some(cut) = change.truncated_to.or_else(|| reopened().flatten()) {
            // Truncated batches were checked when appended. Rebuild the producer state from the remaining
            // ones.
            last.clear();
            let left = change.now.batches.range(change.now.head.log_start_offset, cut);
            for batch in left.filter(|batch| is_sequenced(change, batch)) {
                last.insert(
                    batch.producer_id,
                    (batch.producer_epoch, batch.last_sequence, batch.last_offset),
                );
            }
        }

        for batch in change.appended.iter().filter(|batch| is_sequenced(change, batch)) {
            let before = last
                .insert(batch.producer_id, (batch.producer_epoch, batch.last_sequence, batch.last_offset));
            // A broker may forget a producer whose records have all expired, and then accept any sequence
            // (KAFKA-7190).
            if let Some((epoch, sequence, offset)) = before
                && offset >= change.now.head.log_start_offset
                && !follows((epoch, sequence), &batch)
                && !out.forgotten.has(change.name, offset)
            {
                out.report_in(
                    Scope::Replicas(change.name),
                    at,
                    vec![
                        format!("{} on broker {}: {}", change.name, change.broker, show(Some(batch))),
                        format!(
                            "producer {}'s previous batch had epoch {epoch} and last sequence {sequence}",
                            batch.producer_id
                        ),
                    ],
                );
            }
        }
    }
}

/// Returns true if the batch has sequence numbers. Transactional offset commits have a producer id but no
/// sequence, because the group coordinator writes them.
fn is_sequenced(change: &Change<'_>, batch: &BatchView) -> bool {
    let own = batch.base_sequence == -1 && change.name.topic.as_str() == trial_coordinator::CONSUMER_OFFSETS;
    batch.producer_id != ProducerId::NONE && !batch.control && !own
}

/// Returns true if `batch` is next in sequence. A new producer epoch must start at 0 (KIP-98).
fn follows((epoch, last): (ProducerEpoch, i32), batch: &BatchView) -> bool {
    if batch.producer_epoch == epoch {
        batch.base_sequence == if last == i32::MAX { 0 } else { last + 1 }
    } else {
        batch.producer_epoch > epoch && batch.base_sequence == 0
    }
}
