//! Writes session files on a background thread.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::sync::mpsc::{Receiver, SyncSender, TryRecvError, sync_channel};
use std::thread::JoinHandle;

use super::entry::SessionEntry;
use super::{MAGIC, VERSION};

/// Maximum number of queued batches. The caller blocks if the disk falls further behind.
const WAITING_MAX: usize = 64;
/// Write buffer size.
const BUFFER: usize = 256 << 10;

/// Appends entries to a session file, flushing to the OS whenever its queue is empty.
#[derive(Debug)]
pub struct Journal {
    /// `None` once closed.
    entries: Option<SyncSender<Vec<SessionEntry>>>,
    writing: Option<JoinHandle<io::Result<()>>>,
}

impl Journal {
    /// Creates or truncates the file and writes `header`, which describes the cluster.
    ///
    /// # Errors
    /// Any I/O error.
    #[allow(
        clippy::disallowed_methods,
        reason = "a driver may have threads; the cluster never sees this one"
    )]
    pub fn create(file: &Path, header: String) -> io::Result<Journal> {
        let mut out = BufWriter::with_capacity(BUFFER, File::create(file)?);
        out.write_all(MAGIC)?;
        out.write_all(&VERSION.to_be_bytes())?;
        put(SessionEntry::Header(header), &mut Vec::new(), &mut out)?;
        out.flush()?;
        let (entries, waiting) = sync_channel(WAITING_MAX);
        let writing = std::thread::Builder::new().name("journal".to_owned());
        let writing = writing.spawn(move || write(&waiting, &mut out))?;
        Ok(Journal { entries: Some(entries), writing: Some(writing) })
    }

    /// Queues entries for writing. Returns false after a write error; [`Journal::close`] returns the cause.
    #[must_use]
    pub fn put(&self, entries: Vec<SessionEntry>) -> bool {
        self.entries.as_ref().is_some_and(|journal| journal.send(entries).is_ok())
    }

    /// Waits until all entries are written.
    ///
    /// # Errors
    /// The first write error. The file keeps everything before it.
    pub fn close(mut self) -> io::Result<()> {
        self.end()
    }

    fn end(&mut self) -> io::Result<()> {
        self.entries = None;
        self.writing.take().map_or(Ok(()), |writing| writing.join().expect("the thread does not panic"))
    }
}

/// Flushes the journal, so that an aborted session is recorded up to its last input.
impl Drop for Journal {
    fn drop(&mut self) {
        // Callers that need the error use `close`.
        drop(self.end());
    }
}

fn write(waiting: &Receiver<Vec<SessionEntry>>, out: &mut BufWriter<File>) -> io::Result<()> {
    let mut scratch = Vec::new();
    loop {
        let entries = match waiting.try_recv() {
            Ok(entries) => entries,
            Err(TryRecvError::Empty) => {
                out.flush()?;
                match waiting.recv() {
                    Ok(entries) => entries,
                    Err(_) => return Ok(()),
                }
            }
            Err(TryRecvError::Disconnected) => return out.flush(),
        };
        for entry in entries {
            put(entry, &mut scratch, out)?;
        }
    }
}

/// Writes one entry.
pub(super) fn put(entry: SessionEntry, scratch: &mut Vec<u8>, out: &mut impl Write) -> io::Result<()> {
    scratch.clear();
    let frame = entry.encode(scratch);
    let length = u32::try_from(scratch.len() + frame.len()).map_err(io::Error::other)?;
    let crc = crc32c::crc32c_append(crc32c::crc32c(scratch), &frame);
    out.write_all(&length.to_be_bytes())?;
    out.write_all(&crc.to_be_bytes())?;
    out.write_all(scratch)?;
    out.write_all(&frame)
}
