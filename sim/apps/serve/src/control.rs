//! The control API: a local HTTP/JSON endpoint for inspecting the cluster and injecting faults.
//!
//! | request | effect |
//! |---|---|
//! | `GET /` | returns the live page, which loads `/live`, `/live.css` and `/live.js` |
//! | `GET /state` | returns the current cluster state |
//! | `POST /fault` | injects the fault in the body: a scenario's `[[fault]]` as JSON, without `at` |
//! | `DELETE /fault/ID` | heals one fault |
//! | `POST /heal` | heals all active faults |
//! | `POST /stop` | ends the session, like Ctrl-C |
//! | `POST /test/CALL` | takes a [`TestCall`]; it is only for the adapters that swap a test's broker |
//!
//! The API listens on loopback only. The `origin` module keeps other web pages out.
//!
//! A manual fault joins the run's fault plan, so it appears in the report, and liveness is checked after it
//! heals. On Linux, a broker's port has changed by the time of the answer. In two cases the answer has
//! `warnings`:
//!
//! - A `restart` meets a host that a `kill`, a `power_off` or another `restart` holds down. The host starts
//!   once all of them have ended or are healed, including this restart's own `for`. There is no warning for a
//!   paused host, which stops only when it resumes, or for a `restart` with `when`.
//! - Trial cannot get a port back, because another program took it while its broker was down. Trial keeps
//!   trying, and every answer to a fault or a heal warns until it succeeds. The answer to a `restart` can
//!   come before Trial reopens the port, so it may not warn. `GET /state` does not show a lost port, and the
//!   summary counts each failed try as a refused connection.

use std::net::SocketAddr;
use std::sync::mpsc::Sender;

use http_body_util::{BodyExt, Limited};
use hyper::body::Incoming;
use hyper::header::{ALLOW, HeaderValue};
use hyper::{Method, Request, StatusCode};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::oneshot;
use trial_reports::live;

use crate::command::{ControlCommand, FaultId};
use crate::duplicates::TestCall;
use crate::http::{self, Answer, READ_TIMEOUT, respond};
use crate::listener::{PortProgress, Progress};
use crate::socket::Event;

/// Maximum body size. A typical fault is a few hundred bytes.
const BODY_MAX: usize = 64 << 10;
const HTML: &str = "text/html; charset=utf-8";

pub(crate) fn is_local(address: &SocketAddr) -> bool {
    address.ip().is_loopback()
}

/// Serves the control API until the task is aborted.
pub(crate) async fn serve(listener: TcpListener, events: Sender<Event>) {
    http::serve(listener, move |request, _| {
        let events = events.clone();
        async move { Ok(answer(request, &events).await) }
    })
    .await;
}

/// The cluster thread's answer to a command, which the real ports may still have to follow.
#[derive(Debug)]
pub(crate) struct Executed {
    pub result: Result<String, String>,
    pub ports: Vec<PortProgress>,
}

/// A parsed control API request.
enum ControlRequest {
    GetFile { content_type: &'static str, text: &'static str },
    GetLive { query: String },
    GetState,
    ControlCommand(ControlCommand),
    TestCall(TestCall),
    Stop,
}

async fn answer(request: Request<Incoming>, events: &Sender<Event>) -> Answer {
    let ended = || json(StatusCode::SERVICE_UNAVAILABLE, error("the session has ended"));
    match parse(request).await {
        Ok(control_request) => execute(control_request, events).await.unwrap_or_else(ended),
        Err(bad_request) => bad_request.answer(),
    }
}

/// Forwards a request to the cluster thread. Returns `None` if that thread has stopped serving.
async fn execute(control_request: ControlRequest, events: &Sender<Event>) -> Option<Answer> {
    Some(match control_request {
        ControlRequest::GetFile { content_type, text } => respond(StatusCode::OK, content_type, text),
        ControlRequest::GetLive { query } => {
            let (answer, described) = oneshot::channel();
            events.send(Event::GetLive { answer }).ok()?;
            let live = described.await.ok()?;
            // Drawing must not hold up the clients' sockets, which share this thread.
            let drawn = tokio::task::spawn_blocking(move || live::content(&live, &query));
            respond(StatusCode::OK, HTML, drawn.await.ok()?)
        }
        ControlRequest::GetState => {
            let (answer, shown) = oneshot::channel();
            events.send(Event::GetState { answer }).ok()?;
            json(StatusCode::OK, shown.await.ok()?)
        }
        ControlRequest::ControlCommand(order) => {
            let (answer, done) = oneshot::channel();
            events.send(Event::ControlCommand { order, answer }).ok()?;
            let Executed { result, ports } = done.await.ok()?;
            // The caller may probe a port as soon as it has the answer.
            let failures = wait_for_ports(ports).await;
            match result {
                Ok(body) => json(StatusCode::OK, with_warnings(body, failures)),
                Err(why) => json(StatusCode::BAD_REQUEST, error(&why)),
            }
        }
        ControlRequest::TestCall(call) => {
            let (reply, replied) = oneshot::channel();
            events.send(Event::TestCall { call, reply }).ok()?;
            match replied.await.ok()? {
                Ok(body) => json(StatusCode::OK, body),
                Err(why) => json(StatusCode::BAD_REQUEST, error(&why)),
            }
        }
        ControlRequest::Stop => {
            events.send(Event::Stop).ok()?;
            json(StatusCode::OK, json!({ "stopping": true }).to_string())
        }
    })
}

