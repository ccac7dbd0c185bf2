//! Decides how much of a cluster is simulated, and for how long.

use trial_node::Span;
use trial_workloads::Keys;

use super::candidate::{Candidate, Tuning};
use super::error::{Result, require};
use super::lab::Experiment;
use super::question::{Question, seconds};
use crate::load::{Group, Load};

/// A slice grows up to this many brokers if the given clients and partitions cannot be divided otherwise.
const GROWN_BROKERS_MAX: u32 = 30;
/// The most that rounding may change the load of a given client or partition.
const ROUNDING_MAX: f64 = 0.05;
/// A slice shrinks to stay within these numbers.
pub(super) const PARTITIONS_MAX: u32 = 10_000;
pub(super) const CLIENTS_MAX: u32 = 300;
/// A measurement lasts for about this many batches, within the limits below.
const WINDOW_BATCHES: f64 = 1_500.0;
const WINDOW_S_MIN: f64 = 0.25;
const WINDOW_S_MAX: f64 = 12.0;
/// Batches that stay open for longer do not fit into a window.
pub(super) const OPEN_S_MAX: f64 = 5.0;
/// Records cost little, but a window with more than this many is shortened.
const WINDOW_RECORDS_MAX: f64 = 5e5;

/// Some or all of a cluster's brokers, with their share of the load.
pub(super) struct Slice {
    pub brokers: u32,
    pub load: Load,
    /// Records per second.
    pub rate: f64,
    /// The length of a measurement.
    pub window: Span,
    /// The batches expected in a window. They decide what a run costs.
    pub batches: f64,
}

impl Slice {
    pub fn of(question: &Question, experiment: &Experiment) -> Slice {
        let candidate = &experiment.candidate;
        let brokers = simulated_brokers(question, candidate);
        let share = f64::from(brokers) / f64::from(candidate.brokers);
        let (load, rate) = (load(question, experiment, share), experiment.rate * share);
        let (open_s, per_batch) = batching(&candidate.tuning, &load, rate);
        // A window holds enough batches for a p99, and is long against the time that one stays open.
        let records = (WINDOW_BATCHES * per_batch).min(WINDOW_RECORDS_MAX);
        let window_s = (records / rate).max(6.0 * open_s).clamp(WINDOW_S_MIN, WINDOW_S_MAX);
        Slice {
            brokers,
            load,
            rate,
            window: Span((window_s * 1e9) as u64),
            batches: window_s * rate / per_batch,
        }
    }
}

/// The number of brokers that stand in for the candidate's.
pub(super) fn simulated_brokers(question: &Question, candidate: &Candidate) -> u32 {
    let (Question { demand, pins, .. }, all) = (question, candidate.brokers);
    let whole_zones = |brokers: u32| {
        brokers.max(2 * demand.replication_factor).max(3).next_multiple_of(demand.zones).min(all)
    };
    let divides = |brokers: &u32| {
        let given = [demand.producers, demand.consumers, pins.partitions].into_iter().flatten();
        let mut parts = given.map(|count| f64::from(count) * f64::from(*brokers) / f64::from(all));
        parts.all(|part| (part.round() / part - 1.0).abs() <= ROUNDING_MAX)
    };
    let most = question.slice_brokers.max(GROWN_BROKERS_MAX);
    // With keys, a slice has all producers at a part of their rate, which would hide the limit of given ones.
    let least = if demand.keyed && demand.producers.is_some() { most } else { question.slice_brokers };
    let wanted = (least..most).map(whole_zones).find(divides).unwrap_or(most);
    let clients = candidate.producers(question, demand.rate)
        + candidate.consumers(question, demand.rate) * demand.groups;
    let fitting = (all * PARTITIONS_MAX / candidate.partitions).min(all * CLIENTS_MAX / clients);
    whole_zones(wanted.min(if fitting < all { fitting - fitting % demand.zones } else { all }))
}

/// Fails if even the smallest slice would have to leave out partitions or given clients, which cost CPU.
pub(super) fn require_whole_load(question: &Question, candidate: &Candidate) -> Result<()> {
    let (demand, brokers) = (&question.demand, simulated_brokers(question, candidate));
    let part = |all: u32| (f64::from(all) * f64::from(brokers) / f64::from(candidate.brokers)).round() as u32;
    let producers = demand.producers.unwrap_or(0);
    let consumers = demand.consumers.unwrap_or(0).min(candidate.partitions) * demand.groups;
    for (what, count, max, fix) in [
        ("partitions", part(candidate.partitions), PARTITIONS_MAX, "lower --partitions or raise --brokers"),
        ("producers with keys", if demand.keyed { producers } else { 0 }, CLIENTS_MAX, "lower --producers"),
        ("producers", part(producers), CLIENTS_MAX, "lower --producers or raise --brokers"),
        ("consumers", part(consumers), CLIENTS_MAX, "lower --consumers or --groups, or raise --brokers"),
    ] {
        let all = candidate.brokers;
        let what =
            format!("a run of {brokers} of the {all} brokers would need {count} {what}, but can have {max}");
        require(count <= max, &what, fix)?;
    }
    Ok(())
}

/// The load on `share` of the brokers.
fn load(question: &Question, Experiment { candidate, rate, .. }: &Experiment, share: f64) -> Load {
    let (demand, configs) = (&question.demand, &candidate.tuning.configs);
    let part = |all: u32| ((f64::from(all) * share).round() as u32).max(1);
    let partitions = part(candidate.partitions).min(PARTITIONS_MAX);
    // Batches keep their size: with keys it follows a producer's rate per partition, without them its whole rate.
    let producers = candidate.producers(question, *rate);
    let producers = if demand.keyed { producers } else { part(producers) }.min(CLIENTS_MAX);
    // Consumers that read nearby must be in every zone.
    let step = if demand.consumers.is_none() { demand.zones } else { 1 };
    let consumers = part(candidate.consumers(question, *rate)).next_multiple_of(step);
    let consumers = consumers.min(partitions).min((CLIENTS_MAX / demand.groups.max(1)).max(1));

    let mut load = demand.load(configs, partitions, producers, rate * share);
    let min_insync = load.topics[0].config.entry("min.insync.replicas".to_owned());
    min_insync.or_insert_with(|| question.min_insync_replicas().to_string());
    load.groups =
        vec![Group { id: None, consumers, config: configs.consumer.clone() }; demand.groups as usize];
    load
}

/// Returns the seconds for which a batch stays open, and the records that it then holds.
pub(super) fn batching(tuning: &Tuning, load: &Load, rate: f64) -> (f64, f64) {
    let per_producer = if load.keys == Keys::None { 1 } else { load.topics[0].partitions };
    let rate_per_batch = rate / f64::from(load.producers * per_producer);
    let room = (tuning.producer.batch_size as f64 / tuning.stored_bytes - 1.0).max(0.0);
    let open_s = (room / rate_per_batch).min(seconds(tuning.producer.linger));
    (open_s, 1.0 + open_s * rate_per_batch)
}
