//! A whole service in one file, to copy from: `[[counter]]` hands out numbers over HTTP, and keeps them in a topic.
//! No number may come twice. Two entries break that rule, because they elect no leader.
//!
//! To run it as a service of the binary:
//!
//! 1. Copy this file to `src/lib.rs` of a new crate `trial-counter`, in a folder `counter` under `sim/services`. It
//!    takes its package's fields and its lints from the workspace, and depends on `serde`, `trial-client`, `trial-kit`,
//!    `trial-node`, `trial-run-record`, `trial-service-api`, `trial-sorted` and `trial-wire`.
//! 2. Add the crate to `[dependencies]` in `sim/cli/parts/Cargo.toml`.
//! 3. Add `.with(trial_counter::Counters)` at the end of the list in `sim/cli/parts/src/services.rs`, and
//!    `.with_stand_in(plain("counter", "counters"), &["unique-number"])` at the end of
//!    `sim/runner/src/built_in/stand_ins.rs`. Add its tables and its record to the lists in `sim/cli/json-schemas`, and
//!    renew the schemas.
//! 4. Write `tickets.toml` with `duration = "10s"`, `cluster = { nodes = 3 }` and `counter = [{ name = "tickets" }]`.
//! 5. Run `cargo run --profile quick -- serve tickets.toml`. It prints `counter.url=http://127.0.0.1:8090`, and
//!    `curl -X POST http://127.0.0.1:8090/series/seats` answers 1, then 2.
//! 6. To see the state survive, set `duration = "30s"`, and add a fault with `at = "15s"`, `kill = "tickets"` and
//!    `for = "3s"`. The 5 s of warm-up are over when the URL appears, so the host dies 10 s after that.
//!
//! `trial test` with this scenario and `--out` gives your application the address in `COUNTER_URL`. `trial run` also
//! needs a `[[topic]]`. Nobody calls the port there unless you add a simulated client, such as
//! `sim/cli/parts/tests/parts/caller.rs`. The head of `trial_service_api` describes each part of a service.

use std::collections::VecDeque;
use std::sync::Arc;
use std::task::Poll;

use serde::{Deserialize, Serialize};
use trial_client::network::NetworkConfig;
use trial_kit::http::{Route, RouteError, Target};
use trial_kit::log::{Entry, LogConfig, Ticket, TopicLog};
use trial_node::{
    ConnId, Endpoint, HaltReason, Input, Io, Node, Now, OpenError, Pending, Property, PropertyInfo,
    ServiceProperty, Signal, Symptom, Time,
};
use trial_run_record::layout::{Block, Section, Summary};
use trial_run_record::{Expectation, ExpectationId, Presentation, ServiceRecord, Subject};
use trial_service_api::{
    CauseScope, Deployment, Findings, HttpPort, Inventory, Manifest, Problem, Process, RunView, ScenarioView,
    Service, ServiceHost, ServiceNode, ServiceViolation, Spanned, WatchOptions, Watcher,
};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::http::{HttpRequest, HttpResponse, StatusCode};

const PORT: u16 = 8090;
const TOPIC: &str = "_counters";

const UNIQUE: Property = Property::Service(&ServiceProperty {
    name: "unique-number",
    harm: "a counter gave a number twice",
    rank: 0,
    caused_like: Property::Duplicate,
});

// The table in the scenario file

/// Runs counters beside a cluster.
pub struct Counters;

/// One `[[counter]]`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CounterEntry {
    /// Its host.
    name: String,
    /// The user as whom it logs in to Kafka.
    user: Option<String>,
}

/// One `[[expect.counters]]`.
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
        port: Some(HttpPort::new(PORT, "COUNTER_URL")),
        ..Manifest::new("counter", "counters")
    };

    fn deploy(
        &self,
        entries: Vec<Spanned<CounterEntry>>,
        expected: Vec<ExpectedCounter>,
        scenario: &dyn ScenarioView,
    ) -> Result<Box<dyn Deployment>, Problem> {
        let mut configs = Vec::new();
        for entry in entries {
            let CounterEntry { name, user } = entry.get_ref();
            if name.is_empty() {
                return Err(Problem::new(entry.span().start, "name", "name: must not be empty"));
            }
            configs.push(CounterConfig {
                host: scenario.own_name(name),
                bootstrap: scenario.bootstrap(),
                network: scenario.network(user.as_deref(), entry.span().start)?,
                log: LogConfig::compacted(TOPIC, scenario.broker_count().min(3) as i16),
            });
        }
        Ok(Box::new(CounterDeployment { configs, expected }))
    }
}

#[derive(Debug)]
struct CounterDeployment {
    configs: Vec<CounterConfig>,
    expected: Vec<ExpectedCounter>,
}

impl Deployment for CounterDeployment {
    fn inventory(&self) -> Inventory {
        let hosts = self.configs.iter().map(|it| ServiceHost { name: it.host.clone(), has_disk: false });
        Inventory { hosts: hosts.collect(), internal_topics: vec![(TOPIC.into(), 1)], ..Inventory::default() }
    }

    fn processes(&self, _: &dyn ScenarioView) -> Vec<Process> {
        self.configs
            .iter()
            .map(|it| Process::new::<Counter>(it.host.clone(), vec![PORT], it.clone()))
            .collect()
    }

    fn open_ports(&self) -> Vec<Endpoint> {
        self.configs.iter().map(|it| Endpoint::new(it.host.clone(), PORT)).collect()
    }

    fn watcher(self: Arc<Self>, _: WatchOptions) -> Box<dyn Watcher> {
        Box::new(CounterWatcher { deployment: self, seen: SortedSet::new(), repeated: Vec::new() })
    }
}

// The node

