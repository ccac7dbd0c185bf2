//! The forms in which a file names a [`Target`](crate::Target), whose reader is written by hand.

#![allow(dead_code, reason = "only the JSON Schema is made from these types")]

use schemars::JsonSchema;

#[derive(JsonSchema)]
#[schemars(untagged, title = "target")]
pub(crate) enum TargetForm {
    /// A host such as `"broker-1"`, or a word that stands for hosts.
    #[schemars(extend("examples" = ["broker-1", "controller", "all_brokers", "all_controllers", "all_clients", "sender"]))]
    Name(String),
    Role(Role),
    Many(Vec<TargetForm>),
}

/// The hosts that have a role when the fault strikes. Give exactly one key.
#[derive(JsonSchema)]
#[schemars(rename_all = "snake_case")]
pub(crate) enum Role {
    /// The leader of a partition, such as `"orders-0"`.
    LeaderOf(String),
    /// The other replicas of a partition.
    FollowersOf(String),
    /// The hosts on which a service is processing a partition.
    InstanceOf(String),
    /// A broker by its place in the cluster, counted from 0.
    Broker(u32),
    /// The brokers and controllers in a rack or zone.
    Rack(String),
    /// The same as `rack`.
    Zone(String),
    /// The hosts of a region.
    Region(String),
    /// The hosts of a cluster.
    Cluster(String),
    /// The coordinator of a group.
    GroupCoordinatorOf(String),
    /// The coordinator of a transactional id.
    TransactionCoordinatorOf(String),
    /// The share coordinator of a group and a partition, as in `"workers:jobs-0"`.
    ShareCoordinatorOf(String),
}
