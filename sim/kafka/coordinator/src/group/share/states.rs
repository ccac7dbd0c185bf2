//! Tracks the partitions for which share coordinators hold a group's state, and initializes new ones.
//!
//! Each intention is logged before a share coordinator is asked, so no state is left behind after a failover.

use trial_node::{KafkaFault, KafkaVersion, TopicIdPartition, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{StrBytes, TopicName, Uuid};

use super::operation::{Ask, Call};
use super::{ShareGroup, Timer};
use crate::group::consumer::{Partitions, by_topic, each_of};
use crate::group::context::{AfterAppend, GroupContext, owned};
use crate::group::record::{NamedPartitions, SharePart, ShareStatePartitions};
use crate::{ClusterMetadata, CoordinatorRecord};

/// The start offset that leaves the choice to the leader, which follows `share.auto.offset.reset`.
const BY_RESET_POLICY: i64 = -1;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct StatePartitions {
    pub initializing: Partitions,
    /// Only these may be assigned.
    pub initialized: Partitions,
    pub deleting: SortedSet<Uuid>,
    /// The names in the last record, which outlive their topics.
    names: SortedMap<Uuid, StrBytes>,
}

impl StatePartitions {
    pub fn replayed(record: ShareStatePartitions<'_>) -> StatePartitions {
        let ShareStatePartitions { initializing, initialized, deleting } = record;
        let all = |topics: &[NamedPartitions<'_>]| {
            topics.iter().flat_map(|topic| each_of(topic.topic_id, &topic.partitions)).collect()
        };
        let named = initializing.iter().chain(&initialized).map(|topic| (topic.topic_id, topic.name));
        StatePartitions {
            initializing: all(&initializing),
            initialized: all(&initialized),
            deleting: deleting.iter().map(|(topic_id, _)| *topic_id).collect(),
            names: named.chain(deleting.iter().copied()).map(|(id, name)| (id, owned(name))).collect(),
        }
    }

    /// Marks partitions as initializing, which calls off the deletion of their topics.
    pub fn begin_initializing(&mut self, partitions: impl IntoIterator<Item = TopicIdPartition>) {
        self.initializing.extend(partitions);
        self.deleting.retain(|topic| of_topic(&self.initializing, *topic).next().is_none());
    }

    fn record<'a>(&'a self, metadata: &'a dyn ClusterMetadata) -> ShareStatePartitions<'a> {
        let name = |id: Uuid| match (metadata.topic_name(id), self.names.get(&id)) {
            (Some(name), _) => name.as_str(),
            (None, known) => known.map_or("<UNKNOWN>", |name| name.as_str()),
        };
        let named = |partitions: &Partitions| {
            let topics = by_topic(partitions).into_iter().map(|topic| NamedPartitions {
                topic_id: topic.topic_id,
                name: name(topic.topic_id),
                partitions: topic.partitions,
            });
            topics.collect()
        };
        ShareStatePartitions {
            initializing: named(&self.initializing),
            initialized: named(&self.initialized),
            deleting: self.deleting.iter().map(|id| (*id, name(*id))).collect(),
        }
    }
}

/// The partitions of a set that belong to one topic.
pub(super) fn of_topic(partitions: &Partitions, topic_id: Uuid) -> impl Iterator<Item = TopicIdPartition> {
    let at = |partition| TopicIdPartition { topic_id, partition };
    partitions.range(at(i32::MIN)..=at(i32::MAX)).copied()
}

/// All partitions of a topic; none if it does not exist.
pub(super) fn in_cluster(
    metadata: &dyn ClusterMetadata,
    topic_id: Uuid,
) -> impl Iterator<Item = TopicIdPartition> {
    let count = metadata.topic_name(topic_id).and_then(|name| metadata.partition_count(name));
    (0..count.unwrap_or(0)).map(move |partition| TopicIdPartition { topic_id, partition })
}

impl ShareGroup {
    /// Returns the record for new `states`. As in Kafka, each one restarts the wait for a second attempt.
    pub(super) fn states_record(
        &self,
        ctx: &mut GroupContext<'_, '_>,
        states: &StatePartitions,
    ) -> CoordinatorRecord {
        self.await_initialization(ctx, states);
        self.record(SharePart::StatePartitions(Some(states.record(ctx.env.metadata))))
    }

    pub(super) fn await_initialization(&self, ctx: &mut GroupContext<'_, '_>, states: &StatePartitions) {
        if !states.initializing.is_empty() {
            ctx.schedule(self.timer(Timer::Initializing), ctx.config.share.initialize_retry_interval);
        }
    }

    /// Logs the intention to initialize the partitions of `topics` that need it, and returns the calls to make
    /// once that is committed.
    pub(super) fn initialize(
        &self,
        ctx: &mut GroupContext<'_, '_>,
        topics: &SortedSet<&TopicName>,
        state_epoch: i32,
        records: &mut Vec<CoordinatorRecord>,
    ) -> Vec<Call> {
        let none = StatePartitions::default();
        let states = self.states.as_ref().unwrap_or(&none);
        let metadata = ctx.env.metadata;

        // A second attempt could overtake the first, which would then erase the progress of the members.
        let is_waiting = ctx.out.timers.is_set(&self.timer(Timer::Initializing));
        let is_under_way = |tp: &TopicIdPartition| {
            states.initializing.contains(tp) && (is_waiting || ctx.out.share.is_initializing(&self.id, *tp))
        };
        let topic_ids = topics.iter().filter_map(|name| metadata.topic_id(name));
        let missing: Vec<TopicIdPartition> = topic_ids
            .flat_map(|topic_id| in_cluster(metadata, topic_id))
            .filter(|tp| !states.initialized.contains(tp) && !is_under_way(tp))
            .collect();
        if missing.is_empty() {
            return Vec::new();
        }

        let mut next = states.clone();
        next.begin_initializing(missing.iter().copied());
        records.push(self.states_record(ctx, &next));

        let calls = missing.into_iter().map(|tp| {
            let start_offset = self.start_offset(ctx, states, tp);
            Call::new(&self.id, tp, Ask::Initialize { state_epoch, start_offset })
        });
        calls.collect()
    }

    /// Kafka 4.4 takes a partition of a known topic for one that was added, and reads all of it (KAFKA-20742).
    fn start_offset(
        &self,
        ctx: &mut GroupContext<'_, '_>,
        states: &StatePartitions,
        tp: TopicIdPartition,
    ) -> i64 {
        let has_topic = |partitions| of_topic(partitions, tp.topic_id).next().is_some();
        let is_known = has_topic(&states.initialized) || has_topic(&states.initializing);
        if !is_known || ctx.config.behavior.kafka() < KafkaVersion::V4_4 {
            return BY_RESET_POLICY;
        }
        if has_topic(&states.initialized) || !states.initializing.contains(&tp) {
            return 0;
        }

        // The topic is known only from an attempt that was interrupted.
        if !ctx.config.behavior.has(KafkaFault::LatestReadsAll) {
            return BY_RESET_POLICY;
        }
        let metadata = ctx.env.metadata;
        let policy = metadata.group_value(&self.id, "share.auto.offset.reset").unwrap_or("latest");
        if let Some(topic) = metadata.topic_name(tp.topic_id).filter(|_| policy != "earliest") {
            let partition = TopicPartition { topic: topic.clone(), partition: tp.partition };
            let what = format!(
                "share group {} starts {partition} at offset 0 despite share.auto.offset.reset={policy}, because \
                 the first attempt to initialize it was interrupted",
                self.id.as_str()
            );
            ctx.out.trace(KafkaFault::LatestReadsAll.met(Some(partition), what));
        }
        0
    }

    /// Logs the end of an initialization. If one partition has failed, a later heartbeat starts all again.
    pub(super) fn finish_initializing(&self, ctx: &mut GroupContext<'_, '_>, calls: &[Call]) {
        let Some(mut states) = self.states.clone() else { return };
        let succeeded = calls.iter().all(|call| call.error().is_none());
        for Call { tp, .. } in calls {
            // Meanwhile the state may have been deleted.
            if states.initializing.remove(tp) && succeeded {
                states.initialized.insert(*tp);
            }
        }
        self.write_states(ctx, &states);
    }

    /// Forgets deleted topics. Share coordinators drop their state without being asked.
    pub(in crate::group) fn metadata_changed(&self, ctx: &mut GroupContext<'_, '_>) {
        let metadata = ctx.env.metadata;
        let exists = |topic_id: &Uuid| metadata.topic_name(*topic_id).is_some();
        let Some(states) = self.states.as_ref().filter(|states| !states.names.keys().all(exists)) else {
            return;
        };

        let mut states = states.clone();
        states.initializing.retain(|tp| exists(&tp.topic_id));
        states.initialized.retain(|tp| exists(&tp.topic_id));
        states.deleting.retain(exists);
        self.write_states(ctx, &states);
    }

    fn write_states(&self, ctx: &mut GroupContext<'_, '_>, states: &StatePartitions) {
        if self.states.as_ref() != Some(states) {
            let record = self.states_record(ctx, states);
            ctx.out.append(vec![record], AfterAppend::Nothing);
        }
    }
}
