//! `[[query]]` as a service of scenarios.

mod check;
mod compile;
mod expected_rows;
mod promise;
mod subjects;
mod table;

use std::any::Any;
use std::sync::Arc;

use toml::Table;
use trial_node::Endpoint;
use trial_run_record::QueryFigures;
use trial_service_api::secret::Script;
use trial_service_api::{
    ConfigNames, Deployment, Inventory, Lookup, Manifest, Problem, Process, ReadSetting, ReservationKind,
    ScenarioTopic, ScenarioView, Service, ServiceHost, SettingTable, Spanned, WatchOptions, Watcher,
};
use trial_sql_compiler::Catalog;
use trial_streams_operators::TopicKind;
use trial_workloads::WorkloadConfig;

pub(crate) use expected_rows::ExpectedRows;
pub(crate) use table::Application;
pub use table::{ExpectedQuery, QueryEntry};

use crate::watcher::QueryWatcher;
use crate::{InsertWorkload, Settings};

/// Runs stream programs beside a scenario's cluster.
#[derive(Clone, Debug)]
pub struct Queries;

impl Service for Queries {
    type Entry = QueryEntry;
    type Expected = ExpectedQuery;

    const MANIFEST: Manifest = Manifest {
        properties: crate::properties::ALL,
        configs: Some(ConfigNames { is_own: Settings::is_own, standard: Settings::standard_name }),
        on_a_real_cluster: "is checked against simulated brokers' logs; use `trial sql --bootstrap`",
        reader: Some(crate::secret::settings),
        script: Some(Script { field: "sql", mask: crate::secret::script }),
        ..Manifest::new("query", QueryFigures::KEY)
    };

    /// Stops at the first error, because later statements may depend on the failed one.
    fn deploy(
        &self,
        mut entries: Vec<Spanned<QueryEntry>>,
        expected: Vec<ExpectedQuery>,
        scenario: &dyn ScenarioView,
    ) -> Result<Box<dyn Deployment>, Problem> {
        let mut topics = scenario.topics();
        let mut subjects = subjects::PlannedSubjects::default();
        let mut created = Vec::new();
        for entry in &mut entries {
            let known = topics.len();
            compile::compile(entry, scenario, &mut topics, &mut subjects)?;
            created.extend(topics[known..].iter().map(|topic| Spanned::new(entry.span(), topic.clone())));
        }

        Ok(Box::new(QueryDeployment {
            actors: entries.iter().flat_map(|it| promise::actors(it.get_ref(), scenario)).collect(),
            internal_topics_follow_scenario: !scenario.has_promise()
                && scenario.broker_config("default.replication.factor").is_none(),
            entries,
            expected,
            topics,
            created,
            registry: scenario.schema_registry(),
        }))
    }
}

/// Lists the streams, tables and queries of each `[[query]]`, if `deployment` is theirs.
pub fn catalogs(deployment: &dyn Deployment) -> Vec<&Catalog> {
    let queries = (deployment as &dyn Any).downcast_ref::<QueryDeployment>();
    queries.into_iter().flat_map(QueryDeployment::entries).map(|query| &query.program.catalog).collect()
}

/// The compiled `[[query]]` entries of a scenario.
#[derive(Debug)]
pub(crate) struct QueryDeployment {
    entries: Vec<Spanned<QueryEntry>>,
    pub expected: Vec<ExpectedQuery>,
    /// All topics of the scenario.
    topics: Vec<ScenarioTopic>,
    /// Those among them that statements create.
    created: Vec<Spanned<ScenarioTopic>>,
    registry: Vec<Endpoint>,
    actors: Vec<trial_service_api::Actor>,
    /// True if internal topics follow the scenario's topics, and not the brokers' default.
    pub internal_topics_follow_scenario: bool,
}

impl QueryDeployment {
    pub fn entries(&self) -> impl Iterator<Item = &QueryEntry> {
        self.entries.iter().map(Spanned::get_ref)
    }

    /// Lists the persistent queries of all entries.
    pub fn applications(&self) -> impl Iterator<Item = &Application> {
        self.entries().flat_map(|query| &query.program.applications)
    }

    /// Lists the repartition and changelog topics, with their numbers of partitions.
    fn internal_topics(&self) -> Vec<(String, u32)> {
        let declared = |name: &str| Some(self.topics.iter().find(|topic| topic.name == name)?.partitions);
        let mut internal = Vec::new();
        for Application { plan, .. } in self.applications() {
            let Ok(counts) = plan.partition_counts(declared) else { continue };
            let own = plan
                .topics()
                .iter()
                .zip(counts.topics)
                .filter(|(topic, _)| topic.kind != TopicKind::External);
            internal.extend(own.map(|(topic, count)| (topic.name.clone(), count)));
        }
        internal
    }
}

