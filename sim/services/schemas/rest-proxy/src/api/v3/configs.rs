//! The configs of topics, of brokers and of the whole cluster.

use serde::Deserialize;
use serde_json::{Value, json};
use trial_kit::response;
use trial_kit::wait::raw;
use trial_node::NodeId;
use trial_wire::messages::IncrementalAlterConfigsRequest;
use trial_wire::messages::describe_configs_response::DescribeConfigsResourceResult;
use trial_wire::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};

use super::{Cluster, list, list_or_item};
use crate::api::kafka::{self, ConfigOwner};
use crate::http::{ApiError, Loose};
use crate::node::{Call, Reply, Step};

/// The names of the sources of a value, by their numbers in Kafka's protocol.
const SOURCES: [&str; 7] = [
    "UNKNOWN",
    "DYNAMIC_TOPIC_CONFIG",
    "DYNAMIC_BROKER_CONFIG",
    "DYNAMIC_DEFAULT_BROKER_CONFIG",
    "STATIC_BROKER_CONFIG",
    "DEFAULT_CONFIG",
    "DYNAMIC_BROKER_LOGGER_CONFIG",
];
const DEFAULT_SOURCE: i8 = 5;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NewValue {
    value: Option<Loose<String>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Changes {
    data: Vec<Change>,
    validate_only: Option<Loose<bool>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Change {
    name: String,
    value: Option<Loose<String>>,
    #[serde(default)]
    operation: Option<Operation>,
}

/// The numbers are those of IncrementalAlterConfigs.
#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
enum Operation {
    #[serde(alias = "set")]
    Set = 0,
    #[serde(alias = "delete")]
    Delete = 1,
}

pub(crate) fn get(call: &mut Call<'_>) -> Reply {
    let cluster = Cluster::in_path(call)?;
    let owner = owner(call)?;
    let configs = owner.configs(call)?;
    let configs = configs.iter().map(|config| (config.name.to_string(), describe(&cluster, &owner, config)));
    list_or_item(call, kind(&owner), ("Config", "{config}"), configs)
}

pub(crate) fn of_all_topics(call: &mut Call<'_>) -> Reply {
    let owners = kafka::topics(call)?.into_iter().map(|topic| ConfigOwner::Topic(topic.name));
    of_all(call, "KafkaTopicConfig", &Vec::from_iter(owners))
}

pub(crate) fn of_all_brokers(call: &mut Call<'_>) -> Reply {
    let brokers = kafka::cluster(call)?.brokers;
    let owners = brokers.iter().map(|broker| ConfigOwner::Broker(NodeId(broker.node_id.0)));
    of_all(call, "KafkaBrokerConfig", &Vec::from_iter(owners))
}

fn of_all(call: &mut Call<'_>, kind: &str, owners: &[ConfigOwner]) -> Reply {
    let cluster = Cluster::in_path(call)?;
    for owner in owners {
        call.start(&owner.describe());
    }

    let mut all = Vec::new();
    for owner in owners {
        all.extend(owner.configs(call)?.iter().map(|config| describe(&cluster, owner, config)));
    }
    list(call, kind, all)
}

pub(crate) fn set(call: &mut Call<'_>) -> Reply {
    let NewValue { value } = call.request.body()?;
    change_one(call, Operation::Set, value)
}

pub(crate) fn reset(call: &mut Call<'_>) -> Reply {
    change_one(call, Operation::Delete, None)
}

fn change_one(call: &mut Call<'_>, operation: Operation, value: Option<Loose<String>>) -> Reply {
    Cluster::in_path(call)?;
    let owner = owner(call)?;
    let name = call.request.name("{config}").to_owned();

    // The cluster lists only the configs that are set.
    if !matches!(owner, ConfigOwner::Cluster)
        && !owner.configs(call)?.iter().any(|it| it.name.as_str() == name)
    {
        return Err(ApiError::NotFound(format!("Config {name}")).into());
    }
    change(call, &owner, &[Change { name, value, operation: Some(operation) }], false)
}

pub(crate) fn alter(call: &mut Call<'_>) -> Reply {
    Cluster::in_path(call)?;
    let Changes { data, validate_only } = call.request.body()?;
    let owner = owner(call)?;
    change(call, &owner, &data, validate_only.is_some_and(|Loose(flag)| flag))
}

fn change(call: &mut Call<'_>, owner: &ConfigOwner, changes: &[Change], validate_only: bool) -> Reply {
    let mut configs = Vec::new();
    for Change { name, value, operation } in changes {
        let config = AlterableConfig::default()
            .with_name(kafka::text(name)?)
            .with_config_operation(operation.unwrap_or(Operation::Set) as i8)
            .with_value(value.as_ref().map(|Loose(value)| kafka::text(value)).transpose()?);
        configs.push(config);
    }

    let (kind, name) = owner.resource();
    let resource = AlterConfigsResource::default()
        .with_resource_type(kind)
        .with_resource_name(name)
        .with_configs(configs);
    let request = IncrementalAlterConfigsRequest::default()
        .with_resources(vec![resource])
        .with_validate_only(validate_only);
    for result in response!(IncrementalAlterConfigs, call.kafka(&raw(owner.recipient(), request))?).responses
    {
        ApiError::check(result.error_code, result.error_message.as_ref())?;
    }
    call.no_content()
}

/// Returns the owner that the path names, if it exists.
fn owner(call: &mut Call<'_>) -> Step<ConfigOwner> {
    Ok(match (call.request.segment("{topic}"), call.request.number("{broker}")?) {
        (Some(name), _) => ConfigOwner::Topic(kafka::topic(call, name)?.name),
        (_, Some(id)) => ConfigOwner::Broker(kafka::broker(call, id)?),
        _ => ConfigOwner::Cluster,
    })
}

fn kind(owner: &ConfigOwner) -> &'static str {
    match owner {
        ConfigOwner::Topic(_) => "KafkaTopicConfig",
        ConfigOwner::Broker(_) => "KafkaBrokerConfig",
        ConfigOwner::Cluster => "KafkaClusterConfig",
    }
}

fn describe(cluster: &Cluster, owner: &ConfigOwner, config: &DescribeConfigsResourceResult) -> Value {
    let source = |number: i8| SOURCES.get(number as usize).unwrap_or(&SOURCES[0]);
    let synonyms = config.synonyms.iter().map(|synonym| {
        json!({ "name": synonym.name.as_str(), "value": synonym.value.as_deref(), "source": source(synonym.source) })
    });
    let mut fields = json!({
        "name": config.name.as_str(),
        "value": config.value.as_deref(),
        "is_default": config.config_source == DEFAULT_SOURCE,
        "is_read_only": config.read_only,
        "is_sensitive": config.is_sensitive,
        "source": source(config.config_source),
        "synonyms": Value::from_iter(synonyms),
    });

    let (path, field, value) = match owner {
        ConfigOwner::Topic(name) => {
            (format!("topics/{}/configs", name.as_str()), "topic_name", json!(name.as_str()))
        }
        ConfigOwner::Broker(id) => (format!("brokers/{}/configs", id.0), "broker_id", json!(id.0)),
        ConfigOwner::Cluster => ("broker-configs".to_owned(), "config_type", json!("BROKER")),
    };
    fields[field] = value;
    cluster.resource(kind(owner), &format!("{path}/{}", config.name.as_str()), fields)
}
