//! Checks that every deletion is justified, and tracks which records may be missing as a result.
//!
//! Kafka removes records by design, through retention, DeleteRecords and compaction. Checkers that look for
//! missing records must excuse exactly those. Each deletion is therefore checked here first, against the
//! topic configs and the log files. An unjustified deletion is a violation, and the other checkers still
//! expect its records to exist.

use trial_log::{LogOpen, UnifiedLog};
use trial_node::view::{BatchView, BrokerView, LogRecordView};
use trial_node::{
    CauseKind, Disk, DiskError, KafkaFault, NodeId, Now, Offset, ProducerId, Span, Time, TopicIdPartition,
    TopicPartition,
};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{ControlType, Uuid};

use crate::cause::Scope;
use crate::load::DeclaredLoad;
use crate::model::Change;
use crate::offset_set::OffsetSet;
use crate::settings::Cleanup;
use crate::violation::Findings;
use crate::{Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::UnwarrantedDeletion,
    about: "The log start offset only advances as far as retention.ms, retention.bytes or a DeleteRecords \
            request allows, and compaction keeps the last record of each key on every replica.",
    source: "KIP-107; Kafka documentation, Log Compaction",
};

/// Allowed difference between broker and client wall clocks when no skew is injected.
pub(crate) const CLOCK_TOLERANCE_MS: i64 = 2_000;

/// Allowed difference between a broker's wall clock and ours while no clock has been set wrong.
pub(crate) const SAME_CLOCK_TOLERANCE_MS: i64 = 100;

/// Stands in for a setting where a client asked for the deletion.
pub(crate) const REQUEST: &str = "a DeleteRecords request";

/// The records of one partition that may legitimately be removed.
#[derive(Clone, Debug, Default)]
pub(crate) struct RemovableRecords {
    /// The id of the newest topic with this name.
    topic_id: Option<Uuid>,
    /// The ids of deleted topics with the same name.
    earlier: SortedSet<Uuid>,
    /// All records before this offset may be deleted.
    pub(crate) below: Offset,
    /// The log start of a real broker that was last reported as a violation.
    pub(crate) unwarranted_below: Offset,
    /// The setting or request that last moved `below`.
    pub(crate) setting: String,
    /// The offset up to which keys have been read.
    pub(crate) keys_read: Offset,
    /// The offsets in DeleteRecords requests (KIP-107). Each allows a move to exactly that offset, so a
    /// request that was out of range allows nothing.
    asked: SortedSet<Offset>,
    /// Number of requests to delete up to the high watermark that have not visibly taken effect. Only the
    /// leader knows when it handles one, but each moves the log start at most once.
    asked_for_all: u32,
    /// Records that compaction may remove: overwritten values, tombstones and aborted records.
    pub(crate) superseded: OffsetSet,
    /// The last committed record of each key in a compacted topic.
    last_of_key: SortedMap<Vec<u8>, Offset>,
    /// Each overwritten record of a key, in the order of the overwriting. It is kept only for a run with readers.
    overwritten: Vec<Overwritten>,
    /// Records of open transactions.
    open: SortedMap<ProducerId, Vec<KeyedRecord>>,
}

#[derive(Clone, Debug)]
struct KeyedRecord {
    key: Vec<u8>,
    offset: Offset,
    tombstone: bool,
}

/// A record whose key has a later one.
#[derive(Clone, Copy, Debug)]
struct Overwritten {
    offset: Offset,
    by: Offset,
    tombstone: bool,
}

impl RemovableRecords {
    /// Returns true if deletion or compaction may have removed the record.
    pub(crate) fn has(&self, offset: Offset) -> bool {
        offset < self.below || self.superseded.contains(&offset)
    }

    /// The offset of each key's last committed record, unless that is a tombstone.
    pub(crate) fn last_records(&self) -> impl Iterator<Item = Offset> {
        self.last_of_key.values().copied().filter(|offset| !self.superseded.contains(offset))
    }

    /// The offset of each tombstone that is the last committed record of its key.
    pub(crate) fn last_tombstones(&self) -> impl Iterator<Item = Offset> {
        self.last_of_key.values().copied().filter(|offset| self.superseded.contains(offset))
    }

