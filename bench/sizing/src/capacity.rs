//! Finds the highest load at which a candidate meets the goal.

use trial_size_report::{ClusterHealth, GoalVerdict, LoadCurve, SizingRun};
use trial_sorted::Sort;

use super::bounds::ceiling;
use super::candidate::Candidate;
use super::error::Result;
use super::lab::Lab;

/// The search ends once a load that holds and one that fails are within this factor.
const PRECISION: f64 = 1.12;
const STEP_MAX: f64 = 3.0;
const RUNS_MAX: usize = 12;
/// The search gives up after this many runs if none held.
const FAILURES_MAX: usize = 4;

/// Runs `candidate` at the `first` rates, then at rates that close in on its capacity.
pub(super) fn curve(
    lab: &Lab<'_>,
    candidate: &Candidate,
    state: ClusterHealth,
    first: &[f64],
) -> Result<LoadCurve> {
    let ceiling = ceiling(&lab.question, candidate, state);
    let mut runs = Vec::<SizingRun>::new();
    let mut first = first.iter().copied();
    while let Some(rate) = first.next().or_else(|| next_rate(&runs, ceiling)) {
        runs.push(lab.run(&candidate.at(state, rate))?.run);
        runs.stable_sort_by(|a, b| a.rate.total_cmp(&b.rate));
        runs.dedup();
    }
    Ok(LoadCurve { state, capacity: bracket(&runs).0.map_or(0.0, |run| run.rate), runs })
}

/// The highest run that holds, and the run above it. `runs` are ordered by rate.
pub(super) fn bracket(runs: &[SizingRun]) -> (Option<&SizingRun>, Option<&SizingRun>) {
    match runs.iter().rposition(|run| run.verdict == GoalVerdict::Holds) {
        Some(holds) => (runs.get(holds), runs.get(holds + 1)),
        None => (None, runs.first()),
    }
}

fn next_rate(runs: &[SizingRun], ceiling: f64) -> Option<f64> {
    // The load that an overloaded cluster carries is a good guess at its capacity.
    let below = |guess: f64| guess * 0.94;
    let above = |guess: f64| guess * 1.05;
    let rate = match bracket(runs) {
        (Some(holds), None) if holds.rate * PRECISION >= ceiling => above(ceiling),
        (Some(holds), None) => below(ceiling).min((holds.rate * STEP_MAX).max(ceiling / 64.0)),
        (Some(holds), Some(fails)) if fails.rate > holds.rate * PRECISION => {
            let inside = |rate: &f64| (above(holds.rate)..fails.rate / PRECISION).contains(rate);
            let guess = [below(fails.carried), above(fails.carried)].into_iter().find(inside);
            guess.unwrap_or((holds.rate * fails.rate).sqrt())
        }
        (None, Some(fails)) if runs.len() < FAILURES_MAX => below(fails.carried).min(fails.rate / 2.0),
        _ => return None,
    };
    (rate >= 1.0 && runs.iter().all(|run| run.rate != rate) && runs.len() < RUNS_MAX).then_some(rate)
}
