//! Drives the broker's registration, heartbeats, unfencing and controlled shutdown (`BrokerLifecycleManager`,
//! KIP-631).

use trial_metadata::{BrokerFeature, MetadataImage};
use trial_node::{Behavior, Decision, Endpoint, Io, KafkaFault, NodeId, Now, Offset, Span, Time};
use trial_wire::messages::broker_registration_request::{Feature, Listener};
use trial_wire::messages::{BrokerHeartbeatRequest, BrokerId, BrokerRegistrationRequest};
use trial_wire::{ErrorCode, RequestKind, ResponseKind, StrBytes, Uuid};

/// The heartbeat interval while catching up with the metadata log.
const CATCH_UP_INTERVAL: Span = Span::from_millis(10);
/// The wait before the second heartbeat of a controlled shutdown.
const SHUTDOWN_INTERVAL: Span = Span::from_millis(50);

/// The broker's lifecycle state (`BrokerState` in Kafka).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BrokerState {
    /// Registering and catching up with the metadata log.
    Starting,
    /// Caught up and waiting to be unfenced.
    Recovery,
    /// Serving clients.
    Running,
    /// Waiting for the controller to move leadership to other brokers.
    PendingControlledShutdown,
    /// Stopping.
    ShuttingDown,
}

/// A lifecycle transition that the broker must act on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LifecycleEvent {
    /// Registration succeeded.
    Registered {
        /// The new broker epoch.
        broker_epoch: i64,
    },
    /// The controller confirmed that the broker has caught up with the metadata log. Emitted once.
    CaughtUp,
    /// The controller unfenced the broker. Emitted only the first time.
    Unfenced,
    /// The controller no longer knows this broker epoch. Call [`BrokerLifecycle::registration_lost`].
    StaleEpoch,
    /// The broker can stop: controlled shutdown has finished or was not needed.
    ShutDown,
}

/// The details a broker sends when it registers.
#[derive(Clone, Debug)]
pub struct BrokerIdentity {
    /// `node.id`.
    pub node_id: NodeId,
    pub cluster_id: StrBytes,
    /// The ids of the online log directories (KIP-858).
    pub log_dirs: Vec<Uuid>,
    /// The previous broker epoch after a clean shutdown, otherwise −1 (KIP-966).
    pub previous_broker_epoch: i64,
    /// The advertised broker endpoint.
    pub endpoint: Endpoint,
    /// `broker.rack`.
    pub rack: Option<StrBytes>,
    /// The supported features.
    pub features: Vec<BrokerFeature>,
}

/// Lifecycle intervals and timeouts.
#[derive(Clone, Copy, Debug)]
pub struct LifecycleConfig {
    pub behavior: Behavior,
    /// `broker.heartbeat.interval.ms`.
    pub heartbeat_interval: Span,
    /// `broker.session.timeout.ms`.
    pub session_timeout: Span,
    /// `initial.broker.registration.timeout.ms`.
    pub registration_timeout: Span,
    /// `log.dir.failure.timeout.ms`.
    pub log_dir_failure_timeout: Span,
}

/// The lifecycle state machine. It keeps at most one request in flight.
#[derive(Clone, Debug)]
pub struct BrokerLifecycle {
    identity: BrokerIdentity,
    config: LifecycleConfig,
    state: BrokerState,
    incarnation_id: Uuid,
    broker_epoch: i64,
    registered: bool,
    /// True once the broker has reported that its registration is gone for good.
    orphaned: bool,
    ready_to_unfence: bool,
    in_flight: bool,
    next_communication: Time,
    communicate_at_once: bool,
    /// The error in the last answer to a registration, unless a later attempt got none.
    refusal: Option<ErrorCode>,
    got_shutdown_response: bool,
    /// The deadline for the first successful registration.
    registration_deadline: Time,
    /// Failed log directories, in order of failure. Every heartbeat lists them (KIP-858).
    offline_log_dirs: Vec<Uuid>,
    /// The number of failures the controller has acknowledged. `offline_sent` is the number in the latest
    /// heartbeat.
    offline_acked: usize,
    offline_sent: usize,
    /// The deadline for the controller to acknowledge all failures.
    directory_failure_deadline: Time,
}

