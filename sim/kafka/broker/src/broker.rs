//! The broker's top-level state machine. It routes each input to a component and executes the outputs.

use std::fmt::Display;
use std::sync::Arc;

use trial_metadata::{BootstrapFeatures, StaticConfig, supported_features};
use trial_node::{
    Decision, HaltReason, Input, Io, Node, NodeId, Now, OpenError, Signal, Span, Time, TraceEvent,
};
use trial_sorted::SortedSet;
use trial_wire::api::{latest, latest_in};
use trial_wire::message::request_api;
use trial_wire::messages::CreateTopicsRequest;
use trial_wire::{ApiKey, RequestKind, ResponseKind, StrBytes, TopicName, Uuid};

use crate::apis::delete_topics::MeantTopics;
use crate::background::Background;
use crate::channel::{ChannelCompletion, ChannelError, ChannelId, ChannelPurpose, Channels};
use crate::connections::{CONTROLLER_PORT, Connections};
use crate::controller::ActiveController;
use crate::coordinator::{Coordinators, Verification, topics};
use crate::lifecycle::{BrokerIdentity, BrokerLifecycle, BrokerState, LifecycleConfig, LifecycleEvent};
use crate::loader::SnapshotDue;
use crate::object_store::StoreClient;
use crate::published::PublishedMetadata;
use crate::quorum::{Quorum, env};
use crate::quotas::Quotas;
use crate::reasons::Scope;
use crate::replica::{self, ReplicaContext, ReplicaManager, ReplicaOutput, RequestFailure};
use crate::security::Security;
use crate::share::Shares;
use crate::shutdown::Phase;
use crate::to_controller::{ControllerResponse, ToController};
use crate::{BrokerConfig, ProcessRoles, Token, apis, log_dirs};

/// The timeout for a forwarded request (fixed at 60 s in Kafka).
const FORWARDING_TIMEOUT: Span = Span::from_secs(60);
/// The origin of a forwarded request.
#[derive(Clone, Debug)]
enum Forwarded {
    /// A client request, with the response to send on timeout.
    Client { token: Token, timed_out: Box<ResponseKind>, meant: MeantTopics },
    /// The broker's own request to auto-create a topic.
    AutoCreation { topic: TopicName },
    /// Its request for the internal topics of a streams group, and the pause after a failure.
    StreamsTopics { topics: Vec<TopicName>, backoff: Span },
}

/// A Kafka server: a broker, a controller, or both in one process.
///
/// Each call to [`Node::handle`] processes one input, then polls the components that it may concern until all are idle.
#[derive(Clone)]
pub struct Broker {
    pub(crate) config: BrokerConfig,
    pub(crate) static_config: Arc<StaticConfig>,
    /// The initial feature levels of a new cluster.
    pub(crate) features: BootstrapFeatures,
    /// `static_config` with the cluster's dynamic configs applied.
    pub(crate) effective: trial_metadata::BrokerConfig,
    pub(crate) security: Security,
    pub(crate) connections: Connections,
    pub(crate) quotas: Quotas,
    pub(crate) channels: Channels,
    pub(crate) store: StoreClient,
    pub(crate) quorum: Quorum,
    pub(crate) quorum_changed: bool,
    pub(crate) controller: Option<ActiveController>,
    pub(crate) published: PublishedMetadata,
    pub(crate) snapshot_due: SnapshotDue,
    pub(crate) lifecycle: BrokerLifecycle,
    /// True if the metadata shows this incarnation of the broker as unfenced.
    pub(crate) unfenced: bool,
    pub(crate) replicas: ReplicaManager,
    metadata_log_dir: String,
    pub(crate) coordinators: Coordinators,
    pub(crate) shares: Shares,
    /// The last id assigned to an internal request or waiter.
    pub(crate) last_id: u64,
    /// True once the broker has caught up with the metadata log. Replicas ignore metadata until then.
    pub(crate) caught_up: bool,
    /// The time at which its logs will have loaded, while they are loading.
    pub(crate) loaded_at: Option<Time>,
    lifecycle_requests: ToController<()>,
    replication_requests: ToController<replica::RequestId>,
    forwarding: ToController<Forwarded>,
    pub(crate) auto_creating: SortedSet<TopicName>,
    pub(crate) phase: Phase,
    pub(crate) background: Background,
    /// A fatal error that halts the node at the end of this step.
    pub(crate) fatal: Option<String>,
}

