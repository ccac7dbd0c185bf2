//! Blocking operations on a cluster. Each runs the session's node until it has the answer.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use trial_client::NewTopic;
use trial_client::admin::{AdminCall, CallError, OffsetCall};
use trial_node::{Offset, Span, Time, TopicPartition};
use trial_sorted::SortedMap;
use trial_sql::{Insert, SchemaAnswer, SchemaRequest};
use trial_wire::{ErrorCode, ResponseKind};
use trial_workloads::topic_name;

use crate::Backend;
use crate::PromptError;
use crate::console::Console;

/// The time without progress after which a statement fails.
pub(crate) const PATIENCE: Span = Span::from_secs(60);
/// The same for a statement's question to the schema registry.
const REGISTRY_PATIENCE: Span = Span::from_secs(20);
/// The longest time between two looks at the interrupt flag.
const TICK: Span = Span::from_millis(20);
/// The time that brokers get to learn of a new or deleted topic. One that takes longer is probably down.
const PROPAGATION_MAX: Span = Span::from_secs(3);
/// The ListOffsets timestamp for the end of a log.
const LATEST: i64 = -1;

pub(crate) struct Link {
    pub cluster: Box<dyn Backend>,
    pub interrupt: Arc<AtomicBool>,
    /// True during the clean-up, which must go on although the memory budget is spent.
    pub is_closing: bool,
    /// The partition counts as of the last [`Link::list_topics`].
    pub topics: SortedMap<String, u32>,
}

impl Link {
    pub fn now(&self) -> Time {
        self.cluster.now().mono
    }

    /// Returns the node in order to give it work.
    pub fn work(&mut self) -> &mut Console {
        let console = self.cluster.console_mut();
        console.has_work = true;
        console
    }

    /// Fails if the user or the memory budget ends the statement.
    pub fn check_interrupt(&self) -> Result<(), PromptError> {
        if !self.is_closing {
            self.cluster.check_memory()?;
        }
        if self.interrupt.swap(false, Ordering::Relaxed) { Err(PromptError::Interrupted) } else { Ok(()) }
    }

    /// Runs for a moment, at most until `until`.
    pub fn step(&mut self, until: Time) -> Result<(), PromptError> {
        self.check_interrupt()?;
        self.cluster.step(until.min(self.now() + TICK))
    }

    pub fn run_until(&mut self, until: Time) -> Result<(), PromptError> {
        while self.now() < until {
            self.step(until)?;
        }
        Ok(())
    }

    /// Runs until `ready` returns something. `action` completes "cannot ..." if that takes too long.
    pub fn wait<T>(
        &mut self,
        action: &str,
        mut ready: impl FnMut(&dyn Backend) -> Option<T>,
    ) -> Result<T, PromptError> {
        let deadline = self.now() + PATIENCE;
        while self.now() < deadline {
            match ready(&*self.cluster) {
                Some(found) => return Ok(found),
                None => self.step(deadline)?,
            }
        }
        Err(PromptError::Stuck { action: action.to_owned() })
    }

    pub fn list_topics(&mut self) -> Result<(), PromptError> {
        let answers = self.call("list the topics", vec![AdminCall::ListTopics(None)], PATIENCE)?;
        self.topics = answers.iter().flat_map(partition_counts).collect();
        Ok(())
    }

    /// Creates a topic, and returns a note on each setting that was left to the cluster.
    pub fn create_topic(&mut self, topic: trial_sql::StatementTopic) -> Result<Vec<String>, PromptError> {
        let created = self.cluster.create_as_allowed(&topic);
        self.check_interrupt()?;
        if let Some(notes) = created? {
            return self.propagate(|known| known.contains_key(&topic.name)).map(|()| notes);
        }

        let action = format!("create the topic `{}`", topic.name);
        self.call(&action, vec![AdminCall::CreateTopics(vec![new_topic(topic.clone())])], PATIENCE)?;
        self.propagate(|known| known.contains_key(&topic.name)).map(|()| Vec::new())
    }

