//! Damages the content of a simulated disk: torn writes, corrupted bytes, lost files and lost syncs.

use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use trial_node::{Disk, FileId, Rng};
use trial_sorted::{Sort, SortedSet};

use super::{File, Kind, NameOp, SimDisk};
use crate::fault::{DiskFault, DiskPart, EVERY_FILE};
use crate::faulty::{Faults, SECTOR};
use crate::rope::Rope;
use trial_node::path_in;

impl File {
    /// Keeps a random prefix of the unsynced data, and zeroes each of its sectors at random.
    pub(super) fn tear(&mut self, rng: &mut Rng) {
        let unsynced = self.dirty_bytes();
        let mut torn = self.content.split_off(self.synced);
        torn.split_off(rng.below(unsynced + 1));
        let mut torn = BytesMut::from(&torn.read(0, torn.len())[..]);
        let first = (SECTOR - self.synced % SECTOR).min(torn.len() as u64) as usize;
        let (head, rest) = torn.split_at_mut(first);
        for sector in std::iter::once(head).chain(rest.chunks_mut(SECTOR as usize)) {
            if rng.chance(1, 2) {
                sector.fill(0);
            }
        }
        self.content.push(torn.freeze());
    }

    /// Corrupts bytes on the device and evicts the whole file from the page cache.
    fn overwrite(&mut self, position: u64, bytes: &[u8]) {
        self.damage.extend((position..).zip(bytes.iter().copied()));
        self.cold_to = self.content.len();
    }
}

impl SimDisk {
    /// Returns the path the file was opened with.
    pub(crate) fn path(&self, file: FileId) -> &str {
        &self.handle(file).path
    }

    #[inline]
    pub(crate) fn faults(&self) -> Option<&Faults> {
        self.faults.as_deref()
    }

    pub(crate) fn faults_mut(&mut self) -> &mut Faults {
        self.faults.get_or_insert_default()
    }

    pub(crate) fn forget_faults(&mut self) {
        self.faults = None;
    }

    fn file_at(&self, path: &str) -> Option<&File> {
        match &self.nodes[self.lookup(path)? as usize].as_ref().expect("named nodes exist").kind {
            Kind::File(file) => Some(file),
            Kind::Folder(_) => None,
        }
    }

    /// Lists all files under any folder with this name, or on the whole disk for `None`.
    pub(super) fn files_in(&self, folder: Option<&str>) -> Vec<(String, u32)> {
        let mut files = Vec::new();
        let mut folders = vec![(String::new(), 0)];
        while let Some((prefix, inside)) = folders.pop() {
            for (name, id) in &self.folder(inside).names {
                let path = format!("{prefix}{name}");
                if self.is_folder(*id) {
                    folders.push((format!("{path}/"), *id));
                } else if DiskPart::has(folder, &path) {
                    files.push((path, *id));
                }
            }
        }
        files.stable_sort();
        files
    }

    /// Returns the total size of the files in a folder, in bytes.
    pub(crate) fn used(&self, folder: Option<&str>) -> u64 {
        self.files_in(folder).iter().filter_map(|(path, _)| Some(self.file_at(path)?.content.len())).sum()
    }

    /// Lists, in order, the files in a folder whose name or extension is `name` ([`EVERY_FILE`] matches all)
    /// and whose synced length satisfies `wanted`.
    pub(crate) fn files_matching(
        &self,
        folder: Option<&str>,
        name: &str,
        wanted: impl Fn(u64) -> bool,
    ) -> Vec<String> {
        let called = |path: &str| {
            let own = path.rsplit('/').next().unwrap_or(path);
            name == EVERY_FILE
                || own == name
                || own.strip_suffix(name).is_some_and(|stem| stem.ends_with('.'))
        };
        let files = self.files_in(folder).into_iter().map(|(path, _)| path);
        files.filter(|path| called(path) && wanted(self.synced_len(path))).collect()
    }

    /// Returns the length of a file's durable prefix.
    pub(crate) fn synced_len(&self, path: &str) -> u64 {
        self.file_at(path).map_or(0, |file| file.synced)
    }

    pub(crate) fn content_len(&self, path: &str) -> u64 {
        self.file_at(path).map_or(0, |file| file.content.len())
    }

    /// Returns the byte the device holds at `position`, which must exist.
    pub(crate) fn peek(&self, path: &str, position: u64) -> u8 {
        let file = self.file_at(path).expect("the caller checked that the file exists");
        let written = || file.content.clone().read(position, 1)[0];
        file.damage.get(&position).copied().unwrap_or_else(written)
    }

    /// Corrupts bytes on the device. Observers, which bypass faults, still see the original data.
    pub(crate) fn overwrite(&mut self, path: &str, position: u64, bytes: &[u8]) {
        if self.mirror.is_enabled() {
            let swap = self.swap.clone();
            self.change_file(path, |file| {
                file.content.detach(position..position + bytes.len() as u64, swap.as_ref())
            });
        }
        let written = self.mirror.apply(|folder| folder.overwrite(path, position, bytes));
        // The mirror reports any error on its next operation.
        drop(written);
        self.damaged = true;
        self.change_file(path, |file| file.overwrite(position, bytes));
    }

