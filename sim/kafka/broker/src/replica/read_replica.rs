//! Selects the preferred read replica for a consumer (KIP-392).

use trial_node::{NodeId, Offset};
use trial_wire::StrBytes;

use super::metadata::MetadataCache;
use super::partition::{Partition, Role};

/// Picks a replica in the consumer's rack, like Kafka's rack-aware selector: the leader if possible,
/// otherwise the most caught-up ISR member that has `offset`. Returns `None` if the consumer should stay on
/// the leader, or this broker does not lead.
pub(super) fn preferred_read_replica(
    metadata: &dyn MetadataCache,
    partition: &Partition,
    me: NodeId,
    rack: &StrBytes,
    offset: Offset,
) -> Option<NodeId> {
    let Role::Leader(leadership) = &partition.role else { return None };
    let is_near = |node| metadata.rack(node).is_some_and(|other| other == rack);
    if is_near(me) {
        return None;
    }
    let has_it = leadership.remotes.iter().filter(|remote| {
        remote.log_end_offset >= offset
            && remote.log_start_offset <= offset
            && leadership.isr.committed.contains(&remote.id)
            && is_near(remote.id)
    });
    has_it.max_by_key(|remote| remote.progress()).map(|remote| remote.id)
}
