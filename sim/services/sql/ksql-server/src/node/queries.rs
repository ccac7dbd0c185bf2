//! Keeps one instance running for each persistent query of the catalog.

use trial_client::consumer::ResetPolicy;
use trial_node::{Io, OpenError, Span, Time};
use trial_sorted::SortedMap;
use trial_sql_compiler::Query;
use trial_sql_executor::{Command, Executor};
use trial_streams_runtime::Settings;
use trial_workloads::App;

use super::CommandTopic;

/// `ksql.query.retry.backoff.initial.ms`: the pause before a failed query starts again.
const RESTART_PAUSE: Span = Span::from_secs(15);

#[derive(Clone)]
pub(crate) struct Queries {
    /// One for each of the executor's instances.
    started: SortedMap<String, Started>,
    /// The queries whose instance could not be made, with the reason.
    pub unstartable: SortedMap<String, String>,
    session_timeout: Span,
}

#[derive(Clone)]
struct Started {
    /// The number of the command that started it.
    sequence: u64,
    state: QueryState,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum QueryState {
    Running,
    Stopping { since: Time },
    Failed { restart_at: Time },
}

impl Queries {
    pub fn new(session_timeout: Span) -> Queries {
        Queries { started: SortedMap::new(), unstartable: SortedMap::new(), session_timeout }
    }

    /// Returns the settings of a query whose statement has these properties.
    pub fn settings(
        &self,
        executor: &Executor,
        properties: &SortedMap<String, String>,
    ) -> Result<Settings, OpenError> {
        let session_ms = self.session_timeout.as_millis();
        let own = [
            // A static member takes its own place after a crash, instead of waiting for its old session to end.
            ("main.consumer.group.instance.id", "query".to_owned()),
            ("session.timeout.ms", session_ms.to_string()),
            ("heartbeat.interval.ms", (session_ms / 3).min(3_000).to_string()),
        ];
        let own = own.map(|(name, value)| (name.to_owned(), value));
        executor.config.settings(own.into_iter().chain(properties.clone()))
    }

    pub fn is_any_stopping(&self) -> bool {
        self.started.values().any(Started::is_stopping)
    }

    /// Stops all instances, because the process ends.
    pub fn stop(&mut self, executor: &mut Executor) {
        for (id, started) in &mut self.started {
            started.stop(executor, id);
        }
    }

    /// Stops the instances that the catalog no longer has, and starts those that are missing.
    pub fn follow(&mut self, executor: &mut Executor, commands: &CommandTopic) {
        for (id, started) in &mut self.started {
            let origin = commands.query(id).and(commands.origin(id));
            if origin.is_none_or(|command| command.sequence != started.sequence) {
                started.stop(executor, id);
            }
        }

        self.unstartable.clear();
        for query in commands.catalog().queries() {
            if !self.started.contains_key(&query.id)
                && let Some(command) = commands.origin(&query.id)
                && let Err(error) = self.start(executor, query, command)
            {
                self.unstartable.insert(query.id.clone(), error.to_string());
            }
        }
    }

    /// Returns true if an instance has gone, so that a successor can start. A failed one stays for its pause.
    pub fn remove_stopped(
        &mut self,
        executor: &mut Executor,
        commands: &CommandTopic,
        io: &mut Io<'_>,
    ) -> bool {
        let now = executor.now;
        let before = self.started.len();
        self.started.retain(|id, Started { state, .. }| {
            let Some(instance) = executor.instances.get_mut(id).filter(|it| it.is_stopped()) else {
                return true;
            };
            if commands.query(id).is_none() {
                instance.clean_up(now, io);
            }
            if *state == QueryState::Running {
                *state = QueryState::Failed { restart_at: now.mono + RESTART_PAUSE };
            }
            matches!(*state, QueryState::Failed { restart_at } if now.mono < restart_at)
        });

        executor.instances.retain(|id, _| self.started.contains_key(id));
        self.started.len() < before
    }

    pub fn poll_timeout(&self, executor: &Executor) -> Option<Time> {
        let deadlines = self.started.iter().filter_map(|(id, started)| match started.state {
            QueryState::Running => None,
            QueryState::Stopping { since } => executor.instances[id].is_stopped().then_some(since),
            QueryState::Failed { restart_at } => Some(restart_at),
        });
        deadlines.min()
    }

    fn start(&mut self, executor: &mut Executor, query: &Query, command: &Command) -> Result<(), OpenError> {
        let mut settings = self.settings(executor, &command.properties)?;
        // The statement has committed the offsets at which the query starts, so a restart can skip nothing.
        settings.consumer.reset_policy = ResetPolicy::Earliest;

        executor.instances.insert(query.id.clone(), executor.config.instance(&query.plan, settings)?);
        self.started
            .insert(query.id.clone(), Started { sequence: command.sequence, state: QueryState::Running });
        Ok(())
    }
}

impl Started {
    fn is_stopping(&self) -> bool {
        matches!(self.state, QueryState::Stopping { .. })
    }

    fn stop(&mut self, executor: &mut Executor, id: &str) {
        if let Some(instance) = executor.instances.get_mut(id).filter(|_| !self.is_stopping()) {
            instance.stop(executor.now);
            self.state = QueryState::Stopping { since: executor.now.mono };
        }
    }
}
