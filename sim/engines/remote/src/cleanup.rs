//! Creates a run's topics on a real cluster, and deletes its topics and groups afterwards.

use std::time::Duration;

use trial_remote::{ClusterAdmin, ClusterError, NewTopic};

use crate::admin_task::Address;

/// Retry limit for cleanup. The cluster may still be recovering from a fault.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(60);

/// The topics and groups a run owns. Any that remain are deleted on drop.
pub(crate) struct ClusterResources {
    address: Address,
    topics: Vec<String>,
    groups: Vec<String>,
}

impl ClusterResources {
    pub fn new(address: Address) -> ClusterResources {
        ClusterResources { address, topics: Vec::new(), groups: Vec::new() }
    }

    /// Creates the topics, and returns a note on each setting that was left to the cluster.
    pub fn create(
        &mut self,
        admin: &mut ClusterAdmin,
        topics: &mut [NewTopic],
        groups: Vec<String>,
    ) -> Result<Vec<String>, ClusterError> {
        let created = admin.create_topics_as_allowed(topics);
        self.topics = admin.created_topics().to_vec();
        self.groups = if created.is_ok() { groups } else { Vec::new() };
        created
    }

    /// Deletes the groups and topics. Returns a message for each failure.
    pub fn leave(&mut self) -> Vec<String> {
        let mut left = Vec::new();
        for (kind, names) in [("groups", &mut self.groups), ("topics", &mut self.topics)] {
            let names = std::mem::take(names);
            if names.is_empty() {
                continue;
            }
            let removed = self.address.ask(CLEANUP_TIMEOUT, |admin| match kind {
                "groups" => admin.delete_groups(&names),
                _ => admin.delete_topics(&names),
            });
            if let Err(error) = removed {
                left.push(format!("{kind} {}: {error}", names.join(", ")));
            }
        }
        left
    }
}

impl Drop for ClusterResources {
    fn drop(&mut self) {
        self.leave();
    }
}
