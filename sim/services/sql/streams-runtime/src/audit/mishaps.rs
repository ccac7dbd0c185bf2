//! Finds the input records behind an application's dropped records and its failure.

use trial_node::{Offset, Span, Time};
use trial_run_record::median;
use trial_sorted::SortedMap;
use trial_streams_operators::{Emitted, RecordError, Task, TopicId, TopicKind};
use trial_wire::ErrorCode;

use super::fold::Fold;
use super::{Outcome, PartitionRecord, Restoration, TenureAccount, shown};
use crate::TaskId;
use crate::journal::Step;

/// Steps that are at most this far apart share one time, which saves memory.
const RESOLUTION: Span = Span::from_millis(100);

/// The first or worst case of each thing that went wrong in an application.
#[derive(Clone, Debug, Default)]
pub struct Mishaps {
    /// A record that came after its window had closed.
    pub late: Option<Lateness>,
    /// The first record that was dropped for a null key or value.
    pub skipped: Option<Input>,
    /// The first record that could not be read, or for which a result could not be computed or written.
    pub failed: Option<Input>,
    /// The failure of an instance.
    pub stop: Option<Stop>,
    /// The first tenure whose work had to be repeated, and the time at which the task started again.
    pub interrupted: Option<(Restoration, Time)>,
}

/// A record that a task processed.
#[derive(Clone, Debug)]
pub struct Input {
    /// Its partition, such as `orders-0`.
    pub partition: String,
    /// Its offset.
    pub offset: Offset,
    /// The start of its key, as text.
    pub key: String,
    /// Its event time, in milliseconds since the epoch.
    pub event_ms: i64,
    /// The time by which the task had processed it.
    pub by: Time,
}

/// A late record, and the reason why its window had closed.
#[derive(Clone, Debug)]
pub struct Lateness {
    /// The record.
    pub input: Input,
    /// The task's stream time then.
    pub stream_ms: i64,
    /// The grace period.
    pub grace_ms: Option<i64>,
    /// The record that had moved stream time past it at one go, if one had.
    pub jump: Option<Jump>,
}

/// A record that moved stream time so far that records in good order were late.
#[derive(Clone, Debug)]
pub struct Jump {
    /// The record, as it was before any repartitioning.
    pub input: Input,
    /// The stream time before it, unless it was the task's first record.
    pub from_ms: Option<i64>,
}

/// The end of an instance that cannot go on.
#[derive(Clone, Debug)]
pub struct Stop {
    /// The error, with its fix.
    pub error: String,
    /// The record that it could not get past, if there is one.
    pub input: Option<Input>,
    /// True if a broker refused that record's event time.
    pub is_about_time: bool,
}

/// The times of a tenure's steps.
#[derive(Clone, Debug, Default)]
pub(super) struct StepTimes(Vec<StepRun>);

/// Steps that were taken at about the same time.
#[derive(Clone, Debug)]
struct StepRun {
    first_step: usize,
    from: Time,
    to: Time,
}

/// An input and the tenure in which it was processed.
#[derive(Clone, Copy)]
pub(super) struct Processed<'a> {
    pub tenure: &'a TenureAccount,
    pub topic: TopicId,
    pub partition: i32,
    pub record: &'a PartitionRecord,
}

/// A move of a task's stream time, and the records that were late only because of it.
#[derive(Clone, Copy)]
struct Advance<'a> {
    mover: Processed<'a>,
    from_ms: Option<i64>,
    first_victim: Option<(Processed<'a>, i64)>,
    victims: u64,
}

/// Watches the fold's tasks as they process records.
#[derive(Default)]
pub(super) struct Sightings<'a> {
    latest_advances: SortedMap<TaskId, Advance<'a>>,
    worst_advance: Option<Advance<'a>>,
    /// The first late record, with the stream time.
    late: Option<(Processed<'a>, i64)>,
    skipped: Option<Processed<'a>>,
    failed: Option<Processed<'a>>,
}

impl StepTimes {
    pub fn note(&mut self, step: usize, at: Time) {
        match self.0.last_mut() {
            Some(run) if at.since(run.from) <= RESOLUTION => run.to = at,
            _ => self.0.push(StepRun { first_step: step, from: at, to: at }),
        }
    }

    /// Returns a time by which a step had been taken.
    fn of(&self, step: usize) -> Option<Time> {
        self.0[..self.0.partition_point(|run| run.first_step <= step)].last().map(|run| run.to)
    }
}

impl<'a> Sightings<'a> {
    /// Like [`Task::process`], but notes what the record did.
    pub fn process(
        &mut self,
        task: &mut Task,
        input: Processed<'a>,
        out: &mut Vec<Emitted>,
    ) -> Result<(), RecordError> {
        let source = input.record.source(input.topic, input.partition);
        let before = task.counts();
        let from_ms = task.stream_time();
        let result = task.process(&source, out);
        let after = task.counts();

        if task.stream_time() > from_ms {
            let advance = Advance { mover: input, from_ms, first_victim: None, victims: 0 };
            self.latest_advances.insert(input.tenure.task, advance);
        }
        if after.late > before.late {
            self.note_late(input, task.timestamp_of(&source), task.stream_time().unwrap_or_default());
        }
        if after.skipped > before.skipped {
            self.skipped.get_or_insert(input);
        }
        if result.is_err() || after.failed > before.failed {
            self.failed.get_or_insert(input);
        }
        result
    }

