//! The reasons why a call fails.

use trial_client::admin::CallError;
use trial_client::errors;
use trial_wire::ErrorCode;

/// The reason why a call has failed for good.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KafkaError {
    /// The client gave up.
    #[error(transparent)]
    Call(CallError),
    /// A broker answered with an error.
    #[error("{}", message.as_deref().unwrap_or(errors::name(*code)))]
    Refused {
        /// The name of the topic, group or other resource.
        resource: String,
        /// The error.
        code: ErrorCode,
        /// The broker's explanation.
        message: Option<String>,
    },
}

impl KafkaError {
    /// Returns the broker's error, if a broker has answered.
    pub fn code(&self) -> Option<ErrorCode> {
        match self {
            KafkaError::Call(_) => None,
            KafkaError::Refused { code, .. } => Some(*code),
        }
    }

    pub(super) fn check(resource: &str, code: i16, message: Option<&str>) -> Result<(), KafkaError> {
        let Some(code) = ErrorCode::try_from_code(code) else { return Ok(()) };
        let message = message.filter(|message| !message.is_empty()).map(str::to_owned);
        Err(KafkaError::Refused { resource: resource.to_owned(), code, message })
    }
}
