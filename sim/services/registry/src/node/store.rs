//! An instance's use of `_schemas`: it creates the topic, replays it, and writes to it.

use std::collections::VecDeque;

use trial_client::admin::{Admin, AdminCall, AdminConfig, NewTopic};
use trial_client::consumer::{Consumer, ConsumerConfig, ResetPolicy};
use trial_client::network::{Holdup, NetworkConfig, TopicSlot};
use trial_client::producer::{Producer, ProducerConfig, ProducerRecord, SendError};
use trial_client::{errors, timeout};
use trial_node::{ConnId, Input, Io, Now, Offset, OpenError, Span, Time};
use trial_sorted::SortedMap;
use trial_wire::{ErrorCode, ResponseKind};
use trial_workloads::topic_name;

use super::InstanceConfig;
use super::repairs::Repairs;
use crate::TOPIC;
use crate::api::ApiError;
use crate::record::Record;
use crate::state::State;

/// The pause after a failure to create the topic or to read it at the start.
const RETRY: Span = Span::from_millis(200);
/// `kafkastore.init.timeout.ms`: the time for each half of the first write.
const LOAD_TIMEOUT: Span = Span::from_secs(60);

/// Each step calls [`Store::read`], then [`Store::advance`] if a write is in progress, and last [`Store::poll`].
#[derive(Clone, Debug)]
pub(crate) struct Store {
    pub state: State,
    pub(super) repairs: Repairs,
    phase: Phase,
    consumer: Consumer,
    producer: Producer,
    topic: TopicSlot,
    timeout: Span,
    /// The records of the write in progress. The first is on its way.
    unwritten: VecDeque<Record>,
    progress: Progress,
    deadline: Time,
    /// Numbers the sends, since one that has timed out may still be reported.
    token: u64,
    is_in_doubt: bool,
}

#[derive(Clone, Debug)]
enum Phase {
    /// `retry_at` is `None` while the call is under way.
    Creating {
        admin: Box<Admin>,
        topic: NewTopic,
        retry_at: Option<Time>,
    },
    /// Writes a record that means nothing, and reads up to it. `retry_at` is `None` meanwhile.
    Loading {
        retry_at: Option<Time>,
    },
    Loaded,
}

#[derive(Clone, Copy, Debug)]
enum Progress {
    Unsent,
    Sent,
    /// Kafka has acknowledged the record at this offset, but the consumer has not read it.
    Acknowledged(Offset),
    Failed(ErrorCode),
}

impl Store {
    pub(super) fn new(config: &InstanceConfig) -> Result<Store, OpenError> {
        let bootstrap = || config.bootstrap.clone();
        let reading = ConsumerConfig {
            network: config.network()?,
            reset_policy: ResetPolicy::Earliest,
            ..ConsumerConfig::default()
        };
        let consumer = Consumer::new(reading, config.client_id("reader"), bootstrap())?;

        let defaults = ProducerConfig::default();
        let network = NetworkConfig { max_in_flight: defaults.network.max_in_flight, ..config.network()? };
        let mut producer =
            Producer::new(ProducerConfig { network, ..defaults }, config.client_id("writer"), bootstrap())?;

        Ok(Store {
            state: State::new(config.level),
            repairs: Repairs::default(),
            phase: first_phase(config)?,
            topic: producer.topic(&topic_name(TOPIC)),
            consumer,
            producer,
            timeout: config.store_timeout,
            unwritten: VecDeque::new(),
            progress: Progress::Unsent,
            deadline: Time::ZERO,
            token: 0,
            is_in_doubt: true,
        })
    }

    /// Returns true once it has read everything that was written before it started.
    pub fn is_loaded(&self) -> bool {
        matches!(self.phase, Phase::Loaded)
    }

    /// The offset of the next record to replay.
    pub fn position(&self) -> Option<Offset> {
        (self.consumer.assigned() > 0).then(|| self.consumer.position(0)).flatten()
    }

