//! Tells the effect of a change from luck.
//!
//! Any change shifts all later timing, so a harm that needs a rare moment can vanish for no good reason. A change
//! therefore counts only if it also works in other draws, in enough of which the harm shows without it.
//!
//! The change is made in 5 to 48 other seeds. It passes if the harm becomes at least four times as rare, and
//! a change without effect would pass about 1 time in 200 at most (Fisher's exact test). Five seeds decide that if
//! all have the harm and none has it with the change. Otherwise the sample grows.
//!
//! If too few seeds have the harm, retimed runs take their place: the same seed with up to 3 ms more jitter.
//! They differ less, so a fault must then also be one that the recording links to the harm, unless the run
//! has only one or two. Sessions always use retimed runs.
//!
//! A fault of Kafka that first struck within 10 s before the harm needs no other runs, because nothing
//! differs until then.

use std::ops::Range;
use std::rc::Rc;

use trial_run_record::{CutShort, RunEdit, RunRecord};

use super::harm::{Harm, Relief};
use super::lab::{Draw, Lab};
use super::question::was_stopped;

/// The number of runs that are made at once. It does not depend on the machine, so neither does any answer.
pub(super) const BATCH: usize = 8;
/// The fewest draws that can decide the test.
pub(super) const FIRST_DRAWS: usize = 5;
/// The number of draws with the harm at which a sample is large enough.
const WITNESSES: usize = 8;
/// Enough for a harm that needs one broker of three, as when a fault must hit the coordinator.
const SEEDS_MAX: usize = 48;
const RETIMINGS_MAX: usize = 16;
/// The highest chance with which a change that does nothing may pass.
const CHANCE_MAX: f64 = 0.005;

/// The ways in which other draws differ from the run's own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Family {
    Seeds,
    Retimings,
}

/// Unchanged runs in other draws.
pub(super) struct Sample {
    family: Family,
    /// The change that all its runs have.
    base: RunEdit,
    pub(super) runs: Vec<(Draw, Rc<RunRecord>)>,
    /// The number of those that have the harm.
    witnesses: usize,
    /// True if the first draws all have it.
    is_uniform: bool,
    is_grown: bool,
}

/// The result of a change that passed the test.
#[derive(Clone, Copy, Debug)]
pub(super) struct Confirmation {
    pub(super) family: Family,
    pub(super) draws: usize,
    /// The number of draws that have the harm without the change.
    pub(super) before: usize,
    /// The number that still have it with the change.
    pub(super) after: usize,
    /// The number in which the change only shrinks a harm that still fails the run.
    pub(super) smaller: usize,
    /// True if the runs were [light](super::light) ones.
    pub(super) is_light: bool,
}

/// The answer of a sample on one change.
pub(super) enum Answer {
    /// The harm is too rare in these draws for its absence to mean anything.
    TooRare,
    Failed,
    Passed(Confirmation),
}

impl Family {
    pub(super) fn draw(self, number: u32) -> Draw {
        match self {
            Family::Seeds => Draw::Seed(number),
            Family::Retimings => Draw::Retimed(number),
        }
    }
}

impl Sample {
    /// Runs `base` in the first draws.
    pub(super) fn begin(
        lab: &mut Lab<'_>,
        harm: &Harm<'_>,
        base: RunEdit,
        family: Family,
    ) -> Result<Sample, CutShort> {
        let mut sample =
            Sample { family, base, runs: Vec::new(), witnesses: 0, is_uniform: false, is_grown: false };
        sample.draw(lab, harm, 0..FIRST_DRAWS)?;
        sample.is_uniform = sample.witnesses == FIRST_DRAWS;
        Ok(sample)
    }

    /// Returns true if the harm needs no luck, as far as the first draws show.
    pub(super) fn is_uniform(&self) -> bool {
        self.is_uniform
    }

    /// Tests a change on top of the sample's own.
    pub(super) fn test(
        &mut self,
        lab: &mut Lab<'_>,
        harm: &Harm<'_>,
        change: &RunEdit,
    ) -> Result<Answer, CutShort> {
        if let Some(answer) = self.test_first(lab, harm, change)? {
            return Ok(answer);
        }

        self.grow(lab, harm)?;
        if !is_beyond_luck(self.runs.len(), self.witnesses, 0) {
            return Ok(Answer::TooRare);
        }

        let mut result = self.confirmation(self.runs.len(), self.witnesses);
        for batch in self.runs.chunks(BATCH) {
            result.count(lab, harm, batch, &self.base.and(change))?;
            if !is_beyond_luck(result.draws, result.before, result.after) {
                return Ok(Answer::Failed);
            }
        }
        Ok(Answer::Passed(result))
    }

    /// Like [`Sample::test`], but returns `None` if the first draws do not decide it.
    pub(super) fn test_first(
        &self,
        lab: &mut Lab<'_>,
        harm: &Harm<'_>,
        change: &RunEdit,
    ) -> Result<Option<Answer>, CutShort> {
        if !self.is_uniform {
            return Ok(None);
        }

        let mut result = self.confirmation(FIRST_DRAWS, FIRST_DRAWS);
        result.count(lab, harm, &self.runs[..FIRST_DRAWS], &self.base.and(change))?;
        Ok(match result.after {
            0 => Some(Answer::Passed(result)),
            after if is_beyond_luck(BATCH, BATCH, after) => None,
            _ => Some(Answer::Failed),
        })
    }

