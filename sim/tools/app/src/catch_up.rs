//! Waits until the application has done all that it is going to do with the input.
//!
//! An output that is missing may only be late. It counts as lost once the application has moved past its input
//! and fallen silent; short of that, the application is stuck.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use trial_delivery::{Comparison, Delivered, Entry, Expected, Harm, HarmKind, Promise};
use trial_node::Span;
use trial_process::Exit;

use crate::Sink;
use crate::feed::{committed, has_committed_all, has_fetched_all};
use crate::obstacle::Halt;
use crate::rig::{Mark, Patience, Reader, Rig};
use crate::script::has_nothing_to_show;

/// The time between two looks at the results.
const LOOK_INTERVAL: Span = Span::from_millis(500);
/// The shortest real time between two runs of `--result`.
const COMMAND_INTERVAL: Duration = Duration::from_millis(200);
/// The silence after which a result that is complete, or already harmed, is taken as final.
const SHORT: Patience = Patience::of(2, 1, 20);
/// The silence after which an unknown result is final. Kafka Streams holds outputs back for 30 s.
const FLUSHED: Patience = Patience::of(35, 6, 400);
/// The silence after which outputs that the application has moved past will not come.
const GIVEN_UP: Patience = Patience::of(70, 15, 1_000);
/// The time without progress after which it is stuck: twice the five minutes of Kafka's longest timeouts.
const STUCK: Patience = Patience::of(620, 90, 5_000);
/// The number of failures without progress after which it is stuck too.
const CRASHES_MAX: usize = 3;

/// The way in which a wait ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Ending {
    Complete,
    /// The application is silent, but outputs are missing or harmed.
    Incomplete,
    Stalled(Stall),
}

/// The things that are known about the application before the try.
#[derive(Clone, Copy)]
pub(crate) struct Goal<'a> {
    pub expected: &'a Expected,
    /// The inputs of a run without faults.
    pub inputs: &'a [Entry],
    /// True if it commits its offsets in Kafka.
    pub commits: bool,
}

/// The results of a try.
pub(crate) struct Caught {
    pub delivered: Delivered,
    /// Set if the application stopped making progress, even if a restart mended that.
    pub stall: Option<Stall>,
}

/// The way in which an application stopped making progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stall {
    Silent,
    Crashing,
    /// See [`Conduct::is_librdkafka_waiting`](crate::conduct::Conduct::is_librdkafka_waiting).
    InLibrdkafka,
}

/// Waits for the application, ends it and reads what is committed. Without a goal, it waits for silence.
pub(crate) fn catch_up(rig: &mut Rig<'_>, goal: Option<Goal<'_>>) -> Result<Caught, Halt> {
    if rig.plan.input_topic.is_none() {
        wait_for_producer(rig)?;
        return Ok(Caught { delivered: read_all(rig)?, stall: None });
    }

    let first = settle(rig, goal)?;
    let mut stall = if let Ending::Stalled(stall) = first { Some(stall) } else { None };
    let mut last = first;

    // With offsets of its own, only a new start shows where the application really stands.
    if goal.is_some_and(|goal| stall.is_some() || (first == Ending::Incomplete && !goal.commits)) {
        rig.event("outputs are missing, so Trial restarts the application".to_owned());
        for (instance, number) in rig.live_instances() {
            rig.discard(instance)?;
            rig.start(instance, number)?;
        }

        last = settle(rig, goal)?;
        stall = match last {
            Ending::Complete => stall.or(Some(Stall::Silent)),
            Ending::Incomplete => stall,
            Ending::Stalled(again) => Some(again),
        };
    }

    // A clean shutdown may still flush what is missing.
    if last == Ending::Incomplete {
        rig.stop_all()?;
    }
    Ok(Caught { delivered: read_all(rig)?, stall })
}

/// Returns true if the application has moved past the input of a missing output.
pub(crate) fn is_passed_over(rig: &Rig<'_>, harm: &Harm, commits: bool) -> bool {
    match &harm.place {
        _ if !commits => has_fetched_all(rig),
        Some(place) if harm.kind == HarmKind::Lost => {
            committed(rig).get(&place.partition) > Some(&place.offset) || has_committed_all(rig)
        }
        _ => has_committed_all(rig),
    }
}

/// Returns true for harm that more outputs could still mend.
pub(crate) fn is_missing(harm: &Harm, comparison: Comparison) -> bool {
    harm.kind == HarmKind::Lost || comparison == Comparison::Table
}

/// A value, and the moment at which it last changed.
struct Watched<T> {
    value: T,
    since: Mark,
}

impl<T: PartialEq> Watched<T> {
    /// Returns true if it has changed.
    fn set(&mut self, value: T, now: Mark) -> bool {
        let has_changed = value != self.value;
        if has_changed {
            *self = Watched { value, since: now };
        }
        has_changed
    }
}

