//! The settings of an executor and of its queries.

use trial_client::consumer::{Consumer, ConsumerConfig};
use trial_node::{Behavior, Endpoint, OpenError, Span};
use trial_sorted::SortedMap;
use trial_sql_compiler::Catalog;
use trial_streams_operators::Plan;
use trial_streams_runtime::{Instance, InstanceConfig, Settings};

/// The `client.id` of every consumer that scans, and of a prompt's other clients.
pub const CLIENT_ID: &str = "trial-sql";

/// Settings under which every update appears, and soon. SET overrides them.
const QUERY_DEFAULTS: [(&str, &str); 5] = [
    ("commit.interval.ms", "100"),
    ("statestore.cache.max.bytes", "0"),
    ("linger.ms", "5"),
    ("isolation.level", "read_committed"),
    ("internal.leave.group.on.close", "true"),
];

/// The way into a cluster.
#[derive(Clone, Debug)]
pub struct Access {
    /// Its addresses.
    pub bootstrap: Vec<Endpoint>,
    /// The instances of its schema registry, if it has one.
    pub registry: Vec<Endpoint>,
    /// The SASL properties of every client.
    pub login: SortedMap<String, String>,
}

impl Access {
    /// Creates a consumer of committed records that has no group.
    ///
    /// # Errors
    /// If the login is invalid.
    pub fn consumer(&self) -> Result<Consumer, OpenError> {
        let properties = self.properties(&[
            ("auto.offset.reset", "earliest"),
            ("isolation.level", "read_committed"),
            ("fetch.max.wait.ms", "100"),
        ]);
        Consumer::new(ConsumerConfig::from_properties(&properties)?, CLIENT_ID.into(), self.bootstrap.clone())
    }

    /// Returns the login with further client properties.
    pub(crate) fn properties(&self, more: &[(&str, &str)]) -> SortedMap<String, String> {
        let more = more.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        self.login.clone().into_iter().chain(more).collect()
    }
}

/// The settings of an [`Executor`](crate::Executor).
#[derive(Clone, Debug)]
pub struct ExecutorConfig {
    /// The name of its process.
    pub host: String,
    /// The `client.id` of its admin client.
    pub admin_id: String,
    /// The `client.id` of its producer.
    pub writer_id: String,
    /// The cluster.
    pub access: Access,
    /// The version and the faults of its clients.
    pub behavior: Behavior,
    /// The time without progress after which a statement fails.
    pub patience: Span,
}

impl ExecutorConfig {
    /// Returns the settings of a query with these properties. Of two for one setting, the later counts.
    ///
    /// # Errors
    /// If a name or a value is invalid.
    pub fn settings(&self, set: impl IntoIterator<Item = (String, String)>) -> Result<Settings, OpenError> {
        let mut properties = self.access.properties(&QUERY_DEFAULTS);
        properties.extend(set.into_iter().map(|(name, value)| (Settings::standard_name(&name), value)));
        Settings::from_properties(&properties)
    }

    /// Creates the instance of a persistent query. It runs once it is among the executor's `instances`.
    ///
    /// # Errors
    /// If its clients refuse the settings.
    pub fn instance(&self, plan: &Plan, settings: Settings) -> Result<Instance, OpenError> {
        Instance::new(InstanceConfig {
            plan: plan.clone(),
            settings,
            name: self.host.clone(),
            bootstrap: self.access.bootstrap.clone(),
            registry: self.access.registry.clone(),
            behavior: self.behavior,
            audited: false,
        })
    }
}

/// Returns true if a session has set `auto.offset.reset`, under any of its names.
pub fn sets_offset_reset(catalog: &Catalog) -> bool {
    catalog.properties().keys().any(|name| Settings::standard_name(name).ends_with("auto.offset.reset"))
}
