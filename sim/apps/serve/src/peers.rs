//! Maps client sockets to simulated connections and tracks their outstanding requests.

use std::collections::VecDeque;

use bytes::Bytes;
use trial_node::{ConnId, Endpoint, Input, Request};
use trial_runner::OutsideHost;
use trial_sockets::edge::socket::{Queued, SocketHandle};
use trial_sorted::SortedMap;

use crate::admission::Admission;
use crate::cluster::ServedCluster;
use crate::control::Executed;
use crate::files::FileServer;
use crate::listener::PortHandle;

use crate::service_port::HttpPeers;
use crate::socket::{Event, PeerId};
use crate::stats::ServerStats;
use trial_sockets::edge::{is_answered, login_frame};

/// Unread bytes at the broker above which an `acks=0` client gets backpressure. Such requests have no
/// response to signal completion.
const UNREAD_MAX: u64 = 1 << 20;

#[derive(Debug)]
struct Peer {
    conn: ConnId,
    link: SocketHandle,
    /// The rule of the port through which the client came.
    admission: Admission,
    /// Budget held by each request awaiting a response, in order.
    in_flight: VecDeque<u32>,
    /// Budget held by each request that gets no response.
    silent: VecDeque<u32>,
    /// Number of upcoming responses to drop, because we sent their requests on the client's behalf.
    login_responses: usize,
}

/// The simulated listeners that external clients are connected to.
#[derive(Clone, Debug)]
pub struct BrokerListeners {
    /// Each broker's advertised client endpoint.
    pub brokers: Vec<Endpoint>,
    /// Other ports that brokers advertise.
    pub other_ports: Vec<u16>,
    /// Login for clients with a TLS certificate, if the cluster identifies clients.
    pub certified: Option<CertificateLogin>,
    /// `sasl.server.max.receive.size`: maximum request size in bytes until authentication completes (both
    /// steps, for SCRAM). `None` if authentication is not required.
    pub before_login: Option<usize>,
}

/// Passes the subject of a client's TLS certificate to the broker.
#[derive(Clone, Copy, Debug)]
pub struct CertificateLogin {
    /// The broker port that trusts the subject it is given.
    pub port: u16,
    /// Builds the two login requests for a subject. Their responses are not forwarded to the client.
    pub login: fn(&str) -> [Request; 2],
}

impl BrokerListeners {
    /// Uses one listener per broker, with no login.
    pub fn open(brokers: Vec<Endpoint>) -> BrokerListeners {
        BrokerListeners { brokers, other_ports: Vec::new(), certified: None, before_login: None }
    }
}

/// All client sockets and their simulated connections.
#[derive(Debug, Default)]
pub(crate) struct Peers {
    peers: SortedMap<PeerId, Peer>,
    by_conn: SortedMap<ConnId, PeerId>,
    /// Peers with outstanding `acks=0` requests.
    silent: Vec<PeerId>,
    /// Queue permits of the requests submitted since the cluster last ran.
    queued: Vec<Queued>,
    http: HttpPeers,
    pub(crate) files: Option<FileServer>,
    /// Each port for each host.
    pub(crate) ports: Vec<(OutsideHost, Endpoint, PortHandle)>,
    pub(crate) tally: ServerStats,
}

impl Peers {
    /// Applies a socket event to the cluster. Returns false if the server should stop.
    pub(crate) fn take(
        &mut self,
        event: Event,
        broker_listeners: &BrokerListeners,
        cluster: &mut impl ServedCluster,
    ) -> bool {
        match event {
            Event::Opened { peer, from, broker, subject, link, admission } => {
                self.tally.connections += 1;
                let mut to = broker_listeners.brokers[broker].clone();
                let certified = subject.zip(broker_listeners.certified);
                if let Some((_, certificate_login)) = &certified {
                    to.port = certificate_login.port;
                }
                let Some(conn) = cluster.connect(from, &to) else {
                    self.tally.ended += 1;
                    return true;
                };

                self.by_conn.insert(conn, peer);
                self.peers.insert(
                    peer,
                    Peer {
                        conn,
                        link,
                        admission,
                        in_flight: VecDeque::new(),
                        silent: VecDeque::new(),
                        login_responses: 0,
                    },
                );
                if let Some((subject, certificate_login)) = certified {
                    self.log_in(peer, (certificate_login.login)(&subject), cluster);
                }
            }
            Event::Refused { why } => {
                self.tally.connections += 1;
                self.tally.refuse(why);
            }
            Event::Request { peer, request, frame, cost, queued } => {
                self.queued.push(queued);
                self.request(peer, request, frame, cost, cluster);
            }
            Event::Unsupported { hint } => cluster.note_unsupported(hint),
            Event::Unsent { why } => self.tally.not_sent(why),
            Event::Closed { peer, refused } => {
                if let Some(why) = refused {
                    self.tally.refuse(why);
                }
                self.close(peer, cluster);
            }
            Event::Http { peer, event } => self.http.take(peer, event, &mut self.tally, cluster),
            // The HTTP client may have disconnected.
            Event::GetState { answer } => drop(answer.send(cluster.state())),
            Event::GetLive { answer } => drop(answer.send(cluster.live())),
            Event::Scrape { target, answer } => drop(answer.send(cluster.scrape(target))),
            Event::ControlCommand { order, answer } => {
                let result = cluster.execute(&order);
                self.update_ports(cluster);
                let ports = self.ports.iter().map(|(_, _, port)| port.progress.clone()).collect();
                drop(answer.send(Executed { result, ports }));
            }
            Event::TestCall { call, reply } => cluster.test_call(call, reply),
            Event::Stop => return false,
        }
        true
    }

