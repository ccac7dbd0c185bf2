//! Inbound connections. Each processes one request at a time.
//!
//! Kafka keeps responses in order by not reading from a connection while a request is in progress. Here,
//! later requests are queued until the response is sent.

use std::collections::VecDeque;

use trial_node::{ConnId, Io, Reason, Request, Response, Time};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::message::for_each_address;
use trial_wire::{ApiKey, RequestKind, ResponseKind, StrBytes};

use crate::reasons::{Reasons, Scope};
use crate::security::{Amendment, SaslSession};
use crate::{Token, conventions};

/// The port of the listener for clients and other brokers.
pub const BROKER_PORT: u16 = 9092;
/// The port of the listener for the quorum and for requests to the active controller.
pub const CONTROLLER_PORT: u16 = 9093;

/// A request that is ready to be served.
#[derive(Clone, Debug, PartialEq)]
pub struct InboundRequest {
    /// Identifies the request.
    pub token: Token,
    /// The local port the request arrived on.
    pub port: u16,
    /// The client id from the request header.
    pub client_id: StrBytes,
    /// The request body.
    pub body: Box<RequestKind>,
}

#[derive(Clone, Debug)]
struct Connection {
    serial: u64,
    port: u16,
    /// The correlation id of the request in progress.
    in_progress: Option<i32>,
    held: VecDeque<Request>,
    /// No requests are served before this time (KIP-219).
    muted_until: Option<Time>,
    /// Authentication state; `None` on trusted listeners.
    session: Option<Box<SaslSession>>,
    /// Changes to apply to the current request's response.
    amendment: Option<Box<Amendment>>,
    /// True if its end is to be reported.
    is_watched: bool,
    reasons: Box<Reasons>,
}

/// A final response to send before closing a connection.
type LastResponse = (Token, Box<ResponseKind>);

/// All connections that this node accepted.
#[derive(Clone, Debug, Default)]
pub struct Connections {
    connections: SortedMap<ConnId, Connection>,
    ready: VecDeque<InboundRequest>,
    last_serial: u64,
    /// Scheduled closes, each with an optional final response.
    closing: SortedMap<(Time, ConnId), Option<LastResponse>>,
    /// Muted connections, ordered by unmute time.
    muted: SortedSet<(Time, ConnId)>,
    /// Watched connections that have ended.
    ended: VecDeque<ConnId>,
}

impl Connections {
    /// Registers a connection accepted on `port`.
    pub(crate) fn accepted(&mut self, conn: ConnId, port: u16, session: Option<SaslSession>) {
        let session = session.map(Box::new);
        self.last_serial += 1;
        self.connections.insert(
            conn,
            Connection {
                serial: self.last_serial,
                port,
                in_progress: None,
                held: VecDeque::new(),
                muted_until: None,
                session,
                amendment: None,
                is_watched: false,
                reasons: Box::default(),
            },
        );
    }

    /// Returns an open connection's position in the order in which connections were accepted.
    pub(crate) fn serial(&self, conn: ConnId) -> Option<u64> {
        self.connections.get(&conn).map(|connection| connection.serial)
    }

    /// Returns the connection's authentication state, or `None` if it is trusted or closed.
    pub(crate) fn session(&self, conn: ConnId) -> Option<&SaslSession> {
        self.connections.get(&conn)?.session.as_deref()
    }

    /// Returns the local port of a connection that would serve a request at once.
    pub(crate) fn port_if_idle(&self, conn: ConnId) -> Option<u16> {
        self.connections
            .get(&conn)
            .filter(|connection| connection.is_idle())
            .map(|connection| connection.port)
    }

    /// Returns the correlation id of a connection's request in progress.
    pub(crate) fn serving(&self, conn: ConnId) -> Option<i32> {
        self.connections.get(&conn)?.in_progress
    }

    /// Registers changes to apply to the response for `token`.
    pub(crate) fn amend(&mut self, token: Token, amendment: Amendment) {
        let connection = self.connections.get_mut(&token.conn).expect("a request is served on a connection");
        assert_eq!(connection.in_progress, Some(token.correlation_id), "request already answered");
        connection.amendment = Some(Box::new(amendment));
    }

    /// Keeps the reason for errors in the response for `token`.
    #[cold]
    pub(crate) fn explain(&mut self, token: Token, scope: Scope, reason: Reason) {
        if let Some(connection) = self.connections.get_mut(&token.conn)
            && connection.in_progress == Some(token.correlation_id)
        {
            connection.reasons.add(scope, reason);
        }
    }

