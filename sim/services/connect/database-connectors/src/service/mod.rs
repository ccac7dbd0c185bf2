//! `[[table]]` as a service of scenarios.

mod check;
pub(crate) mod pipeline;
pub(crate) mod suspects;

use std::any::Any;
use std::sync::Arc;

use trial_node::Time;
use trial_service_api::{
    Deployment, Inventory, Manifest, Problem, Process, ScenarioView, Service, ServiceHost, ServiceSuspect,
    Spanned, WatchOptions, Watcher,
};
use trial_sorted::SortedMap;

use self::pipeline::Pipeline;
use crate::judge::{ExpectedRows, PROPERTIES, TableWatcher};
use crate::protocol::PORT;
use crate::server::{Server, ServerConfig};
use crate::table::{Catalog, Table};

/// Runs the databases of a scenario's `[[table]]`s, and judges the connectors that use them.
#[derive(Clone, Copy, Debug)]
pub struct Tables;

impl Service for Tables {
    type Entry = Table;
    type Expected = ExpectedRows;

    const MANIFEST: Manifest = Manifest { properties: PROPERTIES, ..Manifest::new("table", "tables") };

    fn deploy(
        &self,
        entries: Vec<Spanned<Table>>,
        expected: Vec<ExpectedRows>,
        scenario: &dyn ScenarioView,
    ) -> Result<Box<dyn Deployment>, Problem> {
        if entries.is_empty() {
            return Err(Problem::new(
                0,
                "tables",
                "there is no table to expect anything of; add a [[table]]",
            ));
        }
        check::shapes(&entries)?;

        let starts = entries.iter().map(|entry| entry.span().start).collect();
        let named_databases = entries.iter().filter_map(|entry| entry.get_ref().database.clone()).collect();
        let tables = entries.into_iter().map(Spanned::into_inner).collect();
        let catalog = Catalog::new(tables, |database| scenario.own_name(database));
        let pipeline = Pipeline::new(scenario, &catalog);
        let partitions = scenario.topics().into_iter().map(|topic| (topic.name, topic.partitions)).collect();
        Ok(Box::new(TableDeployment { catalog, pipeline, expected, starts, named_databases, partitions }))
    }
}

#[derive(Debug)]
pub(crate) struct TableDeployment {
    pub catalog: Arc<Catalog>,
    pub pipeline: Pipeline,
    pub expected: Vec<ExpectedRows>,
    /// The offset of each table in its file.
    starts: Vec<usize>,
    /// The databases that the file names.
    named_databases: Vec<String>,
    /// The number of partitions of each of the scenario's topics.
    partitions: SortedMap<String, u32>,
}

/// Returns the scenario's tables, which are none until they are deployed.
pub(crate) fn catalog_of(scenario: &dyn ScenarioView) -> Arc<Catalog> {
    let own = scenario.cluster_name().unwrap_or_default();
    let deployments = scenario.deployments(Tables::MANIFEST.table);
    let found = deployments.iter().find(|(cluster, _)| cluster == own);
    let tables = found.and_then(|(_, it)| (&**it as &dyn Any).downcast_ref::<TableDeployment>());
    tables.map(|tables| Arc::clone(&tables.catalog)).unwrap_or_default()
}

impl Deployment for TableDeployment {
    fn peers(&self) -> Vec<Vec<String>> {
        self.catalog.databases.iter().map(|database| vec![database.host.clone()]).collect()
    }

    /// A database starts anew in each session, so the rows of its own would come again.
    fn can_keep_data(&self) -> bool {
        !self.catalog.tables.iter().any(|table| table.makes_rows())
    }

    fn inventory(&self) -> Inventory {
        let hosts =
            self.catalog.databases.iter().map(|it| ServiceHost { name: it.host.clone(), has_disk: true });

        // The last rows arrive only with the next poll, so the time to recover must allow for one.
        let recovery = self.pipeline.longest_wait(&self.catalog);
        Inventory {
            hosts: hosts.collect(),
            recovery,
            is_external: true,
            processors: self.pipeline.sinks.iter().flat_map(|sink| self.processors(sink)).collect(),
            names_in_urls: self.named_databases.clone(),
            ..Inventory::default()
        }
    }

    fn check(&self, scenario: &dyn ScenarioView) -> Vec<Problem> {
        check::against_connectors(self, scenario)
    }

    fn processes(&self, scenario: &dyn ScenarioView) -> Vec<Process> {
        let load = Time::ZERO + scenario.warmup()..Time::ZERO + scenario.duration();
        let processes = self.catalog.databases.iter().enumerate().map(|(index, database)| {
            let config =
                ServerConfig { catalog: Arc::clone(&self.catalog), database: index, load: load.clone() };
            Process::new::<Server>(database.host.clone(), vec![PORT], config)
        });
        processes.collect()
    }

    fn watcher(self: Arc<Self>, _: WatchOptions) -> Box<dyn Watcher> {
        Box::new(TableWatcher::new(self))
    }

    fn suspects(&self) -> Vec<ServiceSuspect> {
        let routes = self.pipeline.routes.iter().flat_map(|route| self.suspects_of_route(route));
        let sinks = self.pipeline.sinks.iter().flat_map(|sink| self.suspects_of_sink(sink));

        let mut suspects: Vec<ServiceSuspect> = Vec::new();
        for suspect in routes.chain(sinks) {
            if !suspects.iter().any(|other| other.setting == suspect.setting) {
                suspects.push(suspect);
            }
        }
        suspects
    }
}
