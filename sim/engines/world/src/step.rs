//! Runs one node step: delivers an input, hashes the effects and calls the observer. The effects are applied
//! once the step's CPU and disk time has elapsed.

use std::ops::ControlFlow;

use bytes::{Bytes, BytesMut};
use trial_node::{Effect, Input, Io, Message, Node, Span, Time};
use trial_wire::ApiKey;
use trial_wire::api::latest;
use trial_wire::http::{HttpRequest, HttpResponse};
use trial_wire::message::{
    decode_request, decode_response, encode_request, encode_response, encode_response_vectored, request_api,
    request_overhead, response_api, response_overhead,
};

use crate::aim::Sending;
use crate::config::Wire;
use crate::error::{Unsendable, WorldError};
use crate::lifecycle::HostControl;
use crate::machine::{Busy, Pending};
use crate::model::Threads;
use crate::net::EndState;
use crate::observer::{Delivery, Observer, Step, StepInput};
use crate::queue::Event;
use crate::sim::Sim;
use crate::trace::{BatchHashing, HashedKind, TraceHash, outline, put_history, put_measure, put_text};
use crate::world::{HostId, HostState, World};

/// More steps than this at one instant count as a livelock.
const STEPS_PER_INSTANT_MAX: u64 = 1_000_000;

impl<N: Node> World<N> {
    /// Delivers queued inputs to a node for as long as it is ready.
    #[inline(never)]
    pub(crate) fn wake(&mut self, host: u32, observer: &mut dyn Observer<N>) {
        let h = host as usize;
        while self.sim.machines[h].is_ready() {
            if self.failed.is_some() || self.stopped_at.is_some() {
                return;
            }

            if self.sim.machines[h].timer_fired && !self.sim.machines[h].is_reading() {
                self.sim.machines[h].timer_fired = false;
                let node = self.nodes[h].as_ref().expect("a running host has a node");
                // The node may have moved its deadline since the timer was set.
                if node.poll_timeout().is_some_and(|at| at <= self.sim.now) {
                    self.sim.trace.event(self.sim.now, host, HashedKind::Timeout, 0, 0);
                    self.handle(host, Input::Timeout, StepInput::Timeout, 0, self.sim.now, observer);
                    continue;
                }
                self.arm_timer(host);
            }

            let Some(pending) = self.sim.machines[h].inbox.pop_front() else { return };
            match pending {
                Pending::Message { place, serial, bytes, pipe, epoch, arrived } => {
                    match self.sim.address(place, serial, bytes, pipe, epoch) {
                        Some(summary) => match self.sim.net.messages.remove(place) {
                            Input::Response { conn, response } if self.sim.machines[h].tap.is_some() => {
                                let passed = self.sim.receive_tapped(host, conn, response, bytes);
                                if let Some((input, summary, bytes)) = passed {
                                    self.handle(host, input, summary, bytes, arrived, observer);
                                }
                            }
                            input => self.handle(host, input, summary, bytes, arrived, observer),
                        },
                        None => drop(self.sim.net.messages.remove(place)),
                    }
                }
                Pending::Tapped(conn) => {
                    if let Some((input, summary, bytes)) = self.sim.poll_tapped(host, conn) {
                        self.handle(host, input, summary, bytes, self.sim.now, observer);
                    }
                }
                notice => {
                    if let Some((input, summary)) = self.take_notice(host, notice) {
                        self.handle(host, input, summary, 0, self.sim.now, observer);
                    }
                }
            }
        }
    }

