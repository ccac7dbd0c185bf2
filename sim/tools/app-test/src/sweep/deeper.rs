//! Goes on after the default tries: searches with chains until `--for` is over, and shrinks a chain that fails.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use trial_reports::app::{SearchRecord, TryOutcome, TryRecord};

use super::Sweep;
use crate::attempt::Attempt;
use crate::baseline::Baseline;
use crate::chain::{Chain, Repertoire, Search};
use crate::obstacle::Halt;
use crate::tries::{Script, Try};
use crate::{Progress, verdict};

/// The chains that are drawn at once, for each job. More keep the cores busier, and fewer let the search learn sooner.
const DRAWN_PER_JOB: usize = 6;

/// The real time after which shrinking settles for what it has.
const SHRINK_TIME_MAX: Duration = Duration::from_secs(120);

/// The runs in which a stall must show again. The tries beside it may have been to blame.
const RERUNS: usize = 2;

impl Sweep<'_> {
    /// Searches if all tries have held. If only default chains have failed, it finds out which of their steps matter.
    pub(super) fn go_deeper(
        &mut self,
        made: &[Try],
        baseline: &Baseline,
        jobs: usize,
    ) -> Option<SearchRecord> {
        let Some(failed) = verdict::leading(&self.records).map(|index| self.records[index].clone()) else {
            let time = Duration::from_nanos(self.plan.selection.search_for?.0);
            return Some(self.search(baseline, jobs, self.began + time));
        };

        let it = made.iter().find(|it| it.name == failed.name && self.plan.real.is_none())?;
        if matches!(&it.script, Script::Chain(chain) if chain.about.is_some()) {
            self.shrink(it, &failed, baseline, jobs);
        }
        None
    }

    /// Returns at the first failure, or at the deadline. Only a failed try is kept, since there may be thousands.
    fn search(&mut self, baseline: &Baseline, jobs: usize, deadline: Instant) -> SearchRecord {
        let plan = self.plan;
        let apps = Vec::from_iter((0..plan.apps.len()).filter(|app| !plan.apps[*app].is_mock));
        let mut searches =
            Vec::from_iter(apps.iter().map(|&app| Search::new(Repertoire { plan, baseline, app })));
        let mut summary = SearchRecord::default();
        let mut turns = (0..apps.len()).cycle().zip(0..);

        while Instant::now() < deadline && !self.brakes.are_on() && self.blocked.is_none() {
            let drawn = turns.by_ref().take(jobs * DRAWN_PER_JOB);
            let drawn = Vec::from_iter(drawn.map(|(turn, number)| (turn, searches[turn].draw(), number)));
            let tries = Vec::from_iter(drawn.iter().map(|(turn, chain, number)| Try {
                seed: plan.selection.seed.wrapping_add(*number),
                ..Script::Chain(chain.clone()).aimed_at(plan, apps[*turn])
            }));

            let found = self.first_that(&tries, baseline, jobs, deadline, &mut |sweep, index, result| {
                let Ok(Attempt { record, seen, .. }) = result else { return true };
                searches[drawn[index].0].learn(&drawn[index].1, &seen.reactions);
                summary.tries += 1;
                summary.rounds += seen.reactions.len() as u64;
                let left = deadline.saturating_duration_since(Instant::now());
                (sweep.progress)(Progress::Searching { tries: summary.tries, left });
                sweep.note_search_try(record);
                record.outcome.is_failure()
            });

            let Some((index, result)) = found else { continue };
            if let Some(failed) = self.confirmed(&tries[index], result, baseline, &mut summary) {
                self.keep(failed.record.clone());
                self.shrink(&tries[index], &failed.record, baseline, jobs);
                break;
            }
        }

        self.records.extend(self.slowest.take());
        summary
    }

    /// Remembers the try that held after the longest stall, so that the user can repeat it.
    fn note_search_try(&mut self, record: &TryRecord) {
        let longest = self.records.iter().chain(&self.slowest).map(|it| it.longest_stall_ns).max();
        if record.outcome == TryOutcome::Held && Some(record.longest_stall_ns) > longest {
            self.slowest = Some(TryRecord { session: None, ..record.clone() });
        }
    }

    /// Harmed records are a fact. Any other trouble counts only if it shows again when the try runs alone.
    fn confirmed(
        &mut self,
        it: &Try,
        mut result: Result<Attempt, Halt>,
        baseline: &Baseline,
        summary: &mut SearchRecord,
    ) -> Option<Attempt> {
        if result.as_ref().is_ok_and(|attempt| attempt.record.outcome == TryOutcome::Harmed) {
            return result.ok();
        }

        for _ in 0..RERUNS {
            result = self.alone(it, Some(baseline));
            if result.as_ref().is_ok_and(|attempt| attempt.record.outcome.is_failure()) {
                return result.ok();
            }
        }
        match result {
            Err(Halt::Blocked(obstacle)) => {
                let record = self.unfinished(it, obstacle);
                self.keep(record);
            }
            _ => summary.unconfirmed.push(format!("--only {} --seed {}", it.name, it.seed)),
        }
        None
    }

    /// Looks for the shortest part of a chain that fails in the same way, and puts it before the chain in the records.
    fn shrink(&mut self, it: &Try, failed: &TryRecord, baseline: &Baseline, jobs: usize) {
        let Script::Chain(mut chain) = it.script.clone() else { return };
        let symptom = |record: &TryRecord| (record.outcome, record.harms.first().map(|harm| harm.kind));
        let deadline = Instant::now() + SHRINK_TIME_MAX;
        let mut held: Vec<Chain> = Vec::new();
        let mut shortest = None;

        loop {
            (self.progress)(Progress::Shrinking { steps: chain.steps().count() });
            let mut smaller = chain.smaller();
            smaller.retain(|it| !held.contains(it));
            let like = |chain: &Chain| Try {
                seed: it.seed,
                ..Script::Chain(chain.clone()).aimed_at(self.plan, it.target)
            };
            let tries = Vec::from_iter(smaller.iter().map(like));

            let found = self.first_that(&tries, baseline, jobs, deadline, &mut |_, index, result| {
                let fails = result.as_ref().is_ok_and(|attempt| symptom(&attempt.record) == symptom(failed));
                held.extend((!fails).then(|| smaller[index].clone()));
                fails
            });
            let Some((index, Ok(attempt))) = found else { break };
            (chain, shortest) = (smaller.swap_remove(index), Some(attempt.record));
        }

        let place = self.records.iter().position(|record| record == failed).unwrap_or(self.records.len());
        self.records.splice(place..place, shortest);
    }

    /// Makes tries until one `is_wanted` or the deadline has passed. The recordings of all others are removed.
    fn first_that(
        &mut self,
        tries: &[Try],
        baseline: &Baseline,
        jobs: usize,
        deadline: Instant,
        is_wanted: &mut dyn FnMut(&mut Self, usize, &Result<Attempt, Halt>) -> bool,
    ) -> Option<(usize, Result<Attempt, Halt>)> {
        let had_failed = self.brakes.has_failed.swap(false, Ordering::Relaxed);
        let is_harmed =
            |result: &Result<Attempt, Halt>| result.as_ref().is_ok_and(|it| !it.record.harms.is_empty());
        let mut found = None;

        self.deadline = Some(deadline);
        let mut sessions = self.make(tries, Some(baseline), jobs, |sweep, index, result| {
            // Two may end at once, and a stall must not hide harm.
            if !matches!(result, Err(Halt::Stopped))
                && is_wanted(sweep, index, &result)
                && (found.is_none() || is_harmed(&result))
            {
                found = Some((index, result));
                sweep.brakes.has_failed.store(true, Ordering::Relaxed);
            }
        });
        self.deadline = None;
        self.brakes.has_failed.store(had_failed, Ordering::Relaxed);

        if let Some((index, _)) = found {
            sessions.swap_remove(index);
        }
        if let Some(report) = &self.plan.sessions {
            // A file that stays only takes up room.
            report.clear(&Vec::from_iter(sessions.iter().map(String::as_str))).ok();
        }
        found
    }
}
