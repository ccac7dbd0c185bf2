//! Async socket I/O for one host, standing in for its operating system.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::io::{self, ErrorKind, IoSlice};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadHalf, WriteHalf, split};
use tokio::sync::Semaphore;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::JoinSet;
use trial_node::{CloseReason, Endpoint};
use trial_wire::frame::{self, FRAME_MAX};
use trial_wire::http;

/// Maximum bytes received on a connection but not yet consumed by the node. Beyond this, reading stops and
/// the sender sees backpressure. A larger frame is admitted on its own.
const WINDOW: u32 = 1 << 20;
/// Maximum number of buffers per vectored write.
const PIECES: usize = 64;
/// Read size, unless a larger frame is known to be arriving.
const READ: usize = 64 << 10;
/// Cap on a frame's initial allocation, whatever length it claims.
const PREALLOCATE_MAX: usize = 1 << 20;
/// Retry delay after a failed accept.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

/// The sockets of one host.
#[allow(async_fn_in_trait, reason = "kernels run on one thread, so their futures need not be `Send`")]
pub trait Stack: 'static {
    /// A listening socket.
    type Listener: 'static;
    /// A connected socket, closed on drop.
    type Stream: AsyncRead + AsyncWrite + Unpin + 'static;
    /// Maximum size of a single write; `None` for no limit.
    const SEGMENT: Option<usize> = None;
    /// True if the peers are nodes, some of which speak HTTP. From anyone else, HTTP means a wrong address.
    const CARRIES_HTTP: bool = false;

    /// Listens on a port of this host.
    async fn listen(&self, port: u16) -> io::Result<Self::Listener>;
    /// Accepts the next connection.
    async fn accept(listener: &Self::Listener) -> io::Result<Self::Stream>;
    /// Connects to a port of a host.
    async fn connect(&self, to: &Endpoint) -> io::Result<Self::Stream>;
    /// Called when a read fails on an outbound connection.
    fn lost(&self, _to: &Endpoint, _error: &io::Error) {}
    /// Returns true for a peer that speaks HTTP although the others do not.
    fn is_http_peer(&self, _to: &Endpoint) -> bool {
        false
    }
}

/// Identifies one end of a connection. Unique within a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SocketId(u64);

/// Allocates socket ids.
#[derive(Clone, Debug, Default)]
pub struct SocketIds(Rc<Cell<u64>>);

impl SocketIds {
    pub(super) fn next(&self) -> SocketId {
        self.0.set(self.0.get() + 1);
        SocketId(self.0.get())
    }
}

/// The driver's handle to a socket. Dropping it closes the socket after pending writes finish.
#[derive(Debug)]
pub struct Socket {
    pub(super) id: SocketId,
    pieces: UnboundedSender<Bytes>,
    window: Arc<Semaphore>,
}

/// The kernel's counterpart to [`Socket`].
#[derive(Debug)]
pub struct SocketEnd {
    id: SocketId,
    pieces: UnboundedReceiver<Bytes>,
    window: Arc<Semaphore>,
}

impl Socket {
    pub(super) fn new(ids: &SocketIds) -> (Socket, SocketEnd) {
        let id = ids.next();
        let window = Arc::new(Semaphore::new(WINDOW as usize));
        let (pieces, taken) = unbounded_channel();
        (Socket { id, pieces, window: window.clone() }, SocketEnd { id, pieces: taken, window })
    }

    /// Queues a frame or part of one. The data is dropped if the connection has closed.
    pub(super) fn send(&self, piece: Bytes) {
        drop(self.pieces.send(piece));
    }

    /// Frees window space after the node consumes a frame.
    pub(super) fn taken(&self, bytes: usize) {
        self.window.add_permits(cost(bytes) as usize);
    }
}

/// Window space used by a frame.
fn cost(bytes: usize) -> u32 {
    u32::try_from(bytes).unwrap_or(u32::MAX).clamp(1, WINDOW)
}

/// A request from the driver to a kernel.
#[derive(Debug)]
#[allow(missing_docs, reason = "each variant explains its fields")]
pub enum Call {
    /// Listen on a port for the given process generation.
    Listen { process: u32, port: u16 },
    /// Open a connection.
    Connect { socket: SocketEnd, to: Endpoint },
    /// The process exited cleanly; pending writes still complete.
    Exit,
    /// The process was killed; its sockets close immediately.
    Kill,
}

