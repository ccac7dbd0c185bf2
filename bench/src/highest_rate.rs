//! Plans the runs that find the highest sustained rate, by the same rules for every target.

use trial_node::Span;
use trial_reports::{BenchRun, RunState};
use trial_text::format::precise_span;
use trial_workloads::{Pace, Rate};

use crate::answer::{
    Terms, acked_rate, bytes_per_1000_s, bytes_rate, latencies_of, merged, rate_name, throughput, was_reached,
};
use crate::limits;
use crate::question::BenchAnswer;
use crate::search::RateSearch;
use crate::session::BenchStage;

/// The shares of the highest rate at which latency is measured, in percent. The answer quotes the last.
const LOWER_PERCENTS: [u64; 3] = [75, 25, 50];
/// A quota that holds producers back for this long is exceeded. Its bursts can still let them catch up for a moment.
const THROTTLE_MAX: Span = Span::from_millis(100);

/// Searches below the unthrottled throughput, then measures latency below the rate it found.
///
/// Run [`HighestRate::next_stage`] and pass the result to [`HighestRate::record`] until there is no next
/// stage, then call [`HighestRate::answer`].
pub struct HighestRate {
    base: BenchStage,
    p99: Option<Span>,
    search: RateSearch,
    /// The proportion of the loads' rates.
    shares: Vec<u64>,
    /// The run that shows the limit. Unthrottled loads lose their proportion, so loads with rates of their own
    /// have none until a rate fails.
    saturated: Option<usize>,
    /// The unthrottled run, then the runs of the search.
    runs: Vec<BenchRun>,
    best: Option<usize>,
    /// True while the search may go above the unthrottled run. A quota lets that run through only in bursts.
    may_rise: bool,
    /// The runs at [`LOWER_PERCENTS`].
    lower: Vec<BenchRun>,
}

impl HighestRate {
    /// The stage to run before [`HighestRate::new`].
    pub fn unthrottled(base: &BenchStage) -> BenchStage {
        let paces = vec![Pace::Unlimited; base.paces.len()];
        BenchStage { name: "as fast as it goes".to_owned(), paces, ..base.clone() }
    }

    /// Starts a search below the throughput of the `unthrottled` run. Several loads keep the proportion of their
    /// own rates, if they have any.
    pub fn new(base: BenchStage, p99: Option<Span>, unthrottled: BenchRun) -> HighestRate {
        let own =
            |pace: &Pace| if let Pace::Steady(rate) = pace { Some(rate.records_per_1000_s()) } else { None };
        let own: Option<Vec<u64>> = base.paces.iter().map(own).collect();
        let reached =
            unthrottled.loads.iter().map(|load| acked_rate(&unthrottled, load).records_per_1000_s());
        let (ceiling, shares, saturated) = match own.filter(|own| own.len() > 1) {
            Some(own) => (first_guess(&unthrottled, &own), own, None),
            None => (throughput(&unthrottled), reached.collect(), Some(0)),
        };

        let search = RateSearch::below(ceiling);
        HighestRate {
            base,
            p99,
            search,
            shares,
            saturated,
            may_rise: is_over_quota(&unthrottled),
            runs: vec![unthrottled],
            best: None,
            lower: Vec::new(),
        }
    }

    /// Begins with the unthrottled run's own rate, unless a bound on latency or the loads' proportion is likely to forbid it.
    pub fn try_peak_first(&mut self) {
        if self.p99.is_none() && self.saturated.is_some() {
            self.search = RateSearch::at(throughput(&self.runs[0]));
        }
    }

    /// Returns the stage to run next, or `None` at the end.
    pub fn next_stage(&self) -> Option<BenchStage> {
        if self.has_run_that(RunState::Interrupted) || self.has_run_that(RunState::Failed) {
            return None;
        }

        let lower = self.search.found().zip(LOWER_PERCENTS.get(self.lower.len()));
        let lower =
            lower.map(|(found, percent)| Rate::per_1000_s(found.records_per_1000_s() * percent / 100));
        let rate = self.search.next().or(lower)?;

        let total = self.shares.iter().sum::<u64>().max(1);
        let paces = self.shares.iter().map(|&share| {
            let records = u128::from(rate.records_per_1000_s()) * u128::from(share) / u128::from(total);
            Pace::Steady(Rate::per_1000_s(records.max(1) as u64))
        });
        Some(BenchStage { name: rate_name(rate), paces: paces.collect(), ..self.base.clone() })
    }

