//! The reasons why a request fails, with ksqlDB's codes.

use serde_json::{Value as Json, json};
use trial_kit::http::RouteError;
use trial_node::OpenError;
use trial_sql_compiler::SqlError;
use trial_sql_executor::ExecError;
use trial_streams_operators::PartitionError;
use trial_wire::ErrorCode;
use trial_wire::http::{HttpResponse, StatusCode};

use crate::PATIENCE;

#[derive(Debug, thiserror::Error)]
pub(crate) enum ApiError {
    #[error("invalid JSON in the request: {0}")]
    Json(#[from] serde_json::Error),
    #[error("the request needs the field `{0}`")]
    MissingField(&'static str),
    #[error("a request can have at most {max} {what}")]
    TooMany { what: &'static str, max: usize },
    #[error("the answers are larger than {mib} MiB; send the remaining statements in another request")]
    AnswerTooLarge { mib: usize },
    #[error("invalid property: {0}")]
    Property(String),
    #[error("{0} belongs to the server, so a request cannot set it")]
    FixedProperty(String),
    #[error("no push query has the id {0}")]
    UnknownQuery(String),
    #[error("{0}")]
    Row(String),

    #[error("line {}:{}: {}", .0.line, .0.column, .0.message)]
    Sql(#[from] SqlError),
    #[error(transparent)]
    Partitions(#[from] PartitionError),
    #[error("the server reads no files; send the script's statements instead of RUN SCRIPT")]
    RunScript,
    #[error("a variable ends the statement and begins another; remove the `;` from its value")]
    StatementInVariable,
    #[error("this endpoint takes exactly one SELECT or PRINT; send other statements to /ksql")]
    NoQuery,
    #[error("the topic `{0}` is internal, so statements can only read it")]
    ReadOnlyTopic(String),
    #[error("the statement and its schemas take more than {kib} KiB; shorten it")]
    CommandTooLarge { kib: usize },
    #[error("{max} persistent queries are running, which is the limit; TERMINATE one")]
    TooManyPersistentQueries { max: usize },
    #[error("send SELECT and PRINT to /query-stream or /query")]
    QueryEndpoint,
    #[error("{max} push queries are running, which is the limit; close one")]
    TooManyPushQueries { max: usize },

    #[error("there is no such endpoint or command")]
    NotFound,
    #[error("this endpoint does not take that method")]
    WrongMethod,
    #[error("this request can only be answered as {0}")]
    NotAcceptable(&'static str),
    #[error("{max} requests are in progress, which is the limit; try again later")]
    Busy { max: usize },

    #[error(transparent)]
    Exec(#[from] ExecError),
    #[error(
        "a later version of Trial has written to the command topic; use that version to change definitions"
    )]
    Outdated,
    #[error("the command with the sequence number {0} has not arrived")]
    CommandMissing(i64),
    #[error("the server has not read its command topic yet")]
    NotReady,
    #[error("the server is shutting down")]
    ShuttingDown,
}

impl From<RouteError> for ApiError {
    fn from(error: RouteError) -> ApiError {
        if error == RouteError::NotFound { ApiError::NotFound } else { ApiError::WrongMethod }
    }
}

impl From<OpenError> for ApiError {
    fn from(error: OpenError) -> ApiError {
        ApiError::Property(error.to_string())
    }
}

impl ApiError {
    /// Reports that the server's patience is over. `action` completes "cannot ...".
    pub fn stuck(action: &str) -> ApiError {
        ExecError::Stuck { action: action.to_owned(), patience: PATIENCE }.into()
    }

    /// Returns ksqlDB's `error_code`, which starts with the HTTP status.
    pub fn code(&self) -> u16 {
        use ApiError::*;
        match self {
            Json(_) | MissingField(_) | TooMany { .. } | AnswerTooLarge { .. } => 40000,
            Property(_) | FixedProperty(_) | UnknownQuery(_) | Row(_) => 40000,
            Exec(ExecError::Refused { code, .. }) => match code {
                ErrorCode::TopicAuthorizationFailed | ErrorCode::GroupAuthorizationFailed => 40301,
                _ if code.is_retriable() => 50000,
                _ => 40001,
            },
            Sql(_) | Partitions(_) | RunScript | NoQuery | ReadOnlyTopic(_) => 40001,
            CommandTooLarge { .. } | TooManyPersistentQueries { .. } | StatementInVariable => 40001,
            QueryEndpoint => 40002,
            TooManyPushQueries { .. } => 40003,
            NotFound => 40400,
            WrongMethod => 40500,
            NotAcceptable(_) => 40600,
            Busy { .. } => 42900,
            Exec(_) | Outdated => 50000,
            CommandMissing(_) => 50301,
            NotReady => 50302,
            ShuttingDown => 50303,
        }
    }

    pub fn to_json(&self) -> Json {
        json!({ "@type": "generic_error", "error_code": self.code(), "message": self.to_string() })
    }

    pub fn response(&self) -> HttpResponse {
        super::json_response(self.status(), self.to_json().to_string())
    }

    /// Answers for one statement. `entities` are the results of those before it.
    pub fn response_to(&self, statement: &str, entities: &[String]) -> HttpResponse {
        let body = format!(
            r#"{{"@type":"statement_error","error_code":{},"message":{},"statementText":{},"entities":[{}]}}"#,
            self.code(),
            Json::from(self.to_string()),
            Json::from(statement),
            entities.join(",")
        );
        super::json_response(self.status(), body)
    }

    fn status(&self) -> StatusCode {
        StatusCode::from_u16(self.code() / 100).expect("each code starts with a status")
    }
}
