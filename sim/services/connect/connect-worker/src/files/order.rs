//! The messages between a task, the relay and the server.
//!
//! A task posts an order. The server posts the result of its last order, or nothing at first, and the response is its
//! next one. Both have one line of JSON, followed by the file's bytes.

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use trial_connect_api::ConnectError;
use trial_kit::http::Exchange;
use trial_node::{Input, Io, Now, Span};
use trial_wire::http::{HttpRequest, Method};

use super::File;

/// The most bytes of one read.
pub const READ_MAX: usize = 256 << 10;
/// The target of a task's requests.
const ORDERS: &str = "/orders";
/// The target of the server's requests.
pub(super) const RESULTS: &str = "/results";
/// An append that is given up may still take effect, so this is long.
const TIMEOUT: Span = Span::from_secs(300);

/// Something to do with a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileOrder {
    /// The path, as the connector's config has it.
    pub file: String,
    /// The position from which to read up to [`READ_MAX`] bytes, or `None` to append `bytes`. A file that does not
    /// exist reads as empty.
    pub read_from: Option<u64>,
    /// The bytes to append.
    #[serde(skip)]
    pub bytes: Bytes,
}

impl FileOrder {
    /// Builds the server's first request.
    pub fn ask() -> HttpRequest {
        HttpRequest::new(Method::POST, RESULTS, Bytes::new())
    }

    /// Builds the request that gives an order's result, and asks for the next order.
    pub fn answer(result: Result<Vec<u8>, String>) -> HttpRequest {
        let body = match result {
            Ok(bytes) => joined(&None::<String>, &bytes),
            Err(why) => joined(&why, &[]),
        };
        HttpRequest::new(Method::POST, RESULTS, body)
    }

    /// Reads the body of the relay's response.
    pub fn decode(body: &Bytes) -> Option<FileOrder> {
        let (order, bytes) = split(body)?;
        Some(FileOrder { bytes, ..order })
    }
}

/// The outcome of an order: the bytes that were read, or `None` if it should be tried again.
pub(crate) type Outcome = Result<Option<Bytes>, ConnectError>;

/// A task's side of the messages. It has one order at a time.
#[derive(Clone, Debug)]
pub(crate) struct FileClient {
    pub file: File,
    pub exchange: Option<Exchange>,
}

impl FileClient {
    pub fn send(&mut self, read_from: Option<u64>, bytes: &[u8], now: Now, io: &mut Io<'_>) {
        let order = FileOrder { file: self.file.name.clone(), read_from, bytes: Bytes::new() };
        let request = HttpRequest::new(Method::POST, ORDERS, joined(&order, bytes));
        self.exchange = Some(Exchange::start(self.file.relay.clone(), request, now.mono + TIMEOUT, io));
    }

    /// Returns the outcome if `input` ends the order.
    pub fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) -> Option<Outcome> {
        let response = self.exchange.as_mut()?.handle(now.mono, input, io)?;
        self.exchange = None;
        Some(match response.ok().and_then(|response| split::<Option<String>>(&response.body)) {
            Some((None, bytes)) => Ok(Some(bytes)),
            Some((Some(why), _)) => Err(ConnectError::fatal(format!("{}: {why}", self.file.name))),
            None => Ok(None),
        })
    }

    pub fn stop(&mut self, io: &mut Io<'_>) {
        if let Some(exchange) = self.exchange.take() {
            io.close(exchange.conn);
        }
    }
}

fn joined(head: &impl Serialize, bytes: &[u8]) -> Vec<u8> {
    let head = serde_json::to_vec(head).expect("a head is plain data");
    [head.as_slice(), b"\n", bytes].concat()
}

fn split<T: DeserializeOwned>(body: &Bytes) -> Option<(T, Bytes)> {
    let end = body.iter().position(|byte| *byte == b'\n')?;
    Some((serde_json::from_slice(&body[..end]).ok()?, body.slice(end + 1..)))
}
