//! The fields that every kind of workload has.

use std::sync::Arc;

use serde::Deserialize;
use trial_node::Span;
use trial_run_record::promise::Terms;
use trial_text::quantity;

use super::steering::Steering;

/// The clients of a workload.
///
/// In a scenario file, these fields stand among those of the workload's kind.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct ClientSet {
    /// The number of clients.
    #[serde(default = "one", rename = "clients")]
    pub count: u32,
    /// The time at which the clients start. By default they run from the beginning.
    #[serde(with = "quantity::OptionalSpanText")]
    pub start: Option<Span>,
    /// The time at which the clients shut down cleanly. By default they run to the end.
    #[serde(with = "quantity::OptionalSpanText")]
    pub stop: Option<Span>,
    /// The user to authenticate as, from `[cluster.users]`.
    pub user: Option<String>,
    /// With `false`, the clients keep their hosts and numbers but do nothing.
    pub enabled: bool,
    /// The brokers in `bootstrap.servers`, by host name. Defaults to all.
    pub bootstrap: Option<Vec<String>>,
    /// The time for which the clients cache an address, or `"forever"`. By default it equals `network.dns_ttl`.
    #[serde(deserialize_with = "dns_ttl")]
    #[cfg_attr(feature = "schemars", schemars(with = "Option<String>"))]
    pub dns_ttl: Option<Span>,
    /// The promise for the path up to these clients, or `"none"`. By default the file's promise holds.
    pub promise: Option<Terms>,
    /// Set if a service decides when the clients run.
    #[serde(skip)]
    pub steering: Option<Arc<dyn Steering>>,
}

impl ClientSet {
    /// The keys besides `clients`.
    pub const OTHER_KEYS: [&str; 7] = ["start", "stop", "user", "enabled", "bootstrap", "dns_ttl", "promise"];
}

impl Default for ClientSet {
    fn default() -> ClientSet {
        ClientSet {
            count: one(),
            start: None,
            stop: None,
            user: None,
            enabled: true,
            bootstrap: None,
            dns_ttl: None,
            promise: None,
            steering: None,
        }
    }
}

/// Reads a duration, or `forever`, which Java writes as -1.
///
/// # Errors
/// If it is neither.
pub fn dns_ttl<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Option<Span>, D::Error> {
    let text = String::deserialize(deserializer)?;
    if text == "-1" || text.eq_ignore_ascii_case("forever") {
        return Ok(Some(Span(u64::MAX)));
    }
    quantity::parse_span(&text)
        .map(Some)
        .map_err(|error| serde::de::Error::custom(format!("{error}, or \"forever\"")))
}

fn one() -> u32 {
    1
}
