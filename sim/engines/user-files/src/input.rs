//! Remembers the files that this process reads, so that no output replaces one under any name.

use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::sync::Mutex;

use trial_sorted::SortedSet;

/// A file's device, inode and time of change. The time tells it from a later file that reuses the inode.
type Identity = (u64, u64, i64, i64);

/// Scenarios, configs and projects name further files, so only their readers know all inputs.
static INPUTS: Mutex<SortedSet<Identity>> = Mutex::new(SortedSet::new());

/// Like [`File::open`], and protects the file.
pub fn open(path: &Path) -> io::Result<File> {
    protect(path);
    File::open(path)
}

/// Like [`fs::read`], and protects the file.
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    protect(path);
    fs::read(path)
}

/// Keeps every output away from this file, if it is one.
pub fn protect(path: &Path) {
    INPUTS.lock().expect("no holder panics").extend(identity(path));
}

pub(crate) fn is_protected(path: &Path) -> bool {
    identity(path).is_some_and(|file| INPUTS.lock().expect("no holder panics").contains(&file))
}

#[cfg(unix)]
fn identity(path: &Path) -> Option<Identity> {
    use std::os::unix::fs::MetadataExt;

    let file = path.metadata().ok().filter(fs::Metadata::is_file)?;
    Some((file.dev(), file.ino(), file.mtime(), file.mtime_nsec()))
}

/// A browser has no files.
#[cfg(not(unix))]
fn identity(_: &Path) -> Option<Identity> {
    None
}
