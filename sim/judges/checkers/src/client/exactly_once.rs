//! Checks that each consume-transform-produce pipeline meets its delivery guarantee.

use trial_node::{ClientEvent, Content, GroupEvent, Offset, Promise, RecordId, Time, TopicPartition};
use trial_sorted::{Sort, SortedMap};

use crate::cause::{Causes, Scope};
use crate::client::readers::Jump;
use crate::client::transactions::{State, Transaction};
use crate::client::{Event, EventKinds, History, ObservedEvent, harm};
use crate::forgotten::ForgottenBatches;
use crate::links::Part;
use crate::load::{DeclaredPipeline, PipelineCounts};
use crate::violation::Findings;
use crate::{ClientProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::ExactlyOnce,
    about: "At the end of the run, an exactly-once pipeline has one committed output for each input below \
            its group's committed offset, and none for later inputs. An at-least-once pipeline loses no \
            input, and an at-most-once pipeline duplicates none.",
    source: "KIP-98; KIP-129; KIP-447",
};

#[derive(Clone, Default)]
pub(crate) struct ExactlyOnce {
    /// The pipelines' commits outside transactions.
    commits: Vec<Commit>,
}

/// A commit of one partition's offset.
#[derive(Clone)]
struct Commit {
    /// The consumer and its number for the commit.
    id: (u32, u64),
    /// The index of the pipeline, and the slot of the partition.
    place: (usize, u32),
    offset: Offset,
    /// `Time::MAX` until it is acknowledged.
    acked_at: Time,
}

/// The records that were sent for each input, whatever became of them.
type Outputs<'a> = SortedMap<(&'a TopicPartition, Offset), Vec<RecordId>>;

/// One record that a pipeline read or should have read.
#[derive(Clone, Copy, Debug, Default)]
struct Input {
    exists: bool,
    outputs: u64,
    /// Outputs that were acknowledged and committed, and that compaction or retention then removed.
    removed: u64,
    /// Outputs that were acknowledged and committed, and are gone for another reason.
    missing: u64,
    /// Compaction or retention may have removed an output of this record.
    perhaps_removed: bool,
    /// An output that is missing was acknowledged without `acks=all`.
    unpromised: bool,
}

impl Input {
    /// Returns true if the pipeline may never have seen this record. Replicas clean their logs independently,
    /// so the audit can find a `removable` record that an earlier leader no longer had.
    fn perhaps_unseen(&self, removable: bool) -> bool {
        removable && self.missing == 0
    }
}

/// A pipeline's inputs, by partition slot.
type Inputs = SortedMap<u32, PartitionInputs>;

/// The inputs from one partition, by offset.
#[derive(Default)]
struct PartitionInputs {
    /// Those that the audit found, in order. As a rule there are no others.
    audited: Vec<(Offset, Input)>,
    others: SortedMap<Offset, Input>,
}

impl PartitionInputs {
    /// Returns the input at `offset`, adding it if it is new.
    fn at(&mut self, offset: Offset) -> &mut Input {
        match self.audited.binary_search_by_key(&offset, |(offset, _)| *offset) {
            Ok(place) => &mut self.audited[place].1,
            Err(_) => self.others.entry(offset).or_default(),
        }
    }

    fn in_order(mut self) -> Vec<(Offset, Input)> {
        self.audited.extend(self.others);
        self.audited.stable_sort_by_key(|(offset, _)| *offset);
        self.audited
    }
}

/// Iterates over all inputs, each with its place and with the group's committed offset there, or zero.
fn with_commits(
    pipeline: &DeclaredPipeline,
    history: &History,
    inputs: Inputs,
) -> impl Iterator<Item = ((u32, Offset), Input, Offset)> {
    inputs.into_iter().flat_map(|(slot, inputs)| {
        let (tp, _) = history.partition(slot);
        let end = history.committed_offset(&pipeline.group, tp).unwrap_or(Offset::ZERO);
        inputs.in_order().into_iter().map(move |(offset, input)| ((slot, offset), input, end))
    })
}

