//! A scenario in virtual time. The session's node is an external client of its run.

use std::collections::VecDeque;

use trial_node::{CloseReason, ConnId, Effect, Input, Io, Message, Node, Now, Span, Time};
use trial_prompt::{Access, Backend, CLIENT_ID, Console, PromptError, PromptOptions, SqlSession};
use trial_query::{Instance, QueryNode};
use trial_runner::{Detail, Run, RunError, RunOptions};
use trial_scenarios::{CheckerSelection, Scenario, plan};
use trial_sql::Catalog;
use trial_world::{HostCore, WorldConfig};

/// Opens a session on `scenario` after simulating it up to `at`, by default the end of its load and faults.
///
/// # Errors
/// If the scenario cannot run.
pub fn simulate(
    scenario: Scenario,
    at: Option<Span>,
    options: PromptOptions,
) -> Result<SqlSession, PromptError> {
    let mut catalog = Catalog::default();
    for known in
        scenario.services.iter().flat_map(|service| trial_query::catalogs(&*service.deployment)).rev()
    {
        catalog.adopt(known);
    }
    catalog.set_service_id("prompt_");

    let cluster = Simulated::start(scenario, options.seed)?;
    SqlSession::after_scenario(Box::new(cluster), catalog, at, options)
}

fn failed(error: RunError) -> PromptError {
    match error {
        RunError::OutOfMemory(reason) => PromptError::OutOfMemory(reason.into()),
        error => PromptError::backend(error),
    }
}

/// A simulated cluster with a session's node attached.
pub struct Simulated {
    run: Run,
    host: HostCore,
    console: Console,
    connections: Vec<Connection>,
    inputs: VecDeque<Input>,
}

/// The two names of an open connection.
struct Connection {
    in_node: ConnId,
    in_run: ConnId,
}

impl Simulated {
    /// Simulates `scenario` until its cluster has formed.
    ///
    /// # Errors
    /// If the scenario cannot run.
    pub fn start(mut scenario: Scenario, seed: u64) -> Result<Simulated, PromptError> {
        if scenario.nemesis.is_some() {
            return Err(PromptError::Nemesis);
        }
        // A session gives no verdict. Like the operator, it uses the listener that needs no login.
        scenario.expect.checkers = CheckerSelection::Named(Vec::new());
        let bootstrap = plan::endpoints(&scenario, trial_broker::BROKER_PORT);
        let wall_ms = WorldConfig::new(seed).wall_start_ms;
        let options =
            RunOptions { seed, outside: Some(wall_ms), detail: Detail::Off, ..RunOptions::default() };
        let mut run = Run::new(scenario, options).map_err(failed)?;
        run.run_until(run.warm()).map_err(failed)?;
        Ok(Simulated {
            run,
            host: HostCore::new(seed, CLIENT_ID.to_owned(), Vec::new(), wall_ms),
            console: Console::new(Access { bootstrap, login: Default::default() })?,
            connections: Vec::new(),
            inputs: VecDeque::new(),
        })
    }

    /// Gives access to the run, for example to inject faults.
    pub fn run_mut(&mut self) -> &mut Run {
        &mut self.run
    }

    fn handle(&mut self, input: Input) {
        let (now, mut effects) = (self.now(), Vec::new());
        let HostCore { disk, node_rng, last_conn, .. } = &mut self.host;
        let io = &mut Io { disk, rng: node_rng, effects: &mut effects, last_conn };
        self.console.handle(now, input, io);
        effects.into_iter().for_each(|effect| self.carry_out(effect));
    }

    fn carry_out(&mut self, effect: Effect) {
        match effect {
            Effect::Connect { conn, to } => match self.run.connect(trial_runner::OutsideHost::Shared, &to) {
                Some(in_run) => self.connections.push(Connection { in_node: conn, in_run }),
                None => self.inputs.push_back(Input::Closed { conn, reason: CloseReason::Refused }),
            },
            Effect::Send { conn, message: Message::Request(request) } => {
                if let Some(open) = self.connections.iter().find(|open| open.in_node == conn) {
                    self.run.request(open.in_run, request).expect("our clients send valid requests");
                }
            }
            Effect::Close { conn } => {
                let closed = self.connections.extract_if(.., |open| open.in_node == conn);
                closed.for_each(|open| self.run.close(open.in_run));
            }
            _ => {}
        }
    }

    fn receive(&mut self, mut input: Input) {
        if let Input::Connected { conn } | Input::Response { conn, .. } | Input::Closed { conn, .. } =
            &mut input
            && let Some(index) = self.connections.iter().position(|open| open.in_run == *conn)
        {
            *conn = self.connections[index].in_node;
            if matches!(input, Input::Closed { .. }) {
                self.connections.swap_remove(index);
            }
            self.inputs.push_back(input);
        }
    }
}

impl Backend for Simulated {
    fn now(&self) -> Now {
        self.host.clock.now(self.run.now())
    }

    fn console(&self) -> &Console {
        &self.console
    }

    fn console_mut(&mut self) -> &mut Console {
        &mut self.console
    }

    fn step(&mut self, until: Time) -> Result<(), PromptError> {
        let wake = self.console.poll_timeout().unwrap_or(Time::MAX);
        let until = until.min(wake);
        while self.inputs.is_empty() && self.run.now() < until {
            // A run only handles the events of this instant on its way to the next.
            let next = self.run.next_event().unwrap_or(until).clamp(Time(self.run.now().0 + 1), until);
            self.run.run_until(next).map_err(failed)?;
            self.run.arrivals().into_iter().for_each(|input| self.receive(input));
        }
        if let Some(input) = self.inputs.pop_front().or((wake <= self.run.now()).then_some(Input::Timeout)) {
            self.handle(input);
        }
        Ok(())
    }

    fn check_memory(&self) -> Result<(), PromptError> {
        crate::check_memory()
    }

    fn is_simulated(&self) -> bool {
        true
    }

    fn is_load_over(&self) -> bool {
        self.run.is_load_over()
    }

    fn instances(&self, application: &str) -> Vec<&Instance> {
        let nodes = self.run.service_nodes().filter_map(|node| node.downcast());
        let of_scenario =
            nodes.flat_map(QueryNode::instances).filter(|it| it.plan().application_id() == application);
        of_scenario.chain(self.console.instance(application)).collect()
    }
}
