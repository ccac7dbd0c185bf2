//! Compares a share group, a consumer group and RabbitMQ as queues of the same jobs.
//!
//! - [`Work`] decides each job's time and failures, so that every contender gets the same.
//! - [`QueuePlan`] gives each of Kafka's contenders a topic and a group, and a session runs them in turn.
//! - Workers send each [`Attempt`] to a [`Tally`], which makes the [`Figures`].
//! - [`QueueRecord`] holds the result, and renders it.

mod answer;
mod plan;
mod record;
mod report;
pub(crate) mod sender;
mod tally;
mod work;
pub(crate) mod worker;

pub use answer::{answer, notes};
pub use plan::{QueuePlan, QueuePlanError};
pub use record::{Contender, ContenderKind, Figures, QUEUE_FILE, QUEUE_SCHEMA, QueueRecord};
pub use tally::{Attempt, Tally};
pub use work::{ATTEMPTS_MAX, Chance, Outcome, Work};
