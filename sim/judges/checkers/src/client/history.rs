//! Builds the client history that the checkers query: which records were sent, acknowledged and read.

mod contents;
mod topics;

use trial_node::{ClientEvent, Content, GroupEvent, Offset, PolledRecord, RecordId, Time, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{TopicName, Uuid};

use crate::chunked::Chunked;
use crate::client::group_epochs::GroupEpochs;
use crate::client::position::Positions;
use crate::client::readers::Readers;
use crate::client::transactions::{Transaction, Transactions};
use crate::client::unread::Unread;
use crate::deletion::RemovableRecords;
use crate::load::DeclaredLoad;
use crate::slot_cache::SlotCache;

/// The state of one produced record. Kept compact because a run stores one per record.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SentRecord {
    acked: Location,
    read: Location,
    audited: Location,
    /// The transaction's index plus 1, or 0 for none.
    transaction: u32,
    /// Sent with `acks=all`, so an acknowledgement guarantees durability.
    pub(crate) promised: bool,
    /// The producer guarantees ordering and no duplicates.
    pub(crate) idempotent: bool,
    /// The send definitely failed, so the record must not exist.
    pub(crate) refused: bool,
    invoked: bool,
}

/// An optional partition and offset.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(Rust, packed(4))]
struct Location {
    offset: i64,
    /// The partition's slot plus 1, or 0 if unset.
    slot: u32,
}

impl Location {
    /// Returns true if this location is unset or equals `there`.
    fn is_at_most(self, there: Location) -> bool {
        self.slot == 0 || self == there
    }

    fn new(slot: u32, offset: Offset) -> Location {
        Location { offset: offset.0, slot: slot + 1 }
    }

    fn get(self) -> Option<(u32, Offset)> {
        Some((self.slot.checked_sub(1)?, Offset(self.offset)))
    }
}

impl SentRecord {
    /// The partition slot and offset in the acknowledgement.
    pub(crate) fn acked(&self) -> Option<(u32, Offset)> {
        self.acked.get()
    }

    /// The partition slot and offset of the first read.
    pub(crate) fn read(&self) -> Option<(u32, Offset)> {
        self.read.get()
    }

    /// The partition slot and offset where the audit first found the record.
    pub(crate) fn audited(&self) -> Option<(u32, Offset)> {
        self.audited.get()
    }

    /// The index of the record's transaction.
    pub(crate) fn transaction(&self) -> Option<u32> {
        self.transaction.checked_sub(1)
    }
}

/// The clients' view of one partition.
#[derive(Clone, Debug, Default)]
pub(crate) struct PartitionHistory {
    /// The record first read at each offset.
    pub(crate) values: Chunked<Option<RecordId>>,
    /// The furthest position any consumer has reached.
    pub(crate) read_to: Offset,
    /// The offsets that no consumer had reached when one was given a position beyond them.
    pub(crate) jumped: Vec<std::ops::Range<Offset>>,
    /// Records that were acknowledged but not yet read, by offset.
    pub(crate) acked: Unread,
    /// Records that deletion or compaction may have removed.
    pub(crate) removable: RemovableRecords,
    /// Records found by the audit, in offset order, including duplicates.
    pub(crate) audited: Chunked<(Offset, Option<RecordId>)>,
    /// Set if the topic was created after another of its name was deleted.
    predecessor: Option<topics::Predecessor>,
    /// The name now stands for a later topic.
    succeeded: bool,
}

impl PartitionHistory {
    /// Returns the record first read at `offset`.
    pub(crate) fn value(&self, offset: Offset) -> Option<RecordId> {
        usize::try_from(offset.0).ok().and_then(|i| self.values.get(i).copied().flatten())
    }
}

