//! Joins the sockets of Kafka's clients to the cluster thread.

use std::sync::Arc;
use std::sync::mpsc;

use bytes::Bytes;
use tokio::net::TcpStream;
use tokio::sync::{Semaphore, oneshot};
use trial_node::Request;
use trial_reports::live::Live;
use trial_runner::OutsideHost;
use trial_sockets::edge::socket::{self, Queued, SocketEvent, SocketHandle, SocketOwner};
use trial_sockets::stream::Stream;
use trial_wire::ResponseKind;

use crate::admission::Admission;
use crate::advertised::Advertised;
use crate::command::ControlCommand;
use crate::control::Executed;
use crate::duplicates::{Reply, TestCall};
use crate::hints;
use crate::limits::ConnectionPermit;
use crate::metrics::Scrape;
use crate::service_port::HttpEvent;
use crate::tls::Tls;

/// Identifies a client socket. Never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PeerId(pub(crate) u64);

/// A message to the cluster thread.
#[derive(Debug)]
pub(crate) enum Event {
    /// A client connected. `subject` comes from its TLS certificate, if any.
    Opened {
        peer: PeerId,
        from: OutsideHost,
        broker: usize,
        subject: Option<String>,
        link: SocketHandle,
        admission: Admission,
    },
    /// A connection failed the TLS handshake or exceeded a limit.
    Refused { why: String },
    /// A request arrived.
    Request { peer: PeerId, request: Request, frame: Bytes, cost: u32, queued: Queued },
    /// A response could not be encoded, so its connection was closed.
    Unsent { why: String },
    /// Trial does not serve a request, so its connection is about to close.
    Unsupported { hint: String },
    /// The socket closed or became unusable.
    Closed { peer: PeerId, refused: Option<String> },
    /// Something happened on a service's port.
    Http { peer: PeerId, event: HttpEvent },
    /// The control API requested the cluster state.
    GetState { answer: oneshot::Sender<String> },
    /// The live page asked for its content.
    GetLive { answer: oneshot::Sender<Live> },
    /// Prometheus asked for a target's metrics.
    Scrape { target: usize, answer: oneshot::Sender<Scrape> },
    /// The control API sent a command.
    ControlCommand { order: ControlCommand, answer: oneshot::Sender<Executed> },
    /// The control API got a call of a test's adapter.
    TestCall { call: TestCall, reply: Reply },
    /// The server should stop.
    Stop,
}

/// Settings and state shared by the listeners for one host.
#[derive(Clone, Debug)]
pub(crate) struct ListenerOptions {
    /// The simulated host of the clients that connect here.
    pub(crate) from: OutsideHost,
    /// The brokers' real addresses.
    pub(crate) advertised: Arc<Advertised>,
    pub(crate) tls: Option<Tls>,
    pub(crate) admission: Admission,
    /// Memory budget for requests queued for the cluster.
    pub(crate) queue: Arc<Semaphore>,
    /// [`BrokerListeners::before_login`](crate::BrokerListeners::before_login).
    pub(crate) before_login: Option<usize>,
}

/// Serves a socket accepted on `broker`'s listener, starting with the TLS handshake if configured.
pub(crate) fn serve_socket(
    stream: TcpStream,
    (peer, broker, permit): (PeerId, usize, ConnectionPermit),
    options: ListenerOptions,
    events: mpsc::Sender<Event>,
) {
    // Nagle's algorithm would add 40 ms of delay. This only fails if the socket is already closed.
    if stream.set_nodelay(true).is_err() {
        return;
    }
    #[cfg(target_os = "linux")]
    stop_pacing_on_loopback(&stream);

    let client = Client { peer, broker, subject: None, options, events };
    let Some(tls) = client.options.tls.clone() else {
        return client.open(Stream::Plain(stream), None, permit);
    };
    tokio::spawn(async move {
        match tls.accept(stream).await {
            Ok((stream, subject)) => {
                client.open(Stream::Tls(Box::new(stream.into())), subject, permit);
            }
            Err((why, stream)) => {
                // Count the rejection before the client sees the socket close.
                notify(&client.events, Event::Refused { why });
                drop(stream);
            }
        }
    });
}

/// Loopback has no congestion. But where BBR is the system's default, it spaces packets out with timers, which doubles
/// the CPU time of a large response. Reno does not, and every Linux has it. If the call fails, the server is only slower.
#[cfg(target_os = "linux")]
fn stop_pacing_on_loopback(stream: &TcpStream) {
    if stream.peer_addr().is_ok_and(|peer| peer.ip().to_canonical().is_loopback()) {
        socket2::SockRef::from(stream).set_tcp_congestion(b"reno").ok();
    }
}

/// Sends an event to the cluster thread, if it is still serving.
pub(crate) fn notify(events: &mpsc::Sender<Event>, event: Event) {
    drop(events.send(event));
}

/// Passes a socket's events on to the cluster thread.
struct Client {
    peer: PeerId,
    broker: usize,
    subject: Option<String>,
    options: ListenerOptions,
    events: mpsc::Sender<Event>,
}

impl Client {
    fn open(mut self, stream: Stream, certificate_subject: Option<String>, permit: ConnectionPermit) {
        self.subject = self.options.admission.principal(certificate_subject);
        let before_login = if self.subject.is_some() { None } else { self.options.before_login };
        let queue = self.options.queue.clone();
        socket::open(stream, Arc::new(self), queue, before_login, Box::new(permit));
    }
}

impl SocketOwner for Client {
    fn notify(&self, event: SocketEvent) -> bool {
        let peer = self.peer;
        let event = match event {
            SocketEvent::Opened { handle: link } => Event::Opened {
                peer,
                from: self.options.from,
                broker: self.broker,
                subject: self.subject.clone(),
                link,
                admission: self.options.admission.clone(),
            },
            SocketEvent::Request { request, frame, cost, queued } => {
                Event::Request { peer, request, frame, cost, queued }
            }
            SocketEvent::Unsent { why } => Event::Unsent { why },
            SocketEvent::Closed { refused } => {
                if let Some(hint) = refused.as_ref().and_then(hints::unsupported) {
                    notify(&self.events, Event::Unsupported { hint });
                }
                Event::Closed { peer, refused: refused.map(|it| it.to_string()) }
            }
        };
        self.events.send(event).is_ok()
    }

    fn translate(&self, response: &mut ResponseKind) {
        self.options.advertised.translate(response);
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn a_local_client_is_not_paced() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let stream = runtime.block_on(TcpStream::connect(listener.local_addr().unwrap())).unwrap();

        stop_pacing_on_loopback(&stream);
        assert!(socket2::SockRef::from(&stream).tcp_congestion().unwrap().starts_with(b"reno"));
    }
}
