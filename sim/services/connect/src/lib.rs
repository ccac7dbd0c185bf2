//! Kafka Connect: workers that share connectors and tasks, and keep their state in three topics.
//!
//! A [`Worker`] is one process. Its [`Herder`] takes part in the group, replays the topics of [`store`], and runs its
//! share of the connectors and [`task`]s. [`Connect`] and [`ConnectorEntries`] bring workers into scenarios.

mod api;
mod config;
mod files;
mod generator;
mod group;
mod herder;
mod metrics;
mod service;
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
    Connect, ConnectDeployment, ConnectorEntries, ConnectorFile, Connectors, wrong_connector,
    wrong_worker_properties,
};
pub use watch::{ConnectRecord, ConnectorRecord, FAILED_TASK, LastingFailure, WorkersWatch};
pub use worker::Worker;
