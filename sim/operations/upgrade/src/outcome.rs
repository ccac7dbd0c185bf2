//! Sums up the runs of several seeds, and compares two such sums.
//!
//! Any change shifts the timing of a run, so a difference counts only if it passes two tests:
//!
//! - The figures differ by at least a fifth, and times also by at least 0.2 ms.
//! - The seeds that differ in that direction outnumber the others by more than two standard deviations (a sign test),
//!   which takes at least five. Without random faults, it is enough that no seed goes the other way.
//!
//! A known bug or a figure that only one version has always counts.

use serde::{Serialize, Serializer};
use trial_node::KafkaVersion;
use trial_reports::{Reservation, RunRecord, TaskFigures, Verdict, median};
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::{count, span};

/// A time differs only if the longer one exceeds the shorter by a fifth, and by this much.
const TIME_DIFFERENCE_MIN_NS: u64 = 200_000;

/// A figure of each run that has it, by seed.
type BySeed = SortedMap<u64, u64>;

/// The sum of the runs with one version and one set of defaults.
#[derive(Debug, Default, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub(super) struct Outcome {
    /// The version of Kafka.
    pub kafka: &'static str,
    /// The number of runs.
    pub runs: u64,
    /// The number of runs that failed.
    pub failed_runs: u64,
    /// The gaps of the first run that was inconclusive.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub reservations: Vec<Reservation>,
    /// The command that repeats the first run that failed.
    pub first_failure: Option<String>,
    /// The records acknowledged in all runs.
    pub acked_records: u64,
    /// The numbers of harmed records and of violations, by kind and then by seed, whether or not the scenario
    /// expects them.
    harms: SortedMap<String, BySeed>,
    /// The number of runs in which each known Kafka bug struck.
    #[serde(serialize_with = "as_sums")]
    #[cfg_attr(feature = "schemars", schemars(with = "SortedMap<String, u64>"))]
    faults: SortedMap<String, BySeed>,
    /// Times by name, such as `write, p99` or `longest outage`, with one value for each run that has it.
    #[serde(serialize_with = "as_lists")]
    #[cfg_attr(feature = "schemars", schemars(with = "SortedMap<String, Vec<u64>>"))]
    times_ns: SortedMap<&'static str, BySeed>,
    /// The highest lag of any query's task, by seed.
    query_lag: BySeed,
    #[serde(skip)]
    failed: BySeed,
}

/// One figure of two outcomes.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub(super) struct Difference {
    /// The figure's name.
    pub figure: String,
    /// Its two values as text. A count is the sum of all runs, and a time or lag is their median.
    pub values: [String; 2],
    /// True if the figure is a time.
    pub is_time: bool,
    /// False if the difference is small, or may be chance.
    pub differs: bool,
}

impl Outcome {
    pub fn new(kafka: KafkaVersion) -> Outcome {
        Outcome { kafka: kafka.name(), ..Outcome::default() }
    }

    pub fn add(&mut self, record: &RunRecord) {
        self.runs += 1;
        self.acked_records += record.acked_records;
        if record.verdict == Verdict::Fail {
            self.failed_runs += 1;
            self.failed.insert(record.seed, 1);
        }
        if self.reservations.is_empty() {
            self.reservations.extend(record.obstacles().cloned());
        }

        let harmed = record.record_counts().into_iter().filter(|figure| figure.is_harm);
        let harmed = harmed.map(|figure| (format!("records {}", figure.title()), figure.count));
        let violations =
            record.violation_counts.iter().map(|it| (format!("violations of {}", it.property), it.count));
        let failed = ("records whose write failed".to_owned(), record.failed_records);
        let shared = record.share_groups.iter().flat_map(|group| {
            [
                ("exhausted", group.exhausted),
                ("redelivered", group.redelivered),
                ("without their dead letter", group.dead_letters_lost),
            ]
            .map(|(what, count)| (format!("records {what}"), count))
        });
        for (kind, count) in harmed.chain([failed]).chain(shared).chain(violations) {
            self.add_harm(kind, record.seed, count);
        }

        for cause in record.causes.iter().filter(|cause| cause.kafka_fault.is_some()) {
            self.faults.entry(cause.name.clone()).or_default().insert(record.seed, 1);
        }

        let [write, delivery] = [&record.latency_ns.produce, &record.latency_ns.end_to_end];
        let accepted = record.share_groups.iter().map(|group| &group.latency_ns).filter(|it| it.count > 0);
        let outages = record
            .outages
            .iter()
            .map(|it| it.to_ns.unwrap_or(record.simulated_ns).saturating_sub(it.from_ns));
        for (name, time) in [
            ("write, p50", (write.count > 0).then_some(write.p50)),
            ("write, p99", (write.count > 0).then_some(write.p99)),
            ("end to end, p50", (delivery.count > 0).then_some(delivery.p50)),
            ("end to end, p99", (delivery.count > 0).then_some(delivery.p99)),
            ("until accepted, p50", accepted.clone().map(|it| it.p50).max()),
            ("until accepted, p99", accepted.map(|it| it.p99).max()),
            ("longest outage", Some(outages.max().unwrap_or(0))),
        ] {
            self.add_time(name, record.seed, time);
        }
        self.add_queries(record);
    }

