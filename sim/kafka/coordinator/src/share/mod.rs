//! The share coordinator (KIP-932): the durable state of share partitions.
//!
//! A share partition is one group's progress in one partition: a start offset, and the state and delivery count
//! of the records above it. The group coordinator initializes and deletes it, and the partition's leader reads
//! and writes it. [`ShareCoordinator`] keeps it in one partition of `__share_group_state`.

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
