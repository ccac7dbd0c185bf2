//! The controller as it should be after one decision.

use trial_metadata::config::topic_value;
use trial_metadata::controller::inspect::Session;
use trial_metadata::{
    ControllerConfig, MetadataImage, MetadataRecord, PartitionRegistration, TopicImage, UNASSIGNED_DIRECTORY,
};
use trial_node::{Behavior, KafkaFault, NodeId, Offset, Span, Time, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::ErrorCode;

use super::partition::{Election, Rules};

pub(super) const MIN_ISR: &str = "min.insync.replicas";
pub(super) const UNCLEAN: &str = "unclean.leader.election.enable";

/// Makes one decision.
#[derive(Clone)]
pub(super) struct Model {
    pub config: ControllerConfig,
    pub behavior: Behavior,
    pub session_timeout: Span,
    pub now: Time,
    /// The metadata before the decision.
    pub image: MetadataImage,
    /// The offset of the decision's first record.
    pub next_offset: Offset,
    pub sessions: SortedMap<NodeId, Session>,
    /// One for each record that is due, with the same effect.
    pub records: Vec<MetadataRecord>,
}

/// A partition before the decision.
#[derive(Clone, Copy)]
pub(super) struct Place<'a> {
    pub topic: &'a TopicImage,
    pub index: i32,
    pub state: &'a PartitionRegistration,
}

impl<'a> Place<'a> {
    pub fn find(topic: Option<&'a TopicImage>, index: i32) -> Result<Place<'a>, ErrorCode> {
        let place =
            topic.and_then(|topic| Some(Place { topic, index, state: topic.partitions.get(&index)? }));
        place.ok_or(ErrorCode::UnknownTopicOrPartition)
    }

    pub fn of_topic(topic: &'a TopicImage) -> impl Iterator<Item = Place<'a>> {
        topic.partitions.iter().map(move |(index, state)| Place { topic, index: *index, state })
    }

    pub fn all(image: &'a MetadataImage) -> impl Iterator<Item = Place<'a>> {
        image.topics().values().flat_map(|topic| Place::of_topic(topic))
    }
}

pub(super) fn tracks_eligible(image: &MetadataImage) -> bool {
    image.features().get("eligible.leader.replicas.version".as_bytes()).is_some_and(|level| *level > 0)
}

impl Model {
    /// The rules for a partition. `waking` is a broker that this decision unfences.
    pub fn rules(&self, place: Place<'_>, waking: Option<NodeId>) -> Rules {
        let Model { config, image, .. } = self;
        let value = |name| topic_value(&config.static_config, image, config.node_id, &place.topic.name, name);
        let is_unclean = value(UNCLEAN).is_some_and(|it| it.eq_ignore_ascii_case("true"));

        let available = image.brokers().values().filter(|broker| {
            let is_active = !broker.fenced && !broker.in_controlled_shutdown;
            (is_active || waking == Some(broker.broker_id))
                && broker.has_online_dir(place.state.directory(broker.broker_id))
        });
        let first = place.topic.partitions.get(&0).map(|first| first.replicas.len());

        Rules {
            election: if is_unclean { Election::Unclean } else { Election::Clean },
            available: available.map(|broker| broker.broker_id).collect(),
            min_isr: value(MIN_ISR).and_then(|it| it.parse().ok()).filter(|_| tracks_eligible(image)),
            crashed: None,
            assumed_replicas: first.filter(|_| self.behavior.has(KafkaFault::MovedReplicaStaysEligible)),
            keeps_eligible: !self.behavior.has(KafkaFault::ElrCleared),
        }
    }

    /// Moves a partition towards `goal`. Returns its new state, unless it stays as it is.
    pub fn change(
        &mut self,
        place: Place<'_>,
        rules: &Rules,
        goal: PartitionRegistration,
    ) -> Option<PartitionRegistration> {
        let old = place.state;
        let mut new = rules.change(old, goal)?;
        if new.replicas != old.replicas {
            // A broker with several directories picks one for a new replica itself (KIP-858).
            let directory = |id: &NodeId| match self.image.broker(*id).map(|it| &it.log_dirs[..]) {
                _ if old.replicas.contains(id) => old.directory(*id),
                Some([only]) => *only,
                _ => UNASSIGNED_DIRECTORY,
            };
            new.directories = new.replicas.iter().map(directory).collect();
        }

        let id = TopicIdPartition { topic_id: place.topic.id, partition: place.index };
        self.records.push(MetadataRecord::Partition { id, registration: new.clone() });
        Some(new)
    }

    /// Takes a broker out of the ISR and the leadership of the partitions that are `affected`.
    pub fn withdraw(
        &mut self,
        broker: NodeId,
        crashed: bool,
        affected: impl Fn(&PartitionRegistration) -> bool,
    ) {
        let image = self.image.clone();
        for place in Place::all(&image).filter(|place| affected(place.state)) {
            let mut rules = Rules { crashed: crashed.then_some(broker), ..self.rules(place, None) };
            rules.available.retain(|id| *id != broker);
            let mut goal = place.state.clone();
            goal.isr.retain(|id| *id != broker);
            self.change(place, &rules, goal);
        }
    }

    pub fn elect_for_leaderless(&mut self, waking: Option<NodeId>) {
        let image = self.image.clone();
        for place in Place::all(&image).filter(|place| place.state.leader == NodeId::NONE) {
            self.change(place, &self.rules(place, waking), place.state.clone());
        }
    }

    /// Holds a preferred or an unclean election.
    pub fn elect(&mut self, place: Place<'_>, election: Election) -> Result<(), ErrorCode> {
        let leader = place.state.leader;
        let (is_needed, failure) = match election {
            Election::Preferred => {
                (place.state.replicas.first() != Some(&leader), ErrorCode::PreferredLeaderNotAvailable)
            }
            _ => (leader == NodeId::NONE, ErrorCode::EligibleLeadersNotAvailable),
        };
        if !is_needed {
            return Err(ErrorCode::ElectionNotNeeded);
        }

        let rules = Rules { election, ..self.rules(place, None) };
        self.change(place, &rules, place.state.clone()).map(drop).ok_or(failure)
    }
}
