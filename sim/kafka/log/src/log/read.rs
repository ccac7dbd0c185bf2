//! Reads the log by offset or timestamp, and iterates over batch headers.

mod inspect;

use bytes::Bytes;
use trial_node::view::BatchView;
use trial_node::{Disk, DiskError, LeaderEpoch, Offset};
use trial_wire::{Batch, BatchError, Batches, ControlType, Header};

use super::{FetchData, LogReadError, TimestampAndOffset, UnifiedLog};
use crate::batch_view;
use crate::segment::{Check, LogSegment};

/// The maximum decompressed size of one batch during a timestamp lookup, in bytes.
const DECOMPRESSED_BATCH_LIMIT: usize = 256 << 20;

/// The parameters of [`UnifiedLog::read`].
#[derive(Clone, Copy)]
struct ReadParams {
    from: Offset,
    enough: usize,
    max_bytes: usize,
    bound: Offset,
    min_one: bool,
}

impl UnifiedLog {
    /// Reads up to `max_bytes` of complete batches from one segment, starting with the batch that contains
    /// `from`.
    ///
    /// No batch extends past `bound`, which is the high watermark for consumers and the log end offset for
    /// replicas. The result is empty if `from >= bound`. With `min_one`, the first batch is returned even if
    /// it exceeds `max_bytes`.
    ///
    /// # Errors
    /// See [`LogReadError`].
    pub fn read(
        &self,
        disk: &mut dyn Disk,
        from: Offset,
        max_bytes: usize,
        bound: Offset,
        min_one: bool,
    ) -> Result<FetchData, LogReadError> {
        self.read_enough(disk, from, max_bytes, max_bytes, bound, min_one)
    }

    /// Like [`UnifiedLog::read`], but may stop once it has `enough` bytes if that avoids a copy.
    ///
    /// # Errors
    /// See [`LogReadError`].
    pub fn read_enough(
        &self,
        disk: &mut dyn Disk,
        from: Offset,
        enough: usize,
        max_bytes: usize,
        bound: Offset,
        min_one: bool,
    ) -> Result<FetchData, LogReadError> {
        if from < self.log_start_offset || from > self.log_end_offset {
            return Err(LogReadError::OffsetOutOfRange {
                offset: from,
                log_start_offset: self.log_start_offset,
                log_end_offset: self.log_end_offset,
            });
        }
        let bound = bound.min(self.log_end_offset);
        if from >= bound {
            return Ok(FetchData { records: Bytes::new(), next_offset: from });
        }
        let params = ReadParams { from, enough, max_bytes, bound, min_one };
        // The tail's positions and offsets describe what was written, which the device may no longer hold.
        let is_cached = |first: &usize| {
            self.tail.get(*first).is_some_and(|it| disk.is_cached(self.active().file(), it.position.into()))
        };
        match self.tail_from(from).filter(is_cached) {
            Some(first) => self.read_tail(disk, first, params),
            None => self.read_indexed(disk, params),
        }
    }

    /// Returns the index in `tail` of the batch that contains `offset`, or `None` if the batch is older.
    fn tail_from(&self, offset: Offset) -> Option<usize> {
        if self.tail.front()?.base_offset > offset {
            return None;
        }
        let before = self.tail.iter().rev().take_while(|batch| batch.next_offset > offset).count();
        Some(self.tail.len() - before)
    }

    fn read_tail(
        &self,
        disk: &mut dyn Disk,
        first: usize,
        params: ReadParams,
    ) -> Result<FetchData, LogReadError> {
        let (len, next_offset) = self.tail_batches(first, params);
        let Some(batch) = self.tail.get(first).filter(|_| len > 0) else {
            return Ok(FetchData { records: Bytes::new(), next_offset });
        };
        let least = params.enough.max(batch.size as usize).min(len) as u64;
        let mut records = disk.read_some(self.active().file(), batch.position.into(), least, len as u64)?;
        let mut next_offset = next_offset;
        if records.len() < len {
            let (whole_len, after_whole) =
                self.tail_batches(first, ReadParams { max_bytes: records.len(), ..params });
            records.truncate(whole_len);
            next_offset = after_whole;
        }
        Ok(FetchData { records, next_offset })
    }

    /// Returns the total size of the tail batches from `first` that fit the read's limits, and the offset
    /// after them.
    fn tail_batches(&self, first: usize, params: ReadParams) -> (usize, Offset) {
        let mut len = 0;
        let mut next_offset = params.from;
        for batch in self.tail.range(first..) {
            let fits = len + batch.size as usize <= params.max_bytes || (params.min_one && len == 0);
            if !fits || batch.next_offset > params.bound {
                break;
            }
            len += batch.size as usize;
            next_offset = batch.next_offset;
        }
        (len, next_offset)
    }

