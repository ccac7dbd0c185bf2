//! Hashes the topics that a group reads, to notice when they change (KIP-1101).

use bytes::BufMut;
use trial_wire::TopicName;
use xxhash_rust::xxh3::xxh3_64;

use crate::ClusterMetadata;

/// Hashes the ids, names and partition counts of the topics that exist; 0 if none does. `names` must be sorted.
///
/// This is Kafka's hash for a cluster without racks. The racks of replicas are left out, because no assignor
/// uses them.
pub(super) fn metadata_hash<'a>(
    names: impl IntoIterator<Item = &'a TopicName>,
    metadata: &dyn ClusterMetadata,
) -> i64 {
    let hashes = names.into_iter().filter_map(|name| topic_hash(name, metadata));
    let bytes: Vec<u8> = hashes.flat_map(u64::to_le_bytes).collect();
    if bytes.is_empty() { 0 } else { xxh3_64(&bytes).cast_signed() }
}

fn topic_hash(name: &TopicName, metadata: &dyn ClusterMetadata) -> Option<u64> {
    let (high, low) = metadata.topic_id(name)?.as_u64_pair();
    let count = metadata.partition_count(name)?;

    let mut bytes = vec![0];
    bytes.put_u64_le(high);
    bytes.put_u64_le(low);
    bytes.extend(name.encode_utf16().flat_map(u16::to_le_bytes));
    bytes.put_u32_le(name.encode_utf16().count() as u32);
    bytes.put_i32_le(count);
    bytes.extend((0..count).flat_map(i32::to_le_bytes));
    Some(xxh3_64(&bytes))
}
