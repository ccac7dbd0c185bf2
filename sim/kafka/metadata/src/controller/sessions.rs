//! Tracks broker heartbeat sessions (`BrokerHeartbeatManager` in Kafka's source).
//!
//! Sessions are not persisted, so a new controller starts with fresh ones.

use trial_node::{NodeId, Offset, Span, Time};
use trial_sorted::SortedMap;

use crate::image::MetadataImage;

/// A registered broker's session.
#[derive(Clone, Debug)]
pub(super) struct BrokerSession {
    /// The time of the last heartbeat. Registering does not start the session, and fencing does not end it.
    pub(super) last_contact: Option<Time>,
    /// The last metadata offset the broker reported applying.
    pub(super) metadata_offset: Offset,
    pub(super) controlled_shutdown: Option<ControlledShutdown>,
}

/// A controlled shutdown that waits for the other brokers.
#[derive(Clone, Copy, Debug)]
pub(super) struct ControlledShutdown {
    /// The last record that moved leadership away. The other brokers must apply it before this one may exit.
    pub(super) offset: Offset,
    pub(super) since: Time,
    /// True once the shutdown has been reported as blocked.
    pub(super) blocked: bool,
}

impl BrokerSession {
    fn new(last_contact: Option<Time>) -> BrokerSession {
        BrokerSession { last_contact, metadata_offset: Offset::UNKNOWN, controlled_shutdown: None }
    }
}

/// The sessions of all registered brokers.
#[derive(Clone, Debug)]
pub(super) struct Sessions {
    sessions: SortedMap<NodeId, BrokerSession>,
    timeout: Span,
    /// Sessions are checked at multiples of `check_interval` after this time.
    activated: Time,
    check_interval: Span,
    next_end: Option<(Time, NodeId)>,
}

impl Sessions {
    /// A fresh session for every unfenced broker.
    pub(super) fn new(now: Time, timeout: Span, image: &MetadataImage) -> Sessions {
        let brokers = image.brokers().iter();
        let sessions =
            brokers.map(|(id, broker)| (*id, BrokerSession::new((!broker.fenced).then_some(now)))).collect();
        let check_interval = Span(timeout.0 / 8).max(Span::from_millis(1));
        let mut sessions = Sessions { sessions, timeout, activated: now, check_interval, next_end: None };
        sessions.refresh(image);
        sessions
    }

    /// A registered broker's session.
    pub(super) fn get(&self, broker: NodeId) -> &BrokerSession {
        &self.sessions[&broker]
    }

    /// Returns a session for updating. Call [`Sessions::refresh`] afterwards.
    pub(super) fn get_mut(&mut self, broker: NodeId) -> &mut BrokerSession {
        self.sessions.get_mut(&broker).expect("every registered broker has a session")
    }

    /// Tracks a new registration. Call [`Sessions::refresh`] afterwards.
    pub(super) fn start(&mut self, broker: NodeId, last_contact: Option<Time>) {
        self.sessions.insert(broker, BrokerSession::new(last_contact));
    }

    /// Removes a session. Call [`Sessions::refresh`] afterwards.
    pub(super) fn remove(&mut self, broker: NodeId) {
        self.sessions.remove(&broker);
    }

    /// Returns true if the broker sent a heartbeat within the session timeout.
    pub(super) fn is_valid(&self, broker: NodeId, now: Time) -> bool {
        self.get(broker).last_contact.is_some_and(|at| now < at + self.timeout)
    }

    /// The time of the first check that finds the broker's session expired.
    fn end(&self, broker: NodeId) -> Time {
        let expiry = self.get(broker).last_contact.unwrap_or(self.activated) + self.timeout;
        self.activated + self.check_interval.times(expiry.since(self.activated).0 / self.check_interval.0 + 1)
    }

    /// The next time to fence a broker, and that broker.
    pub(super) fn next_end(&self) -> Option<(Time, NodeId)> {
        self.next_end
    }

    /// Recomputes the earliest session expiry.
    pub(super) fn refresh(&mut self, image: &MetadataImage) {
        let unfenced = image.brokers().values().filter(|broker| !broker.fenced);
        self.next_end = unfenced.map(|broker| (self.end(broker.broker_id), broker.broker_id)).min();
    }

    /// The active brokers that have not reported applying the record at `offset`.
    pub(super) fn behind(
        &self,
        image: &MetadataImage,
        offset: Offset,
    ) -> impl Iterator<Item = (NodeId, &BrokerSession)> {
        let unfenced = image.brokers().values().filter(|broker| !broker.fenced);
        unfenced.map(|broker| (broker.broker_id, self.get(broker.broker_id))).filter(move |(_, session)| {
            session.controlled_shutdown.is_none() && session.metadata_offset < offset
        })
    }
}
