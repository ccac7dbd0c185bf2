//! Follows the committed records of one partition across its leaders.

use trial_node::view::{BrokerView, LogRecordView, ReplicaView};
use trial_node::{Disk, LeaderEpoch, Offset, TopicIdPartition};
use trial_wire::Uuid;

#[derive(Clone, Debug, Default)]
pub(super) struct Tail {
    /// The ids that the topic has had, the present one last.
    topic_ids: Vec<Uuid>,
    leader_epoch: LeaderEpoch,
    /// The last epoch that began with a loss of committed records.
    lossy_epoch: Option<LeaderEpoch>,
    /// The offset up to which it has read.
    end: Offset,
}

/// The relation of a leader's log to the records that were read so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Continuity {
    /// It has them all.
    Whole,
    /// It has lost those from this offset on.
    Truncated(Offset),
    /// It belongs to a new topic of the same name.
    Recreated,
}

impl Tail {
    /// Turns to a leader. Returns `None` if its records no longer belong to the partition.
    pub fn follow(&mut self, id: TopicIdPartition, leader: &ReplicaView<'_>) -> Option<Continuity> {
        if !self.topic_ids.contains(&id.topic_id) {
            self.topic_ids.push(id.topic_id);
            self.leader_epoch = leader.leader_epoch;
            self.lossy_epoch = None;
            self.end = Offset::ZERO;
            return Some(if self.topic_ids.len() > 1 { Continuity::Recreated } else { Continuity::Whole });
        }
        if self.topic_ids.last() != Some(&id.topic_id) || Some(leader.leader_epoch) < self.lossy_epoch {
            return None;
        }
        // A leader that has not heard of its successor may be the first to commit a record, and to serve it.
        if leader.leader_epoch < self.leader_epoch {
            return Some(Continuity::Whole);
        }

        self.leader_epoch = leader.leader_epoch;
        if leader.log_end_offset >= self.end {
            return Some(Continuity::Whole);
        }
        self.end = leader.log_end_offset;
        self.lossy_epoch = Some(leader.leader_epoch);
        Some(Continuity::Truncated(self.end))
    }

    /// Passes on the records that have come below `high_watermark`. What cannot be read now is read next time.
    pub fn read(
        &mut self,
        (broker, disk): (&dyn BrokerView, &mut dyn Disk),
        id: TopicIdPartition,
        high_watermark: Offset,
        mut each: impl FnMut(&LogRecordView<'_>),
    ) {
        if high_watermark <= self.end {
            return;
        }

        let read = broker.records(disk, id, self.end, &mut |record| {
            if record.offset < high_watermark {
                self.end = record.offset + 1;
                each(&record);
            }
        });
        if read.is_ok() {
            self.end = high_watermark;
        }
    }
}