#[derive(Clone, Debug)]
struct CounterConfig {
    host: String,
    bootstrap: Vec<Endpoint>,
    network: NetworkConfig,
    log: LogConfig,
}

#[derive(Clone, Debug)]
struct Counter {
    log: TopicLog,
    /// The last number of each series. Only replaying the log changes it.
    last: SortedMap<String, u64>,
    /// Requests are served one at a time, so that each sees the write before it.
    waiting: VecDeque<(ConnId, HttpRequest)>,
    writing: Option<(ConnId, Ticket, Number)>,
    /// The number that it gave in the last step, for the watcher.
    given: Option<Number>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Number {
    series: String,
    value: u64,
}

enum Action {
    Show,
    Draw,
}

static ROUTES: &[Route<Action>] = trial_kit::routes! {
    GET "series/{name}" => Action::Show,
    POST "series/{name}" => Action::Draw,
};

impl Node for Counter {
    type Config = CounterConfig;

    fn open(config: CounterConfig, _: &mut Io<'_>, _: Now) -> Result<Counter, OpenError> {
        let log = TopicLog::new(config.log, &config.host, &config.bootstrap, config.network)?;
        Ok(Counter { log, last: SortedMap::new(), waiting: VecDeque::new(), writing: None, given: None })
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        match input {
            Input::HttpRequest { conn, request } => self.waiting.push_back((conn, *request)),
            Input::Signal(Signal::Terminate) => return io.halt(HaltReason::Shutdown),
            other => self.log.handle(now, other, io),
        }
        self.log.replay(now, io, &mut |record| {
            let [key, value] = [record.key, record.value].map(|bytes| str::from_utf8(bytes?).ok());
            self.last.extend(key.map(str::to_owned).zip(value.and_then(|text| text.parse::<u64>().ok())));
        });

        self.given = self.finish_write(io);
        while self.log.is_loaded()
            && self.writing.is_none()
            && let Some((conn, request)) = self.waiting.pop_front()
        {
            self.serve(conn, &request, io);
        }
        self.log.poll(now, io);
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.log.poll_timeout()
    }
}

impl Counter {
    fn serve(&mut self, conn: ConnId, request: &HttpRequest, io: &mut Io<'_>) {
        let mut target = Target::new(&request.target);
        let action = target.route(&request.method, ROUTES);
        let series = target.segment("{name}").unwrap_or_default().to_owned();
        let last = self.last.get(&series).copied().unwrap_or(0);

        let response = match action {
            Ok(Action::Draw) => {
                let value = last.saturating_add(1);
                let ticket = self.log.write(vec![Entry::new(series.clone(), value)]);
                self.writing = Some((conn, ticket, Number { series, value }));
                return;
            }
            Ok(Action::Show) => HttpResponse::new(StatusCode::OK, last.to_string()),
            Err(RouteError::NotFound) => HttpResponse::new(StatusCode::NOT_FOUND, ""),
            Err(RouteError::WrongMethod) => HttpResponse::new(StatusCode::METHOD_NOT_ALLOWED, ""),
        };
        io.http_respond(conn, response);
    }

    /// Answers once the write has been read back or has failed. Returns the number that it gave.
    fn finish_write(&mut self, io: &mut Io<'_>) -> Option<Number> {
        let (_, ticket, _) = self.writing.as_ref()?;
        let Poll::Ready(outcome) = self.log.outcome(*ticket) else { return None };

        let (conn, _, number) = self.writing.take()?;
        if outcome.is_err() {
            io.http_respond(conn, HttpResponse::new(StatusCode::SERVICE_UNAVAILABLE, ""));
            return None;
        }
        io.http_respond(conn, HttpResponse::new(StatusCode::OK, number.value.to_string()));
        Some(number)
    }
}

// The watcher and its report

#[derive(Clone)]
struct CounterWatcher {
    deployment: Arc<CounterDeployment>,
    seen: SortedSet<Number>,
    repeated: Vec<ServiceViolation>,
}

impl Watcher for CounterWatcher {
    fn node_stepped(&mut self, at: Time, node: &ServiceNode) {
        if let Some(Counter { given: Some(number), .. }) = node.downcast()
            && !self.seen.insert(number.clone())
        {
            let evidence = vec![format!("number {} of {} came again", number.value, number.series)];
            self.repeated.push(ServiceViolation {
                property: UNIQUE,
                at,
                evidence,
                causes: CauseScope::Service,
            });
        }
    }

    fn pending(&self, run: &dyn RunView) -> Vec<Pending> {
        let mut loading = run.processes();
        loading.retain(|it| it.node.downcast::<Counter>().is_some_and(|node| !node.log.is_loaded()));
        loading
            .iter()
            .map(|it| Pending::new(Symptom::ServiceStarting, format!("{} is loading", it.host)))
            .collect()
    }

    fn violations(&mut self, _: &dyn RunView, _: bool) -> Vec<ServiceViolation> {
        // The later ones only repeat the first.
        Vec::from_iter(self.repeated.first().cloned())
    }

    fn findings(&mut self, _: &dyn RunView) -> Findings {
        let answered = (self.seen.len() + self.repeated.len()) as u64;
        let expectations =
            self.deployment.expected.iter().map(|ExpectedCounter { answered_min }| Expectation {
                id: ExpectationId::key("counters.answered_min").bounded(*answered_min),
                what: format!("counters answer at least {answered_min} times"),
                met: answered >= *answered_min,
                found: format!("{answered} times"),
                subject: Subject::Other,
            });

        let record = ServiceRecord::new(Counters::MANIFEST.plural, CounterRecord { answered });
        Findings { expectations: expectations.collect(), record: Some(record), ..Findings::default() }
    }
}

#[derive(Debug, Serialize)]
struct CounterRecord {
    answered: u64,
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
