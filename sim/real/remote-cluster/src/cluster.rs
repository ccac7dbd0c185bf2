//! A real cluster, as every command that takes `--bootstrap` reaches it.
//!
//! Every such command therefore connects, checks disk space and cleans up alike.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use trial_node::RunMark;

use crate::address::ClusterAddress;
use crate::admin::{ClusterAdmin, ClusterInfo, TopicSpec};
use crate::cleanup::{Cleanup, Leftover, Resource};
use crate::error::ClusterError;
use crate::space::FreeSpace;

/// The time for which a clean-up is retried unless faults were injected. A saturated broker may need a moment
/// before it accepts connections again.
pub const CLEANUP_PATIENCE: Duration = Duration::from_secs(10);

/// A connection to a real cluster, and the temporary topics and groups on it. Any that remain are deleted on drop.
pub struct RemoteCluster {
    address: ClusterAddress,
    admin: ClusterAdmin,
    cleanup: Cleanup,
}

impl RemoteCluster {
    /// Connects and fetches the cluster's metadata. For `interrupt`, see [`ClusterAdmin::stop_waiting_on`].
    ///
    /// # Errors
    /// [`ClusterError`] if no bootstrap broker is usable, or an advertised broker is unreachable.
    pub fn connect(
        address: ClusterAddress,
        interrupt: Arc<AtomicBool>,
    ) -> Result<RemoteCluster, ClusterError> {
        let mut admin = ClusterAdmin::connect(&address.bootstrap, &address.security)?;
        admin.stop_waiting_on(interrupt.clone());

        let mut known = address.clone();
        known.bootstrap.extend(admin.info().brokers.iter().map(|broker| broker.endpoint.clone()));
        let cleanup = Cleanup::new(address.clone(), known, interrupt);
        Ok(RemoteCluster { address, admin, cleanup })
    }

    /// The address that the user gave.
    pub fn address(&self) -> &ClusterAddress {
        &self.address
    }

    /// The address with every broker added, in case the bootstrap servers go down.
    pub fn known_address(&self) -> &ClusterAddress {
        self.cleanup.known_address()
    }

    /// The metadata fetched on connect.
    pub fn info(&self) -> &ClusterInfo {
        self.admin.info()
    }

    /// The number of brokers.
    pub fn brokers(&self) -> u32 {
        self.info().brokers.len() as u32
    }

    /// The admin client. Topics that are created through it stay on the cluster.
    pub fn admin(&mut self) -> &mut ClusterAdmin {
        &mut self.admin
    }

    /// Asks for the brokers' free disk space. It is unknown if this login may not describe the log directories.
    pub fn free_space(&mut self) -> FreeSpace {
        FreeSpace::of(&self.admin.log_dirs().unwrap_or_default())
    }

    /// Creates topics as [`ClusterAdmin::create_topics_as_allowed`] does. The clean-up deletes them again, with
    /// their subjects.
    ///
    /// # Errors
    /// [`ClusterError`]. Topics that may exist all the same are still cleaned up.
    pub fn create_temporary_topics(&mut self, topics: &mut [TopicSpec]) -> Result<Vec<String>, ClusterError> {
        // The process may have to end while the request is under way.
        self.cleanup.add(Resource::Topics, topics.iter().map(|topic| topic.name.clone()));
        let notes = self.admin.create_topics_as_allowed(topics);

        self.cleanup.retain(Resource::Topics, |name| self.admin.created_topics().contains(name));

        let created = topics.iter().filter(|topic| self.admin.created_topics().contains(&topic.name));
        let subjects =
            created.flat_map(|topic| ["key", "value"].map(|part| format!("{}-{part}", topic.name)));
        self.cleanup.add(Resource::Subjects, subjects);
        notes
    }

    /// Has the clean-up delete these topics, which an earlier process has left behind.
    pub fn add_temporary_topics(&mut self, topics: impl IntoIterator<Item = String>) {
        self.cleanup.add(Resource::Topics, topics);
    }

    /// Has the clean-up delete these groups, if they exist by then.
    pub fn add_temporary_groups(&mut self, groups: impl IntoIterator<Item = String>) {
        self.cleanup.add(Resource::Groups, groups);
    }

    /// Has the clean-up delete the subjects with this prefix that the command has written to.
    pub fn add_temporary_subjects(&mut self, prefix: String) {
        self.cleanup.add(Resource::Subjects, [prefix]);
    }

    /// Deletes the temporary groups, topics and subjects, and returns those that stay. Transient errors are retried for
    /// `patience`.
    pub fn clean_up(&mut self, patience: Duration) -> Vec<Leftover> {
        self.cleanup.run_on(Some(&mut self.admin), patience)
    }

    /// Returns the clean-up, for another thread to run.
    pub fn shared_cleanup(&self) -> Cleanup {
        self.cleanup.clone()
    }
}

impl Drop for RemoteCluster {
    fn drop(&mut self) {
        self.clean_up(CLEANUP_PATIENCE);
    }
}

/// Returns the prefix for a run's topics, groups and transactional ids.
pub fn prefix(mark: RunMark) -> String {
    const DIGITS: &[u8; 32] = b"0123456789abcdefghjkmnpqrstvwxyz";
    let digits = (0..8).map(|place| char::from(DIGITS[(mark.0 >> (place * 5)) as usize % 32]));
    format!("trial-{}-", digits.collect::<String>())
}