fn inputs(pipeline: &DeclaredPipeline, history: &History) -> Inputs {
    let mut inputs = Inputs::new();
    let existing = Input { exists: true, ..Input::default() };
    for (slot, _, known) in history.partitions_of(pipeline.from.as_str()) {
        inputs
            .entry(slot)
            .or_default()
            .audited
            .extend(known.audited.iter().map(|(offset, _)| (*offset, existing)));
    }

    // An output that appears twice in the log counts twice, whatever the cause.
    for (_, _, known) in history.partitions_of(pipeline.to.as_str()) {
        for id in known.audited.iter().filter_map(|(_, id)| *id) {
            let Some(Content::Copy { source, offset }) = history.contents().get(&id) else { continue };
            if let Some(slot) = history.slot(source).filter(|_| source.topic == pipeline.from) {
                inputs.entry(slot).or_default().at(*offset).outputs += 1;
            }
        }
    }
    note_removed(pipeline, history, &mut inputs);
    inputs
}

/// Marks inputs whose output the audit missed but a setting may have removed. This includes unacknowledged
/// outputs, whose offsets are unknown.
fn note_removed(pipeline: &DeclaredPipeline, history: &History, inputs: &mut Inputs) {
    let any_removed =
        history.partitions_of(pipeline.to.as_str()).any(|(.., known)| !known.removable.is_empty());

    for (id, content) in history.contents().iter() {
        let Content::Copy { source, offset } = content else { continue };
        let Some(sent) = history.sent(id).filter(|sent| !sent.refused && sent.audited().is_none()) else {
            continue;
        };

        let removable = |(slot, offset)| history.partition(slot).1.removable.has(offset);
        let is_aborted = |transaction: &Transaction| transaction.state == State::Aborted;
        if history.transaction_of(sent).is_some_and(is_aborted) {
            continue;
        }

        let own = sent.acked().is_none_or(|(slot, _)| history.partition(slot).0.topic == pipeline.to);
        let removed = any_removed && sent.acked().is_none_or(removable);
        let unpromised = !sent.promised && sent.acked().is_some();
        let written = sent.acked().is_some()
            && history.transaction_of(sent).is_none_or(|t| t.state == State::Committed);

        if own
            && (removed || unpromised || written)
            && let Some(slot) = history.slot(source).filter(|_| source.topic == pipeline.from)
        {
            let input = inputs.entry(slot).or_default().at(*offset);
            input.missing += u64::from(written && !removed);
            input.removed += u64::from(written && removed);
            input.perhaps_removed |= removed;
            input.unpromised |= unpromised;
        }
    }
}

/// Takes out the extra copies that the producer's retries wrote, where a setting allows them. The pipeline sent
/// such an output only once.
fn discount_retries(
    pipeline: &DeclaredPipeline,
    history: &History,
    forgotten: &ForgottenBatches,
    inputs: &mut Inputs,
) {
    for (slot, tp, known) in history.partitions_of(pipeline.to.as_str()) {
        for &(copy, id) in known.audited.iter() {
            if let Some(id) = id
                && let Some(sent) = history.sent(id)
                && let Some((_, other)) = sent.audited().filter(|other| other.0 == slot && other.1 != copy)
                && (!sent.idempotent || forgotten.has(tp, other.min(copy)))
                && let Some(Content::Copy { source, offset }) = history.contents().get(&id)
                && let Some(inputs) = history.slot(source).and_then(|slot| inputs.get_mut(&slot))
            {
                inputs.at(*offset).outputs -= 1;
            }
        }
    }
}

