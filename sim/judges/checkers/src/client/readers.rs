//! Follows each consumer group through its partitions, to find the jumps that settings allow: past expired
//! records, to the end of the log, back after its offsets expired, and to where an operator put it.

use std::ops::Range;

use trial_node::{GroupEvent, Offset, Span, Time, TopicPartition};
use trial_sorted::SortedMap;

use crate::allowed::{Allowed, MissedRecords};
use crate::client::History;
use crate::client::transactions::State;
use crate::deletion::RemovableRecords;
use crate::load::DeclaredReader;

/// The reason why a reader jumped over a range of offsets, or back to its start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Jump {
    /// The records were gone, because of this setting.
    Expired(String),
    /// `auto.offset.reset=latest` or `by_duration` applied.
    ToLatest,
    /// The group's offsets had expired, so it read the records again.
    Back,
    /// An operator moved the group's offset past the records.
    ResetForward,
    /// An operator moved the group's offset back, so it read the records again.
    ResetBack,
}

/// Offsets with their partition slots.
type SlotOffsets = Vec<(u32, Offset)>;

/// One reader's progress in one partition.
#[derive(Clone, Debug, Default)]
struct Progress {
    furthest: Offset,
    /// The time at which the last acknowledged commit was sent.
    committed_at: Option<Time>,
    /// The time by which the clock that stamped that commit may have been behind.
    stamped_behind: Span,
    /// The same for a commit that could expire only because of it.
    expired_early_by: Span,
    jumps: Vec<(Range<Offset>, Jump)>,
    /// The offsets that it passed unread after it had found its first position, and that no operator told it to pass.
    missed: Vec<Range<Offset>>,
    /// True once it has had a position.
    has_begun: bool,
    /// The offset of the last acknowledged commit.
    committed: Offset,
    /// The offsets that operators asked for. A request may be refused or arrive late, so none is certain.
    resets: Vec<Offset>,
    /// The reset from which the group resumed. It is used up by the next commit of another offset.
    resumed_from: Option<Offset>,
    /// Uncommitted offsets, read or not, that a reset left behind.
    abandoned: Vec<Range<Offset>>,
    /// Records were deleted before the group had committed them. It may have read them in vain.
    has_expired_work: bool,
    /// The highest offset that a member tried to commit.
    offered: Offset,
    /// Offsets that were committed and never processed, each with the time at which the group resumed behind them.
    unprocessed: Vec<(Time, Range<Offset>)>,
}

impl Progress {
    fn has_read(&self, offset: Offset) -> bool {
        let mut skips = self.jumps.iter().filter(|(_, jump)| !matches!(jump, Jump::Back | Jump::ResetBack));
        offset < self.furthest && !skips.any(|(range, _)| range.contains(&offset))
    }
}

