//! Serves one client socket, with one task reading requests and another writing responses.

use std::io;
use std::sync::Arc;
use std::sync::mpsc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc as tasks, oneshot};
use tokio::time::timeout;
use trial_node::{Request, Response};
use trial_reports::live::Live;
use trial_runner::OutsideHost;
use trial_wire::frame::split;
use trial_wire::message::MessageError;
use trial_wire::{ApiKey, RequestKind, ResponseKind};

use crate::admission::Admission;
use crate::advertised::Advertised;
use crate::command::ControlCommand;
use crate::control::Executed;
use crate::hints;
use crate::limits::ConnectionPermit;
use crate::login::Login;
use crate::metrics::Scrape;
use crate::outgoing::Outgoing;
use crate::service_port::HttpEvent;
use crate::tls::Tls;
use trial_sockets::edge::{self, Refused};

/// `socket.request.max.bytes`: the largest request, in bytes.
pub(crate) const REQUEST_MAX: usize = 100 << 20;
/// Per-connection budget for in-flight requests, in bytes. Beyond this, reading stops and TCP applies
/// backpressure. Large enough for one request of the maximum size.
const IN_PROGRESS_MAX: u32 = 128 << 20;
/// Minimum charge per request, since a small request may have a large response.
const COST_MIN: u32 = 1 << 20;
/// The broker's default `fetch.max.bytes`. Fetches are charged for their response, because a client that
/// never reads would otherwise pile up responses of this size.
const FETCH_MAX: usize = 55 << 20;
/// Upper bound on decoded bytes per wire byte. A 1-byte empty name becomes a 32-byte string, a 3-byte entry
/// becomes a 100-byte struct, and a growing `Vec` may double that. Records are not decoded, so they do not
/// expand.
const DECODE_EXPANSION_MAX: usize = 128;
/// Memory limit for all requests queued for the cluster (Kafka's `queued.max.request.bytes`). A larger
/// request waits until the queue is empty.
const QUEUED_MAX: u32 = 512 << 20;
/// `connections.max.idle.ms`: a client that stops sending or reading for this long is disconnected.
const IDLE_MAX: Duration = Duration::from_secs(600);
/// Read buffer size.
const READ: usize = 64 << 10;
/// Cap on the initial allocation for a large request. Fits any typical Produce request.
const PREALLOCATE_MAX: usize = 2 << 20;
/// Responses are batched up to this size before writing.
const WRITE: usize = 64 << 10;

/// Identifies a client socket. Never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PeerId(pub(crate) u64);

/// A request's share of the queue memory, released on drop.
pub(crate) type Queued = OwnedSemaphorePermit;

/// A message to the cluster thread.
#[derive(Debug)]
pub(crate) enum Event {
    /// A client connected. `subject` comes from its TLS certificate, if any.
    Opened { peer: PeerId, from: OutsideHost, broker: usize, subject: Option<String>, link: SocketHandle },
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
    /// The server should stop.
    Stop,
}

/// The cluster thread's handle to a socket. Dropping it closes the socket after pending responses are
/// written.
#[derive(Debug)]
pub(crate) struct SocketHandle {
    responses: tasks::UnboundedSender<(Response, u32)>,
    budget: Arc<Semaphore>,
    login: Arc<Login>,
    /// The rule of the port through which the client came.
    pub(crate) admission: Admission,
}

impl SocketHandle {
    /// Queues a response. Its request's `cost` is released once it is written, or now if the socket has
    /// closed.
    pub(crate) fn respond(&self, response: Response, cost: u32) {
        if matches!(&*response.body, ResponseKind::SaslAuthenticate(login) if login.error_code == 0) {
            self.login.step();
        }
        if self.responses.send((response, cost)).is_err() {
            self.done(cost);
        }
    }

