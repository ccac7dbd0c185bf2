//! Makes the runs without faults, and then all tries.
//!
//! A try whose fault never fires is made once more, alone. A second miss is a warning, or makes the test inconclusive
//! if no other fault of its kind fired. The kind is the first word of the name, such as `zombie`.

mod adapt;
mod deeper;
mod forecast;
mod repetition;
mod schedule;

use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use trial_node::Span;
use trial_process::WriteKind;
use trial_promises::HarmKind;
use trial_reports::Reservation;
use trial_reports::app::{PlannedTry, TestRecord, TryOutcome, TryRecord};
use trial_sorted::{SortedMap, SortedSet};
use trial_world::WorldConfig;

use crate::attempt::{Attempt, Shared, attempt, blank_record};
use crate::baseline::Baseline;
use crate::input::{self, Prepared};
use crate::obstacle::{Halt, Obstacle};
use crate::pool::{self, News};
use crate::printed::LastLines;
use crate::rig::{self, Brakes, Oddity};
use crate::tries::{self, Script, Try};
use crate::verdict::{self, Coverage};
use crate::{Progress, TestPlan, chain, contrast, words};

use self::repetition::Failure;
pub use self::schedule::Schedule;
pub(crate) use self::schedule::run;

/// The tries at once for each core. A try often waits for a few milliseconds.
const JOBS_PER_CORE: usize = 2;
/// The same on the real clock, where it waits nearly all the time.
const SLOW_JOBS_PER_CORE: usize = 16;

/// One test under way.
struct Sweep<'a> {
    plan: &'a TestPlan,
    input: Vec<Prepared>,
    brakes: Brakes<'a>,
    progress: &'a mut dyn FnMut(Progress<'_>),
    records: Vec<TryRecord>,
    /// The number of tries that were begun or planned, which numbers their recordings.
    numbered: usize,
    total: Option<usize>,
    oddities: SortedSet<Oddity>,
    /// The reason why the first unfinished try broke off.
    blocked: Option<String>,
    /// The same without the name of the try.
    hindrance: Option<String>,
    /// See [`Coverage::failed_services`].
    failed_services: [bool; 3],
    /// See [`Coverage::written`].
    written: SortedSet<String>,
    /// See [`Coverage::most_changed`].
    most_changed: usize,
    /// The plan with which the first run asks to start again.
    adapted: Option<TestPlan>,
    /// See [`Schedule::Unfit`].
    why_unfit: Option<String>,
    began: Instant,
    has_forecast: bool,
    /// The end of the search or the shrinking that is under way.
    deadline: Option<Instant>,
    /// See [`Halt::Stalled`].
    stall_limit: Option<Span>,
    /// The recordings so far. Those that no record names are removed in the end.
    provisional: Vec<String>,
    failures: Vec<Failure>,
    /// See [`Obstacle::doubt`]. They outlast the sweep, and count in the one without the scheduler.
    doubts: Vec<Reservation>,
}

