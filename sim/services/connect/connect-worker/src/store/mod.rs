//! The three topics in which workers keep configs, offsets and statuses, in Kafka Connect's formats.
//!
//! Architecture invariant: the three states change only by replaying their topics.
//!
//! The topics have these keys, for a connector `N`:
//!
//! - Configs: `connector-N`, `task-N-0`, `commit-N`, `target-state-N`, `tasks-fencing-N`, `restart-connector-N` and
//!   `session-key`.
//! - Offsets: `["N",{...}]`, with the source partition.
//! - Statuses: `status-connector-N`, `status-task-N-0` and `status-topic-T:connector-N`.

mod configs;
pub(crate) mod entry;
mod offsets;
mod statuses;
#[cfg(test)]
mod tests;

use std::task::{Poll, ready};

use trial_client::admin::{Admin, AdminConfig, NewTopic};
use trial_client::consumer::{Consumer, ConsumerConfig, ResetPolicy};
use trial_client::network::{Holdup, NetworkConfig};
use trial_client::producer::{Producer, ProducerConfig};
use trial_client::timeout;
use trial_connect_api::TaskId;
use trial_kit::log::{
    Entry, LogReader, LogWriter, Partitions, ReadId, WriteId, WriteResult, insist_on_topics,
};
use trial_kit::wait::{Calls, Kafka};
use trial_node::{ConnId, Input, Io, Now, Offset, OpenError, Span, Time};
use trial_wire::ErrorCode;
use trial_workloads::topic_name;

pub(crate) use self::configs::Notice;
pub use self::configs::{ConfigState, RestartScope, StoredConnector, TargetState};
pub use self::offsets::OffsetState;
pub use self::statuses::{Job, State, Status, StatusState};
use crate::{ExactlyOnce, WorkerConfig};

/// A fetch returns as soon as there is a record, so a long wait only saves requests.
const FETCH_WAIT: Span = Span::from_secs(2);
/// The pause after a failed call of the start.
const RETRY: Span = Span::from_millis(500);

/// Parses `CONNECTOR-TASK`.
fn task_id(text: &str) -> Option<TaskId> {
    let (connector, task) = text.rsplit_once('-')?;
    Some(TaskId { connector: connector.to_owned(), task: task.parse().ok()? })
}

/// One of the topics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Log {
    Configs,
    Offsets,
    Statuses,
}

const LOGS: [Log; 3] = [Log::Configs, Log::Offsets, Log::Statuses];

/// A worker's clients for its topics, and what they have read.
///
/// A step calls [`Stores::receive`] first and [`Stores::send`] last. Results of writes can be looked up
/// only in between.
#[derive(Clone, Debug)]
pub(crate) struct Stores {
    pub configs: ConfigState,
    pub offsets: OffsetState,
    pub statuses: StatusState,
    pub notices: Vec<Notice>,
    pub kafka: Kafka,
    phase: Phase,
    /// Has the topics in the order of [`Log`].
    reader: LogReader,
    /// The reads that have to finish before the states are of use.
    loading: Vec<ReadId>,
    writer: LogWriter,
    /// The leader's writer for the config topic, if that takes transactions.
    claim: Option<LogWriter>,
    last_write: u64,
    written: Vec<WriteResult>,
}

#[derive(Clone, Debug)]
enum Phase {
    Creating { calls: Calls, refusal: Option<String> },
    Reading { cluster_id: String },
}

