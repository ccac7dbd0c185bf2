//! Confluent's HTTP API, as functions of the [`State`].
//!
//! Any instance calls [`answer`]. If that has no response, the leader calls [`decide`], writes the records and
//! then responds.
//!
//! To add a route, add a line to `ROUTES`, its handler in a file beside this one, and its errors in `error.rs`.
//!
//! These are the routes:
//!
//! - `/subjects`: registering and looking up, with references and `normalize`; versions, `referencedby` and `metadata`;
//!   soft deletion, and hard deletion with `permanent=true`.
//! - `/schemas`: a list of up to 1,000; by id and by GUID, with their subjects and versions; `format=serialized` for
//!   Protobuf, and `resolved` for Avro.
//! - `/compatibility`: a test against one version or a subject; `verbose=true` gives the reasons.
//! - `/config`: `compatibility` with all seven levels, `compatibilityPolicy`, `validateNewSchemas`, `normalize` and
//!   `alias`, for the registry, a context or a subject; `:.__GLOBAL:` holds the defaults of all contexts.
//! - `/mode`: `READWRITE`, `READONLY`, `READONLY_OVERRIDE`, `IMPORT` and `FORWARD`; deletion with `recursive=true`.
//! - `/v1/metadata`: `id`, `version` and `deployment`.
//! - `/contexts`: the list, and deleting an empty one; `/contexts/NAME/...` and subjects such as `:.NAME:orders-value`
//!   work within a context. Trial's readers find a topic's context by its subject.
//!
//! A schema that does not fit into 1 MiB gets 42209, and an incompatible one 40901. Each reason ends with Confluent's
//! name for it, such as `TYPE_MISMATCH`. A write gets 50002 if 200 are waiting. A chain of references may be 64 long.
//!
//! The API differs from Confluent's in these ways:
//!
//! - It has no `format=ignore_extensions`. It refuses `compatibilityGroup`, `validateFields`, and default or overriding
//!   metadata and rules.
//! - A registration that names its `version` does not get the metadata `confluent:version`.
//! - Answers lack 8.3.1's `ts`, have `deleted` only if it is true, and name no subject when you ask by id.
//! - Protobuf is checked as strictly as `protoc` does it, and schema files that you give to Trial itself must pass the
//!   checks of 8.3.1.
//! - Options on a single extension number, as in `extensions 1000 [declaration = {...}]`, do not parse.
//! - Trial compares JSON Schema's `multipleOf` and `exclusiveMaximum` by their meaning. Confluent's code fails on some
//!   fractions and on a lowered `exclusiveMaximum`.
//! - While an instance starts, requests wait; Confluent's port would be closed. An instance that cannot start keeps
//!   trying instead of exiting.

mod about;
mod call;
mod compatibility;
mod delete;
mod error;
mod references;
mod register;
mod schemas;
mod settings;
mod subjects;

use serde::Serialize;
use trial_kit::http::{self, Route, head_as_get};
use trial_kit::routes;
use trial_wire::http::{HttpRequest, HttpResponse, StatusCode};

use self::Access::{Any, Leader, LeaderIfNew};
use self::call::Call;
pub(crate) use self::error::ApiError;
use crate::content::Guid;
use crate::record::{Record, json};
use crate::state::State;
use crate::subject::SubjectVersion;

const CONTENT_TYPE: &str = "application/vnd.schemaregistry.v1+json";

/// The outcome of a request.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The records to write, in order.
    pub records: Vec<Record>,
    /// The response, once they have been written and read back.
    pub response: HttpResponse,
    /// The schema that the response acknowledges.
    pub(crate) registered: Option<Registration>,
}

/// A schema's place and id, as a client was told them.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Registration {
    pub key: SubjectVersion,
    pub id: i32,
    pub guid: Guid,
}

