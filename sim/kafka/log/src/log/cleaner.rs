//! Log compaction (`cleanup.policy=compact`), which keeps only the latest record for each key.
//!
//! The cleaner makes two passes over the segments that are entirely below the last stable offset. The first
//! finds the latest offset of each key written since the previous cleaning. The second rewrites the segments
//! without superseded or aborted records. The first time the cleaner keeps a tombstone, or a marker whose
//! transaction has no records left, it stamps the batch with a delete horizon, after which it can be removed
//! (KIP-534).
//!
//! Batches keep their offsets. Two kinds of batch are kept even when empty:
//! - The last batch of a segment, so that there are no gaps between segments.
//! - The last batch of a producer, to preserve its sequence and epoch. Only batches in the cleaned range
//!   count, because later ones may still be truncated or lost in a power failure.
//!
//! Memory use is bounded. The key map holds one digest and one offset per key; once it is full, the rest of
//! the log waits for the next cleaning. Segments are rewritten one at a time.
//!
//! For crash safety, the new segment is written as `.log.cleaned` and synced. Renaming it to `.log.swap` is
//! the commit point. The old segments are then deleted and the new one gets its final name. After a crash,
//! [`finish_interrupted`] completes these steps.

use std::ops::{Range, RangeInclusive};

use bytes::Bytes;
use trial_node::{Disk, DiskError, KafkaFault, KnownBug, Offset, ProducerEpoch, ProducerId};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{Batch, Header};
use xxhash_rust::xxh3::xxh3_128;

use super::recovery::offset_of;
use super::{LogReadError, Repair, UnifiedLog};
use crate::config::LogConfig;
use crate::producer_state::{ProducerStateManager, RETAINED_BATCHES};
use crate::segment::{self, Check, LogSegment};
use crate::txn_index::AbortedTxn;

/// The maximum decompressed size of one batch, in bytes.
const DECOMPRESSED_BATCH_LIMIT: usize = 256 << 20;

/// A ratio of 1.0 in millionths, the unit of `min.cleanable.dirty.ratio`.
const RATIO_ONE: u128 = 1_000_000;

/// The result of one cleaning.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cleaned {
    /// The size of the cleaned segments before compaction, in bytes.
    pub before: u64,
    /// Their size after compaction, in bytes.
    pub after: u64,
}

/// An error while compacting a log.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CleanError {
    /// The log contains unreadable data. The cleaner leaves it unchanged and skips the log from now on.
    #[error("{what}")]
    Uncleanable {
        /// A description of the problem.
        what: String,
    },
    /// The disk failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
}

/// The state the cleaner needs to decide which batches and records to keep.
struct CleaningPlan {
    /// The number of each producer's last batches that stay, empty if necessary.
    batches_kept: usize,
    /// The exclusive end of the range being cleaned.
    end: Offset,
    /// The latest offset of each key in the dirty range, by key digest.
    offset_map: SortedMap<u128, i64>,
    /// The first offset and marker offset of each aborted transaction.
    aborted: SortedMap<ProducerId, Vec<(Offset, Offset)>>,
    now_ms: i64,
    /// The delete horizon for tombstones and markers that become removable in this cleaning.
    delete_horizon_ms: i64,
    /// The last batches below `end` of each producer the log still tracks.
    producers: SortedMap<ProducerId, LastBatches>,
    /// Producers with retained records in a transaction whose marker the cleaner has not reached yet.
    in_transaction: SortedSet<ProducerId>,
}

/// Identifies the batches needed to rebuild a producer's state.
struct LastBatches {
    epoch: ProducerEpoch,
    /// The last offsets of the last few data batches, newest first.
    records: [Option<Offset>; RETAINED_BATCHES],
    /// The offset of the last marker in this epoch.
    marker: Option<Offset>,
}

/// The compacted content that replaces a group of segments.
#[derive(Default)]
struct CleanedSegment {
    chunks: Vec<Bytes>,
    aborted: Vec<AbortedTxn>,
}

