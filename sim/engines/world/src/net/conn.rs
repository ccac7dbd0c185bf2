//! Network state: connections, their two pipes (one per direction), and each host's connection table.

use std::collections::VecDeque;

use trial_node::{CloseReason, ConnId, Time};

use super::LinkTable;
use super::addresses::Route;
use crate::config::LinkProfile;
use crate::messages::Messages;

/// A unit of in-order delivery on a pipe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Segment {
    pub(crate) kind: SegmentKind,
    /// Size on the wire.
    pub(crate) bytes: u32,
    /// Nanoseconds between the first and last byte in transit.
    pub(crate) spread_ns: u32,
}

impl Segment {
    pub(crate) fn new(kind: SegmentKind, bytes: u32) -> Segment {
        Segment { kind, bytes, spread_ns: 0 }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SegmentKind {
    /// The final ACK of the handshake, on which the server accepts.
    Accept,
    /// A message, identified by its slot in [`Messages`].
    Message { place: u32, serial: u64 },
    /// A FIN or reset.
    Close(CloseReason),
}

/// The state of one end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EndState {
    /// Not yet accepted.
    Pending,
    /// In use by the node.
    Open,
    /// The node closed it, was notified of the close, or died.
    Closed,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct End {
    pub(crate) host: u32,
    pub(crate) id: ConnId,
    pub(crate) state: EndState,
}

/// The retransmission state of a pipe's sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Flow {
    /// ACKs are arriving.
    Clear,
    /// An ACK is missing and the retransmission timer is running. New data is still sent.
    AwaitingAck,
    /// Data was lost or the timer has expired `attempt` times. No new data is sent until a retransmission
    /// succeeds.
    Backoff { attempt: u32 },
    /// The sender has given up.
    Dead,
}

/// One direction of a connection.
#[derive(Clone, Debug)]
pub(crate) struct Pipe {
    /// Events with a different epoch are stale.
    pub(crate) epoch: u32,
    /// Epoch of the current retransmission timer.
    pub(crate) timer_epoch: u32,
    pub(crate) flow: Flow,
    /// In the sender's socket buffer: unsent, or awaiting retransmission.
    pub(crate) waiting: VecDeque<Segment>,
    /// In the sender's network card.
    pub(crate) outgoing: VecDeque<Segment>,
    /// Bytes left to send of the first outgoing segment.
    pub(crate) outgoing_left: u32,
    /// True if the pipe is in the NIC's round-robin queue.
    pub(crate) in_round: bool,
    /// On the wire.
    pub(crate) in_flight: VecDeque<Segment>,
    /// In the receiver's network card.
    pub(crate) incoming: VecDeque<Segment>,
    /// Sent and not yet read by the receiver's node, in bytes.
    pub(crate) in_window: u32,
    /// True if a window update is on its way to the sender.
    pub(crate) window_opens: bool,
    /// Arrival time of the last segment sent. Later segments cannot overtake it.
    pub(crate) last_arrival: Time,
    /// The time until which the data sent so far occupies a modeled receiver's window.
    pub(crate) paced_until: Time,
}

/// A connection slot, which may be free.
#[derive(Clone, Debug)]
pub(crate) struct Conn {
    /// Distinguishes connections that reuse this slot. 0 means the slot is free.
    pub(crate) epoch: u32,
    pub(crate) established: bool,
    /// The port of the accepting end.
    pub(crate) port: u16,
    pub(crate) route: Route,
    pub(crate) syn_attempt: u32,
    pub(crate) syn_sent: Time,
    /// End 0 connected; end 1 accepted.
    pub(crate) ends: [End; 2],
    /// End `i` sends on pipe `i`.
    pub(crate) pipes: [Pipe; 2],
}

impl Conn {
    /// Returns true once both ends are closed.
    pub(crate) fn is_over(&self) -> bool {
        self.ends.iter().all(|end| end.state == EndState::Closed)
    }
}

/// Maps a node's connection ids to the pipes it sends on. Ids only increase, so a sliding window is enough.
#[derive(Clone, Debug, Default)]
pub(crate) struct ConnTable {
    first: u64,
    pipes: VecDeque<u32>,
}

const NO_PIPE: u32 = u32::MAX;

impl ConnTable {
    pub(crate) fn insert(&mut self, id: ConnId, pipe: u32) {
        if self.pipes.is_empty() {
            self.first = id.0;
        }
        while self.first + self.pipes.len() as u64 <= id.0 {
            self.pipes.push_back(NO_PIPE);
        }
        // A node allocates ids before its effects are applied, so they can arrive out of order.
        while id.0 < self.first {
            self.first -= 1;
            self.pipes.push_front(NO_PIPE);
        }
        self.pipes[(id.0 - self.first) as usize] = pipe;
    }

