//! Waits for an application that reads topics, and holds it to a run without faults.
//!
//! An output that is missing may only be late. It counts as lost once the application has moved past its input
//! and fallen silent; short of that, the application is stuck.

use trial_delivery::{Comparison, Delivered, Entry, Expected, Harm, HarmKind, Promise};
use trial_process::WriteKind;

use super::commits::Commits;
use super::{
    Caught, FIRST_OUTPUT, FLUSHED, GIVEN_UP, OUT_OF_SIGHT, SHORT, Stall, Watched, delay, look_at_outputs,
    read_all, stuck, usual_lull,
};
use crate::conduct::Conduct;
use crate::obstacle::Halt;
use crate::reading::{backlog, committed, has_committed_all, has_fetched_all, inner_sources};
use crate::rig::{Patience, Rig};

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

/// Waits for the application, ends it and reads what is committed. Without a goal, it waits for silence.
pub(crate) fn catch_up(rig: &mut Rig<'_>, goal: Option<Goal<'_>>) -> Result<Caught, Halt> {
    let mut ending = settle(rig, goal)?;
    let Some(goal) = goal else {
        if !has_committed_all(rig) && ending == Ending::Complete {
            rig.stop_all()?;
        }
        return caught(rig, None, ending.stall());
    };

    // A clean shutdown may flush a batch that was waiting to fill up.
    let instances = rig.live_instances();
    if matches!(ending, Ending::Incomplete | Ending::Stalled(Stall::Silent)) && flush(rig, goal)? {
        ending = Ending::Complete;
    }
    // With offsets of its own, only a new start shows where the application really stands.
    if ending == Ending::Complete || (ending == Ending::Incomplete && goal.commits) {
        return caught(rig, Some(goal), None);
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
    caught(rig, Some(goal), stall)
}

/// Reads the results, and tells the outputs that are lost from those that the application never got to.
fn caught(rig: &mut Rig<'_>, goal: Option<Goal<'_>>, stall: Option<Stall>) -> Result<Caught, Halt> {
    let has_backlog = !backlog(rig).is_empty();
    let mut caught = Caught { stall, ..read_all(rig)? };
    let Some(goal) = goal else { return Ok(caught) };

    caught.harms = goal.expected.judge(&caught.delivered);
    let is_unreached = |harm: &mut Harm| {
        is_missing(harm, rig.plan.comparison) && (has_backlog || !is_passed_over(rig, harm, goal.commits))
    };
    caught.unreached = caught.harms.extract_if(.., is_unreached).count();
    Ok(caught)
}

/// Stops the application with SIGTERM. Returns true if no output is missing then.
fn flush(rig: &mut Rig<'_>, goal: Goal<'_>) -> Result<bool, Halt> {
    rig.stop_all()?;
    rig.wait(GIVEN_UP, |rig| rig.is_output_read())?;

    let outputs = look_at_outputs(rig)?.unwrap_or_default();
    Ok(!judge_so_far(goal, &outputs).iter().any(|harm| is_missing(harm, rig.plan.comparison)))
}

/// Returns true if the application has moved past the input of a missing output.
fn is_passed_over(rig: &Rig<'_>, harm: &Harm, commits: bool) -> bool {
    match &harm.place {
        _ if !commits => has_fetched_all(rig),
        Some(place) if harm.kind == HarmKind::Lost => {
            committed(rig).get(&(place.topic.clone(), place.partition)) > Some(&place.offset)
                || has_committed_all(rig)
        }
        _ => has_committed_all(rig),
    }
}

/// Returns true for harm that more outputs could still mend.
fn is_missing(harm: &Harm, comparison: Comparison) -> bool {
    harm.kind == HarmKind::Lost || comparison == Comparison::Table
}

fn settle(rig: &mut Rig<'_>, goal: Option<Goal<'_>>) -> Result<Ending, Halt> {
    let mut outputs = Watched::new(Vec::new(), rig.mark());
    let mut activity = Watched::new((Vec::new(), 0), rig.mark());
    let mut progress = Watched::new((Vec::new(), 0), rig.mark());
    let mut crashes_before = rig.seen.crashes();
    let mut commits = Commits::new(rig);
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
        let (offsets, backlog) = (commits.look(rig, done), backlog(rig));
        let has_backlog = !backlog.is_empty();
        if progress.set((offsets.clone(), done), rig.mark()) {
            crashes_before = rig.seen.crashes();
            rig.seen.lull = progress.longest;
        }
        let writes: u64 = rig.conducts().iter().map(|conduct| conduct.writes_to(&rig.plan.sink)).sum();
        activity.set((offsets, writes), rig.mark());

        let is_silent = |patience| {
            is_read
                && rig.is_over(patience, outputs.since)
                && rig.is_over(patience, activity.since)
                && !rig.is_starting()
        };
        // If all outputs are there, a backlog may only be a commit that failed.
        let steady = if has_backlog { GIVEN_UP.plus(usual_lull(rig)) } else { SHORT };
        let is_steady = is_read && rig.is_over(steady, progress.since);
        let ending = match goal {
            Some(goal) => {
                ending_of(rig, goal, harms, is_steady, &|it| is_silent(it) && (!has_backlog || is_steady))
                    .filter(|ending| !has_backlog || *ending == Ending::Complete)
            }
            None if has_backlog => None,
            None => (has_fetched_all(rig) && is_silent(final_silence(rig, &outputs.value)))
                .then_some(Ending::Complete),
        };

        if let Some(ending) = ending {
            return Ok(ending);
        }
        if rig.seen.crashes() - crashes_before >= CRASHES_MAX {
            return Ok(Ending::Stalled(Stall::Crashing));
        }
        if rig.conducts().iter().any(Conduct::is_librdkafka_waiting) && rig.is_over(GIVEN_UP, progress.since)
        {
            return Ok(Ending::Stalled(Stall::InLibrdkafka));
        }
        let is_decided = harms
            .iter()
            .any(|harm| !is_missing(harm, rig.plan.comparison) && harm.kind.breaks(rig.plan.promise));
        if is_decided && rig.is_over(GIVEN_UP, progress.since) {
            return Ok(Ending::Complete);
        }
        if rig.is_over(stuck(rig, &backlog), progress.since) && !rig.is_starting() {
            let only_chatters = goal.is_none() && has_fetched_all(rig) && is_read;
            return Ok(if only_chatters { Ending::Complete } else { Ending::Stalled(Stall::Silent) });
        }
    }
}