    /// Adds draws until enough of them have the harm, or that looks hopeless.
    fn grow(&mut self, lab: &mut Lab<'_>, harm: &Harm<'_>) -> Result<(), CutShort> {
        let most = if self.family == Family::Seeds { SEEDS_MAX } else { RETIMINGS_MAX };
        let mut drawn = FIRST_DRAWS;
        while !self.is_grown {
            let end = (drawn + 1).next_multiple_of(BATCH);
            self.draw(lab, harm, drawn..end)?;
            drawn = end;

            // A fault and a setting each cost as many runs as the sample has. Two witnesses may be missing by chance.
            let can_grow = drawn < most && lab.left() >= 2 * (self.runs.len() + BATCH) + BATCH;
            let is_hopeless = (self.witnesses + 2) * most <= WITNESSES * self.runs.len();
            self.is_grown = self.witnesses >= WITNESSES || is_hopeless || !can_grow;
        }
        Ok(())
    }

    /// Adds the draws at these places of the family, counted from 0.
    fn draw(&mut self, lab: &mut Lab<'_>, harm: &Harm<'_>, places: Range<usize>) -> Result<(), CutShort> {
        let draws = Vec::from_iter(places.map(|place| self.family.draw(place as u32 + 1)));
        for (draw, outcome) in draws.iter().zip(lab.run_in(&draws, &self.base)?) {
            let Some(run) = outcome else { continue };
            self.witnesses += usize::from(harm.shows_in(&run));
            self.runs.push((*draw, run));
        }
        Ok(())
    }

    fn confirmation(&self, draws: usize, before: usize) -> Confirmation {
        Confirmation { family: self.family, draws, before, after: 0, smaller: 0, is_light: false }
    }
}

impl Confirmation {
    /// Makes the changed run in each draw, and counts it. Draws without the harm count too, because a change
    /// that only rolls the dice again brings the harm to some of them.
    fn count(
        &mut self,
        lab: &mut Lab<'_>,
        harm: &Harm<'_>,
        unchanged: &[(Draw, Rc<RunRecord>)],
        changed: &RunEdit,
    ) -> Result<(), CutShort> {
        // A run that keeps more than half of the largest harm has it by either measure below.
        let largest =
            unchanged.iter().map(|(_, run)| harm.size(run)).fold(harm.size(harm.original), u64::max);
        let runs = Vec::from_iter(unchanged.iter().map(|(draw, _)| (*draw, changed.clone())));
        let outcomes =
            lab.ask(&runs, harm.is_no_better(largest, unchanged.iter().map(|(_, run)| &**run)).as_ref())?;
        for ((_, before), outcome) in unchanged.iter().zip(outcomes) {
            let has_harm = match harm.shows_in(before) {
                true => harm.effect(before, outcome.as_deref()) < Relief::Shrinks,
                false => outcome.as_ref().is_none_or(|run| was_stopped(run) || harm.shows_in(run)),
            };
            let remains = harm.is_verdict() && outcome.is_some_and(|run| harm.size(&run) > 0);
            self.after += usize::from(has_harm);
            self.smaller += usize::from(!has_harm && remains);
        }
        Ok(())
    }
}

/// Returns true if a harm that `before` of some `draws` have, and `after` with a change, has clearly become rarer.
fn is_beyond_luck(draws: usize, before: usize, after: usize) -> bool {
    before > 0 && after * 4 <= before && chance(draws, before, after) <= CHANCE_MAX
}

/// Fisher's exact test, one-sided: the chance of so few cases `after` a change that does nothing.
pub(super) fn chance(draws: usize, before: usize, after: usize) -> f64 {
    let choose =
        |n: usize, k: usize| (0..k).map(|i| n.saturating_sub(i) as f64 / (i + 1) as f64).product::<f64>();
    let cases = before + after;
    let ways = (0..=after).map(|few| choose(draws, few) * choose(draws, cases - few));
    ways.sum::<f64>() / choose(2 * draws, cases)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rare_harm_needs_more_draws() {
        assert!((chance(4, 4, 0) - 1.0 / 70.0).abs() < 1e-12);
        assert!((chance(8, 7, 1) - 65.0 / 12_870.0).abs() < 1e-12);

        assert!(is_beyond_luck(FIRST_DRAWS, FIRST_DRAWS, 0));
        assert!(!is_beyond_luck(FIRST_DRAWS - 1, FIRST_DRAWS - 1, 0));
        assert!(is_beyond_luck(8, 6, 0) && is_beyond_luck(8, 8, 2) && is_beyond_luck(32, 8, 0));
        assert!(!is_beyond_luck(8, 5, 0) && !is_beyond_luck(8, 8, 3) && !is_beyond_luck(32, 8, 1));
    }
}
