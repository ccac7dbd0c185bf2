//! A run as Prometheus would see it through the JMX exporter, kafka_exporter and Kubernetes.
//!
//! Gauges are read from the nodes at each scrape. Counters and request times come from watching their
//! messages. Neither can influence the run.
//!
//! - Without `--metrics-end`, the samples have the simulated clock, which starts at 2025-01-01 00:00 UTC.
//! - The first scrape is at the end of the warm-up. Then comes one every `--scrape-interval` (15 s), and the
//!   last shows the final state.
//! - Beyond two million per-partition samples, those series get a longer interval, up to 2 minutes. The
//!   summary says so; raise the lookback to match. With an explicit `--scrape-interval`, nothing is left out.
//! - Rebalances of a KIP-848 group are the growth of its epoch between scrapes. If its coordinator moved in
//!   between, the new one counts them.
//! - Lag in seconds is interpolated between the high watermarks of earlier scrapes.
//! - `promtool check metrics` objects to labels such as `clientId`, to `quantile` on gauges, and to the
//!   suffixes `_count` and `_sum`. The original exporters chose these.

mod catalog;
mod counters;
mod exporter;
mod kubelet;
mod lag;
mod monitor;
mod naming;
mod node;
mod probe;
mod quantiles;
mod remote;
mod requests;
mod series;
mod share;
mod store;
mod targets;
mod text;
mod topics;
mod workers;

use std::fmt;
use std::sync::Arc;

use trial_node::Span;
use trial_runner::spec::Kubernetes;
use trial_sorted::SortedMap;

pub use catalog::Metric;
pub(crate) use lag::Survey;
pub use monitor::Monitor;
pub(crate) use naming::{Advice, Naming};
pub use naming::{Exporter, ExporterError};
pub use probe::{Probe, Unanswered};
pub use store::Samples;
pub use targets::ScrapeTarget;
pub use text::Exported;
pub use workers::WorkerProbe;

use crate::alerts::Rules;

/// The scrape interval of Prometheus's example configuration.
pub const SCRAPE_INTERVAL: Span = Span::from_secs(15);

/// The settings of the Prometheus that watches a run.
#[derive(Clone, Default)]
pub struct Monitoring {
    /// The time between scrapes and between rule evaluations. Defaults to [`SCRAPE_INTERVAL`].
    pub interval: Option<Span>,
    /// Adds the labels and series of a Strimzi cluster.
    pub kubernetes: Option<Kubernetes>,
    /// Labels to set on every target.
    pub labels: SortedMap<String, String>,
    /// The rules to evaluate at the end of the run.
    pub rules: Option<Arc<Rules>>,
    /// Keeps every sample for an export if true.
    pub export: bool,
    /// The exporter that names the brokers' metrics. Without one, the names of all usual exporters work.
    pub exporter: Option<Arc<Exporter>>,
}

/// Campaigns store a digest of this text, so a setting that they may lack appears only if it is used.
impl fmt::Debug for Monitoring {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Monitoring { interval, kubernetes, labels, rules, export, exporter } = self;
        let mut text = f.debug_struct("Monitoring");
        text.field("interval", interval).field("kubernetes", kubernetes).field("labels", labels);
        text.field("rules", rules).field("export", export);
        if let Some(exporter) = exporter {
            text.field("exporter", exporter);
        }
        text.finish()
    }
}
