//! The API that Kafka Connect's connectors implement, with its converters and transforms.
//!
//! A [`Plugin`] stands for a connector class. It checks configs, and makes the [`Connector`] and its [`SourceTask`]s
//! or [`SinkTask`]s. Each of those is a [`Machine`] inside a worker's node, with connections of its own.
//! Between a task and Kafka, a [`Record`] passes its [`Transforms`] and a [`Converter`] for each of its parts.
//!
//! Architecture invariant: nothing here knows workers, their group or their topics.
//!
//! To add a connector class, implement `Plugin`, and list it in `sim/cli/parts/src/services.rs`.

mod class;
mod context;
mod convert;
mod error;
mod harmless;
mod machine;
mod needed_table;
mod offset;
mod plugin;
mod record;
mod settings;
mod transform;

use trial_sorted::SortedMap;

pub use context::{Cluster, Context, Environment, TaskId};
pub use convert::{Converter, ConverterRole};
pub use error::ConnectError;
pub use harmless::is_harmless;
pub use machine::{
    Connector, Errant, FixedTasks, Machine, MetricSink, PutResult, SinkOffsets, SinkTask, SourceTask,
};
pub use needed_table::{NeededTable, TABLES_OF, TablesOf};
pub use offset::{SourceOffset, SourceOffsets, SourcePartition};
pub use plugin::{ConnectorType, Plugin, Plugins};
pub use record::{Acknowledged, Data, Header, Record, SinkRecord, SourceRecord};
pub use settings::{Definition, SettingType, Settings, Validation, has_placeholder, with_prefix};
pub use transform::{OutboxColumns, Placement, Transforms};
pub use trial_java::WholePattern;

/// The release of Debezium that its connectors and its transforms follow.
pub const DEBEZIUM_RELEASE: &str = "3.6.0.Final";

/// The config of a worker, a connector or a task.
pub type Properties = SortedMap<String, String>;
