//! Open-loop pacing: computes each record's exact scheduled send time, regardless of what happened to earlier
//! records.

use std::sync::Arc;

use trial_client::producer::TokenRun;
use trial_client::properties::invalid;
use trial_node::{Intended, OpenError, Span, Time};

use super::config::Rate;

/// The number of constant-rate steps that approximate a ramp.
const RAMP_STEPS: u64 = 256;
/// The maximum stage length, one year. Keeps products of times and rates from overflowing.
const STAGE_MAX: Span = Span::from_secs(366 * 24 * 60 * 60);
/// The maximum numerator of a rate, for the same reason.
const RECORDS_MAX: u64 = 1 << 40;

/// The combined send rate of a workload's producers over time.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Pace {
    /// As fast as `buffer.memory` allows, like `kafka-producer-perf-test`. A record's intended time is when
    /// the producer accepted it or started to block.
    Unlimited,
    /// A constant rate.
    Steady(Rate),
    /// A sequence of stages. The final rate continues indefinitely.
    Stages(Vec<PaceStep>),
    /// A repeating sequence of stages, for example to model bursts.
    Cycle(Vec<PaceStep>),
}

/// A period with a constant or linearly changing rate. A rate of zero is a pause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct PaceStep {
    /// The initial rate.
    pub from: Rate,
    /// The final rate.
    pub to: Rate,
    /// The duration, at most one year.
    pub length: Span,
}

impl PaceStep {
    /// Creates a constant-rate stage.
    pub fn steady(rate: Rate, length: Span) -> PaceStep {
        PaceStep { from: rate, to: rate, length }
    }
}

impl Pace {
    /// Validates the pace.
    ///
    /// # Errors
    /// [`OpenError::Config`] if a stage or rate is out of range, or no record would ever be sent.
    pub(super) fn check(&self) -> Result<(), OpenError> {
        let refuse = |what: &str| Err(invalid("pace", what.to_owned()));
        let stages = match self {
            Pace::Unlimited => return Ok(()),
            Pace::Steady(rate) => &[PaceStep::steady(*rate, Span(1))][..],
            Pace::Stages(stages) | Pace::Cycle(stages) => stages,
        };
        for stage in stages {
            if stage.length > STAGE_MAX {
                return refuse("a stage must not be longer than one year");
            }
            if [stage.from, stage.to].iter().any(|rate| rate.per == Span::ZERO || rate.records > RECORDS_MAX)
            {
                return refuse("a rate needs a period of at least 1 ns and at most 2^40 records");
            }
        }
        let last = stages.last().map_or(0, |last| last.to.records);
        let any = match self {
            Pace::Cycle(stages) => Runs::of(stages).records > 0,
            Pace::Stages(stages) => last > 0 || Runs::of(stages).records > 0,
            _ => last > 0,
        };
        if any { Ok(()) } else { refuse("no records would be sent; use a rate above zero") }
    }
}

/// Maps one producer's record numbers to their scheduled times.
#[derive(Clone, Debug)]
pub struct Timetable {
    start_at: Time,
    runs: Arc<Runs>,
    /// After the last run, either repeat or continue at a steady rate, which may be zero.
    then: Tail,
    /// The producer's index among `of` producers, which take turns.
    index: u64,
    of: u64,
}

#[derive(Clone, Copy, Debug)]
enum Tail {
    Repeat,
    Steady(Rate),
}

/// Consecutive periods of evenly spaced records.
#[derive(Clone, Debug, Default)]
struct Runs {
    runs: Vec<SteadyPeriod>,
    /// The total record count, spread over `length`.
    records: u64,
    length: Span,
}

/// A period of evenly spaced records.
#[derive(Clone, Copy, Debug)]
struct SteadyPeriod {
    /// The time of the first record, relative to the start.
    at: Span,
    /// The number of its first record.
    first: u64,
    rate: Rate,
}

impl SteadyPeriod {
    fn intended(&self, nth: u64) -> Span {
        self.at + after(self.rate, nth - self.first)
    }
}

