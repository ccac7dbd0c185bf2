//! Sends the requests of [`Schemas`] from a node, with timeouts, failover and retries.

use std::ops::{Deref, DerefMut};

use trial_node::{CloseReason, ConnId, Endpoint, Input, Io, Now, Span, Time};
use trial_wire::http::{HttpRequest, HttpResponse};

use crate::error::is_transient_status;
use crate::{RegistryError, Schemas, Ticket};

/// The most requests at a time. Each has a connection of its own, so a slow write does not hold up a read.
const MAX_EXCHANGES: usize = 8;

/// The settings of a [`RegistryClient`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegistryConfig {
    /// The instances of the registry.
    pub endpoints: Vec<Endpoint>,
    /// The time for one attempt at one instance.
    pub timeout: Span,
    /// The number of further rounds after all instances have failed; Java's `max.retries`.
    pub retries: u32,
    /// The longest wait before the first retry, which then doubles; Java's `retries.wait.ms`.
    pub retry_wait: Span,
    /// The longest wait before any retry; Java's `retries.max.wait.ms`.
    pub retry_wait_max: Span,
}

impl RegistryConfig {
    /// Takes Java's retries: 3, after at most 1 s, 2 s and 4 s. An attempt has 10 s, where Java's has 60 s.
    pub fn new(endpoints: Vec<Endpoint>) -> RegistryConfig {
        RegistryConfig {
            endpoints,
            timeout: Span::from_secs(10),
            retries: 3,
            retry_wait: Span::from_secs(1),
            retry_wait_max: Span::from_secs(20),
        }
    }

    /// Returns a config that tries any instance and, if there are several, one for each. A follower can lag, so an
    /// id is unknown only once all of them have denied it.
    pub fn any_then_each(endpoints: Vec<Endpoint>) -> impl Iterator<Item = RegistryConfig> {
        let singles = if endpoints.len() > 1 { endpoints.clone() } else { Vec::new() };
        let singles = singles.into_iter().map(|endpoint| vec![endpoint]);
        [endpoints].into_iter().chain(singles).map(RegistryConfig::new)
    }
}

/// The registry client of a node. Ask it through the methods of [`Schemas`].
///
/// A step of the node starts with [`RegistryClient::offer`] and ends with [`RegistryClient::poll`]. In between, the node
/// repeats its pending questions. A client that is asked nothing opens no connection and draws no random number.
#[derive(Clone, Debug)]
pub struct RegistryClient {
    schemas: Schemas,
    config: RegistryConfig,
    /// The index of the instance that gets new requests.
    preferred: usize,
    exchanges: Vec<Exchange>,
    /// Open connections to the preferred instance that carry no request.
    idle: Vec<ConnId>,
}

/// A request with all its attempts.
#[derive(Clone, Debug)]
struct Exchange {
    ticket: Ticket,
    request: HttpRequest,
    endpoint: usize,
    /// `None` while it waits for a retry.
    conn: Option<ConnId>,
    /// True if the connection had been idle, so that the server may have closed it meanwhile.
    is_reused: bool,
    failures: usize,
    /// The end of the attempt or the wait.
    due: Time,
}

impl RegistryClient {
    /// Creates a client. Without endpoints, every answer is [`RegistryError::NoRegistry`].
    pub fn new(config: RegistryConfig) -> RegistryClient {
        let schemas =
            if config.endpoints.is_empty() { Schemas::without_registry() } else { Schemas::default() };
        RegistryClient { schemas, config, preferred: 0, exchanges: Vec::new(), idle: Vec::new() }
    }

    /// Returns true for its own connections.
    pub fn owns(&self, conn: ConnId) -> bool {
        self.idle.contains(&conn) || self.exchange_on(conn).is_some()
    }

    /// Takes an input of its own connections, and gives back any other. [`Input::Timeout`] also runs its timers.
    pub fn offer(&mut self, now: Now, input: Input, io: &mut Io<'_>) -> Option<Input> {
        let conn = match input {
            Input::Connected { conn } | Input::Closed { conn, .. } | Input::HttpResponse { conn, .. }
                if self.owns(conn) =>
            {
                conn
            }
            Input::Timeout => {
                self.run_timers(now, io);
                return Some(input);
            }
            _ => return Some(input),
        };

        match (self.exchange_on(conn), input) {
            (Some(index), Input::HttpResponse { response, .. }) => self.responded(index, &response, now, io),
            (Some(index), Input::Closed { reason, .. }) => self.closed(index, reason, now, io),
            (Some(index), _) => io.http_request(conn, self.exchanges[index].request.clone()),
            (None, Input::Closed { .. }) => self.idle.retain(|other| *other != conn),
            (None, _) => {}
        }
        None
    }

    /// Sends the requests for new questions.
    pub fn poll(&mut self, now: Now, io: &mut Io<'_>) {
        while self.exchanges.len() < MAX_EXCHANGES
            && let Some((ticket, request)) = self.schemas.next_request()
        {
            let endpoint = self.preferred;
            self.exchanges.push(Exchange {
                ticket,
                request,
                endpoint,
                conn: None,
                is_reused: false,
                failures: 0,
                due: now.mono,
            });
            self.attempt(self.exchanges.len() - 1, now, io);
        }
    }