/// Counts a pipeline's inputs, outputs, losses and duplicates.
pub(crate) fn count(pipeline: &DeclaredPipeline, history: &History) -> PipelineCounts {
    let mut counts = PipelineCounts::default();
    let mut all_outputs = None;
    for ((slot, offset), input, end) in with_commits(pipeline, history, inputs(pipeline, history)) {
        let (tp, partition) = history.partition(slot);
        let below = offset < end;
        let removable = partition.removable.has(offset);
        let written = input.outputs + input.removed;
        let existed = match written {
            0 => input.exists && !(below && input.perhaps_unseen(removable)),
            _ => input.exists || removable,
        };
        counts.inputs += u64::from(existed);
        counts.committed += u64::from(existed && below);
        counts.outputs += written;
        if history.was_deleted(&pipeline.from) {
            continue;
        }
        let excused = input.perhaps_removed || input.perhaps_unseen(removable);
        if input.exists && below && input.outputs == 0 && !excused {
            counts.lost += 1;
            counts.lost_inputs.extend(partition.value(offset));
        }
        if input.outputs > 1 {
            counts.duplicated += 1;
            let all_outputs = all_outputs.get_or_insert_with(|| outputs(pipeline, history));
            let mut own = all_outputs.get(&(tp, offset)).cloned().unwrap_or_default();
            own.retain(|id| history.sent(*id).is_some_and(|sent| sent.audited().is_some()));
            counts.duplicated_outputs.push(own);
        }
        counts.early += u64::from(!below && input.outputs > 0);
    }
    counts
}

fn outputs<'a>(pipeline: &DeclaredPipeline, history: &'a History) -> Outputs<'a> {
    let mut outputs = Outputs::new();
    for (id, content) in history.contents().iter() {
        let place = history.sent(id).and_then(|sent| sent.audited().or(sent.acked()));
        if let Content::Copy { source, offset } = content
            && place.is_none_or(|(slot, _)| history.partition(slot).0.topic == pipeline.to)
        {
            outputs.entry((source, *offset)).or_default().push(id);
        }
    }
    outputs
}

/// Finds the partitions in which the outputs of one input did not end up as their producers were told. Also returns
/// the time by which their fate was settled.
fn fate_of(
    pipeline: &DeclaredPipeline,
    (input, outputs): (Input, &[RecordId]),
    history: &History,
    causes: &Causes,
) -> (Vec<Part>, Time) {
    let outputs = outputs.iter().filter_map(|id| Some((*id, history.sent(*id)?)));
    let has_retries =
        (outputs.clone().filter(|(_, sent)| sent.audited().is_some()).count() as u64) < input.outputs;

    let mut parts = Vec::new();
    let mut done_by = Time::ZERO;
    for (id, sent) in outputs {
        let transaction = history.transaction_of(sent);
        let settled_at = match (sent.audited(), transaction.map(|it| it.state)) {
            (None, Some(State::Aborted)) => Time::ZERO,
            (None, _) if sent.acked().is_none() => {
                parts.extend((input.outputs == 0).then(|| Part::Topic(pipeline.to.clone())));
                Time::ZERO
            }
            (Some(_), None | Some(State::Committed)) if !has_retries => {
                transaction.map_or(Time::MAX, |it| it.committed_at)
            }
            _ => {
                let (partitions, at) = harm::of_records(&[id], history, causes);
                parts.extend(partitions);
                at
            }
        };
        done_by = done_by.max(settled_at);
    }
    (parts, done_by)
}

impl ExactlyOnce {
    /// Returns the time by which a group had passed an offset for good, or `Time::MAX`.
    fn passed_at(&self, place: (usize, u32), offset: Offset) -> Time {
        let latest_first = self.commits.iter().rev().filter(|commit| commit.place == place);
        latest_first
            .take_while(|commit| commit.offset > offset)
            .fold(Time::MAX, |at, commit| at.min(commit.acked_at))
    }
}

impl ClientProperty for ExactlyOnce {
    fn concerns(&self) -> EventKinds {
        EventKinds::OTHER
    }

    fn event(&mut self, seen: &ObservedEvent<'_>, history: &History, _: &mut Findings) {
        let Event::Single(ClientEvent::Group(event)) = seen.event else { return };
        match event {
            GroupEvent::CommitInvoked { consumer, group, commit, offsets, transaction: None, .. } => {
                let Some(pipeline) =
                    history.load().pipelines.iter().position(|it| it.group == group.as_str())
                else {
                    return;
                };
                self.commits.extend(offsets.iter().filter_map(|(tp, offset)| {
                    let place = (pipeline, history.slot(tp)?);
                    Some(Commit { id: (*consumer, *commit), place, offset: *offset, acked_at: Time::MAX })
                }));
            }
            GroupEvent::CommitAcked { consumer, commit } => {
                let unanswered = self.commits.iter_mut().rev().take_while(|it| it.acked_at == Time::MAX);
                unanswered.filter(|it| it.id == (*consumer, *commit)).for_each(|it| it.acked_at = seen.at);
            }
            _ => {}
        }
    }

