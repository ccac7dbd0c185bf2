//! The keeper's own process, which appends the parts' lines to one file.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::{STALE, random_id};

const LINES: &str = "parts.log";
const ID: &str = "id";
const LINE_BYTES_MAX: u64 = 64 << 20;

/// The results of one Job. A line may be there twice.
pub struct Store {
    key: String,
    /// It changes if the folder is lost, which makes the parts send everything again.
    id: String,
    state: Mutex<State>,
}

struct State {
    file: File,
    heard_at: Instant,
}

impl Store {
    /// Opens or creates the store in `folder`, and serves the parts that have `key` in the background.
    pub fn serve(folder: &Path, key: &str, listener: TcpListener) -> io::Result<Arc<Store>> {
        let id = match fs::read_to_string(folder.join(ID)) {
            Ok(id) if !id.is_empty() => id,
            _ => {
                let id = random_id();
                fs::write(folder.join(ID), &id)?;
                id
            }
        };
        let file = File::options().create(true).append(true).open(folder.join(LINES))?;
        let state = Mutex::new(State { file, heard_at: Instant::now() });
        let store = Arc::new(Store { key: format!("{key}\n"), id, state });

        let serving = store.clone();
        std::thread::Builder::new().spawn(move || {
            for stream in listener.incoming().flatten() {
                let store = serving.clone();
                // After any error, the part tries again and warns the user.
                std::thread::Builder::new().spawn(move || store.receive(&stream)).ok();
            }
        })?;
        Ok(store)
    }

    /// The time since a part last called.
    pub fn idle(&self) -> Duration {
        self.state().heard_at.elapsed()
    }

    /// Copies the lines in `folder` from a byte `offset` on. The last one may be unfinished.
    pub fn read(folder: &Path, offset: u64, out: &mut dyn Write) -> io::Result<()> {
        let mut file = File::open(folder.join(LINES))?;
        file.seek(SeekFrom::Start(offset))?;
        io::copy(&mut file, out)?;
        out.flush()
    }

    fn receive(&self, mut stream: &TcpStream) -> io::Result<()> {
        stream.set_read_timeout(Some(STALE))?;
        let mut input = BufReader::new(stream);
        let mut key = vec![0; self.key.len()];
        input.read_exact(&mut key)?;
        if key != self.key.as_bytes() {
            return Ok(());
        }
        self.state().heard_at = Instant::now();
        stream.write_all(format!("{}\n", self.id).as_bytes())?;

        loop {
            // A crash or a full disk may have left half a line in the file.
            let mut line = vec![b'\n'];
            if input.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line)? == 0
                || !line.ends_with(b"\n")
            {
                return Ok(());
            }
            match self.append(&line) {
                Ok(()) => stream.write_all(b"\n")?,
                Err(error) => return writeln!(stream, "{error}"),
            }
        }
    }

    fn append(&self, line: &[u8]) -> io::Result<()> {
        let file = &mut self.state().file;
        file.write_all(line)?;
        file.sync_data()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
