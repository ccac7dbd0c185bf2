//! Runs a source's task: takes its records, sends them, and commits their offsets.

mod flusher;
mod sending;
mod submitted;
mod transactions;

use std::collections::VecDeque;

use trial_client::network::TopicSlot;
use trial_client::producer::{Producer, ProducerTransactionState};
use trial_client::timeout;
use trial_connect_api::{ConnectError, Settings, SourceOffsets, SourceRecord, SourceTask};
use trial_node::{ConnId, Input, Io, Now, Span, Time};
use trial_sorted::SortedMap;
use trial_wire::{ErrorCode, TopicName};
use trial_workloads::conn_of;

use self::flusher::Flusher;
use self::sending::Head;
use self::submitted::Submitted;
use self::transactions::Transactions;
use super::clients::producer_properties;
use super::config::{Setup, SourceSettings};
use super::pipeline::Pipeline;
use super::status::{Progress, Status};
use super::topics::{CreationGroups, TopicAdmin};
use super::{Failure, Stage, TaskEvent};

/// The most polls in one step, so that a source without end cannot stop the clock.
const MAX_BATCHES: usize = 16;

/// A source's task with its clients.
#[derive(Clone)]
pub(super) struct SourceRun {
    setup: Setup,
    start: Start,
    task: Option<Box<dyn SourceTask>>,
    pipeline: Pipeline,
    producer: Producer,
    slots: SortedMap<TopicName, TopicSlot>,
    topics: TopicAdmin,
    creation: CreationGroups,
    /// The records of the last poll that the producer has not taken.
    backlog: VecDeque<SourceRecord>,
    head: Option<Head>,
    submitted: Submitted,
    guarantee: Guarantee,
    /// The time to go on after [`MAX_BATCHES`].
    resume_at: Option<Time>,
}

/// The way to a task's first poll.
#[derive(Clone, Debug, PartialEq)]
enum Start {
    New,
    /// Ends the transaction of the task before, whose offsets may count.
    Fencing,
    ReadingOffsets,
    OffsetsRead(SourceOffsets),
    Started,
}

#[derive(Clone, Debug)]
enum Guarantee {
    AtLeastOnce(Flusher),
    ExactlyOnce(Transactions),
}

impl SourceRun {
    pub fn new(setup: Setup, now: Now) -> Result<SourceRun, ConnectError> {
        let worker = &setup.worker;
        let source = Settings::parse(&setup.config, |settings| SourceSettings::read(settings, worker))?;
        let mut producer = setup.producer("connector-producer", worker.is_exactly_once)?;
        let admin =
            setup.admin(&producer_properties(&worker.clients.producer, &setup.common.overrides.producer))?;

        let guarantee = if worker.is_exactly_once {
            Guarantee::ExactlyOnce(Transactions::new(&setup, &source, &mut producer, now))
        } else {
            Guarantee::AtLeastOnce(Flusher::new(worker.flush_interval, worker.flush_timeout, now))
        };
        Ok(SourceRun {
            start: Start::New,
            task: None,
            pipeline: Pipeline::new(&setup),
            producer,
            slots: SortedMap::new(),
            topics: TopicAdmin::new(admin),
            creation: source.creation,
            backlog: VecDeque::new(),
            head: None,
            submitted: Submitted::default(),
            guarantee,
            resume_at: None,
            setup,
        })
    }

    pub fn task(&self) -> Option<&dyn SourceTask> {
        self.task.as_deref()
    }

    pub fn is_caught_up(&self) -> bool {
        let is_committed = self.transactions().is_none_or(Transactions::is_empty);
        self.task.is_some() && self.backlog.is_empty() && self.submitted.unacknowledged() == 0 && is_committed
    }

    pub fn offsets_read(&mut self, offsets: SourceOffsets) {
        if self.start == Start::ReadingOffsets {
            self.start = Start::OffsetsRead(offsets);
        }
    }

    pub fn offsets_written(&mut self, ok: bool) {
        if let Guarantee::AtLeastOnce(flusher) = &mut self.guarantee {
            flusher.answered(ok);
        }
    }

    pub fn owns(&self, conn: ConnId) -> bool {
        self.producer.owns(conn)
            || self.task.as_ref().is_some_and(|task| task.owns(conn))
            || self.topics.owns(conn)
            || self.pipeline.registry.owns(conn)
    }

