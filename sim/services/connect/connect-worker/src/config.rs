//! A worker's config.
//!
//! `connect.protocol=compatible` acts like `sessioned`. `group.id` also starts the workers' transactional ids.
//!
//! The topics are by default `connect-configs` with 1 partition, `connect-offsets` with 25 and `connect-status` with 5.
//! The prefixes `config.storage.`, `offset.storage.` and `status.storage.` take `topic`, `replication.factor` and topic
//! configs, and the last two take `partitions`. By default a topic has three replicas, or one per broker if there are
//! fewer. A `[[topic]]` of the same name replaces it, and must be compacted.

use std::sync::Arc;

use trial_client::network::NetworkConfig;
use trial_connect_api::{Cluster, Environment, Plugins, Properties, Settings, Validation};
use trial_node::{OpenError, Span, Time};
use trial_service_api::ScenarioView;
use trial_wire::StrBytes;

use crate::store::TargetState;
use crate::task::{self, TaskSettings};

/// The port of a worker's REST API.
pub const PORT: u16 = 8083;

const PARTITIONS_MAX: i32 = 1_000;

/// Everything that a worker is started with.
#[derive(Clone, Debug)]
pub struct WorkerConfig {
    /// The name of its host.
    pub host: String,
    /// The settings of its group and topics.
    pub settings: WorkerSettings,
    /// The settings, surroundings and plugins of its tasks.
    pub tasks: TaskSettings,
    /// The connectors that it creates when it leads.
    pub declared: Vec<DeclaredConnector>,
    /// False if it cannot call its leader, like a MirrorMaker without `dedicated.mode.enable.internal.rest`.
    pub calls_leader: bool,
}

/// A connector that exists without anybody calling the REST API.
#[derive(Clone, Debug)]
pub struct DeclaredConnector {
    /// Its name.
    pub name: String,
    /// Its config, with `name`.
    pub config: Properties,
    /// The time at which it is created. A connector of that name that exists or was deleted is left alone.
    pub at: Time,
    /// The state in which it starts, if that is given.
    pub initial_state: Option<TargetState>,
    /// The time after which the connector or a task is restarted once it has failed.
    pub auto_restart: Option<Span>,
    /// The time at which a generator or a stand-in stops making up records.
    pub generates_until: Option<Time>,
}

/// The worker properties that do not concern tasks, with Kafka's defaults.
#[derive(Clone, Debug)]
pub struct WorkerSettings {
    /// `group.id`.
    pub group: String,
    /// The topics for configs, offsets and statuses.
    pub topics: [StorageTopic; 3],
    /// `session.timeout.ms`.
    pub session_timeout: Span,
    /// `heartbeat.interval.ms`. A worker that lacks a coordinator for this long stops its tasks.
    pub heartbeat_interval: Span,
    /// `rebalance.timeout.ms`.
    pub rebalance_timeout: Span,
    /// `scheduled.rebalance.max.delay.ms`: the time that a lost worker's tasks wait for it.
    pub rebalance_delay: Span,
    /// `exactly.once.source.support`.
    pub exactly_once: ExactlyOnce,
    /// `topic.tracking.enable`.
    pub tracks_topics: bool,
}

/// The steps of `exactly.once.source.support` (KIP-618).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExactlyOnce {
    /// Nothing uses transactions.
    Disabled,
    /// The leader writes configs in transactions, which fences earlier leaders.
    Preparing,
    /// Source tasks use transactions too.
    Enabled,
}

/// One of the three topics in which workers keep their state.
#[derive(Clone, Debug)]
pub struct StorageTopic {
    /// The start of its settings' names, such as `offset.storage.`.
    pub prefix: &'static str,
    /// Its name.
    pub name: String,
    /// The number of partitions, or −1 for the brokers' default.
    pub partitions: i32,
    /// Replicas per partition, or −1 for the brokers' default.
    pub replication_factor: i16,
    /// Its topic configs.
    pub configs: Properties,
    /// True if the scenario declares it, so that the operator creates it.
    pub is_declared: bool,
}

impl WorkerConfig {
    /// Prepares a worker in `scenario`'s cluster. Invalid properties get their defaults; see [`WorkerSettings::validate`].
    pub fn new(
        host: String,
        properties: &Properties,
        scenario: &dyn ScenarioView,
        user: Option<&str>,
        plugins: Plugins,
    ) -> WorkerConfig {
        let settings = WorkerSettings::new(properties, scenario);
        let mut worker = properties.clone();
        worker.insert("group.id".to_owned(), settings.group.clone());
        worker.insert("offset.storage.topic".to_owned(), settings.topics[1].name.clone());

        let cluster = |view: &dyn ScenarioView| Cluster {
            name: view.cluster_name().unwrap_or_default().to_owned(),
            bootstrap: view.bootstrap(),
            login: view.login(user),
        };
        let others =
            scenario.clusters().into_iter().filter(|name| Some(name.as_str()) != scenario.cluster_name());
        let environment = Arc::new(Environment {
            behavior: scenario.behavior(),
            cluster: cluster(scenario),
            others: others.filter_map(|name| scenario.cluster(&name).map(cluster)).collect(),
            registry: scenario.schema_registry(),
        });

        let tasks = TaskSettings { worker, environment, plugins };
        WorkerConfig { host, settings, tasks, declared: Vec::new(), calls_leader: true }
    }

