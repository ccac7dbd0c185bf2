//! The greedy search: adopt the first edit after which the failure remains, until none is left.

use std::collections::VecDeque;
use std::ops::Range;

use super::case::Case;
use super::causes::KeptCauses;
use super::goal::Goal;
use super::redraw::redraw;
use super::undo::Undo;
use super::{cluster, schedule};
use crate::proof::edited;
use crate::{CampaignError, Job, JobResult, Pool};
use trial_scenarios::Scenario;
use trial_scenarios::write::tables;
use trial_sorted::SortedSet;

/// A change that makes a case simpler. The result may be invalid.
pub(super) type Edit = Box<dyn Fn(&mut Case)>;
/// Proposes edits of one kind, the boldest first.
type Pass = fn(&Case) -> Vec<Edit>;

/// Passes that are applied together.
struct ShrinkStage {
    passes: &'static [Pass],
    /// The number of casts in which each edit is tried.
    casts: usize,
}

/// The passes that keep the seed and the hosts. Those that make runs cheaper come first.
const PLAIN: [Pass; 10] = [
    cluster::lower_rates,
    schedule::end_sooner,
    schedule::drop_faults,
    cluster::drop_entries,
    schedule::drop_connections,
    cluster::fewer_clients,
    schedule::drop_inputs,
    schedule::narrow_faults,
    schedule::join_faults,
    cluster::fewer_partitions,
];
/// The passes that change which broker leads what, so each edit is also tried in other casts.
const RECASTING: [Pass; 6] = [
    cluster::lower_rates,
    schedule::drop_one_fault,
    cluster::drop_entries,
    cluster::fewer_partitions,
    cluster::fewer_brokers,
    cluster::fewer_clients,
];
/// The passes that come last, because they use up the slack that the others need.
const POLISHING: [Pass; 3] = [cluster::drop_settings, schedule::close_gaps, schedule::round_times];
/// The passes that are worth a cluster of real brokers for each edit.
const COSTLY: [Pass; 4] =
    [schedule::drop_faults, cluster::drop_entries, schedule::end_sooner, cluster::fewer_partitions];
/// The number of casts per edit: the faults move from broker to broker, and then the seed changes.
const CASTS: usize = 12;
/// The most failures with new random faults that are shrunk as well.
const REDRAWS_MAX: usize = 4;
/// The most pieces into which a list is split.
const PIECES_MAX: usize = 64;

pub(super) fn edit(change: impl Fn(&mut Case) + 'static) -> Edit {
    Box::new(change)
}

/// Lists the parts of a list to try removing: all of it, its halves, its quarters and so on, from the back.
pub(super) fn chunks(length: usize) -> impl Iterator<Item = Range<usize>> {
    let sizes = std::iter::successors(Some(length.max(1)), |size| (*size > 1).then(|| size.div_ceil(2)));
    let sizes = sizes.take_while(move |size| length / size <= PIECES_MAX);
    sizes.flat_map(move |size| {
        (0..length).step_by(size).rev().map(move |start| start..length.min(start + size))
    })
}

/// A candidate that meets the goal.
struct Hit {
    /// The index of its edit.
    index: usize,
    case: Case,
    answer: JobResult,
}

pub(super) struct Search<'a> {
    pub(super) pool: &'a mut Pool,
    /// The smallest failing case so far.
    pub(super) best: Case,
    /// The number of candidates judged. Runs that were started ahead and abandoned do not count.
    pub(super) runs: u32,
    runs_max: u32,
    goal: Goal,
    causes: KeptCauses,
    /// The case before any edit, with its nemesis if it had one.
    original: Case,
    /// True if a candidate must also pass without its faults, as the original does.
    needs_faults: bool,
    tried: SortedSet<u64>,
}

