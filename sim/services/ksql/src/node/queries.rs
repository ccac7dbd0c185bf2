//! Keeps one instance running for each persistent query of the catalog.

use trial_client::consumer::ResetPolicy;
use trial_node::{ConnId, Io, Now, OpenError, Span, Time};
use trial_prompt::Command;
use trial_query::{Instance, InstanceConfig, InstanceState};
use trial_sorted::SortedMap;
use trial_sql::Query;
use trial_streams::Plan;
use trial_workloads::App;

use super::{CommandTopic, ServerConfig};

/// `ksql.query.retry.backoff.initial.ms`: the pause before a failed query starts again.
const RESTART_PAUSE: Span = Span::from_secs(15);

#[derive(Clone, Default)]
pub(crate) struct Queries {
    running: SortedMap<String, Running>,
    /// The queries whose instance could not be made, with the reason.
    unstartable: SortedMap<String, String>,
}

#[derive(Clone)]
struct Running {
    instance: Instance,
    /// The number of the command that started it.
    sequence: u64,
    is_stopping: bool,
    restart_at: Option<Time>,
}

impl Queries {
    pub fn instance(&self, id: &str) -> Option<&Instance> {
        self.running.get(id).map(|running| &running.instance)
    }

    pub fn owner(&mut self, conn: ConnId) -> Option<&mut Instance> {
        self.running.values_mut().map(|running| &mut running.instance).find(|instance| instance.owns(conn))
    }

    pub fn failure(&self, id: &str) -> Option<String> {
        match self.instance(id).map(|instance| instance.view().state) {
            Some(InstanceState::Failed(why)) => Some(why),
            _ => self.unstartable.get(id).cloned(),
        }
    }

    pub fn is_any_stopping(&self) -> bool {
        self.running.values().any(|running| running.is_stopping)
    }

    /// Stops all instances, because the process ends.
    pub fn stop(&mut self, now: Now) {
        self.running.values_mut().for_each(|running| running.stop(now));
    }

    /// Stops the instances that the catalog no longer has, and starts those that are missing.
    pub fn follow(&mut self, now: Now, commands: &CommandTopic, config: &ServerConfig) {
        for (id, running) in &mut self.running {
            let origin = commands.query(id).and(commands.origin(id));
            if origin.is_none_or(|command| command.sequence != running.sequence) {
                running.stop(now);
            }
        }

        self.unstartable.clear();
        for query in commands.catalog().queries() {
            let Some(command) = commands.origin(&query.id).filter(|_| !self.running.contains_key(&query.id))
            else {
                continue;
            };
            match Running::new(query, command, config) {
                Ok(running) => _ = self.running.insert(query.id.clone(), running),
                Err(error) => _ = self.unstartable.insert(query.id.clone(), error.to_string()),
            }
        }
    }

    /// Steps the instances that are due. Returns true if one has gone, so that a successor can start.
    pub fn poll(&mut self, now: Now, commands: &CommandTopic, io: &mut Io<'_>) -> bool {
        let before = self.running.len();
        self.running.retain(|id, Running { instance, is_stopping, restart_at, .. }| {
            if instance.poll_timeout().is_some_and(|at| at <= now.mono) {
                instance.step(now, None, io);
            }
            if !instance.is_stopped() {
                return true;
            }

            if commands.query(id).is_none() {
                instance.clean_up(now, io);
            }
            !*is_stopping && now.mono < *restart_at.get_or_insert(now.mono + RESTART_PAUSE)
        });
        self.running.len() < before
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        let deadlines = self.running.values().filter_map(|Running { instance, restart_at, .. }| {
            if instance.is_stopped() { *restart_at } else { instance.poll_timeout() }
        });
        deadlines.min()
    }
}

impl Running {
    fn new(query: &Query, command: &Command, config: &ServerConfig) -> Result<Running, OpenError> {
        let mut settings = config.settings(&command.properties)?;
        // The statement has committed the offsets at which the query starts, so a restart can skip nothing.
        settings.consumer.reset_policy = ResetPolicy::Earliest;

        let instance = Instance::new(InstanceConfig {
            plan: Plan::clone(&query.plan),
            settings,
            name: config.host.clone(),
            bootstrap: config.access.bootstrap.clone(),
            registry: config.access.registry.clone(),
            behavior: config.behavior,
            audited: false,
        })?;
        Ok(Running { instance, sequence: command.sequence, is_stopping: false, restart_at: None })
    }

    fn stop(&mut self, now: Now) {
        if !std::mem::replace(&mut self.is_stopping, true) {
            self.instance.stop(now);
            self.restart_at = Some(now.mono);
        }
    }
}
