//! Turns the topics into a few loads whose cost in a run does not grow with their rate or their clients.
//!
//! A load has the records, bytes and reads of like topics. It may have fewer producers and partitions than they do, and
//! its records travel in bundles. Brokers still pay for all records, requests, batches and replicas (see
//! [`RealTopics`]). A load is spread evenly, so the hottest partition gets one of its own.
//!
//! The runs do not show a producer with keys that runs out of `buffer.memory`. Above 50 topics, runs are shorter and
//! fewer values of `linger.ms` are tried. `--replay` and `--add-brokers` run all topics as one, so a partition that is
//! much larger than the others takes longer than predicted.

use trial_bench::load::{BenchTopic, Group, Load, Properties, RealTopics};
use trial_wire::Compression;
use trial_wire::batch::{HEADER_LEN, RECORD_OVERHEAD_MAX};
use trial_workloads::{Corpus, Keys, Pace};
use trial_world::costs;

use crate::arithmetic::traffic::{OPEN_S_MIN, Traffic};
use crate::numbers::per_second;
use crate::question::SizeQuestion;
use crate::question::demand::PARTITIONS_PER_BROKER;
use crate::question::pins::set;
use crate::question::topic::clients;
use crate::runs::experiment::{Detail, Experiment};

/// The most producers of a load, and as many consumers.
pub(crate) const CLIENTS_MAX: u32 = 300;

/// A share of the reads or of the compressed bytes that is rounded away.
const SHARE_MIN: f64 = 0.05;

/// The producers that a run has for each broker, so that all get their share.
const PRODUCERS_PER_BROKER: u32 = 3;

/// The most real requests per second that one stands for. Brokers do their work in one lump, which adds latency.
const REQUESTS_PER_PRODUCER: f64 = 2_000.0;

/// A larger lump would fill its connection, which no real producer does. Up to so many producers keep lumps this small.
const LUMP_BYTES: f64 = 128e3;
const LUMP_BATCHES: f64 = 32.0;
const LUMP_PRODUCERS_MAX: f64 = 120.0;

/// The requests that keep a connection between zones about a fifth busy.
const CONNECTION_REQUESTS_PER_S: f64 = 70.0;

/// Up to this many producers of a load are all run.
const FEW_PRODUCERS: f64 = 6.0;

/// Topics that together stay within these are run with their real clients and keys.
const SMALL_PRODUCERS: f64 = 36.0;
const SMALL_BATCHES_PER_S: f64 = 4_000.0;

/// The most partitions of a load with keys.
const KEYED_PARTITIONS_MAX: u32 = 300;

/// The most partitions per broker that each of several loads has.
const SHARED_PARTITIONS_PER_BROKER: u32 = 4;

/// A load with fewer partitions is not split, which would hide how hot they are.
const SPLIT_PARTITIONS_MIN: u32 = 6;

/// The largest load takes over the reads of further groups.
const GROUPS_MAX: f64 = 20.0;

const BATCH_BYTES_MAX: f64 = 1e6;

/// A batch holds at least this many bundles, so that their waits are spread as those of records are.
const BUNDLES_PER_BATCH: f64 = 12.0;

/// The loads on this many `brokers`, which carry `share` of the cluster's.
pub(crate) fn loads(question: &SizeQuestion, experiment: &Experiment, brokers: u32, share: f64) -> Vec<Load> {
    let kinds = kinds(question, experiment, share);
    let all = kinds.iter().fold(Traffic::default(), Traffic::plus);
    let kinds = match experiment.detail {
        Detail::Merged => with_whole_groups(kinds),
        Detail::OneTopic | Detail::Literal => {
            let copied_bytes = all.stored_bytes * f64::from(question.demand.replication_factor - 1);
            vec![(Traffic { copied_bytes, ..all }, all.groups().round() as u32)]
        }
    };

    // Idle topics have replicas too.
    let replicas =
        f64::from(experiment.candidate.replicas(question)) * f64::from(brokers) / kinds.len() as f64;
    let per_broker = if kinds.len() > 1 { SHARED_PARTITIONS_PER_BROKER } else { PARTITIONS_PER_BROKER };
    let run = Run { question, experiment, brokers, all, replicas, partitions_max: brokers * per_broker };
    kinds.iter().enumerate().map(|(number, (kind, groups))| run.load(number, kind, *groups)).collect()
}

