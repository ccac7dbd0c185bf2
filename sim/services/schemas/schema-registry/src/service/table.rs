//! The table `[registry]`, and its checks.

use serde::Deserialize;
use trial_node::Span;
use trial_service_api::ScenarioView;
use trial_text::quantity;

use crate::settings::Level;
use crate::{RegistryVersion, TOPIC};

const INSTANCES_MAX: u32 = 10;
const CLIENTS_MAX: u32 = 100;
const INTERVAL_MIN: Span = Span::from_millis(10);
const TIMEOUT_MAX: Span = Span::from_secs(3_600);

/// A schema registry, which keeps its schemas in the topic `_schemas`. A cluster can have one, so `[registry]`
/// means the same.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RegistryTable {
    /// The start of its hosts' names, which sets them apart from those in other clusters.
    #[serde(skip)]
    pub(super) prefix: String,
    /// The version of Confluent's registry to follow, in quotes, such as the tag of your image. Trial models
    /// 7.9.9 and 8.3.1, and takes the nearest for any other. Defaults to `"8.3.1"`.
    pub version: Option<RegistryVersion>,
    /// The number of instances, 1 to 10. The hosts are `registry-0`, `registry-1`, and so on.
    #[serde(default = "one")]
    pub instances: u32,
    /// The number of instances, from `registry-0` on, that may become the leader (`leader.eligibility`). Defaults to all.
    pub eligible: Option<u32>,
    /// The level of compatibility until a client sets one (`schema.compatibility.level`).
    #[serde(default)]
    pub compatibility: Level,
    /// The time that a write waits for Kafka, and again to read its own record (`kafkastore.timeout.ms`).
    /// Defaults to `"500ms"`.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub store_timeout: Option<Span>,
    /// The time after which a silent leader is replaced (`kafkagroup.session.timeout.ms`). Defaults to `"10s"`.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub session_timeout: Option<Span>,
    /// The user to authenticate as, from `[cluster.users]`.
    pub user: Option<String>,
    /// The number of clients that keep registering new schemas, up to 100. The hosts are `registry-client-0`,
    /// and so on.
    #[serde(default)]
    pub clients: u32,
    /// The time between a client's registrations. Defaults to `"1s"`.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub register_every: Option<Span>,
}

/// Expected results for the registry.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ExpectedRegistry {
    /// The minimum number of versions that it acknowledges.
    pub registered_min: Option<u64>,
    /// The maximum number of requests that it answers with a server error.
    pub failed_max: Option<u64>,
    /// The minimum number of times that an instance becomes the leader, the first time included.
    pub elections_min: Option<u64>,
    /// The minimum number of the workloads' schemas that it refuses.
    pub refused_min: Option<u64>,
    /// The maximum number of the workloads' schemas that it refuses.
    pub refused_max: Option<u64>,
    /// The minimum number of records that consume workloads decode.
    pub decoded_min: Option<u64>,
}

fn one() -> u32 {
    1
}

impl RegistryTable {
    pub(super) fn instance_hosts(&self) -> impl Iterator<Item = String> {
        (0..self.instances.clamp(1, INSTANCES_MAX)).map(|index| format!("{}registry-{index}", self.prefix))
    }

    pub(super) fn client_hosts(&self) -> impl Iterator<Item = String> {
        (0..self.clients.min(CLIENTS_MAX)).map(|index| format!("{}registry-client-{index}", self.prefix))
    }

    pub(super) fn session_timeout(&self) -> Span {
        self.session_timeout.unwrap_or(Span::from_secs(10))
    }

    pub(super) fn store_timeout(&self) -> Span {
        self.store_timeout.unwrap_or(Span::from_millis(500))
    }

    /// Returns a key and a message for each mistake.
    pub(super) fn mistakes(&self, scenario: &dyn ScenarioView) -> Vec<(&'static str, String)> {
        let session = |name| Span::from_millis(scenario.broker_limit(name));
        let ranges = [
            outside("instances", Some(self.instances), 1, INSTANCES_MAX),
            outside("eligible", self.eligible, 1, self.instances.max(1)),
            outside("clients", Some(self.clients), 0, CLIENTS_MAX),
            outside("store_timeout", self.store_timeout, Span::from_millis(1), TIMEOUT_MAX),
            outside("register_every", self.register_every, INTERVAL_MIN, TIMEOUT_MAX),
            outside(
                "session_timeout",
                Some(self.session_timeout()),
                session("group.min.session.timeout.ms").max(INTERVAL_MIN),
                session("group.max.session.timeout.ms"),
            ),
        ];
        let others = [scenario.wrong_login(self.user.as_deref(), false), wrong_topic(scenario)];
        ranges.into_iter().chain(others).flatten().collect()
    }
}

fn outside<T: PartialOrd + std::fmt::Display>(
    key: &'static str,
    value: Option<T>,
    least: T,
    most: T,
) -> Option<(&'static str, String)> {
    let value = value.filter(|value| *value < least || *value > most)?;
    Some((key, format!("registry: {key} must be from {least} to {most}, not {value}")))
}

/// Confluent's registry refuses to start on such a topic.
fn wrong_topic(scenario: &dyn ScenarioView) -> Option<(&'static str, String)> {
    let topic = scenario.topics().into_iter().find(|topic| topic.name == TOPIC)?;
    let is_compacted = topic.config.get("cleanup.policy").is_some_and(|policy| policy.text() == "compact");
    let what =
        format!("registry: the topic {TOPIC} needs one partition and \"cleanup.policy\" = \"compact\"");
    (topic.partitions != 1 || !is_compacted).then_some(("", what))
}
