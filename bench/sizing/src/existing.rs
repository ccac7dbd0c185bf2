//! Sums up a running cluster as one load.
//!
//! - The goal is missed if a topic that gets records falls below its `min.insync.replicas` in the failure, or
//!   if logs already take more of a disk than `--disk-fill`. The answer names the topics or the broker.
//! - Topics that are compacted or kept forever count at their present size; the headroom of disk space
//!   assumes that they grow with the load. The answer says when those kept forever will fill the disks.
//! - Sizes are read after compression, so `--codec` applies only with `--payload` or `--size`.
//! - `flush.messages` applies to the whole load if topics with at least half of the traffic set it.
//! - The settings to paste leave out the retention and the replicas that were read, because they are means
//!   over the topics.

mod traffic;

use trial_bench::load::Properties;
use trial_node::Span;
use trial_remote::{LogDir, LogExtents, Survey, TopicInfo};
use trial_size_report::ClusterHealth;
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::listed;

use super::candidate::{REPLICA_SELECTOR, SOCKET_BUFFERS};
use super::question::{Pins, SizeQuestion};
use traffic::{Flushing, Traffic, config};

/// The broker configs that bear on capacity, besides socket buffers.
const BROKER_CONFIGS: [&str; 7] = [
    "num.network.threads",
    "num.io.threads",
    "num.replica.fetchers",
    "log.flush.interval.messages",
    "broker.session.timeout.ms",
    "broker.heartbeat.interval.ms",
    REPLICA_SELECTOR,
];
/// A broker with more than this multiple of the mean load is pointed out.
const SKEW_MAX: f64 = 1.2;
/// The most topics that a remark names.
const NAMES_MAX: usize = 10;
const FLUSH: &str = "flush.messages";
const MIN_INSYNC: &str = "min.insync.replicas";

/// The figures of a running cluster. Those of its topics are weighted by their traffic.
#[derive(Clone, Debug, PartialEq)]
pub struct Existing {
    /// The number of brokers.
    pub brokers: u32,
    /// The number of racks, at least 1.
    pub zones: u32,
    /// The partitions of all topics but the internal ones; `None` if there are none.
    pub partitions: Option<u32>,
    /// Replicas per partition.
    pub replication_factor: Option<u32>,
    /// Records per second; `None` if the cluster was idle.
    pub rate: Option<f64>,
    /// The size of a value as stored; `None` if the logs are empty or their sizes hidden.
    pub value_bytes: Option<u64>,
    /// True if clients connect over TLS.
    pub tls: bool,
    /// The number of active groups that read a record.
    pub groups: Option<u32>,
    /// The time for which a record is kept in the topics that have a limit; `None` if none has.
    pub retention: Option<Span>,
    /// The topics that have none.
    pub(super) lasting: Lasting,
    /// The topics that got records; all of them if the cluster was idle.
    written: Vec<Replication>,
    fullest: Option<FullestDir>,
    /// The smallest broker's disk space, if brokers tell it.
    pub disk_bytes: Option<u64>,
    /// The broker configs that bear on capacity.
    pub broker_config: Properties,
    /// The topic configs that bear on capacity and apply to most of the load.
    pub topic_config: Properties,
    /// The findings in words.
    pub notes: Vec<String>,
}

/// The topics that are compacted or kept forever. They count at their present size.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Lasting {
    /// Their size, in one replica.
    pub bytes: u64,
    /// Their share of the load.
    pub share: f64,
    /// The share of the load that goes to those of them that are not compacted.
    pub growing_share: f64,
}

/// The fullest log directory of the cluster.
#[derive(Clone, Copy, Debug, PartialEq)]
struct FullestDir {
    broker: i32,
    /// The share of it that logs take.
    fill: f64,
}

/// The figures that decide whether a topic takes writes after a failure.
#[derive(Clone, Debug, PartialEq)]
struct Replication {
    topic: String,
    /// The fewest replicas of any partition.
    replicas: u32,
    /// The most replicas that a partition has in one rack.
    in_one_zone: u32,
    min_insync: u32,
}

