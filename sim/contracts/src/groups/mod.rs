//! The rules for groups and their offsets.
//!
//! A [`model::Model`] of each coordinator takes the same requests, timers and commits as the coordinator itself. After each step
//! the two must have given the same answers, written at the same moments, and reached the same groups, offsets and
//! timers. The model then starts from the coordinator's state again, so a step that it cannot follow costs only that step.

mod answer;
mod difference;
mod model;
mod requests;
mod shard;
#[cfg(test)]
mod tests;

use trial_broker::{Broker, CoordinatorEvent};
use trial_coordinator::ClusterMetadata;
use trial_node::view::BrokerView;
use trial_node::{Effect, Input, Message, NodeId, Now, Offset};
use trial_sorted::SortedMap;
use trial_wire::{TopicName, Uuid};
use trial_world::StepInput;

use crate::{Breaches, Contract, Moment, Step};
use model::Memory;
use requests::Requests;
use shard::{Occasion, Shard};

#[derive(Clone, Default)]
pub(crate) struct GroupRules {
    brokers: SortedMap<NodeId, Coordinators>,
    memory: Memory,
}

/// The group coordinators of one broker.
#[derive(Clone, Default)]
struct Coordinators {
    requests: Requests,
    /// The loaded ones, by partition.
    shards: SortedMap<i32, Shard>,
    /// The id and partition count of each topic, as of `metadata_offset`.
    topics: SortedMap<TopicName, (Uuid, i32)>,
    metadata_offset: Option<Offset>,
}

/// The effect of a step on a broker's metadata.
#[derive(Default)]
struct News {
    has_advanced: bool,
    have_topics_changed: bool,
    deleted: Vec<TopicName>,
}

impl Contract for GroupRules {
    fn before(&mut self, _moment: Moment, broker: &Broker, input: &Input) {
        let Some(coordinators) = self.brokers.get_mut(&broker.node_id()) else { return };
        match input {
            Input::Request { conn, request } => coordinators.requests.arrived(*conn, request),
            Input::Closed { conn, .. } => coordinators.requests.closed(*conn),
            _ => {}
        }
    }

    fn after(&mut self, step: &mut Step<'_>, out: &mut Breaches) {
        let node = step.broker.node_id();
        let Some(moment) = step.moment else {
            self.brokers.insert(node, Coordinators::default());
            return;
        };

        if step.effects.iter().any(|effect| matches!(effect, Effect::Halt(_))) {
            self.down(node, false);
        } else if let Some(coordinators) = self.brokers.get_mut(&node) {
            coordinators.follow(step, moment.now, &mut self.memory, out);
        }
    }

    fn down(&mut self, node: NodeId, _lost_power: bool) {
        self.brokers.remove(&node);
    }
}

impl Coordinators {
    fn follow(&mut self, step: &Step<'_>, now: Now, memory: &mut Memory, out: &mut Breaches) {
        let broker = step.broker;
        let news = self.read_metadata(broker.coordinator_metadata());
        let is_timeout = step.input == StepInput::Timeout;
        if is_timeout || news.have_topics_changed {
            self.check_notifications(broker, is_timeout.then_some(now), &news, out);
        }

        let mut events: SortedMap<i32, Vec<CoordinatorEvent>> = SortedMap::new();
        for (partition, event) in broker.group_events() {
            events.entry(*partition).or_default().push(*event);
        }
        for (&partition, events) in &events {
            let occasion = Occasion { broker, now, partition, events, news: &news };
            let next =
                shard::follow(self.shards.remove(&partition), &occasion, &mut self.requests, memory, out);
            self.shards.extend(next.map(|shard| (partition, shard)));
        }

        for effect in step.effects {
            match effect {
                Effect::Send { conn, message: Message::Response(response) } => {
                    self.requests.answered(*conn, response, out);
                }
                Effect::Close { conn } => self.requests.closed(*conn),
                _ => {}
            }
        }
        if !events.is_empty() {
            self.requests.overdue(out);
        }
    }

    fn read_metadata(&mut self, metadata: &dyn ClusterMetadata) -> News {
        if self.metadata_offset.replace(metadata.version()) == Some(metadata.version()) {
            return News::default();
        }

        let mut topics = SortedMap::new();
        metadata.topic_names(&mut |name| {
            topics.extend(
                metadata.topic_id(name).zip(metadata.partition_count(name)).map(|it| (name.clone(), it)),
            );
        });
        let before = std::mem::replace(&mut self.topics, topics);
        let have_topics_changed = before != self.topics;
        if have_topics_changed {
            self.requests.topics_changed();
        }

        let deleted = before.into_iter().filter(|(name, (id, _))| metadata.topic_id(name) != Some(*id));
        News { has_advanced: true, have_topics_changed, deleted: deleted.map(|(name, _)| name).collect() }
    }

    /// Checks that the broker has woken each coordinator whose timer was due, or whose topics have changed.
    fn check_notifications(
        &mut self,
        broker: &Broker,
        timeout: Option<Now>,
        news: &News,
        out: &mut Breaches,
    ) {
        for (&partition, shard) in &self.shards {
            let had = |event| broker.group_events().contains(&(partition, event));
            let is_there = || broker.group_shard(partition).is_some() && !had(CoordinatorEvent::Resigned);
            let due = shard.deadline().filter(|at| timeout.is_some_and(|now| *at <= now.mono));

            if let Some(at) = due.filter(|_| is_there() && !had(CoordinatorEvent::Timeout)) {
                out.push(format!(
                    "the group coordinator of partition {partition} slept past its timer at {at}"
                ));
            }
            if news.have_topics_changed && is_there() && !had(CoordinatorEvent::MetadataChanged) {
                out.push(format!(
                    "topics changed, but the group coordinator of partition {partition} was not told"
                ));
            }
        }
    }
}
