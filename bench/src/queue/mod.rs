//! Compares a share group, a consumer group and RabbitMQ as queues of the same jobs.
//!
//! - [`Work`] decides each job's time and failures, so that every contender gets the same.
//! - [`QueuePlan`] gives each of Kafka's contenders a topic and a group, and a session runs them in turn.
//! - Workers send each [`Attempt`] to a [`Tally`], which makes the [`Figures`].
//! - [`QueueRecord`] holds the result, and renders it.
//!
//! Jobs start once the group has formed, from an empty queue, and are sent for `--duration`. The workers then
//! get as long again for the backlog, at least 10 s, plus the time of all attempts at the slowest job.
//!
//! A contender has fallen behind if it left jobs undone, or if its lowest backlog in the last third of the
//! sending exceeds that of the third before by more than 2 % of a third's jobs and by more than the number of
//! workers. A few slow jobs can do that too. So if the workers could keep up, and the growth beyond those
//! bounds is at most the jobs sent during one `--slow-time`, the run is too short to tell.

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
