//! The table `[rest]`, and its checks.

use serde::Deserialize;
use trial_client::consumer::ConsumerConfig;
use trial_client::producer::ProducerConfig;
use trial_node::Span;
use trial_node::config::{Value, plain_value};
use trial_run_record::promise::Terms;
use trial_service_api::ScenarioView;
use trial_sorted::SortedMap;
use trial_text::quantity;

use super::GROUP;

const INSTANCES_MAX: u32 = 10;
const CLIENTS_MAX: u32 = 100;
const INSTANCE_TIMEOUT_MIN: Span = Span::from_secs(1);
const INSTANCE_TIMEOUT_MAX: Span = Span::from_secs(86_400);

/// A REST proxy with Confluent's API. A cluster can have one, so `[rest]` means the same.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RestTable {
    /// The start of its hosts' names, which sets them apart from those in other clusters.
    #[serde(skip)]
    pub(super) prefix: String,
    /// The number of proxies, 1 to 10. The hosts are `rest-0`, `rest-1`, and so on.
    #[serde(default = "one")]
    pub instances: u32,
    /// The user to authenticate as, from `[cluster.users]`.
    pub user: Option<String>,
    /// The time after which an idle consumer instance is deleted (`consumer.instance.timeout.ms`). Defaults to `"5m"`.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub instance_timeout: Option<Span>,
    /// Kafka configs of the proxy's producer.
    #[serde(default)]
    pub producer: SortedMap<String, Value>,
    /// Kafka configs of its consumer instances. The request that creates one overrides them.
    #[serde(default)]
    pub consumer: SortedMap<String, Value>,
    /// The number of clients that read `topic` over HTTP, up to 100. They form the group `rest-readers`. The
    /// hosts are `rest-client-0`, and so on.
    #[serde(default)]
    pub clients: u32,
    /// The topic that the clients read.
    pub topic: Option<String>,
    /// True if the proxy commits for the clients (`auto.commit.enable`). Otherwise a client commits the
    /// records of each response.
    #[serde(default)]
    pub auto_commit: bool,
    /// A client's answer to a failed read: `retry` reads on, and `new-instance` starts over from the committed offsets.
    #[serde(default)]
    pub on_failure: OnFailure,
    /// The promise for the path up to its clients, or `"none"`. By default the file's promise holds.
    pub promise: Option<Terms>,
}

/// A client's answer to a read that failed or timed out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema, serde::Serialize))]
#[serde(rename_all = "kebab-case")]
pub enum OnFailure {
    /// Reads again from the same consumer instance.
    Retry,
    /// Deletes the instance and creates another.
    #[default]
    NewInstance,
}

/// Expected results for the REST proxy.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ExpectedRest {
    /// The minimum number of different records that its clients receive.
    pub received_min: Option<u64>,
    /// The maximum number of times that a record reaches the clients again.
    pub read_again_max: Option<u64>,
    /// The minimum number of the clients' reads that fail.
    pub failed_reads_min: Option<u64>,
    /// The maximum number of requests that it answers with a server error.
    pub failed_max: Option<u64>,
}

fn one() -> u32 {
    1
}

impl RestTable {
    pub(super) fn proxy_hosts(&self) -> impl Iterator<Item = String> {
        (0..self.instances.clamp(1, INSTANCES_MAX)).map(|index| format!("{}rest-{index}", self.prefix))
    }

    pub(super) fn client_hosts(&self) -> impl Iterator<Item = String> {
        (0..self.clients.min(CLIENTS_MAX)).map(|index| format!("{}rest-client-{index}", self.prefix))
    }

    pub(super) fn instance_timeout(&self) -> Span {
        self.instance_timeout.unwrap_or(Span::from_secs(300))
    }

    /// Returns the proxy's login, and `configs` on top of it.
    pub(super) fn properties(
        &self,
        configs: &SortedMap<String, Value>,
        scenario: &dyn ScenarioView,
    ) -> SortedMap<String, String> {
        let mut properties = scenario.login(self.user.as_deref());
        properties
            .extend(configs.iter().map(|(name, value)| (name.clone(), plain_value(name, &value.text()))));
        properties
    }

    /// Returns a key and a message for each mistake.
    pub(super) fn mistakes(&self, scenario: &dyn ScenarioView) -> Vec<(&'static str, String)> {
        let own = [
            outside("instances", self.instances, 1, INSTANCES_MAX),
            outside("clients", self.clients, 0, CLIENTS_MAX),
            outside("instance_timeout", self.instance_timeout(), INSTANCE_TIMEOUT_MIN, INSTANCE_TIMEOUT_MAX),
            self.wrong_topic(scenario).map(|what| ("topic", what)),
            self.wrong_producer(scenario).map(|what| ("producer", format!("producer: {what}"))),
            self.wrong_consumer(scenario).map(|what| ("consumer", format!("consumer: {what}"))),
        ];
        let own = own.into_iter().flatten().map(|(key, what)| (key, format!("rest: {what}")));
        own.chain(scenario.wrong_login(self.user.as_deref(), false)).collect()
    }

    fn wrong_topic(&self, scenario: &dyn ScenarioView) -> Option<String> {
        match &self.topic {
            None => (self.clients > 0).then(|| "its clients need a `topic` to read".to_owned()),
            Some(name) => (!scenario.topics().iter().any(|topic| topic.name == *name))
                .then(|| format!("the scenario has no topic {name:?}; add a [[topic]]")),
        }
    }

    fn wrong_producer(&self, scenario: &dyn ScenarioView) -> Option<String> {
        if self.producer.contains_key("transactional.id") {
            return Some("the proxy has no transactions; remove transactional.id".to_owned());
        }
        ProducerConfig::from_properties(&self.properties(&self.producer, scenario))
            .err()
            .map(|error| error.to_string())
    }

    fn wrong_consumer(&self, scenario: &dyn ScenarioView) -> Option<String> {
        if let Some(name) =
            ["group.id", "group.instance.id"].iter().find(|name| self.consumer.contains_key(**name))
        {
            return Some(format!("{name} cannot be the same for all consumer instances; remove it"));
        }
        let mut properties = self.properties(&self.consumer, scenario);
        properties.insert("group.id".to_owned(), GROUP.to_owned());
        ConsumerConfig::from_properties(&properties).err().map(|error| error.to_string())
    }
}

fn outside<T: PartialOrd + std::fmt::Display>(
    key: &'static str,
    value: T,
    least: T,
    most: T,
) -> Option<(&'static str, String)> {
    (value < least || value > most)
        .then(|| (key, format!("{key} must be from {least} to {most}, not {value}")))
}
