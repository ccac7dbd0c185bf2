//! The parts of HTTP that the services' APIs share.

mod exchange;
mod router;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
pub use trial_wire::http::Method;
use trial_wire::http::{HeaderValue, HttpResponse, StatusCode, header};

pub use self::exchange::{Exchange, ExchangeError};
pub use self::router::{Route, RouteError, Target, head_as_get};

const RESERVED: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~').remove(b'*');

/// Prepares a name for a place in a URL.
pub fn encode(name: &str) -> String {
    utf8_percent_encode(name, RESERVED).to_string()
}

/// Builds a response with a body.
pub fn response(status: StatusCode, media_type: &'static str, body: String) -> HttpResponse {
    let mut response = HttpResponse::new(status, body);
    response.headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(media_type));
    response
}

/// Drops a body's byte order mark.
pub fn without_byte_order_mark(body: &[u8]) -> &[u8] {
    body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body)
}
