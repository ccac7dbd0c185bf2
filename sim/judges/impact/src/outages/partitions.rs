//! Keeps the history of every partition's leader and ISR, and of the errors that brokers gave its producers.

use trial_client::errors;
use trial_coordinator::is_of_brokers;
use trial_node::view::{MetadataView, PartitionView};
use trial_node::{Span, Time, TopicPartition};
use trial_run_record::PartitionSpan;
use trial_sorted::SortedMap;
use trial_wire::messages::ProduceResponse;
use trial_wire::{ErrorCode, TopicName, Uuid};

use super::period::Period;
use super::{ServerHosts, grown};
use crate::timeline::ReplicaCounts;
use trial_world::HostId;

type Visitor<'a> = &'a mut dyn FnMut(PartitionView<'_>);

/// The news in the metadata.
pub(super) struct NewMetadata<'a> {
    /// Visits the partitions that may have changed.
    pub partitions: &'a dyn Fn(Visitor<'_>),
    /// True if those are all that exist.
    pub is_whole: bool,
    pub min_isr: &'a dyn Fn(&TopicName) -> Option<String>,
}

/// Equal errors at most this far apart form one run. Producers back off for up to a second by default.
const RETRY_GAP: Span = Span::from_secs(2);
/// The most partitions, and states of them, that a timeline lists.
const LISTED_PARTITIONS_MAX: usize = 64;
const LISTED_STATES_MAX: usize = 2_000;

