//! The Raft roles and the state that each one keeps in memory.

use trial_node::{KnownBug, NodeId, Now, Offset, Span, Time};
use trial_sorted::{Sort, SortedMap};
use trial_wire::BatchBuilder;

use crate::config::RaftConfig;
use crate::output::RequestToken;
use crate::snapshots::PartialSnapshot;

/// A member's role. Observers are only ever `Unattached` or `Follower`.
#[derive(Clone, Debug)]
#[allow(clippy::large_enum_variant, reason = "there is one per node")]
pub(crate) enum QuorumRole {
    /// Has no leader. A voter starts an election at the deadline; an observer has no deadline.
    Unattached { election_deadline: Option<Time> },
    /// Requests pre-votes without bumping the epoch (KIP-996).
    Prospective(VoteTally),
    /// Requests votes in a new epoch.
    Candidate(VoteTally),
    /// Leads the current epoch.
    Leader(Leader),
    /// Fetches from a leader.
    Follower(Follower),
    /// Led this epoch until it resigned or restarted.
    Resigned {
        election_deadline: Time,
        /// Voters that have not acknowledged the resignation.
        unacknowledged: Vec<NodeId>,
        /// The other voters, most caught-up first. Empty after a restart.
        preferred: Vec<NodeId>,
    },
}

/// The vote tally of an election.
#[derive(Clone, Debug)]
pub(crate) struct VoteTally {
    pub deadline: Time,
    pub granted: Vec<NodeId>,
    pub rejected: Vec<NodeId>,
}

impl VoteTally {
    pub fn new(own: NodeId, deadline: Time) -> VoteTally {
        VoteTally { deadline, granted: vec![own], rejected: Vec::new() }
    }

    /// Records a vote. Only a voter's first response counts.
    pub fn record(&mut self, voter: NodeId, granted: bool) {
        if self.has_answered(voter) {
            return;
        }
        if granted { self.granted.push(voter) } else { self.rejected.push(voter) }
    }

    pub fn has_answered(&self, voter: NodeId) -> bool {
        self.granted.contains(&voter) || self.rejected.contains(&voter)
    }

    pub fn is_won(&self, config: &RaftConfig) -> bool {
        self.granted.len() >= config.majority()
    }