/// The bytes of one message.
#[derive(Debug)]
pub enum ReceivedFrame {
    /// A Kafka frame without its length prefix.
    Kafka(Bytes),
    /// An HTTP message.
    Http(Bytes),
}

impl ReceivedFrame {
    /// Removes the first message from `received`, once all of it is there.
    fn split(received: &mut BytesMut, may_be_http: bool) -> Result<Option<ReceivedFrame>, String> {
        if may_be_http && http::starts_message(received) {
            return Ok(http::split(received).map_err(|error| error.to_string())?.map(ReceivedFrame::Http));
        }
        Ok(frame::split(received, FRAME_MAX).map_err(|error| error.to_string())?.map(ReceivedFrame::Kafka))
    }

    pub(super) fn size(&self) -> usize {
        let (ReceivedFrame::Kafka(bytes) | ReceivedFrame::Http(bytes)) = self;
        bytes.len()
    }
}

/// A notification from a kernel to the driver.
#[derive(Debug)]
#[allow(missing_docs, reason = "each variant explains its fields")]
pub enum KernelEvent {
    /// An inbound connection was accepted.
    Accepted { host: u32, process: u32, port: u16, socket: Socket },
    /// An outbound connection was established.
    Connected { host: u32, socket: SocketId },
    /// A whole message arrived.
    Frame { host: u32, socket: SocketId, frame: ReceivedFrame },
    /// A connection closed or failed to connect.
    Closed { host: u32, socket: SocketId, reason: CloseReason },
    /// The peer sent an invalid frame, which closes the connection.
    Garbled { host: u32, socket: SocketId, what: String },
    /// An error that no injected fault explains.
    Broken { host: u32, what: String },
}

/// The kernel of a powered-on host.
pub struct Kernel<S> {
    /// The number of the host.
    pub host: u32,
    /// Its sockets.
    pub stack: S,
    /// Channel to the driver.
    pub events: UnboundedSender<KernelEvent>,
    /// Shared socket id allocator.
    pub ids: SocketIds,
}

/// State shared by one host's tasks.
struct Running<S> {
    kernel: Kernel<S>,
    listening: RefCell<JoinSet<()>>,
    connected: RefCell<JoinSet<()>>,
}

impl<S: Stack> Kernel<S> {
    /// Handles calls until the host is powered off.
    pub async fn run(self, mut calls: UnboundedReceiver<Call>) {
        let running =
            Rc::new(Running { kernel: self, listening: RefCell::default(), connected: RefCell::default() });
        while let Some(call) = calls.recv().await {
            match call {
                Call::Listen { process, port } => Running::listen(&running, process, port).await,
                Call::Connect { socket, to } => Running::spawn(&running, None, socket, Some(to)),
                Call::Exit => end(&running.listening).await,
                Call::Kill => {
                    end(&running.listening).await;
                    end(&running.connected).await;
                }
            }
        }
    }
}

/// Aborts tasks and waits until their sockets are closed.
async fn end(tasks: &RefCell<JoinSet<()>>) {
    let mut tasks = tasks.take();
    tasks.shutdown().await;
}

impl<S: Stack> Running<S> {
    fn notify(&self, event: KernelEvent) {
        // The driver may already have been dropped.
        drop(self.kernel.events.send(event));
    }

    async fn listen(running: &Rc<Self>, process: u32, port: u16) {
        let host = running.kernel.host;
        let listener = match running.kernel.stack.listen(port).await {
            Ok(listener) => listener,
            Err(error) => {
                return running
                    .notify(KernelEvent::Broken { host, what: format!("cannot listen on {port}: {error}") });
            }
        };
        let shared = running.clone();
        running.listening.borrow_mut().spawn_local(async move {
            loop {
                match S::accept(&listener).await {
                    Ok(stream) => {
                        let (socket, end) = Socket::new(&shared.kernel.ids);
                        shared.notify(KernelEvent::Accepted { host, process, port, socket });
                        Running::spawn(&shared, Some(stream), end, None);
                    }
                    Err(_) => tokio::time::sleep(ACCEPT_BACKOFF).await,
                }
            }
        });
    }

    /// Spawns a task to serve a connection, connecting first if there is no stream yet.
    fn spawn(running: &Rc<Self>, stream: Option<S::Stream>, end: SocketEnd, to: Option<Endpoint>) {
        let shared = running.clone();
        let mut tasks = running.connected.borrow_mut();
        while tasks.try_join_next().is_some() {}
        tasks.spawn_local(async move {
            let stream = match (stream, &to) {
                (Some(stream), _) => stream,
                (None, Some(to)) => match shared.connect(end.id, to).await {
                    Some(stream) => stream,
                    None => return,
                },
                (None, None) => return,
            };
            Running::serve(&shared, stream, end, to).await;
        });
    }

