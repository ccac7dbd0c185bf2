//! Opens a log and repairs any damage left by a crash.

use std::collections::VecDeque;

use trial_node::{Disk, DiskError, LeaderEpoch, Offset, OpenError};
use trial_sorted::SortedSet;

use super::{LogReadError, UnifiedLog, cleaner};
use crate::config::LogConfig;
use crate::leader_epoch::{self, EpochEntry, LeaderEpochCache};
use crate::log_dir;
use crate::producer_state::ProducerStateManager;
use crate::segment::{self, BadBatch, Check, LogSegment};

/// The configuration and checkpointed state needed to open a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogOpen {
    /// The log's configuration.
    pub config: LogConfig,
    /// True if the log was closed cleanly. Otherwise everything from the recovery point on is verified.
    pub clean_shutdown: bool,
    /// The log's entry in `recovery-point-offset-checkpoint`, or 0.
    pub recovery_point: Offset,
    /// The log's entry in `log-start-offset-checkpoint`, or 0.
    pub log_start_offset: Offset,
    /// The log's entry in `replication-offset-checkpoint`, or 0.
    pub high_watermark: Offset,
}

impl LogOpen {
    /// Returns the options for a new log.
    pub fn new(config: LogConfig) -> LogOpen {
        LogOpen {
            config,
            clean_shutdown: true,
            recovery_point: Offset::ZERO,
            log_start_offset: Offset::ZERO,
            high_watermark: Offset::ZERO,
        }
    }
}

/// One repair made during recovery.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Repair {
    /// The file, relative to the data folder.
    pub path: String,
    /// A description of the problem and the fix.
    pub what: String,
}

/// The outcome of log recovery.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecoveryReport {
    /// The repairs in the order they were made. Empty if the log was intact.
    pub repairs: Vec<Repair>,
    /// True if recovery discarded log data.
    lost: bool,
    /// True if a tiered log has lost its leader epochs, and with them its claim to the remote records.
    pub lost_epochs: bool,
    /// The log start offset before the crash, if it was never checkpointed and the log now starts earlier.
    pub forgotten_start: Option<Offset>,
}

impl RecoveryReport {
    fn note(&mut self, path: impl Into<String>, what: impl Into<String>) {
        self.repairs.push(Repair { path: path.into(), what: what.into() });
    }
}

impl UnifiedLog {
    /// Opens or creates the log in `folder` and repairs any crash damage. `now_ms` is wall-clock time.
    ///
    /// After an unclean shutdown, recovery verifies batch checksums, starting with the segment that contains
    /// the recovery point. It truncates the log at the first invalid byte. If that lowers the recovery point,
    /// the caller must checkpoint it before appending.
    ///
    /// # Errors
    /// Fails on a disk error, or with [`OpenError::Corrupt`] if `partition.metadata` is invalid, or if the
    /// producers' state needs a batch that is damaged. Repairs are listed in the report.
    pub fn open(
        disk: &mut dyn Disk,
        folder: &str,
        options: LogOpen,
        now_ms: i64,
    ) -> Result<(UnifiedLog, RecoveryReport), OpenError> {
        let mut report = RecoveryReport::default();
        for repair in cleaner::finish_interrupted(disk, folder)? {
            report.repairs.push(repair);
        }
        let names = disk.list(folder)?;
        let topic_id = log_dir::read_partition_metadata(disk, folder)?;
        let mut segments =
            Loader { disk, folder, options: &options, now_ms, report: &mut report }.load(&names)?;

        let end = segments.last().map_or(Offset::ZERO, LogSegment::next_offset);
        let mut lost = report.lost;
        if !segments.is_empty() && end < options.log_start_offset {
            // The log start offset was checkpointed, but the records before it were never flushed.
            report.note(
                folder,
                format!("ends at {end}, before its start {}: all segments deleted", options.log_start_offset),
            );
            lost = true;
            for segment in segments.drain(..).rev() {
                segment.delete(disk, folder)?;
            }
            disk.sync_folder(folder)?;
        }
        let created = segments.is_empty();
        if created {
            // Most logs of a large cluster never get a second one.
            segments = vec![LogSegment::create(disk, folder, options.log_start_offset, now_ms)?];
        }
        let log_start_offset = options.log_start_offset.max(segments[0].base_offset());
        let log_end_offset = segments.last().expect("just filled").next_offset();
        let mut log = UnifiedLog {
            folder: folder.to_owned(),
            config: options.config.into(),
            topic_id,
            segments,
            log_start_offset,
            log_end_offset,
            high_watermark: options.high_watermark.clamp(log_start_offset, log_end_offset),
            recovery_point: if options.clean_shutdown {
                log_end_offset
            } else {
                options.recovery_point.min(log_end_offset)
            },
            epochs: LeaderEpochCache::default(),
            producers: ProducerStateManager::new(snapshot_offsets(&names)),
            fault_met: None,
            tail: VecDeque::new(),
            truncations: lost.into(),
            cleaned_to: Offset::ZERO,
            deleted_to: Offset::ZERO,
            uncleanable: false,
            retired: VecDeque::new(),
            names_dirty: true,
            folder_dirty: names.is_empty() || !options.clean_shutdown,
        };
        if log_end_offset < options.recovery_point {
            // Only a faulty device loses flushed data, and Kafka carries on without it.
            let what = format!("ends at {log_end_offset}, flushed up to {}", options.recovery_point);
            report.note(folder, what);
        }
        log.recover_epochs(disk, &options, names.is_empty(), &mut report)?;
        log.recover_producers(disk, options.clean_shutdown, now_ms, &mut report)?;
        Ok((log, report))
    }

