//! [`UnifiedLog`], the log of one partition, with its result and error types.

mod append;
mod cleaner;
#[cfg(test)]
mod cleaner_tests;
#[cfg(test)]
mod damage_tests;
mod idempotence;
#[cfg(test)]
mod model_tests;
mod read;
mod recovery;
mod retention;
#[cfg(test)]
mod tests;
mod tiered;
mod transactions;
mod truncate;
mod validate;

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use trial_node::{Disk, DiskError, KafkaFault, LeaderEpoch, Offset, ProducerEpoch, ProducerId};
use trial_wire::{BatchError, Uuid};

use crate::config::LogConfig;
use crate::leader_epoch::LeaderEpochCache;
use crate::log_dir;
use crate::producer_state::ProducerStateManager;
use crate::segment::LogSegment;

pub use cleaner::{CleanError, Cleaned};
pub use recovery::{LogOpen, RecoveryReport, Repair};
pub use tiered::ClosedSegment;
pub use validate::{RecordFault, RejectedRecord};

/// The source of a leader append, which determines how the batch is validated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AppendOrigin {
    /// A client's Produce request. The batch is fully validated.
    Client,
    /// A coordinator on this broker. Its batches have no sequence numbers and skip record validation, but
    /// `max.message.bytes` still applies.
    Coordinator,
    /// A transaction coordinator writing a commit or abort marker.
    Marker {
        /// The protocol version used to end the transaction (KIP-890, KIP-1228), or 0 if unknown.
        transaction_version: i8,
    },
    /// The leader of the metadata quorum: control batches are allowed.
    RaftLeader,
}

/// The result of an append.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AppendInfo {
    /// The first record's offset.
    pub first_offset: Offset,
    /// The last record's offset.
    pub last_offset: Offset,
    /// The timestamp the leader assigned, in ms since the Unix epoch, or −1 with CreateTime.
    pub log_append_time_ms: i64,
    /// The log's first offset.
    pub log_start_offset: Offset,
    /// True if the batch duplicated one of the producer's last five. Nothing was appended, and the offsets
    /// are those of the original.
    pub duplicate: bool,
}

/// An error while appending. The log is unchanged, but must be reopened after [`AppendError::Disk`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum AppendError {
    /// The data is not a valid record batch.
    #[error(transparent)]
    Batch(#[from] BatchError),
    /// The batch is of a kind that only brokers may write, or its offsets are not consecutive from 0.
    #[error("{what}")]
    InvalidRecord {
        /// A description of the problem.
        what: &'static str,
    },
    /// Some records are invalid, so the whole batch is rejected (KIP-467). Maps to INVALID_TIMESTAMP if all
    /// errors are about timestamps, and to INVALID_RECORD otherwise.
    #[error("{} of the batch's records are refused", errors.len())]
    Records {
        /// One error per invalid record, in record order.
        errors: Vec<RejectedRecord>,
    },
    /// Larger than `max.message.bytes` (MESSAGE_TOO_LARGE).
    #[error("batch has {size} bytes, at most {max} are allowed")]
    TooLarge {
        /// The batch's size in bytes.
        size: usize,
        /// The limit.
        max: usize,
    },
    /// Larger than `segment.bytes` (RECORD_LIST_TOO_LARGE).
    #[error("batch has {size} bytes, a segment has at most {max}")]
    LargerThanSegment {
        /// The batch's size in bytes.
        size: usize,
        /// The limit.
        max: usize,
    },
    /// A newer instance of the producer has appended (INVALID_PRODUCER_EPOCH).
    #[error("producer {producer_id}: epoch {epoch} is older than {current}")]
    InvalidProducerEpoch {
        /// The producer.
        producer_id: ProducerId,
        /// The batch's producer epoch.
        epoch: ProducerEpoch,
        /// The latest epoch seen for this producer.
        current: ProducerEpoch,
    },
    /// The batch does not continue the producer's sequence.
    #[error("producer {producer_id}: sequence {sequence} after {last_sequence}")]
    OutOfOrderSequence {
        /// The producer.
        producer_id: ProducerId,
        /// The batch's first sequence number.
        sequence: i32,
        /// The last sequence number appended in this producer epoch, or −1 if none.
        last_sequence: i32,
    },
    /// The producer wrote outside its open transaction, or to a transaction that has not started
    /// (INVALID_TXN_STATE).
    #[error("producer {producer_id}: the batch does not belong to the transaction that is open, or none is")]
    InvalidTxnState {
        /// The producer.
        producer_id: ProducerId,
    },
    /// A newer coordinator has already written a marker for this producer (TRANSACTION_COORDINATOR_FENCED).
    #[error("producer {producer_id}: coordinator epoch {coordinator_epoch} is older than {current}")]
    TransactionCoordinatorFenced {
        /// The producer.
        producer_id: ProducerId,
        /// The marker's coordinator epoch.
        coordinator_epoch: i32,
        /// The latest coordinator epoch seen.
        current: i32,
    },
    /// A follower received batches that overlap its log or are out of order.
    #[error("batch at offset {offset}, expected {expected} or later")]
    UnexpectedOffset {
        /// The batch's base offset.
        offset: Offset,
        /// The lowest acceptable offset.
        expected: Offset,
    },
    /// The disk failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
}

