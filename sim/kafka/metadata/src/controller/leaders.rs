//! Handles leader elections and ISR changes (`ReplicationControlManager` in Kafka's source).

use trial_node::{KafkaFault, KnownBug, NodeId, Time, TopicIdPartition};
use trial_wire::messages::alter_partition_request::{BrokerState, PartitionData};
use trial_wire::messages::alter_partition_response as alter_response;
use trial_wire::messages::elect_leaders_response::{PartitionResult, ReplicaElectionResult};
use trial_wire::messages::{
    AlterPartitionRequest, AlterPartitionResponse, BrokerId, ElectLeadersRequest, ElectLeadersResponse,
};
use trial_wire::{ErrorCode, StrBytes, TopicName};

use super::partition_change::{Election, ElectionRules, PartitionChangeBuilder};
use super::{ControllerResult, QuorumController};
use crate::config::topic_value;
use crate::image::TopicImage;
use crate::record::{LeaderRecoveryState, MetadataRecord, PartitionChange, PartitionRegistration};

/// Limits the elections in one round of leader balancing, so that its records fit in one batch.
const MAX_ELECTIONS_PER_ROUND: usize = 1_000;

/// A change in broker availability that the image does not reflect yet.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct BrokerChange {
    /// A broker that leaves all ISRs and can no longer lead.
    pub(super) remove: Option<NodeId>,
    /// A broker that can now lead.
    pub(super) add: Option<NodeId>,
    /// True if the removed broker may have lost data and must also leave the ELR (KIP-966).
    pub(super) unclean_shutdown: bool,
}

impl BrokerChange {
    /// The broker becomes unavailable with its data intact.
    pub(super) fn removed(broker: NodeId) -> BrokerChange {
        BrokerChange { remove: Some(broker), ..BrokerChange::default() }
    }

    /// The broker becomes available.
    pub(super) fn added(broker: NodeId) -> BrokerChange {
        BrokerChange { add: Some(broker), ..BrokerChange::default() }
    }
}

/// `ElectionType` on the wire.
const PREFERRED: i8 = 0;
const UNCLEAN: i8 = 1;

impl QuorumController {
    pub(super) fn is_active(&self, broker_id: NodeId) -> bool {
        self.image.broker(broker_id).is_some_and(|broker| broker.is_active())
    }

    /// Returns true if the broker is active and its replica's log directory is online.
    pub(super) fn can_lead(&self, partition: &PartitionRegistration, broker_id: NodeId) -> bool {
        self.is_active(broker_id) && self.has_log(partition, broker_id)
    }

    /// Returns true unless the broker is unregistered or its replica's directory is known to be offline.
    pub(super) fn has_log(&self, partition: &PartitionRegistration, broker_id: NodeId) -> bool {
        let directory = partition.directory(broker_id);
        self.image.broker(broker_id).is_some_and(|broker| broker.has_online_dir(directory))
    }

    /// Returns the topic's election settings.
    pub(super) fn rules_of(&self, topic: &TopicName) -> ElectionRules {
        let config = &self.config;
        let value = |name| {
            let value = topic_value(&config.static_config, &self.image, config.node_id, topic, name);
            value.expect("config is in TOPIC_CONFIGS")
        };
        let unclean = value("unclean.leader.election.enable").eq_ignore_ascii_case("true");
        let min_isr = || value("min.insync.replicas").trim().parse().expect("value was validated");
        let first_partition = self.image.topic_named(topic).and_then(|topic| topic.partitions.get(&0));
        ElectionRules {
            election: if unclean { Election::Unclean } else { Election::Online },
            elr_min_isr: self.tracks_eligible_leaders().then(min_isr),
            elr_outlasts_minimum: !self.behavior().has(KafkaFault::ElrCleared),
            assumed_replicas: first_partition
                .filter(|_| self.behavior().has(KafkaFault::MovedReplicaStaysEligible))
                .map(|partition| partition.replicas.len()),
        }
    }

    /// Builds the partition change against the current broker states.
    pub(super) fn build(&self, builder: PartitionChangeBuilder<'_>) -> Option<PartitionChange> {
        let partition = builder.partition;
        builder.build(|id| self.can_lead(partition, id), |id| self.directory_of(id))
    }

