//! Sans-IO Kafka clients and the workloads built on them.
//!
//! - [`network`] manages connections, requests and metadata for all clients.
//! - [`producer`], [`consumer`] and [`admin`] are the clients. Each is a state machine driven by its caller.
//! - [`workload`] provides [`ClientNode`], the process that runs on a client host. It drives the clients and
//!   records the history for the checkers.

pub mod admin;
pub mod consumer;
pub mod errors;
pub mod network;
pub mod producer;
pub mod properties;
mod timeout;
pub mod workload;

pub use admin::NewTopic;
pub use workload::{
    App, AssignedPartition, BankEntry, BankWorkload, ClientConfig, ClientContext, ClientNode, ClientView,
    ConsumeEntry, ConsumeWorkload, ConsumerRole, ConsumerView, Corpus, DrainWorkload, HostedClients,
    InvalidField, Keys, Kind, Lifetime, ListsEntry, ListsWorkload, Namespace, OperateWorkload, Operation,
    Pace, Pipeline, PipelineEntry, PipelineWorkload, PollLoop, ProduceEntry, ProduceWorkload, ProducerRole,
    ProducerView, Rate, RateChange, RateError, ScheduledCall, Semantics, SetupWorkload, Share, Stage,
    StreamWorkload, Timetable, TransactionView, ValueSize, Workload, WorkloadConfig, topic_name,
};

#[cfg(test)]
mod testing;
