//! The rules for the requests that a member serves.

use trial_node::{LeaderEpoch, NodeId, Offset, Span};
use trial_raft::OffsetAndEpoch;
use trial_raft::inspect::{LastFetch, Progress, Role};
use trial_sorted::Sort;
use trial_wire::ErrorCode;

use super::messages::{Ask, Content, Described, Fetch, Reply};
use super::model::{LAST_EPOCH, Model};
use crate::controller::require;

/// An observer is listed for this long after its last fetch.
const OBSERVER_TIMEOUT: Span = Span::from_secs(300);

type Outcome = Result<Content, ErrorCode>;

impl Model<'_> {
    /// Applies a request, and returns its answer. A fetch that is accepted has none yet.
    pub fn serve(&mut self, version: i16, ask: &Ask) -> Option<Reply> {
        let whole = |error| Some(Reply { error: Some(error), ..Reply::default() });
        let outcome = match *ask {
            Ask::OtherCluster => return whole(ErrorCode::InconsistentClusterId),
            Ask::OtherPartition => return whole(ErrorCode::InvalidRequest),
            Ask::Describe => return Some(self.describe(version)),
            Ask::Fetch(fetch) => Err(self.accept_fetch(fetch).err()?),
            Ask::Vote { candidate, epoch, end, pre_vote, to } => self
                .check_candidate(candidate, epoch, end, pre_vote)
                .and(self.check_receiver(to))
                .map(|()| self.vote(candidate, epoch, end, pre_vote)),
            Ask::Begin { leader, epoch, to } => {
                self.check_leader(leader, epoch).and(self.check_receiver(to)).map(|()| {
                    self.learn(epoch, Some(leader));
                    Content::Nothing
                })
            }
            Ask::End { leader, epoch, ref successors } => self.end_epoch(leader, epoch, successors),
            Ask::Snapshot { replica, epoch, id, position, max_bytes } => {
                self.read_snapshot(epoch, id, position, max_bytes).inspect(|_| self.heard_from(replica))
            }
        };

        let (epoch, leader) = self.view();
        let has_endpoints = version >= if matches!(ask, Ask::Fetch(_)) { 16 } else { 1 };
        Some(Reply {
            error: outcome.as_ref().err().copied(),
            view: Some((epoch, leader)),
            endpoints: Vec::from_iter(leader.filter(|_| has_endpoints)),
            content: outcome.unwrap_or_default(),
        })
    }

    fn check_receiver(&self, to: NodeId) -> Result<(), ErrorCode> {
        require(to == NodeId::NONE || to == self.own(), ErrorCode::InvalidVoterKey)
    }

    fn check_candidate(
        &self,
        candidate: NodeId,
        epoch: LeaderEpoch,
        end: OffsetAndEpoch,
        pre_vote: bool,
    ) -> Result<(), ErrorCode> {
        // Nobody has written in the epoch of a real election.
        let latest = epoch.0.saturating_sub(i32::from(!pre_vote));
        let is_possible = end.offset.0 >= 0 && (0..=latest).contains(&end.epoch.0) && epoch != LAST_EPOCH;

        require(is_possible, ErrorCode::InvalidRequest)?;
        require(
            self.is_voter(self.own()) && self.is_other_voter(candidate),
            ErrorCode::InconsistentVoterSet,
        )?;
        require(epoch >= self.member.epoch, ErrorCode::FencedLeaderEpoch)
    }

    fn vote(
        &mut self,
        candidate: NodeId,
        epoch: LeaderEpoch,
        end: OffsetAndEpoch,
        pre_vote: bool,
    ) -> Content {
        self.learn(epoch, None);
        let is_up_to_date = end >= self.log.end();

        let is_granted = match &self.member.role {
            Role::Follower { has_fetched, .. } => pre_vote && is_up_to_date && !has_fetched,
            Role::Leader(leadership) => pre_vote && is_up_to_date && leadership.high_watermark.is_none(),
            _ if pre_vote => is_up_to_date,
            Role::Candidate(_) | Role::Resigned { .. } => false,
            _ if self.member.voted.is_some() => self.member.voted == Some(candidate),
            _ => is_up_to_date && self.member.leader.is_none(),
        };

        if is_granted && !pre_vote && self.member.voted.replace(candidate).is_none() {
            self.take_role(Role::Unattached { deadline: Some(self.drawn) });
        }
        if is_granted { Content::Granted } else { Content::Nothing }
    }

    fn check_leader(&self, leader: NodeId, epoch: LeaderEpoch) -> Result<(), ErrorCode> {
        require(epoch >= self.member.epoch, ErrorCode::FencedLeaderEpoch)?;
        let known = self.member.leader.filter(|_| epoch == self.member.epoch);
        let is_possible = self.is_other_voter(leader) && epoch != LAST_EPOCH;
        require(is_possible && known.is_none_or(|it| it == leader), ErrorCode::InvalidRequest)
    }

    /// The first successor stands at once. The last waits for half of the longest backoff, the one before for a quarter.
    fn end_epoch(&mut self, leader: NodeId, epoch: LeaderEpoch, successors: &[NodeId]) -> Outcome {
        self.check_leader(leader, epoch)?;
        self.learn(epoch, Some(leader));

        let rank = successors.iter().take_while(|id| **id != self.own()).count();
        let mut backoff = Span::ZERO;
        if rank > 0 {
            let least = self.config.election_backoff_max.0 >> (successors.len() - 1).min(63);
            backoff = Span(least << (rank - 1).min(63));
        }
        if let Role::Follower { deadline, has_fetched, .. } = &mut self.member.role {
            *deadline = self.now.mono + backoff;
            *has_fetched = false;
        }
        Ok(Content::Nothing)
    }

    fn check_leads(&self, epoch: LeaderEpoch) -> Result<(), ErrorCode> {
        require(epoch >= self.member.epoch, ErrorCode::FencedLeaderEpoch)?;
        require(epoch == self.member.epoch, ErrorCode::UnknownLeaderEpoch)?;
        require(matches!(self.member.role, Role::Leader(_)), ErrorCode::NotLeaderOrFollower)
    }

    fn accept_fetch(&mut self, fetch: Fetch) -> Result<(), ErrorCode> {
        let Fetch { replica, epoch, end, .. } = fetch;
        let is_possible = end.offset.0 >= 0 && (0..=epoch.0).contains(&end.epoch.0) && replica != self.own();
        require(is_possible && fetch.max_wait_ms >= 0, ErrorCode::InvalidRequest)?;
        self.check_leads(epoch)?;

        self.heard_from(replica);
        if replica.0 >= 0 && self.log.mismatch(end).is_none() {
            self.note_progress(replica, end.offset);
            self.commit();
        }
        Ok(())
    }

    /// Counts a voter as alive. A majority of them renews the leader's term.
    fn heard_from(&mut self, replica: NodeId) {
        let now = self.now.mono;
        let renewed = self.check_quorum_deadline();
        let Some(leadership) = self.leadership() else { return };
        let Some(voter) = leadership.voters.iter_mut().find(|it| it.id == replica) else { return };
        voter.last_contact = Some(now);

        leadership.fetched.extend(Some(replica).filter(|id| !leadership.fetched.contains(id)));
        if 2 * (leadership.fetched.len() + 1) > leadership.voters.len() + 1 {
            leadership.fetched.clear();
            leadership.deadline = renewed;
        }
    }

    fn note_progress(&mut self, id: NodeId, offset: Offset) {
        let fetch = LastFetch { at: self.now, offset, leader_end: self.member.log_end };
        let is_voter = self.is_voter(id);
        let Some(leadership) = self.leadership() else { return };
        let replicas = if is_voter { &mut leadership.voters } else { &mut leadership.observers };
        let place = replicas.iter().position(|it| it.id == id).unwrap_or_else(|| {
            let place = replicas.partition_point(|it| it.id < id);
            replicas.insert(place, Progress { id, ..Progress::default() });
            place
        });

        // Under steady writes a replica never reaches the end, but it reaches that of its last fetch (KIP-836).
        let replica = &mut replicas[place];
        let last = replica.last_fetch.replace(fetch).filter(|last| offset >= last.leader_end);
        replica.last_contact = Some(fetch.at.mono);
        replica.caught_up_ms = match offset >= fetch.leader_end {
            true => Some(fetch.at.wall_ms),
            false => replica.caught_up_ms.max(last.map(|last| last.at.wall_ms)),
        };
    }

    fn read_snapshot(
        &self,
        epoch: LeaderEpoch,
        id: OffsetAndEpoch,
        position: i64,
        max_bytes: i32,
    ) -> Outcome {
        self.check_leads(epoch)?;
        let file = self.log.snapshots.iter().find(|(other, _)| *other == id);
        let &(_, size) = file.ok_or(ErrorCode::SnapshotNotFound)?;
        require((0..size).contains(&position), ErrorCode::PositionOutOfRange)?;
        Ok(Content::Chunk { id, size, position, bytes: i64::from(max_bytes).clamp(0, size - position) })
    }

    fn describe(&mut self, version: i16) -> Reply {
        let now = self.now;
        let view = Some(self.view());
        let log_end = self.member.log_end.0;
        let itself =
            Described { id: self.own(), log_end, fetched_ms: now.wall_ms, caught_up_ms: now.wall_ms };
        let endpoints = self.config.voters.iter().map(|(id, _)| *id).filter(|_| version >= 2).collect();
        let Some(leadership) = self.leadership() else {
            return Reply { error: Some(ErrorCode::NotLeaderOrFollower), endpoints, ..Reply::default() };
        };

        let is_recent = |fetch: LastFetch| now.mono.since(fetch.at.mono) < OBSERVER_TIMEOUT;
        leadership.observers.retain(|it| it.last_fetch.is_some_and(is_recent));
        let observers = leadership.observers.iter().map(described).collect();
        let mut voters = Vec::from_iter(leadership.voters.iter().map(described).chain([itself]));
        voters.stable_sort_by_key(|voter| voter.id);

        let high_watermark = leadership.high_watermark.map_or(-1, |it| it.0);
        Reply { error: None, view, endpoints, content: Content::Quorum { high_watermark, voters, observers } }
    }
}

fn described(replica: &Progress) -> Described {
    Described {
        id: replica.id,
        log_end: replica.last_fetch.map_or(-1, |fetch| fetch.offset.0),
        fetched_ms: replica.last_fetch.map_or(-1, |fetch| fetch.at.wall_ms),
        caught_up_ms: replica.caught_up_ms.unwrap_or(-1),
    }
}