/// An error while reading the log.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LogReadError {
    /// The log has no such offset (OFFSET_OUT_OF_RANGE).
    #[error("offset {offset} is not in {log_start_offset}..={log_end_offset}")]
    OffsetOutOfRange {
        /// The requested offset.
        offset: Offset,
        /// The log start offset.
        log_start_offset: Offset,
        /// The log end offset.
        log_end_offset: Offset,
    },
    /// The log's files were corrupted after they were opened.
    #[error(transparent)]
    Corrupt(#[from] BatchError),
    /// The disk failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
}

/// The result of a read.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FetchData {
    /// Complete batches. The first may start before the requested offset.
    pub records: Bytes,
    /// The offset after the last record returned, or the requested offset if there are no records.
    pub next_offset: Offset,
}

/// A record found by its timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimestampAndOffset {
    /// The record's timestamp, in ms since the Unix epoch.
    pub timestamp: i64,
    /// The record's offset.
    pub offset: Offset,
    /// The epoch of the leader that appended it.
    pub leader_epoch: LeaderEpoch,
}

/// A producer's state in one log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProducerDescription {
    /// The producer.
    pub producer_id: ProducerId,
    /// The producer's latest epoch.
    pub producer_epoch: ProducerEpoch,
    /// The last sequence number in this epoch; −1 if there is none.
    pub last_sequence: i32,
    /// The last offset of the producer's latest cached batch, or −1 if none.
    pub last_offset: Offset,
    /// The timestamp of the last batch or marker, in ms since the Unix epoch.
    pub last_timestamp: i64,
    /// The coordinator epoch of the last marker, or −1 if none.
    pub coordinator_epoch: i32,
    /// The first offset of the producer's open transaction.
    pub current_txn_first_offset: Option<Offset>,
}

/// The log of one partition.
///
/// - [`UnifiedLog::open`] creates the log or recovers it from its folder.
/// - Leaders call [`UnifiedLog::append_as_leader`] and followers call [`UnifiedLog::append_as_follower`].
/// - The replication layer moves the high watermark.
/// - Call [`UnifiedLog::flush`] periodically, and [`UnifiedLog::close`] on a clean shutdown.
///
/// Files stay open, so every call must pass the same disk. After any [`DiskError`], the in-memory state may
/// not match the files; drop the log and reopen it.
#[derive(Clone, Debug)]
pub struct UnifiedLog {
    folder: String,
    /// Logs with equal configs can [share](UnifiedLog::share_config) one.
    config: Arc<LogConfig>,
    topic_id: Option<Uuid>,
    /// Sorted by base offset and never empty. The last segment is the active one.
    pub(crate) segments: Vec<LogSegment>,
    log_start_offset: Offset,
    log_end_offset: Offset,
    high_watermark: Offset,
    recovery_point: Offset,
    epochs: LeaderEpochCache,
    producers: ProducerStateManager,
    fault_met: Option<Box<(KafkaFault, String)>>,
    /// Positions of the most recent batches in the active segment, where caught-up replicas and consumers
    /// read. The data itself always comes from the file.
    tail: VecDeque<TailBatch>,
    truncations: u64,
    /// The offset up to which the log has been compacted.
    cleaned_to: Offset,
    /// The offset below which records were deleted on purpose since the log was opened.
    deleted_to: Offset,
    /// True if the cleaner hit unreadable data.
    uncleanable: bool,
    /// Files of deleted segments, with the time they may be removed (ms since the Unix epoch). Reopening the
    /// log also removes them.
    retired: VecDeque<(i64, String)>,
    /// True if files were created in the folder since it was last synced.
    names_dirty: bool,
    /// True if the folder itself may not be durable yet.
    folder_dirty: bool,
}

/// The location of a recent batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct TailBatch {
    base_offset: Offset,
    next_offset: Offset,
    position: u32,
    size: u32,
}

/// The number of recent batch positions that [`UnifiedLog`] caches.
const TAIL_BATCHES: usize = 64;

