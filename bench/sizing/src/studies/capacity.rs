//! Finds the highest load at which a candidate meets the goal.
//!
//! With `--simulate all`, and for a given cluster that misses the goal or is quick to simulate, the headroom is found
//! to within 12 % and limits are confirmed by runs.

use trial_size_report::{ClusterHealth, GoalVerdict, LoadCurve, SizingRun};
use trial_sorted::Sort;

use crate::arithmetic::bounds::ceiling;
use crate::arithmetic::candidate::Candidate;
use crate::arithmetic::strain::Strain;
use crate::error::Result;
use crate::numbers::highest;
use crate::question::SizeQuestion;
use crate::runs::lab::Lab;

/// The search ends once a load that holds and one that fails are within this factor.
const PRECISION: f64 = 1.12;
const STEP_MAX: f64 = 3.0;
const RUNS_MAX: usize = 12;
/// The search gives up after this many runs if none held.
const FAILURES_MAX: usize = 4;

/// The events that a brief look at the headroom may take, beyond one run in each state.
const BRIEF_EVENTS: u64 = 1_000_000;

/// Finds the capacity with all brokers up, and in the goal's failure.
pub(crate) fn curves(lab: &Lab<'_>, candidate: &Candidate) -> Result<Vec<LoadCurve>> {
    let question = &lab.question;
    let mut states = vec![ClusterHealth::Healthy, question.goal.survive];
    states.dedup();
    let rates = [
        question.demand.rate / 4.0,
        question.demand.rate,
        question.target_rate(),
        likely(question, candidate),
    ];
    lab.in_parallel(&states, |state| curve(lab, candidate, *state, &rates, usize::MAX))
}

/// The same in a few runs around the computed capacity. The cluster may carry more.
pub(crate) fn brief_curves(lab: &Lab<'_>, candidate: &Candidate) -> Result<Vec<LoadCurve>> {
    let question = &lab.question;
    let rates = |highest| [question.demand.rate, question.target_rate(), highest];
    let likely = likely(question, candidate);
    let first = lab.run(&candidate.at(ClusterHealth::Healthy, likely))?;
    let further = (BRIEF_EVENTS / first.events.max(1)).min(3) as usize
        + usize::from(first.run.verdict != GoalVerdict::Holds);

    let healthy = curve(lab, candidate, ClusterHealth::Healthy, &rates(likely), further)?;
    let state = question.goal.survive;
    if state == ClusterHealth::Healthy {
        return Ok(vec![healthy]);
    }
    let held = if healthy.capacity > 0.0 { healthy.capacity } else { question.demand.rate };
    let fails = lab.run(&candidate.at(state, held))?.run.verdict != GoalVerdict::Holds;
    let degraded = curve(lab, candidate, state, &rates(held), usize::from(fails))?;
    Ok(vec![healthy, degraded])
}

/// A rate just below the one at which arithmetic expects the goal to fail.
fn likely(question: &SizeQuestion, candidate: &Candidate) -> f64 {
    let least = question.target_rate();
    let rate = highest(least, |rate| Strain::at(question, candidate, rate).highest() <= 0.9)
        .min(0.9 * ceiling(question, candidate, ClusterHealth::Healthy));
    if !(least / PRECISION..=least * PRECISION).contains(&rate) && rate >= 1.0 { rate } else { least }
}

/// Runs `candidate` at the `first` rates, then at up to `further_max` rates that close in on its capacity.
pub(crate) fn curve(
    lab: &Lab<'_>,
    candidate: &Candidate,
    state: ClusterHealth,
    first: &[f64],
    further_max: usize,
) -> Result<LoadCurve> {
    let ceiling = ceiling(&lab.question, candidate, state);
    let mut runs = Vec::<SizingRun>::new();
    let runs_max = first.len().saturating_add(further_max).min(RUNS_MAX);
    let mut first = first.iter().copied();
    while let Some(rate) =
        first.next().or_else(|| next_rate(&runs, ceiling).filter(|_| runs.len() < runs_max))
    {
        runs.push(lab.run(&candidate.at(state, rate))?.run);
        runs.stable_sort_by(|a, b| a.rate.total_cmp(&b.rate));
        runs.dedup();
    }
    Ok(LoadCurve { state, capacity: bracket(&runs).0.map_or(0.0, |run| run.rate), runs })
}

/// The highest run that holds, and the run above it. `runs` are ordered by rate.
pub(crate) fn bracket(runs: &[SizingRun]) -> (Option<&SizingRun>, Option<&SizingRun>) {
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
    (rate >= 1.0 && runs.iter().all(|run| run.rate != rate)).then_some(rate)
}
