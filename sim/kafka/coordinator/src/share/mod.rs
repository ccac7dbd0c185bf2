//! The share coordinator (KIP-932): the durable state of share partitions.
//!
//! A share partition is one group's progress in one partition: a start offset, and the state and delivery count
//! of the records above it. The group coordinator initializes and deletes it, and the partition's leader reads
//! and writes it. [`ShareCoordinator`] keeps it in one partition of `__share_group_state`.
//!
//! 1. A heartbeat that finds a new partition logs it as initializing, and is answered without it.
//! 2. Once that is committed, an `Operation` sends InitializeShareGroupState, with the group epoch as the
//!    state epoch. The group then logs the partition as initialized, and the next heartbeat assigns it.
//! 3. The partition's leader reads the state, which stores its leader epoch and fences its predecessors. Each
//!    write is logged as an update, and every 501st as a snapshot. Where ranges overlap, the higher delivery
//!    count wins, and then the higher state.
//! 4. Every 5 minutes the share coordinator deletes its log below the oldest snapshot in use, and repeats
//!    snapshots that have grown old.
//!
//! Altering offsets initializes a partition again. Deleting offsets or a group first logs the topics as
//! deleting, so that a second request can finish the work.

mod batches;
mod config;
mod coordinator;
mod key;
pub mod messages;
pub mod record;
#[cfg(test)]
pub(crate) mod tests;

pub use batches::StateBatch;
pub use config::ShareCoordinatorConfig;
pub use coordinator::ShareCoordinator;
pub use key::{SharePartitionKey, share_key};
