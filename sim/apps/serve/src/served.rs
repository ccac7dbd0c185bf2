//! Lets the server drive a scenario's run.
//!
//! The scenario's load ends with the session, so the report covers the time that the user saw. More is simulated only
//! if the scenario has more to do: a later fault or admin step, a `promise`, something that `[expect]` must see happen,
//! or a service that makes load.

use bytes::Bytes;
use trial_monitoring::Monitored;
use trial_monitoring::prometheus::Unanswered;
use trial_node::{ConnId, Endpoint, Input, Request, Time};
use trial_reports::GivenError;
use trial_reports::live::Live;
use trial_runner::{OutsideHost, PreparedRun, Run, RunError};
use trial_scenarios::Scenario;
use trial_wire::http::{HttpError, HttpRequest};
use trial_wire::message::MessageError;

use crate::duplicates::{self, Reply, Resends, Strictness, TestCall, TestWatch};
use crate::hints::VersionHints;
use crate::observer::{Observer, Sighting};
use crate::patterns::pattern_notes;
use crate::session::{self, RecordedCheckpoint};
use crate::{
    BrokerListeners, CertificateLogin, ControlCommand, FaultId, Limits, ListenerState, Scrape, ServedCluster,
};

/// A run as a [`ServedCluster`].
pub struct ServedRun {
    /// The run.
    pub run: Run,
    on_failure: fn(&str, &str),
    hints: VersionHints,
    on_hint: Option<fn(&str)>,
    on_error: fn(&GivenError),
    resends: Option<Box<Resends>>,
    tests: Option<Box<TestWatch>>,
    observer: Option<Box<Observer>>,
}

impl ServedRun {
    /// Sets up a run without starting it. The cluster's clock starts at `wall_start_ms` since the Unix epoch.
    ///
    /// # Errors
    /// [`RunError`].
    pub fn new(prepared: PreparedRun, wall_start_ms: i64) -> Result<ServedRun, RunError> {
        let mut run = prepared.open_to_clients(wall_start_ms)?;
        run.hash_batches(session::BATCH_HASHING);
        Ok(ServedRun::of(run))
    }

    pub(crate) fn of(run: Run) -> ServedRun {
        ServedRun {
            run,
            on_failure: |_, _| (),
            hints: VersionHints::default(),
            on_hint: None,
            on_error: |_| (),
            resends: None,
            tests: None,
            observer: None,
        }
    }

    /// Calls `tell` with the host and the reason whenever a process dies or fails to start.
    pub fn report_failures(&mut self, tell: fn(&str, &str)) {
        self.run.collect_failures();
        self.on_failure = tell;
    }

    /// Calls `tell` once for each client that seems to need another version of Kafka.
    pub fn report_hints(&mut self, tell: fn(&str)) {
        self.on_hint = Some(tell);
    }

    /// Calls `tell` when a real client gets an error that is not routine, once for each reason and place.
    pub fn report_errors(&mut self, tell: fn(&GivenError)) {
        self.run.collect_errors();
        self.on_error = tell;
    }

    /// Starts to look for the records that a client's retry writes twice.
    pub fn watch_resends(&mut self) {
        self.resends = Some(Box::default());
    }

    /// Describes those records, in one line for each client.
    pub fn duplicates(&self) -> Vec<String> {
        self.resends.iter().flat_map(|resends| resends.in_words()).collect()
    }

    /// Starts to look for duplicates in the tests that [`TestCall`] announces. That changes requests, so the session cannot be recorded.
    pub fn watch_tests(&mut self, strictness: Strictness) {
        self.tests = Some(Box::new(TestWatch::new(strictness)));
    }

    /// Calls `report` once for each thing that a client shows of itself. That changes requests too.
    pub fn observe(&mut self, report: Box<dyn FnMut(&Sighting)>) {
        self.observer = Some(Box::new(Observer::new(report)));
    }

    /// Says how much the search for duplicates has tried, if any test has run.
    pub fn tests_summary(&self) -> Option<String> {
        self.tests.as_ref()?.summary()
    }

    /// Returns the hints that were not yet reported, without waiting for silent clients any longer.
    pub fn last_hints(&self) -> Vec<String> {
        self.hints.clone().take(None)
    }

    /// Describes each client that Kafka 4 would cut off, with the requests that are too old.
    pub fn old_clients(&self) -> Vec<String> {
        self.hints.old_clients()
    }

    fn closed(&mut self, conn: ConnId) {
        self.hints.closed(conn);
        self.resends.iter_mut().for_each(|resends| resends.closed(conn));
        self.tests.iter_mut().for_each(|tests| tests.closed(conn));
        self.observer.iter_mut().for_each(|observer| observer.closed(conn));
    }

    fn report_duplicates(&mut self) {
        let found = self.tests.as_mut().map(|tests| tests.take_duplicates()).unwrap_or_default();
        if let Some(observer) = &mut self.observer {
            found.into_iter().for_each(|duplicate| observer.report(Sighting::Duplicate(duplicate)));
        }
    }
}

impl BrokerListeners {
    /// Describes the listeners of a run's brokers.
    pub fn of(run: &Run) -> BrokerListeners {
        let mut listeners = BrokerListeners::open(run.bootstrap());
        let config = run.broker_config();
        listeners.before_login =
            (!config.sasl_enabled_mechanisms.is_empty()).then_some(config.sasl_server_max_receive_size);

        if run.is_secured() {
            listeners.other_ports = vec![trial_broker::BROKER_PORT, trial_broker::TLS_PORT];
            listeners.certified =
                Some(CertificateLogin { port: trial_broker::TLS_PORT, login: trial_broker::tls_login });
        }
        listeners
    }
}