    /// Hashes a connection event or signal and converts it to an input. Returns `None` if it is stale.
    fn take_notice(&mut self, host: u32, pending: Pending) -> Option<(Input, StepInput)> {
        let sim = &mut self.sim;
        let (input, summary, kind, a, b) = match pending {
            Pending::Message { .. } | Pending::Tapped(_) => unreachable!("messages are not notices"),
            Pending::Connected { conn, epoch } => {
                let conn = sim.net.conns.get(conn as usize).filter(|conn| conn.epoch == epoch)?;
                let id = conn.ends[0].id;
                (Input::Connected { conn: id }, StepInput::Connected(id), HashedKind::Connected, id.0, 0)
            }
            Pending::Accepted { conn, epoch } => {
                let conn = sim.net.conns.get(conn as usize).filter(|conn| conn.epoch == epoch)?;
                let id = conn.ends[1].id;
                let port = conn.port;
                let input = Input::Accepted { conn: id, port };
                (input, StepInput::Accepted(id, port), HashedKind::Accepted, id.0, u64::from(port))
            }
            Pending::Closed { conn: slot, epoch, end, reason } => {
                let conn = &mut sim.net.conns[slot as usize];
                let side = usize::from(end);
                let end = &mut conn.ends[side];
                if conn.epoch != epoch || end.state != EndState::Open {
                    return None;
                }
                end.state = EndState::Closed;
                let id = end.id;
                sim.machines[host as usize].conns.remove(id);
                sim.leave_route(slot, side);
                sim.net.forget_if_over(slot);
                let input = Input::Closed { conn: id, reason };
                (input, StepInput::Closed(id, reason), HashedKind::Closed, id.0, reason as u64)
            }
            Pending::Signal(signal) => {
                (Input::Signal(signal), StepInput::Signal(signal), HashedKind::Signal, signal as u64, 0)
            }
        };

        sim.trace.event(sim.now, host, kind, a, b);
        Some((input, summary))
    }

    fn handle(
        &mut self,
        host: u32,
        input: Input,
        summary: StepInput,
        bytes: u32,
        arrived: Time,
        observer: &mut dyn Observer<N>,
    ) {
        if self.sim.trace.records() {
            let name = &self.sim.machines[host as usize].core.name;
            self.sim.trace.record(self.sim.now, name, format!("{input:?}"));
        }
        let node = self.nodes[host as usize].as_ref();
        let clock = &self.sim.machines[host as usize].core.clock;
        observer.deliver(Delivery {
            arrived,
            at: self.sim.now,
            host: HostId(host),
            clock,
            input: &input,
            node,
        });

        let h = host as usize;
        let machine = &mut self.sim.machines[h];
        if machine.outside {
            return self.arrive(host, input);
        }

        if machine.is_metered() {
            // Do not charge the node for observers' reads.
            machine.core.disk.take_usage();
        }
        let cpu = match &mut machine.threads {
            Some(Threads::Client(client)) => client.receive(self.sim.now, arrived, &input),
            _ if machine.has_cpu_costs => machine.profile.cpu.input(&input, bytes),
            _ => Span::ZERO,
        };

        let node = self.nodes[h].as_mut().expect("a running host has a node");
        let mut disk = machine.core.disk.for_node();
        let mut io = Io {
            disk: &mut disk,
            rng: &mut machine.core.node_rng,
            effects: &mut self.effects,
            last_conn: &mut machine.core.last_conn,
        };
        node.handle(machine.core.clock.now(self.sim.now), input, &mut io);
        self.settle(host, summary, cpu, observer);
    }

    /// Finishes a step: hashes its effects, calls the observer, then applies or defers them.
    #[inline(never)]
    pub(crate) fn settle(
        &mut self,
        host: u32,
        input: StepInput,
        cpu_in: Span,
        observer: &mut dyn Observer<N>,
    ) {
        let h = host as usize;
        let now = self.sim.now;
        self.count_step(host);

        if let Err(error) = self.hash_effects(host) {
            self.effects.clear();
            self.failed.get_or_insert(error);
            return;
        }

        let (cost, stalled) = self.step_cost(host, cpu_in);
        let done = if stalled { Time::MAX } else { now + cost };

        let node = self.nodes[h].as_ref().expect("the node just took a step");
        let written = match &self.sim.machines[h].threads {
            Some(Threads::Broker(broker)) => broker.disk_done().max(done),
            _ => done,
        };
        let disk = &mut self.sim.machines[h].core.disk;
        let step =
            Step { at: now, done: written, host: HostId(host), input, effects: &self.effects, node, disk };
        if observer.step(step) == ControlFlow::Break(()) {
            self.stopped_at = Some(host);
        }

        if done == now {
            return self.carry_out(host, observer);
        }

        // The effects wait until the step has been paid for.
        let machine = &mut self.sim.machines[h];
        std::mem::swap(&mut machine.deferred, &mut self.effects);
        std::mem::swap(&mut machine.deferred_sizes, &mut self.sizes);
        if stalled {
            machine.busy = Busy::Stalled(cost);
        } else {
            machine.busy = Busy::Paying;
            self.sim.queue.schedule(done, Event::StepDone { host, epoch: machine.step_epoch });
        }
    }

