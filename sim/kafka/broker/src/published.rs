//! The broker's view of the committed cluster metadata.

use std::sync::Arc;

use trial_metadata::config::{ShareGroupConfig, TopicConfig};
use trial_metadata::feature::SHARE_VERSION_FEATURE;
use trial_metadata::{
    BrokerRegistration, ConfigResource, FaultSignatures, LeaderRecoveryState, MetadataDelta, MetadataImage,
    StaticConfig,
};
use trial_node::{Endpoint, LeaderEpoch, NodeId, Offset, Span, TopicIdPartition, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::{StrBytes, TopicName, Uuid};

use crate::BrokerConfig;
use crate::replica::{MetadataCache, MetadataChanges, PartitionState, RegisteredBroker};

/// The name of the listener that clients and brokers use.
pub(crate) const LISTENER: &str = "PLAINTEXT";

/// The result of applying a prefix of the metadata log.
#[derive(Clone, Debug)]
pub(crate) struct PublishedMetadata {
    node_id: NodeId,
    pub static_config: Arc<StaticConfig>,
    pub image: MetadataImage,
    /// The digest before the image last changed and the partitions that did, unless a broker, topic or config did too.
    pub last_change: Option<(u128, Vec<TopicIdPartition>)>,
    /// The offset of the next record to apply.
    pub next_offset: Offset,
    /// The epoch of the last applied batch.
    pub last_epoch: LeaderEpoch,
    /// The controller's wall clock when it wrote the last applied batch, in ms since the Unix epoch. Unknown
    /// right after a snapshot was loaded.
    pub last_timestamp: Option<i64>,
    pub signatures: FaultSignatures,
    endpoints: SortedMap<NodeId, Endpoint>,
}

impl PublishedMetadata {
    pub fn new(config: &BrokerConfig, static_config: Arc<StaticConfig>) -> PublishedMetadata {
        PublishedMetadata {
            node_id: config.node_id,
            static_config,
            image: MetadataImage::sharing(&config.metadata_pool.partitions),
            last_change: None,
            next_offset: Offset::ZERO,
            last_epoch: LeaderEpoch(0),
            last_timestamp: None,
            signatures: FaultSignatures::default(),
            endpoints: SortedMap::new(),
        }
    }

    /// Refreshes the cached endpoints and returns the changes that affect replication. `delta` must already
    /// be applied to the image.
    pub fn changes(&mut self, delta: &MetadataDelta) -> MetadataChanges {
        for &broker in &delta.brokers {
            match self.image.broker(broker).and_then(endpoint_of) {
                Some(endpoint) => self.endpoints.insert(broker, endpoint),
                None => self.endpoints.remove(&broker),
            };
        }
        let every_topic = delta.configs.iter().any(|resource| match resource {
            ConfigResource::BrokerDefault => true,
            ConfigResource::Broker(node) => *node == self.node_id,
            ConfigResource::Topic(_) | ConfigResource::Group(_) | ConfigResource::ClientMetrics(_) => false,
        });
        let configured = |resource: &ConfigResource| match resource {
            ConfigResource::Topic(name) => self.image.topic_ids().get(name).copied(),
            ConfigResource::Broker(_)
            | ConfigResource::BrokerDefault
            | ConfigResource::Group(_)
            | ConfigResource::ClientMetrics(_) => None,
        };
        MetadataChanges {
            partitions: delta.partitions.iter().copied().collect(),
            deleted_topics: delta.deleted_topics.keys().copied().collect(),
            configured_topics: match every_topic {
                true => self.image.topics().keys().copied().collect(),
                false => delta.configs.iter().filter_map(configured).collect(),
            },
        }
    }

    /// Notes for observers that `delta` led here from the image with the digest `before`.
    pub fn note_change(&mut self, before: u128, delta: &MetadataDelta) {
        let MetadataDelta { brokers, created_topics, deleted_topics, configs, partitions, .. } = delta;
        let is_narrow = brokers.is_empty()
            && created_topics.is_empty()
            && deleted_topics.is_empty()
            && configs.is_empty();
        self.last_change = is_narrow.then(|| (before, partitions.iter().copied().collect()));
    }

    /// Reports every partition as new.
    pub fn everything(&self) -> MetadataChanges {
        let topics = self.image.topics().values();
        let partitions = topics.flat_map(|topic| {
            let of_topic = |partition: &i32| TopicIdPartition { topic_id: topic.id, partition: *partition };
            topic.partitions.keys().map(of_topic)
        });
        MetadataChanges { partitions: partitions.collect(), ..MetadataChanges::default() }
    }

    /// The endpoint of a registered broker.
    pub fn endpoint(&self, node: NodeId) -> Option<&Endpoint> {
        self.endpoints.get(&node)
    }

    /// Returns true unless `share.version` has switched share groups off.
    pub fn has_share_groups(&self) -> bool {
        self.image.features().get(SHARE_VERSION_FEATURE.as_bytes()).is_some_and(|level| *level > 0)
    }

    /// The effective configs of a share group. They are parsed anew on each call.
    pub fn share_config(&self, group: &StrBytes) -> ShareGroupConfig {
        ShareGroupConfig::resolve(&self.static_config, &self.image, self.node_id, group)
    }

    /// The registered brokers that are not fenced.
    pub fn alive_brokers(&self) -> impl Iterator<Item = (&BrokerRegistration, &Endpoint)> {
        let alive = self.image.brokers().values().filter(|broker| !broker.fenced);
        alive.filter_map(|broker| Some((broker, self.endpoints.get(&broker.broker_id)?)))
    }
}

impl trial_coordinator::ClusterMetadata for PublishedMetadata {
    fn topic_id(&self, name: &TopicName) -> Option<Uuid> {
        self.image.topic_ids().get(name).copied()
    }

    fn topic_name(&self, id: Uuid) -> Option<&TopicName> {
        Some(&self.image.topic(id)?.name)
    }

    fn partition_count(&self, name: &TopicName) -> Option<i32> {
        let partitions = self.image.topic_named(name)?.partitions.len();
        Some(i32::try_from(partitions).expect("the partition count fits in i32"))
    }

    fn topic_names(&self, each: &mut dyn FnMut(&TopicName)) {
        self.image.topic_ids().keys().for_each(each);
    }

    fn version(&self) -> Offset {
        Offset(self.next_offset.0 - 1)
    }

    fn leader(&self, tp: &TopicPartition) -> Option<(NodeId, LeaderEpoch)> {
        let partition = self.image.topic_named(&tp.topic)?.partitions.get(&tp.partition)?;
        (partition.leader != NodeId::NONE).then_some((partition.leader, partition.leader_epoch))
    }

    fn group_config(&self, group: &StrBytes, name: &str) -> Option<Span> {
        let overrides = self.image.config(&ConfigResource::Group(group.clone()))?;
        let text = overrides.get(name.as_bytes())?.trim();
        text.parse().ok().map(Span::from_millis)
    }

    fn group_value(&self, group: &StrBytes, name: &str) -> Option<&str> {
        let of = |resource, name: &str| Some(self.image.config(&resource)?.get(name.as_bytes())?.trim());
        of(ConfigResource::Group(group.clone()), name).or_else(|| {
            let synonym = format!("group.{name}");
            of(ConfigResource::Broker(self.node_id), &synonym).or(of(ConfigResource::BrokerDefault, &synonym))
        })
    }

    fn feature_level(&self, feature: &str) -> i16 {
        self.image.features().get(feature.as_bytes()).copied().unwrap_or(0)
    }
}

impl MetadataCache for PublishedMetadata {
    fn topic_id(&self, name: &TopicName) -> Option<Uuid> {
        self.image.topic_ids().get(name).copied()
    }

    fn topic_name(&self, id: Uuid) -> Option<&TopicName> {
        Some(&self.image.topic(id)?.name)
    }

    fn partition(&self, tp: TopicIdPartition) -> Option<PartitionState<'_>> {
        let partition = self.image.partition(tp)?;
        Some(PartitionState {
            replicas: &partition.replicas,
            directories: &partition.directories,
            isr: &partition.isr,
            leader: partition.leader,
            leader_epoch: partition.leader_epoch,
            partition_epoch: partition.partition_epoch,
            recovering: partition.leader_recovery_state == LeaderRecoveryState::Recovering,
        })
    }

    fn broker(&self, id: NodeId) -> Option<RegisteredBroker<'_>> {
        let broker = self.image.broker(id)?;
        Some(RegisteredBroker {
            epoch: broker.broker_epoch,
            fenced: broker.fenced,
            in_controlled_shutdown: broker.in_controlled_shutdown,
            endpoint: self.endpoints.get(&id)?,
        })
    }

    fn has_log(&self, tp: TopicIdPartition, replica: NodeId) -> bool {
        let directory = self.image.partition(tp).map(|partition| partition.directory(replica));
        let broker = self.image.broker(replica);
        directory.zip(broker).is_some_and(|(directory, broker)| broker.has_online_dir(directory))
    }

    fn has_eligible_leaders(&self, tp: TopicIdPartition) -> bool {
        self.image.partition(tp).is_some_and(|partition| !partition.elr.is_empty())
    }

    fn rack(&self, id: NodeId) -> Option<&StrBytes> {
        self.image.broker(id).filter(|broker| !broker.fenced)?.rack.as_ref()
    }

    fn topic_config(&self, id: Uuid) -> TopicConfig {
        self.image.topic(id).map_or_else(TopicConfig::default, |topic| {
            TopicConfig::resolve(&self.static_config, &self.image, self.node_id, &topic.name)
        })
    }
}

fn endpoint_of(broker: &BrokerRegistration) -> Option<Endpoint> {
    let end_point = broker.end_point(LISTENER)?;
    Some(Endpoint::new(StrBytes::clone(&end_point.host), end_point.port))
}