    /// Returns when it next needs [`Input::Timeout`].
    pub fn poll_timeout(&self) -> Option<Time> {
        if self.schemas.has_unsent() && self.exchanges.len() < MAX_EXCHANGES {
            return Some(Time::ZERO);
        }
        self.exchanges.iter().map(|exchange| exchange.due).min()
    }

    /// Closes its connections. Open questions fail.
    pub fn close(&mut self, io: &mut Io<'_>) {
        let error = RegistryError::Unreachable { reason: "the client was closed".to_owned() };
        for exchange in self.exchanges.drain(..) {
            self.idle.extend(exchange.conn);
            self.schemas.answer(exchange.ticket, Err(error.clone()));
        }
        while let Some((ticket, _)) = self.schemas.next_request() {
            self.schemas.answer(ticket, Err(error.clone()));
        }
        self.idle.drain(..).for_each(|conn| io.close(conn));
    }

    fn exchange_on(&self, conn: ConnId) -> Option<usize> {
        self.exchanges.iter().position(|exchange| exchange.conn == Some(conn))
    }

    fn run_timers(&mut self, now: Now, io: &mut Io<'_>) {
        // From the end, since a failure may remove its exchange.
        for index in (0..self.exchanges.len()).rev() {
            let exchange = &self.exchanges[index];
            match exchange.conn {
                _ if exchange.due > now.mono => {}
                Some(_) => self.unreachable(index, "did not answer in time", now, io),
                None => self.attempt(index, now, io),
            }
        }
        self.poll(now, io);
    }

    fn attempt(&mut self, index: usize, now: Now, io: &mut Io<'_>) {
        let exchange = &mut self.exchanges[index];
        let idle = if exchange.endpoint == self.preferred { self.idle.pop() } else { None };
        if let Some(conn) = idle {
            io.http_request(conn, exchange.request.clone());
        }

        exchange.is_reused = idle.is_some();
        exchange.conn = idle.or_else(|| Some(io.connect(self.config.endpoints[exchange.endpoint].clone())));
        exchange.due = now.mono + self.config.timeout;
    }

    fn responded(&mut self, index: usize, response: &HttpResponse, now: Now, io: &mut Io<'_>) {
        if is_transient_status(response.status.as_u16()) {
            return self.failed(index, Ok(response), now, io);
        }

        let exchange = self.exchanges.remove(index);
        self.prefer(exchange.endpoint, io);
        self.idle.extend(exchange.conn);
        self.schemas.answer(exchange.ticket, Ok(response));
    }

    fn closed(&mut self, index: usize, reason: CloseReason, now: Now, io: &mut Io<'_>) {
        let exchange = &mut self.exchanges[index];
        exchange.conn = None;
        match reason {
            _ if exchange.is_reused => self.attempt(index, now, io),
            CloseReason::Unresolved => self.unreachable(index, "has a name that does not resolve", now, io),
            CloseReason::Refused => self.unreachable(index, "refused the connection", now, io),
            _ => self.unreachable(index, "closed the connection", now, io),
        }
    }

    fn unreachable(&mut self, index: usize, what: &str, now: Now, io: &mut Io<'_>) {
        let reason =
            format!("{} {what}", self.config.endpoints[self.exchanges[index].endpoint].host.as_str());
        self.failed(index, Err(RegistryError::Unreachable { reason }), now, io);
    }

    /// Goes on to the next instance. After a round of all instances it waits, or gives up.
    fn failed(
        &mut self,
        index: usize,
        outcome: Result<&HttpResponse, RegistryError>,
        now: Now,
        io: &mut Io<'_>,
    ) {
        let count = self.config.endpoints.len();
        let exchange = &mut self.exchanges[index];
        exchange.conn.take().into_iter().for_each(|conn| io.close(conn));
        exchange.failures += 1;
        let (failed, failures) = (exchange.endpoint, exchange.failures);
        exchange.endpoint = (failed + 1) % count;

        if failed == self.preferred {
            self.idle.drain(..).for_each(|conn| io.close(conn));
            self.preferred = (failed + 1) % count;
        }

        let rounds = (failures / count) as u32;
        if !failures.is_multiple_of(count) {
            self.attempt(index, now, io);
        } else if rounds > self.config.retries {
            let exchange = self.exchanges.remove(index);
            self.schemas.answer(exchange.ticket, outcome);
        } else {
            let longest = self
                .config
                .retry_wait
                .0
                .saturating_mul(2_u64.saturating_pow(rounds - 1))
                .min(self.config.retry_wait_max.0);
            self.exchanges[index].due = now.mono + Span(io.rng.below(longest.max(1)));
        }
    }

    fn prefer(&mut self, endpoint: usize, io: &mut Io<'_>) {
        if endpoint != self.preferred {
            self.idle.drain(..).for_each(|conn| io.close(conn));
            self.preferred = endpoint;
        }
    }
}

impl Deref for RegistryClient {
    type Target = Schemas;

    fn deref(&self) -> &Schemas {
        &self.schemas
    }
}

impl DerefMut for RegistryClient {
    fn deref_mut(&mut self) -> &mut Schemas {
        &mut self.schemas
    }
}
