//! Carries one request to a node and its response back. [`trial_service_api::stream`] has the rules for streamed bodies.

use std::io;
use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::{Either, select};
use futures_util::stream::poll_fn;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::{Frame, Incoming};
use hyper::header::{ACCEPT, CONTENT_TYPE, HOST, HeaderValue};
use hyper::http::request::Parts;
use hyper::{HeaderMap, Method, Request, Response};
use percent_encoding::{CONTROLS, utf8_percent_encode};
use serde_json::json;
use tokio::sync::mpsc;
use trial_service_api::stream::{MORE, PIECE, comes_in_pieces};
use trial_wire::http::{HttpRequest, HttpResponse};

use super::body::{self, Piece, Pieces, Refusal};
use super::link::Link;
use crate::{http, origin};

/// The answers that may wait for a client. Some read nothing until they have sent everything.
const UNREAD_MAX: usize = 64;

/// The media type of a query's rows. Clients of ksqlDB expect a frame for each line, as its server sends them.
const DELIMITED: &str = "application/vnd.ksqlapi.delimited.v1";

type Answer = Response<UnsyncBoxBody<Bytes, io::Error>>;

/// Fails if the simulated connection closes first, which ends the real exchange without a response.
pub(super) async fn exchange(request: Request<Incoming>, link: Arc<Link>) -> io::Result<Answer> {
    let (head, body) = request.into_parts();
    let is_streamed = comes_in_pieces(&head.method, head.uri.path()) && !body::is_small(&body);
    // hyper leaves out the body only in HTTP/1.1.
    let is_head = head.method == Method::HEAD;
    let head = match admit(head) {
        Ok(head) => head,
        Err(refusal) => return Ok(answer(refused(refusal), whole)),
    };

    let mut exchange = Exchange { link, head, pieces: None, more: None };
    let first = if is_streamed {
        exchange.send_piece(Pieces::new(body)).await?
    } else {
        exchange.send_whole(body).await?
    };
    if is_head {
        return Ok(answer(first, |_| whole(Bytes::new())));
    }
    let by_line = !is_streamed && first.headers.get(CONTENT_TYPE).is_some_and(|it| it == DELIMITED);
    if exchange.is_over() && !by_line {
        return Ok(answer(first, whole));
    }

    let (chunks, mut unread) = mpsc::channel(UNREAD_MAX);
    Ok(answer(first, |body| {
        tokio::spawn(async move {
            select(pin!(exchange.pour(body, by_line, &chunks)), pin!(chunks.closed())).await;
        });
        StreamBody::new(poll_fn(move |context| unread.poll_recv(context))).boxed_unsync()
    }))
}

/// Keeps other web pages out, and returns the part of the head that a node gets.
fn admit(mut head: Parts) -> Result<HttpRequest, Refusal> {
    // HTTP/2 has the host in the URI.
    if let Some(host) = head.uri.authority().and_then(|host| host.as_str().rsplit('@').next()?.parse().ok()) {
        head.headers.insert(HOST, host);
    }
    if let Some(why) = origin::refusal(&head.uri, &head.headers) {
        return Err(Refusal::Foreign(why));
    }

    let target = head.uri.path_and_query().map_or("/", |target| target.as_str());
    // Other fields may hold credentials, which must not reach a recording.
    let kept = [ACCEPT, CONTENT_TYPE, HOST]
        .into_iter()
        .filter_map(|name| Some((name.clone(), head.headers.get(name)?.clone())));
    Ok(HttpRequest {
        method: head.method.clone(),
        target: utf8_percent_encode(target, CONTROLS).to_string(),
        headers: HeaderMap::from_iter(kept),
        body: Bytes::new(),
    })
}

struct Exchange {
    link: Arc<Link>,
    head: HttpRequest,
    /// The rest of a streamed request.
    pieces: Option<Pieces>,
    /// The target at which the node has more of its response.
    more: Option<String>,
}

impl Exchange {
    fn is_over(&self) -> bool {
        self.pieces.is_none() && self.more.is_none()
    }

    async fn send_whole(&mut self, body: Incoming) -> io::Result<HttpResponse> {
        match body::read_whole(body).await {
            Ok(body) => {
                let head = std::mem::take(&mut self.head);
                self.ask(HttpRequest { body, ..head }).await
            }
            Err(refusal) => Ok(refused(refusal)),
        }
    }

    async fn send_piece(&mut self, mut pieces: Pieces) -> io::Result<HttpResponse> {
        let Piece { bytes, is_last } = match pieces.next().await {
            Ok(piece) => piece,
            Err(refusal) => return Ok(refused(refusal)),
        };

        let mut request = HttpRequest { body: bytes, ..self.head.clone() };
        if !is_last {
            request.headers.insert(PIECE, HeaderValue::from_static("more"));
            self.pieces = Some(pieces);
        }
        self.ask(request).await
    }

    async fn ask(&mut self, request: HttpRequest) -> io::Result<HttpResponse> {
        let mut response = match &mut self.pieces {
            Some(pieces) => match select(pin!(self.link.ask(request)), pin!(pieces.read_ahead())).await {
                Either::Left((response, _)) => response?,
                Either::Right(((), response)) => response.await?,
            },
            None => self.link.ask(request).await?,
        };

        self.more = response.headers.remove(MORE).and_then(|target| target.to_str().ok().map(str::to_owned));
        self.pieces.take_if(|_| !response.status.is_success());
        Ok(response)
    }

    /// Hands out `body`, and those of all further answers. An error breaks the response off, so that the client
    /// does not take it for complete.
    async fn pour(
        &mut self,
        mut body: Bytes,
        by_line: bool,
        chunks: &mpsc::Sender<io::Result<Frame<Bytes>>>,
    ) {
        loop {
            for frame in body.split_inclusive(|byte| by_line && *byte == b'\n') {
                if chunks.send(Ok(Frame::data(body.slice_ref(frame)))).await.is_err() {
                    return;
                }
            }

            let response = if let Some(target) = self.more.take() {
                self.ask(HttpRequest::new(Method::GET, target, "")).await
            } else if let Some(pieces) = self.pieces.take() {
                self.send_piece(pieces).await
            } else {
                return;
            };

            match response {
                Ok(response) => body = response.body,
                Err(error) => return drop(chunks.send(Err(error)).await),
            }
        }
    }
}

fn refused(refusal: Refusal) -> HttpResponse {
    let error = json!({ "error_code": refusal.status().as_u16(), "message": refusal.to_string() });
    let mut response = HttpResponse::new(refusal.status(), format!("{error}\n"));
    response.headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

fn whole(body: Bytes) -> UnsyncBoxBody<Bytes, io::Error> {
    Full::new(body).map_err(|never| match never {}).boxed_unsync()
}

fn answer(first: HttpResponse, body: impl FnOnce(Bytes) -> UnsyncBoxBody<Bytes, io::Error>) -> Answer {
    let mut response = Response::new(body(first.body));
    *response.status_mut() = first.status;
    *response.headers_mut() = first.headers;
    http::confine(response.headers_mut());
    response
}
