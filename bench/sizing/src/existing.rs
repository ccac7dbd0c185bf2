//! Sums up a running cluster as one load.

use std::collections::{BTreeMap, BTreeSet};

use trial_bench::load::Properties;
use trial_net::remote::{LogDir, LogExtents, Survey, TopicInfo};
use trial_node::Span;
use trial_reports::size::State;
use trial_reports::words::{bytes_rate, rate};
use trial_text::format::{bytes, counted, listed, span};

use super::candidate::{RECORD_FRAMING, REPLICA_SELECTOR, SOCKET_BUFFERS};
use super::question::{Pins, Question, RETENTION, seconds};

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
    /// The broker with the fullest log directory, and the share of it that logs take.
    fullest: Option<(i32, f64)>,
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

/// One topic's part of the load.
#[derive(Clone, Copy, Default)]
struct Traffic {
    records_per_s: f64,
    bytes_per_s: f64,
}

impl Existing {
    /// Derives the figures from two readings of the logs that are `apart` in time.
    pub fn new(survey: &Survey, dirs: &[LogDir], [before, after]: [&LogExtents; 2], apart: Span) -> Existing {
        let (by_topic, by_broker) = traffic(survey, before, after, apart);
        let records_per_s: f64 = by_topic.values().map(|at| at.records_per_s).sum();
        let bytes_per_s: f64 = by_topic.values().map(|at| at.bytes_per_s).sum();
        let topics = || survey.info.topics.iter().filter(|topic| !topic.internal);
        let written = |topic: &TopicInfo| by_topic.get(&topic.name).map_or(0.0, |at| at.bytes_per_s);
        let weight = |topic: &TopicInfo| if bytes_per_s > 0.0 { written(topic) } else { 1.0 };
        let mean = |figure: &dyn Fn(&TopicInfo) -> Option<f64>| {
            let terms = topics().filter_map(|topic| Some((figure(topic)? * weight(topic), weight(topic))));
            let (sum, weights) = terms.fold((0.0, 0.0), |all, one| (all.0 + one.0, all.1 + one.1));
            (weights > 0.0).then(|| sum / weights)
        };
        let share = |test: &dyn Fn(&TopicInfo) -> bool| {
            mean(&|topic| Some(u8::from(test(topic)).into())).unwrap_or(0.0)
        };
        let active = || topics().filter(|topic| weight(topic) > 0.0);
        let lasts = |topic: &TopicInfo| retention_s(survey, topic, written(topic)).is_none();
        let grows = |topic: &TopicInfo| lasts(topic) && deletes(survey, topic);
        let lasting: BTreeSet<_> =
            topics().filter(|topic| lasts(topic)).map(|topic| topic.name.as_str()).collect();
        let lasting = Lasting {
            bytes: after
                .iter()
                .filter(|(tp, _)| lasting.contains(tp.topic.as_str()))
                .map(|(_, log)| log.bytes)
                .sum(),
            share: share(&lasts),
            growing_share: share(&grows),
        };
        let growth = (lasting.growing_share * bytes_per_s > 0.0).then(|| {
            format!(
                "Topics without a retention limit: {}. They count at their present size, and grow by {}.",
                names(active().filter(|topic| grows(topic)).map(|topic| &topic.name)),
                bytes_rate(lasting.growing_share * bytes_per_s)
            )
        });
        let flush = |topic: &TopicInfo| {
            let messages = survey.topic_configs.get(&topic.name)?.get(FLUSH)?.parse::<i64>().ok();
            messages.filter(|messages| *messages < i64::MAX)
        };
        let most_flush = share(&|topic| flush(topic).is_some()) >= 0.5;
        let flushing = active().filter_map(flush).min();
        let flushes = flushing.map(|messages| {
            let topics = names(active().filter(|topic| flush(topic).is_some()).map(|topic| &topic.name));
            match most_flush {
                true => {
                    format!("{FLUSH} is set on {topics}, so the whole load is run with {FLUSH}={messages}.")
                }
                false => {
                    format!("{FLUSH} is set on {topics}, less than half of the load. The runs leave it out.")
                }
            }
        });
        let readers = |topic: &TopicInfo| {
            Some(survey.groups.iter().filter(|at| at.members > 0 && at.topics.contains(&topic.name)).count()
                as f64)
        };
        let (kept_bytes, kept) =
            after.values().fold((0, 0), |all, log| (all.0 + log.bytes, all.1 + log.records()));
        let racks: BTreeSet<_> = survey.info.brokers.iter().map(|broker| &broker.rack).collect();
        let mut broker_config = survey.broker_configs.values().next().cloned().unwrap_or_default();
        broker_config
            .retain(|name, _| BROKER_CONFIGS.iter().chain(&SOCKET_BUFFERS).any(|known| known == name));
        let summary = format!(
            "Read from the cluster: {}, {}, {} of logs, and {} over {} of real time, taken as the peak unless \
             --rate is given. Sizes are as stored, after any compression. The protocol shows neither producers \
             nor consumers without a group.",
            counted(survey.info.brokers.len() as u64, "broker"),
            counted(topics().count() as u64, "topic"),
            bytes(dirs.iter().map(|dir| dir.used).sum()),
            rate(records_per_s.abs()),
            span(apart.0),
        );
        let unread = survey.unread.iter().map(|error| format!("Not read: {error}"));
        let rate = (records_per_s > 0.0).then_some(records_per_s);
        let stored = rate.map(|rate| (bytes_per_s / rate) as u64).or(kept_bytes.checked_div(kept));
        Existing {
            brokers: survey.info.brokers.len() as u32,
            zones: racks.len().max(1) as u32,
            partitions: topics().map(|topic| topic.partitions).reduce(|a, b| a + b),
            replication_factor: mean(&|topic| Some(topic.replicas.into()))
                .map(|copies| copies.round() as u32),
            rate,
            value_bytes: stored
                .filter(|bytes| *bytes > 0)
                .map(|bytes| bytes.saturating_sub(RECORD_FRAMING).max(1)),
            tls: false,
            groups: mean(&readers).map(|groups| groups.round() as u32),
            retention: mean(&|topic| retention_s(survey, topic, written(topic)))
                .map(|s| Span((s * 1e9) as u64)),
            lasting,
            written: active().map(|topic| Replication::of(survey, topic)).collect(),
            fullest: fullest(dirs),
            disk_bytes: survey.info.brokers.iter().filter_map(|broker| disk_bytes(dirs, broker.id)).min(),
            broker_config,
            topic_config: flushing
                .iter()
                .filter(|_| most_flush)
                .map(|messages| (FLUSH.to_owned(), messages.to_string()))
                .collect(),
            notes: [Some(summary), skew(survey, &by_broker), growth, flushes]
                .into_iter()
                .flatten()
                .chain(unread)
                .collect(),
        }
    }

