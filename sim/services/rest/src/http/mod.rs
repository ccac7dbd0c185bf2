//! Requests, media types, JSON and errors, for both versions of the API.

mod error;
mod json;
mod media;
mod request;

use trial_wire::http::{HeaderValue, HttpResponse, StatusCode, header};

pub(crate) use self::error::ApiError;
pub(crate) use self::json::{JsonText, Loose};
pub(crate) use self::media::{Format, JSON, Media, V2};
pub(crate) use self::request::{Request, encode};

/// Builds a response with a body.
pub(crate) fn response(status: StatusCode, media_type: &'static str, body: String) -> HttpResponse {
    let mut response = HttpResponse::new(status, body);
    response.headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(media_type));
    response
}
