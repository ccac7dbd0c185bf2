//! An instance of an application: its clients, its tasks and its life cycle.

mod commit;
mod config;
mod inspect;
mod interruption;
mod process;
mod rebalance;
mod restore;
mod streams_group;

use trial_client::consumer::{Consumer, ConsumerEvent};
use trial_kit::wait::Kafka;
use trial_node::{ConnId, DecisionPace, Input, Io, Now, OpenError, ProducerId, Span, Time};
use trial_sorted::{SortedMap, SortedSet};
use trial_streams_operators::{Emitted, PartitionCounts};
use trial_wire::ErrorCode;
use trial_workloads::{App, ClientView, conn_of, topic_name};

use crate::assignor::Placement;
use crate::changelog_reader::ChangelogReader;
use crate::collector::Collector;
use crate::inputs::Arena;
use crate::journal::{Entry, Journal};
use crate::state_directory::StateDirectory;
use crate::task::LocalTask;
use crate::topics::{self, TopicSetup};
use crate::{SchemaLink, TaskId};

use commit::Commit;
pub use config::{InstanceConfig, transactional_id};
use interruption::Interruption;

const ACCEPTED: &str = "this config was accepted when the instance was made";

/// One `KafkaStreams` object with one stream thread. Drive it as an [`App`].
///
/// It registers the schemas of its sinks, creates the internal topics, joins the application's group, restores the tasks that it gets, and then
/// processes and commits. If it is fenced, it drops its active tasks and joins again with new clients.
#[derive(Clone)]
pub struct Instance {
    pub(crate) config: InstanceConfig,
    phase: Phase,
    kafka: Kafka,
    consumer: Consumer,
    reader: ChangelogReader,
    collector: Collector,
    pub(crate) link: SchemaLink,
    directory: StateDirectory,
    /// Empty until the topics are known.
    pub(crate) counts: PartitionCounts,
    pub(crate) tasks: SortedMap<TaskId, LocalTask>,
    /// The tasks of all members, as of the last rebalance.
    placements: Vec<Placement>,
    session: ConsumerSession,
    pub(crate) journal: Journal,
    stopping: bool,
    pub(crate) failure: Option<String>,
    /// The broker's error behind the failure, if there was one.
    pub(crate) refusal: Option<ErrorCode>,
    first_error: Option<String>,
    idle_pace: DecisionPace,
    wake_at: Option<Time>,
    arena: Arena,
    emitted: Vec<Emitted>,
}

#[derive(Clone, Debug)]
enum Phase {
    Starting(TopicSetup),
    Member,
    /// The consumer is leaving the group, for good or to make room for a new one.
    Leaving,
    Stopped,
}

/// The state that ends with the main consumer.
#[derive(Clone, Debug, Default)]
struct ConsumerSession {
    /// The member has its assignment and is not rejoining. Otherwise the group would refuse a commit.
    stable: bool,
    /// The task and the number of its input, by the consumer's partition index.
    inputs: SortedMap<usize, (TaskId, usize)>,
    /// The partitions to give up after the next commit.
    revoking: Vec<usize>,
    rejoin_at: Option<Time>,
    /// The repartition inputs that are being moved to their start.
    rewound: SortedSet<usize>,
    /// The time until which a shutdown waits for the open transaction to be aborted.
    abort_by: Time,
    commit: Option<Commit>,
    commit_at: Time,
    purge_at: Time,
    end_lookups: Vec<restore::EndLookup>,
    producer_id: Option<ProducerId>,
}

impl Instance {
    /// Creates an instance without connecting.
    ///
    /// # Errors
    /// [`OpenError::Config`] if the bootstrap list is empty.
    pub fn new(config: InstanceConfig) -> Result<Instance, OpenError> {
        Ok(Instance {
            phase: Phase::Starting(TopicSetup::default()),
            kafka: config.admin()?,
            consumer: config.main_consumer()?,
            reader: ChangelogReader::new(config.restore_consumer()?),
            collector: Collector::new(config.producer()?),
            link: SchemaLink::new(config.registry.clone()),
            directory: StateDirectory::new(config.plan.application_id()),
            counts: PartitionCounts { topics: Vec::new(), tasks: Vec::new() },
            tasks: SortedMap::new(),
            placements: Vec::new(),
            session: ConsumerSession::default(),
            journal: Journal::new(config.audited),
            stopping: false,
            failure: None,
            refusal: None,
            first_error: None,
            idle_pace: DecisionPace::default(),
            wake_at: Some(Time::ZERO),
            arena: Arena::default(),
            emitted: Vec::new(),
            config,
        })
    }

