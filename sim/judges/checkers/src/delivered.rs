//! Counts what became of the workloads' records, for a promise. No setting excuses anything here.

use std::ops::Range;

use trial_node::history::{ClientEvent, Content};
use trial_node::{Offset, TopicPartition};
use trial_sorted::{Sort, SortedMap, SortedSet};

use crate::Checkers;
use crate::client::transactions::State;

/// The fate of the records that some producers wrote.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Written {
    /// The acknowledged records, without those of aborted transactions.
    pub acked: u64,
    /// Those of them that are gone.
    pub lost: u64,
    /// The extra copies.
    pub repeated: u64,
}

/// The part of its topics that a reader got.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Received {
    /// The records that it got.
    pub read: u64,
    /// The records that are still there, and that it never got.
    pub skipped: u64,
    /// The records that were deleted before it got them.
    pub expired: u64,
    /// The records that a share group gave up on without a dead letter.
    pub given_up: u64,
}

/// The offsets that each consumer has read, by consumer and partition slot.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reads(SortedMap<(u32, u32), Vec<Range<Offset>>>);

impl Reads {
    pub fn note(&mut self, event: &ClientEvent, slot: u32) {
        let ClientEvent::Polled { consumer, records, .. } = event else { return };
        let runs = self.0.entry((*consumer, slot)).or_default();
        for record in records {
            extend(runs, record.offset..record.offset + 1);
        }
    }

    /// Forgets what a consumer has read.
    pub fn forget(&mut self, consumer: u32) {
        self.0.retain(|(of, _), _| *of != consumer);
    }

    /// Returns the offsets that any of the consumers has read, in order.
    pub fn of(&self, consumers: &[u32], slot: u32) -> Vec<Range<Offset>> {
        let mut all = Vec::from_iter(consumers.iter().filter_map(|it| self.0.get(&(*it, slot))).flatten());
        all.stable_sort_by_key(|run| run.start);

        let mut joined = Vec::new();
        for run in all {
            extend(&mut joined, run.clone());
        }
        joined
    }
}

fn extend(runs: &mut Vec<Range<Offset>>, run: Range<Offset>) {
    match runs.last_mut() {
        Some(last) if (last.start..=last.end).contains(&run.start) => last.end = last.end.max(run.end),
        _ => runs.push(run),
    }
}

impl Checkers {
    /// Starts to keep what [`Checkers::received_by`] needs. Call this before the first client event.
    pub fn follow_reads(&mut self) {
        self.reads = Some(Reads::default());
    }

    /// Counts the records of these producers in a topic, after the audit.
    pub fn written(&self, producers: &[u32], topic: &str) -> Written {
        let history = &self.history;
        let own = history.all_sent().filter(|(id, _)| producers.contains(&id.producer));
        let mut written = Written {
            acked: own.filter(|(id, sent)| sent.acked().is_some() && !history.may_be_hidden(*id)).count()
                as u64,
            lost: history.lost().filter(|(id, ..)| producers.contains(&id.producer)).count() as u64,
            ..Written::default()
        };

        // Compaction or retention may remove an offset, but of two records that were acknowledged there, one was lost.
        let own = history
            .all_sent()
            .filter(|(id, _)| producers.contains(&id.producer) && !history.may_be_hidden(*id));
        let mut places = Vec::from_iter(
            own.filter_map(|(_, sent)| sent.acked()).filter(|(_, offset)| *offset >= Offset::ZERO),
        );
        places.stable_sort();
        written.lost = written.lost.max(places.windows(2).filter(|pair| pair[0] == pair[1]).count() as u64);

        for (slot, _, partition) in history.partitions_of(topic) {
            let copies = partition.audited.iter().filter(|(offset, id)| {
                let sent = id.filter(|id| producers.contains(&id.producer)).and_then(|id| history.sent(id));
                sent.is_some_and(|sent| sent.audited() != Some((slot, *offset)))
            });
            written.repeated += copies.count() as u64;
        }
        written
    }

