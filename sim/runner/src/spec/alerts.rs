//! The alert rules of a run, and the Prometheus that evaluates them.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use trial_node::Span;

use super::{Locate, as_text};
use trial_monitoring::prometheus::Kubernetes;

/// The alert rules to evaluate, and the names and labels of the series that they read.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct AlertSpec {
    /// The files and folders with the rules.
    pub rules: Vec<PathBuf>,
    /// The brokers' exporter, as a name or an absolute path, with its options. It wins over the scenario's.
    pub exporter: Option<String>,
    /// The time between scrapes, if it is not the default.
    pub scrape_interval: Option<Span>,
    /// The names and values of the labels to set on every target.
    pub labels: Vec<(String, String)>,
    /// The place in Kubernetes, if the series have its labels.
    #[serde(with = "as_text::option")]
    pub kubernetes: Option<Kubernetes>,
}

impl AlertSpec {
    /// Returns the spec that evaluates the same rules elsewhere. Without rules, nothing else matters to a verdict.
    #[must_use]
    pub fn located(&self, locate: Locate<'_>) -> AlertSpec {
        if self.rules.is_empty() {
            return AlertSpec::default();
        }
        AlertSpec { rules: self.rules.iter().map(|file| locate(file)).collect(), ..self.clone() }
    }
}
