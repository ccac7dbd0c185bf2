//! The folder `turns` in the working directory of a process, which has its sockets.

use std::fmt::Display;
use std::fs::{self, File};
use std::io;
use std::net::Ipv4Addr;
use std::os::fd::AsRawFd;
use std::os::unix::net::UnixListener;
use std::path::{Path, PathBuf};

/// The meeting place of Trial and the processes of one host. Their TCP port N is the Unix socket of that name.
pub struct TurnFolder {
    folder: File,
}

impl TurnFolder {
    /// Opens or creates it in the working directory `home`.
    pub fn open(home: &Path) -> io::Result<TurnFolder> {
        let path = home.join("turns");
        fs::create_dir_all(&path)?;
        Ok(TurnFolder { folder: File::open(path)? })
    }

    /// Returns a path that is short enough for a socket's address, wherever the folder is.
    pub fn path(&self, name: impl Display) -> PathBuf {
        format!("/proc/self/fd/{}/{name}", self.folder.as_raw_fd()).into()
    }

    /// Returns a listener that never blocks.
    pub fn listen(&self, name: impl Display) -> io::Result<UnixListener> {
        let path = self.path(name);
        // If an earlier listener's file stays, binding fails.
        fs::remove_file(&path).ok();
        let listener = UnixListener::bind(path)?;
        listener.set_nonblocking(true)?;
        Ok(listener)
    }

    /// Gives a name its address, for the processes' look-ups. They reach its ports at the sockets `ADDRESS:PORT`.
    pub fn add_host(&self, name: &str, address: Ipv4Addr) -> io::Result<()> {
        std::os::unix::fs::symlink(address.to_string(), self.path(format!("host-{name}")))
    }

    /// Returns the path by which another process finds it.
    pub(super) fn real_path(&self) -> io::Result<PathBuf> {
        fs::canonicalize(self.path(""))
    }

    pub(super) fn create_file(&self, name: &str, content: &[u8]) -> io::Result<File> {
        fs::write(self.path(name), content)?;
        File::options().read(true).write(true).open(self.path(name))
    }
}
