//! Follows the protocol of MySQL and MariaDB. An exchange is a command with all of its results.

use std::mem;

use bytes::BytesMut;
use trial_sorted::SortedMap;

use super::sql::{self, Dialect, Effect};
use super::{Follower, Request, Stage, aim, array, find};
use crate::Aim;
use crate::trouble::Cause;

const CLIENT_MYSQL: u32 = 1;
const CLIENT_COMPRESS: u32 = 1 << 5;
const CLIENT_SSL: u32 = 1 << 11;
const CLIENT_DEPRECATE_EOF: u32 = 1 << 24;
const CLIENT_OPTIONAL_RESULTSET_METADATA: u32 = 1 << 25;
const CLIENT_ZSTD_COMPRESSION: u32 = 1 << 26;
const CLIENT_QUERY_ATTRIBUTES: u32 = 1 << 27;
/// Optional features that hide or reshape packets. Neither side learns that the other has them.
const HIDDEN: u32 = CLIENT_COMPRESS
    | CLIENT_SSL
    | CLIENT_OPTIONAL_RESULTSET_METADATA
    | CLIENT_ZSTD_COMPRESSION
    | CLIENT_QUERY_ATTRIBUTES;
const MARIADB_CACHE_METADATA: u8 = 1 << 4;

const IN_TRANSACTION: u16 = 1;
const AUTOCOMMIT: u16 = 1 << 1;
const MORE_RESULTS: u16 = 1 << 3;
const CURSOR_EXISTS: u16 = 1 << 6;
const NO_BACKSLASH_ESCAPES: u16 = 1 << 9;

const COM_QUIT: u8 = 0x01;
const COM_QUERY: u8 = 0x03;
const COM_FIELD_LIST: u8 = 0x04;
const COM_STATISTICS: u8 = 0x09;
const COM_CHANGE_USER: u8 = 0x11;
const COM_BINLOG_DUMP: u8 = 0x12;
const COM_STMT_PREPARE: u8 = 0x16;
const COM_STMT_EXECUTE: u8 = 0x17;
const COM_STMT_SEND_LONG_DATA: u8 = 0x18;
const COM_STMT_CLOSE: u8 = 0x19;
const COM_STMT_FETCH: u8 = 0x1c;
const COM_BINLOG_DUMP_GTID: u8 = 0x1e;
const COM_STMT_BULK_EXECUTE: u8 = 0xfa;

const OK: u8 = 0;
const LOCAL_INFILE: u8 = 0xfb;
const EOF: u8 = 0xfe;
const ERR: u8 = 0xff;
const SECURE_TRANSPORT_REQUIRED: u16 = 3159;
const MARIADB_PROGRESS: u16 = 0xffff;
/// MariaDB's id for the statement that was prepared last.
const LAST_STATEMENT: [u8; 4] = [0xff; 4];
/// A packet of this length continues in the next one.
const PAYLOAD_MAX: usize = 0xff_ffff;

#[derive(Default)]
pub(super) struct MySql {
    stage: Stage,
    next: Next,
    capabilities: u32,
    /// The server's latest status flags, changed by the statements sent since then.
    status: u16,
    has_written: bool,
    reads_clock: bool,
    statements: SortedMap<[u8; 4], Effect>,
    /// The texts of the prepared statements, and that of the latest statement.
    texts: SortedMap<[u8; 4], Vec<u8>>,
    text: Vec<u8>,
}

/// The packet that the protocol expects next.
#[derive(Clone, Copy, Default, PartialEq)]
enum Next {
    #[default]
    Greeting,
    ClientLogin,
    ServerLogin,
    Command,
    FirstRows,
    MoreRows,
    Result,
    Prepared(Effect),
    /// So many packets end the answer.
    Last(u64),
    Columns(u64),
    EndOfColumns,
    Row,
}

impl Follower for MySql {
    fn request(&mut self, input: &mut BytesMut) -> Result<Option<Request>, Cause> {
        if self.is_waiting() {
            return Ok(None);
        }
        if self.stage == Stage::DeniedTls && array(input, 2).is_some_and(|bytes| bytes != [0, 1]) {
            return Err(Cause::ForeignApplication);
        }
        let Some(length) = packet_length(input) else { return Ok(None) };
        let payload = &mut input[4..length];

        let aim = match self.next {
            Next::ClientLogin => {
                self.log_in(payload)?;
                None
            }
            Next::FirstRows | Next::MoreRows => self.upload(payload),
            _ => self.command(payload),
        };
        Ok(Some(Request::new(input.split_to(length), aim)))
    }