    fn add_queries(&mut self, record: &RunRecord) {
        let Some(queries) = record.services.queries() else { return };
        let pulls = || queries.iter().flat_map(|query| &query.pulls);

        let again = queries.iter().map(|query| query.processed_again).sum();
        self.add_harm("records that a query processed again".to_owned(), record.seed, again);
        let unanswered = pulls().map(|pull| pull.asked.saturating_sub(pull.answered)).sum();
        self.add_harm("pull queries unanswered".to_owned(), record.seed, unanswered);
        self.add_time("longest gap of a pull query", record.seed, pulls().map(|it| it.longest_gap_ns).max());

        let lag = queries.iter().flat_map(|query| &query.tasks).map(TaskFigures::lag_max).max();
        self.query_lag.insert(record.seed, lag.unwrap_or(0));
    }

    fn add_harm(&mut self, kind: String, seed: u64, count: u64) {
        if count > 0 {
            *self.harms.entry(kind).or_default().entry(seed).or_default() += count;
        }
    }

    fn add_time(&mut self, name: &'static str, seed: u64, ns: Option<u64>) {
        self.times_ns.entry(name).or_default().extend(ns.map(|ns| (seed, ns)));
    }

    pub fn runs_that_met(&self, fault: &str) -> u64 {
        self.faults.get(fault).map_or(0, sum)
    }

    /// Lists the figures of this outcome beside those of `other`: counts as sums, and the others as the median run.
    /// `is_random` says that a nemesis drew the faults. Only one side can meet the `unshared` faults of Kafka, so
    /// their counts are no chance.
    pub fn beside(&self, other: &Outcome, is_random: bool, unshared: &[&str]) -> Vec<Difference> {
        let both = [self, other];
        let none = BySeed::new();
        let counts = |figure: String, by_seed: [Option<&BySeed>; 2]| {
            let by_seed = by_seed.map(|it| it.unwrap_or(&none));
            let sums = by_seed.map(sum);
            let differs = is_apart(sums, 1) && seeds_agree(by_seed, sums, is_random, |[a, b]| a != b);
            Difference { figure, values: sums.map(count), is_time: false, differs }
        };

        let mut rows = vec![counts("runs that failed".to_owned(), both.map(|it| Some(&it.failed)))];
        for kind in SortedSet::from_iter(both.iter().flat_map(|it| it.harms.keys())) {
            rows.push(counts(kind.clone(), both.map(|it| it.harms.get(kind))));
        }
        for name in SortedSet::from_iter(both.iter().flat_map(|it| it.faults.keys())) {
            let row = counts(format!("runs that met {name}"), both.map(|it| it.faults.get(name)));
            rows.push(Difference { differs: row.differs || unshared.contains(&name.as_str()), ..row });
        }

        rows.extend(level("highest lag of a query", both.map(|it| &it.query_lag), false, is_random));
        for name in self.times_ns.keys() {
            let by_seed = both.map(|it| it.times_ns.get(name).unwrap_or(&none));
            rows.extend(level(name, by_seed, true, is_random));
        }
        rows
    }

    /// Lists the figures that differ in `other`.
    pub fn differences(&self, other: &Outcome, is_random: bool) -> Vec<Difference> {
        self.beside(other, is_random, &[]).into_iter().filter(|row| row.differs).collect()
    }
}

