//! Runs the tasks that are assigned to a worker, and reads and writes their offsets.

use std::sync::Arc;

use trial_connect_api::{ConnectorType, TaskId};
use trial_kit::log::{ReadId, WriteId};
use trial_node::{Input, Io, Now, Time};

use super::{Counts, Herder, HerderEvent};
use crate::ExactlyOnce;
use crate::store::{Job, Log, State, TargetState, entry};
use crate::task::{Task, TaskEvent, TaskState};

/// An assigned task, or one that is stopping.
#[derive(Clone)]
pub(super) struct TaskSlot {
    pub task: Task,
    pub reported: Option<State>,
    pub is_restarting: bool,
    pub is_stopping: bool,
    connector: Arc<str>,
    /// The generation of its config.
    tasks_offset: i64,
    is_paused: bool,
    failed_at: Option<Time>,
    requests: Vec<TaskEvent>,
    /// The reads that have to finish before it gets its offsets.
    reads: Vec<ReadId>,
    write: Option<WriteId>,
    counts: Counts,
}

impl TaskSlot {
    /// Steps the task. Returns true if the herder has to look at it.
    pub fn step(&mut self, now: Now, input: Input, io: &mut Io<'_>, events: &mut Vec<HerderEvent>) -> bool {
        self.task.handle(now, input, io);
        self.requests.extend(std::iter::from_fn(|| self.task.take_event()));

        let counts = Counts::of(self.task.figures());
        if counts != self.counts {
            events.push(HerderEvent::Moved(self.connector.clone(), counts.since(self.counts)));
            self.counts = counts;
        }
        !self.requests.is_empty() || self.unreported().is_some()
    }

    fn unreported(&self) -> Option<State> {
        let state = match self.task.state() {
            TaskState::Starting => return None,
            TaskState::Running => State::Running,
            TaskState::Paused => State::Paused,
            TaskState::Failed { .. } => State::Failed,
            TaskState::Stopped if self.is_restarting => State::Restarting,
            TaskState::Stopped => State::Unassigned,
        };
        (self.reported != Some(state)).then_some(state)
    }
}

impl Herder {
    pub(super) fn run_tasks(&mut self, now: Now) {
        let mut slots = std::mem::take(&mut self.tasks);
        slots.retain(|job, slot| {
            self.report_task(job, slot, now);
            self.steer_task(job, slot, now);
            self.serve_task(slot, now);
            self.report_task(job, slot, now);
            !matches!(slot.task.state(), TaskState::Stopped)
        });

        if self.is_settled() {
            let before = slots.len();
            for job in self.membership.jobs() {
                if let Job::Task(id) = job
                    && !slots.contains_key(job)
                    && let Some(slot) = self.start_task(id, now)
                {
                    slots.insert(job.clone(), slot);
                }
            }
            // A task with a bad config has failed already, and asks for no step.
            self.wake_by((slots.len() > before).then_some(now.mono));
        }
        self.tasks = slots;
    }

    /// Returns true for a source whose tasks use transactions.
    pub(super) fn is_exactly_once(&self, connector: &str) -> bool {
        self.config.settings.exactly_once == ExactlyOnce::Enabled
            && self.connector_type(connector) == Some(ConnectorType::Source)
    }

    /// Returns true if a connector's tasks may not start before the leader has fenced the earlier ones.
    pub(super) fn awaits_fencing(&self, connector: &str) -> bool {
        self.configs().connectors.get(connector).is_some_and(|stored| stored.awaits_fencing)
            && self.is_exactly_once(connector)
    }

    fn start_task(&self, id: &TaskId, now: Now) -> Option<TaskSlot> {
        let configs = self.configs();
        let config = configs.task(id).filter(|_| !self.awaits_fencing(&id.connector))?;
        let stored = &configs.connectors[&id.connector];
        let is_paused = configs.target_state(&id.connector) != TargetState::Started;

        Some(TaskSlot {
            task: Task::start(id.clone(), &stored.config, config, &self.config.tasks, is_paused, now),
            reported: None,
            is_restarting: false,
            is_stopping: false,
            connector: id.connector.as_str().into(),
            tasks_offset: stored.tasks_offset,
            is_paused,
            failed_at: None,
            requests: Vec::new(),
            reads: Vec::new(),
            write: None,
            counts: Counts::default(),
        })
    }

    fn report_task(&mut self, job: &Job, slot: &mut TaskSlot, now: Now) {
        let Some(state) = slot.unreported() else { return };
        let trace =
            if let TaskState::Failed { trace } = slot.task.state() { Some(trace.clone()) } else { None };
        slot.failed_at = trace.as_ref().map(|_| now.mono);
        slot.reported = Some(state);
        self.report(job, state, trace);
    }

    /// Stops, pauses or resumes a task, as the assignment and the config topic say.
    fn steer_task(&mut self, job: &Job, slot: &mut TaskSlot, now: Now) {
        if slot.is_stopping {
            return;
        }

        slot.is_restarting |= self.is_restart_due(job, slot.failed_at, now);
        let stored = self.configs().connectors.get(job.connector());
        let is_current = stored.is_some_and(|stored| stored.tasks_offset == slot.tasks_offset);
        let is_paused = self.configs().target_state(job.connector()) != TargetState::Started;

        if !is_current || !self.membership.has(job) || slot.is_restarting || self.shutdown.is_some() {
            slot.is_stopping = true;
            slot.task.stop(now);
        } else if std::mem::replace(&mut slot.is_paused, is_paused) != is_paused {
            slot.task.set_paused(is_paused);
        }
    }

    fn serve_task(&mut self, slot: &mut TaskSlot, now: Now) {
        let name = &*slot.connector;
        for request in slot.requests.drain(..) {
            match request {
                TaskEvent::ReadOffsets => {
                    slot.reads = vec![self.stores.read_to_end(Log::Offsets)];
                    // Newer task configs mean that this task may have just fenced its successor (KIP-618).
                    if self.is_exactly_once(name) {
                        slot.reads.push(self.stores.read_to_end(Log::Configs));
                    }
                }
                TaskEvent::WriteOffsets(offsets) => {
                    let entries = offsets
                        .iter()
                        .map(|(partition, offset)| entry::offset(name, partition, Some(offset)));
                    slot.write = Some(self.stores.write(Log::Offsets, entries.collect()));
                }
                TaskEvent::TopicUsed(topic) => {
                    let is_known = self
                        .statuses()
                        .topics
                        .get(name)
                        .is_some_and(|topics| topics.contains(topic.as_str()));
                    if self.config.settings.tracks_topics && !is_known {
                        self.stores.write(
                            Log::Statuses,
                            vec![entry::used_topic(&topic, slot.task.id(), now.wall_ms)],
                        );
                    }
                }
            }
        }

        if !slot.reads.is_empty()
            && !slot.is_stopping
            && slot.reads.iter().all(|read| self.stores.has_read(*read))
        {
            slot.reads.clear();
            slot.task.offsets_read(self.offsets().of(name));
        }
        if let Some(result) = slot.write.and_then(|write| self.stores.write_result(write)) {
            slot.write = None;
            slot.task.offsets_written(result.is_ok());
        }
    }
}