    fn count_step(&mut self, host: u32) {
        self.sim.counters.steps += 1;
        let (at, steps) = &mut self.last_step;
        if *at != self.sim.now {
            (*at, *steps) = (self.sim.now, 0);
        }
        *steps += 1;
        if *steps > STEPS_PER_INSTANT_MAX {
            let host = self.sim.machines[host as usize].core.name.clone();
            self.failed.get_or_insert(WorldError::Livelock { at: *at, host, steps: *steps });
        }
    }

    /// Returns the step's duration, and whether it must first wait for a stalled fsync.
    fn step_cost(&mut self, host: u32, cpu_in: Span) -> (Span, bool) {
        let usage = self.sim.machines[host as usize].core.disk.take_usage();
        if usage.bytes_written > 0 {
            self.sim.plan_write_back(host);
        }
        let machine = &mut self.sim.machines[host as usize];
        let mut cost = cpu_in;
        if machine.has_cpu_costs {
            for (effect, size) in self.effects.iter().zip(&self.sizes) {
                cost += machine.profile.cpu.effect(effect, *size);
            }
        }
        machine.work.cpu += cost;
        if !machine.is_metered() {
            return (cost, false);
        }
        let now = self.sim.now;
        let slowness = machine.slowness();
        match &mut machine.threads {
            Some(Threads::Broker(broker)) => {
                machine.slowed += u64::from(slowness > 1 && usage.operations > 0);
                broker.charge_disk(machine.core.clock.now(now), &usage, slowness)
            }
            Some(Threads::Client(client)) => cost += client.send(now, &self.effects, &mut self.sizes),
            None => {
                let disk = machine.disk_cost(now + cost, &usage);
                machine.slowed += u64::from(slowness > 1 && disk > Span::ZERO);
                cost += disk;
            }
        }

        let is_stalled = machine.core.holds.stalled > 0 && usage.syncs > 0;
        machine.stalls += u64::from(is_stalled);
        (cost, is_stalled)
    }

    /// Hashes the step's effects and records message sizes. With [`Wire::Bytes`], also replaces each message
    /// with its decoded copy.
    fn hash_effects(&mut self, host: u32) -> Result<(), WorldError> {
        let Sim { now, trace, machines, .. } = &mut self.sim;
        let now = *now;
        let wire = self.config.wire;
        let name = &machines[host as usize].core.name;
        self.sizes.clear();
        for effect in &mut self.effects {
            let size = match effect {
                Effect::Send { conn, message } => hash_message(trace, now, host, conn.0, message, wire)
                    .map_err(|error| error.sent_by(now, name))?,
                _ => {
                    hash_notice(trace, now, host, effect);
                    0
                }
            };
            self.sizes.push(size);
            if trace.records() {
                trace.record(now, name, format!("{effect:?}"));
            }
        }
        Ok(())
    }

    /// Completes a step once its time has elapsed.
    pub(crate) fn on_step_done(
        &mut self,
        host: u32,
        epoch: u32,
        observer: &mut dyn Observer<N>,
    ) -> Option<u32> {
        let machine = &mut self.sim.machines[host as usize];
        if machine.step_epoch != epoch {
            return None;
        }
        if machine.core.state == HostState::Paused {
            machine.busy = Busy::Paid;
            return None;
        }
        self.carry_out_paid(host, observer);
        Some(host)
    }

    /// Applies the deferred effects of a completed step.
    pub(crate) fn carry_out_paid(&mut self, host: u32, observer: &mut dyn Observer<N>) {
        let machine = &mut self.sim.machines[host as usize];
        machine.busy = Busy::No;
        std::mem::swap(&mut machine.deferred, &mut self.effects);
        std::mem::swap(&mut machine.deferred_sizes, &mut self.sizes);
        self.carry_out(host, observer);
    }