impl<'a> Search<'a> {
    pub(super) fn new(pool: &'a mut Pool, case: Case, goal: Goal, runs_max: u32) -> Search<'a> {
        let tried = SortedSet::from([case.fingerprint()]);
        Search {
            pool,
            original: case.clone(),
            best: case,
            runs: 0,
            runs_max,
            goal,
            causes: KeptCauses::default(),
            needs_faults: false,
            tried,
        }
    }

    /// Shrinks until no edit helps or the runs are used up. `progress` sees each improvement.
    pub(super) fn run(&mut self, progress: &mut dyn FnMut(&Case)) -> Result<(), CampaignError> {
        self.needs_faults =
            self.goal.failure().may_be_trivial() && !self.fails_without_faults(self.best.clone())?;
        if self.best.real.is_some() {
            return self.descend(&[ShrinkStage { passes: &COSTLY, casts: 1 }], progress);
        }

        let stages = [
            ShrinkStage { passes: &PLAIN, casts: 1 },
            ShrinkStage { passes: &RECASTING, casts: self.casts() },
            ShrinkStage { passes: &POLISHING, casts: 1 },
        ];

        self.descend(&stages[..2], progress)?;
        self.try_other_faults(&stages[..2], progress)?;
        self.descend(&stages, progress)
    }

    /// Shrinks other runs of the original's nemesis, for as long as the best case is large.
    fn try_other_faults(
        &mut self,
        stages: &[ShrinkStage],
        progress: &mut dyn FnMut(&Case),
    ) -> Result<(), CampaignError> {
        let nemesis = tables(&self.original.file, "nemesis").next().zip(self.original.scenario()?.nemesis);
        let Some((table, entry)) = nemesis else { return Ok(()) };
        let attempts = redraw(&self.best, table, &entry.kinds);
        for _ in 0..REDRAWS_MAX {
            let before = self.best.clone();
            let size = before.size()?;
            if size.is_small() {
                break;
            }
            let Some(Hit { case, answer: Ok(run), .. }) = self.first_failing(&attempts, 1)? else { break };
            if let Some(case) = case.with_faults_of(&run.record)
                && self.switch_to(case)?
            {
                self.descend(stages, &mut |_| ())?;
            }
            if self.best.size()? < size { progress(&self.best) } else { self.best = before }
        }
        Ok(())
    }

    /// Applies the stages in order, and starts over after each that helped.
    fn descend(
        &mut self,
        stages: &[ShrinkStage],
        progress: &mut dyn FnMut(&Case),
    ) -> Result<(), CampaignError> {
        let mut stage = 0;
        while let Some(ShrinkStage { passes, casts }) = stages.get(stage) {
            let mut improved = false;
            for pass in *passes {
                improved |= self.pass(*pass, *casts, progress)?;
            }
            stage = if improved { 0 } else { stage + 1 };
        }
        Ok(())
    }

    /// Continues from `case` if it fails in the same way in some cast. Returns true if so.
    pub(super) fn switch_to(&mut self, case: Case) -> Result<bool, CampaignError> {
        let casts = if case.session.is_some() || case.real.is_some() { 1 } else { CASTS };
        Ok(self.adopt_first(&[edit(move |best| *best = case.clone())], casts)?.is_some())
    }

    /// A recorded client cannot follow its partitions to other brokers.
    fn casts(&self) -> usize {
        if self.best.inputs().is_empty() { CASTS } else { 1 }
    }

    fn pass(
        &mut self,
        pass: Pass,
        casts: usize,
        progress: &mut dyn FnMut(&Case),
    ) -> Result<bool, CampaignError> {
        let mut from = 0;
        let mut improved = false;
        while let Some(index) = self.adopt_first(self.edits(pass).get(from..).unwrap_or_default(), casts)? {
            progress(&self.best);
            from += index;
            improved = true;
        }
        Ok(improved)
    }

    /// Lists a pass's edits, except those that give the cluster a new reason not to recover.
    fn edits(&self, pass: Pass) -> Vec<Edit> {
        let mut edits = pass(&self.best);
        if self.goal.failure().is_liveness() {
            edits.retain(|edit| {
                let mut case = self.best.clone();
                edit(&mut case);
                case.unrepaired_disks() <= self.best.unrepaired_disks()
            });
        }
        edits
    }

    /// Adopts the first edit that keeps the failure, and returns its index.
    fn adopt_first(&mut self, edits: &[Edit], casts: usize) -> Result<Option<usize>, CampaignError> {
        let mut from = 0;
        while let Some(Hit { index, case, .. }) = self.first_failing(&edits[from..], casts)? {
            if !(self.needs_faults && self.fails_without_faults(case.clone())?) && self.keeps_causes(&case)? {
                self.best = case;
                return Ok(Some(from + index));
            }
            from += index + 1;
        }
        Ok(None)
    }

    fn first_failing(&mut self, edits: &[Edit], casts: usize) -> Result<Option<Hit>, CampaignError> {
        let base = self.best.clone();
        let may_be_early = strikes_early(&base.scenario()?);
        let mut candidates = edits.iter().enumerate().flat_map(|(index, edit)| {
            let mut case = base.clone();
            edit(&mut case);
            case.file.retain(|key, value| key == "topic" || !value.as_array().is_some_and(Vec::is_empty));
            let casts = if self.causes.faults_remain_in(&case)
                && case.scenario().is_ok_and(|it| may_be_early || !strikes_early(&it))
            {
                casts
            } else {
                0
            };
            (0..casts as i64).map(move |cast| (index, recast(case.clone(), cast)))
        });

        let mut submitted = VecDeque::new();
        let mut seen = SortedSet::new();
        let mut found = None;
        while found.is_none() && self.runs < self.runs_max {
            while self.pool.has_room()
                && let Some((index, case)) = candidates.next()
            {
                let fingerprint = case.fingerprint();
                if !self.tried.contains(&fingerprint) && seen.insert(fingerprint) {
                    let explain = self.goal.failure().depends_on_settings();
                    self.pool.submit(Job { explain, forks: Some(case.forks_beside(&base)), ..case.job() });
                    submitted.push_back((index, case, fingerprint));
                }
            }

            let Some((index, case, fingerprint)) = submitted.pop_front() else { break };
            self.tried.insert(fingerprint);
            self.runs += 1;
            let answer = self.pool.answer()?;
            found = self.goal.is_met(&answer).then_some(Hit { index, case, answer });
        }

        self.pool.cancel();
        Ok(found)
    }

    /// Proves the causes of the best case, and holds all smaller ones to them. `first` is the run of the original.
    pub(super) fn keep_causes(&mut self, first: &JobResult) -> Result<(), CampaignError> {
        let known = (self.best.fingerprint() == self.original.fingerprint()).then_some(first);
        self.causes = KeptCauses::of(&self.best, (self.goal.failure(), known), self.pool)?;

        // A later fault may do the same harm for another reason.
        for edit in std::mem::take(&mut self.causes.undone_by) {
            if self.is_undone(&self.best.clone(), &edit)? {
                self.causes.undone_by.push(edit);
            }
        }
        Ok(())
    }

    /// Returns true if each change that took the original's failure away does the same for `case`.
    fn keeps_causes(&mut self, case: &Case) -> Result<bool, CampaignError> {
        for edit in self.causes.undone_by.clone() {
            if !self.is_undone(case, &edit)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn is_undone(&mut self, case: &Case, undo: &Undo) -> Result<bool, CampaignError> {
        let Some(edit) = &undo.for_case(case) else { return Ok(false) };
        let answer = self.pool.run(Job { spec: edited(&case.spec(), edit), explain: false, ..case.job() })?;
        Ok(answer.is_ok() && !self.goal.is_shown(&answer))
    }

    fn fails_without_faults(&mut self, mut case: Case) -> Result<bool, CampaignError> {
        case.faults.clear();
        Ok(self.goal.is_shown(&self.pool.run(Job { explain: false, ..case.job() })?))
    }
}

/// Returns true if a fault comes before the parts of a promise have started properly.
fn strikes_early(scenario: &Scenario) -> bool {
    let first = scenario.faults.iter().map(|fault| fault.get_ref().at).min();
    scenario.has_promise && first.is_some_and(|at| at < scenario.faults_from())
}

fn recast(mut case: Case, cast: i64) -> Case {
    case.seed = case.seed.wrapping_add((cast / case.brokers()) as u64);
    cluster::rotate_brokers(&mut case, cast);
    case
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chunks_get_finer_but_stay_few() {
        assert_eq!(chunks(0).count(), 0);
        assert_eq!(chunks(3).collect::<Vec<_>>(), [0..3, 2..3, 0..2, 2..3, 1..2, 0..1]);
        assert!(chunks(1_000_000).count() < 2 * PIECES_MAX);
    }
}