    /// Notes the reasons that were kept for a request whose connection is about to be closed without a response.
    pub(crate) fn report_unanswered(&mut self, io: &mut Io<'_>, token: Token, api: ApiKey) {
        if let Some(connection) = self.connections.get_mut(&token.conn).filter(|it| it.is_of_client()) {
            connection.reasons.report_unanswered(io, api);
        }
    }

    pub(crate) fn session_mut(&mut self, conn: ConnId) -> Option<&mut SaslSession> {
        self.connections.get_mut(&conn)?.session.as_deref_mut()
    }

    /// Closes the connection at `at`, sending `response` first if there is one. No further requests are
    /// served in the meantime.
    pub(crate) fn close_at(&mut self, at: Time, token: Token, response: Option<ResponseKind>) {
        self.closing.insert((at, token.conn), response.map(|body| (token, Box::new(body))));
    }

    /// The next time to call [`Connections::timeout`], or [`Time::MAX`] if there is none.
    pub fn deadline(&self) -> Time {
        let closing = self.closing.first_key_value().map_or(Time::MAX, |((at, _), _)| *at);
        let muted = self.muted.first().map_or(Time::MAX, |(at, _)| *at);
        closing.min(muted)
    }

    /// Holds back the connection's requests until the given time.
    pub(crate) fn mute(&mut self, conn: ConnId, until: Time) {
        let Some(connection) = self.connections.get_mut(&conn) else { return };
        if connection.muted_until.is_none_or(|before| before < until) {
            connection.muted_until = Some(until);
            self.muted.insert((until, conn));
        }
    }

    /// Resumes connections whose mute has expired.
    fn unmute(&mut self, now: Time) {
        while let Some((at, conn)) = self.muted.first().copied().filter(|(at, _)| *at <= now) {
            self.muted.pop_first();
            let Some(connection) = self.connections.get_mut(&conn) else { continue };
            // The mute may have been extended.
            if connection.muted_until == Some(at) {
                connection.muted_until = None;
                self.ready.extend(connection.next(conn));
            }
        }
    }

    /// Performs the closes and unmutes that are due.
    pub fn timeout(&mut self, now: Time, io: &mut Io<'_>) {
        while let Some(entry) = self.closing.first_entry().filter(|entry| entry.key().0 <= now) {
            let ((_, conn), response) = entry.remove_entry();
            if let Some((token, body)) = response {
                self.respond_boxed(io, token, body);
            }
            self.close(io, conn);
        }
        self.unmute(now);
    }

    /// Removes a closed connection. Returns false if it was not an inbound connection.
    pub fn closed(&mut self, conn: ConnId) -> bool {
        let Some(connection) = self.connections.remove(&conn) else { return false };
        self.ready.retain(|call| call.token.conn != conn);
        self.ended.extend(connection.is_watched.then_some(conn));
        true
    }

    /// Has [`Connections::next_ended`] report the end of a connection, whichever side closes it.
    pub(crate) fn report_end(&mut self, conn: ConnId) {
        self.connections.entry(conn).and_modify(|connection| connection.is_watched = true);
    }

    /// Returns the next watched connection that has ended.
    pub(crate) fn next_ended(&mut self) -> Option<ConnId> {
        self.ended.pop_front()
    }

    /// Queues an incoming request.
    pub fn request(&mut self, conn: ConnId, request: Request) {
        let Some(connection) = self.connections.get_mut(&conn) else { return };
        if connection.is_idle() {
            self.ready.push_back(connection.begin(conn, request));
        } else {
            connection.held.push_back(request);
        }
    }

    /// Returns true if the end of a connection is to be reported.
    pub fn has_ended(&self) -> bool {
        !self.ended.is_empty()
    }

    /// Returns true if no request is ready to be served, and no end is to be reported.
    pub fn is_idle(&self) -> bool {
        self.ready.is_empty() && self.ended.is_empty()
    }

    /// Returns true if a request on this connection would be served at once.
    pub(crate) fn is_free(&self, conn: ConnId) -> bool {
        self.connections.get(&conn).is_some_and(Connection::is_idle)
    }

    /// Counts the requests that wait for their turn.
    pub(crate) fn held_total(&self) -> usize {
        self.connections.values().map(|connection| connection.held.len()).sum()
    }

