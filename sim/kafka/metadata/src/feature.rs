//! Defines the supported cluster features and their levels (KIP-584).

use trial_node::Behavior;
use trial_sorted::SortedMap;
use trial_text::nearest;
use trial_wire::{KafkaVersion, PerVersion, StrBytes};

use crate::config::suggestion;
use crate::record::BrokerFeature;

/// The definition of one feature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FeatureDef {
    /// The feature name.
    pub name: &'static str,
    /// The lowest supported level. Level 0 is the same as an absent feature.
    pub min: i16,
    /// The highest supported level.
    pub max: i16,
    /// The default level for new clusters.
    pub default: i16,
}

/// Controls the record types and versions allowed in the metadata log.
pub const METADATA_VERSION_FEATURE: &str = "metadata.version";
/// The level of `metadata.version` that new clusters of the default version start at: 4.1-IV1.
pub const METADATA_VERSION: i16 = 27;
/// The levels that changed the metadata records: 3.7-IV2, 4.0-IV1, 4.3-IV0, 4.4-IV1 and 4.4-IV2. No cluster can be
/// downgraded past one of them.
pub(crate) const RECORD_CHANGES: [i16; 5] = [17, 23, 30, 32, 33];
/// The lowest level at which one of Trial's clusters starts.
const OLDEST_METADATA_VERSION: PerVersion<i16> = [17, 23, 23, 23, 23, 23];
/// Controls the quorum's protocol. A quorum with fixed voters starts at level 0 (KIP-853).
pub const KRAFT_VERSION_FEATURE: &str = "kraft.version";
/// Level 1 enables share groups (KIP-932), and level 2 their dead letter queues (KIP-1191).
pub const SHARE_VERSION_FEATURE: &str = "share.version";
/// Level 1 enables streams groups (KIP-1071).
pub const STREAMS_VERSION_FEATURE: &str = "streams.version";
/// Controls the available group protocols. Level 1 enables KIP-848.
pub const GROUP_VERSION_FEATURE: &str = "group.version";
/// Controls the transaction protocol. Level 1 uses flexible log records. Level 2 bumps the epoch with every
/// transaction and has partition leaders add partitions (KIP-890).
pub const TRANSACTION_VERSION_FEATURE: &str = "transaction.version";

/// Enables eligible leader replicas (KIP-966). New clusters have it on since Kafka 4.1.
pub const ELIGIBLE_LEADER_REPLICAS_VERSION_FEATURE: &str = "eligible.leader.replicas.version";

/// A feature's lowest, highest and default level in Kafka 3.9 to 4.4.
struct FeatureRow {
    name: &'static str,
    min: PerVersion<i16>,
    max: PerVersion<i16>,
    default: PerVersion<i16>,
}

const ZERO: PerVersion<i16> = [0; KafkaVersion::ALL.len()];
const METADATA_VERSIONS: PerVersion<i16> = [21, 25, METADATA_VERSION, 29, 30, 33];

/// All supported features, sorted by name.
#[rustfmt::skip]
static FEATURES: &[FeatureRow] = &[
    FeatureRow { name: ELIGIBLE_LEADER_REPLICAS_VERSION_FEATURE, min: ZERO, max: [0, 1, 1, 1, 1, 1], default: [0, 0, 1, 1, 1, 1] },
    FeatureRow { name: GROUP_VERSION_FEATURE, min: ZERO, max: [0, 1, 1, 1, 1, 1], default: [0, 1, 1, 1, 1, 1] },
    FeatureRow { name: KRAFT_VERSION_FEATURE, min: ZERO, max: [1, 1, 1, 1, 1, 1], default: ZERO },
    FeatureRow { name: METADATA_VERSION_FEATURE, min: [1, 7, 7, 7, 7, 7], max: METADATA_VERSIONS, default: METADATA_VERSIONS },
    FeatureRow { name: SHARE_VERSION_FEATURE, min: ZERO, max: [0, 0, 1, 1, 1, 2], default: [0, 0, 0, 1, 1, 2] },
    FeatureRow { name: STREAMS_VERSION_FEATURE, min: ZERO, max: [0, 0, 0, 1, 1, 1], default: [0, 0, 0, 1, 1, 1] },
    FeatureRow { name: TRANSACTION_VERSION_FEATURE, min: ZERO, max: [0, 2, 2, 2, 2, 2], default: [0, 2, 2, 2, 2, 2] },
];

impl FeatureRow {
    fn def(&self, kafka: KafkaVersion) -> FeatureDef {
        let [min, max, default] = [&self.min, &self.max, &self.default].map(|row| kafka.of(row));
        FeatureDef { name: self.name, min, max, default }
    }
}

/// Returns all features, sorted by name. One that the version of Kafka lacks has only level 0.
pub fn features(behavior: Behavior) -> impl Iterator<Item = FeatureDef> {
    FEATURES.iter().map(move |row| row.def(behavior.kafka()))
}

/// The initial feature levels of a new cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BootstrapFeatures {
    chosen: SortedMap<&'static str, i16>,
    behavior: Behavior,
}

