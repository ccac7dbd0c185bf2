//! Accepts client connections and runs the main loop that drives the cluster.

mod planned;

use std::io;
use std::net::{SocketAddr, TcpListener as StdListener};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::time::{Duration, Instant};

use tokio::net::TcpListener;
use tokio::runtime::{Builder, Runtime};
use tokio::signal::unix::{SignalKind, signal};
use trial_node::Endpoint;
use trial_runner::OutsideHost;
use trial_sockets::edge::socket::queue;

pub use self::planned::{BoundListener, BoundPlan};
use crate::admission::Admission;
use crate::advertised::{Advertised, AdvertisedAddress};
use crate::clock::{Clock, TimeScale};
use crate::cluster::ServedCluster;
use crate::control;
use crate::files::{FileServer, Folder};
use crate::lifetime::{Countdown, Lifetime};
use crate::limits::ConnectionLimiter;
use crate::listener::{Behind, Listener};
use crate::metrics::{self, TargetLabels};
use crate::peers::{BrokerListeners, Peers};
use crate::socket::{Event, ListenerOptions};
use crate::stats::ServerStats;
use crate::tls::{Tls, TlsError};

/// Shorter waits are polled, because a sleep would overshoot.
const SLEEP_MIN: Duration = Duration::from_micros(100);
const SLEEP_MAX: Duration = Duration::from_secs(1);
/// Maximum number of socket events handled before the cluster runs again.
const EVENTS_AT_ONCE: usize = 1000;
/// Retry delay after a failed accept, which usually means file descriptors ran out.
pub(crate) const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);
/// The conventional exit code for SIGINT.
const INTERRUPTED: i32 = 128 + 2;

/// A failure to start the server.
#[derive(Debug, thiserror::Error)]
pub enum ListenError {
    /// A wildcard address cannot be advertised to clients.
    #[error(
        "{0}: brokers cannot advertise a wildcard address; use a specific one such as 127.0.0.1, or add \
         --advertise HOST"
    )]
    Unspecified(SocketAddr),
    /// The advertised ports would exceed 65535.
    #[error("{first}: {count} brokers would advertise ports above 65535; choose a lower port")]
    AdvertisedPorts {
        /// The first broker's address.
        first: AdvertisedAddress,
        /// Number of brokers.
        count: usize,
    },
    /// A range of ports would exceed 65535.
    #[error("{first}: {count} listeners would need ports above 65535; choose a lower port")]
    Ports {
        /// The first address.
        first: SocketAddr,
        /// Number of ports.
        count: usize,
    },
    /// Binding a port failed.
    #[error("cannot listen on {address}: {error}")]
    Bind {
        /// The address.
        address: SocketAddr,
        /// The underlying error.
        error: io::Error,
    },
    /// A named listener cannot speak TLS.
    #[error("listener {listener}: {error}")]
    Tls {
        /// Its name.
        listener: String,
        /// The reason.
        error: TlsError,
    },
    /// The control API must be on loopback, because anyone who can reach it can break the cluster.
    #[error("{0}: the control API must listen on a loopback address such as 127.0.0.1:9021")]
    NotLocal(SocketAddr),
    /// The async runtime or a listener could not be set up.
    #[error("cannot start: {0}")]
    Start(io::Error),
}

/// Serves a simulated cluster over TCP, with one listener per broker.
#[derive(Debug)]
pub struct Server {
    runtime: Runtime,
    broker_listeners: BrokerListeners,
    tls: Option<Tls>,
    lifetime: Lifetime,
    /// The host that brokers advertise.
    host: String,
    /// The first is for [`OutsideHost::Shared`].
    entrances: Vec<Entrance>,
    service_ports: Vec<Port>,
    peers: Peers,
    events: Receiver<Event>,
    to_owner: Sender<Event>,
}

/// A listener of the brokers, for the clients of one host. A client's host is known by the port that it uses.
type Entrance = Vec<BrokerSocket>;

/// One broker's port in an [`Entrance`].
#[derive(Debug)]
struct BrokerSocket {
    broker: usize,
    port: Port,
    advertised: Endpoint,
    tls: Option<Tls>,
    admission: Admission,
}

/// A port that is bound, but does not accept clients yet.
#[derive(Debug)]
struct Port {
    from: OutsideHost,
    to: Endpoint,
    address: SocketAddr,
    socket: TcpListener,
}

/// A handle for stopping a server from another thread.
#[derive(Clone, Debug)]
pub struct Stop(Sender<Event>);

impl Stop {
    /// Stops the server, if it is still running.
    pub fn stop(&self) {
        drop(self.0.send(Event::Stop));
    }
}

impl Server {
    /// Binds one listener per broker, on consecutive ports starting at `first`. Port 0 picks a free port for
    /// each.
    ///
    /// # Errors
    /// [`ListenError`].
    pub fn bind(first: SocketAddr, broker_listeners: BrokerListeners) -> Result<Server, ListenError> {
        Server::bind_as(first, None, broker_listeners)
    }

