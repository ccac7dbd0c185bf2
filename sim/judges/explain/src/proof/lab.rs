//! Repeats a run with changes, within a limit, and never makes the same run twice.

use std::rc::Rc;

use trial_node::{Span, Time};
use trial_run_record::{CutShort, RunEdit, RunRecord};
use trial_scenarios::Scenario;
use trial_sorted::{SortedMap, SortedSet};
use trial_text::quantity::format_span;

use super::ProofScope;
use super::question::{RerunNeeds, RerunQuestion, was_stopped};

/// The jitter that each retimed draw has more than the one before it.
const RETIMING_STEP: Span = Span::from_micros(170);
const RETIMED_SETTING: &str = "network.jitter";
/// The most faults of a run before which it is copied.
const FORKS_MAX: usize = 6;

/// A run to make: the scenario of the proof with a seed and a change.
#[derive(Clone, Debug, Default)]
pub struct Repetition {
    /// The seed.
    pub seed: u64,
    /// The change.
    pub edit: RunEdit,
    /// The part of the run that is needed. A repeater may always make the whole run.
    pub needs: RerunNeeds,
    /// The times of the faults that later repetitions may lack, which are otherwise the same as this one.
    pub forks: Vec<Time>,
}

/// Interface between a proof and whatever carries out runs.
pub trait Repeater {
    /// Makes the runs, in any order or all at once. A run that comes to no verdict has no record. Returns `None`
    /// if the user has asked to stop.
    fn repeat(&mut self, runs: &[Repetition]) -> Option<Vec<Option<RunRecord>>>;

    /// Hears of a cause as soon as it is proved.
    fn proved(&mut self, _clause: String) {}
}

/// One draw of a run's luck: all that varies without a suspect being touched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Draw {
    /// That of the run itself.
    Own,
    /// A later seed, counted from 1. Replicas are placed anew, and all timing differs.
    Seed(u32),
    /// The same seed with more jitter in the network, counted from 1. Races go other ways.
    Retimed(u32),
}

/// The record of a repetition, unless it came to no verdict.
pub(super) type Outcome = Option<Rc<RunRecord>>;

pub(super) struct Lab<'a> {
    pub(super) scenario: &'a Scenario,
    seed: u64,
    announced: SortedSet<String>,
    repeater: &'a mut dyn Repeater,
    /// The runs so far, by seed and change.
    known: SortedMap<(u64, RunEdit), Outcome>,
    used: u32,
    /// False for a session and for several clusters, which can only be judged at their end.
    can_stop: bool,
    /// The changes on top of which faults are taken out, without any faults of their own.
    trunks: SortedSet<RunEdit>,
    /// The number of repetitions at which it refuses more.
    pub(super) limit: u32,
}

impl<'a> Lab<'a> {
    pub(super) fn new(
        scenario: &'a Scenario,
        original: &RunRecord,
        scope: ProofScope,
        repeater: &'a mut dyn Repeater,
    ) -> Lab<'a> {
        // Faults that were drawn, or injected in a session, may give another run once they are written out.
        let is_same_run = scope.has_all_figures
            && scope.has_other_seeds
            && original.drawn_scenario.is_none()
            && original.alerts.is_none()
            && !was_stopped(original);
        let unchanged =
            is_same_run.then(|| ((original.seed, RunEdit::default()), Some(slim(original.clone()))));