    /// Returns true if a majority is no longer possible.
    pub fn is_lost(&self, config: &RaftConfig) -> bool {
        config.voters.len() - self.rejected.len() < config.majority()
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Follower {
    /// The time at which the follower gives up on the leader.
    pub fetch_deadline: Time,
    /// True once the leader has answered a fetch. The follower denies pre-votes while this is set.
    pub has_fetched: bool,
    /// The snapshot being downloaded, if any.
    pub snapshot: Option<PartialSnapshot>,
}

#[derive(Clone, Debug)]
pub(crate) struct Leader {
    pub epoch_start: Offset,
    /// This epoch's high watermark; unknown until a record of this epoch is committed.
    pub high_watermark: Option<Offset>,
    /// The flushed end of the leader's own log.
    pub flushed: Offset,
    /// The other voters, in the configuration's order.
    pub voters: Vec<ReplicaProgress>,
    /// Non-voters that fetch from this leader.
    pub observers: SortedMap<NodeId, ReplicaProgress>,
    /// The voters that fetched since the deadline was last set.
    pub fetched: Vec<NodeId>,
    /// The leader resigns at this time unless a majority fetches first. `None` for a sole voter.
    pub check_quorum_deadline: Option<Time>,
    /// Fetches waiting for new records or a new high watermark.
    pub held: Vec<HeldFetch>,
    /// Records waiting for the linger time to expire.
    pub pending: Option<PendingBatch>,
}

/// The leader's view of a replica.
#[derive(Clone, Debug)]
pub(crate) struct ReplicaProgress {
    pub id: NodeId,
    /// The replica's log end offset as of its last valid fetch.
    pub end_offset: Option<Offset>,
    pub last_fetch: Option<Now>,
    pub last_caught_up_ms: Option<i64>,
    pub leader_end_at_last_fetch: Offset,
    /// The time of the last fetch or acknowledgement. A silent voter is sent BeginQuorumEpoch again.
    pub last_contact: Option<Time>,
}

impl ReplicaProgress {
    pub fn new(id: NodeId) -> ReplicaProgress {
        ReplicaProgress {
            id,
            end_offset: None,
            last_fetch: None,
            last_caught_up_ms: None,
            leader_end_at_last_fetch: Offset::UNKNOWN,
            last_contact: None,
        }
    }

    /// Records a fetch at `offset`. The replica is caught up as of now if it has reached the leader's log
    /// end, or as of its previous fetch if it has reached the log end of that time.
    pub fn fetched(&mut self, now: Now, offset: Offset, leader_end: Offset) {
        if offset >= leader_end {
            self.last_caught_up_ms = Some(now.wall_ms);
        } else if self.leader_end_at_last_fetch > Offset::ZERO && offset >= self.leader_end_at_last_fetch {
            self.last_caught_up_ms = self.last_caught_up_ms.max(self.last_fetch.map(|fetch| fetch.wall_ms));
        }
        self.leader_end_at_last_fetch = leader_end;
        self.last_fetch = Some(now);
        self.last_contact = Some(now.mono);
        self.end_offset = Some(offset);
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct HeldFetch {
    pub token: RequestToken,
    pub api_version: i16,
    pub offset: Offset,
    pub last_fetched_epoch: i32,
    pub max_bytes: i32,
    /// The follower's high watermark (KIP-1166), or `i64::MAX` if the request omits it.
    pub high_watermark: i64,
    pub deadline: Time,
}

#[derive(Clone, Debug)]
pub(crate) struct PendingBatch {
    pub builder: BatchBuilder,
    /// The offset after its last record.
    pub next_offset: Offset,
    pub write_at: Time,
}

impl Leader {
    pub fn new(config: &RaftConfig, epoch_start: Offset, now: Time) -> Leader {
        let others = config.voters.iter().filter(|(id, _)| *id != config.node_id);
        Leader {
            epoch_start,
            high_watermark: None,
            flushed: epoch_start,
            voters: others.map(|(id, _)| ReplicaProgress::new(*id)).collect(),
            observers: SortedMap::new(),
            fetched: Vec::new(),
            check_quorum_deadline: Leader::check_quorum_deadline(config, now),
            held: Vec::new(),
            pending: None,
        }
    }

    fn check_quorum_deadline(config: &RaftConfig, now: Time) -> Option<Time> {
        let timeout = Span(config.fetch_timeout.0 + config.fetch_timeout.0 / 2);
        (config.voters.len() > 1 && !config.behavior.has_bug(KnownBug::LeaderNeverResigns))
            .then(|| now + timeout)
    }

    /// Records that a voter is alive. Once a majority is, counting the leader, the check-quorum deadline is
    /// reset.
    pub fn check_quorum(&mut self, config: &RaftConfig, voter: NodeId, now: Time) {
        if !config.is_voter(voter) || self.fetched.contains(&voter) {
            return;
        }
        self.fetched.push(voter);
        if self.fetched.len() + 1 >= config.majority() {
            self.fetched.clear();
            self.check_quorum_deadline = Leader::check_quorum_deadline(config, now);
        }
    }

    pub fn voter_mut(&mut self, id: NodeId) -> Option<&mut ReplicaProgress> {
        self.voters.iter_mut().find(|voter| voter.id == id)
    }

    /// The other voters, the most caught up first.
    pub fn preferred_successors(&self) -> Vec<NodeId> {
        let mut voters: Vec<_> = self.voters.iter().map(|voter| (voter.end_offset, voter.id)).collect();
        voters.stable_sort_by_key(|&(end_offset, id)| (std::cmp::Reverse(end_offset), id));
        voters.into_iter().map(|(_, id)| id).collect()
    }

    /// The period of silence after which a voter is sent BeginQuorumEpoch again.
    pub fn begin_epoch_period(config: &RaftConfig) -> Span {
        Span(config.fetch_timeout.0 / 2)
    }

    /// Raises the high watermark to the offset a majority has flushed, if that includes a record of this
    /// epoch. Older records alone could still be lost, even on a majority (Raft §5.4.2).
    pub fn maybe_advance_high_watermark(&mut self, majority: usize) -> Option<Offset> {
        let mut ends: Vec<Offset> =
            self.voters.iter().map(|voter| voter.end_offset.unwrap_or(Offset::UNKNOWN)).collect();
        ends.push(self.flushed);
        ends.stable_sort_by(|a, b| b.cmp(a));
        let replicated = ends[majority - 1];
        if replicated <= self.epoch_start || Some(replicated) <= self.high_watermark {
            return None;
        }
        self.high_watermark = Some(replicated);
        self.high_watermark
    }
}