    /// Lets a real cluster fill in the settings of a query's internal topics that it refuses. Returns a note on each.
    pub fn prepare_application(
        &mut self,
        group: &str,
        topics: &[crate::InternalTopic],
    ) -> Result<Vec<String>, PromptError> {
        let notes = self.cluster.prepare_application(group, topics);
        self.check_interrupt()?;
        notes
    }

    /// Deletes those of the topics that exist.
    pub fn delete_topics(&mut self, mut names: Vec<String>) -> Result<(), PromptError> {
        self.list_topics()?;
        names.retain(|name| self.topics.contains_key(name));
        if names.is_empty() {
            return Ok(());
        }
        let call = AdminCall::DeleteTopics(names.iter().map(|name| topic_name(name)).collect());
        self.call(&format!("delete `{}`", names.join("`, `")), vec![call], PATIENCE)?;
        self.work().writer.reset();
        self.propagate(|known| !names.iter().any(|name| known.contains_key(name)))
    }

    /// Returns the high watermarks of topics, given with their partition counts.
    pub fn end_offsets(
        &mut self,
        topics: &[(String, u32)],
    ) -> Result<SortedMap<TopicPartition, Offset>, PromptError> {
        let partitions = topics.iter().flat_map(|(topic, count)| {
            (0..count.cast_signed()).map(|partition| TopicPartition::new(topic.clone(), partition))
        });
        let calls = partitions.clone().map(|tp| AdminCall::Offsets(OffsetCall::List(tp, LATEST)));
        let answers = self.call(&reading(topics), calls.collect(), PATIENCE)?;
        let ends = partitions.zip(answers).filter_map(|(tp, answer)| match answer {
            ResponseKind::ListOffsets(answer) => {
                Some((tp, Offset(answer.topics.first()?.partitions.first()?.offset)))
            }
            _ => None,
        });
        Ok(ends.collect())
    }

    /// Sets the offsets of a group that has no members.
    pub fn commit_offsets(
        &mut self,
        group: &str,
        offsets: SortedMap<TopicPartition, Offset>,
    ) -> Result<(), PromptError> {
        let call = OffsetCall::Commit(group.to_owned().into(), offsets.into_iter().collect());
        self.call("commit offsets", vec![AdminCall::Offsets(call)], PATIENCE).map(drop)
    }

    /// Returns the registry's answer, or a refusal if it gives none in time.
    pub fn ask_registry(&mut self, request: &SchemaRequest) -> Result<SchemaAnswer, PromptError> {
        self.work().registry.ask(request.clone());
        let answer = self.await_registry(request);
        self.cluster.console_mut().registry.cancel(request);
        answer
    }

    fn await_registry(&mut self, request: &SchemaRequest) -> Result<SchemaAnswer, PromptError> {
        let deadline = self.now() + REGISTRY_PATIENCE;
        while self.now() < deadline {
            match self.cluster.console_mut().registry.take_answer(request) {
                Some(answer) => return Ok(answer),
                None => self.step(deadline)?,
            }
        }
        let trouble = self.cluster.console().registry.trouble();
        Ok(SchemaAnswer::Refused(trouble.unwrap_or("the schema registry answered too late").to_owned()))
    }

    pub fn insert(&mut self, insert: Insert) -> Result<(), PromptError> {
        let action = format!("write to `{}`", insert.topic);
        self.work().writer.send(insert);
        self.wait(&action, |cluster| cluster.console().writer.outcome)
            .and_then(|outcome| outcome.map_err(|code| PromptError::refused(&action, code, None)))
            .inspect_err(|_| self.work().writer.reset())?;
        // The next row gets a later timestamp, so queries see rows in the order in which they were typed.
        self.run_until(self.now() + Span::from_millis(1))
    }

