//! A node's synchronous disk interface. Files can be appended to, truncated, renamed and removed, but not
//! overwritten.

use bytes::Bytes;

use crate::Swap;

/// The lowest `least` for which [`Disk::read_some`] returns the same with and without swap space, in bytes.
pub const PARTIAL_READ_MIN: u64 = 256 << 10;

/// An open file of one node. Valid until it is closed or the node restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FileId(pub u32);

/// A disk operation failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DiskError {
    /// No such file or folder.
    #[error("{path}: no such file or folder")]
    NotFound {
        /// The path, relative to the node's data folder.
        path: String,
    },
    /// The device failed (EIO) or is full (ENOSPC), or the OS rejected the operation.
    #[error("{path}: {what}")]
    Failed {
        /// The path, relative to the node's data folder.
        path: String,
        /// A description of the failure.
        what: String,
    },
    /// The device returned corrupt data.
    #[error("{path}: {what}")]
    Corrupt {
        /// The folder of the partition, relative to the node's data folder.
        path: String,
        /// A description of the corruption.
        what: String,
    },
    /// A read reached past the end of the file.
    #[error("{path}: read of {len} bytes at {position}, but the file has {file_len}")]
    PastEnd {
        /// The path, relative to the node's data folder.
        path: String,
        /// The start position of the read.
        position: u64,
        /// The number of bytes requested.
        len: u64,
        /// The file's length in bytes.
        file_len: u64,
    },
}

/// The operating system's words for a full device.
const NO_SPACE: &str = "no space left on device (ENOSPC)";

impl DiskError {
    /// Describes a write that found no room.
    pub fn full(path: &str) -> DiskError {
        DiskError::Failed { path: path.to_owned(), what: NO_SPACE.to_owned() }
    }

    /// Returns true for an error from [`DiskError::full`].
    pub fn is_full(&self) -> bool {
        matches!(self, DiskError::Failed { what, .. } if what == NO_SPACE)
    }

    /// The affected file or folder, relative to the node's data folder. Starts with the log directory if the
    /// node has several.
    pub fn path(&self) -> &str {
        match self {
            DiskError::NotFound { path }
            | DiskError::Failed { path, .. }
            | DiskError::Corrupt { path, .. }
            | DiskError::PastEnd { path, .. } => path,
        }
    }
}

/// One node's data folder.
///
/// Paths are relative and separated by `/`. Folders are created implicitly with their first file. Every
/// operation returns immediately, and the driver accounts for its cost. Unsynced writes survive a process
/// crash, but a power loss may drop some or all of them. A rename or removal is durable once its folder is
/// synced.
pub trait Disk {
    /// Opens `path` for reading, appending and truncating. If `create` is set, a missing file is created
    /// empty.
    ///
    /// # Errors
    /// [`DiskError::NotFound`] if the file is missing and `create` is false.
    fn open(&mut self, path: &str, create: bool) -> Result<FileId, DiskError>;

    /// Closes a file without syncing it.
    fn close(&mut self, file: FileId);

    /// The length of an open file in bytes.
    fn len(&self, file: FileId) -> u64;

    /// Appends the chunks, in order, as one write.
    ///
    /// # Errors
    /// [`DiskError::Failed`]; the file is then unchanged or holds a prefix of the write.
    fn append(&mut self, file: FileId, chunks: &[Bytes]) -> Result<(), DiskError>;

    /// Reads exactly `len` bytes at `position`, without copying if possible.
    ///
    /// # Errors
    /// [`DiskError::PastEnd`] or [`DiskError::Failed`].
    fn read(&mut self, file: FileId, position: u64, len: u64) -> Result<Bytes, DiskError>;

    /// Reads between `least` and `most` bytes at `position`. Returns fewer than `most` only to avoid a copy.
    ///
    /// # Errors
    /// Same as a [`Disk::read`] of `most` bytes.
    fn read_some(&mut self, file: FileId, position: u64, least: u64, most: u64) -> Result<Bytes, DiskError> {
        assert!(least <= most, "at least {least} and at most {most} bytes");
        self.read(file, position, most)
    }

    /// Like [`Disk::read`], but copies into `out`. Meant for small, short-lived reads.
    ///
    /// # Errors
    /// Same as [`Disk::read`].
    fn read_into(&mut self, file: FileId, position: u64, out: &mut [u8]) -> Result<(), DiskError> {
        let bytes = self.read(file, position, out.len() as u64)?;
        out.copy_from_slice(&bytes);
        Ok(())
    }

    /// Returns true if everything from `position` on was written since boot and is still in the page cache,
    /// so the device cannot have corrupted it. Never returns a false positive.
    fn is_cached(&self, file: FileId, position: u64) -> bool {
        let _unknown = (file, position);
        false
    }

    /// The machine's swap space, if it has any.
    fn swap(&self) -> Option<&Swap> {
        None
    }

    /// Truncates the file to `len` bytes, which must not exceed its length.
    ///
    /// # Errors
    /// [`DiskError::Failed`].
    fn truncate(&mut self, file: FileId, len: u64) -> Result<(), DiskError>;

    /// Makes the content and length of an open file durable.
    ///
    /// # Errors
    /// [`DiskError::Failed`].
    fn sync(&mut self, file: FileId) -> Result<(), DiskError>;

    /// Renames a file or a folder, replacing a file that has the new name. Open files stay open.
    ///
    /// # Errors
    /// [`DiskError::NotFound`] or [`DiskError::Failed`].
    fn rename(&mut self, from: &str, to: &str) -> Result<(), DiskError>;

    /// Removes a file, or a folder recursively. Open handles to removed files must not be used again.
    ///
    /// # Errors
    /// [`DiskError::NotFound`] or [`DiskError::Failed`].
    fn remove(&mut self, path: &str) -> Result<(), DiskError>;

    /// Returns the sorted names of the entries directly in `folder` (`""` is the data folder). A missing
    /// folder counts as empty.
    ///
    /// # Errors
    /// [`DiskError::Failed`].
    fn list(&mut self, folder: &str) -> Result<Vec<String>, DiskError>;

    /// Makes creations, renames and removals directly in `folder` durable.
    ///
    /// # Errors
    /// [`DiskError::Failed`].
    fn sync_folder(&mut self, folder: &str) -> Result<(), DiskError>;
}

/// Returns the path of `name` in the log directory `dir`.
pub fn path_in(dir: &str, name: &str) -> String {
    if dir.is_empty() { name.to_owned() } else { format!("{dir}/{name}") }
}
