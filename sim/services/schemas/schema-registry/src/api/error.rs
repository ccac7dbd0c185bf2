//! The errors of the API, with Confluent's codes.

use serde::Serialize;
use trial_client::errors;
use trial_kit::http::RouteError;
use trial_kit::log::LogError;
use trial_schema_formats::SchemaError;
use trial_wire::ErrorCode;
use trial_wire::http::StatusCode;

use super::Outcome;
use super::compatibility::Conflict;
use crate::record::json;
use crate::settings::Level;
use crate::subject::{Subject, SubjectVersion};

#[derive(Debug, thiserror::Error)]
pub(crate) enum ApiError {
    #[error("The request body is invalid: {0}")]
    Body(serde_json::Error),
    #[error("There is no such path; try /subjects")]
    NoRoute,
    #[error("The path does not take this method")]
    WrongMethod,

    // Some clients and many tests match the words of the next three.
    #[error("Subject '{0}' not found.")]
    SubjectNotFound(Subject),
    #[error("Version {0} not found.")]
    VersionNotFound(String),
    #[error("Schema {}not found", .0.as_ref().map(|id| format!("{id} ")).unwrap_or_default())]
    SchemaNotFound(Option<String>),
    #[error("Subject '{0}' is already soft-deleted; add permanent=true to delete it for good")]
    SubjectSoftDeleted(Subject),
    #[error("Delete subject '{0}' without permanent=true first")]
    SubjectNotSoftDeleted(Subject),
    #[error("Add permanent=true to delete {0} for good; it is already soft-deleted")]
    VersionSoftDeleted(SubjectVersion),
    #[error("Delete {0} without permanent=true first")]
    VersionNotSoftDeleted(SubjectVersion),
    #[error("Subject '{0}' has no config of its own; add defaultToGlobal=true")]
    NoConfig(Subject),
    #[error("Subject '{0}' has no mode of its own; add defaultToGlobal=true")]
    NoMode(Subject),

    // Tests of clients match the words up to "earlier schema", and "Invalid schema".
    #[error(
        "Schema being registered is incompatible with an earlier schema of subject '{subject}' under {level}: {}",
        Vec::from_iter(conflicts.iter().map(Conflict::to_string)).join("; ")
    )]
    Incompatible { subject: Subject, level: Level, conflicts: Vec<Conflict> },

    #[error("Invalid schema: {0}")]
    InvalidSchema(#[from] SchemaError),
    #[error("Invalid schema: `schema` is missing or empty; send the schema's text as a string in that field")]
    EmptySchema,
    #[error("Invalid schema type {0:?}; use AVRO, JSON or PROTOBUF, in capitals")]
    InvalidSchemaType(String),
    #[error("Invalid schema: it refers to {0}, which does not exist")]
    MissingReference(SubjectVersion),
    #[error("Invalid schema: its references form a circle or a chain of more than {0}")]
    DeepReferences(usize),
    #[error("Invalid schema: the next version is {next}, not {given}")]
    NotNextVersion { given: i32, next: i32 },
    #[error("Invalid version {0:?}; use a number from 1 to 2147483647, or `latest`")]
    InvalidVersion(String),
    #[error("Invalid compatibility level: {0}")]
    InvalidLevel(String),
    #[error("Invalid mode: {0}")]
    InvalidMode(String),
    #[error(
        "Invalid subject {0:?}; it needs a name without control characters, and __GLOBAL and __EMPTY are reserved"
    )]
    InvalidSubject(String),
    #[error("{} in read-only mode", .0.as_ref().map_or("The registry is".to_owned(), |it| format!("Subject '{it}' is")))]
    ReadOnly(Option<Subject>),
    #[error("Subject '{0}' is not in import mode; leave out `id`")]
    NotImporting(Subject),
    #[error("Subject '{0}' is in import mode; give the schema an `id`")]
    Importing(Subject),
    #[error("The id {0} belongs to another schema")]
    IdTaken(i32),
    #[error("There is no {0} left above 2147483647")]
    Exhausted(&'static str),
    #[error("Cannot import while subject '{0}' exists; delete it, or add force=true")]
    NotEmpty(Subject),
    #[error("Trial's registry does not support `{0}`")]
    Unsupported(&'static str),
    #[error("Cannot delete {target}: the schema with id {by} refers to it")]
    Referenced { target: SubjectVersion, by: i32 },
    #[error("The schema is too large for a record of _schemas")]
    TooLarge,
    #[error("Context '{0}' is not empty; delete its subjects with permanent=true first")]
    ContextNotEmpty(String),

    #[error("Cannot write to _schemas: {0}")]
    Store(&'static str),
    #[error("The write to _schemas timed out; it may still succeed")]
    Timeout,
    #[error("Too many writes are waiting; try again")]
    Busy,
    #[error("Cannot forward the request to the leader {0}; it may still succeed")]
    Forwarding(String),
    #[error("The leader is not known; try again")]
    NoLeader,
}

#[derive(Serialize)]
struct ErrorBody {
    error_code: u16,
    message: String,
}

impl ApiError {
    /// Its first three digits are the HTTP status.
    fn code(&self) -> u16 {
        use ApiError::*;
        match self {
            Body(error) if error.is_data() => 422,
            Body(_) => 400,
            NoRoute => 404,
            WrongMethod => 405,
            SubjectNotFound(_) => 40401,
            VersionNotFound(_) => 40402,
            SchemaNotFound(_) => 40403,
            SubjectSoftDeleted(_) => 40404,
            SubjectNotSoftDeleted(_) => 40405,
            VersionSoftDeleted(_) => 40406,
            VersionNotSoftDeleted(_) => 40407,
            NoConfig(_) => 40408,
            NoMode(_) => 40409,
            Incompatible { .. } => 40901,
            InvalidSchema(_)
            | EmptySchema
            | InvalidSchemaType(_)
            | MissingReference(_)
            | DeepReferences(_)
            | NotNextVersion { .. } => 42201,
            InvalidVersion(_) => 42202,
            InvalidLevel(_) => 42203,
            InvalidMode(_) => 42204,
            ReadOnly(_) | NotImporting(_) | Importing(_) | IdTaken(_) | Exhausted(_) | NotEmpty(_)
            | Unsupported(_) => 42205,
            Referenced { .. } => 42206,
            InvalidSubject(_) => 42208,
            TooLarge => 42209,
            ContextNotEmpty(_) => 42211,
            Store(_) => 50001,
            Timeout | Busy => 50002,
            Forwarding(_) => 50003,
            NoLeader => 50004,
        }
    }
}

impl From<ApiError> for Outcome {
    fn from(error: ApiError) -> Outcome {
        let error_code = error.code();
        let status = StatusCode::from_u16(if error_code > 999 { error_code / 100 } else { error_code });
        let body = ErrorBody { error_code, message: error.to_string() };
        Outcome::text(status.expect("a code starts with a status"), json(&body))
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

impl From<LogError> for ApiError {
    fn from(error: LogError) -> ApiError {
        match error {
            LogError::Failed(ErrorCode::MessageTooLarge) => ApiError::TooLarge,
            LogError::Failed(error) => ApiError::Store(errors::name(error)),
            LogError::TimedOut => ApiError::Timeout,
        }
    }
}
