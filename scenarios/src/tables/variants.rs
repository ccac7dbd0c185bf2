//! The `[variants]` table, which runs the same cluster, load and faults with different protocols.
//!
//! To add a variant, declare it here. Its effect goes into `scenarios/src/plan.rs`, and its flag into
//! `sim/runner/src/spec/options.rs`.

use std::fmt;

use serde::{Deserialize, Serialize};
use trial_node::KafkaVersion;

use crate::Scenario;
use crate::check::Problems;

/// The variants of a scenario: every combination of the listed values. The first value in each list is the
/// default.
#[derive(Clone, Debug, Default, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Variants {
    /// The `group.protocol` of all subscribing consumers. If omitted, they use their own config or Kafka's
    /// default, `classic`.
    #[serde(default)]
    pub group_protocol: Vec<ProtocolChoice>,
    /// The `transaction.version` feature level, 1 or 2 (KIP-890). Defaults to `2`.
    #[serde(default)]
    pub transaction_version: Vec<i16>,
}

/// The consumer group rebalance protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum ProtocolChoice {
    /// JoinGroup and SyncGroup, with client-side assignment.
    Classic,
    /// ConsumerGroupHeartbeat, with broker-side assignment (KIP-848).
    Consumer,
    /// A workload's clients alternate between classic and KIP-848, starting with classic. As in a rolling
    /// upgrade, the group has both kinds of member, or just one kind while the others are down.
    Mixed,
}

/// A single variant. A field is `None` if the scenario does not vary it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Variant {
    /// `group.protocol`.
    pub group_protocol: Option<ProtocolChoice>,
    /// `transaction.version`.
    pub transaction_version: Option<i16>,
}

/// The scenario does not offer the requested variant.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", match (.too_old, .offered.as_slice()) {
    (Some(kafka), _) => format!("Kafka {kafka} has no {key}={value}; it came in 4.0"),
    (None, []) => format!("scenario {scenario} has no variant {key}={value}; list the {key} values under [variants] in the scenario file"),
    (None, offered) => format!("scenario {scenario} has no variant {key}={value}; choose from {}", offered.join(", ")),
})]
pub struct NoSuchVariant {
    /// The scenario's name.
    pub scenario: String,
    /// The setting being selected.
    pub key: &'static str,
    /// The requested value.
    pub value: String,
    /// The available values.
    pub offered: Vec<String>,
    /// The scenario's version of Kafka, if that is what lacks the value.
    pub too_old: Option<KafkaVersion>,
}

impl ProtocolChoice {
    /// Every protocol choice.
    pub const ALL: [ProtocolChoice; 3] =
        [ProtocolChoice::Classic, ProtocolChoice::Consumer, ProtocolChoice::Mixed];

    /// Returns Kafka's `group.protocol` value, or `mixed`.
    pub fn name(self) -> &'static str {
        match self {
            ProtocolChoice::Classic => "classic",
            ProtocolChoice::Consumer => "consumer",
            ProtocolChoice::Mixed => "mixed",
        }
    }

    /// Returns the `group.protocol` for the client at this index in its workload.
    pub fn of_client(self, client: u32) -> &'static str {
        match self {
            ProtocolChoice::Mixed if client.is_multiple_of(2) => ProtocolChoice::Classic.name(),
            ProtocolChoice::Mixed => ProtocolChoice::Consumer.name(),
            ProtocolChoice::Classic | ProtocolChoice::Consumer => self.name(),
        }
    }
}

impl Variant {
    /// Lists the fields that are set, as names and values.
    pub fn settings(self) -> Vec<(&'static str, String)> {
        let protocol = self.group_protocol.map(|protocol| ("group.protocol", protocol.name().to_owned()));
        let version = self.transaction_version.map(|version| ("transaction.version", version.to_string()));
        protocol.into_iter().chain(version).collect()
    }
}

impl fmt::Display for Variant {
    /// Formats as `group.protocol=consumer, transaction.version=1`, omitting unset fields.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let settings = self.settings().into_iter().map(|(name, value)| format!("{name}={value}"));
        f.write_str(&Vec::from_iter(settings).join(", "))
    }
}

impl Variants {
    /// Every combination, the default first.
    pub fn all(&self) -> Vec<Variant> {
        fn choices<T: Copy>(list: &[T]) -> Vec<Option<T>> {
            if list.is_empty() { vec![None] } else { list.iter().copied().map(Some).collect() }
        }
        let versions = choices(&self.transaction_version);
        choices(&self.group_protocol)
            .into_iter()
            .flat_map(|group_protocol| {
                versions
                    .iter()
                    .map(move |&transaction_version| Variant { group_protocol, transaction_version })
            })
            .collect()
    }
}

impl Scenario {
    /// Returns every variant, default first. There is always at least one.
    pub fn all_variants(&self) -> Vec<Variant> {
        self.variants.all()
    }

    /// Returns the selected variant.
    pub fn variant(&self) -> Variant {
        self.variant
    }

    /// Selects a variant, using the default for any field that `wanted` leaves unset.
    ///
    /// # Errors
    /// [`NoSuchVariant`] if the scenario does not offer a requested value.
    pub fn choose(mut self, wanted: Variant) -> Result<Scenario, NoSuchVariant> {
        let no_such = |key, value: String, offered: Vec<String>| NoSuchVariant {
            scenario: self.name.clone(),
            too_old: (self.predates_variants() && value != ProtocolChoice::Classic.name())
                .then(|| self.behavior().kafka()),
            key,
            value,
            offered,
        };
        if let Some(protocol) = wanted.group_protocol {
            let offered = &self.variants.group_protocol;
            if !offered.contains(&protocol) {
                let offered = offered.iter().map(|p| p.name().to_owned()).collect();
                return Err(no_such("group.protocol", protocol.name().to_owned(), offered));
            }
        }
        if let Some(version) = wanted.transaction_version {
            let offered = &self.variants.transaction_version;
            if !offered.contains(&version) {
                let offered = offered.iter().map(i16::to_string).collect();
                return Err(no_such("transaction.version", version.to_string(), offered));
            }
        }
        let default = self.variants.all()[0];
        self.variant = Variant {
            group_protocol: wanted.group_protocol.or(default.group_protocol),
            transaction_version: wanted.transaction_version.or(default.transaction_version),
        };
        Ok(self)
    }

    pub(crate) fn check_variants(&self, problems: &mut Problems) {
        if self.cluster.features.contains_key("transaction.version")
            && !self.variants.transaction_version.is_empty()
        {
            let what = "cluster.features: transaction.version is also set in [variants]; remove one of them";
            problems.add("features", what.to_owned());
        }
        if let Some(version) = self.variants.transaction_version.iter().find(|v| !(1..=2).contains(*v)) {
            let what = format!("transaction_version: there is no version {version}, only 1 and 2");
            problems.add("transaction_version", what);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variants_are_all_combinations() {
        let variants = Variants {
            group_protocol: vec![ProtocolChoice::Classic, ProtocolChoice::Consumer],
            transaction_version: vec![2, 1],
        };
        let names: Vec<String> = variants.all().iter().map(Variant::to_string).collect();
        assert_eq!(
            names,
            [
                "group.protocol=classic, transaction.version=2",
                "group.protocol=classic, transaction.version=1",
                "group.protocol=consumer, transaction.version=2",
                "group.protocol=consumer, transaction.version=1",
            ]
        );
        assert_eq!(Variants::default().all(), [Variant::default()]);
        assert_eq!(Variant::default().to_string(), "");
    }
}
