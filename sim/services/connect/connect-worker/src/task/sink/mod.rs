//! Runs a sink's task: reads its records, puts them, and commits their offsets.
//!
//! Java does all that on one thread. So while a record waits for a converter or a `put` runs, the consumer is not
//! polled: there is no commit and no rebalance, and `max.poll.interval.ms` runs out.

mod dead_letters;
mod group;
mod putting;
mod subscription;

use std::collections::VecDeque;

use trial_client::consumer::{CommitId, Consumer};
use trial_client::timeout;
use trial_connect_api::{ConnectError, Settings, SinkRecord, SinkTask};
use trial_node::{ConnId, Input, Io, Now, Offset, Span, Time, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::ErrorCode;
use trial_workloads::conn_of;

use self::dead_letters::DeadLetters;
use self::group::{Partition, Revocation};
use self::putting::Put;
use self::subscription::Subscription;
use super::config::{Setup, SinkSettings};
use super::pipeline::{Consumed, Pipeline};
use super::schedule::Schedule;
use super::status::{Progress, Status};
use super::topics::TopicAdmin;
use super::{Failure, Stage};

/// A sink's task with its clients.
#[derive(Clone)]
pub(super) struct SinkRun {
    task: Box<dyn SinkTask>,
    task_class: &'static str,
    phase: Phase,
    pipeline: Pipeline,
    consumer: Consumer,
    subscription: Subscription,
    topics: TopicAdmin,
    dead_letters: Option<DeadLetters>,

    /// The assigned partitions, by their index in the consumer.
    partitions: SortedMap<usize, Partition>,
    is_assigned: bool,
    /// True while the consumer's partitions are paused.
    is_held: bool,
    revocation: Option<Revocation>,
    commits: Schedule,
    is_commit_due: bool,
    /// The last commit and its start, until it is answered or has timed out.
    commit: Option<(CommitId, Time)>,
    commit_timeout: Span,

    unconverted: VecDeque<Consumed>,
    batch: Vec<SinkRecord>,
    /// The records of the batch as they were read.
    originals: Vec<Consumed>,
    put: Put,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// Nothing has been sent.
    New,
    /// Waits for the dead letter queue.
    Preparing,
    Running,
    Paused,
    /// The consumer leaves its group.
    Closing,
}

impl SinkRun {
    pub fn new(setup: Setup, now: Now) -> Result<SinkRun, ConnectError> {
        let sink = Settings::parse(&setup.config, SinkSettings::read)?;
        Ok(SinkRun {
            task: setup.plugin.sink_task(&setup.context, &setup.config)?,
            task_class: setup.plugin.task_class(),
            phase: Phase::New,
            pipeline: Pipeline::new(&setup),
            consumer: setup.consumer()?,
            subscription: Subscription::new(&setup, &sink),
            topics: TopicAdmin::new(setup.admin(&setup.consumer_properties())?),
            dead_letters: DeadLetters::new(&setup, &sink)?,
            partitions: SortedMap::new(),
            is_assigned: false,
            is_held: false,
            revocation: None,
            commits: Schedule::new(setup.worker.flush_interval, now.mono),
            is_commit_due: false,
            commit: None,
            commit_timeout: setup.worker.flush_timeout,
            unconverted: VecDeque::new(),
            batch: Vec::new(),
            originals: Vec::new(),
            put: Put::Idle,
        })
    }

    pub fn task(&self) -> &dyn SinkTask {
        &*self.task
    }

    pub fn positions(&self) -> Vec<(TopicPartition, Offset)> {
        let position = |(index, partition): (&usize, &Partition)| {
            // The consumer's position is also past transaction markers.
            let next = if self.has_records() { partition.put } else { self.consumer.position(*index) };
            Some((partition.name.clone(), next?))
        };
        self.partitions.iter().filter_map(position).collect()
    }

    pub fn is_caught_up(&self) -> bool {
        let is_at_end = |index: &usize| {
            let known = self.consumer.position(*index).zip(self.consumer.end_offset(*index));
            known.is_some_and(|(position, end)| position >= end)
        };
        let has_read = self.is_assigned && self.partitions.keys().all(is_at_end);
        (has_read || self.subscription.is_empty()) && !self.has_records() && self.has_no_letters()
    }

    fn has_records(&self) -> bool {
        !self.unconverted.is_empty() || !self.batch.is_empty()
    }

    fn has_no_letters(&self) -> bool {
        self.dead_letters.as_ref().is_none_or(DeadLetters::is_idle)
    }

    /// Returns true while Java's thread would be inside a converter, a `put` or the producer's `send`.
    fn is_blocked(&self) -> bool {
        !self.unconverted.is_empty()
            || matches!(self.put, Put::Running)
            || self.dead_letters.as_ref().is_some_and(DeadLetters::is_blocked)
    }

    pub fn owns(&self, conn: ConnId) -> bool {
        self.consumer.owns(conn)
            || self.task.owns(conn)
            || self.topics.owns(conn)
            || self.pipeline.registry.owns(conn)
            || self.dead_letters.as_ref().is_some_and(|letters| letters.producer.owns(conn))
    }

    /// Takes an input and does the work that is due. Returns how far it is, and when it needs the next step.
    pub fn step(
        &mut self,
        now: Now,
        input: Input,
        io: &mut Io<'_>,
        status: &mut Status,
    ) -> (Progress, Option<Time>) {
        if self.phase == Phase::New && status.is_paused && !status.is_ending() {
            return (Progress::Paused, None);
        }

        self.route(now, input, io);
        if let Err(error) = self.prepare(now, io) {
            status.fail(Failure::new(Stage::Start, error, now));
        }
        if self.phase == Phase::Preparing && status.is_ending() {
            return (Progress::Done, None);
        }

        if self.phase != Phase::Preparing {
            self.is_commit_due |= self.commits.advance(now.mono) && self.has_uncommitted();
            while self.deliver(now, io, status) && self.poll_consumer(now, status) {}
            status.figures.partitions = self.partitions.len() as u64;
            status.figures.records_active = self.partitions.values().map(Partition::active).sum();
        }
        self.poll(now, io);

        let progress = match self.phase {
            Phase::New | Phase::Preparing => Progress::Starting,
            Phase::Closing if self.consumer.is_closed() && self.has_no_letters() => Progress::Done,
            _ if status.is_ending() => Progress::Ending,
            Phase::Paused => Progress::Paused,
            Phase::Running | Phase::Closing => Progress::Running,
        };
        (progress, self.poll_timeout(now))
    }

    fn route(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        let Some(input) = self.pipeline.registry.offer(now, input, io) else { return };
        let Some(conn) = conn_of(&input) else {
            if self.task.poll_timeout().is_some_and(|at| at <= now.mono) {
                self.task.handle(now, input, io);
            }
            if !matches!(self.phase, Phase::New | Phase::Preparing) {
                self.consumer.wake(now, io);
            }
            return;
        };

        match &mut self.dead_letters {
            _ if self.consumer.owns(conn) => self.consumer.handle(now, input, io),
            _ if self.task.owns(conn) => self.task.handle(now, input, io),
            _ if self.topics.owns(conn) => self.topics.handle(now, input, io),
            Some(letters) if letters.producer.owns(conn) => letters.producer.handle(now, input, io),
            _ => {}
        }
    }

    /// Sees to the dead letter queue and the task's start before the first record, and to the subscription from then on.
    fn prepare(&mut self, now: Now, io: &mut Io<'_>) -> Result<(), ConnectError> {
        if let Some(error) = self.topics.take_error() {
            let message = format!("Could not initialize dead letter queue: {}", error.message);
            return Err(ConnectError::fatal(message));
        }

        if matches!(self.phase, Phase::New | Phase::Preparing) {
            self.phase = Phase::Preparing;
            if let Some(letters) = &mut self.dead_letters
                && !letters.prepare(now, &mut self.topics)?
            {
                return Ok(());
            }
            if self.task.start(now, io)?.is_pending() {
                return Ok(());
            }
            self.phase = Phase::Running;
        }

        if self.phase == Phase::Closing {
            self.topics.take_listed();
        } else {
            self.subscription.advance(now, &mut self.consumer, &mut self.topics);
        }
        Ok(())
    }

    /// Does what Java does between two batches, and reads the next. Returns true if there is more to do.
    fn poll_consumer(&mut self, now: Now, status: &mut Status) -> bool {
        self.follow_wishes(now, status);
        self.follow_group(now, status);
        self.commit_if_due(now, status);
        self.hold_partitions();
        if status.is_ending() {
            return self.phase != Phase::Closing;
        }

        let (partitions, unconverted) = (&self.partitions, &mut self.unconverted);
        let count = self.consumer.take(now, &mut |index, record| {
            unconverted.push_back(Consumed::new(partitions[&index].name.clone(), index, record));
        });
        status.figures.records_read += count as u64;
        count > 0 || self.consumer.has_events()
    }

    /// Pauses, resumes or closes, as the worker has asked.
    fn follow_wishes(&mut self, now: Now, status: &Status) {
        let wanted = match (status.is_ending(), status.is_paused) {
            (true, _) => Phase::Closing,
            (false, true) => Phase::Paused,
            (false, false) => Phase::Running,
        };
        if std::mem::replace(&mut self.phase, wanted) != wanted {
            self.is_commit_due = wanted == Phase::Paused;
            if wanted == Phase::Closing {
                self.consumer.close(now);
            }
        }
    }

    /// Stops fetching while the task is paused, or waits to put a batch again.
    fn hold_partitions(&mut self) {
        let holds = self.phase == Phase::Paused || !self.batch.is_empty();
        if std::mem::replace(&mut self.is_held, holds) == holds {
            return;
        }
        for index in self.partitions.keys() {
            if holds { self.consumer.pause(*index) } else { self.consumer.resume(*index) }
        }
    }

    fn poll(&mut self, now: Now, io: &mut Io<'_>) {
        if self.phase != Phase::Preparing {
            self.consumer.poll(now, io);
        }
        if let Some(letters) = &mut self.dead_letters {
            letters.producer.poll(now, io);
        }
        self.task.poll(now, io);
        self.topics.poll(now, io);
        self.pipeline.registry.poll(now, io);
    }

    fn poll_timeout(&self, now: Now) -> Option<Time> {
        let letters = self.dead_letters.as_ref().map(|letters| &letters.producer);
        let between_batches = match self.put {
            _ if self.is_blocked() => None,
            _ if self.consumer.has_events() => Some(now.mono),
            Put::Backoff { until } => timeout::first([Some(until), self.next_commit()]),
            Put::Idle | Put::Running => self.next_commit(),
        };

        timeout::first([
            between_batches,
            self.pipeline.retry_at().filter(|_| !self.unconverted.is_empty()),
            self.subscription.poll_timeout().filter(|_| matches!(self.phase, Phase::Running | Phase::Paused)),
            self.consumer.poll_timeout().filter(|_| self.phase != Phase::Preparing),
            letters.and_then(|producer| {
                if producer.has_deliveries() { Some(now.mono) } else { producer.poll_timeout() }
            }),
            self.task.poll_timeout(),
            self.topics.poll_timeout(),
            self.pipeline.registry.poll_timeout(),
        ])
    }

    pub fn close(&mut self, now: Now, io: &mut Io<'_>) {
        self.task.stop(now, io);
        self.consumer.disconnect(io);
        if let Some(letters) = &mut self.dead_letters {
            letters.producer.close(ErrorCode::NetworkException, io);
        }
        self.topics.close(io);
        self.pipeline.registry.close(io);
        self.partitions.clear();
    }
}
