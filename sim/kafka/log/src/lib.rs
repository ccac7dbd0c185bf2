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
//! Data read from the device is verified; cached data is trusted. `Disk::is_cached` says whether the bytes
//! have been in the page cache since power-on. If not, each batch is checked for its checksum and for two
//! things that the checksum doesn't cover: its offsets (no overlap with its neighbors) and its leader epoch.
//! The tail of a log is cached, so a typical fetch pays for just that one call.
//!
//! A failed check is a disk error (`DiskError::Corrupt`). Nothing is served, the log directory goes offline,
//! and the log's recovery point is reset. The next start checks the whole log and truncates it before the
//! damage. That start is unclean, so the controller has removed the replica from the ISR by then (KIP-966),
//! and it fetches what it lost from the leader.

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
pub use uuid_text::decode as parse_uuid;
pub use verification::{FirstWrite, VerificationGuard, VerificationView};
pub use views::{batch_view, record_views};
