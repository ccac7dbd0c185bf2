//! Hosts the group, transaction and share coordinators. The broker runs one for each partition of
//! `__consumer_offsets`, `__transaction_state` and `__share_group_state` that it leads.
//!
//! - [`Runtime`] loads coordinators, appends their records and holds responses until those are committed.
//! - [`Calls`] matches coordinator responses to client requests.
//! - [`Markers`] tracks WriteTxnMarkers requests in progress.
//! - [`Verifier`] sends verification requests to transaction coordinators (KIP-890).
//! - [`topics`] defines the internal topics.
//!
//! # A request
//!
//! 1. The broker returns NOT_COORDINATOR if it doesn't lead the partition, or COORDINATOR_LOAD_IN_PROGRESS
//!    while loading it.
//! 2. `Coordinator::handle` makes a decision without changing durable state, and asks for one batch to be
//!    appended with `acks=all`.
//! 3. If the append is rejected (no leader, or too few in-sync replicas), `completed` gets the error and
//!    nothing has changed.
//! 4. Otherwise each record goes through `replay` at once. Only `replay` changes durable state.
//! 5. When the high watermark passes the batch, `completed` releases the response. If that takes too long, it
//!    gets REQUEST_TIMED_OUT, and the write may still commit later.
//!
//! A response with no records of its own waits until all earlier appends have committed.
//!
//! When leadership moves, the old coordinator resigns and answers pending requests with NOT_COORDINATOR. The
//! new one reads the whole log in chunks through the same `replay`, then becomes active.
//!
//! A group's records are replayed while their batch lingers. If the append then fails, the coordinator is
//! loaded again.
//!
//! Architecture invariant: a coordinator reveals nothing uncommitted. Responses and markers wait until the
//! records behind them are below the high watermark.
//!
//! # Differences from Kafka
//!
//! These are deliberate. `docs/differences-from-kafka.md` has those that matter to users.
//!
//! - Logs load at one chunk per millisecond plus disk time, one log at a time per coordinator type. Kafka uses a
//!   separate thread. Requests get `COORDINATOR_LOAD_IN_PROGRESS` in the meantime.
//! - A group coordinator reloads its log if a lingering batch is rejected (`group.coordinator.append.linger.ms`), and
//!   the waiting requests get `NOT_COORDINATOR`. Kafka rolls its state back in memory.

mod calls;
mod drive;
mod load;
mod markers;
mod runtime;
mod senders;
mod shard;
mod streams_topics;
pub(crate) mod topics;
mod verifier;

pub(crate) use calls::{Calls, Merge, PartialResponse};
pub(crate) use drive::{Coordinators, UnverifiedCommit};
pub(crate) use markers::{MarkerIndex, Markers};
pub use runtime::inspect::{CoordinatorEvent, GroupShard};
pub(crate) use runtime::{Runtime, RuntimeContext, Settings};
pub(crate) use verifier::{Verification, Verifier};
