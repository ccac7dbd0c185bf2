//! Waits until the application has done all that it is going to do with the input.

pub(crate) mod accepted;
mod commits;
pub(crate) mod streams;

use std::time::{Duration, Instant};

use trial_delivery::{Delivered, Entry, Harm, Offer};
use trial_node::Span;
use trial_sorted::SortedSet;

use crate::conduct::{Conduct, LONG_ABSENCE_MIN};
use crate::obstacle::Halt;
use crate::reading::{backlog, committed};
use crate::rig::{Mark, Patience, Reader, Rig};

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
/// The default time for which a record may wait in a topic. Tiers of retries rarely go beyond an hour.
const IN_A_TOPIC: Patience = Patience::of(3_900, 90, 1_000);
/// The same in a place that Trial cannot see. An outbox may lease a row to a dead relay for five minutes.
const OUT_OF_SIGHT: Patience = Patience::of(360, 70, 1_000);

/// The results of a try.
#[derive(Default)]
pub(crate) struct Caught {
    pub delivered: Delivered,
    /// The requests or the reports of an application that reads no stream.
    pub offers: Vec<Offer>,
    /// All harm, whatever the promise.
    pub harms: Vec<Harm>,
    /// The number of expected outputs that the application never got to.
    pub unreached: usize,
    /// The topics that it has not read to their end.
    pub unfinished: SortedSet<String>,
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
    /// It accepts no more requests.
    Refusing,
    /// See [`Conduct::is_librdkafka_waiting`](crate::conduct::Conduct::is_librdkafka_waiting).
    InLibrdkafka,
}

/// A value, and the moment at which it last changed.
struct Watched<T> {
    value: T,
    since: Mark,
    /// The longest time between two changes.
    longest: Span,
}

impl<T: PartialEq> Watched<T> {
    fn new(value: T, since: Mark) -> Watched<T> {
        Watched { value, since, longest: Span::ZERO }
    }

    /// Returns true if it has changed.
    fn set(&mut self, value: T, now: Mark) -> bool {
        let has_changed = value != self.value;
        if has_changed {
            *self = Watched { value, since: now, longest: self.longest.max(now.at.since(self.since.at)) };
        }
        has_changed
    }
}

/// Lets some time pass, and returns the outputs. A database may be locked while the application runs.
fn look_at_outputs(rig: &mut Rig<'_>) -> Result<Option<Vec<Entry>>, Halt> {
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

/// Returns the time without progress after which the application is stuck. It grows with its own timeouts and delays.
fn stuck(rig: &Rig<'_>, backlog: &SortedSet<String>) -> Patience {
    // A fault may send a record to a tier of retries that no run without faults has used.
    let may_be_delayed =
        backlog.iter().any(|topic| rig.baseline.is_none() || !rig.plan.links.contains(topic));
    let base = if may_be_delayed && rig.plan.timing.max_delay.is_none() {
        Patience { fair: STUCK.fair, ..IN_A_TOPIC }
    } else {
        STUCK
    };
    let longest = rig.conducts().iter().map(Conduct::long_absence).max().unwrap_or(LONG_ABSENCE_MIN);
    base.plus(longest - LONG_ABSENCE_MIN)
        .plus(usual_lull(rig))
        .plus(rig.plan.timing.max_delay.unwrap_or_default())
}

/// Returns the time for which the application may hold a record back. The user's figure gets room for a restart.
fn delay(rig: &Rig<'_>, default: Patience) -> Patience {
    rig.plan.timing.max_delay.map_or(default, |given| GIVEN_UP.plus(given))
}

/// See [`Seen::lull`](crate::rig::Seen::lull).
fn usual_lull(rig: &Rig<'_>) -> Span {
    rig.baseline.map_or(Span::ZERO, |baseline| baseline.lull)
}

/// Ends the application, and reads all topics from their start, so that what the cluster lost does not count.
fn read_all(rig: &mut Rig<'_>) -> Result<Caught, Halt> {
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
