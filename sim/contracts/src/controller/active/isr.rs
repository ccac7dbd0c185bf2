//! The rules for AlterPartition (KIP-497, KIP-704, KIP-841, KIP-903).

use trial_metadata::{LeaderRecoveryState, PartitionRegistration};
use trial_node::NodeId;
use trial_sorted::SortedSet;
use trial_wire::ErrorCode;
use trial_wire::messages::AlterPartitionRequest;
use trial_wire::messages::alter_partition_request::PartitionData;

use super::answer::{Answer, Detail, nodes};
use super::model::{Model, Place};
use super::partition::without;
use crate::controller::require;

impl Model {
    pub fn alter_partitions(
        &mut self,
        version: i16,
        request: &AlterPartitionRequest,
    ) -> Result<Answer, ErrorCode> {
        let sender = NodeId(*request.broker_id);
        self.registered(sender, request.broker_epoch)?;

        let image = self.image.clone();
        let mut topics = Vec::new();
        for topic in &request.topics {
            let known = image.topic(topic.topic_id).ok_or(ErrorCode::UnknownTopicId);
            let partitions = topic.partitions.iter().map(|asked| {
                let place = known.and_then(|topic| Place::find(Some(topic), asked.partition_index));
                (asked.partition_index, place.and_then(|place| self.alter(version, sender, place, asked)))
            });
            topics.push(partitions.collect());
        }
        Ok(Answer::Partitions(topics))
    }

    fn alter(
        &mut self,
        version: i16,
        sender: NodeId,
        place: Place<'_>,
        asked: &PartitionData,
    ) -> Result<Detail, ErrorCode> {
        let old = place.state;
        check_epochs(sender, old, asked)?;

        let members = &asked.new_isr_with_epochs;
        let isr = match version {
            ..3 => nodes(&asked.new_isr),
            _ => members.iter().map(|member| NodeId(*member.broker_id)).collect(),
        };
        let recovery =
            LeaderRecoveryState::from_id(asked.leader_recovery_state).ok_or(ErrorCode::InvalidRequest)?;
        let is_alone_since_election = old.leader_recovery_state == recovery && isr.len() == 1;
        let is_valid = isr.contains(&sender)
            && without(&isr, &old.replicas).is_empty()
            && SortedSet::from_iter(&isr).len() == isr.len()
            && (recovery == LeaderRecoveryState::Recovered || is_alone_since_election);
        require(is_valid, ErrorCode::InvalidRequest)?;

        let rules = self.rules(place, None);
        let mut with_epochs = members.iter().filter(|member| member.broker_epoch != -1);
        let are_current =
            with_epochs.all(|it| self.registered(NodeId(*it.broker_id), it.broker_epoch).is_ok());
        require(are_current && without(&isr, &rules.available).is_empty(), ErrorCode::IneligibleReplica)?;

        let goal = PartitionRegistration { isr, leader_recovery_state: recovery, ..old.clone() };
        let new = self.change(place, &rules, goal);
        let new = new.as_ref().unwrap_or(old);
        require(new.leader == sender, ErrorCode::NewLeaderElected)?;
        Ok(Detail::isr(new))
    }
}

fn check_epochs(
    sender: NodeId,
    state: &PartitionRegistration,
    asked: &PartitionData,
) -> Result<(), ErrorCode> {
    // Only a later controller can have given out a later epoch.
    let is_known =
        asked.leader_epoch <= state.leader_epoch.0 && asked.partition_epoch <= state.partition_epoch;
    require(is_known, ErrorCode::NotController)?;
    require(asked.leader_epoch == state.leader_epoch.0, ErrorCode::FencedLeaderEpoch)?;
    require(sender == state.leader, ErrorCode::InvalidRequest)?;
    require(asked.partition_epoch == state.partition_epoch, ErrorCode::InvalidUpdateVersion)
}