    /// Drops the figures that a given replication factor or retention replaces.
    #[must_use]
    pub fn replaced_by(mut self, replication_factor: Option<u32>, retention: Option<Span>) -> Existing {
        if let Some(replicas) = replication_factor {
            self.replication_factor = None;
            self.written.iter_mut().for_each(|topic| (topic.replicas, topic.in_one_zone) = (replicas, 0));
        }
        if retention.is_some() {
            (self.retention, self.lasting, self.fullest) = (None, Lasting::default(), None);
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
    pub(super) fn defects(&self, question: &Question) -> Vec<String> {
        let (Question { demand, goal, pins, .. }, mut defects) = (question, Vec::new());
        let given = |configs: &Properties| configs.get(MIN_INSYNC)?.parse().ok();
        let given = given(&pins.configs.topic).or(given(&pins.configs.broker));
        let same_zones = goal.survive == State::ZoneDown && demand.zones == self.zones;
        let stopped =
            self.written.iter().filter_map(|Replication { topic, replicas, in_one_zone, min_insync }| {
                let lost =
                    question.lost(goal.survive, *replicas).max(if same_zones { *in_one_zone } else { 0 });
                let (left, needed) = (replicas.saturating_sub(lost), given.unwrap_or(*min_insync));
                (lost > 0 && left < needed)
                    .then(|| format!("{topic} ({left} of {replicas} replicas left, {needed} needed)"))
            });
        let stopped: Vec<_> = stopped.collect();
        if !stopped.is_empty() {
            let (state, topics) = (goal.survive.describe(), listed(&stopped, NAMES_MAX));
            defects.push(format!(
                "with {state}, writes to {topics} fail, so add replicas or lower {MIN_INSYNC}"
            ));
        }
        let same_disks = pins.brokers == Some(self.brokers) && pins.disk_bytes == self.disk_bytes;
        let too_full = self.fullest.filter(|(_, fill)| same_disks && *fill > goal.disk_fill);
        defects.extend(too_full.map(|(broker, fill)| {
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

fn names<'a>(topics: impl Iterator<Item = &'a String>) -> String {
    listed(&topics.cloned().collect::<Vec<_>>(), NAMES_MAX)
}

/// A config as the topic sets it, or else the brokers.
fn config<'a>(survey: &'a Survey, topic: &TopicInfo, name: &str) -> Option<&'a String> {
    let owners = [survey.topic_configs.get(&topic.name), survey.broker_configs.values().next()];
    owners.into_iter().flatten().find_map(|configs| configs.get(name))
}

/// Returns false if the topic is only compacted.
fn deletes(survey: &Survey, topic: &TopicInfo) -> bool {
    let policy = config(survey, topic, "cleanup.policy").or(config(survey, topic, "log.cleanup.policy"));
    policy.is_none_or(|policy| policy.contains("delete"))
}

fn fullest(dirs: &[LogDir]) -> Option<(i32, f64)> {
    let fill =
        |dir: &LogDir| Some((dir.broker, dir.used as f64 / dir.total.filter(|total| *total > 0)? as f64));
    dirs.iter().filter_map(fill).max_by(|a, b| a.1.total_cmp(&b.1))
}

/// Returns the traffic of each topic, and the bytes per second that each broker writes.
fn traffic(
    survey: &Survey,
    before: &LogExtents,
    after: &LogExtents,
    apart: Span,
) -> (BTreeMap<String, Traffic>, BTreeMap<i32, f64>) {
    let (mut by_topic, mut by_broker) = (BTreeMap::<String, Traffic>::new(), BTreeMap::new());
    for (tp, now) in after {
        let Some(then) = before.get(tp) else { continue };
        let records = (now.end.0 - then.end.0).max(0) as f64;
        // If retention or compaction shrank the log meanwhile, its mean record has to do.
        let grown = now.bytes.checked_sub(then.bytes).filter(|_| now.start == then.start);
        let bytes =
            grown.map_or(records * now.bytes as f64 / now.records().max(1) as f64, |bytes| bytes as f64);
        let topic = by_topic.entry(tp.topic.to_string()).or_default();
        topic.records_per_s += records / seconds(apart);
        topic.bytes_per_s += bytes / seconds(apart);
        let replicas =
            survey.assignments.get(tp.topic.as_str()).and_then(|all| all.get(tp.partition as usize));
        for broker in replicas.into_iter().flatten() {
            *by_broker.entry(*broker).or_default() += bytes / seconds(apart);
        }
    }
    (by_topic, by_broker)
}

/// The time after which a topic's limit on age or size deletes a record.
fn retention_s(survey: &Survey, topic: &TopicInfo, bytes_per_s: f64) -> Option<f64> {
    let first_of = |names: &[(&str, f64)]| {
        names.iter().find_map(|(name, unit)| Some(config(survey, topic, name)?.parse::<f64>().ok()? * unit))
    };
    if !deletes(survey, topic) {
        return None;
    }
    let by_age = first_of(&[
        ("retention.ms", 1e-3),
        ("log.retention.ms", 1e-3),
        ("log.retention.minutes", 60.0),
        ("log.retention.hours", 3_600.0),
    ]);
    let per_byte = f64::from(topic.partitions) / bytes_per_s;
    let by_size = first_of(&[("retention.bytes", per_byte), ("log.retention.bytes", per_byte)]);
    let limits = [by_age.or(Some(seconds(RETENTION))), by_size].into_iter().flatten();
    limits.filter(|limit| limit.is_finite() && *limit > 0.0).reduce(f64::min)
}

fn disk_bytes(dirs: &[LogDir], broker: i32) -> Option<u64> {
    let totals = dirs.iter().filter(|dir| dir.broker == broker).filter_map(|dir| dir.total);
    totals.reduce(u64::saturating_add).filter(|total| *total > 0)
}

fn skew(survey: &Survey, by_broker: &BTreeMap<i32, f64>) -> Option<String> {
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
