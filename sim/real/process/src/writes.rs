//! Trial's side of `preload/writes.c`, which finds a command's writes to anything but Kafka.

use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

use crate::Launch;
use crate::clock::SharedFile;

const LIBRARY: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/writes.so"));

// The layout of `page` in `preload/writes.c`.
const AIMED_KIND: u64 = 0;
const IS_AFTER: u64 = 1;
const IS_HELD: u64 = 2;
const COUNTDOWN: u64 = 4;
const COUNTS: u64 = 8;
const PORT: u64 = 20;
const FILE: u64 = 24;
const IGNORED_PORTS: usize = 512;

/// The destination of a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteKind {
    /// A transaction of SQLite, or a message on a connection that the command opened and that is not HTTP.
    Database,
    /// A request or a part of one, on a connection that began with an HTTP method or with TLS.
    Http,
    /// Any other write to a regular file, or a rename.
    File,
}

impl WriteKind {
    /// All kinds, in the order of [`WriteWatch::counts`].
    pub const ALL: [WriteKind; 3] = [WriteKind::Database, WriteKind::Http, WriteKind::File];
}

/// The write at which a command is held.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WriteAim {
    /// The kind that counts.
    pub kind: WriteKind,
    /// Its number among the coming ones, from 1.
    pub nth: u32,
    /// Holds after the write if true, and otherwise before it.
    pub is_after: bool,
}

/// Counts the writes of one command, and can hold it at one of them.
///
/// # Limits
///
/// It sees only calls of libc's own functions. So it misses Go programs, static binaries, C's `fwrite`, `io_uring` and
/// files that are mapped into memory. It does not read a database's protocol, so a query counts as a write too.
pub struct WriteWatch {
    _library: SharedFile,
    page: SharedFile,
}

impl WriteWatch {
    /// Makes `launch` load the library, whose files go to `folder`. Returns `None` on systems that have none.
    pub fn attach(
        launch: &mut Launch,
        folder: &Path,
        ignored_ports: &[u16],
    ) -> io::Result<Option<WriteWatch>> {
        if LIBRARY.is_empty() {
            return Ok(None);
        }

        let mut content = vec![0; IGNORED_PORTS + (1 << 13)];
        for port in ignored_ports {
            content[IGNORED_PORTS + usize::from(port / 8)] |= 1 << (port % 8);
        }
        let folder = std::path::absolute(folder)?;
        let page = SharedFile::create(&folder, "writes", &content)?;
        let library = SharedFile::create(&folder, "so", LIBRARY)?;

        launch.preload(&library.loadable_path());
        launch.env.push(("TRIAL_WRITES".into(), page.path().into()));
        Ok(Some(WriteWatch { _library: library, page }))
    }

    /// Counts the writes so far, by kind.
    pub fn counts(&self) -> [u32; 3] {
        [0, 4, 8].map(|offset| u32::from_ne_bytes(self.read(COUNTS + offset)))
    }

    /// Holds the command at a write. No thread of it can write anything then, not even to Kafka. This works once.
    pub fn hold_at(&self, aim: WriteAim) -> io::Result<()> {
        let page = self.page.file();
        page.write_all_at(&aim.nth.to_ne_bytes(), COUNTDOWN)?;
        page.write_all_at(&[aim.is_after.into()], IS_AFTER)?;
        page.write_all_at(&[aim.kind as u8 + 1], AIMED_KIND)
    }

    /// Names the file or the port of that write, once the command has reached it.
    pub fn held_at(&self) -> Option<String> {
        if self.read(IS_HELD) == [0] {
            return None;
        }

        let bytes: [u8; IGNORED_PORTS - FILE as usize] = self.read(FILE);
        let path = String::from_utf8_lossy(&bytes);
        let name = path.trim_end_matches('\0').rsplit('/').next().unwrap_or_default();
        Some(match u32::from_ne_bytes(self.read(PORT)) {
            // With a write-ahead log, SQLite locks a file beside the database.
            _ if !path.starts_with("socket:") => name.trim_end_matches("-shm").to_owned(),
            0 => "a Unix socket".to_owned(),
            port => format!("port {port}"),
        })
    }

    /// Lets the command go on, or calls the hold off.
    pub fn release(&self) -> io::Result<()> {
        self.page.file().write_all_at(&[0], AIMED_KIND)
    }

    fn read<const N: usize>(&self, offset: u64) -> [u8; N] {
        let mut bytes = [0; N];
        // Zeros say that nothing has happened.
        self.page.file().read_exact_at(&mut bytes, offset).ok();
        bytes
    }
}
