//! Keeps only the latest writes of a disk in memory.
//!
//! Older bytes are read from the mirror's files, or else go to swap space. This is unrelated to the simulated page
//! cache: bytes outside memory can still be dirty, and are lost or torn like any others.
//!
//! A file of the mirror changes in place when it is truncated or corrupted. The bytes that are still needed then, by a
//! power loss or by observers, are copied first.

use std::sync::Arc;

use trial_node::{Disk, DiskError, Swap};

use super::{Kind, Node, SimDisk};
use crate::FileDisk;
use crate::rope::{CHUNK_OVERHEAD, Rope};

/// The memory that writes take between two passes, in bytes. A pass leaves those since the last one to their readers.
const PASS_BYTES: u64 = 2 << 20;
/// The least memory for which a file is swapped out, in bytes.
const FILE_BYTES_MIN: u64 = 32 << 10;

impl SimDisk {
    /// Keeps older bytes out of memory from now on, and offers `swap` to the disk's users.
    pub fn swap_to(&mut self, swap: Swap) {
        self.swap = Some(swap);
    }

    /// Counts a write, and makes a pass if one is due.
    #[inline]
    pub(super) fn count_for_swap(&mut self, bytes: u64, chunks: usize) {
        let Some(swap) = &self.swap else { return };
        self.written_since_pass += bytes + chunks as u64 * CHUNK_OVERHEAD;
        if self.written_since_pass >= PASS_BYTES {
            self.written_since_pass = 0;
            self.swap_out(&swap.clone());
        }
    }

    fn swap_out(&mut self, swap: &Swap) {
        for (id, node) in (0..).zip(&mut self.nodes) {
            let Some(Node { kind: Kind::File(file), .. }) = node else { continue };
            let file = Arc::make_mut(file);
            let end = std::mem::replace(&mut file.len_at_pass, file.content.len());
            if file.content.memory_before(end) < FILE_BYTES_MIN {
                continue;
            }

            let handle = self.handles.iter().flatten().find(|handle| handle.node == id);
            match handle.filter(|_| file.damage.is_empty()).and_then(|it| self.mirror.shared(it.mirrored.0)) {
                Some(real) => file.content.leave_to(end, real),
                None => file.content.swap_out(end, swap),
            }
        }
    }

    /// Lets go of the real files that a rewrite of the mirror has replaced.
    pub(super) fn reload_from_mirror(&mut self) {
        for (path, _) in self.files_in(None) {
            // The mirror reports any error on its next operation.
            if let Ok(content) = self.mirror.apply(|folder| load(folder, &path)) {
                self.change_file(&path, |file| file.content = content);
            }
        }
    }
}

/// Returns the content of a real file. A large one stays open, and is read on demand.
pub(super) fn load(folder: &mut FileDisk, path: &str) -> Result<Rope, DiskError> {
    let file = folder.open(path, false)?;
    let mut content = Rope::default();
    match folder.len(file) {
        len @ ..FILE_BYTES_MIN => content.push(folder.read(file, 0, len)?),
        len => content = Rope::outside(folder.shared(file), len),
    }
    folder.close(file);
    Ok(content)
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use trial_node::disk::PARTIAL_READ_MIN;
    use trial_node::{FileId, Rng};

    use super::*;
    use crate::SwapFile;

    fn swapping(mut disk: SimDisk) -> SimDisk {
        disk.swap_to(SwapFile::new(tempfile::tempfile().unwrap()));
        disk
    }

    fn mirrored(folder: &tempfile::TempDir) -> SimDisk {
        swapping(SimDisk::mirrored(FileDisk::new(folder.path()).unwrap()).unwrap())
    }

    fn memory(disk: &SimDisk, file: FileId) -> u64 {
        disk.file(file).content.memory_before(u64::MAX)
    }

    /// Writes, cuts and breaks a file at random. Returns digests of its contents, and the lengths of partial reads.
    fn drill(mut disk: SimDisk, seed: u64) -> (Vec<u64>, Vec<usize>) {
        let mut rng = Rng::named(seed, "drill");
        let mut noise = vec![0; 400_000];
        rng.fill(&mut noise);
        let noise = Bytes::from(noise);
        let mut file = disk.open("log", true).unwrap();
        disk.sync_folder("").unwrap();

        let (mut digests, mut lengths) = (Vec::new(), Vec::new());
        for _ in 0..200 {
            let len = disk.len(file);
            let somewhere = rng.below(len + 1);
            match rng.below(12) {
                0 => disk.truncate(file, somewhere).unwrap(),
                1 => disk.sync(file).unwrap(),
                2 if somewhere < len => disk.overwrite("log", somewhere, b"!"),
                3 => {
                    disk.lose_power(&mut rng);
                    file = disk.open("log", false).unwrap();
                }
                4..7 => disk.swap.clone().iter().for_each(|swap| disk.swap_out(swap)),
                _ => disk.append(file, &[noise.slice(rng.below(400_000) as usize..)]).unwrap(),
            }

            let len = disk.len(file);
            let from = rng.below(len + 1);
            for (from, len) in [(0, len), (from, (len - from).min(61))] {
                digests.push(xxhash_rust::xxh3::xxh3_64(&disk.read(file, from, len).unwrap()));
            }
            lengths.push(
                disk.read_some(file, from, PARTIAL_READ_MIN.min(len - from), len - from).unwrap().len(),
            );
        }
        (digests, lengths)
    }

    #[test]
    fn readers_and_faults_cannot_tell_where_the_bytes_are() {
        for seed in 0..4 {
            let in_memory = drill(SimDisk::new(), seed);
            assert!(drill(swapping(SimDisk::new()), seed) == in_memory, "seed {seed}");
            assert!(drill(mirrored(&tempfile::tempdir().unwrap()), seed).0 == in_memory.0, "seed {seed}");
        }
    }

    #[test]
    fn bytes_stay_in_memory_if_the_swap_file_takes_none() {
        let read_only = std::fs::File::open(tempfile::NamedTempFile::new().unwrap()).unwrap();
        let mut disk = SimDisk::new();
        disk.swap_to(SwapFile::new(read_only));
        assert!(drill(disk, 0) == drill(SimDisk::new(), 0));
    }

    #[test]
    fn only_the_latest_writes_take_memory() {
        let folder = tempfile::tempdir().unwrap();
        for mut disk in [swapping(SimDisk::new()), mirrored(&folder)] {
            let file = disk.open("log", true).unwrap();
            for _ in 0..2_000 {
                disk.append(file, &[Bytes::from_static(&[7; 10_000])]).unwrap();
                let checkpoint = disk.open("checkpoint", true).unwrap();
                disk.close(checkpoint);
            }
            assert!(memory(&disk, file) <= 2 * PASS_BYTES);
            assert_eq!(disk.handles.len(), 1);
        }

        let mut later = mirrored(&folder);
        let file = later.open("log", false).unwrap();
        assert_eq!((later.len(file), memory(&later, file)), (20_000_000, 0));
    }
}
