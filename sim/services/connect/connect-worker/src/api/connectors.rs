//! Lists, creates and reconfigures connectors.

use serde::Deserialize;
use serde_json::{Map, Value, json};
use trial_connect_api::{ConnectorType, Properties};
use trial_kit::http::encode;
use trial_wire::http::{StatusCode, header};

use super::call::{Action, Call, Outcome, json_response, ok, patched};
use super::routes::check_length;
use super::{ApiError, plugins, status};
use crate::store::{StoredConnector, TargetState};
use crate::{Herder, Reply, Request};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Creation {
    name: Option<String>,
    config: Map<String, Value>,
    initial_state: Option<String>,
}

impl Creation {
    fn name(&self) -> &str {
        self.name.as_deref().unwrap_or_default().trim()
    }
}

pub(super) fn list(call: &Call, herder: &Herder) -> Outcome {
    let names = herder.configs().connectors.keys();
    if call.target.parameters("expand").next().is_none() {
        return ok(names.cloned().collect());
    }

    // As in Kafka, a connector that has no status yet is left out if that is asked for.
    let expanded = names.filter_map(|name| {
        let mut parts = Map::new();
        for part in call.target.parameters("expand") {
            match part {
                "info" => parts.insert(part.to_owned(), info(name, herder).ok()?),
                "status" => parts.insert(part.to_owned(), status::connector(name, herder).ok()?),
                _ => None,
            };
        }
        Some((name.clone(), Value::Object(parts)))
    });
    ok(expanded.collect())
}

pub(super) fn get(call: &Call, herder: &Herder) -> Outcome {
    ok(info(call.name(), herder)?)
}

pub(super) fn config(call: &Call, herder: &Herder) -> Outcome {
    ok(json!(stored(call.name(), herder)?.config))
}

pub(super) fn tasks(call: &Call, herder: &Herder) -> Outcome {
    let tasks = stored(call.name(), herder)?.tasks.iter().enumerate();
    ok(tasks.map(|(task, config)| json!({ "id": task_id(call.name(), task), "config": config })).collect())
}

pub(super) fn create(call: &Call, herder: &Herder) -> Outcome {
    let creation: Creation = call.body()?;
    let initial_state =
        creation.initial_state.as_deref().map(|state| match state.to_ascii_uppercase().as_str() {
            "RUNNING" => Ok(TargetState::Started),
            "PAUSED" => Ok(TargetState::Paused),
            "STOPPED" => Ok(TargetState::Stopped),
            _ => Err(ApiError::Internal("initial_state must be RUNNING, PAUSED or STOPPED".to_owned())),
        });
    let initial_state = initial_state.transpose()?;

    let name = creation.name().to_owned();
    let config = checked(&name, patched(Properties::new(), creation.config)?, herder)?;
    let request = Request::Put { name, config, initial_state, allow_replace: false };
    Ok(Action::Submit(request, |call, herder, reply| {
        stored_as(call.body::<Creation>()?.name(), call, herder, &reply)
    }))
}

pub(super) fn put_config(call: &Call, herder: &Herder) -> Outcome {
    replace(call, Properties::new(), herder)
}

pub(super) fn patch_config(call: &Call, herder: &Herder) -> Outcome {
    replace(call, stored(call.name(), herder)?.config.clone(), herder)
}

pub(super) fn stored<'a>(name: &str, herder: &'a Herder) -> Result<&'a StoredConnector, ApiError> {
    herder
        .configs()
        .connectors
        .get(name)
        .ok_or_else(|| ApiError::NotFound(format!("Connector {name} not found")))
}

pub(super) fn type_name(name: &str, herder: &Herder) -> &'static str {
    herder.connector_type(name).map_or("unknown", ConnectorType::name)
}

/// Stores the request's settings on top of `base`.
fn replace(call: &Call, base: Properties, herder: &Herder) -> Outcome {
    let name = call.name().to_owned();
    let config = checked(&name, patched(base, call.body()?)?, herder)?;
    let request = Request::Put { name, config, initial_state: None, allow_replace: true };
    Ok(Action::Submit(request, |call, herder, reply| stored_as(call.name(), call, herder, &reply)))
}

/// Returns the config with its `name`, if it is valid.
fn checked(name: &str, mut config: Properties, herder: &Herder) -> Result<Properties, ApiError> {
    check_length(name)?;
    let included = config.entry("name".to_owned()).or_insert_with(|| name.to_owned());
    if included != name {
        return Err(ApiError::BadRequest(format!(
            "Connector name configuration ({included:.1000}) doesn't match connector name in the URL ({name})"
        )));
    }

    let validation = plugins::validation(&config, herder).map_err(ApiError::BadRequest)?;
    let errors = Vec::from_iter(validation.errors.into_values().flatten());
    if errors.is_empty() {
        return Ok(config);
    }
    Err(ApiError::BadRequest(format!(
        "Connector configuration is invalid and contains the following {} error(s):\n{}\nYou can also find the above \
         list of errors at the endpoint `/connector-plugins/{{connectorType}}/config/validate`",
        errors.len(),
        errors.join("\n")
    )))
}

fn stored_as(name: &str, call: &Call, herder: &Herder, reply: &Reply) -> Outcome {
    let info = info(name, herder)?;
    if *reply != Reply::Created {
        return ok(info);
    }

    let mut response = json_response(StatusCode::CREATED, &info);
    let host = call.http.headers.get(header::HOST).and_then(|host| host.to_str().ok());
    let host = host.map_or_else(|| herder.config().worker_id(), str::to_owned);
    if let Ok(location) = format!("http://{host}/connectors/{}", encode(name)).parse() {
        response.headers.insert(header::LOCATION, location);
    }
    Ok(Action::Respond(response))
}

fn info(name: &str, herder: &Herder) -> Result<Value, ApiError> {
    let stored = stored(name, herder)?;
    let tasks = Value::from_iter((0..stored.tasks.len()).map(|task| task_id(name, task)));
    Ok(json!({ "name": name, "config": stored.config, "tasks": tasks, "type": type_name(name, herder) }))
}

fn task_id(connector: &str, task: usize) -> Value {
    json!({ "connector": connector, "task": task })
}
