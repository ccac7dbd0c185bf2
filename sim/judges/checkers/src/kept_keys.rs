//! Finds the deleted keys that a reader of a compacted topic still has.
//!
//! A reader keeps a key if it has read a value, and has gone past the tombstone that is the key's last record. One that never
//! read a value has nothing to delete, and a later value puts the reader right.

use std::ops::{AddAssign, Range};

use trial_node::{ClientEvent, Content, Offset, TopicPartition};
use trial_sorted::Sort;

use crate::Checkers;

/// The deleted keys that a reader still has, by the reason for which it missed their tombstones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KeptKeys {
    /// Compaction had removed the tombstone.
    pub compacted: u64,
    /// Retention had deleted it.
    pub expired: u64,
    /// It was there, and the reader went past it.
    pub skipped: u64,
}

/// The clients of the workloads that read a topic together.
#[derive(Clone, Copy, Debug)]
pub struct TableReader<'a> {
    /// The consumers.
    pub consumers: &'a [u32],
    /// The producers, if it is a pipeline. A record then counts as read only once it has a copy.
    pub copiers: Option<&'a [u32]>,
    /// True if they stop early, and so owe nothing beyond their last record.
    pub stops: bool,
}

impl KeptKeys {
    /// Counts them all.
    pub fn total(self) -> u64 {
        self.compacted + self.expired + self.skipped
    }
}

impl AddAssign for KeptKeys {
    fn add_assign(&mut self, other: KeptKeys) {
        self.compacted += other.compacted;
        self.expired += other.expired;
        self.skipped += other.skipped;
    }
}

impl Checkers {
    pub(crate) fn follow_table_reads(&mut self, event: &ClientEvent, slot: u32) {
        match event {
            ClientEvent::Polled { tp, .. }
                if self.history.load().may_compact_later || self.compacted.contains(&tp.topic) =>
            {
                self.table_reads.note(event, slot);
            }
            // Without offsets, a new process builds its state anew.
            ClientEvent::ClientStarted { consumers: true, first, count } => {
                for consumer in (*first..first + count).filter(|it| self.history.readers.lacks_group(*it)) {
                    self.table_reads.forget(consumer);
                }
            }
            _ => {}
        }
    }

    /// Returns true if any topic other than an internal one is compacted.
    pub fn has_compacted_topics(&self) -> bool {
        !self.compacted.is_empty()
    }

    /// Returns true if the topic is compacted, and has a key that is deleted.
    pub fn has_deleted_keys(&self, topic: &str) -> bool {
        self.history
            .partitions_of(topic)
            .any(|(.., known)| known.removable.last_tombstones().next().is_some())
    }

    /// Counts the deleted keys of a topic that a workload's reader still has, after the audit.
    pub fn keys_kept_by(&self, reader: TableReader<'_>, topic: &str) -> KeptKeys {
        let history = &self.history;
        let mut kept = KeptKeys::default();
        for (slot, tp, known) in history.partitions_of(topic).filter(|(_, tp, _)| self.knows_keys(tp)) {
            let runs = match reader.copiers {
                Some(producers) => self.copied(producers, tp),
                None => self.table_reads.of(reader.consumers, slot),
            };
            let next_run = |offset: Offset| runs.get(runs.partition_point(|run| run.end <= offset));
            let has_read = |offset: Offset| next_run(offset).is_some_and(|run| run.contains(&offset));

            for tombstone in known.removable.tombstones_lacked(&has_read) {
                // A reader that is only behind can still get a tombstone that the log has.
                let is_there = self.audit_has(slot, tombstone);
                if next_run(tombstone).is_none() && (reader.stops || is_there != Some(false)) {
                    continue;
                }

                let was_moved = history.readers.was_moved_past(reader.consumers[0], slot, tombstone);
                if was_moved && tombstone < known.removable.below {
                    kept.expired += 1;
                } else if was_moved || is_there == Some(true) {
                    kept.skipped += 1;
                } else {
                    kept.compacted += 1;
                }
            }
        }
        kept
    }

    /// Counts the deleted keys of a partition that a service still has, after the audit. It has read all records up to its
    /// position, apart from the ascending offsets in `passed_over`.
    pub fn keys_kept_past(&self, tp: &TopicPartition, passed_over: &[Offset]) -> KeptKeys {
        let mut kept = KeptKeys::default();
        let Some(slot) = self.history.slot(tp).filter(|_| self.knows_keys(tp)) else { return kept };
        let removable = &self.history.partition(slot).1.removable;

        for tombstone in removable.tombstones_lacked(&|offset| passed_over.binary_search(&offset).is_err()) {
            if tombstone < removable.below {
                kept.expired += 1;
            } else if self.audit_has(slot, tombstone) == Some(true) {
                kept.skipped += 1;
            } else {
                kept.compacted += 1;
            }
        }
        kept
    }

    /// Returns false once a partition has lost committed records. That is reported by itself, and its offsets then stand for
    /// other keys.
    fn knows_keys(&self, tp: &TopicPartition) -> bool {
        !self.findings.causes.has_lost(tp)
    }

    /// Tells whether the audit found a record at the offset, unless it did not read that partition to its end.
    fn audit_has(&self, slot: u32, offset: Offset) -> Option<bool> {
        let (tp, known) = self.history.partition(slot);
        let place = known.audited.partition_point(0..known.audited.len(), |(found, _)| *found < offset);
        self.history
            .is_audited(tp)
            .then(|| known.audited.get(place).is_some_and(|(found, _)| *found == offset))
    }

    /// Lists the offsets of a partition for which these producers have written a committed copy, in order.
    fn copied(&self, producers: &[u32], tp: &TopicPartition) -> Vec<Range<Offset>> {
        let history = &self.history;
        let mut offsets = Vec::new();
        for (id, sent) in history.all_sent().filter(|(id, _)| producers.contains(&id.producer)) {
            let is_written = sent.acked().or(sent.read()).is_some() && !history.may_be_hidden(id);
            if let Some(Content::Copy { source, offset }) = history.contents().get(&id)
                && source == tp
                && (is_written || sent.audited().is_some())
            {
                offsets.push(*offset);
            }
        }
        offsets.stable_sort();
        offsets.into_iter().map(|offset| offset..offset + 1).collect()
    }
}
