//! One proxy.
//!
//! Each connection has at most one request in progress, so responses keep their order. That request runs to its
//! end even if the client hangs up.

mod call;
mod instance;
mod instances;
#[cfg(test)]
mod tests;
mod writer;

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

use trial_client::admin::{Admin, AdminConfig};
use trial_client::network::NetworkConfig;
use trial_client::producer::ProducerConfig;
use trial_client::properties::Properties;
use trial_client::timeout;
use trial_kit::wait::{Calls, Kafka, metadata_call};
use trial_node::{
    Behavior, ConnId, Endpoint, HaltReason, Input, Io, Node, Now, Offset, OpenError, Signal, Span, Time,
    TopicPartition,
};
use trial_registry_client::{RegistryClient, RegistryConfig};
use trial_service_api::stream;
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::StrBytes;
use trial_wire::http::{HttpRequest, HttpResponse};
use trial_workloads::conn_of;

use self::call::Exchange;
pub(crate) use self::call::{Call, Reply, Step, Stop, Wait};
pub(crate) use self::instance::{Instance, InstanceOptions, Interest, Polled};
pub(crate) use self::instances::{InstanceKey, Instances, Removed};
pub(crate) use self::writer::{JobId, NewRecord, Placed, Writer};
use crate::api;
use crate::http::{ApiError, Request};

/// The most requests in progress.
const EXCHANGES_MAX: usize = 1_000;
/// The most requests that wait on one connection behind the one in progress.
const PIPELINED_MAX: usize = 100;
/// The time that a stopping proxy has to answer its requests and to leave its groups.
const STOP_MAX: Span = Span::from_secs(5);
/// `default.api.timeout.ms`.
const ADMIN_TIMEOUT: Span = Span::from_secs(60);

#[derive(Clone, Debug)]
pub(crate) struct ProxyConfig {
    pub host: String,
    pub bootstrap: Vec<Endpoint>,
    pub registry: Vec<Endpoint>,
    pub behavior: Behavior,
    /// The client properties with which it logs in. The next two have them too.
    pub login: SortedMap<String, String>,
    pub producer: SortedMap<String, String>,
    pub consumer: SortedMap<String, String>,
    /// `consumer.instance.timeout.ms`.
    pub instance_timeout: Span,
}

/// Something that a proxy did, for the watcher.
#[derive(Clone, Debug)]
pub(crate) enum Event {
    Answered {
        is_server_error: bool,
    },
    /// Kafka has acknowledged this many records of a request.
    Produced(u64),
    Served(Served),
}

/// The response to a read, which may never arrive.
#[derive(Clone, Debug)]
pub(crate) struct Served {
    pub instance: InstanceKey,
    pub count: u64,
    /// The range in which each partition's records lie.
    pub offsets: SortedMap<TopicPartition, Range<i64>>,
    /// The offsets from which the next read goes on. Empty while records wait in the instance's buffer.
    pub positions: SortedMap<TopicPartition, Offset>,
}

#[derive(Clone)]
pub(crate) struct Proxy {
    pub backend: Backend,
    exchanges: SortedMap<ConnId, Exchange>,
    pipelined: SortedMap<ConnId, VecDeque<HttpRequest>>,
    /// The connections whose last request was a piece of a body that goes on.
    streams: SortedSet<ConnId>,
    halt_at: Option<Time>,
    /// The commits that a stopping proxy makes for instances that are in no group.
    last_commits: Calls,
}

/// The clients and the state that all requests share.
#[derive(Clone, Debug)]
pub(crate) struct Backend {
    pub config: Arc<ProxyConfig>,
    pub kafka: Kafka,
    pub writer: Writer,
    pub instances: Instances,
    pub registry: RegistryClient,
    pub cluster_id: Option<String>,
    /// The events of the last step.
    pub events: Vec<Event>,
    /// Counts the steps in which the registry's client may have learned something.
    registry_steps: u64,
}

impl Node for Proxy {
    type Config = ProxyConfig;

    fn open(config: ProxyConfig, _: &mut Io<'_>, _: Now) -> Result<Proxy, OpenError> {
        Ok(Proxy {
            backend: Backend::new(Arc::new(config))?,
            exchanges: SortedMap::new(),
            pipelined: SortedMap::new(),
            streams: SortedSet::new(),
            halt_at: None,
            last_commits: Calls::default(),
        })
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.backend.events.clear();
        match self.backend.offer(now, input, io) {
            Some(Input::HttpRequest { conn, request }) => self.admit(conn, *request, io),
            Some(Input::Closed { conn, .. }) => self.hang_up(conn),
            // A Kafka client has the wrong port.
            Some(Input::Request { conn, .. }) => io.close(conn),
            Some(Input::Signal(Signal::Terminate)) => {
                self.halt_at.get_or_insert(now.mono + STOP_MAX);
                for commit in self.backend.instances.close_all(now) {
                    self.backend.kafka.ask(now, &mut self.last_commits).start(&commit);
                }
            }
            _ => {}
        }

        self.backend.poll(now, io);
        while self.advance(now, io) {
            self.backend.poll(now, io);
        }

        let is_idle = self.exchanges.is_empty()
            && self.backend.instances.is_empty()
            && !self.last_commits.are_open(&self.backend.kafka);
        if self.halt_at.is_some_and(|at| at <= now.mono || is_idle) {
            io.halt(HaltReason::Shutdown);
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        let exchanges = self.exchanges.values().filter_map(|exchange| exchange.wait.deadline()).min();
        timeout::first([self.backend.poll_timeout(), exchanges, self.halt_at])
    }
}

impl Proxy {
    fn admit(&mut self, conn: ConnId, request: HttpRequest, io: &mut Io<'_>) {
        if self.halt_at.is_some()
            || self.pipelined.get(&conn).is_some_and(|queue| queue.len() >= PIPELINED_MAX)
        {
            io.close(conn);
            self.hang_up(conn);
        } else if self.exchanges.contains_key(&conn) {
            self.pipelined.entry(conn).or_default().push_back(request);
        } else if self.exchanges.len() >= EXCHANGES_MAX {
            let refusal = ApiError::TooMany { most: EXCHANGES_MAX, what: "requests in progress" };
            let request = Request::new(request, &self.backend.config.host);
            self.streams.remove(&conn);
            self.respond(conn, refusal.response(request.media_type()), io);
        } else {
            self.begin(conn, request);
        }
    }

