//! Recognizes Kafka's known faults in the metadata log. Nothing here influences a decision.

use std::collections::VecDeque;

use trial_node::{Behavior, KafkaFault, NodeId, Offset, TopicIdPartition, TopicPartition, TraceEvent};
use trial_sorted::SortedSet;
use trial_wire::TopicName;

use super::eligible::{MIN_ISR, awaiting_candidates};
use crate::image::MetadataImage;
use crate::record::{ConfigResource, MetadataRecord, PartitionChange, PartitionRegistration};

/// The number of changes to `min.insync.replicas` that are remembered. Only those that some broker has not
/// applied yet matter.
const MIN_ISR_CHANGES_MAX: usize = 64;

/// The history needed to tell when a record completes a known fault.
///
/// Every node observes the committed log, so that a new controller knows what led up to a fault.
#[derive(Clone, Debug, Default)]
pub struct FaultSignatures {
    /// Replicas that started over in a new directory and have not been in sync since.
    emptied: SortedSet<(TopicIdPartition, NodeId)>,
    /// Replicas that a replaced reassignment added, and that now pass for original ones.
    forgotten: SortedSet<(TopicIdPartition, NodeId)>,
    /// The offset, resource and previous value of recent changes to `min.insync.replicas`.
    min_isr_changes: VecDeque<(Offset, ConfigResource, usize)>,
}

impl FaultSignatures {
    /// Observes the record at `offset` before it is applied to `image`, and returns the faults that it meets.
    pub fn observe(
        &mut self,
        behavior: Behavior,
        image: &MetadataImage,
        offset: Offset,
        record: &MetadataRecord,
    ) -> Vec<TraceEvent> {
        let mut met = Vec::new();
        match record {
            MetadataRecord::PartitionChange(change) => {
                if let Some(before) = image.partition(change.id) {
                    met.extend(self.empty_leader(image, before, change));
                    met.extend(self.leftover_replicas(before, change));
                    met.extend(only_former_replicas_eligible(before, change));
                }
            }
            MetadataRecord::ClearElr { topic } => {
                let what = "a change of min.insync.replicas removed all candidates while there was no leader";
                let stranded = awaiting_candidates(image, topic.as_ref());
                met.extend(stranded.map(|(id, _)| (KafkaFault::ElrCleared, id, what.to_owned())));
            }
            MetadataRecord::Config { resource, name, .. } if name.as_str() == MIN_ISR => {
                let before =
                    min_isr(image, resource).or_else(|| min_isr(image, &ConfigResource::BrokerDefault));
                self.min_isr_changes.extend(before.map(|before| (offset, resource.clone(), before)));
                if self.min_isr_changes.len() > MIN_ISR_CHANGES_MAX {
                    self.min_isr_changes.pop_front();
                }
            }
            MetadataRecord::Partition { id, .. } if id.partition == 0 => {
                // No leader has known a new topic without the configs that it was created with.
                let created = image.topic(id.topic_id).map(|topic| ConfigResource::Topic(topic.name.clone()));
                self.min_isr_changes.retain(|(_, resource, _)| Some(resource) != created.as_ref());
            }
            _ => {}
        }

        let report = |(fault, id, what): Met| {
            let topic = image.topic(id.topic_id)?.name.clone();
            Some(fault.met(Some(TopicPartition { topic, partition: id.partition }), what))
        };
        met.into_iter().filter(|(fault, ..)| behavior.has(*fault)).filter_map(report).collect()
    }

    /// The lowest outdated `min.insync.replicas` that a broker may use if it has applied the log up to `applied`.
    pub(super) fn outdated_min_isr(
        &self,
        image: &MetadataImage,
        topic: &TopicName,
        applied: Offset,
    ) -> Option<usize> {
        let topic = ConfigResource::Topic(topic.clone());
        let inherits = min_isr(image, &topic).is_none();
        let unseen = self.min_isr_changes.iter().filter(|(offset, resource, _)| {
            *offset > applied
                && (*resource == topic || (inherits && *resource == ConfigResource::BrokerDefault))
        });
        unseen.map(|(.., before)| *before).min()
    }

    /// Recognizes the election of a replica for a log that it no longer has.
    fn empty_leader(
        &mut self,
        image: &MetadataImage,
        before: &PartitionRegistration,
        change: &PartitionChange,
    ) -> Option<Met> {
        if let (Some(directories), None, 2..) = (&change.directories, &change.replicas, before.replicas.len())
        {
            for (replica, directory) in before.replicas.iter().zip(directories) {
                let old = before.directory(*replica);
                if old != *directory
                    && image.broker(*replica).is_some_and(|broker| !broker.has_online_dir(old))
                {
                    self.emptied.insert((change.id, *replica));
                }
            }
        }

        if before.leader != NodeId::NONE {
            for member in change.isr.iter().flatten() {
                self.emptied.remove(&(change.id, *member));
            }
        }

        let leader = change.leader.filter(|leader| self.emptied.remove(&(change.id, *leader)))?;
        let (fault, role) = if before.last_known_elr == [leader] {
            (KafkaFault::EmptyReplicaElected, "last known leader")
        } else if before.isr == [leader] {
            (KafkaFault::UnmountedDisk, "last in-sync replica")
        } else {
            return None;
        };

        Some((
            fault,
            change.id,
            format!("broker {leader} was elected as the {role}, although it has lost its log"),
        ))
    }

    /// Recognizes a cancellation that keeps replicas of an earlier target.
    fn leftover_replicas(&mut self, before: &PartitionRegistration, change: &PartitionChange) -> Option<Met> {
        if !before.is_reassigning() {
            return None;
        }
        let after = before.merge(change);
        if after.is_reassigning() {
            let forgotten = before.adding_replicas.iter().filter(|id| !after.adding_replicas.contains(id));
            self.forgotten.extend(forgotten.map(|id| (change.id, *id)));
            return None;
        }
        let forgotten = before.replicas.iter().filter(|id| self.forgotten.remove(&(change.id, **id)));
        let extra: Vec<String> = forgotten.map(NodeId::to_string).collect();
        let reverted = before.replicas.iter().filter(|id| !before.adding_replicas.contains(id));
        (!extra.is_empty() && reverted.eq(&after.replicas)).then(|| {
            let what =
                format!("a cancelled reassignment kept replicas [{}] of its earlier target", extra.join(","));
            (KafkaFault::CancelledMove, change.id, what)
        })
    }
}

/// A fault, its partition and what happened there.
type Met = (KafkaFault, TopicIdPartition, String);

/// Recognizes a leaderless partition that starts to wait for brokers that no longer store it.
fn only_former_replicas_eligible(before: &PartitionRegistration, change: &PartitionChange) -> Option<Met> {
    if change.leader.unwrap_or(before.leader) != NodeId::NONE {
        return None;
    }
    let former = change.elr.as_ref().unwrap_or(&before.elr).first()?;
    let after = before.merge(change);
    after.elr.iter().all(|id| !after.replicas.contains(id)).then(|| {
        let what = format!("the election waits for broker {former}, whose replica a reassignment removed");
        (KafkaFault::MovedReplicaStaysEligible, change.id, what)
    })
}

fn min_isr(image: &MetadataImage, resource: &ConfigResource) -> Option<usize> {
    image.config(resource)?.get(MIN_ISR.as_bytes())?.trim().parse().ok()
}
