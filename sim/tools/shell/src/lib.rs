//! The sessions of `trial sql`, on a simulated or a real cluster.
//!
//! A [`SqlSession`] executes statements one at a time. All its Kafka clients, and the instances of its persistent
//! queries, form one node, which runs only while the session waits for something. A simulated cluster's clock
//! therefore stands still between statements, and the same script always gives the same output.

mod cluster;
mod console;
mod error;
mod link;
mod local_tasks;
mod output;
mod session;
#[cfg(test)]
mod tests;

pub use error::Error;
pub use output::{Format, Terminal};
pub use session::{Flow, Options, SqlSession, is_complete};

// SHIM
pub use SqlSession as Session;
