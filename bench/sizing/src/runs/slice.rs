//! Decides how much of a cluster is simulated, and for how long.
//!
//! A cluster of more than 12 brokers (`--slice`) is run as a slice with its share of the load. A measurement lasts for a
//! fixed number of batches, so a run costs about the same at any rate.
//!
//! A slice can hide uneven leaders. With 9 brokers in 3 racks, Kafka 4.1.1 and Trial place leaders unevenly: of 36
//! partitions, the busiest broker leads 6 to 12, not 4. With 6 or 12 brokers they are even.

use trial_bench::load::{Load, RealTopics};
use trial_client::producer::ProducerConfig;
use trial_node::Span;
use trial_workloads::{Keys, Pace};

use crate::numbers::seconds;
use crate::question::SizeQuestion;
use crate::runs::experiment::Experiment;
use crate::runs::loads::loads;

/// A measurement lasts for about this many batches, within the limits below. More than three brokers get more, or
/// chance would overload one of them.
const WINDOW_BATCHES: f64 = 1_500.0;
/// Runs of a long list have this share of the batches. Each has several readers, and may stand for many.
const LONG_LIST_EFFORT: f64 = 0.4;
const WINDOW_S_MIN: f64 = 0.25;
const WINDOW_S_MAX: f64 = 12.0;
/// Records cost little, but a window with more than this many is shortened.
const WINDOW_RECORDS_MAX: f64 = 5e5;
/// A run in which stalls come by themselves lasts up to this long, and for up to this many batches and records.
const LONG_S_MAX: f64 = 30.0;
const LONG_BATCHES_MAX: f64 = 12_000.0;
const LONG_RECORDS_MAX: f64 = 3e6;
/// A shorter one need not contain a stall of every broker.
const LONG_S_MIN: f64 = 5.0;

/// Some or all of a cluster's brokers, with their share of the load.
pub(crate) struct Slice {
    pub brokers: u32,
    pub loads: Vec<Load>,
    /// Records per second.
    pub rate: f64,
    /// The length of a measurement.
    pub window: Span,
    /// The batches expected in a window. They decide what a run costs.
    pub batches: f64,
    /// The length of a run that waits for its stalls; `None` if the load is too high for one.
    pub long: Option<Span>,
}

impl Slice {
    pub fn of(question: &SizeQuestion, experiment: &Experiment) -> Slice {
        let candidate = &experiment.candidate;
        let brokers = candidate.simulated_brokers(question);
        // A slice has equal zones, so it stands for the brokers of the smallest, which have the most to do.
        let in_equal_zones = candidate.brokers - candidate.brokers % question.demand.zones;
        let share = (f64::from(brokers) / f64::from(in_equal_zones.max(1))).min(1.0);
        let loads = loads(question, experiment, brokers, share);
        let rate: f64 = loads.iter().map(rate_of).sum();
        let (mut open_s, mut batches_per_s) = (0.0, 0.0);
        for load in &loads {
            let (open, per_batch) = batching(load);
            open_s = open.max(open_s);
            batches_per_s += rate_of(load) / per_batch;
        }

        let per_batch = rate / batches_per_s;
        // A window holds enough batches for a p99, and is long against the time that one stays open.
        let effort = if question.demand.is_long_list() { LONG_LIST_EFFORT } else { 1.0 };
        let records = (WINDOW_BATCHES * (f64::from(brokers) / 3.0).sqrt().max(1.0) * effort * per_batch)
            .min(WINDOW_RECORDS_MAX);
        let window_s = (records / rate).max(6.0 * open_s).clamp(WINDOW_S_MIN, WINDOW_S_MAX);
        let long_s = ((LONG_BATCHES_MAX * per_batch).min(LONG_RECORDS_MAX) / rate).min(LONG_S_MAX);
        let long_s = (long_s * effort).max(long_s.min(LONG_S_MIN));
        Slice {
            long: (long_s >= LONG_S_MIN).then_some(Span((long_s * 1e9) as u64)),
            brokers,
            rate: loads.iter().map(real_rate).sum(),
            loads,
            window: Span((window_s * 1e9) as u64),
            batches: window_s * rate / per_batch,
        }
    }
}

/// The bundles per second of a slice's load.
pub(crate) fn rate_of(load: &Load) -> f64 {
    if let Pace::Steady(rate) = load.pace { rate.records_per_s() } else { 0.0 }
}

/// The records per second that it stands for.
pub(crate) fn real_rate(load: &Load) -> f64 {
    rate_of(load) * f64::from(real_topics(load).bundle)
}

pub(crate) fn real_topics(load: &Load) -> RealTopics {
    load.stands_for.expect("every load of a slice stands for topics")
}

/// Returns the seconds for which a batch stays open, and the bundles that it then holds.
pub(crate) fn batching(load: &Load) -> (f64, f64) {
    let per_producer = if load.keys == Keys::None { 1 } else { load.topics[0].partitions };
    let rate_per_batch = rate_of(load) / f64::from(load.producers * per_producer);
    // The producer itself reports an invalid config.
    let Ok(producer) = ProducerConfig::from_properties(&load.producer) else { return (0.0, 1.0) };
    let room = (producer.batch_size as f64 / real_topics(load).stored_bytes as f64 - 1.0).max(0.0);
    let open_s = (room / rate_per_batch).min(seconds(producer.linger));
    (open_s, 1.0 + open_s * rate_per_batch)
}
