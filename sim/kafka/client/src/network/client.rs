//! Manages broker connections, matches responses to requests, and keeps metadata up to date.

use trial_node::{
    CloseReason, ConnId, Decision, DecisionPace, Endpoint, ErrorNote, Input, Io, KafkaVersion, Name, NodeId,
    Now, Reason, Request, Response, Span, Time, TraceEvent,
};
use trial_sorted::SortedMap;
use trial_wire::messages::ApiVersionsRequest;
use trial_wire::messages::api_versions_response::ApiVersionsResponse;
use trial_wire::{ApiKey, ErrorCode, RequestKind, ResponseKind, StrBytes, api, message, older};

use crate::{errors, timeout};

use super::config::NetworkConfig;
use super::connection::{Connection, Connections, InFlight, Purpose, State};
use super::holdup::Holdup;
use super::metadata::Metadata;
use super::sasl::{SaslExchange, SaslStep};

/// The version that clients name in ApiVersions. These bytes are part of every trace hash and of every recorded
/// session, so it does not follow the releases.
const SOFTWARE_VERSION: &str = "0.1.0";

/// The last version of Fetch and Produce that names topics. Later ones use their ids (KIP-516).
const LAST_VERSION_WITH_NAMES: i16 = 12;

/// A client's broker connections: one per broker, opened on demand.
///
/// Pass every connection input to [`NetworkClient::handle`]. Call [`NetworkClient::poll`] afterwards and
/// whenever [`NetworkClient::deadline`] expires. Both append finished requests to a list of [`Completion`]s.
/// To send, check [`NetworkClient::ready`], which connects if needed, then call [`NetworkClient::version`]
/// and [`NetworkClient::send`].
///
/// `C` is caller state that is returned with each response.
#[derive(Clone, Debug)]
pub struct NetworkClient<C> {
    config: NetworkConfig,
    client_id: StrBytes,
    metadata: Metadata,
    connections: Connections<C>,
    /// The endpoints of dedicated connections, keyed by synthetic node id.
    dedicated: SortedMap<NodeId, Endpoint>,
    last_correlation_id: i32,
    metadata_in_flight: bool,
    /// The time to retry a metadata refresh that found no usable broker.
    metadata_retry_at: Option<Time>,
    /// The epoch of the latest finalized features (KIP-584). Only `transaction.version` is kept.
    features_epoch: i64,
    transaction_version: i16,
    last_error: Option<(&'static str, Time)>,
    strategy_notes: DecisionPace,
}

/// A request to send.
#[derive(Clone, Debug)]
pub struct Outgoing<C> {
    /// The request's API, which the response must match.
    pub api: ApiKey,
    /// The version returned by [`NetworkClient::version`].
    pub api_version: i16,
    /// The message, in the shape of the newest version; see [`older`].
    pub body: Box<RequestKind>,
    /// Caller state, returned in the [`Completion`].
    pub context: C,
    /// The response timeout. The connection is closed if it expires.
    pub timeout: Span,
}

/// The outcome of a request.
#[derive(Clone, Debug)]
pub struct Completion<C> {
    /// The destination broker.
    pub node: NodeId,
    /// The request's API version.
    pub api_version: i16,
    /// The caller state from [`Outgoing`].
    pub context: C,
    /// The response, or why there is none.
    pub outcome: Result<Box<ResponseKind>, NetworkFailure>,
}

/// The reason a request got no response. The request may still have taken effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NetworkFailure {
    /// The connection was lost.
    Disconnected,
    /// The request timed out and its connection was closed.
    TimedOut,
}

impl<C> NetworkClient<C> {
    /// Creates a client without connecting.
    pub fn new(config: NetworkConfig, client_id: StrBytes, bootstrap: Vec<Endpoint>) -> NetworkClient<C> {
        let client_id = config.client_id.clone().map_or(client_id, StrBytes::from_string);
        let metadata = Metadata::new(bootstrap, config.metadata_max_age, config.retry);
        NetworkClient {
            config,
            client_id,
            metadata,
            connections: Connections::new(),
            dedicated: SortedMap::new(),
            last_correlation_id: -1,
            metadata_in_flight: false,
            metadata_retry_at: None,
            features_epoch: -1,
            transaction_version: 0,
            last_error: None,
            strategy_notes: DecisionPace::default(),
        }
    }

