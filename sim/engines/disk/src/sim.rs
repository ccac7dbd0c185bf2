//! An in-memory disk that tracks which data is durable and which is only in the page cache.
//!
//! Files and folders are nodes in a table. A file stores its content and its durable length. A folder stores
//! its current entries, its durable entries, and the pending operations that separate the two. A power loss
//! keeps a prefix of each folder's pending operations, and all, some or none of each file's unsynced bytes.

mod damage;
mod swapping;

use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use trial_node::{Disk, DiskError, FileId, Rng, Swap};
use trial_sorted::SortedMap;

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

#[derive(Clone, Debug, Default)]
struct File {
    content: Rope,
    /// Length of the durable prefix of `content`.
    synced: u64,
    /// Old data still on the device past `synced`, left by an unsynced truncation.
    stale: Rope,
    /// The file's length at the last write-back pass. `None` if there has been no pass since the last sync or
    /// truncation.
    aged: Option<u64>,
    /// Corrupted bytes, by position. `content` keeps the original data.
    damage: SortedMap<u64, u8>,
    /// Data before this position is not in the page cache: it was evicted, or written before the last boot.
    cold_to: u64,
    /// The length the device falsely reported as synced.
    unsynced_by_device: Option<u64>,
    /// The length when bytes were last swapped out.
    len_at_pass: u64,
}

#[derive(Clone, Debug, Default)]
struct Folder {
    names: SortedMap<Name, u32>,
    durable: SortedMap<Name, u32>,
    /// The operations that turn `durable` into `names`, in order.
    pending: Vec<NameOp>,
    /// The length of `pending` at the last write-back pass.
    aged: usize,
    /// True if the device falsely reported the pending operations as synced.
    unsynced_by_device: bool,
}

#[derive(Clone, Debug)]
enum NameOp {
    Set(Name, u32),
    Clear(Name),
    Rename(Name, Name),
}

impl NameOp {
    /// Applies the operation and returns the node it unlinked, if any.
    fn apply(&self, names: &mut SortedMap<Name, u32>) -> Option<u32> {
        match self {
            NameOp::Set(name, node) => names.insert(name.clone(), *node),
            NameOp::Clear(name) => names.remove(name),
            NameOp::Rename(from, to) => {
                let node = names.remove(from)?;
                names.insert(to.clone(), node)
            }
        }
    }
}

impl File {
    fn dirty_bytes(&self) -> u64 {
        self.content.len() - self.synced
    }

    fn is_dirty(&self) -> bool {
        self.dirty_bytes() > 0 || self.stale.len() > 0
    }

    fn sync(&mut self) {
        self.synced = self.content.len();
        self.stale = Rope::default();
        self.aged = None;
        self.unsynced_by_device = None;
    }

    fn truncate(&mut self, len: u64) {
        self.cold_to = self.cold_to.min(len);
        self.damage.split_off(&len);
        self.unsynced_by_device = self.unsynced_by_device.map(|said| said.min(len));
        let mut cut = self.content.split_off(len);
        if len < self.synced {
            cut.split_off(self.synced - len);
            cut.extend(std::mem::take(&mut self.stale));
            self.stale = cut;
            self.synced = len;
            self.aged = None;
        } else {
            self.aged = self.aged.map(|aged| aged.min(len));
        }
    }

    /// Decides which data survives a power loss.
    fn lose_power(&mut self, rng: &mut Rng, torn: bool) {
        const PAGE: u64 = 4096;

        if self.unsynced_by_device.is_some() {
            self.content.split_off(self.synced);
            self.content.extend(std::mem::take(&mut self.stale));
            return self.sync();
        }
        if torn {
            self.tear(rng);
            return self.sync();
        }

        if self.stale.len() > 0 && rng.chance(1, 2) {
            self.content.split_off(self.synced);
            self.content.extend(std::mem::take(&mut self.stale));
        }
        self.stale = Rope::default();
        self.synced = self.synced.min(self.content.len());

        let unsynced = self.dirty_bytes();
        if unsynced > 0 {
            let mut lost = self.content.split_off(self.synced);
            match rng.below(5) {
                // Everything is lost.
                0 => {}
                // Everything survives.
                1 => self.content.extend(lost),
                // A prefix survives.
                2 => {
                    lost.split_off(rng.below(unsynced + 1));
                    self.content.extend(lost);
                }
                // A prefix survives, followed by whatever those blocks held before.
                3 => {
                    let kept = rng.below(unsynced + 1);
                    lost.split_off(kept);
                    self.content.extend(lost);
                    let torn = rng.between(1, (unsynced - kept).clamp(1, PAGE));
                    let mut garbage = BytesMut::zeroed(torn as usize);
                    if rng.chance(1, 2) {
                        rng.fill(&mut garbage);
                    }
                    self.content.push(garbage.freeze());
                }
                // The full length survives, but some pages were never written.
                _ => {
                    let lost = lost.read(0, unsynced);
                    let mut torn = lost.try_into_mut().unwrap_or_else(|shared| BytesMut::from(&shared[..]));
                    for page in torn.chunks_mut(PAGE as usize) {
                        if rng.chance(1, 2) {
                            page.fill(0);
                        }
                    }
                    self.content.push(torn.freeze());
                }
            }
        }

        self.sync();
    }
}