    /// Applies device corruption to `bytes`, which were read at `position`.
    #[inline]
    pub(crate) fn as_on_device(&self, file: FileId, position: u64, bytes: Bytes) -> Bytes {
        if !self.damaged || self.damage_at(file, position, bytes.len()).next().is_none() {
            return bytes;
        }
        let mut changed = BytesMut::from(&bytes[..]);
        self.damage_into(file, position, &mut changed);
        changed.freeze()
    }

    /// Like [`SimDisk::as_on_device`], but in place.
    #[inline]
    pub(crate) fn damage_into(&self, file: FileId, position: u64, out: &mut [u8]) {
        if self.damaged {
            for (at, byte) in self.damage_at(file, position, out.len()) {
                out[at] = byte;
            }
        }
    }

    fn damage_at(&self, file: FileId, position: u64, len: usize) -> impl Iterator<Item = (usize, u8)> {
        let damage = self.file(file).damage.range(position..position + len as u64);
        damage.map(move |(at, byte)| ((at - position) as usize, *byte))
    }

    pub(super) fn change_file(&mut self, path: &str, change: impl FnOnce(&mut File)) {
        let id = self.lookup(path).expect("the caller checked that the file exists");
        if let Kind::File(file) = &mut self.nodes[id as usize].as_mut().expect("named nodes exist").kind {
            change(Arc::make_mut(file));
        }
    }

    /// Permanently unlinks a file. Open handles remain valid.
    pub(crate) fn lose_file(&mut self, path: &str) {
        let removed = self.mirror.apply(|folder| folder.remove(path));
        // The mirror reports any error on its next operation.
        drop(removed);
        let (folder, name) = self.parent(path).expect("the caller checked that the file exists");
        let id = self.folder(folder).names[name];
        self.lost.push(id);
        if let Kind::Folder(inner) =
            &mut self.nodes[folder as usize].as_mut().expect("named nodes exist").kind
        {
            let inner = Arc::make_mut(inner);
            inner.names.remove(name);
            inner.durable.retain(|_, node| *node != id);
            inner.pending.retain(|op| !matches!(op, NameOp::Set(_, node) if *node == id));
        }
        if self.handles.iter().flatten().all(|handle| handle.node != id) {
            let lost = std::mem::take(&mut self.lost);
            self.release(lost.iter().copied().filter(|lost| *lost == id).collect());
            self.lost = lost.into_iter().filter(|lost| *lost != id).collect();
        }
    }

    /// Records that the device acknowledged a folder sync without performing it.
    pub(super) fn lose_folder_sync(&mut self, id: u32) {
        if let Kind::Folder(folder) = &mut self.nodes[id as usize].as_mut().expect("named nodes exist").kind
            && !folder.pending.is_empty()
        {
            Arc::make_mut(folder).unsynced_by_device = true;
        }
    }

    /// Persists data the device falsely acknowledged, except where syncs are still being dropped.
    pub(crate) fn settle_lost_syncs(&mut self) {
        let lost = self.nodes_that_lose_syncs();
        for id in (0..self.nodes.len() as u32).filter(|id| !lost.contains(id)) {
            match self.nodes[id as usize].as_mut().map(|node| &mut node.kind) {
                Some(Kind::File(file)) if file.unsynced_by_device.is_some() => {
                    let file = Arc::make_mut(file);
                    let said = file.unsynced_by_device.take().unwrap_or_default();
                    self.dirty_bytes -= said.saturating_sub(file.synced);
                    file.synced = file.synced.max(said);
                    file.stale = Rope::default();
                }
                Some(Kind::Folder(folder)) if folder.unsynced_by_device => self.commit_folder(id),
                _ => {}
            }
        }
    }

    /// Returns the files and folders whose syncs are dropped. Skips unlinked nodes, which never survive a
    /// power loss.
    fn nodes_that_lose_syncs(&self) -> SortedSet<u32> {
        let mut lost = SortedSet::new();
        let Some(faults) = self.faults() else { return lost };
        let mut found = vec![(String::new(), 0)];
        while let Some((path, id)) = found.pop() {
            if faults.loses_sync(&path) {
                lost.insert(id);
            }
            if self.is_folder(id) {
                let names = self.folder(id).names.iter();
                found.extend(names.map(|(name, inside)| (path_in(&path, name), *inside)));
            }
        }
        lost
    }

    /// Notes the faults that a power loss brings to bear. A lost fsync may also be that of a file's name.
    pub(super) fn note_power_loss(&mut self) {
        if self.faults.is_none() {
            return;
        }
        for (path, _) in self.files_in(None) {
            let is_dirty = self.file_at(&path).is_some_and(File::is_dirty);
            let strikes = |fault: &DiskFault| {
                *fault == DiskFault::LostFsync || (*fault == DiskFault::TornWrite && is_dirty)
            };
            self.faults_mut().strike(&path, &strikes);
        }
    }

    /// Returns the nodes affected by a torn-write fault.
    pub(super) fn torn_nodes(&self) -> SortedSet<u32> {
        let folders = self.faults.iter().flat_map(|faults| faults.torn());
        folders.flat_map(|folder| self.files_in(folder)).map(|(_, id)| id).collect()
    }

    /// Empties the page cache, so that existing data must be read from the device.
    pub(super) fn drop_cache(&mut self) {
        for node in self.nodes.iter_mut().flatten() {
            if let Kind::File(file) = &mut node.kind
                && file.cold_to != file.content.len()
            {
                let file = Arc::make_mut(file);
                file.cold_to = file.content.len();
            }
        }
    }
}