    /// The reason why a write waits.
    pub fn holdup(&self) -> Holdup {
        self.producer.holdup()
    }

    /// Returns true if the topic may have records that the state lacks, by an earlier leader or a failed write.
    pub(super) fn is_in_doubt(&self) -> bool {
        self.is_in_doubt
    }

    pub(super) fn doubt(&mut self) {
        self.is_in_doubt = true;
    }

    pub(super) fn owns(&self, conn: ConnId) -> bool {
        let is_admins = matches!(&self.phase, Phase::Creating { admin, .. } if admin.owns(conn));
        self.consumer.owns(conn) || self.producer.owns(conn) || is_admins
    }

    pub(super) fn handle(&mut self, now: Now, conn: ConnId, input: Input, io: &mut Io<'_>) {
        match &mut self.phase {
            Phase::Creating { admin, .. } if admin.owns(conn) => admin.handle(now, input, io),
            _ if self.consumer.owns(conn) => self.consumer.handle(now, input, io),
            _ => self.producer.handle(now, input, io),
        }
    }

    /// Replays what has been fetched, and goes on with the start.
    pub(super) fn read(&mut self, now: Now, io: &mut Io<'_>) {
        self.create_topic(now, io);
        if matches!(self.phase, Phase::Creating { .. }) {
            return;
        }
        if self.consumer.assigned() == 0 {
            let topic = self.consumer.topic(&topic_name(TOPIC));
            self.consumer.assign(topic, 0);
        }

        self.consumer.wake(now, io);
        let Store { consumer, state, repairs, .. } = self;
        while 0 < consumer.take(now, &mut |_, record| {
            if let Some(record) = record.key.and_then(|key| Record::decode(key, record.value)) {
                repairs.replay(state, record);
            }
        }) {}
        // Like Confluent's reader, it keeps its state when the log turns out to be shorter.
        consumer.events();

        self.load(now, io);
    }

    fn create_topic(&mut self, now: Now, io: &mut Io<'_>) {
        let Phase::Creating { admin, topic, retry_at } = &mut self.phase else { return };
        if retry_at.take_if(|at| *at <= now.mono).is_some() {
            admin.call(now, AdminCall::CreateTopics(vec![topic.clone()]));
        }
        admin.poll(now, io);

        let Some((_, answer)) = admin.answers().next() else { return };
        // A user who may not create the topic may still be allowed to use it.
        let usable = [0, ErrorCode::TopicAlreadyExists.code(), ErrorCode::TopicAuthorizationFailed.code()];
        if matches!(answer, Ok(ResponseKind::CreateTopics(it)) if it.topics.iter().all(|it| usable.contains(&it.error_code)))
        {
            admin.close(io);
            self.phase = Phase::Loading { retry_at: Some(now.mono) };
        } else {
            *retry_at = Some(now.mono + RETRY);
        }
    }

    fn load(&mut self, now: Now, io: &mut Io<'_>) {
        match self.phase {
            Phase::Loading { retry_at: Some(at) } if at <= now.mono => self.write(now, vec![Record::Noop]),
            Phase::Loading { retry_at: None } => {}
            _ => return,
        }
        self.phase = match self.advance(now, io) {
            Some(Ok(())) => Phase::Loaded,
            failed => Phase::Loading { retry_at: failed.map(|_| now.mono + RETRY) },
        };
    }

    /// Begins to write `records`, each after the one before it has been read back.
    pub(super) fn write(&mut self, now: Now, records: Vec<Record>) {
        self.unwritten = records.into();
        self.proceed(now, Progress::Unsent);
    }

