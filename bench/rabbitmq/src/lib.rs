//! Runs a benchmark load on RabbitMQ, for comparison with Kafka.
//!
//! - [`Address`] locates the broker.
//! - [`Topology`] maps topics, partitions and groups to exchanges and queues.
//! - [`measure`] runs the whole benchmark, from probing the broker to deleting the queues.
//! - [`contend`] does the same for the jobs of a comparison of queues.

#![allow(clippy::disallowed_types, reason = "driving a real broker needs the real clock")]

mod address;
mod broker;
mod clients;
mod error;
mod jobs;
mod probe;
mod question;
mod report;
mod schedule;
mod session;
mod tally;
mod topology;

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use trial_bench::load::Load;
use trial_bench::question::{BenchAnswer, BenchQuestion};
use trial_bench::session::{ProgressListener, Timing};
use trial_reports::BenchSetting as Shown;

pub use address::{Address, AddressError, AddressOption};
pub use error::RabbitError;
pub use jobs::{check, contend, job_settings};
pub use probe::RabbitSoftware;
pub use question::UnsupportedQuestion;
pub use topology::{Exchange, Queue, QueueReader, Topology, UnsupportedLoad};

/// Upper bound on the number of runs in a benchmark.
const RUNS_MAX: u64 = 24;
/// AMQP reply code for a normal close.
const REPLY_SUCCESS: u16 = 200;
/// Time allowed for the runtime's threads to exit.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);

/// The result of a RabbitMQ benchmark.
#[derive(Clone, Debug, PartialEq)]
pub struct RabbitMeasurement {
    /// The broker's product and version.
    pub software: RabbitSoftware,
    /// The answer and its runs.
    pub answer: BenchAnswer,
    /// The effective settings.
    pub settings: Vec<Shown>,
    /// Caveats for comparing the results with Kafka's.
    pub notes: Vec<String>,
}

/// Measures `loads` on RabbitMQ. Queues and exchanges get a unique prefix and are deleted at the end, even
/// after an error. If this process is killed, RabbitMQ expires them within minutes.
///
/// # Errors
/// [`RabbitError`].
pub fn measure(
    address: &Address,
    loads: &[Load],
    question: &BenchQuestion,
    timing: Timing,
    progress: &mut dyn ProgressListener,
) -> Result<RabbitMeasurement, RabbitError> {
    question::check(question)?;
    let topology = Topology::of(loads, &prefix())?;
    let (software, answer) =
        block_on(run_and_clean_up(address, loads, &topology, question, timing, progress))?;
    let settings = report::settings(address, loads, &topology);
    let processors = std::thread::available_parallelism().map_or(1, |processors| processors.get() as u64);
    let mut notes: Vec<String> = report::client_note(&answer, processors).into_iter().collect();
    notes.extend(report::notes(loads));
    Ok(RabbitMeasurement { software, answer, settings, notes })
}

/// Creates the queues, answers the question and cleans up.
async fn run_and_clean_up(
    address: &Address,
    loads: &[Load],
    topology: &Topology,
    question: &BenchQuestion,
    timing: Timing,
    progress: &mut dyn ProgressListener,
) -> Result<(RabbitSoftware, BenchAnswer), RabbitError> {
    let software = probe::probe(address).await?;
    let connection = broker::connect(address, "trial-bench").await?;
    let answer = async {
        let planned = (timing.warmup_max + timing.measured).times(RUNS_MAX);
        broker::declare(address, &connection, topology, planned, progress).await?;
        let mut session = session::RabbitSession::open(address, topology, loads, timing, &connection).await?;
        question::ask(&mut session, question, progress).await
    };
    let answer = answer.await;
    let deleted = broker::delete(address, &connection, topology).await;
    // A failed close no longer affects the result.
    drop(connection.close(REPLY_SUCCESS, "".into()).await);
    let answer = answer?;
    deleted?;
    Ok((software, answer))
}

/// Runs `task` on a runtime of its own.
fn block_on<T>(task: impl Future<Output = Result<T, RabbitError>>) -> Result<T, RabbitError> {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    let runtime = runtime.map_err(RabbitError::Threads)?;
    let result = runtime.block_on(task);
    runtime.shutdown_timeout(SHUTDOWN_TIMEOUT);
    result
}

/// Returns a name prefix unique to this benchmark.
fn prefix() -> String {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    format!("trial-bench-{:x}-{:x}", now.as_millis(), std::process::id())
}
