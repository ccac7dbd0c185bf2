//! Runs nodes on sockets.
//!
//! - [`engine`] drives a scenario's nodes over turmoil or loopback sockets.
//! - [`remote`] connects Trial's clients to a real Kafka cluster.
//! - [`edge`] turns frames from a socket into requests.

#![allow(clippy::disallowed_types, reason = "engines and servers may read the real clock; nodes may not")]

pub mod edge;
pub mod engine;
pub mod remote;
