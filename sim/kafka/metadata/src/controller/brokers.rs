//! Handles broker registration, heartbeats, fencing and controlled shutdown.
//!
//! Corresponds to Kafka's `ClusterControlManager` and parts of `ReplicationControlManager`.

use trial_node::{KafkaFault, KafkaVersion, NodeId, Offset, Time};
use trial_sorted::Sort;
use trial_wire::messages::broker_registration_request::Feature;
use trial_wire::messages::{
    BrokerHeartbeatRequest, BrokerHeartbeatResponse, BrokerRegistrationRequest, BrokerRegistrationResponse,
    UnregisterBrokerRequest, UnregisterBrokerResponse,
};
use trial_wire::{ErrorCode, StrBytes, Uuid};

use super::leaders::BrokerChange;
use super::sessions::ControlledShutdown;
use super::{ControllerResult, QuorumController};
use crate::record::{
    BrokerEndpoint, BrokerFeature, BrokerRegistration, BrokerRegistrationChange, MetadataRecord,
    PartitionRegistration, RESERVED_DIRECTORIES,
};

/// A broker's lifecycle state as seen by the controller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BrokerControlState {
    Fenced,
    Unfenced,
    ControlledShutdown,
    /// Fenced and told to exit.
    ShutdownNow,
}

impl QuorumController {
    /// Handles BrokerRegistration. `next_offset`, the offset of the first returned record, becomes the broker
    /// epoch.
    ///
    /// As in Kafka, the request must list the broker's log directories and a `metadata.version` range that
    /// includes the cluster's level.
    pub fn register_broker(
        &self,
        now: Time,
        request: &BrokerRegistrationRequest,
        next_offset: Offset,
    ) -> ControllerResult<BrokerRegistrationResponse> {
        match self.try_register(now, request, next_offset) {
            Ok((records, broker_epoch)) => {
                let response = BrokerRegistrationResponse::default().with_broker_epoch(broker_epoch);
                ControllerResult::atomic(records, response)
            }
            Err(error) => ControllerResult::answer(
                BrokerRegistrationResponse::default().with_error_code(error.code()).with_broker_epoch(-1),
            ),
        }
    }

    fn try_register(
        &self,
        now: Time,
        request: &BrokerRegistrationRequest,
        next_offset: Offset,
    ) -> Result<(Vec<MetadataRecord>, i64), ErrorCode> {
        if request.cluster_id != self.config.cluster_id {
            return Err(ErrorCode::InconsistentClusterId);
        }
        let broker_id = NodeId(*request.broker_id);
        if broker_id.0 < 0 || request.is_migrating_zk_broker {
            return Err(ErrorCode::InvalidRequest);
        }
        let existing = self.image.broker(broker_id);
        let same = existing.filter(|broker| broker.incarnation_id == request.incarnation_id);
        // From Kafka 4.0 the session outlasts even a clean shutdown, so a restarted broker waits for it (KAFKA-17793).
        let fencing_ends_session = self.behavior().kafka() == KafkaVersion::V3_9;
        let has_session = existing.is_some_and(|broker| !(broker.fenced && fencing_ends_session))
            && self.sessions.is_valid(broker_id, now);
        if has_session && same.is_none() {
            return Err(ErrorCode::DuplicateBrokerRegistration);
        }
        self.check_log_dirs(broker_id, &request.log_dirs)?;
        self.check_features(&request.features)?;

        let mut log_dirs = request.log_dirs.clone();
        log_dirs.stable_sort();
        let registration = BrokerRegistration {
            broker_id,
            broker_epoch: same.map_or(next_offset.0, |broker| broker.broker_epoch),
            incarnation_id: request.incarnation_id,
            end_points: request
                .listeners
                .iter()
                .map(|listener| BrokerEndpoint {
                    name: listener.name.clone(),
                    host: listener.host.clone(),
                    port: listener.port,
                    security_protocol: listener.security_protocol,
                })
                .collect(),
            features: request
                .features
                .iter()
                .map(|feature| BrokerFeature {
                    name: feature.name.clone(),
                    min_supported_version: feature.min_supported_version,
                    max_supported_version: feature.max_supported_version,
                })
                .collect(),
            rack: request.rack.clone(),
            fenced: same.is_none_or(|broker| broker.fenced),
            in_controlled_shutdown: same.is_some_and(|broker| broker.in_controlled_shutdown),
            log_dirs,
        };
        let broker_epoch = registration.broker_epoch;
        // This record must come first, because its offset is the broker epoch.
        let mut records = vec![MetadataRecord::RegisterBroker(registration)];
        if same.is_none() {
            // Unless it shut down cleanly, the old process may have lost unflushed data. Without ELR, it
            // stays in any ISR where it is the last member, since no other replica is known to be complete.
            let clean = existing.is_some_and(|broker| broker.broker_epoch == request.previous_broker_epoch);
            let gone = BrokerChange { unclean_shutdown: !clean, ..BrokerChange::removed(broker_id) };
            self.update_leaders_and_isrs(gone, in_isr_or_eligible(broker_id), &mut records);
        }
        Ok((records, broker_epoch))
    }

