//! The rules for what a member does unasked: end a role on time, write what has lingered, and send requests.

use trial_node::{LeaderEpoch, NodeId, Span, Time};
use trial_raft::inspect::{InFlight, Member, Peer, Role, Tally};
use trial_wire::ApiKey;

use super::model::{Model, role_deadline};

impl Model<'_> {
    /// Does everything that is due, short of sending.
    pub fn catch_up(&mut self) {
        let now = self.now.mono;
        self.fail(|_, sent| sent.deadline <= now);
        while self.change_role() {}

        if let Some((_, end)) = self.leadership().and_then(|it| it.pending.take_if(|(at, _)| *at <= now)) {
            self.member.log_end = end;
        }
        self.commit();

        let is_idle = self.is_idle();
        if let Role::Follower { deadline, download, .. } = &mut self.member.role {
            download.take_if(|_| is_idle && *deadline <= now);
        }
    }

    /// The time at which the role ends. Observers, and voters that are about to stop, start no elections.
    fn role_ends(&self) -> Option<Time> {
        let stands = self.is_voter(self.own()) && !self.member.shutting_down;
        let waits = matches!(
            self.member.role,
            Role::Unattached { .. } | Role::Follower { .. } | Role::Resigned { .. }
        );
        role_deadline(&self.member.role).filter(|_| stands || !waits)
    }

    fn is_lost(&self, tally: &Tally) -> bool {
        !self.is_majority(self.config.voters.len().saturating_sub(tally.rejected.len()))
    }

    /// Takes the next role, if one is due.
    fn change_role(&mut self) -> bool {
        let is_over = self.role_ends().is_some_and(|end| end <= self.now.mono);
        let next_epoch = LeaderEpoch(self.member.epoch.0.saturating_add(1));

        match &self.member.role {
            Role::Prospective(tally) if self.is_majority(tally.granted.len()) => {
                self.enter(next_epoch);
                self.member.voted = Some(self.own());
                self.take_role(Role::Candidate(self.new_tally()));
            }
            Role::Prospective(tally) if is_over || self.is_lost(tally) => match self.view() {
                (_, Some(leader)) => self.follow(leader),
                (_, None) => self.take_role(Role::Unattached { deadline: Some(self.drawn) }),
            },
            Role::Candidate(tally) if self.is_majority(tally.granted.len()) => self.lead(),
            _ if !is_over => return false,
            Role::Leader(_) if self.member.peers.is_empty() => return false,
            Role::Leader(_) => self.resign(),
            Role::Resigned { .. } => self.enter(next_epoch),
            _ => self.take_role(Role::Prospective(self.new_tally())),
        }
        true
    }

    fn is_idle(&self) -> bool {
        self.member.peers.iter().all(|peer| peer.in_flight.is_none())
    }

    /// The request that the role has for a voter, and the time from which it is due.
    fn errand(&self, peer: &Peer) -> Option<(ApiKey, Time)> {
        let (api, from) = match &self.member.role {
            _ if peer.in_flight.is_some() => return None,
            Role::Prospective(tally) | Role::Candidate(tally) => {
                let has_voted = tally.granted.contains(&peer.id) || tally.rejected.contains(&peer.id);
                (!has_voted && !self.is_lost(tally)).then_some((ApiKey::Vote, Time::ZERO))?
            }
            Role::Leader(leadership) => {
                let heard = leadership.voters.iter().find(|voter| voter.id == peer.id)?.last_contact;
                let patience = Span(self.config.fetch_timeout.0 / 2);
                (ApiKey::BeginQuorumEpoch, heard.map_or(Time::ZERO, |at| at + patience))
            }
            Role::Resigned { unacknowledged, .. } => {
                unacknowledged.contains(&peer.id).then_some((ApiKey::EndQuorumEpoch, Time::ZERO))?
            }
            _ if !self.is_idle() => return None,
            Role::Follower { download: Some(_), .. } => {
                (self.member.leader == Some(peer.id)).then_some((ApiKey::FetchSnapshot, Time::ZERO))?
            }
            Role::Follower { .. } | Role::Unattached { .. } => (ApiKey::Fetch, Time::ZERO),
        };
        Some((api, from.max(peer.paused_until)))
    }

    /// Sends the requests that are due. Where the member may choose, and for the ids, `after` decides.
    pub fn send(&mut self, after: &Member) {
        let now = self.now.mono;
        let due = self.member.peers.iter().filter_map(|peer| {
            self.errand(peer).filter(|(_, from)| *from <= now).map(|(api, _)| (peer.id, api))
        });
        let mut due = Vec::from_iter(due);
        let sent_to = |id: NodeId| after.peers.iter().find(|peer| peer.id == id)?.in_flight;

        // One fetch is enough. It goes to the leader while there is hope for it, and otherwise to any voter.
        if let Some((first, ApiKey::Fetch)) = due.first().copied() {
            let has_hope = matches!(self.member.role, Role::Follower { deadline, .. } if deadline > now);
            let mut ready = due.iter().map(|(id, _)| *id);
            let leader = ready.clone().find(|id| has_hope && Some(*id) == self.member.leader);
            let chosen = leader.or(ready.find(|id| sent_to(*id).is_some())).unwrap_or(first);
            due = vec![(chosen, ApiKey::Fetch)];
        }

        let deadline = now + self.config.request_timeout;
        for peer in &mut self.member.peers {
            if let Some(&(_, api)) = due.iter().find(|(id, _)| *id == peer.id) {
                peer.in_flight = Some(InFlight { id: sent_to(peer.id).map_or(0, |it| it.id), api, deadline });
            }
        }
    }

    /// The time by which the member must wake up, held fetches aside.
    pub fn next_duty(&self) -> Option<Time> {
        let pending = match &self.member.role {
            Role::Leader(leadership) => leadership.pending.map(|(at, _)| at),
            _ => None,
        };
        let for_peer = |peer: &Peer| match peer.in_flight {
            Some(sent) => Some(sent.deadline),
            None => self.errand(peer).map(|(_, from)| from),
        };
        self.member.peers.iter().filter_map(for_peer).chain(self.role_ends()).chain(pending).min()
    }

    /// Takes the records that the controller has appended in this step from `after`. They linger for a fixed time.
    pub fn take_appends(&mut self, after: &Member) {
        let Role::Leader(actual) = &after.role else { return };
        let linger = self.config.append_linger;
        let write_at = self.now.mono + linger;
        let Some(leadership) = self.leadership() else { return };

        if linger == Span::ZERO {
            self.member.log_end = after.log_end;
            self.commit();
        } else if let Some((_, end)) = actual.pending {
            leadership.pending = Some((leadership.pending.map_or(write_at, |(at, _)| at), end));
        }
    }
}
