//! A scenario in virtual time. The session's node is an external client of its run.
//!
//! The clock starts at 2025-01-01T00:00:00Z, and the prompt shows the seconds since then. Until the scenario's load and
//! faults are over, a `SELECT` shows the scenario's own tables as they are, and waits if no instance holds a key.
//!
//! The session is the host `outside` and needs no credentials. It runs no checkers, cannot stop the scenario's queries,
//! and refuses a `[nemesis]`. If two `[[query]]` entries define the same name, it means the later one.

use std::collections::VecDeque;

use crate::{Access, Backend, CLIENT_ID, Executor, PromptError, PromptOptions, SqlSession, executor_config};
use trial_node::{
    CloseReason, ConnId, Effect, Endpoint, Input, Io, KafkaVersion, Message, Node, Now, Span, Time,
};
use trial_runner::{Detail, Run, RunError, RunOptions};
use trial_scenarios::{CheckerSelection, Scenario, plan};
use trial_service_api::{ServiceConfig, ServiceNode};
use trial_sorted::SortedSet;
use trial_sql_compiler::Catalog;
use trial_streams_runtime::{Instance, QueryNode};
use trial_world::{HostCore, WorldConfig};

const VALID: &str = "our clients send valid requests";

/// Opens a session on `scenario` after simulating it up to `at`, by default the end of its load and faults.
///
/// # Errors
/// If the scenario cannot run.
pub fn simulate(
    scenario: Scenario,
    at: Option<Span>,
    options: PromptOptions,
) -> Result<SqlSession, PromptError> {
    let catalog = catalog_of(&scenario);
    let cluster = Simulated::start(scenario, options.seed)?;
    SqlSession::after_scenario(Box::new(cluster), catalog, at, options)
}

/// Opens a session as soon as the cluster has formed. The run keeps its checkers, so it can end with a verdict.
///
/// # Errors
/// If the scenario cannot run.
pub fn simulate_judged(
    scenario: Scenario,
    run: RunOptions,
    options: PromptOptions,
) -> Result<SqlSession, PromptError> {
    let catalog = catalog_of(&scenario);
    Ok(SqlSession::new(Box::new(Simulated::start_with(scenario, run)?), catalog, options))
}

fn catalog_of(scenario: &Scenario) -> Catalog {
    let mut catalog = Catalog::default();
    for known in scenario
        .services
        .iter()
        .flat_map(|service| trial_streams_runtime::catalogs(&*service.deployment))
        .rev()
    {
        catalog.adopt(known);
    }
    catalog.set_service_id("prompt_");
    catalog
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
    executor: Executor,
    /// `None` if the scenario has a registry.
    registry: Option<OwnRegistry>,
    connections: Vec<Connection>,
    inputs: VecDeque<(Party, Input)>,
}

/// A schema registry on the session's host. It starts with its first connection, so a session that needs none runs
/// as if it were not there.
struct OwnRegistry {
    address: Endpoint,
    config: ServiceConfig,
    node: Option<ServiceNode>,
    /// Those of the executor. Both ends know them by the same id.
    connections: SortedSet<ConnId>,
}

/// A node on the session's host.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Party {
    Executor,
    Registry,
}

/// The two names of an open connection.
struct Connection {
    party: Party,
    in_node: ConnId,
    in_run: ConnId,
}

impl Simulated {
    /// Simulates `scenario` until its cluster has formed.
    ///
    /// # Errors
    /// If the scenario cannot run.
    pub fn start(mut scenario: Scenario, seed: u64) -> Result<Simulated, PromptError> {
        // A session gives no verdict.
        scenario.expect.checkers = CheckerSelection::Named(Vec::new());
        Simulated::start_with(scenario, RunOptions { seed, detail: Detail::Off, ..RunOptions::default() })
    }

    fn start_with(scenario: Scenario, options: RunOptions) -> Result<Simulated, PromptError> {
        if scenario.nemesis.is_some() {
            return Err(PromptError::Nemesis);
        }
        // Like the operator, a session uses the listener that needs no login.
        let bootstrap = plan::endpoints(&scenario, trial_broker::BROKER_PORT);
        let mut endpoints = scenario.registry_ports();
        let registry = endpoints.is_empty().then(|| {
            let (address, config) = trial_schema_registry::lone_instance(&scenario, bootstrap.clone());
            endpoints.push(address.clone());
            OwnRegistry { address, config, node: None, connections: SortedSet::new() }
        });

        let seed = options.seed;
        let wall_ms = WorldConfig::new(seed).wall_start_ms;
        let options = RunOptions { outside: Some(wall_ms), ..options };
        let mut run = Run::new(scenario, options).map_err(failed)?;
        run.run_until(run.warm()).map_err(failed)?;
        Ok(Simulated {
            run,
            host: HostCore::new(seed, CLIENT_ID.to_owned(), Vec::new(), wall_ms),
            executor: Executor::new(executor_config(Access {
                bootstrap,
                registry: endpoints,
                login: Default::default(),
            }))?,
            registry,
            connections: Vec::new(),
            inputs: VecDeque::new(),
        })
    }

    /// Gives access to the run, for example to inject faults.
    pub fn run_mut(&mut self) -> &mut Run {
        &mut self.run
    }

    /// Closes the session's connections, and returns the run.
    pub fn into_run(mut self) -> Run {
        for open in &self.connections {
            self.run.close(open.in_run);
        }
        self.run
    }

