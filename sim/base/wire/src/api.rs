//! The table of supported APIs, with their listeners and their versions in each version of Kafka.

use crate::kafka_version::PerVersion;
use crate::{ApiKey, KafkaVersion, VersionRange};

/// The listeners that serve an API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Listener {
    /// The broker's client and inter-broker listeners.
    Broker,
    /// The controller listener.
    Controller,
    /// Both broker and controller listeners.
    Both,
}

/// One entry in the API table.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Api {
    /// The API.
    pub key: ApiKey,
    /// The supported versions.
    pub versions: VersionRange,
    /// The versions listed in ApiVersions responses. Wider than `versions` where the true range would mislead
    /// old clients.
    pub advertised: VersionRange,
    /// The listeners that serve this API.
    pub listener: Listener,
    /// The latest released version in each version of Kafka, or [`NONE`].
    latest: PerVersion<i16>,
    /// The version of Kafka that has one more version, behind `unstable.api.versions.enable`.
    unstable_in: Option<KafkaVersion>,
}

/// Marks a version of Kafka in which Trial does not serve an API.
const NONE: i16 = -1;

/// An API that is the same in all versions of Kafka.
const fn api(key: ApiKey, min: i16, max: i16, listener: Listener) -> Api {
    growing(key, min, [max; KafkaVersion::ALL.len()], listener)
}

const fn growing(key: ApiKey, min: i16, latest: PerVersion<i16>, listener: Listener) -> Api {
    let versions = VersionRange { min, max: KafkaVersion::NEWEST.of(&latest) };
    Api { key, versions, advertised: versions, listener, latest, unstable_in: None }
}

impl Api {
    const fn advertised_from(self, min: i16) -> Api {
        Api { advertised: VersionRange { min, max: self.advertised.max }, ..self }
    }

    const fn unstable_in(self, kafka: KafkaVersion) -> Api {
        Api { unstable_in: Some(kafka), ..self }
    }

    /// Returns the entry with the versions that `kafka` serves, or `None` if it lacks the API.
    #[inline]
    pub fn released_in(&self, kafka: KafkaVersion) -> Option<Api> {
        self.up_to(kafka, kafka.of(&self.latest))
    }

    /// Like [`Api::released_in`], with `unstable.api.versions.enable`.
    #[inline]
    pub fn built_into(&self, kafka: KafkaVersion) -> Option<Api> {
        self.up_to(kafka, kafka.of(&self.latest) + i16::from(self.unstable_in == Some(kafka)))
    }

    #[inline]
    fn up_to(mut self, kafka: KafkaVersion, max: i16) -> Option<Api> {
        if kafka < KafkaVersion::V4_0 && self.was_dropped(0) {
            self.versions.min = 0;
            self.advertised.min = 0;
        }
        self.versions.max = max;
        self.advertised.max = max;
        (max != NONE).then_some(self)
    }

    /// Returns the oldest version of Kafka that serves `version`.
    pub fn since(&self, version: i16) -> Option<KafkaVersion> {
        let serves = |kafka: &KafkaVersion| self.released_in(*kafka).is_some_and(|api| api.supports(version));
        KafkaVersion::ALL.into_iter().find(serves)
    }

    /// Returns true if `version` is supported.
    pub fn supports(&self, version: i16) -> bool {
        self.versions.min <= version && version <= self.versions.max
    }

    /// Returns true if clients can send `version` to Kafka 3.9, but not to Kafka 4 (KIP-896).
    #[inline]
    pub fn was_dropped(&self, version: i16) -> bool {
        (0..self.versions.min).contains(&version)
            && self.served_on(Listener::Broker)
            && KafkaVersion::V3_9.of(&self.latest) != NONE
    }

    /// Returns true if `version` is supported, or was before Kafka 4.
    pub fn knows(&self, version: i16) -> bool {
        self.supports(version) || self.was_dropped(version)
    }

    /// Returns true if `listener` serves this API.
    pub fn served_on(&self, listener: Listener) -> bool {
        self.listener == Listener::Both || self.listener == listener
    }
}

