//! The sessions of `trial sql`, on any cluster that a [`Backend`] reaches.
//!
//! A [`SqlSession`] executes statements one at a time, and blocks on an [`Executor`] for each. That node runs only
//! while the session waits for something. A simulated cluster's clock therefore stands still between statements, and
//! the same script always gives the same output.

pub mod attach;
mod backend;
mod error;
mod link;
mod output;
mod session;

pub use backend::{Backend, Uses};
pub use error::PromptError;
pub use link::executor_config;
pub use output::{OutputFormat, Terminal};
pub use session::{AfterScript, PromptOptions, ReadOffsets, SqlSession, is_complete};
pub use trial_client::admin::NewTopic;
pub use trial_sql_executor::{Access, CLIENT_ID, ExecError, Executor};
