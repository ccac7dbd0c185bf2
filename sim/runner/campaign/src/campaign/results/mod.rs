//! Counts the different results of each query, and shows where two of them part.
//!
//! Only runs with the same input are compared. The journal keeps hashes; rows come from running two seeds again.
//!
//! A stream's result is its committed keys and values, in any order and with duplicates. A table's is the
//! last row of each key. Up to 1,000 results are told apart.
//!
//! Two queries that are compared with `same_as` both run to the end, even if they set `stop`. That comparison fails if
//! their rows depend on timing, as those of a join can.

mod parting;

use std::cmp::Reverse;
use std::fmt;

use serde::{Deserialize, Serialize};
use trial_node::Property;
use trial_reports::{QueryFigures, ResultSet, RunRecord};
use trial_sorted::{Sort, SortedMap};
use trial_text::format::counted;

use super::Campaign;
use super::journal::Entry;
use super::plans::SeedPlan;
use crate::command::run_command;
use crate::{CampaignError, Job, Pool};
use parting::Parting;

/// The inputs that are followed per program. Beyond that, a new one takes the place of the rarest.
const INPUTS_MAX: usize = 32;
/// The key of the results in records, journals and summaries.
const QUERIES: &str = QueryFigures::KEY;
/// The results that are told apart per input.
const RESULTS_MAX: usize = 1_000;

/// One program's result in one run, as the journal keeps it.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct RunResult {
    name: String,
    input: String,
    placement: String,
    result: String,
    is_partial: bool,
}

/// A run's results, under the key that their service has in its record.
pub(super) type RunResults = SortedMap<String, Vec<RunResult>>;

/// Lists a run's results, unless it ended before its services had caught up.
pub(super) fn of_run(record: &RunRecord) -> RunResults {
    let mut all = RunResults::new();
    if record.violations.iter().any(|violation| violation.property == Property::Liveness.name()) {
        return all;
    }

    for (name, result) in results_of(record) {
        let ResultSet {
            input_digest: input, placement_digest: placement, digest: result, is_partial, ..
        } = result;
        let kept = RunResult { name, input, placement, result, is_partial };
        all.entry(QUERIES.to_owned()).or_default().push(kept);
    }
    all
}

fn results_of(record: &RunRecord) -> Vec<(String, ResultSet)> {
    let queries = record.services.queries().unwrap_or_default();
    queries.into_iter().map(|query| (query.title(), query.result)).collect()
}

/// The results of one query in all runs.
#[derive(Debug, Default, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct ResultTotals {
    /// The query's name.
    name: String,
    /// The runs that were compared: those that had the most common input.
    runs: u64,
    /// The runs that had another input, and are left out.
    other_input: u64,
    /// The runs in which the query stopped before it had read its input, which are left out too.
    partial: u64,
    /// True if the compared runs spread their records over the partitions in different ways.
    other_partitions: bool,
    /// The number of different results, up to 1,000.
    results: usize,
    /// The two most common results side by side.
    parting: Option<Parting>,
    #[serde(skip)]
    inputs: SortedMap<String, SameInput>,
}

#[derive(Debug, Default)]
struct SameInput {
    runs: u64,
    /// The first run's partitions.
    placement: Option<String>,
    other_partitions: bool,
    results: SortedMap<String, SameResult>,
}

/// The runs with one result, and the first of them.
#[derive(Clone, Debug)]
struct SameResult {
    runs: u64,
    seed: u64,
    plan: SeedPlan,
}

impl ResultTotals {
    pub(super) fn add_run(all: &mut SortedMap<&'static str, Vec<ResultTotals>>, entry: &Entry) {
        let Some(results) = entry.facts.results.get(QUERIES) else { return };
        let totals = all.entry(QUERIES).or_default();
        totals.resize_with(totals.len().max(results.len()), ResultTotals::default);

        for (totals, result) in totals.iter_mut().zip(results) {
            totals.add(result, entry.seed, &entry.plan);
        }
    }

    fn add(&mut self, run: &RunResult, seed: u64, plan: &SeedPlan) {
        self.name.clone_from(&run.name);
        if run.is_partial {
            self.partial += 1;
            return;
        }
        if self.inputs.len() == INPUTS_MAX && !self.inputs.contains_key(&run.input) {
            let rarest = self.inputs.iter().min_by_key(|(_, input)| input.runs).map(|(hash, _)| hash.clone());
            self.inputs.remove(&rarest.unwrap_or_default());
        }
        let SameInput { runs, placement, other_partitions, results } =
            self.inputs.entry(run.input.clone()).or_default();
        *other_partitions |= *placement.get_or_insert_with(|| run.placement.clone()) != run.placement;
        *runs += 1;
        if results.len() < RESULTS_MAX || results.contains_key(&run.result) {
            results
                .entry(run.result.clone())
                .or_insert(SameResult { runs: 0, seed, plan: plan.clone() })
                .runs += 1;
        }
        let total = self.runs + self.other_input + 1;
        (self.runs, self.results, self.other_partitions) =
            self.usual_input().map_or((0, 0, false), |it| (it.runs, it.results.len(), it.other_partitions));
        self.other_input = total - self.runs;
    }

