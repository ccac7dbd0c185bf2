//! Answers benchmark questions: picks the stages to run and interprets their results.
//!
//! A sweep runs each setting on new topics. A value that is listed twice is a repetition, and the table pools
//! repetitions. With nothing to vary and no rate, each repetition searches for the highest rate. A sweep that is
//! stopped names no winner. A simulated comparison of codecs that has no rate takes 5,000 records/s.
//!
//! If producers have a quota, a search finds the highest rate that is not throttled, and measures each rate for at
//! least 11 s.

use trial_node::Span;
use trial_reports::words::{self};
use trial_reports::{BenchRun, RunState};
use trial_runner::Member;
use trial_text::format::{count, counted, precise_span};
use trial_workloads::{Pace, Rate};
use trial_world::World;

use crate::answer::{Terms, latencies, merged, peak, throughput, was_reached};
use crate::cost;
use crate::highest_rate::{HighestRate, is_over_quota};
use crate::load::Properties;
use crate::session::{BenchSession, BenchStage, End, ProgressListener, SessionError, StageRunner, worse};
use crate::trade_off::{self, Goal};
use crate::verdict::{carried, sweep_headline};

/// The question that a benchmark should answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BenchQuestion {
    /// Latency under the configured load.
    Latency,
    /// The highest sustained rate, and the latency at half that rate.
    HighestRate {
        /// A rate only counts if its p99 produce latency is within this limit.
        p99: Option<Span>,
    },
    /// The cheapest of several settings that meets a goal.
    Sweep {
        /// The settings in the order of their runs, with repetitions.
        variants: Vec<Variant>,
        /// The goal.
        goal: Goal,
    },
    /// The time to send or read a number of records, as Kafka's own tools measure it.
    Count(Count),
    /// The time consumers need to drain a backlog, and the effect on producers.
    Backlog {
        /// The time for which the backlog builds up.
        after: Span,
    },
}

impl BenchQuestion {
    /// Returns the number of runs needed; an estimate for a rate search.
    pub fn runs(&self) -> u64 {
        match self {
            BenchQuestion::Latency => 2,
            BenchQuestion::Backlog { .. } => 2,
            BenchQuestion::HighestRate { .. } => 9,
            BenchQuestion::Sweep { variants, .. } => variants.len() as u64,
            BenchQuestion::Count(_) => 1,
        }
    }
}

/// One setting of a sweep.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Variant {
    /// The name of its runs.
    pub name: String,
    /// All that it varies, as the report shows it.
    pub varied: Properties,
    /// The producer configs among that.
    pub producer: Properties,
    /// The consumer configs.
    pub consumer: Properties,
}

/// A measurement that ends after a number of records, and has no warm-up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Count {
    /// The number; `None` to read all that there is.
    pub records: Option<u64>,
    /// True if consumers read them alone. The load's producers, if it has any, first fill the topic.
    pub reads: bool,
    /// Consumers give up after this time without a record.
    pub patience: Span,
    /// The longest time to measure.
    pub most: Option<Span>,
}

/// An answer and the runs behind it.
#[derive(Clone, Debug, PartialEq)]
pub struct BenchAnswer {
    /// The question, in a few words.
    pub question: String,
    /// The answer, in one sentence.
    pub answer: String,
    /// The runs, in order.
    pub runs: Vec<BenchRun>,
    /// Index of the run that the answer refers to.
    pub best: Option<usize>,
}

impl BenchAnswer {
    /// Returns true if all runs that the `question` calls for have come to their end.
    pub fn is_complete(&self, question: &BenchQuestion) -> bool {
        let planned = if let BenchQuestion::Sweep { variants, .. } = question { variants.len() } else { 1 };
        self.runs.len() >= planned && self.runs.iter().all(|run| run.state != RunState::Interrupted)
    }

