//! A file that a command maps into its memory.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};
use std::process;
use std::sync::atomic::{AtomicU64, Ordering};

/// Has a name of its own, so that clocks can share a folder. Dropping it removes it.
pub(crate) struct SharedFile {
    file: File,
    path: PathBuf,
}

impl SharedFile {
    pub(crate) fn create(folder: &Path, extension: &str, content: &[u8]) -> io::Result<SharedFile> {
        static COUNT: AtomicU64 = AtomicU64::new(0);

        loop {
            let number = COUNT.fetch_add(1, Ordering::Relaxed);
            let path = folder.join(format!("clock-{}-{number}.{extension}", process::id()));
            let mut shared = match File::create_new(&path) {
                Err(error) if error.kind() == ErrorKind::AlreadyExists => continue,
                file => SharedFile { file: file?, path },
            };

            shared.file.write_all(content)?;
            return Ok(shared);
        }
    }

    pub(crate) fn file(&self) -> &File {
        &self.file
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// A path for `LD_PRELOAD`, which cannot escape the characters that are special to it.
    pub(crate) fn loadable_path(&self) -> PathBuf {
        if self.path.to_string_lossy().contains([' ', ':', '$']) {
            format!("/proc/{}/fd/{}", process::id(), self.file.as_raw_fd()).into()
        } else {
            self.path.clone()
        }
    }
}

impl Drop for SharedFile {
    fn drop(&mut self) {
        // The folder may be gone already.
        fs::remove_file(&self.path).ok();
    }
}
