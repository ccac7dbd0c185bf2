//! ApiVersions (KIP-35): lists the APIs and versions this listener supports.

use trial_metadata::supported_features;
use trial_node::{KafkaVersion, Reason};
use trial_sorted::Sort;
use trial_wire::api::{APIS, Api, Listener, lookup};
use trial_wire::messages::api_versions_response::{ApiVersion, FinalizedFeatureKey, SupportedFeatureKey};
use trial_wire::messages::{ApiVersionsRequest, ApiVersionsResponse};
use trial_wire::{ApiKey, ErrorCode, ResponseKind, StrBytes};

use super::{Call, listener, offered};
use crate::Token;
use crate::reasons::Scope;

/// The APIs of Kafka 3.9 that Trial lacks, with their latest versions.
///
/// Some old clients, such as Ansible's, know a release only by its exact list, so they are offered these too. Newer
/// clients are not, because they report a missing API at once, but retry after a disconnect.
const LACKING_IN_3_9: [(ApiKey, i16); 7] = [
    (ApiKey::AlterReplicaLogDirs, 2),
    (ApiKey::CreateDelegationToken, 3),
    (ApiKey::RenewDelegationToken, 2),
    (ApiKey::ExpireDelegationToken, 2),
    (ApiKey::DescribeDelegationToken, 3),
    (ApiKey::AddRaftVoter, 0),
    (ApiKey::RemoveRaftVoter, 0),
];

pub(super) fn serve(call: &mut Call<'_, '_>, request: &ApiVersionsRequest) {
    let own = lookup(ApiKey::ApiVersions).and_then(|api| offered(call.broker, api));
    let own = own.expect("every version of Kafka serves ApiVersions");
    let version = call.token.api_version;
    if !own.supports(version) {
        // Every client can parse version 0, and the response lists the versions it can retry with.
        let response = ApiVersionsResponse::default()
            .with_error_code(ErrorCode::UnsupportedVersion.code())
            .with_api_keys(vec![line(&own)]);
        call.explain(Scope::default(), Reason::NewerClient {});
        let token = Token { api_version: 0, ..call.token };
        return call.broker.connections.respond(call.io, token, ResponseKind::ApiVersions(response));
    }

    let response = if let Err(error) = check(call, request) {
        ApiVersionsResponse::default().with_error_code(error.code())
    } else {
        let served = APIS.iter().filter(|api| api.served_on(listener(call.port)));
        let mut response = ApiVersionsResponse::default().with_api_keys(
            served.filter_map(|api| offered(call.broker, api)).map(|api| line(&api)).collect(),
        );
        if version >= 3 {
            let image = &call.broker.published.image;
            let behavior = call.broker.effective.behavior;
            let mut supported = supported_features(behavior);
            if version < 4 {
                // Clients that send this version cannot parse a minimum of 0 (KAFKA-17492).
                supported.retain(|feature| feature.min_supported_version > 0);
            }

            let supported = supported.into_iter().map(|feature| {
                SupportedFeatureKey::default()
                    .with_name(feature.name)
                    .with_min_version(feature.min_supported_version)
                    .with_max_version(feature.max_supported_version)
            });
            let finalized = image.features().iter().map(|(name, level)| {
                FinalizedFeatureKey::default()
                    .with_name(name.clone())
                    .with_min_version_level(*level)
                    .with_max_version_level(*level)
            });
            response = response
                .with_supported_features(supported.collect())
                .with_finalized_features(finalized.collect())
                .with_finalized_features_epoch(call.broker.published.next_offset.0 - 1);
        } else if call.broker.effective.behavior.kafka() == KafkaVersion::V3_9
            && listener(call.port) == Listener::Broker
        {
            let lacking = LACKING_IN_3_9
                .map(|(key, max)| ApiVersion::default().with_api_key(key as i16).with_max_version(max));
            response.api_keys.extend(lacking);
            response.api_keys.stable_sort_by_key(|api| api.api_key);
        }
        response
    };

    call.respond(ResponseKind::ApiVersions(response));
}

/// Checks the client's software, and that it has reached the broker that it meant (KIP-1242).
fn check(call: &Call<'_, '_>, request: &ApiVersionsRequest) -> Result<(), ErrorCode> {
    let names_software = valid(&request.client_software_name) && valid(&request.client_software_version);
    if (call.token.api_version >= 3 && !names_software)
        || request.cluster_id.is_some() != (request.node_id != -1)
    {
        return Err(ErrorCode::InvalidRequest);
    }

    let is_meant = |cluster_id: &StrBytes| {
        *cluster_id == call.broker.config.cluster_id && request.node_id == call.broker.config.node_id.0
    };
    match &request.cluster_id {
        Some(cluster_id) if listener(call.port) == Listener::Broker && !is_meant(cluster_id) => {
            Err(ErrorCode::RebootstrapRequired)
        }
        _ => Ok(()),
    }
}

fn line(api: &Api) -> ApiVersion {
    ApiVersion::default()
        .with_api_key(api.key as i16)
        .with_min_version(api.advertised.min)
        .with_max_version(api.advertised.max)
}

/// Validates a client software name or version (KIP-511): alphanumeric, with `-` and `.` allowed except at
/// either end.
fn valid(name: &str) -> bool {
    let inner = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '.';
    name.chars().all(inner)
        && name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.ends_with(|c: char| c.is_ascii_alphanumeric())
}