impl BrokerLifecycle {
    /// Creates the state machine for a starting broker, which registers immediately.
    pub fn new(
        identity: BrokerIdentity,
        config: LifecycleConfig,
        now: Now,
        io: &mut Io<'_>,
    ) -> BrokerLifecycle {
        BrokerLifecycle {
            identity,
            config,
            state: BrokerState::Starting,
            incarnation_id: random_uuid(io.rng),
            broker_epoch: -1,
            registered: false,
            orphaned: false,
            ready_to_unfence: false,
            in_flight: false,
            next_communication: now.mono,
            communicate_at_once: false,
            refusal: None,
            got_shutdown_response: false,
            registration_deadline: now.mono + config.registration_timeout,
            offline_log_dirs: Vec::new(),
            offline_acked: 0,
            offline_sent: 0,
            directory_failure_deadline: Time::MAX,
        }
    }

    pub fn state(&self) -> BrokerState {
        self.state
    }

    /// The epoch of the last successful registration; −1 before the first.
    pub fn broker_epoch(&self) -> i64 {
        self.broker_epoch
    }

    /// Returns true if the first registration timed out. The broker must then halt.
    pub fn registration_timed_out(&self, now: Now) -> bool {
        self.registration_deadline <= now.mono && self.state != BrokerState::ShuttingDown
    }

    /// Says why the first registration timed out.
    pub fn registration_failure(&self, knows_controller: bool) -> String {
        let reason = match self.refusal {
            _ if !knows_controller => "it knew of no leader of the quorum".to_owned(),
            Some(error) => format!("the controller last answered {}", error.name()),
            None => format!(
                "the last attempt got no answer within broker.heartbeat.interval.ms={}",
                self.config.heartbeat_interval.as_millis()
            ),
        };
        format!(
            "the broker could not register with the controller within initial.broker.registration.timeout.ms={}: {reason}",
            self.config.registration_timeout.as_millis()
        )
    }

    /// Reports a failed log directory to the controller, as soon as the broker is registered. A nil id is
    /// ignored: that directory was unreadable at startup and never registered.
    pub fn directory_failed(&mut self, now: Now, id: Uuid) {
        if id.is_nil() || !self.identity.log_dirs.contains(&id) {
            return;
        }
        self.offline_log_dirs.push(id);
        if self.directory_failure_deadline == Time::MAX {
            self.directory_failure_deadline = now.mono + self.config.log_dir_failure_timeout;
        }
        if self.registered {
            self.communicate_now(now);
        }
    }

    /// Returns true if a directory failure was not acknowledged in time. The broker must then halt, or it
    /// would remain leader of partitions it cannot serve.
    pub fn directory_failure_timed_out(&self, now: Now) -> bool {
        self.directory_failure_deadline <= now.mono && self.state != BrokerState::ShuttingDown
    }

    /// Returns the next registration or heartbeat, if one is due. `metadata_offset` is the offset of the last
    /// applied metadata record.
    #[inline]
    pub fn poll_request(&mut self, now: Now, metadata_offset: Offset) -> Option<RequestKind> {
        if self.in_flight || now.mono < self.next_communication || self.state == BrokerState::ShuttingDown {
            return None;
        }
        Some(self.next_request(metadata_offset))
    }

    fn next_request(&mut self, metadata_offset: Offset) -> RequestKind {
        self.in_flight = true;
        self.next_communication = Time::MAX;
        self.offline_sent = self.offline_log_dirs.len();
        if self.registered { self.heartbeat(metadata_offset) } else { self.registration() }
    }