    async fn connect(&self, socket: SocketId, to: &Endpoint) -> Option<S::Stream> {
        let host = self.kernel.host;
        match self.kernel.stack.connect(to).await {
            Ok(stream) => {
                self.notify(KernelEvent::Connected { host, socket });
                Some(stream)
            }
            Err(error) => {
                let timed_out = error.kind() == ErrorKind::TimedOut;
                let reason = if timed_out { CloseReason::TimedOut } else { CloseReason::Refused };
                self.notify(KernelEvent::Closed { host, socket, reason });
                None
            }
        }
    }

    async fn serve(running: &Rc<Self>, stream: S::Stream, end: SocketEnd, to: Option<Endpoint>) {
        let SocketEnd { id, pieces, window } = end;
        let (reading, writing) = split(stream);
        let shared = running.clone();
        let reader = running.connected.borrow_mut().spawn_local(async move {
            let host = shared.kernel.host;
            shared.notify(match shared.read(reading, id, &window, to).await {
                Ok(reason) => KernelEvent::Closed { host, socket: id, reason },
                Err(what) => KernelEvent::Garbled { host, socket: id, what },
            });
        });
        // If a write fails, the reader also sees the disconnect and reports it.
        let written = match S::SEGMENT {
            Some(segment) => write_segments(writing, pieces, segment).await,
            None => write(writing, pieces).await,
        };
        if written.is_ok() {
            reader.abort();
        }
    }

    /// Reads frames until the connection closes, and returns the reason.
    async fn read(
        &self,
        mut stream: ReadHalf<S::Stream>,
        socket: SocketId,
        window: &Semaphore,
        to: Option<Endpoint>,
    ) -> Result<CloseReason, String> {
        let may_be_http = S::CARRIES_HTTP || to.as_ref().is_some_and(|to| self.kernel.stack.is_http_peer(to));
        let mut received = BytesMut::with_capacity(READ);
        loop {
            while let Some(frame) = ReceivedFrame::split(&mut received, may_be_http)? {
                let permits =
                    window.acquire_many(cost(frame.size())).await.map_err(|error| error.to_string())?;
                permits.forget();
                self.notify(KernelEvent::Frame { host: self.kernel.host, socket, frame });
            }

            // Logs keep references into this buffer, so fill it before allocating another.
            let room = received.capacity() - received.len();
            let missing = missing(&received);
            if missing > READ && missing > room {
                received.reserve(missing.min(PREALLOCATE_MAX.max(received.len())));
            } else if room < READ / 8 {
                received.reserve(READ);
            }
            match stream.read_buf(&mut received).await {
                Ok(0) => return Ok(CloseReason::PeerClosed),
                Ok(_) => {}
                Err(error) => {
                    if let Some(to) = to {
                        self.kernel.stack.lost(&to, &error);
                    }
                    return Ok(CloseReason::Reset);
                }
            }
        }
    }
}

/// Bytes still needed to complete the current Kafka frame.
fn missing(received: &BytesMut) -> usize {
    if http::starts_message(received) {
        return 0;
    }
    let length = received.first_chunk().map_or(0, |length| u32::from_be_bytes(*length) as usize + 4);
    length.saturating_sub(received.len())
}

/// Writes pieces without copying them, until the channel closes or a write fails.
async fn write<T: AsyncRead + AsyncWrite>(
    mut stream: WriteHalf<T>,
    mut pieces: UnboundedReceiver<Bytes>,
) -> io::Result<()> {
    let mut waiting = VecDeque::new();
    while let Some(piece) = pieces.recv().await {
        waiting.push_back(piece);
        while !waiting.is_empty() {
            while waiting.len() < PIECES
                && let Ok(piece) = pieces.try_recv()
            {
                waiting.push_back(piece);
            }
            let mut slices = [IoSlice::new(&[]); PIECES];
            for (slice, piece) in slices.iter_mut().zip(&waiting) {
                *slice = IoSlice::new(piece);
            }
            let written = stream.write_vectored(&slices[..waiting.len()]).await?;
            if written == 0 {
                return Err(ErrorKind::WriteZero.into());
            }
            advance(&mut waiting, written);
        }
        // TLS may still be buffering the tail.
        stream.flush().await?;
    }
    stream.shutdown().await
}

