//! Reasons why a question has no answer.

use trial_schema_formats::SchemaError;

/// Reason why a question has no answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RegistryError {
    /// The client has no endpoints.
    #[error("there is no schema registry")]
    NoRegistry,
    /// No instance answered, retries included.
    #[error("cannot reach the schema registry: {reason}")]
    Unreachable {
        /// The last failure.
        reason: String,
    },
    /// The subject, version or schema does not exist.
    #[error("the schema registry says: {message}")]
    NotFound {
        /// 40401 for a subject, 40402 for a version and 40403 for a schema.
        code: u32,
        /// In the registry's words.
        message: String,
    },
    /// The subject's level of compatibility does not allow the schema.
    #[error("the schema registry refuses the schema: {message}")]
    Incompatible {
        /// In the registry's words.
        message: String,
    },
    /// The registry gave any other error.
    #[error("{}{message}", refusal(*status, *code))]
    Refused {
        /// The HTTP status.
        status: u16,
        /// The `error_code`, or else the status.
        code: u32,
        /// In the registry's words.
        message: String,
    },
    /// The answer does not follow Confluent's API.
    #[error("the answer is not that of a schema registry: {reason}")]
    BadAnswer {
        /// For people.
        reason: String,
    },
    /// Trial cannot parse a schema that the registry holds.
    #[error("cannot use the registry's schema: {0}")]
    BadSchema(SchemaError),
    /// The references of a schema lead in a circle, to nothing, or past a limit.
    #[error("cannot follow the schema's references: {reason}")]
    References {
        /// For people.
        reason: String,
    },
}

impl RegistryError {
    /// Returns true if the same request may succeed later.
    pub fn is_transient(&self) -> bool {
        match self {
            RegistryError::Unreachable { .. } => true,
            RegistryError::Refused { status, .. } => is_transient_status(*status),
            _ => false,
        }
    }
}

/// The status 424 is the engine's, for a real registry whose URL, login or certificate is wrong.
fn refusal(status: u16, code: u32) -> String {
    match status {
        424 => "cannot use the schema registry at ".to_owned(),
        _ => format!("the schema registry answers with error {code}: "),
    }
}

pub(crate) fn is_transient_status(status: u16) -> bool {
    matches!(status, 408 | 429 | 500 | 502..=504)
}