impl Node for Broker {
    type Config = BrokerConfig;

    fn open(config: BrokerConfig, io: &mut Io<'_>, now: Now) -> Result<Broker, OpenError> {
        let endpoint = config.broker_endpoint()?;
        let static_config = Arc::new(config.static_config()?);
        let features = config.bootstrap_features()?;
        let published = PublishedMetadata::new(&config, static_config.clone());
        let effective =
            trial_metadata::BrokerConfig::resolve(&static_config, &published.image, config.node_id);

        let directories = log_dirs::open(&config, &effective, io)?;
        let previous_broker_epoch = log_dirs::previous_broker_epoch(&directories);
        let metadata_log_dir = directories[0].path.clone();
        let quorum = Quorum::open(&config, &effective, &metadata_log_dir, io, now)?;
        let replicas = ReplicaManager::open(config.node_id, effective.clone(), io.disk, directories, now);

        let coordinators = Coordinators::new(&effective, now.mono);
        let quotas = Quotas::new(&effective);
        let security = Security::new(&effective);

        let identity = BrokerIdentity {
            node_id: config.node_id,
            cluster_id: config.cluster_id.clone(),
            log_dirs: replicas.online_directories(),
            previous_broker_epoch,
            endpoint,
            rack: config.rack.clone(),
            features: supported_features(config.behavior),
        };
        let lifecycle_config = LifecycleConfig {
            behavior: config.behavior,
            heartbeat_interval: effective.broker_heartbeat_interval,
            session_timeout: effective.broker_session_timeout,
            registration_timeout: effective.initial_broker_registration_timeout,
            log_dir_failure_timeout: effective.log_dir_failure_timeout,
        };
        let lifecycle = BrokerLifecycle::new(identity, lifecycle_config, now, io);

        let client_id = StrBytes::from(config.node_id.to_string());
        // KAFKA-14392: give up on a controller early enough to try another before the session ends.
        let lifecycle_timeout = effective.broker_heartbeat_interval;
        let mut broker = Broker {
            config,
            static_config,
            features,
            effective,
            security,
            connections: Connections::default(),
            quotas,
            channels: Channels::new(client_id),
            store: StoreClient::default(),
            quorum,
            quorum_changed: true,
            controller: None,
            published,
            snapshot_due: SnapshotDue::new(now),
            lifecycle,
            unfenced: false,
            replicas,
            metadata_log_dir,
            coordinators,
            shares: Shares::default(),
            last_id: 0,
            caught_up: false,
            loaded_at: None,
            lifecycle_requests: ToController::new(ChannelPurpose::Lifecycle, lifecycle_timeout),
            replication_requests: ToController::new(ChannelPurpose::Replication, Span(u64::MAX)),
            forwarding: ToController::new(ChannelPurpose::Forwarding, FORWARDING_TIMEOUT),
            auto_creating: SortedSet::new(),
            phase: Phase::Running,
            background: Background::Awake,
            fatal: None,
        };

        if broker.is_broker() {
            io.trace(TraceEvent::BrokerStarted);
        } else {
            // A node that never registers gets no replicas and keeps its client listener closed.
            broker.lifecycle.stop();
        }
        broker.settle(now, io);
        Ok(broker)
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.replicas.clear_changed(io.disk);
        self.coordinators.clear_changed();
        self.quorum_changed = false;
        if self.phase == Phase::Halted {
            return;
        }

        self.background.wake_for_input(&input, now.mono);

        match input {
            Input::Timeout => self.timeout(now, io),
            Input::Connected { conn } => {
                if !self.channels.connected(now, io, conn) {
                    self.store.connected(io, conn);
                }
            }
            // Kafka opens its client listener only when the broker is ready to serve.
            Input::Accepted { conn, port } if port != CONTROLLER_PORT && !self.serves() => io.close(conn),
            Input::Accepted { conn, port } => self.accepted(conn, port),
            Input::Closed { conn, .. } => {
                if self.connections.closed(conn) {
                    self.quotas.closed(conn);
                    self.quorum.closed(conn);
                } else if !self.channels.closed(now, io, conn) {
                    self.store_closed(now, io, conn);
                }
            }
            Input::Request { conn, request } => self.connections.request(conn, request),
            Input::Response { conn, response } => {
                self.channels.response(now, io, conn, response);
            }
            Input::HttpResponse { conn, response } if self.store.owns(conn) => {
                self.store_responded(now, io, conn, *response)
            }
            // Kafka reads the first bytes as an absurd length, and hangs up.
            Input::HttpRequest { conn, .. } | Input::HttpResponse { conn, .. } => {
                self.connections.close(io, conn)
            }
            Input::Signal(Signal::Terminate) => self.terminate(now, io),
            Input::Signal(Signal::ResignQuorumLeadership) => self.resign(now, io),
        }

        self.settle(now, io);
    }

