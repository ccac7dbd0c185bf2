//! The table `[object_store]`, and its checks.

use serde::Deserialize;
use trial_node::Span;
use trial_service_api::{REMOTE_STORAGE_ENABLE, ScenarioView};
use trial_text::quantity;

use crate::node::Speed;

const LATENCY: Span = Span::from_millis(30);
const LATENCY_MAX: Span = Span::from_secs(3_600);
const BYTES_PER_S: u64 = 80_000_000;
const PUT_PRICE: f64 = 0.005;
const GET_PRICE: f64 = 0.0004;

/// The object store of tiered storage, on the host `object-store`. A cluster can have one, so `[object_store]` means
/// the same. A cluster with a tiered topic has one even without the table.
#[derive(Clone, Debug, Default, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct StoreTable {
    /// The time that it takes for any request, up to an hour. Defaults to `"30ms"`.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub latency: Option<Span>,
    /// The rate at which it stores or serves the bytes of one request. Defaults to `"80MB/s"`.
    #[serde(default, with = "quantity::OptionalBandwidthText")]
    pub bandwidth: Option<u64>,
    /// The price of 1,000 writes, in dollars. Defaults to `0.005`.
    pub put_price: Option<f64>,
    /// The price of 1,000 reads, in dollars. Deletions are free. Defaults to `0.0004`.
    pub get_price: Option<f64>,
}

/// Expected results for the object store.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ExpectedStore {
    /// The minimum number of segments that are uploaded.
    pub uploaded_min: Option<u64>,
    /// The minimum number of reads that it serves, including those of the final audit.
    pub reads_min: Option<u64>,
    /// The maximum number of segments that it still has at the end.
    pub segments_max: Option<u64>,
}

impl StoreTable {
    pub(crate) fn speed(&self) -> Speed {
        Speed { latency: self.latency.unwrap_or(LATENCY), bytes_per_s: self.bandwidth.unwrap_or(BYTES_PER_S) }
    }

    /// The price of these numbers of writes and reads, in dollars.
    pub(crate) fn price(&self, puts: u64, gets: u64) -> f64 {
        (puts as f64 * self.put_price.unwrap_or(PUT_PRICE)
            + gets as f64 * self.get_price.unwrap_or(GET_PRICE))
            / 1_000.0
    }

    /// Returns a key and a message for each mistake.
    pub(crate) fn mistakes(&self, scenario: &dyn ScenarioView) -> Vec<(&'static str, String)> {
        let is_wrong = |price: Option<f64>| price.is_some_and(|price| !(0.0..=1e6).contains(&price));
        let replicas = "rlmm.config.remote.log.metadata.topic.replication.factor";
        let lacks_brokers = scenario.broker_config(replicas).is_some()
            && scenario.broker_limit(replicas) > scenario.broker_count().into();

        let rules = [
            (self.speed().latency > LATENCY_MAX, "latency", "must be at most 1h"),
            (self.bandwidth == Some(0), "bandwidth", "must be above 0"),
            (is_wrong(self.put_price), "put_price", "must be from 0 to 1,000,000"),
            (is_wrong(self.get_price), "get_price", "must be from 0 to 1,000,000"),
            (lacks_brokers, replicas, "must not exceed the number of brokers"),
            (
                scenario
                    .broker_config(REMOTE_STORAGE_ENABLE)
                    .is_some_and(|on| !on.trim().eq_ignore_ascii_case("true")),
                REMOTE_STORAGE_ENABLE,
                "must be true for tiered storage",
            ),
        ];
        rules
            .into_iter()
            .filter(|(is_broken, ..)| *is_broken)
            .map(|(_, key, rule)| (key, format!("{key} {rule}")))
            .collect()
    }
}
