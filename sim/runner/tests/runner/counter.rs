//! A whole service in one file, to copy from: `[[counter]]` hands out numbers over HTTP, and none may come twice.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use trial_node::{
    ConnId, Endpoint, Input, Io, Node, Now, OpenError, Pending, Property, PropertyInfo, ServiceProperty,
    Span, Symptom, Time,
};
use trial_reports::layout::{Block, Section, Summary};
use trial_reports::{Expectation, Presentation, ServiceRecord, Subject};
use trial_service::{
    CauseScope, Deployment, Findings, Inventory, Manifest, Problem, Process, RunView, ScenarioView, Service,
    ServiceHost, ServiceNode, ServiceViolation, Spanned, WatchOptions, Watcher,
};
use trial_sorted::SortedSet;
use trial_wire::http::{HttpRequest, HttpResponse, Method, StatusCode};

const PORT: u16 = 8080;
const FILE: &str = "next";

const UNIQUE: Property = Property::Service(&ServiceProperty {
    name: "unique-number",
    harm: "a counter gave a number twice",
    rank: 0,
    caused_like: Property::Duplicate,
});

// The table in the scenario file

pub struct Counters;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CounterEntry {
    name: String,
    /// True if it keeps its count on disk.
    #[serde(default)]
    durable: bool,
    /// The time between its client's requests. Defaults to 100 ms.
    #[serde(default, with = "trial_text::quantity::span::option")]
    ask_every: Option<Span>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ExpectedCounter {
    answered_min: u64,
}

impl Service for Counters {
    type Entry = CounterEntry;
    type Expected = ExpectedCounter;

    const MANIFEST: Manifest = Manifest {
        properties: &[PropertyInfo { property: UNIQUE, about: "No number comes twice.", source: "counting" }],
        ..Manifest::new("counter", "counters")
    };

    fn deploy(
        &self,
        entries: Vec<Spanned<CounterEntry>>,
        expected: Vec<ExpectedCounter>,
        _: &dyn ScenarioView,
    ) -> Result<Box<dyn Deployment>, Problem> {
        Ok(Box::new(CounterDeployment { entries, expected }))
    }
}

#[derive(Debug)]
struct CounterDeployment {
    entries: Vec<Spanned<CounterEntry>>,
    expected: Vec<ExpectedCounter>,
}

impl Deployment for CounterDeployment {
    fn inventory(&self) -> Inventory {
        let hosts = self.entries.iter().map(Spanned::get_ref).flat_map(|CounterEntry { name, .. }| {
            [
                ServiceHost { name: name.clone(), has_disk: true },
                ServiceHost { name: format!("{name}-client"), has_disk: false },
            ]
        });
        Inventory { hosts: hosts.collect(), ..Inventory::default() }
    }

    fn check(&self, _: &dyn ScenarioView) -> Vec<Problem> {
        let unnamed = self.entries.iter().filter(|entry| entry.get_ref().name.is_empty());
        unnamed.map(|entry| Problem::new(entry.span().start, "name", "name: must not be empty")).collect()
    }

    fn processes(&self, scenario: &dyn ScenarioView) -> Vec<Process> {
        let processes = self.entries.iter().map(Spanned::get_ref).flat_map(
            |CounterEntry { name, durable, ask_every }| {
                let client = Client {
                    server: Endpoint::new(name.clone(), PORT),
                    next_at: Time::ZERO + scenario.warmup(),
                    stop_at: Time::ZERO + scenario.duration(),
                    every: ask_every.unwrap_or(Span::from_millis(100)),
                    conn: None,
                    answer: None,
                };
                [
                    Process::new::<Server>(name.clone(), vec![PORT], *durable),
                    Process::new::<Client>(format!("{name}-client"), Vec::new(), client),
                ]
            },
        );
        processes.collect()
    }

    fn watcher(self: Arc<Self>, _: WatchOptions) -> Box<dyn Watcher> {
        Box::new(CounterWatcher { deployment: self, seen: SortedSet::new(), repeated: Vec::new() })
    }
}

// The nodes

#[derive(Clone, Debug)]
struct Server {
    durable: bool,
    next: u64,
}

impl Node for Server {
    type Config = bool;

