//! Plans a benchmark that runs the peaks of a list of topics.
//!
//! A fractional number of groups splits a topic into two loads, unless rounding changes the reads by 2 % or less.
//!
//! Idle topics, retention, compaction, `min_insync`, `hot`, `batch` and growth are left out. `keys` and `consumers`
//! count for a topic that is not merged with others; a group gets at most one consumer per partition, and at most
//! 1,000.
//!
//! - Up to 12 topics are benchmarked as separate loads, by default with 12 partitions, one group, and a client for
//!   every 10 MB/s or 50,000 records a second (at least 4 when Trial searches for the highest rate).
//! - More topics are merged by replicas, size, ratio, groups and keys; `logs+7` is `logs` with seven others. Records
//!   and bytes written, replicated and read stay the same. A merged load has up to 48 partitions and 16 producers
//!   unless its rate or the number of brokers needs more, so the run lacks the cost of many partitions and small
//!   batches.
//! - A compression ratio gives partly random records that shrink by about that much with lz4 in full batches. Small
//!   batches shrink less.

#[cfg(test)]
mod tests;

use trial_scenarios::corpus;
use trial_scenarios::is_topic_name;
use trial_sorted::SortedSet;
use trial_text::format::{count, counted, listed};
use trial_wire::batch::{BatchBuilder, HEADER_LEN};
use trial_wire::codec::Compression;
use trial_workloads::{Corpus, Keys, Pace, Rate};

use super::request::{CLIENTS, PARTITIONS};
use super::{BenchPlan, BenchPlanError, BenchRequest, Wishes};
use crate::amounts::RATE_MAX;
use crate::load::{BenchTopic, Group, Load, Properties};
use crate::question::BenchQuestion;
use crate::topics::{Blend, NAMES_MAX, Shrinking, TopicList, TopicLoad};

/// Up to this many topics run one by one, and more make this many blends.
const BLENDS_MAX: usize = 12;
/// The most partitions of a load that stands for several topics.
const BLEND_PARTITIONS_MAX: f64 = 48.0;
/// The most producers of such a load, unless its rate needs more.
const BLEND_PRODUCERS_MAX: f64 = 16.0;
/// The share of a load's reads that may be rounded away.
const READS_ROUNDING: f64 = 0.02;
/// The bytes of a record besides its value: lengths, offset and timestamp.
const FRAMING_BYTES: f64 = 9.0;
/// The default `batch.size`.
const BATCH_BYTES: u32 = 16_384;
const KEYS: u64 = 1_000_000;

impl BenchPlan {
    /// Takes the loads from the peaks of a list of topics. `named` is its path as the user typed it.
    ///
    /// # Errors
    /// [`BenchPlanError`].
    pub fn of_topics(
        request: &BenchRequest,
        named: &str,
        list: &TopicList,
    ) -> Result<BenchPlan, BenchPlanError> {
        let active: Vec<&TopicLoad> = list.topics.iter().filter(|topic| topic.peak > 0.0).collect();
        if active.is_empty() {
            return Err(BenchPlanError::Idle(named.to_owned()));
        }
        let total: f64 = active.iter().map(|topic| topic.peak).sum();
        let rate = request.rate.map_or(total, |rate| rate.records_per_s());
        if rate > RATE_MAX.records_per_s() {
            return Err(BenchPlanError::TooFast {
                scenario: named.to_owned(),
                load: "all topics".to_owned(),
            });
        }

        // The brokers of a real cluster are known only after connecting.
        let brokers = if request.is_real { u32::MAX } else { request.brokers };
        let blends = Blend::all(&active, BLENDS_MAX, |topic| topic.replicas.unwrap_or(3).min(brokers));
        let mut loads = Vec::from_iter(blends.iter().flat_map(|blend| loads(request, blend, rate / total)));
        let fits = |load: &Load| {
            load.topics[0].partitions <= 10_000 && load.producers <= 1_000 && load.groups.len() <= 1_000
        };
        if let Some(load) = loads.iter().find(|load| !fits(load)) {
            return Err(BenchPlanError::TooMany { file: named.to_owned(), load: load.name.clone() });
        }
        make_names_unique(&mut loads);

        let mut notes = list.notes.clone();
        notes.push(summary(list, &loads));
        notes.extend((blends.len() < active.len()).then(|| blend_note(&active, &loads)));
        if loads.len() > blends.len() {
            notes.push(
                "A fraction of a group takes two loads: a/2 is the part of a that 2 groups read.".to_owned(),
            );
        }
        notes.extend(departures(list, &blends, brokers));
        Ok(BenchPlan {
            loads,
            question: request.question(Some(BenchQuestion::Latency)),
            contents: Vec::new(),
            cluster: request.cluster(),
            machine: None,
            measured: request.duration,
            wishes: Wishes::default(),
            notes: super::adapted(notes),
            driver: None,
        })
    }
}