    /// Recovers the leader epoch cache. The checkpoint never lags behind the log, but may be ahead of it
    /// after a crash, so epochs in the recovered range are rebuilt from the batches.
    fn recover_epochs(
        &mut self,
        disk: &mut dyn Disk,
        options: &LogOpen,
        new: bool,
        report: &mut RecoveryReport,
    ) -> Result<(), OpenError> {
        let loaded = LeaderEpochCache::load(disk, &self.folder)?;
        // The epochs are trimmed as soon as the log start offset moves, which may be before its checkpoint.
        let first = loaded.as_ref().ok().and_then(|epochs| epochs.entries().first());
        let trimmed_to = first
            .map(|entry| entry.start_offset)
            .filter(|start| *start > self.log_start_offset && self.config.delete);

        let replay_from = match &loaded {
            Ok(_) if options.clean_shutdown => self.log_end_offset + 1,
            Ok(_) if trimmed_to.is_some() => Offset::ZERO,
            Ok(_) => self.segments[first_unflushed(&self.segments, options.recovery_point)].base_offset(),
            Err(_) => Offset::ZERO,
        };

        let was = loaded.as_ref().ok().cloned();
        let saved_entries: Vec<EpochEntry> = was.iter().flat_map(|was| was.entries()).copied().collect();
        self.epochs = match loaded {
            Ok(epochs) => epochs,
            Err(what) => {
                if !new && self.log_end_offset > self.log_start_offset {
                    let path = format!("{}/{}", self.folder, leader_epoch::FILE);
                    report.note(path, format!("{what}: rebuilt from the log"));
                }
                LeaderEpochCache::default()
            }
        };

        self.epochs.truncate_from_end(replay_from);
        let mut epochs = std::mem::take(&mut self.epochs);
        let mut next_offset = replay_from;
        self.for_each_header(disk, replay_from, |header, _| {
            if next_offset.0 < header.base_offset {
                // Compaction left a gap. Only the checkpoint knows where epochs started within it.
                let gap = next_offset.0..=header.base_offset;
                let in_gap = |entry: &&EpochEntry| {
                    gap.contains(&entry.start_offset.0) && entry.epoch.0 <= header.partition_leader_epoch
                };
                for entry in saved_entries.iter().filter(in_gap) {
                    epochs.assign(entry.epoch, entry.start_offset);
                }
            }
            next_offset = Offset(header.next_offset());
            epochs.assign(LeaderEpoch(header.partition_leader_epoch), Offset(header.base_offset));
            Ok(())
        })
        .map_err(|error| self.damaged(error))?;

        if self.config.tiering.is_none() {
            epochs.truncate_from_start(self.log_start_offset);
        } else if was.is_none() && self.log_start_offset > Offset::ZERO {
            // Only the epochs said which remote records belong to this log.
            report.lost_epochs = true;
        } else if let Some(first) = saved_entries.first() {
            // The replay began at a segment's start, which may lie before the earliest offset.
            epochs.truncate_from_start(first.start_offset.min(self.log_start_offset));
        } else {
            epochs.truncate_from_start(self.log_start_offset);
            epochs.truncate_from_end(self.log_end_offset);
        }
        report.forgotten_start = trimmed_to.filter(|start| epochs.epoch_for_offset(*start + -1).is_some());
        self.epochs = epochs;
        if was.as_ref().map_or(!self.epochs.is_empty(), |was| *was != self.epochs) {
            self.epochs.save(disk, &self.folder)?;
        }
        Ok(())
    }