    /// Goes on with the write in progress, and returns its result when it is over.
    pub(super) fn advance(&mut self, now: Now, io: &mut Io<'_>) -> Option<Result<(), ApiError>> {
        while !self.unwritten.is_empty() {
            self.send(now, io);
            self.poll_producer(now, io);

            let error = match self.progress {
                Progress::Acknowledged(offset) if self.position() > Some(offset) => {
                    self.is_in_doubt &= self.unwritten.pop_front() != Some(Record::Noop);
                    self.proceed(now, Progress::Unsent);
                    continue;
                }
                Progress::Failed(ErrorCode::MessageTooLarge) => ApiError::TooLarge,
                Progress::Failed(error) => ApiError::Store(errors::name(error)),
                // The producer keeps the record, so it can arrive long after the client has heard of the timeout.
                _ if self.deadline <= now.mono => ApiError::Timeout,
                _ => return None,
            };
            self.unwritten.clear();
            self.is_in_doubt = true;
            return Some(Err(error));
        }
        Some(Ok(()))
    }

    /// The acknowledgement and the read each get the whole timeout.
    fn proceed(&mut self, now: Now, progress: Progress) {
        self.progress = progress;
        self.deadline = now.mono + if self.is_loaded() { self.timeout } else { LOAD_TIMEOUT };
    }

    fn send(&mut self, now: Now, io: &mut Io<'_>) {
        let Progress::Unsent = self.progress else { return };
        let (key, value) = self.unwritten[0].encode();
        self.token += 1;
        let record = ProducerRecord {
            timestamp: now.wall_ms,
            key: Some(key.as_bytes()),
            value: value.as_ref().map(String::as_bytes),
            partition: Some(0),
            headers: &[],
            token: self.token,
        };

        self.progress = match self.producer.send(now, io, self.topic, &record) {
            Ok(()) => Progress::Sent,
            Err(SendError::NoMetadata | SendError::BufferFull) => Progress::Unsent,
            Err(SendError::Failed(error)) => Progress::Failed(error),
        };
    }

    fn poll_producer(&mut self, now: Now, io: &mut Io<'_>) {
        self.producer.poll(now, io);
        let outcome = self.producer.deliveries().find_map(|report| {
            let place = report.tokens.iter().position(|token| token == self.token)?;
            Some(report.outcome.map(|base| (base, place as i64)))
        });

        match outcome.filter(|_| matches!(self.progress, Progress::Sent)) {
            // Without an offset it cannot wait for the record, and times out.
            None | Some(Ok((Offset::UNKNOWN, _))) => {}
            Some(Ok((base, place))) => self.proceed(now, Progress::Acknowledged(base + place)),
            Some(Err(failure)) => self.progress = Progress::Failed(failure.error),
        }
    }

    /// Sends the requests that are due.
    pub(super) fn poll(&mut self, now: Now, io: &mut Io<'_>) {
        if matches!(self.phase, Phase::Creating { .. }) {
            return;
        }
        if self.unwritten.is_empty() {
            self.poll_producer(now, io);
        }
        self.consumer.poll(now, io);
    }

    pub(super) fn poll_timeout(&self) -> Option<Time> {
        let retry_at = match &self.phase {
            Phase::Creating { admin, retry_at, .. } => {
                return timeout::first([admin.poll_timeout(), *retry_at]);
            }
            Phase::Loading { retry_at } => *retry_at,
            Phase::Loaded => None,
        };
        let deadline = (!self.unwritten.is_empty()).then_some(self.deadline);
        timeout::first([self.consumer.poll_timeout(), self.producer.poll_timeout(), retry_at, deadline])
    }
}

fn first_phase(config: &InstanceConfig) -> Result<Phase, OpenError> {
    let retry_at = Some(Time::ZERO);
    let Some(replication_factor) = config.replication_factor else { return Ok(Phase::Loading { retry_at }) };

    let creating = AdminConfig { network: config.network()?, api_timeout: LOAD_TIMEOUT, via: None };
    let admin = Box::new(Admin::new(creating, config.client_id("admin"), config.bootstrap.clone())?);
    let topic = NewTopic {
        name: topic_name(TOPIC),
        partitions: 1,
        replication_factor,
        assignments: Vec::new(),
        configs: SortedMap::from([("cleanup.policy".to_owned(), "compact".to_owned())]),
    };
    Ok(Phase::Creating { admin, topic, retry_at })
}