/// A client event, split up so that properties see one record at a time.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Event<'a> {
    /// A record was acknowledged.
    Acked { id: RecordId, tp: &'a TopicPartition, offset: Offset },
    /// A producer gave up on a record.
    Failed { id: RecordId, error: &'static str, ambiguous: bool },
    /// A consumer handed a record to its application.
    Polled { consumer: u32, tp: &'a TopicPartition, offset: Offset, id: Option<RecordId> },
    /// Any event that needs no splitting, unchanged.
    Single(&'a ClientEvent),
}

impl Event<'_> {
    /// The previously sent record that this event refers to, if any.
    pub(crate) fn id(&self) -> Option<RecordId> {
        match self {
            Event::Acked { id, .. } | Event::Failed { id, .. } => Some(*id),
            Event::Polled { id, .. } => *id,
            Event::Single(_) => None,
        }
    }
}

/// A bit set of event kinds. Each property subscribes to the kinds it needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct EventKinds(u8);

impl EventKinds {
    pub(crate) const NONE: EventKinds = EventKinds(0);
    /// Records that were handed to a producer.
    pub(crate) const SENT: EventKinds = EventKinds(1);
    /// Acknowledgements.
    pub(crate) const ACKED: EventKinds = EventKinds(2);
    /// Failures.
    pub(crate) const FAILED: EventKinds = EventKinds(4);
    /// Records that were read.
    pub(crate) const POLLED: EventKinds = EventKinds(8);
    /// Everything else.
    pub(crate) const OTHER: EventKinds = EventKinds(16);
    /// Reads of transactional records only.
    pub(crate) const POLLED_TRANSACTIONAL: EventKinds = EventKinds(32);
    /// Only reads that contradict the history so far; see [`History::expects`].
    pub(crate) const POLLED_UNEXPECTED: EventKinds = EventKinds(64);
    pub(crate) const ALL: EventKinds = EventKinds(127);
    /// Number of possible sets.
    pub(crate) const SETS: usize = 128;

    /// Returns the set with the given index, which must be below [`EventKinds::SETS`].
    pub(crate) fn nth(number: usize) -> EventKinds {
        EventKinds(number as u8)
    }

    /// The set's index in a dispatch table.
    pub(crate) fn number(self) -> usize {
        usize::from(self.0)
    }

    /// Returns the union of both sets.
    pub(crate) const fn and(self, other: EventKinds) -> EventKinds {
        EventKinds(self.0 | other.0)
    }

    /// The kind of an event.
    pub(crate) fn of(event: &ClientEvent) -> EventKinds {
        match event {
            ClientEvent::SendInvoked { .. } => EventKinds::SENT,
            ClientEvent::SendAcked { .. } => EventKinds::ACKED,
            ClientEvent::SendFailed { .. } => EventKinds::FAILED,
            ClientEvent::Polled { .. } => EventKinds::POLLED,
            ClientEvent::PositionReset { .. }
            | ClientEvent::ClientStarted { .. }
            | ClientEvent::Transaction(_)
            | ClientEvent::Group(_) => EventKinds::OTHER,
        }
    }

    /// Returns true if the two sets overlap.
    pub(crate) fn intersects(self, kinds: EventKinds) -> bool {
        self.0 & kinds.0 != 0
    }
}

/// An event and its context, as passed to each property.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ObservedEvent<'a> {
    pub(crate) at: Time,
    pub(crate) event: Event<'a>,
    /// The slot of the event's partition, or 0 if it has none.
    pub(crate) slot: u32,
    /// The record's state before this event. `None` if the event has no record or the record was never sent.
    pub(crate) sent: Option<&'a SentRecord>,
}

/// Splits an event by record and calls `each` for every part.
pub(crate) fn for_each_record<'a>(event: &'a ClientEvent, mut each: impl FnMut(Event<'a>)) {
    match event {
        ClientEvent::SendAcked { producer, sequences, tp, base_offset } => {
            for (nth, sequence) in sequences.iter().enumerate() {
                let id = RecordId { producer: *producer, sequence: *sequence };
                let known = *base_offset != Offset::UNKNOWN;
                let offset = if known { *base_offset + nth as i64 } else { *base_offset };
                each(Event::Acked { id, tp, offset });
            }
        }
        ClientEvent::SendFailed { producer, sequences, error, ambiguous, .. } => {
            for sequence in sequences {
                let id = RecordId { producer: *producer, sequence: *sequence };
                each(Event::Failed { id, error, ambiguous: *ambiguous });
            }
        }
        ClientEvent::Polled { consumer, tp, records } => {
            for PolledRecord { offset, id } in records {
                each(Event::Polled { consumer: *consumer, tp, offset: *offset, id: *id });
            }
        }
        ClientEvent::SendInvoked { .. }
        | ClientEvent::PositionReset { .. }
        | ClientEvent::ClientStarted { .. }
        | ClientEvent::Transaction(_)
        | ClientEvent::Group(_) => each(Event::Single(event)),
    }
}

/// State accumulated from all client events.
#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    /// The time of the latest event.
    pub(crate) now: Time,
    sent: Vec<Chunked<SentRecord>>,
    slots: SortedMap<TopicPartition, u32>,
    names: Vec<TopicPartition>,
    partitions: Vec<PartitionHistory>,
    /// Cache of recently used slots.
    recent: SlotCache,
    lineages: SortedMap<TopicName, topics::Lineage>,
    /// True once any topic has been created again.
    has_successors: bool,
    positions: Positions,
    pub(crate) readers: Readers,
    pub(crate) group_epochs: GroupEpochs,
    consumed: SortedMap<TopicName, SortedSet<u32>>,
    acked_unread: u64,
    auditors: Option<u32>,
    audited: SortedSet<TopicPartition>,
    transactions: Transactions,
    /// The contents of all records other than `Content::Plain` ones.
    contents: contents::Contents,
    load: DeclaredLoad,
    /// The groups' final committed offsets.
    committed_offsets: SortedMap<(String, TopicPartition), Offset>,
}

