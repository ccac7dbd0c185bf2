//! The rules for the outcome of a member's own requests.

use trial_node::{LeaderEpoch, NodeId, Offset};
use trial_raft::OffsetAndEpoch;
use trial_raft::inspect::{InFlight, Role};
use trial_wire::{ApiKey, ErrorCode};

use super::messages::{BatchSpan, Content, Reply};
use super::model::{LAST_EPOCH, Model};

impl Model<'_> {
    /// Gives up on the requests that are `lost`, and backs off from their receivers. Returns true if there were any.
    pub fn fail(&mut self, lost: impl Fn(NodeId, InFlight) -> bool) -> bool {
        let mut has_failed = false;
        for peer in &mut self.member.peers {
            if peer.in_flight.take_if(|sent| lost(peer.id, *sent)).is_some() {
                peer.paused_until = self.now.mono + self.config.retry_backoff;
                has_failed = true;
            }
        }
        has_failed
    }

    /// Applies a reply. Returns false if it is to be ignored, because the member no longer awaits it.
    pub fn receive(&mut self, request: u64, reply: &Reply) -> bool {
        let mut peers = self.member.peers.iter_mut().enumerate();
        let awaited =
            peers.find_map(|(i, it)| Some((i, it.id, it.in_flight.take_if(|it| it.id == request)?)));
        let Some((place, from, sent)) = awaited else { return false };

        if !self.use_reply(from, sent.api, reply) {
            self.member.peers[place].paused_until = self.now.mono + self.config.retry_backoff;
        }
        true
    }

    /// Returns false if the reply was of no use, so that its sender gets a pause.
    fn use_reply(&mut self, from: NodeId, api: ApiKey, reply: &Reply) -> bool {
        let asked_in = self.member.epoch;
        let is_current = |(epoch, _): &(LeaderEpoch, _)| (asked_in..LAST_EPOCH).contains(epoch);
        let Some((epoch, leader)) = reply.view.filter(is_current) else { return false };

        let was_news = self.learn(epoch, leader);
        if let Role::Follower { download, .. } = &mut self.member.role
            && matches!(reply.error, Some(ErrorCode::SnapshotNotFound | ErrorCode::PositionOutOfRange))
            && download.take().is_some()
        {
            return true;
        }
        if reply.error.is_some() || epoch > asked_in {
            return was_news;
        }

        match (api, &mut self.member.role) {
            (ApiKey::Fetch | ApiKey::FetchSnapshot, _) => return self.replicate(from, &reply.content),
            (ApiKey::Vote, Role::Prospective(tally) | Role::Candidate(tally)) => match reply.content {
                Content::Granted => tally.granted.push(from),
                _ => tally.rejected.push(from),
            },
            (ApiKey::BeginQuorumEpoch, Role::Leader(leadership)) => {
                for voter in leadership.voters.iter_mut().filter(|voter| voter.id == from) {
                    voter.last_contact = Some(self.now.mono);
                }
            }
            (ApiKey::EndQuorumEpoch, Role::Resigned { unacknowledged, .. }) => {
                unacknowledged.retain(|voter| *voter != from);
            }
            _ => {}
        }
        true
    }

    fn replicate(&mut self, from: NodeId, content: &Content) -> bool {
        let Role::Follower { mut download, .. } = self.member.role else { return false };
        if self.member.leader != Some(from) {
            return false;
        }

        match *content {
            Content::Diverging(end) => self.truncate(end),
            Content::Snapshot(id) if self.lacks(id) => download = Some(id),
            Content::Records { ref batches, high_watermark } => {
                if !self.append(batches) {
                    return false;
                }
                let committed =
                    (high_watermark >= 0).then(|| self.member.log_end.min(Offset(high_watermark)));
                self.member.high_watermark = self.member.high_watermark.max(committed);
            }
            Content::Chunk { id, size, position, bytes } if download == Some(id) && bytes > 0 => {
                if position + bytes >= size {
                    download = None;
                    self.member.log_end = id.offset;
                    self.member.high_watermark = self.member.high_watermark.max(Some(id.offset));
                }
            }
            _ => return false,
        }

        let deadline = self.now.mono + self.config.fetch_timeout;
        self.member.role = Role::Follower { deadline, has_fetched: true, download };
        true
    }

    /// Cuts the log where both nodes end the leader's epoch, or at the end of an earlier one if it has no such epoch.
    fn truncate(&mut self, leaders: OffsetAndEpoch) {
        let own = self.log.end_of(leaders.epoch);
        let is_shared = own.epoch == leaders.epoch || leaders.epoch == LeaderEpoch(0);
        self.member.log_end = if is_shared { own.offset.min(leaders.offset) } else { own.offset };
    }

    /// Returns true if a snapshot has records that the log lacks.
    fn lacks(&self, id: OffsetAndEpoch) -> bool {
        let end = self.log.end();
        id != end && (id.epoch > end.epoch || id.offset >= end.offset)
    }

    /// Appends batches for as long as they continue the log. Returns false if there are some, but none does.
    fn append(&mut self, batches: &[BatchSpan]) -> bool {
        let mut end = self.log.end();
        for batch in batches {
            if batch.start != end.offset || !(end.epoch..=self.member.epoch).contains(&batch.end.epoch) {
                break;
            }
            end = batch.end;
        }
        self.member.log_end = end.offset;
        batches.is_empty() || end != self.log.end()
    }
}
