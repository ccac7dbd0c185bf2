//! A segment's offset index (offset to position) and time index (timestamp to offset). For the aborted
//! transaction index, see [`crate::txn_index`].
//!
//! Entries are not written until the segment is rolled or closed. Until then the segment is at or after the
//! recovery point, so crash recovery rebuilds its indexes anyway.
//!
//! Kafka maps its indexes into memory, and the kernel evicts their pages. Ours use swap space, if there is any.

use bytes::{BufMut, Bytes, BytesMut};
use trial_node::{Disk, DiskError, Swap};

use crate::paged::{FixedSize, PagedIter, PagedList};

/// A fixed-size, big-endian index entry.
pub(crate) trait IndexEntry: FixedSize {
    /// Returns true if `self` may directly follow `previous`.
    fn follows(&self, previous: &Self) -> bool;
}

/// An `*.index` entry: the batch ending at `relative_offset` (from the segment's base offset) starts at
/// `position`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OffsetEntry {
    pub(crate) relative_offset: u32,
    pub(crate) position: u32,
}

/// A `*.timeindex` entry: `timestamp` is the largest timestamp up to `relative_offset` (from the segment's
/// base offset).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TimeEntry {
    pub(crate) timestamp: i64,
    pub(crate) relative_offset: u32,
}

impl FixedSize for OffsetEntry {
    const SIZE: usize = 8;

    fn encode(&self, out: &mut BytesMut) {
        out.put_u32(self.relative_offset);
        out.put_u32(self.position);
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let field = |at: usize| u32::from_be_bytes(bytes[at..at + 4].try_into().expect("four bytes"));
        Some(OffsetEntry { relative_offset: field(0), position: field(4) })
    }
}

impl IndexEntry for OffsetEntry {
    fn follows(&self, previous: &Self) -> bool {
        self.relative_offset > previous.relative_offset && self.position > previous.position
    }
}

impl FixedSize for TimeEntry {
    const SIZE: usize = 12;

    fn encode(&self, out: &mut BytesMut) {
        out.put_i64(self.timestamp);
        out.put_u32(self.relative_offset);
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        Some(TimeEntry {
            timestamp: i64::from_be_bytes(bytes[..8].try_into().expect("eight bytes")),
            relative_offset: u32::from_be_bytes(bytes[8..12].try_into().expect("four bytes")),
        })
    }
}

impl IndexEntry for TimeEntry {
    fn follows(&self, previous: &Self) -> bool {
        self.timestamp > previous.timestamp && self.relative_offset > previous.relative_offset
    }
}

/// An index that tracks how many of its entries are on disk.
#[derive(Clone, Debug)]
pub(crate) struct Index<E> {
    entries: PagedList<E>,
    /// The number of entries written to the file. Stale entries may follow them there.
    persisted: usize,
}

impl<E: IndexEntry> Index<E> {
    pub(crate) fn new(swap: Option<&Swap>) -> Index<E> {
        Index { entries: PagedList::new(swap), persisted: 0 }
    }

    /// Loads the index file. The inner error explains why the file is unusable.
    pub(crate) fn load(disk: &mut dyn Disk, path: &str) -> Result<Result<Index<E>, String>, DiskError> {
        let Some(bytes) = crate::whole_file::read(disk, path)? else { return Ok(Err("missing".to_owned())) };
        Ok(Index::decode(&bytes, disk.swap()))
    }

    /// Decodes the content of an index file, or explains why it is unusable.
    pub(crate) fn decode(bytes: &[u8], swap: Option<&Swap>) -> Result<Index<E>, String> {
        if !bytes.len().is_multiple_of(E::SIZE) {
            return Err(format!("its size {} is not a multiple of {}", bytes.len(), E::SIZE));
        }
        let mut entries = PagedList::new(swap);
        let mut is_ordered = true;
        for bytes in bytes.chunks_exact(E::SIZE) {
            let entry = E::decode(bytes).ok_or("it has an entry of another version")?;
            is_ordered &= entries.last().is_none_or(|last| entry.follows(last));
            entries.push(entry);
        }
        if !is_ordered {
            return Err("its entries are not in order".to_owned());
        }
        let persisted = entries.len();
        Ok(Index { entries, persisted })
    }

    /// Returns the content of the index file.
    pub(crate) fn encode(&self) -> Bytes {
        encode(self.entries.iter())
    }

    /// Brings the index file up to date.
    pub(crate) fn persist(&mut self, disk: &mut dyn Disk, path: &str) -> Result<(), DiskError> {
        let file = disk.open(path, true)?;
        let result = self.persist_to(disk, file);
        disk.close(file);
        result
    }

    /// Rewrites the index file atomically and durably.
    pub(crate) fn replace(&mut self, disk: &mut dyn Disk, path: &str) -> Result<(), DiskError> {
        crate::whole_file::replace(disk, path, encode(self.entries.iter()))?;
        self.persisted = self.entries.len();
        Ok(())
    }

