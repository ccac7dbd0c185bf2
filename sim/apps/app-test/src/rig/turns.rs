//! Lets the application take turns with the cluster. Nothing then depends on real time, so a try repeats.
//!
//! Time moves in steps. After each, every instance that has news or a timer gets a turn, and then the proxies answer its calls.
//! Steps are short while the application works, and grow while it is idle, since most of a try is waiting for timeouts. Their
//! length depends only on that work. So a runtime's own timers, which may differ between runs, move no other turn.

use std::time::Duration;

use bytes::Bytes;
use trial_node::{ConnId, Endpoint, Message, Span, Time};
use trial_process::{Patience, TurnError};
use trial_proxy::Waits;
use trial_real_brokers::{BrokersError, Guest};
use trial_reports::ReservationKind;
use trial_runner::OutsideHost;
use trial_scenarios::app_host;
use trial_serve::{ListenerState, ServedCluster};
use trial_workloads::conn_of;
use trial_world::Engine;
use trial_world::servers::{ServerError, Uplink};

use super::Rig;
use super::pace::SLOW_SPEED;
use super::proxies::{ANSWER_TIME, FIRST_ANSWER_TIME, LOCK_TIME};
use super::tap::Tap;
use crate::obstacle::{Halt, Obstacle};

/// The shortest step. The others are this times a power of two, and begin at multiples of their length.
const STEP_MIN: Span = Span(400_000);
const STEP_MAX: Span = Span(STEP_MIN.0 << 8);
/// A step is at most this share of the time since the application last worked.
const IDLE_SHARE: u64 = 4;
/// The shortest time that one tick covers.
const TICK: Span = Span(STEP_MIN.0 << 4);

/// The longest stall of a thread in any try with a fault. It stands for the time that computing takes.
pub(super) const USUAL_STALL: Span = Span::from_millis(3);
/// The CPU time that one turn may always take. It may take three times that of a whole run without the scheduler.
const SPINNING_MIN: Duration = Duration::from_secs(5);

struct InstanceLink<'a> {
    instance: u32,
    tap: &'a mut Tap,
}

/// Returns the limits of a turn, for an application whose run without faults has taken this much CPU time.
pub(super) fn patience(usual_cpu: Duration) -> Patience {
    Patience { spinning: SPINNING_MIN.max(usual_cpu * 3), ..Patience::default() }
}

/// Words the reason why the application cannot go on under the scheduler.
pub(super) fn halt(error: BrokersError) -> Halt {
    match error {
        BrokersError::GuestTurn { cause: TurnError::Abandoned, .. } => Halt::Stopped,
        BrokersError::GuestTurn { cause: TurnError::GaveUp { why }, .. } => Halt::because(why),
        // A race may have led to this hang.
        BrokersError::GuestTurn {
            cause: cause @ (TurnError::Spins { .. } | TurnError::Blocked { .. }),
            ..
        } => Halt::Blocked(Obstacle::new(format!("it {cause}")).leaving(ReservationKind::NotRepeated)),
        BrokersError::GuestTurn { cause, .. } => Halt::because(format!("it {cause}")),
        other => Halt::because(other),
    }
}