    fn finish(&mut self, at: Time, history: &History, out: &mut Findings) {
        for (index, pipeline) in history.load().pipelines.iter().enumerate() {
            // Outputs name their inputs by offset, which is ambiguous once a name is reused.
            if history.was_deleted(&pipeline.from) {
                continue;
            }
            let topics = [pipeline.from.as_str(), pipeline.to.as_str()];
            if let Some(topic) = topics.into_iter().find(|topic| !history.is_topic_audited(topic)) {
                let what = format!(
                    "{topic} could not be read to the end, so the output of group {} cannot be checked",
                    pipeline.group
                );
                out.cannot_judge(what);
                continue;
            }

            let mut all_outputs = None;
            let readers = &history.readers;
            let member = history.readers.member_of(&pipeline.group);
            let mut inputs = inputs(pipeline, history);
            discount_retries(pipeline, history, &out.forgotten, &mut inputs);
            for ((slot, offset), input, end) in with_commits(pipeline, history, inputs) {
                let jumped =
                    |kind| member.is_some_and(|member| readers.jumped(member, (slot, offset), &kind));
                let expired =
                    || member.is_some_and(|member| readers.offset_may_have_expired(at, member, slot));

                let (tp, partition) = history.partition(slot);
                // Compaction or retention may remove an input after it was processed.
                let transaction = || history.transaction_of(history.sent(partition.value(offset)?)?);
                let may_have_existed = input.exists
                    || (partition.removable.has(offset)
                        && transaction().is_none_or(|t| t.state != State::Aborted));

                let abandoned =
                    || member.is_some_and(|member| readers.abandoned(member, (slot, offset), end));
                let rewound = || {
                    jumped(Jump::ResetBack)
                        || member.is_some_and(|member| readers.was_reset_to(member, slot, end))
                };

                let what = match (pipeline.promise, input.outputs) {
                    (_, outputs) if !may_have_existed && outputs > 0 => {
                        "holds no record but has output".to_owned()
                    }
                    (Promise::ExactlyOnce | Promise::AtLeastOnce, 0)
                        if offset < end
                            && !input.perhaps_removed
                            && !input.perhaps_unseen(partition.removable.has(offset))
                            && !input.unpromised
                            && !abandoned() =>
                    {
                        "has no committed output".to_owned()
                    }
                    (Promise::ExactlyOnce | Promise::AtMostOnce, outputs)
                        if outputs > 1 && !jumped(Jump::Back) && !jumped(Jump::ResetBack) =>
                    {
                        format!("has {outputs} committed outputs")
                    }
                    (Promise::ExactlyOnce, 1)
                        if offset >= end && !(end == Offset::ZERO && expired()) && !rewound() =>
                    {
                        "is uncommitted but already has output".to_owned()
                    }
                    _ => continue,
                };

                let sent = all_outputs.get_or_insert_with(|| outputs(pipeline, history)).get(&(tp, offset));
                let (mut parts, settled_at) =
                    fate_of(pipeline, (input, sent.map_or(&[], Vec::as_slice)), history, &out.causes);
                parts.extend([Part::Input(tp.clone()), Part::Commits(pipeline.group.clone())]);
                let rewritten_at = out.causes.rewritten_at(tp, offset);
                let done_by = match input.outputs {
                    0 if input.missing > 0 => settled_at.max(rewritten_at),
                    0 => settled_at.max(self.passed_at((index, slot), offset)).max(rewritten_at),
                    2.. if may_have_existed => settled_at,
                    // The input or its commit has gone, which can happen at any time.
                    _ => at,
                };

                out.about(tp, Some(offset)).done_by(done_by).report_in(
                    Scope::Work(&parts),
                    at,
                    vec![
                        format!("{tp} offset {offset} {what} in {}", pipeline.to.as_str()),
                        format!("group {} has committed offset {end}", pipeline.group),
                    ],
                );
            }
        }
    }
}
