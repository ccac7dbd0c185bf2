//! Starts and stops a workload's clients in the middle of a run.

use std::any::Any;
use std::sync::Arc;

use trial_client::timeout;
use trial_node::{ConnId, Input, Io, Now, OpenError, Span, Time};

use super::app::App;
use super::config::{ClientConfig, HostedClients, WorkloadConfig};
use super::view::ClientView;

/// The part of a run in which a workload's clients exist. Both times count from the start of the run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Lifetime {
    /// The time at which they connect.
    pub start: Option<Span>,
    /// The time at which they begin a clean shutdown.
    pub stop: Option<Span>,
}

impl Lifetime {
    /// Returns the time of the first record, in a run whose load starts at `load_start`.
    pub(super) fn load_start(self, load_start: Time) -> Time {
        load_start.max(Time::ZERO + self.start.unwrap_or(Span::ZERO))
    }

    /// Confines a workload to this lifetime.
    pub(super) fn confine(self, workload: Arc<dyn WorkloadConfig>) -> Arc<dyn WorkloadConfig> {
        if self == Lifetime::default() {
            workload
        } else {
            Arc::new(TimedWorkload { workload, lifetime: self })
        }
    }
}

struct TimedWorkload {
    workload: Arc<dyn WorkloadConfig>,
    lifetime: Lifetime,
}

impl WorkloadConfig for TimedWorkload {
    fn check(&self) -> Result<(), OpenError> {
        self.workload.check()
    }

    fn clients(&self) -> HostedClients {
        self.workload.clients()
    }

    fn open(
        &self,
        process: &ClientConfig,
        client: (u32, u32),
        from: Time,
        io: &mut Io<'_>,
    ) -> Result<Box<dyn App>, OpenError> {
        Ok(Box::new(TimedApp {
            app: self.workload.open(process, client, from, io)?,
            state: State::Waiting(self.lifetime.load_start(Time::ZERO)),
            stop_at: self.lifetime.stop.map(|stop| Time::ZERO + stop),
        }))
    }
}

#[derive(Clone)]
struct TimedApp {
    app: Box<dyn App>,
    state: State,
    stop_at: Option<Time>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Waiting(Time),
    Running,
    Stopping,
    Stopped,
}

impl App for TimedApp {
    fn end_load_by(&mut self, end: Time) {
        self.app.end_load_by(end);
    }

    fn postpone(&mut self, by: Span) {
        if let State::Waiting(until) = &mut self.state {
            *until += by;
        }
        self.stop_at = self.stop_at.map(|at| at + by);
        self.app.postpone(by);
    }

    fn owns(&self, conn: ConnId) -> bool {
        self.app.owns(conn)
    }

    fn poll_timeout(&self) -> Option<Time> {
        match self.state {
            State::Waiting(until) => Some(until),
            State::Running => timeout::first([self.app.poll_timeout(), self.stop_at]),
            State::Stopping => self.app.poll_timeout(),
            State::Stopped => None,
        }
    }

    fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        if self.stop_at.is_some_and(|at| at <= now.mono) {
            self.stop(now);
        }
        match self.state {
            State::Waiting(until) if until <= now.mono => self.state = State::Running,
            State::Waiting(_) | State::Stopped => return,
            State::Running | State::Stopping => {}
        }
        self.app.step(now, input, io);
        if self.state == State::Stopping && self.app.is_stopped() {
            self.state = State::Stopped;
        }
    }

    fn is_done(&self, after_stop: bool) -> bool {
        self.is_stopped() || self.app.is_done(after_stop)
    }

    fn stop(&mut self, now: Now) {
        match self.state {
            State::Waiting(_) => self.state = State::Stopped,
            State::Running => {
                self.state = State::Stopping;
                self.app.stop(now);
            }
            State::Stopping | State::Stopped => {}
        }
    }

    fn is_stopped(&self) -> bool {
        self.state == State::Stopped
    }

    fn show(&self, view: &mut ClientView) {
        if matches!(self.state, State::Running | State::Stopping) {
            self.app.show(view);
        }
    }

    fn schema_log(&self) -> Option<&dyn Any> {
        self.app.schema_log()
    }
}
