//! Runs the waits on live processes: it observes the rig, and carries out what they decide.

use std::time::{Duration, Instant};

use trial_node::Span;
use trial_promises::{Delivered, Entry};

use super::accepted::{self, Scope};
use super::observation::Observation;
use super::streams::{self, Ending, Goal};
use super::{Caught, GIVEN_UP, Stall, producing};
use crate::obstacle::{Halt, Obstacle};
use crate::plan::Drive;
use crate::rig::{Patience, Reader, Rig};
use crate::script::has_nothing_to_show;

/// The time between two looks at the results.
const LOOK_INTERVAL: Span = Span::from_millis(500);
/// The shortest real time between two runs of `--result`.
const COMMAND_INTERVAL: Duration = Duration::from_millis(200);
/// The longest simulated time between them under the scheduler. It is what the fastest clock makes of that real time.
const IDLE_INTERVAL_MAX: Span = Span::from_secs(20);

/// Waits for the application, ends it and judges what is committed. Only a reader of streams uses the goal.
pub(crate) fn catch_up(rig: &mut Rig<'_>, goal: Option<Goal<'_>>) -> Result<Caught, Halt> {
    match (rig.plan.drive(), goal) {
        (Drive::Streams, Some(goal)) => {
            let stall = reach(rig, goal)?;
            let caught = Caught { stall, ..read_all(rig)? };
            Ok(goal.judge(caught, &rig.reading()))
        }
        (Drive::Streams, None) => {
            let ending = settle_streams(rig, None)?;
            if ending.needs_flush_without_goal(&rig.reading()) {
                rig.seen.commits_late = true;
                rig.stop_all()?;
            }
            Ok(Caught { stall: ending.stall(), ..read_all(rig)? })
        }
        (Drive::Requests, _) => {
            let stall = rig.requests.is_given_up.then_some(Stall::Refusing);
            Ok(Caught { stall, ..settle_accepted(rig, Scope::All)? })
        }
        (Drive::Itself, _) => {
            let ending = let_it_produce(rig)?;
            let outputs = look_at_outputs(rig)?.unwrap_or_default();
            let scope = Scope::so_far(&rig.seen, outputs);
            Ok(Caught {
                stall: ending.stall(),
                has_idled: ending.has_idled(),
                ..settle_accepted(rig, scope)?
            })
        }
    }
}

/// Tries to get all outputs: by waiting, then by a clean shutdown, and last by a restart.
fn reach(rig: &mut Rig<'_>, goal: Goal<'_>) -> Result<Option<Stall>, Halt> {
    let first = settle_streams(rig, Some(goal))?;
    let instances = rig.live_instances();

    if first.needs_flush() {
        let outputs = flush(rig)?;
        if goal.is_reached(&outputs, rig.plan.comparison) {
            return Ok(None);
        }
    }
    if !first.needs_restart(goal) {
        return Ok(None);
    }

    rig.seen.rescue_ns = rig.seen.rescue_ns.or(Some(rig.now().0));
    rig.event("outputs are missing, so Trial restarts the application".to_owned());
    for (instance, number) in instances {
        rig.discard(instance)?;
        rig.start(instance, number)?;
    }
    let second = settle_streams(rig, Some(goal))?;
    rig.stop_all()?;
    Ok(first.stall_after_restart(second))
}

/// Stops the application with SIGTERM, and returns the outputs.
fn flush(rig: &mut Rig<'_>) -> Result<Vec<Entry>, Halt> {
    rig.stop_all()?;
    rig.wait(GIVEN_UP, |rig| rig.is_output_read())?;
    Ok(look_at_outputs(rig)?.unwrap_or_default())
}

fn settle_streams(rig: &mut Rig<'_>, goal: Option<Goal<'_>>) -> Result<Ending, Halt> {
    let mut wait = streams::Wait::new(goal, rig.mark(), rig.seen.crashes());
    loop {
        let outputs = look_at_outputs(rig)?;
        let is_read = rig.is_output_read();

        let ending = wait.look(observe(rig, outputs, is_read));
        wait.learned().note_in(&mut rig.seen);
        if let Some(ending) = ending {
            return Ok(ending);
        }
    }
}