impl UnifiedLog {
    /// Returns true if this is a compacted log whose dirty range exceeds `min.cleanable.dirty.ratio` or has
    /// records older than `max.compaction.lag.ms`. `now_ms` is wall-clock time.
    pub fn is_cleaning_due(&self, now_ms: i64) -> bool {
        if !self.config.compact || self.segments.len() == 1 || self.uncleanable {
            return false;
        }
        let cleanable = &self.segments[..self.cleanable_segments(now_ms)];
        let size = |segments: &[LogSegment]| segments.iter().map(|s| u128::from(s.size())).sum::<u128>();
        let clean = cleanable.partition_point(|segment| segment.next_offset() <= self.cleaned_to);
        let dirty = &cleanable[clean..];
        let ratio = u128::from(self.config.min_cleanable_dirty_ratio);
        let lags = |segment: &LogSegment| {
            let age = segment.first_timestamp().map_or(0, |first| now_ms.saturating_sub(first));
            age > self.config.max_compaction_lag_ms
        };
        !dirty.is_empty() && (size(dirty) * RATIO_ONE > size(cleanable) * ratio || dirty.iter().any(lags))
    }

    /// Returns the offset up to which the log has been compacted.
    pub fn cleaned_to(&self) -> Offset {
        self.cleaned_to
    }

    /// Restores the cleaner's position from `cleaner-offset-checkpoint`.
    pub fn set_cleaned_to(&mut self, offset: Offset) {
        self.cleaned_to = offset.min(self.active().base_offset());
    }

    /// Counts the leading segments that can be cleaned. They must be inactive, entirely below the last stable
    /// offset and, if dirty, at least `min.compaction.lag.ms` old.
    fn cleanable_segments(&self, now_ms: i64) -> usize {
        let stable = match self.config.behavior.has_bug(KnownBug::CleanPastWatermark) {
            true => self.producers.first_unstable_offset().unwrap_or(self.log_end_offset),
            false => self.last_stable_offset(),
        };
        let newest = now_ms.saturating_sub(self.config.min_compaction_lag_ms);
        let may_be = |segment: &&LogSegment| {
            let lags = self.config.min_compaction_lag_ms > 0
                && segment.next_offset() > self.cleaned_to
                && segment.largest_timestamp() > newest;
            segment.next_offset() <= stable && !lags
        };
        self.segments[..self.segments.len() - 1].iter().take_while(may_be).count()
    }

    /// Compacts as much of the log as a map of `keys_max` dirty keys allows. A single batch may exceed that
    /// limit. `now_ms` is wall-clock time.
    ///
    /// # Errors
    /// See [`CleanError`].
    pub fn clean(
        &mut self,
        disk: &mut dyn Disk,
        now_ms: i64,
        keys_max: usize,
    ) -> Result<Cleaned, CleanError> {
        let mut count = self.cleanable_segments(now_ms);
        if count == 0 {
            return Ok(Cleaned::default());
        }

        // A record may only be removed once the newer record or the marker that made it obsolete is durable.
        self.flush(disk)?;

        let plan = self.decide(disk, count, now_ms, keys_max);
        let mut plan = plan.map_err(|error| self.uncleanable(error))?;
        count = self.segments[..count].partition_point(|segment| segment.base_offset() < plan.end);
        let size = |segments: &[LogSegment]| segments.iter().map(|s| u64::from(s.size())).sum::<u64>();
        let before = size(&self.segments[..count]);

        // Rebuilds the aborted transaction indexes the same way recovery does.
        let mut replayed = ProducerStateManager::default();
        // Clean oldest first: the index in a marker's segment must list an aborted transaction for as long as
        // an earlier segment still has its records.
        let mut first = 0;
        while first < count {
            let last = last_of_group(&self.segments[..count], first, &self.config);
            let group = self.cleaned_group(disk, first..last + 1, &mut plan, &mut replayed);
            if let Some(group) = group.map_err(|error| self.uncleanable(error))? {
                self.swap(disk, first..=last, group, now_ms)?;
                count -= last - first;
            }
            first += 1;
        }

        self.cleaned_to = plan.end;
        let bases: SortedSet<Offset> = self.segments.iter().map(LogSegment::base_offset).collect();
        let keep = |offset| offset >= plan.end || bases.contains(&offset);
        self.producers.retain_snapshots(disk, &self.folder, keep)?;
        Ok(Cleaned { before, after: size(&self.segments[..count]) })
    }