    fn response(&mut self, input: &mut BytesMut) -> Result<Option<BytesMut>, Cause> {
        if self.next == Next::Greeting
            && array(input, 2).is_some_and(|bytes| !matches!(bytes, [0, 0, 10 | ERR]))
        {
            return Err(Cause::ForeignServer);
        }
        let Some(length) = packet_length(input) else { return Ok(None) };
        let payload = &mut input[4..length];

        self.next = match *payload {
            [ERR, low, high, ..] => match u16::from_le_bytes([low, high]) {
                SECURE_TRANSPORT_REQUIRED => return Err(Cause::ServerDemandsTls),
                MARIADB_PROGRESS => self.next,
                // The client hangs up next because of this error, not for want of a key.
                _ if self.stage == Stage::AskedForPassword => {
                    self.stage = Stage::LoggingIn;
                    Next::Command
                }
                _ => Next::Command,
            },
            _ if self.next == Next::Greeting => self.greet(payload).ok_or(Cause::ForeignServer)?,
            _ => self.answer(payload).ok_or(Cause::ForeignServer)?,
        };
        Ok(Some(input.split_to(length)))
    }

    fn is_waiting(&self) -> bool {
        !matches!(self.next, Next::ClientLogin | Next::Command | Next::FirstRows | Next::MoreRows)
    }

    fn stage(&self) -> Stage {
        self.stage
    }

    fn is_in_transaction(&self) -> bool {
        self.status & IN_TRANSACTION != 0
    }

    fn statement(&self) -> &[u8] {
        &self.text
    }

    fn reads_clock(&self) -> bool {
        self.reads_clock
    }
}

impl MySql {
    fn greet(&mut self, payload: &mut [u8]) -> Option<Next> {
        // The version is followed by the connection's id, eight bytes of the challenge, and a filler.
        let at = find(payload, &[0])? + 14;
        let fields: &mut [u8; 18] = payload.get_mut(at..)?.first_chunk_mut()?;

        self.capabilities = u32::from_le_bytes([fields[0], fields[1], fields[5], fields[6]]) & !HIDDEN;
        [fields[0], fields[1], fields[5], fields[6]] = self.capabilities.to_le_bytes();
        if self.capabilities & CLIENT_MYSQL == 0 {
            fields[14] &= !MARIADB_CACHE_METADATA;
        }

        self.stage = Stage::DeniedTls;
        Some(Next::ClientLogin)
    }

    fn log_in(&mut self, payload: &mut [u8]) -> Result<(), Cause> {
        if self.stage == Stage::DeniedTls {
            let (fields, login) = payload.split_first_chunk_mut::<32>().ok_or(Cause::ForeignApplication)?;
            let wanted = u32::from_le_bytes([fields[0], fields[1], fields[2], fields[3]]);
            if wanted & CLIENT_SSL != 0 && login.is_empty() {
                return Err(Cause::ApplicationDemandsTls);
            }

            fields[..4].copy_from_slice(&(wanted & !HIDDEN).to_le_bytes());
            fields[28] &= !MARIADB_CACHE_METADATA;
            self.capabilities &= wanted;
            self.stage = Stage::LoggingIn;
        }
        self.next = Next::ServerLogin;
        Ok(())
    }

    /// Follows the file of a LOAD DATA LOCAL, which ends with an empty packet.
    fn upload(&mut self, payload: &[u8]) -> Option<Aim> {
        if payload.is_empty() {
            self.next = Next::Result;
            return self.run(Effect::Write).then_some(Aim::Commit);
        }

        let is_first = self.next == Next::FirstRows;
        self.next = Next::MoreRows;
        is_first.then_some(Aim::Statement)
    }

    fn command(&mut self, payload: &[u8]) -> Option<Aim> {
        let (&command, body) = payload.split_first()?;
        let statement: [u8; 4] = array(body, 0).unwrap_or_default();

        self.next = match command {
            COM_QUIT | COM_STMT_SEND_LONG_DATA | COM_STMT_CLOSE | COM_BINLOG_DUMP | COM_BINLOG_DUMP_GTID => {
                Next::Command
            }
            COM_STMT_PREPARE => Next::Prepared(self.read(body).first().copied().unwrap_or_default()),
            COM_FIELD_LIST | COM_STMT_FETCH => Next::Row,
            COM_STATISTICS => Next::Last(1),
            COM_CHANGE_USER => Next::ServerLogin,
            _ => Next::Result,
        };

        let mut effects = Vec::new();
        match command {
            COM_QUERY => effects = self.read(body),
            COM_STMT_EXECUTE | COM_STMT_BULK_EXECUTE => {
                effects.extend(self.statements.get(&statement));
                if let Some(text) = self.texts.get(&statement) {
                    self.text.clone_from(text);
                }
            }
            COM_STMT_PREPARE => _ = self.statements.remove(&LAST_STATEMENT),
            COM_STMT_CLOSE => {
                self.statements.remove(&statement);
                self.texts.remove(&statement);
            }
            _ => {}
        }

        let mut is_commit = false;
        for &effect in &effects {
            is_commit |= self.run(effect);
        }
        aim(is_commit, effects.contains(&Effect::Write))
    }

    fn read(&mut self, text: &[u8]) -> Vec<Effect> {
        let dialect =
            Dialect { is_mysql: true, has_backslash_escapes: self.status & NO_BACKSLASH_ESCAPES == 0 };
        let reading = sql::read(text, dialect);
        self.text = text.to_vec();
        self.reads_clock |= reading.reads_clock;
        reading.effects
    }