/// Reduces a rate to lowest terms.
fn lowest_terms(rate: Rate) -> Rate {
    let mut a = rate.records;
    let mut b = rate.per.0;
    while b > 0 {
        (a, b) = (b, a % b);
    }
    Rate { records: rate.records / a.max(1), per: Span(rate.per.0 / a.max(1)) }
}

/// Returns the time from record 0 to record `n` at a steady rate.
fn after(rate: Rate, n: u64) -> Span {
    // Fast path: the product nearly always fits in 64 bits.
    if let Some(product) = n.checked_mul(rate.per.0) {
        return Span(product / rate.records);
    }
    let after = u128::from(n) * u128::from(rate.per.0) / u128::from(rate.records);
    Span(u64::try_from(after).unwrap_or(u64::MAX))
}

/// Counts the records scheduled before `end` at a steady rate.
fn records_before(rate: Rate, end: Span) -> u64 {
    if let Some(product) = end.0.checked_mul(rate.records) {
        return product.div_ceil(rate.per.0);
    }
    let records = (u128::from(end.0) * u128::from(rate.records)).div_ceil(u128::from(rate.per.0));
    u64::try_from(records).unwrap_or(u64::MAX)
}

impl Runs {
    fn of(stages: &[PaceStep]) -> Runs {
        let mut runs = Runs::default();
        for stage in stages {
            if stage.from == stage.to {
                runs.push(stage.from, records_before(stage.from, stage.length), stage.length);
            } else {
                runs.ramp(stage);
            }
        }
        runs
    }

    fn push(&mut self, rate: Rate, records: u64, length: Span) {
        if records > 0 {
            self.runs.push(SteadyPeriod { at: self.length, first: self.records, rate: lowest_terms(rate) });
        }
        self.records = self.records.saturating_add(records);
        self.length += length;
    }

    fn ramp(&mut self, stage: &PaceStep) {
        let end = |step: u64| (u128::from(stage.length.0) * u128::from(step) / u128::from(RAMP_STEPS)) as u64;
        // Integrate the rate up to `step`, as two truncated triangles: one for `from` and one for `to`.
        let records = |step: u64| {
            let part = |rate: Rate, weight: u64| {
                let area = u128::from(stage.length.0) * u128::from(rate.records) * u128::from(weight);
                area / (u128::from(rate.per.0) * u128::from(2 * RAMP_STEPS * RAMP_STEPS))
            };
            let sum = part(stage.from, step * (2 * RAMP_STEPS - step)) + part(stage.to, step * step);
            u64::try_from(sum).unwrap_or(u64::MAX)
        };
        for step in 0..RAMP_STEPS {
            let length = Span(end(step + 1) - end(step));
            let count = records(step + 1) - records(step);
            self.push(Rate { records: count, per: length.max(Span(1)) }, count, length);
        }
    }

    /// Returns the run containing record `n`, and the first record after that run. Requires `n <
    /// self.records`.
    fn find(&self, n: u64) -> (&SteadyPeriod, u64) {
        let next = self.runs.partition_point(|run| run.first <= n);
        (&self.runs[next - 1], self.runs.get(next).map_or(self.records, |run| run.first))
    }

    /// Counts the records scheduled before `end`.
    fn before(&self, end: Span) -> u64 {
        let next = self.runs.partition_point(|run| run.at < end);
        let Some(run) = next.checked_sub(1).map(|last| &self.runs[last]) else { return 0 };
        let limit = self.runs.get(next).map_or(self.records, |run| run.first);
        run.first.saturating_add(records_before(run.rate, Span(end.0 - run.at.0))).min(limit)
    }
}

impl Timetable {
    /// Creates the timetable for producer `index` out of `of`. Returns `None` for an unlimited pace.
    pub fn new(pace: &Pace, start_at: Time, index: u32, of: u32) -> Option<Timetable> {
        let (runs, then) = match pace {
            Pace::Unlimited => return None,
            Pace::Steady(rate) => (Runs::default(), Tail::Steady(lowest_terms(*rate))),
            Pace::Stages(stages) => {
                let last = stages.last().expect("a validated pace has at least one stage").to;
                (Runs::of(stages), Tail::Steady(lowest_terms(last)))
            }
            Pace::Cycle(stages) => (Runs::of(stages), Tail::Repeat),
        };
        Some(Timetable { start_at, runs: Arc::new(runs), then, index: index.into(), of: of.into() })
    }