    fn poll_timeout(&self) -> Option<Time> {
        let background = match self.background {
            Background::Asleep { until } => until,
            Background::Awake => self.background_deadline(),
        };
        let replicas = self.replicas.poll_timeout().unwrap_or(Time::MAX);
        let deadline =
            background.min(replicas).min(self.channels.deadline()).min(self.connections.deadline());
        (self.phase != Phase::Halted && deadline != Time::MAX).then_some(deadline)
    }
}

impl Broker {
    /// Returns false for a dedicated controller.
    pub fn is_broker(&self) -> bool {
        self.config.roles != ProcessRoles::Controller
    }

    /// Records a fatal error. The node halts at the end of the step.
    pub(crate) fn fail(&mut self, why: &dyn Display) {
        self.fatal.get_or_insert_with(|| why.to_string());
    }

    /// Calls [`Broker::fail`] if `done` is an error.
    pub(crate) fn fail_on_error<E: Display>(&mut self, done: Result<(), E>) {
        if let Err(error) = done {
            self.fail(&error);
        }
    }

    /// Runs `call` with the replica manager and its context.
    pub(crate) fn replicate<T>(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        call: impl FnOnce(&mut ReplicaManager, &mut ReplicaContext<'_>) -> T,
    ) -> T {
        let mut ctx =
            ReplicaContext { now, disk: &mut *io.disk, rng: &mut *io.rng, metadata: &self.published };
        call(&mut self.replicas, &mut ctx)
    }

    /// Forwards a client request to the active controller and relays the response (KIP-590). Sends
    /// `timed_out` if none arrives in time.
    pub(crate) fn forward(&mut self, now: Now, token: Token, body: RequestKind, timed_out: ResponseKind) {
        let meant = MeantTopics::of(&body, &self.published.image);
        let tag = Forwarded::Client { token, meant, timed_out: Box::new(timed_out) };
        let name = self.forwarded_name(token);
        self.forwarding.enqueue_as(now, tag, token.api_version, body, name);
    }

    /// Asks the active controller to create a topic, unless a request is already pending. Internal topics get
    /// their own settings; others get the cluster defaults.
    pub(crate) fn auto_create_topic(&mut self, now: Now, topic: TopicName) {
        if !self.auto_creating.insert(topic.clone()) {
            return;
        }
        let creatable = topics::creatable(&self.effective, topic.clone());
        let timeout_ms = i32::try_from(self.effective.request_timeout.as_millis()).expect("validated to fit");
        let request = CreateTopicsRequest::default().with_topics(vec![creatable]).with_timeout_ms(timeout_ms);
        let tag = Forwarded::AutoCreation { topic };
        self.forwarding.enqueue(now, tag, latest(ApiKey::CreateTopics), request.into());
    }

    /// Asks the active controller for the internal topics of a streams group.
    pub(crate) fn forward_streams_topics(&mut self, now: Now, request: CreateTopicsRequest, backoff: Span) {
        let timeout_ms = i32::try_from(self.effective.request_timeout.as_millis()).expect("validated to fit");
        let topics = request.topics.iter().map(|topic| topic.name.clone()).collect();
        let tag = Forwarded::StreamsTopics { topics, backoff };
        self.forwarding.enqueue(
            now,
            tag,
            latest(ApiKey::CreateTopics),
            request.with_timeout_ms(timeout_ms).into(),
        );
    }

    /// Returns the name of a topic, if this broker knows its id.
    pub fn topic_name(&self, id: Uuid) -> Option<&TopicName> {
        self.published.image.topic(id).map(|topic| &topic.name)
    }

    /// Picks a random live broker, to spread client load. Returns `NodeId::NONE` if none is alive.
    pub(crate) fn some_live_broker(&self, io: &mut Io<'_>) -> NodeId {
        let alive: Vec<NodeId> = self.published.alive_brokers().map(|(broker, _)| broker.broker_id).collect();
        match alive.len() {
            0 => NodeId::NONE,
            n => alive[io.rng.below(n as u64) as usize],
        }
    }

    /// Returns true for a broker that has yet to open its listener for clients.
    pub fn is_starting(&self) -> bool {
        matches!(self.lifecycle.state(), BrokerState::Starting | BrokerState::Recovery)
    }

    /// Returns true while it loads its logs.
    pub fn is_loading_logs(&self) -> bool {
        self.loaded_at.is_some()
    }

    /// Returns true if clients may connect.
    pub fn serves(&self) -> bool {
        matches!(self.lifecycle.state(), BrokerState::Running | BrokerState::PendingControlledShutdown)
    }

    fn timeout(&mut self, now: Now, io: &mut Io<'_>) {
        if self.quorum.raft.poll_timeout().is_some_and(|at| at <= now.mono) {
            let done = self.quorum.raft.handle_timeout(&mut env(now, io));
            self.fail_on_error(done);
        }
        self.controller_timeout(now, io);
        self.channels.timeout(now, io);
        self.store_timeout(now, io);
        self.connections.timeout(now.mono, io);
        if self.replicas.poll_timeout().is_some_and(|at| at <= now.mono) {
            self.replicate(now, io, |replicas, ctx| replicas.handle_timeout(ctx));
        }
        if self.coordinators.deadline() <= now.mono {
            self.coordinate(now, io, |coordinators, context| {
                coordinators.groups.timeout(context);
                coordinators.transactions.timeout(context);
                coordinators.shares.timeout(context);
            });
        }
        self.share_timeout(now, io);
        if self.lifecycle.registration_timed_out(now) {
            let timeout = self.effective.initial_broker_registration_timeout;
            io.decided([Decision::gave_up("initial.broker.registration.timeout.ms", timeout, now.mono)]);
            let failure = self.lifecycle.registration_failure(self.quorum.leader().is_some());
            self.fail(&failure);
        }
        if self.lifecycle.directory_failure_timed_out(now) {
            let timeout = self.effective.log_dir_failure_timeout;
            io.decided([Decision::gave_up("log.dir.failure.timeout.ms", timeout, now.mono)]);
            self.fail(&"the broker could not tell the controller in time that a log directory has failed");
        }
        if self.loaded_at.take_if(|at| *at <= now.mono).is_some() {
            self.start_replicas(now, io);
        }
        self.phase_timeout(now, io);
    }

    /// Polls the components until all are idle.
    fn settle(&mut self, now: Now, io: &mut Io<'_>) {
        while self.fatal.is_none() && self.phase != Phase::Halted {
            self.round(now, io);
            if let Some(decisions) = self.replicas.take_decisions() {
                io.decided(decisions);
            }
            if self.is_idle() {
                break;
            }
        }
        self.settle_background();
        if let Some(what) = self.fatal.take() {
            self.halt(io, HaltReason::Fatal(what));
        }
    }

    /// Collects the background's changes for observers, and puts it to sleep.
    fn settle_background(&mut self) {
        if !self.background.is_awake() && !cfg!(debug_assertions) {
            return;
        }

        self.quorum_changed |= self.quorum.raft.take_changed();
        self.coordinators.note_changed();

        // Queued dead letters have no deadline: each round tries them.
        let next = match self.is_background_idle() && !self.shares.has_queued_dead_letters() {
            true => Background::Asleep { until: self.background_deadline() },
            false => Background::Awake,
        };
        debug_assert!(
            self.background.is_awake()
                || (next == self.background && !self.quorum_changed && self.coordinators.changed.is_empty()),
            "the background changed in its sleep"
        );
        self.background = next;
    }

    fn background_deadline(&self) -> Time {
        let leader_known = self.quorum.leader().is_some();
        let deadlines = [
            self.quorum.raft.poll_timeout().unwrap_or(Time::MAX),
            self.coordinators.deadline(),
            self.shares.deadline(),
            self.store.deadline(),
            self.lifecycle.deadline(),
            self.lifecycle_requests.deadline(leader_known),
            self.replication_requests.deadline(leader_known),
            self.forwarding.deadline(leader_known),
            self.controller.as_ref().map_or(Time::MAX, ActiveController::deadline),
            self.phase.deadline(),
            self.loaded_at.unwrap_or(Time::MAX),
        ];
        deadlines.into_iter().fold(Time::MAX, Time::min)
    }

    fn is_idle(&self) -> bool {
        self.connections.is_idle()
            && !self.replicas.has_outputs()
            && !self.channels.have_completions()
            && (!self.background.is_awake() || self.is_background_idle())
    }

    fn is_background_idle(&self) -> bool {
        !self.quorum.raft.has_outputs() && !self.coordinators.have_outputs() && self.shares.is_idle()
    }

    /// Drains each component once, in a fixed order.
    fn round(&mut self, now: Now, io: &mut Io<'_>) {
        while let Some(call) = self.connections.next_call() {
            self.background.wake_for_request(&call);
            apis::serve(self, now, io, call);
        }
        while self.background.is_awake()
            && let Some(output) = self.quorum.raft.poll_output()
        {
            self.raft_output(now, io, output);
        }
        while let Some(output) = self.replicas.poll_output() {
            self.background.wake_for_replica_output(&output);
            self.replica_output(now, io, output);
        }
        if self.background.is_awake() {
            self.coordinator_outputs(now, io);
        }
        while let Some(completion) = self.channels.take_completion() {
            self.background.wake_for_completion(&completion);
            self.completed(now, io, completion);
        }

        // A connection may have ended, and with it a share session.
        if self.connections.has_ended() {
            self.background.wake();
        }
        if self.background.is_awake() {
            self.drive_background(now, io);
        }
    }

    fn drive_background(&mut self, now: Now, io: &mut Io<'_>) {
        self.expire(now, io);
        self.drive_shares(now, io);

        if let Some(body) = self.lifecycle.poll_request(now, self.published.next_offset + -1) {
            let version = latest_in(self.effective.behavior.kafka(), request_api(&body));
            self.lifecycle_requests.enqueue(now, (), version, body);
        }

        let waiting = self.lifecycle_requests.is_waiting()
            || self.replication_requests.is_waiting()
            || self.forwarding.is_waiting();
        if waiting {
            let leader = self.quorum.leader_endpoint();
            self.lifecycle_requests.drive(now, io, &mut self.channels, leader);
            self.replication_requests.drive(now, io, &mut self.channels, leader);
            self.forwarding.drive(now, io, &mut self.channels, leader);
        }

        self.maybe_finish_resigning(io);
    }

    #[cold]
    fn explain_partitions(&mut self, reasons: Vec<crate::replica::PartitionReason>) {
        for (token, tp, reason) in reasons {
            let topic = self.topic_name(tp.topic_id).map(|name| name.0.clone());
            let scope = Scope { topic, topic_id: tp.topic_id, partition: Some(tp.partition) };
            self.connections.explain(token, scope, reason);
        }
    }

    fn replica_output(&mut self, now: Now, io: &mut Io<'_>, output: ReplicaOutput) {
        if let Some(reasons) = self.replicas.take_reasons() {
            self.explain_partitions(reasons);
        }

        match output {
            ReplicaOutput::Respond { token, mut body } => {
                self.throttle(now, io, token, Some(&mut body));
                self.connections.respond_boxed(io, token, body);
            }
            ReplicaOutput::NoResponse { token, close: false } => {
                self.throttle(now, io, token, None);
                self.connections.no_response(io, token);
            }
            ReplicaOutput::NoResponse { token, close: true } => {
                self.quotas.closed(token.conn);
                self.connections.report_unanswered(io, token, ApiKey::Produce);
                self.connections.close(io, token.conn);
            }
            ReplicaOutput::ToBroker { node, id, version, body } => match self.published.endpoint(node) {
                Some(endpoint) => {
                    let channel = ChannelId { node, purpose: ChannelPurpose::Fetcher };
                    let timeout = self.effective.replica_socket_timeout;
                    self.channels.send(now, io, channel, endpoint, (id.0, version, body), timeout);
                }
                None => self.replicate(now, io, |replicas, ctx| {
                    replicas.handle_response(ctx, id, Err(RequestFailure::Disconnected));
                }),
            },
            ReplicaOutput::ToController { id, version, body } => {
                self.replication_requests.enqueue(now, id, version, *body);
            }
            ReplicaOutput::VerifyTransaction {
                id,
                transactional_id,
                producer_id,
                producer_epoch,
                partitions,
                add,
            } => {
                let verification = Verification {
                    verification_id: id,
                    transactional_id,
                    producer_id,
                    producer_epoch,
                    partitions,
                    add,
                };
                self.verify_transaction(now, io, verification);
            }
            ReplicaOutput::Leadership { tp, leader_epoch } => {
                if leader_epoch.is_none() {
                    self.share_leadership_lost(tp);
                }
                self.coordinate(now, io, |coordinators, context| {
                    coordinators.leadership(context, tp, leader_epoch)
                });
            }
            ReplicaOutput::Committed { waiter, result } => self.committed(now, io, waiter, result),
            ReplicaOutput::Verified { waiter, result } => self.verified(now, io, waiter, result),
            ReplicaOutput::Trace(event) => io.trace(*event),
            ReplicaOutput::Tier(output) => self.tier_output(now, io, *output),
            ReplicaOutput::Share(output) => self.share_output(now, io, *output),
            ReplicaOutput::DirectoryFailed { path, error, .. } if path == self.metadata_log_dir => {
                self.fail(&error);
            }
            ReplicaOutput::DirectoryFailed { id, .. } => self.lifecycle.directory_failed(now, id),
        }
    }

    fn completed(&mut self, now: Now, io: &mut Io<'_>, completion: ChannelCompletion) {
        let channels = &mut self.channels;
        match completion.channel.purpose {
            ChannelPurpose::Raft => self.raft_completion(now, io, completion),
            ChannelPurpose::Fetcher => {
                let id = replica::RequestId(completion.tag);
                if matches!(completion.result, Err(ChannelError::TimedOut)) {
                    let timeout = self.effective.replica_socket_timeout;
                    let both = Decision::timed_out("replica.socket.timeout.ms", timeout, now.mono);
                    io.decided(both.map(|it| it.at_least(self.effective.replica_fetch_wait_max)));
                }
                let result = completion.result.map_err(|error| match error {
                    ChannelError::Disconnected => RequestFailure::Disconnected,
                    ChannelError::TimedOut => RequestFailure::TimedOut,
                });
                self.replicate(now, io, |replicas, ctx| replicas.handle_response(ctx, id, result));
            }
            ChannelPurpose::SegmentWriter | ChannelPurpose::SegmentReader => {
                let id = replica::RequestId(completion.tag);
                let result = completion.result.map_err(|_| RequestFailure::Disconnected);
                self.replicate(now, io, |replicas, ctx| replicas.handle_response(ctx, id, result));
            }
            ChannelPurpose::Coordinator => {
                let response = completion.result.ok().map(|body| *body);
                self.coordinator_response(now, io, completion.tag, response);
            }
            ChannelPurpose::Verification => self.verification_answer(now, io, completion),
            ChannelPurpose::ShareState => self.share_state_completed(now, io, completion),
            ChannelPurpose::DeadLetters => self.dead_letter_completed(now, io, completion),
            ChannelPurpose::Lifecycle => {
                if let Some(answer) = self.lifecycle_requests.complete(now, io, channels, completion) {
                    self.lifecycle_answer(now, io, answer);
                }
            }
            ChannelPurpose::Replication => {
                if let Some(answer) = self.replication_requests.complete(now, io, channels, completion) {
                    self.replication_answer(now, io, answer);
                }
            }
            ChannelPurpose::Forwarding => {
                if let Some(answer) = self.forwarding.complete(now, io, channels, completion) {
                    self.forwarding_answer(now, io, answer);
                }
            }
        }
    }

    /// Fails controller requests that timed out in the queue.
    fn expire(&mut self, now: Now, io: &mut Io<'_>) {
        while let Some(answer) = self.lifecycle_requests.take_expired(now) {
            self.lifecycle_answer(now, io, answer);
        }
        while let Some(answer) = self.replication_requests.take_expired(now) {
            self.replication_answer(now, io, answer);
        }
        while let Some(answer) = self.forwarding.take_expired(now) {
            self.forwarding_answer(now, io, answer);
        }
    }

    fn lifecycle_answer(&mut self, now: Now, io: &mut Io<'_>, answer: ControllerResponse<()>) {
        match self.lifecycle.handle_response(now, io, answer.response) {
            Some(LifecycleEvent::Registered { broker_epoch }) => self.replicas.set_broker_epoch(broker_epoch),
            Some(LifecycleEvent::CaughtUp) => self.load_logs(now, io),
            Some(LifecycleEvent::StaleEpoch) => {
                self.lifecycle.registration_lost(io, &self.published.image, self.published.next_offset);
            }
            Some(LifecycleEvent::ShutDown) => self.stop(now, io),
            Some(LifecycleEvent::Unfenced) | None => {}
        }
    }

    fn replication_answer(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        answer: ControllerResponse<replica::RequestId>,
    ) {
        let result = answer.response.map(Box::new).ok_or(RequestFailure::TimedOut);
        self.replicate(now, io, |replicas, ctx| replicas.handle_response(ctx, answer.tag, result));
    }

    fn forwarding_answer(&mut self, now: Now, io: &mut Io<'_>, answer: ControllerResponse<Forwarded>) {
        match answer.tag {
            Forwarded::Client { token, timed_out, meant } => {
                let response = answer.response.unwrap_or(*timed_out);
                meant.report_late(&response, io);
                self.throttle_forwarded(now, io, token, &response);
                self.connections.respond(io, token, response);
            }
            Forwarded::StreamsTopics { topics, backoff } => {
                self.streams_topics_answered(now.mono + backoff, topics, answer.response)
            }
            Forwarded::AutoCreation { topic } => {
                self.auto_creating.remove(&topic);
            }
        }
    }
}
