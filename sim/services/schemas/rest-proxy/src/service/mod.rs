//! `[rest]` as a service of scenarios.

mod client;
mod record;
mod runs;
mod skips;
mod table;
mod watcher;

use std::sync::Arc;

use trial_node::{Endpoint, Span, Time};
use trial_run_record::SettingEdit;
use trial_service_api::{
    Actor, ClientKind, Deployment, HttpPort, Inventory, Manifest, Problem, Process, ReadSetting, Remedy,
    ScenarioView, Service, ServiceHost, ServiceSuspect, SettingTable, Spanned, WatchOptions, Watcher,
};
use trial_text::quantity::format_span;
use trial_wire::ApiKey;

use self::client::{Client, ClientConfig};
pub use self::record::RestRecord;
use self::table::{ExpectedRest, OnFailure, RestTable};
use self::watcher::{PROPERTIES, RestWatcher, SKIP};
use crate::PORT;
use crate::node::{Proxy, ProxyConfig};

/// The group of a scenario's clients.
const GROUP: &str = "rest-readers";

/// Runs a REST proxy beside a scenario's cluster.
#[derive(Clone, Copy, Debug)]
pub struct RestProxy;

impl Service for RestProxy {
    type Entry = RestTable;
    type Expected = ExpectedRest;

    const MANIFEST: Manifest = Manifest {
        properties: PROPERTIES,
        port: Some(HttpPort {
            usual: 8082,
            variable: "KAFKA_REST_URL",
            count_key: Some("instances"),
            parameters: "host max_bytes operation pattern_type permission principal resource_name \
                resource_type timeout",
            fields: "auto.commit.enable auto.offset.reset consumer.request.timeout.ms entries \
                fetch.min.bytes format host id key_schema key_schema_id name offsets operation \
                partitions partitions_count pattern_type permission principal records \
                replicas_assignments replication_factor requestWaitMs resource_name resource_type \
                responseMinBytes timestamps topic_name topic_pattern topics validate_only \
                value_schema value_schema_id",
        }),
        ..Manifest::new("rest", "rest")
    };

    fn deploy(
        &self,
        entries: Vec<Spanned<RestTable>>,
        expected: Vec<ExpectedRest>,
        scenario: &dyn ScenarioView,
    ) -> Result<Box<dyn Deployment>, Problem> {
        match &entries[..] {
            [] => Err(Problem::new(0, "rest", "there is no REST proxy to expect anything of; add [rest]")),
            [only] => Ok(Box::new(RestDeployment {
                from: only.span().start,
                start: scenario.warmup(),
                table: RestTable { prefix: scenario.own_name(""), ..only.get_ref().clone() },
                expected,
            })),
            [_, second, ..] => {
                let what = "a scenario can have one [rest]; for more proxies, set `instances`";
                Err(Problem::new(second.span().start, "", what))
            }
        }
    }
}

#[derive(Debug)]
struct RestDeployment {
    /// The offset of the table in its file.
    from: usize,
    /// The time at which its clients start.
    start: Span,
    table: RestTable,
    expected: Vec<ExpectedRest>,
}

impl Deployment for RestDeployment {
    fn peers(&self) -> Vec<Vec<String>> {
        vec![self.table.proxy_hosts().collect(), self.table.client_hosts().collect()]
    }

    fn inventory(&self) -> Inventory {
        let table = &self.table;
        let hosts = table.proxy_hosts().chain(table.client_hosts());
        let actor = |hosts, commit| Actor {
            hosts,
            commit,
            promise: table.promise,
            start: self.start,
            ..Actor::default()
        };
        Inventory {
            actors: vec![
                actor(table.proxy_hosts().collect(), Some(ApiKey::OffsetCommit)),
                actor(table.client_hosts().collect(), None),
            ],
            hosts: hosts.map(|name| ServiceHost { name, has_disk: false }).collect(),
            groups: Vec::from_iter((table.clients > 0).then(|| GROUP.to_owned())),
            client_configs: vec![table.producer.clone(), table.consumer.clone()],
            ..Inventory::default()
        }
    }

    fn check(&self, scenario: &dyn ScenarioView) -> Vec<Problem> {
        let mistakes = self.table.mistakes(scenario).into_iter();
        mistakes.map(|(key, what)| Problem::new(self.from, key, what)).collect()
    }

    fn processes(&self, scenario: &dyn ScenarioView) -> Vec<Process> {
        let table = &self.table;
        let proxies = table.proxy_hosts().map(|host| {
            let config = ProxyConfig {
                host: host.clone(),
                bootstrap: scenario.bootstrap(),
                registry: scenario.schema_registry(),
                behavior: scenario.behavior(),
                login: scenario.login(table.user.as_deref()),
                producer: table.properties(&table.producer, scenario),
                consumer: table.properties(&table.consumer, scenario),
                instance_timeout: table.instance_timeout(),
            };
            Process::new::<Proxy>(host, vec![PORT], config)
        });

        // An instance lives in one proxy, so each client keeps to its own.
        let clients = table.client_hosts().zip(self.open_ports().into_iter().cycle()).map(|(host, proxy)| {
            let config = ClientConfig {
                host: host.clone(),
                proxy,
                topic: table.topic.clone().unwrap_or_default(),
                auto_commit: table.auto_commit,
                on_failure: table.on_failure,
                start_at: Time::ZERO + scenario.warmup(),
            };
            Process::new::<Client>(host, Vec::new(), config)
        });
        proxies.chain(clients).collect()
    }

    fn open_ports(&self) -> Vec<Endpoint> {
        self.table.proxy_hosts().map(|host| Endpoint::new(host, PORT)).collect()
    }

    fn writes_for_outside_clients(&self) -> bool {
        true
    }

    /// The watcher would take the records that clients read in an earlier session for skipped.
    fn can_keep_data(&self) -> bool {
        self.table.clients == 0
    }

    fn watcher(self: Arc<Self>, _: WatchOptions) -> Box<dyn Watcher> {
        Box::new(RestWatcher::new(self))
    }

    fn settings(&self, scenario: &dyn ScenarioView) -> Vec<SettingTable> {
        let table = &self.table;
        let timeout = ReadSetting::new("instance_timeout", &format_span(table.instance_timeout()));
        let own = SettingTable::new("the REST proxy", "rest.", vec![timeout]);

        let producer =
            own.client(ClientKind::Producer, "producer.", &table.properties(&table.producer, scenario));
        let consumer =
            own.client(ClientKind::Consumer, "consumer.", &table.properties(&table.consumer, scenario));
        vec![own, producer, consumer]
    }

    fn suspects(&self) -> Vec<ServiceSuspect> {
        let suspect = |setting: &str, effect: &str, remedy, price| ServiceSuspect {
            setting: setting.to_owned(),
            effect: effect.to_owned(),
            properties: vec![SKIP],
            remedies: vec![Remedy { setting: remedy, price }],
        };
        let retry = suspect(
            "rest.on_failure=retry",
            "let a client read on from an instance that had moved past a lost response",
            SettingEdit::new("rest.on_failure", "new-instance"),
            "each failed read rebalances the group, and some records come twice",
        );
        let auto_commit = suspect(
            "rest.auto_commit=true",
            "let the proxy commit records that no client had received",
            SettingEdit::new("rest.auto_commit", "false"),
            "clients have to commit the records of each response",
        );

        let all = [(self.table.on_failure == OnFailure::Retry, retry), (self.table.auto_commit, auto_commit)];
        all.into_iter().filter_map(|(is_set, suspect)| is_set.then_some(suspect)).collect()
    }
}