    fn usual_input(&self) -> Option<&SameInput> {
        self.inputs.values().max_by_key(|input| input.runs)
    }

    fn two_most_common(&self) -> Option<[SameResult; 2]> {
        let mut results = Vec::from_iter(self.usual_input()?.results.values());
        results.stable_sort_by_key(|result| (Reverse(result.runs), result.seed));
        results.first_chunk().map(|two| two.map(SameResult::clone))
    }
}

impl fmt::Display for ResultTotals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (results, seeds) = (counted(self.results as u64, "different result"), counted(self.runs, "seed"));
        write!(f, "query {} ", self.name)?;
        let input =
            if self.other_partitions { "the same records in different partitions" } else { "the same input" };
        match self.results {
            _ if self.runs < 2 => f.write_str("cannot be compared: no two seeds had it read the same input"),
            1 => write!(f, "had the same result in {seeds}"),
            RESULTS_MAX => write!(f, "had at least {results} in {seeds}, from {input}"),
            _ => write!(f, "had {results} in {seeds}, from {input}"),
        }?;
        let left_out = [
            (if self.runs < 2 { 0 } else { self.other_input }, "the input differed"),
            (self.partial, "it stopped before it had caught up"),
        ];
        let left_out = left_out.iter().filter(|it| it.0 > 0);
        let left_out =
            Vec::from_iter(left_out.map(|&(runs, why)| format!("{} in which {why}", counted(runs, "seed"))));
        if !left_out.is_empty() {
            write!(f, " (not counting {})", left_out.join(", and "))?;
        }
        self.parting.iter().try_for_each(|parting| write!(f, "\n{parting}"))
    }
}

impl Campaign {
    /// Runs two seeds again for each query with several results, to find the rows in which they differ.
    ///
    /// # Errors
    /// [`CampaignError`] if the folder cannot be written or a worker cannot be started.
    pub fn compare_results(&mut self, pool: &mut Pool) -> Result<(), CampaignError> {
        let Some(mut all) = self.summary.results.remove(QUERIES) else { return self.write_summary() };
        for (index, totals) in all.iter_mut().enumerate() {
            let Some([left, right]) = totals.two_most_common() else { continue };
            let left = self.run_again(&left, index, pool)?;
            let right = self.run_again(&right, index, pool)?;
            totals.parting = left.zip(right).map(|((left, its_rows), (right, other_rows))| {
                Parting::new([left, right], [&its_rows, &other_rows])
            });
        }
        self.summary.results.insert(QUERIES, all);
        self.write_summary()
    }

    /// Returns `None` if the run breaks down this time.
    fn run_again(
        &self,
        example: &SameResult,
        index: usize,
        pool: &mut Pool,
    ) -> Result<Option<(parting::Side, ResultSet)>, CampaignError> {
        let SameResult { runs, seed, ref plan } = *example;
        pool.submit(Job { all_rows: true, ..Job::new(self.planner.spec(plan)) });
        let result = pool.answer()?.ok().and_then(|run| results_of(&run.record).into_iter().nth(index));
        self.save_plan(seed, plan)?;
        let repeat = run_command(&self.plan_file(seed, plan), plan.seed, &Default::default());
        Ok(result.map(|(_, result)| (parting::Side { seed, runs, rows: result.row_count, repeat }, result)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn add(totals: &mut ResultTotals, seed: u64, [input, placement, result]: [&str; 3], is_partial: bool) {
        let [name, input, placement, result] = ["q", input, placement, result].map(str::to_owned);
        let plan = SeedPlan { seed, ..SeedPlan::default() };
        totals.add(&RunResult { name, input, placement, result, is_partial }, seed, &plan);
    }

    #[test]
    fn the_summary_names_other_partitions_and_early_stops() {
        let mut totals = ResultTotals::default();
        add(&mut totals, 1, ["usual", "here", "a"], false);
        add(&mut totals, 2, ["usual", "here", "b"], true);
        add(&mut totals, 3, ["usual", "there", "c"], false);
        assert_eq!(
            totals.to_string(),
            "query q had 2 different results in 2 seeds, from the same records in different partitions \
             (not counting 1 seed in which it stopped before it had caught up)"
        );
    }

    #[test]
    fn only_runs_with_the_usual_input_are_compared_in_bounded_memory() {
        let mut totals = ResultTotals::default();
        for seed in 0..200 {
            let input = if seed % 2 == 0 { "usual".to_owned() } else { seed.to_string() };
            add(&mut totals, seed, [&input, "", &(seed % 3).to_string()], false);
        }
        assert_eq!(
            (totals.runs, totals.other_input, totals.results, totals.inputs.len()),
            (100, 100, 3, INPUTS_MAX)
        );
        assert_eq!(totals.two_most_common().unwrap().map(|it| (it.seed, it.runs)), [(0, 34), (2, 33)]);
    }
}
