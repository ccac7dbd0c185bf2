//! The state that a task shares with the parts that do its work.

use std::collections::VecDeque;

use trial_sorted::SortedSet;
use trial_wire::TopicName;

use super::{Failure, TaskEvent, TaskFigures};

/// The place of a source or sink in its life, after a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Progress {
    Starting,
    Running,
    Paused,
    /// It is stopping or has failed, and still commits.
    Ending,
    /// Its clients can be closed.
    Done,
}

/// The worker's wishes, and all that the task has to tell.
#[derive(Clone, Debug, Default)]
pub(super) struct Status {
    pub is_paused: bool,
    pub is_stopping: bool,
    pub failure: Option<Failure>,
    pub figures: TaskFigures,
    pub events: VecDeque<TaskEvent>,
    used_topics: SortedSet<TopicName>,
}

impl Status {
    pub fn new(is_paused: bool) -> Status {
        Status { is_paused, ..Status::default() }
    }

    pub fn is_ending(&self) -> bool {
        self.is_stopping || self.failure.is_some()
    }

    /// Ends the task. Only the first failure counts.
    pub fn fail(&mut self, failure: Failure) {
        self.failure.get_or_insert(failure);
    }

    /// Counts the error of one record. The record is skipped if `is_tolerated`, and otherwise the task fails.
    pub fn record_failed(&mut self, failure: Failure, is_tolerated: bool, is_logged: bool) {
        self.figures.record_failures += 1;
        self.figures.record_errors += 1;
        self.figures.errors_logged += u64::from(is_logged);

        if is_tolerated {
            self.figures.records_skipped += 1;
        } else {
            self.fail(Failure { tolerable: true, ..failure });
        }
    }

    pub fn use_topic(&mut self, topic: &TopicName) {
        if !self.used_topics.contains(topic) {
            self.used_topics.insert(topic.clone());
            self.events.push_back(TaskEvent::TopicUsed(topic.clone()));
        }
    }
}