    fn check_log_dirs(&self, broker_id: NodeId, log_dirs: &[Uuid]) -> Result<(), ErrorCode> {
        let taken = |dir: &Uuid| {
            self.image
                .brokers()
                .values()
                .any(|broker| broker.broker_id != broker_id && broker.log_dirs.contains(dir))
        };
        let bad = |(i, dir): (usize, &Uuid)| {
            dir.as_u128() < RESERVED_DIRECTORIES || log_dirs[..i].contains(dir) || taken(dir)
        };
        if log_dirs.is_empty() || log_dirs.iter().enumerate().any(bad) {
            return Err(ErrorCode::InvalidRegistration);
        }
        Ok(())
    }

    /// A broker must support every finalized feature at its level.
    fn check_features(&self, supported: &[Feature]) -> Result<(), ErrorCode> {
        for (name, level) in self.image.features() {
            let range = supported.iter().find(|feature| feature.name == *name);
            let fits = |feature: &Feature| {
                (feature.min_supported_version..=feature.max_supported_version).contains(level)
            };
            if !range.is_some_and(fits) {
                return Err(ErrorCode::UnsupportedVersion);
            }
        }
        Ok(())
    }

    /// Handles BrokerHeartbeat. A broker is unfenced once `current_metadata_offset`, the last record it
    /// applied, reaches its own registration.
    pub fn broker_heartbeat(
        &mut self,
        now: Time,
        request: &BrokerHeartbeatRequest,
    ) -> ControllerResult<BrokerHeartbeatResponse> {
        let broker_id = NodeId(*request.broker_id);
        let registration = match self.check_broker_epoch(broker_id, request.broker_epoch) {
            Ok(registration) => registration,
            Err(error) => {
                return ControllerResult::answer(
                    BrokerHeartbeatResponse::default().with_error_code(error.code()),
                );
            }
        };

        // A broker's epoch is the offset of its registration record.
        let caught_up = request.current_metadata_offset >= registration.broker_epoch;
        let (state, mut next) = self.next_state(registration, request, caught_up);
        let mut records = Vec::new();
        if self.take_directories_offline(registration, &request.offline_log_dirs, &mut records) {
            // Defer any state change to the next heartbeat, when these records have been applied.
            next = state;
        } else if state == BrokerControlState::ControlledShutdown && self.may_exit(broker_id) {
            next = BrokerControlState::ShutdownNow;
        }

        if state != next {
            match next {
                BrokerControlState::Fenced | BrokerControlState::ShutdownNow
                    if state != BrokerControlState::Fenced =>
                {
                    self.fence(broker_id, &mut records);
                }
                BrokerControlState::Fenced | BrokerControlState::ShutdownNow => {}
                BrokerControlState::Unfenced => self.unfence(broker_id, &mut records),
                BrokerControlState::ControlledShutdown => {
                    self.begin_controlled_shutdown(broker_id, &mut records)
                }
            }
        }

        let session = self.sessions.get_mut(broker_id);
        session.last_contact = Some(now);
        session.metadata_offset = Offset(request.current_metadata_offset);
        self.sessions.refresh(&self.image);
        if state != next && next == BrokerControlState::ControlledShutdown {
            self.entering_shutdown = Some(broker_id);
        }

        let fenced = matches!(next, BrokerControlState::Fenced | BrokerControlState::ShutdownNow);
        let response = BrokerHeartbeatResponse::default()
            .with_is_caught_up(caught_up)
            .with_is_fenced(fenced)
            .with_should_shut_down(next == BrokerControlState::ShutdownNow);
        ControllerResult::non_atomic(records, response)
    }

    fn next_state(
        &self,
        registration: &BrokerRegistration,
        request: &BrokerHeartbeatRequest,
        caught_up: bool,
    ) -> (BrokerControlState, BrokerControlState) {
        let broker_id = registration.broker_id;
        if registration.fenced {
            let next = if request.want_shut_down {
                BrokerControlState::ShutdownNow
            } else if !request.want_fence && caught_up {
                BrokerControlState::Unfenced
            } else {
                BrokerControlState::Fenced
            };
            return (BrokerControlState::Fenced, next);
        }
        if self.sessions.get(broker_id).controlled_shutdown.is_none() {
            let next = match (request.want_fence, request.want_shut_down) {
                (true, true) => BrokerControlState::ShutdownNow,
                (true, false) => BrokerControlState::Fenced,
                (false, true) if self.leads_any(broker_id) => BrokerControlState::ControlledShutdown,
                (false, true) => BrokerControlState::ShutdownNow,
                (false, false) => BrokerControlState::Unfenced,
            };
            return (BrokerControlState::Unfenced, next);
        }
        (BrokerControlState::ControlledShutdown, BrokerControlState::ControlledShutdown)
    }

