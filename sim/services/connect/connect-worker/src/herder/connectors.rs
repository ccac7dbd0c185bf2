//! Runs the connectors that are assigned to a worker.

use trial_connect_api::{ConnectError, Connector, Context, Plugin, Properties};
use trial_node::{Input, Io, Now, Time};

use super::Herder;
use crate::store::{Job, State, TargetState};

/// The most that all copies of a connector's config may take, one for each task.
const TASK_CONFIGS_BYTES_MAX: usize = 16 << 20;

/// An assigned connector.
#[derive(Clone)]
pub(super) struct ConnectorSlot {
    /// `None` while it is paused, stopped or failed.
    pub instance: Option<Box<dyn Connector>>,
    pub reported: Option<State>,
    pub is_restarting: bool,
    /// Task configs that are not in the config topic yet.
    pub unstored: Option<Vec<Properties>>,
    /// The task configs that the leader was last asked to store.
    pub submitted: Option<Vec<Properties>>,
    config_offset: i64,
    target: Option<TargetState>,
    failed_at: Option<Time>,
}

impl Herder {
    pub(super) fn run_connectors(&mut self, now: Now, io: &mut Io<'_>) {
        let mut slots = std::mem::take(&mut self.connectors);
        slots.retain(|job, slot| {
            let is_kept = self.keeps_connector(job, slot, now);
            if !is_kept {
                slot.stop(now, io);
                self.report(
                    job,
                    if slot.is_restarting { State::Restarting } else { State::Unassigned },
                    None,
                );
            }
            is_kept
        });

        if self.is_settled() {
            for job in self.membership.jobs().filter(|job| matches!(job, Job::Connector(_))) {
                if let Some(stored) = self.configs().connectors.get(job.connector())
                    && !slots.contains_key(job)
                {
                    slots.insert(job.clone(), ConnectorSlot::new(stored.config_offset));
                }
            }
        }

        for (job, slot) in slots.iter_mut().filter(|(_, slot)| slot.failed_at.is_none()) {
            if let Err(error) = self.step_connector(job, slot, now, io) {
                slot.stop(now, io);
                (slot.reported, slot.failed_at) = (Some(State::Failed), Some(now.mono));
                self.report(job, State::Failed, Some(error.to_string()));
                self.wake();
            }
            self.wake_by(slot.instance.as_ref().and_then(|instance| instance.poll_timeout()));
        }
        self.connectors = slots;
    }

    fn keeps_connector(&mut self, job: &Job, slot: &mut ConnectorSlot, now: Now) -> bool {
        slot.is_restarting |= self.is_restart_due(job, slot.failed_at, now);
        let stored = self.configs().connectors.get(job.connector());
        let is_current = stored.is_some_and(|stored| stored.config_offset == slot.config_offset);
        is_current && self.membership.has(job) && !slot.is_restarting && self.shutdown.is_none()
    }

    fn step_connector(
        &mut self,
        job: &Job,
        slot: &mut ConnectorSlot,
        now: Now,
        io: &mut Io<'_>,
    ) -> Result<(), ConnectError> {
        let name = job.connector();
        let target = self.configs().target_state(name);
        if slot.target.replace(target) != Some(target) {
            slot.stop(now, io);
            let state = match target {
                TargetState::Started => {
                    slot.instance = Some(self.start_connector(name)?);
                    State::Running
                }
                TargetState::Paused => State::Paused,
                TargetState::Stopped => State::Stopped,
            };
            slot.reported = Some(state);
            self.report(job, state, None);
        }

        let Some(instance) = &mut slot.instance else { return Ok(()) };
        if instance.poll_timeout().is_some_and(|at| at <= now.mono) {
            instance.handle(now, Input::Timeout, io);
        }
        if let Some(configs) = instance.task_configs(now)? {
            slot.unstored = Some(self.complete_task_configs(name, configs)?);
        }
        instance.poll(now, io);

        slot.unstored.take_if(|configs| self.configs().connectors[name].has_tasks(configs));
        Ok(())
    }

    fn plugin_of(&self, config: &Properties) -> Result<&dyn Plugin, ConnectError> {
        let class = config.get("connector.class").map_or("", String::as_str);
        let unknown = || {
            ConnectError::fatal(format!(
                "Failed to find any class that implements Connector and which name matches {class}"
            ))
        };
        self.config.tasks.plugins.of(config).map(|plugin| &**plugin).ok_or_else(unknown)
    }

    fn start_connector(&self, name: &str) -> Result<Box<dyn Connector>, ConnectError> {
        let config = &self.configs().connectors[name].config;
        let environment = self.config.tasks.environment.clone();
        let context = Context { connector: name.to_owned(), environment, ..Context::default() };
        self.plugin_of(config)?.connector(&context, config)
    }

    /// Adds the connector's config and the task's class, since Kafka's tasks see nothing else.
    fn complete_task_configs(
        &self,
        name: &str,
        configs: Vec<Properties>,
    ) -> Result<Vec<Properties>, ConnectError> {
        let mut common = self.configs().connectors[name].config.clone();
        let tasks_max = common.get("tasks.max").and_then(|text| text.trim().parse().ok()).unwrap_or(1);
        let is_enforced =
            common.get("tasks.max.enforce").is_none_or(|text| !text.trim().eq_ignore_ascii_case("false"));
        if configs.len() > tasks_max && is_enforced {
            let what = format!(
                "The connector {name} has generated {} tasks, but tasks.max is {tasks_max}",
                configs.len()
            );
            return Err(ConnectError::of_class(
                "org.apache.kafka.connect.runtime.TooManyTasksException",
                what,
            ));
        }

        let bytes: usize = common.iter().map(|(key, value)| key.len() + value.len()).sum();
        if bytes * configs.len() > TASK_CONFIGS_BYTES_MAX {
            let limit = TASK_CONFIGS_BYTES_MAX >> 20;
            let what =
                format!("The task configs of {name} would take more than {limit} MiB; lower tasks.max");
            return Err(ConnectError::fatal(what));
        }

        let class = self.plugin_of(&common)?.task_class();
        common.insert("task.class".to_owned(), class.to_owned());
        Ok(configs.into_iter().map(|own| common.clone().into_iter().chain(own).collect()).collect())
    }
}

impl ConnectorSlot {
    fn new(config_offset: i64) -> ConnectorSlot {
        ConnectorSlot {
            instance: None,
            reported: None,
            is_restarting: false,
            unstored: None,
            submitted: None,
            config_offset,
            target: None,
            failed_at: None,
        }
    }

    fn stop(&mut self, now: Now, io: &mut Io<'_>) {
        self.unstored = None;
        if let Some(mut instance) = self.instance.take() {
            instance.stop(now, io);
        }
    }
}