/// Starts again whenever the application turns out to need another plan or the real clock.
fn run_all(
    plan: &TestPlan,
    stop: &AtomicBool,
    progress: &mut dyn FnMut(Progress<'_>),
) -> Result<TestRecord, Obstacle> {
    let began = Instant::now();
    let mut plan = plan.clone();
    let mut numbered = 0;
    let mut harmed = Vec::new();
    let mut doubts = Vec::new();
    loop {
        let [has_left_clock, is_called_off] = &[false; 2].map(AtomicBool::new);
        let brakes = Brakes { stop, has_left_clock, is_called_off };
        let mut sweep =
            Sweep { began, numbered, doubts: doubts.clone(), ..Sweep::new(&plan, brakes, &mut *progress)? };
        let judged = sweep.judge(harmed.clone());
        if let Some(adapted) = sweep.adapted.take() {
            sweep.remove_unused(&sweep.provisional);
            plan = adapted;
            continue;
        }
        let blocked = sweep.hindrance.or(sweep.blocked);
        (numbered, doubts) = (sweep.numbered, sweep.doubts);

        // The skipped clock may be to blame for anything else, but harmed records are a fact.
        let tries = judged.iter().flat_map(|record| &record.tries);
        harmed = tries.filter(|it| it.outcome == TryOutcome::Harmed).cloned().collect();
        let why = judged.as_ref().err().map(|obstacle| obstacle.what.clone()).or(blocked);
        if let Some(why) = why
            && plan.takes_turns()
            && !judged.as_ref().is_ok_and(|record| record.leading.is_some())
            && !stop.load(Ordering::Relaxed)
        {
            let why = why.lines().next().unwrap_or_default().trim_end_matches('.').to_owned();
            // Real brokers need another clock too.
            if plan.real.is_some() {
                return Err(Obstacle::new(why));
            }
            if judged.is_ok_and(|record| record.tries.len() > 1) {
                progress(Progress::Note(&format!("the test starts again without the scheduler: {why}")));
            }
            plan.schedule = Schedule::Unfit(why);
            continue;
        }
        if !has_left_clock.load(Ordering::Relaxed) {
            return judged;
        }

        progress(Progress::Note(
            "some waits of the application do not follow the skipped clock, so the test starts again on the real one; \
             some test cases take a minute or two",
        ));
        plan.speed = 1;
    }
}

pub(crate) fn list(
    plan: &TestPlan,
    stop: &AtomicBool,
    progress: &mut dyn FnMut(Progress<'_>),
) -> Result<Vec<PlannedTry>, Obstacle> {
    let [has_left_clock, is_called_off] = &[false; 2].map(AtomicBool::new);
    let mut sweep = Sweep::new(plan, Brakes { stop, has_left_clock, is_called_off }, &mut *progress)?;
    let first = sweep.first_run().and_then(|first| Baseline::of_first(plan, &first).map_err(Halt::Blocked));
    let baseline = match (first, sweep.adapted) {
        (Ok(baseline), _) => baseline,
        (Err(_), _) if stop.load(Ordering::Relaxed) => {
            return Err(Obstacle::new("stopped before the test cases were known"));
        }
        (Err(Halt::Blocked(_)), _) if plan.takes_turns() => {
            return list(&TestPlan { schedule: Schedule::Off, ..plan.clone() }, stop, progress);
        }
        (Err(Halt::Blocked(obstacle)), _) => return Err(obstacle),
        (Err(_), adapted) => {
            return list(&adapted.unwrap_or_else(|| TestPlan { speed: 1, ..plan.clone() }), stop, progress);
        }
    };

    let selected = tries::select(tries::all(plan, &baseline), plan)?;
    Ok(selected.into_iter().map(|it| PlannedTry { about: words::about(plan, &it), name: it.name }).collect())
}

fn jobs(plan: &TestPlan, baseline: &Baseline) -> usize {
    let cores = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
    let per_core = if baseline.is_slow { SLOW_JOBS_PER_CORE } else { JOBS_PER_CORE };
    plan.jobs.map_or((cores * per_core).min(32), NonZeroUsize::get)
}

impl<'a> Sweep<'a> {
    fn new(
        plan: &'a TestPlan,
        brakes: Brakes<'a>,
        progress: &'a mut dyn FnMut(Progress<'_>),
    ) -> Result<Sweep<'a>, Obstacle> {
        tries::spelled_out(plan)?;
        let now_ms = match plan.takes_turns() {
            true => WorldConfig::new(0).wall_start_ms,
            // Input that lies within one second never closes a window by chance.
            false => rig::wall_clock_ms() / 1000 * 1000,
        };
        Ok(Sweep {
            plan,
            input: input::prepare(plan, now_ms)?,
            brakes,
            progress,
            records: Vec::new(),
            numbered: 0,
            total: None,
            blocked: None,
            hindrance: None,
            failed_services: [false; 3],
            written: SortedSet::new(),
            most_changed: 0,
            adapted: None,
            why_unfit: if let Schedule::Unfit(why) = &plan.schedule { Some(why.clone()) } else { None },
            began: Instant::now(),
            has_forecast: false,
            deadline: None,
            stall_limit: None,
            provisional: Vec::new(),
            failures: Vec::new(),
            doubts: Vec::new(),
            oddities: SortedSet::new(),
        })
    }

    /// Makes all tries, and sums them up together with `earlier` ones.
    fn judge(&mut self, earlier: Vec<TryRecord>) -> Result<TestRecord, Obstacle> {
        let plan = self.plan;
        let learned = self.first_run().and_then(|first| self.learn_from(first));
        self.records.extend(earlier);
        let (baseline, may_overlap) = match learned {
            Ok(learned) => learned,
            Err(Halt::Blocked(obstacle)) if !obstacle.is_inconclusive => return Err(obstacle),
            Err(halt) => {
                if let Halt::Blocked(obstacle) = halt {
                    self.blocked = Some(obstacle.to_string());
                }
                return Ok(verdict::without_baseline(
                    plan,
                    std::mem::take(&mut self.records),
                    self.blocked.clone(),
                ));
            }
        };

        if !plan.takes_turns() {
            self.records[0].reservations.extend(self.doubts.iter().cloned());
        }

        let all = tries::all(plan, &baseline);
        let selected = tries::select(all.clone(), plan)?;
        let in_order = |order: u64| selected.iter().map(move |it| Try { order, ..it.clone() });
        let mut orders = plan.selection.orders.clone();
        let selected_first = Vec::from_iter(orders.next().into_iter().flat_map(in_order));
        self.total = Some(self.records.len() + selected.len());
        let jobs = if may_overlap { jobs(plan, &baseline) } else { 1 };
        let control_run =
            self.records.first().map_or(Duration::ZERO, |first| Duration::from_nanos(first.wall_ns));
        if control_run > forecast::SLOW_RUN {
            self.forecast(&selected, control_run / jobs as u32);
        }
        self.try_all(&selected_first, &baseline, jobs);

        // One order that passes proves little about a race.
        let is_green = self.blocked.is_none() && verdict::leading(&self.records).is_none();
        if is_green && !orders.is_empty() {
            let later = Vec::from_iter(orders.flat_map(in_order));
            self.total = Some(self.records.len() + later.len());
            self.try_all(&later, &baseline, jobs);
        }

        let is_whole = !self.brakes.are_on() || self.total == Some(self.records.len());
        let search = self.go_deeper(&selected_first, &baseline, jobs);
        let repetition = self.repeat_failure(&baseline);
        self.remove_unused(&self.provisional);

        let coverage = Coverage {
            baseline: &baseline,
            left_out: all.iter().filter(|it| selected.iter().all(|chosen| chosen.name != it.name)).count(),
            failed_services: self.failed_services,
            written: &self.written,
            most_changed: self.most_changed,
            oddities: &self.oddities,
            blocked: self.blocked.clone(),
            is_whole: is_whole && !(search.is_some() && self.brakes.stop.load(Ordering::Relaxed)),
            search,
        };
        let record = verdict::of(plan, std::mem::take(&mut self.records), &coverage);
        Ok(TestRecord { repetition, why_real_clock: self.why_unfit.clone(), ..record })
    }

    /// Makes the first run without faults. It stops the sweep if that has to start again with another plan.
    fn first_run(&mut self) -> Result<Attempt, Halt> {
        let plan = self.plan;
        let first = self.alone(&Script::Calm { is_varied: false }.with_seed(plan.selection.seed), None)?;
        if let Schedule::On(scouted) = &plan.schedule
            && !scouted.agrees_with(&first)
        {
            return Err(Halt::because("it gave other results under the scheduler"));
        }

        // The scout has found all that the plan needs, and a change now would only hide a difference.
        let may_adapt = !plan.takes_turns() || plan.real.is_some();
        if may_adapt && let Some((plan, note)) = adapt::adapted(plan, &first.findings) {
            (self.progress)(Progress::Note(&note));
            self.adapted = Some(plan);
            return Err(Halt::Stopped);
        }

        if matches!(plan.schedule, Schedule::Wanted) {
            let baseline = Baseline::of_first(plan, &first).map_err(Halt::Blocked)?;
            match schedule::choose(plan, &first, &baseline) {
                Schedule::Unfit(why) => self.why_unfit = Some(why),
                schedule => {
                    self.adapted = Some(TestPlan { schedule, ..plan.clone() });
                    return Err(Halt::Stopped);
                }
            }
        }
        Ok(first)
    }

    /// Makes the other runs without faults. Also returns whether tries can run side by side.
    fn learn_from(&mut self, first: Attempt) -> Result<(Baseline, bool), Halt> {
        let seed = self.plan.selection.seed;
        let [plain, varied] = [false, true].map(|is_varied| Script::Calm { is_varied }.with_seed(seed));
        let baseline = Baseline::of_first(self.plan, &first).map_err(Halt::Blocked)?;
        self.keep(first.record.clone());
        if baseline.is_slow && self.plan.speed > 1 {
            let reason = baseline.why_real_clock.map(|why| format!(": {why}")).unwrap_or_default();
            (self.progress)(Progress::Note(&format!(
                "the application's clock cannot be sped up, so some test cases take a minute or two{reason}"
            )));
        }

        // Two at once show whether they get in each other's way, through a port or a file.
        let tries_overlap = !self.plan.has_fixed_address()
            && self.plan.jobs.map_or(!rig::shares_state(self.plan), |jobs| jobs.get() > 1);
        if tries_overlap {
            let mut pair = SortedMap::new();
            self.make(&[varied.clone(), plain], Some(&baseline), 2, |_, index, result| {
                drop(pair.insert(index, result))
            });
            if let (Some(Ok(second)), Some(Ok(third))) = (pair.remove(&0), pair.remove(&1))
                && [&second, &third].iter().all(|run| {
                    run.findings.caught.stall.is_none() && run.seen.crashes() <= first.seen.crashes()
                })
                && baseline.confirmed(self.plan, &first, &third).is_ok()
                && let Ok(confirmed) = baseline.confirmed(self.plan, &first, &second)
            {
                self.keep(second.record);
                self.keep(third.record);
                return Ok((confirmed, true));
            }
        }

        let second = self.alone(&varied, Some(&baseline))?;
        let confirmed = baseline.confirmed(self.plan, &first, &second).map_err(Halt::Blocked)?;
        self.keep(second.record);
        if tries_overlap {
            let note = "two copies of the application disturb each other, so the test cases run one by one; give each its own \
                        ports, and keep files in $TRIAL_DIR or add --own-folder";
            (self.progress)(Progress::Note(note));
        }
        Ok((confirmed, false))
    }

    fn alone(&mut self, it: &Try, baseline: Option<&Baseline>) -> Result<Attempt, Halt> {
        let mut made = Err(Halt::Stopped);
        self.make(std::slice::from_ref(it), baseline, 1, |_, _, result| made = result);
        made
    }

    fn try_all(&mut self, tries: &[Try], baseline: &Baseline, jobs: usize) {
        let (known, began) = (self.records.len(), Instant::now());
        let mut made = SortedMap::new();
        let mut doubtful = Vec::new();
        let is_undisturbed = jobs == 1 || self.plan.takes_turns();
        self.make(tries, Some(baseline), jobs, |sweep, index, result| match result {
            Ok(attempt) if attempt.record.outcome != TryOutcome::Stuck || is_undisturbed => {
                sweep.keep(attempt.record.clone());
                made.insert(index, attempt.record);
                // Tries that run side by side end together, so only whole sets of them tell the pace.
                if made.len() % jobs == 0 && made.len() < tries.len() / 2 {
                    sweep.forecast(tries, began.elapsed() / made.len() as u32);
                }
            }
            Err(Halt::Stopped) => {}
            result => doubtful.push((index, result)),
        });

        // Tries beside it may have been to blame, so it is made again alone, unless the verdict is red anyway.
        for (index, mut result) in doubtful {
            if !self.plan.takes_turns()
                && self.blocked.is_none()
                && !made.values().any(|record| record.outcome.is_failure())
            {
                result = self.alone(&tries[index], Some(baseline));
            }
            let record = match result {
                Ok(attempt) => attempt.record,
                Err(Halt::Stopped | Halt::Stalled) => continue,
                Err(Halt::Blocked(obstacle)) => self.unfinished(&tries[index], obstacle),
            };
            self.keep(record.clone());
            made.insert(index, record);
        }

        // A file that was written once need not be written again, as a cache or a log is not. Only an output counts.
        let may_be_output = |it: &Try| {
            self.plan.sink.command.is_some() && !baseline.writes[it.target].has(WriteKind::Database)
        };
        made.retain(|index, record| {
            record.outcome != TryOutcome::Missed
                || may_be_output(&tries[*index])
                || tries[*index].script.write().is_none_or(|aim| aim.kind != WriteKind::File)
        });

        self.repeat_missed(tries, baseline, &mut made);
        self.make_twin(tries, baseline, &mut made);
        let mut made = Vec::from_iter(made.into_iter().map(|(index, record)| (&tries[index], record)));
        contrast::refine(self.plan, baseline, &mut made);
        self.records.truncate(known);
        self.records.extend(made.into_iter().map(|(_, record)| record));
    }

    /// Gives each fault that never fired a second chance, since the application's timing or a try beside it may be to blame.
    fn repeat_missed(&mut self, tries: &[Try], baseline: &Baseline, made: &mut SortedMap<usize, TryRecord>) {
        for (index, it) in tries.iter().enumerate() {
            if self.blocked.is_some() || made.values().any(|record| record.outcome.is_failure()) {
                return;
            }
            // In turns, the same order would only miss again.
            let it = &Try { order: it.order + u64::from(self.plan.takes_turns()), ..it.clone() };
            if made.get(&index).is_some_and(|record| verdict::is_unfired(record, made.values()))
                && let Ok(Attempt { record, .. }) = self.alone(it, Some(baseline))
            {
                if record.outcome.is_failure() {
                    self.keep(record.clone());
                }
                made.insert(index, record);
            }
        }
    }

    /// Says once if the test will take long.
    fn forecast(&mut self, tries: &[Try], each: Duration) {
        if !self.has_forecast
            && let Some(note) = forecast::note(tries, each)
        {
            self.has_forecast = true;
            (self.progress)(Progress::Note(&note));
        }
    }

    fn unfinished(&mut self, it: &Try, Obstacle { what, output, doubt, .. }: Obstacle) -> TryRecord {
        if let Some(kind) = doubt {
            self.doubts.push(kind.because(format!(
                "test case {} went wrong under the scheduler ({what}), and free runs need not meet the same order of threads",
                it.name
            )));
        }

        let why = format!("The test case {} could not be judged: {what}.", it.name);
        self.blocked.get_or_insert(why.clone());
        self.hindrance.get_or_insert(what);
        TryRecord { outcome: TryOutcome::Missed, why: Some(why), output, ..blank_record(self.plan, it) }
    }

    /// After an early end, makes the short kill that tells whether a long one failed only for its length.
    fn make_twin(&mut self, tries: &[Try], baseline: &Baseline, made: &mut SortedMap<usize, TryRecord>) {
        if !self.brakes.is_called_off.swap(false, Ordering::Relaxed) {
            return;
        }

        let failed =
            made.iter().find(|(_, record)| record.outcome.is_failure()).map(|(index, _)| &tries[*index]);
        let twin =
            failed.and_then(|failed| tries.iter().position(|it| contrast::is_twin(self.plan, failed, it)));
        if let Some(index) = twin.filter(|index| !made.contains_key(index))
            && let Ok(attempt) = self.alone(&tries[index], Some(baseline))
        {
            made.insert(index, attempt.record);
        }
        self.brakes.is_called_off.store(true, Ordering::Relaxed);
    }

    /// Makes tries, and hands each result to `take` with its index. Returns the names of their recordings.
    ///
    /// In turns, the results come in the order of the list, and none comes after a failure at which `take` has called the rest off. So the machine's
    /// pace does not decide which failure is the first.
    fn make(
        &mut self,
        tries: &[Try],
        baseline: Option<&Baseline>,
        jobs: usize,
        mut take: impl FnMut(&mut Self, usize, Result<Attempt, Halt>),
    ) -> Vec<String> {
        let sessions = Vec::from_iter(tries.iter().map(|it| self.session_name(it)));
        let Sweep { plan, stall_limit, .. } = *self;
        let input = self.input.clone();
        let job = |index: usize, oversight: rig::Oversight<'_>| {
            let session = plan.sessions.as_ref().map(|report| report.reserve(&sessions[index]));
            let session = session.transpose().map_err(Halt::because)?;
            attempt(
                Shared { plan, input: &input, oversight, stall_limit },
                &tries[index],
                baseline,
                session.as_deref(),
            )
        };

        self.provisional.extend(sessions.iter().cloned());
        let mut early = SortedMap::new();
        let (mut next, mut is_cut) = (0, false);
        let mut hand_over = |sweep: &mut Self, index: usize, result: Result<Attempt, Halt>| {
            if is_cut {
                return;
            }
            if let Ok(attempt) = &result {
                sweep.note(&tries[index], attempt);
            }

            let is_failure = result.as_ref().is_ok_and(|attempt| attempt.record.outcome.is_failure());
            let was_called_off = sweep.brakes.is_called_off.load(Ordering::Relaxed);
            take(sweep, index, result);
            is_cut = plan.takes_turns()
                && is_failure
                && !was_called_off
                && sweep.brakes.is_called_off.load(Ordering::Relaxed);
        };

        pool::run(tries.len(), jobs, self.brakes, &job, &mut |news| {
            match news {
                News::Done(index, result) if plan.takes_turns() => {
                    early.insert(index, result);
                    while let Some(result) = early.remove(&next) {
                        hand_over(self, next, result);
                        next += 1;
                    }
                }
                News::Done(index, result) => hand_over(self, index, result),
                // Before the first run has ended, an obstacle may soon say the same.
                News::Oddity(oddity, lines)
                    if (baseline.is_some()
                        || matches!(oddity, Oddity::StartsSlowly | Oddity::CleanupFails))
                        && self.oddities.insert(oddity) =>
                {
                    (self.progress)(Progress::Note(&format!(
                        "{}{}",
                        verdict::describe(oddity),
                        LastLines(&lines)
                    )));
                }
                News::Oddity(..) | News::Heartbeat => {}
            }
            match self.deadline {
                Some(deadline) if Instant::now() >= deadline => {
                    self.brakes.is_called_off.store(true, Ordering::Relaxed)
                }
                Some(_) => {}
                None => (self.progress)(Progress::Counts { done: self.records.len(), total: self.total }),
            }
        });

        // These have ended after an earlier one was stopped.
        for (index, result) in early {
            hand_over(self, index, result);
        }
        sessions
    }

    /// Keeps what the verdict needs of a try beyond its record.
    fn note(&mut self, it: &Try, Attempt { record, seen, findings }: &Attempt) {
        let changed = findings.tolerated.iter().filter(|harm| harm.kind == HarmKind::Changed);
        self.most_changed = self.most_changed.max(changed.count());
        self.written.extend(findings.conducts.iter().flat_map(|conduct| conduct.written().cloned()));
        self.failed_services =
            std::array::from_fn(|kind| self.failed_services[kind] || seen.failed_services[kind]);

        if let Some(trace_hash) = record.trace_hash.clone()
            && record.outcome.is_failure()
        {
            self.failures.push(Failure { it: it.clone(), trace_hash, transcript: seen.transcript.clone() });
        }
    }

    fn session_name(&mut self, it: &Try) -> String {
        self.numbered += 1;
        // The steps of a chain can be too many for the name of a file.
        let name = if it.name.contains(chain::PREFIX) { "chain" } else { &it.name };
        format!("tries/{:02}-{}.trial", self.numbered, name.replace([':', '/'], "-"))
    }

    fn keep(&mut self, record: TryRecord) {
        if self.plan.selection.fails_fast && record.outcome.is_failure() {
            self.brakes.is_called_off.store(true, Ordering::Relaxed);
        }
        (self.progress)(Progress::Tried(&record));
        self.records.push(record);
    }
}
