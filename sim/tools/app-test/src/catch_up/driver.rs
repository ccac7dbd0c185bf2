//! Reads the results of live processes.

use std::time::{Duration, Instant};

use trial_delivery::{Delivered, Entry};
use trial_node::Span;

use super::Caught;
use crate::obstacle::Halt;
use crate::reading::{backlog, committed};
use crate::rig::{Patience, Reader, Rig};

/// The time between two looks at the results.
const LOOK_INTERVAL: Span = Span::from_millis(500);
/// The shortest real time between two runs of `--result`.
const COMMAND_INTERVAL: Duration = Duration::from_millis(200);

/// Lets some time pass, and returns the outputs. A database may be locked while the application runs.
pub(super) fn look_at_outputs(rig: &mut Rig<'_>) -> Result<Option<Vec<Entry>>, Halt> {
    let began = Instant::now();
    rig.pass(LOOK_INTERVAL)?;
    if rig.plan.sink.command.is_none() {
        return Ok(Some(rig.clients.reader.entries.clone()));
    }

    while began.elapsed() < COMMAND_INTERVAL && rig.live_instances().iter().any(|(it, _)| rig.is_running(*it))
    {
        rig.tick()?;
    }
    let is_serving = |app: usize| rig.is_ready(rig.plan.instances_of(app).start);
    if !rig.plan.asks_application() || (0..rig.plan.apps.len()).all(is_serving) {
        let Ok(rows) = rig.rows() else { return Ok(None) };
        rig.seen.last_rows = rows;
    }
    Ok(Some([&rig.clients.reader.entries[..], &rig.seen.last_rows].concat()))
}

/// Ends the application, and reads all topics from their start, so that what the cluster lost does not count.
pub(super) fn read_all(rig: &mut Rig<'_>) -> Result<Caught, Halt> {
    let unfinished = backlog(rig);
    for (instance, _) in rig.live_instances() {
        rig.discard(instance)?;
    }
    rig.clients.reader =
        Reader::new(rig.run(), rig.plan, rig.plan.sink.topics.iter().chain(rig.plan.streams()));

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

    let is_input = |entry: &Entry| entry.topic().is_some_and(|topic| rig.plan.is_stream(topic));
    let (inputs, mut outputs): (Vec<_>, Vec<_>) =
        rig.clients.reader.entries.iter().cloned().partition(is_input);

    outputs.extend(if rig.plan.asks_application() {
        rig.seen.last_rows.clone()
    } else {
        rig.rows().map_err(Halt::Blocked)?
    });

    let committed = committed(rig);
    let is_unsettled = |input: &&Entry| {
        let place = input.place.as_ref().filter(|_| rig.conducts().iter().any(|it| it.commit().is_some()));
        place.is_some_and(|place| {
            committed.get(&(place.topic.clone(), place.partition)) <= Some(&place.offset)
        })
    };
    let unsettled = inputs.iter().filter(is_unsettled).filter_map(|input| input.id.clone()).collect();
    Ok(Caught { delivered: Delivered { inputs, outputs, unsettled }, unfinished, ..Caught::default() })
}