        Lab {
            scenario,
            seed: original.seed,
            repeater,
            known: unchanged.into_iter().collect(),
            used: 0,
            announced: SortedSet::new(),
            can_stop: scope.has_other_seeds && !scenario.has_several_clusters(),
            trunks: SortedSet::from([RunEdit::default()]),
            limit: 0,
        }
    }

    pub(super) fn used(&self) -> u32 {
        self.used
    }

    pub(super) fn left(&self) -> usize {
        self.limit.saturating_sub(self.used()) as usize
    }

    /// Tells of a proved cause, once however many harms it has.
    pub(super) fn announce(&mut self, clause: &str) {
        if self.announced.insert(clause.to_owned()) {
            self.repeater.proved(crate::describe::printable(clause).into_owned());
        }
    }

    /// Returns true if this change has been made in the run's own draw.
    pub(super) fn knows(&self, edit: &RunEdit) -> bool {
        self.known.contains_key(&self.repetition(Draw::Own, edit))
    }

    /// Makes all of these runs, or none if they exceed the limit.
    pub(super) fn run(&mut self, runs: &[(Draw, RunEdit)]) -> Result<Vec<Outcome>, CutShort> {
        self.ask(runs, None)
    }

    /// Like [`Lab::run`], but a run may [stop](was_stopped) once it has decided the question.
    pub(super) fn ask(
        &mut self,
        runs: &[(Draw, RunEdit)],
        question: Option<&RerunQuestion>,
    ) -> Result<Vec<Outcome>, CutShort> {
        let is_enough = |known: &Outcome| {
            known
                .as_ref()
                .is_none_or(|run| !was_stopped(run) || question.is_some_and(|it| it.is_decided_by(run)))
        };
        let wanted = Vec::from_iter(runs.iter().map(|(draw, edit)| self.repetition(*draw, edit)));
        let forks = runs.iter().map(|(_, edit)| self.forks(edit));
        let new =
            wanted.iter().cloned().zip(forks).filter(|(run, _)| !self.known.get(run).is_some_and(is_enough));
        let new = SortedMap::from_iter(new);
        if new.len() > self.left() {
            return Err(CutShort::Limit);
        }

        let needs = RerunNeeds { question: question.filter(|_| self.can_stop).cloned() };
        let repetitions = new.iter().map(|((seed, edit), forks)| Repetition {
            seed: *seed,
            edit: edit.clone(),
            needs: needs.clone(),
            forks: forks.clone(),
        });
        let records = self.repeater.repeat(&Vec::from_iter(repetitions)).ok_or(CutShort::Interrupted)?;
        self.used += new.len() as u32;
        self.known.extend(new.into_keys().zip(records.into_iter().map(|record| record.map(slim))));
        Ok(wanted.iter().map(|run| self.known[run].clone()).collect())
    }

    pub(super) fn run_one(&mut self, draw: Draw, edit: &RunEdit) -> Result<Outcome, CutShort> {
        Ok(self.run(&[(draw, edit.clone())])?.remove(0))
    }

    /// Makes one change in the run's own draw, until the question is decided.
    pub(super) fn ask_one(
        &mut self,
        edit: &RunEdit,
        question: Option<&RerunQuestion>,
    ) -> Result<Outcome, CutShort> {
        Ok(self.ask(&[(Draw::Own, edit.clone())], question)?.remove(0))
    }

    /// Makes the same change in several draws.
    pub(super) fn run_in(&mut self, draws: &[Draw], edit: &RunEdit) -> Result<Vec<Outcome>, CutShort> {
        self.run(&Vec::from_iter(draws.iter().map(|draw| (*draw, edit.clone()))))
    }

    /// Announces that faults will be taken out of the runs with this change.
    pub(super) fn add_trunk(&mut self, edit: &RunEdit) {
        self.trunks.insert(with_all_faults(edit));
    }

    /// Lists the times at which other runs may leave the one with `edit`: those of all faults up to the first that it lacks.
    fn forks(&self, edit: &RunEdit) -> Vec<Time> {
        if !self.trunks.contains(&with_all_faults(edit)) {
            return Vec::new();
        }

        let faults = self.scenario.faults.iter().map(|it| Time::ZERO + it.get_ref().at);
        let times = Vec::from_iter(faults);
        let lacking = edit.without_faults.iter().filter_map(|it| self.scenario.removed_faults.index(*it));
        let last = lacking.filter_map(|index| times.get(index).copied()).min().unwrap_or(Time::MAX);
        SortedSet::from_iter(times.into_iter().filter(|at| *at <= last)).into_iter().take(FORKS_MAX).collect()
    }

    fn repetition(&self, draw: Draw, edit: &RunEdit) -> (u64, RunEdit) {
        match draw {
            Draw::Own => (self.seed, edit.clone()),
            Draw::Seed(number) => (self.seed.wrapping_add(number.into()), edit.clone()),
            Draw::Retimed(number) => {
                let jitter = self.scenario.network.jitter + RETIMING_STEP.times(number.into());
                let retiming = RunEdit::setting(RETIMED_SETTING, format_span(jitter));
                (self.seed, retiming.and(edit))
            }
        }
    }
}

fn with_all_faults(edit: &RunEdit) -> RunEdit {
    RunEdit { without_faults: Vec::new(), ..edit.clone() }
}

/// Drops the large parts that no measure reads, since hundreds of records are kept.
fn slim(mut record: RunRecord) -> Rc<RunRecord> {
    record.timeline.cut_down();
    Rc::new(RunRecord { checkpoints: Vec::new(), frames: Vec::new(), ..record })
}
