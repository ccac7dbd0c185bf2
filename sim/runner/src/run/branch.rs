//! Lets a run branch off from a copy of an earlier one, which was the same until their faults differ.
//!
//! A copy has the world and the judges. It is made after a whole stride, so that the run which goes on from it stops
//! for its samples at the same instants as one that began at zero. Its record is then the same too.

use std::collections::VecDeque;

use trial_faults::{Fault, FaultEntry, Leadership, Moment};
use trial_node::Time;
use trial_sorted::SortedMap;

use super::{Finished, PROGRESS_STEP, Run, RunError};

/// The most copies that are kept. A proof compares up to eight seeds at each of a few faults.
const COPIES_MAX: usize = 40;
/// A copy is made only while the process uses less than this part of its memory budget.
const MEMORY_PART: u64 = 4;

/// Says which runs may share their start with this one, and where they are likely to leave it.
#[derive(Clone, Copy, Debug)]
pub struct SharedStart<'a> {
    /// Runs have the same key only if their scenarios, seeds and options differ in nothing but written faults.
    pub key: u64,
    /// The times before which a copy is worth its cost, in ascending order.
    pub forks: &'a [Time],
}

/// Copies of runs in progress, from which later runs branch.
#[derive(Default)]
pub struct RunCopies {
    /// Each copy with its key. The one that was used last comes last.
    kept: VecDeque<(u64, Run)>,
}

impl RunCopies {
    /// Runs `fresh` to its end, from the latest copy that has its past. The result is that of [`Run::finish`].
    ///
    /// # Errors
    /// [`RunError`].
    pub fn finish(
        &mut self,
        fresh: Run,
        start: SharedStart<'_>,
        progress: &mut dyn FnMut(Time),
    ) -> Result<Finished, RunError> {
        if !fresh.can_branch() {
            return fresh.finish(progress);
        }

        let mut run = self.take_up(start.key, fresh);
        for fork in start.forks {
            let before = run.world.now();
            if let Err(error) = run.approach(*fork, progress) {
                return run.ended(Err(error));
            }
            if run.world.now() > before {
                self.keep(start.key, &run);
            }
        }
        run.finish(progress)
    }

    /// Returns a copy that goes on as `fresh` would, or else `fresh` itself.
    fn take_up(&mut self, key: u64, fresh: Run) -> Run {
        let own = self.kept.iter().enumerate().filter(|(_, (known, _))| *known == key);
        let fitting = own.filter_map(|(place, (_, copy))| Some((place, copy, copy.entries_in(&fresh)?)));
        let Some((place, copy, entries)) = fitting.max_by_key(|(_, copy, _)| copy.world.now()) else {
            return fresh;
        };
        let Some(copy) = copy.copy() else { return fresh };

        let used = self.kept.remove(place);
        self.kept.extend(used);
        copy.redirected(fresh, &entries)
    }

    fn keep(&mut self, key: u64, run: &Run) {
        // A run without faults takes no samples of stuck clients, which the others need.
        if run.plan.entries.is_empty() || !trial_memory_budget::uses_less_than_part(MEMORY_PART) {
            return;
        }
        if self.kept.len() == COPIES_MAX {
            self.kept.pop_front();
        }
        self.kept.extend(run.copy().map(|copy| (key, copy)));
    }
}

impl Run {
    /// Returns true if the plan is all that decides the faults, and no judge has the numbers of its entries.
    fn can_branch(&self) -> bool {
        let is_recorded = self.watch.clusters.iter().any(|cluster| cluster.recorder.is_some());
        self.scenario.nemesis.is_none() && self.outside.is_empty() && self.real.is_none() && !is_recorded
    }

    /// Goes on as [`Run::finish`] would, until the last stride before `fork`.
    fn approach(&mut self, fork: Time, progress: &mut dyn FnMut(Time)) -> Result<(), RunError> {
        self.go_on_alone()?;

        let fork = fork.min(self.branches_until());
        while self.world.now() + PROGRESS_STEP < fork {
            match self.moments.front().copied() {
                Some(moment) if moment.at <= self.world.now() => {
                    self.moments.pop_front();
                    self.pass(moment, progress)?;
                }
                next => self.stride(next.map_or(Time::MAX, |moment| moment.at), progress)?,
            }
        }
        Ok(())
    }

