//! Runs nodes on sockets.
//!
//! - [`engine`] drives a scenario's nodes over turmoil or loopback sockets.
//! - [`edge`] turns frames from a socket into requests, and serves the sockets of `trial serve`.
//!
//! Each host has a *kernel*: asynchronous tasks that listen, connect, and read and write frames, with a
//! window of 1 MiB per connection. The *fabric* is the sockets under them. The synchronous `Driver` decodes
//! the frames, delivers inputs and timeouts to nodes, and shows each step to the observer.
//!
//! Turmoil advances time in 1 ms ticks. The TCP engine waits for an event or the next timeout.
//!
//! The driver owns the nodes, not the kernel tasks. So no node is shared, and observers, role lookups and the
//! audit can read nodes just as they do in the world.
//!
//! Network partitions use turmoil's `hold`. Its `partition` drops data that TCP would retransmit.
//!
//! This crate builds on `trial_world`, because all engines share its observers, trace hash, clocks and host
//! control.

#![allow(clippy::disallowed_types, reason = "engines and servers may read the real clock; nodes may not")]

mod crypto;
pub mod edge;
pub mod engine;
pub mod stream;

pub use crypto::crypto_provider;
