//! Brings a newly active task from its committed offsets and changelogs to the point where it can process.

use std::task::Poll;

use trial_client::consumer::Consumer;
use trial_kit::wait::{Answer, Calls, Kafka, KafkaError};
use trial_node::{Decision, DecisionEffect, Io, Now, Offset, TraceEvent};
use trial_streams_operators::{Plan, TopicId};
use trial_wire::list_offsets::LATEST;

use super::{Instance, Interruption};
use crate::commit_metadata::CommitMetadata;
use crate::journal::Entry;
use crate::task::{LocalTask, TaskStage};
use crate::{TaskId, TaskRole, topics};

/// The search for the end of a task's changelog or input.
#[derive(Clone, Debug)]
pub(super) struct EndLookup {
    pub task: TaskId,
    topic: TopicId,
    calls: Calls,
}

impl EndLookup {
    fn poll(&mut self, now: Now, kafka: &mut Kafka, plan: &Plan) -> Answer<Offset> {
        kafka
            .ask(now, &mut self.calls)
            .offset(&topics::partition(plan, self.topic, self.task.partition), LATEST)
    }
}

fn last_commit(consumer: &Consumer, local: &LocalTask) -> Option<CommitMetadata> {
    local.inputs().iter().find_map(|input| CommitMetadata::parse(consumer.commit_metadata(input.index)))
}

impl Instance {
    pub(super) fn read_changelogs(&mut self, now: Now, io: &mut Io<'_>) -> Result<(), Interruption> {
        let reading = self.reader.read(now, &mut self.tasks);
        for local in self.tasks.values_mut().filter(|local| local.role() != TaskRole::Active) {
            if reading.corrupted.contains(&local.id) {
                self.directory.wipe(io, local.id);
                let tenure = local.tenure.take();
                *local =
                    LocalTask { tenure, ..LocalTask::new(&self.config.plan, local.id, local.cache_bytes) };
                if let Some(tenure) = &mut local.tenure {
                    tenure.stage = TaskStage::AwaitOffsets;
                }
                self.reader.follow(local);
            } else if local.role() == TaskRole::Standby {
                self.directory.save_if_due(now.mono, io, local);
            }
        }
        reading.refused.map_or(Ok(()), |(topic, error)| Err(Interruption::Refused(Some(topic), error)))
    }

    pub(super) fn restore(&mut self, now: Now, io: &mut Io<'_>) -> Result<(), Interruption> {
        self.collect_end_offsets(now, io)?;
        let restoring = self.tasks.values().filter(|local| local.role() == TaskRole::Restoring);
        for task in Vec::from_iter(restoring.map(|local| local.id)) {
            self.begin_restoring(now, task);
            if self.is_restored(now, &self.tasks[&task]) {
                self.start(now, io, task);
            }
        }
        Ok(())
    }

    /// Looks up the ends of the changelogs as soon as the committed offsets are known.
    fn begin_restoring(&mut self, now: Now, task: TaskId) {
        let local = self.tasks.get_mut(&task).expect("the task is open");
        let has_offsets = local.inputs().iter().all(|input| self.consumer.position(input.index).is_some());
        let Some(tenure) =
            local.tenure.as_mut().filter(|it| has_offsets && it.stage == TaskStage::AwaitOffsets)
        else {
            return;
        };
        tenure.stage = TaskStage::Restoring;
        let mut topics = Vec::from_iter(tenure.inputs.iter().map(|input| input.topic));
        // With weaker acks, the changelog may never get back to where the commit says.
        let commit = last_commit(&self.consumer, local).filter(|_| self.config.settings.producer.acks == -1);
        let mut ends = commit.into_iter().flat_map(|commit| commit.changelogs);
        for changelog in &mut local.changelogs {
            (changelog.listed_end, changelog.committed_end) = (None, ends.next().unwrap_or_default());
            topics.push(changelog.topic);
        }
        for topic in topics {
            self.look_up_end(now, task, topic);
        }
    }

