//! The restore consumer. Feeds restoring and standby tasks from their changelogs.

use trial_client::consumer::{Consumer, ConsumerEvent};
use trial_client::network::TopicSlot;
use trial_node::{Now, Offset};
use trial_sorted::SortedMap;
use trial_streams_operators::TopicId;
use trial_wire::ErrorCode;

use crate::TaskId;
use crate::task::LocalTask;

#[derive(Clone, Debug)]
pub(crate) struct ChangelogReader {
    pub consumer: Consumer,
    /// The task and the number of its changelog, by the consumer's partition index.
    followed: SortedMap<usize, (TaskId, usize)>,
}

/// The results of a read that the instance must act on.
#[derive(Default)]
pub(crate) struct Reading {
    /// The tasks whose changelog no longer has their position.
    pub corrupted: Vec<TaskId>,
    pub refused: Option<(TopicId, ErrorCode)>,
}

impl ChangelogReader {
    pub fn new(consumer: Consumer) -> ChangelogReader {
        ChangelogReader { consumer, followed: SortedMap::new() }
    }

    /// Returns false until there is something to read, so that stateless instances do not connect.
    pub fn is_used(&self) -> bool {
        self.consumer.assigned() > 0
    }

    pub fn follow(&mut self, local: &LocalTask) {
        for (number, changelog) in local.changelogs.iter().enumerate() {
            let index = self.consumer.assign(TopicSlot(changelog.topic.0), local.id.partition);
            match changelog.position {
                Offset::ZERO => self.consumer.seek_to_beginning(index),
                position => self.consumer.seek(index, position),
            }
            self.consumer.resume(index);
            self.followed.insert(index, (local.id, number));
        }
    }

    pub fn unfollow(&mut self, task: TaskId) {
        for (index, _) in self.followed.extract_if(.., |_, (follower, _)| *follower == task) {
            self.consumer.pause(index);
        }
    }

    pub fn end_offset(&self, task: TaskId, changelog: usize) -> Option<Offset> {
        let (index, _) = self.followed.iter().find(|(_, followed)| **followed == (task, changelog))?;
        self.consumer.end_offset(*index)
    }

    /// Applies everything that has been fetched.
    pub fn read(&mut self, now: Now, tasks: &mut SortedMap<TaskId, LocalTask>) -> Reading {
        let mut reading = Reading::default();
        while self.take(now, tasks) > 0 {}
        for event in Vec::from_iter(self.consumer.events()) {
            match event {
                ConsumerEvent::PositionReset { index, from, .. } if from != Offset::UNKNOWN => {
                    reading.corrupted.extend(self.followed.get(&index).map(|(task, _)| *task));
                }
                ConsumerEvent::Refused { index, error } => {
                    reading.refused = Some((TopicId(self.consumer.partition(index).0.0), error));
                }
                _ => {}
            }
        }
        for (index, (task, number)) in &self.followed {
            if let Some((local, position)) = tasks.get_mut(task).zip(self.consumer.position(*index)) {
                local.changelogs[*number].position = position;
            }
        }
        reading
    }

    fn take(&mut self, now: Now, tasks: &mut SortedMap<TaskId, LocalTask>) -> usize {
        self.consumer.take(now, &mut |index, record| {
            if let Some((task, number)) = self.followed.get(&index)
                && let Some((local, key)) = tasks.get_mut(task).zip(record.key)
            {
                local.task.restore(local.changelogs[*number].store, key, record.value, record.timestamp);
                if let Some(tenure) = &mut local.tenure {
                    tenure.restored += 1;
                }
            }
        })
    }
}
