//! Injects faults into a simulated disk and applies them to the node's operations.
//!
//! Observers bypass the faults. They use the [`SimDisk`] directly and see the data exactly as it was written.

use bytes::Bytes;
use trial_node::{Disk, DiskError, FileId, Rng};

use super::fault::{DiskFault, DiskPart, EVERY_FILE, Op};
use super::sim::SimDisk;

/// Sector size in bytes. A device writes each sector atomically.
pub(super) const SECTOR: u64 = 512;

/// The faults currently affecting a disk.
#[derive(Clone, Debug, Default)]
pub(super) struct Faults {
    active_faults: Vec<ActiveFault>,
    /// Pending misdirected writes: the affected folder, and a random number that picks the destination.
    misdirected: Vec<(Option<String>, u64)>,
}

#[derive(Clone, Debug)]
struct ActiveFault {
    part: DiskPart,
    fault: DiskFault,
    /// The affected folder, or `None` for the whole disk.
    folder: Option<String>,
    /// The capacity in bytes, for a `Full` fault.
    capacity: u64,
    /// True once it has failed an operation, or has met a power loss.
    has_struck: bool,
}

impl Faults {
    fn is_none(&self) -> bool {
        self.active_faults.is_empty() && self.misdirected.is_empty()
    }

    fn of<'a>(
        &'a self,
        path: &'a str,
        wanted: impl Fn(&DiskFault) -> bool + 'a,
    ) -> impl Iterator<Item = &'a ActiveFault> {
        let here = move |one: &&ActiveFault| wanted(&one.fault) && DiskPart::has(one.folder.as_deref(), path);
        self.active_faults.iter().filter(here)
    }

    /// Returns the folders with an active torn-write fault.
    pub(super) fn torn(&self) -> impl Iterator<Item = Option<&str>> {
        let torn = self.active_faults.iter().filter(|one| one.fault == DiskFault::TornWrite);
        torn.map(|one| one.folder.as_deref())
    }

    /// Returns true if syncs of `path` are silently dropped.
    pub(super) fn loses_sync(&self, path: &str) -> bool {
        self.of(path, |fault| *fault == DiskFault::LostFsync).next().is_some()
    }

    /// Notes that the `wanted` faults of `path` strike. Returns false if there is none.
    pub(super) fn strike(&mut self, path: &str, wanted: &dyn Fn(&DiskFault) -> bool) -> bool {
        let mut is_struck = false;
        for one in &mut self.active_faults {
            if wanted(&one.fault) && DiskPart::has(one.folder.as_deref(), path) {
                one.has_struck = true;
                is_struck = true;
            }
        }
        is_struck
    }

    fn check(&mut self, op: Op, path: &str) -> Result<(), DiskError> {
        let fails = |fault: &DiskFault| matches!(fault, DiskFault::Error(ops) if ops.contain(op));
        if self.strike(path, &fails) { Err(failed(path, "input/output error (EIO)")) } else { Ok(()) }
    }
}

fn failed(path: &str, what: &str) -> DiskError {
    DiskError::Failed { path: path.to_owned(), what: what.to_owned() }
}

