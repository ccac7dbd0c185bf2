//! Reads and writes the checkpoint files: high watermarks, recovery points, log start offsets and cleaner
//! offsets.

use trial_log::log_dir::{self, CheckpointFile, OffsetCheckpoint};
use trial_node::{Disk, DiskError, KafkaFault, Offset, OpenError, Span, Time};
use trial_sorted::SortedMap;
use trial_wire::Uuid;

use super::directories::Directory;
use super::partition::Partition;
use super::timers::Timer;
use super::{ReplicaContext, ReplicaManager};

/// Kafka's default for `log.flush.start.offset.checkpoint.interval.ms`.
const LOG_START_CHECKPOINT_INTERVAL: Span = Span::from_secs(60);

/// A directory's checkpoints as read at startup, and flags for those that need rewriting.
#[derive(Clone, Debug, Default)]
pub(super) struct Checkpoints {
    pub clean_shutdown: bool,
    pub high_watermarks: OffsetCheckpoint,
    pub recovery_points: OffsetCheckpoint,
    pub log_starts: OffsetCheckpoint,
    pub cleaned_to: OffsetCheckpoint,
    /// Folders not yet claimed by a replica, with their topic ids.
    pub folders: SortedMap<String, Option<Uuid>>,
    recovery_points_went_back: bool,
    log_starts_moved: bool,
    /// DeleteRecords moved a log start offset, whose checkpoint waits for the next tick.
    log_starts_deferred: bool,
    /// True if `log-start-offset-checkpoint` may have entries. The next field covers
    /// `cleaner-offset-checkpoint`.
    log_starts_named: bool,
    cleaned_to_named: bool,
    /// A log's cleaner offset may now be below its checkpoint.
    cleaned_to_went_back: bool,
    /// The files mention a deleted partition, whose offsets a recreated topic must not inherit.
    obsolete: bool,
}

/// The periodic checkpoints scheduled for the next tick, across all directories.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct CheckpointsDue {
    high_watermarks: bool,
    recovery_points: bool,
}

impl Checkpoints {
    /// # Errors
    /// [`OpenError`] when the disk fails.
    pub fn read(disk: &mut dyn Disk, dir: &str, clean_shutdown: bool) -> Result<Checkpoints, OpenError> {
        let folders = log_dir::list_partitions(disk, dir)?
            .into_iter()
            .filter(|folder| folder.topic != METADATA_TOPIC)
            .map(|folder| (folder.folder, folder.topic_id))
            .collect();
        let log_starts = log_dir::read_checkpoint(disk, dir, CheckpointFile::LogStartOffset)?;
        let cleaned_to = log_dir::read_checkpoint(disk, dir, CheckpointFile::Cleaner)?;
        Ok(Checkpoints {
            clean_shutdown,
            high_watermarks: log_dir::read_checkpoint(disk, dir, CheckpointFile::HighWatermark)?,
            recovery_points: log_dir::read_checkpoint(disk, dir, CheckpointFile::RecoveryPoint)?,
            log_starts_named: !log_starts.is_empty(),
            cleaned_to_named: !cleaned_to.is_empty(),
            log_starts,
            cleaned_to,
            folders,
            ..Checkpoints::default()
        })
    }

    /// Returns true if a checkpoint must be written before the next tick.
    #[inline]
    fn are_urgent(&self) -> bool {
        self.recovery_points_went_back || self.log_starts_moved || self.cleaned_to_went_back || self.obsolete
    }

    /// Returns true if any checkpoint read at startup has an entry for `key`.
    pub fn has(&self, key: &(String, i32)) -> bool {
        [&self.high_watermarks, &self.recovery_points, &self.log_starts, &self.cleaned_to]
            .iter()
            .any(|file| file.contains_key(key))
    }