    /// Applies a step's effects in order.
    fn carry_out(&mut self, host: u32, observer: &mut dyn Observer<N>) {
        let mut effects = std::mem::take(&mut self.effects);
        let mut halted = None;
        let mut held_from = None;
        for (index, (effect, size)) in effects.iter_mut().zip(&self.sizes).enumerate() {
            match effect {
                Effect::Send { conn, message } => {
                    // A node may not know yet that a connection is gone.
                    let Some(pipe) = self.sim.machines[host as usize].conns.get(*conn) else { continue };
                    let opened = pipe & 1 == 0;
                    if message.is_request() != opened {
                        let what = if opened { "response" } else { "request" };
                        let at = self.sim.now;
                        let host = self.sim.machines[host as usize].core.name.clone();
                        self.failed.get_or_insert(WorldError::WrongEnd { at, host, conn: conn.0, what });
                        continue;
                    }

                    if self.sim.machines[host as usize].tap.is_some() {
                        held_from = match self.sim.send_tapped(host, pipe, effect, *size) {
                            Sending::Done => continue,
                            Sending::HeldBefore => Some(index),
                            Sending::HeldAfter => Some(index + 1),
                        };
                        break;
                    }
                    let place = self.sim.net.messages.insert(effect);
                    self.sim.post(host, pipe, place, *size);
                }
                Effect::Connect { conn, to, is_advertised } => {
                    self.sim.connect(host, *conn, to, *is_advertised)
                }
                Effect::Close { conn } => self.sim.close(host, *conn),
                Effect::Trace(_)
                | Effect::History(_)
                | Effect::Measure(_)
                | Effect::Decided(_)
                | Effect::Refused(_) => {}
                Effect::Halt(reason) => {
                    halted = Some(reason.clone());
                    break;
                }
            }
        }

        if let Some(first) = held_from {
            self.sim.hold(host, effects.split_off(first), &self.sizes[first..]);
        }
        effects.clear();
        self.effects = effects;
        match halted {
            Some(reason) => self.halted(HostId(host), reason, observer),
            None => self.arm_timer(host),
        }
    }

    /// Schedules the node's next timeout. One event per host is enough: if it fires early, it is rescheduled.
    pub(crate) fn arm_timer(&mut self, host: u32) {
        let Some(node) = &self.nodes[host as usize] else { return };
        let Some(wanted) = node.poll_timeout() else { return };
        let at = wanted.max(self.sim.now);
        let machine = &mut self.sim.machines[host as usize];
        if machine.timer_at.is_none_or(|scheduled| at < scheduled) {
            machine.timer_at = Some(at);
            machine.timer_epoch += 1;
            self.sim.queue.schedule(at, Event::Timer { host, epoch: machine.timer_epoch });
        }
    }
}

/// Returns false for an ApiVersions request of a version that the cluster may not know. It counts as version 0,
/// whose body is empty (KIP-511).
fn has_body(api: ApiKey, version: i16) -> bool {
    api != ApiKey::ApiVersions || (0..=latest(api)).contains(&version)
}

impl Sim {
    /// Sets the receiver's connection id on a message and hashes its delivery. Returns `None` if the
    /// connection has closed.
    fn address(&mut self, place: u32, serial: u64, bytes: u32, pipe: u32, epoch: u32) -> Option<StepInput> {
        let (conn, sender) = self.net.pipe(pipe);
        let end = conn.ends[1 - sender];
        if conn.epoch != epoch || end.state != EndState::Open {
            return None;
        }

        self.consumed(pipe, bytes);
        self.counters.messages += 1;
        let (kind, summary) = match self.net.messages.get_mut(place) {
            Input::Request { conn, request } => {
                *conn = end.id;
                (HashedKind::Request, StepInput::Request(end.id, request_api(&request.body)))
            }
            Input::Response { conn, response } => {
                *conn = end.id;
                self.counters.rpcs += 1;
                (HashedKind::Response, StepInput::Response(end.id, response_api(&response.body)))
            }
            Input::HttpRequest { conn, .. } => {
                *conn = end.id;
                (HashedKind::Request, StepInput::HttpRequest(end.id))
            }
            Input::HttpResponse { conn, .. } => {
                *conn = end.id;
                self.counters.rpcs += 1;
                (HashedKind::Response, StepInput::HttpResponse(end.id))
            }
            _ => unreachable!("the input is not a message"),
        };

        self.trace.event(self.now, end.host, kind, end.id.0, serial);
        Some(summary)
    }
}

