//! The five APIs by which brokers initialize, read, write, summarize and delete the state of share partitions
//! (KIP-932). Each partition may have another share coordinator.

use trial_coordinator::share::messages;
use trial_node::view::CoordinatorKind;
use trial_wire::message::{request_api, response_api};
use trial_wire::{RequestKind, ResponseKind};

use super::Call;
use super::coordinated::{Part, serve_parts};

pub(super) fn serve(call: &mut Call<'_, '_>, request: RequestKind) {
    let kind = CoordinatorKind::Share;
    // The empty part tells `merge` the API, even if there is no other.
    let mut parts = vec![Part::Done(messages::merge(request_api(&request), []))];
    for part in messages::split(request) {
        let partition = call.broker.coordinator_partition(kind, &messages::keys(&part)[0].coordinator_key());
        parts.push(Part::Ask(partition, part, |part, _, error| messages::refuse(part, error)));
    }
    serve_parts(call, kind, parts, merge);
}

fn merge(parts: Vec<ResponseKind>) -> ResponseKind {
    messages::merge(response_api(&parts[0]), parts)
}