/// An invalid feature name or level.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FeatureError {
    /// There is no such feature.
    #[error("unknown feature {name}; expected one of {}{}", names().collect::<Vec<_>>().join(", "), suggestion(nearest(name, names())))]
    Unknown {
        /// The name.
        name: String,
    },
    /// The level is not supported.
    #[error("feature {name} does not support level {level}; use a level from {min} to {max}")]
    Level {
        /// The feature.
        name: &'static str,
        /// The level.
        level: i16,
        /// The lowest supported level.
        min: i16,
        /// The highest supported level.
        max: i16,
    },
    /// Only a later version of Kafka has the level.
    #[error("Kafka {kafka} has no level {level} of {name}; it came in {since}")]
    Later {
        /// The feature.
        name: &'static str,
        /// The level.
        level: i16,
        /// The cluster's version.
        kafka: KafkaVersion,
        /// The first version with the level.
        since: KafkaVersion,
    },
}

fn names() -> impl Iterator<Item = &'static str> {
    FEATURES.iter().map(|row| row.name)
}

impl BootstrapFeatures {
    /// Validates feature level overrides, as given to `kafka-storage format --feature`.
    ///
    /// # Errors
    /// A [`FeatureError`] for the first unknown feature or unsupported level.
    pub fn new<'a>(
        chosen: impl IntoIterator<Item = (&'a str, i16)>,
    ) -> Result<BootstrapFeatures, FeatureError> {
        BootstrapFeatures::new_for(Behavior::default(), chosen)
    }

    /// Like [`BootstrapFeatures::new`], for a cluster with the given behavior.
    ///
    /// # Errors
    /// A [`FeatureError`] for the first unknown feature or unsupported level.
    pub fn new_for<'a>(
        behavior: Behavior,
        chosen: impl IntoIterator<Item = (&'a str, i16)>,
    ) -> Result<BootstrapFeatures, FeatureError> {
        let kafka = behavior.kafka();
        let mut features = BootstrapFeatures { chosen: SortedMap::new(), behavior };
        for (name, level) in chosen {
            let row = FEATURES.iter().find(|row| row.name == name);
            let row = row.ok_or_else(|| FeatureError::Unknown { name: name.to_owned() })?;
            let FeatureDef { name, min, max, .. } = row.def(kafka);
            let min = if name == METADATA_VERSION_FEATURE { kafka.of(&OLDEST_METADATA_VERSION) } else { min };

            let since = KafkaVersion::ALL.into_iter().find(|other| level <= other.of(&row.max));
            if let Some(since) = since.filter(|since| *since > kafka) {
                return Err(FeatureError::Later { name, level, kafka, since });
            }
            if !(min..=max).contains(&level) {
                return Err(FeatureError::Level { name, level, min, max });
            }
            features.chosen.insert(name, level);
        }
        Ok(features)
    }

    /// The level that a new cluster starts at.
    pub fn level(&self, name: &str) -> i16 {
        self.levels().find_map(|(other, level)| (other == name).then_some(level)).unwrap_or(0)
    }

    /// Yields each feature above level 0 with its level, sorted by name.
    pub fn levels(&self) -> impl Iterator<Item = (&'static str, i16)> {
        let level = |def: FeatureDef| (def.name, self.chosen.get(def.name).copied().unwrap_or(def.default));
        features(self.behavior).map(level).filter(|(_, level)| *level > 0)
    }
}

/// The feature ranges a broker advertises when it registers.
pub fn supported_features(behavior: Behavior) -> Vec<BrokerFeature> {
    let supported = features(behavior).filter(|def| def.max > 0).map(|def| BrokerFeature {
        name: StrBytes::from_static_str(def.name),
        min_supported_version: def.min,
        max_supported_version: def.max,
    });
    supported.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_version_of_kafka_selects_the_levels() {
        let features = |kafka, chosen: &[(&str, i16)]| {
            BootstrapFeatures::new_for(Behavior::default().with_kafka(kafka), chosen.iter().copied())
        };
        let old = features(KafkaVersion::V3_9, &[("group.version", 0)]).unwrap();
        assert_eq!(Vec::from_iter(old.levels()), [("metadata.version", 21)]);
        assert_eq!(features(KafkaVersion::V4_4, &[]).unwrap().level(SHARE_VERSION_FEATURE), 2);
        assert_eq!(
            features(KafkaVersion::V4_2, &[("share.version", 2)]).unwrap_err().to_string(),
            "Kafka 4.2 has no level 2 of share.version; it came in 4.4"
        );
    }

    #[test]
    fn new_clusters_start_at_the_default_levels_unless_others_are_chosen() {
        let levels = |chosen: &[(&str, i16)]| {
            BootstrapFeatures::new(chosen.iter().copied())
                .map(|features| features.levels().collect::<Vec<_>>())
        };
        assert_eq!(
            levels(&[]).unwrap(),
            [
                ("eligible.leader.replicas.version", 1),
                ("group.version", 1),
                ("metadata.version", 27),
                ("transaction.version", 2)
            ]
        );
        assert_eq!(
            levels(&[("transaction.version", 1), ("group.version", 0)]).unwrap(),
            [("eligible.leader.replicas.version", 1), ("metadata.version", 27), ("transaction.version", 1)]
        );
        assert_eq!(
            levels(&[("transaction.version", 3)]).unwrap_err().to_string(),
            "feature transaction.version does not support level 3; use a level from 0 to 2"
        );
        assert_eq!(
            levels(&[("colour", 1)]).unwrap_err().to_string(),
            "unknown feature colour; expected one of eligible.leader.replicas.version, group.version, kraft.version, \
             metadata.version, share.version, streams.version, transaction.version"
        );
        let misspelt = levels(&[("transaction.versio", 1)]).unwrap_err().to_string();
        assert!(misspelt.ends_with("; did you mean transaction.version?"), "{misspelt}");
    }
}
