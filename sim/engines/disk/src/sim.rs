//! An in-memory disk that tracks which data is durable and which is only in the page cache.
//!
//! Files and folders are nodes in a table. A file stores its content and its durable length. A folder stores
//! its current entries, its durable entries, and the pending operations that separate the two. A power loss
//! keeps a prefix of each folder's pending operations, and all, some or none of each file's unsynced bytes.

mod calls;
mod damage;
mod nodes;
mod swapping;

use std::sync::Arc;

use bytes::Bytes;
use trial_node::{Disk, DiskError, FileId, Rng, Swap};

use self::nodes::{File, Folder, NameOp};
use super::buffer_pool::BufferPool;
use super::faulty::Faults;
use super::file::FileDisk;
use super::mirror::Mirror;
use super::rope::Rope;
use super::volumes::Volumes;

/// Disk activity since the last [`SimDisk::take_usage`]. The world uses it to charge for I/O.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DiskUsage {
    /// Bytes read.
    pub bytes_read: u64,
    /// Bytes appended to the page cache.
    pub bytes_written: u64,
    /// Calls to `sync` and `sync_folder`.
    pub syncs: u32,
    /// Bytes those syncs flushed from the page cache to the device.
    pub bytes_synced: u64,
    /// Files opened.
    pub opens: u32,
    /// Total operations, including reads, writes and syncs.
    pub operations: u32,
}

/// One machine's simulated disk, which outlives the node's process. Cloning is cheap because content is
/// copy-on-write.
#[derive(Clone, Debug)]
pub struct SimDisk {
    /// Freed slots are reused. Node 0 is the data folder.
    nodes: Vec<Option<Node>>,
    free: Vec<u32>,
    /// The folder that was looked up last. A log opens several files in a row, among thousands of folders.
    recent_folder: RecentFolder,
    /// The last few names that files were given, newest first. All logs have the same ones, and so share their memory.
    recent_names: Vec<Name>,
    /// Open files by id. Without swap space, ids are not reused within a process, so stale ids are detected.
    handles: Vec<Option<Handle>>,
    /// The nodes whose `dirty` flag is set, for the flusher.
    dirty: Vec<u32>,
    dirty_bytes: u64,
    usage: DiskUsage,
    /// An optional real folder that also receives every write.
    mirror: Mirror,
    faults: Option<Box<Faults>>,
    /// Lost files that are still open. They are freed when the process dies.
    lost: Vec<u32>,
    buffer_pool: BufferPool,
    swap: Option<Swap>,
    /// The memory that writes have taken since bytes were last swapped out.
    written_since_pass: u64,
    /// True once a fault has corrupted any file.
    damaged: bool,
    /// True once a fault has struck that can destroy flushed data.
    pub(crate) unfaithful: bool,
    /// The limit on what the node can write. By default there is none.
    pub volumes: Option<Box<Volumes>>,
}

type Name = Arc<str>;

/// A new log uses five names for its files, and one for its folder.
const RECENT_NAMES_MAX: usize = 8;

/// A path and the node there. Without a recent one it is the data folder, which never moves.
#[derive(Clone, Debug)]
struct RecentFolder {
    path: String,
    node: Option<u32>,
}

impl RecentFolder {
    const ROOT: RecentFolder = RecentFolder { path: String::new(), node: Some(0) };

    fn forget(&mut self) {
        self.path.clear();
        self.node = Some(0);
    }
}

const NOT_OPEN: &str = "the file must be open in the current process";

#[derive(Clone, Debug)]
struct Handle {
    node: u32,
    /// The file in the mirror, if there is one.
    mirrored: MirroredFile,
    /// Index of the most recently read chunk.
    cursor: usize,
    /// For error messages.
    path: Arc<str>,
}

/// An open file of the mirror.
#[derive(Clone, Copy, Debug)]
struct MirroredFile(FileId);

impl Default for MirroredFile {
    fn default() -> Self {
        MirroredFile(FileId(u32::MAX))
    }
}

