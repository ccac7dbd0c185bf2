//! A log segment: one data file with its offset, time and aborted transaction indexes.

pub(crate) mod inspect;

use bytes::Bytes;
use trial_node::{Disk, DiskError, FileId, Offset};
use trial_wire::batch::HEADER_LEN;
use trial_wire::{Batch, BatchError, Header};

use crate::config::LogConfig;
use crate::index::{Index, OffsetEntry, TimeEntry};
use crate::log::LogReadError;
use crate::paged::FixedSize;
use crate::txn_index::AbortedTxn;
use crate::whole_file;

/// A log segment. Only the last one, the active segment, receives appends.
#[derive(Clone, Debug)]
pub(crate) struct LogSegment {
    base_offset: Offset,
    file: FileId,
    size: u32,
    next_offset: Offset,
    offset_index: Index<OffsetEntry>,
    time_index: Index<TimeEntry>,
    txn_index: Index<AbortedTxn>,
    /// True if a `.txnindex` file may exist. Only segments with aborted transactions need one.
    has_txn_index_file: bool,
    /// True if the aborted transaction index must be rebuilt from the log before use.
    txn_index_lost: bool,
    /// Bytes appended since the start of the last indexed batch.
    bytes_since_index_entry: u32,
    /// The largest timestamp, and the last offset of the batch that has it; `None` in an empty segment.
    max_timestamp: Option<(i64, Offset)>,
    /// The largest timestamp of the first batch: `segment.ms` counts from it.
    first_timestamp: Option<i64>,
    /// The time the segment was created or opened, in ms since the Unix epoch. `segment.ms` counts from here
    /// if the records have no timestamps.
    created_ms: i64,
    /// True if all index entries have been written and synced.
    indexes_durable: bool,
}

/// The suffix of files that are waiting to be removed.
pub(crate) const DELETED: &str = ".deleted";

/// The level of verification in a scan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Check {
    /// Headers only.
    Headers,
    /// Headers and checksums.
    Content,
}

/// An invalid batch found by a scan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct BadBatch {
    pub(crate) position: u32,
    pub(crate) what: String,
}

/// The path of one of a segment's files.
pub(crate) fn path(folder: &str, base_offset: Offset, suffix: &str) -> String {
    format!("{folder}/{:020}.{suffix}", base_offset.0)
}

impl LogSegment {
    /// Creates an empty segment.
    pub(crate) fn create(
        disk: &mut dyn Disk,
        folder: &str,
        base_offset: Offset,
        now_ms: i64,
    ) -> Result<LogSegment, DiskError> {
        let segment = LogSegment::open_file(disk, folder, base_offset, now_ms)?;
        if segment.size > 0 {
            disk.truncate(segment.file, 0)?;
        }
        Ok(LogSegment { size: 0, has_txn_index_file: false, ..segment })
    }

    /// Opens a segment's file without reading its content.
    pub(crate) fn open_file(
        disk: &mut dyn Disk,
        folder: &str,
        base_offset: Offset,
        now_ms: i64,
    ) -> Result<LogSegment, DiskError> {
        let path = path(folder, base_offset, "log");
        let file = disk.open(&path, true)?;
        let size = u32::try_from(disk.len(file)).map_err(|_| DiskError::Failed {
            path,
            what: "a segment has at most 2^31 - 1 bytes".to_owned(),
        })?;
        Ok(LogSegment {
            base_offset,
            file,
            size,
            next_offset: base_offset,
            offset_index: Index::new(disk.swap()),
            time_index: Index::new(disk.swap()),
            txn_index: Index::new(disk.swap()),
            has_txn_index_file: true,
            txn_index_lost: false,
            bytes_since_index_entry: 0,
            max_timestamp: None,
            first_timestamp: None,
            created_ms: now_ms,
            indexes_durable: false,
        })
    }

    pub(crate) fn base_offset(&self) -> Offset {
        self.base_offset
    }

    /// The offset after the last record, or the base offset if the segment is empty.
    pub(crate) fn next_offset(&self) -> Offset {
        self.next_offset
    }

    pub(crate) fn size(&self) -> u32 {
        self.size
    }

    pub(crate) fn file(&self) -> FileId {
        self.file
    }

    pub(crate) fn created_ms(&self) -> i64 {
        self.created_ms
    }

    pub(crate) fn max_timestamp(&self) -> Option<(i64, Offset)> {
        self.max_timestamp
    }