    /// Releases a request's budget without sending a response.
    pub(crate) fn done(&self, cost: u32) {
        self.budget.add_permits(cost as usize);
    }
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

/// Creates the server-wide memory budget for queued requests.
pub(crate) fn queue() -> Arc<Semaphore> {
    Arc::new(Semaphore::new(QUEUED_MAX as usize))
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
    let Some(tls) = options.tls.clone() else {
        return open(stream.into_split(), (peer, broker, None), permit, options, events);
    };
    tokio::spawn(async move {
        match tls.accept(stream).await {
            Ok((stream, subject)) => {
                open(tokio::io::split(stream), (peer, broker, subject), permit, options, events);
            }
            Err((why, stream)) => {
                // Count the rejection before the client sees the socket close.
                notify(&events, Event::Refused { why });
                drop(stream);
            }
        }
    });
}

/// Registers the client with the cluster thread and spawns its reader and writer.
fn open(
    (reading, writing): (impl AsyncRead + Unpin + Send + 'static, impl AsyncWrite + Unpin + Send + 'static),
    (peer, broker, subject): (PeerId, usize, Option<String>),
    permit: ConnectionPermit,
    options: ListenerOptions,
    events: mpsc::Sender<Event>,
) {
    let ListenerOptions { from, advertised, queue, before_login, admission, .. } = options;
    let subject = admission.principal(subject);
    let (responses, taken) = tasks::unbounded_channel();
    let budget = Arc::new(Semaphore::new(IN_PROGRESS_MAX as usize));
    let before_login = before_login.filter(|_| subject.is_none());
    let login = Arc::new(Login::new(before_login.is_some()));

    let incoming = RequestReader {
        peer,
        events: events.clone(),
        budget: budget.clone(),
        queue,
        login: login.clone(),
        before_login: before_login.unwrap_or(REQUEST_MAX),
    };
    let link = SocketHandle { responses, budget: budget.clone(), login, admission };
    // The server may already have stopped.
    if events.send(Event::Opened { peer, from, broker, subject, link }).is_err() {
        return;
    }

    let reader = tokio::spawn(async move {
        let end = incoming.read(reading).await;
        let refused = end.err().map(|refused| refused.to_string());
        notify(&incoming.events, Event::Closed { peer, refused });
    });

    tokio::spawn(async move {
        // The socket is closed however this ends.
        match write(writing, taken, &advertised, &budget).await {
            // The cluster thread dropped its handle, or the client stopped reading.
            Ok(()) | Err(WriteError::Socket) => {}
            Err(WriteError::Response(error)) => notify(&events, Event::Unsent { why: error.to_string() }),
        }
        reader.abort();
        notify(&events, Event::Closed { peer, refused: None });
        drop(permit);
    });
}

/// Sends an event to the cluster thread, if it is still serving.
pub(crate) fn notify(events: &mpsc::Sender<Event>, event: Event) {
    drop(events.send(event));
}

/// State of a socket's reader task.
struct RequestReader {
    peer: PeerId,
    events: mpsc::Sender<Event>,
    budget: Arc<Semaphore>,
    queue: Arc<Semaphore>,
    login: Arc<Login>,
    /// Maximum request size before authentication, in bytes.
    before_login: usize,
}

impl RequestReader {
    /// Reads requests until the socket closes.
    async fn read(&self, mut socket: impl AsyncRead + Unpin) -> Result<(), Refused> {
        let mut received = BytesMut::with_capacity(READ);
        // Memory the previous request used beyond its estimate, charged to the next request.
        let mut unpaid = 0;
        loop {
            while let Some(frame) = split(&mut received, self.largest())? {
                let frame = self.login.translate(frame);
                let expected = expected(&frame);
                let cost = within(expected.saturating_add(unpaid), COST_MIN, IN_PROGRESS_MAX);
                let Ok(permits) = self.budget.acquire_many(cost).await else { return Ok(()) };
                permits.forget();
                // Acquire this last, so that a connection blocked on a slow client does not hold shared queue
                // space.
                let place = self.queue.clone().acquire_many_owned(within(expected, 1, QUEUED_MAX)).await;
                let Ok(queued) = place else { return Ok(()) };

                let request = edge::request(frame.clone()).inspect_err(|refused| {
                    if let Some(hint) = hints::unsupported(refused) {
                        notify(&self.events, Event::Unsupported { hint });
                    }
                })?;
                unpaid = memory_max(&frame, &request).saturating_sub(expected);
                if let RequestKind::SaslHandshake(handshake) = &*request.body {
                    self.login.choose(&handshake.mechanism);
                }

                let event = Event::Request { peer: self.peer, request, frame, cost, queued };
                if self.events.send(event).is_err() {
                    return Ok(());
                }
            }

            make_room(&mut received);
            match timeout(IDLE_MAX, socket.read_buf(&mut received)).await {
                Ok(Ok(bytes)) if bytes > 0 => {}
                Ok(_) | Err(_) => return Ok(()),
            }
        }
    }