impl Deployment for QueryDeployment {
    /// Writes the rows of `INSERT` statements.
    fn operator_workload(&self) -> Option<Arc<dyn WorkloadConfig>> {
        let rows = Vec::from_iter(self.entries().flat_map(|query| query.program.rows.clone()));
        (!rows.is_empty()).then(|| Arc::new(InsertWorkload { rows, registry: self.registry.clone() }) as _)
    }

    fn has_streams_group(&self) -> bool {
        self.applications().any(|application| application.settings.streams_group)
    }

    fn peers(&self) -> Vec<Vec<String>> {
        self.entries().map(|query| query.servers().collect()).collect()
    }

    fn inventory(&self) -> Inventory {
        let hosts = self.entries().flat_map(|query| {
            let servers = query.servers().map(|name| ServiceHost { name, has_disk: true });
            servers.chain(query.pull_clients().map(|(name, _)| ServiceHost { name, has_disk: false }))
        });

        let ignores_standbys =
            |settings: &Settings| settings.ignored.iter().any(|name| name == "num.standby.replicas");
        let standby_note = self.applications().any(|it| ignores_standbys(&it.settings)).then(|| {
            "a streams group ignores the client's num.standby.replicas; set group.streams.num.standby.replicas under [cluster.config]".to_owned()
        });

        let not_obeyed =
            trial_sorted::SortedSet::from_iter(self.applications().flat_map(|it| &it.settings.not_obeyed));
        let reservations = not_obeyed.into_iter().map(|name| {
            ReservationKind::SettingIgnored
                .because(format!("{name} is not supported: it can change a query's results"))
        });

        let lookups = self.applications().flat_map(|it| it.plan.lookups());
        Inventory {
            hosts: hosts.collect(),
            topics: self.created.clone(),
            internal_topics: self.internal_topics(),
            groups: self.applications().map(|it| it.plan.application_id().to_owned()).collect(),
            transactional_ids: self.entries().flat_map(QueryEntry::transactional_ids).collect(),
            client_configs: self.entries().map(|query| query.config.clone()).collect(),
            reservations: reservations.collect(),
            ignored_configs: self.applications().flat_map(|it| it.settings.ignored.iter().cloned()).collect(),
            notes: self
                .entries()
                .flat_map(|query| query.program.notes.clone())
                .chain(standby_note)
                .map(|what| ReservationKind::Reading.because(what))
                .collect(),
            needs_same_input: true,
            actors: self.actors.clone(),
            lookups: lookups
                .map(|(stream, table)| Lookup { stream: stream.into(), table: table.into() })
                .collect(),
            ..Inventory::default()
        }
    }

    /// The `config` of an entry holds for all its applications, so the last one speaks for them.
    fn settings(&self, _: &dyn ScenarioView) -> Vec<SettingTable> {
        let mut tables = Vec::new();
        for (QueryEntry { name, keep_state, program, .. }, number) in self.entries().zip(1..) {
            let field = ReadSetting::new("keep_state", &keep_state.unwrap_or(true));
            let owner =
                if self.entries.len() == 1 { "the query".to_owned() } else { format!("query {name}") };
            let entry = SettingTable::new(&owner, &format!("query.{number}."), vec![field]);
            tables.extend(program.applications.last().into_iter().flat_map(|it| it.settings.tables(&entry)));
            tables.push(entry);
        }
        tables
    }

    fn check(&self, scenario: &dyn ScenarioView) -> Vec<Problem> {
        check::problems(self, scenario)
    }

    fn processes(&self, scenario: &dyn ScenarioView) -> Vec<Process> {
        self.entries().flat_map(|query| query.processes(scenario)).collect()
    }

    /// Faults could keep a query from catching up before it stops, and its rows would then differ.
    fn fit_to_random_faults(&self, file: &mut Table) -> Vec<String> {
        let pairs = self.expected.iter().filter_map(|it| Some([it.name.as_str(), it.same_as.as_deref()?]));
        let compared = Vec::from_iter(pairs.flatten());

        let tables = file.get_mut("query").and_then(toml::Value::as_array_mut).into_iter().flatten();
        let stops = tables.filter_map(|table| {
            let name = table.get("name").map_or(Some("query"), toml::Value::as_str)?;
            let name = compared.iter().find(|it| **it == name)?;
            table.as_table_mut()?.remove("stop").map(|_| format!("the `stop` of query {name}"))
        });
        stops.collect()
    }

    fn watcher(self: Arc<Self>, options: WatchOptions) -> Box<dyn Watcher> {
        Box::new(QueryWatcher::new(self, options))
    }
}