    /// Recommends one of the settings that `runs` have measured. Also returns the runs in a tie, with the best first.
    pub fn of_sweep(runs: Vec<BenchRun>, goal: Goal) -> (BenchAnswer, Vec<usize>) {
        let pooled = trial_reports::pooled(&runs);
        let choice = trade_off::choices(&pooled, goal).into_iter().next().unwrap_or_default();
        let first_run = |pool: &usize| runs.iter().position(|run| run.name == pooled[*pool].name);
        let mut leaders = Vec::from_iter(choice.leaders.iter().filter_map(first_run));
        if trade_off::lost_by_pause(&pooled, goal).is_some() {
            leaders.clear();
        }
        let mut best = leaders.first().copied();
        if leaders.len() == 1 {
            leaders.clear();
        }

        let names = Vec::from_iter(runs.first().iter().flat_map(|run| run.varied.keys().cloned()));
        let (question, answer) = match &pooled[..] {
            [only] if names.is_empty() && goal.is_searched_by(only) => {
                best = was_reached(only).then_some(0);
                ("the highest sustained rate".to_owned(), repeated_search(&runs, only, goal))
            }
            [only] if names.is_empty() => {
                best = Some(0);
                ("record latency".to_owned(), latencies(only, Terms::KAFKA))
            }
            _ if names == ["compression.type"] => {
                ("the best codec for these records".to_owned(), sweep_headline(&pooled, goal))
            }
            _ => (format!("the effect of {}", names.join(", ")), sweep_headline(&pooled, goal)),
        };
        (BenchAnswer { question, answer, runs, best }, leaders)
    }
}

/// Sums up several searches for the highest rate. Each of the `runs` is the result of one.
fn repeated_search(runs: &[BenchRun], pooled: &BenchRun, goal: Goal) -> String {
    let within = goal.within();
    let found = Vec::from_iter(runs.iter().filter(|run| was_reached(run)));
    let searches = if runs.len() == 1 { "1 search".to_owned() } else { format!("{} searches", runs.len()) };
    if !was_reached(pooled) {
        return format!("{} of {searches} found a rate that the cluster sustains{within}.", found.len());
    }

    let rates = || found.iter().map(|run| throughput(run).records_per_s());
    let [low, high] = [rates().fold(f64::INFINITY, f64::min), rates().fold(0.0, f64::max)].map(words::rate);
    let range = if low == high { low } else { format!("{low} to {high}") };
    format!("The cluster sustains up to {}{within}. {searches} found {range}.", carried(pooled))
}

impl BenchSession<World<Member>> {
    /// Runs the stages needed to answer `question` on a simulated cluster.
    ///
    /// # Errors
    /// [`SessionError`].
    pub fn ask(
        &mut self,
        question: &BenchQuestion,
        reuse: bool,
        progress: &mut dyn ProgressListener,
    ) -> Result<BenchAnswer, SessionError> {
        ask(self, question, reuse, progress)
    }
}

/// Runs the stages needed to answer `question`.
///
/// # Errors
/// [`SessionError`].
pub fn ask(
    session: &mut dyn StageRunner,
    question: &BenchQuestion,
    reuse: bool,
    progress: &mut dyn ProgressListener,
) -> Result<BenchAnswer, SessionError> {
    let mut answer = run_stages(session, question, reuse, progress)?;
    for run in &mut answer.runs {
        run.cost = run.cost.or_else(|| cost::of_real(run, session.loads()));
    }
    Ok(match question {
        BenchQuestion::Sweep { goal, .. } => BenchAnswer::of_sweep(answer.runs, *goal).0,
        _ => answer,
    })
}

fn run_stages(
    session: &mut dyn StageRunner,
    question: &BenchQuestion,
    reuse: bool,
    progress: &mut dyn ProgressListener,
) -> Result<BenchAnswer, SessionError> {
    let paces: Vec<Pace> = session.loads().iter().map(|load| load.pace.clone()).collect();
    let base_stage = BenchStage { paces, consumes: true, reuse, ..BenchStage::default() };
    let no_acks =
        session.loads().iter().any(|load| load.producer.get("acks").is_some_and(|acks| acks == "0"));
    let terms = if no_acks { Terms::NO_ACKS } else { Terms::KAFKA };

    match question {
        BenchQuestion::Latency => {
            let cycle = base_stage.paces.iter().filter_map(cycle).max();
            let run = match cycle {
                None => session.run(&base_stage, progress)?,
                Some(cycle) => {
                    settle(session, &base_stage, progress)?;
                    session.run_stage(&base_stage, Span::ZERO, End::After(cycle), progress)?
                }
            };

            let mut answer = session.excess_answer(&run).unwrap_or_else(|| latencies(&run, terms));
            answer.extend(cycle.and_then(|_| peak(&run)).map(|peak| format!(" {peak}")));
            Ok(BenchAnswer { question: "record latency".to_owned(), answer, runs: vec![run], best: Some(0) })
        }
        BenchQuestion::HighestRate { p99 } => {
            let search = highest_rate(session, base_stage, *p99, progress)?;
            Ok(search.answer(terms, progress.is_interrupted()))
        }
        BenchQuestion::Sweep { variants, .. } => {
            let runs = all(session, &base_stage, variants, progress)?;
            Ok(BenchAnswer { question: String::new(), answer: String::new(), runs, best: None })
        }
        BenchQuestion::Count(count) if count.reads => read(session, &base_stage, *count, progress),
        BenchQuestion::Count(count) => send(session, &base_stage, *count, progress),
        BenchQuestion::Backlog { after } => backlog(session, &base_stage, *after, progress),
    }
}