/// The traffic of each blend of topics, and of the hottest partition.
fn kinds(
    question: &SizeQuestion,
    Experiment { candidate, state, rate, detail, .. }: &Experiment,
    share: f64,
) -> Vec<Traffic> {
    let topics = question.demand.topics();
    let clients = candidate.clients(question, *state, *rate);
    let of_topic = |place: usize| clients.of_topic(&topics[place], &candidate.tuning.packed.each[place]);
    let blends = &question.demand.workload.blends;

    let is_hot = |place: &usize| {
        *detail == Detail::Merged
            && topics[*place].hot_share * f64::from(topics[*place].used_partitions(candidate.partitions))
                > 1.0
    };
    let heat = |place: &usize| of_topic(*place).moved_bytes * topics[*place].hot_share;
    let hottest = blends.iter().flatten().copied().filter(is_hot).max_by(|a, b| heat(a).total_cmp(&heat(b)));
    let hot_share =
        |place: usize| if Some(place) == hottest { topics[place].hot_share.min(0.99) } else { 0.0 };

    let rest = |place: &usize| part(of_topic(*place), 1.0 - hot_share(*place)).times(share);
    let mut kinds = Vec::from_iter(
        blends.iter().map(|blend| blend.iter().map(rest).fold(Traffic::default(), |sum, one| sum.plus(&one))),
    );
    // A slice has all of that partition, since its brokers do too.
    let hot = hottest.map(|place| of_topic(place).times(hot_share(place)));
    kinds.extend(hot.map(|hot| Traffic { squares: hot.moved_bytes.powi(2), ..hot }));
    kinds
}

/// A share of the traffic on as many partitions.
fn part(all: Traffic, share: f64) -> Traffic {
    Traffic { squares: all.squares * share * share, ..all.times(share) }
}

/// Gives each kind its groups. The largest makes up for the rounding: a part of it gets one group more.
fn with_whole_groups(mut kinds: Vec<Traffic>) -> Vec<(Traffic, u32)> {
    let largest = (0..kinds.len()).max_by(|a, b| kinds[*a].stored_bytes.total_cmp(&kinds[*b].stored_bytes));
    let mut largest = kinds.remove(largest.expect("some topic gets records"));
    let mut whole = Vec::new();
    for kind in kinds {
        let groups = kind.groups().round().min(GROUPS_MAX);
        largest.read_bytes += kind.read_bytes - groups * kind.stored_bytes;
        whole.push((kind, groups as u32));
    }

    let groups = largest.groups().max(0.0);
    let more = groups.fract();
    if largest.partitions() < SPLIT_PARTITIONS_MIN {
        whole.push((largest, (groups - SHARE_MIN).ceil() as u32));
    } else if (SHARE_MIN..1.0 - SHARE_MIN).contains(&more) {
        // Both parts keep the partitions, or a few of them would seem to limit the load.

        whole.extend([(part(largest, 1.0 - more), groups as u32), (part(largest, more), groups as u32 + 1)]);
    } else {
        whole.push((largest, groups.round() as u32));
    }
    whole
}

/// The inputs that the loads of one run share.
struct Run<'a> {
    question: &'a SizeQuestion,
    experiment: &'a Experiment,
    brokers: u32,
    all: Traffic,
    /// The real replicas that each load stands for.
    replicas: f64,
    partitions_max: u32,
}

