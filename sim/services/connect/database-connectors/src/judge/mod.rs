//! Compares table, topic and table.

mod differences;
mod expect;
mod harm;
mod logs;
mod promise;
mod record;
mod seen;
mod sink;
mod source;
mod verdict;

use std::sync::Arc;

use trial_node::view::BrokerView;
use trial_node::{Disk, DiskError, Pending, Property, PropertyInfo, ServiceProperty, Symptom, Time};
use trial_run_record::promise::Stage;
use trial_run_record::{Account, ReservationKind, ServiceRecord};
use trial_service_api::{
    Findings, PassedOver, RunView, Service, ServiceNode, ServiceViolation, WatchedStep, Watcher,
};

pub use self::expect::ExpectedRows;
use self::harm::Harm;
use self::logs::Logs;
pub use self::record::{CopyFigures, Figures, SinkFigures, SourceFigures, TableFigures, TablesRecord};
use self::seen::SeenDatabase;
use self::sink::{Destination, GroupOffsets};
use self::source::Source;
use crate::server::Server;
use crate::service::pipeline::{Route, Sink};
use crate::service::{TableDeployment, Tables};

pub(crate) const MISSED_ROW: Property = Property::Service(&ServiceProperty {
    name: "missed-row",
    harm: "a source connector missed rows",
    rank: 2,
    caused_like: Property::LostWrite,
});

const DUPLICATE_ROW: Property = Property::Service(&ServiceProperty {
    name: "duplicate-row",
    harm: "an exactly-once source connector wrote a row twice",
    rank: 3,
    caused_like: Property::ExactlyOnce,
});

pub(crate) const WRONG_COPY: Property = Property::Service(&ServiceProperty {
    name: "wrong-copy",
    harm: "a sink connector left rows missing, stale or undeleted",
    rank: 4,
    caused_like: Property::ConsumerSkip,
});

pub(crate) const PROPERTIES: &[PropertyInfo] = &[
    PropertyInfo {
        property: MISSED_ROW,
        about: "A source's topic has every change of its table that its mode can see and that its offset has passed.",
        source: "Kafka documentation, Kafka Connect",
    },
    PropertyInfo {
        property: DUPLICATE_ROW,
        about: "A source that runs exactly once commits each change once, unless it takes a second snapshot.",
        source: "KIP-618",
    },
    PropertyInfo {
        property: WRONG_COPY,
        about: "A sink's table ends with the last change of each row that its topic has, unless that is a dead letter \
                or the sink's settings leave it out.",
        source: "Kafka documentation, Kafka Connect",
    },
];

#[derive(Clone)]
pub(crate) struct TableWatcher {
    deployment: Arc<TableDeployment>,
    databases: Vec<SeenDatabase>,
    logs: Logs,
    is_drained: bool,
    accounts: Vec<Account>,
}

impl TableWatcher {
    pub fn new(deployment: Arc<TableDeployment>) -> TableWatcher {
        let catalog = &deployment.catalog;
        TableWatcher {
            databases: (0..catalog.databases.len()).map(|index| SeenDatabase::new(catalog, index)).collect(),
            logs: Logs::default(),
            is_drained: false,
            accounts: Vec::new(),
            deployment,
        }
    }

    fn source<'a>(&'a self, route: &'a Route) -> Source<'a> {
        Source { route, database: &self.databases[route.database], logs: &self.logs }
    }

    fn destination<'a>(&'a self, sink: &'a Sink, offsets: &'a GroupOffsets) -> Destination<'a> {
        Destination { sink, database: &self.databases[sink.settings.database], logs: &self.logs, offsets }
    }
}

impl Watcher for TableWatcher {
    fn node_stepped(&mut self, at: Time, node: &ServiceNode) {
        if let Some(server) = node.downcast::<Server>() {
            self.databases[server.config.database].follow(at, server);
        }
    }

    fn broker_stepped(
        &mut self,
        step: &WatchedStep<'_>,
        broker: &dyn BrokerView,
        disk: &mut dyn Disk,
    ) -> Result<(), DiskError> {
        self.logs.read(step.at, &self.deployment.pipeline, broker, disk);
        Ok(())
    }

    fn pending(&self, run: &dyn RunView) -> Vec<Pending> {
        // Real clients can delete a connector or change it.
        if run.has_outside_clients() {
            return Vec::new();
        }

        let TableDeployment { catalog, pipeline, .. } = &*self.deployment;
        let processes = run.processes();
        let healthy = processes.iter().filter(|process| !process.is_struck);
        let servers = Vec::from_iter(
            healthy.filter_map(|process| Some((process.host, process.node.downcast::<Server>()?))),
        );
        if let Some((host, _)) = servers.iter().find(|(_, server)| server.is_loading()) {
            return vec![Pending::new(Symptom::ServiceUncommitted, format!("{host} has open transactions"))];
        }

        let can_finish = |connector: &str, database: usize| {
            !self.databases[database].is_damaged && self.logs.connect.halted(connector).is_none()
        };
        let mut behind = Vec::new();
        for route in &pipeline.routes {
            if can_finish(&route.connector, route.database) && !self.source(route).is_finished() {
                let table = &catalog.tables[route.table].name;
                behind.push(format!(
                    "the connector {} has not committed the end of the table {table}",
                    route.connector
                ));
            }
        }

        let offsets = if pipeline.sinks.is_empty() { GroupOffsets::new() } else { run.committed_offsets() };
        for sink in pipeline.sinks.iter().filter(|sink| can_finish(&sink.connector, sink.settings.database)) {
            let partition = self.destination(sink, &offsets).unfinished();
            behind.extend(
                partition
                    .map(|it| format!("the connector {} has not committed the end of {it}", sink.connector)),
            );
        }
        behind.into_iter().map(|summary| Pending::new(Symptom::ServiceBehind, summary)).collect()
    }

    fn violations(&mut self, run: &dyn RunView, is_drained: bool) -> Vec<ServiceViolation> {
        self.is_drained = is_drained;
        let harms = self.verdict(run).harms;
        self.accounts = harms.iter().map(Harm::account).collect();
        harms.iter().map(Harm::violation).collect()
    }

    fn stages(&self, run: &dyn RunView) -> Vec<Stage> {
        let figures = self.verdict(run).figures;
        let pipeline = &self.deployment.pipeline;
        let sources = pipeline.routes.iter().map(|route| self.stage_of_route(route, &figures));
        sources.chain(pipeline.sinks.iter().map(|sink| self.stage_of_sink(sink, &figures, run))).collect()
    }

    fn passed_over(&self, run: &dyn RunView) -> Vec<PassedOver> {
        self.deployment.pipeline.sinks.iter().flat_map(|sink| self.passed_over_by(sink, run)).collect()
    }

    fn findings(&mut self, run: &dyn RunView) -> Findings {
        let verdict = self.verdict(run);
        let record = TablesRecord(verdict.figures);
        Findings {
            expectations: self
                .deployment
                .expected
                .iter()
                .flat_map(|expected| expected.judge(&record, &verdict.uncounted))
                .collect(),
            reservations: verdict
                .unjudged
                .into_iter()
                .map(|what| ReservationKind::NotJudged.because(what))
                .chain(self.known_differences())
                .chain(verdict.remarks)
                .collect(),
            accounts: self.accounts.clone(),
            has_written: !self.deployment.pipeline.routes.is_empty(),
            record: Some(ServiceRecord::new(Tables::MANIFEST.plural, record)),
            ..Findings::default()
        }
    }
}