    #[inline]
    pub(crate) fn get(&self, id: ConnId) -> Option<u32> {
        let index = id.0.checked_sub(self.first)?;
        self.pipes.get(usize::try_from(index).ok()?).copied().filter(|pipe| *pipe != NO_PIPE)
    }

    pub(crate) fn remove(&mut self, id: ConnId) {
        if self.get(id).is_some() {
            self.pipes[(id.0 - self.first) as usize] = NO_PIPE;
        }
        while self.pipes.front() == Some(&NO_PIPE) {
            self.pipes.pop_front();
            self.first += 1;
        }
    }

    /// All connection ids, in order.
    pub(crate) fn ids(&self) -> Vec<ConnId> {
        let pipes = (self.first..).zip(&self.pipes);
        pipes.filter(|(_, pipe)| **pipe != NO_PIPE).map(|(id, _)| ConnId(id)).collect()
    }

    /// Removes all connections and returns their pipes in id order.
    pub(crate) fn drain(&mut self) -> Vec<u32> {
        let pipes = std::mem::take(&mut self.pipes);
        pipes.into_iter().filter(|pipe| *pipe != NO_PIPE).collect()
    }
}

/// All connections, links and in-flight messages.
#[derive(Clone, Debug)]
pub(crate) struct Network {
    pub(crate) conns: Vec<Conn>,
    pub(crate) free: Vec<u32>,
    epochs: u32,
    pub(crate) links: LinkTable,
    pub(crate) messages: Messages,
}

impl Network {
    /// Creates a network whose links have this profile until they get their own.
    pub(crate) fn new(link: LinkProfile) -> Network {
        let links = LinkTable::new(link);
        Network { conns: Vec::new(), free: Vec::new(), epochs: 0, links, messages: Messages::default() }
    }

    /// Allocates a unique epoch.
    pub(crate) fn next_epoch(&mut self) -> u32 {
        self.epochs = self.epochs.checked_add(1).expect("a run has fewer than 2^32 connections");
        self.epochs
    }

    /// Allocates a connection from `opener` to a port on `acceptor`, and returns its slot. `id` is the
    /// opener's id for it.
    pub(crate) fn open(&mut self, opener: u32, id: ConnId, acceptor: u32, port: u16) -> u32 {
        let ends = [
            End { host: opener, id, state: EndState::Open },
            End { host: acceptor, id: ConnId(0), state: EndState::Pending },
        ];
        let conn_epoch = self.next_epoch();
        let pipe_epochs = [self.next_epoch(), self.next_epoch()];

        let slot = self.free.pop().unwrap_or_else(|| {
            let pipe = || Pipe {
                epoch: 0,
                timer_epoch: 0,
                flow: Flow::Clear,
                waiting: VecDeque::new(),
                outgoing: VecDeque::new(),
                outgoing_left: 0,
                in_round: false,
                in_flight: VecDeque::new(),
                incoming: VecDeque::new(),
                in_window: 0,
                window_opens: false,
                last_arrival: Time::ZERO,
                paced_until: Time::ZERO,
            };
            let conn = Conn {
                epoch: 0,
                established: false,
                port,
                route: Route::default(),
                syn_attempt: 0,
                syn_sent: Time::ZERO,
                ends,
                pipes: [pipe(), pipe()],
            };
            self.conns.push(conn);
            (self.conns.len() - 1) as u32
        });

        // The slot may be a used one. Events still queued for its last connection carry older epochs.
        let conn = &mut self.conns[slot as usize];
        conn.epoch = conn_epoch;
        conn.established = false;
        conn.port = port;
        conn.route = Route::default();
        conn.syn_attempt = 0;
        conn.ends = ends;
        for (pipe, epoch) in conn.pipes.iter_mut().zip(pipe_epochs) {
            pipe.epoch = epoch;
            pipe.flow = Flow::Clear;
            pipe.in_round = false;
            pipe.in_window = 0;
            pipe.window_opens = false;
            pipe.last_arrival = Time::ZERO;
            pipe.paced_until = Time::ZERO;
        }
        slot
    }

