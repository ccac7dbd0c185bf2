//! Workloads, and the client process that runs their producers, consumers and admin clients.
//!
//! A *workload* is a kind of client in a scenario. In this crate, an *app* is one running client of that
//! kind.
//!
//! To add a workload, copy the closest file: `produce.rs`, `consume.rs`, or `bank.rs` for transactions. It has three
//! parts:
//!
//! - The entry implements `Kind`. It has the fields of `[[workload]]`, with a `ClientSet` for the common ones, and
//!   their validation. Its doc comments go into the manual.
//! - The config implements `WorkloadConfig`, and has the settings of one client process.
//! - The app implements `App`. It is the state machine that drives a producer or consumer, and logs the history.
//!
//! Declare the module here and add `"name" => Name(NameEntry)` to `kinds!` in `kind.rs`, with its import. Other crates
//! use the trait and never match on the kind, so they need no change. The config is separate from the entry because the
//! operator and the auditor run workloads that appear in no scenario file.

mod app;
mod bank;
mod callback;
mod clients;
mod config;
mod consume;
mod counter;
mod disabled;
mod drain;
mod kind;
mod lists;
mod named_file;
mod namespace;
mod node;
mod operator;
mod pace;
mod pipeline;
mod poison;
mod probe;
mod processing;
mod produce;
mod records;
mod schedule;
mod schemas;
mod setup;
mod share;
mod skipped;
mod source;
mod steering;
mod stream;
mod timing;
mod transactor;
mod value_size;
mod view;
mod writer;

pub use app::App;
pub use bank::{BankEntry, BankWorkload};
pub use callback::RebalanceCallback;
pub use clients::{ClientSet, dns_ttl};
pub use config::{ClientConfig, Corpus, HostedClients, Keys, Rate, RateError, Share, WorkloadConfig};
pub use consume::{ConsumeEntry, ConsumeWorkload};
pub use drain::DrainWorkload;
pub use kind::{
    ClientContext, ConsumerRole, InvalidField, Kind, Pipeline, ProducerRole, WorkerRole, Workload, topic_name,
};
pub use lists::{ListsEntry, ListsWorkload};
pub use named_file::NamedFile;
pub use namespace::Namespace;
pub use node::{ClientNode, conn_of};
pub use operator::{OperateWorkload, Operation, ScheduledCall};
pub use pace::{Pace, PaceStep, Timetable};
pub use pipeline::{PipelineEntry, PipelineWorkload};
pub use poison::{Poison, PoisonFailure, PoisonHandling};
pub use probe::ProbeEntry;
pub use processing::{ProcessingTime, ProcessingTimeChange};
pub use produce::{ProduceEntry, ProduceWorkload};
pub use records::{Field as RecordField, RecordGenerator, StructuredRecords};
pub use schedule::{RateChange, rate_or_pause};
pub use schemas::{
    Deserializer, FindSchema, KeyAndValue, ReaderSchemas, RegistryUser, SCHEMA_FORMATS, SchemaChange,
    SchemaFile, SchemaFormat, SchemaFormats, Serializer, SerializerError, UserSchema, WriterSchemas,
    serializer_failure,
};
pub use setup::SetupWorkload;
pub use share::{Job, OnFailure, ShareEntry, ShareWorkload};
pub use skipped::SkippedRecord;
pub use source::PollLoop;
pub use steering::Steering;
pub use stream::{Reuse, StreamWorkload};
pub use timing::Lifetime;
pub use value_size::ValueSize;
pub use view::{
    AssignedPartition, BusyReader, ClientView, ConsumerView, ProducerView, TransactionView, WorkerView,
};

#[cfg(test)]
mod tests;
