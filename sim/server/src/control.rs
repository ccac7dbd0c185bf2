//! The control API: a local HTTP/JSON endpoint for inspecting the cluster and injecting faults.
//!
//! | request | effect |
//! |---|---|
//! | `GET /state` | returns the current cluster state |
//! | `POST /fault` | injects the fault in the body: a scenario's `[[fault]]` as JSON, without `at` |
//! | `DELETE /fault/ID` | heals one fault |
//! | `POST /heal` | heals all active faults |
//! | `POST /stop` | ends the session, like Ctrl-C |
//!
//! The API listens on loopback only. To keep web pages out, it rejects requests with an `Origin` header.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::mpsc::Sender;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper::header::{ALLOW, CONTENT_TYPE, HeaderValue, ORIGIN};
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use serde_json::json;
use tokio::net::TcpListener;
use tokio::sync::oneshot;

use crate::command::{ControlCommand, FaultId};
use crate::server::ACCEPT_BACKOFF;
use crate::socket::Event;

/// Maximum body size. A typical fault is a few hundred bytes.
const BODY_MAX: usize = 64 << 10;
/// Timeout for reading a request's headers, and again for its body.
const READ_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) fn is_local(address: &SocketAddr) -> bool {
    address.ip().is_loopback()
}

/// Serves the control API until the task is aborted.
pub(crate) async fn serve(listener: TcpListener, events: Sender<Event>) {
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            tokio::time::sleep(ACCEPT_BACKOFF).await;
            continue;
        };
        let events = events.clone();
        tokio::spawn(async move {
            let service = service_fn(|request| answer(request, &events));
            let mut http = hyper::server::conn::http1::Builder::new();
            http.timer(TokioTimer::new()).header_read_timeout(READ_TIMEOUT);
            // A client that disconnects early is not an error.
            drop(http.serve_connection(TokioIo::new(stream), service).await);
        });
    }
}

/// A parsed control API request.
enum ControlRequest {
    GetState,
    ControlCommand(ControlCommand),
    Stop,
}

async fn answer(
    request: Request<Incoming>,
    events: &Sender<Event>,
) -> Result<Response<Full<Bytes>>, Infallible> {
    let (status, body) = match parse(request).await {
        Err(bad_request) => return Ok(bad_request.answer()),
        Ok(control_request) => match execute(control_request, events).await {
            Some(Ok(body)) => (StatusCode::OK, body),
            Some(Err(why)) => (StatusCode::BAD_REQUEST, error(&why)),
            None => (StatusCode::SERVICE_UNAVAILABLE, error("the session has ended")),
        },
    };
    Ok(json(status, body))
}

/// Forwards a request to the cluster thread. Returns `None` if that thread has stopped serving.
async fn execute(control_request: ControlRequest, events: &Sender<Event>) -> Option<Result<String, String>> {
    match control_request {
        ControlRequest::GetState => {
            let (answer, shown) = oneshot::channel();
            events.send(Event::GetState { answer }).ok()?;
            shown.await.ok().map(Ok)
        }
        ControlRequest::ControlCommand(order) => {
            let (answer, done) = oneshot::channel();
            events.send(Event::ControlCommand { order, answer }).ok()?;
            done.await.ok()
        }
        ControlRequest::Stop => {
            events.send(Event::Stop).ok()?;
            Some(Ok(json!({ "stopping": true }).to_string()))
        }
    }
}

/// An invalid HTTP request.
struct BadRequest {
    status: StatusCode,
    what: String,
    /// Value of the `Allow` header, if the method was wrong.
    allowed: Option<&'static str>,
}

impl BadRequest {
    fn new(status: StatusCode, what: impl Into<String>) -> BadRequest {
        BadRequest { status, what: what.into(), allowed: None }
    }

    fn method(path: &str, allowed: &'static str) -> BadRequest {
        let what = format!("{path} takes {allowed}");
        BadRequest { status: StatusCode::METHOD_NOT_ALLOWED, what, allowed: Some(allowed) }
    }

    fn answer(self) -> Response<Full<Bytes>> {
        let mut response = json(self.status, error(&self.what));
        if let Some(allowed) = self.allowed {
            response.headers_mut().insert(ALLOW, HeaderValue::from_static(allowed));
        }
        response
    }
}

/// Validates and routes an HTTP request.
async fn parse(request: Request<Incoming>) -> Result<ControlRequest, BadRequest> {
    if request.headers().contains_key(ORIGIN) {
        return Err(BadRequest::new(
            StatusCode::FORBIDDEN,
            "requests from web pages are not allowed; remove the Origin header",
        ));
    }
    let path = request.uri().path().to_owned();
    match (request.method(), path.as_str()) {
        (&Method::GET, "/state") => Ok(ControlRequest::GetState),
        (&Method::POST, "/fault") => {
            let body = Limited::new(request.into_body(), BODY_MAX).collect();
            let Ok(Ok(body)) = tokio::time::timeout(READ_TIMEOUT, body).await else {
                let what = format!("the request body is incomplete or larger than {BODY_MAX} bytes");
                return Err(BadRequest::new(StatusCode::BAD_REQUEST, what));
            };
            match String::from_utf8(body.to_bytes().into()) {
                Ok(fault) => Ok(ControlRequest::ControlCommand(ControlCommand::Fault(fault))),
                Err(_) => Err(BadRequest::new(StatusCode::BAD_REQUEST, "the body is not UTF-8")),
            }
        }
        (&Method::POST, "/heal") => Ok(ControlRequest::ControlCommand(ControlCommand::HealAll)),
        (&Method::POST, "/stop") => Ok(ControlRequest::Stop),
        (_, "/state") => Err(BadRequest::method(&path, "GET")),
        (_, "/fault" | "/heal" | "/stop") => Err(BadRequest::method(&path, "POST")),
        (method, path) => match path.strip_prefix("/fault/").map(str::parse) {
            Some(Ok(id)) if method == Method::DELETE => {
                Ok(ControlRequest::ControlCommand(ControlCommand::Heal(FaultId(id))))
            }
            Some(Ok(_)) => Err(BadRequest::method(path, "DELETE")),
            _ => {
                let known = "GET /state, POST /fault, DELETE /fault/ID, POST /heal and POST /stop";
                Err(BadRequest::new(
                    StatusCode::NOT_FOUND,
                    format!("unknown path {path}; the routes are {known}"),
                ))
            }
        },
    }
}

fn json(status: StatusCode, mut body: String) -> Response<Full<Bytes>> {
    body.push('\n');
    let mut response = Response::new(Full::new(Bytes::from(body)));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

fn error(message: &str) -> String {
    json!({ "error": message }).to_string()
}