impl UnifiedLog {
    /// Flushes everything, writes a producer snapshot and closes the files. The log can then be reopened
    /// without recovery.
    ///
    /// # Errors
    /// Fails on a disk error.
    pub fn close(mut self, disk: &mut dyn Disk) -> Result<(), DiskError> {
        let folder = &self.folder;
        let active = self.segments.last_mut().expect("a log has a segment");
        self.producers.take_snapshot(disk, folder)?;
        self.producers.sync_snapshot(disk, folder)?;
        active.seal(disk, folder)?;
        active.sync_indexes(disk, folder)?;
        self.names_dirty = true;
        self.flush(disk)?;
        self.abandon(disk);
        Ok(())
    }

    /// Closes the files without writing anything, for a log that is about to be deleted.
    pub fn abandon(self, disk: &mut dyn Disk) {
        for segment in self.segments {
            segment.close(disk);
        }
    }

    /// The folder's name, `<topic>-<partition>`.
    pub fn folder(&self) -> &str {
        &self.folder
    }

    /// The configuration.
    pub fn config(&self) -> &LogConfig {
        &self.config
    }

    /// Replaces the configuration; takes effect with the next append. Call [`UnifiedLog::forget_remote`] before
    /// tiering is switched off.
    pub fn set_config(&mut self, config: LogConfig) {
        if *self.config != config {
            self.config = Arc::new(config);
        }
    }

    /// Uses the memory of `recent` if that is an equal config, and otherwise puts this log's config there.
    pub fn share_config(&mut self, recent: &mut Option<Arc<LogConfig>>) {
        match recent {
            Some(recent) if *recent == self.config => self.config = Arc::clone(recent),
            _ => *recent = Some(Arc::clone(&self.config)),
        }
    }

    /// The topic id from `partition.metadata`, if any.
    pub fn topic_id(&self) -> Option<Uuid> {
        self.topic_id
    }

    /// Durably writes the topic id to `partition.metadata`, unless it is already there.
    ///
    /// # Errors
    /// Fails on a disk error.
    pub fn assign_topic_id(&mut self, disk: &mut dyn Disk, topic_id: Uuid) -> Result<(), DiskError> {
        if self.topic_id != Some(topic_id) {
            log_dir::write_partition_metadata(disk, &self.folder, topic_id)?;
            self.topic_id = Some(topic_id);
            self.names_dirty = false;
            self.sync_names(disk)?;
        }
        Ok(())
    }

    /// The first offset in the log's files. A tiered log may have earlier ones; see [`UnifiedLog::earliest_offset`].
    pub fn log_start_offset(&self) -> Offset {
        self.log_start_offset
    }

    /// The offset that the next record will get.
    pub fn log_end_offset(&self) -> Offset {
        self.log_end_offset
    }

    /// The offset below which this replica knows all records are committed.
    pub fn high_watermark(&self) -> Offset {
        self.high_watermark
    }

    /// The offset below which all records are committed and every transaction has a committed marker
    /// (KIP-98).
    #[inline]
    pub fn last_stable_offset(&self) -> Offset {
        self.producers.first_unstable_offset().map_or(self.high_watermark, |unstable| {
            self.high_watermark.min(unstable.max(self.log_start_offset))
        })
    }

    /// The offset below which all records are durable. Decreases only in [`UnifiedLog::open`] and on
    /// truncation.
    pub fn recovery_point(&self) -> Offset {
        self.recovery_point
    }

    /// The number of truncations since the log was opened. Starts at 1 if recovery discarded any data.
    pub fn truncations(&self) -> u64 {
        self.truncations
    }

    /// The log's size in bytes.
    pub fn size(&self) -> u64 {
        self.segments.iter().map(|segment| u64::from(segment.size())).sum()
    }

    /// The number of segments.
    pub fn segment_count(&self) -> usize {
        self.segments.len()
    }

    /// Sets the high watermark, clamped to the log's range, and returns the new value. It may move backwards.
    /// Followers call this with the leader's value.
    #[inline]
    pub fn update_high_watermark(&mut self, high_watermark: Offset) -> Offset {
        self.high_watermark = high_watermark.clamp(self.log_start_offset, self.log_end_offset);
        self.producers.on_high_watermark_updated(self.high_watermark);
        self.high_watermark
    }

    /// Advances the high watermark on a leader and returns the old value if it moved. The new value must not
    /// exceed the log end offset.
    #[inline]
    pub fn maybe_increment_high_watermark(&mut self, high_watermark: Offset) -> Option<Offset> {
        assert!(
            high_watermark <= self.log_end_offset,
            "high watermark {high_watermark} beyond the log's end {}",
            self.log_end_offset
        );
        let old = self.high_watermark;
        if high_watermark <= old {
            return None;
        }
        self.update_high_watermark(high_watermark);
        Some(old)
    }

