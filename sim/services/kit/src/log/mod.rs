//! A topic as the log of a service's state, like Kafka's `KafkaBasedLog`.
//!
//! A service changes its state only in [`TopicLog::replay`], so a restarted instance equals one that kept running.
//! To make a change, it writes records and answers once they have been read back.
//!
//! [`TopicLog`] is all that a service with one topic needs. Its parts are public for a service that only reads, or
//! that shares its clients among several topics.

mod reader;
#[cfg(test)]
mod tests;
mod writer;

use std::collections::VecDeque;
use std::task::{Poll, ready};

use trial_client::admin::{Admin, AdminConfig, NewTopic};
use trial_client::consumer::{Consumer, ConsumerConfig, ResetPolicy};
use trial_client::network::{Holdup, NetworkConfig};
use trial_client::producer::{Producer, ProducerConfig};
use trial_client::{errors, timeout};
use trial_node::{ConnId, Endpoint, Input, Io, Now, Offset, OpenError, Span, Time};
use trial_wire::{ErrorCode, RecordRef, StrBytes};

pub use self::reader::{LogReader, Partitions, ReadId};
pub use self::writer::{Entry, LogWriter, WriteId, WriteResult};
use crate::wait::{Ask, Calls, Kafka, KafkaError, compacted_topic};

/// The pause after a failure to create the topic or to load it.
const RETRY: Span = Span::from_millis(200);
/// The time for each stage of the start, after which the stage is tried again.
const LOAD_TIMEOUT: Span = Span::from_secs(60);

/// The settings of a [`TopicLog`].
#[derive(Clone, Debug)]
pub struct LogConfig {
    /// The topic. The log uses only its partition 0.
    pub topic: NewTopic,
    /// False if somebody else creates the topic.
    pub creates_topic: bool,
    /// The time for a read to the end, for a record's acknowledgement, and again for reading that record back.
    pub timeout: Span,
    /// A record without meaning. If set, the log finds its end by writing the marker and reading it back, as
    /// Confluent's registry does. Otherwise it uses ListOffsets.
    pub end_marker: Option<Entry>,
}

impl LogConfig {
    /// Describes a compacted topic that the log creates, with a timeout of 30 s.
    pub fn compacted(topic: &str, replication_factor: i16) -> LogConfig {
        let topic = compacted_topic(topic, replication_factor);
        LogConfig { topic, creates_topic: true, timeout: Span::from_secs(30), end_marker: None }
    }
}

/// Names a write or a read to the end, for [`TopicLog::outcome`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ticket(WriteId);

/// The reason why a write or a read to the end has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogError {
    /// The producer has given up on a record. The records before it are in the log.
    Failed(ErrorCode),
    /// The producer keeps a record that it has taken, so the record can still arrive much later.
    TimedOut,
}

/// Creates a topic, replays it, and writes to it.
///
/// In each step, a node passes the log's inputs to [`TopicLog::handle`], calls [`TopicLog::replay`], does its own
/// work, and calls [`TopicLog::poll`]. Writes and reads to the end run one at a time, in order.
#[derive(Clone, Debug)]
pub struct TopicLog {
    config: LogConfig,
    phase: Phase,
    /// `None` once nothing needs it.
    kafka: Option<Box<Kafka>>,
    reader: LogReader,
    writer: LogWriter,
    /// The writer connects only for the first write, so a user who may only read sees no errors.
    has_written: bool,
    /// The first is in progress.
    jobs: VecDeque<Job>,
    outcomes: Vec<(Ticket, Result<(), LogError>)>,
    tickets: u64,
    /// True before the first step, and if a job ended in `poll`, after the node had done its work.
    is_due: bool,
}

#[derive(Clone, Debug)]
enum Phase {
    Creating { calls: Calls, refusal: Option<String> },
    LoadAt(Time),
    Loading(Ticket),
    Loaded,
}

#[derive(Clone, Debug)]
struct Job {
    ticket: Ticket,
    unsent: VecDeque<Entry>,
    stage: Stage,
    /// Set when the job begins, and again with each stage.
    deadline: Option<Time>,
}

#[derive(Clone, Copy, Debug)]
enum Stage {
    ToRead,
    Reading(ReadId),
    ToSend,
    Sent,
    ReadingBack(Offset),
}