    /// The current request size limit, in bytes.
    fn largest(&self) -> usize {
        if self.login.is_done() { REQUEST_MAX } else { self.before_login }
    }
}

/// Estimates a request's memory use before decoding, in bytes. Assumes the worst case, except for Produce,
/// which is mostly records.
fn expected(frame: &[u8]) -> usize {
    let is_produce =
        frame.first_chunk().is_some_and(|api| i16::from_be_bytes(*api) == ApiKey::Produce as i16);
    if is_produce { frame.len() } else { frame.len().saturating_mul(DECODE_EXPANSION_MAX) }
}

/// Upper bound on the memory used by a decoded request and its response, in bytes.
fn memory_max(frame: &[u8], request: &Request) -> usize {
    match &*request.body {
        RequestKind::Produce(produce) => {
            let partitions = produce.topic_data.iter().flat_map(|topic| &topic.partition_data);
            let records: usize =
                partitions.filter_map(|partition| partition.records.as_ref()).map(Bytes::len).sum();
            records + (frame.len() - records).saturating_mul(DECODE_EXPANSION_MAX)
        }
        RequestKind::Fetch(fetch) => {
            let records = usize::try_from(fetch.max_bytes).unwrap_or(0).min(FETCH_MAX);
            expected(frame).max(records)
        }
        _ => expected(frame),
    }
}

/// Converts a size to a clamped number of permits.
fn within(bytes: usize, least: u32, most: u32) -> u32 {
    u32::try_from(bytes).unwrap_or(u32::MAX).clamp(least, most)
}

/// Reserves space for the next read. Logs keep references into these buffers, so spare capacity is wasted for
/// a long time. Small frames therefore share a buffer, and a large frame gets one of its exact size.
fn make_room(received: &mut BytesMut) {
    let frame = received.first_chunk().map_or(0, |length| 4 + u32::from_be_bytes(*length) as usize);
    let wanted = if frame > READ {
        // Grow as data arrives, so that a length prefix alone cannot exhaust memory.
        frame.min(PREALLOCATE_MAX.max(2 * received.len()))
    } else if received.capacity() - received.len() < READ / 8 {
        received.len() + READ
    } else {
        return;
    };
    if received.capacity() < wanted {
        let mut larger = BytesMut::with_capacity(wanted);
        larger.extend_from_slice(received);
        *received = larger;
    }
}

/// The reason the writer stopped early.
#[derive(Debug)]
enum WriteError {
    /// A write failed or timed out.
    Socket,
    /// A response could not be encoded.
    Response(MessageError),
}

/// Writes responses until the channel closes or a write fails.
async fn write(
    mut socket: impl AsyncWrite + Unpin,
    mut responses: tasks::UnboundedReceiver<(Response, u32)>,
    advertised: &Advertised,
    budget: &Semaphore,
) -> Result<(), WriteError> {
    let mut out = Outgoing::default();
    while let Some((mut response, cost)) = responses.recv().await {
        let mut paid = cost as usize;
        loop {
            advertised.translate(&mut response.body);
            out.put(&response).map_err(WriteError::Response)?;
            if out.len() >= WRITE {
                break;
            }
            let Ok((next, cost)) = responses.try_recv() else { break };
            response = next;
            paid += cost as usize;
        }

        let mut pieces = out.take();
        // Without a flush, TLS could buffer the tail until the next response.
        let written = async {
            socket.write_all_buf(&mut pieces).await?;
            socket.flush().await
        };
        taken(written).await?;

        drop(pieces);
        budget.add_permits(paid);
        out.shrink();
    }
    taken(socket.shutdown()).await
}

/// Awaits a write, subject to the idle timeout.
async fn taken(written: impl Future<Output = io::Result<()>>) -> Result<(), WriteError> {
    match timeout(IDLE_MAX, written).await {
        Ok(Ok(())) => Ok(()),
        Ok(Err(_)) | Err(_) => Err(WriteError::Socket),
    }
}

#[cfg(test)]
mod tests {
    use trial_wire::StrBytes;
    use trial_wire::frame::encode_request_frame;
    use trial_wire::messages::produce_request::{PartitionProduceData, TopicProduceData};
    use trial_wire::messages::{
        FetchRequest, MetadataRequest, MetadataResponse, ProduceRequest, SaslAuthenticateRequest,
        SaslAuthenticateResponse, SaslHandshakeRequest,
    };

