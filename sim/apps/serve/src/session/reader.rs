//! Reads and validates session files.

use std::io::{self, Read};

use bytes::Bytes;
use trial_sockets::edge::socket::REQUEST_MAX;

use super::entry::SessionEntry;
use super::{MAGIC, VERSION};

/// Maximum payload size: the largest request plus its entry fields.
const PAYLOAD_MAX: usize = REQUEST_MAX + 64;

/// A failure to read a session file.
#[derive(Debug, thiserror::Error)]
pub enum SessionReadError {
    /// An I/O error.
    #[error(transparent)]
    Read(#[from] io::Error),
    /// The file is not a session file.
    #[error(
        "not a recorded session; `trial serve --record FILE` writes one, and `trial run` takes a scenario"
    )]
    NoSession,
    /// The format version is not supported.
    #[error(
        "unsupported session format version {found}; replay it with the version of Trial that recorded it"
    )]
    Version {
        /// The file's version.
        found: u32,
    },
    /// An entry is corrupt or truncated.
    #[error("damaged at byte {offset}: {what}")]
    Damaged {
        /// Byte offset of the entry.
        offset: u64,
        /// The problem.
        what: &'static str,
    },
}

/// Reads a session file one entry at a time.
#[derive(Debug)]
pub struct SessionReader<R> {
    input: R,
    /// Bytes read so far.
    offset: u64,
    version: u32,
    header: String,
}

impl<R: Read> SessionReader<R> {
    /// Checks the format and reads the header.
    ///
    /// # Errors
    /// [`SessionReadError`]; nothing can be replayed.
    pub fn open(mut input: R) -> Result<SessionReader<R>, SessionReadError> {
        let mut start = Vec::new();
        (&mut input).take((MAGIC.len() + 4) as u64).read_to_end(&mut start)?;
        let Some((MAGIC, version)) = start.split_first_chunk() else {
            return Err(SessionReadError::NoSession);
        };
        let Ok(version) = version.try_into().map(u32::from_be_bytes) else {
            return Err(SessionReadError::Damaged {
                offset: MAGIC.len() as u64,
                what: "the file is truncated",
            });
        };
        if !(1..=VERSION).contains(&version) {
            return Err(SessionReadError::Version { found: version });
        }
        let mut session = SessionReader { input, offset: start.len() as u64, version, header: String::new() };
        let offset = session.offset;
        match session.next()? {
            Some(SessionEntry::Header(header)) => session.header = header,
            Some(_) => {
                return Err(SessionReadError::Damaged { offset, what: "the header is not the first entry" });
            }
            None => {
                return Err(SessionReadError::Damaged { offset, what: "the file ends before its header" });
            }
        }
        Ok(session)
    }

    /// The version of the file's format.
    pub fn version(&self) -> u32 {
        self.version
    }

    /// The cluster description.
    pub fn header(&self) -> &str {
        &self.header
    }

    /// Bytes read so far.
    pub fn offset(&self) -> u64 {
        self.offset
    }

    /// Reads the next entry, or `None` at the end of the file.
    ///
    /// # Errors
    /// [`SessionReadError::Damaged`] or [`SessionReadError::Read`]. The rest of the file is then unreadable.
    #[allow(clippy::should_implement_trait, reason = "fallible, and cannot continue after an error")]
    pub fn next(&mut self) -> Result<Option<SessionEntry>, SessionReadError> {
        let offset = self.offset;
        let damaged = |what| Err(SessionReadError::Damaged { offset, what });
        let prefix = self.take(8)?;
        if prefix.is_empty() {
            return Ok(None);
        }
        let Some((length, crc)) = prefix.split_first_chunk() else {
            return damaged("the file ends within an entry");
        };
        let Ok(crc) = crc.try_into().map(u32::from_be_bytes) else {
            return damaged("the file ends within an entry");
        };
        let length = u32::from_be_bytes(*length) as usize;
        if length > PAYLOAD_MAX {
            return damaged("the entry's length is too large");
        }
        let payload = self.take(length)?;
        if payload.len() < length {
            return damaged("the file ends within an entry");
        }
        if crc32c::crc32c(&payload) != crc {
            return damaged("the entry's checksum is wrong");
        }
        match SessionEntry::decode(Bytes::from(payload)) {
            Some(entry) => Ok(Some(entry)),
            None => damaged("the entry is malformed"),
        }
    }

    /// Reads up to `length` bytes. Does not preallocate, since the length may be corrupt.
    fn take(&mut self, length: usize) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        (&mut self.input).take(length as u64).read_to_end(&mut bytes)?;
        self.offset += bytes.len() as u64;
        Ok(bytes)
    }
}
