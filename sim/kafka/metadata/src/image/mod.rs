//! The metadata image: cluster state built by replaying the metadata log.

mod delta;
mod digest;
mod partitions;
mod replay;
#[cfg(test)]
mod tests;
mod view;

use std::sync::Arc;

use trial_node::{NodeId, ProducerId, TopicIdPartition};
use trial_security::acl::Acl;
use trial_security::{ScramCredential, ScramMechanism};
use trial_sorted::SortedMap;
use trial_wire::{StrBytes, TopicName, Uuid};

pub use delta::MetadataDelta;
pub use partitions::{PartitionPool, ReplayedPartition, TopicPartitions};

use digest::Entity;

use crate::record::{
    BrokerRegistration, ConfigResource, MetadataRecord, PartitionRegistration, QuotaEntity, QuotaValue,
};

/// The overrides of one resource: config name to value.
pub type Overrides = SortedMap<StrBytes, StrBytes>;

/// The quotas of one entity, by quota key.
pub type EntityQuotas = SortedMap<StrBytes, QuotaValue>;

/// One user's SCRAM credentials, by mechanism.
pub type ScramCredentials = SortedMap<ScramMechanism, ScramCredential>;

/// The cluster metadata at one offset of the metadata log.
///
/// Cloning is cheap: the contents are reference-counted and copied on write.
#[derive(Clone, Debug, Default)]
pub struct MetadataImage {
    brokers: Arc<SortedMap<NodeId, BrokerRegistration>>,
    topics: Arc<SortedMap<Uuid, Arc<TopicImage>>>,
    topic_ids: Arc<SortedMap<TopicName, Uuid>>,
    configs: Arc<SortedMap<ConfigResource, Overrides>>,
    features: Arc<SortedMap<StrBytes, i16>>,
    quotas: Arc<SortedMap<QuotaEntity, EntityQuotas>>,
    scram_credentials: Arc<SortedMap<StrBytes, ScramCredentials>>,
    acls: Arc<SortedMap<Uuid, Acl>>,
    next_producer_id: ProducerId,
    digest: u128,
    pool: Option<PartitionPool>,
}

/// A topic and its partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicImage {
    /// The topic id.
    pub id: Uuid,
    /// The topic name.
    pub name: TopicName,
    /// The partitions, by index.
    pub partitions: TopicPartitions,
}

/// A record is inconsistent with the image. This indicates a corrupt log or a bug.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ImageReplayError {
    /// The record refers to an unregistered broker or broker epoch.
    #[error(
        "a metadata record refers to broker {broker_id} with epoch {broker_epoch}, which is not registered"
    )]
    UnknownBroker {
        /// The broker.
        broker_id: NodeId,
        /// The epoch.
        broker_epoch: i64,
    },
    /// The record names a topic that does not exist.
    #[error("a metadata record refers to topic id {topic_id}, which does not exist")]
    UnknownTopic {
        /// The topic.
        topic_id: Uuid,
    },
    /// The record names a partition that does not exist.
    #[error("a metadata record refers to partition {} of topic id {}, which does not exist", id.partition, id.topic_id)]
    UnknownPartition {
        /// The partition.
        id: TopicIdPartition,
    },
    /// The record creates a topic whose name or id is taken.
    #[error("a metadata record creates topic {}, whose name or id is taken", name.as_str())]
    DuplicateTopic {
        /// The topic's name.
        name: TopicName,
    },
    /// The record removes an ACL that does not exist.
    #[error("a metadata record removes the ACL {id}, which does not exist")]
    UnknownAcl {
        /// The ACL.
        id: Uuid,
    },
    /// The record removes a credential that does not exist.
    #[error("a metadata record removes a credential of user {}, which does not exist", name.as_str())]
    UnknownCredential {
        /// The user.
        name: StrBytes,
    },
    /// The record allocates producer ids that were already allocated.
    #[error("a metadata record sets the next producer id to {next_producer_id}, which is not above {before}")]
    ProducerIds {
        /// The next producer id in the record.
        next_producer_id: ProducerId,
        /// The next producer id in the image.
        before: ProducerId,
    },
}

impl MetadataImage {
    /// Creates an empty image whose partitions are shared through `pool`.
    pub fn sharing(pool: &PartitionPool) -> MetadataImage {
        MetadataImage { pool: Some(pool.clone()), ..MetadataImage::default() }
    }

