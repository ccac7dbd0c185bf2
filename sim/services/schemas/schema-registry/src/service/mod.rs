//! `[registry]` as a service of scenarios.

mod client;
mod logs;
mod promises;
mod properties;
mod readers;
mod real;
mod record;
mod table;
mod watcher;

use std::sync::Arc;

use trial_node::{Endpoint, Span, Time};
use trial_service_api::{
    Deployment, HttpPort, Inventory, Manifest, Original, Problem, Process, ReadSetting, RealRegistry,
    ReservationKind, ScenarioView, Service, ServiceConfig, ServiceHost, ServiceKind, ServiceSuspect,
    SettingTable, Spanned, WatchOptions, Watcher,
};
use trial_text::quantity::format_span;

use self::client::{Client, ClientConfig};
use self::properties::PROPERTIES;
pub use self::record::{Refusal, RegistryRecord};
use self::table::{ExpectedRegistry, RegistryTable};
use self::watcher::RegistryWatcher;
use crate::node::{Instance, InstanceConfig};
use crate::{GROUP, PORT, RegistryVersion, TOPIC};

/// Runs a schema registry beside a scenario's cluster.
#[derive(Clone, Copy, Debug)]
pub struct Registry;

impl Service for Registry {
    type Entry = RegistryTable;
    type Expected = ExpectedRegistry;

    const MANIFEST: Manifest = Manifest {
        properties: PROPERTIES,
        kind: ServiceKind::SchemaRegistry,
        port: Some(HttpPort {
            usual: 8081,
            variable: "SCHEMA_REGISTRY_URL",
            count_key: Some("instances"),
            parameters: "contextPrefix defaultToGlobal deleted deletedAsNegative deletedOnly fetchMaxId force format \
                key latestOnly limit normalize offset permanent recursive referenceFormat subject subjectPrefix \
                value verbose",
            fields: "alias compatibility compatibilityPolicy id metadata mode normalize references ruleSet schema \
                schemaType validateNewSchemas version",
        }),
        ..Manifest::new("registry", "registry")
    };

    fn deploy(
        &self,
        entries: Vec<Spanned<RegistryTable>>,
        expected: Vec<ExpectedRegistry>,
        scenario: &dyn ScenarioView,
    ) -> Result<Box<dyn Deployment>, Problem> {
        match <[_; 1]>::try_from(entries) {
            Ok([entry]) => Ok(Box::new(RegistryDeployment {
                from: entry.span().start,
                entry: RegistryTable { prefix: scenario.own_name(""), ..entry.into_inner() },
                expected,
            })),
            Err(entries) => Err(match entries.get(1) {
                Some(second) => Problem::new(
                    second.span().start,
                    "",
                    "a scenario can have one registry; for more processes of it, set `instances`",
                ),
                None => {
                    Problem::new(0, "registry", "there is no registry to expect anything of; add [registry]")
                }
            }),
        }
    }
}

/// Returns a registry of one instance for a scenario that has none, and its address. `bootstrap` must need no login.
pub fn lone_instance(scenario: &dyn ScenarioView, bootstrap: Vec<Endpoint>) -> (Endpoint, ServiceConfig) {
    let host = "registry-0".to_owned();
    let config = InstanceConfig {
        host: host.clone(),
        bootstrap,
        login: Default::default(),
        behavior: scenario.behavior(),
        release: Default::default(),
        cluster_id: scenario.cluster_id(),
        level: Default::default(),
        is_eligible: true,
        replication_factor: Some(scenario.broker_count().min(3) as i16),
        store_timeout: Span::from_secs(5),
        session_timeout: Span::from_secs(10),
    };
    (Endpoint::new(host.clone(), PORT), Process::new::<Instance>(host, vec![PORT], config).config)
}

#[derive(Debug)]
struct RegistryDeployment {
    /// The offset of the entry in its file.
    from: usize,
    entry: RegistryTable,
    expected: Vec<ExpectedRegistry>,
}

impl Deployment for RegistryDeployment {
    fn real_registry(&self) -> Option<RealRegistry> {
        Some(self.beside_a_real_cluster())
    }

    fn peers(&self) -> Vec<Vec<String>> {
        vec![self.entry.instance_hosts().collect()]
    }

    fn inventory(&self) -> Inventory {
        let hosts = self.entry.instance_hosts().chain(self.entry.client_hosts());
        Inventory {
            hosts: hosts.map(|name| ServiceHost { name, has_disk: false }).collect(),
            internal_topics: vec![(TOPIC.to_owned(), 1)],
            groups: vec![GROUP.to_owned()],
            notes: self
                .entry
                .version
                .iter()
                .filter_map(RegistryVersion::note)
                .map(|what| ReservationKind::Reading.because(what))
                .collect(),
            ..Inventory::default()
        }
    }

    fn check(&self, scenario: &dyn ScenarioView) -> Vec<Problem> {
        let mistakes = self.entry.mistakes(scenario).into_iter();
        mistakes.map(|(key, what)| Problem::new(self.from, key, what)).collect()
    }

    fn originals(&self, _: &dyn ScenarioView) -> Result<Vec<Original>, String> {
        Ok(Vec::new())
    }

    fn processes(&self, scenario: &dyn ScenarioView) -> Vec<Process> {
        let entry = &self.entry;
        let is_declared = scenario.topics().iter().any(|topic| topic.name == TOPIC);
        let instances = (0..).zip(entry.instance_hosts()).map(|(index, host)| {
            let config = InstanceConfig {
                host: host.clone(),
                bootstrap: scenario.bootstrap(),
                login: scenario.login(entry.user.as_deref()),
                behavior: scenario.behavior(),
                release: entry.version.as_ref().map(RegistryVersion::release).unwrap_or_default(),
                cluster_id: scenario.cluster_id(),
                level: entry.compatibility,
                is_eligible: entry.eligible.is_none_or(|eligible| index < eligible),
                replication_factor: (!is_declared).then(|| scenario.broker_count().min(3) as i16),
                store_timeout: entry.store_timeout(),
                session_timeout: entry.session_timeout(),
            };
            Process::new::<Instance>(host, vec![PORT], config)
        });

        let clients = entry.client_hosts().enumerate().map(|(number, host)| {
            let config = ClientConfig {
                number,
                servers: self.open_ports(),
                every: entry.register_every.unwrap_or(Span::from_secs(1)),
                start_at: Time::ZERO + scenario.warmup(),
                stop_at: Time::ZERO + scenario.duration(),
            };
            Process::new::<Client>(host, Vec::new(), config)
        });
        instances.chain(clients).collect()
    }

    fn open_ports(&self) -> Vec<Endpoint> {
        self.entry.instance_hosts().map(|host| Endpoint::new(host, PORT)).collect()
    }

    fn can_keep_data(&self) -> bool {
        true
    }

    fn watcher(self: Arc<Self>, _: WatchOptions) -> Box<dyn Watcher> {
        Box::new(RegistryWatcher::new(self))
    }

    fn settings(&self, _: &dyn ScenarioView) -> Vec<SettingTable> {
        let timeouts = [
            ("store_timeout", self.entry.store_timeout()),
            ("session_timeout", self.entry.session_timeout()),
        ];
        let settings = timeouts.map(|(name, timeout)| ReadSetting::new(name, &format_span(timeout)));
        vec![SettingTable::new("the registry", "registry.", settings.into())]
    }

    fn suspects(&self) -> Vec<ServiceSuspect> {
        self.entry.several_leaders().into_iter().chain([self.entry.lax_level()]).collect()
    }
}
