//! The `[network]` table.

use serde::Deserialize;
use trial_node::Span;
use trial_text::quantity;

/// The network of a scenario.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Network {
    /// One-way latency of every message.
    #[serde(default = "hundred_micros", with = "quantity::SpanText")]
    pub latency: Span,
    /// Maximum extra latency, uniformly distributed.
    #[serde(default, with = "quantity::SpanText")]
    pub jitter: Span,
    /// Bandwidth of each link in bytes per second. Unlimited by default.
    #[serde(default, with = "quantity::OptionalBandwidthText")]
    pub bandwidth: Option<u64>,
    /// The time for which a process caches an address, as a JVM does, or `"forever"`. Defaults to `"30s"`.
    #[serde(default, deserialize_with = "trial_workloads::dns_ttl")]
    #[cfg_attr(feature = "schemars", schemars(with = "Option<String>"))]
    pub dns_ttl: Option<Span>,
}

impl Default for Network {
    fn default() -> Self {
        Network { latency: hundred_micros(), jitter: Span::ZERO, bandwidth: None, dns_ttl: None }
    }
}

fn hundred_micros() -> Span {
    Span::from_micros(100)
}
