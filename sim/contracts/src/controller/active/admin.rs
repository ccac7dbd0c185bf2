//! The rules for what an operator asks: elections (KIP-460), reassignments (KIP-455) and the configs that bear on them.

use trial_metadata::{ConfigResource, LeaderRecoveryState, MetadataRecord, PartitionRegistration};
use trial_node::{KafkaFault, NodeId};
use trial_sorted::SortedSet;
use trial_wire::ErrorCode;
use trial_wire::messages::{
    AlterPartitionReassignmentsRequest, ElectLeadersRequest, IncrementalAlterConfigsRequest,
    ListPartitionReassignmentsRequest,
};

use super::answer::{Answer, Detail, nodes};
use super::model::{MIN_ISR, Model, Place, UNCLEAN, tracks_eligible};
use super::partition::{Election, Rules, without};
use crate::controller::require;

fn sorted(nodes: impl IntoIterator<Item = NodeId>) -> Vec<NodeId> {
    Vec::from_iter(SortedSet::from_iter(nodes))
}

fn is_moving(state: &PartitionRegistration) -> bool {
    state.adding_replicas.len() + state.removing_replicas.len() > 0
}

impl Model {
    pub fn elect_leaders(&mut self, request: &ElectLeadersRequest) -> Result<Answer, ErrorCode> {
        let election = match request.election_type {
            0 => Election::Preferred,
            1 => Election::Unclean,
            _ => return Err(ErrorCode::InvalidRequest),
        };
        let image = self.image.clone();
        let mut elect = |topic, index: &i32| {
            let elected = Place::find(topic, *index).and_then(|place| self.elect(place, election));
            (*index, elected.map(|()| Detail::Done))
        };

        let mut topics = Vec::new();
        if let Some(named) = &request.topic_partitions {
            for asked in named {
                let topic = image.topic_named(&asked.topic);
                topics.push(asked.partitions.iter().map(|index| elect(topic, index)).collect());
            }
        } else {
            for topic in image.topics().values() {
                let results = topic.partitions.keys().map(|index| elect(Some(topic), index));
                topics.push(results.filter(|(_, it)| *it != Err(ErrorCode::ElectionNotNeeded)).collect());
            }
        }
        Ok(Answer::Partitions(topics))
    }

    pub fn reassign(&mut self, request: &AlterPartitionReassignmentsRequest) -> Answer {
        let image = self.image.clone();
        let mut seen = SortedSet::new();
        let mut topics = Vec::new();
        for topic in &request.topics {
            let partitions = topic.partitions.iter().map(|asked| {
                let index = asked.partition_index;
                let place = require(seen.insert((&topic.name, index)), ErrorCode::InvalidRequest)
                    .and(Place::find(image.topic_named(&topic.name), index));
                let done = place.and_then(|place| match &asked.replicas {
                    Some(target) => {
                        self.start_move(place, nodes(target), request.allow_replication_factor_change)
                    }
                    None => self.cancel_move(place),
                });
                (index, done.map(|()| Detail::Done))
            });
            topics.push(partitions.collect());
        }
        Answer::Partitions(topics)
    }

    fn start_move(
        &mut self,
        place: Place<'_>,
        target: Vec<NodeId>,
        may_resize: bool,
    ) -> Result<(), ErrorCode> {
        let old = place.state;
        let registered = sorted(target.iter().copied().filter(|id| self.image.broker(*id).is_some()));
        require(!target.is_empty() && registered.len() == target.len(), ErrorCode::InvalidReplicaAssignment)?;
        let factor = without(&old.replicas, &old.removing_replicas).len();
        require(may_resize || factor == target.len(), ErrorCode::InvalidReplicationFactor)?;

        let mut goal = old.clone();
        let removing = sorted(without(&old.replicas, &target));
        let mut adding = without(&target, &old.replicas);
        goal.replicas = target.into_iter().chain(removing.iter().copied()).collect();
        // Kafka keeps an earlier move's list if it has nothing to put in its place, and otherwise forgets it.
        if adding.is_empty() || !self.behavior.has(KafkaFault::CancelledMove) {
            adding.extend(&old.adding_replicas);
        }
        goal.adding_replicas = sorted(adding);
        if !removing.is_empty() || !self.behavior.has(KafkaFault::ReassignmentDropsKeptReplica) {
            goal.removing_replicas = removing;
        }

        self.change(place, &Rules { election: Election::Clean, ..self.rules(place, None) }, goal);
        Ok(())
    }

