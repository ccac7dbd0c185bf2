//! Routes requests to coordinators.
//!
//! A request that names several groups or transactional ids is split by coordinator, and the responses are
//! merged.

use trial_coordinator::CoordinatorCallId;
use trial_node::view::CoordinatorKind;
use trial_node::{Io, Now};
use trial_wire::{ErrorCode, RequestKind, ResponseKind, StrBytes};

use super::Caller;
use crate::Broker;
use crate::coordinator::{Merge, PartialResponse};

/// A request about one group or transactional id.
pub(super) trait CoordinatorRequest: Into<RequestKind> {
    type Response: Into<ResponseKind>;
    /// The kind of coordinator that serves the request.
    const KIND: CoordinatorKind;

    /// The group id or transactional id.
    fn key(&self) -> &str;

    /// Builds a response that fails the whole request with `error`.
    fn refuse(&self, version: i16, error: ErrorCode) -> Self::Response;
}

/// Serves a request for one group or transactional id, if this broker is its coordinator.
pub(super) fn serve<R: CoordinatorRequest>(
    broker: &mut Broker,
    now: Now,
    io: &mut Io<'_>,
    (caller, client_id): (Caller, &StrBytes),
    request: R,
) {
    let token = caller.token;
    let partition = broker.coordinator_partition(R::KIND, request.key());
    if let Err(error) = broker.coordinators.check(R::KIND, partition) {
        let refusal = request.refuse(token.api_version, error);
        return broker.connections.respond(io, token, refusal.into());
    }
    let call = CoordinatorCallId(broker.next_id());
    broker.coordinators.calls.whole(call, token);
    let call = (call, token.api_version, client_id);
    let access = broker.access(token.conn);
    broker.call_coordinator(now, io, R::KIND, partition, call, access.as_ref(), request.into());
}

/// Builds the error response for a request of the given version.
pub(super) type Refuse = fn(&RequestKind, i16, ErrorCode) -> ResponseKind;

/// One part of a split request.
pub(super) enum Part {
    /// A request for this partition's coordinator, and a way to fail it if that coordinator is unavailable.
    Ask(i32, RequestKind, Refuse),
    /// A response that needs no coordinator.
    Done(ResponseKind),
}

/// Serves a split request. `merge` receives the responses in the order of `parts`.
pub(super) fn serve_parts(
    broker: &mut Broker,
    now: Now,
    io: &mut Io<'_>,
    (caller, client_id): (Caller, &StrBytes),
    kind: CoordinatorKind,
    parts: Vec<Part>,
    merge: Merge,
) {
    let token = caller.token;
    let mut partial = PartialResponse::new(token, merge);
    let mut calls = Vec::new();
    for part in parts {
        match part {
            Part::Done(answer) => partial.done(answer),
            Part::Ask(partition, body, refuse) => match broker.coordinators.check(kind, partition) {
                Err(error) => partial.done(refuse(&body, token.api_version, error)),
                Ok(()) => {
                    calls.push((partition, CoordinatorCallId(broker.next_id()), partial.pending(), body))
                }
            },
        }
    }

    let id = broker.next_id();
    broker.gather(io, id, partial);

    for (partition, call, at, body) in calls {
        broker.coordinators.calls.part(call, id, at);
        let call = (call, token.api_version, client_id);
        broker.call_coordinator(now, io, kind, partition, call, None, body);
    }
}

/// Groups `items` by coordinator partition, in order of first appearance.
pub(super) fn by_partition<T>(
    broker: &Broker,
    kind: CoordinatorKind,
    items: impl IntoIterator<Item = T>,
    key: impl Fn(&T) -> &str,
) -> Vec<(i32, Vec<T>)> {
    let mut sorted: Vec<(i32, Vec<T>)> = Vec::new();
    for item in items {
        let partition = broker.coordinator_partition(kind, key(&item));
        match sorted.iter_mut().find(|(other, _)| *other == partition) {
            Some((_, items)) => items.push(item),
            None => sorted.push((partition, vec![item])),
        }
    }
    sorted
}

/// Sends the same request to every local coordinator of `kind`.
pub(super) fn serve_all<R: Clone + Into<RequestKind>>(
    broker: &mut Broker,
    now: Now,
    io: &mut Io<'_>,
    caller: (Caller, &StrBytes),
    kind: CoordinatorKind,
    request: &R,
    (refuse, merge): (Refuse, Merge),
) {
    let parts = broker.coordinators.partitions(kind).into_iter();
    let parts = parts.map(|partition| Part::Ask(partition, request.clone().into(), refuse)).collect();
    serve_parts(broker, now, io, caller, kind, parts, merge);
}

/// Unwraps responses that must all be of the given variant.
macro_rules! answers {
    ($parts:expr, $kind:ident) => {
        $parts.into_iter().map(|part| match part {
            trial_wire::ResponseKind::$kind(response) => response,
            other => {
                unreachable!("unexpected response type: {:?}", trial_wire::message::response_api(&other))
            }
        })
    };
}
pub(super) use answers;
