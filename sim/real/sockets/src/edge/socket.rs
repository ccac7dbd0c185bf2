//! Serves one client socket, with one task reading requests and another writing responses.

#[cfg(test)]
mod tests;

use std::io;
use std::sync::Arc;

use std::time::Duration;

use bytes::{Bytes, BytesMut};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc as tasks};
use tokio::time::timeout;
use trial_node::{Request, Response};
use trial_wire::frame::split;
use trial_wire::message::MessageError;
use trial_wire::{ApiKey, RequestKind, ResponseKind};

use super::Refused;
use super::login::Login;
use super::outgoing::Outgoing;
use crate::edge;
use crate::stream::Stream;

/// `socket.request.max.bytes`: the largest request, in bytes.
pub const REQUEST_MAX: usize = 100 << 20;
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

/// A request's share of the queue memory, released on drop.
pub type Queued = OwnedSemaphorePermit;

/// Something that has happened on a socket.
#[derive(Debug)]
#[allow(missing_docs, reason = "each variant explains its fields")]
pub enum SocketEvent {
    /// It is ready for responses. This event comes first.
    Opened { handle: SocketHandle },
    /// A request arrived in this `frame`. It holds `cost` of the socket's budget, and a place in the queue.
    Request { request: Request, frame: Bytes, cost: u32, queued: Queued },
    /// A response could not be encoded, so the socket was closed.
    Unsent { why: String },
    /// The socket closed or became unusable. Both of its tasks may report that.
    Closed { refused: Option<Refused> },
}

/// The server's side of a socket.
pub trait SocketOwner: Send + Sync {
    /// Takes an event. Returns false if the server has stopped.
    fn notify(&self, event: SocketEvent) -> bool;

    /// Edits a response before it is written.
    fn translate(&self, response: &mut ResponseKind);
}

/// The cluster thread's handle to a socket. Dropping it closes the socket after pending responses are
/// written.
#[derive(Debug)]
pub struct SocketHandle {
    responses: tasks::UnboundedSender<(Response, u32)>,
    budget: Arc<Semaphore>,
    login: Arc<Login>,
}

impl SocketHandle {
    /// Queues a response. Its request's `cost` is released once it is written, or now if the socket has
    /// closed.
    pub fn respond(&self, response: Response, cost: u32) {
        if matches!(&*response.body, ResponseKind::SaslAuthenticate(login) if login.error_code == 0) {
            self.login.step();
        }
        if self.responses.send((response, cost)).is_err() {
            self.done(cost);
        }
    }

    /// Releases a request's budget without sending a response.
    pub fn done(&self, cost: u32) {
        self.budget.add_permits(cost as usize);
    }
}

/// Creates the server-wide memory budget for queued requests.
pub fn queue() -> Arc<Semaphore> {
    Arc::new(Semaphore::new(QUEUED_MAX as usize))
}

/// Spawns the reader and the writer of a client's socket. `permit` is dropped when the socket closes.
///
/// `before_login` is the largest request until the client has logged in, if it has to.
pub fn open(
    stream: Stream,
    owner: Arc<dyn SocketOwner>,
    queue: Arc<Semaphore>,
    before_login: Option<usize>,
    permit: Box<dyn Send>,
) {
    let (reading, writing) = tokio::io::split(stream);
    let (responses, taken) = tasks::unbounded_channel();
    let budget = Arc::new(Semaphore::new(IN_PROGRESS_MAX as usize));

    let login = Arc::new(Login::new(before_login.is_some()));

    let incoming = RequestReader {
        owner: owner.clone(),
        budget: budget.clone(),
        queue,
        login: login.clone(),
        before_login: before_login.unwrap_or(REQUEST_MAX),
    };
    let handle = SocketHandle { responses, budget: budget.clone(), login };
    // The server may already have stopped.
    if !owner.notify(SocketEvent::Opened { handle }) {
        return;
    }

    let reader = tokio::spawn(async move {
        let refused = incoming.read(reading).await.err();
        incoming.owner.notify(SocketEvent::Closed { refused });
    });

    tokio::spawn(async move {
        // The socket is closed however this ends.
        match write(writing, taken, &*owner, &budget).await {
            // The cluster thread dropped its handle, or the client stopped reading.
            Ok(()) | Err(WriteError::Socket) => {}
            Err(WriteError::Response(error)) => {
                _ = owner.notify(SocketEvent::Unsent { why: error.to_string() })
            }
        }
        reader.abort();
        owner.notify(SocketEvent::Closed { refused: None });
        drop(permit);
    });
}

/// State of a socket's reader task.
struct RequestReader {
    owner: Arc<dyn SocketOwner>,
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

                let request = edge::request(frame.clone())?;
                unpaid = memory_max(&frame, &request).saturating_sub(expected);
                if let RequestKind::SaslHandshake(handshake) = &*request.body {
                    self.login.choose(&handshake.mechanism);
                }

                if !self.owner.notify(SocketEvent::Request { request, frame, cost, queued }) {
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
    owner: &dyn SocketOwner,
    budget: &Semaphore,
) -> Result<(), WriteError> {
    let mut out = Outgoing::default();
    while let Some((mut response, cost)) = responses.recv().await {
        let mut paid = cost as usize;
        loop {
            owner.translate(&mut response.body);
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
