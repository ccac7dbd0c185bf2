//! Data types that describe disk faults.
//!
//! To add a disk fault, add a variant here and its effect in `faulty.rs`. Its keys go into `disk.rs` and `syntax.rs` of
//! `sim/engines/faults`.

use std::fmt;

use trial_node::TopicPartition;

/// The part of a machine's disk that a fault affects.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum DiskPart {
    /// The whole disk.
    #[default]
    Everything,
    /// The log directory with this name.
    LogDir(String),
    /// A partition's folder, in whichever log directory holds it.
    Partition(TopicPartition),
}

/// Wildcard that matches every file.
pub const EVERY_FILE: &str = "*";

/// A fault that can be injected into part of a disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DiskFault {
    /// Operations fail with EIO.
    Error(FailingOps),
    /// Capacity is limited to this many bytes; `None` means the space in use when the fault strikes. An
    /// append that does not fit is partly written and fails with ENOSPC.
    Full(Option<u64>),
    /// On power loss, each unsynced sector independently survives or is lost.
    TornWrite,
    /// Syncs report success but write nothing. A power loss discards everything since the last real sync,
    /// except the names of new `.log` files.
    LostFsync,
    /// Bits flip in data at rest.
    BitRot {
        /// The extension or full name of the file to damage.
        file: String,
        /// The number of bits to flip, at least 1. All are in the same file.
        bits: u32,
    },
    /// The next write to a `.log` file lands elsewhere in a `.log` file in the same folder. It overwrites the
    /// data there and leaves zeros at the intended position.
    MisdirectedWrite,
    /// A file disappears. A process that has it open can keep using it until the process dies.
    FileLost {
        /// The extension or full name of the file to lose. `*` loses all files at once, as if the device had
        /// been replaced.
        file: String,
    },
}

/// The set of disk operations that fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FailingOps {
    /// Opening, reading and listing.
    pub read: bool,
    /// Creating, appending, truncating, renaming and removing.
    pub write: bool,
    /// Syncs of files and of folders.
    pub sync: bool,
}

impl FailingOps {
    /// All operations fail.
    pub const ALL: FailingOps = FailingOps { read: true, write: true, sync: true };
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Op {
    Read,
    Write,
    Sync,
}

impl FailingOps {
    pub(super) fn contain(self, op: Op) -> bool {
        match op {
            Op::Read => self.read,
            Op::Write => self.write,
            Op::Sync => self.sync,
        }
    }
}

impl DiskPart {
    /// Returns the folder name, or `None` for the whole disk.
    pub fn folder(&self) -> Option<String> {
        match self {
            DiskPart::Everything => None,
            DiskPart::LogDir(name) => Some(name.clone()),
            DiskPart::Partition(tp) => Some(tp.to_string()),
        }
    }

    /// Returns true if `path` is `folder` or lies inside it.
    pub(super) fn has(folder: Option<&str>, path: &str) -> bool {
        folder.is_none_or(|folder| path.split('/').any(|name| name == folder))
    }
}

impl DiskFault {
    /// Returns true for one-off faults, which need no healing.
    pub fn is_instant(&self) -> bool {
        match self {
            DiskFault::Error(_) | DiskFault::Full(_) | DiskFault::TornWrite | DiskFault::LostFsync => false,
            DiskFault::BitRot { .. } | DiskFault::MisdirectedWrite | DiskFault::FileLost { .. } => true,
        }
    }
}

impl fmt::Display for DiskPart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DiskPart::Everything => f.write_str("the disk"),
            DiskPart::LogDir(name) => write!(f, "log directory {name}"),
            DiskPart::Partition(tp) => write!(f, "the files of {tp}"),
        }
    }
}
