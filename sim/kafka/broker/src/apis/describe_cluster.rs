//! DescribeCluster (KIP-700): lists the brokers or, if requested, the controllers (KIP-919).

use trial_wire::messages::describe_cluster_response::DescribeClusterBroker;
use trial_wire::messages::{BrokerId, DescribeClusterRequest, DescribeClusterResponse};
use trial_wire::{ErrorCode, ResponseKind, StrBytes};

use super::Call;
use crate::connections::CONTROLLER_PORT;

const ENDPOINT_TYPE_BROKER: i8 = 1;
const ENDPOINT_TYPE_CONTROLLER: i8 = 2;

pub(super) fn serve(call: &mut Call<'_, '_>, request: &DescribeClusterRequest) {
    let served = if call.port == CONTROLLER_PORT { ENDPOINT_TYPE_CONTROLLER } else { ENDPOINT_TYPE_BROKER };
    if request.endpoint_type != served {
        return call.respond(wrong_endpoint(request.endpoint_type).into());
    }

    let response = if served == ENDPOINT_TYPE_CONTROLLER {
        let controllers = call.broker.quorum.controllers().map(|(node, endpoint)| {
            DescribeClusterBroker::default()
                .with_broker_id(BrokerId(node.0))
                .with_host(endpoint.host.clone())
                .with_port(i32::from(endpoint.port))
        });
        let leader = call.broker.quorum.leader().map_or(-1, |node| node.0);
        DescribeClusterResponse::default()
            .with_endpoint_type(served)
            .with_brokers(controllers.collect())
            .with_controller_id(BrokerId(leader))
    } else {
        let brokers = call.broker.published.image.brokers().values();
        let shown = brokers.filter(|registered| !registered.fenced || request.include_fenced_brokers);
        let shown = shown.filter_map(|registered| {
            let endpoint = call.broker.published.endpoint(registered.broker_id)?;
            let shown = DescribeClusterBroker::default()
                .with_broker_id(BrokerId(registered.broker_id.0))
                .with_host(endpoint.host.clone())
                .with_port(i32::from(endpoint.port))
                .with_rack(registered.rack.clone())
                .with_is_fenced(registered.fenced && call.token.api_version >= 2);
            Some(shown)
        });
        let shown = shown.collect();
        DescribeClusterResponse::default()
            .with_brokers(shown)
            .with_controller_id(BrokerId(call.broker.some_live_broker(call.io).0))
    };

    let response = response.with_cluster_id(call.broker.config.cluster_id.clone());
    call.respond(ResponseKind::DescribeCluster(response));
}

fn wrong_endpoint(wanted: i8) -> DescribeClusterResponse {
    let mismatch = |served: &str, wanted: &str| {
        let message = format!(
            "The request was sent to an endpoint of type {served}, but we wanted an endpoint of type {wanted}"
        );
        (ErrorCode::MismatchedEndpointType, message)
    };
    let (error, message) = match wanted {
        ENDPOINT_TYPE_BROKER => mismatch("CONTROLLER", "BROKER"),
        ENDPOINT_TYPE_CONTROLLER => mismatch("BROKER", "CONTROLLER"),
        _ => (ErrorCode::UnsupportedEndpointType, format!("Unsupported endpoint type {wanted}")),
    };
    DescribeClusterResponse::default()
        .with_error_code(error.code())
        .with_error_message(Some(StrBytes::from(message)))
}
