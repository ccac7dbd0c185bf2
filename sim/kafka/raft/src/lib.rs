//! The KRaft quorum (KIP-595) as a sans-I/O state machine. It supports pre-vote (KIP-996), fetch-based
//! replication and snapshots (KIP-630), and uses the KIP-853 wire format with a static voter set.
//!
//! To drive a [`Raft`]:
//! 1. Call [`Raft::open`] to rebuild it from disk.
//! 2. Pass events to [`Raft::handle_request`], [`Raft::handle_response`] and [`Raft::handle_failure`], and
//!    call [`Raft::handle_timeout`] at the [`Raft::poll_timeout`] deadline. A leader can also
//!    [`Raft::append`] and [`Raft::resign`]. Call [`Raft::shut_down`] before the node stops.
//! 3. After each call above, drain [`Raft::poll_output`] and apply every [`RaftOutput`].
//! 4. On [`RaftOutput::HighWatermarkAdvanced`], read the new records with [`Raft::read_committed`].
//!
//! Any [`RaftError`] means that the node must halt, because its disk no longer backs its promises.
//!
//! State is durable before any message that depends on it is sent. The vote and epoch are synced to
//! `quorum-state`, a voter flushes before its next fetch, and the leader flushes before it counts towards the
//! majority.
//!
//! # Differences from Kafka
//!
//! These are deliberate. `docs/differences-from-kafka.md` has those that matter to users.
//!
//! - The metadata log before a snapshot is deleted immediately. Kafka keeps up to `metadata.max.retention.bytes` of log
//!   and snapshots.

mod config;
mod election;
mod follower;
pub mod inspect;
mod leader;
mod log;
mod messages;
mod output;
mod peers;
mod poll;
mod quorum_state;
mod raft;
mod role;
mod snapshots;
mod transition;

pub use config::RaftConfig;
pub use log::{OffsetAndEpoch, RaftError, ReplicatedLog};
pub use messages::{METADATA_TOPIC, METADATA_TOPIC_ID};
pub use output::{
    CommittedRead, RaftAppendError, RaftContext, RaftOutput, RaftRequestId, RequestToken, SnapshotError,
};
pub use raft::Raft;