/// Drops the bytes that have been written.
fn advance(waiting: &mut VecDeque<Bytes>, mut written: usize) {
    while let Some(piece) = waiting.front_mut() {
        if written < piece.len() {
            return piece.advance(written);
        }
        written -= piece.len();
        waiting.pop_front();
    }
}

/// Like [`write`], in segments of at most `size` bytes.
async fn write_segments<T: AsyncRead + AsyncWrite>(
    mut stream: WriteHalf<T>,
    mut pieces: UnboundedReceiver<Bytes>,
    size: usize,
) -> io::Result<()> {
    let mut gathered = BytesMut::with_capacity(size);
    while let Some(piece) = pieces.recv().await {
        gathered.extend_from_slice(&piece);
        while gathered.len() < size
            && let Ok(piece) = pieces.try_recv()
        {
            gathered.extend_from_slice(&piece);
        }
        for segment in gathered.chunks(size) {
            stream.write_all(segment).await?;
        }
        gathered.clear();
    }
    stream.shutdown().await
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use tokio::io::{DuplexStream, duplex};
    use tokio::task::{LocalSet, spawn_local, yield_now};

    use super::*;

    /// One end of a pipe that holds 1 KiB.
    struct Pipe(RefCell<Option<DuplexStream>>);

    impl Stack for Pipe {
        type Listener = ();
        type Stream = DuplexStream;

        async fn listen(&self, _port: u16) -> io::Result<()> {
            Ok(())
        }

        async fn accept(_listener: &()) -> io::Result<DuplexStream> {
            pending().await
        }

        async fn connect(&self, _to: &Endpoint) -> io::Result<DuplexStream> {
            self.0.borrow_mut().take().ok_or(ErrorKind::ConnectionRefused.into())
        }
    }

    /// Yields until all tasks are blocked.
    async fn idle() {
        for _ in 0..10_000 {
            yield_now().await;
        }
    }

    /// Starts a kernel with one outbound connection. Returns the peer's stream, the events, the socket and
    /// the sender that keeps the kernel alive.
    fn connected() -> (DuplexStream, UnboundedReceiver<KernelEvent>, Socket, UnboundedSender<Call>) {
        let (near, far) = duplex(1 << 10);
        let (events, told) = unbounded_channel();
        let (calls, taken) = unbounded_channel();
        let ids = SocketIds::default();
        let stack = Pipe(RefCell::new(Some(near)));
        spawn_local(Kernel { host: 0, stack, events, ids: ids.clone() }.run(taken));
        let (socket, end) = Socket::new(&ids);
        calls.send(Call::Connect { socket: end, to: Endpoint::new("far", 1) }).expect("the kernel runs");
        (far, told, socket, calls)
    }

    #[test]
    fn fast_sender_gets_backpressure() {
        let runtime = tokio::runtime::Builder::new_current_thread().build().expect("it needs nothing");
        LocalSet::new().block_on(&runtime, async {
            let (mut far, mut told, socket, _calls) = connected();
            spawn_local(async move {
                for _ in 0..12 {
                    far.write_u32(256 << 10).await.expect("the other end is there");
                    far.write_all(&vec![0; 256 << 10]).await.expect("the other end is there");
                }
                pending::<()>().await;
            });
            idle().await;
            let mut frames = || {
                std::iter::from_fn(|| told.try_recv().ok())
                    .filter(|event| matches!(event, KernelEvent::Frame { .. }))
                    .count()
            };
            assert_eq!(frames(), 4, "the window holds four of them");
            socket.taken(256 << 10);
            idle().await;
            assert_eq!(frames(), 1);
        });
    }

    #[test]
    fn failed_write_reports_the_close() {
        let runtime = tokio::runtime::Builder::new_current_thread().build().expect("it needs nothing");
        LocalSet::new().block_on(&runtime, async {
            let (far, mut told, socket, _calls) = connected();
            idle().await;
            // The writer runs first and fails.
            socket.send(Bytes::from_static(b"too late"));
            drop(far);
            idle().await;
            let told: Vec<KernelEvent> = std::iter::from_fn(|| told.try_recv().ok()).collect();
            assert!(
                matches!(told[..], [KernelEvent::Connected { .. }, KernelEvent::Closed { .. }]),
                "{told:?}"
            );
        });
    }
}
