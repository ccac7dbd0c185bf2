//! Remembers a broker's replicas from one step to the next, and the configs of their topics.

use std::ops::Deref;

use trial_broker::replica::inspect::{FollowerStatus, InspectedReplica, Inspector, ReplicaStatus};
use trial_metadata::ConfigResource;
use trial_metadata::config::TopicConfig;
use trial_node::{NodeId, Offset, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::{StrBytes, Uuid};

/// A replica between two steps.
#[derive(Clone, Debug)]
pub(super) struct Replica {
    pub status: ReplicaStatus,
    pub isr: Vec<NodeId>,
    /// Empty unless the leader awaits the outcome of a proposal.
    pub proposed_isr: Vec<NodeId>,
    pub followers: Vec<FollowerStatus>,
    pub epoch_start: Offset,
}

#[derive(Clone, Default)]
pub(super) struct Replicas {
    /// Ordered by partition.
    current: Vec<Replica>,
    /// The replicas that this step has changed, as they were before. `None` for a new one.
    earlier: Vec<(TopicIdPartition, Option<Replica>)>,
    configs: SortedMap<Uuid, TopicConfig>,
    /// The overrides from which `configs` was resolved.
    overrides: SortedMap<ConfigResource, SortedMap<StrBytes, StrBytes>>,
    /// The topics whose configs this step has resolved.
    pub resolved: Vec<Uuid>,
}

impl Deref for Replica {
    type Target = ReplicaStatus;

    fn deref(&self) -> &ReplicaStatus {
        &self.status
    }
}

impl Replica {
    fn of(replica: InspectedReplica<'_>) -> Replica {
        Replica {
            status: replica.status(),
            isr: replica.isr().to_vec(),
            proposed_isr: replica.proposed_isr().collect(),
            followers: replica.followers().collect(),
            epoch_start: replica.epoch_start(),
        }
    }

    fn equals(&self, replica: InspectedReplica<'_>) -> bool {
        self.status == replica.status()
            && (!self.leads || self.followers.iter().copied().eq(replica.followers()))
    }

    pub fn follower(&self, id: NodeId) -> Option<&FollowerStatus> {
        self.followers.iter().find(|follower| follower.id == id)
    }

    /// The follower that the leader has asked to add to the ISR.
    pub fn joining(&self) -> Option<NodeId> {
        self.proposed_isr.iter().copied().find(|id| !self.isr.contains(id))
    }

    /// `min.insync.replicas`, which counts for no more than there are replicas.
    pub fn min_isr(&self) -> usize {
        self.min_insync_replicas.min(self.followers.len() + 1)
    }

    /// Returns true if both have the same role in the same leader epoch.
    pub fn has_role_of(&self, other: &Replica) -> bool {
        (self.leads, self.leader_epoch) == (other.leads, other.leader_epoch)
    }
}

impl Replicas {
    /// Takes in the state after a step.
    pub fn look(&mut self, broker: Inspector<'_>, metadata_changed: bool) {
        let mut place = 0;
        for replica in broker.replicas() {
            if !self.current.get(place).is_some_and(|known| known.equals(replica)) {
                self.put(place, Replica::of(replica));
            }
            place += 1;
        }
        if place < self.current.len() {
            self.earlier.extend(self.current.drain(place..).map(|gone| (gone.tp, Some(gone))));
        }

        if metadata_changed {
            self.resolve_configs(broker);
        }
    }

    fn put(&mut self, place: usize, replica: Replica) {
        while self.current.get(place).is_some_and(|known| known.tp < replica.tp) {
            let gone = self.current.remove(place);
            self.earlier.push((gone.tp, Some(gone)));
        }

        match self.current.get_mut(place).filter(|known| known.tp == replica.tp) {
            Some(known) => self.earlier.push((replica.tp, Some(std::mem::replace(known, replica)))),
            None => {
                self.earlier.push((replica.tp, None));
                self.current.insert(place, replica);
            }
        }
    }

    /// Resolving is slow, so a topic's configs are kept until overrides change that concern it.
    fn resolve_configs(&mut self, broker: Inspector<'_>) {
        let image = broker.image();
        if self.overrides != *image.configs() {
            let known = std::mem::replace(&mut self.overrides, image.configs().clone());
            for resource in known.keys().chain(self.overrides.keys()) {
                match resource {
                    _ if known.get(resource) == self.overrides.get(resource) => {}
                    ConfigResource::Topic(name) => {
                        self.configs.retain(|id, _| image.topic_ids().get(name) != Some(id));
                    }
                    ConfigResource::Broker(_) | ConfigResource::BrokerDefault => self.configs.clear(),
                    _ => {}
                }
            }
        }

        for (id, topic) in image.topics() {
            self.configs.entry(*id).or_insert_with(|| {
                self.resolved.push(*id);
                broker.topic_config(&topic.name)
            });
        }
    }

    pub fn end_step(&mut self) {
        self.earlier.clear();
        self.resolved.clear();
    }

    pub fn config(&self, tp: TopicIdPartition) -> Option<&TopicConfig> {
        self.configs.get(&tp.topic_id)
    }

    pub fn all(&self) -> &[Replica] {
        &self.current
    }

    pub fn now(&self, tp: TopicIdPartition) -> Option<&Replica> {
        self.current.binary_search_by(|replica| replica.tp.cmp(&tp)).ok().map(|place| &self.current[place])
    }

    /// The replica before this step.
    pub fn before(&self, tp: TopicIdPartition) -> Option<&Replica> {
        match self.earlier.iter().find(|(changed, _)| *changed == tp) {
            Some((_, earlier)) => earlier.as_ref(),
            None => self.now(tp),
        }
    }

    pub fn has_changed(&self, tp: TopicIdPartition) -> bool {
        self.earlier.iter().any(|(changed, _)| *changed == tp)
    }

    /// The partitions whose replica this step has created, changed or removed.
    pub fn changed(&self) -> impl Iterator<Item = TopicIdPartition> {
        self.earlier.iter().map(|(tp, _)| *tp)
    }

    /// The replicas that this step has created or changed: before, and now.
    pub fn changes(&self) -> impl Iterator<Item = (Option<&Replica>, &Replica)> {
        self.earlier.iter().filter_map(|(tp, earlier)| Some((earlier.as_ref(), self.now(*tp)?)))
    }
}
