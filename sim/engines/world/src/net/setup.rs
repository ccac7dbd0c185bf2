//! Simulates the TCP handshake, including SYN retries, refusals and resets.

use trial_node::{CloseReason, ConnId, Endpoint, Span, Time};

use super::addresses::Fate;
use super::conn::EndState;
use super::{Segment, SegmentKind};
use crate::machine::Pending;
use crate::queue::Event;
use crate::sim::Sim;

/// Linux `tcp_syn_retries`. The timeout starts at 1 s and doubles on each retry, for 127 s in total.
const SYN_RETRIES: u32 = 6;

impl Sim {
    /// Starts connecting on behalf of a node.
    pub(crate) fn connect(&mut self, host: u32, id: ConnId, to: &Endpoint, is_advertised: bool) {
        let acceptor = self.find(&to.host);
        let slot = self.net.open(host, id, acceptor.unwrap_or(host), to.port);
        self.machines[host as usize].conns.insert(id, slot << 1);
        self.route(slot, is_advertised);

        let conn = &mut self.net.conns[slot as usize];
        if acceptor.is_some() && !matches!(conn.route.fate, Fate::Unresolved | Fate::Refused) {
            return self.send_syn(slot);
        }
        // No packet leaves the host, so it fails after one loopback round trip.
        conn.ends[1].host = host;
        self.queue
            .schedule(self.now + self.loopback.times(2), Event::Refused { conn: slot, epoch: conn.epoch });
    }

    fn send_syn(&mut self, slot: u32) {
        let conn = &mut self.net.conns[slot as usize];
        conn.syn_sent = self.now;
        let from = conn.ends[0].host;
        let to = conn.ends[1].host;
        let epoch = conn.epoch;
        if conn.route.fate == Fate::Dropped {
            self.note_obstruction(slot, false);
            return self.syn_lost(slot);
        }
        if !self.net.pass(from, to) {
            return self.syn_lost(slot);
        }
        let at = self.now + self.latency(from, to);
        self.queue.schedule(at, Event::Syn { conn: slot, epoch });
    }

    fn syn_lost(&mut self, slot: u32) {
        let conn = &self.net.conns[slot as usize];
        let at = conn.syn_sent + Span::from_secs(1 << conn.syn_attempt);
        self.queue.schedule(at.max(self.now), Event::SynTimeout { conn: slot, epoch: conn.epoch });
    }

    /// Handles a SYN arriving at the server.
    pub(crate) fn on_syn(&mut self, slot: u32, epoch: u32) {
        let conn = &self.net.conns[slot as usize];
        if conn.epoch != epoch {
            return;
        }
        let from = conn.ends[0].host;
        let to = conn.ends[1].host;
        let machine = &self.machines[to as usize];
        if machine.is_off() || self.net.is_cut(from, to) || self.net.is_cut(to, from) {
            return self.syn_lost(slot);
        }
        let answer = match machine.core.has_process() && machine.core.ports.contains(&conn.port) {
            true => Event::SynAck { conn: slot, epoch },
            false => Event::Refused { conn: slot, epoch },
        };
        let at = self.now + self.latency(to, from);
        self.queue.schedule(at, answer);
    }

    /// Retries an unanswered SYN, or gives up.
    pub(crate) fn on_syn_timeout(&mut self, slot: u32, epoch: u32) -> Option<u32> {
        let conn = &mut self.net.conns[slot as usize];
        if conn.epoch != epoch {
            return None;
        }
        if conn.syn_attempt == SYN_RETRIES {
            return self.set_up_failed(slot, CloseReason::TimedOut);
        }
        conn.syn_attempt += 1;
        self.send_syn(slot);
        None
    }

    /// Handles a refusal arriving at the client.
    pub(crate) fn on_refused(&mut self, slot: u32, epoch: u32) -> Option<u32> {
        let conn = &self.net.conns[slot as usize];
        if conn.epoch != epoch {
            return None;
        }
        if self.net.is_cut(conn.ends[1].host, conn.ends[0].host) {
            self.syn_lost(slot);
            return None;
        }
        let reason =
            if conn.route.fate == Fate::Unresolved { CloseReason::Unresolved } else { CloseReason::Refused };
        self.set_up_failed(slot, reason)
    }

    fn set_up_failed(&mut self, slot: u32, reason: CloseReason) -> Option<u32> {
        let conn = &mut self.net.conns[slot as usize];
        conn.ends[1].state = EndState::Closed;
        let host = conn.ends[0].host;
        let pending = Pending::Closed { conn: slot, epoch: conn.epoch, end: 0, reason };
        self.machines[host as usize].inbox.push_back(pending);
        Some(host)
    }

    /// Handles a SYN-ACK, which establishes the connection on the client side.
    pub(crate) fn on_syn_ack(&mut self, slot: u32, epoch: u32) -> Option<u32> {
        let conn = &mut self.net.conns[slot as usize];
        if conn.epoch != epoch {
            return None;
        }
        let from = conn.ends[0].host;
        let to = conn.ends[1].host;
        if self.net.links.get(to, from).is_cut() {
            self.syn_lost(slot);
            return None;
        }
        conn.established = true;
        let pending = Pending::Connected { conn: slot, epoch };
        self.machines[from as usize].inbox.push_back(pending);
        // The server accepts on the final ACK, which must precede any data.
        let accept = Segment::new(SegmentKind::Accept, 0);
        self.net.pipe_mut(slot << 1).waiting.push_front(accept);
        self.flush(slot << 1);
        Some(from)
    }

    /// Handles the final ACK arriving at the server.
    pub(crate) fn accept(&mut self, slot: u32) {
        let conn = &mut self.net.conns[slot as usize];
        let machine = &mut self.machines[conn.ends[1].host as usize];
        if !machine.core.has_process() {
            conn.ends[1].state = EndState::Closed;
            self.send_reset(slot, 0);
            return;
        }
        machine.core.last_conn += 1;
        let id = ConnId(machine.core.last_conn);
        conn.ends[1].id = id;
        conn.ends[1].state = EndState::Open;
        machine.conns.insert(id, slot << 1 | 1);
        machine.inbox.push_back(Pending::Accepted { conn: slot, epoch: conn.epoch });
    }

    /// Sends a reset to `end`, in reply to a segment for an unknown connection.
    pub(crate) fn send_reset(&mut self, slot: u32, end: usize) {
        let conn = &self.net.conns[slot as usize];
        let from = conn.ends[1 - end].host;
        let to = conn.ends[end].host;
        let epoch = conn.epoch;
        if self.net.pass(from, to) {
            let at: Time = self.now + self.latency(from, to);
            self.queue.schedule(at, Event::Reset { conn: slot, end: end as u8, epoch });
        }
    }

    /// Handles an incoming reset.
    pub(crate) fn on_reset(&mut self, slot: u32, end: usize, epoch: u32) -> Option<u32> {
        let conn = &self.net.conns[slot as usize];
        if conn.epoch != epoch {
            return None;
        }
        let from = conn.ends[1 - end].host;
        let to = conn.ends[end].host;
        if conn.ends[end].state != EndState::Open || self.net.is_cut(from, to) {
            return None;
        }
        let reason = CloseReason::Reset;
        self.machines[to as usize].inbox.push_back(Pending::Closed {
            conn: slot,
            epoch,
            end: end as u8,
            reason,
        });
        Some(to)
    }
}
