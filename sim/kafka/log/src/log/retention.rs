//! Deletes old segments to enforce time and size retention (`cleanup.policy=delete`).

use trial_node::{Decision, DecisionEffect, Disk, DiskError, Now, Offset};
use trial_sorted::SortedSet;

use super::UnifiedLog;

/// The least `segment.bytes` or `segment.ms` that a note proposes.
const SEGMENT_LIMIT_MIN: i64 = 1_024;

impl UnifiedLog {
    /// Advances the log start offset past committed segments that exceed `retention.bytes` or `retention.ms`,
    /// and returns true if it moved. Rolls the active segment if it has expired too. `now_ms` is wall-clock
    /// time.
    ///
    /// The files remain until [`UnifiedLog::delete_old_segments`], so that the caller can checkpoint the new
    /// start offset first. Otherwise a power loss could bring back some of them but not others.
    ///
    /// # Errors
    /// Fails on a disk error.
    pub fn enforce_retention(&mut self, disk: &mut dyn Disk, now_ms: i64) -> Result<bool, DiskError> {
        let Some(start) = self.retention_start(now_ms) else { return Ok(false) };
        if start > self.active().base_offset() {
            self.roll(disk, now_ms)?;
        }
        self.advance_log_start_offset(disk, start)
    }

    /// Deletes inactive segments that end at or before the log start offset. Their files are renamed now, and
    /// removed by the first call after `file.delete.delay.ms`. `now_ms` is wall-clock time.
    ///
    /// # Errors
    /// Fails on a disk error.
    pub fn delete_old_segments(&mut self, disk: &mut dyn Disk, now_ms: i64) -> Result<(), DiskError> {
        let count = self.segment_of(self.log_start_offset);
        if count > 0 {
            let mut files = Vec::new();
            for segment in self.segments.drain(..count) {
                segment.retire(disk, &self.folder, &mut files)?;
            }
            let first = self.segments[0].base_offset();
            self.producers.delete_snapshots_before(disk, &self.folder, first)?;
            disk.sync_folder(&self.folder)?;
            self.names_dirty = false;

            // After a truncation, a base offset can come again. Its files replace the earlier ones, and get a full delay.
            let renamed = SortedSet::from_iter(files.iter().map(String::as_str));
            self.retired.retain(|(_, file)| !renamed.contains(file.as_str()));
            let due = now_ms.saturating_add(self.config.file_delete_delay_ms);
            self.retired.extend(files.iter().map(|file| (due, file.clone())));
        }
        while let Some((_, file)) = self.retired.pop_front_if(|(due, _)| *due <= now_ms) {
            match disk.remove(&file) {
                Ok(()) | Err(DiskError::NotFound { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Returns true if the log start offset is above the first segment's base offset. Only then does it need
    /// a checkpoint.
    pub fn starts_within_a_segment(&self) -> bool {
        self.log_start_offset > self.segments[0].base_offset()
    }

    /// Returns true if the log start offset is the base offset of a segment, as it is after retention.
    pub fn starts_at_a_segment(&self) -> bool {
        self.segments[self.segment_of(self.log_start_offset)].base_offset() == self.log_start_offset
    }

    /// Returns true if [`UnifiedLog::delete_old_segments`] would delete a segment.
    pub fn has_old_segments(&self) -> bool {
        self.segment_of(self.log_start_offset) > 0
    }

    /// Returns the log start offset that retention requires, or `None` if nothing has expired. A log
    /// that uploads has [`UnifiedLog::enforce_local_retention`] instead.
    pub fn retention_start(&self, now_ms: i64) -> Option<Offset> {
        if !self.config.delete || self.config.uploads() {
            return None;
        }
        self.expired_end([self.config.retention_bytes, self.config.retention_ms], self.high_watermark, now_ms)
    }

    /// Returns the end of the oldest segments that exceed a limit and end at or before `bound`, if there are any.
    pub(super) fn expired_end(
        &self,
        [limit_bytes, limit_ms]: [i64; 2],
        bound: Offset,
        now_ms: i64,
    ) -> Option<Offset> {
        // Segments below the log start offset already count as deleted.
        let gone = self.segments[1..].partition_point(|next| next.base_offset() <= self.log_start_offset);
        let mut kept = gone;
        let may_go = |i: usize| self.segments[i].size() > 0 && self.segment_end(i) <= bound;
        if let Ok(retention_bytes) = u64::try_from(limit_bytes) {
            let size: u64 = self.segments[kept..].iter().map(|segment| u64::from(segment.size())).sum();
            let mut excess = size.saturating_sub(retention_bytes);
            while kept < self.segments.len() && may_go(kept) {
                let Some(left) = excess.checked_sub(self.segments[kept].size().into()) else { break };
                excess = left;
                kept += 1;
            }
        }
        if limit_ms >= 0 {
            let is_old = |i: usize| now_ms.saturating_sub(self.segments[i].largest_timestamp()) > limit_ms;
            while kept < self.segments.len() && may_go(kept) && is_old(kept) {
                kept += 1;
            }
        }
        (kept > gone).then(|| self.segment_end(kept - 1))
    }

    /// Returns the setting that makes retention delete segments at `now_ms`, or that keeps it from deleting
    /// records that are due.
    pub fn retention_decision(&self, now: Now, now_ms: i64) -> Option<Decision> {
        let config = &self.config;
        let oldest = &self.segments[self.segment_of(self.log_start_offset)];
        if !config.delete || config.uploads() || oldest.size() == 0 {
            return None;
        }
        let limit_ms = u64::try_from(config.retention_ms).ok();

        if self.retention_start(now_ms).is_some() {
            let age_ms = now_ms.saturating_sub(oldest.largest_timestamp());
            return Some(match limit_ms.is_some() && age_ms > config.retention_ms {
                true => Decision::removed("retention.ms", config.retention_ms, now.mono),
                false => Decision::removed("retention.bytes", config.retention_bytes, now.mono),
            });
        }

        // Only whole segments are deleted.
        let is_too_large = (0..i64::from(oldest.size())).contains(&config.retention_bytes);
        // No record is older than the monotonic clock.
        let may_be_too_old = limit_ms.is_some_and(|ms| ms < now.mono.0 / 1_000_000);
        let (setting, value, other) = if is_too_large {
            ("segment.bytes", config.segment_bytes.into(), config.retention_bytes / 2)
        } else if may_be_too_old
            && config.retention_ms < config.segment_ms
            && oldest.base_offset() == self.active().base_offset()
        {
            ("segment.ms", config.segment_ms.into(), config.retention_ms / 2)
        } else {
            return None;
        };
        Some(
            Decision::new(DecisionEffect::Waited, setting, value, now.mono)
                .instead(other)
                .at_least(SEGMENT_LIMIT_MIN),
        )
    }

    /// Returns the next segment's base offset, or the log end offset for the active segment.
    fn segment_end(&self, i: usize) -> Offset {
        self.segments.get(i + 1).map_or(self.log_end_offset, |next| next.base_offset())
    }
}
