//! Takes a part's results to the keeper, without holding up its work.
//!
//! A part that cannot reach the keeper warns after a minute, and works on. At its end, it waits 30 minutes, or 2 if it
//! never reached the keeper.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Seek, SeekFrom, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use super::STALE;

/// The longest time between two calls. A call without lines finds out whether the keeper has lost any.
const PAUSE: Duration = Duration::from_secs(3);
/// The time for which a part that has ended waits for a keeper that it has never reached.
const FIRST_PATIENCE: Duration = Duration::from_secs(120);
/// The same for a keeper that has gone. A volume needs over six minutes to leave a dead node.
const PATIENCE: Duration = Duration::from_secs(1_800);

/// Sends lines to a [`Store`](super::Store), and holds them all in case it loses them.
pub struct Courier {
    pub(super) address: String,
    key: String,
    spool: File,
    /// The id of the store that has the first `confirmed` bytes of the spool.
    store: Option<String>,
    confirmed: u64,
}

impl Courier {
    /// Prepares to call `address`. `spool` is an empty file.
    pub fn new(address: String, key: String, spool: File) -> Courier {
        Courier { address, key, spool, store: None, confirmed: 0 }
    }

    /// Delivers `lines` until their sender is gone and the keeper has them all, or has been away for too long.
    #[allow(clippy::disallowed_methods, reason = "pods run in real time")]
    pub fn run(mut self, lines: &Receiver<String>, warn: &dyn Fn(&io::Error)) -> io::Result<()> {
        let mut reached_at = Some(Instant::now());
        loop {
            let first = lines.recv_timeout(PAUSE);
            if first == Err(RecvTimeoutError::Disconnected) {
                break;
            }
            first.into_iter().chain(lines.try_iter()).try_for_each(|line| self.hold(&line))?;

            match self.deliver() {
                Ok(()) => reached_at = Some(Instant::now()),
                Err(error) if reached_at.take_if(|at| at.elapsed() > 2 * STALE).is_some() => warn(&error),
                Err(_) => {}
            }
        }

        let ended_at = Instant::now();
        loop {
            let patience = if self.store.is_some() { PATIENCE } else { FIRST_PATIENCE };
            match self.deliver() {
                Err(_) if ended_at.elapsed() < patience => std::thread::sleep(PAUSE),
                outcome => return outcome,
            }
        }
    }

    pub(super) fn hold(&mut self, line: &str) -> io::Result<()> {
        self.spool.seek(SeekFrom::End(0))?;
        self.spool.write_all(line.as_bytes())
    }

    pub(super) fn deliver(&mut self) -> io::Result<()> {
        let address = self.address.to_socket_addrs()?.next().ok_or(io::ErrorKind::NotFound)?;
        let stream = TcpStream::connect_timeout(&address, STALE)?;
        stream.set_read_timeout(Some(STALE))?;
        stream.set_write_timeout(Some(STALE))?;
        let mut answers = BufReader::new(&stream).lines();
        let mut ask = |line: &str| {
            (&stream).write_all(format!("{line}\n").as_bytes())?;
            answers.next().unwrap_or_else(|| Err(io::ErrorKind::ConnectionAborted.into()))
        };

        let store = Some(ask(&self.key)?);
        if store != self.store {
            self.store = store;
            self.confirmed = 0;
        }

        self.spool.seek(SeekFrom::Start(self.confirmed))?;
        for line in BufReader::new(&self.spool).lines() {
            let line = line?;
            let refusal = ask(&line)?;
            if !refusal.is_empty() {
                return Err(io::Error::other(refusal));
            }
            self.confirmed += line.len() as u64 + 1;
        }
        Ok(())
    }
}