impl TopicLog {
    /// Opens a log whose client ids start with `name`.
    ///
    /// # Errors
    /// If `bootstrap` is empty.
    pub fn new(
        config: LogConfig,
        name: &str,
        bootstrap: &[Endpoint],
        network: NetworkConfig,
    ) -> Result<TopicLog, OpenError> {
        let id = |client: &str| StrBytes::from_string(format!("{name}-{client}"));
        let calling = AdminConfig { network: network.clone(), api_timeout: LOAD_TIMEOUT, via: None };
        let admin = Admin::new(calling, id("admin"), bootstrap.to_vec())?;

        let reset_policy = ResetPolicy::Earliest;
        let reading = ConsumerConfig { network: network.clone(), reset_policy, ..ConsumerConfig::default() };
        let consumer = Consumer::new(reading, id("reader"), bootstrap.to_vec())?;

        let defaults = ProducerConfig::default();
        let network = NetworkConfig { max_in_flight: defaults.network.max_in_flight, ..network };
        let producer =
            Producer::new(ProducerConfig { network, ..defaults }, id("writer"), bootstrap.to_vec())?;

        let phase = if config.creates_topic {
            Phase::Creating { calls: Calls::default(), refusal: None }
        } else {
            Phase::LoadAt(Time::ZERO)
        };
        Ok(TopicLog {
            phase,
            kafka: (config.creates_topic || config.end_marker.is_none()).then(|| Box::new(Kafka::new(admin))),
            reader: LogReader::new(consumer, std::slice::from_ref(&config.topic.name), Partitions::First),
            writer: LogWriter::new(producer, Partitions::First),
            has_written: false,
            jobs: VecDeque::new(),
            outcomes: Vec::new(),
            tickets: 0,
            is_due: true,
            config,
        })
    }

    /// Returns true once it has replayed everything that was written before it started.
    pub fn is_loaded(&self) -> bool {
        matches!(self.phase, Phase::Loaded)
    }

    /// Returns the offset of the next record to replay.
    pub fn position(&self) -> Option<Offset> {
        self.reader.position(0)
    }

    /// Returns the last reason why the topic was not created.
    pub fn refusal(&self) -> Option<&str> {
        if let Phase::Creating { refusal, .. } = &self.phase { refusal.as_deref() } else { None }
    }

    /// Returns the reason why it waits.
    pub fn holdup(&self) -> Holdup {
        if self.has_written { self.writer.holdup() } else { self.reader.holdup() }
    }

    /// Writes `entries`, each after the one before it has been read back. A failure drops the rest.
    pub fn write(&mut self, entries: Vec<Entry>) -> Ticket {
        self.has_written = true;
        self.enqueue(Stage::ToSend, entries)
    }

    /// Replays everything that is in the topic now.
    pub fn read_to_end(&mut self) -> Ticket {
        match self.config.end_marker.clone() {
            Some(marker) => self.write(vec![marker]),
            None => self.enqueue(Stage::ToRead, Vec::new()),
        }
    }

    /// Takes the result of a write or a read. It is ready only once.
    pub fn outcome(&mut self, ticket: Ticket) -> Poll<Result<(), LogError>> {
        let place = self.outcomes.iter().position(|(other, _)| *other == ticket);
        place.map_or(Poll::Pending, |place| Poll::Ready(self.outcomes.remove(place).1))
    }

    /// Returns true if `conn` belongs to one of its clients.
    pub fn owns(&self, conn: ConnId) -> bool {
        self.reader.owns(conn)
            || self.writer.owns(conn)
            || self.kafka.as_ref().is_some_and(|it| it.owns(conn))
    }