    /// Lists the tombstones that a reader lacks: each is the last record of its key, and the newest record of that key
    /// that the reader has is a value.
    pub(crate) fn tombstones_lacked(&self, has_read: &dyn Fn(Offset) -> bool) -> Vec<Offset> {
        let unread = self.last_tombstones().filter(|offset| !has_read(*offset));
        let mut tombstone_of = SortedMap::from_iter(unread.map(|offset| (offset, offset)));
        let mut newest_read = SortedMap::<Offset, Overwritten>::new();

        for record in self.overwritten.iter().rev() {
            let Some(tombstone) = tombstone_of.get(&record.by).copied() else { continue };
            tombstone_of.insert(record.offset, tombstone);
            if has_read(record.offset)
                && newest_read.get(&tombstone).is_none_or(|it| it.offset < record.offset)
            {
                newest_read.insert(tombstone, *record);
            }
        }
        newest_read.into_iter().filter(|(_, read)| !read.tombstone).map(|(tombstone, _)| tombstone).collect()
    }

    /// Returns true if no record may have been removed.
    pub(crate) fn is_empty(&self) -> bool {
        self.below == Offset::ZERO && self.superseded.is_empty()
    }

    /// Switches to `topic_id`, discarding the state of any earlier topic with the same name. Returns false if
    /// `topic_id` is itself an earlier topic.
    pub(crate) fn track_topic(&mut self, topic_id: Uuid) -> bool {
        if self.topic_id == Some(topic_id) {
            return true;
        }
        if self.earlier.contains(&topic_id) {
            return false;
        }
        if self.topic_id.is_some() {
            *self = self.successor(topic_id);
        }
        self.topic_id = Some(topic_id);
        true
    }

    /// Returns the fresh state of a later topic with the same name.
    pub(crate) fn successor(&self, topic_id: Uuid) -> RemovableRecords {
        let earlier = self.earlier.iter().copied().chain(self.topic_id).collect();
        RemovableRecords { topic_id: Some(topic_id), earlier, ..RemovableRecords::default() }
    }

    /// Records a request to delete records before `offset`, or up to the high watermark if `None`.
    pub(crate) fn asked_for(&mut self, offset: Option<Offset>) {
        match offset {
            Some(offset) => self.asked.extend([offset]),
            None => self.asked_for_all += 1,
        }
    }

    /// Returns true if a request explains a move of the log start. One for all records explains only one move.
    pub(crate) fn take_request_for(&mut self, to: Offset) -> bool {
        self.asked.contains(&to)
            || self.asked_for_all.checked_sub(1).map(|left| self.asked_for_all = left).is_some()
    }

    /// Applies a record below the high watermark. Must be called in offset order.
    fn committed(&mut self, record: &LogRecordView<'_>, has_readers: bool) {
        if record.control {
            let ended = self.open.remove(&record.producer_id).unwrap_or_default();
            match record.key.map(ControlType::of_key) {
                Some(Ok(ControlType::Commit)) => {
                    for record in ended {
                        self.settle(record, has_readers);
                    }
                }
                _ => self.superseded.extend(ended.iter().map(|record| record.offset)),
            }
            return;
        }
        let Some(key) = record.key.map(<[u8]>::to_vec) else {
            // The cleaner drops records without a key, which date from before compaction was switched on.
            self.superseded.insert(record.offset);
            return;
        };
        let keyed = KeyedRecord { key, offset: record.offset, tombstone: record.value.is_none() };
        if record.transactional {
            self.open.entry(record.producer_id).or_default().push(keyed);
        } else {
            self.settle(keyed, has_readers);
        }
    }

    /// Applies a record that has become visible to `read_committed` consumers. Transactional records may
    /// arrive out of offset order.
    fn settle(&mut self, KeyedRecord { key, offset, tombstone }: KeyedRecord, has_readers: bool) {
        if tombstone {
            self.superseded.insert(offset);
        }
        let last = self.last_of_key.entry(key).or_insert(offset);
        if *last != offset {
            let older = offset.min(*last);
            if has_readers {
                // Until now, only being a tombstone can have made it removable.
                let tombstone = self.superseded.contains(&older);
                self.overwritten.push(Overwritten { offset: older, by: offset.max(*last), tombstone });
            }
            self.superseded.insert(older);
            *last = offset.max(*last);
        }
    }
}