    fn uncleanable(&mut self, error: LogReadError) -> CleanError {
        match error {
            LogReadError::Disk(error) => error.into(),
            error => {
                self.uncleanable = true;
                CleanError::Uncleanable { what: error.to_string() }
            }
        }
    }

    /// Compacts a group of segments in memory. Returns `None` if nothing would change.
    fn cleaned_group(
        &self,
        disk: &mut dyn Disk,
        segments: Range<usize>,
        plan: &mut CleaningPlan,
        replayed: &mut ProducerStateManager,
    ) -> Result<Option<CleanedSegment>, LogReadError> {
        if self.config.behavior.has_bug(KnownBug::MarkerCleanedEarly) {
            plan.in_transaction.clear();
        }

        let mut group = CleanedSegment::default();
        let mut same = segments.len() == 1;
        let last = segments.end - 1;
        let mut lowest = self.segments[segments.start].base_offset().0;
        for i in segments {
            let segment = &self.segments[i];
            let mut position = 0;
            while position < segment.size() {
                let header = segment.header_at(disk, position)?;
                if header.base_offset < lowest || header.next_offset() > segment.next_offset().0 {
                    return Err(crate::segment::misplaced(position, "its offsets do not fit its neighbors"));
                }
                lowest = header.next_offset();

                // Verify the CRC first, or rewriting would give corrupt data a valid checksum.
                let batch = segment.batch_at(disk, position, &header, Check::Content)?;
                position += header.size as u32;
                let ends_group = i == last && position == segment.size();
                let kept = plan.clean(&batch, ends_group)?;
                same &= kept.as_ref() == Some(&batch);
                if let Some(kept) = kept {
                    let control = kept.header().is_control().then_some(&kept);
                    group.aborted.extend(replayed.update(kept.header(), control));
                    group.chunks.push(kept.bytes().clone());
                }
            }
        }

        Ok((!same).then_some(group))
    }

    /// Scans the first `count` segments for producer state, and their dirty range for the latest offset of
    /// each key.
    fn decide(
        &self,
        disk: &mut dyn Disk,
        count: usize,
        now_ms: i64,
        keys_max: usize,
    ) -> Result<CleaningPlan, LogReadError> {
        let mut plan = CleaningPlan {
            batches_kept: if self.config.behavior.has(KafkaFault::CompactionDuplicates) {
                1
            } else {
                RETAINED_BATCHES
            },
            end: self.segments[count - 1].next_offset(),
            offset_map: SortedMap::new(),
            aborted: SortedMap::new(),
            now_ms,
            delete_horizon_ms: now_ms.saturating_add(self.config.delete_retention_ms),
            producers: SortedMap::new(),
            in_transaction: SortedSet::new(),
        };

        self.aborted_transactions(self.segments[0].base_offset(), plan.end, &mut |txn| {
            let of_producer = plan.aborted.entry(txn.producer_id).or_default();
            of_producer.push((txn.first_offset, txn.last_offset));
        });
        if self.config.behavior.has_bug(KnownBug::AbortedOverwrites) {
            plan.aborted.clear();
        }

        let mut in_batch = Vec::new();
        for segment in &self.segments[..count] {
            let mut position = 0;
            while position < segment.size() {
                let header = segment.header_at(disk, position)?;
                let dirty = header.next_offset() > self.cleaned_to.0;
                if dirty && !header.is_control() && !plan.is_aborted(&header) {
                    let batch = segment.batch_at(disk, position, &header, Check::Content)?;
                    in_batch.clear();
                    batch.for_each_record(DECOMPRESSED_BATCH_LIMIT, |record| {
                        in_batch.extend(record.key.map(|key| (xxh3_128(key), record.offset)));
                    })?;
                    if !plan.add_keys(&in_batch, keys_max) {
                        plan.end = Offset(header.base_offset);
                        return Ok(plan);
                    }
                }

                if self.producers.producers().contains_key(&ProducerId(header.producer_id))
                    && !self.config.behavior.has_bug(KnownBug::LastSequenceCleaned)
                {
                    plan.note_producer(&header);
                }
                position += header.size as u32;
            }
        }

        Ok(plan)
    }

