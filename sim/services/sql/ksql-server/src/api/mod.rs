//! The endpoints, and the bodies of their requests.
//!
//! - `POST /ksql`: runs any statements but `SELECT` and `PRINT`, with `streamsProperties`, `sessionVariables` and
//!   `commandSequenceNumber`. `SET` and `DEFINE` last for the request.
//! - `POST /query-stream`: runs one `SELECT` or `PRINT`. It answers with a line per row, or with one array for
//!   `Accept: application/json`.
//! - `POST /query`: does the same with `header` and `row` objects. Only this layout shows a table's deletions.
//! - `POST /inserts-stream`: takes an object with the `target`, then one per row, and acknowledges each. The first
//!   wrong row ends it.
//! - `POST /close-query`: ends a push query. So do `TERMINATE` and closing the connection.
//! - `GET /info`, `/healthcheck`, `/status`, `/clusterStatus`, `/v1/metadata`, `/is_valid_property/NAME`: tell about
//!   the server and its commands.
//!
//! There is no Protobuf response and no `/ksql/terminate`.

pub(crate) mod about;
pub(crate) mod descriptions;
pub(crate) mod entities;
mod error;
pub(crate) mod rows;

use serde::Deserialize;
use serde_json::Value as Json;
use trial_kit::http::{self, response, without_byte_order_mark};
use trial_sorted::SortedMap;
use trial_wire::http::{HttpRequest, HttpResponse, StatusCode, header};

use self::about::Subject;
pub(crate) use self::error::ApiError;

pub(crate) const JSON: &str = "application/json";
pub(crate) const DELIMITED: &str = "application/vnd.ksqlapi.delimited.v1";
pub(crate) const KSQL_V1: &str = "application/vnd.ksql.v1+json";
/// The path at which the edge asks for more of a streamed response.
pub(crate) const MORE: &str = "/more";
/// The most properties, and the most variables, in one request.
const SETTINGS_MAX: usize = 1_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Route {
    Ksql,
    Query,
    QueryStream,
    InsertsStream,
    CloseQuery,
    More,
    Healthcheck,
    About(Subject),
}

pub(crate) static ROUTES: &[http::Route<Route>] = trial_kit::routes! {
    POST "ksql" => Route::Ksql,
    POST "query" => Route::Query,
    POST "query-stream" => Route::QueryStream,
    POST "inserts-stream" => Route::InsertsStream,
    POST "close-query" => Route::CloseQuery,
    GET "more" => Route::More,
    GET "healthcheck" => Route::Healthcheck,
    GET "" => Route::About(Subject::Info),
    GET "info" => Route::About(Subject::Info),
    GET "v1/metadata" => Route::About(Subject::Metadata),
    GET "v1/metadata/id" => Route::About(Subject::ClusterId),
    GET "clusterStatus" => Route::About(Subject::ClusterStatus),
    GET "is_valid_property/{name}" => Route::About(Subject::Property),
    GET "status" => Route::About(Subject::Commands),
    GET "status/{id..}" => Route::About(Subject::Command),
};

/// The body of any request. The endpoints name the same things differently, and each takes both names.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase", expecting = "a JSON object")]
pub(crate) struct Arguments {
    ksql: Option<String>,
    sql: Option<String>,
    streams_properties: Option<SortedMap<String, Json>>,
    properties: Option<SortedMap<String, Json>>,
    session_variables: Option<SortedMap<String, Json>>,
    pub command_sequence_number: Option<i64>,
    pub target: Option<String>,
    pub query_id: Option<String>,
}

impl Arguments {
    pub fn read(body: &[u8]) -> Result<Arguments, ApiError> {
        Ok(serde_json::from_slice(without_byte_order_mark(body))?)
    }

    /// Returns the statements. `field` is their name at this endpoint.
    pub fn text(&self, field: &'static str) -> Result<&str, ApiError> {
        self.ksql.as_deref().or(self.sql.as_deref()).ok_or(ApiError::MissingField(field))
    }

    pub fn properties(&self) -> Result<SortedMap<String, String>, ApiError> {
        as_texts(self.streams_properties.iter().chain(&self.properties).flatten(), "properties")
    }

    pub fn variables(&self) -> Result<SortedMap<String, String>, ApiError> {
        as_texts(self.session_variables.iter().flatten(), "variables")
    }
}

fn as_texts<'a>(
    members: impl Iterator<Item = (&'a String, &'a Json)>,
    what: &'static str,
) -> Result<SortedMap<String, String>, ApiError> {
    let text = |value: &Json| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let given = members.filter(|(_, value)| !value.is_null());
    let texts = SortedMap::from_iter(given.map(|(name, value)| (name.clone(), text(value))));
    if texts.len() > SETTINGS_MAX { Err(ApiError::TooMany { what, max: SETTINGS_MAX }) } else { Ok(texts) }
}

/// Picks the media type that the request prefers. The first of `offered` is the default.
pub(crate) fn negotiate(request: &HttpRequest, offered: &[&'static str]) -> Result<&'static str, ApiError> {
    let accept = request.headers.get(header::ACCEPT).and_then(|value| value.to_str().ok());
    let accept = accept.filter(|accept| !accept.trim().is_empty()).unwrap_or("*/*").to_ascii_lowercase();

    let choices = accept.split(',').filter_map(|choice| {
        let mut parts = choice.split(';').map(str::trim);
        let media_type = match parts.next()? {
            "*/*" | "application/*" => offered[0],
            name => *offered.iter().find(|offered| **offered == name)?,
        };
        let quality = parts.find_map(|part| part.strip_prefix("q=")?.parse().ok()).unwrap_or(1.0_f32);
        Some((media_type, quality))
    });
    let best = choices.min_by(|(_, a), (_, b)| b.total_cmp(a));
    best.map(|(media_type, _)| media_type).ok_or(ApiError::NotAcceptable(offered[0]))
}

pub(crate) fn json_response(status: StatusCode, body: String) -> HttpResponse {
    response(status, JSON, body)
}
