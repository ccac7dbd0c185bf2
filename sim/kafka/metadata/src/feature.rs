//! Defines the supported cluster features and their levels (KIP-584).

use std::collections::BTreeMap;

use trial_node::Behavior;
use trial_text::nearest;
use trial_wire::StrBytes;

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
/// The level of `metadata.version` that new clusters start at: 4.1-IV1.
pub const METADATA_VERSION: i16 = 27;
/// The last level that changed the metadata records: 4.0-IV1. No cluster can be downgraded past it, and none of
/// Trial's starts below it.
pub const OLDEST_METADATA_VERSION: i16 = 23;
/// The only level of `metadata.version` in old sessions.
const LEGACY_METADATA_VERSION: i16 = 25;
/// Controls the quorum's protocol. A quorum with fixed voters starts at level 0 (KIP-853).
pub const KRAFT_VERSION_FEATURE: &str = "kraft.version";
const SHARE_VERSION_FEATURE: &str = "share.version";
const STREAMS_VERSION_FEATURE: &str = "streams.version";
/// Controls the available group protocols. Level 1 enables KIP-848.
pub const GROUP_VERSION_FEATURE: &str = "group.version";
/// Controls the transaction protocol. Level 1 uses flexible log records. Level 2 bumps the epoch with every
/// transaction and has partition leaders add partitions (KIP-890).
pub const TRANSACTION_VERSION_FEATURE: &str = "transaction.version";

/// Enables eligible leader replicas (KIP-966). New clusters have it on since Kafka 4.1.
pub const ELIGIBLE_LEADER_REPLICAS_VERSION_FEATURE: &str = "eligible.leader.replicas.version";

/// All supported features, sorted by name.
pub static FEATURES: &[FeatureDef] = &[
    FeatureDef { name: ELIGIBLE_LEADER_REPLICAS_VERSION_FEATURE, min: 0, max: 1, default: 1 },
    FeatureDef { name: GROUP_VERSION_FEATURE, min: 0, max: 1, default: 1 },
    FeatureDef { name: KRAFT_VERSION_FEATURE, min: 0, max: 1, default: 0 },
    FeatureDef { name: METADATA_VERSION_FEATURE, min: 7, max: METADATA_VERSION, default: METADATA_VERSION },
    FeatureDef { name: SHARE_VERSION_FEATURE, min: 0, max: 1, default: 0 },
    FeatureDef { name: STREAMS_VERSION_FEATURE, min: 0, max: 0, default: 0 },
    FeatureDef { name: TRANSACTION_VERSION_FEATURE, min: 0, max: 2, default: 2 },
];

/// Returns [`FEATURES`], or what they were when an old session was recorded.
pub fn features(behavior: Behavior) -> impl Iterator<Item = FeatureDef> {
    let level = LEGACY_METADATA_VERSION;
    FEATURES.iter().filter_map(move |def| match def.name {
        _ if !behavior.is_legacy() => Some(*def),
        KRAFT_VERSION_FEATURE | SHARE_VERSION_FEATURE | STREAMS_VERSION_FEATURE => None,
        METADATA_VERSION_FEATURE => Some(FeatureDef { min: level, max: level, default: level, ..*def }),
        ELIGIBLE_LEADER_REPLICAS_VERSION_FEATURE => Some(FeatureDef { default: 0, ..*def }),
        _ => Some(*def),
    })
}

/// The initial feature levels of a new cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BootstrapFeatures {
    chosen: BTreeMap<&'static str, i16>,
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
}

fn names() -> impl Iterator<Item = &'static str> {
    FEATURES.iter().map(|def| def.name)
}

impl BootstrapFeatures {
    /// Validates feature level overrides, as given to `kafka-storage format --feature`.
    ///
    /// # Errors
    /// A [`FeatureError`] for the first unknown feature or unsupported level.
    pub fn new<'a>(
        chosen: impl IntoIterator<Item = (&'a str, i16)>,
    ) -> Result<BootstrapFeatures, FeatureError> {
        let mut features = BootstrapFeatures::default();
        for (name, level) in chosen {
            let def = FEATURES.iter().find(|def| def.name == name);
            let def = def.ok_or_else(|| FeatureError::Unknown { name: name.to_owned() })?;
            let FeatureDef { name, min, max, .. } = *def;
            let min = if name == METADATA_VERSION_FEATURE { OLDEST_METADATA_VERSION } else { min };
            if !(min..=max).contains(&level) {
                return Err(FeatureError::Level { name, level, min, max });
            }
            features.chosen.insert(name, level);
        }
        Ok(features)
    }

    /// Returns these levels with the defaults of the given behavior.
    #[must_use]
    pub fn with_behavior(self, behavior: Behavior) -> BootstrapFeatures {
        BootstrapFeatures { behavior, ..self }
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
