//! Log settings, derived from the topic's configuration.

use trial_node::{Behavior, KafkaFault, Offset};
use trial_wire::Compression;

/// The source of a record's timestamp (`message.timestamp.type`, KIP-32).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TimestampType {
    /// The producer sets the timestamp.
    #[default]
    CreateTime,
    /// The leader overwrites the producer's timestamp with the time of the append.
    LogAppendTime,
}

/// The settings of a log whose closed segments go to an object store (KIP-405).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tiering {
    /// False with `remote.log.copy.disable`. Local segments then expire as those of any log do.
    pub uploads: bool,
    /// `local.retention.bytes`, or −1 for no limit.
    pub local_retention_bytes: i64,
    /// `local.retention.ms`, or −1 for no limit.
    pub local_retention_ms: i64,
}

/// The configuration of one log. Names and defaults match Kafka's topic and broker configs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogConfig {
    /// The cluster's behavior, which is not a Kafka config.
    pub behavior: Behavior,
    /// `segment.bytes`: a segment that would grow beyond this is rolled. At most `i32::MAX`.
    pub segment_bytes: u32,
    /// `segment.ms`: a segment is rolled when its first record is older than this, in milliseconds.
    pub segment_ms: i64,
    /// `segment.jitter.ms`: a segment may roll up to this many milliseconds early.
    pub segment_jitter_ms: i64,
    /// `segment.index.bytes`: a segment is rolled when one of its indexes has reached this size.
    pub segment_index_bytes: u32,
    /// `index.interval.bytes`: the number of log bytes between index entries.
    pub index_interval_bytes: u32,
    /// `max.message.bytes`: the largest record batch that a client may append.
    pub max_message_bytes: u32,
    /// `flush.messages`: the number of unflushed records that triggers a flush.
    pub flush_messages: i64,
    /// `message.timestamp.type`.
    pub message_timestamp_type: TimestampType,
    /// `message.timestamp.before.max.ms`: how far a record's timestamp may be behind the leader's clock, in milliseconds.
    pub message_timestamp_before_max_ms: i64,
    /// `message.timestamp.after.max.ms`: how far a record's timestamp may be ahead of the leader's clock, in
    /// milliseconds.
    pub message_timestamp_after_max_ms: i64,
    /// `compression.type`: the codec and level the leader recompresses with. `None` (`producer`) keeps the
    /// producer's compression.
    pub compression: Option<(Compression, i32)>,
    /// True if `cleanup.policy` includes `compact`.
    pub compact: bool,
    /// True if `cleanup.policy` includes `delete`.
    pub delete: bool,
    /// `retention.ms`: a segment may be deleted once all its records are older than this many milliseconds.
    /// −1 means no limit.
    pub retention_ms: i64,
    /// `retention.bytes`: the oldest segments are deleted as long as at least this many bytes remain. −1
    /// means no limit.
    pub retention_bytes: i64,
    /// Set with `remote.storage.enable`.
    pub tiering: Option<Tiering>,
    /// `file.delete.delay.ms`: the delay between renaming a deleted segment's files and removing them, in
    /// milliseconds.
    pub file_delete_delay_ms: i64,
    /// `min.cleanable.dirty.ratio`, in millionths.
    pub min_cleanable_dirty_ratio: u32,
    /// `min.compaction.lag.ms`: the minimum time a record stays uncompacted, in milliseconds.
    pub min_compaction_lag_ms: i64,
    /// `max.compaction.lag.ms`: the maximum time a record stays uncompacted, in milliseconds.
    pub max_compaction_lag_ms: i64,
    /// `delete.retention.ms`: how long tombstones and markers are kept after the cleaner first finds them
    /// removable, in milliseconds.
    pub delete_retention_ms: i64,
    /// `transaction.partition.verification.enable`: a producer must be verified before it starts a
    /// transaction on this partition (KIP-890).
    pub transaction_partition_verification: bool,
    /// `producer.id.expiration.ms`: a producer's state expires after this many milliseconds without a write.
    pub producer_id_expiration_ms: i64,
}

impl Default for LogConfig {
    fn default() -> Self {
        LogConfig {
            behavior: Behavior::default(),
            segment_bytes: 1 << 30,
            segment_ms: 7 * 24 * 3_600_000,
            segment_jitter_ms: 0,
            segment_index_bytes: 10 << 20,
            index_interval_bytes: 4096,
            max_message_bytes: (1 << 20) + 12,
            flush_messages: i64::MAX,
            message_timestamp_type: TimestampType::CreateTime,
            message_timestamp_before_max_ms: i64::MAX,
            message_timestamp_after_max_ms: 3_600_000,
            compression: None,
            compact: false,
            delete: true,
            retention_ms: 7 * 24 * 3_600_000,
            retention_bytes: -1,
            tiering: None,
            file_delete_delay_ms: 60_000,
            min_cleanable_dirty_ratio: 500_000,
            min_compaction_lag_ms: 0,
            max_compaction_lag_ms: i64::MAX,
            delete_retention_ms: 24 * 3_600_000,
            transaction_partition_verification: true,
            producer_id_expiration_ms: 24 * 3_600_000,
        }
    }
}

impl LogConfig {
    /// Returns true if closed segments must be uploaded before they are deleted.
    #[inline]
    pub fn uploads(&self) -> bool {
        self.tiering.is_some_and(|tiering| tiering.uploads)
    }

    /// The most bytes that a follower accepts from one fetch, if limited: a segment's worth (KAFKA-17375).
    /// Segments below Kafka's minimum of 1 MiB only scale a simulation down, so they count as that minimum.
    pub fn follower_append_max(&self) -> Option<usize> {
        self.behavior.has(KafkaFault::SmallSegments).then_some(self.segment_bytes.max(1 << 20) as usize)
    }

    /// Returns the maximum time span of the segment at `base_offset`, in milliseconds.
    ///
    /// This is `segment.ms`, capped by `max.compaction.lag.ms` for compacted logs, minus up to
    /// `segment.jitter.ms`. The jitter depends only on the offset, so all replicas of a partition roll at the
    /// same points.
    pub(crate) fn max_segment_ms(&self, base_offset: Offset) -> i64 {
        let span =
            if self.compact { self.segment_ms.min(self.max_compaction_lag_ms) } else { self.segment_ms };
        let jitter = self.segment_jitter_ms.min(span);
        if jitter <= 0 {
            return span;
        }
        let drawn = crc32c::crc32c(&base_offset.0.to_be_bytes());
        span - i64::from(drawn) % jitter
    }
}