/// A partition as the newest metadata describes it.
#[derive(Clone, Debug)]
pub(super) struct State {
    pub period: Period,
    pub leader: Option<HostId>,
    pub isr: Vec<HostId>,
    pub replicas: Vec<HostId>,
    /// The effective `min.insync.replicas`, if the ISR is smaller.
    pub unmet_min_isr: Option<usize>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Partition {
    states: Vec<State>,
    /// Runs of retriable errors in Produce responses.
    pub refusals: Vec<(Period, &'static str)>,
}

#[derive(Clone, Debug, Default)]
struct Topic {
    name: TopicName,
    partitions: Vec<Partition>,
    /// The number of partitions in the newest metadata. Any others were deleted.
    count: usize,
    /// `min.insync.replicas` in that metadata, looked up on demand.
    min_isr: Option<usize>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Partitions {
    topics: Vec<Topic>,
    by_name: SortedMap<TopicName, usize>,
    by_id: SortedMap<Uuid, usize>,
    newest: MetadataView,
    counts: Vec<ReplicaCounts>,
}

impl State {
    /// Returns the replicas that are not in the ISR.
    pub fn out_of_sync(&self) -> impl Iterator<Item = HostId> {
        self.replicas.iter().copied().filter(|replica| !self.isr.contains(replica))
    }

    fn end(&mut self, at: Time, counts: &mut Vec<ReplicaCounts>) {
        self.period.to = at;
        self.count(counts, |count| *count -= 1);
    }

    /// Applies `change` to the count of each role in this state.
    fn count(&self, counts: &mut Vec<ReplicaCounts>, change: impl Fn(&mut u32)) {
        self.leader.iter().for_each(|host| change(&mut grown(counts, host.0 as usize).leads));
        self.isr.iter().for_each(|host| change(&mut grown(counts, host.0 as usize).in_isr));
    }
}

impl Partition {
    /// Returns the states during `window`, each with its part of the window.
    pub fn states(&self, window: Period) -> impl Iterator<Item = (Period, &State)> + Clone {
        let first = self.states.partition_point(|state| state.period.to <= window.from);
        let near = self.states[first..].iter().take_while(move |state| state.period.from < window.to);
        near.filter_map(move |state| Some((state.period.overlap(window)?, state)))
    }

    /// Returns the leader, or the one before if the partition is offline.
    pub fn last_leader(&self) -> Option<HostId> {
        self.states.iter().rev().find_map(|state| state.leader)
    }

    fn current(&mut self) -> Option<&mut State> {
        self.states.last_mut().filter(|state| state.period.to == Time::MAX)
    }

    /// Starts a new state if anything changed. Returns true if the partition went offline or came back.
    fn update(
        &mut self,
        at: Time,
        servers: &ServerHosts,
        view: &PartitionView<'_>,
        unmet_min_isr: Option<usize>,
        counts: &mut Vec<ReplicaCounts>,
    ) -> bool {
        let leader = servers.host(view.leader);
        let mut was_offline = false;
        if let Some(state) = self.current() {
            if (state.leader, state.unmet_min_isr) == (leader, unmet_min_isr)
                && servers.hosts(view.isr).eq(state.isr.iter().copied())
                && servers.hosts(view.replicas).eq(state.replicas.iter().copied())
            {
                return false;
            }
            state.end(at, counts);
            was_offline = state.leader.is_none();
        } else {
            // Most partitions of a large cluster never change.
            self.states.reserve_exact(1);
        }

        let isr = servers.hosts(view.isr).collect();
        let replicas = servers.hosts(view.replicas).collect();
        let state = State { period: Period::new(at, Time::MAX), leader, isr, replicas, unmet_min_isr };
        state.count(counts, |count| *count += 1);
        self.states.push(state);
        was_offline != leader.is_none()
    }
}

impl Partitions {
    /// Takes `metadata` as the newest if it is. If it also differs from the one before, returns that one's digest.
    pub fn advance(&mut self, metadata: MetadataView) -> Option<u128> {
        let before =
            (metadata.offset > self.newest.offset).then(|| std::mem::replace(&mut self.newest, metadata))?;
        (before.digest != metadata.digest).then_some(before.digest)
    }

    /// Reads the metadata that followed the one with the digest `before`. `switched` receives each partition that went
    /// offline or came back.
    pub fn update(
        &mut self,
        at: Time,
        metadata: &NewMetadata<'_>,
        servers: &ServerHosts,
        switched: &mut dyn FnMut(&PartitionView<'_>),
    ) {
        if metadata.is_whole {
            self.topics.iter_mut().for_each(|topic| topic.count = 0);
        }

        let mut topic_id = Uuid::nil();
        let mut topic_index = 0;
        (metadata.partitions)(&mut |view| {
            if topic_id != view.id.topic_id {
                topic_id = view.id.topic_id;
                topic_index = self.enter(&view);
            }
            let topic = &mut self.topics[topic_index];
            topic.count = topic.count.max(view.id.partition as usize + 1);

            let look_up = || (metadata.min_isr)(view.topic)?.trim().parse().ok();
            // Kafka never asks for more replicas than the partition has.
            let unmet_min_isr = (view.isr.len() < view.replicas.len())
                .then(|| {
                    view.replicas.len().min(*topic.min_isr.get_or_insert_with(|| look_up().unwrap_or(1)))
                })
                .filter(|min| view.isr.len() < *min);

            let partition = grown(&mut topic.partitions, view.id.partition as usize);
            if partition.update(at, servers, &view, unmet_min_isr, &mut self.counts) {
                switched(&view);
            }
        });

        let deleted = self.topics.iter_mut().flat_map(|topic| &mut topic.partitions[topic.count..]);
        deleted.filter_map(Partition::current).for_each(|state| state.end(at, &mut self.counts));
    }

    /// The roles of the brokers in the newest metadata, by host.
    pub fn counts(&self) -> &[ReplicaCounts] {
        &self.counts
    }

    /// Returns the index of a topic. A recreated topic continues the history of its name.
    fn enter(&mut self, view: &PartitionView<'_>) -> usize {
        let index = self.by_id.entry(view.id.topic_id);
        let index =
            *index.or_insert_with(|| *self.by_name.entry(view.topic.clone()).or_insert(self.topics.len()));
        let topic = grown(&mut self.topics, index);
        topic.name.clone_from(view.topic);
        topic.min_isr = None;
        index
    }

    /// Notes the errors that producers retry, and so never report.
    pub fn responded(&mut self, at: Time, response: &ProduceResponse) {
        for topic in &response.responses {
            for answer in topic.partition_responses.iter().filter(|answer| answer.error_code != 0) {
                let error = ErrorCode::try_from_code(answer.error_code).filter(|error| error.is_retriable());
                let index = self.by_id.get(&topic.topic_id).or_else(|| self.by_name.get(&topic.name));
                let partition =
                    index.and_then(|index| self.topics[*index].partitions.get_mut(answer.index as usize));
                let Some(error) = error.map(errors::name) else { continue };
                let Some(partition) = partition else { continue };

                match partition.refusals.last_mut() {
                    Some((run, last)) if *last == error && at.since(run.to) <= RETRY_GAP => run.to = at,
                    _ => partition.refusals.push((Period::new(at, at), error)),
                }
            }
        }
    }

    /// Returns the topic that a request means. It has either the name or the id.
    pub fn name_of(&self, name: &TopicName, id: Uuid) -> Option<TopicName> {
        if !name.is_empty() {
            return self.by_name.get_key_value(name).map(|(name, _)| name.clone());
        }
        Some(self.topics[*self.by_id.get(&id)?].name.clone())
    }

    pub fn get(&self, tp: &TopicPartition) -> Option<&Partition> {
        self.topics[*self.by_name.get(&tp.topic)?].partitions.get(tp.partition as usize)
    }

    pub fn iter(&self) -> impl Iterator<Item = (TopicPartition, &Partition)> {
        self.by_name.iter().flat_map(|(topic, index)| {
            let names = (0..).map(|partition| TopicPartition { topic: topic.clone(), partition });
            names.zip(&self.topics[*index].partitions)
        })
    }

    /// Lists the states of all partitions outside internal topics, or nothing if they are too many.
    pub fn spans(&self, end: Time, name: &dyn Fn(HostId) -> String) -> Vec<PartitionSpan> {
        let own = self.iter().filter(|(tp, _)| !is_of_brokers(tp.topic.as_str()));
        let own = Vec::from_iter(own.take(LISTED_PARTITIONS_MAX + 1));
        let states: usize = own.iter().map(|(_, partition)| partition.states.len()).sum();
        if own.len() > LISTED_PARTITIONS_MAX || states > LISTED_STATES_MAX {
            return Vec::new();
        }

        let mut spans = Vec::new();
        for (tp, partition) in own {
            spans.extend(partition.states(Period::new(Time::ZERO, end)).map(|(period, state)| {
                PartitionSpan {
                    partition: tp.to_string(),
                    from_ns: period.from.0,
                    to_ns: period.to.0,
                    leader: state.leader.map(name),
                    isr: state.isr.iter().copied().map(name).collect(),
                    out_of_sync: state.out_of_sync().map(name).collect(),
                }
            }));
        }
        spans
    }

    /// Returns the partition of an internal topic that holds a group or transactional id, if the topic exists.
    pub fn coordinating(&self, topic: &'static str, key: &str) -> Option<TopicPartition> {
        let index = self.by_name.get(&TopicName(topic.into()))?;
        let count = i32::try_from(self.topics[*index].partitions.len()).ok()?;
        Some(TopicPartition::new(topic, trial_coordinator::partition_for(key, count)))
    }
}
