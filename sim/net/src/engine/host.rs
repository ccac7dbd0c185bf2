//! A host as the driver has it: node, disk, clock, and what its connections are called.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use tokio::sync::mpsc::UnboundedSender;
use trial_node::{CloseReason, ConnId, Endpoint, Node, Signal, Time};
use trial_wire::ApiKey;
use trial_world::{HostCore, HostSpec, WorldConfig};

use super::kernel::{Call, Socket, SocketId};

/// What waits for a node.
#[derive(Debug)]
pub(super) enum Waiting {
    Accepted { process: u32, port: u16, socket: Socket },
    Connected { socket: SocketId },
    Frame { socket: SocketId, frame: Bytes },
    Closed { socket: SocketId, reason: CloseReason },
    Signal(Signal),
}

/// One end of a connection.
#[derive(Debug)]
pub(super) struct End {
    pub(super) socket: Socket,
    /// Where this end has connected to; `None` if it accepted.
    pub(super) to: Option<Endpoint>,
    /// What this end has asked and waits for the answer to; answers come in the order of the questions. `None` if this end
    /// accepted.
    pub(super) asked: Option<VecDeque<Question>>,
}

/// A request that gets an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Question {
    pub(super) correlation_id: i32,
    pub(super) api: ApiKey,
    pub(super) version: i16,
}

/// The connections of one process.
#[derive(Debug, Default)]
pub(super) struct Ends {
    ends: BTreeMap<ConnId, End>,
    names: BTreeMap<SocketId, ConnId>,
}

impl Ends {
    pub(super) fn insert(&mut self, conn: ConnId, end: End) {
        self.names.insert(end.socket.id, conn);
        self.ends.insert(conn, end);
    }

    /// The node's name of a socket, if it still has it.
    pub(super) fn name(&self, socket: SocketId) -> Option<ConnId> {
        self.names.get(&socket).copied()
    }

    pub(super) fn get_mut(&mut self, conn: ConnId) -> Option<&mut End> {
        self.ends.get_mut(&conn)
    }

    /// Closes one.
    pub(super) fn remove(&mut self, conn: ConnId) {
        if let Some(end) = self.ends.remove(&conn) {
            self.names.remove(&end.socket.id);
        }
    }

    /// Closes all.
    pub(super) fn clear(&mut self) {
        self.ends.clear();
        self.names.clear();
    }
}

pub(super) struct Host<N: Node> {
    pub(super) core: HostCore,
    pub(super) config: N::Config,
    pub(super) node: Option<N>,
    /// How many processes there were.
    pub(super) process: u32,
    /// When the operating system writes back what has been in the page cache for long.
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

    /// Asks the kernel for something. One that is switched off does nothing.
    pub(super) fn call(&self, call: Call) {
        drop(self.kernel.send(call));
    }
}