    /// The largest record timestamp, in ms since the Unix epoch. Falls back to the time the segment was
    /// created or opened.
    pub(crate) fn largest_timestamp(&self) -> i64 {
        self.max_timestamp.map(|(max, _)| max).filter(|max| *max >= 0).unwrap_or(self.created_ms)
    }

    /// The largest timestamp in the first batch, if any, in ms since the Unix epoch.
    pub(crate) fn first_timestamp(&self) -> Option<i64> {
        self.first_timestamp
    }

    /// Returns true if the log must roll before appending `batch`.
    pub(crate) fn must_roll(
        &self,
        config: &LogConfig,
        batch: &Header,
        last_offset: Offset,
        now_ms: i64,
    ) -> bool {
        if self.size == 0 {
            return false;
        }
        let age = match self.first_timestamp {
            Some(first) => batch.max_timestamp.saturating_sub(first),
            None => now_ms.saturating_sub(self.created_ms),
        };
        u64::from(self.size) + batch.size as u64 > u64::from(config.segment_bytes)
            || age > config.max_segment_ms(self.base_offset)
            || self.offset_index.is_full(config.segment_index_bytes)
            // As in Kafka, the last slot is kept for the entry that seals the segment.
            || self.time_index.is_full(config.segment_index_bytes.saturating_sub(TimeEntry::SIZE as u32))
            || self.is_out_of_reach(last_offset)
    }

    /// Returns true if `last_offset` would overflow the relative offsets in the indexes.
    fn is_out_of_reach(&self, last_offset: Offset) -> bool {
        last_offset - self.base_offset > i64::from(i32::MAX)
    }

    fn relative(&self, offset: Offset) -> u32 {
        u32::try_from(offset - self.base_offset).expect("the log rolls before a relative offset can overflow")
    }

    /// Writes the chunks of one or more batches. The caller must also pass each header to
    /// [`LogSegment::note`].
    pub(crate) fn append(&self, disk: &mut dyn Disk, chunks: &[Bytes]) -> Result<(), DiskError> {
        disk.append(self.file, chunks)
    }

    /// Updates the size and indexes for an appended batch.
    pub(crate) fn note(&mut self, header: &Header, index_interval_bytes: u32) {
        let position = self.size;
        let size = u32::try_from(header.size).expect("a segment has at most 2^31 - 1 bytes");
        let last_offset = Offset(header.last_offset());
        if position == 0 {
            self.first_timestamp = Some(header.max_timestamp).filter(|timestamp| *timestamp >= 0);
        }
        if self.max_timestamp.is_none_or(|(max, _)| header.max_timestamp > max) {
            self.max_timestamp = Some((header.max_timestamp, last_offset));
        }
        if self.bytes_since_index_entry > index_interval_bytes {
            self.offset_index
                .maybe_append(OffsetEntry { relative_offset: self.relative(last_offset), position });
            self.append_time_entry();
            self.bytes_since_index_entry = 0;
            self.indexes_durable = false;
        }
        self.bytes_since_index_entry += size;
        self.size += size;
        self.next_offset = last_offset + 1;
    }

    fn append_time_entry(&mut self) {
        if let Some((timestamp, offset)) = self.max_timestamp {
            self.time_index.maybe_append(TimeEntry { timestamp, relative_offset: self.relative(offset) });
        }
    }

    /// Reads the header of the batch at `position`, which must lie within the segment.
    #[inline]
    pub(crate) fn header_at(&self, disk: &mut dyn Disk, position: u32) -> Result<Header, LogReadError> {
        let left = self.size.saturating_sub(position) as usize;
        if left >= HEADER_LEN {
            let header = self.peek_at(disk, position)?;
            if header.size <= left {
                return Ok(header);
            }
        }
        Err(misplaced(position, "it ends beyond its segment"))
    }

    /// Reads the batch header at `position`. The rest of the batch may be missing.
    #[inline]
    fn peek_at(&self, disk: &mut dyn Disk, position: u32) -> Result<Header, LogReadError> {
        let mut bytes = [0; HEADER_LEN];
        disk.read_into(self.file, position.into(), &mut bytes)?;
        Ok(Batch::peek(&bytes)?)
    }