    /// Returns `client.id`.
    pub fn client_id(&self) -> &str {
        &self.client_id
    }

    /// Remembers an error in a response for [`NetworkClient::holdup`].
    pub fn note_error(&mut self, now: Now, error: ErrorCode) {
        self.last_error = Some((errors::name(error), now.mono));
    }

    /// Starts the note on an error that this client gives itself.
    pub fn note(&self, reason: Reason) -> ErrorNote {
        ErrorNote { client: Some(self.client_id.clone()), ..ErrorNote::new(reason) }
    }

    /// Returns the oldest unanswered request and the last error.
    pub fn holdup(&self) -> Holdup {
        let requests = self.connections.iter().flat_map(|(_, connection)| &connection.in_flight);
        let oldest =
            requests.filter(|request| request.api != ApiKey::Fetch).min_by_key(|request| request.sent_at);
        Holdup {
            request: oldest.map(|request| (request.api, request.sent_at)),
            error: self.last_error,
            no_reset: false,
        }
    }

    /// Returns the cached cluster metadata.
    pub fn metadata(&self) -> &Metadata {
        &self.metadata
    }

    /// Returns true if the client is idle until the next input or [`NetworkClient::deadline`]: no connection
    /// is being set up, and no metadata request is waiting to be sent.
    pub fn is_settled(&mut self, now: Time) -> bool {
        self.metadata_retry_at.is_none()
            && !self.connections.status(&self.config).preparing
            && (self.metadata_in_flight || self.metadata.next_update() > now)
    }

    /// Returns the metadata cache, to add topics or request an update.
    pub fn metadata_mut(&mut self) -> &mut Metadata {
        &mut self.metadata
    }

    /// Returns true if `conn` belongs to this client.
    pub fn owns(&self, conn: ConnId) -> bool {
        self.node_of(conn).is_some()
    }

    fn node_of(&self, conn: ConnId) -> Option<NodeId> {
        self.connections.iter().find(|(_, c)| c.conn() == Some(conn)).map(|(id, _)| id)
    }

    /// Returns the version of `api` negotiated with `node`, or `None` if not connected or unsupported.
    pub fn version(&self, node: NodeId, api: ApiKey) -> Option<i16> {
        let version = self.connections.get(node)?.version(api)?;
        let needs_names = matches!(api, ApiKey::Fetch | ApiKey::Produce) && self.metadata.lacks_topic_ids();
        Some(if needs_names { version.min(LAST_VERSION_WITH_NAMES) } else { version })
    }

    /// Returns the latest finalized `transaction.version`, or 0 until a broker reports it.
    pub fn transaction_version(&self) -> i16 {
        self.transaction_version
    }

    /// Returns true while the connection to `node` is being set up.
    pub fn is_preparing(&self, node: NodeId) -> bool {
        self.connections.get(node).is_some_and(Connection::is_preparing)
    }

    /// Returns true if `node` is connected, even at the in-flight limit.
    pub fn is_connected(&self, node: NodeId) -> bool {
        self.connections
            .get(node)
            .is_some_and(|c| matches!(c.state, State::Ready { .. } | State::LoggingIn { again: true, .. }))
    }

    /// Registers a dedicated connection to a broker and returns its synthetic node id. Kafka's clients do the
    /// same for the group coordinator, so that its requests never queue behind long polls.
    pub fn connect_dedicated(&mut self, node: NodeId, endpoint: Endpoint) -> NodeId {
        let id = NodeId(i32::MAX - node.0);
        self.dedicated.insert(id, endpoint);
        id
    }