    /// Records that a log was opened or truncated, moving its recovery point from `before` to `now`.
    ///
    /// If it moved back, the checkpoint is written at the end of this step, before any append. Otherwise
    /// crash recovery could trust unflushed data. The same applies to the cleaner offset: if it were too
    /// high, a tombstone could be removed before the record it deletes.
    pub fn recovery_point_moved(&mut self, before: Offset, now: Offset) {
        self.recovery_points_went_back |= now < before;
        self.cleaned_to_went_back |= self.cleaned_to_named;
    }

    /// Records that a log start offset moved. It is checkpointed at the end of this step, before it is
    /// reported or any segment is deleted, so that deleted records cannot reappear, even in part.
    pub fn log_start_moved(&mut self) {
        self.log_starts_moved = true;
    }

    /// Makes a deferred checkpoint of the log start offsets urgent.
    pub fn hasten_log_starts(&mut self) {
        self.log_starts_moved |= std::mem::take(&mut self.log_starts_deferred);
    }

    /// Records a partition's deletion. All checkpoints are rewritten at the end of this step, before any
    /// append to a recreated topic. Otherwise crash recovery could trust that topic's unflushed data, or
    /// discard its log for ending below the old start offset.
    pub fn partition_deleted(&mut self, topic: &str, partition: i32) {
        self.forget(&(topic.to_owned(), partition));
        self.obsolete = true;
    }

    /// Removes the entries of a log that no longer exists.
    pub fn forget(&mut self, key: &(String, i32)) {
        let Checkpoints { high_watermarks, recovery_points, log_starts, cleaned_to, .. } = self;
        for file in [high_watermarks, recovery_points, log_starts, cleaned_to] {
            file.remove(key);
        }
        // The files may have gained an entry since startup.
        self.log_starts_moved |= self.log_starts_named;
        self.cleaned_to_went_back |= self.cleaned_to_named;
    }
}

/// The metadata topic, which Raft replicates instead of the replica manager.
const METADATA_TOPIC: &str = "__cluster_metadata";

impl ReplicaManager {
    /// Schedules a high watermark checkpoint for the next tick.
    pub(super) fn high_watermark_moved(&mut self, now: Time) {
        if !self.checkpoints_due.high_watermarks {
            self.checkpoints_due.high_watermarks = true;
            let at = self.next_tick(now, self.config.replica_high_watermark_checkpoint_interval);
            self.timers.set(at, Timer::CheckpointHighWatermarks);
        }
    }

    /// Schedules a recovery point check for the next tick.
    pub(super) fn appended(&mut self, now: Time) {
        if !self.checkpoints_due.recovery_points {
            self.checkpoints_due.recovery_points = true;
            let at = self.next_tick(now, self.config.log_flush_offset_checkpoint_interval);
            self.timers.set(at, Timer::CheckpointRecoveryPoints);
        }
    }

    /// Schedules the checkpoint of a log start offset that DeleteRecords moved.
    pub(super) fn records_deleted(&mut self, now: Time, directory: usize) {
        let checkpoints = &mut self.directories[directory].checkpoints;
        if !self.config.behavior.has(KafkaFault::DeletedRecordsReturn) {
            checkpoints.log_start_moved();
        } else if !std::mem::replace(&mut checkpoints.log_starts_deferred, true) {
            let at = self.next_tick(now, LOG_START_CHECKPOINT_INTERVAL);
            self.timers.set(at, Timer::CheckpointLogStarts(directory));
        }
    }

    /// Writes the checkpoints that cannot wait for the next tick.
    pub(super) fn write_urgent_checkpoints(&mut self, ctx: &mut ReplicaContext<'_>) {
        for directory in 0..self.directories.len() {
            if !self.directories[directory].checkpoints.are_urgent() {
                continue;
            }
            let written = self.write_urgent_checkpoints_in(ctx, directory);
            self.fail_on_error(directory, written);
        }
    }