#[derive(Clone, Debug)]
struct Node {
    /// True if the node is listed in `SimDisk::dirty`.
    dirty: bool,
    kind: Kind,
}

#[derive(Clone, Debug)]
enum Kind {
    File(Arc<File>),
    Folder(Arc<Folder>),
}

impl Default for SimDisk {
    fn default() -> Self {
        SimDisk::new()
    }
}

impl SimDisk {
    /// Creates an empty disk.
    pub fn new() -> SimDisk {
        SimDisk {
            nodes: vec![Some(Node { dirty: false, kind: Kind::Folder(Arc::default()) })],
            free: Vec::new(),
            recent_folder: RecentFolder::ROOT,
            recent_names: Vec::new(),
            handles: Vec::new(),
            dirty: Vec::new(),
            dirty_bytes: 0,
            usage: DiskUsage::default(),
            mirror: Mirror::default(),
            faults: None,
            lost: Vec::new(),
            buffer_pool: BufferPool::default(),
            swap: None,
            written_since_pass: 0,
            damaged: false,
            unfaithful: false,
            volumes: None,
        }
    }

    /// Loads a disk from a real folder and mirrors all later writes and syncs to that folder. Clones of the
    /// disk are not mirrored. They read large files from the folder too, so drop them before the disk is changed.
    ///
    /// # Errors
    /// Fails if the folder cannot be read.
    pub fn mirrored(mut folder: FileDisk) -> Result<SimDisk, DiskError> {
        let mut disk = SimDisk::new();
        Mirror::remove_temp_file(&mut folder)?;
        for path in folder.files()? {
            let file = disk.open(&path, true)?;
            let inner = disk.file_mut(file);
            inner.content = swapping::load(&mut folder, &path)?;
            inner.sync();
            disk.close(file);
        }
        disk.sync_everything();
        folder.close_all();
        disk.crash_process();
        disk.drop_cache();
        disk.take_usage();
        disk.mirror = Mirror::new(folder);
        Ok(disk)
    }

    /// Makes all folder entries durable.
    fn sync_everything(&mut self) {
        for id in 0..self.nodes.len() as u32 {
            if self.nodes[id as usize].is_some() && self.is_folder(id) {
                self.commit_folder(id);
            }
        }
        for id in &self.dirty {
            if let Some(node) = &mut self.nodes[*id as usize] {
                node.dirty = false;
            }
        }
        self.dirty.clear();
    }

    /// Lists every path with its content; folders have `None`.
    fn contents(&self) -> Vec<(String, Option<Rope>)> {
        let mut all = Vec::new();
        let mut folders = vec![(String::new(), 0)];
        while let Some((prefix, folder)) = folders.pop() {
            for (name, id) in &self.folder(folder).names {
                let path = format!("{prefix}{name}");
                match &self.nodes[*id as usize].as_ref().expect("named nodes exist").kind {
                    Kind::Folder(_) => {
                        folders.push((format!("{path}/"), *id));
                        all.push((path, None));
                    }
                    Kind::File(file) => all.push((path, Some(file.content.clone()))),
                }
            }
        }
        all
    }

    /// Simulates a process crash: open files are closed, but all written data is kept.
    pub fn crash_process(&mut self) {
        self.handles.clear();
        self.mirror.close_all();
        let lost = std::mem::take(&mut self.lost);
        self.release(lost);
    }