    /// Like [`Server::bind`], but brokers tell clients to connect to `advertised`. With that, `first` may be a
    /// wildcard address.
    ///
    /// # Errors
    /// [`ListenError`].
    pub fn bind_as(
        first: SocketAddr,
        advertised: Option<AdvertisedAddress>,
        broker_listeners: BrokerListeners,
    ) -> Result<Server, ListenError> {
        let public = public_address(first, advertised)?;
        let mut server = Server::without_ports(public.host.clone(), broker_listeners)?;
        server.bind_in_a_row(OutsideHost::Shared, first, &public)?;
        Ok(server)
    }

    /// Creates a server for [`Server::bind_plan`]. In URLs, `host` stands for a wildcard address.
    ///
    /// # Errors
    /// [`ListenError`].
    pub fn without_ports(host: String, broker_listeners: BrokerListeners) -> Result<Server, ListenError> {
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build();
        let runtime = runtime.map_err(ListenError::Start)?;
        let (to_owner, events) = mpsc::channel();
        Ok(Server {
            runtime,
            broker_listeners,
            tls: None,
            lifetime: Lifetime::default(),
            host,
            entrances: Vec::new(),
            service_ports: Vec::new(),
            peers: Peers::default(),
            events,
            to_owner,
        })
    }

    /// Binds a free port per broker for the clients of another host, and returns their addresses.
    ///
    /// # Errors
    /// [`ListenError`].
    pub fn bind_for(&mut self, from: OutsideHost) -> Result<Vec<SocketAddr>, ListenError> {
        let any_port = SocketAddr::new(self.addresses()[0].ip(), 0);
        self.bind_in_a_row(from, any_port, &AdvertisedAddress { host: self.host.clone(), port: None })
    }

    fn bind_in_a_row(
        &mut self,
        from: OutsideHost,
        first: SocketAddr,
        public: &AdvertisedAddress,
    ) -> Result<Vec<SocketAddr>, ListenError> {
        let brokers = &self.broker_listeners.brokers;
        let (sockets, addresses) = listen_from(&self.runtime, first, brokers.len())?;

        let mut entrance = Entrance::new();
        for (broker, (socket, advertised)) in
            sockets.into_iter().zip(public.endpoints(&addresses)?).enumerate()
        {
            let port = Port { from, to: brokers[broker].clone(), address: addresses[broker], socket };
            entrance.push(BrokerSocket {
                broker,
                port,
                advertised,
                tls: None,
                admission: Admission::AsCluster,
            });
        }
        self.entrances.push(entrance);
        Ok(addresses)
    }

    /// Binds a port for each of a service's HTTP `endpoints`, counting from `first`, and returns their addresses.
    ///
    /// # Errors
    /// [`ListenError`].
    pub fn bind_service(
        &mut self,
        from: OutsideHost,
        first: SocketAddr,
        endpoints: Vec<Endpoint>,
    ) -> Result<Vec<SocketAddr>, ListenError> {
        let (sockets, addresses) = listen_from(&self.runtime, first, endpoints.len())?;
        for ((to, socket), &address) in endpoints.into_iter().zip(sockets).zip(&addresses) {
            self.service_ports.push(Port { from, to, address, socket });
        }
        Ok(addresses)
    }

    /// Lets Connect's file connectors, whose orders wait at `relay`, read and write below `folder`.
    pub fn share_files(&mut self, folder: Folder, relay: Endpoint) {
        self.peers.files = Some(FileServer::new(folder, relay));
    }

    /// Returns the URLs of a service's `addresses`, separated by commas. A wildcard becomes the advertised host.
    pub fn urls(&self, addresses: &[SocketAddr]) -> String {
        let url = |address: &SocketAddr| match address.ip() {
            ip if ip.is_unspecified() => format!(
                "http://{}",
                AdvertisedAddress { host: self.host.clone(), port: Some(address.port()) }
            ),
            _ => format!("http://{address}"),
        };
        addresses.iter().map(url).collect::<Vec<_>>().join(",")
    }

    /// The addresses of the first listener, until the server accepts clients.
    pub fn addresses(&self) -> Vec<SocketAddr> {
        self.entrances[0].iter().map(|it| it.port.address).collect()
    }

    /// Returns the addresses that it advertises, as a client's `bootstrap.servers`.
    pub fn bootstrap_servers(&self) -> String {
        bootstrap_servers(&self.entrances[0])
    }

    /// Makes [`Server::run`] end by itself.
    pub fn limit_lifetime(&mut self, lifetime: Lifetime) {
        self.lifetime = lifetime;
    }

    /// Returns a handle that stops the server.
    pub fn stop(&self) -> Stop {
        Stop(self.to_owner.clone())
    }