    /// Takes an input and does the work that is due. Returns how far it is, and when it needs the next step.
    pub fn step(
        &mut self,
        now: Now,
        input: Input,
        io: &mut Io<'_>,
        status: &mut Status,
    ) -> (Progress, Option<Time>) {
        if self.start == Start::New && (status.is_paused || status.is_ending()) {
            return (if status.is_ending() { Progress::Done } else { Progress::Paused }, None);
        }

        self.route(now, input, io);
        if let Some(error) = self.topics.take_error() {
            status.fail(Failure::new(Stage::KafkaProduce, error, now));
        }
        if let Err(error) = self.begin(status) {
            status.fail(Failure::new(Stage::Start, error, now));
        }

        self.flush_offsets(now, io, status);
        self.take_deliveries(now, io, status);
        self.move_records(now, io, status);
        let progress = match &self.task {
            _ if status.is_ending() => self.finish(now, io, status),
            None => Progress::Starting,
            Some(_) if status.is_paused => Progress::Paused,
            Some(_) => Progress::Running,
        };
        status.figures.records_active = (self.backlog.len() + self.submitted.unacknowledged()) as u64;

        // A poll can end a transaction or fail the producer, and no input would tell of that.
        let before = self.producer.transaction_state();
        self.poll(now, io);
        let has_news = self.producer.has_deliveries() || self.producer.transaction_state() != before;
        (progress, if has_news { Some(now.mono) } else { self.poll_timeout(status) })
    }

    fn route(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        let Some(input) = self.pipeline.registry.offer(now, input, io) else { return };
        match (conn_of(&input), &mut self.task) {
            (Some(conn), _) if self.producer.owns(conn) => self.producer.handle(now, input, io),
            (Some(conn), _) if self.topics.owns(conn) => self.topics.handle(now, input, io),
            (Some(conn), Some(task)) if task.owns(conn) => task.handle(now, input, io),
            (None, Some(task)) if task.poll_timeout().is_some_and(|at| at <= now.mono) => {
                task.handle(now, input, io)
            }
            _ => {}
        }
    }

    /// Goes on with the start, until the connector's own task exists.
    fn begin(&mut self, status: &mut Status) -> Result<(), ConnectError> {
        if self.task.is_some() || status.is_ending() {
            return Ok(());
        }

        if self.start == Start::New && self.transactions().is_some() {
            self.producer.init_transactions();
            self.start = Start::Fencing;
        }
        transactions::check(&self.producer)?;

        let is_fencing = self.producer.transaction_state() == Some(ProducerTransactionState::Initializing);
        match &self.start {
            Start::New | Start::Fencing if !is_fencing => {
                status.events.push_back(TaskEvent::ReadOffsets);
                self.start = Start::ReadingOffsets;
            }
            Start::OffsetsRead(offsets) => {
                self.task =
                    Some(self.setup.plugin.source_task(&self.setup.context, &self.setup.config, offsets)?);
                self.start = Start::Started;
            }
            _ => {}
        }
        Ok(())
    }

    fn flush_offsets(&mut self, now: Now, io: &mut Io<'_>, status: &mut Status) {
        let (Guarantee::AtLeastOnce(flusher), Some(task)) = (&mut self.guarantee, &mut self.task) else {
            return;
        };
        if let Some(offsets) = flusher.settle(now, status) {
            task.commit(now, &offsets, io);
        }
        flusher.tick(now, &mut self.submitted, status);
    }

    /// Polls the task and sends its records, until one of them has to wait.
    fn move_records(&mut self, now: Now, io: &mut Io<'_>, status: &mut Status) {
        if self.task.is_none() || self.resume_at.is_some_and(|at| at > now.mono) {
            return;
        }

        self.resume_at = None;
        let mut batches = 0;
        while status.failure.is_none() && self.commit_transaction(now, io, status) {
            if status.is_paused || status.is_stopping {
                let Guarantee::ExactlyOnce(transactions) = &mut self.guarantee else { return };
                transactions.end_early(now);
                if !transactions.is_committing() {
                    return;
                }
            } else if !self.backlog.is_empty() {
                if !self.send_next(now, io, status) {
                    return;
                }
            } else if !self.end_batch(now) {
                if batches == MAX_BATCHES {
                    self.resume_at = Some(now.mono + Span::from_millis(1));
                    return;
                }
                batches += 1;
                if !self.take_batch(now, io, status) {
                    return;
                }
            }
        }
    }

