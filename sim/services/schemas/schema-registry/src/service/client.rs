//! A scenario's client of the registry, which keeps registering new versions of a subject of its own.

use trial_node::{ConnId, Endpoint, HaltReason, Input, Io, Node, Now, OpenError, Signal, Span, Time};
use trial_wire::http::{HttpRequest, Method};

/// The time after which it gives up on a request.
const TIMEOUT: Span = Span::from_secs(5);

#[derive(Clone, Debug)]
pub(super) struct ClientConfig {
    pub number: usize,
    pub servers: Vec<Endpoint>,
    pub every: Span,
    pub start_at: Time,
    pub stop_at: Time,
}

/// After a failure it sends the same schema to the next instance, as Java's client does. It sends each new
/// schema to its own instance, so that the clients stay spread over all of them.
#[derive(Clone)]
pub(super) struct Client {
    config: ClientConfig,
    server: usize,
    conn: Option<ConnId>,
    /// Tells its schema from all others. `None` once that has been acknowledged.
    revision: Option<u64>,
    is_waiting: bool,
    wake_at: Time,
}

impl Node for Client {
    type Config = ClientConfig;

    fn open(config: ClientConfig, _: &mut Io<'_>, _: Now) -> Result<Client, OpenError> {
        Ok(Client {
            server: config.number,
            conn: None,
            revision: None,
            is_waiting: false,
            wake_at: config.start_at,
            config,
        })
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        match input {
            Input::Signal(Signal::Terminate) => io.halt(HaltReason::Shutdown),
            Input::Timeout if self.is_waiting => self.fail(now, io),
            Input::Timeout => self.begin(now, io),
            Input::Connected { conn } => io.http_request(conn, self.request()),
            Input::HttpResponse { response, .. } if response.status.is_success() => {
                self.revision = None;
                self.turn_to(self.config.number, io);
                self.pause(now);
            }
            Input::HttpResponse { .. } => self.fail(now, io),
            Input::Closed { .. } => {
                self.conn = None;
                self.fail(now, io);
            }
            _ => {}
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        (self.wake_at < self.config.stop_at).then_some(self.wake_at)
    }
}

impl Client {
    fn begin(&mut self, now: Now, io: &mut Io<'_>) {
        self.revision.get_or_insert(now.mono.0);
        self.is_waiting = true;
        self.wake_at = now.mono + TIMEOUT;

        let servers = &self.config.servers;
        match self.conn {
            Some(conn) => io.http_request(conn, self.request()),
            None => self.conn = Some(io.connect(servers[self.server % servers.len()].clone())),
        }
    }

    /// Versions differ only in a default, so they are compatible at every level.
    fn request(&self) -> HttpRequest {
        let number = self.config.number;
        let revision = self.revision.unwrap_or_default();
        let field = format!(r#"{{"name":"revision","type":"long","default":{revision}}}"#);
        let schema = format!(r#"{{"type":"record","name":"Client{number}","fields":[{field}]}}"#);

        let body = serde_json::json!({ "schema": schema }).to_string();
        HttpRequest::new(Method::POST, format!("/subjects/client-{number}-value/versions"), body)
    }

    fn fail(&mut self, now: Now, io: &mut Io<'_>) {
        self.conn.take().into_iter().for_each(|conn| io.close(conn));
        self.server += 1;
        self.pause(now);
    }

    fn turn_to(&mut self, server: usize, io: &mut Io<'_>) {
        if std::mem::replace(&mut self.server, server) != server {
            self.conn.take().into_iter().for_each(|conn| io.close(conn));
        }
    }

    /// Waits for the next multiple of its interval, so that all clients send at the same moments.
    fn pause(&mut self, now: Now) {
        let every = self.config.every.0;
        self.is_waiting = false;
        self.wake_at = Time((now.mono.0 / every + 1) * every);
    }
}
