//! Follows the committed records of a partition across its leaders, for a service's judge.
//!
//! After each step of a broker, the judge takes the [`Leader`] of each changed replica that concerns it, and gives it
//! to that partition's [`Follower`]. So it sees each record before retention or compaction can remove it, and it sends
//! no request that could change the run.
//!
//! A loss shows as a leader whose log is too short. An unclean leader that has as many other records in place of the
//! lost ones goes unnoticed here; the brokers' checkers report it.

#[cfg(test)]
mod tests;

use trial_node::view::{BrokerView, LogRecordView, ReplicaView};
use trial_node::{Disk, DiskError, LeaderEpoch, Offset, ProducerId, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::{ControlType, Uuid};

/// A replica whose broker takes it for the leader.
pub struct Leader<'a> {
    /// The replica's state.
    pub replica: ReplicaView<'a>,
    id: TopicIdPartition,
    broker: &'a dyn BrokerView,
}

/// A judge's position in one partition of a topic with a given name.
#[derive(Clone, Debug, Default)]
pub struct Follower {
    /// The ids that the topic has had, the present one last.
    topic_ids: Vec<Uuid>,
    leader_epoch: LeaderEpoch,
    /// The end of that epoch's log when it was first seen.
    epoch_start: Offset,
    /// The first offset that was read from a deposed leader, but that its successor cannot have.
    doomed: Option<Offset>,
    /// The last epoch that began with a loss of committed records.
    lossy_epoch: Option<LeaderEpoch>,
    /// The offset up to which it has read.
    end: Offset,
    /// The records in each open transaction.
    open: SortedMap<ProducerId, Vec<Offset>>,
}

/// A change of a partition's committed records.
#[derive(Clone, Copy)]
pub enum LogEvent<'a> {
    /// A record has come below the high watermark. It is never a marker.
    Record(&'a LogRecordView<'a>),
    /// The transaction of an earlier record has ended. A record that was lost before gets no such event.
    Decided {
        /// The record's offset.
        offset: Offset,
        /// False if the transaction was aborted.
        is_commit: bool,
    },
    /// The records from this offset on are lost, and others will get their offsets.
    Truncated(Offset),
    /// A new topic has taken the name, and starts at offset 0.
    Recreated,
}

/// Calls its second argument for each record from an offset on.
type ReadLog<'a> = dyn FnMut(Offset, &mut dyn FnMut(LogRecordView<'_>)) -> Result<(), DiskError> + 'a;

impl<'a> Leader<'a> {
    /// Returns the broker's replica if it leads, or led until its disk failed in this step.
    pub fn of(broker: &'a dyn BrokerView, id: TopicIdPartition) -> Option<Leader<'a>> {
        let replica = broker.replica(id).or_else(|| broker.lost_replica(id))?;
        replica.leader.then_some(Leader { replica, id, broker })
    }
}

impl Follower {
    /// Reports what is new in the leader's log. Records that cannot be read now come with a later call.
    pub fn read(&mut self, leader: &Leader<'_>, disk: &mut dyn Disk, each: &mut dyn FnMut(LogEvent<'_>)) {
        self.try_read(leader, disk, each).ok();
    }

    /// The same, for a judge that must not go on with a part of the log.
    ///
    /// # Errors
    /// If the log cannot be read.
    pub fn try_read(
        &mut self,
        leader: &Leader<'_>,
        disk: &mut dyn Disk,
        each: &mut dyn FnMut(LogEvent<'_>),
    ) -> Result<(), DiskError> {
        let Leader { replica, id, broker } = leader;
        self.follow(id.topic_id, replica, &mut |from, record| broker.records(disk, *id, from, record), each)
    }

    /// Returns true if the leader's topic has been replaced, or a later leader has lost its records.
    pub fn ignores(&self, leader: &Leader<'_>) -> bool {
        self.is_obsolete(leader.id.topic_id, &leader.replica)
    }

    fn is_obsolete(&self, topic_id: Uuid, leader: &ReplicaView<'_>) -> bool {
        if self.topic_ids.last() == Some(&topic_id) {
            Some(leader.leader_epoch) < self.lossy_epoch
        } else {
            self.topic_ids.contains(&topic_id)
        }
    }

    fn follow(
        &mut self,
        topic_id: Uuid,
        leader: &ReplicaView<'_>,
        log: &mut ReadLog<'_>,
        each: &mut dyn FnMut(LogEvent<'_>),
    ) -> Result<(), DiskError> {
        if self.is_obsolete(topic_id, leader) {
            return Ok(());
        }
        if let Some(event) = self.turn_to(topic_id, leader) {
            each(event);
        }
        if leader.high_watermark <= self.end {
            return Ok(());
        }

        log(self.end, &mut |record| {
            if record.offset < leader.high_watermark {
                self.take(&record, each);
            }
        })?;
        self.end = leader.high_watermark;
        Ok(())
    }

    /// Goes back if the leader lacks records that were read.
    fn turn_to(&mut self, topic_id: Uuid, leader: &ReplicaView<'_>) -> Option<LogEvent<'static>> {
        if self.topic_ids.last() != Some(&topic_id) {
            let mut topic_ids = std::mem::take(&mut self.topic_ids);
            topic_ids.push(topic_id);
            *self = Follower {
                topic_ids,
                leader_epoch: leader.leader_epoch,
                epoch_start: leader.log_end_offset,
                ..Follower::default()
            };
            return (self.topic_ids.len() > 1).then_some(LogEvent::Recreated);
        }

        // A leader that has not heard of its successor may be the first to commit a record, and to serve it. So it
        // is read, but its short log is no loss.
        if leader.leader_epoch < self.leader_epoch {
            let unshared = self.end.max(self.epoch_start);
            if leader.high_watermark > unshared {
                self.doomed.get_or_insert(unshared);
            }
            return None;
        }
        if leader.leader_epoch > self.leader_epoch {
            self.leader_epoch = leader.leader_epoch;
            self.epoch_start = leader.log_end_offset;
            // The deposed leader may have been elected again, with its records.
            self.doomed = None;
        }

        let kept = self.doomed.take().unwrap_or(self.end).min(leader.log_end_offset);
        if kept >= self.end {
            return None;
        }

        self.end = kept;
        self.lossy_epoch = Some(leader.leader_epoch);
        for offsets in self.open.values_mut() {
            offsets.retain(|offset| *offset < kept);
        }
        Some(LogEvent::Truncated(self.end))
    }

    fn take(&mut self, record: &LogRecordView<'_>, each: &mut dyn FnMut(LogEvent<'_>)) {
        self.end = record.offset + 1;
        if record.control {
            let is_commit = record.key.map(ControlType::of_key) == Some(Ok(ControlType::Commit));
            for offset in self.open.remove(&record.producer_id).unwrap_or_default() {
                each(LogEvent::Decided { offset, is_commit });
            }
            return;
        }

        if record.transactional {
            self.open.entry(record.producer_id).or_default().push(record.offset);
        }
        each(LogEvent::Record(record));
    }
}
