//! A task's connection to its database.

use trial_connect_api::{Context, Settings};
use trial_node::{ConnId, Endpoint, Input, Io, Now, Span, Time};
use trial_wire::http::{HttpRequest, Method};

use crate::protocol::{Answer, PORT, Query, Request, Session};
use crate::table::Database;

const CONNECT_TIMEOUT: Span = Span::from_secs(10);
/// Real drivers wait for ever by default, and leave it to TCP's keep-alive.
const QUERY_TIMEOUT: Span = Span::from_secs(30);
/// Keeps a wait of 0 from making a busy loop.
pub(super) const PAUSE_MIN: Span = Span::from_millis(10);

/// The effort to get a connection.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Attempts {
    pub count: u32,
    pub backoff: Span,
}

impl Attempts {
    pub const ONE: Attempts = Attempts { count: 1, backoff: Span::ZERO };

    /// The default of the JDBC connectors.
    pub const THREE: Attempts = Attempts { count: 3, backoff: Span::from_secs(10) };

    pub fn read(settings: &mut Settings<'_>) -> Attempts {
        Attempts {
            count: settings.number("connection.attempts", Attempts::THREE.count, 1..=i32::MAX as u32),
            backoff: settings
                .millis("connection.backoff.ms", Attempts::THREE.backoff.as_millis())
                .max(PAUSE_MIN),
        }
    }
}

/// A query that got no answer.
#[derive(Clone, Debug)]
pub(super) enum LinkError {
    /// All attempts to connect have failed.
    Unreachable(String),
    /// The query may or may not have been carried out.
    Broken(String),
}

/// Runs one query at a time.
#[derive(Clone, Debug)]
pub(super) struct Link {
    server: Endpoint,
    session: Session,
    attempts: Attempts,
    conn: Option<ConnId>,
    state: State,
    has_timed_out: bool,
}

#[derive(Clone, Debug)]
enum State {
    Idle,
    /// Without a connection, it waits between two attempts.
    Connecting {
        request: Box<HttpRequest>,
        attempt: u32,
        until: Time,
    },
    Waiting {
        until: Time,
    },
    Ended(Result<Answer, LinkError>),
}

impl Link {
    pub fn new(database: &Database, context: &Context, attempts: Attempts) -> Link {
        Link {
            server: Endpoint::new(database.host.clone(), PORT),
            session: Session { connector: context.connector.clone(), task: context.task.unwrap_or_default() },
            attempts,
            conn: None,
            state: State::Idle,
            has_timed_out: false,
        }
    }

    pub fn owns(&self, conn: ConnId) -> bool {
        self.conn == Some(conn)
    }

    pub fn is_idle(&self) -> bool {
        matches!(self.state, State::Idle)
    }

    pub fn is_closed(&self) -> bool {
        self.conn.is_none()
    }

    pub fn send(&mut self, now: Now, query: Query, io: &mut Io<'_>) {
        let request = self.request(query);
        self.state = match self.conn {
            Some(conn) => {
                io.http_request(conn, request);
                State::Waiting { until: now.mono + QUERY_TIMEOUT }
            }
            None => self.connect(now, Box::new(request), 1, io),
        };
    }

    /// Takes the outcome of the query, once there is one.
    pub fn outcome(&mut self) -> Option<Result<Answer, LinkError>> {
        match std::mem::replace(&mut self.state, State::Idle) {
            State::Ended(outcome) => Some(outcome),
            other => {
                self.state = other;
                None
            }
        }
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        match self.state {
            State::Connecting { until, .. } | State::Waiting { until } => Some(until),
            State::Idle | State::Ended(_) => None,
        }
    }

    pub fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        let is_due = self.poll_timeout().is_some_and(|until| until <= now.mono);
        self.state = match (std::mem::replace(&mut self.state, State::Idle), input) {
            (State::Connecting { request, .. }, Input::Connected { conn }) => {
                io.http_request(conn, *request);
                State::Waiting { until: now.mono + QUERY_TIMEOUT }
            }
            (State::Waiting { .. }, Input::HttpResponse { response, .. }) => {
                let answer = serde_json::from_slice(&response.body);
                State::Ended(answer.map_err(|error| LinkError::Broken(error.to_string())))
            }
            (State::Connecting { request, attempt, .. }, Input::Timeout) if is_due && self.conn.is_none() => {
                self.connect(now, request, attempt + 1, io)
            }
            (state, Input::Timeout) if is_due => {
                self.has_timed_out |= matches!(state, State::Waiting { .. });
                self.close(io);
                self.after_loss(now, state)
            }
            (state, Input::Closed { .. }) => {
                self.conn = None;
                self.after_loss(now, state)
            }
            (state, _) => state,
        };
    }

    /// Ends the connection, and forgets any query.
    pub fn close(&mut self, io: &mut Io<'_>) {
        self.state = State::Idle;
        if let Some(conn) = self.conn.take() {
            io.close(conn);
        }
    }

    fn request(&self, query: Query) -> HttpRequest {
        let body = serde_json::to_vec(&Request {
            session: self.session.clone(),
            query,
            has_timed_out: self.has_timed_out,
        });
        HttpRequest::new(Method::POST, "/", body.expect("a query has only string keys"))
    }

    fn connect(&mut self, now: Now, request: Box<HttpRequest>, attempt: u32, io: &mut Io<'_>) -> State {
        self.conn = Some(io.connect(self.server.clone()));
        State::Connecting { request, attempt, until: now.mono + CONNECT_TIMEOUT }
    }

    fn after_loss(&self, now: Now, state: State) -> State {
        let host = self.server.host.as_str();
        match state {
            State::Connecting { request, attempt, .. } if attempt < self.attempts.count => {
                State::Connecting { request, attempt, until: now.mono + self.attempts.backoff }
            }
            State::Connecting { attempt, .. } => {
                let tries = trial_text::format::counted(attempt.into(), "attempt");
                State::Ended(Err(LinkError::Unreachable(format!(
                    "no connection to the host {host} in {tries}"
                ))))
            }
            State::Waiting { .. } => {
                State::Ended(Err(LinkError::Broken(format!("the connection to the host {host} was lost"))))
            }
            State::Idle | State::Ended(_) => state,
        }
    }
}
