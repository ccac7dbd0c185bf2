//! A run beside the `[[observed]]` entries of its scenario.

use serde::{Deserialize, Serialize};
use trial_text::format::{listed, moment};

/// A change in a cluster's metadata. Hosts have the scenario's names.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum MetadataChange {
    /// This host became the active controller.
    Controller(String),
    /// This broker was fenced.
    Fenced(String),
    /// This broker was unfenced.
    Unfenced(String),
    /// A partition got another leader.
    Leader {
        /// The partition.
        partition: String,
        /// The leader, or null if the partition went offline.
        broker: Option<String>,
    },
    /// A partition got another ISR.
    Isr {
        /// The partition.
        partition: String,
        /// The members, sorted by name.
        brokers: Vec<String>,
    },
}

/// A change with its time.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct TimedChange {
    /// The time since the start of the run, in ns.
    pub at_ns: u64,
    /// The change.
    pub change: MetadataChange,
}

/// A change in the real cluster, in the run, or in both.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct ComparedChange {
    /// The result of the comparison.
    pub agreement: Agreement,
    /// The real cluster's change; null if only the run had one.
    pub cluster: Option<TimedChange>,
    /// The run's matching change; null if it had none.
    pub run: Option<TimedChange>,
}

/// The result of comparing one change in a run with a real cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Agreement {
    /// Both had it at about the same time.
    Alike,
    /// The run had it much earlier or later.
    OtherTime,
    /// The run chose another leader or ISR.
    OtherResult,
    /// Only the cluster had it.
    Missing,
    /// Only the run had it.
    Extra,
    /// The run ended before it was due.
    AfterEnd,
}

impl MetadataChange {
    /// Continues "the cluster ".
    pub fn in_words(&self) -> String {
        match self {
            Self::Controller(host) => format!("made {host} the active controller"),
            Self::Fenced(broker) => format!("fenced {broker}"),
            Self::Unfenced(broker) => format!("unfenced {broker}"),
            Self::Leader { partition, broker: Some(broker) } => format!("elected {broker} for {partition}"),
            Self::Leader { partition, broker: None } => format!("left {partition} without a leader"),
            Self::Isr { partition, brokers } if brokers.is_empty() => {
                format!("emptied the ISR of {partition}")
            }
            Self::Isr { partition, brokers } => {
                format!("changed the ISR of {partition} to {}", listed(brokers, 9))
            }
        }
    }
}

impl TimedChange {
    /// Gives the time to a tenth of a second, since heartbeats decide the rest.
    pub fn time_in_words(&self) -> String {
        moment(self.at_ns - self.at_ns % 100_000_000)
    }

    /// Continues "the cluster ".
    pub fn in_words(&self) -> String {
        format!("{} at {}", self.change.in_words(), self.time_in_words())
    }
}

impl ComparedChange {
    /// Returns true if the run did as the cluster did.
    pub fn is_alike(&self) -> bool {
        self.agreement == Agreement::Alike
    }

    /// The cluster's change, or else the run's.
    pub fn either(&self) -> Option<&TimedChange> {
        self.cluster.as_ref().or(self.run.as_ref())
    }

    /// Says how the two differ, if they do.
    pub fn difference(&self) -> Option<String> {
        let change = self.either()?.in_words();
        let instead = match self.agreement {
            Agreement::Alike => return None,
            Agreement::Extra => return Some(format!("this run {change}, but your cluster did not")),
            Agreement::OtherTime => format!("did so at {}", self.run.as_ref()?.time_in_words()),
            Agreement::OtherResult => self.run.as_ref()?.in_words(),
            Agreement::Missing => "did not".to_owned(),
            Agreement::AfterEnd => "ended too early for that; raise `duration`".to_owned(),
        };
        Some(format!("your cluster {change}, but this run {instead}"))
    }
}
