//! The node that hosts workload clients and routes inputs and timeouts to them.

use std::any::Any;

use trial_node::{ClientEvent, ConnId, HaltReason, Input, Io, Node, Now, OpenError, Signal, Span, Time};
use trial_sorted::SortedMap;

use super::app::App;
use super::config::{ClientConfig, HostedClients, WorkloadConfig};
use super::view::ClientView;

/// A marker file that distinguishes a restart from the first start.
const STARTED: &str = "started";

/// A client process. Its clients are independent and have their own connections, as in Kafka.
#[derive(Clone)]
pub struct ClientNode {
    apps: Vec<Box<dyn App>>,
    /// The app that owns each connection.
    owners: SortedMap<ConnId, usize>,
    /// Each app's next timeout.
    wake_of: Vec<Option<Time>>,
    /// The earliest timeout and its app.
    wake: Option<(Time, usize)>,
    stop_at: Option<Time>,
    stop_passed: bool,
    /// SIGTERM was received; halt once everything is flushed.
    terminating: bool,
}

impl Node for ClientNode {
    type Config = ClientConfig;

    fn open(config: ClientConfig, io: &mut Io<'_>, now: Now) -> Result<ClientNode, OpenError> {
        let restarted = note_start(io)?;
        // Skip work scheduled for exactly now, which may have been sent before the crash.
        let from = if restarted { now.mono + Span::from_nanos(1) } else { now.mono };
        let mut apps = Vec::new();
        for workload in &config.workloads {
            open_workload(&config, &**workload, from, io, &mut apps)?;
        }
        let mut node = ClientNode {
            wake_of: vec![None; apps.len()],
            apps,
            owners: SortedMap::new(),
            wake: None,
            stop_at: config.stop_at,
            stop_passed: config.stop_at.is_some_and(|at| at <= now.mono),
            terminating: false,
        };
        for app in 0..node.apps.len() {
            node.step(now, app, None, io);
        }
        Ok(node)
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        match input {
            Input::Timeout => {
                while let Some((at, app)) = self.wake
                    && at <= now.mono
                {
                    self.step(now, app, None, io);
                    if self.wake_of[app].is_some_and(|again| again <= at) {
                        // The app's timeout did not advance. Yield so that other events can run.
                        break;
                    }
                }
            }
            Input::Connected { conn } | Input::Response { conn, .. } | Input::HttpResponse { conn, .. } => {
                if let Some(app) = self.owners.get(&conn).copied() {
                    self.step(now, app, Some(input), io);
                }
            }
            Input::Closed { conn, .. } => {
                if let Some(app) = self.owners.remove(&conn) {
                    self.step(now, app, Some(input), io);
                }
            }
            Input::Signal(Signal::Terminate) => {
                self.terminating = true;
                for app in 0..self.apps.len() {
                    self.apps[app].stop(now);
                    self.step(now, app, None, io);
                }
            }
            Input::Accepted { .. }
            | Input::Request { .. }
            | Input::HttpRequest { .. }
            | Input::Signal(Signal::ResignQuorumLeadership) => {}
        }

        self.stop_passed |= self.stop_at.is_some_and(|at| at <= now.mono);
        if self.terminating && self.apps.iter().all(|app| app.is_stopped()) {
            io.halt(HaltReason::Shutdown);
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.wake.map(|(at, _)| at)
    }
}

impl ClientNode {
    /// Moves the end of the load and the scheduled admin calls to a later time.
    pub fn postpone(&mut self, by: Span) {
        self.stop_at = self.stop_at.map(|at| at + by);
        for app in &mut self.apps {
            app.postpone(by);
        }
    }

    /// Ends the load at `end` at the latest. That takes effect with the process's next step.
    pub fn end_load_by(&mut self, end: Time) {
        self.stop_at = self.stop_at.map(|at| at.min(end));
        for app in &mut self.apps {
            app.end_load_by(end);
        }
    }

    /// Returns true once all finite work is finished: topics are created, producers have stopped with no
    /// records outstanding, and no transaction is open.
    ///
    /// A pipeline counts as done while it has written and committed all the input it knows of. Consumers are
    /// ignored.
    pub fn is_done(&self) -> bool {
        self.apps.iter().all(|app| app.is_done(self.stop_passed))
    }

    /// Returns a snapshot of the process. This allocates, so avoid calling it on every event.
    pub fn view(&self) -> ClientView {
        let mut view = ClientView::default();
        for app in &self.apps {
            app.show(&mut view);
        }
        view
    }

    /// Returns the dealings with schemas of its first client that uses a registry.
    pub fn schema_log(&self) -> Option<&dyn Any> {
        self.apps.iter().find_map(|app| app.schema_log())
    }

    /// Steps an app, then records its new connections and next timeout.
    fn step(&mut self, now: Now, app: usize, input: Option<Input>, io: &mut Io<'_>) {
        let before = *io.last_conn;
        self.apps[app].step(now, input, io);
        if *io.last_conn > before {
            let apps = &self.apps;
            // Also forget any connections the app has closed.
            self.owners.retain(|conn, owner| *owner != app || apps[app].owns(*conn));
            self.owners.extend((before + 1..=*io.last_conn).map(|conn| (ConnId(conn), app)));
        }
        let wake = self.apps[app].poll_timeout();
        if wake != self.wake_of[app] {
            self.wake_of[app] = wake;
            let all = self.wake_of.iter().enumerate();
            self.wake = all.filter_map(|(app, at)| at.map(|at| (at, app))).min();
        }
    }
}

/// Starts a workload's clients and records them in the history. Work scheduled before `from` is skipped.
fn open_workload(
    config: &ClientConfig,
    workload: &dyn WorkloadConfig,
    from: Time,
    io: &mut Io<'_>,
    apps: &mut Vec<Box<dyn App>>,
) -> Result<(), OpenError> {
    let HostedClients { share, first_producer, first_consumer } = workload.clients();
    for (consumers, first) in [(false, first_producer), (true, first_consumer)] {
        if let Some(first) = first {
            let first = first + share.index;
            let count = share.count;
            io.history(ClientEvent::ClientStarted { consumers, first, count });
        }
    }
    for client in share.clients() {
        apps.push(workload.open(config, client, from, io)?);
    }
    Ok(())
}

/// Returns the outgoing connection an input belongs to, if any.
pub fn conn_of(input: &Input) -> Option<ConnId> {
    match input {
        Input::Connected { conn }
        | Input::Closed { conn, .. }
        | Input::Response { conn, .. }
        | Input::HttpResponse { conn, .. } => Some(*conn),
        Input::Timeout
        | Input::Accepted { .. }
        | Input::Request { .. }
        | Input::HttpRequest { .. }
        | Input::Signal(_) => None,
    }
}

/// Durably creates the start marker. Returns true if it already existed.
fn note_start(io: &mut Io<'_>) -> Result<bool, OpenError> {
    let restarted = io.disk.list("")?.iter().any(|name| name == STARTED);
    if !restarted {
        let file = io.disk.open(STARTED, true)?;
        io.disk.sync(file)?;
        io.disk.close(file);
        io.disk.sync_folder("")?;
    }
    Ok(restarted)
}