    /// Reads the batch at `position`. Verifies its checksum if `check` asks for it.
    pub(crate) fn batch_at(
        &self,
        disk: &mut dyn Disk,
        position: u32,
        header: &Header,
        check: Check,
    ) -> Result<Batch, LogReadError> {
        let bytes = disk.read(self.file, position.into(), header.size as u64)?;
        Ok(match check {
            Check::Headers => Batch::parse_trusted(bytes)?,
            Check::Content => Batch::parse(bytes)?,
        })
    }

    /// Finds the position and header of the first batch that ends at or after `offset`.
    pub(crate) fn find(
        &self,
        disk: &mut dyn Disk,
        offset: Offset,
    ) -> Result<Option<(u32, Header)>, LogReadError> {
        if offset >= self.next_offset {
            return Ok(None);
        }

        let relative = self.relative(offset.max(self.base_offset));
        let entry = self.offset_index.floor(relative);
        let mut position = entry.map_or(0, |entry| entry.position);
        let mut lowest = self.base_offset.0;

        while position < self.size {
            let header = self.header_at(disk, position)?;
            if header.base_offset < lowest {
                return Err(misplaced(position, "it begins before the batch in front of it ends"));
            }
            if lowest == self.base_offset.0
                && entry.is_some_and(|entry| header.base_offset > lowest + i64::from(entry.relative_offset))
            {
                return Err(misplaced(position, "the index has another one here"));
            }
            lowest = header.next_offset();
            if lowest > self.next_offset.0 {
                return Err(misplaced(position, "it ends beyond its segment"));
            }

            if header.last_offset() >= offset.0 {
                return Ok(Some((position, header)));
            }
            position += header.size as u32;
        }
        Ok(None)
    }

    /// Returns the position from which to scan for the first record at or after `timestamp`. Use
    /// [`LogSegment::max_timestamp`] to check that such a record exists.
    pub(crate) fn start_for_timestamp(&self, timestamp: i64) -> u32 {
        self.offset_index.lookup(self.time_index.lookup(timestamp))
    }

    /// Rebuilds the indexes by scanning the segment, stopping at the first bad batch.
    pub(crate) fn rebuild(
        &mut self,
        disk: &mut dyn Disk,
        check: Check,
        index_interval_bytes: u32,
    ) -> Result<Option<BadBatch>, DiskError> {
        self.offset_index = Index::new(disk.swap());
        self.time_index = Index::new(disk.swap());
        self.txn_index = Index::new(disk.swap());
        self.has_txn_index_file = true;
        self.txn_index_lost = true;
        self.indexes_durable = false;
        self.max_timestamp = None;
        self.first_timestamp = None;
        self.scan(disk, 0, check, index_interval_bytes)
    }

    /// Loads the indexes and scans the headers after the last entry. The inner error explains why the indexes
    /// are unusable; call [`LogSegment::rebuild`] in that case.
    pub(crate) fn load_indexes(
        &mut self,
        disk: &mut dyn Disk,
        folder: &str,
        index_interval_bytes: u32,
    ) -> Result<Result<(), BadIndex>, DiskError> {
        let offset_path = path(folder, self.base_offset, "index");
        let time_path = path(folder, self.base_offset, "timeindex");

        self.offset_index = match Index::load(disk, &offset_path)? {
            Ok(index) => index,
            Err(what) => return Ok(Err(BadIndex { path: offset_path, what })),
        };
        self.time_index = match Index::load(disk, &time_path)? {
            Ok(index) => index,
            Err(what) => return Ok(Err(BadIndex { path: time_path, what })),
        };

        let entries = self.offset_index.entries().len();
        if entries > 0 && self.time_index.last().is_none() {
            return Ok(Err(BadIndex {
                path: time_path,
                what: "it is empty, but the offset index is not".to_owned(),
            }));
        }
        if let Some(what) = self.index_mismatch(disk)? {
            return Ok(Err(BadIndex { path: offset_path, what }));
        }
        if let Some(bad) = self.scan_tail(disk, index_interval_bytes)? {
            return Ok(Err(BadIndex { path: path(folder, self.base_offset, "log"), what: bad.what }));
        }
        if self.offset_index.entries().len() > entries {
            return Ok(Err(BadIndex { path: offset_path, what: "it ends before the log does".to_owned() }));
        }
        let beyond =
            |entry: &TimeEntry| i64::from(entry.relative_offset) >= self.next_offset - self.base_offset;
        if self.time_index.last().is_some_and(beyond) {
            return Ok(Err(BadIndex { path: time_path, what: "it goes beyond the log's end".to_owned() }));
        }

        self.indexes_durable = true;
        Ok(Ok(()))
    }

