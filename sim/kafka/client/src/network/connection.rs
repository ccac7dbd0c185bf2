//! The state of a client's connection to a broker, including its in-flight requests.

use std::collections::VecDeque;

use trial_node::{ConnId, Endpoint, NodeId, Rng, Time};
use trial_sorted::Sort;
use trial_wire::messages::api_versions_response::ApiVersion;
use trial_wire::{ApiKey, KafkaVersion, api};

use crate::timeout;

use super::config::NetworkConfig;
use super::sasl::SaslExchange;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    /// Not connected; the next attempt is allowed at `retry_at`.
    Disconnected { retry_at: Time },
    /// Connecting; the attempt times out at `deadline`.
    Connecting { conn: ConnId, deadline: Time },
    /// Connected and waiting for the ApiVersions response.
    CheckingVersions { conn: ConnId },
    /// Authenticating; `again` marks a reauthentication.
    LoggingIn { conn: ConnId, again: bool },
    /// Requests may be sent.
    Ready { conn: ConnId },
}

/// Selects the handler for a response.
#[derive(Clone, Debug)]
pub(super) enum Purpose<C> {
    ApiVersions,
    Metadata,
    Login,
    /// A caller's request, with the state to return.
    Owner(C),
}

/// A request awaiting its response.
#[derive(Clone, Debug)]
pub(super) struct InFlight<C> {
    pub correlation_id: i32,
    pub api: ApiKey,
    pub api_version: i16,
    pub sent_at: Time,
    pub expires_at: Time,
    pub purpose: Purpose<C>,
}

/// The connection to one broker.
#[derive(Clone, Debug)]
pub(super) struct Connection<C> {
    pub endpoint: Endpoint,
    pub state: State,
    pub in_flight: VecDeque<InFlight<C>>,
    /// Negotiated versions, sorted by API key.
    versions: Vec<(i16, i16)>,
    pub last_attempt: Time,
    pub last_used: Time,
    /// The SASL exchange in progress.
    pub exchange: Option<Box<SaslExchange>>,
    /// The time at which reauthentication is due.
    pub reauthenticate_at: Time,
    /// Disconnects since the connection was last ready.
    pub failures: u32,
    /// Consecutive failed attempts to connect.
    setup_failures: u32,
    /// The caller is waiting for the reconnect backoff to end.
    pub wanted: bool,
    /// The end of a throttle requested by the broker (KIP-219).
    pub throttled_until: Option<Time>,
}

/// The deadline and setup status of one or more connections.
#[derive(Clone, Copy, Debug)]
pub(super) struct ConnectionStatus {
    /// The earliest deadline.
    pub deadline: Option<Time>,
    /// At least one connection is being set up.
    pub preparing: bool,
}

/// A client's connections, sorted by broker. There are few, and every request and response scans them all, so
/// a list is faster than a map.
#[derive(Clone, Debug)]
pub(super) struct Connections<C> {
    list: Vec<(NodeId, Connection<C>)>,
    /// The cached status of each connection, cleared when it is borrowed mutably.
    status: Vec<Option<ConnectionStatus>>,
    /// The cached combined status, cleared on any mutable borrow.
    combined_status: Option<ConnectionStatus>,
}

impl<C> Connections<C> {
    pub fn new() -> Connections<C> {
        Connections { list: Vec::new(), status: Vec::new(), combined_status: None }
    }

    fn find(&self, node: NodeId) -> Result<usize, usize> {
        self.list.binary_search_by_key(&node, |(id, _)| *id)
    }

    fn at(&mut self, at: usize) -> &mut Connection<C> {
        self.combined_status = None;
        self.status[at] = None;
        &mut self.list[at].1
    }

    pub fn get(&self, node: NodeId) -> Option<&Connection<C>> {
        self.find(node).ok().map(|at| &self.list[at].1)
    }

    pub fn get_mut(&mut self, node: NodeId) -> Option<&mut Connection<C>> {
        self.find(node).ok().map(|at| self.at(at))
    }

    /// Returns the connection to `node`, creating an entry for `endpoint` if needed.
    pub fn get_or_new(&mut self, node: NodeId, endpoint: &Endpoint) -> &mut Connection<C> {
        let at = self.find(node).unwrap_or_else(|at| {
            self.list.insert(at, (node, Connection::new(endpoint.clone())));
            self.status.insert(at, None);
            at
        });
        self.at(at)
    }

    pub fn iter(&self) -> impl Iterator<Item = (NodeId, &Connection<C>)> {
        self.list.iter().map(|(node, connection)| (*node, connection))
    }

    pub fn iter_mut(&mut self) -> impl Iterator<Item = (NodeId, &mut Connection<C>)> {
        self.combined_status = None;
        self.status.fill(None);
        self.list.iter_mut().map(|(node, connection)| (*node, connection))
    }