impl History {
    /// Looks up a record that was passed to a producer.
    pub(crate) fn sent(&self, id: RecordId) -> Option<&SentRecord> {
        self.sent.get(id.producer as usize)?.get(usize::try_from(id.sequence).ok()?).filter(|s| s.invoked)
    }

    /// Iterates over all sent records, ordered by producer and sequence.
    pub(crate) fn all_sent(&self) -> impl Iterator<Item = (RecordId, &SentRecord)> {
        self.sent.iter().enumerate().flat_map(|(producer, records)| {
            records.iter().enumerate().filter(|(_, s)| s.invoked).map(move |(sequence, sent)| {
                (RecordId { producer: producer as u32, sequence: sequence as u64 }, sent)
            })
        })
    }

    /// Workload settings that cannot be derived from events.
    pub(crate) fn load(&self) -> &DeclaredLoad {
        &self.load
    }

    pub(crate) fn describe(&mut self, load: DeclaredLoad) {
        self.readers = Readers::new(load.readers.clone());
        self.load = load;
    }

    /// Updates the readers' progress. Unlike [`History::apply`], this takes a whole event.
    pub(crate) fn follow_readers(&mut self, at: Time, event: &ClientEvent, slot: u32) {
        match event {
            ClientEvent::Polled { consumer, records, .. } => {
                if let Some((first, last)) = records.first().zip(records.last()) {
                    self.readers.polled(*consumer, slot, first.offset..last.offset + 1);
                }
            }
            ClientEvent::PositionReset { consumer, from, to, .. } => {
                self.readers.reset(
                    at,
                    (*consumer, slot),
                    (*from, *to),
                    &self.partitions[slot as usize].removable,
                );
            }
            ClientEvent::Group(event) => self.readers.group_event(at, event, &self.slots),
            _ => {}
        }
    }

    /// Counts the records at `offsets` that were read or acknowledged, except those of uncommitted transactions.
    pub(crate) fn visible_records(&self, slot: u32, offsets: std::ops::Range<Offset>) -> usize {
        let partition = &self.partitions[slot as usize];
        let read = (offsets.start.0..offsets.end.min(partition.read_to).0)
            .filter_map(|offset| partition.value(Offset(offset)));
        let unread = partition.acked.range(offsets).map(|(_, id)| id);
        read.chain(unread).filter(|id| !self.may_be_hidden(*id)).count()
    }

    pub(crate) fn commit_offsets(&mut self, offsets: SortedMap<(String, TopicPartition), Offset>) {
        self.committed_offsets = offsets;
    }

