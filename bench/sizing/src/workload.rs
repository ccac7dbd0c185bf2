//! The topics of a load. Every need is worked out for each topic and then added.

use std::borrow::Cow;
use std::sync::Arc;

use trial_bench::topics::{Retention, Shrinking, TopicList, TopicLoad};
use trial_scenarios::corpus::Contents;
use trial_size_report::ClusterHealth;
use trial_text::format::listed;

use super::candidate::PARTITIONS_PER_BROKER;
use super::memo::Memo;
use super::packing::{Packed, Packing};
use super::question::{Demand, RETENTION, SizeQuestion, seconds};
use super::space::{Space, Terms};

/// The most topics that a remark names.
pub(super) const NAMES_MAX: usize = 10;
/// With more topics, a search tries fewer settings and its runs are shorter.
const SHORT_LIST_MAX: usize = 50;
/// A topic whose partitions are not given gets at least one for this load.
const PARTITION_BYTES_PER_S: f64 = 2e6;
/// More than one partition come in multiples of this, which spread evenly over small clusters.
const PARTITIONS_STEP: u32 = 6;
/// A topic that is kept forever counts as having the segments of this time.
const FOREVER_S: f64 = 365.0 * 86_400.0;

/// A list of topics, with the sums over it that a search needs often.
pub struct Workload {
    pub(super) topics: Vec<Topic>,
    /// Assumptions and omissions made in reading the list.
    pub(super) notes: Vec<String>,
    /// The partitions of all topics, given or assumed.
    pub partitions: u32,
    pub(super) replicas_per_partition: f64,
    /// The mean time for which a partition keeps its segments.
    pub(super) partition_retention_s: f64,
    pub(super) longest_retention_s: f64,
    pub(super) has_keys: bool,
    /// Of the topics that are read, the one whose partitions get the most records.
    pub(super) busiest: Option<Topic>,
    pub(super) packed: Memo<Packing, Arc<Packed>>,
    pub(super) spaces: Memo<Terms, Space>,
}

/// A topic with all its figures. Those that a search scales are shares of the whole.
#[derive(Clone, Debug)]
pub(super) struct Topic {
    pub name: String,
    /// Its share of all records at the peak.
    pub share: f64,
    /// Its average as a share of its peak.
    pub average_share: f64,
    pub record_bytes: u64,
    pub shrinking: Shrinking,
    pub is_keyed: bool,
    pub replicas: u32,
    pub min_insync: Option<u32>,
    pub partition_share: f64,
    pub retention: Retention,
    /// See [`TopicLoad::bytes_min`].
    pub bytes_min: u64,
    pub groups: f64,
    pub producers: Option<u32>,
    /// The growth in a year, as a share.
    pub growth: f64,
}

