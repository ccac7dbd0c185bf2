//! Finds the nearest goal that can be met, if the asked one cannot.

use trial_node::Span;

use crate::choice::lanes::strongest;
use crate::choice::market::Market;
use crate::error::{Result, SizeError};
use crate::question::SizeQuestion;
use crate::runs::exam::experiments;
use crate::runs::lab::Lab;
use crate::runs::search::{CandidateSearch, Quest, aside};

/// An impossible goal is eased this far beyond the best run, so that more than one cluster can meet it.
const EASING: f64 = 1.25;
const EASINGS_MAX: usize = 6;

/// No goal for latency is eased beyond this.
const P99_MAX: Span = Span::from_secs(20);
/// The easier goals that get an ordinary search, as multiples of the lowest by arithmetic. The steps grow, because a run
/// can be several times slower than arithmetic says.
const STEPS: [f64; 3] = [EASING, 2.0, 3.0];

/// Eases the goal for latency to a little above the lowest one for which arithmetic has a cluster, and searches as if that
/// had been asked. Asking for it so gives the same cluster. Returns `None` if latency is not all that is in the way.
pub(crate) fn ease_latency(lab: &mut Lab<'_>) -> Result<Option<CandidateSearch>> {
    let Some(Span(asked_ns)) = lab.question.goal.p99 else { return Ok(None) };
    let with_goal = |ns: f64| {
        let mut eased = lab.question.clone();
        eased.goal.p99 = Some(Span((ns as u64).next_multiple_of(100_000)));
        eased
    };
    let has_choice = |ns: f64| -> Result<bool> {
        let Quest { wanted, bar, .. } = Quest::USUAL;
        Ok(Market::of(&with_goal(ns))?.choose(wanted, bar, f64::INFINITY).is_some())
    };

    let [mut low, mut high] = [asked_ns as f64, P99_MAX.0 as f64];
    if low >= high || !has_choice(high)? {
        return Ok(None);
    }
    while high > low * 1.1 {
        let middle = (low * high).sqrt();
        if has_choice(middle)? { high = middle } else { low = middle }
    }

    for step in STEPS {
        let eased = Lab::new(with_goal(high * step), lab.supervisor);
        lab.supervisor.say("trying an easier goal");
        let mut search = CandidateSearch::default();
        search.run(&eased, Quest::USUAL, &mut |_| {})?;
        // Asking for that goal must exit with 0, so some cluster has to meet it in simulation.
        if search.has_passed() || (search.is_undecided && aside(&eased, Quest::SURE, true)?.is_some()) {
            *lab = eased;
            return Ok(Some(search));
        }
    }
    Ok(None)
}

/// Eases the lab's question until one of the strongest clusters meets it. Returns a search that has that cluster as
/// its best, and has not been run.
pub(crate) fn ease(lab: &mut Lab<'_>) -> Result<CandidateSearch> {
    for _ in 0..EASINGS_MAX {
        let mut eased = lab.question.clone();
        let tried = strongest(&eased)?;
        let hardest: Vec<_> = tried.iter().map(|at| experiments(&eased, at).swap_remove(0)).collect();
        let runs = lab.in_parallel(&hardest, |experiment| Ok(lab.run(experiment)?.run))?;

        let fastest = runs
            .iter()
            .filter_map(|run| Some((eased.judged_p99(run)? as f64 * eased.latency_factor(run)) as u64))
            .min();
        let carried = runs.iter().map(|run| run.carried / run.rate).fold(0.0, f64::max);
        match fastest.zip(eased.goal.p99) {
            Some((p99, goal)) => {
                let p99 = p99.max(goal.0) as f64 * EASING;
                eased.goal.p99 = Some(Span((p99 as u64).next_multiple_of(100_000)));
            }
            None if runs.is_empty() => eased.demand.rate = highest_within_bounds(&eased)?,
            None => eased.demand.rate *= carried / EASING,
        }
        if eased.demand.rate < 1.0 {
            break;
        }

        *lab = Lab::new(eased, lab.supervisor);
        lab.supervisor.say("trying an easier goal");
        let mut search = CandidateSearch::default();
        search.try_strongest(lab)?;
        if search.best.is_some() {
            return Ok(search);
        }
    }
    Err(SizeError::Unanswerable {
        what: "no cluster comes near this goal".to_owned(),
        fix: "pin fewer settings, or give --brokers and --machine to see what limits one",
    })
}

/// Lowers the rate until some cluster breaks no bound.
fn highest_within_bounds(question: &SizeQuestion) -> Result<f64> {
    let mut question = question.clone();
    while question.demand.rate >= 1.0 && strongest(&question)?.is_empty() {
        question.demand.rate /= EASING;
    }
    Ok(question.demand.rate)
}