    /// Loads the aborted transaction index of a flushed segment. The inner error explains why it must be
    /// rebuilt from the log.
    pub(crate) fn load_txn_index(
        &mut self,
        disk: &mut dyn Disk,
        folder: &str,
    ) -> Result<Result<(), BadIndex>, DiskError> {
        let path = path(folder, self.base_offset, "txnindex");
        self.has_txn_index_file = whole_file::exists(disk, &path)?;
        if !self.has_txn_index_file {
            // Nothing was aborted, unless the other indexes are missing as well.
            return Ok(Ok(()));
        }
        self.txn_index_lost = false;
        let out_of_range =
            |txn: AbortedTxn| txn.last_offset < self.base_offset || txn.first_offset >= txn.last_offset;
        let what = match Index::load(disk, &path)? {
            Ok(index) if index.entries().iter().any(out_of_range) => "it does not fit the log".to_owned(),
            Ok(index) => {
                self.txn_index = index;
                // Recovery may have truncated the log.
                self.txn_index.truncate(|txn| txn.last_offset < self.next_offset);
                return Ok(Ok(()));
            }
            Err(what) => what,
        };
        self.txn_index_lost = true;
        Ok(Err(BadIndex { path, what }))
    }

    /// The contents of the offset, time and aborted transaction index files.
    pub(crate) fn encode_indexes(&self) -> [Bytes; 3] {
        [self.offset_index.encode(), self.time_index.encode(), self.txn_index.encode()]
    }

    pub(crate) fn txn_index(&self) -> &Index<AbortedTxn> {
        &self.txn_index
    }

    /// Returns true if the aborted transaction index must be rebuilt from the log.
    pub(crate) fn txn_index_lost(&self) -> bool {
        self.txn_index_lost
    }

    /// Indexes an aborted transaction whose marker is in this segment.
    pub(crate) fn note_aborted(&mut self, txn: AbortedTxn) {
        self.txn_index.maybe_append(txn);
        self.indexes_durable = false;
    }

    /// Marks the aborted transaction index as rebuilt, and writes it if the segment is sealed. The write is
    /// atomic, because a later recovery could not detect a partial file.
    pub(crate) fn restore_txn_index(
        &mut self,
        disk: &mut dyn Disk,
        folder: &str,
        sealed: bool,
    ) -> Result<(), DiskError> {
        self.txn_index_lost = false;
        if sealed && self.txn_index.is_empty() {
            self.remove_txn_index_file(disk, folder)?;
        } else if sealed {
            self.txn_index.replace(disk, &path(folder, self.base_offset, "txnindex"))?;
        }
        Ok(())
    }

    fn remove_txn_index_file(&mut self, disk: &mut dyn Disk, folder: &str) -> Result<(), DiskError> {
        if self.has_txn_index_file {
            match disk.remove(&path(folder, self.base_offset, "txnindex")) {
                Ok(()) => disk.sync_folder(folder)?,
                Err(DiskError::NotFound { .. }) => {}
                Err(error) => return Err(error),
            }
            self.has_txn_index_file = false;
        }
        Ok(())
    }

    /// Checks the last offset index entry against the log and describes any mismatch.
    fn index_mismatch(&self, disk: &mut dyn Disk) -> Result<Option<String>, DiskError> {
        let Some(last) = self.offset_index.last() else { return Ok(None) };
        if u64::from(last.position) + HEADER_LEN as u64 > u64::from(self.size) {
            return Ok(Some("it goes beyond the log's end".to_owned()));
        }
        match self.peek_at(disk, last.position) {
            Ok(header) if header.last_offset() == self.base_offset.0 + i64::from(last.relative_offset) => {
                Ok(None)
            }
            Ok(_) | Err(LogReadError::Corrupt(_)) => {
                Ok(Some("its last entry does not fit the log".to_owned()))
            }
            Err(LogReadError::Disk(error)) => Err(error),
            Err(LogReadError::OffsetOutOfRange { .. }) => unreachable!("header reads do not look up offsets"),
        }
    }