    /// Returns a group's final committed offset.
    pub(crate) fn committed_offset(&self, group: &str, tp: &TopicPartition) -> Option<Offset> {
        self.committed_offsets.get(&(group.to_owned(), tp.clone())).copied()
    }

    pub(crate) fn transactions(&self) -> &Transactions {
        &self.transactions
    }

    /// The transaction that a record belongs to.
    pub(crate) fn transaction_of(&self, sent: &SentRecord) -> Option<&Transaction> {
        sent.transaction().map(|index| self.transactions.get(index))
    }

    /// The contents of all records other than `Content::Plain` ones.
    pub(crate) fn contents(&self) -> &contents::Contents {
        &self.contents
    }

    /// Returns true if the consumer reads only committed records.
    pub(crate) fn reads_committed(&self, consumer: u32) -> bool {
        self.auditors.is_some_and(|first| consumer >= first)
            || !self.load.read_uncommitted.contains(&consumer)
    }

    /// Returns true if an acknowledgement guarantees that the record is readable: it used `acks=all`, and its
    /// transaction, if any, committed.
    pub(crate) fn is_promised(&self, sent: &SentRecord) -> bool {
        sent.promised && self.transaction_of(sent).is_none_or(Transaction::is_committed)
    }

    /// Returns true if consumers may skip the record because its transaction is not known to be committed.
    pub(crate) fn may_be_hidden(&self, id: RecordId) -> bool {
        self.sent(id).and_then(|sent| self.transaction_of(sent)).is_some_and(|t| !t.is_committed())
    }

    /// Returns the partition's slot, if it has appeared in an event.
    pub(crate) fn slot(&self, tp: &TopicPartition) -> Option<u32> {
        self.slots.get(tp).copied()
    }

    /// Returns the workload settings and the partition's removable records. `None` if the topic has since
    /// been recreated.
    pub(crate) fn removable_for(
        &mut self,
        tp: &TopicPartition,
        topic_id: Uuid,
    ) -> Option<(&DeclaredLoad, &mut RemovableRecords)> {
        let removable = self.removable_by_name(tp);
        removable.1.track_topic(topic_id).then_some(removable)
    }

    pub(crate) fn removable_by_name(
        &mut self,
        tp: &TopicPartition,
    ) -> (&DeclaredLoad, &mut RemovableRecords) {
        let slot = self.slot_or_new(tp);
        (&self.load, &mut self.partitions[slot as usize].removable)
    }

    /// Records an external request to delete records before `offset`, or all records if `None`.
    pub(crate) fn deletion_requested(&mut self, tp: &TopicPartition, offset: Option<Offset>) {
        self.removable_by_name(tp).1.asked_for(offset);
    }

    /// Records an operator's request to move a group's offset.
    pub(crate) fn offset_reset_requested(&mut self, group: &str, tp: &TopicPartition, to: Offset) {
        if let Some(member) = self.readers.member_of(group) {
            let slot = self.slot_or_new(tp);
            self.readers.reset_requested(member, slot, to);
        }
    }

    /// Looks up a partition and its removable records by log folder name.
    pub(crate) fn removable(&self, folder: &str) -> Option<(&TopicPartition, &RemovableRecords)> {
        let (topic, partition) = folder.rsplit_once('-')?;
        let slot = self.slot(&TopicPartition::new(topic.to_owned(), partition.parse().ok()?))? as usize;
        Some((&self.names[slot], &self.partitions[slot].removable))
    }

    /// Looks up a partition's name and history by slot.
    pub(crate) fn partition(&self, slot: u32) -> (&TopicPartition, &PartitionHistory) {
        (&self.names[slot as usize], &self.partitions[slot as usize])
    }

    /// Iterates over the topic's partitions that have appeared in an event.
    pub(crate) fn partitions_of(
        &self,
        topic: &str,
    ) -> impl Iterator<Item = (u32, &TopicPartition, &PartitionHistory)> {
        self.partitions().filter(move |(_, tp, _)| tp.topic.as_str() == topic)
    }

