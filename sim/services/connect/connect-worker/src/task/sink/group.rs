//! Follows a sink's partitions through rebalances, and commits their offsets.

use trial_client::consumer::{CommitId, ConsumerEvent};
use trial_connect_api::{ConnectError, SinkOffsets};
use trial_node::{Now, Offset, Time, TopicPartition};

use super::{Phase, SinkRun};
use crate::task::failure::kafka_error;
use crate::task::status::Status;
use crate::task::{Failure, Stage};

/// An assigned partition. Each offset is that of a next record.
#[derive(Clone, Debug)]
pub(super) struct Partition {
    pub name: TopicPartition,
    /// After the records of the batch, and those that were dropped from it.
    pub read: Option<Offset>,
    /// After the records that were put.
    pub put: Option<Offset>,
    /// The last commit, or else the first position.
    committed: Option<Offset>,
    /// The offset in the commit that is under way.
    committing: Option<Offset>,
}

impl Partition {
    /// Counts the records that were read and are not committed.
    pub fn active(&self) -> u64 {
        let known = self.read.or(self.put).zip(self.committed);
        known.map_or(0, |(read, committed)| (read.0 - committed.0).max(0) as u64)
    }
}

/// Partitions that the consumer is about to give up.
#[derive(Clone, Debug)]
pub(super) enum Revocation {
    /// They wait for their dead letters.
    Flushing(Vec<usize>),
    Committing(CommitId),
}

impl SinkRun {
    pub(super) fn follow_group(&mut self, now: Now, status: &mut Status) {
        if self.consumer.has_events() {
            for event in self.consumer.events().collect::<Vec<_>>() {
                if let Err(error) = self.take_event(now, event, status) {
                    status.fail(Failure::new(Stage::KafkaConsume, error, now));
                }
            }
        }

        let is_flushed = self.has_no_letters();
        let flushed =
            |revocation: &mut Revocation| is_flushed && matches!(revocation, Revocation::Flushing(_));
        if let Some(Revocation::Flushing(indexes)) = self.revocation.take_if(flushed) {
            self.revocation = self.begin_commit(now, &indexes, true).map(Revocation::Committing);
            self.release(&indexes);
            if self.revocation.is_none() {
                self.consumer.revoked(now);
            }
        }
    }

    fn take_event(
        &mut self,
        now: Now,
        event: ConsumerEvent,
        status: &mut Status,
    ) -> Result<(), ConnectError> {
        match event {
            ConsumerEvent::Assigned { partitions, .. } => self.assign(&partitions),
            ConsumerEvent::Revoking { partitions } => {
                self.revocation = Some(Revocation::Flushing(partitions))
            }
            ConsumerEvent::Lost { partitions } => self.release(&partitions),
            ConsumerEvent::PositionReset { index, to, .. } => {
                if let Some(partition) = self.partitions.get_mut(&index).filter(|known| known.put.is_none()) {
                    (partition.put, partition.committed) = (Some(to), Some(to));
                }
            }
            ConsumerEvent::Committed { commit } => self.end_commit(now, commit, true, status),
            ConsumerEvent::CommitFailed { commit, .. } => self.end_commit(now, commit, false, status),
            ConsumerEvent::NoPosition { index } => {
                let class = "org.apache.kafka.clients.consumer.NoOffsetForPartitionException";
                let message =
                    format!("{} has no valid offset, and auto.offset.reset is none", self.name_of(index));
                return Err(ConnectError::of_class(class, message));
            }
            ConsumerEvent::Refused { index, error } => {
                return Err(kafka_error(format!("read {}", self.name_of(index)), error));
            }
            ConsumerEvent::GroupFailed { error } => {
                return Err(kafka_error("stay in the consumer group", error));
            }
            ConsumerEvent::Committing { .. }
            | ConsumerEvent::Damaged { .. }
            | ConsumerEvent::InheritedPosition { .. } => {}
        }
        Ok(())
    }

    fn name_of(&self, index: usize) -> TopicPartition {
        let (slot, partition) = self.consumer.partition(index);
        TopicPartition { topic: self.consumer.metadata().topic(slot).name.clone(), partition }
    }

