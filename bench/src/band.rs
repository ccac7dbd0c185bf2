//! The band around a prediction of the machine model, from its errors on published runs.
//!
//! A latency has a known part, lingering and round trips, and an uncertain part. Only the second is multiplied by
//! the errors, and each [`Regime`] has its own. `scripts/measure/accuracy` writes the table, and `docs/accuracy.md`
//! shows it.
//!
//! - Known: the time that a batch lingers, until it is full or `linger.ms` ends, and one round trip, or two with
//!   replicas and `acks=all`. No band reaches below it.
//! - Uncertain: the rest. A long linger hides pauses, so this counts as at least 30 ms of p99 and 3 ms of p50, or half
//!   of the latency if that is less. These floors are a judgment: no published run lingers above 5 ms and reports a
//!   latency.
//!
//! The band for p50 never reaches above that for p99. The JSON calls a lightly loaded cluster `calm`, and
//! `target.bands.runs` in `bench.json` has each run's regime and parts. The chance that real machines meet a goal is
//! the share of the published runs whose error would still let the cluster meet it. A band is not the spread of a
//! percentile, which says how far another run of the same simulation would move it.

use trial_client::producer::ProducerConfig;
use trial_reports::{Bands, BenchRun, Histogram, LatencyBand, LoadResult, RunBands};
use trial_scenarios::machines::Fleet;
use trial_world::Resource;

use crate::answer::{merged, was_reached};
use crate::limits;
use crate::load::Load;
use crate::question::BenchAnswer;
use crate::simulated::Setup;

/// One line per band: its name, its two ends, then each run's measurement over its prediction, in ascending
/// order. For a latency, all are factors on the uncertain part. The last line says how the bands held in a test.
const ERRORS: &str = include_str!("errors.txt");

/// The utilization of any resource from which a cluster is near a limit.
const NEAR_LIMIT_PERMILLE: u64 = 500;
const MANY_REPLICAS_PER_BROKER: u32 = 2_000;
/// A round trip within a zone.
const ROUND_TRIP_NS: u64 = 130_000;
/// A long linger hides delays that a real cluster still has, so this much of a median stays uncertain.
const P50_UNCERTAIN_NS_MIN: u64 = 3_000_000;
/// The same for p99: one pause of a small broker's garbage collector.
const P99_UNCERTAIN_NS_MIN: u64 = 30_000_000;

/// A figure that the model predicts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Figure {
    /// The highest rate.
    Throughput,
    /// The median latency.
    P50,
    /// The latency that 99 % of the records stay within.
    P99,
}

/// The factors from a prediction to the ends of the range that holds four of five runs that it was made from.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Band {
    /// At most 1. The bad end of a throughput.
    pub low: f64,
    /// At least 1. The bad end of a latency.
    pub high: f64,
}

impl Figure {
    /// Returns the band of this figure. For a latency it is that of a cluster near a limit, of which nothing is
    /// known; prefer [`LatencyDoubt::band`].
    pub fn band(self) -> Band {
        self.errors(Regime::NearLimit).band
    }

    /// Returns the chance that a real cluster's figure is at most `goal`, if the model says `predicted`. It is
    /// never 0 or 1, because few runs cannot show that.
    pub fn chance_at_most(self, predicted: f64, goal: f64) -> f64 {
        self.errors(Regime::NearLimit).share_at_most(goal / predicted)
    }

    fn errors(self, regime: Regime) -> Errors {
        let name = match self {
            Figure::Throughput => "records/s ".to_owned(),
            Figure::P50 => format!("{} p50 ", regime.key()),
            Figure::P99 => format!("{} p99 ", regime.key()),
        };
        Errors::parse(ERRORS.lines().find_map(|line| line.strip_prefix(&name)).expect("each band has a line"))
    }
}

