//! Tracks broker heartbeat sessions (`BrokerHeartbeatManager` in Kafka's source).
//!
//! Sessions are not persisted, so a new controller starts with fresh ones.

use std::collections::BTreeMap;

use trial_node::{NodeId, Offset, Span, Time};

use crate::image::MetadataImage;

/// A registered broker's session. Ignored while the broker is fenced.
#[derive(Clone, Debug)]
pub(super) struct Session {
    /// The time of the last heartbeat.
    pub(super) last_contact: Time,
    /// The last metadata offset the broker reported applying.
    pub(super) metadata_offset: Offset,
    /// During controlled shutdown, the last record that moved leadership away. The other brokers must apply
    /// it before this one may exit.
    pub(super) controlled_shutdown_offset: Option<Offset>,
}

impl Session {
    pub(super) fn new(now: Time) -> Session {
        Session { last_contact: now, metadata_offset: Offset::UNKNOWN, controlled_shutdown_offset: None }
    }
}

/// The sessions of all registered brokers.
#[derive(Clone, Debug)]
pub(super) struct Sessions {
    sessions: BTreeMap<NodeId, Session>,
    timeout: Span,
    /// The earliest session expiry and its broker.
    next_end: Option<(Time, NodeId)>,
}

impl Sessions {
    /// A fresh session for every registered broker.
    pub(super) fn new(now: Time, timeout: Span, image: &MetadataImage) -> Sessions {
        let sessions = image.brokers().keys().map(|id| (*id, Session::new(now))).collect();
        let mut sessions = Sessions { sessions, timeout, next_end: None };
        sessions.refresh(image);
        sessions
    }

    /// A registered broker's session.
    pub(super) fn get(&self, broker: NodeId) -> &Session {
        &self.sessions[&broker]
    }

    /// Returns a session for updating. Call [`Sessions::refresh`] afterwards.
    pub(super) fn get_mut(&mut self, broker: NodeId) -> &mut Session {
        self.sessions.get_mut(&broker).expect("every registered broker has a session")
    }

    /// Starts a session. Call [`Sessions::refresh`] afterwards.
    pub(super) fn start(&mut self, broker: NodeId, now: Time) {
        self.sessions.insert(broker, Session::new(now));
    }

    /// Removes a session. Call [`Sessions::refresh`] afterwards.
    pub(super) fn remove(&mut self, broker: NodeId) {
        self.sessions.remove(&broker);
    }

    /// The expiry time of an unfenced broker's session.
    pub(super) fn end(&self, broker: NodeId) -> Time {
        self.get(broker).last_contact + self.timeout
    }

    /// The earliest session expiry and its broker.
    pub(super) fn next_end(&self) -> Option<(Time, NodeId)> {
        self.next_end
    }

    /// Recomputes the earliest session expiry.
    pub(super) fn refresh(&mut self, image: &MetadataImage) {
        let unfenced = image.brokers().values().filter(|broker| !broker.fenced);
        self.next_end = unfenced.map(|broker| (self.end(broker.broker_id), broker.broker_id)).min();
    }

    /// The lowest metadata offset applied by an active broker, or `None` if no broker is active.
    pub(super) fn lowest_active_offset(&self, image: &MetadataImage) -> Option<Offset> {
        let sessions =
            image.brokers().values().filter(|broker| !broker.fenced).map(|broker| self.get(broker.broker_id));
        sessions
            .filter(|session| session.controlled_shutdown_offset.is_none())
            .map(|session| session.metadata_offset)
            .min()
    }
}