/// Makes the load of a blend at `scale` times its rate. A fraction of a group takes two: for 2.3 groups, 30 % of
/// the records get three and the rest two.
fn loads(request: &BenchRequest, blend: &Blend<'_>, scale: f64) -> Vec<Load> {
    let busiest =
        blend.topics.iter().max_by(|a, b| a.peak.total_cmp(&b.peak)).map_or("", |topic| &topic.name);
    let name = match blend.topics.len() - 1 {
        0 => busiest.to_owned(),
        more => format!("{busiest}+{more}"),
    };
    let reads = blend.groups();
    let part = |groups: f64, share| (format!("{name}/{groups}"), groups, share);
    let parts = if (reads - reads.round()).abs() <= reads * READS_ROUNDING {
        vec![(name.clone(), reads.round(), 1.0)]
    } else {
        vec![part(reads.floor(), 1.0 - reads.fract()), part(reads.ceil(), reads.fract())]
    };

    let alone = blend.topics.first().filter(|_| blend.topics.len() == 1);
    let (values, producer) = records(blend);
    let load = |(name, groups, share): (String, f64, f64)| {
        let rate = blend.rate() * scale * share;
        let clients = clients(request, rate, value_bytes(blend));
        let mut partitions = blend.sum(|topic| topic.partitions.unwrap_or(PARTITIONS).into()) * share;
        let mut producers = blend.sum(|topic| topic.producers.unwrap_or(0).into()) * share;
        if blend.topics.len() > 1 {
            partitions =
                partitions.min((BLEND_PARTITIONS_MAX * share).max(clients).max(request.brokers.into()));
            producers = producers.min((BLEND_PRODUCERS_MAX * share).max(clients));
        }
        if blend.topics.iter().any(|topic| topic.producers.is_none()) {
            producers = producers.max(clients);
        }

        let partitions = (partitions.round() as u32).max(1);
        let config = request.topic_config();
        let members =
            alone.and_then(|topic| topic.consumers).map(|members| (f64::from(members) * share).ceil());
        let consumers = partitions.min(members.unwrap_or(clients).min(1e3) as u32);
        let group = Group { id: None, consumers, ..Group::default() };
        Load {
            topics: vec![BenchTopic {
                name: name.clone(),
                partitions,
                replication_factor: blend.replicas,
                config,
            }],
            name,
            producers: (producers.round() as u32).max(1),
            pace: Pace::Steady(Rate::per_1000_s(((rate * 1e3).round() as u64).max(1))),
            keys: if blend.mean(|topic| topic.is_keyed.into()) >= 0.5 {
                Keys::Uniform(alone.and_then(|topic| topic.keys).unwrap_or(KEYS))
            } else {
                Keys::None
            },
            values: values.clone(),
            producer: producer.clone(),
            transaction: None,
            groups: vec![group; groups as usize],
            headers: Vec::new(),
            stands_for: None,
        }
    };
    parts.into_iter().map(load).collect()
}

/// Enough producers, or consumers of a group, that they are not the limit.
fn clients(request: &BenchRequest, rate: f64, value_bytes: u32) -> f64 {
    let least = if request.max || request.p99.is_some() { CLIENTS } else { 1 };
    (rate / 50e3).max(rate * f64::from(value_bytes) / 10e6).ceil().clamp(least.into(), 1e3)
}

/// Gives every load a topic of a legal name, and groups of its own.
fn make_names_unique(loads: &mut [Load]) {
    let mut taken = SortedSet::new();
    for load in loads {
        // It leaves room for a prefix. Kafka takes a.b and a_b for the same name.
        let legal =
            |letter: char| if letter.is_ascii_alphanumeric() || "._".contains(letter) { letter } else { '-' };
        let mut name: String = load.name.chars().take(150).map(legal).collect();
        while !is_topic_name(&name) || !taken.insert(name.replace('.', "_")) {
            name.insert(0, 't');
        }

        for (number, group) in (1..).zip(&mut load.groups) {
            group.id = Some(format!("{name}-{number}"));
        }
        load.topics[0].name = name;
    }
}

fn value_bytes(blend: &Blend<'_>) -> u32 {
    let framing =
        |topic: &TopicLoad| if topic.shrinking == Shrinking::AsStored { FRAMING_BYTES } else { 0.0 };
    blend.mean(|topic| topic.record_bytes as f64 - framing(topic)).round().max(1.0) as u32
}

