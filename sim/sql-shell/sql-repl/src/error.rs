//! The reasons why a statement fails.

use trial_node::OpenError;
use trial_sql_compiler::SqlError;
use trial_sql_executor::ExecError;
use trial_streams_operators::PartitionError;

/// The failure of a statement or of a session's start. A session can continue with the next statement.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants and their fields")]
pub enum PromptError {
    #[error(transparent)]
    Sql(#[from] SqlError),
    #[error(transparent)]
    Partitions(#[from] PartitionError),
    #[error(transparent)]
    Setting(#[from] OpenError),
    #[error(transparent)]
    Exec(#[from] ExecError),
    #[error(transparent)]
    Backend(Box<dyn std::error::Error + Send + Sync>),
    #[error(transparent)]
    OutOfMemory(Box<dyn std::error::Error + Send + Sync>),
    #[error("left behind on the cluster: {}", left.join("\n  "))]
    LeftBehind { left: Vec<String> },
    #[error("{context}: {error}")]
    At { context: String, error: Box<PromptError> },
    #[error("the queries never come to rest; look for one that feeds itself")]
    Restless,
    #[error("query {id} belongs to the scenario; change or stop it in its [[query]]")]
    NotOwned { id: String },
    #[error("query {id} runs on the ksqlDB port; change or stop it there")]
    Served { id: String },
    #[error("WAIT needs a duration of at most a day, as in `WAIT 30s;`")]
    Wait,
    #[error("[nemesis] does not work at the prompt; use the scenario.toml from the report of such a run")]
    Nemesis,
    #[error("interrupted")]
    Interrupted,
}

impl PromptError {
    /// Wraps a failure of a [`Backend`](crate::Backend).
    pub fn backend(error: impl std::error::Error + Send + Sync + 'static) -> PromptError {
        PromptError::Backend(Box::new(error))
    }

    /// Returns the error without its place in the script.
    pub fn cause(&self) -> &PromptError {
        if let PromptError::At { error, .. } = self { error.cause() } else { self }
    }

    pub(crate) fn is_out_of_memory(&self) -> bool {
        matches!(self.cause(), PromptError::OutOfMemory(_))
    }

    pub(crate) fn at(self, context: String) -> PromptError {
        PromptError::At { context, error: Box::new(self) }
    }

    pub(crate) fn failed(action: String, why: String) -> PromptError {
        ExecError::Failed { action, why }.into()
    }
}
