//! Tracks the log directory of each replica and handles directory failures (KIP-858).

use trial_node::{KafkaFault, NodeId, TopicIdPartition};
use trial_wire::messages::assign_replicas_to_dirs_response::{DirectoryData, PartitionData, TopicData};
use trial_wire::messages::{AssignReplicasToDirsRequest, AssignReplicasToDirsResponse};
use trial_wire::{ErrorCode, Uuid};

use super::leaders::BrokerChange;
use super::partition_change::PartitionChangeBuilder;
use super::{ControllerResult, QuorumController};
use crate::image::TopicImage;
use crate::record::{
    BrokerRegistration, BrokerRegistrationChange, MetadataRecord, PartitionChange, PartitionRegistration,
};

impl QuorumController {
    /// Removes replicas in failed directories from their ISRs and elects new leaders. Returns true if any of
    /// the directories was online until now.
    pub(super) fn take_directories_offline(
        &self,
        registration: &BrokerRegistration,
        offline: &[Uuid],
        records: &mut Vec<MetadataRecord>,
    ) -> bool {
        let fails = |dir: &Uuid| offline.contains(dir);
        if !registration.log_dirs.iter().any(fails) {
            return false;
        }
        let broker_id = registration.broker_id;
        let (failed, left): (Vec<Uuid>, Vec<Uuid>) = registration.log_dirs.iter().partition(|dir| fails(dir));
        let is_there = |partition: &PartitionRegistration| {
            partition.replicas.contains(&broker_id) && failed.contains(&partition.directory(broker_id))
        };
        self.update_leaders_and_isrs(BrokerChange::removed(broker_id), is_there, records);
        records.push(MetadataRecord::BrokerRegistrationChange(BrokerRegistrationChange {
            broker_id,
            broker_epoch: registration.broker_epoch,
            fenced: None,
            in_controlled_shutdown: false,
            log_dirs: Some(left),
        }));
        true
    }

    /// Handles AssignReplicasToDirs.
    pub fn assign_replicas_to_dirs(
        &self,
        request: &AssignReplicasToDirsRequest,
    ) -> ControllerResult<AssignReplicasToDirsResponse> {
        let broker_id = NodeId(*request.broker_id);
        let broker = match self.check_broker_epoch(broker_id, request.broker_epoch) {
            Ok(broker) => broker,
            Err(error) => {
                let response = AssignReplicasToDirsResponse::default().with_error_code(error.code());
                return ControllerResult::answer(response);
            }
        };

        let mut records = Vec::new();
        let mut directories = Vec::with_capacity(request.directories.len());
        for directory in &request.directories {
            let mut topics = Vec::with_capacity(directory.topics.len());
            for topic in &directory.topics {
                let image = self.image.topic(topic.topic_id);
                let partitions = topic.partitions.iter().map(|partition| {
                    let index = partition.partition_index;
                    let code = match self.assign(broker, directory.id, image, index) {
                        Ok(change) => {
                            records.extend(change.map(MetadataRecord::PartitionChange));
                            0
                        }
                        Err(error) => error.code(),
                    };
                    PartitionData::default().with_partition_index(index).with_error_code(code)
                });
                let partitions = partitions.collect();
                topics.push(TopicData::default().with_topic_id(topic.topic_id).with_partitions(partitions));
            }
            directories.push(DirectoryData::default().with_id(directory.id).with_topics(topics));
        }

        let response = AssignReplicasToDirsResponse::default().with_directories(directories);
        ControllerResult::non_atomic(records, response)
    }

    /// Builds the change that assigns a broker's replica to a directory.
    fn assign(
        &self,
        broker: &BrokerRegistration,
        directory: Uuid,
        topic: Option<&TopicImage>,
        index: i32,
    ) -> Result<Option<PartitionChange>, ErrorCode> {
        let topic = topic.ok_or(ErrorCode::UnknownTopicId)?;
        let partition = topic.partitions.get(&index).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let place = partition.replicas.iter().position(|id| *id == broker.broker_id);
        let place = place.ok_or(ErrorCode::NotLeaderOrFollower)?;
        if partition.directory(broker.broker_id) == directory {
            return Ok(None);
        }

        let protects_copies = !self.behavior().has(match self.tracks_eligible_leaders() {
            true => KafkaFault::EmptyReplicaElected,
            false => KafkaFault::UnmountedDisk,
        });
        if protects_copies && lost_last_complete_replica(broker, partition) {
            return Err(ErrorCode::IneligibleReplica);
        }

        // Kafka's assignment empties the list of eligible replicas, which leaves the last leader as the only choice.
        let lost = !broker.has_online_dir(partition.directory(broker.broker_id));
        let has_lost_last_leader = lost && partition.last_known_elr == [broker.broker_id];
        let clears_eligible = has_lost_last_leader && !protects_copies && !partition.elr.is_empty();

        let mut moved = partition.clone();
        if clears_eligible {
            moved.elr.clear();
        }
        moved.directories.resize(moved.replicas.len(), Uuid::nil());
        moved.directories[place] = directory;
        let id = TopicIdPartition { topic_id: topic.id, partition: index };
        let mut builder = PartitionChangeBuilder::new(id, &moved, self.rules_of(&topic.name));

        if lost {
            // The log that made the replica eligible is gone, even if the broker shut down cleanly.
            builder.unclean_shutdown = Some(broker.broker_id);
        }
        if !broker.has_online_dir(directory) {
            builder.target_isr.retain(|id| *id != broker.broker_id);
        }

        let mut change = self.build(builder).unwrap_or(PartitionChange { id, ..PartitionChange::default() });
        if clears_eligible {
            change.elr = Some(Vec::new());
        }
        if protects_copies && has_lost_last_leader {
            // If the eligible replicas all turn out to have crashed, one of them is still the better leader.
            let heir = partition.elr.iter().find(|id| **id != broker.broker_id);
            change.last_known_elr = change.last_known_elr.or(heir.map(|id| vec![*id]));
        }

        // A change that completes a reassignment has fewer directories.
        Ok(Some(PartitionChange { directories: change.directories.or(Some(moved.directories)), ..change }))
    }
}

/// Returns true if the replica's directory is lost and no other replica is known to have all committed data.
///
/// Given a new directory, such a replica is elected with an empty log, and the others truncate theirs. Without
/// one, the partition stays offline until the directory returns or an unclean election is held.
/// Single-replica partitions are exempt, as there is no other copy to protect.
fn lost_last_complete_replica(broker: &BrokerRegistration, partition: &PartitionRegistration) -> bool {
    let only_this = |ids: &[NodeId]| *ids == [broker.broker_id];
    let PartitionRegistration { replicas, isr, elr, last_known_elr, .. } = partition;
    let nobody = isr.is_empty() && elr.is_empty();
    replicas.len() > 1
        && !broker.has_online_dir(partition.directory(broker.broker_id))
        && (only_this(isr) || (isr.is_empty() && only_this(elr)) || (nobody && only_this(last_known_elr)))
}
