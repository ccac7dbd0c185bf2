//! Per-host driver state: node, disk, clock and connections.

use std::collections::VecDeque;

use tokio::sync::mpsc::UnboundedSender;
use trial_node::{CloseReason, ConnId, Endpoint, Node, Signal, Time};
use trial_sorted::SortedMap;
use trial_wire::ApiKey;
use trial_world::{HostCore, HostSpec, WorldConfig};

use super::kernel::{Call, ReceivedFrame, Socket, SocketId};

/// An input queued for a node.
#[derive(Debug)]
pub(super) enum Waiting {
    Accepted { process: u32, port: u16, socket: Socket },
    Connected { socket: SocketId },
    Frame { socket: SocketId, frame: ReceivedFrame },
    Closed { socket: SocketId, reason: CloseReason },
    Signal(Signal),
}

/// One end of a connection.
#[derive(Debug)]
pub(super) struct End {
    pub(super) socket: Socket,
    /// The remote endpoint; `None` for an accepted connection.
    pub(super) to: Option<Endpoint>,
    /// Requests awaiting a response, in order; `None` for an accepted connection.
    pub(super) in_flight: Option<VecDeque<InFlightRequest>>,
}

/// A request awaiting its response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct InFlightRequest {
    pub(super) correlation_id: i32,
    pub(super) api: ApiKey,
    pub(super) version: i16,
}

/// The connections of one process.
#[derive(Debug, Default)]
pub(super) struct Ends {
    ends: SortedMap<ConnId, End>,
    names: SortedMap<SocketId, ConnId>,
}

impl Ends {
    pub(super) fn insert(&mut self, conn: ConnId, end: End) {
        self.names.insert(end.socket.id, conn);
        self.ends.insert(conn, end);
    }

    /// The node's connection id for a socket, if it is still open.
    pub(super) fn name(&self, socket: SocketId) -> Option<ConnId> {
        self.names.get(&socket).copied()
    }

    pub(super) fn get_mut(&mut self, conn: ConnId) -> Option<&mut End> {
        self.ends.get_mut(&conn)
    }

    /// Closes a connection.
    pub(super) fn remove(&mut self, conn: ConnId) {
        if let Some(end) = self.ends.remove(&conn) {
            self.names.remove(&end.socket.id);
        }
    }

    /// Closes all connections.
    pub(super) fn clear(&mut self) {
        self.ends.clear();
        self.names.clear();
    }
}

pub(super) struct Host<N: Node> {
    pub(super) core: HostCore,
    pub(super) config: N::Config,
    pub(super) node: Option<N>,
    /// Process generation, incremented on each start.
    pub(super) process: u32,
    /// Time of the next page cache write-back.
    pub(super) write_back_at: Time,
    pub(super) kernel: UnboundedSender<Call>,
    pub(super) ends: Ends,
    pub(super) waiting: VecDeque<Waiting>,
}

impl<N: Node> Host<N> {
    pub(super) fn new(
        config: &WorldConfig,
        spec: HostSpec<N::Config>,
        kernel: UnboundedSender<Call>,
    ) -> Host<N> {
        Host {
            core: HostCore::new(config.seed, spec.name, spec.ports, config.wall_start_ms),
            config: spec.config,
            node: None,
            process: 0,
            write_back_at: Time::ZERO,
            kernel,
            ends: Ends::default(),
            waiting: VecDeque::new(),
        }
    }

    /// Sends a call to the kernel. Ignored if the host is powered off.
    pub(super) fn call(&self, call: Call) {
        drop(self.kernel.send(call));
    }
}