    fn has_run_that(&self, state: RunState) -> bool {
        self.runs.iter().chain(&self.lower).any(|run| run.state == state)
    }

    /// Takes the result of [`HighestRate::next_stage`].
    pub fn record(&mut self, run: BenchRun) {
        let Some(rate) = self.search.next() else {
            self.lower.push(run);
            return;
        };
        // With too few samples for a p99, the slowest record must meet the bound.
        let latencies = merged(&run);
        let slow = latencies.percentile(990_000).or(latencies.max());
        let held = was_reached(&run)
            && !is_over_quota(&run)
            && self.p99.is_none_or(|bound| slow.is_some_and(|ns| ns <= bound.0));
        match self.saturated {
            None if held => self.search = RateSearch::below(Rate::per_1000_s(rate.records_per_1000_s() * 2)),
            None => self.saturated = Some(self.runs.len()),
            Some(_) => {}
        }
        self.search.tried(rate, held);
        self.may_rise &= held;
        if self.may_rise && self.search.next().is_none() {
            self.search.raise_ceiling();
        }

        if held && self.search.found() == Some(rate) {
            self.best = Some(self.runs.len());
        }
        self.runs.push(run);
    }

    /// Sums up the runs so far.
    pub fn answer(mut self, terms: Terms, interrupted: bool) -> BenchAnswer {
        let bound =
            self.p99.map_or(String::new(), |p99| format!(" with a p99 of at most {}", precise_span(p99.0)));
        // A lower rate would only make the refused records rarer.
        let has_failed = self.has_run_that(RunState::Failed);
        if has_failed {
            self.best = None;
        }

        let answer = match self.search.found().zip(self.best) {
            None if has_failed => "The search for the highest rate ended there.".to_owned(),
            None if interrupted => "Interrupted before a sustainable rate was found.".to_owned(),
            None => {
                format!("No rate was sustained{bound}: even {} was too high.", rate_name(self.search.fails()))
            }
            Some((found, best)) => {
                let run = &self.runs[best];
                let bytes: u64 = run.loads.iter().map(|load| bytes_per_1000_s(run, load.acked_bytes)).sum();
                let rate = rate_name(found);
                let bytes = bytes_rate(bytes / 1_000);
                let at_least = if interrupted { "at least " } else { "" };
                let mut answer = format!("{} sustains {at_least}{rate} ({bytes}){bound}", terms.target);

                let limit = self.saturated.and_then(|run| limits::describe(&self.runs[run]));
                answer.extend(limit.map(|resource| format!("; the limit is {resource}")));
                let half = self.lower.get(LOWER_PERCENTS.len() - 1).filter(|half| was_reached(half));
                answer.extend(half.map(|half| format!("; at half that rate, {}", latencies_of(half, terms))));
                answer + "."
            }
        };

        self.runs.extend(self.lower);
        BenchAnswer {
            question: format!("the highest sustained rate{bound}"),
            answer,
            runs: self.runs,
            best: self.best,
        }
    }
}

/// Returns true if a run exceeded a quota on producers.
pub(crate) fn is_over_quota(run: &BenchRun) -> bool {
    run.throttled.is_some_and(|throttled| throttled.produce_ns >= THROTTLE_MAX.0)
}

/// The rate at which loads in the proportion of `shares` have no more records or bytes than the unthrottled run.
fn first_guess(unthrottled: &BenchRun, shares: &[u64]) -> Rate {
    let loads = &unthrottled.loads;
    let sizes = loads.iter().map(|load| load.acked_bytes as f64 / load.acked_records.max(1) as f64);
    let weighted: f64 = sizes.zip(shares).map(|(size, share)| size * *share as f64).sum();
    let mean_bytes = weighted / shares.iter().sum::<u64>() as f64;

    let bytes = bytes_per_1000_s(unthrottled, loads.iter().map(|load| load.acked_bytes).sum());
    let records = throughput(unthrottled).records_per_1000_s();
    Rate::per_1000_s((bytes as f64 / mean_bytes).min(records as f64) as u64)
}