    /// Converts this producer's record number to a workload-wide one.
    fn global(&self, n: u64) -> u64 {
        n.saturating_mul(self.of).saturating_add(self.index)
    }

    /// Returns the scheduled time of record `n`, or [`Time::MAX`] if it is never sent.
    pub fn intended(&self, n: u64) -> Time {
        self.stretch(self.global(n)).0
    }

    /// Returns a record's scheduled time and the end of its evenly spaced run. Record numbers are
    /// workload-wide.
    fn stretch(&self, global: u64) -> (Time, u64) {
        let Runs { records, length, .. } = *self.runs;
        let (after, end) = match self.then {
            Tail::Repeat => {
                let cycle = global / records;
                let nth = global % records;
                let (run, end) = self.runs.find(nth);
                (length.times(cycle) + run.intended(nth), global.saturating_add(end - nth))
            }
            Tail::Steady(_) if global < records => {
                let (run, end) = self.runs.find(global);
                (run.intended(global), end)
            }
            Tail::Steady(rate) if rate.records == 0 => return (Time::MAX, u64::MAX),
            Tail::Steady(rate) => (length + after(rate, global - records), u64::MAX),
        };
        (self.start_at + after, end)
    }

    /// Returns the producer's first record scheduled at or after `from`.
    pub fn first_from(&self, from: Time) -> u64 {
        let wait = from.since(self.start_at);
        let Runs { records, length, .. } = *self.runs;
        let global = match self.then {
            Tail::Repeat => {
                let cycles = wait.0 / length.0;
                cycles.saturating_mul(records).saturating_add(self.runs.before(Span(wait.0 % length.0)))
            }
            Tail::Steady(_) if wait < length => self.runs.before(wait),
            Tail::Steady(rate) => records.saturating_add(records_before(rate, wait - length)),
        };
        global.saturating_sub(self.index).div_ceil(self.of)
    }