    /// Counts the records that have no copy in order, among those of one producer or one input partition. As in
    /// `trial test`, a repeat may go back.
    pub fn overtaken(&self, producers: &[u32], topic: &str) -> u64 {
        let history = &self.history;
        let mut in_order = Vec::new();
        let mut behind = SortedSet::new();

        for (.., partition) in history.partitions_of(topic) {
            let mut latest = SortedMap::new();
            for id in partition
                .audited
                .iter()
                .filter_map(|(_, id)| *id)
                .filter(|id| producers.contains(&id.producer))
            {
                let (origin, position) = match history.contents().get(&id) {
                    Some(Content::Copy { source, offset }) => (source.partition as u32, offset.0 as u64),
                    // A send that failed may arrive at any time.
                    _ if history.sent(id).is_none_or(|sent| sent.acked().is_none()) => continue,
                    _ => (id.producer, id.sequence),
                };
                let last = latest.entry(origin).or_insert(position);
                if position < *last {
                    behind.insert((origin, position));
                } else {
                    *last = position;
                    in_order.push((origin, position));
                }
            }
        }

        for record in in_order {
            behind.remove(&record);
        }
        behind.len() as u64
    }

    /// Counts what these consumers together got of their topics, after the audit. Those that `stop` early owe
    /// nothing beyond their last record.
    pub fn received_by(&self, consumers: &[u32], topics: &[String], stop: bool) -> Received {
        let mut received = Received::default();
        for (slot, _, partition) in topics.iter().flat_map(|topic| self.history.partitions_of(topic)) {
            let runs = self.reads.as_ref().map(|reads| reads.of(consumers, slot)).unwrap_or_default();
            let is_missed = |offset: &Offset| {
                let next = runs.get(runs.partition_point(|run| run.end <= *offset));
                next.map_or(!stop, |run| !run.contains(offset))
                    && !partition.removable.superseded.contains(offset)
            };

            let kept = partition.audited.iter().map(|(offset, _)| *offset);
            received.read += runs.iter().map(|run| (run.end - run.start) as u64).sum::<u64>();
            received.skipped += kept.filter(is_missed).count() as u64;

            let first_kept = partition.audited.iter().next().map_or(Offset(i64::MAX), |(offset, _)| *offset);
            let deleted = self.records_below(slot, partition.removable.below.min(first_kept));
            received.expired += deleted.into_iter().filter(is_missed).count() as u64;
        }
        received
    }

    /// Counts the records of aborted transactions in a topic.
    pub fn aborted_records(&self, topic: &str) -> u64 {
        let mut in_logs = 0;
        for partition in 0.. {
            let Some(batches) = self.batches_of(&TopicPartition::new(topic.to_owned(), partition), true)
            else {
                break;
            };
            in_logs += batches.iter().map(|batch| (batch.end - batch.start) as u64).sum::<u64>();
        }

        // The logs of real brokers are not followed.
        let history = &self.history;
        let of_clients = history.all_sent().filter(|(_, sent)| {
            sent.acked().is_some_and(|(slot, _)| history.partition(slot).0.topic.as_str() == topic)
                && history.transaction_of(sent).is_some_and(|it| it.state == State::Aborted)
        });
        in_logs.max(of_clients.count() as u64)
    }

    /// Returns true if a record was deleted by retention or on request, and not replaced by a later one.
    pub fn has_expired(&self, tp: &TopicPartition, offset: Offset) -> bool {
        let removable = self.history.slot(tp).map(|slot| &self.history.partition(slot).1.removable);
        removable.is_some_and(|it| offset < it.below && !it.superseded.contains(&offset))
    }

    /// Lists the offsets of the batches that a partition has ever committed, either the `aborted` ones or the others.
    pub(crate) fn batches_of(&self, tp: &TopicPartition, aborted: bool) -> Option<Vec<Range<Offset>>> {
        let slot = self.model.slot(self.model.id_of(tp)?)?;
        let (_, committed) = self.model.committed(slot);
        let batches = committed.batches.range(Offset::ZERO, committed.end).filter(|batch| !batch.control);
        let wanted =
            batches.filter(|batch| aborted == (batch.transactional && self.may_be_aborted(slot, batch)));
        Some(wanted.map(|batch| batch.base_offset..batch.last_offset + 1).collect())
    }

    /// Lists the offsets below `end` that had a committed record.
    fn records_below(&self, slot: u32, end: Offset) -> Vec<Offset> {
        if end == Offset::ZERO {
            return Vec::new();
        }
        let (tp, _) = self.history.partition(slot);
        if let Some(batches) = self.batches_of(tp, false) {
            return batches
                .into_iter()
                .flat_map(|batch| (batch.start.0..batch.end.min(end).0).map(Offset))
                .collect();
        }

        let committed = self.history.all_sent().filter(|(id, _)| !self.history.may_be_hidden(*id));
        let places = committed.filter_map(|(_, sent)| sent.acked());
        places
            .filter_map(|(of, offset)| {
                (of == slot && (Offset::ZERO..end).contains(&offset)).then_some(offset)
            })
            .collect()
    }
}