    fn read_indexed(&self, disk: &mut dyn Disk, params: ReadParams) -> Result<FetchData, LogReadError> {
        let ReadParams { from, enough, max_bytes, bound, min_one } = params;
        let nothing = FetchData { records: Bytes::new(), next_offset: from };

        for segment in &self.segments[self.segment_of(from)..] {
            let Some((position, header)) = segment.find(disk, from)? else { continue };
            if header.next_offset() > bound.0 || (header.size > max_bytes && !min_one) {
                return Ok(nothing);
            }

            let most = max_bytes.max(header.size).min((segment.size() - position) as usize);
            let least = enough.max(header.size).min(most);
            let bytes = disk.read_some(segment.file(), position.into(), least as u64, most as u64)?;

            let mut batches = Batches::new(bytes.clone());
            let mut end = 0;
            let mut next_offset = from;
            // A damaged header ends the read, and fails the next one.
            while let Some(Ok(batch)) = batches.next_trusted() {
                if batch.header().next_offset() > bound.0 {
                    break;
                }
                end = batches.position();
                next_offset = Offset(batch.header().next_offset());
            }

            return Ok(FetchData { records: bytes.slice(..end), next_offset });
        }

        Ok(nothing)
    }

    /// Returns the index of the last segment that starts at or before `offset`, or 0 if there is none.
    pub(super) fn segment_of(&self, offset: Offset) -> usize {
        self.segments.partition_point(|segment| segment.base_offset() <= offset).saturating_sub(1)
    }

    /// Calls `each` in order for every batch that ends at or after `from`. Headers are read from the files.
    ///
    /// # Errors
    /// Fails on a disk error.
    pub fn batches(
        &self,
        disk: &mut dyn Disk,
        from: Offset,
        each: &mut dyn FnMut(BatchView),
    ) -> Result<(), DiskError> {
        if from >= self.log_end_offset {
            return Ok(());
        }
        let walked = self.for_each_recent_header(disk, from, |header, _| {
            each(batch_view(header));
            Ok(())
        });
        self.up_to_damage(walked)
    }

    /// Ends an observer's read at the first place where a damaged log has no batch. The checkers then miss the rest.
    pub(super) fn up_to_damage<T: Default>(&self, read: Result<T, LogReadError>) -> Result<T, DiskError> {
        match read {
            Err(LogReadError::Corrupt(error))
                if !matches!(error, BatchError::Record { .. } | BatchError::Codec(_)) =>
            {
                Ok(T::default())
            }
            read => read.map_err(|error| self.unreadable(error)),
        }
    }

    /// Calls `each` in order for every batch that ends at or after `from`, passing its header and a closure
    /// that loads the full batch.
    pub(super) fn for_each_header(
        &self,
        disk: &mut dyn Disk,
        from: Offset,
        mut each: impl FnMut(&Header, &mut dyn FnMut() -> Result<Batch, LogReadError>) -> Result<(), LogReadError>,
    ) -> Result<(), LogReadError> {
        for segment in &self.segments[self.segment_of(from)..] {
            let Some((mut position, _)) = segment.find(disk, from)? else { continue };
            while position < segment.size() {
                let header = segment.header_at(disk, position)?;
                each(&header, &mut || segment.batch_at(disk, position, &header, Check::Headers))?;
                position += header.size as u32;
            }
        }
        Ok(())
    }

    /// Like [`UnifiedLog::for_each_header`], but needs no index to find a recent batch. A node is charged for its
    /// reads, so moving a caller from one to the other can change runs.
    pub(super) fn for_each_recent_header(
        &self,
        disk: &mut dyn Disk,
        from: Offset,
        mut each: impl FnMut(&Header, &mut dyn FnMut() -> Result<Batch, LogReadError>) -> Result<(), LogReadError>,
    ) -> Result<(), LogReadError> {
        let Some(first) = self.tail_from(from) else { return self.for_each_header(disk, from, each) };
        let segment = self.active();
        for batch in self.tail.range(first..) {
            let header = segment.header_at(disk, batch.position)?;
            each(&header, &mut || segment.batch_at(disk, batch.position, &header, Check::Headers))?;
        }
        Ok(())
    }

    /// Reads the type of the control record at `offset`, if there is one. For observers.
    ///
    /// # Errors
    /// Fails on a disk error, or with [`DiskError::Corrupt`] if the batch cannot be decoded.
    pub fn control_type(
        &self,
        disk: &mut dyn Disk,
        offset: Offset,
    ) -> Result<Option<ControlType>, DiskError> {
        self.up_to_damage(self.read_control_type(disk, offset))
    }

