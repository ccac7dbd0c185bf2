//! The three topics in which workers keep configs, offsets and statuses, in Kafka Connect's formats.
//!
//! Architecture invariant: the three states change only by replaying their topics.

mod configs;
mod offsets;
mod reader;
mod setup;
mod statuses;
#[cfg(test)]
mod tests;
mod writer;

use trial_client::admin::{Admin, AdminCall, AdminConfig, CallError, CallId};
use trial_client::consumer::{Consumer, ConsumerConfig, ConsumerEvent, ResetPolicy};
use trial_client::network::Holdup;
use trial_client::timeout;
use trial_connector::TaskId;
use trial_node::{ConnId, Input, Io, Now, Offset, OpenError, Span, Time};
use trial_wire::{ErrorCode, ResponseKind};
use trial_workloads::topic_name;

pub(crate) use self::configs::Notice;
pub use self::configs::{ConfigState, RestartScope, StoredConnector, TargetState};
pub use self::offsets::OffsetState;
use self::reader::TopicReader;
use self::setup::Setup;
pub use self::statuses::{Job, State, Status, StatusState};
use self::writer::WriteResult;
pub(crate) use self::writer::{WriteId, Writer};
use crate::{ExactlyOnce, WorkerConfig};

/// A fetch returns as soon as there is a record, so a long wait only saves requests.
const FETCH_WAIT: Span = Span::from_secs(2);

/// A record of one of the topics.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Entry {
    key: String,
    value: Option<String>,
}

impl Entry {
    fn new(key: String, value: impl ToString) -> Entry {
        Entry { key, value: Some(value.to_string()) }
    }

    fn tombstone(key: String) -> Entry {
        Entry { key, value: None }
    }
}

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

/// Names a read to the end of a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ReadId(Log, u64);

/// A worker's clients for its topics, and what they have read.
///
/// A step calls [`Stores::receive`] first and [`Stores::send`] last. Results of writes and calls can be looked up
/// only in between.
#[derive(Clone, Debug)]
pub(crate) struct Stores {
    pub configs: ConfigState,
    pub offsets: OffsetState,
    pub statuses: StatusState,
    pub notices: Vec<Notice>,
    setup: Setup,
    admin: Admin,
    consumer: Consumer,
    /// By [`Log`]. Empty until the topics exist.
    readers: Vec<TopicReader>,
    /// The reads that have to finish before the states are of use.
    loading: Vec<ReadId>,
    writer: Writer,
    /// The leader's writer for the config topic, if that takes transactions.
    claim: Option<Writer>,
    last_write: u64,
    written: Vec<WriteResult>,
    answers: Vec<(CallId, Result<ResponseKind, CallError>)>,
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
        let calling = AdminConfig { network: worker.network()?, api_timeout: Span::from_secs(60), via: None };