    /// Returns true if a request can be sent to `node` now. If disconnected, starts connecting or makes
    /// [`NetworkClient::deadline`] expire by the end of the reconnect backoff.
    pub fn ready(&mut self, now: Now, io: &mut Io<'_>, node: NodeId) -> bool {
        // As in Java, an open connection serves even if the metadata lacks its broker, which may just be fenced.
        if let Some(connection) = self.connections.get(node).filter(|c| c.can_send(&self.config)) {
            if connection.reauthenticate_at > now.mono {
                return true;
            }
            self.log_in(now, node, true, io);
            return false;
        }

        let endpoint = self.metadata.nodes().get(&node).or_else(|| self.dedicated.get(&node));
        let Some(endpoint) = endpoint else { return false };
        let connection = self.connections.get_or_new(node, endpoint);
        if matches!(connection.state, State::Disconnected { .. }) {
            if connection.endpoint != *endpoint {
                *connection = Connection::new(endpoint.clone());
            }
            if connection.can_connect(now.mono) {
                // Bootstrap servers have negative ids.
                let conn = io.connect_to_server(connection.endpoint.clone(), node.0 >= 0);
                connection.connecting(now.mono, conn, &self.config, io.rng);
            } else {
                connection.wanted = true;
            }
        }
        false
    }

    /// Sends a request. [`NetworkClient::ready`] must have just returned true.
    pub fn send(&mut self, now: Now, io: &mut Io<'_>, node: NodeId, request: Outgoing<C>) {
        let Outgoing { api, api_version, mut body, context, timeout } = request;
        older::fit_request(&mut body, api_version);
        self.dispatch(now, io, node, (api, api_version, body), Purpose::Owner(context), timeout);
    }

    /// Like [`NetworkClient::send`], for a request that gets no response (Produce with `acks=0`).
    pub fn send_unanswered(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        node: NodeId,
        api_version: i16,
        body: Box<RequestKind>,
    ) {
        let correlation_id = self.next_correlation_id();
        let connection = self.connections.get_mut(node).expect("ready() returned true");
        let conn = connection.conn().expect("ready() returned true");
        connection.last_used = now.mono;
        let client_id = self.client_id.clone();
        io.request(conn, Request { correlation_id, api_version, client_id, body });
    }

    fn next_correlation_id(&mut self) -> i32 {
        self.last_correlation_id = self.last_correlation_id.wrapping_add(1);
        self.last_correlation_id
    }

    fn dispatch(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        node: NodeId,
        (api, api_version, body): (ApiKey, i16, Box<RequestKind>),
        purpose: Purpose<C>,
        timeout: Span,
    ) {
        let correlation_id = self.next_correlation_id();
        let connection = self.connections.get_mut(node).expect("the broker is connected");
        let conn = connection.conn().expect("the broker is connected");
        connection.last_used = now.mono;
        let expires_at = now.mono + timeout;
        connection.in_flight.push_back(InFlight {
            correlation_id,
            api,
            api_version,
            sent_at: now.mono,
            expires_at,
            purpose,
        });
        let client_id = self.client_id.clone();
        io.request(conn, Request { correlation_id, api_version, client_id, body });
    }