impl Folder {
    /// Makes the first `n` pending operations durable and returns the nodes that are no longer linked.
    fn commit(&mut self, n: usize) -> Vec<u32> {
        let mut unnamed = Vec::new();
        let later = self.pending.split_off(n);
        for op in std::mem::replace(&mut self.pending, later) {
            if let Some(node) = op.apply(&mut self.durable) {
                unnamed.push(node);
            }
        }
        self.aged = self.aged.saturating_sub(n);
        // There are no hard links. Searching for one would cost each checkpoint a visit to every partition's name.
        debug_assert!(unnamed.iter().all(|node| {
            let named = |names: &SortedMap<Name, u32>| names.values().any(|other| other == node);
            let awaited = self.pending.iter().any(|op| matches!(op, NameOp::Set(_, other) if other == node));
            !(named(&self.durable) || named(&self.names) || awaited)
        }));
        unnamed
    }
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

impl Disk for SimDisk {
    fn open(&mut self, path: &str, create: bool) -> Result<FileId, DiskError> {
        self.usage.operations += 1;
        self.usage.opens += 1;
        let node = match self.lookup_file(path) {
            Some(node) if self.is_folder(node) => return Err(failed(path, "is a folder")),
            Some(node) => node,
            None if !create => return Err(not_found(path)),
            None => {
                let (folder, name) = path.rsplit_once('/').unwrap_or(("", path));
                let folder = self.make_folders(folder)?;
                let node = self.allocate(Kind::File(Arc::default()));
                let name = self.name(name);
                self.change(folder, NameOp::Set(name, node));
                node
            }
        };
        let mirrored = self.mirror.apply(|folder| folder.open(path, true).map(MirroredFile))?;
        self.handles.push(Some(Handle { node, mirrored, cursor: 0, path: path.into() }));
        Ok(FileId(self.handles.len() as u32 - 1))
    }

    fn close(&mut self, file: FileId) {
        if let Some(handle) = self.handles[file.0 as usize].take() {
            self.mirror.close(handle.mirrored.0);
        }
        // Checkpoints are opened and closed for as long as a broker runs.
        self.handles.pop_if(|last| self.swap.is_some() && last.is_none());
    }

    fn len(&self, file: FileId) -> u64 {
        self.file(file).content.len()
    }

    fn append(&mut self, file: FileId, chunks: &[Bytes]) -> Result<(), DiskError> {
        let Handle { node, mirrored, .. } = *self.handle(file);
        self.mirror.apply(|folder| folder.append(mirrored.0, chunks))?;
        let content = &mut self.file_mut(file).content;
        let before = content.len();
        content.write(chunks);
        let written = content.len() - before;
        self.dirty_bytes += written;
        self.usage.bytes_written += written;
        self.count_for_swap(written, chunks.len());
        self.usage.operations += 1;
        self.mark_dirty(node);
        Ok(())
    }

    fn read(&mut self, file: FileId, position: u64, len: u64) -> Result<Bytes, DiskError> {
        let (content, cursor) = self.content_for(file, position, len)?;
        Ok(match content.read_within(cursor, position, len) {
            Some(bytes) => bytes,
            None => self.read_across(file, position, len),
        })
    }

    fn read_some(&mut self, file: FileId, position: u64, least: u64, most: u64) -> Result<Bytes, DiskError> {
        assert!(least <= most, "at least {least} and at most {most} bytes");
        let shared = if least < most { self.file(file).content.shared_from(position) } else { 0 };
        let len = if shared >= least { shared.min(most) } else { most };
        self.read(file, position, len)
    }

    fn read_into(&mut self, file: FileId, position: u64, out: &mut [u8]) -> Result<(), DiskError> {
        let len = out.len() as u64;
        let (content, cursor) = self.content_for(file, position, len)?;
        match content.peek_within(cursor, position, len) {
            _ if len == 0 => {}
            Some(bytes) => out.copy_from_slice(bytes),
            None => out.copy_from_slice(&self.read_across(file, position, len)),
        }
        Ok(())
    }

    fn swap(&self) -> Option<&Swap> {
        self.swap.as_ref()
    }

