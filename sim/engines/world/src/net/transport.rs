//! Simulates TCP data transfer: flow control, ordering, loss, retransmission and resets.

use trial_node::{CloseReason, ConnId, Span, Time};

use super::conn::{End, EndState, Flow};
use super::{Segment, SegmentKind};
use crate::machine::Pending;
use crate::queue::Event;
use crate::sim::Sim;

/// Minimum retransmission timeout (Linux `TCP_RTO_MIN`).
const RTO_MIN: Span = Span::from_millis(200);
/// Maximum retransmission timeout (Linux `TCP_RTO_MAX`).
const RTO_MAX: Span = Span::from_secs(120);
/// Retransmissions before a connection times out (Linux `tcp_retries2`). Takes 924.6 s at the minimum
/// timeout.
const RETRIES: u32 = 15;

impl Sim {
    /// Samples the one-way latency between two hosts.
    pub(crate) fn latency(&mut self, from: u32, to: u32) -> Span {
        if from == to {
            return self.loopback;
        }
        let link = self.net.links.get(from, to).latency(&mut self.machines[from as usize].net_rng);
        self.zone_latency(from, to).map_or(link, |extra| link + extra)
    }

    /// Sends the message stored at `place`. `bytes` is its size on the wire.
    pub(crate) fn send(&mut self, pipe: u32, place: u32, bytes: u32) {
        self.sent += 1;
        self.counters.bytes += u64::from(bytes);
        self.enqueue(pipe, Segment::new(SegmentKind::Message { place, serial: self.sent }, bytes));
    }

    /// Closes a node's end of a connection.
    pub(crate) fn close(&mut self, host: u32, id: ConnId) {
        let table = &mut self.machines[host as usize].conns;
        if let Some(pipe) = table.get(id) {
            table.remove(id);
            self.close_end(pipe, CloseReason::PeerClosed);
        }
    }

    /// Closes the end that sends on `pipe`. The peer sees `reason` after all earlier data.
    pub(crate) fn close_end(&mut self, pipe: u32, reason: CloseReason) {
        let slot = pipe >> 1;
        let end = (pipe & 1) as usize;
        self.leave_route(slot, end);
        let conn = &mut self.net.conns[slot as usize];
        conn.ends[end].state = EndState::Closed;
        if !conn.established {
            conn.ends[1 - end].state = EndState::Closed;
        }
        self.net.forget_if_over(slot);
        if self.net.conns[slot as usize].epoch != 0 {
            self.enqueue(pipe, Segment::new(SegmentKind::Close(reason), 0));
        }
    }

    /// Closes an end whose process was killed. Data already on the wire still arrives, followed by a reset.
    pub(crate) fn kill_end(&mut self, pipe: u32) {
        self.net.discard_unsent(pipe);
        self.close_end(pipe, CloseReason::Reset);
    }

    /// Closes an end after a power loss, without notifying the peer.
    pub(crate) fn silence_end(&mut self, pipe: u32) {
        self.net.discard_unsent(pipe);
        let slot = pipe >> 1;
        let end = (pipe & 1) as usize;
        self.leave_route(slot, end);
        let conn = &mut self.net.conns[slot as usize];
        conn.ends[end].state = EndState::Closed;
        conn.pipes[end].flow = Flow::Dead;
        if conn.ends[1 - end].state == EndState::Pending {
            conn.ends[1 - end].state = EndState::Closed;
        }
        self.net.forget_if_over(slot);
    }

    fn enqueue(&mut self, pipe: u32, segment: Segment) {
        let (conn, end) = self.net.pipe(pipe);
        let p = &conn.pipes[end];
        let sends = conn.established && matches!(p.flow, Flow::Clear | Flow::AwaitingAck);
        if sends && p.waiting.is_empty() && self.fits(p.in_window, segment.bytes) {
            self.transmit(pipe, segment);
        } else {
            self.net.pipe_mut(pipe).waiting.push_back(segment);
        }
    }

    fn fits(&self, in_window: u32, bytes: u32) -> bool {
        in_window == 0 || in_window.saturating_add(bytes) <= self.window_bytes
    }

    /// Sends queued segments while the window allows.
    pub(crate) fn flush(&mut self, pipe: u32) {
        loop {
            let (conn, end) = self.net.pipe(pipe);
            let p = &conn.pipes[end];
            let Some(segment) = p.waiting.front().copied() else { return };
            let sends = conn.established && matches!(p.flow, Flow::Clear | Flow::AwaitingAck);
            if !sends || !self.fits(p.in_window, segment.bytes) {
                return;
            }
            self.net.pipe_mut(pipe).waiting.pop_front();
            self.transmit(pipe, segment);
        }
    }

    fn transmit(&mut self, pipe: u32, segment: Segment) {
        let (from, to) = self.net.hosts(pipe);
        if !self.net.pass(from, to) || self.goes_astray(pipe, Some(segment.kind)) {
            self.net.pipe_mut(pipe).waiting.push_front(segment);
            return self.back_off(pipe, 0);
        }
        self.net.pipe_mut(pipe).in_window += segment.bytes;
        if self.machines[from as usize].nic.out_bytes_per_s > 0 && from != to {
            self.nic_send(from, pipe, segment);
        } else {
            self.depart(pipe, segment, self.now);
        }
    }

