//! Failures of connectors, tasks, converters and transforms.

use trial_node::{OpenError, Span};

/// A failure, with the Java exception that stands for it in traces and dead letters.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{class}: {message}")]
pub struct ConnectError {
    /// The exception's full class name.
    pub class: &'static str,
    /// For people. It must not hold a secret.
    pub message: String,
    /// The wait before the next attempt, if the failure may pass.
    pub retry_after: Option<Span>,
}

impl ConnectError {
    /// Creates a `ConnectException`, which fails the task or connector.
    pub fn fatal(message: impl ToString) -> ConnectError {
        ConnectError::of_class("org.apache.kafka.connect.errors.ConnectException", message)
    }

    /// Creates a `DataException`: a record cannot be converted or transformed.
    pub fn data(message: impl ToString) -> ConnectError {
        ConnectError::of_class("org.apache.kafka.connect.errors.DataException", message)
    }

    /// Creates a `ConfigException`.
    pub fn config(message: impl ToString) -> ConnectError {
        ConnectError::of_class("org.apache.kafka.common.config.ConfigException", message)
    }

    /// Creates a `RetriableException`. A sink gets the same records again after `backoff`.
    pub fn retriable(message: impl ToString, backoff: Span) -> ConnectError {
        let error = ConnectError::of_class("org.apache.kafka.connect.errors.RetriableException", message);
        ConnectError { retry_after: Some(backoff), ..error }
    }

    /// Creates any other exception that is not retried.
    pub fn of_class(class: &'static str, message: impl ToString) -> ConnectError {
        ConnectError { class, message: message.to_string(), retry_after: None }
    }
}

impl From<OpenError> for ConnectError {
    fn from(error: OpenError) -> ConnectError {
        ConnectError::config(error)
    }
}
