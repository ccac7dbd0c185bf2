//! The states of the worker, its connectors and their tasks, and restarts.

use serde_json::{Value, json};
use trial_wire::http::{HttpResponse, StatusCode};

use super::call::{Action, Call, Outcome, accept, carry_out, json_response, ok};
use super::connectors::type_name;
use super::{ApiError, VERSION};
use crate::store::{RestartScope, State, Status};
use crate::{Herder, Reply, Request};

pub(super) fn root(_: &Call, herder: &Herder) -> Outcome {
    ok(json!({ "version": VERSION, "commit": "trial", "kafka_cluster_id": herder.cluster_id() }))
}

pub(super) fn healthy(_: &Call, _: &Herder) -> Outcome {
    ok(
        json!({ "status": "healthy", "message": "Worker has completed startup and is ready to handle requests." }),
    )
}

/// Answers a health check that the herder has not got to in time.
pub(super) fn unhealthy(herder: &Herder) -> HttpResponse {
    let (code, status, message) = if herder.is_ready() {
        let message = "Worker was unable to handle this request and may be unable to handle other requests.";
        (StatusCode::INTERNAL_SERVER_ERROR, "unhealthy", message)
    } else {
        (StatusCode::SERVICE_UNAVAILABLE, "starting", "Worker is still starting up.")
    };
    json_response(code, &json!({ "status": status, "message": message }))
}

pub(super) fn of_connector(call: &Call, herder: &Herder) -> Outcome {
    ok(connector(call.name(), herder)?)
}

pub(super) fn of_task(call: &Call, herder: &Herder) -> Outcome {
    let id = call.task()?;
    let status = herder.statuses().tasks.get(&id);
    let status = status.ok_or_else(|| ApiError::NotFound(format!("No status found for task {id}")))?;
    ok(described(status, version_of(call.name(), herder), Some(id.task), false))
}

pub(super) fn restart(call: &Call, _: &Herder) -> Outcome {
    let name = call.name().to_owned();
    let flag = |name| call.flag(name).unwrap_or(false);
    let scope = RestartScope { include_tasks: flag("includeTasks"), only_failed: flag("onlyFailed") };
    if scope == RestartScope::default() {
        return carry_out(Request::RestartConnector(name));
    }

    Ok(Action::Submit(Request::Restart(name, scope), |call, herder, reply| {
        let Reply::Restarting { connector, tasks } = reply else { unreachable!("a restart names its parts") };
        let status = restarting(call.name(), herder, connector, &tasks)?;
        Ok(Action::Respond(json_response(StatusCode::ACCEPTED, &status)))
    }))
}

pub(super) fn topics(call: &Call, herder: &Herder) -> Outcome {
    check_tracking(herder)?;
    let topics = Vec::from_iter(herder.statuses().topics.get(call.name()).into_iter().flatten());
    ok(json!({ call.name(): { "topics": topics } }))
}

pub(super) fn reset_topics(call: &Call, herder: &Herder) -> Outcome {
    check_tracking(herder)?;
    accept(Request::ResetTopics(call.name().to_owned()))
}

/// Describes a connector and its tasks, as the status topic has them.
pub(super) fn connector(name: &str, herder: &Herder) -> Result<Value, ApiError> {
    restarting(name, herder, false, &[])
}

/// Like [`connector`], but shows the given parts as restarting.
fn restarting(name: &str, herder: &Herder, itself: bool, tasks: &[u32]) -> Result<Value, ApiError> {
    let statuses = herder.statuses();
    let own = statuses.connectors.get(name);
    let own = own.ok_or_else(|| ApiError::NotFound(format!("No status found for connector {name}")))?;

    let version = version_of(name, herder);
    let of_tasks = statuses.tasks.iter().filter(|(id, _)| id.connector == name);
    let of_tasks =
        of_tasks.map(|(id, status)| described(status, version, Some(id.task), tasks.contains(&id.task)));
    Ok(json!({
        "name": name,
        "connector": described(own, version, None, itself),
        "tasks": Value::from_iter(of_tasks),
        "type": type_name(name, herder),
    }))
}

fn version_of(connector: &str, herder: &Herder) -> &'static str {
    let stored = herder.configs().connectors.get(connector);
    stored.and_then(|it| herder.config().tasks.plugins.of(&it.config)?.version()).unwrap_or(VERSION)
}

fn described(status: &Status, version: &str, task: Option<u32>, is_restarting: bool) -> Value {
    let state = if is_restarting { State::Restarting } else { status.state };
    let mut described = json!({ "state": state.name(), "worker_id": status.worker_id, "version": version });
    if let Some(task) = task {
        described["id"] = task.into();
    }
    if let Some(trace) = &status.trace {
        described["trace"] = trace.as_str().into();
    }
    described
}

fn check_tracking(herder: &Herder) -> Result<(), ApiError> {
    if herder.config().settings.tracks_topics { Ok(()) } else { Err(ApiError::NoTracking) }
}