    /// Handles the controller's response; `None` means the request timed out.
    pub fn handle_response(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        response: Option<ResponseKind>,
    ) -> Option<LifecycleEvent> {
        self.in_flight = false;
        match response {
            Some(ResponseKind::BrokerRegistration(response)) if response.error_code == 0 => {
                self.broker_epoch = response.broker_epoch;
                self.registered = true;
                self.registration_deadline = Time::MAX;
                self.schedule(now, Span::ZERO);
                Some(LifecycleEvent::Registered { broker_epoch: self.broker_epoch })
            }
            Some(ResponseKind::BrokerHeartbeat(response)) if response.error_code == 0 => {
                self.offline_acked = self.offline_sent;
                if self.offline_acked == self.offline_log_dirs.len() {
                    self.directory_failure_deadline = Time::MAX;
                }
                self.heartbeat_answered(
                    now,
                    response.is_caught_up,
                    response.is_fenced,
                    response.should_shut_down,
                )
            }
            failure => {
                self.note_failure(now, io, failure.as_ref());
                self.communicate_at_once = false;
                self.schedule(now, self.config.heartbeat_interval);

                let Some(ResponseKind::BrokerHeartbeat(response)) = failure else { return None };
                (response.error_code == ErrorCode::StaleBrokerEpoch.code())
                    .then_some(LifecycleEvent::StaleEpoch)
            }
        }
    }

    /// Handles [`LifecycleEvent::StaleEpoch`], once `image`, which ends before `next_offset`, shows the cause.
    /// Kafka's broker just keeps sending heartbeats.
    pub fn registration_lost(&mut self, io: &mut Io<'_>, image: &MetadataImage, next_offset: Offset) {
        let id = self.identity.node_id;
        let (fault, cause) = match image.broker(id) {
            _ if self.orphaned || next_offset.0 <= self.broker_epoch => return,
            Some(current) if current.broker_epoch == self.broker_epoch => return,
            Some(_) => {
                (KafkaFault::LateRegistration, "lost its registration to a dead process's late request")
            }
            None => (KafkaFault::UnregisteredAlive, "was unregistered while it was running"),
        };
        if self.config.behavior.has(fault) {
            self.orphaned = true;
            io.trace(fault.met(None, format!("broker {id} {cause}, and serves nothing until it restarts")));
        } else {
            self.registered = false;
        }
    }

    /// Asks the controller to unfence the broker.
    pub fn set_ready_to_unfence(&mut self, now: Now) {
        self.ready_to_unfence = true;
        self.communicate_now(now);
    }

    /// Begins a controlled shutdown. A broker that is not yet running leads nothing, so it stops immediately.
    pub fn begin_controlled_shutdown(&mut self, now: Now) -> Option<LifecycleEvent> {
        match self.state {
            BrokerState::Running => {
                self.state = BrokerState::PendingControlledShutdown;
                self.communicate_now(now);
                None
            }
            BrokerState::PendingControlledShutdown | BrokerState::ShuttingDown => None,
            BrokerState::Starting | BrokerState::Recovery => {
                self.state = BrokerState::ShuttingDown;
                Some(LifecycleEvent::ShutDown)
            }
        }
    }

    /// Stops sending requests.
    pub fn stop(&mut self) {
        self.state = BrokerState::ShuttingDown;
    }

    /// The next timer deadline, or [`Time::MAX`] if there is none.
    pub fn deadline(&self) -> Time {
        if self.state == BrokerState::ShuttingDown {
            return Time::MAX;
        }
        let communication = if self.in_flight { Time::MAX } else { self.next_communication };
        communication.min(self.registration_deadline).min(self.directory_failure_deadline)
    }

