//! The sessions of `trial sql`, on any cluster that a [`Backend`] reaches.
//!
//! A [`SqlSession`] executes statements one at a time. All its Kafka clients, and the instances of its persistent
//! queries, form one node, which runs only while the session waits for something. A simulated cluster's clock
//! therefore stands still between statements, and the same script always gives the same output.

mod backend;
mod console;
mod error;
mod link;
mod local_tasks;
mod output;
mod session;

pub use backend::{Backend, InternalTopic, Uses};
pub use console::{Access, CLIENT_ID, Console};
pub use error::PromptError;
pub use output::{OutputFormat, Terminal};
pub use session::{AfterScript, PromptOptions, ReadOffsets, SqlSession, is_complete};
