//! The storage interface for the replicated metadata log.

use std::fmt;

use bytes::Bytes;
use trial_node::{Disk, DiskError, LeaderEpoch, Offset};

/// The end of a log or of a snapshot: the offset after the last record, and that record's epoch.
///
/// Ordered as Raft compares logs: the epoch decides, then the offset.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct OffsetAndEpoch {
    /// The offset after the last record.
    pub offset: Offset,
    /// The last record's epoch; 0 if there is no record (no leader ever has epoch 0).
    pub epoch: LeaderEpoch,
}

impl OffsetAndEpoch {
    /// The end of `epoch` at `offset`.
    pub fn new(offset: Offset, epoch: LeaderEpoch) -> OffsetAndEpoch {
        OffsetAndEpoch { offset, epoch }
    }
}

impl Ord for OffsetAndEpoch {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.epoch, self.offset).cmp(&(other.epoch, other.offset))
    }
}

impl PartialOrd for OffsetAndEpoch {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for OffsetAndEpoch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.offset, self.epoch)
    }
}

/// A fatal error: the disk failed or the log is inconsistent. The node must halt.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RaftError {
    /// The disk failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The log rejected an operation that a healthy log would accept.
    #[error("metadata log: {what}")]
    Log {
        /// A description of the error.
        what: String,
    },
}

/// The local log of the metadata partition. All operations work on whole v2 record batches.
///
/// Snapshots and `quorum-state` share the log's folder, so implementations must ignore files they do not own.
pub trait ReplicatedLog: Clone {
    /// The first offset in the log, or [`ReplicatedLog::end_offset`] if it is empty.
    fn start_offset(&self) -> Offset;

    /// The offset that the next record will get.
    fn end_offset(&self) -> Offset;

    /// The epoch of the last record; `None` if there is no record.
    fn last_epoch(&self) -> Option<LeaderEpoch>;

    /// Looks up the largest epoch with records that is at most `epoch` in the leader epoch cache (KIP-101).
    /// Returns it with its end offset, which is the start of the next epoch or the log end. `None` if there
    /// is no such epoch.
    fn end_offset_for_epoch(&self, epoch: LeaderEpoch) -> Option<OffsetAndEpoch>;

    /// Appends batches that the caller has validated: CRCs match, offsets are contiguous from the log end,
    /// and epochs never decrease. Not durable until [`ReplicatedLog::flush`].
    ///
    /// # Errors
    /// [`RaftError`]: the node must halt.
    fn append(&mut self, disk: &mut dyn Disk, batches: Bytes) -> Result<(), RaftError>;

    /// Reads up to `max_bytes` of whole batches, starting with the one that contains `from`. Returns at least
    /// one batch, except at the log end. `from` must be between the log's start and end offsets.
    ///
    /// # Errors
    /// [`RaftError`]: the node must halt.
    fn read(&self, disk: &mut dyn Disk, from: Offset, max_bytes: u32) -> Result<Bytes, RaftError>;

    /// Makes all earlier appends and truncations durable.
    ///
    /// # Errors
    /// [`RaftError`]: the node must halt.
    fn flush(&mut self, disk: &mut dyn Disk) -> Result<(), RaftError>;

    /// Removes the records from `offset` on. `offset` is a batch's first offset or the log's end.
    ///
    /// # Errors
    /// [`RaftError`].
    fn truncate_to(&mut self, disk: &mut dyn Disk, offset: Offset) -> Result<(), RaftError>;

    /// Durably empties the log and restarts it at `offset`. Called once a snapshot up to that offset is
    /// durable.
    ///
    /// # Errors
    /// [`RaftError`]: the node must halt.
    fn truncate_fully_and_start_at(&mut self, disk: &mut dyn Disk, offset: Offset) -> Result<(), RaftError>;

    /// Raises the start offset to `offset`, which a snapshot covers and which is at most the high watermark.
    /// Whole segments below it may be deleted.
    ///
    /// # Errors
    /// [`RaftError`]: the node must halt.
    fn raise_start_offset(&mut self, disk: &mut dyn Disk, offset: Offset) -> Result<(), RaftError>;

    /// Marks everything below `offset` as committed. The offset never decreases.
    fn update_high_watermark(&mut self, offset: Offset);
}