impl Stores {
    pub fn new(worker: &WorkerConfig) -> Result<Stores, OpenError> {
        let bootstrap = || worker.tasks.environment.cluster.bootstrap.clone();
        let reading = ConsumerConfig {
            network: worker.network()?,
            reset_policy: ResetPolicy::Earliest,
            fetch_max_wait: FETCH_WAIT,
            read_committed: worker.settings.exactly_once != ExactlyOnce::Disabled,
            ..ConsumerConfig::default()
        };
        let consumer = Consumer::new(reading, worker.client_id("reader"), bootstrap())?;
        let topics = Vec::from_iter(worker.settings.topics.iter().map(|topic| topic_name(&topic.name)));

        let forever = Span::from_millis(i32::MAX as u64);
        let writing =
            ProducerConfig { idempotence: false, delivery_timeout: forever, ..ProducerConfig::default() };
        let calling = AdminConfig { network: worker.network()?, api_timeout: Span::from_secs(60), via: None };

        Ok(Stores {
            configs: ConfigState::default(),
            offsets: OffsetState::default(),
            statuses: StatusState::default(),
            notices: Vec::new(),
            kafka: Kafka::new(Admin::new(calling, worker.client_id("admin"), bootstrap())?),
            phase: Phase::Creating { calls: Calls::default(), refusal: None },
            reader: LogReader::new(consumer, &topics, Partitions::All),
            loading: Vec::new(),
            writer: writer(worker, writing)?,
            claim: None,
            last_write: 0,
            written: Vec::new(),
        })
    }

    /// Returns true once it has read what the topics held when it started.
    pub fn is_loaded(&self) -> bool {
        matches!(self.phase, Phase::Reading { .. }) && self.loading.is_empty()
    }

    pub fn cluster_id(&self) -> Option<&str> {
        if let Phase::Reading { cluster_id } = &self.phase { Some(cluster_id) } else { None }
    }

    /// Returns the reason why its topics are not created, and the reason why they are not read.
    pub fn holdup(&self) -> (Option<&str>, Holdup) {
        let refusal =
            if let Phase::Creating { refusal, .. } = &self.phase { refusal.as_deref() } else { None };
        (refusal, self.reader.holdup())
    }

    /// Returns true if all writes have ended.
    pub fn is_flushed(&self) -> bool {
        self.writer.is_idle()
    }

    pub fn read_to_end(&mut self, log: Log) -> ReadId {
        self.reader.read_to_end(log as usize)
    }

    pub fn has_read(&self, read: ReadId) -> bool {
        self.reader.has_read(read)
    }

    /// Starts a write that any worker may make.
    pub fn write(&mut self, log: Log, entries: Vec<Entry>) -> WriteId {
        self.last_write += 1;
        self.writer.write(WriteId(self.last_write), self.reader.name(log as usize), entries);
        WriteId(self.last_write)
    }

    /// Starts a write to the config topic that fails if a later leader has claimed it.
    pub fn write_as_leader(&mut self, entries: Vec<Entry>) -> WriteId {
        let Some(claim) = &mut self.claim else { return self.write(Log::Configs, entries) };
        self.last_write += 1;
        claim.write(WriteId(self.last_write), self.reader.name(Log::Configs as usize), entries);
        WriteId(self.last_write)
    }

    pub fn write_result(&self, id: WriteId) -> Option<Result<(), ErrorCode>> {
        self.written.iter().find(|(other, _)| *other == id).map(|(_, result)| result.map(drop))
    }

    pub fn claim(&self) -> Option<&LogWriter> {
        self.claim.as_ref()
    }

    /// Replaces the leader's writer.
    pub fn set_claim(&mut self, claim: Option<LogWriter>, io: &mut Io<'_>) {
        if let Some(earlier) = std::mem::replace(&mut self.claim, claim) {
            earlier.close(io, &mut self.written);
        }
    }

    /// Handles an input if the connection is one of its own, and otherwise returns it.
    pub fn offer(&mut self, now: Now, conn: ConnId, input: Input, io: &mut Io<'_>) -> Option<Input> {
        if self.reader.owns(conn) {
            self.reader.handle(now, input, io);
        } else if let Some(writer) = self.claim.iter_mut().chain([&mut self.writer]).find(|it| it.owns(conn))
        {
            writer.handle(now, input, io);
        } else {
            return self.kafka.offer(now, input, io);
        }
        None
    }

    /// Replays what has been fetched, and collects results.
    pub fn receive(&mut self, now: Now, worker: &WorkerConfig, io: &mut Io<'_>) {
        self.kafka.poll(now, io);
        if self.create_topics(now, worker).is_pending() {
            return;
        }

        self.poll_writers(now, io);
        self.reader.take_ends(now, &mut self.kafka);
        self.reader.handle(now, Input::Timeout, io);

        // Workers compare their offsets in the config topic, so one that has read records that are now lost starts over.
        if self.reader.rewind_if_truncated(Log::Configs as usize, Offset(self.configs.offset)) {
            self.configs = ConfigState::default();
            self.loading.push(self.reader.read_to_end(Log::Configs as usize));
        }
        self.replay(now);
        self.loading.retain(|read| !self.reader.has_read(*read));
    }