/// Returns the setting that lets the log start move as it did, or the facts that speak against it. A move with
/// no other justification consumes one pending delete-all request.
fn justification(
    cleanup: Cleanup,
    removable: &mut RemovableRecords,
    change: &Change<'_>,
    (wall_ms, tolerance_ms): (i64, i64),
) -> Result<String, String> {
    let to = change.now.head.earliest_offset;
    if cleanup.deletes_remote && to <= change.before.log_start_offset {
        return Ok("remote.log.delete.on.disable=true".to_owned());
    }
    if !cleanup.delete {
        return Err("the topic's cleanup.policy does not include delete".to_owned());
    }
    if removable.asked.contains(&to) {
        return Ok(REQUEST.to_owned());
    }

    let committed = change.newly_committed().unwrap_or(change.committed.end);
    if to > committed {
        return Err(format!("records are only committed up to {committed}"));
    }

    let local = change.now.head.log_start_offset;
    let remote = change.committed.batches.range(to, local).filter(|batch| batch.last_offset < local);
    let left: u64 = remote.chain(change.now.batches.from(local)).map(|batch| u64::from(batch.size)).sum();
    if let Some(bytes) = cleanup.retention_bytes.filter(|bytes| left >= *bytes) {
        return Ok(format!("retention.bytes={bytes}"));
    }

    // A real broker may show that records were committed only by deleting them.
    let late = change.now.batches.range(change.committed.end, to);
    let deleted = change.committed.batches.range(removable.below, to).chain(late);
    // Age cannot justify deleting records that we never saw committed.
    let has_seen_any = deleted.clone().next().is_some();

    // Kafka deletes by size first, and in the same pass by age. Timestamps need not rise, so the first may take a
    // younger record than the second.
    let mut behind = left + deleted.clone().map(|batch| u64::from(batch.size)).sum::<u64>();
    let deleted = deleted.skip_while(|batch| {
        behind -= u64::from(batch.size);
        cleanup.retention_bytes.is_some_and(|bytes| behind >= bytes)
    });

    // What compaction has removed no longer counts towards a segment's age.
    let may_be_gone = |batch: &BatchView| batch.control || removable.superseded.contains(&batch.last_offset);
    let kept = deleted.filter(|batch| !(change.compacted && may_be_gone(batch)));
    let newest =
        kept.map(|batch| batch.max_timestamp).max().unwrap_or(if has_seen_any { 0 } else { i64::MAX });
    let age = wall_ms.saturating_sub(newest);
    if let Some(ms) = cleanup.retention_ms.filter(|ms| age.saturating_add(tolerance_ms) > ms.cast_signed()) {
        return Ok(format!("retention.ms={ms}"));
    }

    if removable.take_request_for(to) {
        return Ok(REQUEST.to_owned());
    }

    let [bytes, ms] =
        [cleanup.retention_bytes, cleanup.retention_ms].map(|limit| limit.map_or(-1, u64::cast_signed));
    Err(format!(
        "{left} bytes are left, and the newest deleted record was {age} ms old; retention.bytes is {bytes}, \
         retention.ms {ms}"
    ))
}

