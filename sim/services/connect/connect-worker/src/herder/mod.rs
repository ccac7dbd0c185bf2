//! The herder: keeps what a worker runs in line with its assignment and the config topic.
//!
//! Tasks are stepped directly. Everything else is done in [`Herder::poll`], and only when something has happened
//! that concerns it, so a record costs the herder next to nothing.

mod connectors;
mod errands;
mod event;
mod handlers;
mod offsets;
mod operations;
mod rebalance;
mod request;
mod shutdown;
mod tasks;
mod trace;

use std::collections::VecDeque;

use trial_client::network::Holdup;
use trial_client::timeout;
use trial_connect_api::ConnectorType;
use trial_node::{Input, Io, Now, OpenError, Span, Time};
use trial_service_api::GroupMember;
use trial_sorted::SortedMap;
use trial_workloads::conn_of;

use self::connectors::ConnectorSlot;
use self::errands::Errands;
pub use self::event::{Counts, HerderEvent, RebalanceFigures};
use self::operations::{Operation, Origin};
pub use self::request::{ConnectorOffsets, HerderError, LeaderCall, Reply, Request, Ticket};
use self::shutdown::Shutdown;
use self::tasks::TaskSlot;
use crate::WorkerConfig;
use crate::group::{self, Membership, Rebalance};
use crate::store::{
    ConfigState, Job, Log, Notice, OffsetState, RestartScope, State, Status, StatusState, Stores, entry,
};
use crate::task::Task;

/// The part of a worker that is not its REST API.
///
/// A step calls [`Herder::begin_step`], passes its input to [`Herder::handle`] or makes requests, and then calls
/// [`Herder::poll`]. Replies and calls to the leader can be taken after that.
#[derive(Clone)]
pub struct Herder {
    config: WorkerConfig,
    stores: Stores,
    member: GroupMember,
    membership: Membership,
    connectors: SortedMap<Job, ConnectorSlot>,
    tasks: SortedMap<Job, TaskSlot>,
    errands: Errands,
    operations: VecDeque<Operation>,
    replies: VecDeque<(Ticket, Result<Reply, HerderError>)>,
    events: Vec<HerderEvent>,
    rebalances: RebalanceFigures,
    shutdown: Option<Shutdown>,
    /// Its jobs, as the trace last got them.
    traced: String,
    /// The time at which anything but a task next needs a step.
    wake_at: Option<Time>,
}

impl Herder {
    pub(crate) fn new(config: WorkerConfig) -> Result<Herder, OpenError> {
        Ok(Herder {
            stores: Stores::new(&config)?,
            member: group::member(&config)?,
            membership: Membership::new(&config),
            connectors: SortedMap::new(),
            tasks: SortedMap::new(),
            errands: Errands::new(&config),
            operations: VecDeque::new(),
            replies: VecDeque::new(),
            events: Vec::new(),
            rebalances: RebalanceFigures::default(),
            shutdown: None,
            traced: String::new(),
            wake_at: Some(Time::ZERO),
            config,
        })
    }

    /// Returns the worker's config.
    pub fn config(&self) -> &WorkerConfig {
        &self.config
    }

    /// Returns what it has read of the config topic.
    pub fn configs(&self) -> &ConfigState {
        &self.stores.configs
    }

    /// Returns what it has read of the status topic.
    pub fn statuses(&self) -> &StatusState {
        &self.stores.statuses
    }

    /// Returns what it has read of the offsets topic.
    pub fn offsets(&self) -> &OffsetState {
        &self.stores.offsets
    }

    /// Returns the id of the Kafka cluster, once it is known.
    pub fn cluster_id(&self) -> Option<&str> {
        self.stores.cluster_id()
    }

    /// Returns true once it has read its topics and has had an assignment.
    pub fn is_ready(&self) -> bool {
        self.rebalances.completed > 0
    }

