//! Carries out compiled SQL on a cluster, for the prompt (`trial-sql-repl`) and for ksqlDB's port (`trial-ksql-server`).
//!
//! An [`Executor`] has the Kafka clients and the instances of persistent queries. A statement gives it work, and
//! polls for the result: of a call to the [`Cluster`], a record for the [`Writer`], a [`CatchUp`] or a [`Scan`]. The
//! port polls many statements in each step of its node. The prompt polls one, and steps the executor in between.
//!
//! Architecture invariant: nothing here blocks, prints or knows its caller. Where the two callers differ, the
//! executor reports the fact, such as a query that has failed or an open transaction, and the caller decides.

mod catch_up;
mod cluster;
mod commands;
mod config;
mod error;
mod executor;
mod local_tasks;
mod push_results;
mod reader;
mod scan;
#[cfg(test)]
mod tests;
mod writer;

pub use catch_up::{CatchUp, positions};
pub use cluster::{Cluster, LogEnd, TopicEnd, internal_topics, new_topic};
pub use commands::{COMMAND_TOPIC, Command, Definitions, Replayed};
pub use config::{Access, CLIENT_ID, ExecutorConfig, sets_offset_reset};
pub use error::ExecError;
pub use executor::{Caller, Executor};
pub use reader::Fetched;
pub use scan::{Ending, Scan, ScanItem, ScanStep};
pub use writer::{Ticket, Writer};