    /// Handles a connection input. Ignores unknown connections, which may have just been closed.
    pub fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>, done: &mut Vec<Completion<C>>) {
        match input {
            Input::Connected { conn } => self.connected(now, conn, io),
            Input::Closed { conn, reason } => {
                if let Some(node) = self.node_of(conn) {
                    self.disconnect(now, node, DisconnectReason::Closed(reason), io, done);
                }
            }
            Input::Response { conn, response } => self.response(now, conn, response, io, done),
            Input::Timeout
            | Input::Accepted { .. }
            | Input::Request { .. }
            | Input::HttpRequest { .. }
            | Input::HttpResponse { .. }
            | Input::Signal(_) => {}
        }
    }

    fn connected(&mut self, now: Now, conn: ConnId, io: &mut Io<'_>) {
        let Some(node) = self.node_of(conn) else { return };
        let connection = self.connections.get_mut(node).expect("node_of returns a known connection");
        connection.state = State::CheckingVersions { conn };
        self.ask_versions(now, node, api::latest(ApiKey::ApiVersions), io);
    }

    fn ask_versions(&mut self, now: Now, node: NodeId, version: i16, io: &mut Io<'_>) {
        let mut body = ApiVersionsRequest::default();
        if version >= 3 {
            body = body
                .with_client_software_name(StrBytes::from_static_str("trial"))
                .with_client_software_version(StrBytes::from_static_str(SOFTWARE_VERSION));
        }
        let message = (ApiKey::ApiVersions, version, Box::new(RequestKind::ApiVersions(body)));
        self.dispatch(now, io, node, message, Purpose::ApiVersions, self.config.request_timeout);
    }

    fn response(
        &mut self,
        now: Now,
        conn: ConnId,
        mut response: Response,
        io: &mut Io<'_>,
        done: &mut Vec<Completion<C>>,
    ) {
        let Some(node) = self.node_of(conn) else { return };
        let connection = self.connections.get_mut(node).expect("node_of returns a known connection");
        connection.last_used = now.mono;

        let expected =
            connection.in_flight.front().is_some_and(|r| r.correlation_id == response.correlation_id);
        if !expected {
            self.disconnect(
                now,
                node,
                DisconnectReason::ProtocolError("a response that nobody waits for"),
                io,
                done,
            );
            return;
        }
        if connection.in_flight[0].api != message::response_api(&response.body) {
            self.disconnect(
                now,
                node,
                DisconnectReason::ProtocolError("a response of another API"),
                io,
                done,
            );
            return;
        }

        let request = connection.in_flight.pop_front().expect("the queue is not empty");

        // Brokers respond at once and expect the client to wait out the throttle time (KIP-219).
        let throttle_ms = u64::try_from(message::throttle_time_ms(&response.body)).unwrap_or(0);
        if throttle_ms > 0 {
            let until = now.mono + Span::from_millis(throttle_ms);
            connection.throttled_until = Some(connection.throttled_until.map_or(until, |at| at.max(until)));
        }

        let api_version = request.api_version;
        if let Purpose::Owner(context) = request.purpose {
            older::lift_response(&mut response.body, api_version);
            done.push(Completion { node, api_version, context, outcome: Ok(response.body) });
            return;
        }

        match (request.purpose, *response.body) {
            (Purpose::ApiVersions, ResponseKind::ApiVersions(body)) => {
                self.handle_api_versions(now, node, api_version, &body, io, done);
            }
            (Purpose::Metadata, ResponseKind::Metadata(body)) => {
                self.metadata_in_flight = false;
                if body.error_code == ErrorCode::RebootstrapRequired.code() && self.may_rebootstrap(now, io) {
                    self.rebootstrap(now, io, done);
                } else {
                    let is_periodic = !self.metadata.update_requested();
                    self.metadata.update(now.mono, body, io.rng);
                    if is_periodic && self.metadata.brought_news() {
                        io.decided([Decision::waited(
                            "metadata.max.age.ms",
                            self.config.metadata_max_age,
                            now.mono,
                        )]);
                    }
                }
            }
            (Purpose::Login, body) => self.handle_sasl_response(now, node, &body, io, done),
            (Purpose::ApiVersions | Purpose::Metadata | Purpose::Owner(_), _) => {
                unreachable!("API mismatches and caller requests are handled above")
            }
        }
    }

    fn handle_api_versions(
        &mut self,
        now: Now,
        node: NodeId,
        asked_in: i16,
        response: &ApiVersionsResponse,
        io: &mut Io<'_>,
        done: &mut Vec<Completion<C>>,
    ) {
        match ErrorCode::try_from_code(response.error_code) {
            None => {
                let connection =
                    self.connections.get_mut(node).expect("the connection just received a response");
                connection.negotiated(self.config.behavior.kafka(), &response.api_keys);
                if self.config.login.is_none() {
                    connection
                        .make_ready(connection.conn().expect("the connection just received a response"));
                } else {
                    self.log_in(now, node, false, io);
                }

                // Clients of 3.9 ignore the features, and lack the requests for `transaction.version` 2.
                let reads_features = self.config.behavior.kafka() != KafkaVersion::V3_9;
                if reads_features && response.finalized_features_epoch > self.features_epoch {
                    self.features_epoch = response.finalized_features_epoch;
                    let mut features = response.finalized_features.iter();
                    let level = features.find(|feature| feature.name.as_str() == "transaction.version");
                    self.transaction_version = level.map_or(0, |feature| feature.max_version_level);
                }
            }
            Some(ErrorCode::UnsupportedVersion) if asked_in > 0 => {
                self.ask_versions(now, node, older::api_versions_fallback(response, asked_in), io);
            }
            Some(_) => self.disconnect(
                now,
                node,
                DisconnectReason::ProtocolError("an error to ApiVersions"),
                io,
                done,
            ),
        }
    }

    /// Starts SASL authentication.
    fn log_in(&mut self, now: Now, node: NodeId, again: bool, io: &mut Io<'_>) {
        let login = self.config.login.as_ref().expect("SASL is configured");
        let (exchange, first) = SaslExchange::begin(login, io.rng);
        let connection = self.connections.get_mut(node).expect("the broker is connected");
        let conn = connection.conn().expect("the broker is connected");
        connection.state = State::LoggingIn { conn, again };
        connection.exchange = Some(Box::new(exchange));
        self.send_login(now, node, ApiKey::SaslHandshake, first, io);
    }

    fn send_login(&mut self, now: Now, node: NodeId, api: ApiKey, body: RequestKind, io: &mut Io<'_>) {
        // If the broker does not support the API, send it anyway and let the broker reject it.
        let version =
            self.version(node, api).unwrap_or_else(|| api::latest_in(self.config.behavior.kafka(), api));
        let message = (api, version, Box::new(body));
        self.dispatch(now, io, node, message, Purpose::Login, self.config.request_timeout);
    }

    /// Handles a SASL response.
    fn handle_sasl_response(
        &mut self,
        now: Now,
        node: NodeId,
        body: &ResponseKind,
        io: &mut Io<'_>,
        done: &mut Vec<Completion<C>>,
    ) {
        let connection = self.connections.get_mut(node).expect("the connection just received a response");
        let Some(exchange) = &mut connection.exchange else { return };
        let next = match body {
            ResponseKind::SaslHandshake(response) => exchange.handle_handshake(response),
            ResponseKind::SaslAuthenticate(response) => exchange.handle_authenticate(response, io.rng),
            _ => unreachable!("the response API was already checked"),
        };
        match next {
            SaslStep::Send(body) => self.send_login(now, node, SaslExchange::NEXT_API, *body, io),
            SaslStep::Done(again) => {
                connection.make_ready(connection.conn().expect("the connection just received a response"));
                connection.reauthenticate_at = again.map_or(Time::MAX, |after| now.mono + after);
            }
            SaslStep::Failed(why) => {
                self.disconnect(now, node, DisconnectReason::AuthenticationFailed(why), io, done)
            }
        }
    }

    /// Closes a connection and fails its in-flight requests.
    fn disconnect(
        &mut self,
        now: Now,
        node: NodeId,
        why: DisconnectReason,
        io: &mut Io<'_>,
        done: &mut Vec<Completion<C>>,
    ) {
        let connection = self.connections.get_mut(node).expect("the connection is open");
        if !matches!(why, DisconnectReason::Closed(_)) {
            io.close(connection.conn().expect("the connection is open"));
        }

        if connection.failures == 0 && !matches!(why, DisconnectReason::Idle) {
            let endpoint = &connection.endpoint;
            io.trace(why.event(&self.client_id, endpoint));
        }

        note_timeout(connection, &why, &self.config, now.mono, io);
        if let Some(note) = why.note(connection, now.mono) {
            io.refused(ErrorNote { client: Some(self.client_id.clone()), ..note });
        }
        connection.disconnected(now.mono, &self.config, io.rng);
        if let State::Disconnected { retry_at } = connection.state {
            io.decided(self.config.reconnect_decision(retry_at, now.mono));
        }
        for request in std::mem::take(&mut connection.in_flight) {
            match request.purpose {
                Purpose::ApiVersions | Purpose::Login => {}
                Purpose::Metadata => {
                    self.metadata_in_flight = false;
                    self.metadata.update_failed(now.mono, io.rng);
                }
                Purpose::Owner(context) => {
                    let timed_out =
                        matches!(why, DisconnectReason::TimedOut) && request.expires_at <= now.mono;
                    let failure =
                        if timed_out { NetworkFailure::TimedOut } else { NetworkFailure::Disconnected };
                    let api_version = request.api_version;
                    done.push(Completion { node, api_version, context, outcome: Err(failure) });
                }
            }
        }

        let error = match why {
            DisconnectReason::Idle | DisconnectReason::Rebootstrap => return,
            DisconnectReason::TimedOut => ErrorCode::RequestTimedOut,
            DisconnectReason::AuthenticationFailed(_) => ErrorCode::SaslAuthenticationFailed,
            _ => ErrorCode::NetworkException,
        };
        self.note_error(now, error);

        // The broker may be gone for good. Refresh the metadata, subject to backoff.
        if !self.metadata_in_flight && self.metadata.next_update() <= now.mono {
            self.metadata.update_failed(now.mono, io.rng);
        }
        self.metadata.request_update();
    }

    /// Processes timeouts and refreshes the metadata when due.
    pub fn poll(&mut self, now: Now, io: &mut Io<'_>, done: &mut Vec<Completion<C>>) {
        if self.connections.status(&self.config).deadline.is_some_and(|deadline| deadline <= now.mono) {
            self.close_expired(now, io, done);
        }
        self.refresh_metadata(now, io, done);
    }

    /// Closes connections that are idle or have timed out.
    fn close_expired(&mut self, now: Now, io: &mut Io<'_>, done: &mut Vec<Completion<C>>) {
        let mut late: Option<(NodeId, DisconnectReason)> = None;
        loop {
            for (node, connection) in self.connections.iter_mut() {
                let due = connection.deadline(&self.config).is_some_and(|deadline| deadline <= now.mono);
                if !due {
                    continue;
                }
                if connection.throttled_until.is_some_and(|until| until <= now.mono) {
                    connection.throttled_until = None;
                    continue;
                }
                match connection.state {
                    State::Disconnected { .. } => connection.wanted = false,
                    State::Connecting { .. } => late = Some((node, DisconnectReason::SetupTimedOut)),
                    _ if connection.in_flight.is_empty() => late = Some((node, DisconnectReason::Idle)),
                    _ => late = Some((node, DisconnectReason::TimedOut)),
                }
            }
            let Some((node, why)) = late.take() else { break };
            self.disconnect(now, node, why, io, done);
        }
    }

    /// Returns false, with a note, if `metadata.recovery.strategy` keeps the client from its bootstrap list.
    fn may_rebootstrap(&mut self, now: Now, io: &mut Io<'_>) -> bool {
        if !self.config.rebootstraps && self.strategy_notes.is_due(now.mono) {
            io.decided([
                Decision::refused("metadata.recovery.strategy", "none", now.mono).instead("rebootstrap")
            ]);
        }
        self.config.rebootstraps
    }

    /// Closes the connections to all known brokers and returns to the bootstrap list (KAFKA-18085).
    fn rebootstrap(&mut self, now: Now, io: &mut Io<'_>, done: &mut Vec<Completion<C>>) {
        for node in self.metadata.nodes().keys().copied().collect::<Vec<_>>() {
            if self.connections.get(node).and_then(Connection::conn).is_some() {
                self.disconnect(now, node, DisconnectReason::Rebootstrap, io, done);
            }
        }
        self.metadata.rebootstrap();
    }

    fn refresh_metadata(&mut self, now: Now, io: &mut Io<'_>, done: &mut Vec<Completion<C>>) {
        self.metadata_retry_at = None;
        if self.metadata_in_flight || self.metadata.next_update() > now.mono {
            return;
        }

        if self.metadata.should_rebootstrap(now.mono, self.config.rebootstrap_trigger)
            && self.may_rebootstrap(now, io)
        {
            let trigger = self.config.rebootstrap_trigger;
            io.decided([Decision::waited("metadata.recovery.rebootstrap.trigger.ms", trigger, now.mono)]);
            self.rebootstrap(now, io, done);
        }

        let mut node = self.least_loaded(now, io);
        if node.is_none() && !self.any_ready() && self.may_rebootstrap(now, io) {
            self.metadata.rebootstrap();
            node = self.least_loaded(now, io);
        }
        let Some(node) = node else {
            self.metadata_retry_at =
                Some(self.first_reconnect().unwrap_or(now.mono + self.config.reconnect.max));
            return;
        };

        let fit = |connection: &Connection<C>| {
            connection.can_send(&self.config) && connection.reauthenticate_at > now.mono
        };
        if self.connections.get(node).is_some_and(fit) {
            let Some(api_version) = self.version(node, ApiKey::Metadata) else {
                self.metadata_retry_at = Some(now.mono + self.config.reconnect.max);
                return;
            };
            let body = Box::new(RequestKind::Metadata(self.metadata.request()));
            let message = (ApiKey::Metadata, api_version, body);
            self.metadata_in_flight = true;
            self.dispatch(now, io, node, message, Purpose::Metadata, self.config.request_timeout);
        } else if !self.connections.iter().any(|(_, connection)| connection.is_preparing()) {
            // Connect only if no other connection is being set up; one is enough for metadata.
            self.ready(now, io, node);
        }
    }

    fn any_ready(&self) -> bool {
        self.metadata.nodes().keys().any(|node| self.is_connected(*node))
    }

    fn first_reconnect(&self) -> Option<Time> {
        let known = self.metadata.nodes().keys().filter_map(|node| self.connections.get(*node));
        known
            .filter_map(|connection| match connection.state {
                State::Disconnected { retry_at } => Some(retry_at),
                _ => None,
            })
            .min()
    }

    /// Picks a broker for a request that any broker can serve.
    ///
    /// Prefers the ready broker with the fewest requests in flight, then one that is connecting, then the one
    /// tried least recently. Returns `None` if all are backing off.
    pub fn least_loaded(&self, now: Now, io: &mut Io<'_>) -> Option<NodeId> {
        let nodes = self.metadata.nodes();
        let first = io.rng.below(nodes.len() as u64) as usize;

        let mut ready: Option<(usize, NodeId)> = None;
        let mut preparing = None;
        let mut can_connect: Option<(Time, NodeId)> = None;
        for node in nodes.keys().cycle().skip(first).take(nodes.len()).copied() {
            let Some(connection) = self.connections.get(node) else {
                if can_connect.is_none_or(|(at, _)| at > Time::ZERO) {
                    can_connect = Some((Time::ZERO, node));
                }
                continue;
            };
            if connection.can_send(&self.config) {
                let load = connection.in_flight.len();
                if load == 0 {
                    return Some(node);
                }
                if ready.is_none_or(|(least, _)| load < least) {
                    ready = Some((load, node));
                }
            } else if connection.is_preparing() {
                preparing = Some(node);
            } else if connection.can_connect(now.mono)
                && can_connect.is_none_or(|(at, _)| at > connection.last_attempt)
            {
                can_connect = Some((connection.last_attempt, node));
            }
        }

        ready.map(|(_, node)| node).or(preparing).or(can_connect.map(|(_, node)| node))
    }

    /// Closes all connections, dropping in-flight requests without completing them.
    pub fn close(&mut self, io: &mut Io<'_>) {
        for conn in self.connections.iter().filter_map(|(_, connection)| connection.conn()) {
            io.close(conn);
        }
        self.connections = Connections::new();
        self.metadata_in_flight = false;
    }

    /// Returns the time at which [`NetworkClient::poll`] must next be called.
    pub fn deadline(&mut self) -> Option<Time> {
        let status = self.connections.status(&self.config);
        let metadata = if self.metadata_in_flight {
            None
        } else if self.metadata_retry_at.is_some() {
            self.metadata_retry_at
        } else if status.preparing {
            // An input will arrive when the connection succeeds or fails.
            None
        } else {
            Some(self.metadata.next_update())
        };
        timeout::first([status.deadline, metadata])
    }
}

