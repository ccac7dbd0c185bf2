//! Reads a request's body: whole, or in pieces that end where a JSON value does.

use std::future::pending;

use bytes::{Bytes, BytesMut};
use http_body_util::BodyExt;
use hyper::StatusCode;
use hyper::body::{Body, Incoming};
use tokio::time::{Instant, timeout, timeout_at};

use crate::http::READ_TIMEOUT;

/// The largest body or piece, in bytes. It has room for a record of Kafka's default size, escaped as JSON.
const BODY_MAX: usize = 2 << 20;
/// The bytes that are collected for the next piece while a node is busy with the last.
const AHEAD_MAX: usize = 256 << 10;

/// The reason why a request does not reach its service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Refusal {
    #[error("{0}")]
    Foreign(&'static str),
    #[error("the request body is incomplete")]
    Incomplete,
    #[error("the request body is larger than {} MiB", BODY_MAX >> 20)]
    LargeBody,
    #[error("a JSON value in the request body is larger than {} MiB", BODY_MAX >> 20)]
    LargeValue,
}

impl Refusal {
    pub fn status(self) -> StatusCode {
        match self {
            Refusal::Foreign(_) => StatusCode::FORBIDDEN,
            Refusal::Incomplete => StatusCode::BAD_REQUEST,
            Refusal::LargeBody | Refusal::LargeValue => StatusCode::PAYLOAD_TOO_LARGE,
        }
    }
}

/// Returns true if the client has declared a length that fits into one request.
pub(super) fn is_small(body: &Incoming) -> bool {
    body.size_hint().exact().is_some_and(|length| length <= BODY_MAX as u64)
}

pub(super) async fn read_whole(mut body: Incoming) -> Result<Bytes, Refusal> {
    let deadline = Instant::now() + READ_TIMEOUT;
    let mut whole = Vec::new();
    // The hint is the rest of the declared length, so most bodies are refused before their first byte.
    while body.size_hint().lower().saturating_add(whole.len() as u64) <= BODY_MAX as u64 {
        match timeout_at(deadline, body.frame()).await {
            Ok(None) => return Ok(whole.into()),
            Ok(Some(Ok(frame))) => whole.extend_from_slice(&frame.into_data().unwrap_or_default()),
            Ok(Some(Err(_))) | Err(_) => return Err(Refusal::Incomplete),
        }
    }

    discard(body);
    Err(Refusal::LargeBody)
}

/// Many clients send all of a body before they read. Closing at once would hide the response behind a broken pipe.
fn discard(mut body: Incoming) {
    tokio::spawn(timeout(READ_TIMEOUT, async move { while let Some(Ok(_)) = body.frame().await {} }));
}

/// A body that is handed on as it arrives.
pub(super) struct Pieces {
    /// `None` once it has ended or broken off.
    body: Option<Incoming>,
    is_broken: bool,
    values: Values,
}

pub(super) struct Piece {
    pub bytes: Bytes,
    pub is_last: bool,
}

impl Pieces {
    pub fn new(body: Incoming) -> Pieces {
        Pieces { body: Some(body), is_broken: false, values: Values::default() }
    }

    /// Waits for a whole value, or for the end. A stream may be idle for any time.
    pub async fn next(&mut self) -> Result<Piece, Refusal> {
        loop {
            let whole = self.values.take_whole();
            let rest = self.values.received.len();
            let has_ended = self.body.is_none() && !self.is_broken;

            if let Some(bytes) = whole {
                return Ok(Piece { bytes, is_last: has_ended && rest == 0 });
            } else if self.values.has_junk || (has_ended && rest <= BODY_MAX) {
                let bytes = self.values.received.split_to(rest.min(BODY_MAX)).freeze();
                return Ok(Piece { bytes, is_last: true });
            } else if rest > BODY_MAX {
                return Err(Refusal::LargeValue);
            } else if self.is_broken {
                return Err(Refusal::Incomplete);
            }
            self.read().await;
        }
    }

    /// Goes on reading, so that a client's small writes share a piece. Never completes.
    pub async fn read_ahead(&mut self) {
        while self.body.is_some() && self.values.received.len() < AHEAD_MAX {
            self.read().await;
        }
        pending().await
    }

    async fn read(&mut self) {
        let Some(body) = &mut self.body else { return };
        match body.frame().await {
            Some(Ok(frame)) => self.values.received.extend_from_slice(&frame.into_data().unwrap_or_default()),
            end => {
                self.is_broken = end.is_some();
                self.body = None;
            }
        }
    }
}

impl Drop for Pieces {
    fn drop(&mut self) {
        self.body.take().into_iter().for_each(discard);
    }
}

/// Finds the ends of JSON objects and arrays, and looks at each byte once. It is for the node to parse them.
#[derive(Default)]
struct Values {
    received: BytesMut,
    scanned: usize,
    depth: usize,
    is_in_string: bool,
    is_escaped: bool,
    /// True if something else follows the last value.
    has_junk: bool,
}

impl Values {
    /// Takes the values that end within the limit, if there are any.
    fn take_whole(&mut self) -> Option<Bytes> {
        let mut end = None;
        while !self.has_junk && self.scanned < self.received.len().min(BODY_MAX) {
            let byte = self.received[self.scanned];
            self.scanned += 1;
            // The line break after a value goes with it.
            if self.ends_value(byte) || (end.is_some() && self.depth == 0 && !self.has_junk) {
                end = Some(self.scanned);
            }
        }

        let end = end?;
        self.scanned -= end;
        Some(self.received.split_to(end).freeze())
    }

    fn ends_value(&mut self, byte: u8) -> bool {
        match byte {
            _ if self.is_escaped => self.is_escaped = false,
            b'\\' if self.is_in_string => self.is_escaped = true,
            _ if self.is_in_string => self.is_in_string = byte != b'"',
            b'{' | b'[' => self.depth += 1,
            // Those of a byte order mark count as white space.
            _ if self.depth == 0 => {
                self.has_junk = !byte.is_ascii_whitespace() && !"\u{feff}".as_bytes().contains(&byte);
            }
            b'"' => self.is_in_string = true,
            b'}' | b']' => {
                self.depth -= 1;
                return self.depth == 0;
            }
            _ => {}
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_come_apart_wherever_a_read_ends() {
        let sent = [r#"{"a": "}\"{\\"}"#, "\r\n\n{\"b\": [{}, \"]\"]}", "[1]"];
        let mut values = Values::default();
        let mut taken = Vec::new();
        for byte in sent.concat().bytes() {
            values.received.extend([byte]);
            taken.extend(values.take_whole());
        }
        assert_eq!(taken, sent);
    }

    #[test]
    fn what_is_not_json_stays_behind() {
        let mut values = Values { received: "{} {}\nhello {}".into(), ..Values::default() };
        assert_eq!(values.take_whole().unwrap(), "{} {}\n");
        assert_eq!((values.take_whole(), values.has_junk), (None, true));
    }
}
