//! The rules for registration, heartbeats, fencing and controlled shutdown (KIP-631, KIP-841, KIP-858).

use trial_metadata::controller::inspect::Session;
use trial_metadata::{
    BrokerEndpoint, BrokerFeature, BrokerRegistration, MetadataRecord, RESERVED_DIRECTORIES,
};
use trial_node::{KafkaFault, KafkaVersion, NodeId, Offset, Time};
use trial_sorted::Sort;
use trial_wire::messages::{BrokerHeartbeatRequest, BrokerRegistrationRequest};
use trial_wire::{ErrorCode, Uuid};

use super::answer::Answer;
use super::model::{Model, Place};
use crate::controller::require;

impl Model {
    pub fn registered(&self, id: NodeId, epoch: i64) -> Result<BrokerRegistration, ErrorCode> {
        self.image
            .broker(id)
            .filter(|it| it.broker_epoch == epoch)
            .cloned()
            .ok_or(ErrorCode::StaleBrokerEpoch)
    }

    /// The end of a broker's session, if it has ever had one.
    pub fn session_end(&self, id: NodeId) -> Option<Time> {
        Some(self.sessions.get(&id)?.last_contact? + self.session_timeout)
    }

    pub fn register(&mut self, request: &BrokerRegistrationRequest) -> Result<Answer, ErrorCode> {
        let id = NodeId(*request.broker_id);
        let known = self.image.broker(id).cloned();
        let repeated = known.as_ref().filter(|it| it.incarnation_id == request.incarnation_id);
        let is_released =
            self.behavior.kafka() < KafkaVersion::V4_0 && known.as_ref().is_some_and(|it| it.fenced);
        let is_taken =
            repeated.is_none() && !is_released && self.session_end(id).is_some_and(|end| self.now < end);

        require(request.cluster_id == self.config.cluster_id, ErrorCode::InconsistentClusterId)?;
        require(id.0 >= 0 && !request.is_migrating_zk_broker, ErrorCode::InvalidRequest)?;
        require(!is_taken, ErrorCode::DuplicateBrokerRegistration)?;
        let mut new = registration(request, self.next_offset);
        require(self.are_free(id, &new.log_dirs), ErrorCode::InvalidRegistration)?;
        require(self.supports_features(&new), ErrorCode::UnsupportedVersion)?;

        let mut session = Session { last_contact: None, metadata_offset: Offset::UNKNOWN, shutdown: None };
        if let Some(old) = repeated {
            new.broker_epoch = old.broker_epoch;
            new.fenced = old.fenced;
            new.in_controlled_shutdown = old.in_controlled_shutdown;
            session.last_contact = self.sessions[&id].last_contact;
        } else {
            let was_clean = known.is_some_and(|old| old.broker_epoch == request.previous_broker_epoch);
            self.withdraw(id, !was_clean, |it| it.isr.contains(&id) || it.elr.contains(&id));
        }

        let broker_epoch = new.broker_epoch;
        self.sessions.insert(id, session);
        self.records.push(MetadataRecord::RegisterBroker(new));
        Ok(Answer::Registered { broker_epoch })
    }

    /// Returns true if there are directories, and each of these sorted ids is real and unique in the cluster.
    fn are_free(&self, id: NodeId, directories: &[Uuid]) -> bool {
        let others = self.image.brokers().values().filter(|other| other.broker_id != id);
        directories.first().is_some_and(|lowest| lowest.as_u128() >= RESERVED_DIRECTORIES)
            && directories.windows(2).all(|pair| pair[0] != pair[1])
            && others.flat_map(|other| &other.log_dirs).all(|taken| !directories.contains(taken))
    }

    fn supports_features(&self, broker: &BrokerRegistration) -> bool {
        self.image.features().iter().all(|(name, level)| {
            let range = broker.features.iter().find(|feature| feature.name == *name);
            range.is_some_and(|it| it.min_supported_version <= *level && *level <= it.max_supported_version)
        })
    }

    pub fn unregister(&mut self, id: NodeId) -> Result<Answer, ErrorCode> {
        let broker_epoch = self.image.broker(id).ok_or(ErrorCode::BrokerIdNotRegistered)?.broker_epoch;
        self.withdraw(id, true, |it| it.isr.contains(&id) || it.elr.contains(&id));
        self.sessions.remove(&id);
        self.records.push(MetadataRecord::UnregisterBroker { broker_id: id, broker_epoch });
        Ok(Answer::Done)
    }