impl Existing {
    /// Derives the figures from two readings of the logs that are `apart` in time.
    pub fn new(survey: &Survey, dirs: &[LogDir], [before, after]: [&LogExtents; 2], apart: Span) -> Existing {
        let traffic = Traffic::between(survey, before, after, apart);
        let lasting = traffic.lasting(after);
        let flushing = traffic.flushing();

        let mut notes = vec![traffic.summary(dirs, apart)];
        notes.extend(skew(survey, &traffic.by_broker));
        notes.extend(traffic.growth_note(lasting));
        notes.extend(flushing.as_ref().map(Flushing::note));
        notes.extend(survey.unread.iter().map(|error| format!("Not read: {error}")));

        let mut broker_config = survey.broker_configs.values().next().cloned().unwrap_or_default();
        broker_config
            .retain(|name, _| BROKER_CONFIGS.iter().chain(&SOCKET_BUFFERS).any(|known| known == name));
        let mut topic_config = Properties::new();
        if let Some(flushing) = flushing.filter(|flushing| flushing.is_most_of_load) {
            topic_config.insert(FLUSH.to_owned(), flushing.messages.to_string());
        }

        let racks: SortedSet<_> = survey.info.brokers.iter().map(|broker| &broker.rack).collect();
        let replicas = traffic.mean(|topic| Some(topic.replicas.into()));
        let groups = traffic.mean(|topic| Some(active_groups(survey, topic) as f64));
        let retention_s = traffic.mean(|topic| traffic.retention_s(topic));
        Existing {
            brokers: survey.info.brokers.len() as u32,
            zones: racks.len().max(1) as u32,
            partitions: traffic.topics().map(|topic| topic.partitions).reduce(|a, b| a + b),
            replication_factor: replicas.map(|replicas| replicas.round() as u32),
            rate: traffic.rate(),
            value_bytes: traffic.value_bytes(after),
            tls: false,
            groups: groups.map(|groups| groups.round() as u32),
            retention: retention_s.map(|seconds| Span((seconds * 1e9) as u64)),
            lasting,
            written: traffic.active().map(|topic| Replication::of(survey, topic)).collect(),
            fullest: fullest(dirs),
            disk_bytes: survey.info.brokers.iter().filter_map(|broker| disk_bytes(dirs, broker.id)).min(),
            broker_config,
            topic_config,
            notes,
        }
    }

    /// Drops the figures that a given replication factor or retention replaces.
    #[must_use]
    pub fn replaced_by(mut self, replication_factor: Option<u32>, retention: Option<Span>) -> Existing {
        if let Some(replicas) = replication_factor {
            self.replication_factor = None;
            for topic in &mut self.written {
                topic.replicas = replicas;
                topic.in_one_zone = 0;
            }
        }
        if retention.is_some() {
            self.retention = None;
            self.lasting = Lasting::default();
            self.fullest = None;
        }
        self
    }

    /// Pins whatever `pins` leaves open to this cluster's figures.
    pub fn fill_in(&self, pins: &mut Pins) {
        pins.brokers = pins.brokers.or(Some(self.brokers));
        pins.partitions = pins.partitions.or(self.partitions);
        pins.disk_bytes = pins.disk_bytes.or(self.disk_bytes);
        for (name, value) in &self.broker_config {
            if name != REPLICA_SELECTOR || pins.nearest_replica != Some(false) {
                pins.configs.broker.entry(name.clone()).or_insert_with(|| value.clone());
            }
        }
        for (name, value) in &self.topic_config {
            pins.configs.topic.entry(name.clone()).or_insert_with(|| value.clone());
        }
    }