fn settle_accepted(rig: &mut Rig<'_>, scope: Scope) -> Result<Caught, Halt> {
    let mut wait = accepted::Wait::new(rig.plan, rig.baseline, scope, rig.mark());
    while !has_nothing_to_show(rig) {
        let is_read = rig.is_output_read();
        let outputs = look_at_outputs(rig)?;

        let is_over = wait.look(observe(rig, outputs, is_read), &rig.requests.offers);
        wait.learned().note_in(&mut rig.seen);
        if is_over {
            break;
        }
    }
    if wait.needs_flush() {
        rig.stop_all()?;
    }

    let requests = rig.requests.offers.clone();
    let caught = read_all(rig)?;
    Ok(wait.judge(caught, &rig.seen, &requests))
}

fn let_it_produce(rig: &mut Rig<'_>) -> Result<producing::Ending, Halt> {
    let mut wait = producing::Wait::new(rig.baseline, &rig.seen, rig.mark());
    loop {
        if let Some(ending) = wait.look(rig.clock(), &rig.seen, has_nothing_to_show(rig)) {
            return Ok(ending);
        }
        rig.tick()?;
    }
}

fn observe<'a>(rig: &'a Rig<'_>, outputs: Option<Vec<Entry>>, is_read: bool) -> Observation<'a> {
    Observation {
        clock: rig.clock(),
        baseline: rig.baseline,
        seen: &rig.seen,
        reading: rig.reading(),
        written: rig.clients.feeder.written,
        outputs,
        is_read,
        is_starting: rig.is_starting(),
    }
}

/// Lets some time pass, and returns the outputs. A database may be locked while the application runs.
fn look_at_outputs(rig: &mut Rig<'_>) -> Result<Option<Vec<Entry>>, Halt> {
    let began = Instant::now();
    rig.pass(LOOK_INTERVAL)?;
    if rig.plan.sink.command.is_none() {
        return Ok(Some(rig.clients.reader.entries.clone()));
    }

    if rig.plan.takes_turns() {
        // The command takes real time, so it runs more rarely the longer its rows have stayed the same.
        let idle = rig.now().since(rig.seen.rows_changed_at);
        rig.wait(Patience::exactly(Span(idle.0 / 2).min(IDLE_INTERVAL_MAX)), |rig| has_nothing_to_show(rig))?;
    }
    while !rig.plan.takes_turns()
        && began.elapsed() < COMMAND_INTERVAL
        && rig.live_instances().iter().any(|(it, _)| rig.is_running(*it))
    {
        rig.tick()?;
    }
    let is_serving = |app: usize| rig.is_ready(rig.plan.instances_of(app).start);
    if !rig.plan.asks_application() || (0..rig.plan.apps.len()).all(is_serving) {
        let Ok(rows) = rig.rows() else { return Ok(None) };
        if rows.len() != rig.seen.last_rows.len() {
            rig.seen.rows_changed_at = rig.now();
        }
        rig.seen.last_rows = rows;
    }
    Ok(Some([&rig.clients.reader.entries[..], &rig.seen.last_rows].concat()))
}

/// Ends the application, and reads all topics from their start, so that what the cluster lost does not count.
fn read_all(rig: &mut Rig<'_>) -> Result<Caught, Halt> {
    let unfinished = rig.reading().backlog();
    for (instance, _) in rig.live_instances() {
        rig.discard(instance)?;
    }
    rig.heal_all()?;
    rig.clients.reader =
        Reader::new(rig.run(), rig.plan, rig.plan.sink.topics.iter().chain(rig.plan.streams()));

    if !rig.wait(Patience::of(1_000, 1_000, 0), |rig| rig.is_output_read())? {
        return Err(Halt::Blocked(Obstacle::inconclusive(match rig.clients.reader.awaits_registry() {
            true => "the records cannot be decoded, because the schema registry does not answer",
            false => {
                "the topics cannot be read to their end; a partition has no leader, or a transaction hangs"
            }
        })));
    }
    if let Some(what) = rig.clients.reader.unreadable() {
        return Err(Halt::Blocked(Obstacle::inconclusive(what)));
    }

    let is_input = |entry: &Entry| entry.topic().is_some_and(|topic| rig.plan.is_stream(topic));
    let (inputs, mut outputs): (Vec<_>, Vec<_>) =
        rig.clients.reader.entries.iter().cloned().partition(is_input);

    outputs.extend(if rig.plan.asks_application() {
        rig.seen.last_rows.clone()
    } else {
        rig.rows().map_err(Halt::Blocked)?
    });

    let unsettled = rig.reading().unsettled(&inputs);
    Ok(Caught { delivered: Delivered { inputs, outputs, unsettled }, unfinished, ..Caught::default() })
}