impl Run<'_> {
    fn load(&self, number: usize, kind: &Traffic, groups: u32) -> Load {
        let Experiment { candidate, detail, .. } = self.experiment;
        let configs = &candidate.tuning.configs;
        let real_producers = (kind.producers.round() as u32).max(1);
        let is_literal = self.is_literal(kind);
        let producers = real_producers.min(if is_literal { CLIENTS_MAX } else { self.producers(kind) });
        let is_keyed = kind.has_keys && is_literal;
        let partitions = kind.partitions().min(if is_keyed || *detail == Detail::Literal {
            KEYED_PARTITIONS_MAX
        } else {
            self.partitions_max
        });

        let mut producer = configs.producer.clone();
        let codec =
            if kind.compressed_bytes > kind.value_bytes * SHARE_MIN { kind.codec } else { Compression::None };
        set(&mut producer, "compression.type", codec.name());
        producer.retain(|name, _| !kind.has_keys || name != "partitioner.rack.aware");

        let stands_for_many = producers < real_producers || kind.has_keys != is_keyed;
        let per_batch = if stands_for_many {
            self.gather_for_many(kind, producers, &mut producer)
        } else {
            kind.records / kind.batches
        };
        // A bundle must fit into a batch before compression.
        let fitting = per_batch * (kind.stored_bytes / kind.value_bytes).min(1.0).sqrt() / BUNDLES_PER_BATCH;
        let bundle = if *detail == Detail::Merged { fitting.floor().clamp(1.0, 256.0) } else { 1.0 };
        let per_record = |sum: f64| if stands_for_many { sum / kind.records } else { 0.0 };
        let real = RealTopics {
            value_bytes: kind.record_bytes() * bundle as u64,
            stored_bytes: (bundle * kind.stored_bytes / kind.records).round() as u64,
            batches: per_record(kind.batches),
            requests: per_record(kind.requests),
            fetches: per_record(kind.fetches / f64::from(groups.max(1))),
            bundle: bundle as u16,
            replicas: self.replicas,
        };

        let consumers = self.consumers(kind).min(partitions).min((CLIENTS_MAX / groups.max(1)).max(1));
        let topic = self.topic(number, kind, partitions);
        Load {
            name: topic.name.clone(),
            topics: vec![topic],
            producers,
            pace: Pace::Steady(per_second(kind.records / bundle)),
            keys: if is_keyed { Keys::Unique } else { Keys::None },
            values: Corpus::new(vec![Default::default()]),
            producer,
            transaction: None,
            groups: vec![
                Group { id: None, consumers, config: configs.consumer.clone(), ..Group::default() };
                groups as usize
            ],
            headers: Vec::new(),
            stands_for: Some(real),
        }
    }

    /// The answer names the topics that a failure stops. Here they go on, so that the others can be measured.
    fn topic(&self, number: usize, kind: &Traffic, partitions: u32) -> BenchTopic {
        let replicas = kind.followers().round() as u32 + 1;
        let mut config = self.experiment.candidate.tuning.configs.topic.clone();
        set(&mut config, "min.insync.replicas", 1);
        // A compacted topic would refuse the records of a run, which may lack their keys.
        config.remove("cleanup.policy");
        BenchTopic {
            name: format!("load{number}"),
            partitions,
            replication_factor: replicas.max(self.question.lost(self.experiment.state, replicas) + 1),
            config,
        }
    }

    fn is_literal(&self, kind: &Traffic) -> bool {
        let is_small = self.all.producers <= SMALL_PRODUCERS && self.all.batches <= SMALL_BATCHES_PER_S;
        // With keys, a producer's batches depend on all partitions of its one topic.
        let is_whole = self.brokers == self.experiment.candidate.brokers
            && kind.records == self.all.records
            && self.question.demand.topics().len() == 1
            && kind.partitions() <= KEYED_PARTITIONS_MAX;
        self.experiment.detail == Detail::Literal || (is_small && (is_whole || !kind.has_keys))
    }

    fn producers(&self, kind: &Traffic) -> u32 {
        let zones = self.question.demand.zones;
        let for_all =
            f64::from(self.brokers * PRODUCERS_PER_BROKER).max(self.all.requests / REQUESTS_PER_PRODUCER);
        let few = if kind.producers <= FEW_PRODUCERS { FEW_PRODUCERS } else { 0.0 };
        let compressing = kind.compressed_bytes / costs::codec(kind.codec).compress_per_s.max(1) as f64;
        let lumps = kind.open_s() * (kind.stored_bytes / LUMP_BYTES).max(kind.batches / LUMP_BATCHES);
        // Producers that hardly linger cannot gather the requests of others, and a connection serves one at a time.
        let requests_max = f64::from(self.brokers) * CONNECTION_REQUESTS_PER_S;
        let unmerged = if kind.open_s() * requests_max < 1.0 { kind.requests / requests_max } else { 0.0 };
        let for_lumps = lumps.max(unmerged).min(LUMP_PRODUCERS_MAX);
        let wanted =
            (for_all * kind.requests / self.all.requests).max(few).max(2.0 * compressing).max(for_lumps);
        (wanted.ceil() as u32)
            .max(clients(kind.records, kind.record_bytes(), zones))
            .min(CLIENTS_MAX)
            .next_multiple_of(zones)
    }

    fn consumers(&self, kind: &Traffic) -> u32 {
        let demand = &self.question.demand;
        let enough = clients(kind.records, kind.record_bytes(), demand.zones)
            * self.experiment.candidate.consumer_factor;
        let real = (kind.consumers.round() as u32).max(1);
        match demand.workload.consumers {
            Some(_) if self.experiment.detail == Detail::Literal => real,
            Some(_) => real.min(enough.max(self.brokers * PRODUCERS_PER_BROKER)),
            None => enough,
        }
    }

    /// Sizes batches so that they linger as long as the real ones, and that producers soon move on to another
    /// partition, since many real ones are spread over all. Returns the records in one.
    fn gather_for_many(&self, kind: &Traffic, producers: u32, configs: &mut Properties) -> f64 {
        let open_s = kind.open_s().max(OPEN_S_MIN);
        let lingering = kind.stored_bytes / f64::from(producers) * open_s;
        // A record must fit before compression.
        let size = (1.5 * lingering + kind.record_bytes() as f64).min(BATCH_BYTES_MAX);
        set(configs, "batch.size", size as usize + HEADER_LEN + RECORD_OVERHEAD_MAX);
        set(configs, "linger.ms", (open_s * 1e3).round());
        configs.retain(|name, _| name != "max.request.size" && name != "buffer.memory");
        lingering.min(size) * kind.records / kind.stored_bytes
    }
}
