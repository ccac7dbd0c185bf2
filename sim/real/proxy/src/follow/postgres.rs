//! Follows PostgreSQL's protocol 3. An exchange is a Query, or the extended messages up to a Sync or Flush.

use std::mem;

use bytes::{Buf, BytesMut};
use trial_sorted::SortedMap;

use super::sql::{self, Dialect, Effect};
use super::{Follower, Request, Stage, TLS_HANDSHAKE, aim, array, find};
use crate::trouble::Cause;

const CANCEL_REQUEST: u32 = 80_877_102;
const SSL_REQUEST: u32 = 80_877_103;
const GSSENC_REQUEST: u32 = 80_877_104;
const LOGIN_BYTES_MAX: usize = 1 << 16;
const MESSAGE_BYTES_MAX: usize = 1 << 30;

#[derive(Default)]
pub(super) struct Postgres {
    stage: Stage,
    has_backslash_escapes: bool,
    reads_clock: bool,
    statements: SortedMap<Vec<u8>, Effect>,
    /// The texts of the prepared statements, and that of the latest statement.
    texts: SortedMap<Vec<u8>, Vec<u8>>,
    text: Vec<u8>,
    portals: SortedMap<Vec<u8>, Effect>,
    transaction: Transaction,
    batch: Batch,
    /// The extended messages that the server has yet to answer.
    owed: usize,
    /// The server owes a ReadyForQuery, or the next step of the login.
    owes_ready: bool,
    /// After an error, the server ignores all messages up to a Sync.
    is_skipping: bool,
    /// A Query is running. If it is a COPY, the end of the rows takes the place of a Sync.
    is_in_query: bool,
    /// The server has asked for the rows of a COPY, and none has come yet.
    awaits_first_rows: bool,
}

/// The messages of an exchange that is not yet whole.
#[derive(Default)]
struct Batch {
    bytes: BytesMut,
    answers: usize,
    is_commit: bool,
    writes: bool,
    starts_upload: bool,
}

#[derive(Default)]
struct Transaction {
    is_explicit: bool,
    has_written: bool,
    has_failed: bool,
}

impl Follower for Postgres {
    fn request(&mut self, input: &mut BytesMut) -> Result<Option<Request>, Cause> {
        if matches!(self.stage, Stage::Opening | Stage::DeniedTls) {
            return self.open(input);
        }

        while !self.is_waiting()
            && let Some(length) = message_length(input, MESSAGE_BYTES_MAX, Cause::ForeignApplication)?
        {
            let message = input.split_to(length);
            let ends_batch = self.note_request(message[0], &message[5..]);
            self.batch.bytes.unsplit(message);

            if ends_batch {
                let batch = mem::take(&mut self.batch);
                self.owed = if self.is_skipping { 0 } else { batch.answers };
                return Ok(Some(Request::new(batch.bytes, aim(batch.is_commit, batch.writes))));
            }
        }
        Ok(None)
    }

    fn response(&mut self, input: &mut BytesMut) -> Result<Option<BytesMut>, Cause> {
        let is_working = self.stage == Stage::Working;
        // The first five bytes of a MySQL greeting can pass for a header, so the sixth is checked too.
        let fits_login =
            |start: [u8; 6]| matches!(start, [b'R' | b'v', .., 0] | [b'E' | b'N', .., b'A'..=b'Z']);
        if !is_working && !array(input, 0).is_none_or(fits_login) {
            return Err(Cause::ForeignServer);
        }
        let limit = if is_working { MESSAGE_BYTES_MAX } else { LOGIN_BYTES_MAX };
        let Some(length) = message_length(input, limit, Cause::ForeignServer)? else { return Ok(None) };

        match (input[0], &input[5..length]) {
            (b'R', [0, 0, 0, 0]) => self.stage = Stage::Working,
            // SASLFinal is the only other step of a login that the client does not answer.
            (b'R', body) => self.owes_ready = body.starts_with(&[0, 0, 0, 12]),
            (b'E', body) if !is_working && demands_tls(body) => return Err(Cause::ServerDemandsTls),
            (b'E', _) => {
                self.owed = 0;
                self.is_skipping = true;
                self.transaction.has_failed = true;
            }
            (b'Z', status) => self.note_ready(status),
            // The client sends rows now, and the server ignores a Sync that it has already got.
            (kind @ (b'G' | b'W'), _) => {
                self.awaits_first_rows = kind == b'G';
                self.owed = 0;
                self.owes_ready = false;
            }
            (b'1' | b'2' | b'3' | b'T' | b'n' | b'C' | b'I' | b's', _) => {
                self.owed = self.owed.saturating_sub(1)
            }
            (b'S', body) => {
                if let Some(value) = body.strip_prefix(b"standard_conforming_strings\0") {
                    self.has_backslash_escapes = value == b"off\0";
                }
            }
            _ => {}
        }
        Ok(Some(input.split_to(length)))
    }

    fn is_waiting(&self) -> bool {
        self.owes_ready || self.owed > 0
    }

    fn stage(&self) -> Stage {
        self.stage
    }

    fn is_in_transaction(&self) -> bool {
        self.transaction.is_explicit
    }

    fn statement(&self) -> &[u8] {
        &self.text
    }

