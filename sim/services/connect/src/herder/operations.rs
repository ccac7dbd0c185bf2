//! Carries out requests.
//!
//! A handler that has to wait returns a [`Wait`], and runs again from its top once that is over. Requests begin in
//! their order, and those that change something run one at a time.

use trial_client::admin::CallId;
use trial_client::errors;
use trial_connector::{ConnectorType, Properties, TaskId};
use trial_node::{Io, Now, Span, Time};
use trial_wire::{ErrorCode, ResponseKind};

use super::{Herder, HerderError, Reply, Request, Ticket};
use crate::store::{Entry, Job, Log, ReadId, RestartScope, StoredConnector, TargetState, WriteId, Writer};
use crate::task;

/// The time that a request may take once it has begun.
const OPERATION_MAX: Span = Span::from_secs(30);

/// The source of a request, which gets its reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    Caller(Ticket),
    Errand(Ticket),
}

/// A request that has not been answered.
#[derive(Clone, Debug)]
pub(super) struct Operation {
    pub origin: Origin,
    request: Request,
    /// Set when it begins.
    deadline: Option<Time>,
    wait: Option<Wait>,
    progress: Progress,
}

/// The waits that an operation has been through.
#[derive(Clone, Debug, Default)]
pub(super) struct Progress {
    pub has_read_configs: bool,
    pub has_read_offsets: bool,
    /// The generation of task configs whose predecessors it has fenced.
    fenced: Option<i64>,
    /// The responses to its calls to Kafka.
    pub responses: Vec<ResponseKind>,
}

/// The next thing that an operation does.
#[derive(Clone, Debug)]
pub(super) enum Wait {
    /// Nothing: it is over.
    Done(Reply),
    /// A read to the end. A reply, if there is one, follows without the handler.
    Read(ReadId, Option<Reply>),
    /// A write, and then a read of it.
    Write(Log, WriteId, Option<Reply>),
    /// The leader's claim on the config topic.
    Claim,
    Fencing(Vec<Writer>),
    Call(CallId),
}

pub(super) type Outcome = Result<Wait, HerderError>;

impl Operation {
    pub fn new(origin: Origin, request: Request) -> Operation {
        Operation { origin, request, deadline: None, wait: None, progress: Progress::default() }
    }

    pub fn has_begun(&self) -> bool {
        self.deadline.is_some()
    }

    pub fn fencers(&mut self) -> &mut [Writer] {
        if let Some(Wait::Fencing(fencers)) = &mut self.wait { fencers } else { &mut [] }
    }

    fn is_read_only(&self) -> bool {
        matches!(self.request, Request::Ping | Request::Offsets(_))
    }
}

impl Herder {
    pub(super) fn run_operations(&mut self, now: Now, io: &mut Io<'_>) {
        let mut may_begin = self.is_settled();
        for mut operation in std::mem::take(&mut self.operations) {
            if operation.has_begun() || may_begin {
                if let Some(result) = self.proceed(&mut operation, now, io).transpose() {
                    self.finish(now, operation, result, io);
                    continue;
                }
                may_begin &= operation.is_read_only();
            }
            self.operations.push_back(operation);
        }
    }

    pub(super) fn finish(
        &mut self,
        now: Now,
        operation: Operation,
        result: Result<Reply, HerderError>,
        io: &mut Io<'_>,
    ) {
        if let Some(Wait::Fencing(fencers)) = operation.wait {
            fencers.into_iter().for_each(|fencer| fencer.close(io, &mut Vec::new()));
        }
        match operation.origin {
            Origin::Caller(ticket) => self.replies.push_back((ticket, result)),
            Origin::Errand(ticket) => {
                self.answer_call(now, ticket, result.map(drop).map_err(|error| error.to_string()))
            }
        }
    }