/// Hashes a message's encoding and returns its size on the wire.
pub(crate) fn hash_message(
    trace: &mut TraceHash,
    now: Time,
    host: u32,
    conn: u64,
    message: &mut Message,
    wire: Wire,
) -> Result<u32, Unsendable> {
    let about = |api: ApiKey, version: i16, correlation_id: i32| {
        u64::from(correlation_id as u32)
            | u64::from(version as u16) << 32
            | u64::from(api as i16 as u16) << 48
    };
    let batches = trace.batches;
    let size = match message {
        Message::Request(request) => 'size: {
            let api = request_api(&request.body);
            let version = request.api_version;
            let about = about(api, version, request.correlation_id);
            let out = trace.begin(now, host, HashedKind::SendRequest, conn, about);
            out.extend_from_slice(request.client_id.as_bytes());
            let start = out.len();
            if !has_body(api, version) {
                break 'size request_overhead(api, 0, &request.client_id);
            }
            let omitted = match batches {
                BatchHashing::Whole => encode_request(&request.body, version, out).map(|()| 0)?,
                BatchHashing::ByChecksum => outline::put_request(&mut request.body, version, out)?,
            };
            if wire == Wire::Bytes {
                let mut bytes = BytesMut::new();
                encode_request(&request.body, version, &mut bytes)?;
                *request.body = decode_request(api, version, Bytes::copy_from_slice(&bytes))?;
            }
            out.len() - start + omitted + request_overhead(api, version, &request.client_id)
        }
        Message::Response(response) => {
            let api = response_api(&response.body);
            let version = response.api_version;
            let about = about(api, version, response.correlation_id);
            let (out, apart) = trace.begin_around(now, host, HashedKind::SendResponse, conn, about);
            let start = out.len();
            let omitted = match batches {
                BatchHashing::Whole => {
                    encode_response_vectored(&response.body, version, out, apart)?;
                    apart.iter().map(|(_, records)| records.len()).sum()
                }
                BatchHashing::ByChecksum => outline::put_response(&mut response.body, version, out)?,
            };
            if wire == Wire::Bytes {
                let mut bytes = BytesMut::new();
                encode_response(&response.body, version, &mut bytes)?;
                *response.body = decode_response(api, version, Bytes::copy_from_slice(&bytes))?;
            }
            out.len() - start + omitted + response_overhead(api, version)
        }
        Message::HttpRequest(request) => {
            let out = trace.begin(now, host, HashedKind::SendHttp, conn, 0);
            let start = out.len();
            request.encode(out)?;
            if wire == Wire::Bytes {
                **request = HttpRequest::decode(&Bytes::copy_from_slice(&out[start..]))?;
            }
            out.len() - start
        }
        Message::HttpResponse(response) => {
            let out = trace.begin(now, host, HashedKind::SendHttp, conn, 0);
            let start = out.len();
            response.encode(out);
            if wire == Wire::Bytes {
                **response = HttpResponse::decode(&Bytes::copy_from_slice(&out[start..]))?;
            }
            out.len() - start
        }
    };

    trace.finish(now);
    Ok(u32::try_from(size).unwrap_or(u32::MAX))
}

/// Hashes any effect other than a message.
///
/// # Panics
/// If the effect is [`Effect::Send`].
pub fn hash_notice(trace: &mut TraceHash, now: Time, host: u32, effect: &Effect) {
    match effect {
        Effect::Send { .. } => unreachable!("messages are hashed by hash_message"),
        Effect::Close { conn } => return trace.event(now, host, HashedKind::Close, conn.0, 0),
        Effect::Connect { conn, to, .. } => {
            let out = trace.begin(now, host, HashedKind::Connect, conn.0, u64::from(to.port));
            out.extend_from_slice(to.host.as_bytes());
        }
        Effect::Trace(trial_node::TraceEvent::KafkaFault { .. })
        | Effect::Decided(_)
        | Effect::Refused(_) => return,
        Effect::Trace(event) => put_text(trace.begin(now, host, HashedKind::Trace, 0, 0), event),
        Effect::History(event) => put_history(trace.begin(now, host, HashedKind::History, 0, 0), event),
        Effect::Measure(measure) => {
            put_measure(trace.begin(now, host, HashedKind::Measure, 0, 0), measure);
        }
        Effect::Halt(reason) => put_text(trace.begin(now, host, HashedKind::Halt, 0, 0), reason),
    }
    trace.finish(now);
}
