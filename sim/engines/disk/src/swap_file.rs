//! Swap space in a real file.
//!
//! Replicas store the same bytes at about the same time, and those are written once. Most often the replicas share the
//! very memory, so that no byte has to be read to know that.

use std::collections::VecDeque;
use std::fs::File;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use bytes::Bytes;
use trial_node::{SwapSpace, Swapped};
use trial_sorted::SortedMap;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::file::{read_at, write_at};

/// The number of blocks with which a new one is compared.
const RECENT: usize = 256;
/// The most memory that the latest blocks keep alive for that, in bytes.
const HELD_MAX: usize = 16 << 20;
/// The number of bytes at each end of a block that its fingerprint covers.
const SAMPLE: usize = 512;
/// A block is read back in pieces of this many bytes, which fit the processor's cache.
const COMPARED: usize = 32 << 10;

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
    /// The latest blocks, newest first.
    recent: VecDeque<Recent>,
}

#[derive(Debug)]
struct Recent {
    fingerprint: u64,
    len: usize,
    block: Weak<Block>,
    /// Its bytes, for as long as someone else has them in memory too.
    held: Option<Bytes>,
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

    /// Finds the newest block that may be equal, with its bytes if they are held.
    fn candidate(&self, fingerprint: u64, len: usize) -> Option<(Arc<Block>, Option<Bytes>)> {
        let recent = self.recent.iter().find(|it| (it.fingerprint, it.len) == (fingerprint, len))?;
        Some((recent.block.upgrade()?, recent.held.clone()))
    }

    fn remember(&mut self, block: Recent) {
        self.recent.truncate(RECENT - 1);
        self.recent.push_front(block);
    }

    /// Lets go of the bytes that nobody else has, and of the oldest beyond the limit.
    fn release(&mut self) {
        let mut total = 0;
        for recent in &mut self.recent {
            recent.held.take_if(|bytes| bytes.is_unique() || total + bytes.len() > HELD_MAX);
            total += recent.held.as_ref().map_or(0, Bytes::len);
        }
    }
}

/// Hashes the ends of a block. Equal fingerprints prove nothing.
fn fingerprint(bytes: &[u8]) -> u64 {
    let sample = SAMPLE.min(bytes.len());
    xxh3_64_with_seed(&bytes[bytes.len() - sample..], xxh3_64_with_seed(&bytes[..sample], 0))
}

impl Block {
    /// Compares the block with as many `bytes`. The file is read only if its own are not `held`.
    fn has(&self, bytes: &[u8], held: Option<Bytes>) -> bool {
        if let Some(held) = held {
            return held.as_ptr() == bytes.as_ptr() || held == bytes;
        }

        let mut stored = vec![0; COMPARED.min(bytes.len())];
        bytes.chunks(COMPARED).zip((0..).step_by(COMPARED)).all(|(piece, position)| {
            let stored = &mut stored[..piece.len()];
            self.read_into(position, stored);
            stored == piece
        })
    }
}

impl SwapSpace for SwapFile {
    fn store(self: Arc<Self>, bytes: Bytes) -> Option<Arc<dyn Swapped>> {
        self.places().release();
        let fingerprint = fingerprint(&bytes);
        let candidate = self.places().candidate(fingerprint, bytes.len());
        if let Some((block, held)) = candidate
            && block.has(&bytes, held)
        {
            return Some(block);
        }

        let size = (bytes.len() as u64).next_power_of_two();
        let position = self.places().allocate(size);
        let block = Arc::new(Block { swap: self.clone(), position, size });
        write_at(&self.file, position, &bytes).ok()?;

        let len = bytes.len();
        self.places().remember(Recent { fingerprint, len, block: Arc::downgrade(&block), held: Some(bytes) });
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
        let [_, kept] = [0, 0].map(|fill| swap.clone().store(vec![fill; 1_000].into()).unwrap());
        assert_eq!(swap.places().end, 1_024);

        for fill in 1..9 {
            swap.clone().store(vec![fill; 900].into()).unwrap();
        }
        let mut read = [1; 990];
        kept.read_into(10, &mut read);
        assert_eq!((swap.places().end, read), (2_048, [0; 990]));
    }

    #[test]
    fn blocks_that_differ_only_in_the_middle_stay_apart() {
        for is_held in [false, true] {
            let swap = SwapFile::new(tempfile::tempfile().unwrap());
            let first = Bytes::from(vec![1; 3 * COMPARED]);
            let mut second = first.to_vec();
            second[2 * COMPARED] = 2;

            let _in_memory = is_held.then(|| first.clone());
            let blocks = [first, second.into()].map(|bytes| swap.clone().store(bytes).unwrap());
            let read = blocks.map(|block| {
                let mut byte = [0];
                block.read_into(2 * COMPARED as u64, &mut byte);
                byte[0]
            });
            assert_eq!(read, [1, 2], "held: {is_held}");
        }
    }

    #[test]
    fn bytes_are_held_only_while_others_have_them_and_up_to_a_limit() {
        let swap = SwapFile::new(tempfile::tempfile().unwrap());
        let held = || {
            let mut places = swap.places();
            places.release();
            places.recent.iter().filter(|it| it.held.is_some()).count()
        };

        let mut shared = Vec::from_iter((0..6).map(|fill| Bytes::from(vec![fill; HELD_MAX / 4])));
        shared.iter().for_each(|bytes| drop(swap.clone().store(bytes.clone())));
        assert_eq!(held(), 4);
        shared.truncate(3);
        assert_eq!(held(), 1);
    }
}