/// Returns a blend's values, and the producer configs that compress them.
fn records(blend: &Blend<'_>) -> (Corpus, Properties) {
    let bytes = value_bytes(blend);
    if blend.ratio() > 1.0 {
        let codec = Properties::from([("compression.type".to_owned(), "lz4".to_owned())]);
        (corpus::random(bytes, random_percent(bytes, blend.ratio()), None).corpus, codec)
    } else if blend.topics.iter().all(|topic| topic.shrinking == Shrinking::Unknown) {
        (corpus::generate(bytes), Properties::new())
    } else {
        (corpus::random(bytes, 100, None).corpus, Properties::new())
    }
}

/// Finds the share of random bytes with which values come nearest to `ratio`.
fn random_percent(value_bytes: u32, ratio: f64) -> u8 {
    let percents: Vec<u8> = (0..100).collect();
    let above = percents.partition_point(|percent| lz4_ratio(value_bytes, *percent) > ratio) as u8;
    let below = above.saturating_sub(1);
    let miss = |percent| (lz4_ratio(value_bytes, percent) / ratio).ln().abs();
    if miss(below) < miss(above) { below } else { above }
}

/// The bytes of a full batch's values over those of its compressed records.
fn lz4_ratio(value_bytes: u32, random_percent: u8) -> f64 {
    let records = BATCH_BYTES.div_ceil(value_bytes + FRAMING_BYTES as u32);
    let values = corpus::random(value_bytes, random_percent, Some(records)).corpus;
    let mut batch = BatchBuilder::new(Compression::Lz4);
    for number in 0..records {
        batch.push(0, None, Some(values.value(number.into())), &[]);
    }
    f64::from(records * value_bytes) / (batch.take().bytes().len() - HEADER_LEN) as f64
}

fn summary(list: &TopicList, loads: &[Load]) -> String {
    let compresses = loads.iter().any(|load| !load.producer.is_empty());
    format!(
        "The load is {} at once, in the proportion of their peaks, without their retention or compaction. The \
         records are synthetic{}.",
        counted(list.topics.iter().filter(|topic| topic.peak > 0.0).count() as u64, "topic"),
        if compresses { ", and made to reach the given ratios with lz4 in full batches" } else { "" }
    )
}

fn blend_note(active: &[&TopicLoad], loads: &[Load]) -> String {
    let run: u64 = loads.iter().map(|load| u64::from(load.topics[0].partitions)).sum();
    let given: u64 = active.iter().map(|topic| u64::from(topic.partitions.unwrap_or(PARTITIONS))).sum();
    format!(
        "Like topics run together as {}: a+7 is topic a with 7 others. The records and bytes that are written, \
         replicated and read are kept. The run has {} of {} and fewer clients, so it leaves out their cost and that \
         of smaller batches.",
        counted(loads.len() as u64, "load"),
        count(run),
        counted(given, "partition"),
    )
}

/// Names the topics that do not run as they are listed.
fn departures(list: &TopicList, blends: &[Blend<'_>], brokers: u32) -> Vec<String> {
    let misses_ratio = |blend: &&Blend<'_>| {
        let bytes = value_bytes(blend);
        let reached = || lz4_ratio(bytes, random_percent(bytes, blend.ratio()));
        blend.ratio() > 1.0 && (reached() / blend.ratio() - 1.0).abs() > 0.2
    };
    let note = |what: &str, topics: &mut dyn Iterator<Item = &TopicLoad>| {
        let names: Vec<String> = topics.map(|topic| topic.name.clone()).collect();
        (!names.is_empty()).then(|| format!("{what}: {}.", listed(&names, NAMES_MAX)))
    };

    let merged =
        blends.iter().filter(|blend| blend.topics.len() > 1).flat_map(|blend| blend.topics.iter().copied());
    let notes = [
        note(
            "The hot partitions of these topics are left out",
            &mut list.topics.iter().filter(|topic| topic.hot_share.is_some()),
        ),
        note(
            "The batches of these topics follow from their producers and linger.ms, not from the list",
            &mut list.topics.iter().filter(|topic| topic.batch_records.is_some()),
        ),
        note(
            "These topics run with others, so their numbers of keys and consumers are left out",
            &mut merged.filter(|topic| topic.keys.is_some() || topic.consumers.is_some()),
        ),
        note("Idle topics are left out", &mut list.topics.iter().filter(|topic| topic.peak == 0.0)),
        note(
            "These topics run with fewer replicas, for lack of --brokers",
            &mut list.topics.iter().filter(|topic| topic.replicas > Some(brokers)),
        ),
        note(
            "The records of these topics miss their compression ratio by more than 20 %",
            &mut blends.iter().filter(misses_ratio).flat_map(|blend| blend.topics.iter().copied()),
        ),
    ];
    notes.into_iter().flatten().collect()
}