    fn begin(&mut self, conn: ConnId, request: HttpRequest) {
        let mut request = Request::new(request, &self.backend.config.host);
        request.continues_stream = self.streams.remove(&conn);

        // A request that waits for the registry would lose the answers that it already has.
        if !self.exchanges.values().any(|exchange| matches!(exchange.wait, Wait::Registry { .. })) {
            self.backend.registry.refresh();
        }
        let handler = api::route(&mut request);
        self.exchanges.insert(conn, Exchange::new(request, handler));
    }

    fn hang_up(&mut self, conn: ConnId) {
        self.pipelined.remove(&conn);
        self.streams.remove(&conn);
        if let Some(exchange) = self.exchanges.get_mut(&conn) {
            exchange.is_abandoned = true;
        }
    }

    /// Runs the handlers whose wait is over. Returns false if there were none.
    fn advance(&mut self, now: Now, io: &mut Io<'_>) -> bool {
        let ready = self.exchanges.iter().filter(|(_, exchange)| exchange.is_ready(now, &self.backend));
        let ready = Vec::from_iter(ready.map(|(conn, _)| *conn));

        for &conn in &ready {
            let mut exchange = self.exchanges.remove(&conn).expect("it was listed above");
            match exchange.run(now, &mut self.backend, io.rng) {
                None => _ = self.exchanges.insert(conn, exchange),
                Some(_) if exchange.is_abandoned => {}
                Some(response) => {
                    if stream::goes_on(&exchange.request.http) && response.status.is_success() {
                        self.streams.insert(conn);
                    }
                    self.respond(conn, response, io);
                    if let Some(next) = self.pipelined.get_mut(&conn).and_then(VecDeque::pop_front) {
                        self.begin(conn, next);
                    }
                }
            }
        }
        !ready.is_empty()
    }

    fn respond(&mut self, conn: ConnId, response: HttpResponse, io: &mut Io<'_>) {
        self.backend.events.push(Event::Answered { is_server_error: response.status.is_server_error() });
        io.http_respond(conn, response);
    }
}

impl Backend {
    fn new(config: Arc<ProxyConfig>) -> Result<Backend, OpenError> {
        let client_id = |client| StrBytes::from_string(format!("{}-{client}", config.host));
        let mut network = NetworkConfig::read(&mut Properties::new(&config.login))?;
        let mut producing = ProducerConfig::from_properties(&config.producer)?;
        network.behavior = config.behavior;
        producing.network.behavior = config.behavior;

        let administering = AdminConfig { network, api_timeout: ADMIN_TIMEOUT, via: None };
        Ok(Backend {
            kafka: Kafka::new(Admin::new(administering, client_id("admin"), config.bootstrap.clone())?),
            writer: Writer::new(producing, client_id("producer"), config.bootstrap.clone())?,
            instances: Instances::new(config.clone()),
            registry: RegistryClient::new(RegistryConfig::new(config.registry.clone())),
            cluster_id: None,
            events: Vec::new(),
            registry_steps: 0,
            config,
        })
    }

    /// Takes the inputs of its clients' connections, and gives all others back.
    fn offer(&mut self, now: Now, input: Input, io: &mut Io<'_>) -> Option<Input> {
        let rest = self.registry.offer(now, input, io);
        self.registry_steps += u64::from(matches!(rest, None | Some(Input::Timeout)));

        let input = self.kafka.offer(now, rest?, io)?;
        match conn_of(&input) {
            Some(conn) if self.writer.producer.owns(conn) => self.writer.producer.handle(now, input, io),
            Some(conn) => return self.instances.offer(now, conn, input, io),
            None => return Some(input),
        }
        None
    }

    fn poll(&mut self, now: Now, io: &mut Io<'_>) {
        self.instances.poll(now, io, &mut self.kafka.admin);
        self.writer.poll(now, io);
        // Java's producer has a deleted topic created again.
        for topic in self.writer.take_vanished() {
            self.kafka.admin.call(now, metadata_call(&[topic], true));
        }

        self.kafka.poll(now, io);
        self.registry.poll(now, io);
    }

    fn poll_timeout(&self) -> Option<Time> {
        timeout::first([
            self.kafka.poll_timeout(),
            self.writer.poll_timeout(),
            self.instances.poll_timeout(),
            self.registry.poll_timeout(),
        ])
    }
}