    fn recover_producers(
        &mut self,
        disk: &mut dyn Disk,
        clean_shutdown: bool,
        now_ms: i64,
        report: &mut RecoveryReport,
    ) -> Result<(), OpenError> {
        if !clean_shutdown && let Some(lost) = self.first_lost_txn_index() {
            // Recovered segments are also replayed. Later snapshots were not synced, so discard them.
            self.producers.retain_snapshots(disk, &self.folder, |offset| offset <= lost)?;
        }
        let unusable = self.reload_producers(disk).map_err(|error| self.damaged(error))?;
        self.restore_txn_indexes(disk)?;
        self.producers.remove_expired(now_ms, None, &self.config);

        let any_unusable = !unusable.is_empty();
        for (path, what) in unusable {
            report.note(path, format!("{what}: producer state rebuilt from the log"));
        }

        let end = self.log_end_offset;
        if clean_shutdown && !any_unusable && end > self.log_start_offset && !self.producers.has_snapshot(end)
        {
            report.note(
                &self.folder,
                format!("no producer snapshot at the log's end {end}: producer state rebuilt from the log"),
            );
        }

        let bases: SortedSet<Offset> = self.segments.iter().map(LogSegment::base_offset).collect();
        let folder = &self.folder;
        self.producers.retain_snapshots(disk, folder, |offset| offset == end || bases.contains(&offset))?;
        Ok(())
    }

    /// Rebuilds producer state from the latest usable snapshot and the records after it. Also rebuilds any
    /// lost aborted transaction indexes. Returns the unusable snapshots, each with a reason.
    pub(super) fn reload_producers(
        &mut self,
        disk: &mut dyn Disk,
    ) -> Result<Vec<(String, String)>, LogReadError> {
        // A tiered log still needs the snapshot at its local start, for transactions that began before it.
        let start = self.earliest_offset().max(self.log_start_offset + -1);
        let end = self.log_end_offset;
        let replay_from = self.first_lost_txn_index().unwrap_or(end);
        let mut unusable = self.producers.truncate_and_reload(disk, &self.folder, start, end, replay_from)?;

        // A snapshot omits ended transactions, even if their markers are not committed yet.
        let high_watermark = self.high_watermark;
        let loaded = self.producers.map_end_offset();
        if high_watermark < loaded
            && match self.producers.producers().is_empty() {
                true => self.has_markers_of_expired(disk, high_watermark, loaded),
                false => self.has_markers(disk, high_watermark, loaded)?,
            }
        {
            let replay_from = replay_from.min(high_watermark);
            unusable.extend(self.producers.truncate_and_reload(
                disk,
                &self.folder,
                start,
                end,
                replay_from,
            )?);
        }

        let mut producers = std::mem::take(&mut self.producers);
        let mut aborted = Vec::new();
        let replayed = self.for_each_header(disk, producers.map_end_offset(), |header, batch| {
            // Snapshots always fall on batch boundaries.
            if header.is_control() && header.producer_id >= 0 {
                aborted.extend(producers.update(header, Some(&batch()?)));
                // Otherwise every transaction of the replay would be held until its end.
                if Offset(header.base_offset) < high_watermark {
                    producers.on_high_watermark_updated(high_watermark);
                }
            } else {
                producers.update(header, None);
            }
            Ok(())
        });
        producers.set_map_end_offset(end);
        producers.on_high_watermark_updated(self.high_watermark);
        self.producers = producers;
        replayed?;

        for txn in aborted {
            let at = self.segment_of(txn.last_offset);
            if self.segments[at].txn_index_lost() {
                self.segments[at].note_aborted(txn);
            }
        }
        Ok(unusable)
    }

    /// Returns the base offset of the first segment whose aborted transaction index must be rebuilt.
    fn first_lost_txn_index(&self) -> Option<Offset> {
        self.segments.iter().find(|segment| segment.txn_index_lost()).map(LogSegment::base_offset)
    }

    /// Returns true if `from..to` contains a transaction marker.
    fn has_markers(&self, disk: &mut dyn Disk, from: Offset, to: Offset) -> Result<bool, LogReadError> {
        let mut found = false;
        self.for_each_header(disk, from, |header, _| {
            found |= header.is_control() && header.producer_id >= 0 && header.base_offset < to.0;
            Ok(())
        })?;
        Ok(found)
    }