        Ok(Stores {
            configs: ConfigState::default(),
            offsets: OffsetState::default(),
            statuses: StatusState::default(),
            notices: Vec::new(),
            setup: Setup::new(&worker.settings.topics),
            admin: Admin::new(calling, worker.client_id("admin"), bootstrap())?,
            consumer: Consumer::new(reading, worker.client_id("reader"), bootstrap())?,
            readers: Vec::new(),
            loading: Vec::new(),
            writer: Writer::plain(worker)?,
            claim: None,
            last_write: 0,
            written: Vec::new(),
            answers: Vec::new(),
        })
    }

    /// Returns true once it has read what the topics held when it started.
    pub fn is_loaded(&self) -> bool {
        !self.readers.is_empty() && self.loading.is_empty()
    }

    pub fn cluster_id(&self) -> Option<&str> {
        self.setup.cluster_id.as_deref()
    }

    /// Returns the reason why its topics are not created, and the reason why they are not read.
    pub fn holdup(&self) -> (Option<&str>, Holdup) {
        (self.setup.refusal.as_deref(), self.consumer.holdup())
    }

    /// Returns true if all writes have ended.
    pub fn is_flushed(&self) -> bool {
        self.writer.is_idle()
    }

    pub fn read_to_end(&mut self, log: Log) -> ReadId {
        ReadId(log, self.readers[log as usize].read_to_end())
    }

    pub fn has_read(&self, ReadId(log, number): ReadId) -> bool {
        self.readers[log as usize].finished >= number
    }

    /// Starts a write that any worker may make.
    pub fn write(&mut self, log: Log, entries: Vec<Entry>) -> WriteId {
        self.last_write += 1;
        self.writer.write(WriteId(self.last_write), &self.readers[log as usize].topic, entries);
        WriteId(self.last_write)
    }

    /// Starts a write to the config topic that fails if a later leader has claimed it.
    pub fn write_as_leader(&mut self, entries: Vec<Entry>) -> WriteId {
        let Some(claim) = &mut self.claim else { return self.write(Log::Configs, entries) };
        self.last_write += 1;
        claim.write(WriteId(self.last_write), &self.readers[Log::Configs as usize].topic, entries);
        WriteId(self.last_write)
    }

    pub fn write_result(&self, id: WriteId) -> Option<Result<(), ErrorCode>> {
        self.written.iter().find(|(other, _)| *other == id).map(|(_, result)| *result)
    }

    pub fn call(&mut self, now: Now, call: AdminCall) -> CallId {
        self.admin.call(now, call)
    }

    pub fn answer(&self, id: CallId) -> Option<&Result<ResponseKind, CallError>> {
        self.answers.iter().find(|(other, _)| *other == id).map(|(_, answer)| answer)
    }

    pub fn claim(&self) -> Option<&Writer> {
        self.claim.as_ref()
    }

    /// Replaces the leader's writer.
    pub fn set_claim(&mut self, claim: Option<Writer>, io: &mut Io<'_>) {
        if let Some(earlier) = std::mem::replace(&mut self.claim, claim) {
            earlier.close(io, &mut self.written);
        }
    }

    /// Handles an input if the connection is one of its own, and otherwise returns it.
    pub fn offer(&mut self, now: Now, conn: ConnId, input: Input, io: &mut Io<'_>) -> Option<Input> {
        if self.consumer.owns(conn) {
            self.consumer.handle(now, input, io);
        } else if self.admin.owns(conn) {
            self.admin.handle(now, input, io);
        } else if let Some(writer) = self.claim.iter_mut().chain([&mut self.writer]).find(|it| it.owns(conn))
        {
            writer.handle(now, input, io);
        } else {
            return Some(input);
        }
        None
    }

    /// Replays what has been fetched, and collects results.
    pub fn receive(&mut self, now: Now, worker: &WorkerConfig, io: &mut Io<'_>) {
        self.poll_admin(now, io);
        if self.readers.is_empty() {
            if !self.setup.is_done() {
                return;
            }
            let topics = worker.settings.topics.iter();
            self.readers =
                topics.map(|it| TopicReader::new(topic_name(&it.name), &mut self.consumer)).collect();
            self.loading =
                [Log::Configs, Log::Offsets, Log::Statuses].map(|log| self.read_to_end(log)).into();
        }

        self.poll_writers(now, io);
        self.consumer.wake(now, io);
        self.reload_if_truncated();
        self.replay(now);

        for reader in &mut self.readers {
            reader.check(&self.consumer);
        }
        let readers = &self.readers;
        self.loading.retain(|ReadId(log, number)| readers[*log as usize].finished < *number);
    }

    /// Sends the requests that are due.
    pub fn send(&mut self, now: Now, io: &mut Io<'_>) {
        self.written.clear();
        self.answers.clear();

        self.setup.poll(now, &mut self.admin);
        for reader in &mut self.readers {
            reader.poll(now, &mut self.consumer, &mut self.admin);
        }
        self.poll_admin(now, io);
        if !self.readers.is_empty() {
            self.poll_writers(now, io);
            self.consumer.poll(now, io);
        }
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        let has_results = !self.written.is_empty() || !self.answers.is_empty();
        let start = timeout::first([
            self.admin.poll_timeout(),
            self.setup.poll_timeout(),
            has_results.then_some(Time::ZERO),
        ]);
        if self.readers.is_empty() {
            return start;
        }

        let reads = self.readers.iter().filter_map(TopicReader::poll_timeout).min();
        let claim = self.claim.as_ref().and_then(Writer::poll_timeout);
        timeout::first([start, reads, claim, self.consumer.poll_timeout(), self.writer.poll_timeout()])
    }

    fn poll_admin(&mut self, now: Now, io: &mut Io<'_>) {
        self.admin.poll(now, io);
        for (call, answer) in self.admin.answers() {
            let response = answer.as_ref().ok();
            if !self.setup.take_answer(now, call, response)
                && !self.readers.iter_mut().any(|reader| reader.take_answer(call, response))
            {
                self.answers.push((call, answer));
            }
        }
    }

    fn poll_writers(&mut self, now: Now, io: &mut Io<'_>) {
        for writer in self.claim.iter_mut().chain([&mut self.writer]) {
            writer.poll(now, io, &mut self.written);
        }
    }

    /// Workers compare their offsets in the config topic, so one that has read records that are now lost starts over.
    fn reload_if_truncated(&mut self) {
        let Some(&own) = self.readers[Log::Configs as usize].indexes.first() else { return };
        let read = Offset(self.configs.offset);
        let is_truncation = |event: &ConsumerEvent| matches!(event, ConsumerEvent::PositionReset { index, from, to } if *index == own && to < from && *to < read);

        if self.consumer.events().filter(is_truncation).count() > 0 {
            self.consumer.seek_to_beginning(own);
            self.configs = ConfigState::default();
            let read = self.read_to_end(Log::Configs);
            self.loading.push(read);
        }
    }

    fn replay(&mut self, now: Now) {
        let Stores { consumer, readers, configs, offsets, statuses, notices, loading, .. } = self;
        let is_in = |log: Log, index: usize| readers[log as usize].indexes.contains(&index);

        while 0 < consumer.take(now, &mut |index, record| {
            let key = record.key.and_then(|key| str::from_utf8(key).ok()).unwrap_or_default();
            if is_in(Log::Configs, index) {
                // Restarts from before this worker's start are not for it.
                let notice = configs.replay(record.offset, key, record.value);
                notices.extend(notice.filter(|it| loading.is_empty() || matches!(it, Notice::Deleted(_))));
            } else if is_in(Log::Statuses, index) {
                statuses.replay(key, record.value);
            } else {
                offsets.replay(key, record.value);
            }
        }) {}
    }
}
