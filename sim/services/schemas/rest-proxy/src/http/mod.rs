//! Requests, media types, JSON and errors, for both versions of the API.

mod error;
mod json;
mod media;
mod request;

pub(crate) use trial_kit::http::{encode, response};

pub(crate) use self::error::ApiError;
pub(crate) use self::json::{Loose, member, ordered};
pub(crate) use self::media::{Format, JSON, Media, V2};
pub(crate) use self::request::Request;