#[derive(Clone, Debug)]
enum DisconnectReason {
    Closed(CloseReason),
    SetupTimedOut,
    TimedOut,
    Idle,
    Rebootstrap,
    ProtocolError(&'static str),
    AuthenticationFailed(String),
}

impl DisconnectReason {
    /// Returns the error of a connection that ends for this reason, unless nothing is lost or the broker gave one.
    fn note<C>(&self, connection: &Connection<C>, now: Time) -> Option<ErrorNote> {
        let broker = || Name::new(&connection.endpoint.to_string());
        let how = match self {
            DisconnectReason::Idle
            | DisconnectReason::Rebootstrap
            | DisconnectReason::AuthenticationFailed(_) => return None,
            DisconnectReason::Closed(CloseReason::Unresolved) => {
                return Some(ErrorNote::new(Reason::UnresolvedName {
                    host: Name::new(&connection.endpoint.host),
                }));
            }
            DisconnectReason::TimedOut => {
                let late = connection.in_flight.iter().find(|request| request.expires_at <= now)?;
                let timeout = late.expires_at.since(late.sent_at);
                return Some(
                    ErrorNote::new(Reason::RequestTimeout { broker: broker(), timeout }).to(late.api),
                );
            }
            DisconnectReason::Closed(CloseReason::Refused) => "was refused",
            DisconnectReason::Closed(CloseReason::PeerClosed) => "was closed by the broker",
            DisconnectReason::Closed(CloseReason::Reset) => "was reset",
            DisconnectReason::Closed(CloseReason::TimedOut) => "timed out",
            DisconnectReason::SetupTimedOut => "was not made within socket.connection.setup.timeout.ms",
            DisconnectReason::ProtocolError(_) => "broke the protocol",
        };

        if matches!(connection.state, State::Connecting { .. }) {
            return Some(ErrorNote::new(Reason::ConnectionFailed { broker: broker(), how }));
        }
        let oldest = connection.in_flight.front()?;
        Some(ErrorNote::new(Reason::Disconnected { broker: broker(), how }).to(oldest.api))
    }