    use super::*;
    use crate::limits::{ConnectionLimiter, Limits};

    fn incoming(peer: u64, events: mpsc::Sender<Event>, queue: Arc<Semaphore>) -> RequestReader {
        let budget = Arc::new(Semaphore::new(IN_PROGRESS_MAX as usize));
        let peer = PeerId(peer);
        let login = Arc::new(Login::new(false));
        RequestReader { peer, events, budget, queue, login, before_login: 0 }
    }

    /// Opens a connection and returns the client's end.
    fn opened(before_login: Option<usize>, events: mpsc::Sender<Event>) -> tokio::io::DuplexStream {
        let (client, socket) = tokio::io::duplex(1 << 10);
        let options = ListenerOptions {
            admission: Admission::AsCluster,
            from: OutsideHost::Shared,
            advertised: Arc::default(),
            tls: None,
            queue: queue(),
            before_login,
        };
        let permit =
            ConnectionLimiter::default().take(&Limits::NONE, [127, 0, 0, 1].into()).expect("there is room");
        open(tokio::io::split(socket), (PeerId(1), 0, None), permit, options, events);
        client
    }

    fn frame(version: i16, body: &RequestKind) -> BytesMut {
        let mut frame = BytesMut::new();
        encode_request_frame(1, version, "", body, &mut frame).expect("it can be encoded");
        frame
    }

    fn records(count: usize, bytes: usize) -> RequestKind {
        let data = || PartitionProduceData::default().with_records(Some(Bytes::from(vec![0; bytes])));
        let topic = TopicProduceData::default().with_partition_data((0..count).map(|_| data()).collect());
        RequestKind::Produce(ProduceRequest::default().with_topic_data(vec![topic]))
    }

    #[test]
    fn request_cost_covers_its_decoded_size() {
        let of = |version, body: &RequestKind| {
            let frame = frame(version, body).split_off(4).freeze();
            let request = edge::request(frame.clone()).expect("the input is valid");
            (frame.len(), expected(&frame), memory_max(&frame, &request))
        };
        let auth = SaslAuthenticateRequest::default().with_auth_bytes(Bytes::from(vec![0; 1000]));
        let (length, before, after) = of(2, &RequestKind::SaslAuthenticate(auth));
        assert_eq!((before, after), (128 * length, 128 * length));
        // Records count at their own size; only the surrounding fields expand.
        let (length, before, after) = of(9, &records(1, 1 << 20));
        assert_eq!((before, after), (length, (1 << 20) + 128 * (length - (1 << 20))));
        assert!(after < before + 8192, "{after}");
        let (length, before, after) = of(9, &records(10_000, 0));
        assert_eq!((before, after), (length, 128 * length));
        // A Fetch is small, and its response may be large.
        for (max_bytes, least) in [(1 << 20, 1 << 20), (i32::MAX, FETCH_MAX), (-1, 0)] {
            let fetch = FetchRequest::default().with_max_bytes(max_bytes);
            let (length, before, after) = of(11, &RequestKind::Fetch(fetch));
            assert_eq!((before, after), (128 * length, least.max(128 * length)));
        }
        assert_eq!(within(usize::MAX, COST_MIN, IN_PROGRESS_MAX), IN_PROGRESS_MAX);
        assert_eq!(within(1, COST_MIN, IN_PROGRESS_MAX), COST_MIN);
    }

