//! The HTTP plumbing that the control API, the metrics ports and the ports of services share.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::{Either, ok};
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, HeaderValue, X_CONTENT_TYPE_OPTIONS,
};
use hyper::service::service_fn;
use hyper::{HeaderMap, Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use serde_json::json;
use tokio::net::TcpListener;

use crate::origin;
use crate::server::ACCEPT_BACKOFF;

/// Timeout for reading a request's headers, and again for its body.
pub(crate) const READ_TIMEOUT: Duration = Duration::from_secs(10);
/// Keeps the live page from loading anything from elsewhere, and other sites from framing its buttons.
const POLICY: &str = "default-src 'none'; script-src 'self'; connect-src 'self'; style-src 'self' 'unsafe-inline'; \
    img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

pub(crate) type Answer = Response<Full<Bytes>>;

/// Answers requests until the task is aborted. `answer` also gets the address that the client connected to. If it
/// fails, the connection closes without a response. It never sees a request from another web page.
pub(crate) async fn serve<F>(
    listener: TcpListener,
    answer: impl Fn(Request<Incoming>, SocketAddr) -> F + Clone + Send + 'static,
) where
    F: Future<Output = io::Result<Answer>> + Send + 'static,
{
    loop {
        let accepted = listener.accept().await.and_then(|(stream, _)| Ok((stream.local_addr()?, stream)));
        let Ok((local, stream)) = accepted else {
            tokio::time::sleep(ACCEPT_BACKOFF).await;
            continue;
        };
        let answer = answer.clone();
        tokio::spawn(async move {
            let service = service_fn(move |request: Request<Incoming>| {
                let Some(why) = origin::refusal(request.uri(), request.headers()) else {
                    return Either::Left(answer(request, local));
                };
                let error = format!("{}\n", json!({ "error": why }));
                Either::Right(ok(respond(StatusCode::FORBIDDEN, "application/json", error)))
            });
            let mut http = hyper::server::conn::http1::Builder::new();
            http.timer(TokioTimer::new()).header_read_timeout(READ_TIMEOUT);
            // A client that disconnects early is not an error.
            drop(http.serve_connection(TokioIo::new(stream), service).await);
        });
    }
}

pub(crate) fn respond(status: StatusCode, content_type: &'static str, body: impl Into<Bytes>) -> Answer {
    let mut response = Response::new(Full::new(body.into()));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    confine(response.headers_mut());
    response
}

/// Keeps a browser from storing a response, or from taking it for anything but its type.
pub(crate) fn confine(headers: &mut HeaderMap) {
    for (name, value) in
        [(CACHE_CONTROL, "no-store"), (CONTENT_SECURITY_POLICY, POLICY), (X_CONTENT_TYPE_OPTIONS, "nosniff")]
    {
        headers.insert(name, HeaderValue::from_static(value));
    }
}
