//! Truncates the end of a log and advances its start offset.
//!
//! A crash can happen between any two steps, so their order matters. Later producer snapshots and segments
//! are deleted first, newest segment first. Only then is the segment containing the new end truncated. All of
//! this is durable before the next append.

use trial_node::{Disk, DiskError, KnownBug, Offset};

use super::{LogReadError, UnifiedLog};
use crate::segment::LogSegment;

impl UnifiedLog {
    /// Durably truncates the log to `offset`, or to the start of the batch or gap that contains it. Returns
    /// true if anything was removed.
    ///
    /// The high watermark and recovery point are capped at the new end. The caller must checkpoint the
    /// recovery point before appending, or recovery will trust data that it should verify.
    ///
    /// # Errors
    /// Fails on a disk error.
    pub fn truncate_to(&mut self, disk: &mut dyn Disk, offset: Offset) -> Result<bool, DiskError> {
        if offset < self.segments[0].base_offset() {
            self.restart_at(disk, offset)?;
            return Ok(true);
        }
        if self.config.behavior.has_bug(KnownBug::EmptyEpochKept) && offset >= self.log_end_offset {
            return Ok(false);
        }

        // Truncate epochs even if no records are removed: a leader that never appended may have left an epoch
        // that starts at the log end offset.
        let epochs_changed = self.epochs.truncate_from_end(offset);
        if offset >= self.log_end_offset {
            if epochs_changed {
                self.epochs.save(disk, &self.folder)?;
            }
            return Ok(false);
        }

        let start = self.log_start_offset;
        self.truncate_records(disk, offset).map_err(|error| self.unreadable(error))?;
        if self.log_end_offset < start && start <= offset {
            // The truncated batch or gap also contains the log start offset. Deleted records must not
            // reappear.
            self.restart_at(disk, start)?;
            return Ok(true);
        }

        if self.epochs.truncate_from_end(self.log_end_offset) || epochs_changed {
            self.epochs.save(disk, &self.folder)?;
        }
        Ok(true)
    }

    /// Empties the log at `offset`. A tiered log keeps its claim to the remote records before that.
    fn restart_at(&mut self, disk: &mut dyn Disk, offset: Offset) -> Result<(), DiskError> {
        let mut epochs = self.epochs.clone();
        epochs.truncate_from_end(offset);
        let has_remote = self.earliest_offset() < offset.min(self.log_start_offset);

        self.truncate_fully_and_start_at(disk, offset)?;
        if has_remote {
            self.epochs = epochs;
            self.epochs.save(disk, &self.folder)?;
        }
        Ok(())
    }

    fn truncate_records(&mut self, disk: &mut dyn Disk, offset: Offset) -> Result<(), LogReadError> {
        // Removing a marker reopens its transaction.
        let replay = !self.producers.producers().is_empty()
            || self.has_markers_of_expired(disk, offset, self.log_end_offset);
        self.producers.retain_snapshots(disk, &self.folder, |snapshot| snapshot <= offset)?;

        let keep = self.segment_of(offset) + 1;
        // Newest first, so that the remaining segments never have a hole between them.
        for segment in self.segments.drain(keep..).rev() {
            segment.delete(disk, &self.folder)?;
        }
        disk.sync_folder(&self.folder)?;
        self.names_dirty = false;
        self.tail.clear();

        let interval = self.config.index_interval_bytes;
        self.active_mut().truncate_to(disk, offset, interval)?;
        // This can be below `offset` if compaction left a gap. Using `offset` would leave a hole before the
        // next segment.
        self.log_end_offset = self.active().next_offset();
        self.log_start_offset = self.log_start_offset.min(self.log_end_offset);
        self.recovery_point = self.recovery_point.min(self.log_end_offset);
        self.cleaned_to = self.cleaned_to.min(self.log_end_offset);
        self.deleted_to = self.deleted_to.min(self.log_end_offset);
        self.update_high_watermark(self.high_watermark);
        self.truncations += 1;

        if replay {
            self.reload_producers(disk)?;
        } else {
            // There is no producer state to roll back.
            self.producers.set_map_end_offset(self.log_end_offset);
        }
        Ok(())
    }

    /// Deletes all records and sets the log start offset, log end offset, high watermark and recovery point
    /// to `offset`. As with [`UnifiedLog::truncate_to`], the caller must checkpoint the recovery point.
    ///
    /// # Errors
    /// Fails on a disk error.
    pub fn truncate_fully_and_start_at(
        &mut self,
        disk: &mut dyn Disk,
        offset: Offset,
    ) -> Result<(), DiskError> {
        self.producers.truncate_fully_and_start_at(disk, &self.folder, offset)?;
        let now_ms = self.active().created_ms();
        for segment in self.segments.drain(..).rev() {
            segment.delete(disk, &self.folder)?;
        }
        self.segments.push(LogSegment::create(disk, &self.folder, offset, now_ms)?);
        self.names_dirty = true;
        self.sync_names(disk)?;
        self.epochs.clear();
        self.epochs.save(disk, &self.folder)?;
        self.tail.clear();
        self.log_start_offset = offset;
        self.log_end_offset = offset;
        self.high_watermark = offset;
        self.recovery_point = offset;
        self.cleaned_to = self.cleaned_to.min(offset);
        self.deleted_to = self.deleted_to.min(offset);
        self.truncations += 1;
        Ok(())
    }

    /// Advances the earliest offset to `offset`, capped at the high watermark, and returns true if it moved.
    /// Used by DeleteRecords, retention and snapshots. Segments remain until
    /// [`UnifiedLog::delete_segments_before`].
    ///
    /// # Errors
    /// Fails on a disk error.
    pub fn advance_log_start_offset(
        &mut self,
        disk: &mut dyn Disk,
        offset: Offset,
    ) -> Result<bool, DiskError> {
        let offset = offset.min(self.high_watermark);
        if offset <= self.earliest_offset() {
            return Ok(false);
        }
        self.log_start_offset = self.log_start_offset.max(offset);
        self.deleted_to = self.deleted_to.max(offset);
        if self.epochs.truncate_from_start(offset) {
            self.epochs.save(disk, &self.folder)?;
        }
        Ok(true)
    }

    /// Deletes inactive segments that end at or before both `offset` and the log start offset. Returns the
    /// number deleted.
    ///
    /// # Errors
    /// Fails on a disk error.
    pub fn delete_segments_before(
        &mut self,
        disk: &mut dyn Disk,
        offset: Offset,
    ) -> Result<usize, DiskError> {
        let bound = offset.min(self.log_start_offset);
        let count = self.segment_of(bound);
        if count == 0 {
            return Ok(0);
        }
        for segment in self.segments.drain(..count) {
            segment.delete(disk, &self.folder)?;
        }
        let first = self.segments[0].base_offset();
        self.producers.delete_snapshots_before(disk, &self.folder, first)?;
        disk.sync_folder(&self.folder)?;
        self.names_dirty = false;
        Ok(count)
    }

    /// Converts a read error to a disk error. The batch was valid when the log was opened, so the device
    /// corrupted it.
    pub(super) fn unreadable(&self, error: LogReadError) -> DiskError {
        match error {
            LogReadError::Disk(error @ (DiskError::NotFound { .. } | DiskError::Failed { .. })) => error,
            error => DiskError::Corrupt { path: self.folder.clone(), what: error.to_string() },
        }
    }
}
