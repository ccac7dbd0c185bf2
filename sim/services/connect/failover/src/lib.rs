//! Moves a scenario's producers and groups between clusters, and measures what that costs.
//!
//! A client never changes its cluster. Instead it has a standby in each cluster that a step takes it to, and only one
//! of them runs at a time. They go by the clock, or by the word of a [`Directory`].
//!
//! Architecture invariant: the figures come from the clients' histories and the brokers' logs. Neither a mirror nor
//! the directory is asked.

mod client;
mod directory;
mod inspector;
mod plan;
mod record;
mod service;
mod table;
mod watch;

pub use directory::Directory;
pub use record::{FailoverRecord, Figure, GroupCost, StepCost, TopicCost};
pub use service::Failovers;
