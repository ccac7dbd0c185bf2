//! The errors of the API, with Confluent's codes.

use serde_json::{Value, json};
use trial_client::admin::CallError;
use trial_client::errors;
use trial_kit::wait::KafkaError;
use trial_node::TopicPartition;
use trial_registry_client::RegistryError;
use trial_schema_formats::SchemaError;
use trial_wire::http::{HttpResponse, StatusCode};
use trial_wire::{ErrorCode, StrBytes};

use super::Format;

#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum ApiError {
    #[error("HTTP 404 Not Found")]
    NoRoute,
    #[error("HTTP 405 Method Not Allowed")]
    WrongMethod,
    #[error("HTTP 406 Not Acceptable: this path answers with {0}")]
    NotAcceptable(&'static str),
    #[error("HTTP 415 Unsupported Media Type: set Content-Type to {0}")]
    WrongContentType(&'static str),
    #[error("This proxy already has {most} {what}, which is its limit.")]
    TooMany { most: usize, what: &'static str },

    #[error("Bad Request: {0}")]
    BadRequest(String),
    #[error("{0}")]
    Unprocessable(String),
    #[error("Payload error. {0}")]
    Payload(String),

    /// A cluster, broker, config or the like, with its name.
    #[error("{0} cannot be found.")]
    NotFound(String),
    #[error("Topic not found.")]
    TopicNotFound,
    #[error("Partition not found.")]
    PartitionNotFound,

    #[error("Consumer instance not found.")]
    InstanceNotFound,
    #[error("The group already has a consumer instance with this name.")]
    InstanceExists,
    #[error("The consumer instance has another format; ask with Accept: {}", .0.media_type())]
    WrongFormat(Format),
    #[error("Illegal state: {0}")]
    IllegalState(String),
    #[error("Invalid consumer configuration: {0}")]
    ConsumerConfig(String),
    #[error("Cannot read the record at offset {offset} of {partition}: {reason}. Seek past it to go on.")]
    Unreadable { partition: TopicPartition, offset: i64, reason: String },

    #[error("The records have keys, but there is no key_schema or key_schema_id.")]
    NoKeySchema,
    #[error("The records have values, but there is no value_schema or value_schema_id.")]
    NoValueSchema,
    #[error("Invalid schema: {0}")]
    InvalidSchema(#[from] SchemaError),
    #[error("Error serializing message. {0}")]
    Registry(#[from] RegistryError),
    #[error("{0}")]
    InvalidBatch(String),

    #[error("{message}")]
    Kafka { error: ErrorCode, message: String },
    #[error("Kafka error: {0}")]
    Call(CallError),
    /// A failure of a consumer or a commit that a repeated request would meet again.
    #[error("Kafka error: {0}")]
    Client(String),
}

impl From<KafkaError> for ApiError {
    fn from(error: KafkaError) -> ApiError {
        match error {
            KafkaError::Call(error) => ApiError::Call(error),
            KafkaError::Refused { code, message: Some(message), .. } => {
                ApiError::Kafka { error: code, message }
            }
            KafkaError::Refused { code, .. } => ApiError::kafka(code),
        }
    }
}

impl ApiError {
    pub fn bad(what: impl std::fmt::Display) -> ApiError {
        ApiError::BadRequest(what.to_string())
    }

    pub fn kafka(error: ErrorCode) -> ApiError {
        let message = match error {
            ErrorCode::UnknownTopicOrPartition => {
                "This server does not host this topic-partition.".to_owned()
            }
            ErrorCode::SecurityDisabled => "The cluster has no authorizer, so it has no ACLs.".to_owned(),
            _ => format!("Kafka error: {}", errors::name(error)),
        };
        ApiError::Kafka { error, message }
    }

    /// Turns the error code in a broker's response into an error, with the broker's message if it has one.
    pub fn check(code: i16, message: Option<&StrBytes>) -> Result<(), ApiError> {
        match (ErrorCode::try_from_code(code), message.filter(|message| !message.is_empty())) {
            (None, _) => Ok(()),
            (Some(error), Some(message)) => Err(ApiError::Kafka { error, message: message.to_string() }),
            (Some(error), None) => Err(ApiError::kafka(error)),
        }
    }

    /// Returns `error_code`. Its first three digits are the status.
    pub fn code(&self) -> u16 {
        match self {
            ApiError::BadRequest(_) => 400,
            ApiError::NoRoute | ApiError::NotFound(_) => 404,
            ApiError::WrongMethod => 405,
            ApiError::NotAcceptable(_) => 406,
            ApiError::WrongContentType(_) => 415,
            ApiError::Unprocessable(_) => 422,
            ApiError::TooMany { .. } => 429,
            ApiError::TopicNotFound => 40401,
            ApiError::PartitionNotFound => 40402,
            ApiError::InstanceNotFound => 40403,
            ApiError::WrongFormat(_) => 40601,
            ApiError::Unreadable { .. } => 40801,
            ApiError::InstanceExists => 40902,
            ApiError::IllegalState(_) => 40903,
            ApiError::NoKeySchema => 42201,
            ApiError::NoValueSchema => 42202,
            ApiError::ConsumerConfig(_) => 42204,
            ApiError::InvalidSchema(_) => 42205,
            ApiError::Payload(_) => 42206,
            ApiError::Registry(_) => 42207,
            ApiError::InvalidBatch(_) => 42208,
            ApiError::Client(_) | ApiError::Call(CallError::UnsupportedVersion) => 50002,
            ApiError::Call(CallError::TimedOut) => 50003,
            ApiError::Kafka { error, .. } => match error {
                ErrorCode::TopicAuthorizationFailed
                | ErrorCode::GroupAuthorizationFailed
                | ErrorCode::ClusterAuthorizationFailed => 40301,
                ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId => 40403,
                ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => 413,
                _ if error.is_retriable() => 50003,
                _ => 40002,
            },
        }
    }

    pub fn status(&self) -> StatusCode {
        let code = self.code();
        StatusCode::from_u16(if code < 1_000 { code } else { code / 100 }).expect("codes start with a status")
    }

    pub fn response(&self, media_type: &'static str) -> HttpResponse {
        let body = json!({ "error_code": self.code(), "message": self.to_string() });
        super::response(self.status(), media_type, body.to_string())
    }

    /// Returns the report on a record that version 3 could not produce. There, a code 422xx moves into the message.
    pub fn report(&self) -> Value {
        match self.code() {
            code @ 42200..=42299 => {
                json!({ "error_code": 422, "message": format!("Error: {code} : {self}") })
            }
            code => json!({ "error_code": code, "message": self.to_string() }),
        }
    }
}