    /// Returns its `worker_id` in statuses: `HOST:PORT`.
    pub fn worker_id(&self) -> String {
        format!("{}:{PORT}", self.host)
    }

    /// Returns the URL that it tells the other workers.
    pub fn url(&self) -> String {
        format!("http://{}/", self.worker_id())
    }

    pub(crate) fn network(&self) -> Result<NetworkConfig, OpenError> {
        let environment = &self.tasks.environment;
        let mut login = trial_client::properties::Properties::new(&environment.cluster.login);
        let mut network = NetworkConfig::read(&mut login)?;
        network.behavior = environment.behavior;
        Ok(network)
    }

    pub(crate) fn client_id(&self, client: &str) -> StrBytes {
        StrBytes::from_string(format!("{}-{client}", self.host))
    }
}

impl WorkerSettings {
    /// Reads worker properties for a scenario. Its topics get three replicas, or one per broker if there are fewer
    /// and nothing is promised.
    pub fn new(properties: &Properties, scenario: &dyn ScenarioView) -> WorkerSettings {
        let replicas = if scenario.has_promise() { 3 } else { scenario.broker_count().clamp(1, 3) as i16 };
        let mut settings = WorkerSettings::read(&mut Settings::new(properties), replicas);

        let declared = scenario.topics();
        for topic in &mut settings.topics {
            topic.is_declared = declared.iter().any(|other| other.name == topic.name);
        }
        settings
    }

    /// Checks worker properties, those for tasks included.
    pub fn validate(properties: &Properties) -> Validation {
        let mut validation = Settings::validate(properties, |settings| WorkerSettings::read(settings, 3));
        validation.merge(task::validate_worker(properties));
        validation
    }

    /// Reads worker properties. `replicas` is the default for its topics.
    pub fn read(given: &mut Settings<'_>, replicas: i16) -> WorkerSettings {
        let mut millis =
            |name, default, least| Span::from_millis(given.number(name, default, least..=i32::MAX as u64));
        let session_timeout = millis("session.timeout.ms", 10_000, 1);
        let heartbeat_interval = millis("heartbeat.interval.ms", 3_000, 10);
        let rebalance_timeout = millis("rebalance.timeout.ms", 60_000, 1);
        let rebalance_delay = millis("scheduled.rebalance.max.delay.ms", 300_000, 0);
        if heartbeat_interval >= session_timeout {
            given.error("heartbeat.interval.ms", "heartbeat.interval.ms must be below session.timeout.ms");
        }

        let levels = [
            ("disabled", ExactlyOnce::Disabled),
            ("preparing", ExactlyOnce::Preparing),
            ("enabled", ExactlyOnce::Enabled),
        ];
        given.choice("connect.protocol", &[("sessioned", ()), ("compatible", ())]);
        WorkerSettings {
            group: given.optional("group.id").unwrap_or("connect-cluster").to_owned(),
            topics: [
                StorageTopic::read(given, "config.storage.", "connect-configs", None, replicas),
                StorageTopic::read(given, "offset.storage.", "connect-offsets", Some(25), replicas),
                StorageTopic::read(given, "status.storage.", "connect-status", Some(5), replicas),
            ],
            session_timeout,
            heartbeat_interval,
            rebalance_timeout,
            rebalance_delay,
            exactly_once: given.choice("exactly.once.source.support", &levels),
            tracks_topics: given.flag("topic.tracking.enable", true),
        }
    }
}

impl StorageTopic {
    /// Without a default for `partitions`, the topic always has one.
    fn read(
        given: &mut Settings<'_>,
        prefix: &'static str,
        name: &str,
        partitions: Option<i32>,
        replicas: i16,
    ) -> StorageTopic {
        given.within(prefix, |given| {
            let name = given.optional("topic").unwrap_or(name).to_owned();
            let partitions =
                partitions.map_or(1, |default| given.number("partitions", default, -1..=PARTITIONS_MAX));
            let replication_factor = given.number("replication.factor", replicas, -1..=i16::MAX);
            for (key, value) in
                [("partitions", partitions), ("replication.factor", replication_factor.into())]
            {
                if value == 0 {
                    given.invalid(key, "Value must be positive, or -1 to use the broker's default");
                }
            }

            let mut configs = given.all_within("");
            configs.retain(|key, _| !["topic", "partitions", "replication.factor"].contains(&key.as_str()));
            configs.insert("cleanup.policy".to_owned(), "compact".to_owned());
            StorageTopic { prefix, name, partitions, replication_factor, configs, is_declared: false }
        })
    }
}
