//! Follows the log of one pod, across broken connections.

use std::io::{self, BufRead, BufReader, Read};
use std::process::Child;
use std::sync::mpsc::Sender;
use std::time::{Duration, Instant};

use crate::Kubectl;
use crate::kubectl::complaint;
use crate::manifest::CONTAINER;

/// The silence after which a connection is taken for dead, and opened again.
const STALE: Duration = Duration::from_secs(30);
/// The most tries to read the log of a pod that has ended. Its node may be gone.
const LAST_TRIES: u32 = 5;

/// The output of a [`Reading`].
pub enum TailEvent {
    Line(String),
    /// It has ended, with this message or an empty one.
    Closed(String),
}

/// The state of reading one pod's log. Each connection starts at the log's beginning.
#[derive(Default)]
pub struct Tail {
    reading: Option<Reading>,
    /// The number of the last line that was taken.
    pub taken: u64,
    /// The error that ended the last connection.
    pub error: Option<String>,
    last_tries: u32,
}

/// A `kubectl` that prints lines. Dropping it ends the process.
pub struct Reading {
    process: Child,
    heard_at: Instant,
}

impl Tail {
    /// Makes sure that the log is being read, if it may have more.
    pub fn keep_open(
        &mut self,
        kubectl: &Kubectl,
        pod: &str,
        has_ended: bool,
        events: &Sender<(String, TailEvent)>,
    ) -> io::Result<()> {
        match &mut self.reading {
            Some(reading) if reading.heard_at.elapsed() > STALE => return reading.process.kill(),
            None if self.last_tries < LAST_TRIES => self.last_tries += u32::from(has_ended),
            _ => return Ok(()),
        }

        let (name, events) = (pod.to_owned(), events.clone());
        let send = Box::new(move |event| drop(events.send((name.clone(), event))));
        self.reading =
            Some(Reading::start(kubectl, &["logs", "--follow", "--container", CONTAINER, pod], send)?);
        Ok(())
    }

    /// Takes an event of its own connection, and returns its line.
    pub fn take(&mut self, event: TailEvent) -> Option<String> {
        match event {
            TailEvent::Line(line) => {
                self.reading.as_mut()?.heard_at = Instant::now();
                self.error = None;
                Some(line)
            }
            TailEvent::Closed(error) => {
                let is_whole = self.reading.take()?.succeeded();
                self.error = Some(error).filter(|error| !is_whole && !error.is_empty());
                if is_whole && self.last_tries > 0 {
                    self.last_tries = LAST_TRIES;
                }
                None
            }
        }
    }

    pub fn is_open(&self) -> bool {
        self.reading.is_some()
    }

    /// Returns true once the pod has ended and nothing more can be read.
    pub fn is_exhausted(&self) -> bool {
        !self.is_open() && self.last_tries == LAST_TRIES
    }
}

impl Reading {
    pub fn start(
        kubectl: &Kubectl,
        args: &[&str],
        send: Box<dyn Fn(TailEvent) + Send>,
    ) -> io::Result<Reading> {
        let mut process = kubectl.command(args).spawn()?;
        let (stdout, mut stderr) = process.stdout.take().zip(process.stderr.take()).expect("both are piped");
        let reading = Reading { process, heard_at: Instant::now() };

        std::thread::Builder::new().spawn(move || {
            let mut stdout = BufReader::new(stdout);
            let mut line = Vec::new();
            // A broken connection leaves half a line.
            while stdout.read_until(b'\n', &mut line).is_ok() && line.pop() == Some(b'\n') {
                send(TailEvent::Line(String::from_utf8_lossy(&line).into_owned()));
                line.clear();
            }

            let mut said = Vec::new();
            stderr.read_to_end(&mut said).ok();
            send(TailEvent::Closed(complaint(&said)));
        })?;
        Ok(reading)
    }

    /// Waits for the process, which has closed its output.
    pub fn succeeded(mut self) -> bool {
        self.process.wait().is_ok_and(|status| status.success())
    }
}

impl Drop for Reading {
    fn drop(&mut self) {
        self.process.kill().and_then(|()| self.process.wait()).ok();
    }
}
