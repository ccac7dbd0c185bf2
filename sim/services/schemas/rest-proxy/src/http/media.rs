//! The formats of keys and values, and the media types that name them.

use std::str::FromStr;

use trial_schema_formats::SchemaType;

use super::{ApiError, Request};

pub(crate) const JSON: &str = "application/json";
pub(crate) const V2: &str = "application/vnd.kafka.v2+json";
const WITH_FORMAT: &str =
    "application/vnd.kafka.FORMAT.v2+json, where FORMAT is binary, json, avro, jsonschema or protobuf";

/// The way in which a key or a value stands in JSON, and in its record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Format {
    Binary,
    Json,
    /// Only version 3 has it.
    String,
    Schema(SchemaType),
}

impl Format {
    const OF_V2: [Format; 5] = [
        Format::Binary,
        Format::Json,
        Format::Schema(SchemaType::Avro),
        Format::Schema(SchemaType::Json),
        Format::Schema(SchemaType::Protobuf),
    ];

    pub fn name(self) -> &'static str {
        match self {
            Format::Binary => "BINARY",
            Format::Json => "JSON",
            Format::String => "STRING",
            Format::Schema(SchemaType::Json) => "JSONSCHEMA",
            Format::Schema(other) => other.name(),
        }
    }

    pub fn media_type(self) -> &'static str {
        match self {
            Format::Binary | Format::String => "application/vnd.kafka.binary.v2+json",
            Format::Json => "application/vnd.kafka.json.v2+json",
            Format::Schema(SchemaType::Avro) => "application/vnd.kafka.avro.v2+json",
            Format::Schema(SchemaType::Json) => "application/vnd.kafka.jsonschema.v2+json",
            Format::Schema(SchemaType::Protobuf) => "application/vnd.kafka.protobuf.v2+json",
        }
    }

    /// Returns the format of the records in a request of version 2.
    pub fn of_body(request: &Request) -> Result<Format, ApiError> {
        let named = request.content_type.as_deref().map_or(Some(Format::Binary), Format::of_media_type);
        named.ok_or(ApiError::WrongContentType(WITH_FORMAT))
    }

    /// Returns true if a client takes records in this format. One that names no format takes only binary ones.
    pub fn is_accepted(self, request: &Request) -> bool {
        match self {
            Format::Binary => request.accepts(V2) || request.accepts(self.media_type()),
            _ => request.accepted.iter().any(|range| range == self.media_type()),
        }
    }

    fn of_media_type(media_type: &str) -> Option<Format> {
        Format::OF_V2.into_iter().find(|format| format.media_type() == media_type)
    }
}

impl FromStr for Format {
    type Err = &'static str;

    fn from_str(name: &str) -> Result<Format, &'static str> {
        let mut all = Format::OF_V2.into_iter().chain([Format::String]);
        all.find(|format| format.name().eq_ignore_ascii_case(name))
            .ok_or("the formats are binary, json, avro, jsonschema, protobuf and, in version 3, string")
    }
}

/// The media types that a route takes and gives.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Media {
    /// Answers only with the plain type of version 2. A body is for [`Format::of_body`].
    Topics,
    /// Takes every type of version 2.
    Consumers,
    V3,
}

impl Media {
    pub fn check(self, request: &Request) -> Result<(), ApiError> {
        let is_v2 = |media_type: &str| media_type == V2 || Format::of_media_type(media_type).is_some();
        let given = request.content_type.as_deref().filter(|_| request.has_body());
        let (is_readable, is_accepted) = match self {
            Media::Topics => (true, request.accepts(V2)),
            Media::Consumers => (
                given.is_none_or(is_v2),
                request.accepts(V2) || request.accepted.iter().any(|range| is_v2(range)),
            ),
            Media::V3 => (given.is_none_or(|given| given == JSON), request.accepts(JSON)),
        };

        match (is_readable, is_accepted) {
            (false, _) => Err(ApiError::WrongContentType(request.media_type())),
            (_, false) => Err(ApiError::NotAcceptable(request.media_type())),
            _ => Ok(()),
        }
    }
}