    /// Goes on as far as it can. Returns the reply once there is one.
    fn proceed(
        &mut self,
        operation: &mut Operation,
        now: Now,
        io: &mut Io<'_>,
    ) -> Result<Option<Reply>, HerderError> {
        let deadline = *operation.deadline.get_or_insert(now.mono + OPERATION_MAX);
        loop {
            let next = match &mut operation.wait {
                None => Some(self.handle_request(&operation.request, &mut operation.progress, now, io)?),
                Some(Wait::Done(reply)) => return Ok(Some(reply.clone())),
                Some(Wait::Read(read, reply)) if self.stores.has_read(*read) => reply.take().map(Wait::Done),
                Some(Wait::Write(log, write, reply))
                    if let Some(result) = self.stores.write_result(*write) =>
                {
                    result.map_err(|error| failed("write to Kafka", error))?;
                    Some(Wait::Read(self.stores.read_to_end(*log), reply.take()))
                }
                Some(Wait::Claim) if let Some(error) = self.stores.claim().and_then(Writer::failure) => {
                    return Err(failed("claim the config topic", error));
                }
                Some(Wait::Claim) if self.stores.claim().is_none_or(Writer::is_ready) => None,
                Some(Wait::Call(call)) if let Some(answer) = self.stores.answer(*call) => {
                    let response =
                        answer.clone().map_err(|error| HerderError::Internal(error.to_string()))?;
                    operation.progress.responses.push(response);
                    None
                }
                Some(Wait::Fencing(fencers)) => {
                    if !self.poll_fencers(fencers, now, io)? {
                        break;
                    }
                    None
                }
                Some(_) => break,
            };
            operation.wait = next;
        }

        if self.has_come(deadline, now) {
            let what = "Timed out while waiting for Kafka; a change may still take effect";
            return Err(HerderError::Internal(what.to_owned()));
        }
        Ok(None)
    }

    /// Returns true, and closes them, once all have their new epoch.
    fn poll_fencers(
        &mut self,
        fencers: &mut Vec<Writer>,
        now: Now,
        io: &mut Io<'_>,
    ) -> Result<bool, HerderError> {
        for fencer in fencers.iter_mut() {
            fencer.poll(now, io, &mut Vec::new());
            fencer.failure().map_or(Ok(()), |error| Err(failed("perform zombie fencing", error)))?;
            self.wake_by(fencer.poll_timeout());
        }
        fencers
            .extract_if(.., |fencer| fencer.is_ready())
            .for_each(|fencer| fencer.close(io, &mut Vec::new()));
        Ok(fencers.is_empty())
    }

    fn handle_request(
        &mut self,
        request: &Request,
        progress: &mut Progress,
        now: Now,
        io: &mut Io<'_>,
    ) -> Outcome {
        match request {
            Request::Ping => Ok(Wait::Done(Reply::Done)),
            Request::Offsets(name) => self.read_offsets(name, progress, now),
            Request::RestartConnector(name) => self.restart_here(&Job::Connector(name.clone())),
            Request::RestartTask(id) => self.restart_here(&Job::Task(id.clone())),
            Request::SetTargetState(name, state @ (TargetState::Started | TargetState::Paused)) => {
                self.stored(name, "Unknown connector {}")?;
                let write = self.stores.write(Log::Configs, vec![Entry::target_state(name, *state)]);
                Ok(Wait::Write(Log::Configs, write, Some(Reply::Done)))
            }
            Request::ResetTopics(name) => {
                let topics = self.statuses().topics.get(name).into_iter().flatten();
                let entries = topics.map(|topic| Entry::forgotten_topic(topic, name)).collect();
                Ok(Wait::Write(Log::Statuses, self.stores.write(Log::Statuses, entries), Some(Reply::Done)))
            }

            _ if !self.is_leader() => Err(self.forward_to_leader()),
            _ if !self.claim_config_topic(io) => Ok(Wait::Claim),
            // An earlier leader may have written since the assignment.
            _ if !std::mem::replace(&mut progress.has_read_configs, true) => {
                Ok(Wait::Read(self.stores.read_to_end(Log::Configs), None))
            }

            Request::Put { name, config, initial_state, allow_replace } => {
                let exists = self.configs().connectors.contains_key(name);
                if exists && !allow_replace {
                    return Err(HerderError::Conflict(format!("Connector {name} already exists")));
                }
                let state = initial_state.map(|state| Entry::target_state(name, state));
                let entries = state.into_iter().chain([Entry::connector(name, config)]).collect();
                Ok(self.store(entries, Some(if exists { Reply::Done } else { Reply::Created })))
            }
            Request::Delete(name) => {
                self.stored(name, NOT_FOUND)?;
                Ok(self.store(Entry::deleted_connector(name), Some(Reply::Done)))
            }
            Request::SetTargetState(name, TargetState::Stopped) => {
                self.stored(name, "Unknown connector {}")?;
                let entries =
                    [Entry::tasks(name, &[]), vec![Entry::target_state(name, TargetState::Stopped)]];
                Ok(self.store(entries.concat(), Some(Reply::Done)))
            }
            Request::PutSessionKey(key) => {
                Ok(self.store(vec![Entry::session_key(key, now.wall_ms)], Some(Reply::Done)))
            }
            Request::Restart(name, scope) => self.request_restart(name, *scope),
            Request::PutTaskConfigs(name, configs) => self.put_task_configs(name, configs),
            Request::Fence(name) => Ok(self.fence(name, progress)?.unwrap_or(Wait::Done(Reply::Done))),
            Request::AlterOffsets(name, offsets) => self.alter_offsets(name, Some(offsets), progress, now),
            Request::ResetOffsets(name) => self.alter_offsets(name, None, progress, now),
        }
    }