impl Demand {
    /// Replaces the load by these topics, of which some get records. Where a topic leaves a figure open, it gets
    /// that of `self`.
    #[must_use]
    pub fn with_topics(self, TopicList { topics: given, mut notes }: TopicList) -> Demand {
        let sum = |figure: fn(&TopicLoad) -> f64| given.iter().map(figure).sum::<f64>();
        let rate = sum(|topic| topic.peak);
        let bytes_per_s = sum(peak_bytes_per_s);
        let kept = sum(kept_bytes);
        let partitions_of = |topic: &TopicLoad| {
            let share =
                (peak_bytes_per_s(topic) / bytes_per_s).max(topic.peak / rate).max(kept_bytes(topic) / kept);
            topic.partitions.unwrap_or_else(|| assumed_partitions(topic, share))
        };
        let partitions = given.iter().map(partitions_of).fold(0, u32::saturating_add);

        let topics = Vec::from_iter(given.iter().map(|topic| {
            let part =
                |all: u32| ((f64::from(all) * peak_bytes_per_s(topic) / bytes_per_s).round() as u32).max(1);
            Topic {
                name: topic.name.clone(),
                share: topic.peak / rate,
                average_share: if topic.peak > 0.0 { topic.average / topic.peak } else { 1.0 },
                record_bytes: topic.record_bytes,
                shrinking: topic.shrinking,
                is_keyed: topic.is_keyed || self.keyed,
                replicas: topic.replicas.unwrap_or(self.replication_factor),
                min_insync: topic.min_insync,
                partition_share: f64::from(partitions_of(topic)) / f64::from(partitions),
                retention: topic.retention.unwrap_or(Retention::For(RETENTION)),
                bytes_min: topic.bytes_min,
                groups: topic.groups.unwrap_or(self.groups.into()),
                producers: self.producers.map(part).or(topic.producers),
                growth: topic.growth.unwrap_or(0.0),
            }
        }));

        let unlimited = Vec::from_iter(
            given.iter().filter(|topic| topic.retention.is_none()).map(|topic| topic.name.clone()),
        );
        if !unlimited.is_empty() {
            notes.push(format!("A retention of 7 days is assumed for {}.", listed(&unlimited, NAMES_MAX)));
        }

        let record_bytes = ((bytes_per_s / rate).round() as u64).max(1);
        let read: f64 =
            topics.iter().map(|topic| topic.share * topic.record_bytes as f64 * topic.groups).sum();
        Demand {
            rate,
            average_share: sum(|topic| topic.average) / rate,
            contents: if self.contents.made_up {
                Contents::built_in(record_bytes as u32)
            } else {
                self.contents
            },
            record_bytes,
            compressed: topics
                .iter()
                .all(|topic| topic.shrinking == Shrinking::AsStored || topic.share == 0.0),
            replication_factor: topics.iter().map(|topic| topic.replicas).max().unwrap_or(1),
            groups: (read * rate / bytes_per_s - 1e-9).ceil() as u32,
            workload: Some(Arc::new(Workload::new(topics, notes, partitions))),
            ..self
        }
    }

    /// The topics. A load that was given as a whole is one.
    pub(super) fn topics(&self) -> Cow<'_, [Topic]> {
        if let Some(workload) = &self.workload {
            return Cow::Borrowed(&workload.topics);
        }
        Cow::Owned(vec![Topic {
            name: String::new(),
            share: 1.0,
            average_share: self.average_share,
            record_bytes: self.record_bytes,
            shrinking: if self.compressed { Shrinking::AsStored } else { Shrinking::Unknown },
            is_keyed: self.keyed,
            replicas: self.replication_factor,
            min_insync: None,
            partition_share: 1.0,
            retention: Retention::For(self.retention.unwrap_or(RETENTION)),
            bytes_min: 0,
            groups: self.groups.into(),
            producers: self.producers,
            growth: 0.0,
        }])
    }

    pub(super) fn is_long_list(&self) -> bool {
        self.workload.as_ref().is_some_and(|all| all.topics.len() > SHORT_LIST_MAX)
    }

    /// Returns true if some records have keys.
    pub(super) fn has_keys(&self) -> bool {
        self.workload.as_ref().map_or(self.keyed, |all| all.has_keys)
    }

    /// Returns true if a codec changes the size of some records.
    pub(super) fn can_compress(&self) -> bool {
        self.topics().iter().any(|topic| topic.share > 0.0 && topic.shrinking == Shrinking::Unknown)
    }
}

fn peak_bytes_per_s(topic: &TopicLoad) -> f64 {
    topic.peak * topic.record_bytes as f64
}

/// Roughly the size of one replica.
fn kept_bytes(topic: &TopicLoad) -> f64 {
    match topic.retention.unwrap_or(Retention::For(RETENTION)) {
        Retention::For(time) => {
            (topic.average * topic.record_bytes as f64 * seconds(time)).max(topic.bytes_min as f64)
        }
        Retention::Compacted(bytes) | Retention::Forever(bytes) => bytes as f64,
    }
}