    /// Looks for markers in a log that knows no producers, because they may all have expired. Usually there
    /// were none, so an unreadable range is left for whoever needs its records to report.
    pub(super) fn has_markers_of_expired(&self, disk: &mut dyn Disk, from: Offset, to: Offset) -> bool {
        self.has_markers(disk, from, to) == Ok(true)
    }

    /// Saves the aborted transaction indexes that were rebuilt from the log.
    fn restore_txn_indexes(&mut self, disk: &mut dyn Disk) -> Result<(), DiskError> {
        let active = self.segments.len() - 1;
        for (i, segment) in self.segments.iter_mut().enumerate() {
            if segment.txn_index_lost() {
                segment.restore_txn_index(disk, &self.folder, i < active)?;
            }
        }
        Ok(())
    }

    fn damaged(&self, error: LogReadError) -> OpenError {
        match error {
            LogReadError::Disk(error) => OpenError::Disk(error),
            error => OpenError::Corrupt { path: self.folder.clone(), what: error.to_string() },
        }
    }
}

/// Returns the index of the first segment not entirely below the recovery point, or else the active segment.
fn first_unflushed(segments: &[LogSegment], recovery_point: Offset) -> usize {
    segments.partition_point(|segment| segment.base_offset() <= recovery_point).saturating_sub(1)
}

/// Returns true if a power failure has cut a rolled segment at a batch boundary.
///
/// Kafka never looks for gaps. But it flushes a segment right after the roll, and we only at the next checkpoint, so
/// this gap must not outlive recovery. A gap stays if a missing or orphaned index shows that the device lost more
/// than unflushed data: a roll creates the index before the next segment.
fn has_lost_unflushed_tail(segment: &LogSegment, next_base: Offset, names: &[String]) -> bool {
    let own = segment.base_offset();
    let indexes = names.iter().filter_map(|name| offset_of(name, "index"));
    segment.next_offset() != next_base && indexes.filter(|base| (own..next_base).contains(base)).eq([own])
}

/// Parses the offset from a file name with the given suffix.
pub(super) fn offset_of(name: &str, suffix: &str) -> Option<Offset> {
    let digits = name.strip_suffix(suffix)?.strip_suffix('.')?;
    let all_digits = digits.len() == 20 && digits.bytes().all(|byte| byte.is_ascii_digit());
    all_digits.then(|| digits.parse().ok().map(Offset)).flatten()
}

fn snapshot_offsets(names: &[String]) -> SortedSet<Offset> {
    names.iter().filter_map(|name| offset_of(name, "snapshot")).collect()
}

/// Loads and recovers a log's segments.
struct Loader<'a> {
    disk: &'a mut dyn Disk,
    folder: &'a str,
    options: &'a LogOpen,
    now_ms: i64,
    report: &'a mut RecoveryReport,
}

