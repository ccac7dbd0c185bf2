//! A server with ksqlDB's REST API, whose definitions live in a command topic.
//!
//! - `api` reads requests and writes ksqlDB's JSON. It changes nothing.
//! - `node` is the process: its connections, and the `Engine` with the executor and the definitions that they share.
//! - `exchange` has a state machine for each kind of request that must wait.
//! - [`Ksql`] is the table `[ksql]` of a scenario, with its watcher.
//!
//! Architecture invariant: the catalog changes only by replaying the command topic, and persistent queries start
//! and stop only because the catalog has changed. A first start and a restart are therefore one path.
//!
//! A command counts only if its sequence number is still free. A request's statements are all compiled before
//! the first runs, up to the first that needs the registry. A persistent query gets every record written
//! after its statement was answered, and a push query every record after its header.

mod api;
mod exchange;
mod node;
mod service;
#[cfg(test)]
mod tests;

use trial_node::Span;

pub use service::{Ksql, KsqlRecord};

/// The simulated port of the server.
const PORT: u16 = 8088;
/// `ksql.service.id`.
const SERVICE_ID: &str = "default_";
/// The time for which a request waits for one thing before it fails.
const PATIENCE: Span = Span::from_secs(30);
