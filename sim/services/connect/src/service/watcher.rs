//! Follows the workers of `[connect]`, and judges the expectations about them.

use std::sync::Arc;

use trial_node::{Pending, Span, Time, TopicPartition};
use trial_reports::{Expectation, Mishandled, Mishandling, ServiceRecord, Subject, SuspectSetting};
use trial_service::{
    Findings, Remedy, RunView, Service, ServiceNode, ServiceSuspect, ServiceViolation, Watcher,
};
use trial_text::format::counted;

use super::table::{ExpectedConnect, ExpectedConnector};
use super::{Connect, ConnectDeployment};
use crate::watch::{ConnectRecord, ConnectorRecord, LastingFailure};
use crate::{DeclaredConnector, WorkersWatch};

pub(super) struct ConnectWatcher {
    deployment: Arc<ConnectDeployment>,
    workers: WorkersWatch,
    failures: Vec<LastingFailure>,
}

impl ConnectWatcher {
    pub fn new(deployment: Arc<ConnectDeployment>) -> ConnectWatcher {
        ConnectWatcher {
            workers: WorkersWatch::new(deployment.hosts.clone()),
            deployment,
            failures: Vec::new(),
        }
    }

    fn expectations(&self, record: &ConnectRecord) -> Vec<Expectation> {
        let mut all: Vec<_> =
            self.deployment.expected.iter().flat_map(|expected| of_workers(expected, record)).collect();
        let connectors = &self.deployment.connectors;

        for expected in &connectors.expected {
            let names = connectors.declared().iter().map(|declared| &declared.name);
            for name in names.filter(|name| expected.name.as_ref().is_none_or(|wanted| wanted == *name)) {
                let unseen = ConnectorRecord { name: name.clone(), ..ConnectorRecord::default() };
                let found = record.connectors.iter().find(|connector| connector.name == *name);
                all.extend(of_connector(expected, found.unwrap_or(&unseen)));
            }
        }
        all
    }
}

impl Watcher for ConnectWatcher {
    fn node_stepped(&mut self, at: Time, node: &ServiceNode) {
        self.workers.node_stepped(at, node);
    }

    fn sample(&mut self, run: &dyn RunView) {
        self.workers.sample(run);
    }

    fn hosts_reading(&self, run: &dyn RunView, partition: &TopicPartition) -> Vec<String> {
        self.workers.hosts_reading(run, partition)
    }

    fn pending(&self, run: &dyn RunView) -> Vec<Pending> {
        self.workers.pending(run)
    }

    fn violations(&mut self, run: &dyn RunView, _: bool) -> Vec<ServiceViolation> {
        for mut failure in self.workers.failures(run) {
            // A connector that a real client has made is that client's to look after.
            let mut declared = self.deployment.connectors.declared().iter();
            let Some(connector) = declared.find(|declared| declared.name == failure.job.connector()) else {
                continue;
            };

            let suspect = if failure.is_tolerable { intolerance(connector) } else { no_restart(connector) };
            failure
                .account
                .settings
                .extend(suspect.map(|it| SuspectSetting { setting: it.setting, effect: it.effect }));
            self.failures.push(failure);
        }
        self.failures.iter().map(|failure| failure.violation.clone()).collect()
    }

    fn findings(&mut self, run: &dyn RunView) -> Findings {
        let record = self.workers.record(run);
        let skipping = record.connectors.iter().filter_map(|connector| {
            let by = format!("connector {}", connector.name);
            Some(Mishandled::new(Mishandling::Failed, by, connector.skipped, connector.first_skipped_ns?))
        });

        Findings {
            expectations: self.expectations(&record),
            mishandled: skipping.collect(),
            accounts: self.failures.iter().map(|failure| failure.account.clone()).collect(),
            record: Some(ServiceRecord::new(Connect::MANIFEST.plural, record)),
            has_written: true,
            ..Findings::default()
        }
    }
}

/// Lists a connector's settings that can keep a task down. Each is tried only if a failure names it.
pub(super) fn suspects(connector: &DeclaredConnector) -> impl Iterator<Item = ServiceSuspect> + use<> {
    intolerance(connector).into_iter().chain(no_restart(connector))
}

fn intolerance(DeclaredConnector { name, config, .. }: &DeclaredConnector) -> Option<ServiceSuspect> {
    let is_tolerant = config.get("errors.tolerance").is_some_and(|it| it.trim().eq_ignore_ascii_case("all"));
    let has_queue = crate::task::dead_letter_topic(config).is_some();
    let price = if has_queue {
        "such records go to the dead letter queue, where somebody has to look for them"
    } else {
        "such records are skipped; a sink can keep them with errors.deadletterqueue.topic.name"
    };

    (!is_tolerant).then(|| ServiceSuspect {
        setting: format!("connector.{name}.config.errors.tolerance=none"),
        effect: "let one bad record stop the task".to_owned(),
        properties: Vec::new(),
        remedies: vec![Remedy { setting: format!("connector.{name}.config.errors.tolerance=all"), price }],
    })
}

fn no_restart(DeclaredConnector { name, auto_restart, .. }: &DeclaredConnector) -> Option<ServiceSuspect> {
    let price = "Connect has no such setting, so an operator or a script has to restart failed tasks";
    auto_restart.is_none().then(|| ServiceSuspect {
        setting: format!("connector.{name}.auto_restart=never"),
        effect: "left it down after its failure".to_owned(),
        properties: Vec::new(),
        remedies: vec![Remedy { setting: format!("connector.{name}.auto_restart=10s"), price }],
    })
}

fn of_count(
    claim: &str,
    bound: Option<u64>,
    found: u64,
    holds: fn(&u64, &u64) -> bool,
    noun: &str,
) -> Option<Expectation> {
    bound.map(|bound| Expectation {
        what: format!("{claim} {}", counted(bound, noun)),
        met: holds(&found, &bound),
        found: counted(found, noun),
        subject: Subject::Other,
    })
}

fn of_workers(
    expected: &ExpectedConnect,
    record: &ConnectRecord,
) -> impl Iterator<Item = Expectation> + use<> {
    let all = [
        of_count(
            "the workers rebalance at least",
            expected.rebalances_min,
            record.rebalances,
            u64::ge,
            "time",
        ),
        of_count(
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
    let of_time = |claim: &str, bound: Option<Span>, found_ns: u64| {
        bound.map(|bound| Expectation {
            what: format!("no task of {by} {claim} for more than {}", bound.in_words()),
            met: Span(found_ns) <= bound,
            found: Span(found_ns).in_words(),
            subject: Subject::Other,
        })
    };

    let skipped =
        of_count(&format!("{by} skips at most"), expected.skipped_max, found.skipped, u64::le, "record");
    let subject = Subject::Service { parts: vec![by.clone()], ways: vec![Mishandling::Failed] };
    let all = [
        of_count(&format!("{by} moves at least"), expected.records_min, found.records, u64::ge, "record"),
        skipped.map(|skipped| Expectation { subject, ..skipped }),
        of_count(&format!("{by} fails at most"), expected.failures_max, found.failures, u64::le, "time"),
        of_time("is down", expected.down_max, found.longest_down_ns),
        of_time("is on two workers", expected.twice_max, found.longest_twice_ns),
    ];
    all.into_iter().flatten()
}
