//! Answers benchmark questions: picks the stages to run and interprets their results.

use trial_node::Span;
use trial_reports::words::{self};
use trial_reports::{BenchRun, RunState};
use trial_runner::Member;
use trial_text::format::precise_span;
use trial_workloads::{Pace, Rate};
use trial_world::World;

use crate::answer::{Terms, best_codec, best_of, latencies, merged, peak};
use crate::highest_rate::{HighestRate, is_over_quota};
use crate::load::Properties;
use crate::session::{BenchSession, BenchStage, End, ProgressListener, SessionError, StageRunner};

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
    /// The effect of varying one producer or consumer config.
    Sweep {
        /// The client that the config applies to.
        of: ClientSide,
        /// The Kafka config name.
        setting: String,
        /// The values to try, one run each.
        values: Vec<String>,
    },
    /// Size, throughput, latency and CPU time for each codec and level.
    Codecs,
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
            BenchQuestion::Sweep { values, .. } => values.len() as u64,
            BenchQuestion::Codecs => CODECS.len() as u64,
        }
    }
}

/// The kind of client that a config applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientSide {
    /// Producers.
    Producer,
    /// Consumers.
    Consumer,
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

/// The codecs to compare: `compression.type`, and optionally the config that sets the level.
const CODECS: [(&str, Option<(&str, &str)>); 13] = [
    ("none", None),
    ("lz4", None),
    ("lz4", Some(("compression.lz4.level", "1"))),
    ("lz4", Some(("compression.lz4.level", "17"))),
    ("snappy", None),
    ("zstd", Some(("compression.zstd.level", "1"))),
    ("zstd", None),
    ("zstd", Some(("compression.zstd.level", "6"))),
    ("zstd", Some(("compression.zstd.level", "12"))),
    ("zstd", Some(("compression.zstd.level", "19"))),
    ("gzip", Some(("compression.gzip.level", "1"))),
    ("gzip", None),
    ("gzip", Some(("compression.gzip.level", "9"))),
];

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
        BenchQuestion::Sweep { of, setting, values } => {
            let with = |value: &String| {
                let config = Properties::from([(setting.clone(), value.clone())]);
                let name = format!("{setting}={value}");
                match of {
                    ClientSide::Producer => BenchStage { name, producer: config, ..base_stage.clone() },
                    ClientSide::Consumer => BenchStage { name, consumer: config, ..base_stage.clone() },
                }
            };
            let stages = values.iter().map(with).collect();

            let runs = all(session, stages, progress)?;
            let (best, answer) = best_of(&runs, if setting == "acks" { Terms::KAFKA } else { terms });
            Ok(BenchAnswer { question: format!("the effect of {setting}"), answer, runs, best })
        }
        BenchQuestion::Codecs => {
            let with = |(codec, level): &(&str, Option<(&str, &str)>)| {
                let mut producer = Properties::from([("compression.type".to_owned(), (*codec).to_owned())]);
                producer.extend(level.map(|(key, value)| (key.to_owned(), value.to_owned())));
                let name = level.map_or((*codec).to_owned(), |(_, value)| format!("{codec} {value}"));
                // Compress every batch, as a real application would.
                BenchStage { name, producer, reuse: false, ..base_stage.clone() }
            };

            let runs = all(session, CODECS.iter().map(with).collect(), progress)?;
            let (best, answer) = best_codec(&runs);
            Ok(BenchAnswer { question: "the best codec for these records".to_owned(), answer, runs, best })
        }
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
    let unthrottled = session.run(&HighestRate::unthrottled(&base_stage), progress)?;
    let mut was_over_quota = is_over_quota(&unthrottled);
    let mut search = HighestRate::new(base_stage, p99, unthrottled);

    let mut timing = session.timing();
    while let Some(stage) = search.next_stage().filter(|_| !progress.is_interrupted()) {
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

/// Runs the stages in order, stopping early if interrupted.
fn all(
    session: &mut dyn StageRunner,
    stages: Vec<BenchStage>,
    progress: &mut dyn ProgressListener,
) -> Result<Vec<BenchRun>, SessionError> {
    let mut runs = Vec::new();
    for stage in stages {
        runs.push(session.run(&stage, progress)?);
        if progress.is_interrupted() {
            break;
        }
    }
    Ok(runs)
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
    let run = session.run_stage(&together, Span::ZERO, End::Read { most }, progress)?;

    let lag: u64 = run.loads.iter().flat_map(|load| &load.groups).map(|group| group.lag).sum();
    let piled: u64 = before.loads.iter().map(|load| load.acked_records).sum();
    // Joining a group takes seconds, so time the catch-up from the first record read.
    let intervals = || run.loads.iter().flat_map(|load| &load.series);
    let began =
        intervals().filter(|interval| interval.read_records > 0).map(|interval| interval.from_ns).min();
    let ended = intervals().map(|interval| interval.from_ns + interval.length_ns).max();
    let took = began.zip(ended).map(|(began, ended)| Span(ended - began)).filter(|_| lag < piled / 10);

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