    /// Sends the requests that are due, and returns the time at which it next needs a step.
    pub fn send(&mut self, now: Now, io: &mut Io<'_>) -> Option<Time> {
        self.written.clear();
        self.reader.look_up_ends(now, &mut self.kafka);
        let has_answers = self.kafka.poll(now, io);
        let kafka = if has_answers { Some(Time::ZERO) } else { self.kafka.poll_timeout() };
        if let Phase::Creating { calls, .. } = &self.phase {
            return timeout::first([kafka, calls.poll_timeout()]);
        }

        self.poll_writers(now, io);
        self.reader.poll(now, io);

        let results = (!self.written.is_empty()).then_some(Time::ZERO);
        let claim = self.claim.as_ref().and_then(LogWriter::poll_timeout);
        timeout::first([kafka, results, claim, self.reader.poll_timeout(), self.writer.poll_timeout()])
    }

    /// Creates the topics, looks up the cluster's id, and begins to load.
    fn create_topics(&mut self, now: Now, worker: &WorkerConfig) -> Poll<()> {
        let Phase::Creating { calls, refusal } = &mut self.phase else { return Poll::Ready(()) };
        let missing =
            worker.settings.topics.iter().filter(|topic| !topic.is_declared).map(|topic| NewTopic {
                name: topic_name(&topic.name),
                partitions: topic.partitions,
                replication_factor: topic.replication_factor,
                assignments: Vec::new(),
                configs: topic.configs.clone(),
            });

        let mut ask = self.kafka.ask(now, calls);
        ready!(insist_on_topics(&mut ask, &Vec::from_iter(missing), RETRY, refusal));
        let cluster_id =
            ready!(ask.insist(RETRY, |ask| ask.cluster().map_ok(|it| it.cluster_id.to_string())));

        self.phase = Phase::Reading { cluster_id };
        self.loading = LOGS.map(|log| self.read_to_end(log)).into();
        Poll::Ready(())
    }

    fn poll_writers(&mut self, now: Now, io: &mut Io<'_>) {
        for writer in self.claim.iter_mut().chain([&mut self.writer]) {
            writer.poll(now, io, &mut self.written);
        }
    }

    fn replay(&mut self, now: Now) {
        let is_loaded = self.is_loaded();
        self.reader.replay(now, &mut |topic, record| {
            let key = record.key.and_then(|key| str::from_utf8(key).ok()).unwrap_or_default();
            match LOGS[topic] {
                Log::Configs => {
                    // Restarts from before this worker's start are not for it.
                    let notice = self.configs.replay(record.offset, key, record.value);
                    self.notices.extend(notice.filter(|it| is_loaded || matches!(it, Notice::Deleted(_))));
                }
                Log::Offsets => self.offsets.replay(key, record.value),
                Log::Statuses => _ = self.statuses.replay(key, record.value),
            }
        });
    }
}

/// Makes a writer that fences all earlier producers with this transactional id.
pub(crate) fn fencing_writer(worker: &WorkerConfig, id: String) -> Result<LogWriter, OpenError> {
    writer(worker, ProducerConfig { transactional_id: Some(id.into()), ..ProducerConfig::default() })
}

/// Makes a writer that sends one request at a time, so that records keep their order.
fn writer(worker: &WorkerConfig, config: ProducerConfig) -> Result<LogWriter, OpenError> {
    let network = NetworkConfig { max_in_flight: 1, ..worker.network()? };
    let config = ProducerConfig { network, linger: Span::ZERO, ..config };
    let bootstrap = worker.tasks.environment.cluster.bootstrap.clone();
    Ok(LogWriter::new(Producer::new(config, worker.client_id("writer"), bootstrap)?, Partitions::All))
}
