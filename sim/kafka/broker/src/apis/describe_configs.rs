//! DescribeConfigs (KIP-133): returns a resource's configs and the source of each value.

use trial_metadata::ConfigResource;
use trial_metadata::config::{self, ConfigEntry};
use trial_sorted::SortedMap;
use trial_wire::messages::describe_configs_request::DescribeConfigsResource;
use trial_wire::messages::describe_configs_response::{
    DescribeConfigsResourceResult, DescribeConfigsResult, DescribeConfigsSynonym,
};
use trial_wire::messages::{DescribeConfigsRequest, DescribeConfigsResponse};
use trial_wire::{ErrorCode, ResponseKind, StrBytes};

use super::Call;
use crate::connections::{BROKER_PORT, CONTROLLER_PORT};
use crate::published::LISTENER;
use crate::{Broker, ProcessRoles};

/// The `ConfigResource.Type` code for broker loggers. This broker has no loggers.
pub(super) const BROKER_LOGGER: i8 = 8;

pub(super) fn serve(call: &mut Call<'_, '_>, request: &DescribeConfigsRequest) {
    let results = request.resources.iter().map(|resource| {
        let result = match describe(call.broker, resource) {
            Ok(entries) => {
                let wanted = entries.into_iter().filter(|entry| wants(resource, &entry.name));
                let configs = wanted.map(|entry| shown(entry, request));
                DescribeConfigsResult::default().with_configs(configs.collect())
            }
            Err((error, message)) => DescribeConfigsResult::default()
                .with_error_code(error.code())
                .with_error_message(Some(StrBytes::from(message))),
        };
        result.with_resource_type(resource.resource_type).with_resource_name(resource.resource_name.clone())
    });
    let response = DescribeConfigsResponse::default().with_results(results.collect());
    call.respond(ResponseKind::DescribeConfigs(response));
}

fn describe(
    broker: &Broker,
    wanted: &DescribeConfigsResource,
) -> Result<Vec<ConfigEntry>, (ErrorCode, String)> {
    let image = &broker.published.image;
    let me = broker.config.node_id;
    let name = &wanted.resource_name;

    let why = match (ConfigResource::from_wire(wanted.resource_type, name), wanted.resource_type) {
        (Some(ConfigResource::Topic(topic)), _) if image.topic_named(&topic).is_none() => {
            trial_metadata::check_topic_name(name).map_err(|why| (ErrorCode::InvalidTopicException, why))?;
            return Err((ErrorCode::UnknownTopicOrPartition, String::new()));
        }
        (Some(resource), _) if !matches!(resource, ConfigResource::Broker(node) if node != me) => {
            return Ok(config::describe(&broker.static_config, image, me, &resource, &identity(broker)));
        }
        (_, BROKER_LOGGER) if name.parse() == Ok(me.0) => return Ok(Vec::new()),
        (_, BROKER_LOGGER) if name.is_empty() => "Broker id must not be empty".to_owned(),
        (_, BROKER_LOGGER | ConfigResource::BROKER) if name.parse::<i32>().is_err() => {
            format!("Broker id must be an integer, but it is: {name}")
        }
        (_, BROKER_LOGGER) => format!("Unexpected broker id, expected {me} but received {name}"),
        (_, ConfigResource::BROKER) => {
            format!("Unexpected broker id, expected {me} or empty string, but received {name}")
        }
        (_, ConfigResource::GROUP) => "Group name must not be empty".to_owned(),
        (_, ConfigResource::CLIENT_METRICS) => {
            "Client metrics subscription name must not be empty".to_owned()
        }
        (_, other) => format!("Unsupported resource type: {other}"),
    };

    Err((ErrorCode::InvalidRequest, why))
}

/// Returns the configs that identify this node. Addresses are cluster-internal, because the broker does not
/// know the ones external clients use.
fn identity(broker: &Broker) -> SortedMap<&'static str, String> {
    let config = &broker.config;
    let node = config.node_id.to_string();
    let mut identity = SortedMap::from([("node.id", node.clone()), ("broker.id", node)]);
    if let Ok(endpoint) = config.broker_endpoint() {
        let listener = format!("{LISTENER}://{}:{BROKER_PORT}", endpoint.host.as_str());
        identity.insert("advertised.listeners", listener.clone());
        identity.insert("listeners", listener);
    }
    let voters =
        config.voters.iter().map(|(node, host)| format!("{node}@{}:{CONTROLLER_PORT}", host.as_str()));
    identity.insert("controller.quorum.voters", voters.collect::<Vec<_>>().join(","));
    if let Some(rack) = &config.rack {
        identity.insert("broker.rack", rack.to_string());
    }
    let roles = match config.roles {
        ProcessRoles::Combined => "broker,controller",
        ProcessRoles::Broker { .. } => "broker",
        ProcessRoles::Controller => "controller",
    };
    identity.insert("process.roles", roles.to_owned());
    identity.insert("controller.listener.names", "CONTROLLER".to_owned());
    identity.insert("log.dirs", broker.effective.log_dirs.join(","));
    identity
}

/// A missing or empty key list selects every config.
fn wants(resource: &DescribeConfigsResource, name: &str) -> bool {
    let keys = resource.configuration_keys.as_deref().unwrap_or_default();
    keys.is_empty() || keys.iter().any(|key| key.as_str() == name)
}

fn shown(entry: ConfigEntry, request: &DescribeConfigsRequest) -> DescribeConfigsResourceResult {
    let source = entry.source();
    let synonyms = entry.synonyms.into_iter().filter(|_| request.include_synonyms).map(|synonym| {
        DescribeConfigsSynonym::default()
            .with_name(StrBytes::from(synonym.name))
            .with_value(synonym.value.map(StrBytes::from))
            .with_source(synonym.source as i8)
    });
    let doc = entry.doc.filter(|_| request.include_documentation);
    // Kafka 3.9 never sets version 0's `is_default`.
    DescribeConfigsResourceResult::default()
        .with_name(StrBytes::from(entry.name))
        .with_value(entry.value.map(StrBytes::from))
        .with_read_only(entry.read_only)
        .with_is_sensitive(entry.config_type.is_sensitive())
        .with_config_source(source as i8)
        .with_config_type(entry.config_type as i8)
        .with_synonyms(synonyms.collect())
        .with_documentation(doc.map(StrBytes::from_static_str))
}