    /// The latest leader epoch that has records or an assigned start offset.
    pub fn latest_epoch(&self) -> Option<LeaderEpoch> {
        self.epochs.latest()
    }

    /// Returns the leader epoch that covers `offset`, or `None` if the offset precedes the first known epoch.
    pub fn epoch_for_offset(&self, offset: Offset) -> Option<LeaderEpoch> {
        self.epochs.epoch_for_offset(offset)
    }

    /// Durably records that `epoch` starts at the log end offset. A new leader calls this before appending.
    ///
    /// # Errors
    /// Fails on a disk error.
    pub fn assign_epoch_start(&mut self, disk: &mut dyn Disk, epoch: LeaderEpoch) -> Result<(), DiskError> {
        self.assign_epoch(disk, epoch, self.log_end_offset)
    }

    /// Saves the checkpoint before the records are written, so that it never lags behind the log.
    fn assign_epoch(
        &mut self,
        disk: &mut dyn Disk,
        epoch: LeaderEpoch,
        start_offset: Offset,
    ) -> Result<(), DiskError> {
        if self.epochs.assign(epoch, start_offset) {
            self.epochs.save(disk, &self.folder)?;
        }
        Ok(())
    }

    /// Returns the largest known epoch at or below `epoch`, with its end offset (KIP-101, KIP-279).
    ///
    /// The latest epoch ends at the log end offset. If all known epochs are newer, returns `epoch` with the
    /// start offset of the first one. If all are older, returns `None`.
    #[inline]
    pub fn end_offset_for_epoch(&self, epoch: LeaderEpoch) -> Option<(LeaderEpoch, Offset)> {
        self.epochs.end_offset_for(epoch, self.log_end_offset)
    }

    /// Makes the whole log durable and moves the recovery point to its end.
    ///
    /// # Errors
    /// Fails on a disk error.
    pub fn flush(&mut self, disk: &mut dyn Disk) -> Result<(), DiskError> {
        self.flush_rolled(disk)?;
        if self.recovery_point < self.log_end_offset {
            self.active_mut().sync(disk)?;
        }
        self.sync_names(disk)?;
        self.recovery_point = self.log_end_offset;
        Ok(())
    }

    /// Flushes all segments except the active one, as Kafka does in the background after a roll. Returns true
    /// if any needed flushing.
    ///
    /// # Errors
    /// Fails on a disk error.
    pub fn flush_rolled(&mut self, disk: &mut dyn Disk) -> Result<bool, DiskError> {
        let active_base = self.active().base_offset();
        if self.recovery_point >= active_base {
            return Ok(false);
        }
        let (_, rolled) = self.segments.split_last_mut().expect("a log has a segment");
        for segment in rolled {
            if segment.next_offset() > self.recovery_point {
                segment.sync(disk)?;
                segment.sync_indexes(disk, &self.folder)?;
            }
        }
        self.sync_names(disk)?;
        self.recovery_point = active_base;
        Ok(true)
    }

    /// Starts a new segment at the log end offset, unless the active segment is empty.
    ///
    /// # Errors
    /// Fails on a disk error.
    pub fn roll(&mut self, disk: &mut dyn Disk, now_ms: i64) -> Result<(), DiskError> {
        let end = self.log_end_offset;
        let folder = &self.folder;
        let active = self.segments.last_mut().expect("a log has a segment");
        if active.size() == 0 {
            return Ok(());
        }
        active.seal(disk, folder)?;
        if self.recovery_point == end {
            // Indexes below the recovery point are trusted, and the next flush will skip this segment.
            active.sync_indexes(disk, folder)?;
        }
        self.producers.take_snapshot(disk, folder)?;
        self.segments.push(LogSegment::create(disk, folder, end, now_ms)?);
        self.names_dirty = true;
        self.tail.clear();
        Ok(())
    }

    fn active(&self) -> &LogSegment {
        self.segments.last().expect("a log has a segment")
    }

    fn active_mut(&mut self) -> &mut LogSegment {
        self.segments.last_mut().expect("a log has a segment")
    }

    /// Syncs the folder entries of the log's files.
    fn sync_names(&mut self, disk: &mut dyn Disk) -> Result<(), DiskError> {
        if self.names_dirty {
            disk.sync_folder(&self.folder)?;
            self.names_dirty = false;
        }
        if self.folder_dirty {
            disk.sync_folder(crate::whole_file::split(&self.folder).0)?;
            self.folder_dirty = false;
        }
        Ok(())
    }
}
