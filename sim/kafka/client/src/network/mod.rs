//! Broker connections and cluster metadata, shared by the producer, consumer and admin client.

mod backoff;
mod client;
mod config;
mod connection;
mod holdup;
mod leaders;
mod metadata;
mod sasl;

pub use backoff::ExponentialBackoff;
pub use client::{Completion, NetworkClient, NetworkFailure, Outgoing};
pub use config::NetworkConfig;
pub use holdup::Holdup;
pub use leaders::{CachedPartition, Leaders};
pub use metadata::{CachedTopic, LeaderHint, Metadata, TopicSlot};
pub use sasl::SaslLogin;

#[cfg(test)]
mod tests;
