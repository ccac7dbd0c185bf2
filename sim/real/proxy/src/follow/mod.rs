//! State machines that follow a connection's protocol. They do no I/O.
//!
//! A follower lets one exchange through at a time: a pipelined request stays in its buffer until the one before is
//! answered. Servers work in that order anyway. So the state of the transaction is known at each request, and all
//! that the server sends after a commit is the answer to that commit.

mod http;
mod mysql;
mod postgres;
mod sql;
#[cfg(test)]
mod tests;

use bytes::BytesMut;

use crate::trouble::Cause;
use crate::{Aim, Protocol};

/// The first byte of a TLS handshake, and of a TLS alert.
const TLS_HANDSHAKE: &[u8] = &[0x16];
const TLS_ALERT: &[u8] = &[0x15];

/// Call `request` and `response` with each side's unread bytes until they return `None`.
pub(crate) trait Follower {
    /// Takes the application's next request, if it is whole and has its turn.
    fn request(&mut self, input: &mut BytesMut) -> Result<Option<Request>, Cause>;

    /// Takes the next piece of the server's answer. An error leaves the piece in `input`.
    fn response(&mut self, input: &mut BytesMut) -> Result<Option<BytesMut>, Cause>;

    /// Tells if the server owes an answer.
    fn is_waiting(&self) -> bool;

    fn stage(&self) -> Stage;

    /// Tells if the next piece of the answer is the head of an HTTP message.
    fn awaits_head(&self) -> bool {
        false
    }

    /// Tells if the connection may hold locks.
    fn is_in_transaction(&self) -> bool {
        false
    }

    /// Returns the text of the latest statement.
    fn statement(&self) -> &[u8] {
        &[]
    }

    /// Returns the part of a piece of an answer that two servers with the same data agree on.
    fn essence<'a>(&self, piece: &'a [u8]) -> &'a [u8] {
        piece
    }

    /// Tells if any statement so far depends on the server's time.
    fn reads_clock(&self) -> bool {
        false
    }
}

pub(crate) enum Request {
    Plain(BytesMut),
    /// A trap with this aim can strike the request.
    Write(Aim, BytesMut),
    /// The proxy answers with these bytes.
    Answered(&'static [u8]),
}

impl Request {
    fn new(bytes: BytesMut, aim: Option<Aim>) -> Request {
        match aim {
            Some(aim) => Request::Write(aim, bytes),
            None => Request::Plain(bytes),
        }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) enum Stage {
    #[default]
    Opening,
    /// The application has just learned that there is no TLS.
    DeniedTls,
    LoggingIn,
    /// MySQL wants the password itself, which a client sends only over TLS or under the server's public key.
    AskedForPassword,
    Working,
}

pub(crate) fn follower(protocol: Protocol) -> Box<dyn Follower> {
    match protocol {
        Protocol::Postgres => Box::<postgres::Postgres>::default(),
        Protocol::MySql => Box::<mysql::MySql>::default(),
        Protocol::Http => Box::<http::Http>::default(),
    }
}

/// Classifies a request. One that commits is no statement, since the server could not roll it back.
fn aim(is_commit: bool, writes: bool) -> Option<Aim> {
    match (is_commit, writes) {
        (true, _) => Some(Aim::Commit),
        (false, true) => Some(Aim::Statement),
        (false, false) => None,
    }
}

fn array<const N: usize>(bytes: &[u8], at: usize) -> Option<[u8; N]> {
    bytes.get(at..)?.first_chunk().copied()
}

fn find(bytes: &[u8], part: &[u8]) -> Option<usize> {
    bytes.windows(part.len()).position(|window| window == part)
}