    /// Finds a connector. `missing` is the message, with `{}` for the name.
    pub(super) fn stored(&self, name: &str, missing: &str) -> Result<&StoredConnector, HerderError> {
        self.configs().connectors.get(name).ok_or_else(|| HerderError::NotFound(missing.replace("{}", name)))
    }

    fn store(&mut self, entries: Vec<Entry>, reply: Option<Reply>) -> Wait {
        Wait::Write(Log::Configs, self.stores.write_as_leader(entries), reply)
    }

    fn forward_to_leader(&self) -> HerderError {
        self.leader_url().map_or_else(rebalance_needed, |url| HerderError::Forward { url: url.to_owned() })
    }

    fn restart_here(&mut self, job: &Job) -> Outcome {
        self.stored(job.connector(), "Unknown connector: {}")?;
        match job {
            Job::Task(id) if !self.configs().has(job) => {
                Err(HerderError::NotFound(format!("Unknown task: {id}")))
            }
            _ if self.restart_job(job) || self.membership.has(job) => Ok(Wait::Done(Reply::Done)),
            _ if !self.is_leader() => Err(self.forward_to_leader()),
            _ => {
                let owner = self.membership.owners.get(job);
                Err(owner.map_or_else(rebalance_needed, |url| HerderError::Forward { url: url.clone() }))
            }
        }
    }

    fn request_restart(&mut self, name: &str, scope: RestartScope) -> Outcome {
        let count = self.stored(name, "Unknown connector: {}")?.tasks.len() as u32;
        let covers = |job: Job| scope.covers(&job, self.statuses().of(&job).map(|status| status.state));
        let reply = Reply::Restarting {
            connector: covers(Job::Connector(name.to_owned())),
            tasks: (0..count)
                .filter(|task| covers(Job::Task(TaskId { connector: name.to_owned(), task: *task })))
                .collect(),
        };
        Ok(self.store(vec![Entry::restart(name, scope)], Some(reply)))
    }

    fn put_task_configs(&mut self, name: &str, configs: &[Properties]) -> Outcome {
        if self.stored(name, NOT_FOUND)?.has_tasks(configs) {
            return Ok(Wait::Done(Reply::Done));
        }
        if !configs.is_empty() && self.configs().target_state(name) == TargetState::Stopped {
            let what = format!("Cannot submit non-empty set of task configs for stopped connector {name}");
            return Err(HerderError::BadRequest(what));
        }
        Ok(self.store(Entry::tasks(name, configs), Some(Reply::Done)))
    }

    /// Returns the next wait of a round of fencing, or `None` once the connector needs none.
    pub(super) fn fence(&mut self, name: &str, progress: &mut Progress) -> Result<Option<Wait>, HerderError> {
        let stored = self.stored(name, NOT_FOUND)?;
        if self.connector_type(name) != Some(ConnectorType::Source) {
            return Err(HerderError::BadRequest(format!("Connector {name} is not a source connector")));
        }
        if !stored.awaits_fencing {
            return Ok(None);
        }

        // A single task fences a single predecessor by itself, since both have the same id.
        let (earlier, count) = (self.configs().fenced_count(name).unwrap_or(0), stored.tasks.len());
        if earlier == 0 || (earlier, count) == (1, 1) || progress.fenced == Some(stored.tasks_offset) {
            return Ok(Some(self.store(vec![Entry::fenced_count(name, count)], None)));
        }

        progress.fenced = Some(stored.tasks_offset);
        progress.has_read_configs = false;
        let fencers = (0..earlier).map(|task| {
            let id = task::transactional_id(
                &self.config.settings.group,
                &TaskId { connector: name.to_owned(), task },
            );
            Writer::transactional(&self.config, id).map_err(|error| HerderError::Internal(error.to_string()))
        });
        Ok(Some(Wait::Fencing(fencers.collect::<Result<_, _>>()?)))
    }
}

pub(super) const NOT_FOUND: &str = "Connector {} not found";

pub(super) fn failed(what: &str, error: ErrorCode) -> HerderError {
    HerderError::Internal(format!("Failed to {what}: {}", errors::name(error)))
}

fn rebalance_needed() -> HerderError {
    HerderError::Conflict("Request cannot be completed because a rebalance is expected".to_owned())
}