impl ServedCluster for ServedRun {
    type Error = RunError;

    fn scenario(&self) -> Option<&Scenario> {
        Some(&self.run.scenario)
    }

    fn now(&self) -> Time {
        self.run.now()
    }

    fn next_event(&self) -> Option<Time> {
        let look = self.tests.as_ref().and_then(|tests| tests.next_look(self.run.now()));
        self.run.next_event().into_iter().chain(look).min()
    }

    fn run_until(&mut self, until: Time) -> Result<(), RunError> {
        let ran = self.run.run_until(until);
        for (host, why) in self.run.take_failures() {
            (self.on_failure)(&host, &why);
        }
        self.run.take_errors().iter().for_each(self.on_error);
        if let Some(tell) = self.on_hint {
            self.hints.take_warnings().iter().for_each(|warning| tell(warning));
            self.hints.take(Some(self.run.now())).iter().for_each(|hint| tell(hint));
        }
        ran
    }

    fn listener(&self, from: OutsideHost, broker: &Endpoint) -> ListenerState {
        if !self.run.is_reachable(from, broker) {
            return ListenerState::Silent;
        }
        if self.run.has_service_at(broker) {
            return ListenerState::Accepting(Limits::NONE);
        }
        self.run.effective_config(broker).map_or(ListenerState::Refusing, |config| {
            ListenerState::Accepting(Limits {
                connections: config.max_connections,
                connections_per_ip: config.max_connections_per_ip,
                overrides: config.max_connections_per_ip_overrides.clone(),
            })
        })
    }

    fn connect(&mut self, from: OutsideHost, to: &Endpoint) -> Option<ConnId> {
        let conn = self.run.connect(from, to)?;
        if let Some(config) = self.run.effective_config(to) {
            self.hints.opened(conn, config.behavior.kafka(), config.unstable_api_versions_enable);
        }
        Some(conn)
    }

    fn request(&mut self, conn: ConnId, mut request: Request, _frame: Bytes) -> Result<(), MessageError> {
        if let Some(observer) = &mut self.observer {
            observer.request(conn, &mut request);
        }
        self.hints.request(conn, &request)?;
        if let Some(tests) = &mut self.tests {
            tests.request(self.run.now(), conn, &mut request);
        }
        if let Some(resends) = &mut self.resends {
            resends.request(conn, &request);
        }
        self.run.request(conn, request)
    }

    fn http_request(&mut self, conn: ConnId, request: HttpRequest) -> Result<(), HttpError> {
        if let Some(tell) = self.on_hint {
            pattern_notes(&request).iter().for_each(|note| tell(note));
        }
        self.run.http_request(conn, request)
    }

    fn close(&mut self, conn: ConnId) {
        self.closed(conn);
        self.run.close(conn);
    }

    fn note_unsupported(&mut self, hint: String) {
        self.hints.push(hint);
    }

    fn unread(&self, conn: ConnId) -> u64 {
        self.run.unread(conn)
    }

    fn arrivals(&mut self) -> Vec<Input> {
        let now = self.run.now();
        let mut arrivals = self.run.arrivals();
        for input in &mut arrivals {
            match input {
                Input::Response { conn, response } => {
                    self.hints.response(now, *conn, &response.body);
                    if let Some(observer) = &mut self.observer {
                        observer.response(*conn, response);
                    }
                    if let Some(resends) = &mut self.resends {
                        resends.response(*conn, response, &mut self.run);
                    }
                    if let Some(tests) = &mut self.tests {
                        tests.response(now, *conn, response);
                    }
                }
                Input::Closed { conn, .. } => self.closed(*conn),
                _ => {}
            }
        }

        if let Some(tests) = &mut self.tests {
            tests.look(now);
        }
        self.report_duplicates();
        arrivals
    }

    fn test_call(&mut self, call: TestCall, reply: Reply) {
        match &mut self.tests {
            Some(tests) => tests.call(self.run.now(), call, reply),
            None => drop(reply.send(Err(duplicates::SWITCHED_OFF.to_owned()))),
        }
        self.report_duplicates();
    }

    fn execute(&mut self, order: &ControlCommand) -> Result<String, String> {
        let done = match order {
            ControlCommand::Fault(fault) => self.run.inject_by_hand(fault),
            ControlCommand::Heal(FaultId(id)) => self.run.heal_by_hand(*id),
            ControlCommand::HealAll => self.run.heal_all_by_hand(),
            ControlCommand::CancelManualFaults => self.run.call_off_by_hand(),
            ControlCommand::EndSession => {
                self.run.end_session();
                Ok(().into())
            }
            ControlCommand::AppExited(instance) => self.run.app_exited(*instance).map(Into::into),
            ControlCommand::RestartApp(instance) => self.run.restart_app(*instance).map(Into::into),
        };
        done.map(|done| done.to_string())
    }

    fn state(&self) -> String {
        self.run.state().to_string()
    }

    fn live(&mut self) -> Live {
        self.run.live()
    }

    fn scrape(&self, target: usize) -> Scrape {
        match self.run.scrape(target) {
            Ok(text) => Scrape::Metrics(text),
            Err(Unanswered::Refused) => Scrape::Refused,
            Err(Unanswered::Silent) => Scrape::Silent,
        }
    }

    fn checkpoint(&self, index: usize) -> Option<RecordedCheckpoint> {
        let (event, at, hash) = self.run.checkpoint(index)?;
        Some(RecordedCheckpoint { event, at, hash })
    }
}
