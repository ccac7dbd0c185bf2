//! A copy of what the active controller keeps beside its image, for observers.

use trial_node::{NodeId, Offset, Time};
use trial_sorted::SortedMap;

use super::{ControllerConfig, QuorumController};
use crate::config::BrokerConfig;

/// A registered broker's session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Session {
    /// The time of the last heartbeat.
    pub last_contact: Option<Time>,
    /// The last metadata offset that the broker has reported.
    pub metadata_offset: Offset,
    /// The last record that began its controlled shutdown, and the time of that.
    pub shutdown: Option<(Offset, Time)>,
}

/// The times of the next periodic elections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Elections {
    /// Of preferred leaders.
    pub preferred: Option<Time>,
    /// For partitions without a leader.
    pub unclean: Option<Time>,
}

impl QuorumController {
    /// Copies the sessions.
    pub fn inspect_sessions(&self) -> SortedMap<NodeId, Session> {
        let copy = |id: &NodeId| {
            let session = self.sessions.get(*id);
            let shutdown = session.controlled_shutdown.map(|it| (it.offset, it.since));
            let (last_contact, metadata_offset) = (session.last_contact, session.metadata_offset);
            (*id, Session { last_contact, metadata_offset, shutdown })
        };
        self.image.brokers().keys().map(copy).collect()
    }

    /// The times of the next periodic elections.
    pub fn elections_due(&self) -> Elections {
        Elections { preferred: self.balance_due, unclean: Some(self.unclean_check_due) }
    }

    /// The configs as of the activation.
    pub fn configs(&self) -> (&ControllerConfig, &BrokerConfig) {
        (&self.config, &self.broker_config)
    }
}