/// A kind of cluster with latency errors of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Regime {
    /// Every resource is less than half busy.
    Calm,
    /// A resource of a broker or client is at least half busy, or the load was not carried.
    NearLimit,
    /// Brokers have thousands of replicas each, whatever their load.
    ManyPartitions,
}

impl Regime {
    /// Names such clusters in a sentence.
    pub fn describe(self) -> &'static str {
        match self {
            Regime::Calm => "lightly loaded clusters",
            Regime::NearLimit => "clusters near a limit",
            Regime::ManyPartitions => "clusters with thousands of partitions",
        }
    }

    /// The name in JSON.
    pub fn key(self) -> &'static str {
        match self {
            Regime::Calm => "calm",
            Regime::NearLimit => "near_limit",
            Regime::ManyPartitions => "many_partitions",
        }
    }

    fn of(run: &BenchRun, replicas_per_broker: u32) -> Regime {
        if replicas_per_broker >= MANY_REPLICAS_PER_BROKER {
            Regime::ManyPartitions
        } else if !was_reached(run) || limits::highest_permille(run, Resource::ALL) >= NEAR_LIMIT_PERMILLE {
            Regime::NearLimit
        } else {
            Regime::Calm
        }
    }
}

/// The facts of a simulated run that decide how far real latencies may be from its own.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct LatencyDoubt {
    /// The kind of cluster whose errors apply.
    pub regime: Regime,
    known_p50_ns: u64,
    known_p99_ns: u64,
}

impl LatencyDoubt {
    /// Judges a run of `loads`, which are in the order of its results. Each counts by its acknowledged records.
    pub fn of(run: &BenchRun, loads: &[Load], zones: u32, replicas_per_broker: u32) -> LatencyDoubt {
        let mut known = Histogram::default();
        for (result, load) in run.loads.iter().zip(loads) {
            let Ok(config) = ProducerConfig::from_properties(&load.producer) else { continue };
            let is_replicated = load.topics.iter().all(|topic| topic.replication_factor > 1);
            known.merge(&known_times(
                result,
                config.linger.0,
                round_trips_ns(config.acks, is_replicated, zones),
            ));
        }

        LatencyDoubt {
            regime: Regime::of(run, replicas_per_broker),
            known_p50_ns: known.at_quantile(0.5),
            known_p99_ns: known.at_quantile(0.99),
        }
    }

    /// Returns the factors on the whole of a predicted latency.
    pub fn band(self, figure: Figure, predicted_ns: u64) -> Band {
        let [low, high] = self.split(figure, predicted_ns).factors;
        Band { low, high }
    }

    /// Returns the chance that a real cluster's p99 is at most the goal. It is never 1, and 0 only for a goal
    /// below the known part.
    pub fn chance_at_most(self, predicted_p99_ns: u64, goal_ns: u64) -> f64 {
        let LatencyBand { known_ns, uncertain_ns, .. } = self.split(Figure::P99, predicted_p99_ns);
        let allowed = 1.0 + (goal_ns as f64 - predicted_p99_ns as f64) / uncertain_ns as f64;
        if goal_ns < known_ns { 0.0 } else { Figure::P99.errors(self.regime).share_at_most(allowed) }
    }

    fn split(self, figure: Figure, predicted_ns: u64) -> LatencyBand {
        let (known_ns, uncertain_ns_min) = match figure {
            Figure::Throughput => (0, 0),
            Figure::P50 => (self.known_p50_ns, P50_UNCERTAIN_NS_MIN),
            Figure::P99 => (self.known_p99_ns, P99_UNCERTAIN_NS_MIN),
        };
        let whole_ns = predicted_ns.max(1);
        let known_ns = known_ns.min(whole_ns);
        let uncertain_ns = (whole_ns - known_ns).max(uncertain_ns_min.min(whole_ns.div_ceil(2)));

        let Band { low, high } = figure.errors(self.regime).band;
        let share = |ns: u64| ns as f64 / whole_ns as f64;
        let factors =
            [low, high].map(|error| (1.0 + (error - 1.0) * share(uncertain_ns)).max(share(known_ns)));
        LatencyBand { known_ns, uncertain_ns, factors }
    }