    /// Replaces a group of segments with the cleaned segment.
    fn swap(
        &mut self,
        disk: &mut dyn Disk,
        segments: RangeInclusive<usize>,
        group: CleanedSegment,
        now_ms: i64,
    ) -> Result<(), DiskError> {
        let CleanedSegment { chunks, aborted } = group;
        let first = *segments.start();
        let base = self.segments[first].base_offset();
        let path = segment::path(&self.folder, base, "log");
        let cleaned = format!("{path}.cleaned");
        let swap = format!("{path}.swap");

        // Only a complete file gets the name `.swap`, because recovery installs such files.
        let file = disk.open(&cleaned, true)?;
        let written =
            disk.truncate(file, 0).and_then(|()| disk.append(file, &chunks)).and_then(|()| disk.sync(file));
        disk.close(file);
        written?;
        disk.rename(&cleaned, &swap)?;
        disk.sync_folder(&self.folder)?;

        for old in self.segments.splice(segments, []).rev() {
            if old.base_offset() == base {
                old.close(disk);
                LogSegment::remove_indexes(disk, &self.folder, base)?;
            } else {
                old.delete(disk, &self.folder)?;
            }
        }

        // Make the deletions durable before the rename, so that the old segments cannot reappear.
        disk.sync_folder(&self.folder)?;
        disk.rename(&swap, &path)?;

        let mut segment = LogSegment::open_file(disk, &self.folder, base, now_ms)?;
        let bad = segment.rebuild(disk, Check::Headers, self.config.index_interval_bytes)?;
        assert!(bad.is_none(), "the cleaned segment is invalid: {bad:?}");
        for txn in aborted {
            segment.note_aborted(txn);
        }
        segment.restore_txn_index(disk, &self.folder, true)?;
        segment.seal(disk, &self.folder)?;
        segment.sync_indexes(disk, &self.folder)?;
        disk.sync_folder(&self.folder)?;

        self.segments.insert(first, segment);
        Ok(())
    }
}

impl CleaningPlan {
    /// Adds a batch's keys to the key map. Returns false if they do not fit.
    fn add_keys(&mut self, keys: &[(u128, i64)], keys_max: usize) -> bool {
        let new = keys.iter().filter(|(key, _)| !self.offset_map.contains_key(key)).count();
        if !self.offset_map.is_empty() && self.offset_map.len() + new > keys_max {
            return false;
        }
        self.offset_map.extend(keys.iter().copied());
        true
    }

    fn note_producer(&mut self, header: &Header) {
        // A control batch emptied by an earlier cleaning carries no state.
        if header.is_control() && header.record_count == 0 {
            return;
        }
        let epoch = ProducerEpoch(header.producer_epoch);
        let new = || LastBatches { epoch, records: [None; RETAINED_BATCHES], marker: None };
        let last = self.producers.entry(ProducerId(header.producer_id)).or_insert_with(new);
        if last.epoch != epoch {
            *last = new();
        }
        let at = if header.is_control() {
            &mut last.marker
        } else {
            last.records.rotate_right(1);
            &mut last.records[0]
        };
        *at = Some(Offset(header.last_offset()));
    }

    fn is_aborted(&self, header: &Header) -> bool {
        let offset = Offset(header.base_offset);
        header.is_transactional()
            && self
                .aborted
                .get(&ProducerId(header.producer_id))
                .is_some_and(|txns| txns.iter().any(|(first, last)| (*first..*last).contains(&offset)))
    }

