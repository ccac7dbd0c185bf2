//! Blocks on the executor. Each operation steps the cluster until the executor has the result.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;

use trial_kit::wait::{Calls, Offsets, Topics};
use trial_node::{Behavior, Span, Time};
use trial_sql_compiler::{Insert, SchemaAnswer, SchemaRequest, StatementTopic};
use trial_sql_executor::{
    Access, CLIENT_ID, Caller, CatchUp, Cluster, ExecError, Executor, ExecutorConfig, TopicEnd, new_topic,
};

use crate::{Backend, PromptError};

/// The time without progress after which a statement fails.
pub(crate) const PATIENCE: Span = Span::from_secs(60);
/// The same for a statement's question to the schema registry.
const REGISTRY_PATIENCE: Span = Span::from_secs(20);
/// The longest time between two looks at the interrupt flag.
const TICK: Span = Span::from_millis(20);
/// The time that brokers get to learn of a new or deleted topic. One that takes longer is probably down.
const PROPAGATION_MAX: Span = Span::from_secs(3);

/// Returns the settings of a session's executor.
pub fn executor_config(access: Access) -> ExecutorConfig {
    ExecutorConfig {
        host: CLIENT_ID.to_owned(),
        admin_id: CLIENT_ID.to_owned(),
        writer_id: CLIENT_ID.to_owned(),
        access,
        behavior: Behavior::default(),
        patience: PATIENCE,
    }
}

pub(crate) struct Link {
    pub backend: Box<dyn Backend>,
    pub interrupt: Arc<AtomicBool>,
    /// True during the clean-up, which must go on although the memory budget is spent.
    pub is_closing: bool,
}

impl Link {
    pub fn now(&self) -> Time {
        self.backend.now().mono
    }

    /// Returns the topics as of the last [`Link::list_topics`].
    pub fn cluster(&self) -> &Cluster {
        &self.backend.executor().cluster
    }

    /// Returns the executor in order to give it work. Time may have passed since its last step.
    pub fn work(&mut self) -> &mut Executor {
        let now = self.backend.now();
        let executor = self.backend.executor_mut();
        executor.now = now;
        executor
    }

    /// Fails if the user or the memory budget ends the statement.
    pub fn check_interrupt(&self) -> Result<(), PromptError> {
        if !self.is_closing {
            self.backend.check_memory()?;
        }
        if self.interrupt.swap(false, Ordering::Relaxed) { Err(PromptError::Interrupted) } else { Ok(()) }
    }

    /// Runs for a moment, at most until `until`.
    pub fn step(&mut self, until: Time) -> Result<(), PromptError> {
        self.check_interrupt()?;
        self.backend.step(until.min(self.now() + TICK))
    }

    pub fn run_until(&mut self, until: Time) -> Result<(), PromptError> {
        while self.now() < until {
            self.step(until)?;
        }
        Ok(())
    }

    /// Runs until `poll` is ready. It has to give up by itself, as the executor's operations do.
    pub fn block_on<T>(
        &mut self,
        mut poll: impl FnMut(&mut Executor, &mut Calls) -> Poll<Result<T, ExecError>>,
    ) -> Result<T, PromptError> {
        let mut calls = Calls::default();
        loop {
            match poll(self.work(), &mut calls) {
                Poll::Ready(result) => return Ok(result?),
                Poll::Pending => self.step(Time::MAX)?,
            }
        }
    }

    pub fn catch_up(&mut self, mut queries: CatchUp) -> Result<(), PromptError> {
        // In the middle of a scenario, its queries are shown as they are.
        let awaits_scenario = self.backend.is_load_over();
        loop {
            self.work();
            let (executor, others) = self.backend.executor_and_others();
            match queries.poll(executor, if awaits_scenario { &others } else { &[] }) {
                Poll::Ready(result) => return Ok(result?),
                // A look at all queries costs too much for every step.
                Poll::Pending => self.run_until(self.now() + Span::from_millis(5))?,
            }
        }
    }

    pub fn list_topics(&mut self) -> Result<(), PromptError> {
        self.block_on(|executor, calls| executor.cluster.list_topics(executor.now, calls))
    }

    /// Creates a topic, and returns a note on each setting that was left to the cluster.
    pub fn create_topic(&mut self, topic: &StatementTopic) -> Result<Vec<String>, PromptError> {
        let created = self.backend.create_as_allowed(&new_topic(topic));
        self.check_interrupt()?;
        let notes = created?;
        if notes.is_none() {
            self.block_on(|executor, calls| executor.cluster.create_topic(executor.now, calls, topic))?;
        }

        self.propagate(&|known| known.get(&topic.name).is_some())?;
        Ok(notes.unwrap_or_default())
    }

    /// Deletes those of the topics that exist.
    pub fn delete_topics(&mut self, mut names: Vec<String>) -> Result<(), PromptError> {
        self.list_topics()?;
        names.retain(|name| self.cluster().partition_count(name).is_some());
        if names.is_empty() {
            return Ok(());
        }

        self.work().writer.renew();
        self.block_on(|executor, calls| executor.cluster.delete_topics(executor.now, calls, &names))?;
        self.propagate(&|known| names.iter().all(|name| known.get(name).is_none()))
    }

    pub fn offsets(&mut self, ends: &[TopicEnd]) -> Result<Offsets, PromptError> {
        self.block_on(|executor, calls| executor.cluster.offsets(executor.now, calls, ends))
    }

    /// Returns the registry's answer, or a refusal if it gives none in time.
    pub fn ask_registry(&mut self, request: &SchemaRequest) -> Result<SchemaAnswer, PromptError> {
        let deadline = self.now() + REGISTRY_PATIENCE;
        let answer = self.block_on(|executor, _| executor.ask_registry(request, deadline).map(Ok));
        self.work().registry.cancel(request);
        Ok(answer?.unwrap_or_else(SchemaAnswer::Refused))
    }

    pub fn insert(&mut self, insert: Insert) -> Result<(), PromptError> {
        let topic = insert.topic.clone();
        let now = self.backend.now();
        let ticket = self.work().writer.send(now, Caller::Process, insert);

        let written = self.block_on(|executor, _| match executor.writer.outcome(ticket, &topic) {
            Poll::Pending | Poll::Ready(Err(_)) if now.mono + PATIENCE <= executor.now.mono => {
                Poll::Ready(Err(ExecError::Stuck {
                    action: format!("write to `{topic}`"),
                    patience: PATIENCE,
                }))
            }
            outcome => outcome,
        });
        written.inspect_err(|_| self.work().writer.abandon())?;

        // The next row gets a later timestamp, so queries see rows in the order in which they were typed.
        self.run_until(self.now() + Span::from_millis(1))
    }

    /// Waits until every broker's topics satisfy `is_current`, since the user's next program may ask any of them.
    fn propagate(&mut self, is_current: &dyn Fn(&Topics) -> bool) -> Result<(), PromptError> {
        let deadline = self.now() + PROPAGATION_MAX;
        let is_over = |executor: &mut Executor, calls: &mut Calls| {
            if deadline <= executor.now.mono {
                return Poll::Ready(Ok(true));
            }
            executor.cluster.do_brokers_agree(executor.now, calls, is_current)
        };
        while !self.block_on(is_over)? {
            self.run_until(self.now() + TICK)?;
        }
        self.list_topics()
    }
}