    /// Simulates a power loss. Open files are closed, and `rng` decides whether each file and folder keeps
    /// all, some or none of its unsynced changes.
    pub fn lose_power(&mut self, rng: &mut Rng) {
        self.handles.clear();
        self.lost.clear();

        self.note_power_loss();
        let torn = self.torn_nodes();
        self.recent_folder.forget();
        for id in 0..self.nodes.len() as u32 {
            let Some(node) = &mut self.nodes[id as usize] else { continue };
            node.dirty = false;
            match &mut node.kind {
                Kind::File(file) if file.is_dirty() => {
                    let file = Arc::make_mut(file);
                    file.lose_power(rng, torn.contains(&id));
                    // Drop damage past the new end so that it does not affect later writes.
                    file.damage.split_off(&file.content.len());
                }
                Kind::Folder(folder) if !folder.pending.is_empty() => {
                    let folder = Arc::make_mut(folder);
                    let kept = match folder.unsynced_by_device {
                        true => 0,
                        false => rng.below(folder.pending.len() as u64 + 1) as usize,
                    };
                    folder.commit(kept);
                    if folder.unsynced_by_device {
                        folder.commit_new_segments();
                    }
                    folder.pending.clear();
                    folder.aged = 0;
                    folder.unsynced_by_device = false;
                    folder.names = folder.durable.clone();
                }
                Kind::File(_) | Kind::Folder(_) => {}
            }
        }

        self.dirty.clear();
        self.dirty_bytes = 0;
        self.drop_cache();
        self.sweep();

        if self.mirror.is_enabled() {
            self.mirror.close_all();
            self.mirror.rewrite(&self.contents());
            self.reload_from_mirror();
        }
    }

    /// Simulates one pass of the kernel's flusher: persists everything that was already dirty at the previous
    /// pass and returns the number of bytes written. With a pass every 30 s, data becomes durable after 30 to
    /// 60 s.
    pub fn write_back(&mut self) -> u64 {
        let before = self.dirty_bytes;
        let mut still = Vec::new();

        for id in std::mem::take(&mut self.dirty) {
            let Some(node) = &mut self.nodes[id as usize] else { continue };
            let (dirty, unnamed) = match &mut node.kind {
                Kind::File(file) => {
                    let file = Arc::make_mut(file);
                    if let Some(aged) = file.aged
                        && file.unsynced_by_device.is_none()
                    {
                        self.dirty_bytes -= aged.saturating_sub(file.synced);
                        file.synced = file.synced.max(aged);
                        file.stale = Rope::default();
                    }
                    file.aged = file.is_dirty().then_some(file.content.len());
                    (file.is_dirty(), Vec::new())
                }
                Kind::Folder(folder) => {
                    let folder = Arc::make_mut(folder);
                    // A lost file takes its pending operation with it.
                    let aged = folder.aged.min(folder.pending.len());
                    let unnamed = if folder.unsynced_by_device { Vec::new() } else { folder.commit(aged) };
                    folder.aged = folder.pending.len();
                    (!folder.pending.is_empty(), unnamed)
                }
            };

            node.dirty = dirty;
            if dirty {
                still.push(id);
            }
            self.release(unnamed);
        }

        // Slots freed above may have been listed too.
        still.retain(|id| self.nodes[*id as usize].is_some());
        self.dirty = still;
        before - self.dirty_bytes
    }

    /// Returns the number of bytes that exist only in the page cache.
    pub fn dirty_bytes(&self) -> u64 {
        self.dirty_bytes
    }

    /// Returns the disk activity since the last call.
    #[inline]
    pub fn take_usage(&mut self) -> DiskUsage {
        std::mem::take(&mut self.usage)
    }

    #[cfg(test)]
    pub(super) fn node_count(&self) -> usize {
        self.nodes.iter().flatten().count()
    }

    fn folder(&self, id: u32) -> &Folder {
        match &self.nodes[id as usize].as_ref().expect("named nodes exist").kind {
            Kind::Folder(folder) => folder,
            Kind::File(_) => unreachable!("callers have checked that it is a folder"),
        }
    }

    fn is_folder(&self, id: u32) -> bool {
        matches!(self.nodes[id as usize].as_ref().expect("named nodes exist").kind, Kind::Folder(_))
    }

    fn file(&self, file: FileId) -> &File {
        match &self.nodes[self.handle(file).node as usize].as_ref().expect("open files exist").kind {
            Kind::File(file) => file,
            Kind::Folder(_) => unreachable!("only files are opened"),
        }
    }

