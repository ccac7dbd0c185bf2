//! Decides what each request writes, and which worker has to carry it out.

use trial_connect_api::{ConnectorType, Properties, TaskId};
use trial_kit::log::Entry;
use trial_node::{Io, Now};

use super::operations::{Outcome, Progress, Wait};
use super::{Herder, HerderError, Reply, Request};
use crate::store::{Job, Log, RestartScope, StoredConnector, TargetState, entry, fencing_writer};
use crate::task;

pub(super) const NOT_FOUND: &str = "Connector {} not found";
/// The longest string that the group's protocol can carry.
const NAME_BYTES_MAX: usize = i16::MAX as usize;

impl Herder {
    pub(super) fn handle_request(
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
                let write = self.stores.write(Log::Configs, vec![entry::target_state(name, *state)]);
                Ok(Wait::Write(Log::Configs, write, Some(Reply::Done)))
            }
            Request::ResetTopics(name) => {
                let topics = self.statuses().topics.get(name).into_iter().flatten();
                let entries = topics.map(|topic| entry::forgotten_topic(topic, name)).collect();
                Ok(Wait::Write(Log::Statuses, self.stores.write(Log::Statuses, entries), Some(Reply::Done)))
            }

            _ if !self.is_leader() => Err(self.forward_to_leader()),
            _ if !self.claim_config_topic(io) => Ok(Wait::Claim),
            // An earlier leader may have written since the assignment.
            _ if !std::mem::replace(&mut progress.has_read_configs, true) => {
                Ok(Wait::Read(self.stores.read_to_end(Log::Configs), None))
            }

            Request::Put { name, .. } if name.len() > NAME_BYTES_MAX => Err(HerderError::BadRequest(
                format!("A connector's name can have at most {NAME_BYTES_MAX} bytes"),
            )),
            Request::Put { name, config, initial_state, allow_replace } => {
                let exists = self.configs().connectors.contains_key(name);
                if exists && !allow_replace {
                    return Err(HerderError::Conflict(format!("Connector {name} already exists")));
                }
                let state = initial_state.map(|state| entry::target_state(name, state));
                let entries = state.into_iter().chain([entry::connector(name, config)]).collect();
                Ok(self.store(entries, Some(if exists { Reply::Done } else { Reply::Created })))
            }
            Request::Delete(name) => {
                self.stored(name, NOT_FOUND)?;
                Ok(self.store(entry::deleted_connector(name), Some(Reply::Done)))
            }
            Request::SetTargetState(name, TargetState::Stopped) => {
                self.stored(name, "Unknown connector {}")?;
                let entries =
                    [entry::tasks(name, &[]), vec![entry::target_state(name, TargetState::Stopped)]];
                Ok(self.store(entries.concat(), Some(Reply::Done)))
            }
            Request::PutSessionKey(key) => {
                Ok(self.store(vec![entry::session_key(key, now.wall_ms)], Some(Reply::Done)))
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
        Ok(self.store(vec![entry::restart(name, scope)], Some(reply)))
    }

    fn put_task_configs(&mut self, name: &str, configs: &[Properties]) -> Outcome {
        if self.stored(name, NOT_FOUND)?.has_tasks(configs) {
            return Ok(Wait::Done(Reply::Done));
        }
        if !configs.is_empty() && self.configs().target_state(name) == TargetState::Stopped {
            let what = format!("Cannot submit non-empty set of task configs for stopped connector {name}");
            return Err(HerderError::BadRequest(what));
        }
        Ok(self.store(entry::tasks(name, configs), Some(Reply::Done)))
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
            return Ok(Some(self.store(vec![entry::fenced_count(name, count)], None)));
        }

        progress.fenced = Some(stored.tasks_offset);
        progress.has_read_configs = false;
        let fencers = (0..earlier).map(|task| {
            let id = task::transactional_id(
                &self.config.settings.group,
                &TaskId { connector: name.to_owned(), task },
            );
            fencing_writer(&self.config, id).map_err(|error| HerderError::Internal(error.to_string()))
        });
        Ok(Some(Wait::Fencing(fencers.collect::<Result<_, _>>()?)))
    }
}

fn rebalance_needed() -> HerderError {
    HerderError::Conflict("Request cannot be completed because a rebalance is expected".to_owned())
}
