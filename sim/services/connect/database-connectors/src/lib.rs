//! A simulated database for Kafka Connect: `[[table]]`.
//!
//! - `server` is a database host. It changes its tables at their rates, and answers the queries in `protocol`.
//! - `plugins` has the connectors: the JDBC source, the JDBC sinks and Debezium's sources.
//! - `judge` compares table, topic and table.
//!
//! Architecture invariant: the judge never looks into a worker. It reads the database's log and the brokers' logs.
//! Each version of a row names itself in the column `revision`, so the judge finds it in any format without decoding.
//!
//! # Differences from the originals
//!
//! These are deliberate. `docs/differences-from-kafka.md` has those that matter to users.
//!
//! - A poll or a retry waits at least 10 ms, and timestamps have whole milliseconds.
//! - Debezium asks for changes every `poll.interval.ms`, and writes heartbeats no more often. The real one streams.
//! - A crash of MySQL ends the stream between two events, so Debezium connects again. The real task fails if it breaks
//!   inside one.

mod judge;
mod plugins;
mod protocol;
mod row;
mod server;
mod service;
mod table;

pub use judge::{CopyFigures, Figures, SinkFigures, SourceFigures, TableFigures, TablesRecord};
pub use plugins::{plugins, tables_of};
pub use service::Tables;