    fn note_failure(&mut self, now: Now, io: &mut Io<'_>, response: Option<&ResponseKind>) {
        self.refusal = match response {
            Some(ResponseKind::BrokerRegistration(response)) => ErrorCode::try_from_code(response.error_code),
            _ => None,
        };

        let LifecycleConfig { heartbeat_interval, session_timeout, .. } = self.config;
        if response.is_none() {
            // The interval is also the timeout of each request.
            let longer = Decision::gave_up("broker.heartbeat.interval.ms", heartbeat_interval, now.mono);
            io.decided([longer.at_most(Span(session_timeout.0 / 2).max(heartbeat_interval))]);
        } else if self.refusal == Some(ErrorCode::DuplicateBrokerRegistration) {
            // The session of the broker's last process has to end first.
            let session = Decision::waited("broker.session.timeout.ms", session_timeout, now.mono);
            io.decided([session.at_least(heartbeat_interval.times(2).min(session_timeout)).since(now.mono)]);
        }
    }

    fn heartbeat_answered(
        &mut self,
        now: Now,
        caught_up: bool,
        fenced: bool,
        shut_down: bool,
    ) -> Option<LifecycleEvent> {
        match self.state {
            BrokerState::Starting => {
                self.schedule(now, CATCH_UP_INTERVAL);
                caught_up.then(|| {
                    self.state = BrokerState::Recovery;
                    LifecycleEvent::CaughtUp
                })
            }
            BrokerState::Recovery => {
                self.schedule(now, self.config.heartbeat_interval);
                (!fenced).then(|| {
                    self.state = BrokerState::Running;
                    LifecycleEvent::Unfenced
                })
            }
            BrokerState::Running => {
                self.schedule(now, self.config.heartbeat_interval);
                None
            }
            BrokerState::PendingControlledShutdown if shut_down => {
                self.state = BrokerState::ShuttingDown;
                Some(LifecycleEvent::ShutDown)
            }
            BrokerState::PendingControlledShutdown => {
                let wait = match self.got_shutdown_response {
                    false => SHUTDOWN_INTERVAL,
                    true => self.config.heartbeat_interval,
                };
                self.got_shutdown_response = true;
                self.schedule(now, wait);
                None
            }
            BrokerState::ShuttingDown => None,
        }
    }

    /// Sends the next request immediately, or right after the one in flight.
    fn communicate_now(&mut self, now: Now) {
        if self.in_flight {
            self.communicate_at_once = true;
        } else {
            self.next_communication = now.mono;
        }
    }

    fn schedule(&mut self, now: Now, wait: Span) {
        let wait = if std::mem::take(&mut self.communicate_at_once) { Span::ZERO } else { wait };
        self.next_communication = now.mono + wait;
    }

    fn registration(&self) -> RequestKind {
        let BrokerIdentity { node_id, cluster_id, log_dirs, previous_broker_epoch, endpoint, rack, features } =
            &self.identity;
        let listener = Listener::default()
            .with_name(StrBytes::from_static_str("PLAINTEXT"))
            .with_host(endpoint.host.clone())
            .with_port(endpoint.port)
            .with_security_protocol(0);
        let features = features.iter().map(|feature| {
            Feature::default()
                .with_name(feature.name.clone())
                .with_min_supported_version(feature.min_supported_version)
                .with_max_supported_version(feature.max_supported_version)
        });
        RequestKind::BrokerRegistration(
            BrokerRegistrationRequest::default()
                .with_broker_id(BrokerId(node_id.0))
                .with_cluster_id(cluster_id.clone())
                .with_incarnation_id(self.incarnation_id)
                .with_listeners(vec![listener])
                .with_features(features.collect())
                .with_rack(rack.clone())
                .with_log_dirs(log_dirs.clone())
                .with_previous_broker_epoch(*previous_broker_epoch),
        )
    }

    fn heartbeat(&self, metadata_offset: Offset) -> RequestKind {
        RequestKind::BrokerHeartbeat(
            BrokerHeartbeatRequest::default()
                .with_broker_id(BrokerId(self.identity.node_id.0))
                .with_broker_epoch(self.broker_epoch)
                .with_current_metadata_offset(metadata_offset.0)
                .with_want_fence(!self.ready_to_unfence)
                .with_want_shut_down(self.state == BrokerState::PendingControlledShutdown)
                .with_offline_log_dirs(self.offline_log_dirs.clone()),
        )
    }
}