impl Loader<'_> {
    fn load(&mut self, names: &[String]) -> Result<Vec<LogSegment>, DiskError> {
        let bases: SortedSet<Offset> = names.iter().filter_map(|name| offset_of(name, "log")).collect();
        self.remove_strays(names, &bases)?;

        let mut segments = Vec::new();
        for base_offset in bases {
            segments.push(LogSegment::open_file(self.disk, self.folder, base_offset, self.now_ms)?);
        }
        if segments.is_empty() {
            return Ok(segments);
        }

        let unflushed = if self.options.clean_shutdown {
            segments.len()
        } else {
            first_unflushed(&segments, self.options.recovery_point)
        };
        let count = segments.len();
        for i in 0..count {
            let next_base = segments.get(i + 1).map(LogSegment::base_offset);
            if i < unflushed {
                self.load_flushed(&mut segments[i], next_base)?;
                continue;
            }

            let is_intact = self.recover(&mut segments[i], next_base)?;
            if next_base.is_some_and(|next| !is_intact || has_lost_unflushed_tail(&segments[i], next, names))
            {
                self.delete_following(&mut segments, i)?;
                break;
            }
        }

        Ok(segments)
    }

    /// Removes files left by interrupted operations.
    fn remove_strays(&mut self, names: &[String], bases: &SortedSet<Offset>) -> Result<(), DiskError> {
        let mut removed = false;
        for name in names {
            let orphan = ["index", "timeindex", "txnindex"]
                .iter()
                .any(|suffix| offset_of(name, suffix).is_some_and(|base| !bases.contains(&base)));
            let temporary = name.strip_suffix(".tmp").is_some_and(|name| {
                let txn_index = offset_of(name, "txnindex").is_some();
                txn_index || name == leader_epoch::FILE || name == log_dir::PARTITION_METADATA
            });
            let deleted = name.ends_with(segment::DELETED);
            if orphan || temporary || deleted {
                let path = format!("{}/{name}", self.folder);
                self.disk.remove(&path)?;
                if orphan {
                    self.report.note(path, "an index without a log: removed");
                }
                removed = true;
            }
        }
        if removed { self.disk.sync_folder(self.folder) } else { Ok(()) }
    }

    /// Loads a flushed segment, trusting its content if its indexes are valid. If their rebuild cuts it short, the
    /// later segments stay.
    fn load_flushed(&mut self, segment: &mut LogSegment, next_base: Option<Offset>) -> Result<(), DiskError> {
        let interval = self.options.config.index_interval_bytes;
        if let Err(bad) = segment.load_indexes(self.disk, self.folder, interval)? {
            self.report.note(bad.path, format!("{}: indexes rebuilt", bad.what));
            self.recover(segment, next_base)?;
        }
        if let Err(bad) = segment.load_txn_index(self.disk, self.folder)? {
            self.report.note(bad.path, format!("{}: rebuilt from the log", bad.what));
        }
        Ok(())
    }

    /// Verifies a segment and truncates it at the first bad batch. `next_base` is the next segment's base
    /// offset. Returns true if the segment was intact.
    fn recover(&mut self, segment: &mut LogSegment, next_base: Option<Offset>) -> Result<bool, DiskError> {
        let interval = self.options.config.index_interval_bytes;
        let held = self.disk.len(segment.file());
        let mut bad = segment.rebuild(self.disk, Check::Content, interval)?;
        if let Some(misplaced) = self.misplaced_before(segment, bad.as_ref(), next_base)? {
            segment.cut(self.disk, misplaced.position)?;
            segment.rebuild(self.disk, Check::Headers, interval)?;
            bad = Some(misplaced);
        }
        if let Some(bad) = &bad {
            let cut = held - u64::from(bad.position);
            let path = segment::path(self.folder, segment.base_offset(), "log");
            self.report.note(path, format!("{}: cut {cut} bytes off at byte {}", bad.what, bad.position));
            self.report.lost = true;
            segment.cut(self.disk, bad.position)?;
        }
        if next_base.is_some() && bad.is_none() {
            segment.seal(self.disk, self.folder)?;
            segment.sync_indexes(self.disk, self.folder)?;
        }
        Ok(bad.is_none())
    }

    /// Finds the start of a misdirected write. Such a write can look like valid batches after an offset gap,
    /// followed by fragments of other batches or overlapping the next segment.
    ///
    /// Only compaction leaves legitimate gaps, so a log that used to be compacted may be truncated further
    /// than necessary.
    fn misplaced_before(
        &mut self,
        segment: &LogSegment,
        bad: Option<&BadBatch>,
        next_base: Option<Offset>,
    ) -> Result<Option<BadBatch>, DiskError> {
        let overlaps = next_base.is_some_and(|next| segment.next_offset() > next);
        if self.options.config.compact || (bad.is_none() && !overlaps) {
            return Ok(None);
        }
        let mut position = 0;
        let mut expected = segment.base_offset().0;
        let mut gap = None;
        while position < segment.size() {
            let header = match segment.header_at(self.disk, position) {
                Ok(header) => header,
                Err(error) => return segment::bad_batch(position, error).map(Some),
            };
            if header.base_offset > expected {
                let what = format!("a batch at offset {}, expected {expected}", header.base_offset);
                gap = Some(BadBatch { position, what });
            }
            expected = header.next_offset();
            position += header.size as u32;
        }
        Ok(gap)
    }

    /// Deletes every segment after `segments[i]`, because a log cannot continue past a hole.
    fn delete_following(&mut self, segments: &mut Vec<LogSegment>, i: usize) -> Result<(), DiskError> {
        let end = segments[i].next_offset();
        for segment in segments.drain(i + 1..).rev() {
            let path = segment::path(self.folder, segment.base_offset(), "log");
            self.report.note(path, format!("follows a hole at offset {end}: deleted"));
            segment.delete(self.disk, self.folder)?;
        }
        self.report.lost = true;
        self.disk.sync_folder(self.folder)
    }
}