    /// Returns a pipe's connection and the index of its sending end.
    pub(crate) fn pipe(&self, pipe: u32) -> (&Conn, usize) {
        (&self.conns[(pipe >> 1) as usize], (pipe & 1) as usize)
    }

    pub(crate) fn pipe_mut(&mut self, pipe: u32) -> &mut Pipe {
        &mut self.conns[(pipe >> 1) as usize].pipes[(pipe & 1) as usize]
    }

    /// Returns a pipe's sending and receiving hosts.
    pub(crate) fn hosts(&self, pipe: u32) -> (u32, u32) {
        let (conn, end) = self.pipe(pipe);
        (conn.ends[end].host, conn.ends[1 - end].host)
    }

    /// Returns true if traffic in this direction is dropped.
    pub(crate) fn is_cut(&self, from: u32, to: u32) -> bool {
        self.links.get(from, to).is_cut()
    }

    /// Counts a packet on a link, and returns true if it gets through.
    pub(crate) fn pass(&mut self, from: u32, to: u32) -> bool {
        let link = self.links.get_mut(from, to);
        link.uses += 1;
        !link.is_cut()
    }

    /// Frees a segment's message.
    pub(crate) fn discard(&mut self, segment: Segment) {
        if let SegmentKind::Message { place, .. } = segment.kind {
            self.messages.remove(place);
        }
    }

    /// Drops all segments that have not reached the wire.
    pub(crate) fn discard_unsent(&mut self, pipe: u32) {
        while let Some(segment) = self.pipe_mut(pipe).waiting.pop_front() {
            self.discard(segment);
        }
        while let Some(segment) = self.pipe_mut(pipe).outgoing.pop_front() {
            self.pipe_mut(pipe).in_window -= segment.bytes;
            self.discard(segment);
        }
    }

    /// Frees a connection and its in-flight segments once both ends are closed.
    pub(crate) fn forget_if_over(&mut self, slot: u32) {
        let conn = &self.conns[slot as usize];
        if conn.epoch == 0 || !conn.is_over() {
            return;
        }
        for pipe in [slot << 1, slot << 1 | 1] {
            self.discard_unsent(pipe);
            while let Some(segment) = self.pipe_mut(pipe).in_flight.pop_front() {
                self.discard(segment);
            }
            while let Some(segment) = self.pipe_mut(pipe).incoming.pop_front() {
                self.discard(segment);
            }
            // Invalidate its scheduled events.
            self.pipe_mut(pipe).epoch = 0;
            self.pipe_mut(pipe).timer_epoch = 0;
        }
        self.conns[slot as usize].epoch = 0;
        self.free.push(slot);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn table_finds_ids_in_any_order_and_forgets_them() {
        let mut table = ConnTable::default();
        for (id, pipe) in [(7, 70), (9, 90), (5, 50)] {
            table.insert(ConnId(id), pipe);
        }
        let found = |table: &ConnTable| (4..=10).map(|id| table.get(ConnId(id))).collect::<Vec<_>>();
        assert_eq!(found(&table), [None, Some(50), None, Some(70), None, Some(90), None]);
        table.remove(ConnId(5));
        table.remove(ConnId(7));
        table.remove(ConnId(8));
        assert_eq!(found(&table), [None, None, None, None, None, Some(90), None]);
        assert_eq!(table.first, 9);
        table.insert(ConnId(8), 80);
        assert_eq!(table.drain(), [80, 90]);
        assert_eq!(found(&table), [None; 7]);
    }
}