    #[test]
    fn oversized_request_waits_for_the_shared_queue_to_empty() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("it starts");
        let (events, taken) = mpsc::channel();
        let queue = queue();
        let client = |peer, bytes: BytesMut| {
            let incoming = incoming(peer, events.clone(), queue.clone());
            tokio::spawn(async move { incoming.read(&bytes[..]).await })
        };
        runtime.block_on(async {
            let small = || frame(9, &RequestKind::Metadata(MetadataRequest::default()));
            let auth = SaslAuthenticateRequest::default().with_auth_bytes(Bytes::from(vec![0; 5 << 20]));
            let large = || frame(2, &RequestKind::SaslAuthenticate(auth.clone()));
            let request = || match taken.try_recv() {
                Ok(Event::Request { peer, queued, .. }) => Some((peer.0, queued)),
                Ok(other) => panic!("{other:?}"),
                Err(_) => None,
            };
            for (peer, first, second) in [(1, small(), large()), (3, large(), small())] {
                let first = client(peer, first);
                assert!(first.await.expect("it does not panic").is_ok());
                let second = client(peer + 1, second);
                let (from, place) = request().expect("nobody else is there");
                assert_eq!(from, peer);
                for _ in 0..100 {
                    tokio::task::yield_now().await;
                }
                assert!(request().is_none(), "{peer}");
                drop(place);
                assert!(second.await.expect("it does not panic").is_ok());
                assert_eq!(request().map(|(from, _)| from), Some(peer + 1));
            }
        });
    }