    fn assign(&mut self, indexes: &[usize]) {
        let names: Vec<_> = indexes.iter().map(|index| self.name_of(*index)).collect();
        for (index, name) in indexes.iter().zip(&names) {
            let partition =
                Partition { name: name.clone(), read: None, put: None, committed: None, committing: None };
            self.partitions.insert(*index, partition);
            if self.is_held {
                self.consumer.pause(*index);
            }
        }

        self.is_assigned = true;
        if !names.is_empty() {
            self.task.open(&names);
        }
    }

    /// Closes partitions, and drops their records from a batch that waits to be put again.
    fn release(&mut self, indexes: &[usize]) {
        let released = indexes.iter().filter_map(|index| self.partitions.remove(index));
        let names: Vec<_> = released.map(|partition| partition.name).collect();
        self.batch.retain(|record| !names.contains(&record.origin));
        self.originals.retain(|record| !names.contains(&record.origin));

        self.is_assigned &= !self.partitions.is_empty();
        if !names.is_empty() {
            self.task.close(&names);
        }
    }

    pub(super) fn has_uncommitted(&self) -> bool {
        self.partitions.values().any(|partition| partition.put != partition.committed)
    }

    pub(super) fn commit_if_due(&mut self, now: Now, status: &mut Status) {
        if self.revocation.is_some() || self.phase == Phase::Closing {
            return;
        }
        if self.commit.take_if(|(_, since)| *since + self.commit_timeout <= now.mono).is_some() {
            status.figures.commit_failures += 1;
        }

        if self.is_commit_due && self.commit.is_none() && self.has_no_letters() {
            self.is_commit_due = false;
            let indexes: Vec<_> = self.partitions.keys().copied().collect();
            self.begin_commit(now, &indexes, false);
        }
    }

    pub(super) fn next_commit(&self) -> Option<Time> {
        match self.commit {
            _ if self.revocation.is_some() || self.phase == Phase::Closing => None,
            Some((_, since)) => Some(since + self.commit_timeout),
            None => self.has_uncommitted().then(|| self.commits.next()),
        }
    }

    /// Commits the offsets that the sink allows, unless none has changed.
    fn begin_commit(&mut self, now: Now, indexes: &[usize], is_closing: bool) -> Option<CommitId> {
        let partitions = || indexes.iter().filter_map(|index| Some((*index, self.partitions.get(index)?)));
        let current: SinkOffsets = partitions()
            .filter_map(|(_, partition)| Some((partition.name.clone(), partition.put?)))
            .collect();
        if current.is_empty() {
            return None;
        }

        let allowed = self.task.pre_commit(now, current);
        let chosen = |(index, partition): (usize, &Partition)| {
            let was_put = |offset: &Offset| Some(*offset) <= partition.put;
            Some((index, allowed.get(&partition.name).copied().filter(was_put).or(partition.committed)?))
        };
        let offsets: Vec<_> = partitions().filter_map(chosen).collect();
        if offsets.iter().all(|(index, offset)| self.partitions[index].committed == Some(*offset)) {
            return None;
        }

        for (index, partition) in &mut self.partitions {
            partition.committing =
                offsets.iter().find(|(other, _)| other == index).map(|(_, offset)| *offset);
        }
        let id = if is_closing {
            self.consumer.commit(now, &offsets)
        } else {
            self.consumer.commit_async(now, &offsets)
        };
        self.commit = Some((id, now.mono));
        Some(id)
    }

    fn end_commit(&mut self, now: Now, id: CommitId, ok: bool, status: &mut Status) {
        if matches!(self.revocation, Some(Revocation::Committing(awaited)) if awaited == id) {
            self.revocation = None;
            self.consumer.revoked(now);
        }

        let Some((_, since)) = self.commit.take_if(|(last, _)| *last == id) else { return };
        if !ok {
            status.figures.commit_failures += 1;
            return;
        }
        status.figures.count_commit(now.mono.since(since));
        for partition in self.partitions.values_mut() {
            partition.committed = partition.committing.take().or(partition.committed);
        }
    }
}
