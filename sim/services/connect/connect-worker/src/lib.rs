//! Kafka Connect: workers that share connectors and tasks, and keep their state in three topics.
//!
//! A [`Worker`] is one process. Its [`Herder`] takes part in the group, replays the topics of [`store`], and runs its
//! share of the connectors and [`task`]s. [`Connect`] and [`ConnectorEntries`] bring workers into scenarios.
//!
//! Workers rebalance as Kafka's do:
//!
//! - When a worker joins, one rebalance revokes tasks from the others, and the next assigns them.
//! - A lost worker's tasks wait for `scheduled.rebalance.max.delay.ms`. A lost leader's are assigned at once,
//!   since the new leader does not know that they were lost.
//! - A worker stops its tasks after `heartbeat.interval.ms` without a coordinator. If it was paused beyond
//!   its session, its tasks run twice when it wakes up.
//!
//! The file connectors ask the server to read and write for them, so they do no I/O either. The source's
//! offset counts bytes. Kafka's counts characters, and so repeats text after a restart if the file is not
//! ASCII.
//!
//! # Differences from Kafka
//!
//! These are deliberate. `docs/differences-from-kafka.md` has those that matter to users.
//!
//! - A worker that is behind in the config topic stays in the group, and starts nothing until it has caught up. Kafka's
//!   leaves after `worker.sync.timeout.ms`.
//! - An exactly-once task waits until the leader has fenced its predecessors. In Kafka it fails if the call to the
//!   leader fails.
//! - One consumer and one producer serve a worker's three topics. The consumer's fetches wait 2 s. Kafka has a pair per
//!   topic, and 500 ms.
//! - A stored task config holds the whole connector config, since a task of Kafka's reads nothing else.

mod api;
mod config;
mod files;
mod generator;
mod group;
mod herder;
mod metrics;
pub mod original;
pub mod secret;
mod service;
mod stand_in;
pub mod store;
pub mod task;
mod watch;
mod worker;

pub use config::{DeclaredConnector, ExactlyOnce, PORT, StorageTopic, WorkerConfig, WorkerSettings};
pub use files::{ConnectFiles, FileOrder, READ_MAX, file_plugins};
pub use generator::Generator;
pub use herder::{
    ConnectorOffsets, Counts, Herder, HerderError, HerderEvent, LeaderCall, RebalanceFigures, Reply, Request,
    Ticket,
};
pub use metrics::exporter;
pub use service::{
    Connect, ConnectDeployment, ConnectorEntries, Connectors, wrong_connector, wrong_worker_properties,
};
pub use stand_in::stand_ins;
pub use watch::{ConnectRecord, ConnectorRecord, FAILED_TASK, LastingFailure, WorkersWatch};
pub use worker::Worker;