/// Returns the silence after which the outputs of a run without faults are all there.
fn final_silence(rig: &Rig<'_>, outputs: &[Entry]) -> Patience {
    let may_commit = rig.conducts().iter().any(|it| it.join.is_some() || it.commit().is_some());
    // It may commit a record from its retry topic at once, and keep it in memory until it is due.
    let has_own_source =
        |it: &Conduct| inner_sources(rig, it).any(|source| it.written().any(|own| own == source));
    let lacks_records =
        outputs.iter().filter(|output| output.place.is_some()).count() < rig.clients.feeder.written;
    let may_hold_back = (lacks_records && may_have_outbox(rig))
        || rig.plan.timing.max_delay.is_some()
        || rig.conducts().iter().any(has_own_source);

    let patience = match has_committed_all(rig) {
        _ if rig.baseline.is_none() && may_hold_back => delay(rig, OUT_OF_SIGHT),
        false if outputs.is_empty() => FIRST_OUTPUT,
        false if may_commit => GIVEN_UP,
        _ => FLUSHED,
    };
    patience.plus(usual_lull(rig))
}

/// Returns true if records may wait in a database on their way to the output.
fn may_have_outbox(rig: &Rig<'_>) -> bool {
    let has_database = match rig.baseline {
        Some(baseline) => baseline.writes.iter().any(|rates| rates.has(WriteKind::Database)),
        None => rig.seen.writes.iter().any(|counts| counts[WriteKind::Database as usize] > 0),
    };
    !rig.plan.sink.topics.is_empty() && (has_database || rig.plan.sink.command.is_some())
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
        let is_settled = is_at_end || !rig.conducts().iter().any(Conduct::is_in_share_group);
        return (is_final && is_settled && has_fetched_all(rig)).then_some(Ending::Complete);
    }

    let may_lose = rig.plan.promise == Promise::AtMostOnce;
    if may_lose && is_at_end && is_silent(SHORT) {
        return Some(Ending::Complete);
    }
    let is_lost = !may_lose && missing.iter().any(|harm| is_passed_over(rig, harm, goal.commits));
    let late = if may_have_outbox(rig) { OUT_OF_SIGHT } else { GIVEN_UP };
    (is_lost && is_silent(delay(rig, late).plus(usual_lull(rig)))).then_some(Ending::Incomplete)
}

fn judge_so_far(goal: Goal<'_>, outputs: &[Entry]) -> Vec<Harm> {
    goal.expected.judge(&Delivered {
        inputs: goal.inputs.to_vec(),
        outputs: outputs.to_vec(),
        ..Delivered::default()
    })
}
