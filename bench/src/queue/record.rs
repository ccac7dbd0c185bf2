//! The result of a comparison of queues, as `trial bench --queue --json` prints it.

use serde::{Deserialize, Serialize};
use trial_reports::{BenchSetting, BenchTarget, Histogram, Reservation, RunState, Throttled, Verdict};

/// The JSON schema version. Within a version, fields are only ever added.
pub const QUEUE_SCHEMA: &str = "trial.queue/1";
/// The record's file in a report.
pub const QUEUE_FILE: &str = "queue.json";

/// The result of `trial bench --queue`: the same jobs on several kinds of queue.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct QueueRecord {
    /// `trial.queue/1`.
    pub schema: String,
    /// The commit that the binary was built from, or `unknown`.
    pub commit: String,
    /// The kind of binary: `release`, `dist`, `pgo`, `quick` or `debug`. Results from before 0.5.0 lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub build: Option<String>,
    /// Start time in UTC (RFC 3339); absent if all times are simulated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub started: Option<String>,
    /// The jobs and the workers, in words.
    pub work: String,
    /// The number of jobs that each contender was sent.
    pub jobs: u64,
    /// The workers of each contender.
    pub workers: u32,
    /// The rate at which jobs were sent, in jobs per 1,000 s.
    pub offered_per_1000_s: u64,
    /// The time for which jobs were sent, in ns.
    pub measured_ns: u64,
    /// The result, which the exit code follows. Results from before 0.7.0 lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verdict: Option<Verdict>,
    /// The reasons why the comparison shows less than was asked. Each makes a pass inconclusive, unless it was allowed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reservations: Vec<Reservation>,
    /// The findings, in a few sentences.
    pub answer: String,
    /// Caveats, most important first.
    #[serde(
        flatten,
        serialize_with = "trial_reports::write_notes",
        deserialize_with = "trial_reports::read_notes"
    )]
    #[cfg_attr(feature = "schemars", schemars(with = "trial_reports::StoredNotes"))]
    pub notes: Vec<Reservation>,
    /// The effective settings.
    pub settings: Vec<BenchSetting>,
    /// The contenders that were measured to the end.
    pub contenders: Vec<Contender>,
}

/// A kind of queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ContenderKind {
    /// Workers in a share group (KIP-932).
    ShareGroup,
    /// Workers in a consumer group.
    ConsumerGroup,
    /// Workers on one quorum queue.
    Rabbitmq,
}

impl ContenderKind {
    /// Returns the name in a table.
    pub fn name(self) -> &'static str {
        match self {
            ContenderKind::ShareGroup => "share group",
            ContenderKind::ConsumerGroup => "consumer group",
            ContenderKind::Rabbitmq => "RabbitMQ",
        }
    }

    /// Returns the name in a sentence.
    pub fn in_words(self) -> &'static str {
        match self {
            ContenderKind::ShareGroup => "the share group",
            ContenderKind::ConsumerGroup => "the consumer group",
            ContenderKind::Rabbitmq => "RabbitMQ",
        }
    }
}

/// A queue, and how it did.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Contender {
    /// The kind of queue.
    pub kind: ContenderKind,
    /// The cluster, whose kind says whether times are simulated or real.
    pub target: BenchTarget,
    /// The partitions of its topic; absent for RabbitMQ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<u32>,
    /// The delays that quotas imposed; absent if there were none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub throttled: Option<Throttled>,
    /// The CPU use of the clients, in thousandths of a core; absent if they are simulated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_cpu_permille: Option<u64>,
    /// The results.
    #[serde(flatten)]
    pub figures: Figures,
}

/// The results of a contender. Each job is finished, given up or unfinished.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Figures {
    /// `sustained`, or `overloaded` if the backlog kept growing or jobs were left unfinished. It is
    /// `unsteady` if the run was too short to tell: a few slow jobs can explain the backlog's growth.
    pub state: RunState,
    /// The jobs with a successful attempt. Finished, given up and unfinished jobs add up to `jobs`.
    pub finished: u64,
    /// The jobs whose last attempt failed.
    pub given_up: u64,
    /// The jobs that had not ended when the time was up.
    pub unfinished: u64,
    /// The rate of finished jobs while jobs were sent, in jobs per 1,000 s.
    pub finished_per_1000_s: u64,
    /// The jobs that had not ended when the sending did.
    pub backlog: u64,
    /// The average number of workers without a job while jobs were sent, in hundredths.
    pub idle_hundredths: u64,
    /// The attempts that followed a failed one.
    pub retries: u64,
    /// The deliveries that were not a job's first.
    pub redeliveries: u64,
    /// The attempts at jobs that had already ended.
    pub duplicates: u64,
    /// From the intended send time of each finished job to the end of its work.
    pub latency: Histogram,
}

impl Figures {
    /// Returns true if the workers kept up with the jobs.
    pub fn kept_up(&self) -> bool {
        self.state == RunState::Sustained
    }

    /// Returns true if they did not. A short run may show neither.
    pub fn fell_behind(&self) -> bool {
        self.state == RunState::Overloaded
    }

    pub(super) fn rate_in_words(&self) -> String {
        trial_reports::rate(self.finished_per_1000_s as f64 / 1e3)
    }

    pub(super) fn idle_in_words(&self) -> String {
        format!("{:.1}", self.idle_hundredths as f64 / 1e2)
    }
}
