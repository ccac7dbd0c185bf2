//! `[[query]]`: a stream program and the instances that run it.

use serde::Deserialize;
use trial_node::config::Value;
use trial_node::{Span, Time};
use trial_run_record::promise::Terms;
use trial_service_api::{NamedFile, Process, ScenarioView};
use trial_sorted::SortedMap;
use trial_sql_compiler::{Catalog, Insert, PullQuery, Source};
use trial_streams_operators::Plan;
use trial_text::quantity;

use crate::node::{QUERY_PORT, QueryNode, QueryNodeConfig, ServerConfig};
use crate::{InstanceConfig, PullConfig, Settings};

/// A SQL script that runs on several instances, as on a cluster of ksqlDB servers.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct QueryEntry {
    /// The name, in lower case. The hosts are `<name>-0`, `<name>-1`, and so on.
    #[serde(default = "default_name")]
    pub name: String,
    /// The statements, separated by semicolons, or the name of a `.sql` file in the scenario's folder.
    #[serde(default)]
    pub sql: NamedFile,
    /// The number of instances, 1 to 100.
    #[serde(default = "one")]
    pub instances: u32,
    /// The time at which the instances start. By default it equals `warmup`.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub start: Option<Span>,
    /// The time at which they shut down cleanly. By default they run to the end.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub stop: Option<Span>,
    /// If false, an instance finds an empty disk after each restart. Defaults to `true`.
    pub keep_state: Option<bool>,
    /// The time between repetitions of each pull query in `sql`. Defaults to `"1s"`.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub pull_every: Option<Span>,
    /// The user to authenticate as, from `[cluster.users]`.
    pub user: Option<String>,
    /// Kafka Streams configs. They override `SET` statements.
    #[serde(default)]
    pub config: SortedMap<String, Value>,
    /// The compiled statements.
    #[serde(skip)]
    pub(crate) program: Program,
    /// The promise for the path up to its results, or `"none"`. By default the file's promise holds.
    pub promise: Option<Terms>,
}

/// The work that a script asks for.
#[derive(Clone, Debug, Default)]
pub(crate) struct Program {
    /// The persistent queries, in order. A valid scenario has at least one.
    pub applications: Vec<Application>,
    /// The streams, tables and queries after the last statement.
    pub catalog: Catalog,
    /// The pull queries.
    pub pulls: Vec<PullQuery>,
    /// The rows to insert at the start of the run.
    pub rows: Vec<Insert>,
    /// Warnings about statements that may not do what they seem to.
    pub notes: Vec<String>,
}

/// A persistent query, which runs as a Kafka Streams application of its own.
#[derive(Clone, Debug)]
pub(crate) struct Application {
    /// The query's id, such as `CTAS_COUNTS_0`.
    pub id: String,
    /// Its statement.
    pub sql: String,
    /// True if a repeated input changes an aggregate of its statement.
    pub adds_up: bool,
    /// Its plan.
    pub plan: Plan,
    /// Its settings.
    pub settings: Settings,
    /// The stream or table that the statement writes.
    pub sink: Source,
}

/// Expected results for one `[[query]]`.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ExpectedQuery {
    /// The query's name.
    #[serde(default = "default_name")]
    pub name: String,
    /// The minimum number of records that its last persistent query writes.
    pub outputs_min: Option<u64>,
    /// The maximum number of records that its last persistent query writes.
    pub outputs_max: Option<u64>,
    /// The maximum number of records and store entries that differ from processing each input once.
    pub different_max: Option<u64>,
    /// The maximum number of records that are dropped because their window has closed.
    pub late_max: Option<u64>,
    /// The longest time for which a pull query may go unanswered, once it has had an answer.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub unanswered_max: Option<Span>,
    /// The name of a query whose last persistent query must end with the same rows.
    pub same_as: Option<String>,
    /// All the rows that its result must end with, in any order. Each is a table of columns and values.
    #[cfg_attr(feature = "schemars", schemars(with = "Option<Vec<SortedMap<String, serde_json::Value>>>"))]
    pub rows: Option<Vec<toml::Table>>,
    /// Some of the rows that its result must end with.
    #[cfg_attr(feature = "schemars", schemars(with = "Option<Vec<SortedMap<String, serde_json::Value>>>"))]
    pub rows_include: Option<Vec<toml::Table>>,
    /// The stream or table that `rows` and `rows_include` are about. Defaults to the one that its last
    /// persistent query writes.
    pub rows_of: Option<String>,
}

fn default_name() -> String {
    "query".to_owned()
}

fn one() -> u32 {
    1
}

impl QueryEntry {
    pub(crate) const INSTANCES_MAX: u32 = 100;

    /// Returns the names of the hosts that run instances.
    pub(crate) fn servers(&self) -> impl Iterator<Item = String> {
        (0..self.instances.min(QueryEntry::INSTANCES_MAX)).map(|index| format!("{}-{index}", self.name))
    }

    /// Returns each pull query with the name of the host that sends it.
    pub(crate) fn pull_clients(&self) -> impl Iterator<Item = (String, &PullQuery)> {
        self.program
            .pulls
            .iter()
            .enumerate()
            .map(|(index, pull)| (format!("{}-pull-{index}", self.name), pull))
    }

    pub(crate) fn host_names(&self) -> impl Iterator<Item = String> {
        self.servers().chain(self.pull_clients().map(|(host, _)| host))
    }

    /// Returns the process of each of its hosts.
    pub(crate) fn processes(&self, scenario: &dyn ScenarioView) -> Vec<Process> {
        let start_at = Time::ZERO + self.start.unwrap_or(scenario.warmup());
        let stop_at = self.stop.map(|stop| Time::ZERO + stop);
        let process = |host, config| Process::new::<QueryNode>(host, vec![QUERY_PORT], config);

        let servers = self.servers().map(|name| {
            let instances = self.program.applications.iter().map(|application| InstanceConfig {
                plan: application.plan.clone(),
                settings: application.settings.clone(),
                name: name.clone(),
                bootstrap: scenario.bootstrap(),
                registry: scenario.schema_registry(),
                behavior: scenario.behavior(),
                audited: true,
            });
            let keep_state = self.keep_state.unwrap_or(true);
            let config = ServerConfig { instances: instances.collect(), start_at, stop_at, keep_state };
            process(name, QueryNodeConfig::Server(config))
        });

        let clients = self.pull_clients().filter_map(|(name, pull)| {
            let application =
                self.program.applications.iter().find(|application| application.id == pull.query)?;
            let config = PullConfig {
                servers: self.servers().collect(),
                application: application.plan.application_id().to_owned(),
                store: pull.store.clone(),
                keys: pull.keys.clone(),
                start_at,
                stop_at: stop_at.unwrap_or(Time::ZERO + scenario.duration()),
                every: self.pull_every.unwrap_or(Span::from_secs(1)),
            };
            Some(process(name, QueryNodeConfig::Pull(config)))
        });
        servers.chain(clients).collect()
    }

    pub(crate) fn transactional_ids(&self) -> impl Iterator<Item = String> {
        let applications =
            self.program.applications.iter().filter(|application| application.settings.exactly_once);
        applications.flat_map(|it| self.servers().map(|name| crate::transactional_id(&it.plan, &name)))
    }
}
