//! The lines in which a pod reports. Each is one JSON object, and makes sense without the others, since a node
//! keeps only the end of a long log.

use std::io::{self, Read, Write};
use std::sync::mpsc::Sender;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use flate2::Compression;
use flate2::read::{ZlibDecoder, ZlibEncoder};
use serde::{Deserialize, Serialize};

/// The time between two lines of progress, which also show that the pod is alive.
const HEARTBEAT: Duration = Duration::from_secs(3);
/// The beginning of every line, after anything that a tool puts before it.
const MARK: &str = "{\"trial_job\":";

/// One line.
#[derive(Debug, Serialize, Deserialize)]
pub struct Line {
    /// The Job's name.
    #[serde(rename = "trial_job")]
    pub job: String,
    /// The part, counted from 1.
    pub part: u32,
    /// The number of this pod's lines so far, with this one.
    pub(crate) number: u64,
    /// The news.
    pub event: Event,
}

/// The news in a line.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Event {
    /// A few words for people.
    Progress(String),
    /// Results. They are compressed in the log.
    Data(#[serde(serialize_with = "pack", deserialize_with = "unpack")] String),
    /// An error that a new pod would meet too.
    Failed(String),
    /// The part has sent all its results.
    Ended,
}

impl Line {
    /// Reads a line of a log. Returns `None` for other output, and an error for a line that was cut or changed.
    pub fn parse(text: &str) -> Option<serde_json::Result<Line>> {
        Some(serde_json::from_str(&text[text.find(MARK)?..]))
    }
}

/// Writes a pod's lines to standard output.
#[derive(Clone)]
pub struct PodLog(Arc<Mutex<Written>>);

struct Written {
    last: Line,
    progress: String,
    copies: Option<Sender<String>>,
}

impl PodLog {
    /// Starts the log of a part, counted from 1, and its heartbeat. All other lines also go to `copies`.
    #[allow(clippy::disallowed_methods, reason = "pods run in real time")]
    pub fn start(job: &str, part: u32, copies: Option<Sender<String>>) -> io::Result<PodLog> {
        let last = Line { job: job.to_owned(), part, number: 0, event: Event::Ended };
        let log = PodLog(Arc::new(Mutex::new(Written { last, progress: "starting".to_owned(), copies })));

        let beating = log.clone();
        std::thread::Builder::new().spawn(move || {
            loop {
                let progress = beating.written().progress.clone();
                beating.send(Event::Progress(progress));
                std::thread::sleep(HEARTBEAT);
            }
        })?;
        Ok(log)
    }

    /// Sets the words of the next heartbeats.
    pub fn show(&self, progress: &str) {
        progress.clone_into(&mut self.written().progress);
    }

    /// Writes a line. If that fails, the reader notices the silence.
    pub fn send(&self, event: Event) {
        let Written { last, copies, .. } = &mut *self.written();
        last.number += 1;
        last.event = event;

        let text = serde_json::to_string(last).expect("a line is plain data") + "\n";
        io::stdout().write_all(text.as_bytes()).ok();

        let copies = match last.event {
            Event::Progress(_) => None,
            Event::Data(_) => copies.clone(),
            // Closing the channel tells its receiver that this is the last line.
            Event::Failed(_) | Event::Ended => copies.take(),
        };
        if let Some(copies) = copies {
            copies.send(text).ok();
        }
    }

    fn written(&self) -> MutexGuard<'_, Written> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Serializes text in compressed form.
pub fn pack<S: serde::Serializer>(text: &str, serializer: S) -> Result<S::Ok, S::Error> {
    let mut packed = Vec::new();
    ZlibEncoder::new(text.as_bytes(), Compression::best())
        .read_to_end(&mut packed)
        .map_err(serde::ser::Error::custom)?;
    serializer.serialize_str(&BASE64_STANDARD.encode(packed))
}

/// Undoes [`pack`].
pub fn unpack<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    let packed =
        BASE64_STANDARD.decode(String::deserialize(deserializer)?).map_err(serde::de::Error::custom)?;
    io::read_to_string(ZlibDecoder::new(&packed[..])).map_err(serde::de::Error::custom)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_read_behind_a_prefix_but_not_when_damaged() {
        let line =
            Line { job: "j".to_owned(), part: 2, number: 7, event: Event::Data("résults".to_owned()) };
        let text = serde_json::to_string(&line).unwrap();
        assert_eq!(
            Line::parse(&format!("[pod/j-1/trial] 2027-01-01T00:00:00Z {text}\r")).unwrap().unwrap().event,
            line.event
        );

        let mut changed = text.clone();
        changed.replace_range(text.len() - 16..text.len() - 14, "zz");
        assert!(Line::parse(&changed).unwrap().is_err());
        assert!(Line::parse("note: something").is_none());
    }
}
