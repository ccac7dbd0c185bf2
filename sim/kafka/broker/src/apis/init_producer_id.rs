//! InitProducerId (KIP-98, KIP-360): assigns a producer id, and bumps the epoch of a transactional producer.

use trial_node::view::CoordinatorKind;
use trial_node::{ConnId, Io, KafkaFault, Now};
use trial_wire::messages::{InitProducerIdRequest, InitProducerIdResponse};
use trial_wire::{ErrorCode, StrBytes};

use super::Caller;
use super::coordinated::{self, CoordinatorRequest};
use crate::Broker;

pub(super) fn serve(
    broker: &mut Broker,
    now: Now,
    io: &mut Io<'_>,
    (caller, client_id): (Caller, &StrBytes),
    request: InitProducerIdRequest,
) {
    if (*request.producer_id == -1) != (request.producer_epoch == -1) {
        let refusal = request.refuse(caller.token.api_version, ErrorCode::InvalidRequest);
        broker.connections.respond(io, caller.token, refusal.into());
    } else if request.transactional_id.is_none() {
        broker.replicas.handle_init_producer_id(caller.token);
    } else {
        if is_overtaken(broker, now, caller.token.conn, &request) {
            if !broker.effective.behavior.has(KafkaFault::LateInit) {
                // A producer that is alive connects again and retries.
                broker.quotas.closed(caller.token.conn);
                return broker.connections.close(io, caller.token.conn);
            }
            let what = format!(
                "an InitProducerId for {} arrived after that of a producer that had connected later",
                request.key()
            );
            io.trace(KafkaFault::LateInit.met(None, what));
        }
        coordinated::serve(broker, now, io, (caller, client_id), request);
    }
}

/// Returns true if this is a producer's first request, and a younger producer has already claimed its id.
fn is_overtaken(broker: &mut Broker, now: Now, conn: ConnId, request: &InitProducerIdRequest) -> bool {
    let kind = CoordinatorKind::Transaction;
    let id = request.key();
    let Some(serial) = broker.connections.serial(conn) else { return false };
    *request.producer_id == -1
        && broker.coordinators.check(kind, broker.coordinator_partition(kind, id)).is_ok()
        && broker.coordinators.starting_producers.is_overtaken(now.mono, id, serial)
}

impl CoordinatorRequest for InitProducerIdRequest {
    type Response = InitProducerIdResponse;
    const KIND: CoordinatorKind = CoordinatorKind::Transaction;

    fn key(&self) -> &str {
        self.transactional_id.as_ref().map_or("", |id| id.as_str())
    }

    fn refuse(&self, _: i16, error: ErrorCode) -> InitProducerIdResponse {
        InitProducerIdResponse::default()
            .with_error_code(error.code())
            .with_producer_id((-1).into())
            .with_producer_epoch(-1)
    }
}
