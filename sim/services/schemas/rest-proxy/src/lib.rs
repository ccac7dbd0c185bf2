//! A REST proxy for Kafka with Confluent's HTTP API, versions 2 and 3.
//!
//! - `http` takes requests apart, and has the media types and the errors.
//! - `node` is one proxy: its Kafka clients, its consumer instances and the requests in progress.
//! - `api` has a handler for each route. A handler that has to wait runs again from its top.
//! - [`RestProxy`] is the table `[rest]` of a scenario, with its clients and its watcher.
//!
//! Architecture invariant: a read moves its consumer on whether or not the response arrives, as in Confluent's
//! proxy. The watcher finds the harm.

mod api;
mod http;
mod node;
mod service;

pub use service::{RestProxy, RestRecord};

/// The simulated port of every proxy.
const PORT: u16 = 8082;
