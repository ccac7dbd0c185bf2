//! Runs a plan on a cluster the way Kafka Streams does.
//!
//! - [`Queries`] is the service behind a scenario's `[[query]]`.
//! - An [`Instance`] is one `KafkaStreams` object with one thread. It speaks only Kafka's protocol.
//! - A [`QueryNode`] is a process of a scenario: a server with instances, or a client that sends pull queries.
//! - [`audit`] checks a run's results against the brokers' logs.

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
mod service;
mod settings;
mod state_directory;
mod task;
mod topics;
mod view;
mod watcher;

pub use inserts::{InsertWorkload, InsertedRow};
pub use instance::{Instance, InstanceConfig, transactional_id};
pub use node::{QUERY_PORT, QueryNode, QueryNodeConfig, ServerConfig};
pub use pull::{PullConfig, PullStats};
pub use report::{PullRecord, QueryRecord, RestorationRecord, StoreRecord, TaskRecord, TopologyNode};
pub use schema_link::SchemaLink;
pub use service::{ExpectedQuery, Queries, QueryEntry, catalogs, has_streams_group};
pub use settings::{Settings, VersionNeed};
pub use task::TaskId;
pub use topics::internal_topic;
pub use view::{InstanceState, InstanceView, StoreView, TaskRole, TaskView};