type Reply = Result<Outcome, ApiError>;
type Handler = fn(&Call<'_>) -> Reply;

/// A route's handler, by the instances that may run it.
enum Access {
    Any(Handler),
    Leader(Handler),
    /// Any instance that knows the schema already. So clients can start while there is no leader.
    LeaderIfNew(Handler),
}

static ROUTES: &[Route<Access>] = routes! {
    GET "" => Any(|_| reply(serde_json::Map::new())),
    POST "" => Any(|_| reply(serde_json::Map::new())),
    GET "contexts" => Any(schemas::contexts),
    DELETE "contexts/{context}" => Leader(delete::context),
    GET "schemas" => Any(schemas::list),
    GET "schemas/types" => Any(schemas::types),
    GET "schemas/ids/{id}" => Any(schemas::by_id),
    GET "schemas/ids/{id}/schema" => Any(schemas::text),
    GET "schemas/ids/{id}/subjects" => Any(schemas::subjects),
    GET "schemas/ids/{id}/versions" => Any(schemas::versions),
    GET "schemas/guids/{guid}" => Any(schemas::by_guid),
    GET "schemas/guids/{guid}/ids" => Any(schemas::ids_of_guid),
    GET "subjects" => Any(subjects::list),
    POST "subjects/{subject}" => Any(register::look_up),
    DELETE "subjects/{subject}" => Leader(delete::subject),
    GET "subjects/{subject}/metadata" => Any(subjects::with_metadata),
    GET "subjects/{subject}/versions" => Any(subjects::versions),
    POST "subjects/{subject}/versions" => LeaderIfNew(register::register),
    GET "subjects/{subject}/versions/{version}" => Any(subjects::version),
    DELETE "subjects/{subject}/versions/{version}" => Leader(delete::version),
    GET "subjects/{subject}/versions/{version}/schema" => Any(subjects::text),
    GET "subjects/{subject}/versions/{version}/referencedby" => Any(subjects::referenced_by),
    POST "compatibility/subjects/{subject}/versions" => Any(compatibility::test),
    POST "compatibility/subjects/{subject}/versions/{version}" => Any(compatibility::test),
    GET "config" => Any(settings::config),
    PUT "config" => Leader(settings::set_config),
    DELETE "config" => Leader(settings::delete_config),
    GET "config/{subject}" => Any(settings::config),
    PUT "config/{subject}" => Leader(settings::set_config),
    DELETE "config/{subject}" => Leader(settings::delete_config),
    GET "mode" => Any(settings::mode),
    PUT "mode" => Leader(settings::set_mode),
    DELETE "mode" => Leader(settings::delete_mode),
    GET "mode/{subject}" => Any(settings::mode),
    PUT "mode/{subject}" => Leader(settings::set_mode),
    DELETE "mode/{subject}" => Leader(settings::delete_mode),
    GET "v1/metadata/id" => Any(about::id),
    GET "v1/metadata/version" => Any(about::version),
    GET "v1/metadata/deployment" => Any(about::deployment),
};

/// Answers a request from an instance's own state, which may be stale. Returns `None` if it takes the leader.
pub fn answer(state: &State, request: &HttpRequest) -> Option<Outcome> {
    match route(state, request) {
        Ok((Any(handle), call)) => Some(handle(&call).unwrap_or_else(Outcome::from)),
        Ok((LeaderIfNew(_), call)) => register::again(&call),
        Ok((Leader(_), _)) => None,
        Err(error) => Some(error.into()),
    }
}

/// Handles any request as the leader, which has read all that it wrote.
pub fn decide(state: &State, request: &HttpRequest) -> Outcome {
    route(state, request)
        .and_then(|(Any(handle) | Leader(handle) | LeaderIfNew(handle), call)| handle(&call))
        .unwrap_or_else(Outcome::from)
}

fn route<'a>(state: &'a State, request: &'a HttpRequest) -> Result<(&'static Access, Call<'a>), ApiError> {
    let mut call = Call::new(state, request);
    let access = call.target.route(head_as_get(&request.method), ROUTES)?;

    let came_with_8 = call.segment("{guid}").or(call.segment("{context}")).is_some();
    let has_wrong_id = call.segment("{id}").is_some_and(|id| id.parse::<i32>().is_err());
    if has_wrong_id || (came_with_8 && !call.is_since_8()) {
        return Err(ApiError::NoRoute);
    }
    Ok((access, call))
}

fn reply(body: impl Serialize) -> Reply {
    write(Vec::new(), body)
}

fn write(records: Vec<Record>, body: impl Serialize) -> Reply {
    Ok(Outcome { records, ..Outcome::text(StatusCode::OK, json(&body)) })
}

impl Outcome {
    fn text(status: StatusCode, body: String) -> Outcome {
        let response = http::response(status, CONTENT_TYPE, body);
        Outcome { records: Vec::new(), response, registered: None }
    }
}