    /// Returns the combined status of all connections.
    pub fn status(&mut self, config: &NetworkConfig) -> ConnectionStatus {
        if let Some(status) = self.combined_status {
            return status;
        }
        let mut all = ConnectionStatus { deadline: None, preparing: false };
        for ((_, connection), status) in self.list.iter().zip(&mut self.status) {
            let status = status.get_or_insert_with(|| ConnectionStatus {
                deadline: connection.deadline(config),
                preparing: connection.is_preparing(),
            });
            all.deadline = timeout::first([all.deadline, status.deadline]);
            all.preparing |= status.preparing;
        }
        self.combined_status = Some(all);
        all
    }
}

impl<C> Connection<C> {
    pub fn new(endpoint: Endpoint) -> Connection<C> {
        Connection {
            endpoint,
            state: State::Disconnected { retry_at: Time::ZERO },
            in_flight: VecDeque::new(),
            versions: Vec::new(),
            last_attempt: Time::ZERO,
            last_used: Time::ZERO,
            exchange: None,
            reauthenticate_at: Time::MAX,
            failures: 0,
            setup_failures: 0,
            wanted: false,
            throttled_until: None,
        }
    }

    pub fn conn(&self) -> Option<ConnId> {
        match self.state {
            State::Disconnected { .. } => None,
            State::Connecting { conn, .. }
            | State::CheckingVersions { conn }
            | State::LoggingIn { conn, .. }
            | State::Ready { conn } => Some(conn),
        }
    }

    pub fn can_connect(&self, now: Time) -> bool {
        matches!(self.state, State::Disconnected { retry_at } if retry_at <= now)
    }

    pub fn is_preparing(&self) -> bool {
        matches!(
            self.state,
            State::Connecting { .. } | State::CheckingVersions { .. } | State::LoggingIn { .. }
        )
    }

    /// Returns true if the connection is ready, not throttled and below the in-flight limit.
    pub fn can_send(&self, config: &NetworkConfig) -> bool {
        matches!(self.state, State::Ready { .. })
            && self.throttled_until.is_none()
            && self.in_flight.len() < config.max_in_flight
    }

    pub fn connecting(&mut self, now: Time, conn: ConnId, config: &NetworkConfig, rng: &mut Rng) {
        let deadline = now + config.connection_setup.wait(self.setup_failures, rng);
        self.state = State::Connecting { conn, deadline };
        self.last_attempt = now;
        self.last_used = now;
        self.wanted = false;
    }

    /// Marks the connection closed. The caller must drain `in_flight`.
    pub fn disconnected(&mut self, now: Time, config: &NetworkConfig, rng: &mut Rng) {
        if matches!(self.state, State::Connecting { .. }) {
            self.setup_failures += 1;
        } else {
            self.setup_failures = 0;
        }
        self.last_attempt = now;
        self.state = State::Disconnected { retry_at: now + config.reconnect.wait(self.failures, rng) };
        self.failures += 1;
        self.throttled_until = None;
        self.versions.clear();
        self.exchange = None;
        self.reauthenticate_at = Time::MAX;
    }

    /// Selects the highest version of each API that both sides support.
    pub fn negotiated(&mut self, kafka: KafkaVersion, theirs: &[ApiVersion]) {
        self.versions.clear();
        for ours in api::APIS {
            let Some(theirs) = theirs.iter().find(|theirs| theirs.api_key == ours.key as i16) else {
                continue;
            };
            let version = api::latest_of_client(kafka, ours.key).min(theirs.max_version);
            if version >= ours.versions.min.max(theirs.min_version) {
                self.versions.push((ours.key as i16, version));
            }
        }
        self.versions.stable_sort();
    }

    /// Marks the connection ready once any authentication is complete.
    pub fn make_ready(&mut self, conn: ConnId) {
        self.state = State::Ready { conn };
        self.exchange = None;
        self.failures = 0;
        self.setup_failures = 0;
    }

    /// Returns the negotiated version of `api`, if any.
    pub fn version(&self, api: ApiKey) -> Option<i16> {
        let at = self.versions.binary_search_by_key(&(api as i16), |(key, _)| *key).ok()?;
        Some(self.versions[at].1)
    }

    /// Returns the connection's next timeout.
    pub fn deadline(&self, config: &NetworkConfig) -> Option<Time> {
        match self.state {
            State::Disconnected { retry_at } => self.wanted.then_some(retry_at),
            State::Connecting { deadline, .. } => Some(deadline),
            State::CheckingVersions { .. } | State::LoggingIn { .. } | State::Ready { .. } => {
                let end = if self.in_flight.is_empty() {
                    self.last_used + config.connections_max_idle
                } else {
                    self.in_flight.iter().fold(Time::MAX, |end, request| end.min(request.expires_at))
                };
                Some(self.throttled_until.map_or(end, |until| until.min(end)))
            }
        }
    }
}
