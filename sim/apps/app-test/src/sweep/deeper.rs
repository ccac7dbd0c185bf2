//! Goes on after the default tries: searches with chains until `--for` is over, and shrinks a chain that fails.
//!
//! The search builds on the chains after which the application sent or logged something new. After a failure, it goes
//! on without one of the steps that the failure needs.
//!
//! A search ends after eight failures, or after the first with `--fail-fast`. It is skipped if a default try has
//! already shown a mistake.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use trial_node::Span;
use trial_reports::app::{SearchRecord, TryOutcome, TryRecord};
use trial_sorted::SortedMap;

use super::Sweep;
use crate::attempt::Attempt;
use crate::baseline::Baseline;
use crate::chain::{Chain, Repertoire, Search, Verb};
use crate::mistake::Mistake;
use crate::obstacle::Halt;
use crate::tries::{Script, Try};
use crate::{Progress, verdict};

/// The chains that are drawn at once, for each job. More keep the cores busier, and fewer let the search learn sooner.
const DRAWN_PER_JOB: usize = 6;

/// The real time after which shrinking settles for what it has.
const SHRINK_TIME_MAX: Duration = Duration::from_secs(60);

/// A deadline that only a single try which hangs would reach.
pub(super) const NO_LIMIT: Duration = Duration::from_secs(600);

/// The number of orders under which a shorter chain is tried if its threads stall, since a race needs luck.
const RACE_ORDERS: u64 = 4;
/// The same for the round that is known to have done the harm.
const GUILTY_ORDERS: u64 = 40;

/// While shrinking, a stall of this length is taken to last. It is past the usual timeouts of requests and sessions.
const STALL_ENOUGH: Span = Span::from_secs(100);

/// The number of failures after which the search has given the user enough to do.
const FAILURES_MAX: usize = 8;

type Tried = Result<Attempt, Halt>;

/// Returns what two tries must share to fail in the same way.
pub(super) fn symptom(record: &TryRecord) -> (TryOutcome, Option<&'static str>) {
    (record.outcome, record.harms.first().map(|harm| harm.kind))
}

/// Lists the chains that may fail as this one has under `order`, each with an order, the most promising first.
fn candidates(chain: &Chain, order: u64) -> Vec<(Chain, u64)> {
    if !chain.has(Verb::Stall) {
        return chain.smaller().into_iter().map(|it| (it, order)).collect();
    }

    // Once no beginning fails, the last round is the one that does the harm.
    let mut all = Vec::from_iter(chain.beginnings().map(|it| (it, order)));
    if let [_, .., last] = &chain.rounds[..] {
        all.extend((order..order + GUILTY_ORDERS).map(|order| (Chain::new(vec![last.clone()]), order)));
    }
    for order in order..order + RACE_ORDERS {
        all.extend(chain.smaller().into_iter().map(|it| (it, order)));
    }
    all
}

