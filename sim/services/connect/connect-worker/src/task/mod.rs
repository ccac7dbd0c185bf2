//! Runs one task of a connector, with its Kafka clients, converters, transforms and error handling.
//!
//! A [`Task`] knows nothing of the worker's group or topics. It asks for what it needs with [`TaskEvent`]s.

mod clients;
mod config;
mod failure;
mod figures;
mod pipeline;
mod schedule;
mod sink;
mod source;
mod status;
mod topics;
mod validation;

use std::sync::Arc;

use trial_client::timeout;
use trial_connect_api::{
    ConnectError, ConnectorType, Context, Environment, Plugins, Properties, Settings, SinkTask,
    SourceOffsets, SourceTask, TaskId,
};
use trial_node::{ConnId, Input, Io, Now, Offset, Span, Time, TopicPartition};
use trial_wire::TopicName;

pub use self::clients::{sink_group, transactional_id};
pub(crate) use self::config::unknown_class;
use self::config::{Setup, TaskDefaults};
pub use self::config::{dead_letter_topic, topics_of};
pub use self::failure::{Failure, Stage};
pub use self::figures::TaskFigures;
use self::sink::SinkRun;
use self::source::SourceRun;
use self::status::{Progress, Status};
pub use self::validation::{setting_tables, validate, validate_worker};

/// The longest time for which a failed task cleans up. Kafka's clients take as long to close.
const CLOSE_TIMEOUT: Span = Span::from_secs(30);

/// The part of a worker's configuration that its tasks use.
#[derive(Clone, Debug, Default)]
pub struct TaskSettings {
    /// The worker's config, with `group.id` and `offset.storage.topic`.
    pub worker: Properties,
    /// The clusters and the registry that it can reach.
    pub environment: Arc<Environment>,
    /// Its connector classes.
    pub plugins: Plugins,
}

/// The state of a task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TaskState {
    /// It waits for its producer's epoch, its offsets or its dead letter queue.
    Starting,
    /// It moves records.
    Running,
    /// It keeps its clients, and moves no records.
    Paused,
    /// It has closed its clients after an error.
    Failed {
        /// The exception and its cause, as the status topic has them.
        trace: String,
    },
    /// It has closed its clients after [`Task::stop`] or [`Task::abandon`].
    Stopped,
}

/// A task's request to its worker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TaskEvent {
    /// Read the offsets topic to its end, then call [`Task::offsets_read`].
    ReadOffsets,
    /// Write these offsets, then call [`Task::offsets_written`]. There is one such request at a time.
    WriteOffsets(SourceOffsets),
    /// The task has used this topic for the first time (KIP-558).
    TopicUsed(TopicName),
}

/// A running task.
///
/// Pass it the inputs of its connections, and [`Input::Timeout`] at [`Task::poll_timeout`]. After each call of
/// [`Task::handle`], drain [`Task::take_event`] and look at [`Task::state`].
#[derive(Clone)]
pub struct Task {
    id: TaskId,
    state: TaskState,
    status: Status,
    /// `None` if the config was refused.
    run: Option<Run>,
    graceful_timeout: Span,
    /// The time at which a task that is stopping or has failed gives up on a clean end.
    abandon_at: Option<Time>,
    wake_at: Option<Time>,
}

#[derive(Clone)]
enum Run {
    Source(Box<SourceRun>),
    Sink(Box<SinkRun>),
}

impl Task {
    /// Creates a task. If its config is invalid, it is [`TaskState::Failed`] at once.
    pub fn start(
        id: TaskId,
        connector_config: &Properties,
        task_config: &Properties,
        settings: &TaskSettings,
        paused: bool,
        now: Now,
    ) -> Task {
        let mut config = connector_config.clone();
        config.extend(task_config.clone());
        let mut task = Task {
            id,
            state: TaskState::Starting,
            status: Status::new(paused),
            run: None,
            graceful_timeout: Span::ZERO,
            abandon_at: None,
            wake_at: Some(Time::ZERO),
        };

        if let Err(error) = task.open(config, settings, now) {
            task.status.fail(Failure::new(Stage::Start, error, now));
            task.end();
        }
        task
    }

    fn open(&mut self, config: Properties, settings: &TaskSettings, now: Now) -> Result<(), ConnectError> {
        let worker = Settings::parse(&settings.worker, TaskDefaults::read)?;
        self.graceful_timeout = worker.graceful_timeout;

        let context = Context {
            connector: self.id.connector.clone(),
            task: Some(self.id.task),
            environment: settings.environment.clone(),
            reports_errant_records: false,
        };
        let setup = Setup::new(self.id.clone(), context, config, worker, &settings.plugins)?;
        self.run = Some(match setup.plugin.connector_type() {
            ConnectorType::Source => Run::Source(Box::new(SourceRun::new(setup, now)?)),
            ConnectorType::Sink => Run::Sink(Box::new(SinkRun::new(setup, now)?)),
        });
        Ok(())
    }

    /// Returns true for the connections of the task and its clients.
    pub fn owns(&self, conn: ConnId) -> bool {
        match &self.run {
            _ if self.has_ended() => false,
            Some(Run::Source(source)) => source.owns(conn),
            Some(Run::Sink(sink)) => sink.owns(conn),
            None => false,
        }
    }