    fn write_urgent_checkpoints_in(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        directory: usize,
    ) -> Result<(), DiskError> {
        let checkpoints = &mut self.directories[directory].checkpoints;
        let obsolete = std::mem::take(&mut checkpoints.obsolete);
        let went_back = std::mem::take(&mut checkpoints.recovery_points_went_back);
        let cleaned_to_went_back = checkpoints.cleaned_to_went_back;
        self.checkpoint_log_starts(ctx, directory)?;
        if obsolete || went_back {
            self.write_recovery_points(ctx.disk, directory)?;
        }
        if obsolete {
            self.write_high_watermarks(ctx.disk, directory)?;
        }
        if cleaned_to_went_back {
            self.write_cleaner_offsets(ctx.disk, directory)?;
        }
        Ok(())
    }

    /// Takes the directory offline if there is an error.
    pub(super) fn fail_on_error(&mut self, directory: usize, done: Result<(), DiskError>) {
        if let Err(error) = done {
            self.after.directory_failed(directory, error);
        }
    }

    /// Checkpoints a directory's log start offsets, if any has moved.
    pub(super) fn checkpoint_log_starts(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        directory: usize,
    ) -> Result<(), DiskError> {
        let checkpoints = &mut self.directories[directory].checkpoints;
        if !std::mem::take(&mut checkpoints.log_starts_moved) {
            return Ok(());
        }
        checkpoints.log_starts_named = true;
        let offset = |p: &Partition| p.log.starts_within_a_segment().then(|| p.log.log_start_offset());
        self.write_checkpoint(ctx.disk, directory, CheckpointFile::LogStartOffset, offset)
    }

    pub(super) fn checkpoint_high_watermarks(&mut self, ctx: &mut ReplicaContext<'_>) {
        self.checkpoints_due.high_watermarks = false;
        for directory in self.online() {
            let written = self.write_high_watermarks_from_text(ctx.disk, directory);
            self.fail_on_error(directory, written);
        }
    }

    pub(super) fn checkpoint_recovery_points(&mut self, ctx: &mut ReplicaContext<'_>) {
        self.checkpoints_due.recovery_points = false;
        for directory in self.online() {
            let written = self.flush_rolled(ctx, directory);
            self.fail_on_error(directory, written);
        }
    }

    fn flush_rolled(&mut self, ctx: &mut ReplicaContext<'_>, directory: usize) -> Result<(), DiskError> {
        self.update_activity();
        let mut any = false;
        for tp in &self.activity.written {
            let Some(partition) = self.partitions.get_mut(tp).filter(|p| p.directory == directory) else {
                continue;
            };
            any |= partition.log.flush_rolled(ctx.disk)?;
            // Appends (`flush.messages`) and the cleaner move the recovery point too.
            let point = partition.log.recovery_point();
            let moved = std::mem::replace(&mut partition.checkpointed_recovery_point, point) != point;
            any |= moved;
        }
        if any { self.write_recovery_points(ctx.disk, directory) } else { Ok(()) }
    }

    /// Flushes and closes all logs, then marks each directory as cleanly shut down, with its checkpoints
    /// written. The manager does no further work.
    ///
    /// # Errors
    /// The first disk error. The other directories are still closed cleanly.
    pub fn shutdown(&mut self, ctx: &mut ReplicaContext<'_>) -> Result<(), DiskError> {
        self.close_logs(ctx, true)
    }

    /// Like [`Self::shutdown`]. Without `marks_clean`, the stop counts as unclean until [`Self::mark_all_clean`].
    pub(crate) fn close_logs(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        marks_clean: bool,
    ) -> Result<(), DiskError> {
        let mut closed = Ok(());
        for directory in self.online() {
            let done = self.close_directory(ctx, directory);
            closed = closed.and(if marks_clean && done.is_ok() {
                self.mark_clean(ctx.disk, directory)
            } else {
                done
            });
        }
        self.stop();
        closed
    }

    fn close_directory(&mut self, ctx: &mut ReplicaContext<'_>, directory: usize) -> Result<(), DiskError> {
        for partition in self.partitions.values_mut().filter(|p| p.directory == directory) {
            partition.log.flush(ctx.disk)?;
        }
        self.write_recovery_points(ctx.disk, directory)?;
        self.write_high_watermarks(ctx.disk, directory)?;
        self.directories[directory].checkpoints.hasten_log_starts();
        self.checkpoint_log_starts(ctx, directory)?;
        let there = self.partitions.values().filter(|partition| partition.directory == directory);
        for tp in Vec::from_iter(there.map(|partition| partition.id)) {
            let partition = self.remove_partition(tp).expect("it was just listed");
            partition.log.close(ctx.disk)?;
        }
        Ok(())
    }

