//! Transitions between Raft roles. The election state is persisted before a new role takes effect.

use trial_node::{LeaderEpoch, NodeId, Span, Time, TraceEvent};
use trial_wire::messages::LeaderChangeMessage;
use trial_wire::messages::leader_change_message::Voter;
use trial_wire::{ControlRecord, ErrorCode};

use crate::log::{RaftError, ReplicatedLog};
use crate::messages;
use crate::output::{RaftContext, RaftOutput};
use crate::quorum_state::{self, ElectionState};
use crate::raft::Raft;
use crate::role::{Follower, Leader, QuorumRole, VoteTally};

impl<L: ReplicatedLog> Raft<L> {
    /// Returns a random deadline between one and two election timeouts from now.
    pub(crate) fn random_election_deadline(&self, ctx: &mut RaftContext<'_>) -> Time {
        let timeout = self.config.election_timeout;
        ctx.now.mono + timeout + Span(ctx.rng.below(timeout.0))
    }

    /// Persists the election state, then switches role.
    pub(crate) fn set_role(
        &mut self,
        ctx: &mut RaftContext<'_>,
        election: ElectionState,
        role: QuorumRole,
    ) -> Result<(), RaftError> {
        assert!(election.epoch >= self.election.epoch, "the epoch must not decrease");
        let before = self.leader_and_epoch();

        // The vote and the epoch must be durable before anything is done in the new role.
        if election != self.election {
            quorum_state::write(&self.config, ctx.disk, &election)?;
            self.election = election;
        }

        let left = std::mem::replace(&mut self.role, role);
        self.peers.reset();
        self.changed = true;
        match left {
            QuorumRole::Follower(Follower { snapshot: Some(partial), .. }) => {
                self.snapshots.abandon(ctx.disk, partial)?;
            }
            QuorumRole::Leader(leader) => {
                let status = self.status(Some(ErrorCode::NotLeaderOrFollower));
                for held in leader.held {
                    let body = messages::fetch_error(&self.config, held.api_version, status).into();
                    self.outputs.push_back(RaftOutput::Response { token: held.token, body });
                }
            }
            _ => {}
        }

        let (leader, epoch) = self.leader_and_epoch();
        if before != (leader, epoch) {
            self.outputs.push_back(RaftOutput::LeaderChanged { leader, epoch });
        }
        Ok(())
    }

    /// Moves to an epoch with no known leader, keeping the current deadline.
    pub(crate) fn become_unattached(
        &mut self,
        ctx: &mut RaftContext<'_>,
        epoch: LeaderEpoch,
    ) -> Result<(), RaftError> {
        let election_deadline = match &self.role {
            _ if !self.is_voter() => None,
            QuorumRole::Unattached { election_deadline } => *election_deadline,
            QuorumRole::Prospective(election) | QuorumRole::Candidate(election) => Some(election.deadline),
            QuorumRole::Follower(follower) => Some(follower.fetch_deadline),
            QuorumRole::Resigned { election_deadline, .. } => Some(*election_deadline),
            QuorumRole::Leader(_) => Some(self.random_election_deadline(ctx)),
        };
        self.set_role(ctx, ElectionState::unknown_leader(epoch), QuorumRole::Unattached { election_deadline })
    }

    /// Starts a pre-vote.
    pub(crate) fn become_prospective(&mut self, ctx: &mut RaftContext<'_>) -> Result<(), RaftError> {
        let deadline = self.random_election_deadline(ctx);
        let role = QuorumRole::Prospective(VoteTally::new(self.config.node_id, deadline));
        self.set_role(ctx, self.election, role)?;
        self.trace(TraceEvent::QuorumElectionStarted { epoch: self.election.epoch, pre_vote: true });
        Ok(())
    }

    /// Abandons the pre-vote. Follows this epoch's leader if one is known, and otherwise waits to try again.
    pub(crate) fn give_up_pre_vote(&mut self, ctx: &mut RaftContext<'_>) -> Result<(), RaftError> {
        if let Some(leader) = self.election.leader.filter(|leader| *leader != self.config.node_id) {
            return self.become_follower(ctx, leader, self.election.epoch);
        }
        let election_deadline = Some(self.random_election_deadline(ctx));
        self.set_role(ctx, self.election, QuorumRole::Unattached { election_deadline })
    }

