//! Gives a session a temporary file for its older data.
//!
//! With `TMPDIR` on tmpfs there is no file, which saves some CPU time if the data fits into memory.
//!
//! The file holds a session's indexes and history. Without `--data-dir` it also holds the retained records, at most
//! once per replica.
//!
//! The history takes up to 280 B of the file per batch with three replicas, even after retention has deleted the batch.
//! The file never shrinks. Once only a quarter of the disk's free space is left, new data stays in memory, with a note.
//! A failed read of the file or of the data folder ends the process without a report. A reopened folder takes a file
//! descriptor for each file above 32 kB.
//!
//! A session's memory therefore hardly grows with its load, as `scripts/measure/serve-memory` shows. These things still
//! take memory:
//!
//! - For time: 80 B per second for the charts, and as much again with traffic.
//! - For each topic, group, producer id and transactional id ever used; each key of a compacted topic, and each
//!   transaction in one: an entry until the session ends.
//! - For records of the scenario's own workloads, of share groups and of services: their history or state, as in a run.
//!   The estimate above still decides whether such a load starts.
//! - For a busy partition: the newest pages of its indexes and history, up to about 300 kB with three replicas.
//! - For the explanation and proof of a failed session; `trial test`: the history, as in a run.
//! - For a compaction: for a moment, twice what it keeps of one segment.
//! - For a power failure: for a moment, the unflushed bytes of the files that it tears.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Once};

use bytes::Bytes;
use trial_commands::out::complain;
use trial_disk::SwapFile;
use trial_node::{SwapSpace, Swapped};
use trial_serve::ServedRun;

/// A swap file that leaves room on its disk. It has no name, so nobody could tell what had filled that.
#[derive(Debug)]
struct BoundedSwap {
    swap: Arc<SwapFile>,
    file: File,
    free_bytes_min: u64,
    note: Once,
}

/// Creates the file in the data folder, or else in a folder for temporary files.
pub fn enable(served: &mut ServedRun, data_dir: Option<&Path>) {
    let own = data_dir.map(PathBuf::from).or(std::env::var_os("TMPDIR").map(PathBuf::from));
    let folders = own.map_or_else(|| vec!["/var/tmp".into(), "/tmp".into()], |own| vec![own]);
    let files = folders.into_iter().flat_map(tempfile::tempfile_in);
    match files.filter(|file| !is_in_memory(file)).find_map(|file| BoundedSwap::new(file).ok()) {
        Some(swap) => served.run.swap_to(Arc::new(swap)),
        None => complain!(
            "note: all data stays in memory; to change that, set TMPDIR to a writable folder on a disk"
        ),
    }
}

impl BoundedSwap {
    fn new(file: File) -> io::Result<BoundedSwap> {
        let free_bytes_min = free_bytes(&file)? / 4;
        Ok(BoundedSwap { swap: SwapFile::new(file.try_clone()?), file, free_bytes_min, note: Once::new() })
    }
}

impl SwapSpace for BoundedSwap {
    fn store(self: Arc<Self>, bytes: Bytes) -> Option<Arc<dyn Swapped>> {
        let has_room = free_bytes(&self.file).is_ok_and(|free| free > self.free_bytes_min);
        let stored = has_room.then(|| self.swap.clone().store(bytes)).flatten();
        if stored.is_none() {
            self.note.call_once(|| {
                complain!("note: the disk is filling up, so the session's new data stays in memory")
            });
        }
        stored
    }
}

fn free_bytes(file: &File) -> io::Result<u64> {
    let space = rustix::fs::fstatvfs(file)?;
    Ok(space.f_bavail.saturating_mul(space.f_frsize))
}

/// A file in tmpfs would take memory that the budget does not see.
fn is_in_memory(file: &File) -> bool {
    cfg!(target_os = "linux") && rustix::fs::fstatfs(file).is_ok_and(|system| system.f_type == 0x0102_1994)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_takes_nothing_once_the_disk_is_low() {
        let swap = || BoundedSwap::new(tempfile::tempfile().unwrap()).unwrap();
        assert!(Arc::new(swap()).store("x".into()).is_some());
        assert!(Arc::new(BoundedSwap { free_bytes_min: u64::MAX, ..swap() }).store("x".into()).is_none());
    }
}