    /// Requires TLS on all broker listeners.
    pub fn enable_tls(&mut self, tls: Tls) {
        self.tls = Some(tls);
    }

    /// Starts the control API (see the `control` module) and returns its address. Requests are accepted
    /// immediately and answered once the server runs.
    ///
    /// # Errors
    /// [`ListenError`].
    pub fn control(&self, address: SocketAddr) -> Result<SocketAddr, ListenError> {
        if !control::is_local(&address) {
            return Err(ListenError::NotLocal(address));
        }
        let listener = listen(&self.runtime, address)?;
        let bound = listener.local_addr().map_err(ListenError::Start)?;
        self.runtime.spawn(control::serve(listener, self.to_owner.clone()));
        Ok(bound)
    }

    /// Opens a port for each Prometheus target, counting from `first`, and returns their addresses.
    ///
    /// # Errors
    /// [`ListenError`].
    pub fn metrics(
        &self,
        first: SocketAddr,
        targets: Vec<TargetLabels>,
    ) -> Result<Vec<SocketAddr>, ListenError> {
        let (listeners, addresses) = listen_from(&self.runtime, first, targets.len())?;
        let all: Arc<[_]> = addresses.iter().map(SocketAddr::port).zip(targets).collect();
        for (target, listener) in listeners.into_iter().enumerate() {
            self.runtime.spawn(metrics::serve(listener, target, all.clone(), self.to_owner.clone()));
        }
        Ok(addresses)
    }

    /// Stops the server on SIGINT or SIGTERM. A second signal, or one after the server has stopped, exits the
    /// process.
    ///
    /// # Errors
    /// The signal handlers cannot be installed.
    pub fn stop_on_signals(&self) -> io::Result<()> {
        let _inside = self.runtime.enter();
        let asked = Arc::new(AtomicBool::new(false));
        for kind in [SignalKind::interrupt(), SignalKind::terminate()] {
            let mut signals = signal(kind)?;
            let owner = self.to_owner.clone();
            let asked = asked.clone();
            self.runtime.spawn(async move {
                while signals.recv().await.is_some() {
                    if asked.swap(true, Ordering::Relaxed) || owner.send(Event::Stop).is_err() {
                        std::process::exit(INTERRUPTED);
                    }
                }
            });
        }
        Ok(())
    }

    /// Serves the cluster, paced by the real clock, until it is stopped, out of memory or past its
    /// [`Lifetime`]. Then closes all connections.
    ///
    /// # Errors
    /// The simulation cannot continue.
    pub fn run<C: ServedCluster>(
        &mut self,
        cluster: &mut C,
        scale: TimeScale,
    ) -> Result<ServerStats, C::Error> {
        self.accept(cluster);
        self.serve(cluster, scale).inspect_err(|_| self.stop_listening())?;
        Ok(self.close(cluster))
    }

    fn serve<C: ServedCluster>(&mut self, cluster: &mut C, scale: TimeScale) -> Result<(), C::Error> {
        let mut clock = Clock::new(cluster.now(), scale);
        let mut countdown = Countdown::new(self.lifetime);
        let began = Instant::now();

        while !trial_memory_budget::is_spent() {
            cluster.run_until(clock.target(cluster.now(), cluster.next_event()))?;
            self.deliver(cluster);

            let left =
                countdown.left(began.elapsed(), self.peers.tally.connections, self.peers.any_connected());
            if left.is_zero() {
                break;
            }

            let wait = cluster.next_event().map_or(SLEEP_MAX, |at| clock.wait(at));
            let Some(event) = self.next(wait.min(left)) else { continue };
            cluster.run_until(clock.target(cluster.now(), cluster.next_event()))?;
            // Deliver arrivals before handling the event, to match the order in a replay.
            self.peers.deliver(cluster);
            if !self.take(event, cluster) {
                break;
            }
        }
        Ok(())
    }

    /// Passes the cluster's responses to the sockets, and lets the ports follow their brokers. A caller with a
    /// clock of its own calls [`Server::accept`], then this and [`Server::receive`] after each time that it has run
    /// the cluster, and at last [`Server::close`].
    pub fn deliver(&mut self, cluster: &mut impl ServedCluster) {
        self.peers.update_ports(cluster);
        self.peers.deliver(cluster);
    }

    /// Waits up to `wait` for clients to do something, and passes that to the cluster. Returns true if they did.
    pub fn receive(&mut self, cluster: &mut impl ServedCluster, wait: Duration) -> bool {
        self.next(wait).is_some_and(|event| self.take(event, cluster))
    }

    /// Closes all ports and connections.
    pub fn close(&mut self, cluster: &mut impl ServedCluster) -> ServerStats {
        self.stop_listening();
        self.peers.close_all(cluster);
        std::mem::take(&mut self.peers.tally)
    }