impl Sweep<'_> {
    /// Finds out which steps of a failed default chain matter. Then it searches, unless a mistake would fail every chain.
    pub(super) fn go_deeper(
        &mut self,
        made: &[Try],
        baseline: &Baseline,
        jobs: usize,
    ) -> Option<SearchRecord> {
        let mut shrunk = None;
        if let Some(index) = verdict::leading(&self.records).filter(|_| self.plan.real.is_none())
            && let Some(it) = made.iter().find(|it| it.name == self.records[index].name)
            && let Script::Chain(chain @ Chain { about: Some(_), .. }) = &it.script
            && let Some((chain, record)) =
                self.shrink(it, chain.clone(), &self.records[index].clone(), baseline, jobs)
        {
            self.records.insert(index, record);
            shrunk = Some(chain);
        }

        // On the JVM, the default tries alone may take all the time.
        let time = Duration::from_nanos(self.plan.selection.search_for?.0);
        let deadline = (self.began + time).max(Instant::now() + time / 2);
        let has_mistake =
            self.records.iter().flat_map(|it| &it.mistake).any(|name| *name != Mistake::ClientBug.name());
        if has_mistake {
            (self.progress)(Progress::Note(
                "there is no search, because the default test cases have shown a mistake",
            ));
        }
        (!has_mistake && !self.brakes.are_on())
            .then(|| self.search(baseline, jobs, deadline, shrunk.as_ref()))
    }

    /// There may be thousands of tries, so it keeps only the failed ones, and that with the longest stall.
    fn search(
        &mut self,
        baseline: &Baseline,
        jobs: usize,
        deadline: Instant,
        known: Option<&Chain>,
    ) -> SearchRecord {
        let plan = self.plan;
        let apps = (0..plan.apps.len()).filter(|app| !plan.apps[*app].is_mock);
        let mut searches = SortedMap::from_iter(
            apps.clone().map(|app| (app, Search::new(Repertoire { plan, baseline, app }))),
        );
        known.into_iter().for_each(|chain| searches.values_mut().for_each(|search| search.avoid(chain)));

        (self.progress)(Progress::Searching {
            tries: 0,
            left: deadline.saturating_duration_since(Instant::now()),
        });
        let mut summary = SearchRecord::default();
        let mut slowest = TryRecord::default();
        let mut turns = apps.cycle().zip(*plan.selection.orders.start()..);
        let records_max = self.records.len() + FAILURES_MAX;

        while Instant::now() < deadline
            && !self.brakes.are_on()
            && self.blocked.is_none()
            && self.records.len() < records_max
        {
            let tries =
                Vec::from_iter(turns.by_ref().take(jobs * DRAWN_PER_JOB).filter_map(|(app, number)| {
                    let it = Script::Chain(searches.get_mut(&app)?.draw()).aimed_at(plan, app);
                    Some(Try { order: number, ..it })
                }));

            let found = self.first_that(&tries, baseline, jobs, deadline, &mut |sweep, index, result| {
                let Ok(Attempt { record, seen, .. }) = result else { return true };
                searches
                    .entry(tries[index].target)
                    .and_modify(|search| search.learn(&seen.played, &seen.reactions));
                if record.outcome == TryOutcome::Held && record.longest_stall_ns >= slowest.longest_stall_ns {
                    // The search chose these steps, so the user counts on none of them.
                    slowest = TryRecord { session: None, reservations: Vec::new(), ..record.clone() };
                }

                summary.tries += 1;
                summary.rounds += seen.played.len() as u64;
                let left = deadline.saturating_duration_since(Instant::now());
                (sweep.progress)(Progress::Searching { tries: summary.tries, left });
                record.outcome.is_failure()
            });

            let Some((it, result)) = found.map(|(index, result)| (&tries[index], result)) else { continue };
            let trouble = match &result {
                Err(Halt::Blocked(obstacle)) => format!("broke off ({})", obstacle.what),
                _ => "stalled".to_owned(),
            };
            match self.follow_up(it, result, baseline, jobs) {
                Some((chain, record)) => {
                    searches.entry(it.target).and_modify(|search| search.avoid(&chain));
                    self.keep(record);
                }
                None if self.brakes.are_on() => {}
                None => summary.unconfirmed.push(format!(
                    "a test case {trouble}, but not when it was repeated: --only {} --seed {} --orders {order}-{order}",
                    it.name, it.seed, order = it.order
                )),
            }
        }

        self.records.extend((slowest.outcome == TryOutcome::Held).then_some(slowest));
        summary
    }

    /// Returns the failure to report. Harmed records are a fact. Any other trouble counts only if it shows again in a try that
    /// runs alone, since the tries beside it may have been to blame.
    fn follow_up(
        &mut self,
        it: &Try,
        result: Tried,
        baseline: &Baseline,
        jobs: usize,
    ) -> Option<(Chain, TryRecord)> {
        if let Ok(Attempt { record, seen, .. }) = result {
            // A step that never fired has still moved the threads.
            let played = match &it.script {
                Script::Chain(chain) if chain.has(Verb::Stall) => chain.clone(),
                _ => Chain::new(seen.played),
            };
            let shrunk = self.shrink(it, played.clone(), &record, baseline, jobs);
            if shrunk.is_some() || record.outcome == TryOutcome::Harmed {
                return shrunk.or(Some((played, record)));
            }
        }

        match self.alone(it, Some(baseline)) {
            Ok(Attempt { record, seen, .. }) => {
                record.outcome.is_failure().then(|| (Chain::new(seen.played), record))
            }
            Err(Halt::Blocked(obstacle)) => Some((Chain::new(Vec::new()), self.unfinished(it, obstacle))),
            Err(Halt::Stopped | Halt::Stalled) => None,
        }
    }

    /// Looks for the shortest part of a chain that fails in the same way.
    fn shrink(
        &mut self,
        it: &Try,
        whole: Chain,
        failed: &TryRecord,
        baseline: &Baseline,
        jobs: usize,
    ) -> Option<(Chain, TryRecord)> {
        let plan = self.plan;
        let like = |(chain, order): &(Chain, u64)| Try {
            seed: it.seed,
            order: *order,
            ..Script::Chain(chain.clone()).aimed_at(plan, it.target)
        };
        let fails = |result: &Tried| match result {
            Ok(attempt) => symptom(&attempt.record) == symptom(failed),
            Err(halt) => matches!(halt, Halt::Stalled),
        };

        let deadline = Instant::now() + SHRINK_TIME_MAX;
        let mut held = Vec::new();
        let mut path: Vec<((Chain, u64), Option<TryRecord>)> = Vec::new();
        self.stall_limit = (failed.outcome == TryOutcome::Stuck)
            .then(|| plan.timing.max_stall.unwrap_or(STALL_ENOUGH + baseline.lull));
        loop {
            let (chain, order) =
                path.last().map_or((&whole, it.order), |((chain, order), _)| (chain, *order));
            (self.progress)(Progress::Shrinking { steps: chain.steps().count() });
            let mut smaller = candidates(chain, order);
            smaller.retain(|chain| !held.contains(chain));

            let tries = Vec::from_iter(smaller.iter().map(like));
            let found = self.first_that(&tries, baseline, jobs, deadline, &mut |_, index, result| {
                held.extend((!fails(result)).then(|| smaller[index].clone()));
                fails(result)
            });
            let Some((index, result)) = found else { break };
            let harmed = result
                .ok()
                .map(|attempt| attempt.record)
                .filter(|record| record.outcome == TryOutcome::Harmed);
            path.push((smaller.swap_remove(index), harmed));
        }
        self.stall_limit = None;

        // A stall must hold up in a whole try that runs alone.
        path.into_iter().rev().take(2).find_map(|(chain, harmed)| {
            let deadline = Instant::now() + NO_LIMIT;
            let mut again =
                || self.first_that(&[like(&chain)], baseline, 1, deadline, &mut |_, _, result| fails(result));
            let record = harmed.or_else(|| Some(again()?.1.ok()?.record))?;
            Some((chain.0, record))
        })
    }

    /// Makes tries until one `is_wanted` or the deadline has passed. The recordings of all others are removed.
    pub(super) fn first_that(
        &mut self,
        tries: &[Try],
        baseline: &Baseline,
        jobs: usize,
        deadline: Instant,
        is_wanted: &mut dyn FnMut(&mut Self, usize, &Tried) -> bool,
    ) -> Option<(usize, Tried)> {
        let was_called_off = self.brakes.is_called_off.swap(false, Ordering::Relaxed);
        let is_harmed = |result: &Tried| result.as_ref().is_ok_and(|it| !it.record.harms.is_empty());
        let mut found = None;

        self.deadline = Some(deadline);
        let mut sessions = self.make(tries, Some(baseline), jobs, |sweep, index, result| {
            // Two may end at once, and a stall must not hide harm.
            if !matches!(result, Err(Halt::Stopped))
                && is_wanted(sweep, index, &result)
                && (found.is_none() || is_harmed(&result))
            {
                found = Some((index, result));
                sweep.brakes.is_called_off.store(true, Ordering::Relaxed);
            }
        });
        self.deadline = None;
        self.brakes.is_called_off.store(was_called_off, Ordering::Relaxed);

        // A search makes thousands, so they go at once.
        self.provisional.truncate(self.provisional.len() - sessions.len());
        if let Some((index, _)) = found {
            self.provisional.push(sessions.swap_remove(index));
        }
        self.remove_unused(&sessions);
        found
    }

    /// Removes those of these recordings that no record names.
    pub(super) fn remove_unused(&self, sessions: &[String]) {
        let is_unused =
            |name: &&str| !self.records.iter().flat_map(|it| &it.session).any(|path| path.ends_with(name));
        let unused = Vec::from_iter(sessions.iter().map(String::as_str).filter(is_unused));
        if let Some(report) = self.plan.sessions.as_ref().filter(|_| !unused.is_empty()) {
            // A file that stays only takes up room.
            report.clear(&unused).ok();
        }
    }
}