    /// Puts a segment on the wire. Its first byte left at `first`.
    pub(crate) fn depart(&mut self, pipe: u32, mut segment: Segment, first: Time) {
        let (from, to) = self.net.hosts(pipe);
        let mut left = match from == to {
            true => self.now,
            false => self.net.links.get_mut(from, to).carry(first, self.now, segment.bytes),
        };
        left = left.max(self.regions.carry((from, to), first, self.now, segment.bytes));
        let mut latency = self.latency(from, to);
        if self.machines[to as usize].threads.is_some() {
            left = left.max(self.pace(pipe, segment.bytes, first, latency));
            if let SegmentKind::Message { place, .. } = segment.kind {
                latency += self.delay(from, to, place, segment.bytes);
            }
        }
        segment.spread_ns = u32::try_from(left.since(first).0).unwrap_or(u32::MAX);
        let at = left + latency;
        let p = self.net.pipe_mut(pipe);
        let at = at.max(p.last_arrival);
        p.last_arrival = at;
        p.in_flight.push_back(segment);
        let epoch = p.epoch;
        self.queue.schedule(at, Event::Arrive { pipe, epoch });
    }

    /// Delivers the oldest in-flight segment to the receiving machine, or marks it as lost.
    pub(crate) fn on_arrive(&mut self, pipe: u32, epoch: u32) -> Option<u32> {
        let p = self.net.pipe_mut(pipe);
        if p.epoch != epoch {
            return None;
        }
        let segment = p.in_flight.pop_front().expect("each segment in flight has its arrival");
        let (from, to) = self.net.hosts(pipe);
        if !self.net.pass(from, to) || self.machines[to as usize].is_off() {
            self.lose(pipe, segment);
            return None;
        }
        if from != to && self.machines[to as usize].nic.in_bytes_per_s > 0 {
            self.machines[to as usize].work.bytes_in += u64::from(segment.bytes);
            let received = self.machines[to as usize].nic.take_in(self.now, &segment);
            let conn_epoch = self.net.pipe(pipe).0.epoch;
            let p = self.net.pipe_mut(pipe);
            if received > self.now || !p.incoming.is_empty() {
                p.incoming.push_back(segment);
                self.queue.schedule(received, Event::Received { pipe, epoch: conn_epoch });
                return None;
            }
        }
        self.receive(pipe, segment)
    }

    /// Handles the receiver's NIC finishing its oldest inbound segment.
    pub(crate) fn on_received(&mut self, pipe: u32, epoch: u32) -> Option<u32> {
        if self.net.pipe(pipe).0.epoch != epoch {
            return None;
        }
        let segment = self.net.pipe_mut(pipe).incoming.pop_front();
        let segment = segment.expect("each incoming segment has its event");
        let (_, to) = self.net.hosts(pipe);
        if self.machines[to as usize].is_off() {
            self.lose(pipe, segment);
            return None;
        }
        self.receive(pipe, segment)
    }

    fn receive(&mut self, pipe: u32, segment: Segment) -> Option<u32> {
        let slot = pipe >> 1;
        let sender = (pipe & 1) as usize;
        let receiver = 1 - sender;
        let (from, to) = self.net.hosts(pipe);
        let conn = &self.net.conns[slot as usize];
        let epoch = conn.epoch;
        let end = conn.ends[receiver];

        let mut wake = Some(to);
        match (segment.kind, end.state) {
            (SegmentKind::Accept, _) => self.accept(slot),
            (SegmentKind::Message { place, serial }, EndState::Open) => {
                let pending =
                    Pending::Message { place, serial, bytes: segment.bytes, pipe, epoch, arrived: self.now };
                self.deliver(to, pipe, pending, Span(segment.spread_ns.into()));
            }
            (SegmentKind::Close(reason), EndState::Open) => {
                let end = receiver as u8;
                self.deliver(to, pipe, Pending::Closed { conn: slot, epoch, end, reason }, Span::ZERO);
            }
            (SegmentKind::Message { .. }, _) => {
                self.net.discard(segment);
                self.net.pipe_mut(pipe).in_window -= segment.bytes;
                self.send_reset(slot, sender);
                wake = None;
            }
            (SegmentKind::Close(_), _) => {
                // If the client died before sending its final ACK, the server's node never sees the
                // connection.
                self.net.conns[slot as usize].ends[receiver].state = EndState::Closed;
                wake = None;
            }
        }
        self.net.forget_if_over(slot);

        // The data arrived, but its ACK is lost.
        if self.net.is_cut(to, from) && self.net.pipe(pipe).0.epoch == epoch {
            let p = self.net.pipe_mut(pipe);
            if p.flow == Flow::Clear {
                p.flow = Flow::AwaitingAck;
                self.arm_retransmission(pipe, 0);
            }
        }

        wake
    }

