//! Sends an input to the application by HTTP. Nothing blocks, since the application needs the cluster to answer.

use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;

use bytes::{Buf, Bytes, BytesMut};
use percent_encoding::{AsciiSet, CONTROLS, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::de::IgnoredAny;
use trial_wire::http::HttpRequest;
use ureq_proto::BodyMode;
use ureq_proto::client::{Call, RecvResponseResult, SendRequestResult};
use ureq_proto::http::{HeaderMap, HeaderName, HeaderValue, Method, Request, Uri, header};

use crate::secrets::with_variables;

const ANSWER_BYTES_MAX: usize = 10 << 20;
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'~');

/// The endpoint of an application on this machine.
#[derive(Clone, Debug)]
pub struct HttpTarget {
    pub(crate) method: Method,
    /// `None` for the port that each instance is given.
    pub(crate) port: Option<u16>,
    /// With the query. `{id}` is replaced.
    pub(crate) path: String,
    pub(crate) headers: HeaderMap,
}

/// The response to a request, or the result of a command.
pub(crate) struct Answer {
    pub is_success: bool,
    /// The status or the exit, in words.
    pub status: String,
    pub body: Vec<u8>,
}

impl HttpTarget {
    /// Reads text such as `/orders` or `PUT http://localhost:8080/orders/{id}`.
    pub(crate) fn parse<'a>(
        text: &str,
        headers: impl IntoIterator<Item = (&'a String, &'a String)>,
    ) -> Result<HttpTarget, String> {
        let form = || {
            "--http takes a path such as /orders, or a URL such as http://localhost:8080/orders; a method may come first".to_owned()
        };
        let (method, url) = text.trim().split_once(char::is_whitespace).unwrap_or(("POST", text));
        let method = method.to_ascii_uppercase().parse().map_err(|_| form())?;

        let (scheme, rest) = url
            .trim()
            .split_once("://")
            .filter(|(scheme, _)| !scheme.contains('/'))
            .unwrap_or(("http", url.trim()));
        let (authority, path) = rest.find('/').map_or((rest, "/"), |at| rest.split_at(at));
        let (host, port) = authority.rsplit_once(':').unwrap_or((authority, ""));
        // Every try sends all inputs, so a slip must not reach a real service.
        if !scheme.eq_ignore_ascii_case("http")
            || !["", "localhost", "127.0.0.1", "0.0.0.0"].contains(&&*host.to_ascii_lowercase())
        {
            return Err(format!(
                "{}. It speaks only plain HTTP with this machine; for anything else, use --send",
                form()
            ));
        }
        let port = match port {
            _ if authority.is_empty() => None,
            "{port}" => None,
            number => Some(number.parse().map_err(|_| format!("the URL needs a port; {}", form()))?),
        };
        path.replace("{id}", "1").parse::<Uri>().map_err(|_| form())?;

        let headers = headers.into_iter().map(header).collect::<Result<_, _>>()?;
        Ok(HttpTarget { method, port, path: path.to_owned(), headers })
    }

    /// Begins one request on a connection of its own, which may be a Unix socket. It is never repeated.
    pub(crate) fn send(&self, socket: TcpStream, port: u16, id: &str, body: Bytes) -> io::Result<HttpCall> {
        let id = utf8_percent_encode(id, RESERVED).to_string();
        let is_json = serde_json::from_slice::<IgnoredAny>(&body).is_ok();
        let path = utf8_percent_encode(&self.path.replace("{id}", &id), CONTROLS).to_string();
        let mut request = HttpRequest::new(self.method.clone(), path, body);

        let value = |text: &str| HeaderValue::try_from(text).map_err(io::Error::other);
        for (name, given) in &self.headers {
            request
                .headers
                .append(name, value(&String::from_utf8_lossy(given.as_bytes()).replace("{id}", &id))?);
        }
        let defaults = [
            (header::HOST, &*format!("localhost:{port}")),
            (header::USER_AGENT, "trial"),
            (header::ACCEPT, "*/*"),
            (header::CONTENT_TYPE, if is_json { "application/json" } else { "text/plain" }),
        ];
        for (name, default) in defaults {
            request.headers.entry(name).or_insert(value(default)?);
        }

        let mut unsent = BytesMut::new();
        request.encode(&mut unsent).map_err(io::Error::other)?;
        socket.set_nonblocking(true)?;
        Ok(HttpCall { socket, is_head: self.method == Method::HEAD, unsent, received: Vec::new() })
    }
}

/// A request under way.
pub(crate) struct HttpCall {
    socket: TcpStream,
    is_head: bool,
    unsent: BytesMut,
    received: Vec<u8>,
}