/// All supported APIs, sorted by key, with every version that any release of Kafka 4 serves.
///
/// The columns of a growing API are Kafka 3.9 to 4.4. Kafka 3.9 also serves its clients the versions below the
/// lowest, which Trial's own nodes never send.
pub const APIS: &[Api] = &[
    // KAFKA-18659: old librdkafka stops compressing unless version 0 is advertised.
    growing(ApiKey::Produce, 3, [11, 12, 13, 13, 13, 13], Listener::Broker).advertised_from(0),
    growing(ApiKey::Fetch, 4, [17, 17, 18, 18, 18, 18], Listener::Both),
    growing(ApiKey::ListOffsets, 1, [9, 10, 10, 11, 11, 11], Listener::Broker),
    growing(ApiKey::Metadata, 0, [12, 13, 13, 13, 13, 13], Listener::Broker),
    growing(ApiKey::OffsetCommit, 2, [9, 9, 9, 10, 10, 10], Listener::Broker).unstable_in(KafkaVersion::V4_1),
    growing(ApiKey::OffsetFetch, 1, [9, 9, 9, 10, 10, 10], Listener::Broker).unstable_in(KafkaVersion::V4_1),
    api(ApiKey::FindCoordinator, 0, 6, Listener::Broker),
    api(ApiKey::JoinGroup, 0, 9, Listener::Broker),
    api(ApiKey::Heartbeat, 0, 4, Listener::Broker),
    api(ApiKey::LeaveGroup, 0, 5, Listener::Broker),
    api(ApiKey::SyncGroup, 0, 5, Listener::Broker),
    growing(ApiKey::DescribeGroups, 0, [5, 6, 6, 6, 6, 6], Listener::Broker),
    api(ApiKey::ListGroups, 0, 5, Listener::Broker),
    api(ApiKey::SaslHandshake, 0, 1, Listener::Broker),
    growing(ApiKey::ApiVersions, 0, [4, 4, 4, 4, 4, 5], Listener::Both),
    api(ApiKey::CreateTopics, 2, 7, Listener::Both),
    api(ApiKey::DeleteTopics, 1, 6, Listener::Both),
    api(ApiKey::DeleteRecords, 0, 2, Listener::Broker),
    api(ApiKey::InitProducerId, 0, 5, Listener::Broker),
    api(ApiKey::OffsetForLeaderEpoch, 2, 4, Listener::Broker),
    api(ApiKey::AddPartitionsToTxn, 0, 5, Listener::Broker),
    api(ApiKey::AddOffsetsToTxn, 0, 4, Listener::Broker),
    growing(ApiKey::EndTxn, 0, [4, 5, 5, 5, 5, 5], Listener::Broker),
    growing(ApiKey::WriteTxnMarkers, 1, [1, 1, 1, 2, 2, 2], Listener::Broker),
    growing(ApiKey::TxnOffsetCommit, 0, [4, 5, 5, 5, 5, 6], Listener::Broker),
    api(ApiKey::DescribeAcls, 1, 3, Listener::Broker),
    api(ApiKey::CreateAcls, 1, 3, Listener::Both),
    api(ApiKey::DeleteAcls, 1, 3, Listener::Both),
    api(ApiKey::DescribeConfigs, 1, 4, Listener::Both),
    api(ApiKey::AlterConfigs, 0, 2, Listener::Both),
    growing(ApiKey::DescribeLogDirs, 1, [4, 4, 4, 4, 5, 5], Listener::Broker),
    api(ApiKey::SaslAuthenticate, 0, 2, Listener::Broker),
    api(ApiKey::CreatePartitions, 0, 3, Listener::Both),
    growing(ApiKey::DeleteGroups, 0, [2, 2, 2, 2, 2, 3], Listener::Broker),
    api(ApiKey::ElectLeaders, 0, 2, Listener::Both),
    api(ApiKey::IncrementalAlterConfigs, 0, 1, Listener::Both),
    growing(ApiKey::AlterPartitionReassignments, 0, [0, 0, 1, 1, 1, 1], Listener::Both),
    api(ApiKey::ListPartitionReassignments, 0, 0, Listener::Both),
    api(ApiKey::OffsetDelete, 0, 0, Listener::Broker),
    api(ApiKey::DescribeClientQuotas, 0, 1, Listener::Broker),
    api(ApiKey::AlterClientQuotas, 0, 1, Listener::Both),
    api(ApiKey::DescribeUserScramCredentials, 0, 0, Listener::Broker),
    api(ApiKey::AlterUserScramCredentials, 0, 0, Listener::Both),
    // Kafka 3.9 ends at version 1, but Trial's quorum always holds a pre-vote (KIP-996).
    api(ApiKey::Vote, 0, 2, Listener::Controller),
    api(ApiKey::BeginQuorumEpoch, 0, 1, Listener::Controller),
    api(ApiKey::EndQuorumEpoch, 0, 1, Listener::Controller),
    api(ApiKey::DescribeQuorum, 0, 2, Listener::Both),
    api(ApiKey::AlterPartition, 2, 3, Listener::Controller),
    growing(ApiKey::UpdateFeatures, 0, [1, 2, 2, 2, 2, 2], Listener::Both),
    api(ApiKey::FetchSnapshot, 0, 1, Listener::Controller),
    growing(ApiKey::DescribeCluster, 0, [1, 2, 2, 2, 2, 2], Listener::Both),
    api(ApiKey::DescribeProducers, 0, 0, Listener::Broker),
    api(ApiKey::BrokerRegistration, 0, 4, Listener::Controller),
    growing(ApiKey::BrokerHeartbeat, 0, [1, 1, 1, 1, 2, 2], Listener::Controller),
    api(ApiKey::UnregisterBroker, 0, 0, Listener::Both),
    api(ApiKey::DescribeTransactions, 0, 0, Listener::Broker),
    growing(ApiKey::ListTransactions, 0, [1, 1, 2, 2, 2, 2], Listener::Broker),
    api(ApiKey::AllocateProducerIds, 0, 0, Listener::Controller),
    growing(ApiKey::ConsumerGroupHeartbeat, 0, [0, 1, 1, 1, 1, 1], Listener::Broker),
    growing(ApiKey::ConsumerGroupDescribe, 0, [0, 1, 1, 1, 1, 1], Listener::Broker),
    api(ApiKey::AssignReplicasToDirs, 0, 0, Listener::Controller),
    growing(ApiKey::ListConfigResources, 0, [0, 0, 1, 1, 1, 1], Listener::Broker),
    api(ApiKey::DescribeTopicPartitions, 0, 0, Listener::Broker),
    // Kafka 4.1 has share groups as a preview that is switched off. Trial has them from 4.2.
    growing(ApiKey::ShareGroupHeartbeat, 1, [NONE, NONE, NONE, 1, 1, 1], Listener::Broker),
    growing(ApiKey::ShareGroupDescribe, 1, [NONE, NONE, NONE, 1, 1, 1], Listener::Broker),
    growing(ApiKey::ShareFetch, 1, [NONE, NONE, NONE, 2, 2, 2], Listener::Broker),
    growing(ApiKey::ShareAcknowledge, 1, [NONE, NONE, NONE, 2, 2, 2], Listener::Broker),
    growing(ApiKey::InitializeShareGroupState, 0, [NONE, NONE, NONE, 0, 0, 0], Listener::Broker),
    growing(ApiKey::ReadShareGroupState, 0, [NONE, NONE, NONE, 0, 0, 0], Listener::Broker),
    growing(ApiKey::WriteShareGroupState, 0, [NONE, NONE, NONE, 1, 1, 1], Listener::Broker),
    growing(ApiKey::DeleteShareGroupState, 0, [NONE, NONE, NONE, 0, 0, 0], Listener::Broker),
    growing(ApiKey::ReadShareGroupStateSummary, 0, [NONE, NONE, NONE, 1, 1, 1], Listener::Broker),
    growing(ApiKey::StreamsGroupHeartbeat, 0, [NONE, NONE, NONE, 0, 0, 1], Listener::Broker),
    growing(ApiKey::StreamsGroupDescribe, 0, [NONE, NONE, NONE, 0, 0, 1], Listener::Broker),
    growing(ApiKey::DescribeShareGroupOffsets, 0, [NONE, NONE, NONE, 1, 1, 1], Listener::Broker),
    growing(ApiKey::AlterShareGroupOffsets, 0, [NONE, NONE, NONE, 0, 0, 0], Listener::Broker),
    growing(ApiKey::DeleteShareGroupOffsets, 0, [NONE, NONE, NONE, 0, 0, 0], Listener::Broker),
    growing(
        ApiKey::StreamsGroupTopologyDescriptionUpdate,
        0,
        [NONE, NONE, NONE, NONE, NONE, 0],
        Listener::Broker,
    ),
];

