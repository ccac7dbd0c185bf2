//! Tracks the changes between two metadata images.

use std::sync::Arc;

use trial_node::{NodeId, TopicIdPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::Uuid;

use super::TopicImage;
use crate::record::ConfigResource;

/// The entries that changed since a broker last applied the image, limited to those it acts on.
///
/// The new values are in the image. An entry listed here but missing there was removed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MetadataDelta {
    /// Brokers that registered, changed or unregistered.
    pub brokers: SortedSet<NodeId>,
    /// Topics that were created.
    pub created_topics: SortedSet<Uuid>,
    /// The last state of each deleted topic. A topic created and deleted within one delta is not listed at
    /// all.
    pub deleted_topics: SortedMap<Uuid, Arc<TopicImage>>,
    /// Partitions that were created or changed and still exist.
    pub partitions: SortedSet<TopicIdPartition>,
    /// Resources whose configs changed.
    pub configs: SortedSet<ConfigResource>,
    /// ACLs that were added or removed.
    pub acls: SortedSet<Uuid>,
    /// True if a quota was set or removed.
    pub quotas: bool,
}

impl MetadataDelta {
    /// Returns true if nothing changed.
    pub fn is_empty(&self) -> bool {
        *self == MetadataDelta::default()
    }
}
