//! Validates and applies dynamic config changes (`ConfigurationControlManager` in Kafka's source).

use trial_sorted::SortedSet;
use trial_wire::messages::alter_configs_request::AlterConfigsResource as ReplacedResource;
use trial_wire::messages::alter_configs_response::AlterConfigsResourceResponse as ReplacedResourceResponse;
use trial_wire::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use trial_wire::messages::incremental_alter_configs_response::AlterConfigsResourceResponse;
use trial_wire::messages::{
    AlterConfigsRequest, AlterConfigsResponse, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
};
use trial_wire::{ErrorCode, StrBytes};

use super::{ApiError, ControllerResult, QuorumController};
use crate::config::{ConfigScope, ConfigType, validate};
use crate::image::Overrides;
use crate::record::{ConfigResource, MetadataRecord};

/// `AlterConfigOp.OpType` on the wire.
const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

/// The result of altering one resource, shared by both APIs.
struct AlterResult {
    /// The resource type and name.
    resource: (i8, StrBytes),
    error_code: i16,
    error_message: Option<StrBytes>,
}

impl QuorumController {
    /// Handles IncrementalAlterConfigs. Each resource is updated atomically.
    pub fn incremental_alter_configs(
        &self,
        request: &IncrementalAlterConfigsRequest,
    ) -> ControllerResult<IncrementalAlterConfigsResponse> {
        let named = |change: &AlterConfigsResource| (change.resource_type, change.resource_name.clone());
        let (records, outcomes) =
            self.alter_each(request.validate_only, &request.resources, named, |c| self.alter_resource(c));
        let responses =
            outcomes.into_iter().map(|AlterResult { resource: (kind, name), error_code, error_message }| {
                AlterConfigsResourceResponse::default()
                    .with_resource_type(kind)
                    .with_resource_name(name)
                    .with_error_code(error_code)
                    .with_error_message(error_message)
            });
        let response = IncrementalAlterConfigsResponse::default().with_responses(responses.collect());
        ControllerResult::atomic(records, response)
    }

    /// Handles the legacy AlterConfigs (before KIP-339), which replaces all of a resource's overrides.
    pub fn alter_configs(&self, request: &AlterConfigsRequest) -> ControllerResult<AlterConfigsResponse> {
        let named = |change: &ReplacedResource| (change.resource_type, change.resource_name.clone());
        let (records, outcomes) =
            self.alter_each(request.validate_only, &request.resources, named, |c| self.replace_configs(c));
        let responses =
            outcomes.into_iter().map(|AlterResult { resource: (kind, name), error_code, error_message }| {
                ReplacedResourceResponse::default()
                    .with_resource_type(kind)
                    .with_resource_name(name)
                    .with_error_code(error_code)
                    .with_error_message(error_message)
            });
        let response = AlterConfigsResponse::default().with_responses(responses.collect());
        ControllerResult::atomic(records, response)
    }

    /// Alters each resource atomically, rejecting duplicates. Returns the records and a result per resource.
    fn alter_each<C>(
        &self,
        validate_only: bool,
        changes: &[C],
        resource: impl Fn(&C) -> (i8, StrBytes),
        alter: impl Fn(&C) -> Result<Vec<MetadataRecord>, ApiError>,
    ) -> (Vec<MetadataRecord>, Vec<AlterResult>) {
        let mut records = Vec::new();
        let mut outcomes = Vec::with_capacity(changes.len());
        let mut seen = SortedSet::new();
        let repeated: SortedSet<_> =
            changes.iter().map(&resource).filter(|it| !seen.insert(it.clone())).collect();

        for change in changes {
            let resource = resource(change);
            let altered = if !repeated.contains(&resource) {
                alter(change)
            } else {
                let what = "Each resource must appear at most once.".to_owned();
                Err(ApiError::new(ErrorCode::InvalidRequest, what))
            };
            let (error_code, error_message) = match altered {
                Ok(changed) => {
                    records.extend(changed);
                    (0, None)
                }
                Err(error) => (error.code(), error.message()),
            };
            outcomes.push(AlterResult { resource, error_code, error_message });
        }

        self.clear_eligible(&mut records);
        if validate_only {
            records.clear();
        }
        (records, outcomes)
    }

    fn replace_configs(&self, change: &ReplacedResource) -> Result<Vec<MetadataRecord>, ApiError> {
        check_entries(change.configs.iter().map(|config| (&config.name, config.value.is_none())))?;
        let resource = parse_resource(change.resource_type, &change.resource_name)?;
        let values =
            change.configs.iter().filter_map(|config| Some((config.name.clone(), config.value.clone()?)));
        let values: Overrides = values.collect();
        let none = Overrides::new();
        let current = self.image.config(&resource).unwrap_or(&none);
        let gone = current.keys().filter(|name| !values.contains_key(*name)).map(|name| (name, None));
        let set = values.iter().filter(|(name, value)| current.get(*name) != Some(*value));
        let changed: Vec<_> = gone.chain(set.map(|(name, value)| (name, Some(value.clone())))).collect();
        for (name, value) in &changed {
            self.check_min_isr(&resource, name, value.as_ref())?;
        }
        self.check_overrides(&resource, &values)?;
        self.check_exists(&resource)?;
        let record = |(name, value): (&StrBytes, _)| MetadataRecord::Config {
            resource: resource.clone(),
            name: name.clone(),
            value,
        };
        Ok(changed.into_iter().map(record).collect())
    }