    pub(crate) fn any_connected(&self) -> bool {
        !self.peers.is_empty() || self.http.any_connected()
    }

    /// Tells the listeners whose process has changed.
    pub(crate) fn update_ports(&mut self, cluster: &impl ServedCluster) {
        for (from, to, port) in &mut self.ports {
            port.set(cluster.listener(*from, to));
        }
    }

    /// Logs in on the client's behalf.
    fn log_in(&mut self, id: PeerId, requests: [Request; 2], cluster: &mut impl ServedCluster) {
        let Some(peer) = self.peers.get_mut(&id) else { return };
        for request in requests {
            let frame = login_frame(&request);
            cluster.request(peer.conn, request, frame).expect("login requests are encodable");
            peer.login_responses += 1;
        }
    }

    fn request(
        &mut self,
        id: PeerId,
        mut request: Request,
        mut frame: Bytes,
        cost: u32,
        cluster: &mut impl ServedCluster,
    ) {
        // The cluster may have closed the connection since.
        let Some(peer) = self.peers.get_mut(&id) else { return };
        if peer.admission.restrict_request(&mut request.body) {
            frame = login_frame(&request);
        }

        let answered = is_answered(&request);
        if let Err(error) = cluster.request(peer.conn, request, frame) {
            self.tally.refuse(error.to_string());
            return self.close(id, cluster);
        }
        self.tally.requests += 1;
        if answered {
            peer.in_flight.push_back(cost);
        } else {
            peer.silent.push_back(cost);
            if peer.silent.len() == 1 {
                self.silent.push(id);
            }
        }
    }

    /// Forwards responses and disconnects to the sockets after the cluster has run.
    pub(crate) fn deliver(&mut self, cluster: &mut impl ServedCluster) {
        self.queued.clear();
        let arrivals = cluster.arrivals();
        if let Some(files) = &mut self.files {
            arrivals.iter().for_each(|input| files.take(input, cluster));
            files.connect(cluster);
        }

        for input in arrivals {
            match input {
                Input::Response { conn, mut response } => {
                    let peer = self.by_conn.get(&conn).and_then(|id| self.peers.get_mut(id));
                    let Some(peer) = peer else { continue };
                    if peer.login_responses > 0 {
                        peer.login_responses -= 1;
                        continue;
                    }

                    self.tally.responses += 1;
                    let cost = peer.in_flight.pop_front().expect("a request is answered once");
                    peer.admission.restrict_response(&mut response.body);
                    peer.link.respond(response, cost);
                }
                Input::HttpResponse { conn, response } => self.http.respond(conn, *response),
                Input::Closed { conn, .. } => {
                    self.http.closed(conn);
                    if let Some(id) = self.by_conn.remove(&conn) {
                        self.tally.ended += 1;
                        self.peers.remove(&id);
                    }
                }
                _ => {}
            }
        }

        // A request without a response is done once the broker has caught up with its connection.
        let peers = &mut self.peers;
        self.silent.retain(|id| {
            let Some(peer) = peers.get_mut(id) else { return false };
            if cluster.unread(peer.conn) > UNREAD_MAX {
                return true;
            }
            for cost in peer.silent.drain(..) {
                peer.link.done(cost);
            }
            false
        });
    }

    fn close(&mut self, id: PeerId, cluster: &mut impl ServedCluster) {
        if let Some(peer) = self.peers.remove(&id) {
            self.by_conn.remove(&peer.conn);
            cluster.close(peer.conn);
        }
    }

    pub(crate) fn close_all(&mut self, cluster: &mut impl ServedCluster) {
        self.http.close_all(cluster);
        self.files.take().into_iter().for_each(|files| files.close(cluster));
        while let Some((&id, _)) = self.peers.first_key_value() {
            self.close(id, cluster);
        }
    }
}