    fn is_cached(&self, file: FileId, position: u64) -> bool {
        position >= self.file(file).cold_to
    }

    fn truncate(&mut self, file: FileId, len: u64) -> Result<(), DiskError> {
        assert!(len <= self.len(file), "truncating to {len}, but the file has {}", self.len(file));
        let Handle { node, mirrored, .. } = *self.handle(file);
        if self.mirror.is_enabled() && len < self.file(file).synced {
            let swap = self.swap.clone();
            let inner = self.file_mut(file);
            inner.content.detach(len..inner.synced, swap.as_ref());
        }
        self.mirror.apply(|folder| folder.truncate(mirrored.0, len))?;
        let inner = self.file_mut(file);
        let before = inner.dirty_bytes();
        inner.truncate(len);
        let after = inner.dirty_bytes();
        self.dirty_bytes -= before - after;
        self.usage.operations += 1;
        self.mark_dirty(node);
        Ok(())
    }

    fn sync(&mut self, file: FileId) -> Result<(), DiskError> {
        let mirrored = self.handle(file).mirrored;
        self.mirror.apply(|folder| folder.sync(mirrored.0))?;
        let lost = self.faults.as_ref().is_some_and(|faults| faults.loses_sync(self.path(file)));
        let inner = self.file_mut(file);
        let flushed = inner.dirty_bytes();
        if lost {
            inner.unsynced_by_device = Some(inner.content.len());
        } else {
            inner.sync();
            self.dirty_bytes -= flushed;
        }
        self.usage.operations += 1;
        self.usage.syncs += 1;
        self.usage.bytes_synced += flushed;
        Ok(())
    }

    fn rename(&mut self, from: &str, to: &str) -> Result<(), DiskError> {
        self.usage.operations += 1;
        let (source, from_name) = self.parent(from).ok_or_else(|| not_found(from))?;
        let node = *self.folder(source).names.get(from_name).ok_or_else(|| not_found(from))?;
        let (target, to_name) = self.parent(to).ok_or_else(|| not_found(to))?;

        match self.folder(target).names.get(to_name) {
            Some(old) if *old == node => return Ok(()),
            Some(old) if self.is_folder(*old) => return Err(failed(to, "a folder has this name")),
            Some(_) | None => {}
        }

        self.mirror.apply(|folder| folder.rename(from, to))?;
        let (from_name, to_name) = (self.name(from_name), self.name(to_name));
        if source == target {
            self.change(source, NameOp::Rename(from_name, to_name));
        } else {
            // Each folder has its own journal, so a move between folders could lose the file in both. No
            // journalling file system does that, and nodes never move files, so the move is durable at once.
            self.change(target, NameOp::Set(to_name, node));
            self.commit_folder(target);
            self.change(source, NameOp::Clear(from_name));
            let Kind::Folder(folder) =
                &mut self.nodes[source as usize].as_mut().expect("named nodes exist").kind
            else {
                unreachable!("a parent is always a folder")
            };
            let folder = Arc::make_mut(folder);
            let n = folder.pending.len();
            let mut unnamed = folder.commit(n);
            unnamed.retain(|other| *other != node);
            self.release(unnamed);
        }

        Ok(())
    }

    fn remove(&mut self, path: &str) -> Result<(), DiskError> {
        self.usage.operations += 1;
        let (folder, name) = self.parent(path).ok_or_else(|| not_found(path))?;
        let node = *self.folder(folder).names.get(name).ok_or_else(|| not_found(path))?;
        self.mirror.apply(|folder| folder.remove(path))?;
        if self.is_folder(node) {
            self.clear_folder(node);
        }
        self.change(folder, NameOp::Clear(name.into()));
        Ok(())
    }

    fn list(&mut self, folder: &str) -> Result<Vec<String>, DiskError> {
        self.usage.operations += 1;
        match self.lookup_folder(folder) {
            None => Ok(Vec::new()),
            Some(id) if self.is_folder(id) => {
                Ok(self.folder(id).names.keys().map(|name| String::from(&**name)).collect())
            }
            Some(_) => Err(failed(folder, "is a file")),
        }
    }

    fn sync_folder(&mut self, folder: &str) -> Result<(), DiskError> {
        self.usage.operations += 1;
        self.usage.syncs += 1;
        match self.lookup_folder(folder) {
            Some(id) if self.is_folder(id) => {
                self.mirror.apply(|mirror| mirror.sync_folder(folder))?;
                match self.faults.as_ref().is_some_and(|faults| faults.loses_sync(folder)) {
                    true => self.lose_folder_sync(id),
                    false => self.commit_folder(id),
                }
                Ok(())
            }
            Some(_) => Err(failed(folder, "is a file")),
            None => Err(not_found(folder)),
        }
    }
}