    pub(crate) fn mark_all_clean(&self, disk: &mut dyn Disk) -> Result<(), DiskError> {
        for directory in self.online() {
            self.mark_clean(disk, directory)?;
        }
        Ok(())
    }

    fn mark_clean(&self, disk: &mut dyn Disk, directory: usize) -> Result<(), DiskError> {
        log_dir::write_clean_shutdown(disk, &self.directories[directory].path, self.broker_epoch)
    }

    /// Writes the same file as [`Self::write_high_watermarks`], but visits only the replicas that were touched.
    fn write_high_watermarks_from_text(
        &mut self,
        disk: &mut dyn Disk,
        directory: usize,
    ) -> Result<(), DiskError> {
        let Directory { path, checkpoints, .. } = &self.directories[directory];
        if !checkpoints.folders.is_empty() {
            // The file must also keep the entries of these unclaimed folders.
            return self.write_high_watermarks(disk, directory);
        }

        let path = path.clone();
        let text = self.high_watermark_text(directory);
        log_dir::write_checkpoint_text(disk, &path, CheckpointFile::HighWatermark, text)
    }

    fn write_high_watermarks(&self, disk: &mut dyn Disk, directory: usize) -> Result<(), DiskError> {
        let offset = |p: &Partition| Some(p.log.high_watermark());
        self.write_checkpoint(disk, directory, CheckpointFile::HighWatermark, offset)
    }

    /// Checkpoints the cleaner offsets. A checkpoint may lag, which only costs time, but must never be ahead.
    pub(super) fn write_cleaner_offsets(
        &mut self,
        disk: &mut dyn Disk,
        directory: usize,
    ) -> Result<(), DiskError> {
        let checkpoints = &mut self.directories[directory].checkpoints;
        checkpoints.cleaned_to_named = true;
        checkpoints.cleaned_to_went_back = false;
        let offset = |p: &Partition| Some(p.log.cleaned_to()).filter(|to| *to > Offset::ZERO);
        self.write_checkpoint(disk, directory, CheckpointFile::Cleaner, offset)
    }

    fn write_recovery_points(&self, disk: &mut dyn Disk, directory: usize) -> Result<(), DiskError> {
        let offset = |p: &Partition| Some(p.log.recovery_point());
        self.write_checkpoint(disk, directory, CheckpointFile::RecoveryPoint, offset)
    }

    fn write_checkpoint(
        &self,
        disk: &mut dyn Disk,
        directory: usize,
        file: CheckpointFile,
        offset: impl Fn(&Partition) -> Option<Offset>,
    ) -> Result<(), DiskError> {
        let Directory { path, checkpoints, .. } = &self.directories[directory];
        let of_last_run = match file {
            CheckpointFile::HighWatermark => &checkpoints.high_watermarks,
            CheckpointFile::RecoveryPoint => &checkpoints.recovery_points,
            CheckpointFile::LogStartOffset => &checkpoints.log_starts,
            CheckpointFile::Cleaner => &checkpoints.cleaned_to,
        };
        let there = self.partitions.values().filter(|p| p.directory == directory);
        let hosted = there.filter_map(|p| Some((p.topic.as_str(), p.id.partition, offset(p)?)));
        // Keep the entries of folders that no replica has claimed yet.
        let unclaimed = of_last_run
            .iter()
            .filter(|((topic, partition), _)| {
                let folders = &checkpoints.folders;
                !folders.is_empty()
                    && folders.contains_key(&log_dir::partition_folder(path, topic, *partition))
            })
            .map(|((topic, partition), offset)| (topic.as_str(), *partition, *offset));
        log_dir::write_checkpoint(disk, path, file, hosted.chain(unclaimed))
    }
}