    fn look_up_end(&mut self, now: Now, task: TaskId, topic: TopicId) {
        let mut lookup = EndLookup { task, topic, calls: Calls::default() };
        if lookup.poll(now, &mut self.kafka, &self.config.plan).is_pending() {
            self.session.end_lookups.push(lookup);
        }
    }

    fn collect_end_offsets(&mut self, now: Now, io: &mut Io<'_>) -> Result<(), Interruption> {
        let answered = self.session.end_lookups.extract_if(.., |lookup| !lookup.calls.are_open(&self.kafka));
        for mut lookup in Vec::from_iter(answered) {
            let EndLookup { task, topic, .. } = lookup;
            let listed = match lookup.poll(now, &mut self.kafka, &self.config.plan) {
                Poll::Ready(Ok(end)) if end != Offset::UNKNOWN => end,
                Poll::Ready(Err(KafkaError::Refused { code, .. })) => {
                    return Err(Interruption::Refused(Some(topic), code));
                }
                // A task waits for as long as its partition has no leader.
                _ => {
                    self.look_up_end(now, task, topic);
                    continue;
                }
            };

            let Some(local) = self.tasks.get_mut(&task) else { continue };
            if local.changelogs.iter().any(|it| it.topic == topic && it.committed_end > listed) {
                let what = format!("task {task} waits up to task.timeout.ms for committed changelog records");
                io.trace(TraceEvent::ClientError { what });
            }

            let inputs = local
                .tenure
                .iter_mut()
                .flat_map(|it| &mut it.inputs)
                .map(|it| (it.topic, &mut it.listed_end));
            let ends = local.changelogs.iter_mut().map(|it| (it.topic, &mut it.listed_end)).chain(inputs);
            for (_, end) in ends.filter(|(of, _)| *of == topic) {
                *end = Some(listed);
            }
        }
        Ok(())
    }

    fn is_restored(&self, now: Now, local: &LocalTask) -> bool {
        let Some(tenure) = local.tenure.as_ref().filter(|it| it.stage == TaskStage::Restoring) else {
            return false;
        };
        // A changelog that stays shorter than the last commit says has lost records for good.
        let gave_up = tenure.since + self.config.settings.task_timeout <= now.mono;
        local.changelogs.iter().all(|it| {
            it.listed_end.is_some_and(|end| it.position >= end)
                && (it.position >= it.committed_end || gave_up)
        })
    }

    fn start(&mut self, now: Now, io: &mut Io<'_>, task: TaskId) {
        self.note_commit_interval(now, io);
        let local = self.tasks.get_mut(&task).expect("the task is open");
        self.reader.unfollow(task);
        if let Some(commit) = last_commit(&self.consumer, local) {
            local.task.resume(&commit.progress);
        }
        if self.config.settings.exactly_once {
            // Stores now take uncommitted writes, so only a clean close makes them trustworthy again.
            self.directory.wipe(io, task);
        }
        let tenure = local.tenure.as_mut().expect("the task is active");
        tenure.stage = TaskStage::Running;
        let restored = tenure.restored;
        let took = now.mono.since(tenure.since);
        let settings = &self.config.settings;
        if restored > 0 && !settings.streams_group {
            let standbys = settings.standby_replicas;
            let cold =
                Decision::new(DecisionEffect::Waited, "num.standby.replicas", standbys.into(), now.mono);
            io.decided([cold.instead(standbys + 1).since(tenure.since)]);
        }
        if took >= settings.task_timeout {
            io.decided(Decision::timed_out("task.timeout.ms", settings.task_timeout, now.mono));
        }

        self.journal.push(Entry::Started {
            tenure: tenure.id,
            task,
            cache_bytes: local.cache_bytes,
            restored,
            took,
        });
        if local.offset_sum() > 0 {
            let what = format!("{} {task} records={restored} took={took}", self.config.plan.application_id());
            io.trace(TraceEvent::TaskRestored { what });
        }
    }
}