    /// Waits until every broker's topics satisfy `is_current`, since the next statement may ask any of them.
    fn propagate(&mut self, is_current: impl Fn(&SortedMap<String, u32>) -> bool) -> Result<(), PromptError> {
        let deadline = self.now() + PROPAGATION_MAX;
        loop {
            let brokers = self.cluster.console().admin.metadata().nodes().keys();
            let calls = brokers.map(|broker| AdminCall::ListTopics(Some(*broker))).collect();
            match self.call("list the topics", calls, deadline.since(self.now())) {
                Ok(answers) if !answers.iter().all(|answer| is_current(&partition_counts(answer))) => {
                    self.run_until(self.now() + TICK)?;
                }
                Ok(_) | Err(PromptError::Stuck { .. }) => return self.list_topics(),
                Err(error) => return Err(error),
            }
        }
    }

    /// Makes the calls at once, and returns their responses in the same order.
    fn call(
        &mut self,
        action: &str,
        calls: Vec<AdminCall>,
        limit: Span,
    ) -> Result<Vec<ResponseKind>, PromptError> {
        let now = self.cluster.now();
        let console = self.work();
        console.answers.clear();
        let ids: Vec<_> = calls.into_iter().map(|call| console.admin.call(now, call)).collect();
        let deadline = now.mono + limit;
        let responses = ids.iter().map(|id| {
            loop {
                match self.cluster.console_mut().answers.remove(id) {
                    Some(Ok(response)) => return refusal(action, &response).map_or(Ok(response), Err),
                    None if self.now() < deadline => self.step(deadline)?,
                    None | Some(Err(CallError::TimedOut)) => {
                        return Err(PromptError::Stuck { action: action.to_owned() });
                    }
                    Some(Err(error)) => {
                        return Err(PromptError::Refused {
                            action: action.to_owned(),
                            why: error.to_string(),
                        });
                    }
                }
            }
        });
        responses.collect()
    }
}

/// Names the action of reading `topics`, for an error.
pub(crate) fn reading(topics: &[(String, u32)]) -> String {
    format!("read `{}`", Vec::from_iter(topics.iter().map(|(name, _)| name.as_str())).join("`, `"))
}

/// Returns the request for a statement's topic.
pub fn new_topic(topic: trial_sql::StatementTopic) -> NewTopic {
    NewTopic {
        name: topic_name(&topic.name),
        partitions: topic.partitions.try_into().unwrap_or(i32::MAX),
        replication_factor: topic.replicas.map_or(-1, |replicas| replicas.try_into().unwrap_or(i16::MAX)),
        assignments: Vec::new(),
        configs: topic.configs.into_iter().collect(),
    }
}

fn partition_counts(response: &ResponseKind) -> SortedMap<String, u32> {
    let ResponseKind::Metadata(metadata) = response else { return SortedMap::new() };
    let usable = metadata.topics.iter().filter(|topic| !topic.partitions.is_empty());
    usable
        .filter_map(|topic| Some((topic.name.as_ref()?.to_string(), topic.partitions.len() as u32)))
        .collect()
}

fn refusal(action: &str, response: &ResponseKind) -> Option<PromptError> {
    first_error(response).map(|(code, message)| PromptError::refused(action, code, message))
}

/// Finds the first error and its message in the response to one of the admin calls that statements make.
pub fn first_error(response: &ResponseKind) -> Option<(ErrorCode, Option<&str>)> {
    let refused = |code, message| Some((ErrorCode::try_from_code(code)?, message));
    match response {
        ResponseKind::CreateTopics(r) => {
            r.topics.iter().find_map(|t| refused(t.error_code, t.error_message.as_deref()))
        }
        ResponseKind::DeleteTopics(r) => {
            r.responses.iter().find_map(|t| refused(t.error_code, t.error_message.as_deref()))
        }
        ResponseKind::OffsetCommit(r) => {
            r.topics.iter().flat_map(|t| &t.partitions).find_map(|p| refused(p.error_code, None))
        }
        ResponseKind::ListOffsets(r) => refused(r.topics.first()?.partitions.first()?.error_code, None),
        _ => None,
    }
}
