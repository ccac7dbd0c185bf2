//! The local part of a log whose older records are in an object store (KIP-405).
//!
//! The log start offset is that of the local files. The leader epochs reach further back: the first begins at the
//! earliest offset, which is therefore durable as soon as it moves.

use bytes::Bytes;
use trial_node::{Disk, DiskError, Offset};
use trial_wire::Batches;

use super::{LogReadError, UnifiedLog};
use crate::{RemoteIndexes, producer_snapshot, remote_indexes};

/// A segment that takes no more appends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClosedSegment {
    /// The offset that it is named after.
    pub base_offset: Offset,
    /// The next segment's base offset.
    pub end_offset: Offset,
    /// Its size in bytes.
    pub size: u32,
    /// Its largest timestamp, in ms since the Unix epoch.
    pub max_timestamp: i64,
}

impl UnifiedLog {
    /// The first offset that consumers can read, whether it is local or remote.
    #[inline]
    pub fn earliest_offset(&self) -> Offset {
        match (self.config.tiering, self.epochs.entries().first()) {
            (Some(_), Some(first)) => first.start_offset.min(self.log_start_offset),
            _ => self.log_start_offset,
        }
    }

    /// Returns true if only the object store has the record at `offset`.
    #[inline]
    pub fn is_remote(&self, offset: Offset) -> bool {
        offset < self.log_start_offset && self.earliest_offset() <= offset
    }

    /// Returns true if a tiered log is empty and knows nothing of the records before it, although it has not deleted
    /// them.
    pub fn has_lost_its_epochs(&self) -> bool {
        self.config.tiering.is_some()
            && self.latest_epoch().is_none()
            && self.deleted_to < self.log_start_offset
    }

    /// The end of the closed segments that lie below the last stable offset.
    pub fn stable_segments_end(&self) -> Offset {
        self.segments[self.segment_of(self.last_stable_offset())].base_offset()
    }

    /// Lists the closed segments that end after `offset`, oldest first.
    pub fn closed_segments(&self, offset: Offset) -> impl Iterator<Item = ClosedSegment> {
        self.segments[self.segment_of(offset)..].windows(2).map(|pair| ClosedSegment {
            base_offset: pair[0].base_offset(),
            end_offset: pair[1].base_offset(),
            size: pair[0].size(),
            max_timestamp: pair[0].largest_timestamp(),
        })
    }

    /// The bytes in the segments that start at or after `offset`.
    pub fn size_from(&self, offset: Offset) -> u64 {
        let later = self.segments.iter().rev().take_while(|segment| segment.base_offset() >= offset);
        later.map(|segment| u64::from(segment.size())).sum()
    }

    /// Reads up to `max_bytes` of whole batches, and at least one, from the batch at `position` of a segment.
    /// Damaged data is returned as it is.
    ///
    /// # Errors
    /// Fails on a disk error.
    pub fn read_part(
        &self,
        disk: &mut dyn Disk,
        base_offset: Offset,
        position: u32,
        max_bytes: usize,
    ) -> Result<Bytes, DiskError> {
        let segment = &self.segments[self.segment_of(base_offset)];
        let first_size = match segment.header_at(disk, position) {
            Ok(first) => first.size,
            Err(LogReadError::Disk(error)) => return Err(error),
            Err(_) => 0,
        };
        let len = max_bytes.max(first_size).min((segment.size() - position) as usize);
        let bytes = disk.read(segment.file(), position.into(), len as u64)?;

        let mut batches = Batches::new(bytes.clone());
        while let Some(Ok(_)) = batches.next_trusted() {}
        Ok(if batches.position() > 0 { bytes.slice(..batches.position()) } else { bytes })
    }