    /// Iterates over all partitions that have appeared in an event, with their slots.
    pub(crate) fn partitions(&self) -> impl Iterator<Item = (u32, &TopicPartition, &PartitionHistory)> {
        (0..).zip(&self.names).zip(&self.partitions).map(|((slot, tp), known)| (slot, tp, known))
    }

    /// Returns the slot of the event's partition, allocating it on first use. Returns 0 if the event has no
    /// partition.
    pub(crate) fn slot_of(&mut self, event: &ClientEvent) -> u32 {
        match event {
            ClientEvent::SendAcked { tp, .. }
            | ClientEvent::Polled { tp, .. }
            | ClientEvent::PositionReset { tp, .. } => self.slot_or_new(tp),
            ClientEvent::SendInvoked { .. }
            | ClientEvent::SendFailed { .. }
            | ClientEvent::ClientStarted { .. }
            | ClientEvent::Transaction(_)
            | ClientEvent::Group(_) => 0,
        }
    }

    /// Returns the consumer's next offset in a partition, according to its own events.
    pub(crate) fn position(&self, consumer: u32, slot: u32) -> Option<Offset> {
        self.positions.get(consumer, slot)
    }

    /// Refines the base `kind` of a per-record event with any further kinds that apply.
    pub(crate) fn kinds(&self, kind: EventKinds, seen: &ObservedEvent<'_>) -> EventKinds {
        let Event::Polled { consumer, offset, id, .. } = seen.event else { return kind };
        let mut kinds = kind;
        if seen.sent.is_some_and(|sent| sent.transaction().is_some()) {
            kinds = kinds.and(EventKinds::POLLED_TRANSACTIONAL);
        }
        let expected = id.zip(seen.sent);
        if !expected.is_some_and(|record| self.expects(consumer, (seen.slot, offset), record)) {
            kinds = kinds.and(EventKinds::POLLED_UNEXPECTED);
        }
        kinds
    }

    /// Returns true if a read matches the history so far: it is at the consumer's position, the send did not
    /// definitely fail, the record is not known at another offset, and no other record is known at this one.
    fn expects(
        &self,
        consumer: u32,
        (slot, offset): (u32, Offset),
        (id, sent): (RecordId, &SentRecord),
    ) -> bool {
        let here = Location::new(slot, offset);
        self.position(consumer, slot) == Some(offset)
            && !sent.refused
            && sent.acked.is_at_most(here)
            && sent.read.is_at_most(here)
            && sent.audited.is_at_most(here)
            && self.partitions[slot as usize].value(offset).is_none_or(|known| known == id)
    }

    /// Returns true if the topic has a consumer.
    pub(crate) fn is_consumed(&self, topic: &TopicName) -> bool {
        self.consumed.contains_key(topic)
    }

    /// Stops waiting for consumers that are gone for good.
    pub(crate) fn forget_consumers(&mut self, lost: &[u32]) {
        self.load.leaving.extend(lost);
        self.consumed.retain(|_, consumers| consumers.iter().any(|consumer| !lost.contains(consumer)));
    }

    pub(crate) fn record_ends(&self) -> SortedMap<TopicPartition, Offset> {
        let mut ends = vec![None; self.names.len()];
        for (_, sent) in self.all_sent() {
            let Some((slot, offset)) = sent.acked() else { continue };
            let end = ends[slot as usize].get_or_insert(Offset::ZERO);
            let is_committed = self.transaction_of(sent).is_none_or(Transaction::is_committed);
            if is_committed && !self.partitions[slot as usize].removable.has(offset) {
                *end = (*end).max(offset + 1);
            }
        }
        self.names.iter().zip(ends).filter_map(|(name, end)| Some((name.clone(), end?))).collect()
    }

    /// Returns true if consumers still have to read a record that is guaranteed to be readable.
    pub(crate) fn awaits_reading(&self) -> bool {
        let unread = |s: &SentRecord| s.read().is_none() && self.is_promised(s);
        self.acked_unread > 0
            && self.all_sent().any(|(_, s)| {
                let acked = s.acked().filter(|_| unread(s));
                acked.is_some_and(|(slot, offset)| {
                    self.is_consumed(&self.names[slot as usize].topic)
                        && !self.is_passed_over(slot, offset)
                        && !self.partitions[slot as usize].removable.has(offset)
                })
            })
    }