/// Compares the median runs of a time or a lag, unless neither has any.
fn level(figure: &str, by_seed: [&BySeed; 2], is_time: bool, is_random: bool) -> Option<Difference> {
    let medians = by_seed.map(|by_seed| median(by_seed.values().copied().collect(), u64::cmp));
    let least = if is_time { TIME_DIFFERENCE_MIN_NS } else { 1 };
    let differs = match medians {
        [Some(one), Some(other)] => {
            is_apart([one, other], least)
                && seeds_agree(by_seed, [one, other], is_random, |it| is_apart(it, least))
        }
        [one, other] => one != other,
    };

    let in_words = |value: u64| if is_time { span(value) } else { count(value) };
    medians.iter().any(|median| *median > Some(0)).then(|| Difference {
        figure: figure.to_owned(),
        values: medians.map(|median| median.map_or("none".to_owned(), in_words)),
        is_time,
        differs,
    })
}

/// Returns true if one value exceeds the other by a fifth, and by `least`.
fn is_apart([one, other]: [u64; 2], least: u64) -> bool {
    one.abs_diff(other) >= least.max(one.min(other) / 5)
}

/// Returns true if the seeds whose two values `count` back up the difference of the `totals`.
///
/// Any change shifts the timing of a run, and with it the figures. With faults that the scenario places, it is enough
/// that no seed goes the other way. Random faults hit or miss by a hair, so they need a sign test: a lead of more than
/// two standard deviations, which takes at least five seeds.
fn seeds_agree(
    by_seed: [&BySeed; 2],
    totals: [u64; 2],
    is_random: bool,
    count: impl Fn([u64; 2]) -> bool,
) -> bool {
    let seeds = SortedSet::from_iter(by_seed.iter().flat_map(|it| it.keys()));
    let pairs = seeds.into_iter().map(|seed| by_seed.map(|it| it.get(seed).copied().unwrap_or(0)));
    let pairs = Vec::from_iter(pairs.filter(|pair| count(*pair)));
    let against = pairs.iter().filter(|[one, other]| (one < other) != (totals[0] < totals[1])).count();

    let lead = pairs.len().saturating_sub(2 * against);
    lead * lead > 4 * pairs.len() || (against == 0 && !is_random)
}

fn sum(by_seed: &BySeed) -> u64 {
    by_seed.values().sum()
}

fn as_sums<S: Serializer>(figures: &SortedMap<String, BySeed>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(figures.iter().map(|(name, by_seed)| (name, sum(by_seed))))
}

fn as_lists<S: Serializer>(figures: &SortedMap<&str, BySeed>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(figures.iter().map(|(name, by_seed)| (name, Vec::from_iter(by_seed.values()))))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outcome(lost: &[u64], p99_ns: u64) -> Outcome {
        Outcome {
            harms: [("records lost".to_owned(), (1..).zip(lost.iter().copied()).collect())].into(),
            times_ns: [("write, p99", [(1, p99_ns)].into())].into(),
            ..Outcome::new(KafkaVersion::V4_4)
        }
    }

    #[test]
    fn a_figure_differs_by_a_fifth_and_only_if_no_seed_goes_the_other_way() {
        let differing = |other| {
            let rows = outcome(&[50, 50], 10_000_000).differences(&other, false);
            Vec::from_iter(rows.into_iter().map(|it| it.figure))
        };

        assert_eq!(differing(outcome(&[50, 70], 11_000_000)), ["records lost"]);
        assert_eq!(differing(outcome(&[55, 55], 13_000_000)), ["write, p99"]);
        assert!(differing(outcome(&[49, 500], 10_000_000)).is_empty());
    }

    #[test]
    fn random_faults_need_many_seeds_that_go_one_way_but_not_all() {
        let differs =
            |lost: &[u64]| !outcome(&vec![50; lost.len()], 1).differences(&outcome(lost, 1), true).is_empty();

        assert!(!differs(&[50, 50, 2_000]) && !differs(&[90; 4]) && differs(&[90; 5]));
        assert!(!differs(&[90, 90, 90, 90, 90, 10]));
        assert!(differs(&[90, 90, 90, 90, 90, 90, 90, 90, 90, 10]));
    }
}