fn settle(rig: &mut Rig<'_>, goal: Option<Goal<'_>>) -> Result<Ending, Halt> {
    let mut outputs = Watched { value: Vec::new(), since: rig.mark() };
    let mut activity = Watched { value: (BTreeMap::new(), 0), since: rig.mark() };
    let mut progress = Watched { value: (BTreeMap::new(), 0), since: rig.mark() };
    let mut crashes_before = crashes(rig);
    let mut harms = None;

    loop {
        let latest = look_at_outputs(rig)?;
        let is_read = rig.is_output_read();
        let has_changed = latest.is_some_and(|latest| outputs.set(latest, rig.mark()));
        if has_changed || harms.is_none() {
            harms = Some(goal.map(|goal| judge_so_far(goal, &outputs.value)).unwrap_or_default());
        }
        let harms = harms.as_deref().unwrap_or_default();

        // Outputs that never end, such as those of a timer, are no progress.
        let done = if goal.is_some() {
            harms.len()
        } else {
            outputs.value.len().min(10 * rig.clients.feeder.written)
        };
        if progress.set((committed(rig), done), rig.mark()) {
            crashes_before = crashes(rig);
        }
        activity.set((committed(rig), rig.conduct().writes_to(&rig.plan.sink)), rig.mark());

        let is_silent = |patience| {
            is_read && rig.is_over(patience, outputs.since) && rig.is_over(patience, activity.since)
        };
        let is_steady = is_read && rig.is_over(SHORT, progress.since);
        let ending = match goal {
            Some(goal) => ending_of(rig, goal, harms, is_steady, &is_silent),
            None => {
                let may_commit_more = rig.conduct().commit().is_some() && !has_committed_all(rig);
                let is_final =
                    has_fetched_all(rig) && is_silent(if may_commit_more { GIVEN_UP } else { FLUSHED });
                is_final.then_some(Ending::Complete)
            }
        };

        if let Some(ending) = ending {
            return Ok(ending);
        }
        if crashes(rig) - crashes_before >= CRASHES_MAX {
            return Ok(Ending::Stalled(Stall::Crashing));
        }
        if rig.conduct().is_librdkafka_waiting() && rig.is_over(GIVEN_UP, progress.since) {
            return Ok(Ending::Stalled(Stall::InLibrdkafka));
        }
        if rig.is_over(STUCK, progress.since) {
            let only_chatters = goal.is_none() && has_fetched_all(rig) && is_read;
            return Ok(if only_chatters { Ending::Complete } else { Ending::Stalled(Stall::Silent) });
        }
    }
}

fn ending_of(
    rig: &Rig<'_>,
    goal: Goal<'_>,
    harms: &[Harm],
    is_steady: bool,
    is_silent: &dyn Fn(Patience) -> bool,
) -> Option<Ending> {
    let comparison = rig.plan.comparison;
    let (missing, certain): (Vec<_>, Vec<_>) = harms.iter().partition(|harm| is_missing(harm, comparison));
    let is_at_end = if goal.commits { has_committed_all(rig) } else { has_fetched_all(rig) };

    if missing.is_empty() {
        // A table can pass through its right values on the way to wrong ones.
        let is_final = if comparison == Comparison::Table { is_silent(FLUSHED) } else { is_steady };
        return (is_final && has_fetched_all(rig)).then_some(Ending::Complete);
    }

    let is_decided = certain.iter().any(|harm| harm.kind.breaks(rig.plan.promise));
    let may_lose = rig.plan.promise == Promise::AtMostOnce;
    if (is_decided && is_silent(FLUSHED)) || (may_lose && is_at_end && is_silent(SHORT)) {
        return Some(Ending::Complete);
    }
    let is_lost = !may_lose && missing.iter().any(|harm| is_passed_over(rig, harm, goal.commits));
    (is_lost && is_silent(GIVEN_UP)).then_some(Ending::Incomplete)
}

fn judge_so_far(goal: Goal<'_>, outputs: &[Entry]) -> Vec<Harm> {
    goal.expected.judge(&Delivered { inputs: goal.inputs.to_vec(), outputs: outputs.to_vec() })
}

/// Lets some time pass, and returns the outputs. A database may be locked while the application runs.
fn look_at_outputs(rig: &mut Rig<'_>) -> Result<Option<Vec<Entry>>, Halt> {
    let began = Instant::now();
    rig.pass(LOOK_INTERVAL)?;
    if let Sink::Topics(_) = rig.plan.sink {
        return Ok(Some(rig.clients.reader.entries.clone()));
    }

    while began.elapsed() < COMMAND_INTERVAL && rig.live_instances().iter().any(|(it, _)| rig.is_running(*it))
    {
        rig.tick()?;
    }
    Ok(rig.rows().ok())
}

fn crashes(rig: &Rig<'_>) -> usize {
    rig.seen.exits.iter().filter(|(_, exit)| *exit != Exit::Code(0)).count()
}

/// Lets an application without input end by itself, or stops it once it has acknowledged some more.
fn wait_for_producer(rig: &mut Rig<'_>) -> Result<(), Halt> {
    const ENOUGH: usize = 200;
    let before = rig.seen.acknowledged.len();
    let crashes_before = crashes(rig);
    let is_over = |rig: &Rig<'_>| {
        has_nothing_to_show(rig)
            || rig.seen.acknowledged.len() >= before + ENOUGH
            || crashes(rig) > crashes_before
    };
    rig.wait(GIVEN_UP, |rig| is_over(rig))?;
    rig.stop_all()
}

/// Ends the application, and reads all topics from their start, so that what the cluster lost does not count.
fn read_all(rig: &mut Rig<'_>) -> Result<Delivered, Halt> {
    for (instance, _) in rig.live_instances() {
        rig.discard(instance)?;
    }
    let all = rig.plan.sink.topics().iter().chain(&rig.plan.input_topic).cloned().collect();
    rig.clients.reader = Reader::new(rig.run(), all, rig.plan.id.clone());

    if !rig.wait(Patience::of(1_000, 1_000, 0), |rig| rig.is_output_read())? {
        return Err(Halt::because(
            "the topics cannot be read to their end; a partition has no leader, or a transaction hangs",
        ));
    }
    let is_input =
        |entry: &Entry| entry.place.as_ref().map(|place| &place.topic) == rig.plan.input_topic.as_ref();
    let (inputs, mut outputs): (Vec<_>, Vec<_>) =
        rig.clients.reader.entries.iter().cloned().partition(is_input);

    outputs.extend(rig.rows().map_err(Halt::Blocked)?);
    Ok(Delivered { inputs, outputs })
}