    /// The time from which a run does things that depend on more than its past: it prepares to drain, or asks its question.
    fn branches_until(&self) -> Time {
        let question = self.rerun.as_ref().and_then(|needs| needs.question.as_ref());
        let mut drains = Time(self.scenario.duration.0.saturating_sub(PROGRESS_STEP.0));
        // A run fixes its planned end after its last moment. A trigger or a roll can move that end later on.
        if self.may_aim() || !self.rolls.is_empty() {
            drains = drains.min(self.plan.last_heal());
        }
        question.map_or(drains, |question| drains.min(Time(question.ask_at_ns)))
    }

    /// The injections and heals that are over.
    fn passed(&self) -> Vec<Moment> {
        let mut moments = self.plan.schedule();
        moments.truncate(moments.len() - self.moments.len());
        moments
    }

    /// If `fresh` has the same past, returns its index for each entry of the plan that has had its turn here.
    fn entries_in(&self, fresh: &Run) -> Option<SortedMap<usize, usize>> {
        let now = self.world.now();
        let passed = self.passed();
        let is_alike = now < fresh.branches_until()
            && fresh.events_max.is_none_or(|most| self.position().0 <= most)
            && self.rerun.is_some() == fresh.rerun.is_some()
            && self.scenario.observed.len() == fresh.scenario.observed.len()
            && self.may_aim() == fresh.may_aim()
            && self.elections().eq(fresh.elections());

        // The copy's next moment may have cut its last stride short, and then `fresh` needs one at that time too.
        let was_cut_short = self.moments.front().is_some_and(|moment| moment.at == now);
        let next = fresh.moments.get(passed.len()).map_or(Time::MAX, |moment| moment.at);
        let goes_on = if was_cut_short { next == now } else { next >= now };
        if !is_alike || !goes_on || fresh.moments.len() < passed.len() {
            return None;
        }

        let mut entries = SortedMap::new();
        for (ours, theirs) in passed.iter().zip(&fresh.moments) {
            let entry = &self.plan.entries[ours.entry];
            let is_same = Moment { entry: theirs.entry, ..*ours } == *theirs
                && *entry == fresh.plan.entries[theirs.entry]
                && *entries.entry(ours.entry).or_insert(theirs.entry) == theirs.entry;
            // The engine knows a trigger by the index of its entry.
            if !is_same || (entry.when.is_some() && ours.entry != theirs.entry) {
                return None;
            }
        }
        Some(entries)
    }

    /// Lists the faults that the operator carries out. It has their schedule from its start.
    fn elections(&self) -> impl Iterator<Item = &FaultEntry> {
        let entries = self.plan.entries.iter();
        entries.filter(|entry| matches!(entry.fault, Fault::TransferLeadership(Leadership::Partition(_))))
    }

    /// Gives a copy the future of `fresh`. `entries` are those of [`Run::entries_in`].
    fn redirected(mut self, mut fresh: Run, entries: &SortedMap<usize, usize>) -> Run {
        fresh.moments.drain(..self.passed().len());
        self.turns.values_mut().for_each(|turn| turn.entry = entries[&turn.entry]);
        self.active.iter_mut().for_each(|active| active.moment.entry = entries[&active.moment.entry]);

        for (ours, theirs) in self.watch.clusters.iter_mut().zip(fresh.watch.clusters) {
            ours.scenario = theirs.scenario;
            if fresh.plan.entries.is_empty() {
                ours.stuck = theirs.stuck;
            }
        }

        let Run { scenario, plan, planned, moments, events_max, rerun, gives_up_after_loss, .. } = fresh;
        Run { scenario, plan, planned, moments, events_max, rerun, gives_up_after_loss, ..self }
    }

    /// Returns `None` if a judge cannot be copied.
    fn copy(&self) -> Option<Run> {
        Some(Run {
            watch: self.watch.copy()?,
            scenario: self.scenario.clone(),
            plan: self.plan.clone(),
            regions: self.regions.clone(),
            links: self.links.clone(),
            manual: self.manual.clone(),
            aimed: self.aimed.clone(),
            drawing: None,
            injected: self.injected.clone(),
            spans: self.spans.clone(),
            turns: self.turns.clone(),
            interventions: self.interventions.clone(),
            rolls: self.rolls.clone(),
            outside: self.outside.clone(),
            outside_conns: self.outside_conns.clone(),
            moments: self.moments.clone(),
            rerun: self.rerun.clone(),
            active: self.active.clone(),
            traffic: self.traffic.clone(),
            guest: None,
            real: None,
            left_out: self.left_out.clone(),
            world: self.world.clone(),
            ..*self
        })
    }
}
