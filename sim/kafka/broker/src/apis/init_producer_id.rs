//! InitProducerId (KIP-98, KIP-360): assigns a producer id, and bumps the epoch of a transactional producer.

use trial_node::view::CoordinatorKind;
use trial_node::{ConnId, KafkaFault, Now};
use trial_wire::ErrorCode;
use trial_wire::messages::{InitProducerIdRequest, InitProducerIdResponse};

use super::Call;
use super::coordinated::{self, CoordinatorRequest};
use crate::Broker;

pub(super) fn serve(call: &mut Call<'_, '_>, request: InitProducerIdRequest) {
    if (*request.producer_id == -1) != (request.producer_epoch == -1) {
        let refusal = request.refuse(call.token.api_version, ErrorCode::InvalidRequest);
        call.respond(refusal.into());
    } else if request.transactional_id.is_none() {
        call.broker.replicas.handle_init_producer_id(call.token);
    } else {
        if is_overtaken(call.broker, call.now, call.token.conn, &request) {
            if !call.broker.effective.behavior.has(KafkaFault::LateInit) {
                // A producer that is alive connects again and retries.
                call.broker.quotas.closed(call.token.conn);
                return call.broker.connections.close(call.io, call.token.conn);
            }
            let what = format!(
                "an InitProducerId for {} arrived after that of a producer that had connected later",
                request.key()
            );
            call.io.trace(KafkaFault::LateInit.met(None, what));
        }
        coordinated::serve(call, request);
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