    fn note_late(&mut self, input: Processed<'a>, event_ms: i64, stream_ms: i64) {
        self.late.get_or_insert((input, stream_ms));

        // A record that is older than the stream time before the move was out of order anyway.
        let advance = self.latest_advances.get_mut(&input.tenure.task);
        let Some(advance) = advance.filter(|advance| Some(event_ms) >= advance.from_ms) else { return };
        advance.first_victim.get_or_insert((input, stream_ms));
        advance.victims += 1;
        if self.worst_advance.is_none_or(|worst| worst.victims < advance.victims) {
            self.worst_advance = Some(*advance);
        }
    }
}

pub(super) fn find(fold: &Fold<'_>, outcome: &Outcome) -> Mishaps {
    let sightings = &fold.sightings;
    // A single such record may just have been delayed for longer than the pause before the move.
    let advance = sightings
        .worst_advance
        .filter(|it| it.victims > 1 || outcome.counts.late == 1 && it.from_ms.is_some());

    let late = advance.and_then(|it| it.first_victim).or(sightings.late).map(|(late, stream_ms)| Lateness {
        input: fold.input(late),
        stream_ms,
        grace_ms: fold.account.plan.grace_ms(late.tenure.task.sub_topology),
        jump: advance.map(|it| Jump { input: fold.origin(it.mover), from_ms: it.from_ms }),
    });
    Mishaps {
        late,
        skipped: sightings.skipped.map(|it| fold.input(it)),
        failed: sightings.failed.map(|it| fold.input(it)),
        stop: fold.stop(),
        interrupted: interruption(fold, &outcome.restorations),
    }
}

fn interruption(fold: &Fold<'_>, starts: &[Restoration]) -> Option<(Restoration, Time)> {
    let interruptions = fold.repeated_since.iter().filter_map(|(task, since)| {
        let mut later = starts.iter().filter(|start| start.task == *task && start.at >= *since);
        Some((later.next()?.clone(), later.next()?.at))
    });
    interruptions.min_by_key(|(_, resumed)| *resumed)
}

impl<'a> Fold<'a> {
    fn input(&self, processed: Processed<'_>) -> Input {
        let Processed { tenure, topic, partition, record } = processed;
        let step = tenure.steps.iter().position(
            |step| matches!(*step, Step::Input(own, offset) if (own, offset) == (topic, record.offset)),
        );
        let task = self.blank_task(tenure.task.sub_topology);

        Input {
            partition: format!("{}-{partition}", self.account.plan.topic(topic).name),
            offset: record.offset,
            key: shown(record.key.as_deref()),
            event_ms: task.timestamp_of(&record.source(topic, partition)),
            by: step.and_then(|step| tenure.times.of(step)).unwrap_or(tenure.since),
        }
    }

    /// Like [`Fold::input`], but traces a repartitioned record to the source record with the same event time.
    fn origin(&self, processed: Processed<'_>) -> Input {
        let input = self.input(processed);
        if self.account.plan.topic(processed.topic).kind != TopicKind::Repartition {
            return input;
        }
        let source = self.source_records().find(|(_, event_ms)| *event_ms == input.event_ms);
        source.map_or(input, |(source, _)| self.input(source))
    }

    /// Lists the records of external topics that any tenure processed, with their event times.
    fn source_records(&self) -> impl Iterator<Item = (Processed<'a>, i64)> {
        self.account.tenures.values().flat_map(move |tenure| {
            let task = self.blank_task(tenure.task.sub_topology);
            let inputs = self.inputs_of(tenure);
            let sources = inputs.filter(|it| self.account.plan.topic(it.topic).kind == TopicKind::External);
            sources.map(move |it| (it, task.timestamp_of(&it.record.source(it.topic, it.partition))))
        })
    }

    fn inputs_of(&self, tenure: &'a TenureAccount) -> impl DoubleEndedIterator<Item = Processed<'a>> {
        let logs = self.logs;
        let plan = &self.account.plan;
        let partition = tenure.task.partition;
        tenure.steps.iter().filter_map(move |step| {
            let Step::Input(topic, offset) = *step else { return None };
            let written = logs.range(&plan.topic(topic).name, partition, offset..offset + 1).first()?;
            Some(Processed { tenure, topic, partition, record: &written.record })
        })
    }

    fn stop(&self) -> Option<Stop> {
        let id = self.account.plan.application_id();
        let mut instances = self.ending.instances.iter().filter(|it| it.config.plan.application_id() == id);
        let (error, refusal) = instances.find_map(|it| Some((it.failure.clone()?, it.refusal)))?;

        let input = match refusal {
            Some(ErrorCode::InvalidTimestamp) => self.oddest_time(),
            Some(_) => None,
            None => self.poison(),
        };
        Some(Stop { error, input: input.map(|it| self.input(it)), is_about_time: refusal.is_some() })
    }

    /// Finds the first of the source records whose event time is furthest from that of most.
    fn oddest_time(&self) -> Option<Processed<'a>> {
        let times = Vec::from_iter(self.source_records().map(|(_, event_ms)| event_ms));
        let median = median(times.clone(), i64::cmp)?;

        let furthest = times.iter().map(|time| time.abs_diff(median)).max()?;
        let odd = self.source_records().find(|(_, time)| time.abs_diff(median) > furthest / 2);
        odd.map(|(processed, _)| processed)
    }

    /// Finds a record that was the last of a tenure, and on which a new task fails too.
    fn poison(&self) -> Option<Processed<'a>> {
        let mut lasts = self.account.tenures.values().filter_map(|tenure| self.inputs_of(tenure).next_back());
        lasts.find(|last| {
            let mut task = self.blank_task(last.tenure.task.sub_topology);
            task.process(&last.record.source(last.topic, last.partition), &mut Vec::new()).is_err()
        })
    }

    fn blank_task(&self, sub_topology: usize) -> Task {
        self.account.new_task(sub_topology, 0)
    }
}
