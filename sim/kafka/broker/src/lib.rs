//! A Kafka broker, written as a state machine that does no I/O.
//!
//! - [`Broker`] is a combined broker and controller, driven through [`trial_node::Node`].
//! - [`BrokerConfig`] is its startup configuration.
//! - [`connections`] handles inbound requests, and [`channel`] outbound ones.
//! - [`replica`] stores and replicates partitions.

mod apis;
mod background;
mod broker;
pub mod channel;
mod config;
pub mod connections;
mod controller;
mod conventions;
mod coordinator;
mod gauges;
mod lifecycle;
mod loader;
mod log_dirs;
mod metadata_log;
mod mutations;
mod object_store;
mod pool;
mod published;
mod quorum;
mod quotas;
pub mod replica;
mod security;
mod share;
mod shutdown;
#[cfg(test)]
mod testing;
mod to_controller;
pub mod token;
mod view;

pub use broker::Broker;
pub use config::{BrokerConfig, ProcessRoles};
pub use connections::{BROKER_PORT, CONTROLLER_PORT};
pub use coordinator::{CoordinatorEvent, GroupShard};
pub use gauges::{Gauges, ReplicaGauges, ReplicationGauges};
pub use object_store::OBJECT_STORE_PORT;
pub use pool::MetadataPool;
pub use security::{CLIENT_PORT, TLS_PORT, tls_login};
pub use share::{DeadLetterCounts, ShareGauges, SharePartitionGauges};
pub use token::Token;
