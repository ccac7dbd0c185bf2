//! Lets external code, such as real clients, act as a host in the simulation.
//!
//! An *outside host* has no node, but uses the network like any other host: it sees latency, partitions and
//! connection resets. Its actions ([`World::outside_connect`], [`World::outside_request`],
//! [`World::outside_close`]) and inputs ([`World::arrivals`]) are part of the trace hash. The same calls at
//! the same times produce the same run.

use trial_node::{CloseReason, ConnId, Effect, Endpoint, HaltReason, Input, Message, Node, Request, Time};
use trial_wire::http::{HttpError, HttpRequest};
use trial_wire::message::MessageError;

use crate::aim::Sending;
use crate::config::MachineProfile;
use crate::error::Unsendable;
use crate::lifecycle::HostControl;
use crate::machine::{Busy, Machine};
use crate::net::EndState;
use crate::observer::Observer;
use crate::step::{hash_message, hash_notice};
use crate::trace::{BatchHashing, HashedKind};
use crate::world::{HostId, HostState, World};

/// An input for an outside host.
#[derive(Clone, Debug, PartialEq)]
pub struct Arrival {
    /// The arrival time.
    pub at: Time,
    /// The receiving host.
    pub host: HostId,
    /// The input.
    pub input: Input,
}

impl<N: Node> World<N> {
    /// Adds and starts an outside host, which accepts no connections. A kill or power loss closes its
    /// connections and blocks new ones; a pause delays its arrivals.
    ///
    /// # Panics
    /// If the name is already in use.
    pub fn add_outside(&mut self, name: &str) -> HostId {
        let seed = self.config.seed;
        let wall_start_ms = self.config.wall_start_ms;
        let mut machine =
            Machine::new(seed, name.to_owned(), Vec::new(), MachineProfile::default(), wall_start_ms);
        machine.outside = true;
        machine.core.state = HostState::Running;
        self.add_machine(machine, None)
    }

    /// Chooses how batches are hashed from now on. It changes nothing but the hash.
    pub fn hash_batches(&mut self, batches: BatchHashing) {
        self.sim.trace.batches = batches;
    }

    /// Makes a host that has not started yet an outside host. It keeps its ports.
    pub fn move_outside(&mut self, host: HostId) {
        self.sim.machines[host.0 as usize].outside = true;
        self.configs[host.0 as usize] = None;
    }

    /// Notes that the process behind an outside host has ended by itself. Its connections close.
    pub fn outside_exited(&mut self, host: HostId, observer: &mut dyn Observer<N>) {
        if self.outside_mut(host).core.has_process() {
            self.halted(host, HaltReason::Shutdown, observer);
        }
    }

    /// Starts an outside host again, as a supervisor would, unless a fault keeps it down.
    pub fn outside_restart(&mut self, host: HostId, observer: &mut dyn Observer<N>) {
        if self.outside_mut(host).core.holds.down == 0 {
            self.start(host, observer);
        }
    }

    /// Opens a connection from an outside host. Returns `None` if the host is down.
    pub fn outside_connect(&mut self, host: HostId, to: &Endpoint) -> Option<ConnId> {
        self.outside_connect_as(host, to, true)
    }

    /// Does the same for an address that a broker has advertised, or else for one from a config, such as a controller's.
    pub fn outside_connect_as(&mut self, host: HostId, to: &Endpoint, is_advertised: bool) -> Option<ConnId> {
        let machine = self.outside_mut(host);
        if !machine.core.has_process() {
            return None;
        }
        machine.core.last_conn += 1;
        let conn = ConnId(machine.core.last_conn);
        self.note(host, &Effect::Connect { conn, to: to.clone(), is_advertised });
        self.sim.connect(host.0, conn, to, is_advertised);
        Some(conn)
    }

    /// Sends a request from an outside host. The connection may still be connecting; if it is closed, the
    /// request is dropped.
    ///
    /// # Errors
    /// [`MessageError`] if the request cannot be encoded in its version. The world is unchanged.
    pub fn outside_request(
        &mut self,
        host: HostId,
        conn: ConnId,
        request: Request,
    ) -> Result<(), MessageError> {
        self.outside_send(host, conn, Message::Request(request)).map_err(|error| match error {
            Unsendable::Kafka(error) => error,
            Unsendable::Http(_) => unreachable!("the message is Kafka's"),
        })
    }

    /// Like [`World::outside_request`], for HTTP.
    ///
    /// # Errors
    /// [`HttpError`] if the request cannot be encoded. The world is unchanged.
    pub fn outside_http_request(
        &mut self,
        host: HostId,
        conn: ConnId,
        request: HttpRequest,
    ) -> Result<(), HttpError> {
        self.outside_send(host, conn, Message::HttpRequest(Box::new(request))).map_err(|error| match error {
            Unsendable::Http(error) => error,
            Unsendable::Kafka(_) => unreachable!("the message is HTTP"),
        })
    }