    fn bands(self, run: &BenchRun) -> RunBands {
        let latencies = merged(run);
        let [p50_ns, p99_ns] = [0.5, 0.99].map(|quantile| latencies.at_quantile(quantile).max(1));
        let mut p50 = self.split(Figure::P50, p50_ns);
        let p99 = self.split(Figure::P99, p99_ns);

        // Near a limit the median's errors are the larger ones, but it cannot pass p99.
        p50.factors[1] = p50.factors[1].min(p99.factors[1] * p99_ns as f64 / p50_ns as f64);
        RunBands { regime: self.regime.key().to_owned(), p50, p99 }
    }
}

/// The time on the network until a batch is acknowledged.
fn round_trips_ns(acks: i16, is_replicated: bool, zones: u32) -> u64 {
    let trips = match acks {
        0 => 0,
        -1 if is_replicated => 2,
        _ => 1,
    };
    trips * (ROUND_TRIP_NS + if zones > 1 { 2 * Fleet::ZONE_LATENCY.0 } else { 0 })
}

/// The known part of each record's latency.
fn known_times(result: &LoadResult, linger_ns: u64, round_trips_ns: u64) -> Histogram {
    // A batch that fills leaves early, and its middle record has waited half of its time. Longer waits are stalls.
    let median_wait_ns = result.waiting.at_quantile(0.5);
    let open_ns = linger_ns.min(2 * median_wait_ns);
    // Zones can be closer than by default, and producers can stay in theirs.
    let network_ns = round_trips_ns.min(result.produce.at_quantile(0.5).saturating_sub(median_wait_ns));

    let mut known = Histogram::default();
    for wait in result.waiting.hdr().iter_recorded() {
        known.record_n(wait.value_iterated_to().min(open_ns) + network_ns, wait.count_at_value());
    }
    known
}

/// Returns all bands, for a benchmark's record.
pub fn bands(answer: &BenchAnswer, loads: &[Load], setup: &Setup) -> Bands {
    let topics = loads.iter().flat_map(|load| &load.topics);
    let replicas: u32 = topics.map(|topic| topic.partitions * topic.replication_factor).sum();
    let replicas_per_broker = replicas / setup.cluster.nodes.max(1);

    let of_run = |run| LatencyDoubt::of(run, loads, setup.zones, replicas_per_broker).bands(run);
    let runs = Vec::from_iter(answer.runs.iter().map(of_run));

    let ends = |figure: Figure| [figure.band().low, figure.band().high];
    let best = runs.get(answer.best.unwrap_or(0));
    Bands {
        throughput: ends(Figure::Throughput),
        p50: best.map_or(ends(Figure::P50), |run| run.p50.factors),
        p99: best.map_or(ends(Figure::P99), |run| run.p99.factors),
        runs,
    }
}

/// Says in a sentence how well the bands held in a test.
pub(crate) fn track_record() -> &'static str {
    ERRORS.lines().next_back().unwrap_or_default()
}

/// The model's errors in one figure.
struct Errors {
    band: Band,
    ratios: Vec<f64>,
}

impl Errors {
    fn parse(line: &str) -> Errors {
        let mut numbers = line.split(' ').map(|number| number.parse().expect("the table holds numbers"));
        let mut end = || numbers.next().expect("a line starts with its band");
        Errors { band: Band { low: end(), high: end() }, ratios: numbers.collect() }
    }

    /// The chance that a further run has at most this ratio. The known runs leave equally likely gaps.
    fn share_at_most(&self, ratio: f64) -> f64 {
        let below = self.ratios.partition_point(|known| *known <= ratio);
        let into_gap = match (below.checked_sub(1).map(|last| self.ratios[last]), self.ratios.get(below)) {
            (Some(from), Some(to)) => (ratio / from).ln() / (to / from).ln(),
            (None, _) => 0.5,
            (_, None) => 0.0,
        };
        (below as f64 + into_gap) / (self.ratios.len() + 1) as f64
    }
}