/// The largest API key plus one.
const KEYS: usize = 95;
/// Maps each key to its index in `APIS`, or `None` if it is unsupported.
const INDEX: [Option<u8>; KEYS] = {
    let mut index = [None; KEYS];
    let mut i = 0;
    while i < APIS.len() {
        index[APIS[i].key as usize] = Some(i as u8);
        i += 1;
    }
    index
};

/// Returns the table entry for `key`, with the versions of all releases of Kafka 4.
pub fn lookup(key: ApiKey) -> Option<&'static Api> {
    INDEX[key as usize].map(|i| &APIS[usize::from(i)])
}

/// Returns the entry for `key` with the versions that `kafka` serves, or `None` if it lacks the API.
#[inline]
pub fn served(kafka: KafkaVersion, key: ApiKey) -> Option<Api> {
    lookup(key)?.released_in(kafka)
}

/// Returns true for a request that only Kafka 3.9 serves.
pub fn was_dropped(key: ApiKey, version: i16) -> bool {
    lookup(key).is_some_and(|api| api.was_dropped(version))
}

/// Returns the version that the nodes of `kafka` use with each other. For an API that `kafka` lacks, it is the
/// latest of all.
///
/// # Panics
/// If the API is not in the table.
#[inline]
pub fn latest_in(kafka: KafkaVersion, key: ApiKey) -> i16 {
    match lookup(key) {
        Some(api) => api.built_into(kafka).unwrap_or(*api).versions.max,
        None => panic!("{key:?} is not in the API table"),
    }
}

