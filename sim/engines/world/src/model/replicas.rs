//! The logs of a broker, as far as messages reveal them.

use trial_node::{Span, Time};
use trial_sorted::SortedMap;

use super::session::PartitionKey;

/// Maps each log to the time at which its lock is free.
#[derive(Clone, Debug, Default)]
pub(super) struct Replicas(SortedMap<PartitionKey, Time>);

impl Replicas {
    pub(super) fn add(&mut self, key: PartitionKey) {
        self.0.entry(key).or_insert(Time::ZERO);
    }

    pub(super) fn count(&self) -> u64 {
        self.0.len() as u64
    }

    /// Queues an append that holds the log's lock for `held`. Returns its end, which is `alone` if it need not wait.
    pub(super) fn lock(&mut self, key: PartitionKey, held: Span, alone: Time) -> Time {
        let free_at = self.0.entry(key).or_insert(Time::ZERO);
        *free_at = alone.max(*free_at + held);
        *free_at
    }
}
