//! Infers a cluster's Kafka release from its ApiVersions response.

use std::fmt;

use trial_wire::ApiKey;
use trial_wire::messages::ApiVersionsResponse;

/// The highest `metadata.version` level of each release since 3.3.
const LEVELS: [(i16, &str); 12] = [
    (7, "3.3"),
    (8, "3.4"),
    (11, "3.5"),
    (14, "3.6"),
    (19, "3.7"),
    (20, "3.8"),
    (21, "3.9"),
    (25, "4.0"),
    (27, "4.1"),
    (29, "4.2"),
    (30, "4.3"),
    (33, "4.4"),
];

/// Versions of APIs and the releases that introduced them, newest first. ZooKeeper clusters show nothing else.
const APIS: [(ApiKey, i16, &str); 16] = [
    (ApiKey::Fetch, 17, "3.9"),
    (ApiKey::Produce, 11, "3.8"),
    (ApiKey::Fetch, 16, "3.7"),
    (ApiKey::AddPartitionsToTxn, 4, "3.6"),
    (ApiKey::Fetch, 15, "3.5"),
    (ApiKey::DescribeLogDirs, 4, "3.3"),
    (ApiKey::JoinGroup, 9, "3.2"),
    (ApiKey::Fetch, 13, "3.1"),
    (ApiKey::DescribeTransactions, 0, "3.0"),
    (ApiKey::DescribeCluster, 0, "2.8"),
    (ApiKey::DescribeUserScramCredentials, 0, "2.7"),
    (ApiKey::DescribeClientQuotas, 0, "2.6"),
    (ApiKey::OffsetDelete, 0, "2.4"),
    (ApiKey::IncrementalAlterConfigs, 0, "2.3"),
    (ApiKey::ElectLeaders, 0, "2.2"),
    (ApiKey::DeleteGroups, 0, "1.1"),
];

/// A broker's Kafka release. Brokers do not report this, so it is inferred from their features and APIs.
/// Other implementations appear as the Apache Kafka release they resemble.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Software {
    /// The Apache Kafka release, e.g. `4.1`; `None` before 1.1.
    pub release: Option<&'static str>,
    /// True if `release` is only a lower bound.
    pub or_newer: bool,
    /// True if the cluster uses ZooKeeper.
    pub zookeeper: bool,
}

impl Software {
    pub(super) fn of(about: &ApiVersionsResponse) -> Software {
        // ZooKeeper clusters have no finalized `metadata.version`.
        let zookeeper =
            !about.finalized_features.iter().any(|feature| feature.name.as_str() == "metadata.version");
        let level =
            about.supported_features.iter().find(|feature| feature.name.as_str() == "metadata.version");
        if let Some(level) = level.map(|feature| feature.max_version) {
            let at = LEVELS.partition_point(|(newest, _)| *newest < level);
            let (_, release) = LEVELS[at.min(LEVELS.len() - 1)];
            return Software { release: Some(release), or_newer: at == LEVELS.len(), zookeeper };
        }

        let has = |api: ApiKey, version: i16| {
            about.api_keys.iter().any(|key| key.api_key == api as i16 && key.max_version >= version)
        };
        let release = APIS.iter().find(|(api, version, _)| has(*api, *version)).map(|(.., release)| *release);
        Software { release, or_newer: true, zookeeper }
    }
}

impl fmt::Display for Software {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.release {
            Some(release) => write!(f, "Kafka {release}")?,
            None => return f.write_str("an old Kafka"),
        }
        if self.or_newer { f.write_str(" or newer") } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use trial_wire::StrBytes;
    use trial_wire::messages::api_versions_response::{ApiVersion, SupportedFeatureKey};

    use super::*;

    fn with(level: Option<i16>, apis: &[ApiKey]) -> String {
        let feature = |level| {
            let name = StrBytes::from_static_str("metadata.version");
            SupportedFeatureKey::default().with_name(name).with_max_version(level)
        };
        let keys = apis.iter().map(|api| ApiVersion::default().with_api_key(*api as i16));
        let about = ApiVersionsResponse::default()
            .with_supported_features(level.map(feature).into_iter().collect())
            .with_api_keys(keys.collect());
        Software::of(&about).to_string()
    }

    #[test]
    fn releases_follow_from_features_and_apis() {
        assert_eq!(with(Some(27), &[]), "Kafka 4.1");
        assert_eq!(with(Some(12), &[]), "Kafka 3.6");
        assert_eq!(with(Some(99), &[]), "Kafka 4.4 or newer");
        assert_eq!(with(None, &[ApiKey::DescribeCluster, ApiKey::OffsetDelete]), "Kafka 2.8 or newer");
        assert_eq!(with(None, &[ApiKey::Fetch]), "an old Kafka");
    }
}
