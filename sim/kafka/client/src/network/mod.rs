//! Broker connections and cluster metadata, shared by the producer, consumer and admin client.

mod backoff;
mod client;
mod config;
mod connection;
mod holdup;
mod metadata;
mod sasl;

pub use backoff::ExponentialBackoff;
pub use client::{Completion, Failure, NetworkClient, Outgoing};
pub use config::NetworkConfig;
pub use holdup::Holdup;
pub use metadata::{LeaderHint, Metadata, Partition, Topic, TopicSlot};
pub use sasl::Login;

#[cfg(test)]
mod tests;