impl HttpCall {
    /// Moves the bytes that can move, and calls `on_change` if there were any. Returns the answer once it is whole.
    pub fn step(&mut self, mut on_change: impl FnMut()) -> io::Result<Option<Answer>> {
        // A server may refuse a request before it has read all of it, so only the read tells of an error.
        while !self.unsent.is_empty()
            && let Ok(count @ 1..) = self.socket.write(&self.unsent)
        {
            self.unsent.advance(count);
            on_change();
        }

        let before = self.received.len();
        let room = (ANSWER_BYTES_MAX - before) as u64;
        let end = (&self.socket).take(room).read_to_end(&mut self.received);
        let is_open = end.as_ref().is_err_and(|error| error.kind() == ErrorKind::WouldBlock);
        if is_open && self.received.len() == before {
            return Ok(None);
        }
        on_change();

        let is_closed = end.is_ok() && self.received.len() < ANSWER_BYTES_MAX;
        match read_answer(&self.received, self.is_head, is_closed).map_err(io::Error::other)? {
            None if !is_open => end.and(Err(io::Error::other("the answer broke off"))),
            answer => Ok(answer),
        }
    }
}

/// Returns `None` if the answer is not whole.
fn read_answer(
    mut bytes: &[u8],
    is_head: bool,
    is_closed: bool,
) -> Result<Option<Answer>, ureq_proto::Error> {
    // The library reads a response only after it has written a request, of which just the method matters here.
    let request =
        Request::builder().method(if is_head { Method::HEAD } else { Method::GET }).uri("http://localhost/");
    let mut call = Call::new(request.body(()).expect("the request is valid"))?.proceed();
    call.write(&mut [0; 64])?;
    let Some(SendRequestResult::RecvResponse(mut call)) = call.proceed()? else {
        unreachable!("the request has no body")
    };

    let status = loop {
        let (used, response) = call.try_response(bytes, false)?;
        bytes = &bytes[used..];
        match response {
            Some(response) => break response.status(),
            None if used == 0 => return Ok(None),
            None => {}
        }
    };

    let mut body = Vec::new();
    if let Some(RecvResponseResult::RecvBody(mut call)) = call.proceed() {
        let mut buffer = vec![0; bytes.len()];
        while let (used @ 1.., length) = call.read(bytes, &mut buffer)? {
            body.extend(&buffer[..length]);
            bytes = &bytes[used..];
        }

        let is_whole =
            if call.body_mode() == BodyMode::CloseDelimited { is_closed } else { call.can_proceed() };
        if !is_whole {
            return Ok(None);
        }
    }
    Ok(Some(Answer { is_success: status.is_success(), status: status.to_string(), body }))
}

fn header((name, written): (&String, &String)) -> Result<(HeaderName, HeaderValue), String> {
    let name: HeaderName = name.trim().parse().map_err(|_| "--header needs a name, a colon and a value")?;
    let value = with_variables(written, &format!("--header {name}"))?
        .trim()
        .parse()
        .map_err(|_| format!("--header {name} has a character that HTTP does not allow"))?;
    Ok((name, value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_counts_only_when_it_is_whole() {
        let body = |text: &str, is_closed| {
            read_answer(text.as_bytes(), false, is_closed)
                .unwrap()
                .map(|answer| String::from_utf8(answer.body).unwrap())
        };
        for whole in [
            "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nab",
            "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n1\r\nb\r\n0\r\n\r\n",
        ] {
            assert_eq!(body(whole, false).as_deref(), Some("ab"));
            for cut in 0..whole.len() {
                assert_eq!(body(&whole[..cut], true), None, "{cut} bytes of {whole}");
            }
        }

        let until_close = "HTTP/1.0 200 OK\r\n\r\nab";
        assert_eq!(
            [false, true].map(|is_closed| body(until_close, is_closed)),
            [None, Some("ab".to_owned())]
        );
        assert_eq!(body("HTTP/1.1 204 No Content\r\n\r\n", false).as_deref(), Some(""));
    }

    #[test]
    fn an_endpoint_is_read_as_people_write_it_and_stays_on_this_machine() {
        let read =
            |text| HttpTarget::parse(text, []).map(|it| format!("{} {:?} {}", it.method, it.port, it.path));
        for text in ["/a?to=x://y", " post  /a?to=x://y ", "HTTP://localhost:{port}/a?to=x://y"] {
            assert_eq!(read(text).unwrap(), "POST None /a?to=x://y");
        }
        assert_eq!(read("put 127.0.0.1:81/a/{id}").unwrap(), "PUT Some(81) /a/{id}");

        for text in [
            "orders",
            "http://shop.invalid:80/a",
            "https://localhost:1/a",
            "localhost/a",
            "localhost:1@x/a",
            "PUT /a b",
        ] {
            assert!(read(text).is_err(), "{text}");
        }
    }
}