    /// Returns the URL of its leader, as of the last assignment.
    pub fn leader_url(&self) -> Option<&str> {
        self.membership.assignment.as_ref().map(|assignment| assignment.leader_url.as_str())
    }

    /// Returns the generation of its last assignment.
    pub fn generation(&self) -> i32 {
        self.membership.generation
    }

    /// Returns the figures of its rebalances.
    pub fn rebalances(&self) -> &RebalanceFigures {
        &self.rebalances
    }

    /// Returns the type of a stored connector, if the worker has its class.
    pub fn connector_type(&self, name: &str) -> Option<ConnectorType> {
        let config = &self.configs().connectors.get(name)?.config;
        Some(self.config.tasks.plugins.of(config)?.connector_type())
    }

    /// Lists its tasks, also those that have failed or are stopping.
    pub fn tasks(&self) -> impl Iterator<Item = &Task> {
        self.tasks.values().map(|slot| &slot.task)
    }

    /// Lists its connectors and tasks, each with the state that it last reported. One that is starting has none.
    pub fn jobs(&self) -> impl Iterator<Item = (&Job, Option<State>)> {
        let connectors = self.connectors.iter().map(|(job, slot)| (job, slot.reported));
        connectors.chain(self.tasks.iter().map(|(job, slot)| (job, slot.reported)))
    }

    /// Returns the events of the last step.
    pub fn events(&self) -> &[HerderEvent] {
        &self.events
    }

    /// Takes a request. Its reply comes from [`Herder::take_reply`], though not while the group rebalances.
    pub fn submit(&mut self, ticket: Ticket, request: Request) {
        self.operations.push_back(Operation::new(Origin::Caller(ticket), request));
        self.wake();
    }

    /// Drops a request that has not begun. One that has still gets its reply.
    pub fn cancel(&mut self, ticket: Ticket) {
        self.operations
            .retain(|operation| operation.origin != Origin::Caller(ticket) || operation.has_begun());
    }

    /// Returns the next reply.
    pub fn take_reply(&mut self) -> Option<(Ticket, Result<Reply, HerderError>)> {
        self.replies.pop_front()
    }

    /// Forgets the events of the last step.
    pub fn begin_step(&mut self) {
        self.events.clear();
    }

    /// Handles a timeout, or an input on a connection that it or one of its connectors or tasks has opened.
    pub fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        let Some(conn) = conn_of(&input) else { return };
        if let Some(slot) = self.tasks.values_mut().find(|slot| slot.task.owns(conn)) {
            if slot.step(now, input, io, &mut self.events) {
                self.wake();
            }
            return;
        }