    /// The ways in which single topics and brokers miss the goal. A run of the summed load cannot show them.
    pub(super) fn defects(&self, question: &SizeQuestion) -> Vec<String> {
        let SizeQuestion { demand, goal, pins, .. } = question;
        let mut defects = Vec::new();
        let given = |configs: &Properties| configs.get(MIN_INSYNC)?.parse().ok();
        let given = given(&pins.configs.topic).or(given(&pins.configs.broker));
        let same_zones = goal.survive == ClusterHealth::ZoneDown && demand.zones == self.zones;

        let stopped =
            self.written.iter().filter_map(|Replication { topic, replicas, in_one_zone, min_insync }| {
                let lost =
                    question.lost(goal.survive, *replicas).max(if same_zones { *in_one_zone } else { 0 });
                let left = replicas.saturating_sub(lost);
                let needed = given.unwrap_or(*min_insync);
                (lost > 0 && left < needed)
                    .then(|| format!("{topic} ({left} of {replicas} replicas left, {needed} needed)"))
            });
        let stopped: Vec<_> = stopped.collect();
        if !stopped.is_empty() {
            let state = goal.survive.describe();
            let topics = listed(&stopped, NAMES_MAX);
            defects.push(format!(
                "with {state}, writes to {topics} fail, so add replicas or lower {MIN_INSYNC}"
            ));
        }

        let same_disks = pins.brokers == Some(self.brokers) && pins.disk_bytes == self.disk_bytes;
        let too_full = self.fullest.filter(|dir| same_disks && dir.fill > goal.disk_fill);
        defects.extend(too_full.map(|FullestDir { broker, fill }| {
            format!(
                "logs already fill {:.0} % of a disk of broker {broker}, so add disks or move partitions",
                fill * 100.0
            )
        }));
        defects
    }
}

impl Replication {
    fn of(survey: &Survey, topic: &TopicInfo) -> Replication {
        let partitions = || survey.assignments.get(&topic.name).into_iter().flatten();
        let rack = |id: &i32| survey.info.brokers.iter().find(|broker| broker.id == *id)?.rack.as_ref();
        let crowds = partitions().flat_map(|replicas| {
            let racks = || replicas.iter().filter_map(rack);
            racks().map(move |one| racks().filter(|other| *other == one).count() as u32)
        });
        Replication {
            topic: topic.name.clone(),
            replicas: partitions().map(|replicas| replicas.len() as u32).min().unwrap_or(topic.replicas),
            in_one_zone: crowds.max().unwrap_or(0),
            min_insync: config(survey, topic, MIN_INSYNC).and_then(|value| value.parse().ok()).unwrap_or(1),
        }
    }
}

fn active_groups(survey: &Survey, topic: &TopicInfo) -> usize {
    survey.groups.iter().filter(|group| group.members > 0 && group.topics.contains(&topic.name)).count()
}

fn fullest(dirs: &[LogDir]) -> Option<FullestDir> {
    let filled = dirs.iter().filter_map(|dir| {
        let total = dir.total.filter(|total| *total > 0)?;
        Some(FullestDir { broker: dir.broker, fill: dir.used as f64 / total as f64 })
    });
    filled.max_by(|a, b| a.fill.total_cmp(&b.fill))
}

fn disk_bytes(dirs: &[LogDir], broker: i32) -> Option<u64> {
    let totals = dirs.iter().filter(|dir| dir.broker == broker).filter_map(|dir| dir.total);
    totals.reduce(u64::saturating_add).filter(|total| *total > 0)
}

fn skew(survey: &Survey, by_broker: &SortedMap<i32, f64>) -> Option<String> {
    let mean = by_broker.values().sum::<f64>() / survey.info.brokers.len() as f64;
    let (broker, most) = by_broker.iter().max_by(|a, b| a.1.total_cmp(b.1))?;
    (*most > mean * SKEW_MAX).then(|| {
        format!(
            "Broker {broker} writes {:.1} times the mean. The headroom assumes an even load, so reassign \
             partitions first.",
            most / mean
        )
    })
}