/// Returns the highest version that Trial's clients send when they follow `kafka`.
pub fn latest_of_client(kafka: KafkaVersion, key: ApiKey) -> i16 {
    let built = match key {
        // Later versions require topic ids, which a consumer may not know yet for a new assignment.
        ApiKey::OffsetCommit | ApiKey::OffsetFetch => 9,
        ApiKey::TxnOffsetCommit => 5,
        // Version 5 adds only a check of the broker's identity, which the clients do not make.
        ApiKey::ApiVersions => 4,
        _ => i16::MAX,
    };
    latest_in(kafka, key).min(built)
}

/// Like [`latest_in`], for the default version of Kafka.
#[inline]
pub fn latest(key: ApiKey) -> i16 {
    latest_in(KafkaVersion::default(), key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_is_sorted_and_all_versions_can_be_encoded() {
        assert!(APIS.is_sorted_by(|a, b| (a.key as i16) < (b.key as i16)));
        for api in APIS {
            assert_eq!(lookup(api.key), Some(api));
            assert_eq!(latest_in(KafkaVersion::NEWEST, api.key), api.versions.max);
            assert!(api.latest.is_sorted(), "{:?}", api.key);
            let valid = api.key.valid_versions();
            assert!(valid.contains(api.versions.min) && valid.contains(api.versions.max), "{:?}", api.key);
            assert!(api.advertised.min <= api.versions.min && api.advertised.max == api.versions.max);
        }
        assert_eq!(lookup(ApiKey::CreateDelegationToken), None);
    }

    #[test]
    fn each_version_of_kafka_serves_its_own_versions() {
        let max = |key| KafkaVersion::ALL.map(|kafka| served(kafka, key).map(|api| api.versions.max));
        assert_eq!(max(ApiKey::OffsetCommit), [9, 9, 9, 10, 10, 10].map(Some));
        assert_eq!(max(ApiKey::ShareFetch), [None, None, None, Some(2), Some(2), Some(2)]);
        assert_eq!([ApiKey::OffsetCommit, ApiKey::ListOffsets, ApiKey::ShareFetch].map(latest), [10, 10, 2]);
        assert_eq!(lookup(ApiKey::ListOffsets).unwrap().since(11), Some(KafkaVersion::V4_2));
    }

    #[test]
    fn produce_offers_versions_that_it_does_not_serve() {
        let produce = lookup(ApiKey::Produce).expect("it is in the table");
        assert_eq!(produce.advertised.min, 0);
        assert!(!produce.supports(2) && produce.supports(3) && produce.supports(13) && !produce.supports(14));
    }

    /// Covers the versions used by librdkafka, the Java client and its command-line tools, and the Python
    /// clients.
    #[test]
    fn stock_clients_find_what_they_need() {
        let wanted: &[(i16, i16, i16)] = &[
            (0, 0, 13),
            (1, 4, 17),
            (2, 1, 10),
            (3, 0, 13),
            (8, 2, 10),
            (9, 1, 10),
            (10, 0, 6),
            (11, 0, 9),
            (12, 0, 4),
            (13, 0, 5),
            (14, 0, 5),
            (15, 0, 6),
            (16, 0, 5),
            (17, 0, 1),
            (18, 0, 4),
            (19, 2, 7),
            (20, 1, 6),
            (21, 0, 2),
            (22, 0, 5),
            (23, 2, 4),
            (24, 0, 5),
            (25, 0, 4),
            (26, 0, 5),
            (28, 0, 5),
            (29, 1, 3),
            (30, 1, 3),
            (31, 1, 3),
            (32, 1, 4),
            (33, 0, 2),
            (35, 1, 4),
            (36, 0, 2),
            (37, 0, 3),
            (42, 0, 2),
            (43, 0, 2),
            (44, 0, 1),
            (45, 0, 1),
            (46, 0, 0),
            (47, 0, 0),
            (48, 0, 1),
            (49, 0, 1),
            (50, 0, 0),
            (51, 0, 0),
            (55, 0, 2),
            (57, 0, 2),
            (60, 0, 2),
            (61, 0, 0),
            (65, 0, 0),
            (66, 0, 2),
            (68, 0, 1),
            (69, 0, 1),
            (74, 0, 1),
            (75, 0, 0),
        ];
        for (key, min, max) in wanted.iter().copied() {
            let api = ApiKey::try_from(key).ok().and_then(lookup);
            let api = api.unwrap_or_else(|| panic!("there is no API {key}"));
            assert!(api.served_on(Listener::Broker), "{key}");
            assert!(api.advertised.min <= min && max <= api.advertised.max, "{key}: {:?}", api.advertised);
        }
    }

    #[test]
    fn every_api_key_can_be_looked_up() {
        for key in ApiKey::iter() {
            assert_eq!(lookup(key).is_some(), APIS.iter().any(|api| api.key == key));
        }
    }
}