#[cfg(test)]
mod tests {
    use trial_reports::{MachineUse, RunState};

    use super::*;

    const MS: u64 = 1_000_000;

    #[test]
    fn the_chance_rises_through_the_known_errors_and_is_never_certain() {
        let errors = Errors::parse("0.5 4 0.5 1 4");
        let chances = [0.1, 0.5, 1.0, 2.0, 4.0, 1e9].map(|ratio| errors.share_at_most(ratio));
        assert_eq!(chances, [0.125, 0.25, 0.5, 0.625, 0.75, 0.75]);
    }

    #[test]
    fn each_band_holds_its_prediction_and_four_of_five_runs() {
        for regime in [Regime::Calm, Regime::NearLimit, Regime::ManyPartitions] {
            for figure in [Figure::Throughput, Figure::P50, Figure::P99] {
                let Errors { band, ratios } = figure.errors(regime);
                let inside = ratios.iter().filter(|ratio| (band.low..=band.high).contains(*ratio)).count();
                assert!(ratios.is_sorted() && band.low <= 1.0 && band.high >= 1.0, "{regime:?} {figure:?}");
                assert!(
                    inside * 5 >= ratios.len() * 4,
                    "{regime:?} {figure:?}: {inside} of {}",
                    ratios.len()
                );
            }
        }
    }

    #[test]
    fn a_long_linger_is_not_multiplied_but_leaves_room_for_a_pause() {
        let doubt = LatencyDoubt { regime: Regime::Calm, known_p50_ns: 50 * MS, known_p99_ns: 100 * MS };
        let Band { low, high } = doubt.band(Figure::P99, 103 * MS);
        assert_eq!((low * 103.0).round(), 100.0);
        assert!((130.0..200.0).contains(&(high * 103.0)), "{high}");

        assert_eq!(doubt.chance_at_most(103 * MS, 99 * MS), 0.0);
        assert!(doubt.chance_at_most(103 * MS, 105 * MS) < 0.8);
        assert!(doubt.chance_at_most(103 * MS, 300 * MS) > 0.9);
    }

    #[test]
    fn a_batch_lingers_only_while_it_is_open() {
        let mut result = LoadResult::default();
        for (wait_ms, records) in [(5, 60), (10, 35), (400, 5)] {
            result.waiting.record_n(wait_ms * MS, records);
            result.produce.record_n((wait_ms + 3) * MS, records);
        }
        let known_ms = |linger_ms: u64, trips_ms: u64| {
            (known_times(&result, linger_ms * MS, trips_ms * MS).at_quantile(0.99) + MS / 2) / MS
        };
        assert_eq!([known_ms(100, 2), known_ms(7, 2), known_ms(0, 2), known_ms(0, 9)], [12, 9, 2, 3]);
    }

    #[test]
    fn the_busiest_resource_and_the_replicas_decide_the_regime() {
        let regime = |state, permille: u64, replicas| {
            let resources = [(Resource::DiskBytes.key().to_owned(), permille)].into();
            let run = BenchRun {
                machines: vec![MachineUse { resources, ..MachineUse::default() }],
                ..BenchRun::empty(state)
            };
            LatencyDoubt::of(&run, &[], 1, replicas).regime
        };
        assert_eq!(regime(RunState::Sustained, 499, 1_999), Regime::Calm);
        assert_eq!(regime(RunState::Sustained, 500, 1_999), Regime::NearLimit);
        assert_eq!(regime(RunState::Overloaded, 10, 10), Regime::NearLimit);
        assert_eq!(regime(RunState::Sustained, 900, 2_000), Regime::ManyPartitions);
    }
}
