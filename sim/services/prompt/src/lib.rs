//! The sessions of `trial sql`, on any cluster that a [`Backend`] reaches.
//!
//! A [`SqlSession`] executes statements one at a time. All its Kafka clients, and the instances of its persistent
//! queries, form one node, which runs only while the session waits for something. A simulated cluster's clock
//! therefore stands still between statements, and the same script always gives the same output.
//!
//! The ksqlDB port (`trial-ksql`) cannot block, so it has no session. It shares the parts that do not wait, and the
//! format of its command topic, which a session reads too.

mod backend;
mod commands;
mod console;
mod error;
mod link;
mod local_tasks;
mod output;
mod push_results;
mod session;

pub use backend::{Backend, InternalTopic, Uses};
pub use commands::{COMMAND_TOPIC, Command, Definitions, Replayed};
pub use console::{Access, CLIENT_ID, Console, Fetched, Reader};
pub use error::PromptError;
pub use link::{first_error, new_topic};
pub use output::{OutputFormat, Terminal};
pub use push_results::{PushResults, ResultRow};
pub use session::{
    AfterScript, PromptOptions, ReadOffsets, SqlSession, is_complete, positions, query_settings, source_on,
};