    fn file_mut(&mut self, file: FileId) -> &mut File {
        let node = self.handle(file).node;
        match &mut self.nodes[node as usize].as_mut().expect("open files exist").kind {
            Kind::File(file) => Arc::make_mut(file),
            Kind::Folder(_) => unreachable!("only files are opened"),
        }
    }

    /// Bounds-checks a read and records its usage. Returns the file's content and the reader's cursor.
    #[inline(always)]
    fn content_for(
        &mut self,
        file: FileId,
        position: u64,
        len: u64,
    ) -> Result<(&Rope, &mut usize), DiskError> {
        let handle = self.handles[file.0 as usize].as_mut().expect(NOT_OPEN);
        let Some(Node { kind: Kind::File(inner), .. }) = &self.nodes[handle.node as usize] else {
            unreachable!("only files are opened, and open files exist")
        };
        let file_len = inner.content.len();
        if position.checked_add(len).is_some_and(|end| end <= file_len) {
            self.usage.operations += 1;
            self.usage.bytes_read += len;
            return Ok((&inner.content, &mut handle.cursor));
        }
        Err(DiskError::PastEnd { path: handle.path.to_string(), position, len, file_len })
    }

    fn read_across(&mut self, file: FileId, position: u64, len: u64) -> Bytes {
        let node = self.handle(file).node;
        let Some(Node { kind: Kind::File(inner), .. }) = &mut self.nodes[node as usize] else {
            unreachable!("only files are opened, and open files exist")
        };
        Arc::make_mut(inner).content.read_across(position, len, &mut self.buffer_pool)
    }

    fn handle(&self, file: FileId) -> &Handle {
        self.handles.get(file.0 as usize).and_then(Option::as_ref).expect(NOT_OPEN)
    }

    fn mark_dirty(&mut self, id: u32) {
        let node = self.nodes[id as usize].as_mut().expect("dirty nodes exist");
        if !node.dirty {
            node.dirty = true;
            self.dirty.push(id);
        }
    }

    fn allocate(&mut self, kind: Kind) -> u32 {
        let node = Some(Node { dirty: false, kind });
        match self.free.pop() {
            Some(id) => {
                self.nodes[id as usize] = node;
                id
            }
            None => {
                self.nodes.push(node);
                self.nodes.len() as u32 - 1
            }
        }
    }

    /// Changes a folder's entries. The change becomes durable when the folder is synced.
    fn change(&mut self, folder: u32, op: NameOp) {
        if self.recent_folder.node != Some(folder) {
            self.recent_folder.forget();
        }
        match &mut self.nodes[folder as usize].as_mut().expect("named nodes exist").kind {
            Kind::Folder(inner) => {
                let inner = Arc::make_mut(inner);
                op.apply(&mut inner.names);
                inner.pending.push(op);
            }
            Kind::File(_) => unreachable!("callers have checked that it is a folder"),
        }
        self.mark_dirty(folder);
    }

    fn commit_folder(&mut self, id: u32) {
        let Kind::Folder(folder) = &mut self.nodes[id as usize].as_mut().expect("named nodes exist").kind
        else {
            unreachable!("callers have checked that it is a folder")
        };
        if !folder.pending.is_empty() {
            let folder = Arc::make_mut(folder);
            let unnamed = folder.commit(folder.pending.len());
            folder.unsynced_by_device = false;
            self.release(unnamed);
        }
    }

    /// Frees nodes recursively.
    fn release(&mut self, mut ids: Vec<u32>) {
        while let Some(id) = ids.pop() {
            let Some(node) = self.nodes[id as usize].take() else { continue };
            self.free.push(id);
            if node.dirty {
                self.dirty.retain(|dirty| *dirty != id);
            }
            match node.kind {
                Kind::File(file) => self.dirty_bytes -= file.dirty_bytes(),
                Kind::Folder(folder) => {
                    ids.extend(folder.names.values());
                    ids.extend(folder.durable.values());
                }
            }
        }
    }

