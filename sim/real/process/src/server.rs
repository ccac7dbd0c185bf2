//! Trial's side of `preload/server.c`, which gives a real broker a wall clock that can be wrong and a disk that can fail.
//!
//! The library covers what a JVM of version 17 or newer calls. It does not see access to mapped files, such as Kafka's
//! indexes, or the listing of a folder.

use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use crate::Launch;
use crate::clock::SharedFile;

const LIBRARY: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/server.so"));

/// True if this platform has the library.
pub const CAN_PRELOAD: bool = !LIBRARY.is_empty();

// The layout of `host` in the library.
const SKEW_AT: u64 = 8;
const RULES_AT: usize = 16;
const RULE_BYTES: usize = 304;

/// The effect of a rule on the files that it covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskEffect {
    /// Opening and reading fail with EIO.
    FailRead = 1,
    /// All changes fail with EIO.
    FailWrite = 2,
    /// Syncs fail with EIO.
    FailSync = 4,
    /// Writes fail with ENOSPC.
    NoSpace = 8,
    /// Syncs wait for the end of the rule.
    StallSync = 16,
    /// Syncs succeed, but save nothing.
    LoseSync = 32,
}

/// Something that a process has done to a file. The order is that of the library.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileChange {
    /// It was synced.
    Synced,
    /// It was created or truncated.
    Shortened,
    /// The process believes that it was synced.
    SyncLost,
    /// A segment has grown.
    Written,
    /// A segment was created, or something other than a checkpoint was renamed or removed. The event names no file.
    Moved,
}

/// An entry of a host's journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileEvent {
    /// The file.
    pub inode: u64,
    /// Its size in bytes.
    pub size: u64,
    /// The change.
    pub change: FileChange,
}

/// The clock error and the disk rules of one host. They outlast its processes.
pub struct HostControls {
    disk: PathBuf,
    library: SharedFile,
    page: SharedFile,
    journal: SharedFile,
    unread: File,
}

impl HostControls {
    /// The number of rules that a host can have at once.
    pub const RULES: usize = 16;

    /// Keeps its files in `folder`. Rules apply below `disk`.
    pub fn create(folder: &Path, disk: &Path) -> io::Result<HostControls> {
        let page = SharedFile::create(folder, "page", &[0; RULES_AT + Self::RULES * RULE_BYTES])?;
        let journal = SharedFile::create(folder, "journal", &[])?;
        let library = SharedFile::create(folder, "so", LIBRARY)?;
        Ok(HostControls {
            disk: fs::canonicalize(disk)?,
            library,
            page,
            unread: File::open(journal.path())?,
            journal,
        })
    }

    /// Adds the variables that put a command on this host.
    pub fn attach(&self, launch: &mut Launch) {
        let variables = [
            ("LD_PRELOAD", &*self.library.loadable_path()),
            ("TRIAL_SERVER_PAGE", self.page.path()),
            ("TRIAL_SERVER_JOURNAL", self.journal.path()),
            ("TRIAL_SERVER_DISK", &self.disk),
        ];
        launch.env.extend(variables.map(|(name, path)| (name.into(), path.into())));
    }

    /// Returns true once a process has loaded the library.
    pub fn is_obeyed(&self) -> bool {
        self.is_set(0)
    }

    /// Sets the error of the wall clock, for a process that is on the real one.
    pub fn set_skew(&self, nanos: i64) -> io::Result<()> {
        self.page.file().write_all_at(&nanos.to_ne_bytes(), SKEW_AT)
    }

    /// Makes a rule cover the folders of this name, or else the whole disk. It has no effects and no hits yet.
    pub fn aim_rule(&self, rule: usize, folder: Option<&str>) -> io::Result<()> {
        let mut bytes = vec![0; 16];
        bytes.extend(folder.map_or("/".to_owned(), |name| format!("/{name}/")).bytes());
        bytes.truncate(RULE_BYTES - 1);
        bytes.push(0);
        self.page.file().write_all_at(&bytes, place_of(rule))
    }

    /// Replaces the effects of a rule.
    pub fn set_effects(&self, rule: usize, effects: &[DiskEffect]) -> io::Result<()> {
        let bits = effects.iter().fold(0, |bits, effect| bits | *effect as u8);
        self.page.file().write_all_at(&[bits], place_of(rule))
    }

    /// Returns true if the rule has met an operation.
    pub fn has_hit(&self, rule: usize) -> bool {
        self.is_set(place_of(rule) + 8)
    }

    /// Returns the events since the last call, oldest first.
    pub fn take_events(&mut self) -> io::Result<Vec<FileEvent>> {
        use FileChange::{Moved, Shortened, SyncLost, Synced, Written};
        const CHANGES: [FileChange; 5] = [Synced, Shortened, SyncLost, Written, Moved];
        const ENTRY_BYTES: u64 = 24;

        let waiting = self.unread.metadata()?.len() - io::Seek::stream_position(&mut self.unread)?;
        let mut bytes = vec![0; (waiting - waiting % ENTRY_BYTES) as usize];
        self.unread.read_exact(&mut bytes)?;

        let entries = bytes.as_chunks::<8>().0.as_chunks::<3>().0.iter().map(|it| it.map(u64::from_ne_bytes));
        let event = |[change, inode, size]: [u64; 3]| {
            Some(FileEvent { inode, size, change: *CHANGES.get(change as usize)? })
        };
        Ok(entries.filter_map(event).collect())
    }

    fn is_set(&self, at: u64) -> bool {
        let mut byte = [0];
        self.page.file().read_exact_at(&mut byte, at).is_ok() && byte != [0]
    }
}

fn place_of(rule: usize) -> u64 {
    (RULES_AT + rule * RULE_BYTES) as u64
}
