//! The endpoints that tell about the server, from memory.

use serde_json::{Value as Json, json};
use trial_kit::http::Target;
use trial_streams_runtime::Settings;
use trial_wire::http::{HttpResponse, StatusCode};

use super::{ApiError, json_response};
use crate::PORT;
use crate::exchange::check_not_fixed;
use crate::node::{Applied, Engine};

/// The release of ksqlDB whose API this is. Clients choose their features by it.
const VERSION: &str = "8.0.0";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Subject {
    Info,
    Metadata,
    ClusterId,
    ClusterStatus,
    Property,
    Commands,
    Command,
}

pub(crate) fn answer(engine: &Engine, subject: Subject, target: &Target) -> Result<HttpResponse, ApiError> {
    let history = &engine.commands.history;
    let body = match subject {
        Subject::Info => json!({ "KsqlServerInfo": {
            "version": VERSION,
            "kafkaClusterId": engine.executor.cluster.id,
            "ksqlServiceId": engine.service_id,
            "serverStatus": if engine.commands.is_outdated() { "DEGRADED" } else { "RUNNING" },
        }}),
        Subject::Metadata => json!({ "version": VERSION, "clusterId": cluster_id(engine) }),
        Subject::ClusterId => cluster_id(engine),
        Subject::ClusterStatus => json!({ "clusterStatus": { address(engine): {
            "hostAlive": true,
            "lastStatusUpdateMs": engine.now().wall_ms,
            "activeStandbyPerQuery": {},
            "hostStoreLags": { "stateStoreLags": {}, "updateTimeMs": engine.now().wall_ms },
        }}}),
        Subject::Property => {
            let name = target.segment("{name}").unwrap_or_default();
            check_not_fixed(name)?;
            Settings::check_name(name)?;
            true.into()
        }
        Subject::Commands => {
            let statuses = history.iter().map(|applied| (applied.command.id.clone(), state(engine, applied)));
            json!({ "commandStatuses": Json::from_iter(statuses) })
        }
        Subject::Command => {
            let id = target.segments_from("{id..}").join("/");
            let is_meant = |applied: &&Applied| applied.command.id.replace('`', "") == id.replace('`', "");
            command_status(engine, history.iter().rfind(is_meant).ok_or(ApiError::NotFound)?)
        }
    };
    Ok(json_response(StatusCode::OK, body.to_string()))
}

pub(crate) fn health(engine: &Engine, reaches_kafka: bool) -> HttpResponse {
    let runs_commands = !engine.commands.is_outdated();
    let is_healthy = reaches_kafka && runs_commands;
    let body = json!({
        "isHealthy": is_healthy,
        "details": {
            "metastore": { "isHealthy": true },
            "kafka": { "isHealthy": reaches_kafka },
            "commandRunner": { "isHealthy": runs_commands },
        },
        "serverState": "READY",
    });
    json_response(if is_healthy { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }, body.to_string())
}

pub(crate) fn command_status(engine: &Engine, applied: &Applied) -> Json {
    json!({ "status": state(engine, applied), "message": applied.message, "queryId": applied.query })
}

pub(super) fn address(engine: &Engine) -> String {
    format!("{}:{PORT}", engine.executor.config.host)
}

fn state(engine: &Engine, applied: &Applied) -> &'static str {
    match &applied.query {
        _ if applied.has_failed => "ERROR",
        Some(id) if engine.commands.query(id).is_none() => "TERMINATED",
        _ => "SUCCESS",
    }
}

fn cluster_id(engine: &Engine) -> Json {
    let clusters = json!({ "kafka-cluster": engine.executor.cluster.id, "ksql-cluster": engine.service_id });
    json!({ "id": "", "scope": { "path": [], "clusters": clusters } })
}
