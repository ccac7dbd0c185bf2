//! Maps group ids and transactional ids to partitions of the internal topics.

/// The topic that stores group coordinator state.
pub const CONSUMER_OFFSETS: &str = "__consumer_offsets";
/// The topic that stores transaction coordinator state.
pub const TRANSACTION_STATE: &str = "__transaction_state";

/// The topic in which brokers record their remote segments (KIP-405). To clients it is an ordinary topic.
pub const REMOTE_LOG_METADATA: &str = "__remote_log_metadata";

/// The topic that stores share coordinator state (KIP-932).
pub const SHARE_GROUP_STATE: &str = "__share_group_state";

/// Returns true for internal topics, which clients may not write to.
pub fn is_internal(topic: &str) -> bool {
    matches!(topic, CONSUMER_OFFSETS | TRANSACTION_STATE | SHARE_GROUP_STATE)
}

/// Returns true for a topic that the brokers keep for themselves, whether or not it counts as internal.
pub fn is_of_brokers(topic: &str) -> bool {
    is_internal(topic) || topic == REMOTE_LOG_METADATA
}

/// Returns the internal topic partition, in `0..count`, for a group id or transactional id.
///
/// This is the absolute value of Java's `String.hashCode` (over UTF-16) modulo `count`, which must be
/// positive.
pub fn partition_for(key: &str, count: i32) -> i32 {
    assert!(count > 0, "a topic has at least one partition");
    let hash =
        key.encode_utf16().fold(0i32, |hash, unit| hash.wrapping_mul(31).wrapping_add(i32::from(unit)));
    // Like Kafka's `Utils.abs`, map `i32::MIN` to 0.
    hash.checked_abs().unwrap_or(0) % count
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected hashes are the JVM's.
    #[test]
    fn partitioning_matches_kafka() {
        assert_eq!(partition_for("", 50), 0);
        assert_eq!(partition_for("hello", i32::MAX), 99_162_322);
        assert_eq!(partition_for("my-group", 50), 12);
        // This string hashes to `i32::MIN`.
        assert_eq!(partition_for("polygenelubricants", 50), 0);
        // A character outside the BMP is hashed as a surrogate pair.
        assert_eq!(partition_for("😀", i32::MAX), 1_772_899);
    }
}
