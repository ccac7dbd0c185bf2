//! Sans-IO Kafka clients.
//!
//! - [`network`] manages connections, requests and metadata for all clients.
//! - [`producer`], [`consumer`], [`share`] and [`admin`] are the clients. Each is a state machine driven by its caller.
//!
//! Architecture invariant: clients build only the newest shape of a request. `trial_wire::older` translates
//! at the connection.

pub mod admin;
pub mod consumer;
pub mod errors;
pub mod network;
pub mod producer;
pub mod properties;
pub mod share;
pub mod timeout;

pub use admin::NewTopic;

#[cfg(any(test, feature = "testing"))]
pub mod testing;