    /// Returns true if every consumer of the partition is already past `offset`, so none will read it. A
    /// consumer may also have started past it, due to `auto.offset.reset=latest`, a committed offset or a
    /// later log start. False if the offset is unknown.
    pub(crate) fn is_passed_over(&self, slot: u32, offset: Offset) -> bool {
        offset != Offset::UNKNOWN
            && self.positions.all_beyond(|consumer| self.must_catch_up(consumer), slot, offset)
    }

    /// Returns true for a workload's consumer that runs to the end.
    fn must_catch_up(&self, consumer: u32) -> bool {
        self.auditors.is_none_or(|first| consumer < first) && !self.load.leaving.contains(&consumer)
    }

    /// Marks consumers numbered `first` and up as auditors, which read the logs at the end of the run.
    pub(crate) fn audited_by(&mut self, first: u32) {
        self.auditors = Some(first);
    }

    /// Returns true during the audit of a run in which no workload writes or reads. No check then asks which offsets
    /// it found.
    pub(crate) fn audits_only_outside_clients(&self) -> bool {
        self.auditors.is_some()
            && self.sent.is_empty()
            && self.load.readers.is_empty()
            && self.load.pipelines.is_empty()
    }

    /// Records that the audit read a partition to its end.
    pub(crate) fn audited_to_the_end(&mut self, tp: TopicPartition) {
        self.audited.insert(tp);
    }

    /// Iterates over acknowledged records missing from fully audited partitions, with their acknowledged
    /// locations.
    pub(crate) fn lost(&self) -> impl Iterator<Item = (RecordId, &TopicPartition, Offset)> {
        self.all_sent().filter(|(_, sent)| sent.audited().is_none()).filter_map(|(id, sent)| {
            let (slot, offset) = sent.acked()?;
            let is_there = self.transaction_of(sent).is_none_or(Transaction::is_committed);
            let (tp, known) = self.partition(slot);
            // With `acks=0` the offset is unknown, so any removal may have taken the record.
            let removed = if offset == Offset::UNKNOWN {
                !known.removable.is_empty()
            } else {
                known.removable.has(offset)
            };
            let is_lost = is_there && self.is_audited(tp) && !removed;
            is_lost.then_some((id, tp, offset))
        })
    }

    /// Returns true if the audit read every known partition of the topic in full.
    pub(crate) fn is_topic_audited(&self, topic: &str) -> bool {
        self.partitions_of(topic).all(|(_, tp, _)| self.is_audited(tp))
    }

    /// Returns true if the audit read the partition in full.
    pub(crate) fn is_audited(&self, tp: &TopicPartition) -> bool {
        self.audited.contains(tp)
    }