/// The time over which brokers average a client's rate: the defaults of `quota.window.num` and
/// `quota.window.size.seconds`.
const QUOTA_WINDOW: Span = Span::from_secs(11);

/// Runs the stages of a search.
fn highest_rate(
    session: &mut dyn StageRunner,
    base_stage: BenchStage,
    p99: Option<Span>,
    progress: &mut dyn ProgressListener,
) -> Result<HighestRate, SessionError> {
    // A simulation costs what its records cost, so it does not wait for the consumers under a full load.
    let is_simulated = progress.cpu_ns().is_none();
    if is_simulated && session.loads().iter().any(|load| !load.groups.is_empty()) {
        settle(session, &base_stage, progress)?;
    }

    let unthrottled = session.run(&HighestRate::unthrottled(&base_stage), progress)?;
    let mut was_over_quota = is_over_quota(&unthrottled);
    let mut search = HighestRate::new(base_stage, p99, unthrottled);
    // Simulated machines nearly always sustain their peak. Real ones vary too much.
    if is_simulated {
        search.try_peak_first();
    }

    let mut timing = session.timing();
    while let Some(stage) = search.next_stage() {
        // A run must not pay for the one before it, nor end before its own excess shows.
        if was_over_quota {
            progress.status("waiting for the quota to recover");
            session.rest(QUOTA_WINDOW, progress)?;
            timing.measured = timing.measured.max(QUOTA_WINDOW);
        }

        let run = session.run_stage(&stage, timing.warmup_max, End::AtLeast(timing.measured), progress)?;
        was_over_quota = is_over_quota(&run);
        search.record(run);
    }
    Ok(search)
}

/// Time allowed for consumers to join their groups.
const JOIN_TIME: Span = Span::from_secs(8);

/// Sends a trickle until some record is acknowledged and the consumers have joined, since a varying rate is
/// measured from start to end.
fn settle(
    session: &mut dyn StageRunner,
    base_stage: &BenchStage,
    progress: &mut dyn ProgressListener,
) -> Result<(), SessionError> {
    let interval = session.timing().interval;
    let (name, warmup_max, length) = if session.loads().iter().all(|load| load.groups.is_empty()) {
        // Any warm-up lasts until the first acknowledgement, however late that comes.
        ("producers start", interval, interval)
    } else {
        ("consumers join", Span::ZERO, JOIN_TIME)
    };

    let paces = vec![Pace::Steady(Rate::per_second(100)); base_stage.paces.len()];
    let trickle = BenchStage { name: name.to_owned(), paces, ..base_stage.clone() };
    session.run_stage(&trickle, warmup_max, End::After(length), progress)?;
    session.await_assignment(progress)
}

/// The time to measure if the rate changes. A cycle runs on through its first stage again, so that the
/// recovery from a burst counts.
fn cycle(pace: &Pace) -> Option<Span> {
    let (stages, recovery) = match pace {
        Pace::Stages(stages) => (stages, None),
        Pace::Cycle(stages) => (stages, stages.first()),
        Pace::Steady(_) | Pace::Unlimited => return None,
    };
    Some(stages.iter().chain(recovery).fold(Span::ZERO, |sum, stage| sum + stage.length))
}