    fn cancel_move(&mut self, place: Place<'_>) -> Result<(), ErrorCode> {
        let old = place.state;
        require(is_moving(old), ErrorCode::NoReassignmentInProgress)?;
        let rules = self.rules(place, None);
        let mut goal = PartitionRegistration {
            replicas: without(&old.replicas, &old.adding_replicas),
            isr: without(&old.isr, &old.adding_replicas),
            adding_replicas: Vec::new(),
            removing_replicas: Vec::new(),
            ..old.clone()
        };

        if goal.isr.is_empty() && goal.replicas.iter().all(|id| !old.elr.contains(id)) {
            let alive = goal.replicas.iter().find(|id| rules.available.contains(id));
            let allowed = alive.filter(|_| rules.election == Election::Unclean);
            goal.isr = vec![*allowed.ok_or(ErrorCode::InvalidReplicaAssignment)?];
            goal.leader_recovery_state = LeaderRecoveryState::Recovering;
        }
        self.change(place, &rules, goal);
        Ok(())
    }

    pub fn list_moves(&self, request: &ListPartitionReassignmentsRequest) -> Answer {
        let image = &self.image;
        let all = || image.topic_ids().keys().map(|name| (name, None));
        let asked: Vec<_> = match &request.topics {
            Some(topics) => topics.iter().map(|it| (&it.name, Some(it.partition_indexes.clone()))).collect(),
            None => all().collect(),
        };

        let topics = asked.into_iter().filter_map(|(name, indexes)| {
            let partitions = &image.topic_named(name)?.partitions;
            let indexes = indexes.unwrap_or_else(|| partitions.keys().copied().collect());
            let moving = indexes.into_iter().filter_map(|index| {
                let PartitionRegistration {
                    replicas,
                    adding_replicas: adding,
                    removing_replicas: removing,
                    ..
                } = partitions.get(&index).filter(|it| is_moving(it))?.clone();
                Some((index, Ok(Detail::Moving { replicas, adding, removing })))
            });
            Some(Vec::from_iter(moving)).filter(|moving| !moving.is_empty())
        });
        Answer::Partitions(topics.collect())
    }

    /// Decides on one valid change to the minimum ISR or to unclean elections. Returns `None` for any other request.
    pub fn alter_config(
        &mut self,
        request: &IncrementalAlterConfigsRequest,
    ) -> Option<Result<Answer, ErrorCode>> {
        let [asked] = &request.resources[..] else { return None };
        let [entry] = &asked.configs[..] else { return None };
        let resource = ConfigResource::from_wire(asked.resource_type, &asked.resource_name)?;
        let value = match (entry.name.as_str(), entry.config_operation, entry.value.as_deref()) {
            (MIN_ISR, 0, Some("1" | "2" | "3")) | (UNCLEAN, 0, Some("true" | "false")) => entry.value.clone(),
            (MIN_ISR | UNCLEAN, 1, _) => None,
            _ => return None,
        };

        // The controller and the leaders must agree on the minimum, or eligible replicas could lack records.
        let bears_on_eligible = entry.name.as_str() == MIN_ISR && tracks_eligible(&self.image);
        let (topic, is_forbidden) = match &resource {
            ConfigResource::Topic(name) => (Some(self.image.topic_named(name)?.name.clone()), false),
            ConfigResource::Broker(id) => self.image.broker(*id).map(|_| (None, true))?,
            ConfigResource::BrokerDefault => (None, value.is_none()),
            _ => return None,
        };
        if bears_on_eligible && is_forbidden {
            return Some(Err(ErrorCode::InvalidConfig));
        }

        let current = self.image.config(&resource).and_then(|overrides| overrides.get(&entry.name));
        if !request.validate_only && (topic.is_none() || current != value.as_ref()) {
            self.records.push(MetadataRecord::Config { resource, name: entry.name.clone(), value });
            if bears_on_eligible {
                self.behavior.has(KafkaFault::ElrCleared).then_some(())?;
                self.records.push(MetadataRecord::ClearElr { topic });
            }
        }
        Some(Ok(Answer::Done))
    }
}
