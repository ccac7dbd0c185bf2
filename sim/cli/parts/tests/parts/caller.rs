//! `[[caller]]`: a simulated client of a counter, which asks for a number every 100 ms of the load.

use serde::Deserialize;
use trial_node::{ConnId, Endpoint, Input, Io, Node, Now, OpenError, Span, Time};
use trial_service_api::{
    Deployment, Inventory, Manifest, Problem, Process, ScenarioView, Service, ServiceHost, Spanned,
};
use trial_wire::http::{HttpRequest, Method};

pub struct Callers;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CallerEntry {}

impl Service for Callers {
    type Entry = CallerEntry;
    type Expected = ();

    const MANIFEST: Manifest = Manifest::new("caller", "callers");

    fn deploy(
        &self,
        _: Vec<Spanned<CallerEntry>>,
        _: Vec<()>,
        scenario: &dyn ScenarioView,
    ) -> Result<Box<dyn Deployment>, Problem> {
        let ports =
            scenario.deployments("counter").into_iter().flat_map(|(_, counters)| counters.open_ports());
        let callers = ports.map(|server| Caller {
            host: format!("{}-client", server.host),
            server,
            next_at: Time::ZERO + scenario.warmup(),
            stop_at: Time::ZERO + scenario.duration(),
            conn: None,
        });
        Ok(Box::new(CallerDeployment(callers.collect())))
    }
}

#[derive(Debug)]
struct CallerDeployment(Vec<Caller>);

impl Deployment for CallerDeployment {
    fn inventory(&self) -> Inventory {
        let hosts = self.0.iter().map(|it| ServiceHost { name: it.host.clone(), has_disk: false });
        Inventory { hosts: hosts.collect(), ..Inventory::default() }
    }

    fn processes(&self, _: &dyn ScenarioView) -> Vec<Process> {
        self.0.iter().map(|it| Process::new::<Caller>(it.host.clone(), Vec::new(), it.clone())).collect()
    }
}

/// Asks on a new connection each time, and gives up on the one before.
#[derive(Clone, Debug)]
struct Caller {
    host: String,
    server: Endpoint,
    next_at: Time,
    stop_at: Time,
    conn: Option<ConnId>,
}

impl Node for Caller {
    type Config = Caller;

    fn open(caller: Caller, _: &mut Io<'_>, _: Now) -> Result<Caller, OpenError> {
        Ok(caller)
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        match input {
            Input::Timeout => {
                if let Some(old) = self.conn.replace(io.connect(self.server.clone())) {
                    io.close(old);
                }
                self.next_at = now.mono + Span::from_millis(100);
            }
            Input::Connected { conn } => {
                io.http_request(conn, HttpRequest::new(Method::POST, "/series/seats", ""))
            }
            _ => {}
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        (self.next_at < self.stop_at).then_some(self.next_at)
    }
}
