//! A member as it should be, and the changes of role that several rules share (KIP-595, KIP-996).

use trial_node::{LeaderEpoch, NodeId, Now, Offset, Span, Time};
use trial_raft::RaftConfig;
use trial_raft::inspect::{Leadership, Member, Progress, Role, Tally};
use trial_sorted::Sort;

use super::log::Log;

/// No election could follow this epoch, so nobody may enter it.
pub(super) const LAST_EPOCH: LeaderEpoch = LeaderEpoch(i32::MAX);

/// Takes a member through one step.
pub(super) struct Model<'a> {
    pub config: &'a RaftConfig,
    pub now: Now,
    /// The log before the step.
    pub log: &'a Log,
    pub member: Member,
    /// The deadline that an election timer gets if it is started in this step.
    pub drawn: Time,
}

/// The time at which a role ends unless something happens.
pub(super) fn role_deadline(role: &Role) -> Option<Time> {
    match role {
        Role::Unattached { deadline } | Role::Leader(Leadership { deadline, .. }) => *deadline,
        Role::Prospective(tally) | Role::Candidate(tally) => Some(tally.deadline),
        Role::Follower { deadline, .. } | Role::Resigned { deadline, .. } => Some(*deadline),
    }
}

/// Takes the member's own draw for an election timer, as far as it is between one and two timeouts.
pub(super) fn drawn(config: &RaftConfig, now: Time, after: &Member) -> Time {
    let earliest = now + config.election_timeout;
    role_deadline(&after.role).unwrap_or(earliest).clamp(earliest, earliest + config.election_timeout)
}

impl Model<'_> {
    pub fn own(&self) -> NodeId {
        self.config.node_id
    }

    pub fn is_voter(&self, node: NodeId) -> bool {
        self.config.voters.iter().any(|(id, _)| *id == node)
    }

    pub fn is_other_voter(&self, node: NodeId) -> bool {
        node != self.own() && self.is_voter(node)
    }

    pub fn is_majority(&self, count: usize) -> bool {
        2 * count > self.config.voters.len()
    }

    pub fn leadership(&mut self) -> Option<&mut Leadership> {
        match &mut self.member.role {
            Role::Leader(leadership) => Some(leadership),
            _ => None,
        }
    }

    /// The epoch and leader that the member tells others. One that has resigned no longer names itself.
    pub fn view(&self) -> (LeaderEpoch, Option<NodeId>) {
        let has_resigned =
            self.member.leader == Some(self.own()) && !matches!(self.member.role, Role::Leader(_));
        (self.member.epoch, self.member.leader.filter(|_| !has_resigned))
    }

    /// Starts a role, which owes nothing to the requests and backoffs of the last one.
    pub fn take_role(&mut self, role: Role) {
        self.member.role = role;
        for peer in &mut self.member.peers {
            peer.in_flight = None;
            peer.paused_until = Time::ZERO;
        }
    }

    /// Enters a later epoch without a leader. The timer runs on, or a hopeless candidate could hold off all others.
    pub fn enter(&mut self, epoch: LeaderEpoch) {
        let deadline = match &self.member.role {
            Role::Leader(_) => Some(self.drawn),
            role => role_deadline(role).filter(|_| self.is_voter(self.own())),
        };
        self.member.epoch = epoch;
        self.member.leader = None;
        self.member.voted = None;
        self.take_role(Role::Unattached { deadline });
    }

    pub fn follow(&mut self, leader: NodeId) {
        self.member.leader = Some(leader);
        let deadline = self.now.mono + self.config.fetch_timeout;
        self.take_role(Role::Follower { deadline, has_fetched: false, download: None });
    }

    /// Adopts what another node knows. Returns true if that was news.
    pub fn learn(&mut self, epoch: LeaderEpoch, leader: Option<NodeId>) -> bool {
        let is_later = epoch > self.member.epoch;
        if is_later {
            self.enter(epoch);
        }
        let leader = leader.filter(|it| self.is_other_voter(*it) && self.member.leader.is_none());
        if let Some(leader) = leader {
            self.follow(leader);
        }
        is_later || leader.is_some()
    }

    pub fn new_tally(&self) -> Tally {
        Tally { deadline: self.drawn, granted: vec![self.own()], rejected: Vec::new() }
    }

    /// Takes office, and writes the epoch's first record.
    pub fn lead(&mut self) {
        let voters = self.member.peers.iter().map(|peer| Progress { id: peer.id, ..Progress::default() });
        self.take_role(Role::Leader(Leadership {
            epoch_start: self.member.log_end,
            voters: voters.collect(),
            deadline: self.check_quorum_deadline(),
            ..Leadership::default()
        }));
        self.member.leader = Some(self.own());
        self.member.log_end += 1;
    }

    pub fn check_quorum_deadline(&self) -> Option<Time> {
        (!self.member.peers.is_empty()).then(|| self.now.mono + Span(self.config.fetch_timeout.0 * 3 / 2))
    }

    /// Gives up the office if it has one and others can take it. Those with the longest logs are asked first.
    pub fn resign(&mut self) {
        let Some(leadership) = self.leadership().filter(|it| !it.voters.is_empty()) else { return };
        let mut voters = leadership.voters.clone();
        voters.stable_sort_by_key(|it| (std::cmp::Reverse(it.last_fetch.map(|fetch| fetch.offset)), it.id));

        let preferred = Vec::from_iter(voters.iter().map(|voter| voter.id));
        self.take_role(Role::Resigned { deadline: self.drawn, unacknowledged: preferred.clone(), preferred });
    }

    /// Commits what a majority has, once that includes a record of the leader's own epoch.
    pub fn commit(&mut self) {
        let Role::Leader(leadership) = &self.member.role else { return };
        let fetched = leadership.voters.iter().filter_map(|voter| Some(voter.last_fetch?.offset));
        let ends = fetched.chain([self.member.log_end]);
        let is_replicated = |end: &Offset| self.is_majority(ends.clone().filter(|it| it >= end).count());
        let committed = ends.clone().filter(is_replicated).max().filter(|end| *end > leadership.epoch_start);

        self.member.high_watermark = self.member.high_watermark.max(committed);
        if let Some(leadership) = self.leadership() {
            leadership.high_watermark = leadership.high_watermark.max(committed);
        }
    }
}
