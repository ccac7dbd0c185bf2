//! Makes the real port of a broker or service behave like its simulated one: it accepts, refuses or stays silent.

use std::convert::Infallible;
use std::future::{pending, poll_fn};
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::pin::{Pin, pin};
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

/// The outcome so far of a port's latest change of state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    Pending,
    Done,
    /// The port keeps trying.
    Failed(String),
}

pub(crate) type PortProgress = watch::Receiver<Progress>;

struct PortChange {
    state: ListenerState,
    report: watch::Sender<Progress>,
}

/// The cluster thread's handle to a port. Dropping it closes the port.
#[derive(Debug)]
pub(crate) struct PortHandle {
    state: ListenerState,
    changes: UnboundedSender<PortChange>,
    /// Belongs to the latest change.
    pub progress: PortProgress,
}

impl PortHandle {
    /// Tells the port its state, unless it has that already.
    pub fn set(&mut self, state: ListenerState) {
        if self.state == state {
            return;
        }
        self.state = state.clone();

        let (report, progress) = watch::channel(Progress::Pending);
        self.progress = progress;
        // The task ends only with the runtime.
        drop(self.changes.send(PortChange { state, report }));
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
        let (report, progress) = watch::channel(Progress::Pending);
        runtime.spawn(self.run(PortChange { state: state.clone(), report }, received));
        PortHandle { state, changes, progress }
    }

    /// Follows `changes` until their sender is dropped.
    async fn run(mut self, first: PortChange, mut changes: UnboundedReceiver<PortChange>) {
        let mut next = Some(first);
        while let Some(PortChange { state, report }) = next {
            let mut held = pin!(self.keep_holding(&state, report));

            // Each change gets one try, even if the next is already waiting.
            let Poll::Pending = poll_once(held.as_mut()).await;

            // Changes go first, so that a flood of connections cannot hold them up.
            next = poll_fn(|context| match changes.poll_recv(context) {
                Poll::Pending => held.as_mut().poll(context).map(|never| match never {}),
                ready => ready,
            })
            .await;
        }
    }

    async fn keep_holding(&mut self, state: &ListenerState, report: watch::Sender<Progress>) -> Infallible {
        loop {
            let Err(error) = {
                // On Linux, the first poll makes all the system calls that change the port.
                let mut held = pin!(self.hold(state));
                match poll_once(held.as_mut()).await {
                    Poll::Ready(failed) => failed,
                    Poll::Pending => {
                        report.send_replace(Progress::Done);
                        held.await
                    }
                }
            };

            let why = format!("cannot listen on {}: {error}", self.address);
            report.send_replace(Progress::Failed(why.clone()));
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

async fn poll_once<F: Future>(mut future: Pin<&mut F>) -> Poll<F::Output> {
    poll_fn(|context| Poll::Ready(future.as_mut().poll(context))).await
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

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_port_that_another_program_holds_fails_until_it_is_free() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let other = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address = other.local_addr().unwrap();
        let listener = Listener {
            behind: Behind::Service {
                from: OutsideHost::Shared,
                to: Endpoint { host: "registry".into(), port: 1 },
            },
            address,
            socket: None,
            limiter: ConnectionLimiter::default(),
            last_peer: Arc::default(),
            events: std::sync::mpsc::channel().0,
        };
        let mut port = listener.spawn(&runtime, ListenerState::Accepting(service_port::LIMITS.clone()));
        let mut after = |last: &Progress| {
            runtime.block_on(async {
                let next =
                    tokio::time::timeout(Duration::from_secs(60), port.progress.wait_for(|it| it != last));
                next.await.unwrap().unwrap().clone()
            })
        };

        let first = after(&Progress::Pending);
        assert!(matches!(&first, Progress::Failed(why) if why.contains(&address.to_string())), "{first:?}");

        drop(other);
        assert_eq!(after(&first), Progress::Done);
        std::net::TcpStream::connect(address).unwrap();
    }
}