impl Rig<'_> {
    /// Lets some threads of the target stall for up to `longest`. Each call picks others.
    pub fn stall_threads(&mut self, longest: Span) {
        self.has_stalls = longest > USUAL_STALL;
        let choice = self.now().0;
        for (slot, app) in self.instances.iter_mut().zip(&self.cluster.apps) {
            if let Some(guest) = &mut slot.guest {
                guest.stall_threads(if *app == self.target { longest } else { USUAL_STALL }, choice);
            }
        }
    }

    /// Ends the long stalls.
    pub fn end_stalls(&mut self) {
        if self.has_stalls {
            self.stall_threads(USUAL_STALL);
        }
    }

    /// Notes that something outside the world has reached an instance.
    pub(super) fn stir(&mut self, instance: u32) {
        self.worked_at = self.now();
        if let Some(guest) = &mut self.instances[instance as usize].guest {
            guest.stir();
        }
    }

    pub(super) fn tick_in_turns(&mut self) -> Result<(), Halt> {
        let instances = 0..self.instances.len() as u32;
        let tick = if self.is_watching_closely { STEP_MIN } else { TICK };
        let end = next_multiple(self.now(), tick);

        while self.now() < end {
            let began = self.now();
            self.advance(next_multiple(began, self.step()))?;
            for instance in instances.clone() {
                self.give_turn(instance)?;
            }

            let passed = self.now().since(began);
            self.answer_calls(passed)?;
            if instances.clone().any(|instance| self.is_awake(instance)) {
                self.pace.wait(passed);
            }
        }
        Ok(())
    }

    pub(super) fn deliver_to_guests(&mut self) -> Result<(), Halt> {
        for input in self.cluster.arrivals() {
            if let Some(OutsideHost::App(instance)) = conn_of(&input).map(OutsideHost::of)
                && let Some(guest) = &mut self.instances[instance as usize].guest
            {
                guest.deliver(input).map_err(halt)?;
            }
        }
        Ok(())
    }

    fn step(&self) -> Span {
        let shortest_steps = self.now().since(self.worked_at).0 / IDLE_SHARE / STEP_MIN.0;
        STEP_MAX.min(Span(STEP_MIN.0 << shortest_steps.max(1).ilog2()))
    }

    fn give_turn(&mut self, instance: u32) -> Result<(), Halt> {
        let now = self.now();
        let slot = &self.instances[instance as usize];
        let is_awake = slot.running.as_ref().is_some_and(|running| !running.is_paused);
        // The report sorts by time, so nothing that a process does may share the instant of its start.
        let has_just_come =
            self.seen.comebacks.iter().any(|back| (back.instance, back.at_ns) == (instance, now.0));
        if !is_awake || has_just_come || slot.guest.as_ref().map_or(Time::MAX, Guest::next_turn) > now {
            return Ok(());
        }

        let world = &self.run().world;
        let wall_ms =
            world.clocks(world.find(&app_host(instance)).expect("each instance has a host")).wall_ms;
        let brakes = self.oversight.brakes;
        let slot = &mut self.instances[instance as usize];
        let Some((guest, running)) = slot.guest.as_mut().zip(slot.running.as_mut()) else { return Ok(()) };
        let is_closed =
            |to: &Endpoint| self.cluster.listener(OutsideHost::App(instance), to) == ListenerState::Refusing;
        guest.close_ports(&is_closed).map_err(halt)?;
        let mut link = InstanceLink { instance, tap: &mut self.cluster };
        guest.take_turn(&mut running.process, now, wall_ms, &mut link, &|| brakes.are_on()).map_err(halt)?;

        // Its lines belong to this instant, before the requests that they led to.
        let lines = guest.take_lines().map_err(halt)?;
        self.keep_lines(instance, lines);
        self.seen.busy_looks += 1;
        if self.cluster.senders.drain(..).len() > 0 {
            self.note_up(instance);
        }
        if self.cluster.take_work() {
            self.worked_at = now;
        }

        // A request may have set off a fault, which must hit before any other instance runs.
        self.follow_orders()
    }

    /// While a call is overdue, the clock runs only ten times as fast as the real one, unless the lock has just been freed.
    fn answer_calls(&mut self, passed: Span) -> Result<(), Halt> {
        if self.plan.outside.is_empty() {
            return Ok(());
        }

        let (now, brakes) = (self.now(), self.oversight.brakes);
        let is_any_frozen =
            self.instances.iter().flat_map(|slot| &slot.running).any(|running| running.is_paused);
        let transactions = self.open_transactions();
        let may_be_free = std::mem::replace(&mut self.transactions, transactions) > transactions;
        let overdue = if may_be_free { LOCK_TIME } else { Duration::from_nanos(passed.0) / SLOW_SPEED };

        for instance in 0..self.instances.len() {
            for index in 0..self.plan.outside.len() {
                let all = self.open_transactions();
                let Some(stepper) = &mut self.instances[instance].proxies[index].stepper else { continue };
                let may_be_locked = is_any_frozen || all > stepper.transactions();
                let fresh = if may_be_locked { LOCK_TIME } else { FIRST_ANSWER_TIME };

                let has_changed =
                    stepper.step(Waits { fresh, contended: LOCK_TIME, overdue }, &|| brakes.are_on());
                self.seen.has_overdue_call |= !is_any_frozen && stepper.overdue().is_some();
                self.seen.has_hurried_call |= !is_any_frozen && stepper.overdue() > Some(ANSWER_TIME);
                for call in stepper.take_calls() {
                    self.seen.transcript.add_call(now, call);
                }
                if has_changed {
                    self.stir(instance as u32);
                }
            }
        }
        self.check_proxies()
    }

    fn open_transactions(&self) -> usize {
        let steppers =
            self.instances.iter().flat_map(|slot| &slot.proxies).flat_map(|service| &service.stepper);
        steppers.map(trial_proxy::Stepper::transactions).sum()
    }
}

fn next_multiple(now: Time, of: Span) -> Time {
    Time((now.0 + 1).next_multiple_of(of.0))
}

impl Uplink for InstanceLink<'_> {
    fn connect(&mut self, to: &Endpoint) -> Option<ConnId> {
        self.tap.connect(OutsideHost::App(self.instance), to)
    }

    fn send(
        &mut self,
        conn: ConnId,
        _: Option<&Endpoint>,
        message: Message,
        frame: Bytes,
    ) -> Result<(), ServerError> {
        match message {
            Message::Request(request) => Ok(self.tap.request(conn, request, frame)?),
            Message::HttpRequest(request) => Ok(self.tap.http_request(conn, *request)?),
            Message::Response(_) | Message::HttpResponse(_) => Err("no request awaits it".into()),
        }
    }

    fn close(&mut self, conn: ConnId) {
        self.tap.close(conn);
    }
}
