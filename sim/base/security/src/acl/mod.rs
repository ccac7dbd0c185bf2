//! Access control lists (KIP-11, KIP-290) and the authorizer that enforces them.

mod authorizer;
mod filter;
mod types;

pub use authorizer::Authorizer;
pub use filter::AclFilter;
pub use types::{Acl, AclOperation, AclPermission, PatternType, ResourceType};

/// Matches any resource name, host or user.
pub const WILDCARD: &str = "*";
/// The name of the one resource of type [`ResourceType::Cluster`].
pub const CLUSTER_NAME: &str = "kafka-cluster";

#[cfg(test)]
mod tests;