        self.wake();
        let Some(input) = self.stores.offer(now, conn, input, io) else { return };
        let mut instances = self.connectors.values_mut().filter_map(|slot| slot.instance.as_mut());
        if self.member.owns(conn) {
            self.member.handle(now, input, io);
        } else if let Some(instance) = instances.find(|instance| instance.owns(conn)) {
            instance.handle(now, input, io);
        } else if let Some(fencer) =
            self.operations.iter_mut().flat_map(Operation::fencers).find(|it| it.owns(conn))
        {
            fencer.handle(now, input, io);
        }
    }

    /// Does everything that is due.
    pub fn poll(&mut self, now: Now, io: &mut Io<'_>) {
        let mut is_due = self.wake_at.is_some_and(|at| at <= now.mono);
        for slot in self.tasks.values_mut() {
            if slot.task.poll_timeout().is_some_and(|at| at <= now.mono) {
                is_due |= slot.step(now, Input::Timeout, io, &mut self.events);
            }
        }
        if is_due {
            self.advance(now, io);
        }
    }

    /// Returns the time at which [`Herder::poll`] must next be called.
    pub fn poll_timeout(&self) -> Option<Time> {
        self.tasks().filter_map(Task::poll_timeout).chain(self.wake_at).min()
    }

    /// Returns the reason why it has not read its topics, if it has not.
    pub(crate) fn loading(&self) -> Option<(Option<&str>, Holdup)> {
        (!self.stores.is_loaded()).then(|| self.stores.holdup())
    }

    fn wake(&mut self) {
        self.wake_at = Some(Time::ZERO);
    }

    fn advance(&mut self, now: Now, io: &mut Io<'_>) {
        self.wake_at = None;
        self.stores.receive(now, &self.config, io);
        for notice in std::mem::take(&mut self.stores.notices) {
            match notice {
                Notice::Restart(name, scope) => self.restart(&name, scope),
                Notice::Deleted(name) => self.errands.forget_declared(&name),
            }
        }

        // A worker joins only once it has read its topics.
        let is_member = self.stores.is_loaded() || self.membership.generation >= 0;
        if is_member {
            let mut rebalance = Rebalance { membership: &mut self.membership, configs: &self.stores.configs };
            self.member.poll(now, io, &mut rebalance);
            self.follow_assignment(now, io);
            self.run_connectors(now, io);
            self.run_tasks(now);
            self.run_errands(now, io);
            self.run_operations(now, io);
            self.rejoin_if_due(now);
        }
        self.follow_shutdown(now, io);
        self.trace(io);
        let stores = self.stores.send(now, io);

        let member = self.member.poll_timeout().filter(|_| is_member);
        self.wake_at = timeout::first([self.wake_at, stores, member]);
    }

    /// Returns true if `at` has come, and otherwise asks for a step then. It holds until the next [`Herder::advance`].
    fn has_come(&mut self, at: Time, now: Now) -> bool {
        if at > now.mono {
            self.wake_by(Some(at));
        }
        at <= now.mono
    }

    fn wake_by(&mut self, at: Option<Time>) {
        self.wake_at = timeout::first([self.wake_at, at]);
    }

    /// Marks its own share of a connector for a restart.
    fn restart(&mut self, name: &str, scope: RestartScope) {
        let is_covered =
            |(job, state): &(&Job, Option<State>)| job.connector() == name && scope.covers(job, *state);
        let jobs: Vec<Job> = self.jobs().filter(is_covered).map(|(job, _)| job.clone()).collect();
        for job in jobs {
            self.restart_job(&job);
        }
    }

    /// Marks a connector or task for a restart. Returns false if it is not here.
    fn restart_job(&mut self, job: &Job) -> bool {
        self.wake();
        let of_connector = self.connectors.get_mut(job).map(|slot| &mut slot.is_restarting);
        let flag = of_connector.or_else(|| self.tasks.get_mut(job).map(|slot| &mut slot.is_restarting));
        flag.map(|flag| *flag = true).is_some()
    }

    /// Returns the time after which a failed job is restarted, if it is.
    pub(crate) fn auto_restart(&self, job: &Job) -> Option<Span> {
        self.config.declared.iter().find(|declared| declared.name == job.connector())?.auto_restart
    }

    fn is_restart_due(&mut self, job: &Job, failed_at: Option<Time>, now: Now) -> bool {
        failed_at.and_then(|at| Some(at + self.auto_restart(job)?)).is_some_and(|at| self.has_come(at, now))
    }

    /// Writes a status, unless the job is gone or a later owner has reported on it.
    fn report(&mut self, job: &Job, state: State, trace: Option<String>) {
        self.events.push(HerderEvent::Reported { job: job.clone(), state, trace: trace.clone() });

        let status =
            Status { state, trace, worker_id: self.config.worker_id(), generation: self.generation() };
        let is_later =
            |known: &Status| known.worker_id != status.worker_id && known.generation > status.generation;
        let is_overtaken = matches!(state, State::Unassigned | State::Failed)
            && self.statuses().of(job).is_some_and(is_later);
        if !is_overtaken && self.configs().has(job) {
            self.stores.write(Log::Statuses, vec![entry::status(job, Some(&status))]);
        }
    }
}