    /// Updates the leader and ISR of every `affected` partition as if `happened` had been applied.
    pub(super) fn update_leaders_and_isrs(
        &self,
        happened: BrokerChange,
        affected: impl Fn(&PartitionRegistration) -> bool,
        records: &mut Vec<MetadataRecord>,
    ) {
        let BrokerChange { remove, add, .. } = happened;
        let unclean_shutdown = remove.filter(|_| happened.unclean_shutdown);
        let active = |id| Some(id) != remove && (Some(id) == add || self.is_active(id));
        for topic in self.image.topics().values() {
            let mut rules = None;
            for (partition, registration) in topic.partitions.iter().filter(|(_, p)| affected(p)) {
                let id = TopicIdPartition { topic_id: topic.id, partition: *partition };
                let rules = *rules.get_or_insert_with(|| self.rules_of(&topic.name));
                let mut builder = PartitionChangeBuilder {
                    unclean_shutdown,
                    ..PartitionChangeBuilder::new(id, registration, rules)
                };
                builder.target_isr.retain(|id| Some(*id) != remove);
                let can_lead = |id| active(id) && self.has_log(registration, id);
                let change = builder.build(can_lead, |id| self.directory_of(id));
                records.extend(change.map(MetadataRecord::PartitionChange));
            }
        }
    }

    /// Elects leaders for leaderless partitions, uncleanly if necessary and the topic allows it.
    pub(super) fn elect_where_unclean_is_allowed(&self) -> Vec<MetadataRecord> {
        let mut records = Vec::new();
        let leaderless = |partition: &PartitionRegistration| partition.leader == NodeId::NONE;
        self.update_leaders_and_isrs(BrokerChange::default(), leaderless, &mut records);
        records
    }