/// Waits until each port has tried to follow its process. Returns the reasons of those that could not.
async fn wait_for_ports(ports: Vec<PortProgress>) -> Vec<String> {
    let mut failures = Vec::new();
    for mut port in ports {
        if let Ok(Progress::Failed(why)) = port.wait_for(|it| *it != Progress::Pending).await.as_deref() {
            failures.push(why.clone());
        }
    }
    failures
}

/// Adds to the `warnings` of a command's answer. They are no error: the command was accepted, and must not be repeated.
fn with_warnings(body: String, more: Vec<String>) -> String {
    if more.is_empty() {
        return body;
    }
    let Ok(Value::Object(mut answer)) = serde_json::from_str(&body) else { return body };

    if let Value::Array(warnings) = answer.entry("warnings").or_insert(json!([])) {
        warnings.extend(more.into_iter().map(Value::from));
    }
    Value::Object(answer).to_string()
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

    fn answer(self) -> Answer {
        let mut response = json(self.status, error(&self.what));
        if let Some(allowed) = self.allowed {
            response.headers_mut().insert(ALLOW, HeaderValue::from_static(allowed));
        }
        response
    }
}

/// Validates and routes an HTTP request.
async fn parse(request: Request<Incoming>) -> Result<ControlRequest, BadRequest> {
    let file = |content_type, text| Ok(ControlRequest::GetFile { content_type, text });
    let path = request.uri().path().to_owned();
    match (request.method(), path.as_str()) {
        (&Method::GET, "/") => file(HTML, live::PAGE),
        (&Method::GET, "/live.css") => file("text/css; charset=utf-8", live::STYLE),
        (&Method::GET, "/live.js") => file("text/javascript; charset=utf-8", live::SCRIPT),
        (&Method::GET, "/live") => {
            Ok(ControlRequest::GetLive { query: request.uri().query().unwrap_or_default().to_owned() })
        }
        (&Method::GET, "/state") => Ok(ControlRequest::GetState),
        (&Method::POST, "/fault") => {
            Ok(ControlRequest::ControlCommand(ControlCommand::Fault(text(request).await?)))
        }
        (&Method::POST, path) if let Some(name) = path.strip_prefix("/test/") => {
            let call = TestCall::read(name, &text(request).await?);
            call.map(ControlRequest::TestCall).map_err(|why| BadRequest::new(StatusCode::BAD_REQUEST, why))
        }
        (&Method::POST, "/heal") => Ok(ControlRequest::ControlCommand(ControlCommand::HealAll)),
        (&Method::POST, "/stop") => Ok(ControlRequest::Stop),
        (_, "/" | "/live" | "/live.css" | "/live.js" | "/state") => Err(BadRequest::method(&path, "GET")),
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

async fn text(request: Request<Incoming>) -> Result<String, BadRequest> {
    let body = Limited::new(request.into_body(), BODY_MAX).collect();
    let Ok(Ok(body)) = tokio::time::timeout(READ_TIMEOUT, body).await else {
        let what = format!("the request body is incomplete or larger than {BODY_MAX} bytes");
        return Err(BadRequest::new(StatusCode::BAD_REQUEST, what));
    };
    String::from_utf8(body.to_bytes().into())
        .map_err(|_| BadRequest::new(StatusCode::BAD_REQUEST, "the body is not UTF-8"))
}

fn json(status: StatusCode, body: String) -> Answer {
    respond(status, "application/json", body + "\n")
}

fn error(message: &str) -> String {
    json!({ "error": message }).to_string()
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::task::{Context, Poll, Waker};

    use super::*;

    #[test]
    fn a_command_is_answered_once_the_ports_have_followed() {
        let (events, received) = std::sync::mpsc::channel();
        let mut request = pin!(execute(ControlRequest::ControlCommand(ControlCommand::HealAll), &events));
        let mut status = || {
            request
                .as_mut()
                .poll(&mut Context::from_waker(Waker::noop()))
                .map(|answer| answer.unwrap().status())
        };
        assert_eq!(status(), Poll::Pending);

        let Ok(Event::ControlCommand { answer, .. }) = received.try_recv() else { panic!("no command came") };
        let (progress, changed) = tokio::sync::watch::channel(Progress::Pending);
        answer.send(Executed { result: Ok("{}".to_owned()), ports: vec![changed] }).unwrap();
        assert_eq!(status(), Poll::Pending);

        progress.send_replace(Progress::Done);
        assert_eq!(status(), Poll::Ready(StatusCode::OK));
    }

    #[test]
    fn a_port_that_could_not_follow_is_added_to_the_warnings() {
        let (events, received) = std::sync::mpsc::channel();
        let context = &mut Context::from_waker(Waker::noop());
        let mut body = pin!(async {
            let answer = execute(ControlRequest::ControlCommand(ControlCommand::HealAll), &events).await;
            let bytes = answer.unwrap().into_body().collect().await.unwrap().to_bytes();
            serde_json::from_slice::<Value>(&bytes).unwrap()
        });
        assert!(body.as_mut().poll(context).is_pending());

        let Ok(Event::ControlCommand { answer, .. }) = received.try_recv() else { panic!("no command came") };
        let ports = [Progress::Done, Progress::Failed("taken".to_owned())]
            .map(|it| tokio::sync::watch::channel(it).1);
        let result = Ok(json!({ "id": 4, "warnings": ["down"] }).to_string());
        answer.send(Executed { result, ports: ports.into() }).unwrap();

        assert_eq!(body.poll(context), Poll::Ready(json!({ "id": 4, "warnings": ["down", "taken"] })));
    }
}
