//! Follows the workers of `[connect]`, and judges the expectations about them.

use std::sync::Arc;

use trial_node::view::BrokerView;
use trial_node::{Disk, DiskError, Pending, Span, Time, TopicPartition};
use trial_run_record::promise::Stage;
use trial_run_record::{
    Expectation, ExpectationId, Mishandled, Mishandling, Reservation, ReservationKind, ServiceRecord,
    Subject, SuspectSetting,
};
use trial_service_api::{
    Findings, GroupProgress, OriginalEvent, RunView, Service, ServiceNode, ServiceSuspect, ServiceViolation,
    WatchedStep, Watcher,
};
use trial_text::format::counted;

use super::reservations::gaps;
use super::suspects::{intolerance, no_restart};
use super::table::{ExpectedConnect, ExpectedConnector};
use super::{Connect, ConnectDeployment};
use crate::store::{Job, State};
use crate::task::{self, sink_group};
use crate::watch::{ConnectRecord, ConnectorRecord, LastingFailure, topics_read};
use crate::{Herder, HerderEvent, Worker, WorkersWatch};

#[derive(Clone)]
pub(super) struct ConnectWatcher {
    deployment: Arc<ConnectDeployment>,
    workers: WorkersWatch,
    failures: Vec<LastingFailure>,
    reservations: Vec<Reservation>,
}

impl ConnectWatcher {
    pub fn new(deployment: Arc<ConnectDeployment>) -> ConnectWatcher {
        ConnectWatcher {
            workers: WorkersWatch::new(
                deployment.hosts.clone(),
                &deployment.settings,
                deployment.connectors.declared(),
            ),
            deployment,
            failures: Vec::new(),
            reservations: Vec::new(),
        }
    }

    /// Notes the stand-ins of connectors that clients have created or changed. The inventory has the scenario's own.
    fn note_gaps(&mut self, herder: &Herder) {
        for event in herder.events() {
            let HerderEvent::Reported { job: Job::Connector(name), state: State::Running, .. } = event else {
                continue;
            };
            let is_own = self.deployment.hosts.contains(&herder.config().host);
            let Some(stored) = herder.configs().connectors.get(name).filter(|_| is_own) else { continue };

            let validation = task::validate(&stored.config, &herder.config().tasks);
            for gap in gaps(&format!("connector {name}"), &validation) {
                if !self.reservations.contains(&gap) && !self.deployment.inventory.reservations.contains(&gap)
                {
                    self.reservations.push(gap);
                }
            }
        }
    }

    /// Judges the expectations, and accounts for each downtime that is too long.
    fn judge(&self, run: &dyn RunView, record: &ConnectRecord, findings: &mut Findings) {
        let ConnectDeployment { expected, connectors, .. } = &*self.deployment;
        findings.expectations.extend(expected.iter().flat_map(|expected| of_workers(expected, record)));

        for expected in &connectors.expected {
            let names = connectors.declared().iter().map(|declared| &declared.name);
            for name in names.filter(|name| expected.name.as_ref().is_none_or(|wanted| wanted == *name)) {
                let longest_down_ns = self.workers.unstarted_for(run, name).0;
                let unseen =
                    ConnectorRecord { name: name.clone(), longest_down_ns, ..ConnectorRecord::default() };
                let found =
                    record.connectors.iter().find(|connector| connector.name == *name).unwrap_or(&unseen);
                findings.expectations.extend(of_connector(expected, found));

                let Some(down) =
                    of_time("connectors.down_max", name, "is down", expected.down_max, found.longest_down_ns)
                else {
                    continue;
                };
                if !down.met {
                    let delay = self.deployment.rebalance_delay().map(blamed);
                    findings.accounts.extend(self.workers.downtime_account(run, name, &down, delay));
                }
                findings.expectations.push(down);
            }
        }
    }
}

impl Watcher for ConnectWatcher {
    fn node_stepped(&mut self, at: Time, node: &ServiceNode) {
        self.workers.node_stepped(at, node);
        if let Some(Worker { herder, .. }) = node.downcast() {
            self.note_gaps(herder);
        }
    }

    fn original_acted(&mut self, at: Time, host: &str, event: OriginalEvent<'_>) {
        self.workers.original_acted(at, host, event);
    }

    fn broker_stepped(
        &mut self,
        step: &WatchedStep<'_>,
        broker: &dyn BrokerView,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        self.workers.broker_stepped(step.at, broker, disk);
        Ok(())
    }

    fn sample(&mut self, run: &dyn RunView) {
        self.workers.sample(run);
    }

    fn progress(&self, run: &dyn RunView) -> Vec<GroupProgress> {
        let ConnectDeployment { connectors, properties, inventory, .. } = &*self.deployment;
        let sinks = connectors.declared().iter().filter_map(|connector| {
            let group = Some(sink_group(&connector.name, &connector.config, properties))
                .filter(|group| inventory.groups.contains(group))?;

            let topics = topics_read(&connector.config, run);
            let positions = self.workers.sink_positions(run, &connector.name);
            Some(GroupProgress { group, topics, starts_at_end: false, positions })
        });
        sinks.collect()
    }