    pub fn heartbeat(&mut self, request: &BrokerHeartbeatRequest) -> Result<Answer, ErrorCode> {
        let id = NodeId(*request.broker_id);
        let broker = self.registered(id, request.broker_epoch)?;
        // The epoch is the offset of the broker's own registration.
        let is_caught_up = request.current_metadata_offset >= broker.broker_epoch;
        let leads = Place::all(&self.image).any(|place| place.state.leader == id);

        let (is_fenced, should_shut_down) = if self.fail_directories(&broker, &request.offline_log_dirs) {
            (broker.fenced, false)
        } else if broker.fenced {
            (request.want_shut_down || request.want_fence || !is_caught_up, request.want_shut_down)
        } else if let Some(shutdown) = self.sessions[&id].shutdown {
            let may_exit = self.may_exit(shutdown);
            (may_exit, may_exit)
        } else if request.want_shut_down && !request.want_fence && leads {
            self.begin_shutdown(&broker);
            (false, false)
        } else {
            (request.want_shut_down || request.want_fence, request.want_shut_down)
        };

        if is_fenced && !broker.fenced {
            self.fence(broker);
        } else if broker.fenced && !is_fenced {
            self.records.push(MetadataRecord::RegisterBroker(BrokerRegistration { fenced: false, ..broker }));
            self.elect_for_leaderless(Some(id));
        }
        self.sessions.entry(id).and_modify(|session| {
            session.last_contact = Some(self.now);
            session.metadata_offset = Offset(request.current_metadata_offset);
        });
        Ok(Answer::Heartbeat { is_caught_up, is_fenced, should_shut_down })
    }

    pub fn fence(&mut self, broker: BrokerRegistration) {
        let id = broker.broker_id;
        self.withdraw(id, false, |it| it.isr.contains(&id));
        self.sessions.entry(id).and_modify(|session| session.shutdown = None);
        self.records.push(MetadataRecord::RegisterBroker(BrokerRegistration { fenced: true, ..broker }));
    }

    /// Returns true if any of the directories has been online until now.
    fn fail_directories(&mut self, broker: &BrokerRegistration, offline: &[Uuid]) -> bool {
        let id = broker.broker_id;
        let (failed, log_dirs): (Vec<Uuid>, _) = broker.log_dirs.iter().partition(|it| offline.contains(it));
        if failed.is_empty() {
            return false;
        }
        self.withdraw(id, false, |it| failed.contains(&it.directory(id)));
        self.records.push(MetadataRecord::RegisterBroker(BrokerRegistration { log_dirs, ..broker.clone() }));
        true
    }

    fn begin_shutdown(&mut self, broker: &BrokerRegistration) {
        let id = broker.broker_id;
        if !broker.in_controlled_shutdown {
            let leaving = BrokerRegistration { in_controlled_shutdown: true, ..broker.clone() };
            self.records.push(MetadataRecord::RegisterBroker(leaving));
        }
        self.withdraw(id, false, |it| it.isr.contains(&id));

        let last = self.next_offset + (self.records.len() as i64 - 1);
        self.sessions.entry(id).and_modify(|session| session.shutdown = Some((last, self.now)));
    }

    /// A broker may exit once all that stay know the new leaders.
    fn may_exit(&self, (offset, since): (Offset, Time)) -> bool {
        let unfenced = self.image.brokers().values().filter(|broker| !broker.fenced);
        let staying = unfenced.map(|it| &self.sessions[&it.broker_id]).filter(|it| it.shutdown.is_none());
        let heard = staying.filter(|it| it.metadata_offset < offset).map(|it| it.last_contact).max();
        heard.is_none_or(|heard| {
            !self.behavior.has(KafkaFault::ShutdownBlocked) && heard > Some(since + self.session_timeout)
        })
    }
}

/// The registration of a process that has just started.
fn registration(request: &BrokerRegistrationRequest, offset: Offset) -> BrokerRegistration {
    let end_points = request.listeners.iter().map(|it| BrokerEndpoint {
        name: it.name.clone(),
        host: it.host.clone(),
        port: it.port,
        security_protocol: it.security_protocol,
    });
    let features = request.features.iter().map(|it| BrokerFeature {
        name: it.name.clone(),
        min_supported_version: it.min_supported_version,
        max_supported_version: it.max_supported_version,
    });
    let mut log_dirs = request.log_dirs.clone();
    log_dirs.stable_sort();

    BrokerRegistration {
        broker_id: NodeId(*request.broker_id),
        broker_epoch: offset.0,
        incarnation_id: request.incarnation_id,
        end_points: end_points.collect(),
        features: features.collect(),
        rack: request.rack.clone(),
        fenced: true,
        in_controlled_shutdown: false,
        log_dirs,
    }
}