    fn open(durable: bool, io: &mut Io<'_>, _: Now) -> Result<Server, OpenError> {
        // The file has one byte for each number that was given.
        let file = io.disk.open(FILE, true)?;
        Ok(Server { durable, next: io.disk.len(file) })
    }

    fn handle(&mut self, _: Now, input: Input, io: &mut Io<'_>) {
        let Input::HttpRequest { conn, request } = input else { return };
        if request.method != Method::POST || request.target != "/next" {
            return io.http_respond(conn, HttpResponse::new(StatusCode::NOT_FOUND, ""));
        }

        if self.durable
            && io.disk.open(FILE, true).and_then(|file| io.disk.append(file, &["x".into()])).is_err()
        {
            return io.http_respond(conn, HttpResponse::new(StatusCode::INTERNAL_SERVER_ERROR, ""));
        }
        io.http_respond(conn, HttpResponse::new(StatusCode::OK, self.next.to_string()));
        self.next += 1;
    }

    fn poll_timeout(&self) -> Option<Time> {
        None
    }
}

/// Asks on a new connection each time, and gives up on the one before.
#[derive(Clone, Debug)]
struct Client {
    server: Endpoint,
    next_at: Time,
    stop_at: Time,
    every: Span,
    conn: Option<ConnId>,
    /// The number that came in the last step.
    answer: Option<u64>,
}

impl Node for Client {
    type Config = Client;

    fn open(client: Client, _: &mut Io<'_>, _: Now) -> Result<Client, OpenError> {
        Ok(client)
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.answer = None;
        match input {
            Input::Timeout => {
                if let Some(old) = self.conn.replace(io.connect(self.server.clone())) {
                    io.close(old);
                }
                self.next_at = now.mono + self.every;
            }
            Input::Connected { conn } => io.http_request(conn, HttpRequest::new(Method::POST, "/next", "")),
            Input::HttpResponse { response, .. } => {
                self.answer = str::from_utf8(&response.body).ok().and_then(|number| number.parse().ok());
            }
            _ => {}
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        (self.next_at < self.stop_at).then_some(self.next_at)
    }
}

// The watcher and its report

#[derive(Clone)]
struct CounterWatcher {
    deployment: Arc<CounterDeployment>,
    seen: SortedSet<(String, u64)>,
    repeated: Vec<ServiceViolation>,
}

impl Watcher for CounterWatcher {
    fn node_stepped(&mut self, at: Time, node: &ServiceNode) {
        if let Some(Client { server, answer: Some(number), .. }) = node.downcast()
            && !self.seen.insert((server.host.to_string(), *number))
        {
            let evidence = vec![format!("{} gave {number} again", server.host)];
            self.repeated.push(ServiceViolation {
                property: UNIQUE,
                at,
                evidence,
                causes: CauseScope::Cluster,
            });
        }
    }

    fn pending(&self, _: &dyn RunView) -> Vec<Pending> {
        let silent = Pending::new(Symptom::ServiceStarting, "no counter has answered yet");
        Vec::from_iter(self.seen.is_empty().then_some(silent))
    }

    fn violations(&mut self, _: &dyn RunView, _: bool) -> Vec<ServiceViolation> {
        // The later ones only repeat the first.
        Vec::from_iter(self.repeated.first().cloned())
    }

    fn findings(&mut self, _: &dyn RunView) -> Findings {
        let answered = (self.seen.len() + self.repeated.len()) as u64;
        let expectations =
            self.deployment.expected.iter().map(|ExpectedCounter { answered_min }| Expectation {
                what: format!("counters answer at least {answered_min} times"),
                met: answered >= *answered_min,
                found: format!("{answered} times"),
                subject: Subject::Other,
            });

        let record = ServiceRecord::new(Counters::MANIFEST.plural, CounterRecord { answered });
        Findings { expectations: expectations.collect(), record: Some(record), ..Findings::default() }
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub struct CounterRecord {
    pub answered: u64,
}

impl Presentation for CounterRecord {
    fn summarize(&self, summary: &mut Summary) {
        summary.line("counters", format!("{} answers", self.answered));
    }

    fn sections(&self) -> Vec<Section> {
        let text = format!("The counters gave {} answers.", self.answered);
        vec![Section::new("counters", "Counters", vec![Block::paragraph(text)])]
    }
}