    /// Returns the next request that is ready to be served.
    #[inline]
    pub fn next_call(&mut self) -> Option<InboundRequest> {
        self.ready.pop_front()
    }

    /// Sends the response for `token` and releases the connection's next request. Does nothing if the
    /// connection is closed.
    pub fn respond(&mut self, io: &mut Io<'_>, token: Token, body: ResponseKind) {
        self.respond_boxed(io, token, Box::new(body));
    }

    /// Like [`Connections::respond`], for a response that is already boxed.
    pub fn respond_boxed(&mut self, io: &mut Io<'_>, token: Token, mut body: Box<ResponseKind>) {
        let Some(connection) = self.connections.get_mut(&token.conn) else { return };
        if let Some(amendment) = connection.amendment.take() {
            amendment.apply(&mut body);
        }
        if body.has_errors() && connection.is_of_client() {
            let principal = connection.session.as_ref().and_then(|session| session.principal());
            connection.reasons.report(io, &body, principal);
        }

        conventions::apply(token.api_version, &mut body);
        if connection.session.is_some() {
            advertise(connection.port, &mut body);
        }
        if let Some(next) = connection.finish(token) {
            self.ready.push_back(next);
        }
        let Token { conn, correlation_id, api_version } = token;
        io.respond(conn, Response { correlation_id, api_version, body });
    }

    /// Completes a request without a response (Produce with `acks=0`). If any part was denied, closes the
    /// connection, which is the only way to signal the error.
    pub fn no_response(&mut self, io: &mut Io<'_>, token: Token) {
        let Some(connection) = self.connections.get_mut(&token.conn) else { return };
        if connection.amendment.take().is_some_and(|amendment| amendment.refused.is_some()) {
            self.report_unanswered(io, token, ApiKey::Produce);
            self.close(io, token.conn);
        } else if let Some(next) = connection.finish(token) {
            self.ready.push_back(next);
        }
    }

    /// Closes a connection and drops its pending requests.
    pub fn close(&mut self, io: &mut Io<'_>, conn: ConnId) {
        if self.closed(conn) {
            io.close(conn);
        }
    }

    /// Closes all connections except those on the controller listener.
    pub fn close_clients(&mut self, io: &mut Io<'_>) {
        self.connections.retain(|conn, connection| {
            if connection.port != CONTROLLER_PORT {
                io.close(*conn);
            }
            connection.port == CONTROLLER_PORT
        });
        self.ready.retain(|call| call.port == CONTROLLER_PORT);
    }
}

/// Rewrites broker ports so that the client stays on its listener. All brokers use the same ports.
fn advertise(port: u16, response: &mut ResponseKind) {
    for_each_address(response, |_, advertised| {
        if *advertised == i32::from(BROKER_PORT) {
            *advertised = i32::from(port);
        }
    });
}

impl Connection {
    /// Returns true if a request can start immediately. `held` is then empty, because held requests start as
    /// early as possible.
    fn is_idle(&self) -> bool {
        self.in_progress.is_none() && self.muted_until.is_none()
    }

    /// Returns false if the peer is a broker or a controller, whose errors are no client's.
    fn is_of_client(&self) -> bool {
        self.port != CONTROLLER_PORT && !(self.port == BROKER_PORT && self.reasons.is_of_broker())
    }

    /// Completes the current request, and starts the next one if there is one.
    fn finish(&mut self, token: Token) -> Option<InboundRequest> {
        assert_eq!(
            self.in_progress,
            Some(token.correlation_id),
            "response to a request that is not in progress"
        );
        self.in_progress = None;
        self.next(token.conn)
    }

    /// Starts the next held request, if the connection is idle.
    fn next(&mut self, conn: ConnId) -> Option<InboundRequest> {
        if !self.is_idle() {
            return None;
        }
        let next = self.held.pop_front()?;
        Some(self.begin(conn, next))
    }