    /// Like [`World::outside_request`], for any message.
    ///
    /// # Errors
    /// If the message cannot be encoded. The world is unchanged.
    pub fn outside_send(
        &mut self,
        host: HostId,
        conn: ConnId,
        mut message: Message,
    ) -> Result<(), Unsendable> {
        let Some(pipe) = self.outside_mut(host).conns.get(conn) else { return Ok(()) };
        let now = self.sim.now;
        let wire = self.config.wire;
        let size = hash_message(&mut self.sim.trace, now, host.0, conn.0, &mut message, wire)?;

        let mut send = Effect::Send { conn, message };
        self.record(host, &send);
        if self.outside_mut(host).busy != Busy::No {
            self.defer(host, send, size);
        } else if self.outside_mut(host).tap.is_none() {
            let place = self.sim.net.messages.insert(&mut send);
            self.sim.send(pipe, place, size);
        } else {
            match self.sim.send_tapped(host.0, pipe, &mut send, size) {
                Sending::Done => {}
                Sending::HeldBefore => self.sim.hold(host.0, vec![send], &[size]),
                Sending::HeldAfter => self.sim.hold(host.0, Vec::new(), &[]),
            }
        }
        Ok(())
    }

    /// Closes an outside host's connection. Data already sent may still arrive.
    pub fn outside_close(&mut self, host: HostId, conn: ConnId) {
        if self.outside_mut(host).conns.get(conn).is_some() {
            self.note(host, &Effect::Close { conn });
            match self.outside_mut(host).busy {
                Busy::No => self.sim.close(host.0, conn),
                _ => self.defer(host, Effect::Close { conn }, 0),
            }
        }
    }

    /// Bytes an outside host has sent that the peer has not read yet; 0 if the connection is closed.
    pub fn outside_unread(&self, host: HostId, conn: ConnId) -> u64 {
        let Some(pipe) = self.sim.machines[host.0 as usize].conns.get(conn) else { return 0 };
        let (conn, end) = self.sim.net.pipe(pipe);
        let pipe = &conn.pipes[end];
        let waiting: u64 = pipe.waiting.iter().map(|segment| u64::from(segment.bytes)).sum();
        waiting + u64::from(pipe.in_window)
    }

    /// Returns true if `to` would answer a connection attempt by `from`, even if only to refuse it.
    pub fn is_reachable(&self, from: HostId, to: HostId) -> bool {
        let net = &self.sim.net;
        !(self.sim.machines[to.0 as usize].is_off() || net.is_cut(from.0, to.0) || net.is_cut(to.0, from.0))
    }

    /// Drains the inputs for outside hosts, in arrival order.
    pub fn arrivals(&mut self) -> Vec<Arrival> {
        std::mem::take(&mut self.arrived)
    }

    /// Like [`World::arrivals`], for some hosts only.
    pub fn arrivals_at(&mut self, is_wanted: &dyn Fn(HostId) -> bool) -> Vec<Arrival> {
        self.arrived.extract_if(.., |arrival| is_wanted(arrival.host)).collect()
    }

    /// Time of the next scheduled event.
    pub fn next_event(&self) -> Option<Time> {
        self.sim.queue.next_at()
    }

    /// Queues an input for an outside host.
    pub(crate) fn arrive(&mut self, host: u32, input: Input) {
        self.arrived.push(Arrival { at: self.sim.now, host: HostId(host), input });
    }

    /// Reports all open connections as reset when an outside host goes down.
    pub(crate) fn end_outside(&mut self, host: u32) {
        let now = self.sim.now;
        for id in self.sim.machines[host as usize].conns.ids() {
            let Some(pipe) = self.sim.machines[host as usize].conns.get(id) else { continue };
            let (conn, end) = self.sim.net.pipe(pipe);
            if conn.ends[end].state == EndState::Open {
                let reason = CloseReason::Reset;
                self.sim.trace.event(now, host, HashedKind::Closed, id.0, reason as u64);
                self.arrive(host, Input::Closed { conn: id, reason });
            }
        }
    }

    /// Queues an effect behind the message at which an aimed pause froze the host. The real process may have
    /// run on for a moment.
    fn defer(&mut self, host: HostId, effect: Effect, size: u32) {
        let machine = self.outside_mut(host);
        machine.deferred.push(effect);
        machine.deferred_sizes.push(size);
    }

    fn outside_mut(&mut self, host: HostId) -> &mut Machine {
        let machine = &mut self.sim.machines[host.0 as usize];
        assert!(machine.outside, "{} has a node of its own", machine.core.name);
        machine
    }

    fn note(&mut self, host: HostId, effect: &Effect) {
        hash_notice(&mut self.sim.trace, self.sim.now, host.0, effect);
        self.record(host, effect);
    }

    fn record(&mut self, host: HostId, effect: &Effect) {
        if self.sim.trace.records() {
            let name = &self.sim.machines[host.0 as usize].core.name;
            self.sim.trace.record(self.sim.now, name, format!("{effect:?}"));
        }
    }
}