    /// Moves leadership back to preferred replicas where possible.
    pub(super) fn balance_leaders(&mut self, now: Time) -> Vec<MetadataRecord> {
        let mut changes = Vec::new();
        'all: for topic in self.image.topics().values() {
            let mut rules = None;
            for (partition, registration) in topic.partitions.iter() {
                if registration.leader == registration.preferred_replica() {
                    continue;
                }
                let id = TopicIdPartition { topic_id: topic.id, partition: *partition };
                let rules = *rules.get_or_insert_with(|| self.rules_of(&topic.name));
                let rules = ElectionRules { election: Election::Preferred, ..rules };
                changes.extend(self.build(PartitionChangeBuilder::new(id, registration, rules)));
                if changes.len() == MAX_ELECTIONS_PER_ROUND {
                    break 'all;
                }
            }
        }
        let more = changes.len() == MAX_ELECTIONS_PER_ROUND;
        self.balance_due = Some(if more { now } else { now + self.balance_interval() });
        changes.into_iter().map(MetadataRecord::PartitionChange).collect()
    }

    /// Handles ElectLeaders, for preferred or unclean elections.
    pub fn elect_leaders(&self, request: &ElectLeadersRequest) -> ControllerResult<ElectLeadersResponse> {
        let election = match request.election_type {
            PREFERRED => Election::Preferred,
            UNCLEAN => Election::Unclean,
            _ => {
                let code = ErrorCode::InvalidRequest.code();
                return ControllerResult::answer(ElectLeadersResponse::default().with_error_code(code));
            }
        };

        let mut records = Vec::new();
        let mut results = Vec::new();
        let result = |topic: &TopicName, partition_result| {
            ReplicaElectionResult::default().with_topic(topic.clone()).with_partition_result(partition_result)
        };
        match &request.topic_partitions {
            Some(topics) => {
                for topic in topics {
                    let image = self.image.topic_named(&topic.topic);
                    let partitions = topic.partitions.iter().map(|partition| {
                        let elected = self.elect_leader(image, *partition, election, &mut records);
                        self.election_result(&topic.topic, *partition, elected)
                    });
                    results.push(result(&topic.topic, partitions.collect()));
                }
            }
            // Cover all partitions, omitting those that need no election.
            None => {
                for topic in self.image.topics().values() {
                    let partitions = topic.partitions.keys().filter_map(|partition| {
                        match self.elect_leader(Some(topic), *partition, election, &mut records) {
                            Err(ErrorCode::ElectionNotNeeded) => None,
                            elected => Some(self.election_result(&topic.name, *partition, elected)),
                        }
                    });
                    results.push(result(&topic.name, partitions.collect()));
                }
            }
        }

        let response = ElectLeadersResponse::default().with_replica_election_results(results);
        ControllerResult::non_atomic(records, response)
    }

    fn election_result(
        &self,
        topic: &TopicName,
        partition: i32,
        elected: Result<(), ErrorCode>,
    ) -> PartitionResult {
        let result = PartitionResult::default().with_partition_id(partition);
        let Err(error) = elected else {
            return result.with_error_message(None);
        };
        let message = match error {
            ErrorCode::ElectionNotNeeded => "Leader election not needed for topic partition.".to_owned(),
            ErrorCode::PreferredLeaderNotAvailable => "The preferred leader was not available.".to_owned(),
            ErrorCode::EligibleLeadersNotAvailable => {
                "Eligible topic partition leaders are not available.".to_owned()
            }
            _ if self.image.topic_named(topic).is_none() => format!("No such topic as {}", topic.as_str()),
            _ => format!("No such partition as {}-{partition}", topic.as_str()),
        };
        result.with_error_code(error.code()).with_error_message(Some(StrBytes::from(message)))
    }

    fn elect_leader(
        &self,
        topic: Option<&TopicImage>,
        partition: i32,
        election: Election,
        records: &mut Vec<MetadataRecord>,
    ) -> Result<(), ErrorCode> {
        let topic = topic.ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let registration = topic.partitions.get(&partition).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let preferred = election == Election::Preferred;
        if (preferred && registration.leader == registration.preferred_replica())
            || (!preferred && registration.leader != NodeId::NONE)
        {
            return Err(ErrorCode::ElectionNotNeeded);
        }
        let id = TopicIdPartition { topic_id: topic.id, partition };
        let rules = ElectionRules { election, ..self.rules_of(&topic.name) };
        let change =
            self.build(PartitionChangeBuilder::new(id, registration, rules)).ok_or(match preferred {
                true => ErrorCode::PreferredLeaderNotAvailable,
                false => ErrorCode::EligibleLeadersNotAvailable,
            })?;
        records.push(MetadataRecord::PartitionChange(change));
        Ok(())
    }

    /// Handles AlterPartition, a leader's request to change its ISR. From `api_version` 3, the ISR includes
    /// broker epochs (KIP-903).
    pub fn alter_partition(
        &mut self,
        api_version: i16,
        request: &AlterPartitionRequest,
    ) -> ControllerResult<AlterPartitionResponse> {
        let broker_id = NodeId(*request.broker_id);
        if let Err(error) = self.check_broker_epoch(broker_id, request.broker_epoch) {
            return ControllerResult::answer(AlterPartitionResponse::default().with_error_code(error.code()));
        }

        let mut records = Vec::new();
        let mut met = Vec::new();
        let mut topics = Vec::with_capacity(request.topics.len());
        for topic_data in &request.topics {
            let topic = self.image.topic(topic_data.topic_id);
            let partitions = topic_data.partitions.iter().map(|data| {
                let index = data.partition_index;
                match self.alter_one(api_version, broker_id, topic, data) {
                    Ok((change, registration)) => {
                        let answer = altered(broker_id, index, change.as_ref(), &registration);
                        met.extend(change.as_ref().and_then(|it| self.outdated_leader(broker_id, it)));
                        records.extend(change.map(MetadataRecord::PartitionChange));
                        answer
                    }
                    Err(error) => alter_response::PartitionData::default()
                        .with_partition_index(index)
                        .with_error_code(error.code()),
                }
            });
            topics.push(
                alter_response::TopicData::default()
                    .with_topic_id(topic_data.topic_id)
                    .with_partitions(partitions.collect()),
            );
        }

        self.faults_met.append(&mut met);
        ControllerResult::non_atomic(records, AlterPartitionResponse::default().with_topics(topics))
    }

    /// Returns the change to one partition, if any, and the resulting state.
    fn alter_one(
        &self,
        api_version: i16,
        broker_id: NodeId,
        topic: Option<&TopicImage>,
        data: &PartitionData,
    ) -> Result<(Option<PartitionChange>, PartitionRegistration), ErrorCode> {
        let topic = topic.ok_or(ErrorCode::UnknownTopicId)?;
        let partition =
            topic.partitions.get(&data.partition_index).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let new_isr: Vec<BrokerState> = if api_version >= 3 {
            data.new_isr_with_epochs.clone()
        } else {
            data.new_isr.iter().map(|id| BrokerState::default().with_broker_id(*id)).collect()
        };
        let recovery_state = self.check_alteration(broker_id, partition, data, &new_isr)?;
        let id = TopicIdPartition { topic_id: topic.id, partition: data.partition_index };
        let builder = PartitionChangeBuilder {
            target_isr: new_isr.iter().map(|member| NodeId(*member.broker_id)).collect(),
            target_recovery_state: recovery_state,
            ..PartitionChangeBuilder::new(id, partition, self.rules_of(&topic.name))
        };
        let change = self.build(builder);
        let after = change.as_ref().map_or_else(|| partition.clone(), |change| partition.merge(change));
        Ok((change, after))
    }

    fn check_alteration(
        &self,
        broker_id: NodeId,
        partition: &PartitionRegistration,
        data: &PartitionData,
        new_isr: &[BrokerState],
    ) -> Result<LeaderRecoveryState, ErrorCode> {
        // A higher epoch than ours must have come from a newer controller.
        if data.leader_epoch > partition.leader_epoch.0 || data.partition_epoch > partition.partition_epoch {
            return Err(ErrorCode::NotController);
        }
        if data.leader_epoch < partition.leader_epoch.0 {
            return Err(ErrorCode::FencedLeaderEpoch);
        }
        if broker_id != partition.leader {
            return Err(ErrorCode::InvalidRequest);
        }
        if data.partition_epoch < partition.partition_epoch {
            return Err(ErrorCode::InvalidUpdateVersion);
        }

        let recovery_state =
            LeaderRecoveryState::from_id(data.leader_recovery_state).ok_or(ErrorCode::InvalidRequest)?;
        let distinct = |(i, member): (usize, &BrokerState)| {
            partition.replicas.contains(&NodeId(*member.broker_id))
                && new_isr[..i].iter().all(|other| other.broker_id != member.broker_id)
        };
        let has_leader = new_isr.iter().any(|member| *member.broker_id == broker_id.0);
        let recovering = recovery_state == LeaderRecoveryState::Recovering;
        let recovers_again = recovering && partition.leader_recovery_state == LeaderRecoveryState::Recovered;
        if !new_isr.iter().enumerate().all(distinct)
            || !has_leader
            || recovers_again
            || (recovering && new_isr.len() > 1)
        {
            return Err(ErrorCode::InvalidRequest);
        }

        // Reject replicas that are fenced, shutting down, restarted since the leader saw them, or in an
        // offline directory (KIP-841, KIP-903). An epoch of -1 means the leader does not know it.
        let eligible = |member: &BrokerState| {
            self.image.broker(NodeId(*member.broker_id)).is_some_and(|broker| {
                (broker.is_active() || self.behavior().has_bug(KnownBug::FencedJoinsIsr))
                    && broker.has_online_dir(partition.directory(broker.broker_id))
                    && (member.broker_epoch == -1 || member.broker_epoch == broker.broker_epoch)
            })
        };
        if !new_isr.iter().all(eligible) {
            return Err(ErrorCode::IneligibleReplica);
        }

        Ok(recovery_state)
    }
}

fn altered(
    broker_id: NodeId,
    index: i32,
    change: Option<&PartitionChange>,
    partition: &PartitionRegistration,
) -> alter_response::PartitionData {
    let answer = alter_response::PartitionData::default().with_partition_index(index);
    if change.and_then(|change| change.leader).is_some_and(|leader| leader != broker_id) {
        return answer.with_error_code(ErrorCode::NewLeaderElected.code());
    }
    answer
        .with_leader_id(BrokerId(partition.leader.0))
        .with_leader_epoch(partition.leader_epoch.0)
        .with_isr(partition.isr.iter().map(|id| BrokerId(id.0)).collect())
        .with_leader_recovery_state(partition.leader_recovery_state as i8)
        .with_partition_epoch(partition.partition_epoch)
}
