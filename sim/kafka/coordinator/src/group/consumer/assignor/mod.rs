//! Server-side assignors, which distribute partitions among the members of a KIP-848 group.
//!
//! An assignor is a pure function of the subscriptions, the topics and the previous target assignment. It
//! assigns each partition of a subscribed topic to exactly one subscriber.

use trial_node::TopicIdPartition;
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::Uuid;

use crate::group::ServerAssignor;

mod range;
mod uniform;

pub(in crate::group) type Partitions = SortedSet<TopicIdPartition>;

/// An assignor's view of a member.
#[derive(Clone, Debug)]
pub(super) struct Subscriber<'a> {
    /// `group.instance.id`, if the member is static (KIP-345).
    pub(super) instance_id: Option<&'a str>,
    /// The subscribed topics. All are present in `PartitionCounts`.
    pub(super) topics: SortedSet<Uuid>,
    /// The member's previous target assignment.
    pub(super) target: &'a Partitions,
}

/// The members of a group by member id.
pub(super) type Subscribers<'a> = SortedMap<&'a str, Subscriber<'a>>;

/// The partition count of each subscribed topic.
pub(super) type PartitionCounts = SortedMap<Uuid, i32>;

impl ServerAssignor {
    /// Computes each member's target assignment.
    pub(super) fn assign<'a>(
        self,
        members: &Subscribers<'a>,
        topics: &PartitionCounts,
    ) -> SortedMap<&'a str, Partitions> {
        match self {
            ServerAssignor::Uniform => uniform::assign(members, topics),
            ServerAssignor::Range => range::assign(members, topics),
        }
    }
}

#[cfg(test)]
mod tests;
