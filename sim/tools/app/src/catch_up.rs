//! Waits until the application has done all that it is going to do with the input.
//!
//! An output that is missing may only be late. It counts as lost once the application has moved past its input
//! and fallen silent; short of that, the application is stuck.

use std::time::{Duration, Instant};

use trial_delivery::{Comparison, Delivered, Entry, Expected, Harm, HarmKind, Promise};
use trial_node::Span;
use trial_sorted::SortedMap;

use crate::Sink;
use crate::conduct::LONG_ABSENCE_MIN;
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
/// The time for the very first output, which may wait for a timer.
const FIRST_OUTPUT: Patience = Patience::of(130, 40, 1_000);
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

impl Ending {
    fn stall(self) -> Option<Stall> {
        if let Ending::Stalled(stall) = self { Some(stall) } else { None }
    }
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
    /// True if an application without input fell silent and kept running.
    pub has_idled: bool,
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
    let mut ending = settle(rig, goal)?;
    let Some(goal) = goal else {
        if !has_committed_all(rig) && ending == Ending::Complete {
            rig.stop_all()?;
        }
        return caught(rig, ending.stall());
    };

    // A clean shutdown may flush a batch that was waiting to fill up.
    let instances = rig.live_instances();
    if matches!(ending, Ending::Incomplete | Ending::Stalled(Stall::Silent)) && flush(rig, goal)? {
        ending = Ending::Complete;
    }
    // With offsets of its own, only a new start shows where the application really stands.
    if ending == Ending::Complete || (ending == Ending::Incomplete && goal.commits) {
        return caught(rig, None);
    }

    rig.event("outputs are missing, so Trial restarts the application".to_owned());
    for (instance, number) in instances {
        rig.discard(instance)?;
        rig.start(instance, number)?;
    }
    let stall = match settle(rig, Some(goal))? {
        Ending::Complete => ending.stall().or(Some(Stall::Silent)),
        Ending::Incomplete => ending.stall(),
        Ending::Stalled(again) => Some(again),
    };
    rig.stop_all()?;
    caught(rig, stall)
}

fn caught(rig: &mut Rig<'_>, stall: Option<Stall>) -> Result<Caught, Halt> {
    Ok(Caught { delivered: read_all(rig)?, stall, has_idled: false })
}