    /// Frees window space after the receiving node consumes a message.
    pub(crate) fn consumed(&mut self, pipe: u32, bytes: u32) {
        let p = self.net.pipe_mut(pipe);
        p.in_window -= bytes;
        if p.waiting.is_empty() || p.window_opens || !matches!(p.flow, Flow::Clear | Flow::AwaitingAck) {
            return;
        }
        p.window_opens = true;
        let epoch = p.epoch;
        let (from, to) = self.net.hosts(pipe);
        let at = self.now + self.latency(to, from);
        self.queue.schedule(at, Event::WindowOpen { pipe, epoch });
    }

    /// Handles a window update arriving at the sender.
    pub(crate) fn on_window_open(&mut self, pipe: u32, epoch: u32) {
        let p = self.net.pipe_mut(pipe);
        if p.epoch == epoch {
            p.window_opens = false;
            self.flush(pipe);
        }
    }

    /// Requeues a lost segment and all later ones for retransmission.
    fn lose(&mut self, pipe: u32, segment: Segment) {
        let (from, _) = self.net.hosts(pipe);
        let epoch = self.net.next_epoch();
        let p = self.net.pipe_mut(pipe);
        // Invalidate the scheduled arrivals.
        p.epoch = epoch;
        p.window_opens = false;
        p.outgoing_left = 0;
        while let Some(later) = p.outgoing.pop_back().or_else(|| p.in_flight.pop_back()) {
            p.in_window -= later.bytes;
            p.waiting.push_front(later);
        }
        p.in_window -= segment.bytes;
        p.waiting.push_front(segment);
        p.last_arrival = Time::ZERO;
        if self.machines[from as usize].is_off() || p.flow == Flow::Dead {
            self.silence_end(pipe);
        } else {
            self.back_off(pipe, 0);
        }
    }

    /// Waits for the retransmission timer, which has expired `attempt` times.
    fn back_off(&mut self, pipe: u32, attempt: u32) {
        self.net.pipe_mut(pipe).flow = Flow::Backoff { attempt };
        self.arm_retransmission(pipe, attempt);
    }

    /// Starts or restarts the retransmission timer.
    fn arm_retransmission(&mut self, pipe: u32, attempt: u32) {
        let epoch = self.net.next_epoch();
        let at = self.now + self.rto(pipe, attempt);
        self.net.pipe_mut(pipe).timer_epoch = epoch;
        self.queue.schedule(at, Event::Retransmit { pipe, epoch });
    }

    fn rto(&self, pipe: u32, attempt: u32) -> Span {
        let (from, to) = self.net.hosts(pipe);
        let one_way = |from: u32, to: u32| self.net.links.get(from, to).typical_max();
        let round_trip = one_way(from, to) + one_way(to, from);
        RTO_MIN.max(round_trip.times(2)).times(1 << attempt.min(32)).min(RTO_MAX)
    }

    /// Handles a retransmission timeout.
    pub(crate) fn on_retransmit(&mut self, pipe: u32, epoch: u32) -> Option<u32> {
        let (conn, sender) = self.net.pipe(pipe);
        let p = &conn.pipes[sender];
        if p.timer_epoch != epoch {
            return None;
        }

        let (from, to) = self.net.hosts(pipe);
        if self.machines[from as usize].is_off() {
            self.silence_end(pipe);
            return None;
        }

        let attempt = match p.flow {
            Flow::Clear | Flow::Dead => return None,
            Flow::AwaitingAck => 0,
            Flow::Backoff { attempt } => attempt,
        };

        let unknown = conn.ends[1 - sender].state == EndState::Closed;
        if self.net.pass(from, to)
            && !self.net.is_cut(to, from)
            && !self.machines[to as usize].is_off()
            && !self.goes_astray(pipe, None)
        {
            self.net.pipe_mut(pipe).flow = Flow::Clear;
            if unknown && self.net.pipe(pipe).0.pipes[sender].waiting.is_empty() {
                // The unacknowledged data is retransmitted to a peer that no longer knows the connection.
                self.send_reset(pipe >> 1, sender);
            }
            self.flush(pipe);
            return None;
        }

        if attempt < RETRIES {
            self.back_off(pipe, attempt + 1);
            return None;
        }
        self.give_up(pipe)
    }

    /// Times out a connection after its last retransmission.
    fn give_up(&mut self, pipe: u32) -> Option<u32> {
        let slot = pipe >> 1;
        let sender = (pipe & 1) as usize;
        self.net.discard_unsent(pipe);
        let conn = &mut self.net.conns[slot as usize];
        conn.pipes[sender].flow = Flow::Dead;
        let End { host, state, .. } = conn.ends[sender];
        if conn.ends[1 - sender].state == EndState::Pending {
            conn.ends[1 - sender].state = EndState::Closed;
        }
        if state == EndState::Open {
            let end = sender as u8;
            let reason = CloseReason::TimedOut;
            let pending = Pending::Closed { conn: slot, epoch: conn.epoch, end, reason };
            self.machines[host as usize].inbox.push_back(pending);
            return Some(host);
        }
        self.net.forget_if_over(slot);
        None
    }
}
