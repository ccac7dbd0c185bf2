//! MirrorMaker 2, as Kafka 4.1.1 has it: three connectors that copy one cluster's records, topics and group offsets
//! to another.
//!
//! [`Mirrors`] runs them on Connect workers of their own, one group for each [`Flow`]. Its watcher compares the logs of
//! the two clusters, and asks the tasks only whether they have finished.
//!
//! A *flow* is the mirroring from one cluster to another. A mirror does not copy a topic whose name holds its
//! target's alias, so a circle of mirrors comes to an end. The identity policy has no such guard. A scenario
//! in which a topic would circle forever is refused.
//!
//! A copy has other offsets than its original. The mirror writes both offsets of some records to
//! `mm2-offset-syncs.B.internal`: of the first record, after a gap, after `offset.lag.max` records, and of
//! the last record whenever it stores its position.
//!
//! For a group's offset, it takes the last sync at or before that offset, and adds 1 if the group is past it.
//! The result goes to `A.checkpoints.internal`. `sync.group.offsets.enabled` moves a group on the target only
//! forwards, and only while it has no members there.
//!
//! Unlike MirrorMaker, a connector that cannot create its own topic tries again every 5 s. MirrorMaker tries once, and
//! then relies on automatic creation. If the copy of a topic cannot be created, the next attempt comes with the next
//! refresh.
//!
//! Trial always reads a group's offsets on the target before it syncs them. MirrorMaker skips that step if the group
//! had members a moment before, and can then move the group backwards.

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
