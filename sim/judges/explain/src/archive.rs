//! Keeps a recording in a file, so that a new process can look at any instant without reading all of it.
//!
//! The file holds blocks: the run record, the chapters and the table of contents. Its last 8 bytes give the
//! position of that table. Each block has a length and a checksum. Only the build that wrote a file reads it.

use std::io::{self, Read, Seek, SeekFrom, Write};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use trial_node::Time;
use trial_run_record::{RunRecord, TypedFacts};

use crate::state::until;
use crate::{Event, Recording, Roster, State};

/// A saved recording. Every method fails if the file is damaged.
#[derive(Debug)]
pub struct Archive<F> {
    file: F,
    contents: Contents,
}

#[derive(Debug, Serialize, Deserialize)]
struct Contents {
    roster: Roster,
    trace_hash: String,
    /// The time of each chapter's first event, and the chapter's position.
    chapters: Vec<(Time, u64)>,
}

impl<F: Read + Write + Seek> Archive<F> {
    /// Writes a run to an empty file.
    pub fn create(mut file: F, recording: &Recording, record: &RunRecord) -> io::Result<Archive<F>> {
        // Postcard cannot read a record back, because its form skips empty fields.
        write_block(&mut file, &(serde_json::to_string(record)?, record.typed_facts()))?;

        let mut chapters = Vec::new();
        for (state, events) in recording.chapters() {
            chapters.push((events[0].at, write_block(&mut file, &(state, events))?));
        }
        let contents =
            Contents { roster: recording.roster.clone(), trace_hash: record.trace_hash.clone(), chapters };
        let position = write_block(&mut file, &contents)?;
        file.write_all(&position.to_be_bytes())?;
        Ok(Archive { file, contents })
    }

    /// Reads the table of contents.
    pub fn open(mut file: F) -> io::Result<Archive<F>> {
        file.seek(SeekFrom::End(-8))?;
        let position = read_number(&mut file)?;
        Ok(Archive { contents: read_block(&mut file, position)?, file })
    }

    /// The run's hosts, partitions and faults.
    pub fn roster(&self) -> &Roster {
        &self.contents.roster
    }

    /// The run's trace hash.
    pub fn trace_hash(&self) -> &str {
        &self.contents.trace_hash
    }

    /// Returns the state after all events up to and including `at`. This reads one chapter.
    pub fn state_at(&mut self, at: Time) -> io::Result<State> {
        let chapter = self.contents.chapters.iter().rfind(|(first, _)| *first <= at);
        let Some((_, position)) = chapter else { return Ok(State::default()) };
        let (mut state, events): (State, Vec<Event>) = read_block(&mut self.file, *position)?;
        state.apply_all(self.roster(), until(&events, at));
        Ok(state)
    }

    /// Reads the whole run.
    pub fn load(&mut self) -> io::Result<(Recording, RunRecord)> {
        let (json, typed): (String, TypedFacts) = read_block(&mut self.file, 0)?;
        let record = serde_json::from_str::<RunRecord>(&json)?.with_typed_facts(&typed);

        let mut events = Vec::new();
        for (_, position) in &self.contents.chapters {
            events.extend(read_block::<(State, Vec<Event>)>(&mut self.file, *position)?.1);
        }
        Ok((Recording { roster: self.roster().clone(), events }, record))
    }
}

/// Appends a block and returns its position.
fn write_block(file: &mut (impl Write + Seek), value: &impl Serialize) -> io::Result<u64> {
    let position = file.stream_position()?;
    let bytes = postcard::to_vec(value).map_err(io::Error::other)?;
    file.write_all(&(bytes.len() as u64).to_be_bytes())?;
    file.write_all(&u64::from(crc32c::crc32c(&bytes)).to_be_bytes())?;
    file.write_all(&bytes)?;
    Ok(position)
}

fn read_block<T: DeserializeOwned>(file: &mut (impl Read + Seek), position: u64) -> io::Result<T> {
    file.seek(SeekFrom::Start(position))?;
    let length = read_number(file)?;
    let checksum = read_number(file)?;
    let mut bytes = Vec::new();
    file.take(length).read_to_end(&mut bytes)?;
    if u64::from(crc32c::crc32c(&bytes)) != checksum {
        return Err(io::ErrorKind::InvalidData.into());
    }
    postcard::from_bytes(&bytes).map_err(io::Error::other)
}

fn read_number(file: &mut impl Read) -> io::Result<u64> {
    let mut bytes = [0; 8];
    file.read_exact(&mut bytes)?;
    Ok(u64::from_be_bytes(bytes))
}
