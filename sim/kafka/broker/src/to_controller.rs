//! Sends requests to the active controller (`NodeToControllerChannelManager` in Kafka).
//!
//! Requests are queued until a controller is known, and retried if it has changed.
//!
//! # Differences from Kafka
//!
//! These are deliberate. `docs/differences-from-kafka.md` has those that matter to users.
//!
//! - The time to connect counts against a broker's requests to the controller, except for its registration. Kafka
//!   counts from the send, so on a link that takes a large part of `broker.heartbeat.interval.ms` to connect, the first
//!   heartbeat on a new connection times out sooner here.
//! - There is no Envelope request (KIP-590). The broker forwards the request itself to the controller listener, and
//!   treats `NOT_CONTROLLER` in the response as an envelope error.
//! - For mutation quotas (KIP-599), a forwarded request names the client in its header: user, line feed, client ID.
//!   Kafka uses the envelope.
//! - The receiving broker authorizes a forwarded request, using the metadata it has applied. In Kafka the controller
//!   does.

use std::collections::VecDeque;

use trial_node::{Endpoint, Io, NodeId, Now, Span, Time};
use trial_wire::{RequestKind, ResponseKind, StrBytes};

use crate::apis::is_not_controller;
use crate::channel::{
    ChannelCompletion, ChannelError, ChannelId, ChannelPurpose, ChannelRequest, Channels, backoff,
};

const RETRY_BACKOFF: Span = Span::from_millis(50);
/// `controller.socket.timeout.ms`: how long one attempt may take.
const SOCKET_TIMEOUT: Span = Span::from_secs(30);

/// The outcome of a request to the active controller.
#[derive(Clone, Debug, PartialEq)]
pub struct ControllerResponse<T> {
    /// The tag the caller gave the request.
    pub tag: T,
    /// The response, or `None` on timeout.
    pub response: Option<ResponseKind>,
}

#[derive(Clone, Debug)]
struct Item<T> {
    tag: T,
    version: i16,
    body: RequestKind,
    /// The client id to send; `None` uses the node's own.
    client_id: Option<StrBytes>,
    expires: Time,
}

/// A queue of controller requests, sent one at a time.
#[derive(Clone, Debug)]
pub struct ToController<T> {
    purpose: ChannelPurpose,
    retry_timeout: Span,
    queue: VecDeque<Item<T>>,
    /// The destination and attempt number of the request at the head of the queue.
    in_flight: Option<(NodeId, u64)>,
    attempts: u64,
    /// No attempt before this instant.
    retry_at: Time,
}

impl<T: Clone> ToController<T> {
    /// Creates an empty queue. A request that is unsent or needs a retry fails once it is older than
    /// `retry_timeout`.
    pub fn new(purpose: ChannelPurpose, retry_timeout: Span) -> ToController<T> {
        ToController {
            purpose,
            retry_timeout,
            queue: VecDeque::new(),
            in_flight: None,
            attempts: 0,
            retry_at: Time::ZERO,
        }
    }

    /// Queues a request for [`ToController::drive`] to send.
    pub fn enqueue(&mut self, now: Now, tag: T, version: i16, body: RequestKind) {
        self.enqueue_as(now, tag, version, body, None);
    }

    /// Like [`ToController::enqueue`], with a custom client id.
    pub fn enqueue_as(
        &mut self,
        now: Now,
        tag: T,
        version: i16,
        body: RequestKind,
        client_id: Option<StrBytes>,
    ) {
        let expires = now.mono + self.retry_timeout;
        self.queue.push_back(Item { tag, version, body, client_id, expires });
    }

    /// Returns true if [`ToController::drive`] may have a request to send.
    #[inline]
    pub fn is_waiting(&self) -> bool {
        self.in_flight.is_none() && !self.queue.is_empty()
    }

    /// Sends the next request if none is in flight and a controller is known. Call after every enqueue,
    /// completion, controller change and deadline.
    pub fn drive(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        channels: &mut Channels,
        controller: Option<(NodeId, &Endpoint)>,
    ) {
        let (None, Some((node, endpoint))) = (self.in_flight, controller) else { return };
        let Some(item) = self.queue.front() else { return };
        if now.mono < self.retry_at || item.expires <= now.mono {
            return;
        }
        self.attempts += 1;
        self.in_flight = Some((node, self.attempts));
        let id = ChannelId { node, purpose: self.purpose };
        let client_id = item.client_id.clone();
        let request = ChannelRequest {
            tag: self.attempts,
            version: item.version,
            body: Box::new(item.body.clone()),
            client_id,
        };
        let timeout = Span(SOCKET_TIMEOUT.0.min(self.retry_timeout.0));
        channels.send(now, io, id, endpoint, request, timeout);
    }

    /// Handles the outcome of the in-flight request. Returns `None` if it will be retried.
    pub fn complete(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        channels: &mut Channels,
        completion: ChannelCompletion,
    ) -> Option<ControllerResponse<T>> {
        if self.in_flight != Some((completion.channel.node, completion.tag)) {
            return None;
        }
        self.in_flight = None;
        match completion.result {
            Ok(body) if is_not_controller(&body) => {
                channels.disconnect(io, completion.channel);
                self.retry_at = now.mono + backoff(RETRY_BACKOFF, RETRY_BACKOFF, 0, io);
                None
            }
            Ok(body) => {
                let item = self.queue.pop_front().expect("the in-flight request heads the queue");
                Some(ControllerResponse { tag: item.tag, response: Some(*body) })
            }
            Err(ChannelError::Disconnected | ChannelError::TimedOut) => {
                self.retry_at = now.mono + backoff(RETRY_BACKOFF, RETRY_BACKOFF, 0, io);
                None
            }
        }
    }

