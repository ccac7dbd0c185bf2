//! Makes the real port of a broker or service behave like its simulated one: it accepts, refuses or stays silent.

use std::convert::Infallible;
use std::future::{pending, poll_fn};
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::Sender;
use std::task::Poll;

use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::runtime::Runtime;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::watch;
use tokio::time::sleep;
use trial_node::Endpoint;
use trial_runner::OutsideHost;

use crate::limits::{ConnectionLimiter, ConnectionPermit, Limits};
use crate::server::ACCEPT_BACKOFF;
use crate::service_port::{self, Route};
use crate::socket::{Event, ListenerOptions, PeerId, notify, serve_socket};

/// The number of connections that may wait to be accepted.
const BACKLOG: u32 = 1024;

/// A broker's reaction to a new connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ListenerState {
    /// The process exists, though it may be paused.
    Accepting(Limits),
    /// The machine is up, but the process is not.
    Refusing,
    /// The machine has no power, or the network to it is cut.
    Silent,
}

/// The process behind a port.
pub(crate) enum Behind {
    Broker { index: usize, options: ListenerOptions },
    Service { from: OutsideHost, to: Endpoint },
}

/// Closes once a port is in the state that it was told, or has failed to get there.
pub(crate) type PortChanged = watch::Receiver<()>;

struct PortChange {
    state: ListenerState,
    done: watch::Sender<()>,
}

/// The cluster thread's handle to a port. Dropping it closes the port.
#[derive(Debug)]
pub(crate) struct PortHandle {
    state: ListenerState,
    changes: UnboundedSender<PortChange>,
    /// Belongs to the latest change.
    pub changed: PortChanged,
}

impl PortHandle {
    /// Tells the port its state, unless it has that already.
    pub fn set(&mut self, state: ListenerState) {
        if self.state == state {
            return;
        }
        self.state = state.clone();

        let (done, changed) = watch::channel(());
        self.changed = changed;
        // The task ends only with the runtime.
        drop(self.changes.send(PortChange { state, done }));
    }
}

/// The task that owns one port.
pub(crate) struct Listener {
    pub behind: Behind,
    pub address: SocketAddr,
    /// `None` unless the port accepts connections.
    pub socket: Option<TcpListener>,
    pub limiter: ConnectionLimiter,
    pub last_peer: Arc<AtomicU64>,
    pub events: Sender<Event>,
}

impl Listener {
    pub fn spawn(self, runtime: &Runtime, state: ListenerState) -> PortHandle {
        let (changes, received) = unbounded_channel();
        let (done, changed) = watch::channel(());
        runtime.spawn(self.run(PortChange { state: state.clone(), done }, received));
        PortHandle { state, changes, changed }
    }

    /// Follows `changes` until their sender is dropped.
    async fn run(mut self, first: PortChange, mut changes: UnboundedReceiver<PortChange>) {
        let mut next = Some(first);
        while let Some(PortChange { state, done }) = next {
            let mut held = pin!(self.keep_holding(&state));

            // On Linux, the first poll makes all the system calls that change the port.
            let Poll::Pending = poll_fn(|context| Poll::Ready(held.as_mut().poll(context))).await;
            drop(done);

            // Changes go first, so that a flood of connections cannot hold them up.
            next = poll_fn(|context| match changes.poll_recv(context) {
                Poll::Pending => held.as_mut().poll(context).map(|never| match never {}),
                ready => ready,
            })
            .await;
        }
    }

    async fn keep_holding(&mut self, state: &ListenerState) -> Infallible {
        loop {
            let Err(error) = self.hold(state).await;
            let why = format!("cannot listen on {}: {error}", self.address);
            notify(&self.events, Event::Refused { why });
            sleep(ACCEPT_BACKOFF).await;
        }
    }

    /// Keeps the port in `state`.
    async fn hold(&mut self, state: &ListenerState) -> io::Result<Infallible> {
        let ListenerState::Accepting(limits) = state else {
            self.socket = None;
            // A socket that is bound but does not listen refuses, and keeps the system from handing the port out.
            let reserved = bind(self.address)?;
            return if *state == ListenerState::Silent {
                stay_silent(reserved).await
            } else {
                pending().await
            };
        };

        if self.socket.is_none() {
            self.socket = Some(bind(self.address)?.listen(BACKLOG)?);
        }
        let socket = self.socket.as_ref().expect("it was just bound");

        let limits =
            if matches!(self.behind, Behind::Service { .. }) { &service_port::LIMITS } else { limits };
        loop {
            self.limiter.room(limits).await;
            let Ok((stream, from)) = socket.accept().await else {
                sleep(ACCEPT_BACKOFF).await;
                continue;
            };

            match self.limiter.take(limits, from.ip()) {
                Ok(permit) => self.serve(stream, permit),
                Err(why) => notify(&self.events, Event::Refused { why }),
            }
        }
    }

    fn serve(&self, stream: TcpStream, permit: ConnectionPermit) {
        let events = self.events.clone();
        match &self.behind {
            Behind::Broker { index, options } => {
                let peer = PeerId(self.last_peer.fetch_add(1, Ordering::Relaxed));
                serve_socket(stream, (peer, *index, permit), options.clone(), events);
            }
            Behind::Service { from, to } => {
                let route = Route { from: *from, to: to.clone(), last_peer: self.last_peer.clone(), events };
                tokio::spawn(service_port::serve(stream, route, permit));
            }
        }
    }
}

fn bind(address: SocketAddr) -> io::Result<TcpSocket> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    Ok(socket)
}

/// Fills the port's backlog with connections of our own, so that the kernel ignores further attempts. A packet
/// filter would need privileges.
async fn stay_silent(socket: TcpSocket) -> io::Result<Infallible> {
    // Other systems take 0 for their default.
    let listener = socket.listen(if cfg!(target_os = "linux") { 0 } else { 1 })?;
    let mut address = listener.local_addr()?;
    if address.ip().is_unspecified() {
        address.set_ip(if address.is_ipv4() {
            Ipv4Addr::LOCALHOST.into()
        } else {
            Ipv6Addr::LOCALHOST.into()
        });
    }

    let _first = TcpStream::connect(address).await;
    #[cfg(not(target_os = "linux"))]
    let _second = TcpStream::connect(address).await;
    pending().await
}
