//! The group coordinator: committed offsets, classic groups and KIP-848 groups.
//!
//! [`GroupCoordinator`] is the entry point. It owns the groups, offsets and timers of one
//! `__consumer_offsets` partition and routes each request, record and timer to its handler.
//!
//! # Differences from Kafka
//!
//! These are deliberate. `docs/differences-from-kafka.md` has those that matter to users.
//!
//! - The first `JoinGroup` to a new group waits for the group's record to commit before the member is added.
//! - Reads return the latest state and wait for it to commit. Kafka returns the latest committed state.
//! - A member's second `JoinGroup` or `SyncGroup` completes its pending one with `REBALANCE_IN_PROGRESS`.

mod admin;
mod classic;
mod config;
mod consumer;
mod consumer_protocol;
mod context;
mod coordinator;
pub mod inspect;
mod migrant;
mod offsets;
mod reasons;
pub mod record;
mod refusal;
mod share;
mod streams;
#[cfg(test)]
mod tests;
mod timers;
mod topic_hash;

pub use config::{GroupConfig, MigrationPolicy, ServerAssignor};
pub use coordinator::GroupCoordinator;
pub(crate) use refusal::append_error;
pub use share::ShareConfig;
pub use streams::StreamsConfig;