    /// Removes and returns the next request that has timed out.
    #[inline]
    pub fn take_expired(&mut self, now: Now) -> Option<ControllerResponse<T>> {
        let first = usize::from(self.in_flight.is_some());
        // All requests have the same timeout, so they expire in order.
        if self.queue.get(first)?.expires > now.mono {
            return None;
        }
        let item = self.queue.remove(first).expect("the entry was just looked up");
        Some(ControllerResponse { tag: item.tag, response: None })
    }

    /// The next retry or expiry time, or [`Time::MAX`] if there is none.
    pub fn deadline(&self, controller_known: bool) -> Time {
        let first = usize::from(self.in_flight.is_some());
        let Some(item) = self.queue.get(first) else { return Time::MAX };
        let retry_at = if controller_known && first == 0 { self.retry_at } else { Time::MAX };
        item.expires.min(retry_at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{TestIo, at};
    use trial_node::{ConnId, Effect, Response};
    use trial_wire::ErrorCode;
    use trial_wire::messages::{UnregisterBrokerRequest, UnregisterBrokerResponse};

    struct Test {
        requests: ToController<char>,
        channels: Channels,
        test_io: TestIo,
    }

    fn test(retry_timeout: Span) -> Test {
        Test {
            requests: ToController::new(ChannelPurpose::Forwarding, retry_timeout),
            channels: Channels::new(StrBytes::from_static_str("0")),
            test_io: TestIo::new(),
        }
    }

    fn endpoint(node: i32) -> Endpoint {
        Endpoint::new(format!("broker-{node}"), 9093)
    }

    impl Test {
        fn enqueue(&mut self, now: Now, tag: char) {
            self.requests.enqueue(now, tag, 0, UnregisterBrokerRequest::default().into());
        }

        fn drive(&mut self, now: Now, controller: i32) -> Vec<Effect> {
            let endpoint = endpoint(controller);
            let controller = Some((NodeId(controller), &endpoint));
            self.test_io.call(|io| self.requests.drive(now, io, &mut self.channels, controller)).1
        }

        fn answer(
            &mut self,
            now: Now,
            conn: u64,
            correlation_id: i32,
            error: i16,
        ) -> Option<ControllerResponse<char>> {
            let body = UnregisterBrokerResponse::default().with_error_code(error).into();
            let response = Response { correlation_id, api_version: 0, body: Box::new(body) };
            let Test { requests, channels, test_io } = self;
            let (answer, _) = test_io.call(|io| {
                channels.response(now, io, ConnId(conn), response);
                let completion = channels.take_completion().expect("a response completes a request");
                requests.complete(now, io, channels, completion)
            });
            answer
        }

        fn connected(&mut self, conn: u64) -> Vec<Effect> {
            self.test_io.call(|io| self.channels.connected(at(0), io, ConnId(conn))).1
        }
    }

    #[test]
    fn one_request_is_in_flight_at_a_time() {
        let mut test = test(Span::from_secs(60));
        test.enqueue(at(0), 'a');
        test.enqueue(at(0), 'b');
        assert_eq!(
            test.drive(at(0), 1),
            [Effect::Connect { conn: ConnId(1), to: endpoint(1), is_advertised: false }]
        );
        assert_eq!(test.connected(1).len(), 1);
        assert_eq!(test.drive(at(1), 1), []);
        let answer = test.answer(at(2), 1, 1, 0).expect("it is an answer");
        assert_eq!((answer.tag, answer.response.is_some()), ('a', true));
        assert_eq!(test.drive(at(2), 1).len(), 1);
        assert_eq!(test.answer(at(3), 1, 2, 0).map(|answer| answer.tag), Some('b'));
    }

    #[test]
    fn not_controller_retries_on_the_next_controller() {
        let mut test = test(Span::from_secs(60));
        test.enqueue(at(0), 'a');
        test.drive(at(0), 1);
        test.connected(1);
        assert_eq!(test.answer(at(1), 1, 1, ErrorCode::NotController.code()), None);
        assert_eq!(test.drive(at(2), 2), [], "it waits before it asks again");
        let retry_at = test.requests.deadline(true);
        assert!((at(41).mono..=at(61).mono).contains(&retry_at));
        let retry = Now { mono: retry_at, wall_ms: 0 };
        assert_eq!(
            test.drive(retry, 2),
            [Effect::Connect { conn: ConnId(2), to: endpoint(2), is_advertised: false }]
        );
        test.connected(2);
        assert_eq!(test.answer(at(100), 2, 2, 0).map(|answer| answer.tag), Some('a'));
    }

    #[test]
    fn a_request_expires_without_a_controller() {
        let mut test = test(Span::from_secs(60));
        test.enqueue(at(5), 'a');
        assert_eq!(test.requests.deadline(false), at(60_005).mono);
        assert_eq!(test.requests.take_expired(at(60_004)), None);
        assert_eq!(
            test.requests.take_expired(at(60_005)),
            Some(ControllerResponse { tag: 'a', response: None })
        );
        assert_eq!(test.requests.deadline(false), Time::MAX);
    }

    #[test]
    fn a_disconnected_request_is_sent_again() {
        let mut test = test(Span::from_secs(60));
        test.enqueue(at(0), 'a');
        test.drive(at(0), 1);
        let Test { requests, channels, test_io } = &mut test;
        let (answer, _) = test_io.call(|io| {
            channels.closed(at(1), io, ConnId(1));
            let completion = channels.take_completion().expect("the request failed");
            requests.complete(at(1), io, channels, completion)
        });
        assert_eq!(answer, None);
        assert_eq!(
            test.drive(at(200), 1),
            [Effect::Connect { conn: ConnId(2), to: endpoint(1), is_advertised: false }]
        );
    }
}