    fn read_control_type(
        &self,
        disk: &mut dyn Disk,
        offset: Offset,
    ) -> Result<Option<ControlType>, LogReadError> {
        let segment = &self.segments[self.segment_of(offset)];
        let found = match self.tail_from(offset).and_then(|place| self.tail.get(place)) {
            Some(batch) => Some((batch.position, segment.header_at(disk, batch.position)?)),
            None => segment.find(disk, offset)?,
        };
        let Some((position, header)) = found else { return Ok(None) };

        let mut kind = None;
        let batch = segment.batch_at(disk, position, &header, Check::Headers)?;
        batch.for_each_record(DECOMPRESSED_BATCH_LIMIT, |record| {
            if record.offset == offset.0 {
                kind = record.key.and_then(|key| ControlType::of_key(key).ok());
            }
        })?;
        Ok(kind)
    }

    /// Finds the first record at or after the log start offset whose timestamp is at least `timestamp` (ms
    /// since the Unix epoch).
    ///
    /// # Errors
    /// See [`LogReadError`].
    pub fn offset_for_timestamp(
        &self,
        disk: &mut dyn Disk,
        timestamp: i64,
    ) -> Result<Option<TimestampAndOffset>, LogReadError> {
        for segment in &self.segments {
            if segment.max_timestamp().is_none_or(|(max, _)| max < timestamp) {
                continue;
            }
            let mut position = segment.start_for_timestamp(timestamp);
            while position < segment.size() {
                let header = segment.header_at(disk, position)?;
                if header.max_timestamp >= timestamp
                    && let Some(found) = self.record_in(disk, segment, position, &header, timestamp)?
                {
                    return Ok(Some(found));
                }
                position += header.size as u32;
            }
        }
        Ok(None)
    }

    /// Finds the first record with the largest timestamp (KIP-734).
    ///
    /// # Errors
    /// See [`LogReadError`].
    pub fn offset_of_max_timestamp(
        &self,
        disk: &mut dyn Disk,
    ) -> Result<Option<TimestampAndOffset>, LogReadError> {
        let (first, others) = self.segments[self.segment_of(self.log_start_offset)..]
            .split_first()
            .expect("a log has a segment");
        let of = |segment: &LogSegment| segment.max_timestamp().map(|(max, _)| max);
        let of_others = others.iter().filter_map(of).max();
        let Some(max) = of_others.max(of(first)) else { return Ok(None) };
        match self.offset_for_timestamp(disk, max)? {
            // The largest timestamp belonged to a deleted record.
            None => match of_others.max(self.max_timestamp_from_start(disk, first)?) {
                Some(max) => self.offset_for_timestamp(disk, max),
                None => Ok(None),
            },
            found => Ok(found),
        }
    }

    /// Returns the largest timestamp in a segment, ignoring records below the log start offset.
    fn max_timestamp_from_start(
        &self,
        disk: &mut dyn Disk,
        segment: &LogSegment,
    ) -> Result<Option<i64>, LogReadError> {
        let start = self.log_start_offset;
        let Some((mut position, _)) = segment.find(disk, start)? else { return Ok(None) };
        let mut max = None;
        while position < segment.size() {
            let header = segment.header_at(disk, position)?;
            if header.base_offset >= start.0 || header.is_log_append_time() {
                max = max.max(Some(header.max_timestamp));
            } else {
                segment.batch_at(disk, position, &header, Check::Headers)?.for_each_record(
                    DECOMPRESSED_BATCH_LIMIT,
                    |record| {
                        if record.offset >= start.0 {
                            max = max.max(Some(record.timestamp));
                        }
                    },
                )?;
            }
            position += header.size as u32;
        }
        Ok(max)
    }

    /// Finds the first record in a batch whose timestamp is at least `timestamp`, ignoring records below the
    /// log start offset.
    fn record_in(
        &self,
        disk: &mut dyn Disk,
        segment: &LogSegment,
        position: u32,
        header: &Header,
        timestamp: i64,
    ) -> Result<Option<TimestampAndOffset>, LogReadError> {
        let found = |timestamp, offset| {
            let leader_epoch = LeaderEpoch(header.partition_leader_epoch);
            Some(TimestampAndOffset { timestamp, offset, leader_epoch })
        };
        if header.is_log_append_time() {
            let first = Offset(header.base_offset).max(self.log_start_offset);
            return Ok(if first.0 <= header.last_offset() {
                found(header.max_timestamp, first)
            } else {
                None
            });
        }
        let batch = segment.batch_at(disk, position, header, Check::Headers)?;
        let mut first = None;
        batch.for_each_record(DECOMPRESSED_BATCH_LIMIT, |record| {
            if first.is_none() && record.timestamp >= timestamp && record.offset >= self.log_start_offset.0 {
                first = found(record.timestamp, Offset(record.offset));
            }
        })?;
        Ok(first)
    }
}