    /// Returns true if a broker in controlled shutdown may exit. Its leaderships have already moved, but it
    /// waits until the other brokers know, so clients can find the new leaders.
    fn may_exit(&mut self, broker_id: NodeId) -> bool {
        let Some(shutdown) = self.sessions.get(broker_id).controlled_shutdown else { return false };
        // A dead broker is fenced soon. One that still sends heartbeats a whole session later is stuck.
        let overdue = Some(shutdown.since + self.broker_config.broker_session_timeout);
        let behind = self.sessions.behind(&self.image, shutdown.offset);
        let Some((heard, laggard)) = behind.map(|(id, session)| (session.last_contact, id)).max() else {
            return true;
        };
        if heard <= overdue || shutdown.blocked {
            return false;
        }
        if !self.behavior().has(KafkaFault::ShutdownBlocked) {
            return true;
        }
        self.sessions.get_mut(broker_id).controlled_shutdown =
            Some(ControlledShutdown { blocked: true, ..shutdown });
        let what = format!(
            "broker {broker_id} cannot shut down, because broker {laggard} sends heartbeats but lags in metadata"
        );
        self.faults_met.push(KafkaFault::ShutdownBlocked.met(None, what));
        false
    }

    /// Handles UnregisterBroker.
    pub fn unregister_broker(
        &self,
        request: &UnregisterBrokerRequest,
    ) -> ControllerResult<UnregisterBrokerResponse> {
        let broker_id = NodeId(*request.broker_id);
        let Some(registration) = self.image.broker(broker_id) else {
            let message = format!("Broker ID {broker_id} is not currently registered");
            return ControllerResult::answer(
                UnregisterBrokerResponse::default()
                    .with_error_code(ErrorCode::BrokerIdNotRegistered.code())
                    .with_error_message(Some(StrBytes::from(message))),
            );
        };
        let mut records = Vec::new();
        // Treat this as unclean: if the broker ever returns, its logs may be incomplete.
        let gone = BrokerChange { unclean_shutdown: true, ..BrokerChange::removed(broker_id) };
        self.update_leaders_and_isrs(gone, in_isr_or_eligible(broker_id), &mut records);
        records.push(MetadataRecord::UnregisterBroker { broker_id, broker_epoch: registration.broker_epoch });
        ControllerResult::non_atomic(records, UnregisterBrokerResponse::default())
    }

    /// Returns the broker's registration if the epoch matches.
    pub(super) fn check_broker_epoch(
        &self,
        broker_id: NodeId,
        broker_epoch: i64,
    ) -> Result<&BrokerRegistration, ErrorCode> {
        self.image
            .broker(broker_id)
            .filter(|registration| registration.broker_epoch == broker_epoch)
            .ok_or(ErrorCode::StaleBrokerEpoch)
    }

    fn leads_any(&self, broker_id: NodeId) -> bool {
        let mut partitions = self.image.topics().values().flat_map(|topic| topic.partitions.values());
        partitions.any(|partition| partition.leader == broker_id)
    }

    /// Removes the broker from ISRs, moves leadership away from it and fences it.
    pub(super) fn fence(&self, broker_id: NodeId, records: &mut Vec<MetadataRecord>) {
        self.update_leaders_and_isrs(BrokerChange::removed(broker_id), in_isr(broker_id), records);
        records.push(self.registration_change(broker_id, Some(true), false));
    }

    /// Unfences the broker and holds elections for leaderless partitions.
    fn unfence(&self, broker_id: NodeId, records: &mut Vec<MetadataRecord>) {
        records.push(self.registration_change(broker_id, Some(false), false));
        let leaderless = |partition: &PartitionRegistration| partition.leader == NodeId::NONE;
        self.update_leaders_and_isrs(BrokerChange::added(broker_id), leaderless, records);
    }

    fn begin_controlled_shutdown(&self, broker_id: NodeId, records: &mut Vec<MetadataRecord>) {
        if self.image.broker(broker_id).is_some_and(|broker| !broker.in_controlled_shutdown) {
            records.push(self.registration_change(broker_id, None, true));
        }
        self.update_leaders_and_isrs(BrokerChange::removed(broker_id), in_isr(broker_id), records);
    }

    fn registration_change(
        &self,
        broker_id: NodeId,
        fenced: Option<bool>,
        in_controlled_shutdown: bool,
    ) -> MetadataRecord {
        let broker_epoch = self.image.broker(broker_id).expect("only registered brokers change").broker_epoch;
        MetadataRecord::BrokerRegistrationChange(BrokerRegistrationChange {
            broker_id,
            broker_epoch,
            fenced,
            in_controlled_shutdown,
            log_dirs: None,
        })
    }
}

fn in_isr_or_eligible(broker_id: NodeId) -> impl Fn(&PartitionRegistration) -> bool {
    move |partition| partition.isr.contains(&broker_id) || partition.elr.contains(&broker_id)
}

fn in_isr(broker_id: NodeId) -> impl Fn(&PartitionRegistration) -> bool {
    move |partition| partition.isr.contains(&broker_id)
}
