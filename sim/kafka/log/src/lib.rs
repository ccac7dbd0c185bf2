//! Stores partition logs on disk, using Kafka's file names and formats.
//!
//! - [`UnifiedLog`]: one partition's log. It appends to, reads, truncates, recovers and compacts rolling
//!   segments. It also maintains leader epochs, producer state, and the offset, time and aborted transaction
//!   indexes.
//! - [`log_dir`]: manages `meta.properties`, offset checkpoints and the clean-shutdown marker, and lists and
//!   deletes partitions.
//! - [`dump`]: prints log files as text.
//!
//! # Damaged data
//!
//! As in Kafka, only recovery and the cleaner verify checksums, and recovery trusts whatever was flushed. A read
//! returns a damaged batch as it is, and leaves it to the consumer or follower to notice. It fails only if it
//! cannot find its first batch. A log that has lost flushed records keeps the gap.
//!
//! # Differences from Kafka
//!
//! These are deliberate. `docs/differences-from-kafka.md` has those that matter to users.
//!
//! - Compaction keeps each segment's last batch, empty if necessary, so there is no gap before the next segment. All
//!   logs that are due are cleaned at once, each with a full `log.cleaner.dedupe.buffer.size`.
//! - A log truncated inside a compaction gap ends before the gap. In Kafka it ends at the truncation offset.
//! - Jitter for `segment.jitter.ms` is derived from the base offset, not drawn at random, so all replicas of a
//!   partition roll alike.

mod checkpoint;
pub mod config;
pub mod dump;
mod index;
mod leader_epoch;
pub mod log;
pub mod log_dir;
mod paged;
mod producer_snapshot;
mod producer_state;
mod remote_indexes;
mod segment;
mod txn_index;
mod uuid_text;
mod verification;
mod views;
mod whole_file;

pub use config::{LogConfig, Tiering, TimestampType};
pub use log::{
    AppendError, AppendInfo, AppendOrigin, CleanError, Cleaned, ClosedSegment, FetchData, LogOpen,
    LogReadError, ProducerDescription, RecordFault, RecoveryReport, RejectedRecord, Repair,
    TimestampAndOffset, UnifiedLog,
};
pub use paged::{FixedSize, PagedIter, PagedList};
pub use producer_state::inspect::{CachedBatch, ProducerView, WrittenView};
pub use remote_indexes::RemoteIndexes;
pub use segment::inspect::{IndexedAbort, SegmentView};
pub use uuid_text::{decode as parse_uuid, encode as uuid_text};
pub use verification::{FirstWrite, VerificationGuard, VerificationView};
pub use views::{batch_view, record_views};