    fn begin(&mut self, conn: ConnId, request: Request) -> InboundRequest {
        let Request { correlation_id, api_version, client_id, body } = request;
        self.in_progress = Some(correlation_id);
        self.reasons.begin(&client_id, &body);
        InboundRequest {
            token: Token { conn, correlation_id, api_version },
            port: self.port,
            client_id,
            body,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::TestIo;
    use trial_node::{Effect, Message};
    use trial_wire::messages::{ApiVersionsRequest, ApiVersionsResponse};

    const CONN: ConnId = ConnId(5);

    fn request(correlation_id: i32) -> Request {
        let body = Box::new(RequestKind::ApiVersions(ApiVersionsRequest::default()));
        Request { correlation_id, api_version: 4, client_id: StrBytes::default(), body }
    }

    fn answer() -> ResponseKind {
        ResponseKind::ApiVersions(ApiVersionsResponse::default())
    }

    fn sent(correlation_id: i32) -> Effect {
        let response = Response { correlation_id, api_version: 4, body: Box::new(answer()) };
        Effect::Send { conn: CONN, message: Message::Response(response) }
    }

    fn next(connections: &mut Connections) -> Option<Token> {
        connections.next_call().map(|call| call.token)
    }

    #[test]
    fn the_next_request_is_held_until_the_response_is_out() {
        let (mut connections, mut test_io) = (Connections::default(), TestIo::new());
        connections.accepted(CONN, BROKER_PORT, None);
        (1..=3).for_each(|id| connections.request(CONN, request(id)));
        let first = next(&mut connections).expect("the first takes its turn");
        assert_eq!(first, Token { conn: CONN, correlation_id: 1, api_version: 4 });
        assert_eq!(next(&mut connections), None);
        let ((), effects) = test_io.call(|io| connections.respond(io, first, answer()));
        assert_eq!(effects, [sent(1)]);
        let second = next(&mut connections).expect("the second takes its turn");
        assert_eq!(second.correlation_id, 2);
        test_io.call(|io| connections.no_response(io, second));
        assert_eq!(next(&mut connections).expect("the third takes its turn").correlation_id, 3);
    }

    #[test]
    fn connections_do_not_hold_up_each_other() {
        let mut connections = Connections::default();
        connections.accepted(CONN, BROKER_PORT, None);
        connections.accepted(ConnId(6), CONTROLLER_PORT, None);
        connections.request(CONN, request(1));
        connections.request(ConnId(6), request(1));
        assert_eq!(next(&mut connections).map(|token| token.conn), Some(CONN));
        assert_eq!(next(&mut connections).map(|token| token.conn), Some(ConnId(6)));
    }

    #[test]
    fn responses_to_a_closed_connection_are_dropped() {
        let (mut connections, mut test_io) = (Connections::default(), TestIo::new());
        connections.accepted(CONN, BROKER_PORT, None);
        connections.request(CONN, request(1));
        connections.request(CONN, request(2));
        let first = next(&mut connections).expect("the first takes its turn");
        assert!(connections.closed(CONN));
        let ((), effects) = test_io.call(|io| connections.respond(io, first, answer()));
        assert_eq!(effects, []);
        assert_eq!(next(&mut connections), None);
    }

    #[test]
    fn closing_clients_drops_their_pending_requests() {
        let (mut connections, mut test_io) = (Connections::default(), TestIo::new());
        connections.accepted(CONN, BROKER_PORT, None);
        connections.accepted(ConnId(6), CONTROLLER_PORT, None);
        connections.request(CONN, request(1));
        let ((), effects) = test_io.call(|io| connections.close_clients(io));
        assert_eq!(effects, [Effect::Close { conn: CONN }]);
        assert_eq!(next(&mut connections), None);
        assert!(connections.closed(ConnId(6)));
    }

    #[test]
    fn a_muted_connection_gets_its_response_but_holds_the_next_request() {
        let (mut connections, mut test_io) = (Connections::default(), TestIo::new());
        connections.accepted(CONN, BROKER_PORT, None);
        connections.request(CONN, request(1));
        let first = next(&mut connections).expect("the first takes its turn");
        connections.mute(CONN, Time::ZERO + trial_node::Span::from_millis(7));
        connections.mute(CONN, Time::ZERO + trial_node::Span::from_millis(5));
        let ((), effects) = test_io.call(|io| connections.respond(io, first, answer()));
        assert_eq!(effects, [sent(1)]);
        connections.request(CONN, request(2));
        assert_eq!(connections.deadline(), Time::ZERO + trial_node::Span::from_millis(7));
        test_io.call(|io| connections.timeout(Time::ZERO + trial_node::Span::from_millis(6), io));
        assert_eq!(next(&mut connections), None);
        test_io.call(|io| connections.timeout(Time::ZERO + trial_node::Span::from_millis(7), io));
        assert_eq!(next(&mut connections).map(|token| token.correlation_id), Some(2));
        assert_eq!(connections.deadline(), Time::MAX);
    }
}