    /// Removes the checkpoints of a stopped instance from its disk.
    pub fn clean_up(&mut self, now: Now, io: &mut Io<'_>) {
        self.directory.clean(now.mono, io, Span::ZERO, &self.tasks);
    }

    fn dispatch(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        match conn_of(&input) {
            Some(conn) if self.consumer.owns(conn) => self.consumer.handle(now, input, io),
            Some(conn) if self.collector.producer.owns(conn) => {
                self.collector.producer.handle(now, input, io)
            }
            Some(conn) if self.reader.consumer.owns(conn) => self.reader.consumer.handle(now, input, io),
            Some(conn) if self.link.owns(conn) => self.link.step(now, Some(input), io),
            _ => drop(self.kafka.offer(now, input, io)),
        }
    }

    fn advance(&mut self, now: Now, io: &mut Io<'_>) -> Result<(), Interruption> {
        self.read_changelogs(now, io)?;
        match &mut self.phase {
            Phase::Starting(_) if self.stopping => self.shut_down(now, io),
            Phase::Starting(setup) => {
                if !self.link.register(self.config.plan.subjects()).map_err(Interruption::Fatal)? {
                    return Ok(());
                }
                let counts = setup.poll(now, &mut self.kafka, &self.config.plan, &self.config.settings);
                if let Some(counts) = counts.map_err(Interruption::Fatal)? {
                    self.join(now, io, counts);
                    return self.work(now, io);
                }
            }
            Phase::Member => self.work(now, io)?,
            Phase::Leaving => self.leave(now, io),
            Phase::Stopped => {}
        }
        Ok(())
    }

    fn join(&mut self, now: Now, io: &mut Io<'_>, counts: PartitionCounts) {
        let plan = &self.config.plan;
        for name in topics::names(plan) {
            self.consumer.topic(&name);
            self.reader.consumer.topic(&name);
            self.collector.producer.topic(&name);
        }
        let sources = plan.sub_topologies().iter().flat_map(|part| &part.sources);
        self.consumer.subscribe(&Vec::from_iter(sources.map(|topic| topic_name(&plan.topic(*topic).name))));
        if std::mem::replace(&mut self.counts, counts).tasks.is_empty() {
            let tasks = Vec::from_iter(self.all_tasks());
            self.directory.scan(now.mono, io.disk, &tasks);
        }
        if self.config.settings.streams_group {
            self.consumer.set_streams_application(self.streams_application());
            self.report_offsets(now, io);
        }
        self.session.commit_at = now.mono + self.config.settings.commit_interval;
        self.session.purge_at = now.mono + self.config.settings.purge_interval;
        self.phase = Phase::Member;
    }

    /// One turn of the stream thread's loop. A commit blocks the rest, as it does in Kafka Streams.
    fn work(&mut self, now: Now, io: &mut Io<'_>) -> Result<(), Interruption> {
        self.collector.acknowledge(&self.config.plan, &mut self.tasks)?;
        self.collector.send_waiting(now, io)?;
        self.handle_events(now, io)?;
        self.advance_commit(now, io)?;
        if self.session.commit.is_some() {
            return Ok(());
        }
        if !self.stopping && self.session.revoking.is_empty() {
            self.fetch(now, io)?;
            self.rebalance(now, io)?;
            self.restore(now, io)?;
            self.skip_idle_commits(now.mono);
            self.process(now, io)?;
        }
        if self.is_uncommitted() {
            self.commit_if_due(now, io)?;
        } else if !self.session.revoking.is_empty() {
            self.finish_revocation(now);
        } else if self.stopping && self.config.settings.leave_group_on_close {
            self.consumer.close(now);
            self.phase = Phase::Leaving;
        } else if self.stopping {
            self.shut_down(now, io);
        }
        Ok(())
    }

    fn is_uncommitted(&self) -> bool {
        self.tasks.values().any(LocalTask::is_uncommitted)
    }

    fn has_left(&self, now: Time) -> bool {
        self.consumer.is_closed()
            && (!self.stopping || self.collector.has_room() || self.session.abort_by <= now)
    }