    /// Returns snapshot records that rebuild this image when replayed onto an empty one.
    pub fn to_records(&self) -> Vec<MetadataRecord> {
        let mut records = Vec::new();
        let mut push = |entity| records.push(digest::record(entity));
        for (name, level) in self.features.iter() {
            push(Entity::Feature(name, *level));
        }
        for broker in self.brokers.values() {
            push(Entity::Broker(broker));
        }

        for topic in self.topics.values() {
            push(Entity::Topic(topic));
            for (partition, registration) in topic.partitions.iter() {
                push(Entity::Partition(
                    TopicIdPartition { topic_id: topic.id, partition: *partition },
                    registration,
                ));
            }
        }

        for (resource, overrides) in self.configs.iter() {
            for (name, value) in overrides {
                push(Entity::Config(resource, name, value));
            }
        }
        for (entity, quotas) in self.quotas.iter() {
            for (key, value) in quotas {
                push(Entity::Quota(entity, key, *value));
            }
        }

        for (name, credentials) in self.scram_credentials.iter() {
            for (mechanism, credential) in credentials {
                push(Entity::ScramCredential(name, *mechanism, credential));
            }
        }
        for (id, acl) in self.acls.iter() {
            push(Entity::Acl(*id, acl));
        }

        if self.next_producer_id != ProducerId::default() {
            push(Entity::NextProducerId(self.next_producer_id));
        }

        records
    }

    /// A digest of the contents. Equal images have equal digests, regardless of history.
    /// [`MetadataImage::replay`] keeps it up to date, so reading it is free.
    pub fn digest(&self) -> u128 {
        self.digest
    }

    /// Every registered broker, fenced or not.
    pub fn brokers(&self) -> &SortedMap<NodeId, BrokerRegistration> {
        &self.brokers
    }

    /// A registered broker.
    #[inline]
    pub fn broker(&self, id: NodeId) -> Option<&BrokerRegistration> {
        self.brokers.get(&id)
    }

    /// Every topic by id.
    pub fn topics(&self) -> &SortedMap<Uuid, Arc<TopicImage>> {
        &self.topics
    }

    /// Every topic's id by name.
    pub fn topic_ids(&self) -> &SortedMap<TopicName, Uuid> {
        &self.topic_ids
    }

    /// A topic by its id.
    #[inline]
    pub fn topic(&self, id: Uuid) -> Option<&TopicImage> {
        self.topics.get(&id).map(Arc::as_ref)
    }

    /// A topic by its name.
    pub fn topic_named(&self, name: &TopicName) -> Option<&TopicImage> {
        self.topic(*self.topic_ids.get(name)?)
    }

    /// A partition.
    #[inline]
    pub fn partition(&self, id: TopicIdPartition) -> Option<&PartitionRegistration> {
        self.topic(id.topic_id)?.partitions.get(&id.partition)
    }

    /// The overrides of a resource, if it has any.
    pub fn config(&self, resource: &ConfigResource) -> Option<&Overrides> {
        self.configs.get(resource)
    }

    /// Every resource that has overrides.
    pub fn configs(&self) -> &SortedMap<ConfigResource, Overrides> {
        &self.configs
    }

    /// The finalized features and their levels.
    pub fn features(&self) -> &SortedMap<StrBytes, i16> {
        &self.features
    }

    /// All quotas, by entity.
    pub fn quotas(&self) -> &SortedMap<QuotaEntity, EntityQuotas> {
        &self.quotas
    }

    /// All SCRAM credentials, by user.
    pub fn scram_credentials(&self) -> &SortedMap<StrBytes, ScramCredentials> {
        &self.scram_credentials
    }

    /// Every ACL by its id.
    pub fn acls(&self) -> &SortedMap<Uuid, Acl> {
        &self.acls
    }

    /// The first unallocated producer id.
    pub fn next_producer_id(&self) -> ProducerId {
        self.next_producer_id
    }
}

impl PartialEq for MetadataImage {
    fn eq(&self, other: &Self) -> bool {
        self.digest == other.digest
            && self.brokers == other.brokers
            && self.topics == other.topics
            && self.configs == other.configs
            && self.features == other.features
            && self.quotas == other.quotas
            && self.scram_credentials == other.scram_credentials
            && self.acls == other.acls
            && self.next_producer_id == other.next_producer_id
    }
}

impl Eq for MetadataImage {}
