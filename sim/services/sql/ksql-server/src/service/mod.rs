//! `[ksql]` as a service of scenarios.

mod watcher;

use std::sync::Arc;

use serde::Deserialize;
use trial_node::config::{Value, properties};
use trial_node::{Endpoint, Span};
use trial_service_api::{
    Deployment, HttpPort, Inventory, Manifest, Problem, Process, ScenarioView, Service, ServiceHost, Spanned,
    WatchOptions, Watcher,
};
use trial_sorted::SortedMap;
use trial_sql_compiler::Catalog;
use trial_sql_executor::{Access, COMMAND_TOPIC};
use trial_streams_runtime::Settings;

pub use self::watcher::KsqlRecord;
use self::watcher::{KsqlWatcher, PROPERTIES};
use crate::exchange::check_not_fixed;
use crate::node::{Server, ServerConfig};
use crate::{PORT, SERVICE_ID};

const HOST: &str = "ksql-0";
/// The `session.timeout.ms` of persistent queries, if the brokers allow it.
const SESSION_TIMEOUT_MS: u64 = 10_000;

/// Runs a server with ksqlDB's REST API beside a scenario's cluster.
#[derive(Clone, Copy, Debug)]
pub struct Ksql;

/// A server with ksqlDB's REST API, for real clients. A scenario can have one, so
/// `[ksql]` means the same.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct KsqlTable {
    /// The number of servers, which can only be 1. Its host is `ksql-0`. Defaults to `1`.
    pub instances: Option<u32>,
    /// The user to authenticate as, from `[cluster.users]`.
    pub user: Option<String>,
    /// The `ksql.service.id` that it reports. The names of its topics and groups stay the same.
    /// Defaults to `"default_"`.
    pub service_id: Option<String>,
    /// The properties that every request starts with, such as `auto.offset.reset`.
    #[serde(default)]
    pub config: SortedMap<String, Value>,
}

impl Service for Ksql {
    type Entry = KsqlTable;
    type Expected = ();

    const MANIFEST: Manifest = Manifest {
        properties: PROPERTIES,
        reader: Some(trial_streams_runtime::secret::settings),
        port: Some(HttpPort {
            usual: 8088,
            variable: "KSQL_URL",
            count_key: Some("instances"),
            parameters: "",
            fields: "commandSequenceNumber queryId target",
        }),
        ..Manifest::new("ksql", "ksql")
    };

    fn deploy(
        &self,
        entries: Vec<Spanned<KsqlTable>>,
        _: Vec<()>,
        _: &dyn ScenarioView,
    ) -> Result<Box<dyn Deployment>, Problem> {
        match &entries[..] {
            [entry] => {
                Ok(Box::new(KsqlDeployment { from: entry.span().start, entry: entry.get_ref().clone() }))
            }
            [_, second, ..] => {
                Err(Problem::new(second.span().start, "", "a scenario can have only one [ksql]"))
            }
            [] => Err(Problem::new(0, "ksql", "[expect] has nothing for ksql; remove it")),
        }
    }
}

#[derive(Debug)]
struct KsqlDeployment {
    /// The offset of the entry in its file.
    from: usize,
    entry: KsqlTable,
}

impl KsqlDeployment {
    /// A property that the server refuses would fail every request.
    fn wrong_config(&self) -> Option<String> {
        let config = properties(&self.entry.config);
        if let Some(name) = config.keys().find(|name| check_not_fixed(name).is_err()) {
            return Some(format!("{name} cannot be set here"));
        }
        match Settings::from_properties(&config) {
            Err(error) => Some(error.to_string()),
            Ok(settings) => match settings.ignored.first() {
                Some(name) => Some(format!("{name} has no effect here; remove it")),
                None => Catalog::default().set_session(config, SortedMap::new()).err(),
            },
        }
    }
}

impl Deployment for KsqlDeployment {
    fn inventory(&self) -> Inventory {
        Inventory {
            hosts: vec![ServiceHost { name: HOST.to_owned(), has_disk: false }],
            internal_topics: vec![(COMMAND_TOPIC.to_owned(), 1)],
            ..Inventory::default()
        }
    }

    fn check(&self, scenario: &dyn ScenarioView) -> Vec<Problem> {
        let wrong_count = self.entry.instances.filter(|count| *count != 1);
        let is_declared = scenario.topics().iter().any(|topic| topic.name == COMMAND_TOPIC);
        let mistakes = [
            wrong_count.map(|count| ("instances", format!("ksql: instances must be 1, not {count}"))),
            is_declared.then(|| {
                ("", format!("ksql: the server creates {COMMAND_TOPIC} itself; remove that [[topic]]"))
            }),
            self.wrong_config().map(|what| ("config", format!("ksql: config: {what}"))),
            scenario.wrong_login(self.entry.user.as_deref(), false),
        ];
        mistakes.into_iter().flatten().map(|(key, what)| Problem::new(self.from, key, what)).collect()
    }

    fn processes(&self, scenario: &dyn ScenarioView) -> Vec<Process> {
        let session_ms = SESSION_TIMEOUT_MS
            .max(scenario.broker_limit("group.min.session.timeout.ms"))
            .min(scenario.broker_limit("group.max.session.timeout.ms"));
        let config = ServerConfig {
            host: HOST.to_owned(),
            access: Access {
                bootstrap: scenario.bootstrap(),
                login: scenario.login(self.entry.user.as_deref()),
                registry: scenario.schema_registry(),
            },
            behavior: scenario.behavior(),
            command_replicas: scenario.broker_count().min(3) as u16,
            session_timeout: Span::from_millis(session_ms),
            service_id: self.entry.service_id.as_deref().unwrap_or(SERVICE_ID).to_owned(),
            defaults: properties(&self.entry.config),
        };
        vec![Process::new::<Server>(HOST.to_owned(), vec![PORT], config)]
    }

    fn open_ports(&self) -> Vec<Endpoint> {
        vec![Endpoint::new(HOST.to_owned(), PORT)]
    }

    fn can_keep_data(&self) -> bool {
        true
    }

    fn watcher(self: Arc<Self>, _: WatchOptions) -> Box<dyn Watcher> {
        Box::new(KsqlWatcher::default())
    }
}