/// Checks a replica's new log start offset and, if it is justified, marks the earlier records as removable.
pub(crate) fn log_start_moved(
    (at, is_skewed, clock_lead): (Time, bool, Option<Span>),
    (load, broker, began_with_data): (&DeclaredLoad, &dyn BrokerView, bool),
    removable: &mut RemovableRecords,
    change: &Change<'_>,
    out: &mut Findings,
) {
    let from = change.before.earliest_offset;
    let to = change.now.head.earliest_offset;
    if to <= removable.below || to <= from {
        return;
    }
    let cleanup = Cleanup::of(broker, &change.name.topic);
    let is_unseen = || change.committed.batches.range(from, to).next().is_none();
    let is_size_unknown = cleanup.retention_bytes.is_some() && !change.committed.is_known_from(to);
    let was_remote = began_with_data && cleanup.is_tiered && (is_size_unknown || is_unseen());
    if (!change.before.up && to <= change.inherited.end) || was_remote {
        // These records were deleted before the run began, or had left the brokers' files by then.
        removable.below = to;
        return;
    }

    let wall_ms = load.wall_start_ms.saturating_add_unsigned(at.since(Time::ZERO).as_millis());
    let tolerance_ms = if is_skewed { CLOCK_TOLERANCE_MS } else { SAME_CLOCK_TOLERANCE_MS };
    let verdict = justification(cleanup, removable, change, (wall_ms, tolerance_ms));

    // A broker reports its wrong clock only once, and only if it has seen a right one.
    let clock_ahead = CauseKind::Kafka(KafkaFault::ClockAhead);
    if let Some(lead) =
        clock_lead.filter(|_| verdict.is_err() && !out.causes.is_active(clock_ahead, change.name))
    {
        let own_ms = wall_ms.saturating_add_unsigned(lead.as_millis());
        if justification(cleanup, removable, change, (own_ms, tolerance_ms)).is_ok() {
            let what = format!(
                "records expired on broker {}, whose clock is {} ahead",
                change.broker,
                lead.in_words()
            );
            out.causes.add(at, clock_ahead, Some(change.name), what);
        }
    }

    match verdict {
        Ok(setting) => {
            out.forgotten.deleted(change, removable.below, &setting);
            removable.below = to;
            removable.setting = setting;
        }
        Err(why) => out.report_in(
            Scope::Replicas(change.name),
            at,
            vec![
                format!(
                    "broker {} moved the log start offset of {} from {from} to {to}",
                    change.broker, change.name
                ),
                why,
            ],
        ),
    }
}

/// Reads a compacted partition's newly committed records, up to `to`, and updates which ones compaction may
/// remove.
///
/// # Errors
/// Fails if the log cannot be read.
pub(crate) fn committed(
    (broker, disk): (&dyn BrokerView, &mut dyn Disk),
    tp: TopicIdPartition,
    (load, removable): (&DeclaredLoad, &mut RemovableRecords),
    to: Offset,
) -> Result<(), DiskError> {
    if to <= removable.keys_read {
        return Ok(());
    }
    let from = std::mem::replace(&mut removable.keys_read, to);
    let has_readers = load.has_services || !load.readers.is_empty();
    broker.records(disk, tp, from, &mut |record| {
        if record.offset < to {
            removable.committed(&record, has_readers);
        }
    })
}

/// Checks at the end of the run that a replica of a compacted topic still has the last record of each key.
/// `disk` is a copy of the broker's disk.
pub(crate) fn at_rest(
    now: Now,
    node: NodeId,
    (log, disk): (&UnifiedLog, &mut dyn Disk),
    (name, removable): (&TopicPartition, &RemovableRecords),
    out: &mut Findings,
) {
    if removable.last_of_key.is_empty() || (log.topic_id().is_some() && log.topic_id() != removable.topic_id)
    {
        return;
    }

    let mut found: SortedSet<Offset> = SortedSet::new();
    let options = LogOpen {
        clean_shutdown: false,
        log_start_offset: log.log_start_offset(),
        high_watermark: log.high_watermark(),
        ..LogOpen::new(*log.config())
    };
    let log = match UnifiedLog::open(disk, log.folder(), options, now.wall_ms) {
        Ok((log, _)) => log,
        Err(error) => {
            return out.cannot_judge(format!(
                "broker {node} cannot open its replica of {name}, so its keys were not checked: {error}"
            ));
        }
    };

    let read = log.records(disk, log.log_start_offset(), &mut |record| {
        if record.key.is_some_and(|key| removable.last_of_key.get(key) == Some(&record.offset)) {
            found.insert(record.offset);
        }
    });
    if let Err(error) = read {
        return out.cannot_judge(format!(
            "broker {node} cannot read its replica of {name}, so its keys were not checked: {error}"
        ));
    }

    let in_log = |offset: Offset| (log.log_start_offset()..log.log_end_offset()).contains(&offset);
    let lost = removable.last_of_key.iter().filter(|(_, offset)| {
        in_log(**offset) && !removable.superseded.contains(offset) && !found.contains(*offset)
    });
    for (key, offset) in lost {
        out.about(name, None).report(
            now.mono,
            vec![format!(
                "broker {node}'s replica of {name} is missing offset {offset}, the last record for key {}",
                String::from_utf8_lossy(key).escape_default()
            )],
        );
    }
}
