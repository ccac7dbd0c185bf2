//! The traffic between workers: forwarded requests, task configs and fencing.

use serde_json::{Value, json};
use trial_kit::http::{Exchange, ExchangeError, encode};
use trial_node::{Endpoint, Input, Io, Now, Time};
use trial_wire::http::{HeaderName, HeaderValue, HttpRequest, HttpResponse, Method};
use trial_workloads::conn_of;

use super::call::{Call, Outcome, carry_out};
use super::{ApiError, TIMEOUT};
use crate::{Herder, LeaderCall, Request, Ticket};

/// The field with which Kafka's workers sign their calls (KIP-507). No real client can send it, because the server's
/// ports drop it, so it holds no signature.
const SIGNATURE: HeaderName = HeaderName::from_static("x-connect-authorization");

/// The calls that a herder has made to its leader.
#[derive(Clone, Debug, Default)]
pub(super) struct LeaderCalls(Vec<(Ticket, Exchange)>);

impl LeaderCalls {
    /// Takes an input of its own connections, and gives back any other.
    pub fn offer(&mut self, now: Now, input: Input, herder: &mut Herder, io: &mut Io<'_>) -> Option<Input> {
        let conn = conn_of(&input);
        let Some(index) = self.0.iter().position(|(_, exchange)| Some(exchange.conn) == conn) else {
            return Some(input);
        };
        self.step(index, now, input, herder, io);
        None
    }

    pub fn poll(&mut self, now: Now, herder: &mut Herder, io: &mut Io<'_>) {
        while let Some(index) = self.0.iter().position(|(_, exchange)| exchange.deadline <= now.mono) {
            self.step(index, now, Input::Timeout, herder, io);
        }
        while let Some(call) = herder.take_call() {
            match endpoint(&call.url) {
                Ok(leader) => self
                    .0
                    .push((call.ticket, Exchange::start(leader, request(&call), now.mono + TIMEOUT, io))),
                Err(error) => herder.answer_call(now, call.ticket, Err(error.to_string())),
            }
        }
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        self.0.iter().map(|(_, exchange)| exchange.deadline).min()
    }

    fn step(&mut self, index: usize, now: Now, input: Input, herder: &mut Herder, io: &mut Io<'_>) {
        let (ticket, exchange) = &mut self.0[index];
        if let Some(result) = exchange.handle(now.mono, input, io) {
            herder.answer_call(now, *ticket, verdict(result));
            self.0.remove(index);
        }
    }
}

/// Passes a request on. Two hops reach the worker of any task, so a third means that the group has changed.
pub(super) fn forward(call: &Call, url: &str, deadline: Time, io: &mut Io<'_>) -> Result<Exchange, ApiError> {
    let hop = call.flag("forward");
    if hop == Some(false) {
        let what = "Cannot complete request because of a conflicting operation (e.g. worker rebalance)";
        return Err(ApiError::Conflict(what.to_owned()));
    }

    let mut request = call.http.clone();
    let separator = if request.target.contains('?') { '&' } else { '?' };
    request.target += &format!("{separator}forward={}", hop.is_none());
    Ok(Exchange::start(endpoint(url)?, request, deadline, io))
}

pub(super) fn put_task_configs(call: &Call, _: &Herder) -> Outcome {
    check_signature(call)?;
    carry_out(Request::PutTaskConfigs(call.name().to_owned(), call.body()?))
}

pub(super) fn fence(call: &Call, _: &Herder) -> Outcome {
    check_signature(call)?;
    carry_out(Request::Fence(call.name().to_owned()))
}

fn check_signature(call: &Call) -> Result<(), ApiError> {
    if call.http.headers.contains_key(SIGNATURE) {
        return Ok(());
    }
    Err(ApiError::BadRequest("Internal request missing required signature".to_owned()))
}

fn request(call: &LeaderCall) -> HttpRequest {
    let path = format!("/connectors/{}", encode(&call.connector));
    let mut request = match &call.task_configs {
        Some(configs) => HttpRequest::new(Method::POST, path + "/tasks", json!(configs).to_string()),
        None => HttpRequest::new(Method::PUT, path + "/fence", ""),
    };
    request.headers.insert(SIGNATURE, HeaderValue::from_static("worker"));
    request
}

fn verdict(result: Result<HttpResponse, ExchangeError>) -> Result<(), String> {
    let response = result.map_err(|error| ApiError::Forwarding(error).to_string())?;
    if response.status.is_success() {
        return Ok(());
    }
    let error: Value = serde_json::from_slice(&response.body).unwrap_or_default();
    Err(error["message"].as_str().unwrap_or(response.status.as_str()).to_owned())
}

/// Parses `http://HOST:PORT/`.
fn endpoint(url: &str) -> Result<Endpoint, ApiError> {
    let parts = url.strip_prefix("http://").and_then(|rest| rest.trim_end_matches('/').rsplit_once(':'));
    let endpoint = parts.and_then(|(host, port)| Some(Endpoint::new(host.to_owned(), port.parse().ok()?)));
    endpoint.ok_or(ApiError::Forwarding(ExchangeError::Refused))
}