/// Runs the variants in order, stopping early if interrupted.
fn all(
    session: &mut dyn StageRunner,
    base_stage: &BenchStage,
    variants: &[Variant],
    progress: &mut dyn ProgressListener,
) -> Result<Vec<BenchRun>, SessionError> {
    let mut runs = Vec::new();
    // Codecs differ only if every batch is compressed, as a real application's would be.
    let reuse = base_stage.reuse
        && !variants.iter().flat_map(|it| it.varied.keys()).any(|name| trade_off::is_of_codec(name));
    for Variant { name, varied, producer, consumer } in variants.iter().cloned() {
        let stage = BenchStage { name, producer, consumer, reuse, ..base_stage.clone() };
        runs.push(BenchRun { varied, ..session.run(&stage, progress)? });
        if progress.is_interrupted() {
            break;
        }
    }
    Ok(runs)
}

/// Sends a number of records.
fn send(
    session: &mut dyn StageRunner,
    base_stage: &BenchStage,
    wanted: Count,
    progress: &mut dyn ProgressListener,
) -> Result<BenchAnswer, SessionError> {
    let run = session.run_counted(
        &BenchStage { records: wanted.records, ..base_stage.clone() },
        wanted,
        progress,
    )?;
    let sent: u64 = run.loads.iter().map(|load| load.acked_records).sum();
    let failed: u64 = run.loads.iter().flat_map(|load| load.failed.values()).sum();

    let took = precise_span(run.measured_ns);
    let records = counted(sent, "record");
    let has_readers = run.loads.iter().any(|load| !load.groups.is_empty());
    let mut answer = if has_readers {
        format!("Sending and reading {records} took {took}: {}.", carried(&run))
    } else {
        format!("The producers sent {records} in {took}: {}.", carried(&run))
    };
    if matches!(run.state, RunState::Overloaded | RunState::Failed) {
        let lag = run.loads.iter().flat_map(|load| &load.groups).map(|group| group.lag).max().unwrap_or(0);
        if let Some(offered) =
            run.offered_per_s().filter(|offered| throughput(&run).records_per_s() < *offered)
        {
            answer += &format!(" That is less than the {} asked for.", words::records_per_s(offered));
        } else if lag > 0 {
            answer += &format!(" The consumers were {} behind by then.", counted(lag, "record"));
        }
    }
    answer.extend(rest(&run, sent + failed, wanted));
    Ok(BenchAnswer {
        question: "the time to send these records".to_owned(),
        answer,
        runs: vec![run],
        best: Some(0),
    })
}

/// The most records that a topic is filled with for consumers alone. A simulated one is in memory.
const FILLED_MAX: u64 = 1_000_000;

/// Reads a number of records without producers.
fn read(
    session: &mut dyn StageRunner,
    base_stage: &BenchStage,
    wanted: Count,
    progress: &mut dyn ProgressListener,
) -> Result<BenchAnswer, SessionError> {
    let question = "the time to read these records".to_owned();
    let mut available = wanted;
    if session.loads().iter().any(|load| load.producers > 0) {
        let records = Some(wanted.records.unwrap_or(FILLED_MAX).min(FILLED_MAX));
        let filling = BenchStage {
            name: "filling the topic".to_owned(),
            consumes: false,
            records,
            ..base_stage.clone()
        };
        let filled = session.run_counted(&filling, Count { records, reads: false, ..wanted }, progress)?;
        if filled.state != RunState::Sustained {
            let answer = "The topic could not be filled, so nothing was read.".to_owned();
            return Ok(BenchAnswer { question, answer, runs: vec![filled], best: Some(0) });
        }
        available.records = Some(filled.loads.iter().map(|load| load.acked_records).sum());
    }
    let run =
        session.run_counted(&BenchStage { records: Some(0), ..base_stage.clone() }, available, progress)?;

    let slowest = run.loads.iter().flat_map(|load| &load.groups).min_by_key(|group| group.read_records);
    let (records, bytes) = slowest.map_or((0, 0), |group| (group.read_records, group.batch_bytes));
    let mut answer = format!(
        "The consumers read {} in {}: {} ({} as stored).",
        counted(records, "record"),
        precise_span(run.measured_ns),
        words::records_per_s(run.per_second(records)),
        words::bytes_rate(run.per_second(bytes))
    );

    let is_cut =
        wanted.most.is_some_and(|most| run.measured_ns >= most.0) || available.records != wanted.records;
    match wanted.records {
        Some(all) if records < all && !is_cut && run.state != RunState::Interrupted => {
            answer +=
                &format!(" No more of the {} came within {}.", count(all), precise_span(wanted.patience.0));
        }
        _ => answer.extend(rest(&run, records, wanted)),
    }
    Ok(BenchAnswer { question, answer, runs: vec![run], best: Some(0) })
}