    /// Handles an input if it belongs to one of its clients, and ignores any other.
    pub fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        let (Input::Connected { conn } | Input::Closed { conn, .. } | Input::Response { conn, .. }) = input
        else {
            return;
        };
        if self.reader.owns(conn) {
            self.reader.handle(now, input, io);
        } else if self.writer.owns(conn) {
            self.writer.handle(now, input, io);
        } else if let Some(kafka) = &mut self.kafka {
            kafka.offer(now, input, io);
        }
    }

    /// Passes each new record to `apply`, and goes on with the start and the writes.
    ///
    /// If the topic loses records, the log goes on at the new end, and the service keeps its state.
    pub fn replay(&mut self, now: Now, io: &mut Io<'_>, apply: &mut dyn FnMut(&RecordRef<'_>)) {
        self.is_due = false;
        if self.create_topic(now, io).is_pending() {
            return;
        }

        if let Some(kafka) = &mut self.kafka {
            self.reader.take_ends(now, kafka);
        }
        self.reader.handle(now, Input::Timeout, io);
        self.reader.replay(now, &mut |_, record| apply(record));

        if matches!(self.phase, Phase::LoadAt(at) if at <= now.mono) {
            self.phase = Phase::Loading(self.read_to_end());
        }
        self.advance(now, io);
        if let Phase::Loading(ticket) = self.phase
            && let Poll::Ready(result) = self.outcome(ticket)
        {
            self.phase = if result.is_ok() { Phase::Loaded } else { Phase::LoadAt(now.mono + RETRY) };
        }
    }

    /// Goes on with the writes and reads. A node calls this only to have an outcome in the step of its write.
    pub fn advance(&mut self, now: Now, io: &mut Io<'_>) {
        while let Some(mut job) = self.jobs.pop_front() {
            let result = match self.advance_job(&mut job, now, io) {
                Poll::Ready(result) => result,
                Poll::Pending if job.deadline > Some(now.mono) => return self.jobs.push_front(job),
                Poll::Pending => Err(LogError::TimedOut),
            };
            self.writer.withdraw(job.ticket.0);
            self.outcomes.push((job.ticket, result));
        }
    }

    /// Sends the requests that are due.
    pub fn poll(&mut self, now: Now, io: &mut Io<'_>) {
        if matches!(self.phase, Phase::Creating { .. }) {
            return;
        }

        let known = self.outcomes.len();
        if self.jobs.front().is_some_and(|job| job.deadline.is_none()) {
            self.advance(now, io);
        }
        self.is_due = self.outcomes.len() > known;

        // A job that waits for its acknowledgement polls the writer itself, so that it misses no result.
        if self.has_written && !self.jobs.front().is_some_and(|job| matches!(job.stage, Stage::Sent)) {
            self.writer.poll(now, io, &mut Vec::new());
        }
        if let Some(kafka) = &mut self.kafka {
            self.reader.look_up_ends(now, kafka);
            kafka.poll(now, io);
        }
        self.reader.poll(now, io);
    }

    /// Returns the time at which it next needs a step.
    pub fn poll_timeout(&self) -> Option<Time> {
        let admin = self.kafka.as_ref().and_then(|kafka| kafka.poll_timeout());
        let at_once = self.is_due.then_some(Time::ZERO);
        let own = match &self.phase {
            Phase::Creating { calls, .. } => return timeout::first([admin, calls.poll_timeout(), at_once]),
            Phase::LoadAt(at) => Some(*at),
            Phase::Loading(_) | Phase::Loaded => at_once,
        };

        let job = self.jobs.front().and_then(|job| job.deadline);
        let writer = self.writer.poll_timeout().filter(|_| self.has_written);
        timeout::first([admin, own, job, writer, self.reader.poll_timeout()])
    }

    fn enqueue(&mut self, stage: Stage, entries: Vec<Entry>) -> Ticket {
        self.tickets += 1;
        let ticket = Ticket(WriteId(self.tickets));
        self.jobs.push_back(Job { ticket, unsent: entries.into(), stage, deadline: None });
        ticket
    }

    fn advance_job(&mut self, job: &mut Job, now: Now, io: &mut Io<'_>) -> Poll<Result<(), LogError>> {
        loop {
            job.stage = match job.stage {
                Stage::ToRead => Stage::Reading(self.reader.read_to_end(0)),
                Stage::Reading(read) if self.reader.has_read(read) => return Poll::Ready(Ok(())),
                Stage::ToSend => {
                    let Some(entry) = job.unsent.pop_front() else { return Poll::Ready(Ok(())) };
                    self.writer.write(job.ticket.0, &self.config.topic.name, vec![entry]);
                    Stage::Sent
                }
                Stage::Sent => Stage::ReadingBack(ready!(self.acknowledgement(now, io))?),
                Stage::ReadingBack(offset) if self.position() > Some(offset) => Stage::ToSend,
                Stage::Reading(_) | Stage::ReadingBack(_) => return Poll::Pending,
            };
            job.deadline = Some(now.mono + if self.is_loaded() { self.config.timeout } else { LOAD_TIMEOUT });
        }
    }

    fn acknowledgement(&mut self, now: Now, io: &mut Io<'_>) -> Poll<Result<Offset, LogError>> {
        let mut results = Vec::new();
        self.writer.poll(now, io, &mut results);
        match results.pop() {
            // Without an offset the log cannot wait for the record, so the write times out.
            None | Some((_, Ok(Offset::UNKNOWN))) => Poll::Pending,
            Some((_, result)) => Poll::Ready(result.map_err(LogError::Failed)),
        }
    }

    fn create_topic(&mut self, now: Now, io: &mut Io<'_>) -> Poll<()> {
        let (Phase::Creating { calls, refusal }, Some(kafka)) = (&mut self.phase, &mut self.kafka) else {
            return Poll::Ready(());
        };
        let topics = std::slice::from_ref(&self.config.topic);
        ready!(kafka.run(now, io, calls, |ask| insist_on_topics(ask, topics, RETRY, refusal)));

        if self.config.end_marker.is_some() {
            kafka.close(io);
            self.kafka = None;
        }
        self.phase = Phase::LoadAt(now.mono);
        Poll::Ready(())
    }
}

/// Tries to create a service's topics until all exist, and keeps the last reason for a failure in `refusal`.
pub fn insist_on_topics(
    ask: &mut Ask<'_>,
    topics: &[NewTopic],
    backoff: Span,
    refusal: &mut Option<String>,
) -> Poll<()> {
    ask.insist(backoff, |ask| {
        let result = ready!(ask.ensure_topics(topics));
        match &result {
            Ok(()) => *refusal = None,
            Err(KafkaError::Refused { resource, code, .. }) => {
                *refusal = Some(format!("creating {resource} failed with {}", errors::name(*code)));
            }
            Err(KafkaError::Call(_)) => {}
        }
        Poll::Ready(result)
    })
}
