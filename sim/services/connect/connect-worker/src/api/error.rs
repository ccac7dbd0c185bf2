//! The API's errors, with Kafka's statuses.

use serde_json::json;
use trial_kit::http::{ExchangeError, RouteError};
use trial_wire::http::{HttpResponse, StatusCode};

use super::call::json_response;

#[derive(Debug, thiserror::Error)]
pub(super) enum ApiError {
    #[error("HTTP 404 Not Found")]
    NoRoute,
    #[error("HTTP 405 Method Not Allowed")]
    WrongMethod,
    #[error("HTTP 415 Unsupported Media Type")]
    MediaType,
    /// Kafka answers every mistake in JSON with 500.
    #[error("Cannot read the request's body: {:.500}", .0.to_string())]
    Body(serde_json::Error),
    #[error("{0}")]
    BadRequest(String),
    #[error("Topic tracking is disabled.")]
    NoTracking,
    #[error("{0}")]
    NotFound(String),
    #[error("{0}")]
    Conflict(String),
    #[error("{0}")]
    Internal(String),
    #[error("IO Error trying to forward REST request: {0}")]
    Forwarding(ExchangeError),
    #[error("Request timed out")]
    TimedOut,
    #[error("Too many requests are waiting for this worker")]
    Busy,
}

impl From<ApiError> for HttpResponse {
    fn from(error: ApiError) -> HttpResponse {
        let status = match error {
            ApiError::BadRequest(_) => StatusCode::BAD_REQUEST,
            ApiError::NoTracking => StatusCode::FORBIDDEN,
            ApiError::NoRoute | ApiError::NotFound(_) => StatusCode::NOT_FOUND,
            ApiError::WrongMethod => StatusCode::METHOD_NOT_ALLOWED,
            ApiError::Conflict(_) => StatusCode::CONFLICT,
            ApiError::MediaType => StatusCode::UNSUPPORTED_MEDIA_TYPE,
            ApiError::Body(_) | ApiError::Internal(_) | ApiError::Forwarding(_) | ApiError::TimedOut => {
                StatusCode::INTERNAL_SERVER_ERROR
            }
            ApiError::Busy => StatusCode::SERVICE_UNAVAILABLE,
        };
        json_response(status, &json!({ "error_code": status.as_u16(), "message": error.to_string() }))
    }
}

impl From<RouteError> for ApiError {
    fn from(error: RouteError) -> ApiError {
        match error {
            RouteError::NotFound => ApiError::NoRoute,
            RouteError::WrongMethod => ApiError::WrongMethod,
        }
    }
}