    /// Takes an input of its own connections or [`Input::Timeout`], and does all the work that is due.
    pub fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        if self.has_ended() {
            return;
        }

        let (progress, wake_at) = match &mut self.run {
            Some(Run::Source(source)) => source.step(now, input, io, &mut self.status),
            Some(Run::Sink(sink)) => sink.step(now, input, io, &mut self.status),
            None => return,
        };
        if self.status.failure.is_some() {
            self.abandon_at.get_or_insert(now.mono + CLOSE_TIMEOUT);
        }
        self.wake_at = timeout::first([wake_at, self.abandon_at]);

        match progress {
            _ if self.abandon_at.is_some_and(|at| at <= now.mono) => self.close(now, io),
            Progress::Done => self.close(now, io),
            Progress::Starting => self.state = TaskState::Starting,
            Progress::Running => self.state = TaskState::Running,
            Progress::Paused => self.state = TaskState::Paused,
            Progress::Ending => {}
        }
    }

    /// Returns when it next needs [`Input::Timeout`].
    pub fn poll_timeout(&self) -> Option<Time> {
        self.wake_at.filter(|_| !self.has_ended())
    }

    /// Pauses or resumes it.
    pub fn set_paused(&mut self, paused: bool) {
        if self.status.is_paused != paused {
            self.status.is_paused = paused;
            self.wake_at = Some(Time::ZERO);
        }
    }

    /// Commits its offsets and closes it, within `task.shutdown.graceful.timeout.ms`. Drive it until it has stopped.
    pub fn stop(&mut self, now: Now) {
        if self.has_ended() {
            self.state = TaskState::Stopped;
        } else if !self.status.is_stopping {
            self.status.is_stopping = true;
            self.abandon_at = timeout::first([self.abandon_at, Some(now.mono + self.graceful_timeout)]);
            self.wake_at = Some(Time::ZERO);
        }
    }

    /// Closes it at once, without a commit.
    pub fn abandon(&mut self, now: Now, io: &mut Io<'_>) {
        self.stop(now);
        if !self.has_ended() {
            self.close(now, io);
        }
    }

    fn close(&mut self, now: Now, io: &mut Io<'_>) {
        match &mut self.run {
            Some(Run::Source(source)) => source.close(now, io),
            Some(Run::Sink(sink)) => sink.close(now, io),
            None => {}
        }
        self.status.figures.records_active = 0;
        self.status.figures.partitions = 0;
        self.end();
    }

    fn end(&mut self) {
        self.state = match &self.status.failure {
            Some(failure) if !self.status.is_stopping => TaskState::Failed { trace: failure.trace() },
            _ => TaskState::Stopped,
        };
    }

    fn has_ended(&self) -> bool {
        matches!(self.state, TaskState::Failed { .. } | TaskState::Stopped)
    }

    /// Hands out its oldest request.
    pub fn take_event(&mut self) -> Option<TaskEvent> {
        self.status.events.pop_front()
    }

    /// Answers [`TaskEvent::ReadOffsets`] with all offsets of the connector.
    pub fn offsets_read(&mut self, offsets: SourceOffsets) {
        if let Some(Run::Source(source)) = &mut self.run {
            source.offsets_read(offsets);
            self.wake_at = Some(Time::ZERO);
        }
    }

    /// Answers [`TaskEvent::WriteOffsets`].
    pub fn offsets_written(&mut self, ok: bool) {
        if let Some(Run::Source(source)) = &mut self.run {
            source.offsets_written(ok);
            self.wake_at = Some(Time::ZERO);
        }
    }
}

/// Read-only views, for the worker and for watchers.
impl Task {
    /// Returns its id.
    pub fn id(&self) -> &TaskId {
        &self.id
    }

    /// Returns its state.
    pub fn state(&self) -> &TaskState {
        &self.state
    }

    /// Returns its figures since it started.
    pub fn figures(&self) -> &TaskFigures {
        &self.status.figures
    }

    /// Returns the error that ends it. The state follows once it has closed its clients.
    pub fn failure(&self) -> Option<&Failure> {
        self.status.failure.as_ref()
    }

    /// Returns the connector's own task, once a source has its offsets.
    pub fn source(&self) -> Option<&dyn SourceTask> {
        if let Some(Run::Source(source)) = &self.run { source.task() } else { None }
    }

    /// Returns the connector's own task, for a sink.
    pub fn sink(&self) -> Option<&dyn SinkTask> {
        if let Some(Run::Sink(sink)) = &self.run { Some(sink.task()) } else { None }
    }

    /// Lists the next offset that a sink will put, for each of its partitions.
    pub fn sink_positions(&self) -> Vec<(TopicPartition, Offset)> {
        if let Some(Run::Sink(sink)) = &self.run { sink.positions() } else { Vec::new() }
    }

    /// Returns true if all that a source has read is safe, or if a sink has put all that its consumer knows of.
    pub fn is_caught_up(&self) -> bool {
        match &self.run {
            Some(Run::Source(source)) => source.is_caught_up(),
            Some(Run::Sink(sink)) => sink.is_caught_up(),
            None => false,
        }
    }
}
