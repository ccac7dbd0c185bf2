//! Answers benchmark questions: picks the stages to run and interprets their results.

use std::collections::BTreeMap;

use trial_client::{Pace, Rate};
use trial_node::Span;
use trial_reports::words::{self, span};
use trial_reports::{BenchRun, Histogram, RunState};
use trial_runner::Member;
use trial_world::Engine;

use crate::load::Properties;
use crate::search::Search;
use crate::session::{Audience, Session, SessionError, Stage};

/// The question that a benchmark should answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Question {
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
        of: Side,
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

impl Question {
    /// Returns the number of runs needed; an estimate for a rate search.
    pub fn runs(&self) -> u64 {
        match self {
            Question::Latency => 2,
            Question::Backlog { .. } => 2,
            Question::HighestRate { .. } => 7,
            Question::Sweep { values, .. } => values.len() as u64,
            Question::Codecs => CODECS.len() as u64,
        }
    }
}

/// The kind of client that a config applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// Producers.
    Producer,
    /// Consumers.
    Consumer,
}

/// An answer and the runs behind it.
#[derive(Clone, Debug, PartialEq)]
pub struct Answer {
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

/// Runs the stages needed to answer `question`.
///
/// # Errors
/// [`SessionError`].
pub fn ask<E: Engine<Member>>(
    session: &mut Session<E>,
    question: &Question,
    reuse: bool,
    audience: &mut dyn Audience,
) -> Result<Answer, SessionError> {
    let paces: Vec<Pace> = session.loads().iter().map(|load| load.pace.clone()).collect();
    let base_stage = Stage { paces, consumes: true, reuse, ..Stage::default() };
    match question {
        Question::Latency => {
            let run = match base_stage.paces.iter().filter_map(cycle).max() {
                None => session.run(&base_stage, audience)?,
                Some(cycle) => {
                    // A varying rate is measured from start to end, so let consumers join their groups first.
                    let calm = vec![Pace::Steady(Rate::per_second(100)); base_stage.paces.len()];
                    let before =
                        Stage { name: "consumers join".to_owned(), paces: calm, ..base_stage.clone() };
                    session.run_for(&before, JOIN_TIME, audience)?;
                    session.run_for(&base_stage, cycle, audience)?
                }
            };
            Ok(Answer {
                question: "record latency".to_owned(),
                answer: latencies(&run),
                runs: vec![run],
                best: Some(0),
            })
        }
        Question::HighestRate { p99 } => highest_rate(session, &base_stage, *p99, audience),
        Question::Sweep { of, setting, values } => {
            let with = |value: &String| {
                let config = Properties::from([(setting.clone(), value.clone())]);
                let name = format!("{setting}={value}");
                match of {
                    Side::Producer => Stage { name, producer: config, ..base_stage.clone() },
                    Side::Consumer => Stage { name, consumer: config, ..base_stage.clone() },
                }
            };
            let stages = values.iter().map(with).collect();
            let runs = all(session, stages, audience)?;
            let (best, answer) = best_of(&runs);
            Ok(Answer { question: format!("the effect of {setting}"), answer, runs, best })
        }
        Question::Codecs => {
            let with = |(codec, level): &(&str, Option<(&str, &str)>)| {
                let mut producer = Properties::from([("compression.type".to_owned(), (*codec).to_owned())]);
                producer.extend(level.map(|(key, value)| (key.to_owned(), value.to_owned())));
                let name = level.map_or((*codec).to_owned(), |(_, value)| format!("{codec} {value}"));
                // Compress every batch, as a real application would.
                Stage { name, producer, reuse: false, ..base_stage.clone() }
            };
            let runs = all(session, CODECS.iter().map(with).collect(), audience)?;
            let (best, answer) = best_codec(&runs);
            Ok(Answer { question: "the best codec for these records".to_owned(), answer, runs, best })
        }
        Question::Backlog { after } => backlog(session, &base_stage, *after, audience),
    }
}

/// Time allowed for consumers to join their groups.
const JOIN_TIME: Span = Span::from_secs(8);

/// Returns the total length of a varying pace's stages.
fn cycle(pace: &Pace) -> Option<Span> {
    let (Pace::Stages(stages) | Pace::Cycle(stages)) = pace else { return None };
    Some(stages.iter().fold(Span::ZERO, |sum, stage| sum + stage.length))
}

/// Runs the stages in order, stopping early if interrupted.
fn all<E: Engine<Member>>(
    session: &mut Session<E>,
    stages: Vec<Stage>,
    audience: &mut dyn Audience,
) -> Result<Vec<BenchRun>, SessionError> {
    let mut runs = Vec::new();
    for stage in stages {
        runs.push(session.run(&stage, audience)?);
        if audience.is_interrupted() {
            break;
        }
    }
    Ok(runs)
}

fn highest_rate<E: Engine<Member>>(
    session: &mut Session<E>,
    base_stage: &Stage,
    p99: Option<Span>,
    audience: &mut dyn Audience,
) -> Result<Answer, SessionError> {
    let question = match p99 {
        None => "the highest sustained rate".to_owned(),
        Some(p99) => format!("the highest sustained rate with a p99 of at most {}", span(p99.0)),
    };
    let unlimited = vec![Pace::Unlimited; base_stage.paces.len()];
    let ceiling = Stage { name: "as fast as it goes".to_owned(), paces: unlimited, ..base_stage.clone() };
    let mut runs = vec![session.run(&ceiling, audience)?];
    // Each load keeps its share of the unthrottled throughput.
    let shares: Vec<u64> =
        runs[0].loads.iter().map(|load| acked_per_1000_s(&runs[0], load.acked_records)).collect();
    let total: u64 = shares.iter().sum();
    let at = |rate: u64| {
        let of_load = |share: &u64| {
            let records = u128::from(rate) * u128::from(*share) / u128::from(total.max(1));
            Pace::Steady(Rate { records: records.max(1) as u64, per: Span::from_secs(1_000) })
        };
        let name = rate_name(rate);
        Stage { name, paces: shares.iter().map(of_load).collect(), ..base_stage.clone() }
    };
    let mut search = Search::below(total);
    let mut best = None;
    while let Some(rate) = search.next().filter(|_| !audience.is_interrupted()) {
        let run = session.run(&at(rate), audience)?;
        // Use the maximum if there are too few samples for a p99.
        let slow = merged(&run).percentile(990_000).or(merged(&run).max());
        let within = |limit: Span| slow.is_some_and(|ns| ns <= limit.0);
        let held = was_reached(&run) && p99.is_none_or(within);
        search.tried(rate, held);
        if held && search.found() == Some(rate) {
            best = Some(runs.len());
        }
        runs.push(run);
    }
    let Some((found, place)) = search.found().zip(best) else {
        let answer = if audience.is_interrupted() {
            "Interrupted before a sustainable rate was found.".to_owned()
        } else {
            format!("No rate was sustained: even {} was too high.", rate_name(search.fails()))
        };
        return Ok(Answer { question, answer, runs, best: None });
    };
    let bytes: u64 =
        runs[place].loads.iter().map(|load| acked_per_1000_s(&runs[place], load.acked_bytes)).sum();
    let mut answer = format!("The cluster sustains {} ({})", rate_name(found), bytes_rate(bytes / 1_000));
    // The bottleneck shows most clearly in the unthrottled run.
    answer += &limit(&runs[0]).map_or(String::new(), |what| format!("; the limit is {what}"));
    if !audience.is_interrupted() {
        let half = session.run(&at(found / 2), audience)?;
        if was_reached(&half) {
            answer += &format!("; at half that rate, {}", latencies_of(&half));
        }
        runs.push(half);
    }
    Ok(Answer { question, answer: answer + ".", runs, best: Some(place) })
}

/// Builds a backlog, then lets consumers drain it while producers keep running.
fn backlog<E: Engine<Member>>(
    session: &mut Session<E>,
    base_stage: &Stage,
    after: Span,
    audience: &mut dyn Audience,
) -> Result<Answer, SessionError> {
    let alone = Stage { name: "nobody reads".to_owned(), consumes: false, ..base_stage.clone() };
    let before = session.run_for(&alone, after, audience)?;
    let together = Stage { name: "consumers catch up".to_owned(), ..base_stage.clone() };
    let most = after.times(10).max(Span::from_secs(60));
    let run = session.run_until_read(&together, most, audience)?;
    let lag: u64 = run.loads.iter().flat_map(|load| &load.groups).map(|group| group.lag).sum();
    let piled: u64 = before.loads.iter().map(|load| load.acked_records).sum();
    // Joining a group takes seconds, so time the catch-up from the first record read.
    let intervals = || run.loads.iter().flat_map(|load| &load.series);
    let began =
        intervals().filter(|interval| interval.read_records > 0).map(|interval| interval.from_ns).min();
    let ended = intervals().map(|interval| interval.from_ns + interval.length_ns).max();
    let took = began.zip(ended).map(|(began, ended)| Span(ended - began)).filter(|_| lag < piled / 10);
    let read: u64 = run.loads.iter().flat_map(|load| &load.groups).map(|group| group.read_records).sum();
    let (calm, busy) = (merged(&before).percentile(990_000), merged(&run).percentile(990_000));
    let question = format!("how fast consumers catch up on a backlog of {}", span(after.0));
    let answer = match took {
        _ if audience.is_interrupted() => "Interrupted before consumers caught up.".to_owned(),
        Some(took) => {
            let per_s = u128::from(read) * 1_000_000_000 / u128::from(took.0.max(1));
            let effect = match (calm, busy) {
                (Some(calm), Some(busy)) => {
                    format!("; meanwhile the producers' p99 is {} instead of {}", span(busy), span(calm))
                }
                _ => String::new(),
            };
            format!("Consumers catch up within {}, at {}{effect}.", span(took.0), words::rate(per_s as f64))
        }
        None => "Consumers do not catch up: they read no faster than producers write.".to_owned(),
    };
    Ok(Answer { question, answer, runs: vec![before, run], best: Some(1) })
}

/// Returns true if the cluster kept up with the load, even without reaching a steady state.
fn was_reached(run: &BenchRun) -> bool {
    matches!(run.state, RunState::Sustained | RunState::Unsteady)
}

/// Names the saturated resource of the simulated machines, if any.
fn limit(run: &BenchRun) -> Option<String> {
    /// Utilization, in permille, at which a resource counts as saturated.
    const BUSY: u64 = 850;
    let parts = run.machines.iter().flat_map(|machine| {
        let node = machine.cpu_permille + machine.disk_permille;
        let slower = if machine.cpu_permille >= machine.disk_permille { "CPU" } else { "disk" };
        [
            (node, slower),
            (machine.network_in_permille, "inbound network"),
            (machine.network_out_permille, "outbound network"),
        ]
    });
    let (permille, what) = parts.max()?;
    (permille >= BUSY).then(|| format!("the brokers' {what}"))
}

fn acked_per_1000_s(run: &BenchRun, acked: u64) -> u64 {
    (u128::from(acked) * 1_000_000_000_000 / u128::from(run.measured_ns.max(1))) as u64
}

fn rate_name(per_1000_s: u64) -> String {
    words::rate(per_1000_s as f64 / 1e3)
}

fn bytes_rate(per_s: u64) -> String {
    words::bytes_rate(per_s as f64)
}

/// Merges the produce latencies of all loads.
fn merged(run: &BenchRun) -> Histogram {
    let mut all = Histogram::default();
    run.loads.iter().for_each(|load| all.merge(&load.produce));
    all
}

fn latencies(run: &BenchRun) -> String {
    let acked: u64 = run.loads.iter().map(|load| acked_per_1000_s(run, load.acked_records)).sum();
    match run.state {
        RunState::Overloaded => {
            format!("The load is too high: throughput reached {} and the backlog grew.", rate_name(acked))
        }
        _ => format!("At {}, {}.", rate_name(acked), latencies_of(run)),
    }
}

/// "99 % of all records are acknowledged within ..., and read within ...".
fn latencies_of(run: &BenchRun) -> String {
    let mut read = Histogram::default();
    run.loads.iter().flat_map(|load| &load.groups).for_each(|group| read.merge(&group.end_to_end));
    let produce = merged(run);
    let (share, ppm) =
        if produce.percentile(990_000).is_some() { ("99 %", 990_000) } else { ("half", 500_000) };
    let Some(acked) = produce.percentile(ppm) else { return "nothing was acknowledged".to_owned() };
    let read = read.percentile(ppm).map_or(String::new(), |ns| format!(" and read within {}", span(ns)));
    format!("{share} of all records are acknowledged within {}{read}", span(acked))
}

/// Picks the best run and describes it: by lowest p99 if the rate was fixed, otherwise by highest throughput.
fn best_of(runs: &[BenchRun]) -> (Option<usize>, String) {
    let at_a_rate = runs.iter().flat_map(|run| &run.loads).all(|load| load.offered_per_1000_s.is_some());
    let kept_up = |run: &&BenchRun| !at_a_rate || was_reached(run);
    let candidates: BTreeMap<usize, &BenchRun> =
        runs.iter().enumerate().filter(|(_, run)| kept_up(run)).collect();
    let acked = |run: &BenchRun| -> u64 {
        run.loads.iter().map(|load| acked_per_1000_s(run, load.acked_bytes) / 1_000).sum()
    };
    let best = if at_a_rate {
        let p99 = |run: &BenchRun| merged(run).percentile(990_000).or(merged(run).max()).unwrap_or(u64::MAX);
        candidates.iter().min_by_key(|(_, run)| p99(run))
    } else {
        candidates.iter().max_by_key(|(_, run)| acked(run))
    };
    let Some((place, run)) = best else {
        return (None, "The load was too high for every value.".to_owned());
    };
    let what =
        if at_a_rate { latencies_of(run) } else { format!("throughput is {}", bytes_rate(acked(run))) };
    (Some(*place), format!("With {}, the best of {}, {what}.", run.name, runs.len()))
}

/// Picks the codec with the smallest batches among those that reach 80 % of the best throughput.
fn best_codec(runs: &[BenchRun]) -> (Option<usize>, String) {
    let at_a_rate = runs.iter().flat_map(|run| &run.loads).all(|load| load.offered_per_1000_s.is_some());
    let bytes = |run: &BenchRun| run.loads.iter().map(|load| load.acked_bytes).sum::<u64>();
    let sent = |run: &BenchRun| run.loads.iter().map(|load| load.batch_bytes).sum::<u64>();
    let per_s = |run: &BenchRun| acked_per_1000_s(run, bytes(run)) / 1_000;
    let percent = |run: &BenchRun| (u128::from(sent(run)) * 100 / u128::from(bytes(run).max(1))) as u64;
    let fastest = runs.iter().map(per_s).max().unwrap_or(0);
    let fast_enough = runs.iter().enumerate().filter(|(_, run)| {
        bytes(run) > 0 && (!at_a_rate || was_reached(run)) && per_s(run) * 10 >= fastest * 8
    });
    let Some((place, best)) = fast_enough.min_by_key(|(_, run)| percent(run)) else {
        return (None, "The load was too high for every codec.".to_owned());
    };
    let smallest = runs.iter().filter(|run| bytes(run) > 0).min_by_key(|run| percent(run)).unwrap_or(best);
    let mut answer = format!(
        "{} is the best choice: {} % of the original size at {}",
        best.name,
        percent(best),
        bytes_rate(per_s(best))
    );
    if smallest.name != best.name && percent(smallest) < percent(best) {
        answer += &format!(
            "; {} compresses to {} % at {}",
            smallest.name,
            percent(smallest),
            bytes_rate(per_s(smallest))
        );
    }
    (Some(place), answer + ".")
}