    fn handle(&mut self, party: Party, input: Input) -> Result<(), PromptError> {
        let (now, mut effects) = (self.now(), Vec::new());
        let HostCore { disk, node_rng, last_conn, .. } = &mut self.host;
        let io = &mut Io { disk, rng: node_rng, effects: &mut effects, last_conn };
        match (party, &mut self.registry) {
            (Party::Registry, Some(OwnRegistry { node: Some(node), .. })) => node.handle(now, input, io),
            (Party::Registry, Some(OwnRegistry { node, config, .. })) => {
                node.insert(ServiceNode::open(config.clone(), io, now)?).handle(now, input, io);
            }
            _ => self.executor.handle(now, input, io),
        }
        effects.into_iter().for_each(|effect| self.carry_out(party, effect));
        Ok(())
    }

    fn carry_out(&mut self, party: Party, effect: Effect) {
        let Some(effect) = self.carry_out_locally(party, effect) else { return };
        match effect {
            Effect::Connect { conn, to, .. } => {
                match self.run.connect(trial_runner::OutsideHost::Shared, &to) {
                    Some(in_run) => self.connections.push(Connection { party, in_node: conn, in_run }),
                    None => {
                        self.inputs.push_back((party, Input::Closed { conn, reason: CloseReason::Refused }))
                    }
                }
            }
            Effect::Send { conn, message } => {
                let Some(open) = self.connections.iter().find(|open| open.in_node == conn) else { return };
                match message {
                    Message::Request(request) => self.run.request(open.in_run, request).expect(VALID),
                    Message::HttpRequest(request) => {
                        self.run.http_request(open.in_run, *request).expect(VALID)
                    }
                    Message::Response(_) | Message::HttpResponse(_) => {}
                }
            }
            Effect::Close { conn } => {
                let closed = self.connections.extract_if(.., |open| open.in_node == conn);
                closed.for_each(|open| self.run.close(open.in_run));
            }
            _ => {}
        }
    }

    /// Carries out an effect between the executor and the session's own registry, and returns any other.
    fn carry_out_locally(&mut self, party: Party, effect: Effect) -> Option<Effect> {
        let Some(OwnRegistry { address, connections, .. }) = &mut self.registry else { return Some(effect) };
        let peer = if party == Party::Executor { Party::Registry } else { Party::Executor };
        let input = match effect {
            Effect::Connect { conn, to, .. } if to == *address && party == Party::Executor => {
                connections.insert(conn);
                self.inputs.push_back((party, Input::Connected { conn }));
                Input::Accepted { conn, port: to.port }
            }
            Effect::Send { conn, message: Message::HttpRequest(request) } if connections.contains(&conn) => {
                Input::HttpRequest { conn, request }
            }
            Effect::Send { conn, message: Message::HttpResponse(response) }
                if connections.contains(&conn) =>
            {
                Input::HttpResponse { conn, response }
            }
            Effect::Close { conn } if connections.remove(&conn) => {
                Input::Closed { conn, reason: CloseReason::PeerClosed }
            }
            other => return Some(other),
        };
        self.inputs.push_back((peer, input));
        None
    }

    fn receive(&mut self, mut input: Input) {
        if let Input::Connected { conn }
        | Input::Response { conn, .. }
        | Input::HttpResponse { conn, .. }
        | Input::Closed { conn, .. } = &mut input
            && let Some(index) = self.connections.iter().position(|open| open.in_run == *conn)
        {
            let Connection { party, in_node, .. } = self.connections[index];
            *conn = in_node;
            if matches!(input, Input::Closed { .. }) {
                self.connections.swap_remove(index);
            }
            self.inputs.push_back((party, input));
        }
    }

    /// Returns the next timeout, and whose it is.
    fn next_wake(&self) -> (Time, Party) {
        let registry = self.registry.as_ref().and_then(|own| own.node.as_ref()?.poll_timeout());
        let wake = |at: Option<Time>, party| (at.unwrap_or(Time::MAX), party);
        wake(self.executor.poll_timeout(), Party::Executor).min(wake(registry, Party::Registry))
    }
}

impl Backend for Simulated {
    fn now(&self) -> Now {
        self.host.clock.now(self.run.now())
    }

    fn executor(&self) -> &Executor {
        &self.executor
    }

    fn executor_mut(&mut self) -> &mut Executor {
        &mut self.executor
    }

    fn step(&mut self, until: Time) -> Result<(), PromptError> {
        let (wake, waking) = self.next_wake();
        let until = until.min(wake);
        while self.inputs.is_empty() && self.run.now() < until {
            // A run only handles the events of this instant on its way to the next.
            let next = self.run.next_event().unwrap_or(until).clamp(Time(self.run.now().0 + 1), until);
            self.run.run_until(next).map_err(failed)?;
            self.run.arrivals().into_iter().for_each(|input| self.receive(input));
        }
        let next = self.inputs.pop_front().or((wake <= self.run.now()).then_some((waking, Input::Timeout)));
        next.map_or(Ok(()), |(party, input)| self.handle(party, input))
    }

    fn check_memory(&self) -> Result<(), PromptError> {
        super::check_memory()
    }

    fn is_simulated(&self) -> bool {
        true
    }

    fn kafka(&self) -> Option<KafkaVersion> {
        Some(self.run.scenario.behavior().kafka())
    }

    fn is_load_over(&self) -> bool {
        self.run.is_load_over()
    }

    fn has_schemas(&self) -> bool {
        self.registry.as_ref().is_none_or(|own| own.node.is_some())
    }

    fn executor_and_others(&mut self) -> (&mut Executor, Vec<&Instance>) {
        let nodes = self.run.service_nodes().filter_map(|node| node.downcast());
        (&mut self.executor, nodes.flat_map(QueryNode::instances).collect())
    }
}
