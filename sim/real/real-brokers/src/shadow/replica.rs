//! A broker's replica of a partition.

use trial_metadata::PartitionRegistration;
use trial_node::{LeaderEpoch, NodeId, Offset};
use trial_sorted::SortedMap;

use super::log::Log;

#[derive(Default)]
pub(super) struct Replica {
    pub log: Log,
    pub may_be_compacted: bool,
    /// The highest values that messages have shown.
    pub log_start: Offset,
    pub high_watermark: Offset,
    /// The ISR and its partition epoch. The controller's answer brings it sooner than the metadata does.
    pub isr: Vec<NodeId>,
    isr_epoch: Option<i32>,
    /// The offset of each follower's last fetch.
    pub fetched: SortedMap<NodeId, Offset>,
    /// The epoch of the last batch that it has acknowledged. It acts as the leader of that, whatever its metadata says.
    pub acknowledged_in: Option<LeaderEpoch>,
    /// Set while it leads.
    pub term: Option<Term>,
    /// The present or the last term of this process. It goes on in that for a moment after its metadata has ended it.
    last_term: Option<Term>,
}

#[derive(Clone, Copy)]
pub(super) struct Term {
    pub epoch: LeaderEpoch,
    /// The end of the log when it took over from another broker.
    inherited: Offset,
}

impl Replica {
    pub fn restart(&mut self) {
        *self = Replica {
            log: std::mem::take(&mut self.log),
            may_be_compacted: self.may_be_compacted,
            ..Replica::default()
        };
    }

    /// Takes note of offsets that the log start and the high watermark have reached.
    pub fn reached(&mut self, log_start: i64, high_watermark: i64) {
        self.log_start = self.log_start.max(Offset(log_start));
        self.high_watermark = self.high_watermark.max(Offset(high_watermark));
    }

    pub fn confirm_isr(&mut self, partition_epoch: i32, isr: impl Iterator<Item = NodeId>) {
        if Some(partition_epoch) > self.isr_epoch {
            self.isr_epoch = Some(partition_epoch);
            self.isr = isr.collect();
        }
    }

    /// Fits what is known to the log and to the broker's metadata.
    pub fn settle(&mut self, node: NodeId, state: &PartitionRegistration, may_lead: bool) {
        self.confirm_isr(state.partition_epoch, state.isr.iter().copied());
        let end = self.log.end();
        let leads = may_lead && (state.leader == node || self.acknowledged_in == Some(state.leader_epoch));
        // A process can lag behind its metadata, and still copy from the leader that it is about to replace.
        let is_copied =
            || self.log.batch_at(end + -1).is_some_and(|last| last.leader_epoch < state.leader_epoch);
        self.term = leads.then(|| Term {
            epoch: state.leader_epoch,
            inherited: self.term.filter(|_| !is_copied()).map_or(end, |it| it.inherited),
        });
        self.last_term = self.term.or(self.last_term);

        // A leader without followers commits as it appends, and may tell nobody.
        if leads && state.replicas == [node] {
            self.high_watermark = end;
        }
        self.log_start = self.log_start.max(self.log.first_base).min(end);
        self.high_watermark = self.high_watermark.clamp(self.log_start, end);
    }

    /// Returns a coordinator's epoch, and the furthest that it can have acted on the log. Unlike the high watermark, that is never late.
    pub fn applied(&self, node: NodeId) -> Option<(LeaderEpoch, Offset)> {
        let term = self.last_term?;
        let followers = self.isr.iter().filter(|member| **member != node);
        let ends = followers.map(|member| self.fetched.get(member).copied().unwrap_or_default());
        Some((term.epoch, ends.fold(self.log.end(), Offset::min).max(term.inherited)))
    }
}