impl SimDisk {
    /// Returns the node's view of the disk, with faults applied.
    pub fn for_node(&mut self) -> NodeDisk<'_> {
        NodeDisk { disk: self }
    }

    /// Injects a fault into part of the disk; `rng` picks the exact location. Returns false if there was no
    /// file for the fault to affect.
    pub fn inject(&mut self, part: &DiskPart, fault: &DiskFault, rng: &mut Rng) -> bool {
        let folder = part.folder();
        self.unfaithful |= fault.is_instant() || *fault == DiskFault::LostFsync;

        match fault {
            DiskFault::Error(_) | DiskFault::Full(_) | DiskFault::TornWrite | DiskFault::LostFsync => {
                let capacity = match fault {
                    DiskFault::Full(capacity) => capacity.unwrap_or_else(|| self.used(folder.as_deref())),
                    _ => 0,
                };
                let active = ActiveFault {
                    part: part.clone(),
                    fault: fault.clone(),
                    folder,
                    capacity,
                    has_struck: false,
                };
                self.faults_mut().active_faults.push(active);
                true
            }
            DiskFault::MisdirectedWrite => {
                let place = rng.next_u64();
                self.faults_mut().misdirected.push((folder, place));
                true
            }
            DiskFault::BitRot { file, bits } => self.rot(folder.as_deref(), file, *bits, rng),
            DiskFault::FileLost { file } => {
                let files = self.files_matching(folder.as_deref(), file, |_| true);
                if files.is_empty() {
                    return false;
                }

                if file == EVERY_FILE {
                    for path in &files {
                        self.lose_file(path);
                    }
                } else {
                    self.lose_file(&files[rng.below(files.len() as u64) as usize]);
                }
                true
            }
        }
    }

    /// Returns true if an injected fault is still in place, and has had nothing to strike so far.
    pub fn is_dormant(&self, part: &DiskPart, fault: &DiskFault) -> bool {
        let Some(faults) = self.faults() else { return false };
        if *fault == DiskFault::MisdirectedWrite {
            return faults.misdirected.iter().any(|(folder, _)| *folder == part.folder());
        }
        let oldest = faults.active_faults.iter().find(|one| one.part == *part && one.fault == *fault);
        oldest.is_some_and(|one| !one.has_struck)
    }

    /// Returns true if no fault is under way, and none has ever struck that can destroy flushed data.
    pub fn is_sound(&self) -> bool {
        self.faults().is_none() && !self.unfaithful && !self.has_run_full()
    }

    /// Lists the paths of all files.
    pub fn paths(&self) -> Vec<String> {
        self.files_matching(None, EVERY_FILE, |_| true)
    }

    /// Ends a fault started by [`SimDisk::inject`].
    pub fn heal(&mut self, part: &DiskPart, fault: &DiskFault) {
        let faults = self.faults_mut();
        if let Some(i) = faults.active_faults.iter().position(|one| one.part == *part && one.fault == *fault)
        {
            faults.active_faults.remove(i);
        }
        if *fault == DiskFault::LostFsync {
            // The device finally writes the data it acknowledged, except where another fault still drops
            // syncs.
            self.settle_lost_syncs();
        }
        if self.faults().is_some_and(Faults::is_none) {
            self.forget_faults();
        }
    }

    fn rot(&mut self, folder: Option<&str>, file: &str, bits: u32, rng: &mut Rng) -> bool {
        let files = self.files_matching(folder, file, |synced| synced > 0);
        if files.is_empty() {
            return false;
        }
        let path = &files[rng.below(files.len() as u64) as usize];
        for _ in 0..bits {
            let position = rng.below(self.synced_len(path));
            let byte = self.peek(path, position) ^ (1 << rng.below(8));
            self.overwrite(path, position, &[byte]);
        }
        true
    }
}

/// A node's view of a [`SimDisk`], with faults applied.
#[derive(Debug)]
pub struct NodeDisk<'a> {
    disk: &'a mut SimDisk,
}

impl NodeDisk<'_> {
    #[inline]
    fn check(&mut self, op: Op, path: &str) -> Result<(), DiskError> {
        if self.disk.faults().is_some() { self.disk.faults_mut().check(op, path) } else { Ok(()) }
    }

    #[inline]
    fn check_open(&mut self, op: Op, file: FileId) -> Result<(), DiskError> {
        if self.disk.faults().is_some() { self.check_faulty(op, file) } else { Ok(()) }
    }

    #[cold]
    fn check_faulty(&mut self, op: Op, file: FileId) -> Result<(), DiskError> {
        let path = self.disk.path(file).to_owned();
        self.check(op, &path)
    }

    #[cold]
    fn append_to_faulty(&mut self, file: FileId, chunks: &[Bytes]) -> Result<(), DiskError> {
        self.check_open(Op::Write, file)?;
        let path = self.disk.path(file).to_owned();
        let faults = self.disk.faults().expect("there are faults");
        let full = faults.of(&path, |fault| matches!(fault, DiskFault::Full(_)));
        let room = full.map(|one| one.capacity.saturating_sub(self.disk.used(one.folder.as_deref()))).min();
        let len: u64 = chunks.iter().map(|chunk| chunk.len() as u64).sum();
        if let Some(room) = room.filter(|room| *room < len) {
            self.disk.faults_mut().strike(&path, &|fault| matches!(fault, DiskFault::Full(_)));
            self.disk.append(file, &prefix(chunks, room))?;
            return Err(DiskError::full(&path));
        }
        if path.ends_with(".log")
            && let Some(i) =
                faults.misdirected.iter().position(|(folder, _)| DiskPart::has(folder.as_deref(), &path))
        {
            let (_, place) = self.disk.faults_mut().misdirected.remove(i);
            return self.misdirect(file, &path, chunks, place);
        }
        self.disk.append(file, chunks)
    }

    /// Writes the chunks to the wrong position, in any `.log` file in the same folder.
    fn misdirect(&mut self, file: FileId, path: &str, chunks: &[Bytes], place: u64) -> Result<(), DiskError> {
        let written = chunks.concat();
        let end = self.disk.len(file);
        self.disk.append(file, chunks)?;
        // An open file may have been lost.
        if self.disk.content_len(path) > end {
            self.disk.overwrite(path, end, &vec![0; written.len()]);
        }
        let (folder, _) = path.rsplit_once('/').unwrap_or(("", path));
        let name = folder.rsplit('/').next().filter(|name| !name.is_empty());
        let logs = self.disk.files_matching(name, "log", |_| true);
        let Some(target) = logs.get((place % logs.len().max(1) as u64) as usize) else { return Ok(()) };
        let len = self.disk.content_len(target);
        let sectors = len.saturating_sub(written.len() as u64) / SECTOR;
        let position = (place >> 16) % (sectors + 1) * SECTOR;
        let fits = (len - position).min(written.len() as u64);
        self.disk.overwrite(target, position, &written[..fits as usize]);
        Ok(())
    }
}

