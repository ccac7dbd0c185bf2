//! A request, taken apart.

use std::str::FromStr;

use serde::de::DeserializeOwned;
use trial_kit::http::{Target, without_byte_order_mark};
use trial_wire::http::{HeaderValue, HttpRequest, header};

use super::{ApiError, JSON, V2};
use crate::PORT;

#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub http: HttpRequest,
    /// The scheme and host for URLs in the response.
    pub origin: String,
    /// In lower case, without parameters.
    pub content_type: Option<String>,
    /// The ranges in `accept`, likewise.
    pub accepted: Vec<String>,
    /// True if the request before it was a piece of the same body.
    pub continues_stream: bool,
    pub target: Target,
}

impl Request {
    pub fn new(http: HttpRequest, own_host: &str) -> Request {
        let host = http.headers.get(header::HOST).and_then(|host| host.to_str().ok());
        let media_types = |name| Vec::from_iter(http.headers.get_all(name).into_iter().flat_map(media_types));

        Request {
            origin: host.map_or_else(|| format!("http://{own_host}:{PORT}"), |host| format!("http://{host}")),
            content_type: media_types(header::CONTENT_TYPE).pop(),
            accepted: media_types(header::ACCEPT),
            continues_stream: false,
            target: Target::new(&http.target),
            http,
        }
    }

    pub fn is_v3(&self) -> bool {
        self.target.segments.first().is_some_and(|first| first == "v3")
    }

    /// The media type of its response, unless that holds records.
    pub fn media_type(&self) -> &'static str {
        if self.is_v3() { JSON } else { V2 }
    }

    pub fn accepts(&self, media_type: &str) -> bool {
        let covers = |range: &String| [media_type, "application/*", "*/*", "*"].contains(&range.as_str());
        self.accepted.is_empty() || self.accepted.iter().any(covers)
    }

    /// Returns the segment in the place of `placeholder`, if the route has that.
    pub fn segment(&self, placeholder: &str) -> Option<&str> {
        self.target.segment(placeholder)
    }

    /// Returns a segment that the route is known to have.
    pub fn name(&self, placeholder: &str) -> &str {
        self.segment(placeholder).unwrap_or_default()
    }

    /// Reads a segment as a number, if the route has it. As in Java's server, a word is a wrong path.
    pub fn number(&self, placeholder: &str) -> Result<Option<i32>, ApiError> {
        self.segment(placeholder).map(|text| text.parse().map_err(|_| ApiError::NoRoute)).transpose()
    }

    /// Returns a parameter of the query, unless it is empty.
    pub fn parameter(&self, name: &str) -> Option<&str> {
        self.target.parameters(name).find(|value| !value.is_empty())
    }

    pub fn numeric_parameter<T: FromStr>(&self, name: &str) -> Result<Option<T>, ApiError> {
        let parse =
            |text: &str| text.parse().map_err(|_| ApiError::bad(format!("{name} must be a whole number")));
        self.parameter(name).map(parse).transpose()
    }

    /// The body without a byte order mark.
    pub fn bytes(&self) -> &[u8] {
        without_byte_order_mark(&self.http.body)
    }

    pub fn has_body(&self) -> bool {
        !self.bytes().trim_ascii().is_empty()
    }

    pub fn body<T: DeserializeOwned>(&self) -> Result<T, ApiError> {
        self.optional_body()?.ok_or_else(ApiError::no_body)
    }

    pub fn optional_body<T: DeserializeOwned>(&self) -> Result<Option<T>, ApiError> {
        if !self.has_body() {
            return Ok(None);
        }
        serde_json::from_slice(self.bytes()).map_err(ApiError::from)
    }
}

impl ApiError {
    pub fn no_body() -> ApiError {
        ApiError::Payload("Request body is empty. Data is required.".to_owned())
    }
}

impl From<serde_json::Error> for ApiError {
    /// Confluent's proxy answers wrong fields with 422, and all other mistakes in JSON with 400.
    fn from(error: serde_json::Error) -> ApiError {
        let message = format!("{:.500}", error.to_string());
        if ["unknown field", "missing field"].iter().any(|start| message.starts_with(start)) {
            ApiError::Unprocessable(message)
        } else {
            ApiError::BadRequest(message)
        }
    }
}

fn media_types(field: &HeaderValue) -> impl Iterator<Item = String> {
    let ranges = field.to_str().unwrap_or_default().split(',');
    let bare = ranges.filter_map(|range| range.split(';').next()).map(str::trim);
    bare.filter(|range| !range.is_empty()).map(str::to_ascii_lowercase)
}