    fn persist_to(&mut self, disk: &mut dyn Disk, file: trial_node::FileId) -> Result<(), DiskError> {
        let held = (self.persisted * E::SIZE) as u64;
        if disk.len(file) < held {
            // Something else shortened the file, so rewrite all of it.
            self.persisted = 0;
            return self.persist_to(disk, file);
        }
        if disk.len(file) > held {
            disk.truncate(file, held)?;
        }
        let new = self.entries.range(self.persisted..self.entries.len());
        if new.len() > 0 {
            disk.append(file, &[encode(new)])?;
            self.persisted = self.entries.len();
        }
        Ok(())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    pub(crate) fn entries(&self) -> &PagedList<E> {
        &self.entries
    }

    pub(crate) fn last(&self) -> Option<&E> {
        self.entries.last()
    }

    pub(crate) fn is_full(&self, max_bytes: u32) -> bool {
        self.entries.len() >= max_bytes as usize / E::SIZE
    }

    /// Appends an entry unless it is out of order.
    pub(crate) fn maybe_append(&mut self, entry: E) {
        if self.last().is_none_or(|last| entry.follows(last)) {
            self.entries.push(entry);
        }
    }

    /// Keeps the leading entries for which `stays` is true and drops the rest.
    pub(crate) fn truncate(&mut self, stays: impl Fn(&E) -> bool) {
        let len = self.entries.partition_point(stays);
        self.entries.truncate(len);
        self.persisted = self.persisted.min(len);
    }
}

fn encode<E: IndexEntry>(entries: PagedIter<'_, E>) -> Bytes {
    let mut out = BytesMut::with_capacity(entries.len() * E::SIZE);
    for entry in entries {
        entry.encode(&mut out);
    }
    out.freeze()
}

impl Index<OffsetEntry> {
    /// Returns the last entry at or below the offset, which is where the scan for its batch starts.
    pub(crate) fn floor(&self, relative_offset: u32) -> Option<OffsetEntry> {
        let n = self.entries.partition_point(|entry| entry.relative_offset <= relative_offset);
        self.entries.get(n.checked_sub(1)?)
    }

    /// Returns the file position from which to scan for the offset.
    pub(crate) fn lookup(&self, relative_offset: u32) -> u32 {
        self.floor(relative_offset).map_or(0, |entry| entry.position)
    }
}

impl Index<TimeEntry> {
    /// Returns the relative offset from which to scan for `timestamp`. All earlier records have smaller
    /// timestamps.
    pub(crate) fn lookup(&self, timestamp: i64) -> u32 {
        let n = self.entries.partition_point(|entry| entry.timestamp < timestamp);
        n.checked_sub(1).and_then(|i| self.entries.get(i)).map_or(0, |entry| entry.relative_offset)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::whole_file;
    use trial_disk::SimDisk;

    fn overwrite(disk: &mut SimDisk, content: &'static [u8]) {
        whole_file::write(disk, "i", Bytes::from_static(content)).unwrap();
    }

    fn offsets(entries: &[(u32, u32)]) -> Index<OffsetEntry> {
        let mut index = Index::new(None);
        for &(relative_offset, position) in entries {
            index.maybe_append(OffsetEntry { relative_offset, position });
        }
        index
    }

    #[test]
    fn lookup_returns_the_floor_entry() {
        let index = offsets(&[(9, 100), (19, 200)]);
        assert_eq!([0, 8, 9, 18, 19, 500].map(|offset| index.lookup(offset)), [0, 0, 100, 100, 200, 200]);
    }

    #[test]
    fn the_file_has_kafkas_format_and_follows_truncations() {
        let mut disk = SimDisk::new();
        let mut index = offsets(&[(9, 100), (19, 200)]);
        index.persist(&mut disk, "i").unwrap();
        let read = |disk: &mut SimDisk| whole_file::read(disk, "i").unwrap().unwrap();
        assert_eq!(read(&mut disk)[..], [0, 0, 0, 9, 0, 0, 0, 100, 0, 0, 0, 19, 0, 0, 0, 200]);
        index.truncate(|entry| entry.position < 150);
        index.maybe_append(OffsetEntry { relative_offset: 12, position: 150 });
        index.persist(&mut disk, "i").unwrap();
        assert_eq!(read(&mut disk)[8..], [0, 0, 0, 12, 0, 0, 0, 150]);
        let loaded = Index::<OffsetEntry>::load(&mut disk, "i").unwrap().unwrap();
        assert!(loaded.entries().iter().eq(index.entries().iter()));
    }

    #[test]
    fn an_invalid_index_file_is_rejected_with_a_reason() {
        let mut disk = SimDisk::new();
        let load = |disk: &mut SimDisk| Index::<OffsetEntry>::load(disk, "i").unwrap().unwrap_err();
        assert_eq!(load(&mut disk), "missing");
        overwrite(&mut disk, &[1; 12]);
        assert_eq!(load(&mut disk), "its size 12 is not a multiple of 8");
        overwrite(&mut disk, &[0; 16]);
        assert_eq!(load(&mut disk), "its entries are not in order");
    }
}