    /// Frees all unreachable nodes.
    fn sweep(&mut self) {
        let mut reached = vec![false; self.nodes.len()];
        let mut stack = vec![0u32];
        while let Some(id) = stack.pop() {
            if !std::mem::replace(&mut reached[id as usize], true) && self.is_folder(id) {
                stack.extend(self.folder(id).names.values());
            }
        }
        for (id, reached) in reached.into_iter().enumerate() {
            if !reached && self.nodes[id].take().is_some() {
                self.free.push(id as u32);
            }
        }
    }

    /// The node at `path`.
    fn lookup(&self, path: &str) -> Option<u32> {
        let mut id = 0;
        for name in path.split('/').filter(|name| !name.is_empty()) {
            if !self.is_folder(id) {
                return None;
            }
            id = *self.folder(id).names.get(name)?;
        }
        Some(id)
    }

    /// Like [`SimDisk::lookup`], for a path that is likely to be asked for again.
    fn lookup_folder(&mut self, path: &str) -> Option<u32> {
        if self.recent_folder.path != path {
            self.recent_folder.node = self.lookup(path);
            path.clone_into(&mut self.recent_folder.path);
        }
        self.recent_folder.node
    }

    /// Like [`SimDisk::lookup`], for a path whose folder is likely to be asked for again.
    fn lookup_file(&mut self, path: &str) -> Option<u32> {
        match path.rsplit_once('/') {
            Some((_, "")) | None => self.lookup(path),
            Some(_) => {
                let (folder, name) = self.parent(path)?;
                self.folder(folder).names.get(name).copied()
            }
        }
    }

    /// Returns a copy of `text`, which shares its memory with an equal name if that was used lately.
    fn name(&mut self, text: &str) -> Name {
        let place = self.recent_names.iter().position(|known| **known == *text).unwrap_or_else(|| {
            self.recent_names.truncate(RECENT_NAMES_MAX - 1);
            self.recent_names.push(text.into());
            self.recent_names.len() - 1
        });
        self.recent_names[..=place].rotate_right(1);
        Arc::clone(&self.recent_names[0])
    }

    /// Returns the parent folder and the last component of `path`.
    fn parent<'p>(&mut self, path: &'p str) -> Option<(u32, &'p str)> {
        let (folder, name) = path.rsplit_once('/').unwrap_or(("", path));
        let id = self.lookup_folder(folder)?;
        (self.is_folder(id) && !name.is_empty()).then_some((id, name))
    }

    fn make_folders(&mut self, path: &str) -> Result<u32, DiskError> {
        if let Some(id) = self.lookup_folder(path).filter(|id| self.is_folder(*id)) {
            return Ok(id);
        }

        let mut id = 0;
        for name in path.split('/').filter(|name| !name.is_empty()) {
            id = match self.folder(id).names.get(name) {
                Some(next) if self.is_folder(*next) => *next,
                Some(_) => return Err(failed(path, "a file is where a folder should be")),
                None => {
                    let next = self.allocate(Kind::Folder(Arc::default()));
                    self.change(id, NameOp::Set(name.into(), next));
                    next
                }
            };
        }
        Ok(id)
    }

    /// Recursively unlinks everything in a folder.
    fn clear_folder(&mut self, id: u32) {
        let children: Vec<(Name, u32)> =
            self.folder(id).names.iter().map(|(name, child)| (name.clone(), *child)).collect();
        for (name, child) in children {
            if self.is_folder(child) {
                self.clear_folder(child);
            }
            self.change(id, NameOp::Clear(name));
        }
    }
}

fn failed(path: &str, what: &str) -> DiskError {
    DiskError::Failed { path: path.to_owned(), what: what.to_owned() }
}

fn not_found(path: &str) -> DiskError {
    DiskError::NotFound { path: path.to_owned() }
}