/// Says how long all records would take, if the run ended after `done` of them.
fn rest(run: &BenchRun, done: u64, wanted: Count) -> Option<String> {
    let all = wanted.records.filter(|all| (1..*all).contains(&done))?;
    let whole_ns = run.measured_ns as f64 * all as f64 / done as f64;
    Some(format!(" At that rate, all {} would take {}.", count(all), precise_span(whole_ns as u64)))
}

/// Builds a backlog, then lets consumers drain it while producers keep running.
fn backlog(
    session: &mut dyn StageRunner,
    base_stage: &BenchStage,
    after: Span,
    progress: &mut dyn ProgressListener,
) -> Result<BenchAnswer, SessionError> {
    let alone = BenchStage { name: "nobody reads".to_owned(), consumes: false, ..base_stage.clone() };
    let before = session.run_stage(&alone, Span::ZERO, End::After(after), progress)?;
    let remote = session.remote_records();

    let together = BenchStage { name: "consumers catch up".to_owned(), ..base_stage.clone() };
    let most = after.times(10).max(Span::from_secs(60));
    let mut run = session.run_stage(&together, Span::ZERO, End::Read { most }, progress)?;

    let lag: u64 = run.loads.iter().flat_map(|load| &load.groups).map(|group| group.lag).sum();
    let piled: u64 = before.loads.iter().map(|load| load.acked_records).sum();
    // Joining a group takes seconds, so time the catch-up from the first record read.
    let intervals = || run.loads.iter().flat_map(|load| &load.series);
    let began =
        intervals().filter(|interval| interval.read_records > 0).map(|interval| interval.from_ns).min();
    let ended = intervals().map(|interval| interval.from_ns + interval.length_ns).max();
    // Consumers that jump to the end of the log have no lag either.
    let unread: u64 = run.loads.iter().map(|load| load.unread).sum();
    let has_caught_up = (lag < piled / 10 || run.measured_ns < most.0) && unread <= piled / 2;
    let took = if has_caught_up { began.zip(ended).map(|(began, ended)| Span(ended - began)) } else { None };
    if took.is_none() {
        run.state = worse(run.state, RunState::Overloaded);
    }

    let read: u64 = run.loads.iter().flat_map(|load| &load.groups).map(|group| group.read_records).sum();
    let calm = merged(&before).percentile(990_000);
    let busy = merged(&run).percentile(990_000);
    let question = format!("how fast consumers catch up on a backlog of {}", precise_span(after.0));
    let answer = match took {
        _ if progress.is_interrupted() => "Interrupted before consumers caught up.".to_owned(),
        Some(took) => {
            let per_s = u128::from(read) * 1_000_000_000 / u128::from(took.0.max(1));
            let effect = match (calm, busy) {
                (Some(calm), Some(busy)) => {
                    let relation = if busy > calm { " instead of" } else { ", no higher than the earlier" };
                    format!(
                        "; meanwhile the producers' p99 is {}{relation} {}",
                        precise_span(busy),
                        precise_span(calm)
                    )
                }
                _ => String::new(),
            };
            let stored = (remote > 0).then(|| {
                let percent = (remote * 100 / piled.max(1)).min(100);
                format!(" When they began, {percent} % of the backlog was only in the object store.")
            });
            let but = if run.state == RunState::Overloaded {
                " But the load was not sustained meanwhile."
            } else {
                ""
            };
            format!(
                "Consumers catch up within {}, at {}{effect}.{but}{}",
                precise_span(took.0),
                words::rate(per_s as f64),
                stored.unwrap_or_default()
            )
        }
        None => "Consumers do not catch up: they read no faster than producers write.".to_owned(),
    };
    Ok(BenchAnswer { question, answer, runs: vec![before, run], best: Some(1) })
}
