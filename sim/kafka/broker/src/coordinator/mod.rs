//! Hosts the group, transaction and share coordinators. The broker runs one for each partition of
//! `__consumer_offsets`, `__transaction_state` and `__share_group_state` that it leads.
//!
//! - [`Runtime`] loads coordinators, appends their records and holds responses until those are committed.
//! - [`Calls`] matches coordinator responses to client requests.
//! - [`Markers`] tracks WriteTxnMarkers requests in progress.
//! - [`Verifier`] sends verification requests to transaction coordinators (KIP-890).
//! - [`topics`] defines the internal topics.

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