/// The first `len` bytes of the chunks.
fn prefix(chunks: &[Bytes], len: u64) -> Vec<Bytes> {
    let mut left = len as usize;
    let mut kept = Vec::new();
    for chunk in chunks {
        let part = chunk.slice(..left.min(chunk.len()));
        left -= part.len();
        kept.push(part);
    }
    kept
}

impl Disk for NodeDisk<'_> {
    fn open(&mut self, path: &str, create: bool) -> Result<FileId, DiskError> {
        self.check(Op::Read, path)?;
        if create {
            self.check(Op::Write, path)?;
        }
        self.disk.open(path, create)
    }

    fn close(&mut self, file: FileId) {
        self.disk.close(file);
    }

    fn len(&self, file: FileId) -> u64 {
        self.disk.len(file)
    }

    fn append(&mut self, file: FileId, chunks: &[Bytes]) -> Result<(), DiskError> {
        if self.disk.volumes.is_some() {
            let len = chunks.iter().map(|chunk| chunk.len() as u64).sum();
            let fitting = self.disk.claim_room(file, len);
            if fitting < len {
                self.check_open(Op::Write, file)?;
                self.disk.append(file, &prefix(chunks, fitting))?;
                return Err(DiskError::full(self.disk.path(file)));
            }
        }
        if self.disk.faults().is_some() {
            return self.append_to_faulty(file, chunks);
        }
        self.disk.append(file, chunks)
    }

    fn read(&mut self, file: FileId, position: u64, len: u64) -> Result<Bytes, DiskError> {
        self.check_open(Op::Read, file)?;
        let bytes = self.disk.read(file, position, len)?;
        Ok(self.disk.as_on_device(file, position, bytes))
    }

    fn read_some(&mut self, file: FileId, position: u64, least: u64, most: u64) -> Result<Bytes, DiskError> {
        self.check_open(Op::Read, file)?;
        let bytes = self.disk.read_some(file, position, least, most)?;
        Ok(self.disk.as_on_device(file, position, bytes))
    }

    fn read_into(&mut self, file: FileId, position: u64, out: &mut [u8]) -> Result<(), DiskError> {
        self.check_open(Op::Read, file)?;
        self.disk.read_into(file, position, out)?;
        self.disk.damage_into(file, position, out);
        Ok(())
    }

    fn swap(&self) -> Option<&trial_node::Swap> {
        self.disk.swap()
    }

    fn is_cached(&self, file: FileId, position: u64) -> bool {
        self.disk.is_cached(file, position)
    }

    fn truncate(&mut self, file: FileId, len: u64) -> Result<(), DiskError> {
        self.check_open(Op::Write, file)?;
        self.disk.truncate(file, len)
    }

    fn sync(&mut self, file: FileId) -> Result<(), DiskError> {
        self.check_open(Op::Sync, file)?;
        self.disk.sync(file)
    }

    fn rename(&mut self, from: &str, to: &str) -> Result<(), DiskError> {
        self.check(Op::Write, from)?;
        self.check(Op::Write, to)?;
        self.disk.rename(from, to)
    }

    fn remove(&mut self, path: &str) -> Result<(), DiskError> {
        self.check(Op::Write, path)?;
        self.disk.remove(path)
    }

    fn list(&mut self, folder: &str) -> Result<Vec<String>, DiskError> {
        self.check(Op::Read, folder)?;
        self.disk.list(folder)
    }

    fn sync_folder(&mut self, folder: &str) -> Result<(), DiskError> {
        self.check(Op::Sync, folder)?;
        self.disk.sync_folder(folder)
    }
}
