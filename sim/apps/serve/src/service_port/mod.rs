//! The HTTP ports of services, which speak HTTP/1.1 and HTTP/2.
//!
//! Each real connection has a simulated one, which carries its requests. Nodes answer in order, so each stream of
//! HTTP/2 gets a further one.
//!
//! Each service accepts up to 1,000 connections, and bodies of up to 2 MiB.
//!
//! HTTP/2 works only without an upgrade, as with `curl --http2-prior-knowledge`. One such connection takes 128 requests
//! at once.

mod body;
mod exchange;
mod link;
mod peers;

use std::pin::pin;
use std::time::Duration;

use futures_util::future::{Either, select};
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper::{Request, Version};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use tokio::net::TcpStream;
use tokio::time::timeout;

use self::exchange::exchange;
pub(crate) use self::link::Route;
pub(crate) use self::peers::{HttpEvent, HttpPeers};
use crate::limits::{ConnectionPermit, Limits};

/// Further clients wait to be accepted.
pub(crate) static LIMITS: Limits =
    Limits { connections: 1_000, connections_per_ip: usize::MAX, overrides: String::new() };
/// The most requests at once on a connection of HTTP/2.
const STREAMS_MAX: u32 = 128;
/// The time after which an idle connection of HTTP/1.1 closes, as in Jetty.
const IDLE_MAX: Duration = Duration::from_secs(30);

/// Serves a socket until either side closes it.
pub(crate) async fn serve(stream: TcpStream, route: Route, _permit: ConnectionPermit) {
    if stream.set_nodelay(true).is_err() {
        return;
    }
    let (link, mut closed) = route.open();

    // hyper would wait for ever for the bytes that tell the version.
    let has_spoken = matches!(
        select(pin!(timeout(IDLE_MAX, stream.readable())), &mut closed).await,
        Either::Left((Ok(Ok(())), _))
    );
    if !has_spoken {
        return;
    }

    let service = service_fn(move |request: Request<Incoming>| {
        let link = if request.version() == Version::HTTP_2 { route.open().0 } else { link.clone() };
        exchange(request, link)
    });
    let mut http = auto::Builder::new(TokioExecutor::new());
    http.http1().timer(TokioTimer::new()).header_read_timeout(IDLE_MAX);
    http.http2().max_concurrent_streams(STREAMS_MAX);
    let connection = pin!(http.serve_connection(TokioIo::new(stream), service));

    // A client that disconnects early is not an error.
    if let Either::Right((_, mut connection)) = select(connection, closed).await {
        // A response that has arrived is still written.
        connection.as_mut().graceful_shutdown();
        drop(connection.await);
    }
}