    /// Returns true if the statement makes a write durable.
    fn run(&mut self, effect: Effect) -> bool {
        match effect {
            Effect::Write if self.status & (AUTOCOMMIT | IN_TRANSACTION) == AUTOCOMMIT => return true,
            Effect::CommitPrepared => return true,
            Effect::Write => self.has_written = true,
            Effect::Begin => {
                self.status |= IN_TRANSACTION;
                return mem::take(&mut self.has_written);
            }
            Effect::Commit | Effect::Rollback => {
                self.status &= !IN_TRANSACTION;
                return mem::take(&mut self.has_written) && effect == Effect::Commit;
            }
            Effect::Autocommit(true) if self.status & AUTOCOMMIT == 0 => {
                self.status |= AUTOCOMMIT;
                return self.run(Effect::Commit);
            }
            Effect::Autocommit(false) => self.status &= !AUTOCOMMIT,
            Effect::Autocommit(true) | Effect::None | Effect::Upload | Effect::RollbackToSavepoint => {}
        }
        false
    }

    /// Returns `None` for a malformed packet.
    fn answer(&mut self, payload: &[u8]) -> Option<Next> {
        let has_eof = self.capabilities & CLIENT_DEPRECATE_EOF == 0;
        Some(match (self.next, payload) {
            (Next::ServerLogin | Next::ClientLogin, [OK, ..]) => {
                self.stage = Stage::Working;
                self.end_result(payload)?
            }
            // `caching_sha2_password` has found the password in its cache, and an OK follows.
            (Next::ServerLogin, [1, 3]) => Next::ServerLogin,
            // The password is not in that cache, or the account's plugin has no cache.
            (Next::ServerLogin, _) if payload == [1, 4] || payload.starts_with(b"\xfesha256_password\0") => {
                self.stage = Stage::AskedForPassword;
                Next::ClientLogin
            }
            (Next::ServerLogin, _) => Next::ClientLogin,

            (Next::Result, [OK | EOF, ..]) => self.end_result(payload)?,
            (Next::Result, [LOCAL_INFILE, ..]) => Next::FirstRows,
            (Next::Result, _) => Next::Columns(integer(&mut &*payload)?),
            (Next::Columns(left @ 2..), _) => Next::Columns(left - 1),
            (Next::Columns(_), _) if has_eof => Next::EndOfColumns,
            (Next::EndOfColumns, _) if status(payload)? & CURSOR_EXISTS != 0 => Next::Command,
            (Next::Columns(_) | Next::EndOfColumns, _) => Next::Row,
            (Next::Row, [EOF, ..]) if payload.len() < PAYLOAD_MAX => self.end_result(payload)?,

            (Next::Prepared(effect), _) => {
                self.statements.insert(array(payload, 1)?, effect);
                self.statements.insert(LAST_STATEMENT, effect);
                self.texts.insert(array(payload, 1)?, self.text.clone());
                let lists = [array(payload, 5)?, array(payload, 7)?].map(u16::from_le_bytes);
                let packets =
                    lists.iter().map(|&count| u64::from(count) + u64::from(has_eof && count > 0)).sum();
                if packets == 0 { Next::Command } else { Next::Last(packets) }
            }
            (Next::Last(left @ 2..), _) => Next::Last(left - 1),
            (Next::Last(_), _) => Next::Command,
            (unchanged, _) => unchanged,
        })
    }

    fn end_result(&mut self, payload: &[u8]) -> Option<Next> {
        self.status = status(payload)?;
        if self.status & MORE_RESULTS != 0 {
            return Some(Next::Result);
        }
        self.has_written &= self.status & IN_TRANSACTION != 0;
        Some(Next::Command)
    }
}

/// Returns the length of the first packet with its continuations, if they are whole.
fn packet_length(input: &[u8]) -> Option<usize> {
    let mut end = 0;
    loop {
        let length = u32::from_le_bytes(array(input, end)?) as usize & PAYLOAD_MAX;
        end += 4 + length;
        if length < PAYLOAD_MAX {
            return (end <= input.len()).then_some(end);
        }
    }
}

/// Reads the status flags of an OK or EOF packet.
fn status(payload: &[u8]) -> Option<u16> {
    if let [EOF, _, _, low, high] = *payload {
        return Some(u16::from_le_bytes([low, high]));
    }
    let mut rest = payload.get(1..)?;
    let _affected_rows = integer(&mut rest)?;
    let _last_insert_id = integer(&mut rest)?;
    array(rest, 0).map(u16::from_le_bytes)
}

/// Takes a length-encoded integer.
fn integer(bytes: &mut &[u8]) -> Option<u64> {
    let width = match *bytes.split_off_first()? {
        0xfc => 2,
        0xfd => 3,
        0xfe => 8,
        small => return Some(small.into()),
    };
    Some(bytes.split_off(..width)?.iter().rev().fold(0, |value, &byte| value << 8 | u64::from(byte)))
}