    fn event(&self, client_id: &StrBytes, endpoint: &Endpoint) -> TraceEvent {
        let text = match self {
            DisconnectReason::Closed(CloseReason::Refused) => "connection refused",
            DisconnectReason::Closed(CloseReason::Unresolved) => "the name does not resolve",
            DisconnectReason::Closed(CloseReason::PeerClosed) => "closed by the broker",
            DisconnectReason::Closed(CloseReason::Reset) => "connection reset",
            DisconnectReason::Closed(CloseReason::TimedOut) => "connection timed out",
            DisconnectReason::SetupTimedOut => "no connection within socket.connection.setup.timeout.ms",
            DisconnectReason::TimedOut => {
                return TraceEvent::RequestTimedOut {
                    client_id: client_id.clone(),
                    endpoint: endpoint.clone(),
                };
            }
            DisconnectReason::Idle => "idle",
            DisconnectReason::Rebootstrap => "closed to return to the bootstrap servers",
            DisconnectReason::ProtocolError(what) => what,
            DisconnectReason::AuthenticationFailed(why) => why,
        };
        TraceEvent::ClientError { what: format!("{}: {endpoint}: {text}", client_id.as_str()) }
    }
}

/// Notes the timeout that ends a connection, if one does.
fn note_timeout<C>(
    connection: &Connection<C>,
    why: &DisconnectReason,
    config: &NetworkConfig,
    now: Time,
    io: &mut Io<'_>,
) {
    // JoinGroup may have a longer timeout, which the consumer notes.
    let is_late =
        |it: &InFlight<C>| it.expires_at <= now && it.expires_at <= it.sent_at + config.request_timeout;
    match why {
        DisconnectReason::SetupTimedOut => {
            let timeout = config.connection_setup.initial;
            let both = Decision::timed_out("socket.connection.setup.timeout.ms", timeout, now);
            io.decided(both.map(|it| it.since(connection.last_attempt)));
        }
        DisconnectReason::TimedOut if connection.in_flight.iter().any(is_late) => {
            io.decided(Decision::timed_out("request.timeout.ms", config.request_timeout, now));
        }
        _ => {}
    }
}
