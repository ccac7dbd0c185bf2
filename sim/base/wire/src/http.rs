//! HTTP/1.1 between nodes: the two messages, and their bytes.
//!
//! A body is whole and has a `content-length`. Chunks, compression and upgrades are for the edge that talks to
//! other people's clients, and never reach a node.

use std::fmt::Write as _;

use bytes::{Bytes, BytesMut};
pub use http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use trial_sorted::Sort;

use crate::frame::FRAME_MAX;

/// The most header fields in one message, as in hyper.
const FIELDS_MAX: usize = 100;
/// The most bytes before the body.
const HEAD_MAX: usize = 64 << 10;

/// An HTTP request.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct HttpRequest {
    /// The method.
    pub method: Method,
    /// The path and the query string, percent-encoded.
    pub target: String,
    /// The header fields. `content-length` is written from the body, and left out here.
    pub headers: HeaderMap,
    /// The body.
    pub body: Bytes,
}

/// An HTTP response. Responses on one connection come in the order of their requests.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct HttpResponse {
    /// The status.
    pub status: StatusCode,
    /// The header fields. `content-length` is written from the body, and left out here.
    pub headers: HeaderMap,
    /// The body.
    pub body: Bytes,
}

/// Bytes that are not an HTTP message of the kind that nodes send.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HttpError {
    /// The start line or a header field is invalid.
    #[error("invalid HTTP: {0}")]
    Malformed(String),
    /// The bytes end too early, or go on after the body.
    #[error("the HTTP message does not have the length that it states")]
    Length,
    /// The head or the body is over its limit.
    #[error("the HTTP message is too large")]
    TooLarge,
}

fn malformed(error: impl std::fmt::Display) -> HttpError {
    HttpError::Malformed(error.to_string())
}

impl HttpRequest {
    /// Creates a request without header fields.
    pub fn new(method: Method, target: impl Into<String>, body: impl Into<Bytes>) -> HttpRequest {
        HttpRequest { method, target: target.into(), headers: HeaderMap::new(), body: body.into() }
    }

    /// Appends the request's bytes.
    ///
    /// # Errors
    /// [`HttpError::Malformed`] if the target is not percent-encoded. It could otherwise forge header fields.
    pub fn encode(&self, out: &mut BytesMut) -> Result<(), HttpError> {
        if !self.target.starts_with('/') || !self.target.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(malformed(format_args!("the target {:?}", self.target)));
        }

        write!(out, "{} {} HTTP/1.1\r\n", self.method, self.target).expect("a buffer takes all text");
        encode_rest(&self.headers, &self.body, out);
        Ok(())
    }

    /// Reads exactly one request.
    ///
    /// # Errors
    /// [`HttpError`].
    pub fn decode(bytes: &Bytes) -> Result<HttpRequest, HttpError> {
        let mut fields = [httparse::EMPTY_HEADER; FIELDS_MAX];
        let mut head = httparse::Request::new(&mut fields);
        let body = body_of(bytes, head.parse(bytes), head.headers)?;

        Ok(HttpRequest {
            method: head.method.unwrap_or_default().parse().map_err(malformed)?,
            target: head.path.unwrap_or_default().to_owned(),
            headers: header_map(head.headers)?,
            body,
        })
    }
}

impl HttpResponse {
    /// Creates a response without header fields.
    pub fn new(status: StatusCode, body: impl Into<Bytes>) -> HttpResponse {
        HttpResponse { status, headers: HeaderMap::new(), body: body.into() }
    }

    /// Appends the response's bytes.
    pub fn encode(&self, out: &mut BytesMut) {
        let reason = self.status.canonical_reason().unwrap_or_default();
        write!(out, "HTTP/1.1 {} {reason}\r\n", self.status.as_str()).expect("a buffer takes all text");
        encode_rest(&self.headers, &self.body, out);
    }

    /// Reads exactly one response.
    ///
    /// # Errors
    /// [`HttpError`].
    pub fn decode(bytes: &Bytes) -> Result<HttpResponse, HttpError> {
        let mut fields = [httparse::EMPTY_HEADER; FIELDS_MAX];
        let mut head = httparse::Response::new(&mut fields);
        let body = body_of(bytes, head.parse(bytes), head.headers)?;

        let status = StatusCode::from_u16(head.code.unwrap_or_default()).map_err(malformed)?;
        Ok(HttpResponse { status, headers: header_map(head.headers)?, body })
    }
}

/// Returns true if `received` starts like HTTP. As the start of a Kafka frame, a capital letter would mean a
/// length of over a gigabyte, which is beyond [`FRAME_MAX`].
pub fn starts_message(received: &[u8]) -> bool {
    received.first().is_some_and(u8::is_ascii_uppercase)
}