/// Stops the application with SIGTERM. Returns true if no output is missing then.
fn flush(rig: &mut Rig<'_>, goal: Goal<'_>) -> Result<bool, Halt> {
    rig.stop_all()?;
    rig.wait(GIVEN_UP, |rig| rig.is_output_read())?;

    let outputs = look_at_outputs(rig)?.unwrap_or_default();
    Ok(!judge_so_far(goal, &outputs).iter().any(|harm| is_missing(harm, rig.plan.comparison)))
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
    let mut activity = Watched { value: (SortedMap::new(), 0), since: rig.mark() };
    let mut progress = Watched { value: (SortedMap::new(), 0), since: rig.mark() };
    let mut crashes_before = rig.seen.crashes();
    let mut harms = None;
    let mut fewest_missing = usize::MAX;

    loop {
        let latest = look_at_outputs(rig)?;
        let is_read = rig.is_output_read();
        let has_changed = latest.is_some_and(|latest| outputs.set(latest, rig.mark()));
        if has_changed || harms.is_none() {
            harms = Some(goal.map(|goal| judge_so_far(goal, &outputs.value)).unwrap_or_default());
        }
        let harms = harms.as_deref().unwrap_or_default();

        // Outputs that never end, such as those of a timer or of a batch that is repeated, are no progress.
        fewest_missing =
            fewest_missing.min(harms.iter().filter(|harm| is_missing(harm, rig.plan.comparison)).count());
        let done = if goal.is_some() {
            fewest_missing
        } else {
            outputs.value.len().min(10 * rig.clients.feeder.written)
        };
        if progress.set((committed(rig), done), rig.mark()) {
            crashes_before = rig.seen.crashes();
        }
        activity.set((committed(rig), rig.conduct().writes_to(&rig.plan.sink)), rig.mark());

        let is_silent = |patience| {
            is_read && rig.is_over(patience, outputs.since) && rig.is_over(patience, activity.since)
        };
        let is_steady = is_read && rig.is_over(SHORT, progress.since);
        let ending = match goal {
            Some(goal) => ending_of(rig, goal, harms, is_steady, &is_silent),
            None => {
                let conduct = rig.conduct();
                let may_commit = conduct.join.is_some() || conduct.commit().is_some();
                let patience = match outputs.value.is_empty() {
                    true if !has_committed_all(rig) => FIRST_OUTPUT,
                    _ if may_commit && !has_committed_all(rig) => GIVEN_UP,
                    _ => FLUSHED,
                };
                (has_fetched_all(rig) && is_silent(patience)).then_some(Ending::Complete)
            }
        };

        if let Some(ending) = ending {
            return Ok(ending);
        }
        if rig.seen.crashes() - crashes_before >= CRASHES_MAX {
            return Ok(Ending::Stalled(Stall::Crashing));
        }
        if rig.conduct().is_librdkafka_waiting() && rig.is_over(GIVEN_UP, progress.since) {
            return Ok(Ending::Stalled(Stall::InLibrdkafka));
        }
        let is_decided = harms
            .iter()
            .any(|harm| !is_missing(harm, rig.plan.comparison) && harm.kind.breaks(rig.plan.promise));
        if is_decided && rig.is_over(GIVEN_UP, progress.since) {
            return Ok(Ending::Complete);
        }
        if rig.is_over(stuck(rig), progress.since) {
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
    let missing = Vec::from_iter(harms.iter().filter(|harm| is_missing(harm, comparison)));
    let is_at_end = if goal.commits { has_committed_all(rig) } else { has_fetched_all(rig) };

    if missing.is_empty() {
        // A table can pass through its right values on the way to wrong ones.
        let is_final = if comparison == Comparison::Table { is_silent(FLUSHED) } else { is_steady };
        // A share group delivers records again once their locks have expired.
        let is_settled = is_at_end || !rig.conduct().is_in_share_group();
        return (is_final && is_settled && has_fetched_all(rig)).then_some(Ending::Complete);
    }

    let may_lose = rig.plan.promise == Promise::AtMostOnce;
    if may_lose && is_at_end && is_silent(SHORT) {
        return Some(Ending::Complete);
    }
    let is_lost = !may_lose && missing.iter().any(|harm| is_passed_over(rig, harm, goal.commits));
    (is_lost && is_silent(GIVEN_UP)).then_some(Ending::Incomplete)
}

fn judge_so_far(goal: Goal<'_>, outputs: &[Entry]) -> Vec<Harm> {
    goal.expected.judge(&Delivered {
        inputs: goal.inputs.to_vec(),
        outputs: outputs.to_vec(),
        ..Delivered::default()
    })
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

/// Adds the time by which the application's own timeouts are longer than the defaults.
fn stuck(rig: &Rig<'_>) -> Patience {
    let extra = rig.conduct().long_absence() - LONG_ABSENCE_MIN;
    Patience { fast: STUCK.fast + extra, slow: STUCK.slow + extra, ..STUCK }
}

/// Lets an application without input end by itself, or stops it once it has acknowledged some more. If it
/// `never_idles` without faults, silence is a stall.
pub(crate) fn finish_producer(rig: &mut Rig<'_>, never_idles: bool) -> Result<Caught, Halt> {
    const ENOUGH: usize = 200;
    let before = rig.seen.acknowledged.len();
    let crashes_before = rig.seen.crashes();
    let is_over = |rig: &Rig<'_>| has_nothing_to_show(rig) || rig.seen.crashes() > crashes_before;

    let has_gone_on = rig.wait(if never_idles { STUCK } else { GIVEN_UP }, |rig| {
        is_over(rig) || rig.seen.acknowledged.len() > before
    })?;
    rig.wait(GIVEN_UP, |rig| !has_gone_on || is_over(rig) || rig.seen.acknowledged.len() >= before + ENOUGH)?;
    let count = rig.seen.acknowledged.len();
    let has_idled = !has_gone_on
        || (!never_idles && !rig.wait(FLUSHED, |rig| is_over(rig) || rig.seen.acknowledged.len() > count)?);

    rig.stop_all()?;
    Ok(Caught { has_idled, ..caught(rig, (never_idles && !has_gone_on).then_some(Stall::Silent))? })
}

/// Ends the application, and reads all topics from their start, so that what the cluster lost does not count.
fn read_all(rig: &mut Rig<'_>) -> Result<Delivered, Halt> {
    for (instance, _) in rig.live_instances() {
        rig.discard(instance)?;
    }
    let all = rig.plan.sink.topics().iter().chain(&rig.plan.input_topic).cloned().collect();
    rig.clients.reader = Reader::new(rig.run(), all, rig.plan.id.clone());

    if !rig.wait(Patience::of(1_000, 1_000, 0), |rig| rig.is_output_read())? {
        return Err(Halt::because(match rig.clients.reader.awaits_registry() {
            true => "the records cannot be decoded, because the schema registry does not answer",
            false => {
                "the topics cannot be read to their end; a partition has no leader, or a transaction hangs"
            }
        }));
    }
    if let Some(what) = rig.clients.reader.unreadable() {
        return Err(Halt::because(what));
    }

    let is_input =
        |entry: &Entry| entry.place.as_ref().map(|place| &place.topic) == rig.plan.input_topic.as_ref();
    let (inputs, mut outputs): (Vec<_>, Vec<_>) =
        rig.clients.reader.entries.iter().cloned().partition(is_input);

    outputs.extend(rig.rows().map_err(Halt::Blocked)?);

    let committed = committed(rig);
    let is_unsettled = |input: &&Entry| {
        let place = input.place.as_ref().filter(|_| rig.conduct().commit().is_some());
        place.is_some_and(|place| committed.get(&place.partition) <= Some(&place.offset))
    };
    let unsettled = inputs.iter().filter(is_unsettled).filter_map(|input| input.id.clone()).collect();
    Ok(Delivered { inputs, outputs, unsettled })
}
