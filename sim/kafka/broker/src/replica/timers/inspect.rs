//! Shows observers a broker's logs, and when it will next look after them.

use trial_log::UnifiedLog;
use trial_node::{Time, TopicIdPartition};

use super::Timer;
use crate::Broker;

impl Broker {
    /// The log of an online replica.
    pub fn stored_log(&self, id: TopicIdPartition) -> Option<&UnifiedLog> {
        self.replicas.partitions.get(&id).map(|partition| &partition.log)
    }

    /// The time of the cleaner's next round.
    pub fn next_cleaning(&self) -> Option<Time> {
        self.replicas.timers.iter().find(|(_, timer)| *timer == Timer::CleanLogs).map(|(at, _)| at)
    }

    /// The time of the next retention check.
    pub fn next_retention_check(&self) -> Option<Time> {
        self.replicas.timers.iter().find(|(_, timer)| *timer == Timer::DeleteOldSegments).map(|(at, _)| at)
    }
}