    /// Appends the scheduled times for a run of record numbers.
    pub fn tell(&self, TokenRun { mut first, step, count }: TokenRun, told: &mut Vec<Intended>) {
        let mut left = count;
        while left > 0 {
            let (at, end) = self.stretch(self.global(first));
            // Count the remaining records that are evenly spaced in time.
            let end = end.saturating_sub(self.index).div_ceil(self.of);
            let even = end.saturating_sub(first).div_ceil(step.max(1)).clamp(1, left.into()) as u32;
            let last = first + step * u64::from(even - 1);
            told.push(Intended { records: even, first: at, last: self.intended(last) });
            first = last + step;
            left -= even;
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn rate(records: u64, per: u64) -> Rate {
        Rate { records, per: Span(per) }
    }

    fn times(pace: &Pace, n: u64) -> Vec<u64> {
        pace.check().unwrap();
        let timetable = Timetable::new(pace, Time(1_000), 0, 1).unwrap();
        (0..n).map(|n| timetable.intended(n).0).collect()
    }

    #[test]
    fn steps_follow_one_another_and_the_last_rate_stays() {
        let stages = vec![PaceStep::steady(rate(1, 10), Span(30)), PaceStep::steady(rate(1, 4), Span(10))];
        assert_eq!(times(&Pace::Stages(stages), 8), [1_000, 1_010, 1_020, 1_030, 1_034, 1_038, 1_040, 1_044]);
    }

    #[test]
    fn a_pause_has_no_records() {
        let burst = PaceStep::steady(rate(1, 1), Span(3));
        let pause = PaceStep::steady(rate(0, 1), Span(97));
        let cycle = times(&Pace::Cycle(vec![pause, burst]), 7);
        assert_eq!(cycle, [1_097, 1_098, 1_099, 1_197, 1_198, 1_199, 1_297]);
        let once = times(&Pace::Stages(vec![burst, pause]), 4);
        assert_eq!(once, [1_000, 1_001, 1_002, u64::MAX]);
    }

    #[test]
    fn a_ramp_has_as_many_records_as_its_mean_rate() {
        let second = Span::from_secs(1);
        let ramp =
            PaceStep { from: Rate::per_second(0), to: Rate::per_second(1_000), length: second.times(10) };
        let timetable = Timetable::new(&Pace::Stages(vec![ramp]), Time::ZERO, 0, 1).unwrap();
        let after = |seconds| timetable.first_from(Time::ZERO + second.times(seconds));
        // 1000 / 10 × t² / 2, allowing for rounding within a 39 ms step.
        assert!(after(1).abs_diff(50) <= 4, "{}", after(1));
        assert!(after(5).abs_diff(1_250) <= 20, "{}", after(5));
        assert_eq!((after(10), after(11)), (5_000, 6_000));
    }

    #[test]
    fn empty_or_excessive_pace_is_rejected() {
        let refused = |pace: Pace| pace.check().unwrap_err().to_string();
        let nothing = "config pace: no records would be sent; use a rate above zero";
        assert_eq!(refused(Pace::Steady(rate(0, 1))), nothing);
        assert_eq!(refused(Pace::Stages(Vec::new())), nothing);
        assert_eq!(refused(Pace::Cycle(vec![PaceStep::steady(rate(5, 1), Span::ZERO)])), nothing);
        assert_eq!(
            refused(Pace::Steady(rate(1, 0))),
            "config pace: a rate needs a period of at least 1 ns and at most 2^40 records"
        );
    }

    fn stages() -> impl Strategy<Value = Vec<PaceStep>> {
        let rate = || (0u64..50, 1u64..50).prop_map(|(records, per)| rate(records, per));
        let stage = (rate(), rate(), 0u64..600, any::<bool>()).prop_map(|(from, to, length, steady)| {
            PaceStep { from, to: if steady { from } else { to }, length: Span(length) }
        });
        proptest::collection::vec(stage, 1..5)
    }

    proptest! {
        /// Scheduled times never decrease, and `first_from` is consistent with them.
        #[test]
        fn order_and_search_agree(
            stages in stages(), cycle: bool, from in 0u64..5_000, of in 1u32..4, index in 0u32..4,
        ) {
            let pace = if cycle { Pace::Cycle(stages) } else { Pace::Stages(stages) };
            prop_assume!(pace.check().is_ok());
            let timetable = Timetable::new(&pace, Time(100), index % of, of).unwrap();
            let times: Vec<Time> = (0..100).map(|n| timetable.intended(n)).collect();
            prop_assert!(times.is_sorted());
            let first = timetable.first_from(Time(from));
            prop_assert!(timetable.intended(first) >= Time(from));
            prop_assert!(first == 0 || timetable.intended(first - 1) < Time(from));
        }

        /// The times reported for a batch match its records' times to within a nanosecond.
        #[test]
        fn batch_reports_each_records_time(
            stages in stages(), cycle: bool, of in 1u32..4, index in 0u32..4,
            first in 0u64..50, step in 1u64..4, count in 1u32..100,
        ) {
            let pace = if cycle { Pace::Cycle(stages) } else { Pace::Stages(stages) };
            prop_assume!(pace.check().is_ok());
            let timetable = Timetable::new(&pace, Time(100), index % of, of).unwrap();
            let numbers = || (0..u64::from(count)).map(|n| first + n * step);
            prop_assume!(numbers().all(|n| timetable.intended(n) < Time::MAX));
            let mut told = Vec::new();
            timetable.tell(TokenRun { first, step, count }, &mut told);
            let told: Vec<u64> =
                told.iter().flat_map(|told| (0..told.records).map(|n| told.nth(n).0)).collect();
            prop_assert_eq!(told.len(), count as usize);
            for (n, told) in numbers().zip(told) {
                prop_assert!(timetable.intended(n).0.abs_diff(told) <= 1, "record {}", n);
            }
        }
    }
}
