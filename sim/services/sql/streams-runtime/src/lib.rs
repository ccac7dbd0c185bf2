//! Runs a plan on a cluster the way Kafka Streams does.
//!
//! - [`Queries`] is the service behind a scenario's `[[query]]`.
//! - An [`Instance`] is one `KafkaStreams` object with one thread. It speaks only Kafka's protocol.
//! - A [`QueryNode`] is a process of a scenario: a server with instances, or a client that sends pull queries.
//! - [`audit`] checks a run's results against the brokers' logs.
//!
//! # How a query runs
//!
//! - **Tasks.** There is one per sub-topology and partition. A task with several inputs takes the record with
//!   the oldest timestamp next.
//! - **Assignment.** The group's leader gives each task to the instance with the most complete state, then
//!   evens the load. A move to an instance that lags too much waits for a warm-up replica and a probing
//!   rebalance. Tasks that stay keep processing, but cannot commit during a rebalance.
//! - **Commits.** An instance flushes its caches and its producer, then commits offsets and stream time.
//!   Under exactly-once, output, changelogs and offsets share one transaction.
//! - **Stores.** A task writes a checkpoint when it closes cleanly. Standbys and at-least-once tasks also do
//!   so after 10,000 changelog records, or later if the store is large. An exactly-once task deletes its
//!   checkpoint when it starts, so after a crash it restores from the beginning.
//! - **Fencing.** An instance that is fenced, or whose commit fails, drops its active tasks and joins again.
//! - **Pull queries.** The client asks any instance, which answers for its partitions and names the hosts of
//!   the others. Each host has one second to respond. Answers include uncommitted writes. A standby or
//!   restoring task that has read nothing of its changelog gives no answer.
//!
//! A *tenure* is the time for which one instance runs a task without interruption.
//!
//! Architecture invariant: a schema id is unknown only when every registry instance says so. Until then, the
//! record waits in its input's queue.
//!
//! # Differences from Kafka Streams
//!
//! `docs/services/reference.md` has those that matter most to users. These are the others:
//!
//! - The assignor measures lag against the most advanced instance instead of the changelog's end, and ignores racks.
//! - The cache is divided among all tasks of the application. A full cache flushes the whole task instead of evicting
//!   the least recently used entries. An expired window is gone once it has been flushed.
//! - A commit also records the changelogs' end offsets, so that a deposed leader cannot cut a restoration short.
//! - A join looks for unmatched records without Kafka's delay of up to a second. As in Kafka, it may hold such a record
//!   back until a later record's window closes.
//! - Internal topics have the names and settings that Kafka Streams gives them without topology optimization, but their
//!   records are in Trial's own encoding.

mod assignor;
pub mod audit;
mod changelog_reader;
mod collector;
mod commit_metadata;
mod encoding;
mod inputs;
mod inserts;
mod instance;
mod journal;
mod node;
pub mod properties;
mod pull;
mod report;
mod schema_link;
pub mod secret;
mod service;
mod settings;
mod state_directory;
mod task;
mod topics;
mod view;
mod watcher;

pub use inserts::InsertWorkload;
pub use instance::{Instance, InstanceConfig, transactional_id};
pub use node::{QUERY_PORT, QueryNode, QueryNodeConfig, ServerConfig};
pub use pull::{PullConfig, PullStats};
pub use report::{PullRecord, QueryRecord, RestorationRecord, StoreRecord, TaskRecord, TopologyNode};
pub use schema_link::SchemaLink;
pub use service::{ExpectedQuery, Queries, QueryEntry, catalogs};
pub use settings::{Settings, VersionNeed};
pub use task::TaskId;
pub use topics::internal_topic;
pub use view::{InstanceState, InstanceView, TaskRole, TaskView};
