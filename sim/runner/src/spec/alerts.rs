//! The alert rules of a run, and the Prometheus that evaluates them.

use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use trial_node::Span;
use trial_scenarios::Expect;

use super::{Locate, as_text};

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

    /// Returns true if there is anything to load or to refuse, here or among the `[expect]` keys about alerts.
    pub(crate) fn has_effect(&self, expect: &Expect) -> bool {
        *self != AlertSpec::default()
            || !expect.alerts.is_empty()
            || !expect.alerts_silent.is_empty()
            || expect.alerts_within.is_some()
            || expect.exporter.is_some()
    }
}

/// The place of a Strimzi cluster in Kubernetes, written as `NAMESPACE/CLUSTER`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Kubernetes {
    /// The namespace.
    pub namespace: String,
    /// The name of the `Kafka` resource.
    pub cluster: String,
}

impl Default for Kubernetes {
    fn default() -> Self {
        Kubernetes { namespace: "kafka".to_owned(), cluster: "my-cluster".to_owned() }
    }
}

impl FromStr for Kubernetes {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let is_name = |name: &str| {
            !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "-.".contains(c))
        };
        match text.split_once('/') {
            Some((namespace, cluster)) if is_name(namespace) && is_name(cluster) => {
                Ok(Kubernetes { namespace: namespace.to_owned(), cluster: cluster.to_owned() })
            }
            _ => Err("expected NAMESPACE/CLUSTER, such as kafka/my-cluster"),
        }
    }
}

impl fmt::Display for Kubernetes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.namespace, self.cluster)
    }
}
