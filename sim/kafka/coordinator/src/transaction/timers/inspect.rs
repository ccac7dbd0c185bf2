//! Shows observers what a transaction coordinator is waiting for.

use trial_node::Time;

use crate::transaction::TransactionCoordinator;

impl TransactionCoordinator {
    /// Returns true once the loaded state is known to be committed.
    pub fn is_serving(&self) -> bool {
        self.is_confirmed
    }

    /// Returns true while a change of the transactional id waits for its commit.
    pub fn is_changing(&self, id: &str) -> bool {
        self.ids.get(id.as_bytes()).is_some_and(|entry| entry.pending.is_some())
    }

    /// Counts the transactional ids in memory.
    pub fn id_count(&self) -> usize {
        self.ids.len()
    }

    /// The time of the next scan for transactions that have timed out.
    pub fn next_timeout_scan(&self) -> Option<Time> {
        self.timers.abort
    }

    /// The time at which it next runs that scan or plans it anew.
    pub fn next_timeout_plan(&self) -> Option<Time> {
        self.timers.abort.min(self.timers.replan)
    }

    /// The time of the next scan for idle transactional ids.
    pub fn next_expiry_scan(&self) -> Option<Time> {
        self.timers.expire
    }

    /// The time at which failed appends and markers are tried again.
    pub fn next_retry(&self) -> Option<Time> {
        self.timers.retry
    }
}
