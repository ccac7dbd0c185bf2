//! Swap space in a real file.

use std::collections::VecDeque;
use std::fs::File;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use trial_node::{SwapSpace, Swapped};
use trial_sorted::SortedMap;
use xxhash_rust::xxh3::xxh3_128;

use crate::file::{read_at, write_at};

/// The number of blocks with which a new one is compared. Replicas store the same bytes at about the same time.
const RECENT: usize = 256;

/// A file of blocks, whose sizes are powers of two. The place of a dropped block is used again.
#[derive(Debug)]
pub struct SwapFile {
    file: File,
    places: Mutex<Places>,
}

#[derive(Debug, Default)]
struct Places {
    end: u64,
    /// The positions of dropped blocks, by size.
    free: SortedMap<u64, Vec<u64>>,
    /// The latest blocks with the digests of their bytes, newest first.
    recent: VecDeque<(u128, Weak<Block>)>,
}

#[derive(Debug)]
struct Block {
    swap: Arc<SwapFile>,
    position: u64,
    size: u64,
}

impl SwapFile {
    /// Takes over an empty file that is open for reading and writing.
    pub fn new(file: File) -> Arc<SwapFile> {
        Arc::new(SwapFile { file, places: Mutex::default() })
    }

    fn places(&self) -> MutexGuard<'_, Places> {
        self.places.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Places {
    fn allocate(&mut self, size: u64) -> u64 {
        self.free.get_mut(&size).and_then(Vec::pop).unwrap_or_else(|| {
            self.end += size;
            self.end - size
        })
    }

    fn find(&self, digest: u128) -> Option<Arc<Block>> {
        self.recent.iter().find(|(known, _)| *known == digest).and_then(|(_, block)| block.upgrade())
    }
}

impl SwapSpace for SwapFile {
    fn store(self: Arc<Self>, bytes: &[u8]) -> Option<Arc<dyn Swapped>> {
        let digest = xxh3_128(bytes);
        if let Some(same) = self.places().find(digest) {
            return Some(same);
        }

        let size = (bytes.len() as u64).next_power_of_two();
        let position = self.places().allocate(size);
        let block = Arc::new(Block { swap: self.clone(), position, size });
        write_at(&self.file, position, bytes).ok()?;

        let recent = &mut self.places().recent;
        recent.truncate(RECENT - 1);
        recent.push_front((digest, Arc::downgrade(&block)));
        Some(block)
    }
}

impl Swapped for Block {
    fn read_into(&self, position: u64, out: &mut [u8]) {
        if let Err(error) = read_at(&self.swap.file, self.position + position, out) {
            panic!("the temporary file with the session's older data cannot be read: {error}");
        }
    }
}

impl Drop for Block {
    fn drop(&mut self) {
        self.swap.places().free.entry(self.size).or_default().push(self.position);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_blocks_share_a_place_and_dropped_ones_free_theirs() {
        let swap = SwapFile::new(tempfile::tempfile().unwrap());
        let [_, kept] = [0, 0].map(|fill| swap.clone().store(&[fill; 1_000]).unwrap());
        assert_eq!(swap.places().end, 1_024);

        for fill in 1..9 {
            swap.clone().store(&[fill; 900]).unwrap();
        }
        let mut read = [1; 990];
        kept.read_into(10, &mut read);
        assert_eq!((swap.places().end, read), (2_048, [0; 990]));
    }
}