/// The topic's `share` of the partitions of a small cluster, or more for a high rate.
fn assumed_partitions(topic: &TopicLoad, share: f64) -> u32 {
    let wanted =
        (f64::from(3 * PARTITIONS_PER_BROKER) * share).max(peak_bytes_per_s(topic) / PARTITION_BYTES_PER_S);
    if wanted <= 1.0 { 1 } else { (wanted.min(1e6).ceil() as u32).next_multiple_of(PARTITIONS_STEP) }
}

impl Workload {
    fn new(topics: Vec<Topic>, notes: Vec<String>, partitions: u32) -> Workload {
        let per_partition = |figure: fn(&Topic) -> f64| {
            topics.iter().map(|topic| topic.partition_share * figure(topic)).sum()
        };
        let read = topics.iter().filter(|topic| topic.groups > 0.0 && topic.share > 0.0);
        Workload {
            replicas_per_partition: per_partition(|topic| topic.replicas.into()),
            partition_retention_s: per_partition(|topic| topic.retention_s().min(FOREVER_S)),
            longest_retention_s: topics.iter().map(Topic::retention_s).fold(0.0, f64::max),
            has_keys: topics.iter().any(|topic| topic.is_keyed),
            busiest: read.max_by(|a, b| a.crowding().total_cmp(&b.crowding())).cloned(),
            topics,
            notes,
            partitions,
            packed: Memo::default(),
            spaces: Memo::default(),
        }
    }
}

impl SizeQuestion {
    /// Lists what was skipped or assumed when the user's cluster and topics were read.
    pub fn notes_on_input(&self) -> impl Iterator<Item = &String> {
        let of_cluster = self.existing.iter().flat_map(|existing| &existing.notes);
        of_cluster.chain(self.demand.workload.iter().flat_map(|workload| &workload.notes))
    }

    /// Names the topics of a list that take no writes in the goal's failure. The runs give them enough replicas.
    pub(super) fn stopped_topics(&self) -> Option<String> {
        let topics = &self.demand.workload.as_ref()?.topics;
        let state = self.goal.survive;
        let placed = self.existing.as_ref();
        let placed =
            placed.filter(|read| state == ClusterHealth::ZoneDown && read.zones == self.demand.zones);

        let stopped = topics.iter().filter(|topic| topic.share > 0.0).filter_map(|topic| {
            let Topic { name, replicas, .. } = topic;
            let in_one_zone = placed.and_then(|read| read.in_one_zone.get(name).copied()).unwrap_or(0);
            let lost = self.lost(state, *replicas).max(in_one_zone);
            let left = replicas.saturating_sub(lost);
            let needed = self.given_min_insync().or(topic.min_insync).unwrap_or(usual_min_insync(*replicas));
            (lost > 0 && left < needed)
                .then(|| format!("{name} ({left} of {replicas} replicas left, {needed} needed)"))
        });
        let stopped: Vec<_> = stopped.collect();
        (!stopped.is_empty()).then(|| {
            let (state, topics) = (state.describe(), listed(&stopped, NAMES_MAX));
            format!("with {state}, writes to {topics} fail, so add replicas or lower min.insync.replicas")
        })
    }
}

pub(super) fn usual_min_insync(replicas: u32) -> u32 {
    if replicas >= 3 { 2 } else { 1 }
}

impl Topic {
    /// The records that each of its partitions gets, as a multiple of the mean.
    pub fn crowding(&self) -> f64 {
        self.share / self.partition_share
    }

    /// Its partitions, if the cluster has `all`.
    pub fn partitions(&self, all: u32) -> u32 {
        ((self.partition_share * f64::from(all)).round() as u32).max(1)
    }

    /// The time for which it keeps a closed segment. The cleaner rewrites those of a compacted topic, which
    /// therefore cannot be tiered.
    pub fn retention_s(&self) -> f64 {
        match self.retention {
            Retention::For(time) => seconds(time),
            Retention::Compacted(_) => 0.0,
            Retention::Forever(_) => f64::INFINITY,
        }
    }
}
