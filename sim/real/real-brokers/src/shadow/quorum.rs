//! A server's place in the metadata quorum.

use trial_node::view::QuorumView;
use trial_node::{LeaderEpoch, NodeId, Offset};
use trial_sorted::SortedMap;

use super::log::Log;
use crate::election::Election;

#[derive(Default)]
pub(super) struct Quorum {
    node: NodeId,
    voters: Vec<NodeId>,
    pub log: Log,
    pub election: Election,
    /// A leader that restarts has resigned, although its file still names it.
    epoch_at_start: LeaderEpoch,
    /// The ends of the logs that have reached this epoch, as their fetches tell the leader.
    fetched: SortedMap<NodeId, Offset>,
    /// The highest high watermark that it has told or been told in this epoch.
    told: Option<Offset>,
    /// The result of the last [`Quorum::settle`].
    pub view: QuorumView,
    flushed: Offset,
}

impl Quorum {
    pub fn new(node: NodeId, voters: Vec<NodeId>) -> Quorum {
        Quorum { node, voters, ..Quorum::default() }
    }

    pub fn restart(&mut self, stored: Election) {
        self.follow(stored);
        self.epoch_at_start = stored.epoch;
        self.election.voted_for =
            self.election.voted_for.filter(|_| stored.voted_for.or(stored.leader).is_some());
    }

    pub fn forget_high_watermark(&mut self) {
        self.fetched.clear();
        self.told = None;
        self.view.high_watermark = None;
    }

    /// Adopts the content of `quorum-state`. Kafka may drop a vote from it once the epoch has a leader.
    pub fn follow(&mut self, mut stored: Election) {
        if stored.epoch == self.election.epoch {
            stored.voted_for = stored.voted_for.or(self.election.voted_for);
        } else {
            self.fetched.clear();
            self.told = None;
        }
        self.election = stored;
    }

    pub fn fetched(&mut self, by: NodeId, last_epoch: LeaderEpoch, end: Offset) {
        if last_epoch == self.election.epoch {
            self.fetched.insert(by, end);
        }
    }

    pub fn told(&mut self, epoch: LeaderEpoch, high_watermark: Offset) {
        if epoch == self.election.epoch && high_watermark >= Offset::ZERO {
            self.told = self.told.max(Some(high_watermark));
        }
    }

    /// Renews the view. Returns true if there is anything new for the judges.
    pub fn settle(&mut self) -> bool {
        let Election { epoch, leader, voted_for } = self.election;
        let is_leader = leader == Some(self.node) && epoch > self.epoch_at_start;
        let known = self.told.max(self.on_a_majority().filter(|_| is_leader));
        let view = QuorumView {
            epoch,
            leader,
            voted_for,
            is_leader,
            log_start_offset: self.log.first_base,
            log_end_offset: self.log.end(),
            high_watermark: known.min(Some(self.log.end())).max(self.view.high_watermark),
            truncations: self.log.truncations,
        };

        let is_new = (view, self.log.flushed) != (self.view, self.flushed);
        (self.view, self.flushed) = (view, self.log.flushed);
        is_new
    }

    /// Applies Raft's rule, because a leader acts on a commit before any message tells of it.
    fn on_a_majority(&self) -> Option<Offset> {
        let own =
            self.log.batch_at(self.log.flushed + -1).filter(|it| it.leader_epoch == self.election.epoch);
        let end_of = |voter: &NodeId| {
            if *voter == self.node { own.map(|_| self.log.flushed) } else { self.fetched.get(voter).copied() }
        };
        let ends = || self.voters.iter().filter_map(end_of);
        ends().filter(|end| ends().filter(|other| other >= end).count() > self.voters.len() / 2).max()
    }
}
