//! MirrorMaker 2, as Kafka 4.1 has it: three connectors that copy one cluster's records, topics and group offsets
//! to another.

// The service, which uses the rest, comes next.
#![expect(dead_code, unused_imports)]

mod codec;
mod connectors;
mod policy;
mod settings;

pub use codec::{Checkpoint, Heartbeat, OffsetSync};
pub use connectors::plugins;
pub use policy::ReplicationPolicy;
pub use settings::{ConfigUse, FlowSettings, Side, config_use};
