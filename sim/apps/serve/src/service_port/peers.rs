//! The cluster thread's side of the services' ports.

use std::collections::VecDeque;

use tokio::sync::oneshot;
use trial_node::{ConnId, Endpoint};
use trial_runner::OutsideHost;
use trial_sorted::SortedMap;
use trial_wire::http::{HttpRequest, HttpResponse};

use crate::cluster::ServedCluster;
use crate::socket::PeerId;
use crate::stats::ServerStats;

/// A message from a service's socket to the cluster thread.
#[derive(Debug)]
pub(crate) enum HttpEvent {
    /// A client connected. Dropping `open` closes its socket.
    Opened {
        from: OutsideHost,
        to: Endpoint,
        open: oneshot::Sender<()>,
    },
    Request {
        request: Box<HttpRequest>,
        answer: oneshot::Sender<HttpResponse>,
    },
    Closed,
}

/// The sockets on the services' ports, and their simulated connections.
#[derive(Debug, Default)]
pub(crate) struct HttpPeers {
    conns: SortedMap<PeerId, ConnId>,
    sockets: SortedMap<ConnId, HttpSocket>,
}

#[derive(Debug)]
struct HttpSocket {
    waiting: VecDeque<oneshot::Sender<HttpResponse>>,
    _open: oneshot::Sender<()>,
}

impl HttpPeers {
    /// Applies a socket's event to the cluster.
    pub fn take(
        &mut self,
        peer: PeerId,
        event: HttpEvent,
        tally: &mut ServerStats,
        cluster: &mut impl ServedCluster,
    ) {
        match event {
            HttpEvent::Opened { from, to, open } => {
                tally.connections += 1;
                let Some(conn) = cluster.connect(from, &to) else { return };
                self.conns.insert(peer, conn);
                self.sockets.insert(conn, HttpSocket { waiting: VecDeque::new(), _open: open });
            }
            HttpEvent::Request { request, answer } => {
                // The cluster may have closed the connection since.
                let Some(&conn) = self.conns.get(&peer) else { return };
                let Some(socket) = self.sockets.get_mut(&conn) else { return };
                match cluster.http_request(conn, *request) {
                    Ok(()) => socket.waiting.push_back(answer),
                    Err(error) => tally.refuse(error.to_string()),
                }
            }
            HttpEvent::Closed => {
                let conn = self.conns.remove(&peer).filter(|conn| self.sockets.remove(conn).is_some());
                conn.into_iter().for_each(|conn| cluster.close(conn));
            }
        }
    }

    pub fn respond(&mut self, conn: ConnId, response: HttpResponse) {
        if let Some(answer) = self.sockets.get_mut(&conn).and_then(|socket| socket.waiting.pop_front()) {
            // The client may have left.
            drop(answer.send(response));
        }
    }

    /// Closes the socket of a connection that the cluster has closed.
    pub fn closed(&mut self, conn: ConnId) {
        self.sockets.remove(&conn);
    }

    pub fn any_connected(&self) -> bool {
        !self.sockets.is_empty()
    }

    pub fn close_all(&mut self, cluster: &mut impl ServedCluster) {
        self.conns.clear();
        for conn in std::mem::take(&mut self.sockets).into_keys() {
            cluster.close(conn);
        }
    }
}