/// Removes the first request or response from `received`, once all of it is there.
///
/// # Errors
/// [`HttpError`].
pub fn split(received: &mut BytesMut) -> Result<Option<Bytes>, HttpError> {
    let mut fields = [httparse::EMPTY_HEADER; FIELDS_MAX];
    let start_line = received.iter().position(|byte| *byte == b'\n').map_or(received.len(), |end| end + 1);
    let head = httparse::parse_headers(&received[start_line..], &mut fields).map_err(malformed)?;
    let httparse::Status::Complete((field_bytes, fields)) = head else {
        return if received.len() > HEAD_MAX { Err(HttpError::TooLarge) } else { Ok(None) };
    };

    let length = start_line + field_bytes + content_length(fields)?;
    Ok((length <= received.len()).then(|| received.split_to(length).freeze()))
}

fn encode_rest(headers: &HeaderMap, body: &[u8], out: &mut BytesMut) {
    // A `HeaderMap` iterates in an order that it does not promise to keep, and these bytes are hashed.
    let mut fields = Vec::from_iter(headers.iter().filter(|(name, _)| *name != header::CONTENT_LENGTH));
    fields.stable_sort_by_key(|(name, _)| name.as_str());
    for (name, value) in fields {
        for part in [name.as_ref(), b": ".as_slice(), value.as_bytes(), b"\r\n"] {
            out.extend_from_slice(part);
        }
    }

    write!(out, "content-length: {}\r\n\r\n", body.len()).expect("a buffer takes all text");
    out.extend_from_slice(body);
}

fn body_of(
    bytes: &Bytes,
    head: httparse::Result<usize>,
    fields: &[httparse::Header<'_>],
) -> Result<Bytes, HttpError> {
    match head.map_err(malformed)? {
        httparse::Status::Complete(start) if bytes.len() - start == content_length(fields)? => {
            Ok(bytes.slice(start..))
        }
        _ => Err(HttpError::Length),
    }
}

fn is_length(field: &httparse::Header<'_>) -> bool {
    field.name.eq_ignore_ascii_case(header::CONTENT_LENGTH.as_str())
}

fn content_length(fields: &[httparse::Header<'_>]) -> Result<usize, HttpError> {
    let Some(field) = fields.iter().find(|field| is_length(field)) else { return Ok(0) };
    let length: usize = str::from_utf8(field.value).map_err(malformed)?.parse().map_err(malformed)?;
    if length > FRAME_MAX { Err(HttpError::TooLarge) } else { Ok(length) }
}

fn header_map(fields: &[httparse::Header<'_>]) -> Result<HeaderMap, HttpError> {
    let mut headers = HeaderMap::new();
    for field in fields.iter().filter(|field| !is_length(field)) {
        let name = HeaderName::from_bytes(field.name.as_bytes()).map_err(malformed)?;
        headers.append(name, HeaderValue::from_bytes(field.value).map_err(malformed)?);
    }
    Ok(headers)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_plain_http_and_come_apart_wherever_a_read_ends() {
        let mut request = HttpRequest::new(Method::POST, "/subjects?deleted=true", "a\r\n\r\nb");
        request.headers.insert(header::HOST, HeaderValue::from_static("registry-0"));
        request.headers.insert(header::ACCEPT, HeaderValue::from_static("*/*"));
        let response = HttpResponse::new(StatusCode::NOT_FOUND, "");
        let mut sent = BytesMut::new();
        request.encode(&mut sent).unwrap();
        response.encode(&mut sent);
        assert_eq!(
            sent,
            "POST /subjects?deleted=true HTTP/1.1\r\naccept: */*\r\nhost: registry-0\r\ncontent-length: 6\r\n\r\n\
             a\r\n\r\nbHTTP/1.1 404 Not Found\r\ncontent-length: 0\r\n\r\n"
        );

        let mut received = BytesMut::new();
        let mut messages = Vec::new();
        for byte in sent {
            received.extend([byte]);
            messages.extend(split(&mut received).unwrap());
        }
        assert_eq!(messages.len(), 2);
        assert_eq!(HttpRequest::decode(&messages[0]), Ok(request));
        assert_eq!(HttpResponse::decode(&messages[1]), Ok(response));
    }

    #[test]
    fn a_target_cannot_forge_a_header_field() {
        let request = HttpRequest::new(Method::GET, "/a HTTP/1.1\r\nhost: b", "");
        assert!(matches!(request.encode(&mut BytesMut::new()), Err(HttpError::Malformed(_))));
    }

    #[test]
    fn wrong_lengths_are_refused() {
        let short = Bytes::from_static(b"HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nab");
        assert_eq!(HttpResponse::decode(&short), Err(HttpError::Length));

        let huge = "PUT / HTTP/1.1\r\ncontent-length: 9999999999\r\n\r\n";
        assert_eq!(split(&mut huge.into()), Err(HttpError::TooLarge));
        assert_eq!(split(&mut "G".repeat(HEAD_MAX + 1).as_str().into()), Err(HttpError::TooLarge));
    }
}