    fn alter_resource(&self, change: &AlterConfigsResource) -> Result<Vec<MetadataRecord>, ApiError> {
        let lacks_value =
            |config: &AlterableConfig| config.value.is_none() && config.config_operation != DELETE;
        check_entries(change.configs.iter().map(|config| (&config.name, lacks_value(config))))?;
        let resource = parse_resource(change.resource_type, &change.resource_name)?;

        let mut records = Vec::new();
        let mut values = self.image.config(&resource).cloned().unwrap_or_default();
        for config in &change.configs {
            let current = self.image.config(&resource).and_then(|overrides| overrides.get(&config.name));
            let value = new_value(self.config.static_config.behavior.kafka(), &resource, config, current)?;
            self.check_min_isr(&resource, &config.name, value.as_ref())?;
            match &value {
                Some(value) => values.insert(config.name.clone(), value.clone()),
                None => values.remove(&config.name),
            };

            // Write broker configs even if unchanged, so brokers can reload what they refer to (KAFKA-14136).
            if value.as_ref() != current
                || matches!(resource, ConfigResource::Broker(_) | ConfigResource::BrokerDefault)
            {
                records.push(MetadataRecord::Config {
                    resource: resource.clone(),
                    name: config.name.clone(),
                    value,
                });
            }
        }

        self.check_overrides(&resource, &values)?;
        self.check_exists(&resource)?;
        Ok(records)
    }

    /// Checks the overrides that a resource would have after a change.
    pub(super) fn check_overrides(
        &self,
        resource: &ConfigResource,
        values: &Overrides,
    ) -> Result<(), ApiError> {
        validate(&self.config.static_config, &self.image, self.config.node_id, resource, values)
            .map_err(|refusal| ApiError::new(refusal.code, refusal.message))
    }

    fn check_exists(&self, resource: &ConfigResource) -> Result<(), ApiError> {
        match resource {
            ConfigResource::Topic(name) if !self.image.topic_ids().contains_key(name) => {
                let what = format!("The topic '{}' does not exist.", name.as_str());
                Err(ApiError::new(ErrorCode::UnknownTopicOrPartition, what))
            }
            ConfigResource::Broker(id) if self.image.broker(*id).is_none() => {
                let what = format!("No node with id {id} found.");
                Err(ApiError::new(ErrorCode::BrokerIdNotRegistered, what))
            }
            _ => Ok(()),
        }
    }
}

/// Returns the config's value after the operation, or `None` if it is deleted.
fn new_value(
    kafka: trial_node::KafkaVersion,
    resource: &ConfigResource,
    config: &AlterableConfig,
    current: Option<&StrBytes>,
) -> Result<Option<StrBytes>, ApiError> {
    let name = &config.name;
    let scope = ConfigScope::of(resource);
    let operation = match config.config_operation {
        DELETE => return Ok(None),
        SET => return Ok(config.value.clone()),
        APPEND => "APPEND",
        SUBTRACT => "SUBTRACT",
        other => {
            return Err(ApiError::new(ErrorCode::InvalidRequest, format!("Unknown operations type {other}")));
        }
    };
    let Some(key) = scope.keys(kafka).get(name.as_str()).filter(|key| key.config_type == ConfigType::List)
    else {
        let what = match scope {
            ConfigScope::Broker => {
                format!("Config value {} is not allowed for config key: {name}", operation.to_lowercase())
            }
            _ => format!("Can't {operation} to key {name} because its type is not LIST."),
        };
        return Err(ApiError::new(ErrorCode::InvalidConfig, what));
    };
    let list = current.map(StrBytes::as_str).or(key.default).unwrap_or_default();
    let operand = config.value.as_deref().unwrap_or_default();
    Ok(Some(StrBytes::from(edited_list(list, operand, config.config_operation == APPEND))))
}

/// Rejects repeated names and missing values. Each entry is a name and whether its value is missing.
fn check_entries<'a>(entries: impl Iterator<Item = (&'a StrBytes, bool)>) -> Result<(), ApiError> {
    let refuse = |what| Err(ApiError::new(ErrorCode::InvalidRequest, what));
    let mut seen = SortedSet::new();
    let mut null = Vec::new();
    for (name, lacks_value) in entries {
        if !seen.insert(name) {
            return refuse("Error due to duplicate config keys".to_owned());
        }
        null.extend(lacks_value.then_some(name.as_str()));
    }
    if null.is_empty() {
        Ok(())
    } else {
        refuse(format!("Null value not supported for : {}", null.join(", ")))
    }
}

fn parse_resource(resource_type: i8, name: &StrBytes) -> Result<ConfigResource, ApiError> {
    let what = match (ConfigResource::from_wire(resource_type, name), resource_type) {
        (_, ConfigResource::TOPIC) if name.is_empty() => {
            "Default topic resources are not allowed.".to_owned()
        }
        (Some(resource), _) => return Ok(resource),
        (None, ConfigResource::BROKER) => format!("Node id must be an integer, but it is: {name}"),
        (None, ConfigResource::GROUP) => "Default group resources are not allowed.".to_owned(),
        (None, ConfigResource::CLIENT_METRICS) => "Subscription name can't be empty".to_owned(),
        (None, other) => format!("Unknown resource type {other}"),
    };
    Err(ApiError::new(ErrorCode::InvalidRequest, what))
}

/// Appends the operand's items to a list, or removes them.
fn edited_list(list: &str, operand: &str, append: bool) -> String {
    let mut items: Vec<&str> = list.split(',').map(str::trim).filter(|item| !item.is_empty()).collect();
    for item in operand.split(',').map(str::trim) {
        if !append {
            items.retain(|other| *other != item);
        } else if !items.contains(&item) {
            items.push(item);
        }
    }
    items.join(",")
}