/// Lists the offsets of the aborted records that some consumer has read, by partition slot.
fn aborted_reads(history: &History) -> SortedMap<u32, Vec<Offset>> {
    let mut reads = SortedMap::<_, Vec<_>>::new();
    for transaction in history.transactions().all().iter().filter(|it| !it.is_committed()) {
        for sent in transaction.sent.iter().filter_map(|id| history.sent(*id)) {
            let Some((slot, offset)) = sent.read() else { continue };
            let (tp, known) = history.partition(slot);
            // The audit shows the outcome that a producer never learned.
            let is_hidden =
                history.is_audited(tp) && sent.audited().is_none() && !known.removable.has(offset);
            if transaction.state == State::Aborted || is_hidden {
                reads.entry(slot).or_default().push(offset);
            }
        }
    }
    reads
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Readers {
    readers: Vec<DeclaredReader>,
    /// Each consumer's index in `readers`.
    index: SortedMap<u32, usize>,
    /// Keyed by reader index and partition slot.
    progress: SortedMap<(usize, u32), Progress>,
    /// The send time, `clock_behind` then, and offsets of unanswered commits, by consumer and commit number.
    commits: SortedMap<(u32, u64), (Time, Span, SlotOffsets)>,
    /// `offsets.retention.minutes`.
    pub(crate) offsets_retention: Option<Span>,
    /// The time by which the slowest broker's clock is behind now.
    pub(crate) clock_behind: Span,
}

impl Readers {
    pub(crate) fn new(readers: Vec<DeclaredReader>) -> Readers {
        let members =
            readers.iter().enumerate().flat_map(|(i, reader)| reader.consumers.iter().map(move |c| (*c, i)));
        Readers { index: members.collect(), readers, ..Readers::default() }
    }

    pub(crate) fn polled(&mut self, consumer: u32, slot: u32, read: Range<Offset>) {
        if let Some(progress) = self.progress_mut(consumer, slot) {
            progress.furthest = progress.furthest.max(read.end);
            progress.has_begun = true;
            // A member that was only slow finishes its records after its successor has begun.
            for (_, gap) in progress.unprocessed.iter_mut().filter(|(_, gap)| read.start < gap.end) {
                gap.start = read.end.clamp(gap.start, gap.end);
            }
        }
    }

    /// Lists the furthest position of a consumer's reader in each partition slot.
    pub(crate) fn furthest_of(&self, consumer: u32) -> impl Iterator<Item = (u32, Offset)> {
        let reader = self.index.get(&consumer);
        let own = self.progress.iter().filter(move |((index, _), _)| Some(index) == reader);
        own.map(|((_, slot), progress)| (*slot, progress.furthest))
    }

    /// Classifies a consumer's move from `from` to `to`.
    pub(crate) fn reset(
        &mut self,
        at: Time,
        (consumer, slot): (u32, u32),
        (from, to): (Offset, Offset),
        removable: &RemovableRecords,
    ) {
        let expired = from == Offset::UNKNOWN && self.offset_may_have_expired(at, consumer, slot);
        // An unknown position is below every log start.
        let to_latest = from < removable.below && self.reset_may_skip(consumer);
        let by_duration = self.reader(consumer).is_some_and(|reader| reader.resets_by_duration);
        let retention = self.offsets_retention;
        let stores_early = self.stores_early(consumer);

        let Some(progress) = self.progress_mut(consumer, slot) else { return };
        if expired && progress.committed_at.map(|then| at.since(then)) < retention {
            progress.expired_early_by = progress.stamped_behind;
        }

        let furthest = progress.furthest;
        let kept = removable.below.min(to).max(furthest);
        progress.has_expired_work |= progress.committed < removable.below.min(to);
        let is_start = from == Offset::UNKNOWN;
        let by_operator = is_start && progress.resets.contains(&to);
        if by_operator || (to_latest && (!is_start || expired || progress.committed_at.is_none())) {
            progress.abandoned.push(progress.committed..to);
        }

        let by_early_commit = stores_early && is_start && !by_operator && kept < to && to <= progress.offered;
        progress.unprocessed.extend(by_early_commit.then_some((at, kept..to)));

        let jumps = [
            Some((furthest..kept, Jump::Expired(removable.setting.clone()))),
            (to_latest && !by_operator && !by_early_commit).then_some((kept..to, Jump::ToLatest)),
            by_operator.then_some((kept..to, Jump::ResetForward)),
            by_operator.then_some((to..furthest, Jump::ResetBack)),
            (expired && (to <= removable.below || by_duration)).then_some((to..furthest, Jump::Back)),
        ];
        for (range, jump) in jumps.into_iter().flatten().filter(|(range, _)| !range.is_empty()) {
            if progress.has_begun && matches!(jump, Jump::Expired(_) | Jump::ToLatest) {
                progress.missed.push(range.clone());
            }
            progress.jumps.push((range, jump));
        }

        progress.has_begun = true;
        progress.furthest = if by_operator { to } else { furthest.max(to) };
        progress.resumed_from = by_operator.then_some(to).or(progress.resumed_from);
    }

    pub(crate) fn reset_requested(&mut self, consumer: u32, slot: u32, to: Offset) {
        if let Some(progress) = self.progress_mut(consumer, slot) {
            progress.resets.push(to);
        }
    }

    /// Returns true if an operator may have set the offset of the consumer's group to `offset`.
    pub(crate) fn was_reset_to(&self, consumer: u32, slot: u32, offset: Offset) -> bool {
        self.progress(consumer, slot).is_some_and(|progress| progress.resets.contains(&offset))
    }

    /// Returns true if a reset, by policy or by an operator, took the group past `offset` before it had
    /// committed that far. `end` is the group's final offset.
    pub(crate) fn abandoned(&self, consumer: u32, (slot, offset): (u32, Offset), end: Offset) -> bool {
        self.progress(consumer, slot).is_some_and(|progress| {
            progress.abandoned.iter().any(|range| range.contains(&offset))
                || (progress.resets.contains(&end) && offset >= progress.committed)
        })
    }

    pub(crate) fn group_event(
        &mut self,
        at: Time,
        event: &GroupEvent,
        slots: &SortedMap<TopicPartition, u32>,
    ) {
        match event {
            GroupEvent::CommitInvoked { consumer, commit, offsets, .. } => {
                let slots = offsets.iter().filter_map(|(tp, offset)| Some((*slots.get(tp)?, *offset)));
                for (slot, offset) in slots.clone() {
                    if let Some(progress) = self.progress_mut(*consumer, slot) {
                        progress.offered = progress.offered.max(offset);
                    }
                }
                self.commits.insert((*consumer, *commit), (at, self.clock_behind, slots.collect()));
            }
            GroupEvent::CommitAcked { consumer, commit } => {
                let Some((sent_at, behind, slots)) = self.commits.remove(&(*consumer, *commit)) else {
                    return;
                };
                let behind = behind.max(self.clock_behind);
                for (slot, offset) in slots {
                    if let Some(progress) = self.progress_mut(*consumer, slot) {
                        progress.committed_at = Some(sent_at);
                        progress.stamped_behind = behind;
                        progress.committed = offset;
                        let used = progress.resumed_from.take_if(|reset| *reset != offset);
                        progress.resets.retain(|reset| Some(*reset) != used);
                    }
                }
            }
            GroupEvent::CommitFailed { consumer, commit, .. } => {
                drop(self.commits.remove(&(*consumer, *commit)))
            }
            GroupEvent::Assigned { .. } | GroupEvent::Revoked { .. } | GroupEvent::Lost { .. } => {}
        }
    }

    /// Returns a member of the group, which stands for it in the other methods.
    pub(crate) fn member_of(&self, group: &str) -> Option<u32> {
        self.readers.iter().find(|reader| reader.group.as_deref() == Some(group))?.consumers.first().copied()
    }

    /// Returns true if the consumer's `auto.offset.reset` can pass over records.
    pub(crate) fn reset_may_skip(&self, consumer: u32) -> bool {
        self.reader(consumer).is_some_and(|reader| reader.resets_to_latest || reader.resets_by_duration)
    }

    /// Returns true if the consumer's group may commit a record while it is being processed.
    pub(crate) fn stores_early(&self, consumer: u32) -> bool {
        self.reader(consumer).is_some_and(|reader| reader.stores_early)
    }

    /// Lists the offsets that such a group resumed behind and never processed, with the time, its name and the slot.
    pub(crate) fn unprocessed(&self) -> impl Iterator<Item = (Time, &str, u32, Range<Offset>)> {
        self.progress.iter().flat_map(|((index, slot), progress)| {
            let group = self.readers[*index].group.as_deref().unwrap_or_default();
            progress.unprocessed.iter().map(move |(at, gap)| (*at, group, *slot, gap.clone()))
        })
    }

    /// Returns true for a workload's consumer that has no group, and so no offsets.
    pub(crate) fn lacks_group(&self, consumer: u32) -> bool {
        self.reader(consumer).is_some_and(|reader| reader.group.is_none())
    }

    /// Returns true if a reset took the consumer's reader past `offset`.
    pub(crate) fn was_moved_past(&self, consumer: u32, slot: u32, offset: Offset) -> bool {
        let mut jumps = self.progress(consumer, slot).into_iter().flat_map(|progress| &progress.jumps);
        jumps.any(|(range, jump)| !matches!(jump, Jump::Back | Jump::ResetBack) && range.contains(&offset))
    }

    fn reader(&self, consumer: u32) -> Option<&DeclaredReader> {
        self.index.get(&consumer).map(|index| &self.readers[*index])
    }

    /// Returns true if the last commit of the consumer's group is older than `offsets.retention.minutes`, by the clock
    /// that may have stamped it.
    pub(crate) fn offset_may_have_expired(&self, at: Time, consumer: u32, slot: u32) -> bool {
        let age = |progress: &Progress| Some(at.since(progress.committed_at?) + progress.stamped_behind);
        let age = self.progress(consumer, slot).and_then(age);
        age.zip(self.offsets_retention).is_some_and(|(age, retention)| age >= retention)
    }

    /// Returns true if the consumer's group made this kind of jump across `offset`.
    pub(crate) fn jumped(&self, consumer: u32, (slot, offset): (u32, Offset), kind: &Jump) -> bool {
        let mut jumps = self.progress(consumer, slot).into_iter().flat_map(|progress| &progress.jumps);
        jumps.any(|(range, jump)| jump == kind && range.contains(&offset))
    }

    pub(crate) fn explain(&self, history: &History, allowed: &mut Allowed) {
        let aborted = aborted_reads(history);
        for ((index, slot), progress) in &self.progress {
            let DeclaredReader { group, consumers, resets_by_duration, .. } = &self.readers[*index];
            let name = group
                .as_ref()
                .map_or_else(|| format!("consumer {}", consumers[0]), |group| format!("group {group}"));

            if consumers.iter().any(|consumer| !history.reads_committed(*consumer)) {
                let read =
                    aborted.get(slot).into_iter().flatten().filter(|offset| progress.has_read(**offset));
                allowed.add(
                    read.count(),
                    format!("of aborted transactions reached {name} (isolation.level=read_uncommitted)"),
                );
            }

            for (range, jump) in &progress.jumps {
                let explanation = match jump {
                    Jump::Expired(setting) => format!("expired before {name} read them ({setting})"),
                    Jump::ToLatest if *resets_by_duration => format!(
                        "went unread, since {name} had no offset in range and jumped to recent records (auto.offset.reset=by_duration)"
                    ),
                    Jump::ToLatest => format!(
                        "went unread, since {name} had no offset in range and jumped to the end (auto.offset.reset=latest)"
                    ),
                    Jump::ResetForward => {
                        format!("went unread after an operator reset the offsets of {name}")
                    }
                    Jump::ResetBack => format!("reached {name} again after an operator reset its offsets"),
                    Jump::Back => {
                        let minutes = self.offsets_retention.map_or(0, |span| span.as_millis() / 60_000);
                        let clock = match progress.expired_early_by {
                            Span::ZERO => String::new(),
                            behind => format!("; a broker's clock was {} behind", behind.in_words()),
                        };
                        format!(
                            "reached {name} again after its offsets had expired (offsets.retention.minutes={minutes}{clock})"
                        )
                    }
                };
                let records = history.visible_records(*slot, range.clone());
                match jump {
                    Jump::ResetBack | Jump::Back => allowed.add(records, explanation),
                    Jump::Expired(_) | Jump::ToLatest | Jump::ResetForward => {
                        allowed.add_unread(records, explanation)
                    }
                }
            }
        }
    }

    /// Lists the records that readers missed after they had begun. One that starts late owes nothing older.
    pub(crate) fn missed<'a>(&'a self, history: &'a History) -> Vec<MissedRecords<'a>> {
        let mut all = Vec::new();
        for ((index, slot), progress) in &self.progress {
            all.extend(progress.missed.iter().map(|range| MissedRecords {
                group: self.readers[*index].group.as_deref(),
                topic: history.partition(*slot).0.topic.as_str(),
                count: history.visible_records(*slot, range.clone()) as u64,
            }));
        }
        all
    }

    /// Returns true if records expired before a group read them.
    pub(crate) fn missed_expired(&self, group: &str) -> bool {
        let of_group = self
            .progress
            .iter()
            .filter(|((index, _), _)| self.readers[*index].group.as_deref() == Some(group));
        of_group.map(|(_, progress)| progress).any(|progress| {
            progress.has_expired_work
                || progress.jumps.iter().any(|(_, jump)| matches!(jump, Jump::Expired(_)))
        })
    }

    fn progress(&self, consumer: u32, slot: u32) -> Option<&Progress> {
        self.progress.get(&(*self.index.get(&consumer)?, slot))
    }

    fn progress_mut(&mut self, consumer: u32, slot: u32) -> Option<&mut Progress> {
        Some(self.progress.entry((*self.index.get(&consumer)?, slot)).or_default())
    }
}