    fn stop_listening(&mut self) {
        self.peers.ports.clear();
        // Drop the receiver so that remaining senders fail immediately.
        self.events = mpsc::channel().1;
    }

    /// Handles `first` and the events that wait behind it. Returns false if the server should stop.
    fn take(&mut self, first: Event, cluster: &mut impl ServedCluster) -> bool {
        let mut events = std::iter::once(first).chain(self.events.try_iter().take(EVENTS_AT_ONCE));
        events.all(|event| self.peers.take(event, &self.broker_listeners, cluster))
    }

    /// Waits up to `wait` for the next socket event.
    fn next(&self, wait: Duration) -> Option<Event> {
        if wait < SLEEP_MIN {
            return self.events.try_recv().ok();
        }
        match self.events.recv_timeout(wait.min(SLEEP_MAX)) {
            Ok(event) => Some(event),
            Err(RecvTimeoutError::Timeout) => None,
            Err(RecvTimeoutError::Disconnected) => unreachable!("the server itself holds a sender"),
        }
    }

    /// Starts to accept clients. Each listener has a task, which ends when its handle is dropped.
    pub fn accept(&mut self, cluster: &impl ServedCluster) {
        let queue = queue();
        let mut ports = Vec::new();
        for entrance in self.entrances.drain(..) {
            let advertised = Vec::from_iter(entrance.iter().map(|it| (it.broker, it.advertised.clone())));
            let advertised = Arc::new(Advertised::new(&self.broker_listeners, &advertised));
            for BrokerSocket { broker, port, tls, admission, .. } in entrance {
                let options = ListenerOptions {
                    from: port.from,
                    advertised: advertised.clone(),
                    tls: tls.or_else(|| self.tls.clone()),
                    admission,
                    queue: queue.clone(),
                    before_login: self.broker_listeners.before_login,
                };
                ports.push((Behind::Broker { index: broker, options }, port));
            }
        }
        for port in self.service_ports.drain(..) {
            ports.push((Behind::Service { from: port.from, to: port.to.clone() }, port));
        }

        let last_peer = Arc::new(AtomicU64::new(0));
        for (behind, Port { from, to, address, socket }) in ports {
            let listener = Listener {
                behind,
                address,
                socket: Some(socket),
                limiter: ConnectionLimiter::default(),
                last_peer: last_peer.clone(),
                events: self.to_owner.clone(),
            };
            let port = listener.spawn(&self.runtime, cluster.listener(from, &to));
            self.peers.ports.push((from, to, port));
        }
    }
}

fn bootstrap_servers(entrance: &Entrance) -> String {
    let address = |to: &Endpoint| AdvertisedAddress { host: to.host.to_string(), port: Some(to.port) };
    let mut all = Vec::from_iter(entrance.iter().map(|it| address(&it.advertised).to_string()));
    all.dedup();
    all.join(",")
}

/// Returns the address that the first broker advertises.
fn public_address(
    first: SocketAddr,
    advertised: Option<AdvertisedAddress>,
) -> Result<AdvertisedAddress, ListenError> {
    match advertised {
        Some(advertised) => Ok(advertised),
        None if first.ip().is_unspecified() => Err(ListenError::Unspecified(first)),
        None => Ok(AdvertisedAddress { host: first.ip().to_string(), port: None }),
    }
}

/// Binds `count` consecutive ports, or any free ones if the first is 0.
fn listen_from(
    runtime: &Runtime,
    first: SocketAddr,
    count: usize,
) -> Result<(Vec<TcpListener>, Vec<SocketAddr>), ListenError> {
    let bind = |index| {
        let port = match first.port() {
            0 => Some(0),
            port => u16::try_from(index).ok().and_then(|index| port.checked_add(index)),
        };
        let port = port.ok_or(ListenError::Ports { first, count })?;
        let listener = listen(runtime, SocketAddr::new(first.ip(), port))?;
        let address = listener.local_addr().map_err(ListenError::Start)?;
        Ok((listener, address))
    };
    (0..count).map(bind).collect()
}

fn listen(runtime: &Runtime, address: SocketAddr) -> Result<TcpListener, ListenError> {
    let bound = StdListener::bind(address).and_then(|listener| {
        listener.set_nonblocking(true)?;
        let _inside = runtime.enter();
        TcpListener::from_std(listener)
    });
    bound.map_err(|error| ListenError::Bind { address, error })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wildcard_address_needs_another_to_advertise() {
        let wildcard = SocketAddr::from(([0, 0, 0, 0], 9092));
        let kafka = AdvertisedAddress { host: "kafka".to_owned(), port: None };

        assert_eq!(public_address(wildcard, Some(kafka.clone())).unwrap(), kafka);
        assert!(public_address(wildcard, None).unwrap_err().to_string().contains("--advertise HOST"));
    }
}
