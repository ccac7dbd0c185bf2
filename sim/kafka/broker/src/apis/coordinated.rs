//! Routes requests to coordinators.
//!
//! A request that names several groups or transactional ids is split by coordinator, and the responses are
//! merged.

use trial_coordinator::CoordinatorCallId;
use trial_node::view::CoordinatorKind;
use trial_wire::{ErrorCode, RequestKind, ResponseKind};

use super::Call;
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
pub(super) fn serve<R: CoordinatorRequest>(call: &mut Call<'_, '_>, request: R) {
    let token = call.token;
    let partition = call.broker.coordinator_partition(R::KIND, request.key());
    if let Err(error) = call.broker.coordinators.check(R::KIND, partition) {
        let refusal = request.refuse(token.api_version, error);
        return call.respond(refusal.into());
    }
    let call_id = CoordinatorCallId(call.broker.next_id());
    call.broker.coordinators.calls.whole(call_id, token);
    let header = (call_id, token.api_version, call.client_id);
    let access = call.broker.access(token.conn);
    call.broker.call_coordinator(
        call.now,
        call.io,
        R::KIND,
        partition,
        header,
        access.as_ref(),
        request.into(),
    );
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
pub(super) fn serve_parts(call: &mut Call<'_, '_>, kind: CoordinatorKind, parts: Vec<Part>, merge: Merge) {
    let token = call.token;
    let mut partial = PartialResponse::new(token, merge);
    let mut calls = Vec::new();
    for part in parts {
        match part {
            Part::Done(answer) => partial.done(answer),
            Part::Ask(partition, body, refuse) => match call.broker.coordinators.check(kind, partition) {
                Err(error) => partial.done(refuse(&body, token.api_version, error)),
                Ok(()) => {
                    calls.push((partition, CoordinatorCallId(call.broker.next_id()), partial.pending(), body))
                }
            },
        }
    }

    let id = call.broker.next_id();
    call.broker.gather(call.io, id, partial);

    for (partition, call_id, at, body) in calls {
        call.broker.coordinators.calls.part(call_id, id, at);
        let header = (call_id, token.api_version, call.client_id);
        call.broker.call_coordinator(call.now, call.io, kind, partition, header, None, body);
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
    call: &mut Call<'_, '_>,
    kind: CoordinatorKind,
    request: &R,
    (refuse, merge): (Refuse, Merge),
) {
    let parts = call.broker.coordinators.partitions(kind).into_iter();
    let parts = parts.map(|partition| Part::Ask(partition, request.clone().into(), refuse)).collect();
    serve_parts(call, kind, parts, merge);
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
