//! Keeps `min.insync.replicas` consistent while eligible leader replicas (ELR, KIP-966) are enabled.
//!
//! Eligibility depends on the ISR size needed to commit records, so the controller and all brokers must use
//! the same value.

use trial_node::{KafkaFault, NodeId, TopicIdPartition, TopicPartition, TraceEvent};
use trial_wire::{ErrorCode, StrBytes, TopicName};

use super::{ApiError, ControllerConfig, QuorumController};
use crate::config::topic_value;
use crate::feature::ELIGIBLE_LEADER_REPLICAS_VERSION_FEATURE;
use crate::image::MetadataImage;
use crate::record::{ConfigResource, MetadataRecord, PartitionChange, PartitionRegistration};

pub(super) const MIN_ISR: &str = "min.insync.replicas";

impl QuorumController {
    /// Returns true if ELR is enabled.
    pub(super) fn tracks_eligible_leaders(&self) -> bool {
        let level = self.image.features().get(ELIGIBLE_LEADER_REPLICAS_VERSION_FEATURE.as_bytes());
        level.is_some_and(|level| *level >= 1)
    }

    /// Rejects `min.insync.replicas` changes that ELR forbids. A `value` of `None` is a deletion.
    pub(super) fn check_min_isr(
        &self,
        resource: &ConfigResource,
        name: &StrBytes,
        value: Option<&StrBytes>,
    ) -> Result<(), ApiError> {
        let what = match resource {
            ConfigResource::Broker(_) => {
                "Broker-level min.insync.replicas cannot be altered while ELR is enabled."
            }
            ConfigResource::BrokerDefault if value.is_none() => {
                "Cluster-level min.insync.replicas cannot be removed while ELR is enabled."
            }
            _ => return Ok(()),
        };
        if name.as_str() == MIN_ISR && self.tracks_eligible_leaders() {
            return Err(ApiError::new(ErrorCode::InvalidConfig, what.to_owned()));
        }
        Ok(())
    }

    /// Appends a ClearElr record for each change to `min.insync.replicas` in `records`.
    pub(super) fn clear_eligible(&self, records: &mut Vec<MetadataRecord>) {
        if !self.tracks_eligible_leaders() {
            return;
        }
        let clears = |record: &MetadataRecord| match record {
            MetadataRecord::Config { resource, name, .. } if name.as_str() == MIN_ISR => match resource {
                ConfigResource::Topic(name) => Some(Some(name.clone())),
                ConfigResource::BrokerDefault => Some(None),
                _ => None,
            },
            _ => None,
        };
        let cleared: Vec<Option<TopicName>> = records.iter().filter_map(clears).collect();
        for topic in cleared {
            records.push(MetadataRecord::ClearElr { topic: topic.clone() });
            if self.behavior().has(KafkaFault::ElrCleared) {
                continue;
            }
            // Nothing commits without a leader, so these candidates stay complete under any minimum.
            records.extend(awaiting_candidates(&self.image, topic.as_ref()).map(|(id, partition)| {
                MetadataRecord::PartitionChange(PartitionChange {
                    id,
                    elr: Some(partition.elr.clone()),
                    last_known_elr: Some(partition.last_known_elr.clone()),
                    ..PartitionChange::default()
                })
            }));
        }
    }

    /// Reports an ISR change that lets a leader with an outdated minimum commit without the eligible replicas.
    pub(super) fn outdated_leader(&self, leader: NodeId, change: &PartitionChange) -> Option<TraceEvent> {
        let has_eligible = change.elr.as_ref().is_some_and(|elr| !elr.is_empty());
        let isr =
            change.isr.as_ref().filter(|_| has_eligible && self.behavior().has(KafkaFault::MinIsrRaised))?;
        let topic = self.image.topic(change.id.topic_id)?.name.clone();
        // A new controller cannot tell before the leader's first heartbeat.
        let applied = Some(self.sessions.get(leader).metadata_offset).filter(|offset| offset.0 >= 0)?;
        let old =
            self.signatures.outdated_min_isr(&self.image, &topic, applied).filter(|old| *old <= isr.len())?;
        let what = format!(
            "the ISR fell below a raised min.insync.replicas while leader {leader} was last known to use {old}"
        );
        Some(
            KafkaFault::MinIsrRaised
                .met(Some(TopicPartition { topic, partition: change.id.partition }), what),
        )
    }
}

/// The partitions, of one topic or of all, that only an eligible replica or the last known leader can revive.
pub(super) fn awaiting_candidates<'a>(
    image: &'a MetadataImage,
    only: Option<&'a TopicName>,
) -> impl Iterator<Item = (TopicIdPartition, &'a PartitionRegistration)> {
    let topics = image.topics().values().filter(move |topic| only.is_none_or(|name| topic.name == *name));
    let partitions = topics.flat_map(|topic| {
        let id = |partition| TopicIdPartition { topic_id: topic.id, partition };
        topic.partitions.iter().map(move |(index, partition)| (id(*index), partition))
    });
    partitions.filter(|(_, it)| it.isr.is_empty() && !(it.elr.is_empty() && it.last_known_elr.is_empty()))
}

/// Returns the records that accompany enabling ELR. They remove per-broker `min.insync.replicas` overrides
/// and, if there is no cluster-wide value, set it to the active controller's.
pub(super) fn activation_records(config: &ControllerConfig, image: &MetadataImage) -> Vec<MetadataRecord> {
    let mut records = Vec::new();
    // An empty image has no overrides, so this yields the static value or the default.
    let bare = MetadataImage::default();
    let every = TopicName::default();
    let minimum = topic_value(&config.static_config, &bare, config.node_id, &every, MIN_ISR);
    let set = |image: &MetadataImage, resource: &ConfigResource| {
        image.config(resource).is_some_and(|overrides| overrides.contains_key(MIN_ISR.as_bytes()))
    };
    if !set(image, &ConfigResource::BrokerDefault) {
        records.push(MetadataRecord::Config {
            resource: ConfigResource::BrokerDefault,
            name: StrBytes::from_static_str(MIN_ISR),
            value: minimum.map(|minimum| StrBytes::from(minimum.to_owned())),
        });
    }
    for broker in image.brokers().keys() {
        let resource = ConfigResource::Broker(*broker);
        if set(image, &resource) {
            let name = StrBytes::from_static_str(MIN_ISR);
            records.push(MetadataRecord::Config { resource, name, value: None });
        }
    }
    records
}