    /// Scans the headers from the last indexed batch to the end.
    fn scan_tail(
        &mut self,
        disk: &mut dyn Disk,
        index_interval_bytes: u32,
    ) -> Result<Option<BadBatch>, DiskError> {
        self.max_timestamp = self
            .time_index
            .last()
            .map(|entry| (entry.timestamp, self.base_offset + i64::from(entry.relative_offset)));
        let from = self.offset_index.last().map_or(0, |entry| entry.position);
        if from > 0 {
            match self.peek_at(disk, 0) {
                Ok(first) => self.first_timestamp = Some(first.max_timestamp).filter(|at| *at >= 0),
                Err(error) => return bad_batch(0, error).map(Some),
            }
        }
        self.scan(disk, from, Check::Headers, index_interval_bytes)
    }

    /// Indexes every batch starting at position `from`. Stops at the first bad batch and leaves `size` at its
    /// position.
    fn scan(
        &mut self,
        disk: &mut dyn Disk,
        from: u32,
        check: Check,
        index_interval_bytes: u32,
    ) -> Result<Option<BadBatch>, DiskError> {
        let end = disk.len(self.file);
        self.size = from;
        self.bytes_since_index_entry = 0;
        if from == 0 {
            self.next_offset = self.base_offset;
        }

        let mut content = Vec::new();
        while u64::from(self.size) < end {
            let position = self.size;
            if u64::from(position) + HEADER_LEN as u64 > end {
                let what = format!("{} bytes are too few for a batch", end - u64::from(position));
                return Ok(Some(BadBatch { position, what }));
            }

            let header = match self.peek_at(disk, position) {
                Ok(header) => header,
                Err(error) => return bad_batch(position, error).map(Some),
            };
            let left = end - u64::from(position);
            if header.size as u64 > left {
                let what = format!("a batch of {} bytes, of which {left} are there", header.size);
                return Ok(Some(BadBatch { position, what }));
            }

            let lowest = if position == from && from > 0 { self.base_offset } else { self.next_offset };
            if header.base_offset < lowest.0 || self.is_out_of_reach(Offset(header.last_offset())) {
                let what = format!("a batch at offset {}, expected {lowest}", header.base_offset);
                return Ok(Some(BadBatch { position, what }));
            }

            if check == Check::Content {
                // Copy instead of sharing, to avoid touching each batch's reference count.
                content.resize(header.size, 0);
                disk.read_into(self.file, position.into(), &mut content)?;
                if let Err(error) = header.check_crc(&content, 0) {
                    return bad_batch(position, error.into()).map(Some);
                }
            }

            self.note(&header, index_interval_bytes);
        }
        Ok(None)
    }

    /// Durably truncates the file at `position`, a batch boundary. The indexes must be valid up to that
    /// point.
    pub(crate) fn cut(&mut self, disk: &mut dyn Disk, position: u32) -> Result<(), DiskError> {
        disk.truncate(self.file, position.into())?;
        disk.sync(self.file)
    }

    /// Durably truncates the segment before the first batch that ends at or after `offset`. Returns that
    /// batch's base offset, if there was one.
    pub(crate) fn truncate_to(
        &mut self,
        disk: &mut dyn Disk,
        offset: Offset,
        index_interval_bytes: u32,
    ) -> Result<Option<Offset>, LogReadError> {
        let Some((position, header)) = self.find(disk, offset)? else { return Ok(None) };
        self.cut(disk, position)?;
        let relative = self.relative(Offset(header.base_offset).max(self.base_offset));
        self.offset_index.truncate(|entry| entry.position < position);
        self.time_index.truncate(|entry| entry.relative_offset < relative);
        self.txn_index.truncate(|txn| txn.last_offset.0 < header.base_offset);
        // The time entry added by sealing may remain after the last regular entry. It is still valid.
        self.indexes_durable = false;
        self.first_timestamp = self.first_timestamp.filter(|_| position > 0);
        if let Some(bad) = self.scan_tail(disk, index_interval_bytes)? {
            return Err(misplaced(bad.position, "it was damaged after it was written"));
        }
        Ok(Some(Offset(header.base_offset)))
    }

    /// Writes the index files when the segment is rolled or closed.
    pub(crate) fn seal(&mut self, disk: &mut dyn Disk, folder: &str) -> Result<(), DiskError> {
        self.append_time_entry();
        self.persist_indexes(disk, folder)
    }

