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
//!
//! The command topic is `_confluent-ksql-default__command_topic`.
//!
//! # Limits
//!
//! Each limit is followed by the error or the effect beyond it.
//!
//! - 2 MiB for a body, or for one row of `/inserts-stream`: 413.
//! - 10,000 statements, 1,000 properties, 1,000 variables and 16 MiB of answers in a request: 40000.
//! - 100 persistent queries; 960 KiB for a definition with its schemas: 40001.
//! - 100 push queries: 40003.
//! - 1,000 requests in progress: 42900.
//! - 30 s without an answer from Kafka or the registry: 50000.
//! - 5 s for which an open transaction holds up a pull query that reads a topic: its rows end with the error 50000.
//! - 256 KiB of rows that wait in the server for a slow client: the query pauses.
//!
//! Statements cannot write to or delete `_schemas`, or topics that start with `__` or `_confluent`. Requests cannot set
//! credentials or addresses, and `RUN SCRIPT` is refused, because the server reads no files. A variable cannot add a
//! second statement.
//!
//! # Differences from ksqlDB
//!
//! `docs/services/reference.md` has those that matter most to users. These are the others:
//!
//! - A statement that reuses the `QUERY_ID` of a query that has just been terminated waits up to 10 s for its group.
//! - `IF NOT EXISTS` answers with a `currentStatus` even if the name exists.
//! - Descriptions have no statistics, offsets or tasks, and call hopping windows `TUMBLING`. `SHOW TOPICS EXTENDED` has
//!   no consumers, `SHOW PROPERTIES` lists only the request's properties, and `DESCRIBE FUNCTION` gives each signature
//!   as text.
//! - `/info` gives the version 8.0.0.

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
