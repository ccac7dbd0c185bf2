//! Reads the brokers' files so that replicas share their bytes, as they did when they were written.
//!
//! The replicas of a partition hold the same batches, but not the same files: each rolls and deletes its segments
//! at its own offsets. So runs of batches are matched by offset, and then compared byte for byte.

use bytes::Bytes;
use trial_disk::FileDisk;
use trial_node::{Disk, DiskError, FileId};
use trial_sorted::SortedMap;
use trial_wire::batch::{Batch, HEADER_LEN};

/// The most that is read at a time to compare it.
const COMPARED_BYTES: usize = 256 << 10;

/// The runs of batches that have been read so far, by partition and by their first offset.
#[derive(Debug, Default)]
pub(super) struct Replicas(SortedMap<String, Runs>);

type Runs = SortedMap<i64, Bytes>;

/// Returns the name of the partition's folder if `path` is a segment.
pub(super) fn partition_of(path: &str) -> Option<&str> {
    path.strip_suffix(".log")?.rsplit('/').nth(1)
}

impl Replicas {
    /// Returns the content of a file, in pieces.
    pub fn read(&mut self, folder: &mut FileDisk, path: &str, file: FileId) -> Result<Vec<Bytes>, DiskError> {
        let len = folder.len(file);
        let Some(partition) = partition_of(path) else { return Ok(vec![folder.read(file, 0, len)?]) };
        let runs = self.0.entry(partition.to_owned()).or_default();
        let mut segment = Segment { folder, file, len, position: 0 };

        let mut pieces = Vec::new();
        while segment.position < len {
            let piece = segment.next_piece(runs)?;
            segment.position += piece.len() as u64;
            pieces.push(piece);
        }
        Ok(pieces)
    }
}

/// A segment that is being read.
struct Segment<'a> {
    folder: &'a mut FileDisk,
    file: FileId,
    len: u64,
    position: u64,
}

impl Segment<'_> {
    /// Returns the batches at the current position that another replica has too, or else those that none has.
    fn next_piece(&mut self, runs: &mut Runs) -> Result<Bytes, DiskError> {
        // Damaged bytes are kept as they are, for the broker's recovery to judge.
        let Some((offset, size)) = self.batch_at(self.position)? else {
            return self.folder.read(self.file, self.position, self.len - self.position);
        };

        if let Some(known) = from_offset(runs, offset) {
            let same = self.common_bytes(&known)?;
            let whole = batches(&known[..same]).last().map_or(0, |batch| batch.end);
            if whole > 0 {
                return Ok(known.slice(..whole));
            }
        }

        let end = self.start_of_known(runs, offset, self.position + size)?;
        let piece = self.folder.read(self.file, self.position, end - self.position)?;
        runs.entry(offset).or_insert_with(|| piece.clone());
        Ok(piece)
    }

    /// Returns the base offset and the size of the batch at `position`, if a whole one is there.
    fn batch_at(&mut self, position: u64) -> Result<Option<(i64, u64)>, DiskError> {
        if self.len - position < HEADER_LEN as u64 {
            return Ok(None);
        }

        let header = Batch::peek(&self.folder.read(self.file, position, HEADER_LEN as u64)?).ok();
        let batch = header.map(|header| (header.base_offset, header.size as u64));
        Ok(batch.filter(|(_, size)| *size <= self.len - position))
    }

    /// Counts the bytes from the current position on that equal `known`.
    fn common_bytes(&mut self, known: &[u8]) -> Result<usize, DiskError> {
        let comparable = known.len().min((self.len - self.position) as usize);
        let mut same = 0;
        for expected in known[..comparable].chunks(COMPARED_BYTES) {
            let found = self.folder.read(self.file, self.position + same as u64, expected.len() as u64)?;
            if found != expected {
                return Ok(same + found.iter().zip(expected).take_while(|(a, b)| a == b).count());
            }
            same += expected.len();
        }
        Ok(same)
    }

    /// Returns the position, from `position` on, at which the next run after `offset` begins; or else the end.
    fn start_of_known(&mut self, runs: &Runs, offset: i64, mut position: u64) -> Result<u64, DiskError> {
        let Some(next) = runs.range(offset..).map(|(first, _)| *first).find(|first| *first > offset) else {
            return Ok(self.len);
        };

        while let Some((found, size)) = self.batch_at(position)? {
            if found >= next {
                return Ok(position);
            }
            position += size;
        }
        Ok(self.len)
    }
}

/// The place of a batch in a run.
struct Place {
    base_offset: i64,
    start: usize,
    end: usize,
}

/// Lists the whole batches at the start of `bytes`.
fn batches(bytes: &[u8]) -> impl Iterator<Item = Place> {
    let at = |start: usize| {
        let header = Batch::peek(&bytes[start..]).ok()?;
        let end = start + header.size;
        (end <= bytes.len()).then_some(Place { base_offset: header.base_offset, start, end })
    };
    std::iter::successors(at(0), move |before| at(before.end))
}

/// Returns the rest of the run that has a batch at `offset`, from that batch on.
fn from_offset(runs: &Runs, offset: i64) -> Option<Bytes> {
    let (_, run) = runs.range(..=offset).next_back()?;
    let batch = batches(run).find(|batch| batch.base_offset == offset)?;
    Some(run.slice(batch.start..))
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use trial_wire::Compression;
    use trial_wire::batch::BatchBuilder;

    use super::*;

    fn segment(offsets: Range<i64>, fill: u8) -> Vec<u8> {
        let batch = |offset| {
            let mut batch = BatchBuilder::new(Compression::None);
            batch.base_offset(offset).push(0, None, Some(&[fill; 100]), &[]);
            batch.take().bytes().to_vec()
        };
        offsets.flat_map(batch).collect()
    }

    /// Reads the segments in turn, and returns for each the number of batches that took memory of their own.
    fn copied(segments: &[Vec<u8>]) -> Vec<usize> {
        let root = tempfile::tempdir().unwrap();
        let mut folder = FileDisk::new(root.path()).unwrap();
        let mut replicas = Replicas::default();
        let mut earlier: Vec<Bytes> = Vec::new();

        let read = |(number, content): (usize, &Vec<u8>)| {
            let path = format!("dir-{number}/orders-0/{number}.log");
            let file = folder.open(&path, true).unwrap();
            folder.append(file, &[Bytes::from(content.clone())]).unwrap();
            let pieces = replicas.read(&mut folder, &path, file).unwrap();
            assert_eq!(pieces.concat(), *content);

            let is_new =
                |piece: &&Bytes| !earlier.iter().any(|old| old.as_ptr_range().contains(&piece.as_ptr()));
            let new: usize = pieces.iter().filter(is_new).map(Bytes::len).sum();
            earlier.extend(pieces);
            new.div_ceil(segment(0..1, 0).len())
        };
        segments.iter().enumerate().map(read).collect()
    }

    #[test]
    fn replicas_share_batches_wherever_their_segments_begin() {
        let segments = [10..20, 20..30, 10..30, 15..33, 4..25].map(|offsets| segment(offsets, 1));
        assert_eq!(copied(&segments), [10, 10, 0, 3, 6]);
    }

    #[test]
    fn a_replica_keeps_what_differs() {
        let diverged = [segment(0..6, 1), segment(6..10, 2)].concat();
        let mut torn = segment(0..10, 1);
        torn.truncate(torn.len() - 7);
        assert_eq!(copied(&[segment(0..10, 1), diverged, torn, vec![9; 80], Vec::new()]), [10, 4, 1, 1, 0]);
    }
}