    fn leave(&mut self, now: Now, io: &mut Io<'_>) {
        if self.consumer.events().any(|event| matches!(event, ConsumerEvent::Revoking { .. })) {
            self.consumer.revoked(now);
        }
        if !self.has_left(now.mono) {
            return;
        }
        if self.stopping {
            self.shut_down(now, io);
        } else {
            self.consumer.disconnect(io);
            self.consumer = self.config.main_consumer().expect(ACCEPTED);
            self.kafka.close(io);
            self.kafka = self.config.admin().expect(ACCEPTED);
            self.phase = Phase::Starting(TopicSetup::default());
        }
    }

    fn shut_down(&mut self, now: Now, io: &mut Io<'_>) {
        for local in std::mem::take(&mut self.tasks).values() {
            self.directory.save(now.mono, io, local);
        }
        self.link.close(io);
        self.kafka.close(io);
        self.consumer.disconnect(io);
        self.reader.consumer.disconnect(io);
        self.collector.producer.close(ErrorCode::RequestTimedOut, io);
        (self.phase, self.wake_at) = (Phase::Stopped, None);
    }

    fn consumers(&mut self) -> impl Iterator<Item = &mut Consumer> {
        let main = matches!(self.phase, Phase::Member | Phase::Leaving).then_some(&mut self.consumer);
        main.into_iter().chain(self.reader.is_used().then_some(&mut self.reader.consumer))
    }

    /// Sends the requests that are due, and returns the time of the next step.
    fn poll_clients(&mut self, now: Now, io: &mut Io<'_>) -> Option<Time> {
        for consumer in self.consumers() {
            consumer.poll(now, io);
        }
        self.kafka.poll(now, io);
        self.collector.producer.poll(now, io);
        if let Some(id) = self.collector.producer.id()
            && self.session.producer_id.replace(id) != Some(id)
        {
            self.journal.push(Entry::Producer(id));
        }
        let has_news =
            self.consumer.has_events() || self.has_left(now.mono) || self.collector.producer.has_deliveries();
        let others = [
            self.kafka.poll_timeout(),
            self.collector.producer.poll_timeout(),
            self.link.poll_timeout().map(|at| at.max(now.mono)),
            self.next_timer(now.mono),
            has_news.then_some(now.mono),
        ];
        self.consumers().map(|consumer| consumer.poll_timeout()).chain(others).flatten().min()
    }

    fn next_timer(&self, now: Time) -> Option<Time> {
        let ConsumerSession { commit, commit_at, rejoin_at, abort_by, .. } = self.session;
        let poll_by = self
            .config
            .settings
            .consumer
            .group
            .as_ref()
            .map(|group| now + Span(group.max_poll_interval.0 / 2));
        let idle = self.tasks.values().flat_map(LocalTask::inputs).map(|input| input.idle_until);
        let timers = [
            poll_by,
            Some(abort_by),
            rejoin_at,
            commit.map(|it| it.deadline),
            self.is_uncommitted().then_some(commit_at),
        ];
        idle.chain(timers).flatten().filter(|at| *at > now).min()
    }
}

impl App for Instance {
    fn owns(&self, conn: ConnId) -> bool {
        self.consumer.owns(conn)
            || self.collector.producer.owns(conn)
            || self.reader.consumer.owns(conn)
            || self.kafka.owns(conn)
            || self.link.owns(conn)
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.wake_at
    }

    fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        let known = self.link.schemas().clone();
        match input {
            _ if self.is_stopped() => return,
            Some(input) => self.dispatch(now, input, io),
            None => {
                for consumer in self.consumers() {
                    consumer.wake(now, io);
                }
                self.link.step(now, None, io);
            }
        }
        if let Err(interruption) = self.advance(now, io) {
            self.interrupt(now, io, interruption);
        }
        self.journal.has_new_schemas |= !known.is_same(self.link.schemas());
        if !self.is_stopped() {
            self.wake_at = self.poll_clients(now, io);
        }
    }

    fn is_done(&self, after_stop: bool) -> bool {
        after_stop && !self.is_uncommitted()
    }

    fn stop(&mut self, now: Now) {
        self.stopping = true;
        self.wake_at = (!self.is_stopped()).then_some(now.mono);
    }

    fn is_stopped(&self) -> bool {
        matches!(self.phase, Phase::Stopped)
    }

    /// Shows nothing, because its clients are no part of the history; see [`Instance::view`].
    fn show(&self, _view: &mut ClientView) {}
}