    fn hosts_reading(&self, run: &dyn RunView, partition: &TopicPartition) -> Vec<String> {
        self.workers.hosts_reading(run, partition)
    }

    fn pending(&self, run: &dyn RunView) -> Vec<Pending> {
        self.workers.pending(run)
    }

    fn violations(&mut self, run: &dyn RunView, _: bool) -> Vec<ServiceViolation> {
        for mut failure in self.workers.failures(run) {
            // A connector that a real client has made may have failed on purpose.
            let mut declared = self.deployment.connectors.declared().iter();
            let Some(connector) = declared.find(|declared| declared.name == failure.job.connector()) else {
                self.reservations
                    .push(ReservationKind::NotJudged.because(failure.violation.evidence.join("; ")));
                continue;
            };

            let suspect = if failure.is_tolerable { intolerance(connector) } else { no_restart(connector) };
            let of_queue = self.deployment.queue_replicas(connector).filter(|_| !failure.is_tolerable);
            failure.account.settings.extend(of_queue.into_iter().chain(suspect).map(blamed));
            self.failures.push(failure);
        }
        self.failures.iter().map(|failure| failure.violation.clone()).collect()
    }

    fn stages(&self, run: &dyn RunView) -> Vec<Stage> {
        let record = self.workers.record(run);
        self.deployment.connectors.declared().iter().map(|it| self.deployment.stage(it, &record)).collect()
    }

    fn findings(&mut self, run: &dyn RunView) -> Findings {
        let record = self.workers.record(run);
        let skipping = record.connectors.iter().filter_map(|connector| {
            let by = format!("connector {}", connector.name);
            Some(Mishandled::new(Mishandling::Failed, by, connector.skipped, connector.first_skipped_ns?))
        });

        let mut findings = Findings {
            mishandled: skipping.collect(),
            accounts: self.failures.iter().map(|failure| failure.account.clone()).collect(),
            reservations: [self.reservations.clone(), self.deployment.known_differences(&record)].concat(),
            has_written: true,
            kinder_defaults: Vec::from_iter(self.deployment.kinder_default()),
            ..Findings::default()
        };
        self.judge(run, &record, &mut findings);
        Findings { record: Some(ServiceRecord::new(Connect::MANIFEST.plural, record)), ..findings }
    }
}

fn blamed(suspect: ServiceSuspect) -> SuspectSetting {
    SuspectSetting { setting: suspect.setting, effect: suspect.effect }
}

fn of_count(
    id: ExpectationId,
    claim: &str,
    bound: Option<u64>,
    found: u64,
    holds: fn(&u64, &u64) -> bool,
    noun: &str,
) -> Option<Expectation> {
    bound.map(|bound| Expectation {
        id: id.bounded(bound),
        what: format!("{claim} {}", counted(bound, noun)),
        met: holds(&found, &bound),
        found: counted(found, noun),
        subject: Subject::Other,
    })
}

fn of_time(
    key: &str,
    connector: &str,
    claim: &str,
    bound: Option<Span>,
    found_ns: u64,
) -> Option<Expectation> {
    bound.map(|bound| Expectation {
        id: ExpectationId::key(key).of(connector).bounded(bound.0),
        what: format!("no task of connector {connector} {claim} for more than {}", bound.in_words()),
        met: Span(found_ns) <= bound,
        found: Span(found_ns).in_words(),
        subject: Subject::Other,
    })
}

fn of_workers(
    expected: &ExpectedConnect,
    record: &ConnectRecord,
) -> impl Iterator<Item = Expectation> + use<> {
    let all = [
        of_count(
            ExpectationId::key("connect.rebalances_min"),
            "the workers rebalance at least",
            expected.rebalances_min,
            record.rebalances,
            u64::ge,
            "time",
        ),
        of_count(
            ExpectationId::key("connect.rebalances_max"),
            "the workers rebalance at most",
            expected.rebalances_max,
            record.rebalances,
            u64::le,
            "time",
        ),
    ];
    all.into_iter().flatten()
}

fn of_connector(
    expected: &ExpectedConnector,
    found: &ConnectorRecord,
) -> impl Iterator<Item = Expectation> + use<> {
    let by = format!("connector {}", found.name);
    let id = |key| ExpectationId::key(key).of(&found.name);
    let skipped = of_count(
        id("connectors.skipped_max"),
        &format!("{by} skips at most"),
        expected.skipped_max,
        found.skipped,
        u64::le,
        "record",
    );
    let subject = Subject::Service { parts: vec![by.clone()], ways: vec![Mishandling::Failed] };
    let all = [
        of_count(
            id("connectors.records_min"),
            &format!("{by} moves at least"),
            expected.records_min,
            found.records,
            u64::ge,
            "record",
        ),
        skipped.map(|skipped| Expectation { subject, ..skipped }),
        of_count(
            id("connectors.failures_max"),
            &format!("{by} fails at most"),
            expected.failures_max,
            found.failures,
            u64::le,
            "time",
        ),
        of_time(
            "connectors.twice_max",
            &found.name,
            "is on two workers",
            expected.twice_max,
            found.longest_twice_ns,
        ),
    ];
    all.into_iter().flatten()
}
