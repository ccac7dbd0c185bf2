//! The parts of HTTP that the services' APIs share.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use trial_wire::http::{HeaderValue, HttpResponse, StatusCode, header};

const RESERVED: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~').remove(b'*');

/// A request's path and query, decoded.
#[derive(Clone, Debug)]
pub struct Target {
    /// The parts of the path, without the empty ones.
    pub segments: Vec<String>,
    query: Vec<(String, String)>,
}

impl Target {
    /// Takes a request's target apart.
    pub fn new(target: &str) -> Target {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let pairs = query.split('&').filter_map(|pair| pair.split_once('='));
        Target {
            segments: path.split('/').filter(|segment| !segment.is_empty()).map(decode).collect(),
            query: pairs.map(|(name, value)| (decode(name), decode(&value.replace('+', " ")))).collect(),
        }
    }

    /// Returns true if the path has this pattern, in which `{name}` takes any segment.
    pub fn fits(&self, pattern: &str) -> bool {
        let parts = pattern.split_terminator('/');
        parts.clone().count() == self.segments.len()
            && parts.zip(&self.segments).all(|(part, segment)| part.starts_with('{') || part == segment)
    }

    /// Returns the segment in the place that `placeholder` has in `pattern`.
    pub fn segment(&self, pattern: &str, placeholder: &str) -> Option<&str> {
        let index = pattern.split('/').position(|part| part == placeholder)?;
        self.segments.get(index).map(String::as_str)
    }

    /// Lists the values of a parameter of the query.
    pub fn parameters<'a, 'n>(&'a self, name: &'n str) -> impl Iterator<Item = &'a str> + use<'a, 'n> {
        self.query.iter().filter(move |(given, _)| given == name).map(|(_, value)| value.as_str())
    }
}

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

fn decode(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}
