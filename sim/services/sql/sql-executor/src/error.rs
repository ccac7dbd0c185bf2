//! The reasons why a compiled statement fails.

use trial_client::errors;
use trial_node::Span;
use trial_wire::ErrorCode;

/// The failure of a statement on the cluster. Each `action` completes "cannot ...".
#[derive(Clone, Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants and their fields")]
pub enum ExecError {
    #[error("cannot {action}: {}", in_words(*code, message.as_deref()))]
    Refused { action: String, code: ErrorCode, message: Option<String> },
    #[error("cannot {action}: {why}")]
    Failed { action: String, why: String },
    #[error(
        "cannot {action}: no progress for {patience}; look for a broker that is down, a missing ACL or an open transaction"
    )]
    Stuck { action: String, patience: Span },
    #[error(
        "query {id} does not commit within {patience}, so its results cannot be read; lower its commit.interval.ms"
    )]
    RareCommits { id: String, patience: Span },
    #[error("query {id} has failed: {why}")]
    QueryFailed { id: String, why: String },
}

impl ExecError {
    /// Reports a lack of progress, with the schema registry's `trouble` if that is the cause.
    pub(crate) fn stuck(action: String, patience: Span, trouble: Option<&str>) -> ExecError {
        match trouble {
            Some(why) => ExecError::Failed { action, why: why.to_owned() },
            None => ExecError::Stuck { action, patience },
        }
    }
}

fn in_words(code: ErrorCode, message: Option<&str>) -> String {
    let name = errors::name(code);
    message.filter(|text| !text.is_empty()).map_or(name.to_owned(), |text| format!("{text} ({name})"))
}