    /// Returns the retained part of a batch, or `None` to drop it. With `must_stay`, the batch is kept even
    /// if empty.
    fn clean(&mut self, batch: &Batch, must_stay: bool) -> Result<Option<Batch>, LogReadError> {
        let header = batch.header();
        if header.base_offset >= self.end.0 {
            return Ok(Some(batch.clone()));
        }

        let producer_id = ProducerId(header.producer_id);
        let horizon = header.delete_horizon_ms();
        let is_over = horizon.is_some_and(|horizon| horizon <= self.now_ms);

        // A marker stays while records of its transaction do, and then for `delete.retention.ms` (KIP-534).
        if header.is_control() {
            let needed = self.in_transaction.remove(&producer_id);
            return Ok(if needed || must_stay || self.is_last_of_producer(header) {
                Some(batch.clone())
            } else if horizon.is_none() {
                Some(batch.with_delete_horizon(DECOMPRESSED_BATCH_LIMIT, self.delete_horizon_ms)?)
            } else {
                (!is_over).then(|| batch.clone())
            });
        }

        let mut tombstones = false;
        let kept = if self.is_aborted(header) {
            batch.filtered(DECOMPRESSED_BATCH_LIMIT, |_| false)?
        } else {
            batch.filtered(DECOMPRESSED_BATCH_LIMIT, |record| {
                let Some(key) = record.key else { return false };
                let is_last = self.offset_map.get(&xxh3_128(key)).is_none_or(|last| record.offset >= *last);
                let stays = is_last && !(record.value.is_none() && is_over);
                tombstones |= stays && record.value.is_none();
                stays
            })?
        };

        let kept = if tombstones && horizon.is_none() {
            kept.with_delete_horizon(DECOMPRESSED_BATCH_LIMIT, self.delete_horizon_ms)?
        } else {
            kept
        };

        // A producer's last batch stays even if empty, because it holds the producer's sequence number.
        if kept.header().record_count == 0 && !must_stay && !self.is_last_of_producer(header) {
            return Ok(None);
        }
        if header.is_transactional() {
            self.in_transaction.insert(producer_id);
        }
        Ok(Some(kept))
    }

    /// Returns true if the batch is among its producer's last ones. If the producer has written no data in
    /// its current epoch, returns true for the marker that carries the epoch.
    fn is_last_of_producer(&self, header: &Header) -> bool {
        let Some(last) = self.producers.get(&ProducerId(header.producer_id)) else { return false };
        let offset = Some(Offset(header.last_offset()));
        match last.records[0] {
            None => header.is_control() && last.marker == offset,
            Some(_) => last.records[..self.batches_kept].contains(&offset),
        }
    }
}

/// Returns the index of the last segment that can be merged into one segment starting at `first`.
fn last_of_group(segments: &[LogSegment], first: usize, config: &LogConfig) -> usize {
    let mut size = u64::from(segments[first].size());
    let mut last = first;
    for (i, segment) in segments.iter().enumerate().skip(first + 1) {
        size += u64::from(segment.size());
        let reach = segment.next_offset() - segments[first].base_offset();
        if size > u64::from(config.segment_bytes) || reach > i64::from(i32::MAX) {
            break;
        }
        last = i;
    }
    last
}

/// Recovers from a crash during cleaning: deletes incomplete `.cleaned` files and installs `.swap` files.
/// Returns the repairs made.
///
/// # Errors
/// Fails on a disk error.
pub(super) fn finish_interrupted(disk: &mut dyn Disk, folder: &str) -> Result<Vec<Repair>, DiskError> {
    let mut repairs = Vec::new();
    let names = disk.list(folder)?;
    for name in names.iter().filter(|name| offset_of(name, "log.cleaned").is_some()) {
        disk.remove(&format!("{folder}/{name}"))?;
    }
    for name in &names {
        let Some(base) = offset_of(name, "log.swap") else { continue };
        let swap = format!("{folder}/{name}");
        let path = segment::path(folder, base, "log");
        let next_offset = LogSegment::end_of_file(disk, &swap, base)?;
        for old in names.iter().filter_map(|name| offset_of(name, "log")) {
            if old > base && old < next_offset {
                LogSegment::remove_indexes(disk, folder, old)?;
                disk.remove(&segment::path(folder, old, "log"))?;
            }
        }
        LogSegment::remove_indexes(disk, folder, base)?;
        disk.sync_folder(folder)?;
        disk.rename(&swap, &path)?;
        disk.sync_folder(folder)?;
        repairs.push(Repair { path, what: "an interrupted cleaning: finished".to_owned() });
    }
    Ok(repairs)
}