#[cfg(test)]
mod tests {
    use trial_reports::LoadResult;

    use super::*;

    /// One second at `rate` records per second, each of which takes `rate` ms.
    fn run(rate: u64) -> BenchRun {
        let mut load = LoadResult { acked_records: rate, ..LoadResult::default() };
        load.produce.record_n(rate * 1_000_000, rate);
        BenchRun { measured_ns: 1_000_000_000, loads: vec![load], ..BenchRun::empty(RunState::Sustained) }
    }

    #[test]
    fn loads_keep_their_proportion_even_above_the_unthrottled_rate() {
        let paces = [9, 1].map(|rate| Pace::Steady(Rate::per_second(rate))).into();
        let unthrottled = BenchRun { loads: [run(50).loads, run(50).loads].concat(), ..run(100) };
        let base = BenchStage { paces, ..BenchStage::default() };
        let mut search = HighestRate::new(base, Some(Span::from_millis(300)), unthrottled);
        while let Some(stage) = search.next_stage() {
            let [Pace::Steady(busy), Pace::Steady(calm)] = &stage.paces[..] else { panic!("{stage:?}") };
            assert_eq!(busy.records / 9, calm.records);
            search.record(run((busy.records + calm.records) / 1_000));
        }

        let answer = search.answer(Terms::KAFKA, false);
        let found = answer.runs[answer.best.unwrap()].loads[0].acked_records;
        assert!((280..=300).contains(&found), "{}", answer.answer);
    }

    #[test]
    fn a_quota_is_found_wherever_its_bursts_put_the_unthrottled_run() {
        let throttled = Some(trial_reports::Throttled { produce_ns: 2_000_000_000, fetch_ns: 0 });
        for unthrottled in [500, 1_400] {
            let mut search =
                HighestRate::new(BenchStage::default(), None, BenchRun { throttled, ..run(unthrottled) });
            while let Some(stage) = search.next_stage() {
                let [Pace::Steady(rate)] = &stage.paces[..] else { panic!("{stage:?}") };
                let rate = rate.records / 1_000;
                search.record(BenchRun { throttled: throttled.filter(|_| rate > 1_000), ..run(rate) });
            }

            let answer = search.answer(Terms::KAFKA, false);
            assert!(
                (950..=1_000).contains(&answer.runs[answer.best.unwrap()].loads[0].acked_records),
                "{}",
                answer.answer
            );
        }
    }

    #[test]
    fn the_peak_comes_first_only_without_a_bound_on_latency() {
        let first_rate = |p99| {
            let mut search = HighestRate::new(BenchStage::default(), p99, run(1_000));
            search.try_peak_first();
            let Pace::Steady(rate) = search.next_stage().unwrap().paces[0] else { panic!() };
            rate.records / 1_000
        };
        assert_eq!([None, Some(Span::from_millis(300))].map(first_rate), [1_000, 945]);
    }

    #[test]
    fn refused_records_leave_no_best_rate() {
        let mut search = HighestRate::new(BenchStage::default(), None, run(900));
        search.record(run(800));
        assert!(search.best.is_some());
        search.record(BenchRun { state: RunState::Failed, ..run(850) });

        assert!(search.next_stage().is_none());
        assert_eq!(search.answer(Terms::KAFKA, false).best, None);
    }

    #[test]
    fn a_latency_bound_limits_the_rate_even_with_few_samples() {
        let mut search = HighestRate::new(BenchStage::default(), Some(Span::from_millis(300)), run(900));
        while let Some(stage) = search.next_stage() {
            let [Pace::Steady(rate)] = &stage.paces[..] else { panic!("{stage:?}") };
            search.record(run(rate.records / 1_000));
        }
        let answer = search.answer(Terms::KAFKA, false);
        let found = answer.runs[answer.best.unwrap()].loads[0].acked_records;
        assert!((285..=300).contains(&found), "{}", answer.answer);
        assert_eq!(answer.runs.last().unwrap().loads[0].acked_records, found / 2);
    }
}
