//! MirrorMaker 2, as Kafka 4.1.1 has it: three connectors that copy one cluster's records, topics and group offsets
//! to another.
//!
//! [`Mirrors`] runs them on Connect workers of their own, one group for each [`Flow`]. Its watcher compares the logs of
//! the two clusters, and asks the tasks only whether they have finished.

mod codec;
mod connectors;
mod policy;
mod record;
mod service;
mod settings;
mod watcher;

pub use codec::{Checkpoint, Heartbeat, OffsetSync};
pub use connectors::{client_properties, plugins};
pub use policy::ReplicationPolicy;
pub use record::{CopyFigures, GroupRecord, LagPoint, MirrorRecord, MirrorRecords, TopicRecord};
pub use service::{Flow, MirrorDeployment, Mirrors};
pub use settings::{CHECKPOINT_FILTERS, ConfigUse, FlowSettings, Side, config_use, is_unobeyed};
