//! Creates a run's topics on a real cluster, and deletes its topics and groups afterwards.

use std::time::Duration;

use trial_net::remote::{ClusterAdmin, ClusterError, NewTopic};

use super::admin_task::Address;

/// Retry limit for cleanup. The cluster may still be recovering from a fault.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(60);

/// The topics and groups a run owns. Any that remain are deleted on drop.
pub(super) struct ClusterResources {
    address: Address,
    topics: Vec<String>,
    groups: Vec<String>,
}

impl ClusterResources {
    /// Creates the topics. They are cleaned up even if creation fails partway.
    pub fn new(
        address: Address,
        admin: &mut ClusterAdmin,
        topics: &[NewTopic],
        groups: Vec<String>,
    ) -> Result<ClusterResources, ClusterError> {
        let names = topics.iter().map(|topic| topic.name.clone()).collect();
        let mut resources = ClusterResources { address, topics: names, groups: Vec::new() };
        if !topics.is_empty() {
            admin.create_topics(topics)?;
        }
        resources.groups = groups;
        Ok(resources)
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