    /// Applies an event for the partition in `slot`.
    pub(crate) fn apply(&mut self, event: &Event<'_>, slot: u32) {
        match *event {
            Event::Single(ClientEvent::SendInvoked { id, idempotent, acks, content, .. }) => {
                let transaction = self.transactions.sent(*id).map_or(0, |index| index + 1);
                let sent = self.sent_mut(*id);
                let promised = *acks == -1;
                *sent = SentRecord { promised, idempotent: *idempotent, transaction, invoked: true, ..*sent };

                if *content != Content::Plain {
                    self.contents.insert(*id, content.clone());
                }
            }
            Event::Acked { id, offset, .. } => {
                let sent = self.sent_mut(id);
                sent.acked = Location::new(slot, offset);
                if sent.promised && sent.read().is_none() {
                    self.acked_unread += 1;
                }

                if offset != Offset::UNKNOWN {
                    let partition = &mut self.partitions[slot as usize];
                    // A consumer may pass this offset before the producer gets its ack, with or without
                    // reading the record.
                    if partition.value(offset).is_none() {
                        partition.acked.insert(offset, id);
                    }
                }
            }
            Event::Failed { id, ambiguous, .. } => self.sent_mut(id).refused = !ambiguous,
            Event::Polled { consumer, offset, id, .. }
                if self.auditors.is_some_and(|first| consumer >= first) =>
            {
                self.positions.set(consumer, slot, offset + 1);
                if id.is_none() && self.audits_only_outside_clients() {
                    return;
                }
                let found = &mut self.partitions[slot as usize].audited;
                if found.last().is_none_or(|(last, _)| *last < offset) {
                    found.push((offset, id));
                }

                if let Some(sent) = id.and_then(|id| self.known_mut(id))
                    && sent.audited().is_none()
                {
                    sent.audited = Location::new(slot, offset);
                }
            }
            Event::Polled { consumer, offset, id, .. } => {
                self.positions.set(consumer, slot, offset + 1);

                let partition = &mut self.partitions[slot as usize];
                let index = usize::try_from(offset.0).unwrap_or(0);
                let value = partition.values.get_or_grow(index, &None);
                *value = value.or(id);
                partition.read_to = partition.read_to.max(offset + 1);
                partition.acked.remove(offset);

                if let Some(sent) = id.and_then(|id| self.known_mut(id))
                    && sent.read().is_none()
                {
                    sent.read = Location::new(slot, offset);
                    if sent.promised && sent.acked().is_some() {
                        self.acked_unread -= 1;
                    }
                }
            }
            Event::Single(ClientEvent::PositionReset { consumer, tp, to, .. }) => {
                self.positions.set(*consumer, slot, *to);
                let partition = &mut self.partitions[slot as usize];
                let from =
                    partition.jumped.last().map_or(partition.read_to, |last| last.end.max(partition.read_to));
                partition.jumped.extend((from < *to).then_some(from..*to));

                let is_known = self.consumed.get(&tp.topic).is_some_and(|known| known.contains(consumer));
                // The run has not waited for a consumer that gets its first position during the audit.
                if !is_known && self.auditors.is_none() && self.must_catch_up(*consumer) {
                    self.consumed.entry(tp.topic.clone()).or_default().insert(*consumer);
                }
            }
            Event::Single(ClientEvent::Transaction(event)) => self.transactions.apply(self.now, event),
            Event::Single(ClientEvent::ClientStarted { consumers: true, first, count }) => {
                self.positions.restarted(*first..first + count);
            }
            Event::Single(ClientEvent::ClientStarted { consumers: false, first, count }) => {
                self.transactions.restarted(*first..first + count);
            }
            Event::Single(ClientEvent::Group(
                GroupEvent::Revoked { consumer, partitions } | GroupEvent::Lost { consumer, partitions },
            )) => {
                for slot in partitions.iter().filter_map(|tp| self.slots.get(tp)) {
                    self.positions.forget(*consumer, *slot);
                }
            }
            Event::Single(_) => {}
        }
    }

    fn sent_mut(&mut self, id: RecordId) -> &mut SentRecord {
        let producer = id.producer as usize;
        if self.sent.len() <= producer {
            self.sent.resize_with(producer + 1, Chunked::default);
        }
        let sequence =
            usize::try_from(id.sequence).expect("a run has fewer records than the address space has bytes");
        self.sent[producer].get_or_grow(sequence, &SentRecord::default())
    }

    /// Mutable version of [`History::sent`].
    fn known_mut(&mut self, id: RecordId) -> Option<&mut SentRecord> {
        let records = self.sent.get_mut(id.producer as usize)?;
        records.get_mut(usize::try_from(id.sequence).ok()?).filter(|s| s.invoked)
    }

    fn slot_or_new(&mut self, tp: &TopicPartition) -> u32 {
        let recent = *self.recent.of(tp.partition);
        if self.names.get(recent as usize) == Some(tp) && !self.partitions[recent as usize].succeeded {
            return recent;
        }
        let slot = self.slots.get(tp).copied().unwrap_or_else(|| self.new_slot(tp));
        *self.recent.of(tp.partition) = slot;
        slot
    }

    fn new_slot(&mut self, tp: &TopicPartition) -> u32 {
        let slot = self.partitions.len() as u32;
        self.partitions.push(PartitionHistory::default());
        self.names.push(tp.clone());
        self.slots.insert(tp.clone(), slot);
        slot
    }
}