    /// Returns the epoch for the next election.
    pub(crate) fn next_epoch(&self) -> Result<LeaderEpoch, RaftError> {
        let next = self.election.epoch.0.checked_add(1).map(LeaderEpoch);
        next.ok_or_else(|| RaftError::Log { what: format!("no epoch follows {}", self.election.epoch) })
    }

    /// Starts a new epoch and votes for this node.
    pub(crate) fn become_candidate(&mut self, ctx: &mut RaftContext<'_>) -> Result<(), RaftError> {
        let epoch = self.next_epoch()?;
        let deadline = self.random_election_deadline(ctx);
        let election = ElectionState { epoch, leader: None, voted: Some(self.config.node_id) };
        self.set_role(ctx, election, QuorumRole::Candidate(VoteTally::new(self.config.node_id, deadline)))?;
        self.trace(TraceEvent::QuorumElectionStarted { epoch, pre_vote: false });
        Ok(())
    }

    /// Becomes leader and writes the epoch's first record immediately, because nothing can be committed
    /// without it.
    pub(crate) fn become_leader(&mut self, ctx: &mut RaftContext<'_>) -> Result<(), RaftError> {
        let QuorumRole::Candidate(count) = &self.role else {
            panic!("only a candidate is elected");
        };
        let granted = count.granted.clone();
        let epoch = self.election.epoch;
        let election = ElectionState { leader: Some(self.config.node_id), ..self.election };
        let epoch_start = self.log.end_offset();
        let leader = Leader::new(&self.config, epoch_start, ctx.now.mono);
        self.set_role(ctx, election, QuorumRole::Leader(leader))?;
        self.trace(TraceEvent::QuorumLeaderElected { epoch });

        let voter = |id: NodeId| Voter::default().with_voter_id(id.0);
        let change = LeaderChangeMessage::default()
            .with_leader_id(self.config.node_id.0.into())
            .with_voters(self.config.voters.iter().map(|(id, _)| voter(*id)).collect())
            .with_granting_voters(granted.into_iter().map(voter).collect());
        let batch = ControlRecord::LeaderChange(change).batch(epoch_start.0, epoch.0, ctx.now.wall_ms);
        self.write_as_leader(ctx, batch.bytes().clone())
    }

    pub(crate) fn become_follower(
        &mut self,
        ctx: &mut RaftContext<'_>,
        leader: NodeId,
        epoch: LeaderEpoch,
    ) -> Result<(), RaftError> {
        assert!(leader != self.config.node_id, "a member does not follow itself");
        let voted = self.election.voted.filter(|_| epoch == self.election.epoch);
        let election = ElectionState { epoch, leader: Some(leader), voted };
        let role = QuorumRole::Follower(Follower {
            fetch_deadline: ctx.now.mono + self.config.fetch_timeout,
            has_fetched: false,
            snapshot: None,
        });
        self.set_role(ctx, election, role)?;
        self.trace(TraceEvent::QuorumLeaderFollowed { epoch, leader });
        Ok(())
    }

    /// Resigns and ranks the successors to notify, most caught-up first.
    pub(crate) fn become_resigned(&mut self, ctx: &mut RaftContext<'_>) -> Result<(), RaftError> {
        let QuorumRole::Leader(leader) = &self.role else {
            panic!("only a leader resigns");
        };
        let preferred = leader.preferred_successors();
        let election_deadline = self.random_election_deadline(ctx);
        let role = QuorumRole::Resigned { election_deadline, unacknowledged: preferred.clone(), preferred };
        self.set_role(ctx, self.election, role)?;
        self.trace(TraceEvent::QuorumLeaderResigned { epoch: self.election.epoch });
        Ok(())
    }

    /// Adopts the epoch and leader reported by another node if they are new. Returns true if it did.
    pub(crate) fn maybe_transition(
        &mut self,
        ctx: &mut RaftContext<'_>,
        leader: Option<NodeId>,
        epoch: LeaderEpoch,
    ) -> Result<bool, RaftError> {
        let leader = leader.filter(|leader| *leader != self.config.node_id && self.config.is_voter(*leader));
        let newer = epoch > self.election.epoch;
        match leader {
            Some(leader) if newer || (epoch == self.election.epoch && self.election.leader.is_none()) => {
                self.become_follower(ctx, leader, epoch)?;
                Ok(true)
            }
            None if newer => {
                self.become_unattached(ctx, epoch)?;
                Ok(true)
            }
            _ => Ok(false),
        }
    }
}