/// Generates a version 4 UUID.
pub(crate) fn random_uuid(rng: &mut trial_node::Rng) -> Uuid {
    let mut bytes = [0; 16];
    rng.fill(&mut bytes);
    bytes[6] = bytes[6] & 0x0f | 0x40;
    bytes[8] = bytes[8] & 0x3f | 0x80;
    Uuid::from_bytes(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{TestIo, at};
    use trial_wire::messages::{BrokerHeartbeatResponse, BrokerRegistrationResponse};

    struct Test {
        lifecycle: BrokerLifecycle,
        test_io: TestIo,
    }

    fn test() -> Test {
        let mut test_io = TestIo::new();
        let identity = BrokerIdentity {
            node_id: NodeId(3),
            cluster_id: StrBytes::from_static_str("cluster"),
            log_dirs: [9, 10].map(Uuid::from_u128).into(),
            previous_broker_epoch: -1,
            endpoint: Endpoint::new("broker-3".to_owned(), 9092),
            rack: None,
            features: Vec::new(),
        };
        let config = LifecycleConfig {
            behavior: Behavior::default(),
            heartbeat_interval: Span::from_secs(2),
            session_timeout: Span::from_secs(9),
            registration_timeout: Span::from_secs(60),
            log_dir_failure_timeout: Span::from_secs(30),
        };
        let (lifecycle, _) = test_io.call(|io| BrokerLifecycle::new(identity, config, at(0), io));
        Test { lifecycle, test_io }
    }

    impl Test {
        fn answer(&mut self, ms: u64, response: Option<ResponseKind>) -> Option<LifecycleEvent> {
            self.test_io.call(|io| self.lifecycle.handle_response(at(ms), io, response)).0
        }

        fn heartbeat(&mut self, ms: u64) -> BrokerHeartbeatRequest {
            match self.lifecycle.poll_request(at(ms), Offset(40)) {
                Some(RequestKind::BrokerHeartbeat(heartbeat)) => heartbeat,
                other => panic!("not a heartbeat at {ms} ms: {other:?}"),
            }
        }

        fn running() -> Test {
            let mut test = test();
            assert!(test.lifecycle.poll_request(at(0), Offset(-1)).is_some());
            test.answer(10, registered(17));
            test.heartbeat(10);
            test.answer(11, alive(true, true, false));
            test.lifecycle.set_ready_to_unfence(at(11));
            test.heartbeat(11);
            assert_eq!(test.answer(12, alive(true, false, false)), Some(LifecycleEvent::Unfenced));
            test
        }
    }

    fn registered(broker_epoch: i64) -> Option<ResponseKind> {
        Some(BrokerRegistrationResponse::default().with_broker_epoch(broker_epoch).into())
    }

    fn alive(caught_up: bool, fenced: bool, shut_down: bool) -> Option<ResponseKind> {
        let response = BrokerHeartbeatResponse::default()
            .with_is_caught_up(caught_up)
            .with_is_fenced(fenced)
            .with_should_shut_down(shut_down);
        Some(response.into())
    }

    #[test]
    fn a_broker_registers_catches_up_and_is_unfenced() {
        let mut test = test();
        let Some(RequestKind::BrokerRegistration(request)) = test.lifecycle.poll_request(at(0), Offset(-1))
        else {
            panic!("it registers first");
        };
        assert_eq!((request.broker_id.0, request.listeners[0].port), (3, 9092));
        assert_eq!(test.lifecycle.poll_request(at(5), Offset(-1)), None);
        assert_eq!(test.answer(10, registered(17)), Some(LifecycleEvent::Registered { broker_epoch: 17 }));
        let heartbeat = test.heartbeat(10);
        assert_eq!((heartbeat.broker_epoch, heartbeat.current_metadata_offset), (17, 40));
        assert!(heartbeat.want_fence);
        assert_eq!(test.answer(11, alive(false, true, false)), None);
        assert_eq!(test.lifecycle.deadline(), at(21).mono);
        test.heartbeat(21);
        assert_eq!(test.answer(22, alive(true, true, false)), Some(LifecycleEvent::CaughtUp));
        test.lifecycle.set_ready_to_unfence(at(22));
        assert!(!test.heartbeat(22).want_fence);
        assert_eq!(test.answer(23, alive(true, false, false)), Some(LifecycleEvent::Unfenced));
        assert_eq!(test.lifecycle.state(), BrokerState::Running);
        assert_eq!(test.lifecycle.deadline(), at(2_023).mono);
    }

    #[test]
    fn failed_requests_are_retried_after_one_heartbeat_interval() {
        let mut test = test();
        let mut now = 0;
        for _ in 0..3 {
            assert!(test.lifecycle.poll_request(at(now), Offset(-1)).is_some());
            assert_eq!(test.answer(now, None), None);
            let next = test.lifecycle.deadline().since(at(now).mono).as_millis();
            assert_eq!(next, 2_000);
            now += next + 1;
        }
    }

    #[test]
    fn a_broker_that_cannot_register_stops() {
        let test = test();
        assert!(!test.lifecycle.registration_timed_out(at(59_999)));
        assert!(test.lifecycle.registration_timed_out(at(60_000)));
        assert!(!Test::running().lifecycle.registration_timed_out(at(60_000)));
    }

    #[test]
    fn a_failed_directory_is_reported_until_acknowledged() {
        let mut test = Test::running();
        let failed = Uuid::from_u128(10);
        assert!(test.heartbeat(2_500).offline_log_dirs.is_empty());
        // The directory fails while a heartbeat is in flight.
        test.lifecycle.directory_failed(at(2_501), failed);
        test.answer(2_502, alive(true, false, false));
        assert_eq!(test.lifecycle.deadline(), at(2_502).mono, "the next goes at once");
        assert_eq!(test.heartbeat(2_502).offline_log_dirs, [failed]);
        assert!(!test.lifecycle.directory_failure_timed_out(at(32_500)), "30 s after the failure");
        assert!(test.lifecycle.directory_failure_timed_out(at(32_501)));
        test.answer(2_503, alive(true, false, false));
        assert!(!test.lifecycle.directory_failure_timed_out(at(99_999)));
        assert_eq!(test.heartbeat(4_503).offline_log_dirs, [failed], "every heartbeat names it");
        // Unregistered directories are not reported.
        test.lifecycle.directory_failed(at(4_504), Uuid::nil());
        assert!(!test.lifecycle.directory_failure_timed_out(at(99_999)));
    }

    #[test]
    fn a_controlled_shutdown_waits_for_the_controller() {
        let mut test = Test::running();
        assert_eq!(test.lifecycle.begin_controlled_shutdown(at(100)), None);
        assert!(test.heartbeat(100).want_shut_down);
        assert_eq!(test.answer(101, alive(true, false, false)), None);
        assert_eq!(test.lifecycle.deadline(), at(151).mono);
        test.heartbeat(151);
        assert_eq!(test.answer(152, alive(true, false, false)), None);
        assert_eq!(test.lifecycle.deadline(), at(2_152).mono);
        test.heartbeat(2_152);
        assert_eq!(test.answer(2_153, alive(true, true, true)), Some(LifecycleEvent::ShutDown));
        assert_eq!(test.lifecycle.poll_request(at(9_999), Offset(40)), None);
    }

    #[test]
    fn a_broker_that_does_not_serve_stops_at_once() {
        let mut test = test();
        assert_eq!(test.lifecycle.begin_controlled_shutdown(at(1)), Some(LifecycleEvent::ShutDown));
    }
}