    /// A description of rows has the id of their table, and an error may have that of a process.
    fn essence<'a>(&self, piece: &'a [u8]) -> &'a [u8] {
        if b"DCd".contains(&piece[0]) { piece } else { &piece[..1] }
    }

    fn reads_clock(&self) -> bool {
        self.reads_clock
    }
}

impl Postgres {
    fn open(&mut self, input: &mut BytesMut) -> Result<Option<Request>, Cause> {
        if input.starts_with(TLS_HANDSHAKE) {
            return Err(Cause::ApplicationDemandsTls);
        }
        let (Some(length), Some(code)) = (array(input, 0), array(input, 4)) else { return Ok(None) };
        let length = u32::from_be_bytes(length) as usize;
        let code = u32::from_be_bytes(code);
        if !(8..LOGIN_BYTES_MAX).contains(&length) {
            return Err(Cause::ForeignApplication);
        }
        if input.len() < length {
            return Ok(None);
        }

        if code == SSL_REQUEST || code == GSSENC_REQUEST {
            input.advance(length);
            self.stage = Stage::DeniedTls;
            return Ok(Some(Request::Answered(b"N")));
        }
        self.stage = Stage::LoggingIn;
        self.owes_ready = code != CANCEL_REQUEST;
        Ok(Some(Request::Plain(input.split_to(length))))
    }

    /// Returns true if the message ends its batch.
    fn note_request(&mut self, kind: u8, body: &[u8]) -> bool {
        let mut strings = body.split(|&byte| byte == 0);
        let mut string = || strings.next().unwrap_or_default();

        match kind {
            b'P' => {
                let name = string().to_vec();
                let effect = self.read(string()).first().copied().unwrap_or_default();
                self.texts.insert(name.clone(), self.text.clone());
                self.statements.insert(name, effect);
            }
            b'B' => {
                let name = string().to_vec();
                let statement = string();
                self.text = self.texts.get(statement).cloned().unwrap_or_default();
                self.portals.insert(name, self.statements.get(statement).copied().unwrap_or_default());
            }
            b'E' => self.run(self.portals.get(string()).copied().unwrap_or_default()),
            b'C' => {
                if let Some(name) = string().strip_prefix(b"S") {
                    self.statements.remove(name);
                    self.texts.remove(name);
                }
            }
            b'Q' => {
                for effect in self.read(string()) {
                    self.run(effect);
                }
                self.is_in_query = true;
                self.sync();
            }
            b'd' => self.batch.writes |= mem::take(&mut self.awaits_first_rows),
            b'c' | b'f' => {
                self.transaction.has_failed |= kind == b'f' && self.transaction.has_written;
                if self.is_in_query {
                    self.sync();
                }
            }
            b'S' | b'F' => self.sync(),
            b'p' => self.owes_ready = true,
            _ => {}
        }

        let is_extended = b"PBDEC".contains(&kind);
        self.batch.answers += usize::from(is_extended);
        !is_extended
    }

    fn read(&mut self, text: &[u8]) -> Vec<Effect> {
        let dialect = Dialect { is_mysql: false, has_backslash_escapes: self.has_backslash_escapes };
        let reading = sql::read(text, dialect);
        self.text = text.to_vec();
        self.reads_clock |= reading.reads_clock;
        reading.effects
    }

    fn run(&mut self, effect: Effect) {
        match effect {
            _ if self.is_skipping => {}
            Effect::Write | Effect::Upload => {
                self.transaction.has_written = true;
                self.batch.writes |= effect == Effect::Write;
                self.batch.starts_upload |= effect == Effect::Upload;
            }
            Effect::Begin => self.transaction.is_explicit = true,
            Effect::Commit => {
                let ended = mem::take(&mut self.transaction);
                self.batch.is_commit |= ended.has_written && !ended.has_failed;
            }
            Effect::CommitPrepared => self.batch.is_commit = true,
            Effect::Rollback => self.transaction = Transaction::default(),
            Effect::RollbackToSavepoint => self.transaction.has_failed = false,
            Effect::None | Effect::Autocommit(_) => {}
        }
    }

    fn sync(&mut self) {
        self.owes_ready = true;
        if !self.transaction.is_explicit && !self.batch.starts_upload {
            self.run(Effect::Commit);
        }
    }

    fn note_ready(&mut self, status: &[u8]) {
        self.owed = 0;
        self.owes_ready = false;
        self.is_skipping = false;
        self.is_in_query = false;
        self.awaits_first_rows = false;

        self.transaction.is_explicit = status != b"I";
        self.transaction.has_failed = status == b"E";
        if status == b"I" {
            self.transaction.has_written = false;
            self.portals.clear();
        }
    }
}

/// Returns the length of the first message, if it is whole.
fn message_length(input: &[u8], limit: usize, malformed: Cause) -> Result<Option<usize>, Cause> {
    match array(input, 1).map(|length| u32::from_be_bytes(length) as usize) {
        Some(length) if !(4..=limit).contains(&length) => Err(malformed),
        Some(length) if length < input.len() => Ok(Some(length + 1)),
        _ => Ok(None),
    }
}

/// The error has no code of its own. These are the words of PostgreSQL from 14 on, of older releases, and of PgBouncer.
fn demands_tls(error: &[u8]) -> bool {
    ["no encryption", "SSL off", "SSL required"].iter().any(|words| find(error, words.as_bytes()).is_some())
}