    pub(crate) fn persist_indexes(&mut self, disk: &mut dyn Disk, folder: &str) -> Result<(), DiskError> {
        self.indexes_durable = false;
        self.offset_index.persist(disk, &path(folder, self.base_offset, "index"))?;
        self.time_index.persist(disk, &path(folder, self.base_offset, "timeindex"))?;
        // A lost index is written once it has been rebuilt.
        if self.txn_index_lost {
            return Ok(());
        }
        if self.txn_index.is_empty() {
            return self.remove_txn_index_file(disk, folder);
        }
        self.has_txn_index_file = true;
        self.txn_index.persist(disk, &path(folder, self.base_offset, "txnindex"))
    }

    /// Makes the log file durable.
    pub(crate) fn sync(&self, disk: &mut dyn Disk) -> Result<(), DiskError> {
        disk.sync(self.file)
    }

    /// Makes the index files of a sealed segment durable.
    pub(crate) fn sync_indexes(&mut self, disk: &mut dyn Disk, folder: &str) -> Result<(), DiskError> {
        if !self.indexes_durable {
            let all = ["index", "timeindex", "txnindex"];
            let present = if self.txn_index.is_empty() { &all[..2] } else { &all[..] };
            for suffix in present {
                let file = disk.open(&path(folder, self.base_offset, suffix), true)?;
                let synced = disk.sync(file);
                disk.close(file);
                synced?;
            }
            self.indexes_durable = true;
        }
        Ok(())
    }

    pub(crate) fn close(self, disk: &mut dyn Disk) {
        disk.close(self.file);
    }

    /// Returns the end offset of a complete log file that is not installed as a segment yet.
    pub(crate) fn end_of_file(disk: &mut dyn Disk, path: &str, base: Offset) -> Result<Offset, DiskError> {
        let file = disk.open(path, false)?;
        let len = disk.len(file);
        let mut position = 0;
        let mut end = base;
        while position + HEADER_LEN as u64 <= len {
            let bytes = disk.read(file, position, HEADER_LEN as u64)?;
            let Ok(header) = Batch::peek(&bytes) else { break };
            position += header.size as u64;
            end = Offset(header.next_offset());
        }
        disk.close(file);
        Ok(end)
    }

    /// Removes the index files of a segment whose log file is about to be replaced.
    pub(crate) fn remove_indexes(disk: &mut dyn Disk, folder: &str, base: Offset) -> Result<(), DiskError> {
        for suffix in ["index", "timeindex", "txnindex"] {
            match disk.remove(&path(folder, base, suffix)) {
                Ok(()) | Err(DiskError::NotFound { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Removes the segment's files; durable once the folder is synced.
    pub(crate) fn delete(self, disk: &mut dyn Disk, folder: &str) -> Result<(), DiskError> {
        disk.close(self.file);
        for suffix in self.suffixes() {
            match disk.remove(&path(folder, self.base_offset, suffix)) {
                Ok(()) | Err(DiskError::NotFound { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Renames the segment's files to `*.deleted` and adds the new paths to `retired`. Durable once the
    /// folder is synced.
    pub(crate) fn retire(
        self,
        disk: &mut dyn Disk,
        folder: &str,
        retired: &mut Vec<String>,
    ) -> Result<(), DiskError> {
        disk.close(self.file);
        for suffix in self.suffixes() {
            let path = path(folder, self.base_offset, suffix);
            let deleted = format!("{path}{DELETED}");
            match disk.rename(&path, &deleted) {
                Ok(()) => retired.push(deleted),
                Err(DiskError::NotFound { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Returns the suffixes of the segment's files, with `log` last.
    fn suffixes(&self) -> impl Iterator<Item = &'static str> + use<> {
        let txn_index = (self.has_txn_index_file || !self.txn_index.is_empty()).then_some("txnindex");
        ["index", "timeindex"].into_iter().chain(txn_index).chain(["log"])
    }
}

/// The reason a segment's indexes are unusable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct BadIndex {
    pub(crate) path: String,
    pub(crate) what: String,
}

pub(crate) fn misplaced(position: u32, what: &'static str) -> LogReadError {
    LogReadError::Corrupt(BatchError::Field { position: position as usize, what })
}

/// Turns corruption into a [`BadBatch`] and passes disk errors through.
pub(crate) fn bad_batch(position: u32, error: LogReadError) -> Result<BadBatch, DiskError> {
    match error {
        LogReadError::Disk(error) => Err(error),
        error => Ok(BadBatch { position, what: error.to_string() }),
    }
}