    /// Encodes the [`RemoteIndexes`] of a closed segment.
    ///
    /// # Errors
    /// Fails on a disk error.
    pub fn encode_indexes(&self, disk: &mut dyn Disk, segment: ClosedSegment) -> Result<Bytes, DiskError> {
        let [offsets, times, aborts] = self.segments[self.segment_of(segment.base_offset)].encode_indexes();
        let snapshot = self.snapshot_at(disk, segment.end_offset)?;
        let mut epochs = self.epochs.clone();
        epochs.truncate_from_end(segment.end_offset);
        Ok(remote_indexes::encode([offsets, times, aborts, snapshot, epochs.encode()]))
    }

    /// Advances the local start past the segments that exceed the local retention and end at or before
    /// `uploaded_to`. Returns true if it moved. Their files remain until [`UnifiedLog::delete_old_segments`].
    ///
    /// If only an expired active segment is left, it is rolled, so that it can be uploaded.
    ///
    /// # Errors
    /// Fails on a disk error.
    pub fn enforce_local_retention(
        &mut self,
        disk: &mut dyn Disk,
        uploaded_to: Offset,
        now_ms: i64,
    ) -> Result<bool, DiskError> {
        let Some(tiering) = self.config.tiering else { return Ok(false) };
        let limits = [tiering.local_retention_bytes, tiering.local_retention_ms];
        let start = self.expired_end(limits, self.high_watermark.min(uploaded_to), now_ms);

        let is_active_next = start.unwrap_or(self.log_start_offset) >= self.active().base_offset();
        if is_active_next
            && self.expired_end(limits, self.high_watermark, now_ms) == Some(self.log_end_offset)
        {
            self.roll(disk, now_ms)?;
        }

        let Some(start) = start else { return Ok(false) };
        // After a crash, nothing else tells of a transaction that began in the segments that now go.
        let snapshot = self.snapshot_at(disk, start)?;
        self.producers.keep_snapshot(disk, &self.folder, (start, snapshot))?;
        self.log_start_offset = start;
        Ok(true)
    }

    /// Empties the log, and continues it at `offset`, the end of the remote segment that `indexes` belong to. As
    /// with [`UnifiedLog::truncate_to`], the caller must checkpoint the recovery point.
    ///
    /// # Errors
    /// Fails on a disk error.
    pub fn start_after_remote(
        &mut self,
        disk: &mut dyn Disk,
        offset: Offset,
        indexes: &RemoteIndexes,
    ) -> Result<(), DiskError> {
        self.truncate_fully_and_start_at(disk, offset)?;
        self.producers.keep_snapshot(disk, &self.folder, (offset, indexes.snapshot.clone()))?;

        // The epochs come last, because a log without them claims no remote records.
        self.epochs = indexes.epochs.clone();
        self.epochs.truncate_from_end(offset);
        self.epochs.save(disk, &self.folder)?;
        self.reload_producers(disk).map_err(|error| self.unreadable(error))?;
        Ok(())
    }

    /// Gives up the records that are only remote, so that the earliest offset is the local start.
    ///
    /// # Errors
    /// Fails on a disk error.
    pub fn forget_remote(&mut self, disk: &mut dyn Disk) -> Result<(), DiskError> {
        self.advance_log_start_offset(disk, self.log_start_offset).map(drop)
    }

    /// Returns the producer snapshot at a segment's base offset. Snapshots are not synced, so one that a crash took
    /// is rebuilt from the log.
    fn snapshot_at(&self, disk: &mut dyn Disk, offset: Offset) -> Result<Bytes, DiskError> {
        let mut state =
            self.producers.earlier(disk, &self.folder, self.segments[0].base_offset()..=offset)?;
        if state.map_end_offset() < offset {
            self.for_each_header(disk, state.map_end_offset(), |header, batch| {
                if header.base_offset < offset.0 {
                    let marker = (header.is_control() && header.producer_id >= 0).then(batch).transpose()?;
                    state.update(header, marker.as_ref());
                }
                Ok(())
            })
            .map_err(|error| self.unreadable(error))?;
        }
        Ok(producer_snapshot::encode(state.producers().iter()))
    }
}
