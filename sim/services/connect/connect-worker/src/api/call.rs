//! A request taken apart, and the things that a handler can do with it.

use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use trial_connect_api::{Properties, TaskId};
use trial_kit::http::{self, Target, without_byte_order_mark};
use trial_wire::http::{HttpRequest, HttpResponse, Method, StatusCode, header};

use super::ApiError;
use crate::{Herder, Reply, Request};

const JSON: &str = "application/json";

/// The next step of a request.
pub(super) enum Action {
    Respond(HttpResponse),
    Submit(Request, Sequel),
    /// Passes the request on to the worker at this URL.
    Forward(String),
}

pub(super) type Outcome = Result<Action, ApiError>;
/// The handler for a reply of the herder.
pub(super) type Sequel = fn(&Call, &Herder, Reply) -> Outcome;

#[derive(Clone, Debug)]
pub(super) struct Call {
    pub http: HttpRequest,
    pub target: Target,
}

impl Call {
    pub fn new(http: HttpRequest) -> Call {
        Call { target: Target::new(&http.target), http }
    }

    pub fn method(&self) -> &Method {
        http::head_as_get(&self.http.method)
    }

    pub fn is_health_check(&self) -> bool {
        self.target.fits("health")
    }

    /// Returns the connector or plugin of the path.
    pub fn name(&self) -> &str {
        self.target.segment("{name}").unwrap_or_default()
    }

    /// Returns the task of the path. As in Java's server, a word in place of its number is a wrong path.
    pub fn task(&self) -> Result<TaskId, ApiError> {
        let task = self.target.segment("{task}").and_then(|text| text.parse().ok());
        Ok(TaskId { connector: self.name().to_owned(), task: task.ok_or(ApiError::NoRoute)? })
    }

    /// Reads the last parameter of this name. Anything but `true` is false.
    pub fn flag(&self, name: &str) -> Option<bool> {
        self.target.parameters(name).last().map(|value| value.eq_ignore_ascii_case("true"))
    }

    pub fn body<T: DeserializeOwned>(&self) -> Result<T, ApiError> {
        let media_type = self.http.headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
        let media_type = media_type.and_then(|text| text.split(';').next()).map(str::trim);
        if media_type.is_some_and(|given| !given.eq_ignore_ascii_case(JSON) && given != "*/*") {
            return Err(ApiError::MediaType);
        }
        serde_json::from_slice(without_byte_order_mark(&self.http.body)).map_err(ApiError::Body)
    }
}

/// Applies a config from a request to `config`. Numbers and flags become text, and `null` removes a setting.
pub(super) fn patched(mut config: Properties, given: Map<String, Value>) -> Result<Properties, ApiError> {
    for (name, value) in given {
        match value {
            Value::Null => config.remove(&name),
            Value::String(text) => config.insert(name, text),
            Value::Number(_) | Value::Bool(_) => config.insert(name, value.to_string()),
            Value::Array(_) | Value::Object(_) => {
                return Err(ApiError::Internal(format!("The value of \"{name:.200}\" must be a string")));
            }
        };
    }
    Ok(config)
}

pub(super) fn json_response(status: StatusCode, body: &Value) -> HttpResponse {
    http::response(status, JSON, body.to_string())
}

pub(super) fn ok(body: Value) -> Outcome {
    Ok(Action::Respond(json_response(StatusCode::OK, &body)))
}

/// Has the herder carry out a request, and then answers with 204.
pub(super) fn carry_out(request: Request) -> Outcome {
    Ok(Action::Submit(request, |_, _, _| Ok(Action::Respond(HttpResponse::new(StatusCode::NO_CONTENT, "")))))
}

/// Has the herder carry out a request, and then answers with 202.
pub(super) fn accept(request: Request) -> Outcome {
    Ok(Action::Submit(request, |_, _, _| Ok(Action::Respond(HttpResponse::new(StatusCode::ACCEPTED, "")))))
}