    /// Returns true if a transaction ends between the last batch and the next.
    fn end_batch(&mut self, now: Now) -> bool {
        let Guarantee::ExactlyOnce(transactions) = &mut self.guarantee else { return false };
        transactions.between_batches(now);
        transactions.is_committing()
    }

    /// Fills the backlog. Returns false if the task has no records.
    fn take_batch(&mut self, now: Now, io: &mut Io<'_>, status: &mut Status) -> bool {
        let Some(task) = &mut self.task else { return false };
        let mut records = Vec::from(std::mem::take(&mut self.backlog));
        let outcome = task.take(now, io, &mut records);
        self.backlog = records.into();

        if let Err(error) = outcome
            && error.retry_after.is_none()
        {
            status.fail(Failure::new(Stage::TaskPoll, error, now));
            return false;
        }
        if !self.backlog.is_empty() {
            status.figures.count_batch(self.backlog.len());
            status.figures.records_polled += self.backlog.len() as u64;
        }
        !self.backlog.is_empty()
    }

    /// Goes on with a commit, if there is one. Returns true if records can be sent.
    fn commit_transaction(&mut self, now: Now, io: &mut Io<'_>, status: &mut Status) -> bool {
        let (Guarantee::ExactlyOnce(transactions), Some(task)) = (&mut self.guarantee, &mut self.task) else {
            return true;
        };
        match transactions.advance(now, io, &mut self.producer, &mut status.figures) {
            Ok(Some((records, offsets))) => {
                for record in &records {
                    task.commit_record(now, record, io);
                }
                task.commit(now, &offsets, io);
            }
            Ok(None) => {}
            Err(error) => status.fail(Failure::new(Stage::KafkaProduce, error, now)),
        }
        !transactions.is_committing() && status.failure.is_none()
    }

    /// Commits what is safe, after a stop or a failure. Records that were not sent will be read again.
    fn finish(&mut self, now: Now, io: &mut Io<'_>, status: &mut Status) -> Progress {
        self.backlog.clear();
        self.head = None;
        self.resume_at = None;
        self.move_records(now, io, status);

        let is_done = match &mut self.guarantee {
            Guarantee::AtLeastOnce(flusher) => {
                flusher.finish(now, self.producer.is_idle(), &mut self.submitted, status)
            }
            Guarantee::ExactlyOnce(open) if open.is_committing() && status.failure.is_none() => false,
            Guarantee::ExactlyOnce(_) => transactions::abort(&mut self.producer),
        };
        let has_finished = is_done && self.task.as_mut().is_none_or(|task| task.finish(now, io));
        if has_finished { Progress::Done } else { Progress::Ending }
    }

    fn poll(&mut self, now: Now, io: &mut Io<'_>) {
        if let Some(task) = &mut self.task {
            task.poll(now, io);
        }
        self.producer.poll(now, io);
        self.topics.poll(now, io);
        self.pipeline.registry.poll(now, io);
    }

    fn poll_timeout(&self, status: &Status) -> Option<Time> {
        let is_committing = self.transactions().is_some_and(Transactions::is_committing);
        let records = match &self.task {
            _ if self.resume_at.is_some() => self.resume_at,
            _ if status.is_paused || status.is_ending() || is_committing => None,
            Some(task) if self.backlog.is_empty() => {
                timeout::first([task.next_take(), self.transactions().and_then(Transactions::next_boundary)])
            }
            _ => timeout::first([self.pipeline.retry_at(), self.blocked_until()]),
        };
        let flush = match &self.guarantee {
            Guarantee::AtLeastOnce(flusher) => flusher.poll_timeout(&self.submitted),
            Guarantee::ExactlyOnce(_) => None,
        };

        timeout::first([
            records,
            flush,
            self.task.as_ref().and_then(|task| task.poll_timeout()),
            self.producer.poll_timeout(),
            self.topics.poll_timeout(),
            self.pipeline.registry.poll_timeout(),
        ])
    }

    fn transactions(&self) -> Option<&Transactions> {
        if let Guarantee::ExactlyOnce(transactions) = &self.guarantee { Some(transactions) } else { None }
    }

    pub fn close(&mut self, now: Now, io: &mut Io<'_>) {
        if let Some(task) = &mut self.task {
            task.stop(now, io);
        }
        self.producer.close(ErrorCode::NetworkException, io);
        self.topics.close(io);
        self.pipeline.registry.close(io);
    }
}
