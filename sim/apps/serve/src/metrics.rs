//! The ports that Prometheus scrapes: `GET /metrics` for a target's series, and `GET /targets` for the list of
//! targets in the format of HTTP service discovery.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::mpsc::Sender;
use std::time::Duration;

use hyper::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::oneshot;
use trial_sorted::SortedMap;

use crate::http::{self, Answer, respond};
use crate::socket::Event;

const TEXT: &str = "text/plain; version=0.0.4; charset=utf-8";
/// The time for which a silent target holds a request. Prometheus gives up after 10 s by default.
const SILENCE: Duration = Duration::from_secs(30);

/// The labels of a target.
pub type TargetLabels = SortedMap<String, String>;

/// A target's reaction to a scrape.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Scrape {
    /// Its metrics, in Prometheus's text format.
    Metrics(String),
    /// The connection closes at once.
    Refused,
    /// The request times out.
    Silent,
}

/// Serves the target with this index. `all` has the port and the labels of every target.
pub(crate) async fn serve(
    listener: TcpListener,
    target: usize,
    all: Arc<[(u16, TargetLabels)]>,
    events: Sender<Event>,
) {
    http::serve(listener, move |request, local| {
        let all = all.clone();
        let events = events.clone();
        async move {
            match (request.method(), request.uri().path()) {
                (&Method::GET | &Method::HEAD, "/" | "/metrics") => scrape(target, &events).await,
                (&Method::GET, "/targets") => Ok(discovery(&all, local)),
                _ => {
                    Ok(respond(StatusCode::NOT_FOUND, TEXT, "the routes are GET /metrics and GET /targets\n"))
                }
            }
        }
    })
    .await;
}

async fn scrape(target: usize, events: &Sender<Event>) -> io::Result<Answer> {
    let (answer, scraped) = oneshot::channel();
    events.send(Event::Scrape { target, answer }).map_err(|_| ErrorKind::ConnectionRefused)?;
    match scraped.await {
        Ok(Scrape::Metrics(text)) => Ok(respond(StatusCode::OK, TEXT, text)),
        Ok(Scrape::Refused) | Err(_) => Err(ErrorKind::ConnectionRefused.into()),
        Ok(Scrape::Silent) => {
            tokio::time::sleep(SILENCE).await;
            Err(ErrorKind::TimedOut.into())
        }
    }
}

fn discovery(all: &[(u16, TargetLabels)], local: SocketAddr) -> Answer {
    let targets = all
        .iter()
        .map(|(port, labels)| json!({ "targets": [SocketAddr::new(local.ip(), *port)], "labels": labels }));
    respond(StatusCode::OK, "application/json", Value::from_iter(targets).to_string())
}
