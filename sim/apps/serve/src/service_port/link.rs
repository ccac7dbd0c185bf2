//! A simulated connection, as a socket's task sees it.

use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::Sender;

use tokio::sync::oneshot;
use trial_node::Endpoint;
use trial_runner::OutsideHost;
use trial_wire::http::{HttpRequest, HttpResponse};

use super::HttpEvent;
use crate::socket::{Event, PeerId, notify};

/// The way from a real port to a service's instance.
#[derive(Clone, Debug)]
pub(crate) struct Route {
    pub from: OutsideHost,
    pub to: Endpoint,
    pub last_peer: Arc<AtomicU64>,
    pub events: Sender<Event>,
}

/// Closes its connection when it is dropped.
#[derive(Debug)]
pub(super) struct Link {
    peer: PeerId,
    events: Sender<Event>,
}

impl Route {
    /// Connects. The receiver completes once the cluster has closed the connection.
    pub(super) fn open(&self) -> (Arc<Link>, oneshot::Receiver<()>) {
        let peer = PeerId(self.last_peer.fetch_add(1, Ordering::Relaxed));
        let link = Link { peer, events: self.events.clone() };

        let (open, closed) = oneshot::channel();
        link.tell(HttpEvent::Opened { from: self.from, to: self.to.clone(), open });
        (Arc::new(link), closed)
    }
}

impl Link {
    /// Fails if the connection closes before the response.
    pub async fn ask(&self, request: HttpRequest) -> io::Result<HttpResponse> {
        let (answer, answered) = oneshot::channel();
        self.tell(HttpEvent::Request { request: Box::new(request), answer });
        answered.await.map_err(|_| ErrorKind::ConnectionReset.into())
    }

    fn tell(&self, event: HttpEvent) {
        notify(&self.events, Event::Http { peer: self.peer, event });
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        self.tell(HttpEvent::Closed);
    }
}