    #[test]
    fn underestimated_request_delays_the_next() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("it starts");
        let (events, taken) = mpsc::channel();
        let incoming = incoming(1, events, queue());
        let budget = incoming.budget.clone();
        let many = frame(9, &records(1 << 18, 0));
        let length = u32::try_from(many.len() - 4).expect("it fits");
        let bytes = [&many[..], &many[..]].concat();
        let cost = || match taken.try_recv() {
            Ok(Event::Request { cost, .. }) => Some(cost),
            Ok(other) => panic!("{other:?}"),
            Err(_) => None,
        };
        runtime.block_on(async {
            let client = tokio::spawn(async move { incoming.read(&bytes[..]).await });
            for _ in 0..100 {
                tokio::task::yield_now().await;
            }
            assert_eq!((cost(), cost()), (Some(length), None));
            budget.add_permits(length as usize);
            assert!(client.await.expect("it does not panic").is_ok());
            assert_eq!(cost(), Some(IN_PROGRESS_MAX));
        });
    }

    #[test]
    fn encode_error_closes_the_connection_and_is_reported() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("it starts");
        let (events, taken) = mpsc::channel();
        let respond = |link: &SocketHandle, correlation_id, api_version| {
            let body = Box::new(ResponseKind::Metadata(MetadataResponse::default()));
            link.respond(Response { correlation_id, api_version, body }, COST_MIN);
        };
        runtime.block_on(async {
            let mut client = opened(None, events);
            let Ok(Event::Opened { link, .. }) = taken.try_recv() else { panic!("it is opened first") };
            respond(&link, 1, 12);
            respond(&link, 2, 99);
            let mut received = Vec::new();
            client.read_to_end(&mut received).await.expect("it is closed");
        });
        let Ok(Event::Unsent { why }) = taken.try_recv() else { panic!("it is told why") };
        assert!(why.starts_with("Metadata version 99"), "{why}");
        assert!(matches!(taken.try_recv(), Ok(Event::Closed { peer: PeerId(1), refused: None })));
    }

    #[tokio::test]
    async fn responses_are_flushed_through_tls() {
        let (mut client, socket) = tokio::io::duplex(1 << 10);
        let (responses, taken) = tasks::unbounded_channel();
        let writer = tokio::spawn(async move {
            let buffered = tokio::io::BufWriter::new(socket);
            write(buffered, taken, &Advertised::default(), &Semaphore::new(0)).await
        });
        let body = Box::new(ResponseKind::Metadata(MetadataResponse::default()));
        let response = Response { correlation_id: 1, api_version: 12, body };
        responses.send((response, COST_MIN)).expect("the writer runs");
        let turns = async {
            for _ in 0..100 {
                tokio::task::yield_now().await;
            }
        };
        tokio::select! {
            biased;
            read = client.read_u32() => assert!(read.expect("the socket is open") > 0),
            () = turns => panic!("the response is not there"),
        }
        drop(responses);
        assert!(writer.await.expect("it does not panic").is_ok());
    }

    #[test]
    fn large_requests_are_rejected_before_login() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("it starts");
        let small = frame(9, &records(1, 100));
        let large = frame(9, &records(1, 1000));
        let sent = |mechanisms: &[&'static str], steps: &[i16]| {
            let (events, taken) = mpsc::channel();
            runtime.block_on(async {
                let mut client = opened(Some(500), events);
                let Ok(Event::Opened { link, .. }) = taken.try_recv() else { panic!("it is opened first") };
                for mechanism in mechanisms {
                    let mechanism = StrBytes::from_static_str(mechanism);
                    let handshake = SaslHandshakeRequest::default().with_mechanism(mechanism);
                    let handshake = frame(1, &RequestKind::SaslHandshake(handshake));
                    client.write_all(&handshake).await.expect("somebody reads it");
                    while !matches!(taken.try_recv(), Ok(Event::Request { .. })) {
                        tokio::task::yield_now().await;
                    }
                }
                for &error_code in steps {
                    let body = SaslAuthenticateResponse::default().with_error_code(error_code);
                    let body = Box::new(ResponseKind::SaslAuthenticate(body));
                    link.respond(Response { correlation_id: 1, api_version: 2, body }, COST_MIN);
                }
                for bytes in [&small, &large] {
                    // The server may close the socket during the second write.
                    drop(client.write_all(bytes).await);
                }
                drop(client);
                tokio::task::yield_now().await;
            });
            let mut requests = 0;
            loop {
                match taken.try_recv() {
                    Ok(Event::Request { .. }) => requests += 1,
                    Ok(Event::Closed { refused, .. }) => return (requests, refused),
                    other => panic!("{other:?}"),
                }
            }
        };
        let refused =
            format!("frame size {} is outside the allowed range of 0 to 500 bytes", large.len() - 4);
        let cases: [(&[&str], &[i16], bool); 8] = [
            (&[], &[], false),
            (&["PLAIN"], &[], false),
            (&["PLAIN"], &[58], false),
            (&["PLAIN"], &[0], true),
            // SCRAM's first step names the user; the second proves their identity.
            (&["SCRAM-SHA-256"], &[0], false),
            (&["SCRAM-SHA-512"], &[0, 58], false),
            (&["SCRAM-SHA-512"], &[0, 0], true),
            (&["SCRAM-SHA-256", "PLAIN"], &[0], false),
        ];
        for (mechanisms, steps, may) in cases {
            let expected = if may { (2, None) } else { (1, Some(refused.clone())) };
            assert_eq!(sent(mechanisms, steps), expected, "{mechanisms:?} {steps:?}");
        }
    }

    #[test]
    fn small_frames_share_a_buffer_and_a_large_one_has_its_own() {
        let mut received = BytesMut::with_capacity(READ);
        let room = received.capacity();
        received.extend_from_slice(&[0; 100]);
        make_room(&mut received);
        assert_eq!(received.capacity(), room);
        received.extend_from_slice(&vec![0; room - 200]);
        make_room(&mut received);
        assert!(received.capacity() >= received.len() + READ);
        for (promised, room) in [(100_000, 100_004), (REQUEST_MAX, PREALLOCATE_MAX)] {
            let length = u32::try_from(promised).expect("it fits").to_be_bytes();
            let mut received = BytesMut::from(&length[..]);
            make_room(&mut received);
            assert!((room..room + READ).contains(&received.capacity()), "{}", received.capacity());
            assert_eq!(received[..], length);
        }
        // The buffer grows to twice the data received.
        let length = u32::try_from(REQUEST_MAX).expect("it fits").to_be_bytes();
        let mut received = BytesMut::from(&length[..]);
        received.resize(3 << 20, 0);
        make_room(&mut received);
        assert!(received.capacity() >= 6 << 20);
    }
}
