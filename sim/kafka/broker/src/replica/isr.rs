//! Tracks follower progress on the leader, and derives the ISR and high watermark from it.

use trial_node::{Behavior, KafkaFault, KnownBug, LeaderEpoch, NodeId, Offset, Span, Time, TopicIdPartition};

use super::fetch_session::FetchKey;
use super::metadata::MetadataCache;

/// The leader's view of one follower.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct RemoteReplica {
    pub id: NodeId,
    /// The last fetch offset. Unknown until the follower first fetches from this leader.
    pub log_end_offset: Offset,
    pub log_start_offset: Offset,
    /// The leader's log end offset at the last fetch. Reaching it means the follower was caught up as of that
    /// fetch.
    pub last_fetch_leader_log_end_offset: Offset,
    pub last_fetch: Option<Time>,
    pub last_caught_up: Option<Time>,
    /// The broker epoch in the last fetch (KIP-903); −1 if omitted, `None` before the first fetch.
    pub broker_epoch: Option<i64>,
    /// The follower's incremental fetch session. A caught-up follower omits the partition from its requests,
    /// so the session's last use counts as its last fetch.
    pub session: Option<FetchKey>,
}

impl RemoteReplica {
    fn new(id: NodeId) -> RemoteReplica {
        RemoteReplica {
            id,
            log_end_offset: Offset::UNKNOWN,
            log_start_offset: Offset::UNKNOWN,
            last_fetch_leader_log_end_offset: Offset::UNKNOWN,
            last_fetch: None,
            last_caught_up: None,
            broker_epoch: None,
            session: None,
        }
    }

    /// Records a fetch from `offset` while the leader's log ends at `leader_end`.
    ///
    /// A follower that reaches the log end seen by its previous fetch counts as caught up as of that fetch.
    /// This keeps it in sync when it always trails a busy leader slightly.
    pub fn fetched(
        &mut self,
        offset: Offset,
        log_start_offset: Offset,
        leader_end: Offset,
        broker_epoch: i64,
        now: Time,
    ) {
        if offset >= leader_end {
            self.last_caught_up = self.last_caught_up.max(Some(now));
        } else if offset >= self.last_fetch_leader_log_end_offset {
            self.last_caught_up = self.last_caught_up.max(self.last_fetch);
        }
        self.log_end_offset = offset;
        self.log_start_offset = log_start_offset;
        self.last_fetch_leader_log_end_offset = self.last_fetch_leader_log_end_offset.max(leader_end);
        self.last_fetch = Some(now);
        self.broker_epoch = Some(broker_epoch);
    }

    /// Called when the leader appends past `leader_end`. A follower at that offset was caught up as of its
    /// session's last fetch.
    pub fn leader_appended(&mut self, leader_end: Offset, session_last_used: Option<Time>) {
        if self.log_end_offset == leader_end && session_last_used.is_some() {
            self.last_fetch = self.last_fetch.max(session_last_used);
            self.last_caught_up = self.last_caught_up.max(session_last_used);
        }
    }

    fn reset(&mut self, now: Time, leader_end: Offset, new_leader: bool, in_sync: bool) {
        // A follower outside the ISR must fetch before it counts as caught up, or it would hold the high
        // watermark back.
        let caught_up = in_sync.then_some(now);
        if new_leader {
            *self = RemoteReplica { last_caught_up: caught_up, ..RemoteReplica::new(self.id) };
        } else {
            self.last_fetch_leader_log_end_offset = leader_end;
            self.last_fetch = caught_up;
            self.last_caught_up = caught_up;
        }
    }

    /// A sort key that ranks followers by log end offset, then by last caught-up time.
    pub fn progress(&self) -> (Offset, Option<Time>, NodeId) {
        (self.log_end_offset, self.last_caught_up, self.id)
    }

    /// Returns true if the follower is at `leader_end` or was caught up within the last `max_lag`.
    pub fn is_caught_up(&self, leader_end: Offset, now: Time, max_lag: Span) -> bool {
        self.log_end_offset == leader_end || self.last_caught_up.is_some_and(|at| now.since(at) <= max_lag)
    }

    /// Returns true if the replica's broker may join an ISR: it is unfenced, not shutting down, and in the epoch
    /// it fetched with (KIP-841, KIP-903).
    fn is_eligible(&self, metadata: &dyn MetadataCache) -> bool {
        metadata.broker(self.id).is_some_and(|broker| {
            !broker.fenced
                && !broker.in_controlled_shutdown
                && self.broker_epoch.is_some_and(|epoch| epoch == -1 || epoch == broker.epoch)
        })
    }
}

/// An ISR change proposed to the controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Proposal {
    pub leader_epoch: LeaderEpoch,
    pub partition_epoch: i32,
    /// The members and the broker epochs that they fetched with; the leader's own is filled in when the
    /// request is sent.
    pub isr: Vec<(NodeId, i64)>,
}

/// The ISR last confirmed by the controller, and any pending proposal (KIP-497).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Isr {
    pub committed: Vec<NodeId>,
    pub pending: Option<(Proposal, Option<NodeId>)>,
}

impl Isr {
    /// Returns true if a proposal is pending, which blocks further proposals.
    pub fn is_in_flight(&self) -> bool {
        self.pending.is_some()
    }

    /// Returns true if `proposal` is the pending one.
    pub fn is_pending(&self, proposal: &Proposal) -> bool {
        self.pending.as_ref().is_some_and(|(pending, _)| pending == proposal)
    }

    /// Returns true if `id` is in the maximal ISR: the confirmed members plus any proposed addition.
    ///
    /// The controller may admit a member before the leader learns of it, so the high watermark must wait for
    /// that member. Proposed removals still count, because the proposal may fail.
    pub fn is_maximal_member(&self, id: NodeId) -> bool {
        self.committed.contains(&id) || self.joining() == Some(id)
    }

    /// The size of the maximal ISR.
    pub fn maximal_len(&self) -> usize {
        self.committed.len() + usize::from(self.joining().is_some())
    }

    /// The follower that the pending proposal adds.
    pub fn joining(&self) -> Option<NodeId> {
        self.pending.as_ref().and_then(|(_, joining)| *joining)
    }

    /// Adopts the ISR confirmed by the controller and clears any proposal. Returns the change, if any.
    pub fn commit(&mut self, isr: &[NodeId]) -> Option<IsrChange> {
        self.pending = None;
        let lost = self.committed.iter().any(|id| !isr.contains(id));
        let gained = isr.iter().any(|id| !self.committed.contains(id));
        if !lost && !gained {
            return None;
        }
        self.committed.clear();
        self.committed.extend_from_slice(isr);
        Some(if lost { IsrChange::Shrunk } else { IsrChange::Expanded })
    }

    /// Drops the pending proposal. Safe only if the controller definitely did not apply it.
    pub fn withdraw(&mut self) {
        self.pending = None;
    }
}

/// The direction of a confirmed ISR change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum IsrChange {
    Shrunk,
    Expanded,
}

/// Partition state that only the leader keeps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Leadership {
    tp: TopicIdPartition,
    behavior: Behavior,
    /// The log end offset at the start of the leader epoch. A follower below it may have diverged.
    pub epoch_start_offset: Offset,
    pub remotes: Vec<RemoteReplica>,
    pub isr: Isr,
    /// True if the partition is queued for the next ISR shrink check.
    pub listed_as_lagging: bool,
}

impl Leadership {
    pub fn new(tp: TopicIdPartition, behavior: Behavior) -> Leadership {
        Leadership {
            tp,
            behavior,
            epoch_start_offset: Offset::UNKNOWN,
            remotes: Vec::new(),
            isr: Isr { committed: Vec::new(), pending: None },
            listed_as_lagging: false,
        }
    }

    /// Updates the followers to match the replica assignment.
    pub fn assign(&mut self, me: NodeId, replicas: &[NodeId]) {
        self.remotes.retain(|remote| replicas.contains(&remote.id));
        for id in replicas {
            if *id != me && self.remote(*id).is_none() {
                self.remotes.push(RemoteReplica::new(*id));
            }
        }
    }

    /// Starts a leader epoch at `leader_end`. `new_leader` is true if this broker did not lead the previous
    /// epoch.
    pub fn begin_epoch(&mut self, leader_end: Offset, isr: &[NodeId], new_leader: bool, now: Time) {
        self.epoch_start_offset = leader_end;
        for remote in &mut self.remotes {
            remote.reset(now, leader_end, new_leader, isr.contains(&remote.id));
        }
    }

    pub fn remote(&mut self, id: NodeId) -> Option<&mut RemoteReplica> {
        self.remotes.iter_mut().find(|remote| remote.id == id)
    }

    /// `min.insync.replicas`, capped at the replica count.
    pub fn effective_min_isr(&self, min_insync_replicas: usize) -> usize {
        min_insync_replicas.min(self.remotes.len() + 1)
    }

    /// Returns true if the confirmed ISR is too small to commit records.
    pub fn is_under_min_isr(&self, min_insync_replicas: usize) -> bool {
        self.isr.committed.len() < self.effective_min_isr(min_insync_replicas)
    }

    /// Computes the high watermark: the lowest log end offset in the maximal ISR and among caught-up
    /// followers about to join it. Returns `None` while under min ISR.
    pub fn high_watermark(
        &self,
        leader_end: Offset,
        min_insync_replicas: usize,
        now: Time,
        max_lag: Span,
        metadata: &dyn MetadataCache,
    ) -> Option<Offset> {
        if self.is_under_min_isr(min_insync_replicas) {
            return None;
        }
        let mut high_watermark = leader_end;
        for remote in &self.remotes {
            if remote.log_end_offset < high_watermark
                && (self.isr.is_maximal_member(remote.id)
                    || (remote.is_caught_up(leader_end, now, max_lag)
                        && remote.is_eligible(metadata)
                        && (self.behavior.has(KafkaFault::FailedDiskStall)
                            || metadata.has_log(self.tp, remote.id))))
            {
                high_watermark = remote.log_end_offset;
            }
        }
        Some(high_watermark)
    }

    /// A follower outside the ISR that holds the high watermark back although its log directory is offline.
    #[inline]
    pub fn awaited_in_vain(
        &self,
        leader_end: Offset,
        now: Time,
        max_lag: Span,
        metadata: &dyn MetadataCache,
    ) -> Option<NodeId> {
        if !self.behavior.has(KafkaFault::FailedDiskStall) || self.isr.committed.len() > self.remotes.len() {
            return None;
        }
        let awaited = self.remotes.iter().filter(|remote| {
            remote.log_end_offset < leader_end
                && !self.isr.is_maximal_member(remote.id)
                && remote.is_caught_up(leader_end, now, max_lag)
                && remote.is_eligible(metadata)
        });
        awaited.map(|remote| remote.id).find(|id| !metadata.has_log(self.tp, *id))
    }

    /// Returns true if an ISR member is behind the log end and could fall out of sync over time.
    pub fn is_lagging(&self, leader_end: Offset) -> bool {
        self.remotes
            .iter()
            .any(|remote| remote.log_end_offset != leader_end && self.isr.committed.contains(&remote.id))
    }

    /// Proposes adding `id` to the ISR if it has reached both the high watermark and the start of the leader
    /// epoch.
    pub fn maybe_expand(
        &mut self,
        id: NodeId,
        high_watermark: Offset,
        leader_epoch: LeaderEpoch,
        partition_epoch: i32,
        metadata: &dyn MetadataCache,
    ) -> Option<Proposal> {
        if self.isr.is_in_flight() || self.isr.committed.contains(&id) {
            return None;
        }
        let Leadership { tp, epoch_start_offset, behavior, .. } = *self;
        let remote = self.remote(id)?;
        if remote.log_end_offset < high_watermark
            || (remote.log_end_offset < epoch_start_offset && !behavior.has_bug(KnownBug::EarlyIsrJoin))
            || !(remote.is_eligible(metadata) || behavior.has_bug(KnownBug::FencedJoinsIsr))
            || !metadata.has_log(tp, id)
        {
            return None;
        }
        let members = self.isr.committed.iter().copied().chain([id]);
        let proposal = Proposal { leader_epoch, partition_epoch, isr: self.with_epochs(members) };
        self.isr.pending = Some((proposal.clone(), Some(id)));
        Some(proposal)
    }

    /// Proposes removing the followers that have not caught up within `max_lag`.
    pub fn maybe_shrink(
        &mut self,
        me: NodeId,
        leader_end: Offset,
        leader_epoch: LeaderEpoch,
        partition_epoch: i32,
        now: Time,
        max_lag: Span,
    ) -> Option<Proposal> {
        if self.isr.is_in_flight() {
            return None;
        }
        let stays = |id: &NodeId| {
            *id == me
                || self
                    .remotes
                    .iter()
                    .any(|remote| remote.id == *id && remote.is_caught_up(leader_end, now, max_lag))
        };
        if self.isr.committed.iter().all(stays) {
            return None;
        }
        let isr = self.with_epochs(self.isr.committed.iter().copied().filter(stays));
        let proposal = Proposal { leader_epoch, partition_epoch, isr };
        self.isr.pending = Some((proposal.clone(), None));
        Some(proposal)
    }

    fn with_epochs(&self, members: impl Iterator<Item = NodeId>) -> Vec<(NodeId, i64)> {
        members
            .map(|id| {
                // A member that has not fetched yet has no epoch. That is safe: if it is gone, the controller
                // has removed it and will reject our stale partition epoch.
                let epoch = self.remotes.iter().find(|r| r.id == id).and_then(|r| r.broker_epoch);
                (id, epoch.unwrap_or(-1))
            })
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use trial_node::Endpoint;
    use trial_wire::{TopicName, Uuid};

    use super::*;
    use crate::replica::metadata::{PartitionState, RegisteredBroker};

    const TP: TopicIdPartition = TopicIdPartition { topic_id: Uuid::from_u128(7), partition: 0 };
    const ME: NodeId = NodeId(0);
    const B: NodeId = NodeId(1);
    const C: NodeId = NodeId(2);
    const MAX_LAG: Span = Span::from_secs(30);

    /// Brokers 0 to 2 at epoch 10. The ids select the broker that is fenced, is shutting down, and has a
    /// failed log directory.
    struct Brokers(Endpoint, NodeId, NodeId, NodeId);

    impl MetadataCache for Brokers {
        fn topic_id(&self, _: &TopicName) -> Option<Uuid> {
            None
        }
        fn topic_name(&self, _: Uuid) -> Option<&TopicName> {
            None
        }
        fn partition(&self, _: TopicIdPartition) -> Option<PartitionState<'_>> {
            None
        }
        fn broker(&self, id: NodeId) -> Option<RegisteredBroker<'_>> {
            Some(RegisteredBroker {
                epoch: 10,
                fenced: id == self.1,
                in_controlled_shutdown: id == self.2,
                endpoint: &self.0,
            })
        }
        fn has_log(&self, _: TopicIdPartition, replica: NodeId) -> bool {
            replica != self.3
        }
        fn topic_config(&self, _: Uuid) -> trial_metadata::config::TopicConfig {
            Default::default()
        }
    }

    fn brokers() -> Brokers {
        Brokers(Endpoint::new("", 0), NodeId::NONE, NodeId::NONE, NodeId::NONE)
    }

    fn secs(n: u64) -> Time {
        Time::ZERO + Span::from_secs(n)
    }

    /// A leader whose epoch began at offset 10 and time 100 s. No follower has fetched yet.
    fn leadership(isr: &[NodeId]) -> Leadership {
        let mut leadership = Leadership::new(TP, Behavior::default());
        leadership.assign(ME, &[ME, B, C]);
        leadership.isr.commit(isr);
        leadership.begin_epoch(Offset(10), isr, true, secs(100));
        leadership
    }

    fn fetched(leadership: &mut Leadership, id: NodeId, offset: i64, end: i64, epoch: i64, at: Time) {
        leadership.remote(id).unwrap().fetched(Offset(offset), Offset(0), Offset(end), epoch, at);
    }

    fn high_watermark(leadership: &Leadership, end: i64, min: usize, at: Time) -> Option<i64> {
        leadership.high_watermark(Offset(end), min, at, MAX_LAG, &brokers()).map(|offset| offset.0)
    }

    #[test]
    fn the_high_watermark_is_the_least_of_the_isr() {
        let mut l = leadership(&[ME, B, C]);
        fetched(&mut l, B, 14, 20, 10, secs(101));
        assert_eq!(high_watermark(&l, 20, 1, secs(101)), Some(-1), "C has not fetched");
        fetched(&mut l, C, 12, 20, 10, secs(101));
        assert_eq!(high_watermark(&l, 20, 1, secs(101)), Some(12));
        l.isr.commit(&[ME, B]);
        assert_eq!(high_watermark(&l, 20, 1, secs(131)), Some(14), "C is out and far behind");
        l.isr.commit(&[ME]);
        assert_eq!(high_watermark(&l, 20, 2, secs(131)), None, "fewer than min.insync.replicas");
        assert_eq!(high_watermark(&l, 20, 1, secs(131)), Some(20));
        let mut alone = leadership(&[ME]);
        alone.assign(ME, &[ME]);
        assert_eq!(
            high_watermark(&alone, 20, 2, secs(131)),
            Some(20),
            "min.insync.replicas above the replicas"
        );
    }

    #[test]
    fn the_high_watermark_waits_for_eligible_caught_up_followers() {
        let mut l = leadership(&[ME, B]);
        fetched(&mut l, B, 20, 20, 10, secs(101));
        fetched(&mut l, C, 15, 15, 10, secs(101));
        assert_eq!(high_watermark(&l, 20, 1, secs(131)), Some(15));
        let failed = Brokers(Endpoint::new("", 0), NodeId::NONE, NodeId::NONE, C);
        assert_eq!(l.high_watermark(Offset(20), 1, secs(131), MAX_LAG, &failed), Some(Offset(15)));
        assert_eq!(l.awaited_in_vain(Offset(20), secs(131), MAX_LAG, &failed), Some(C));
        assert_eq!(l.awaited_in_vain(Offset(20), secs(131), MAX_LAG, &brokers()), None);
        l.behavior = l.behavior.fixing([KafkaFault::FailedDiskStall]);
        let at = l.high_watermark(Offset(20), 1, secs(131), MAX_LAG, &failed);
        assert_eq!(at, Some(Offset(20)), "its log directory has failed");
        assert_eq!(high_watermark(&l, 20, 1, secs(132)), Some(20), "no longer caught up");
        fetched(&mut l, C, 15, 15, 9, secs(140));
        assert_eq!(high_watermark(&l, 20, 1, secs(140)), Some(20), "stale broker epoch");
    }

    #[test]
    fn a_follower_is_caught_up_as_of_the_last_time_it_asked_for_the_end() {
        let mut r = RemoteReplica::new(B);
        assert!(!r.is_caught_up(Offset(10), secs(0), MAX_LAG), "even at the start of time");
        r.fetched(Offset(5), Offset(0), Offset(10), 10, secs(1));
        assert!(!r.is_caught_up(Offset(10), secs(1), MAX_LAG));
        // The follower reaches the log end of one second ago, so it was caught up then, not now.
        r.fetched(Offset(10), Offset(0), Offset(20), 10, secs(2));
        assert!(r.is_caught_up(Offset(20), secs(31), MAX_LAG));
        assert!(!r.is_caught_up(Offset(20), secs(32), MAX_LAG));
        r.fetched(Offset(20), Offset(0), Offset(20), 10, secs(3));
        assert!(r.is_caught_up(Offset(21), secs(33), MAX_LAG));
        assert!(!r.is_caught_up(Offset(21), secs(34), MAX_LAG));
        assert!(r.is_caught_up(Offset(20), secs(1_000), MAX_LAG), "a follower at the log end is caught up");
    }

    #[test]
    fn a_follower_that_idled_at_the_end_was_caught_up_until_its_sessions_last_fetch() {
        let mut r = RemoteReplica::new(B);
        r.fetched(Offset(10), Offset(0), Offset(10), 10, secs(1));
        r.leader_appended(Offset(10), Some(secs(500)));
        assert!(r.is_caught_up(Offset(11), secs(530), MAX_LAG));
        assert!(!r.is_caught_up(Offset(11), secs(531), MAX_LAG));
        // Once the leader has appended, session activity no longer counts as being caught up.
        r.leader_appended(Offset(11), Some(secs(600)));
        assert!(!r.is_caught_up(Offset(12), secs(601), MAX_LAG));
    }

    #[test]
    fn joining_the_isr_requires_the_high_watermark_and_epoch_start() {
        let mut l = leadership(&[ME, B]);
        fetched(&mut l, C, 9, 20, 10, secs(101));
        let expand = |l: &mut Leadership, hw: i64, brokers: &Brokers| {
            l.maybe_expand(C, Offset(hw), LeaderEpoch(3), 7, brokers)
        };
        assert_eq!(expand(&mut l, 5, &brokers()), None, "below the epoch's start");
        fetched(&mut l, C, 12, 20, 10, secs(101));
        assert_eq!(expand(&mut l, 13, &brokers()), None, "below the high watermark");
        assert_eq!(
            expand(&mut l, 12, &Brokers(Endpoint::new("", 0), C, NodeId::NONE, NodeId::NONE)),
            None,
            "fenced"
        );
        assert_eq!(
            expand(&mut l, 12, &Brokers(Endpoint::new("", 0), NodeId::NONE, C, NodeId::NONE)),
            None,
            "leaving"
        );
        let isr = vec![(ME, -1), (B, -1), (C, 10)];
        let proposal = Proposal { leader_epoch: LeaderEpoch(3), partition_epoch: 7, isr };
        assert_eq!(expand(&mut l, 12, &brokers()), Some(proposal.clone()));
        assert!(l.isr.is_pending(&proposal));
        assert_eq!((l.isr.committed.len(), l.isr.maximal_len()), (2, 3));
        assert!(l.isr.is_maximal_member(C));
        assert_eq!(expand(&mut l, 12, &brokers()), None, "one at a time");
        l.isr.withdraw();
        assert!(!l.isr.is_maximal_member(C));
    }

    #[test]
    fn a_lagging_follower_counts_until_its_removal_is_confirmed() {
        let mut l = leadership(&[ME, B, C]);
        fetched(&mut l, B, 20, 20, 10, secs(110));
        let shrink = |l: &mut Leadership, at| l.maybe_shrink(ME, Offset(20), LeaderEpoch(3), 7, at, MAX_LAG);
        assert_eq!(shrink(&mut l, secs(130)), None, "C was in sync when the epoch began");
        let proposal = shrink(&mut l, secs(131)).unwrap();
        assert_eq!(proposal.isr, [(ME, -1), (B, 10)]);
        assert_eq!(high_watermark(&l, 20, 1, secs(131)), Some(-1));
        assert_eq!(l.isr.commit(&[ME, B]), Some(IsrChange::Shrunk));
        assert_eq!(high_watermark(&l, 20, 1, secs(131)), Some(20));
        assert_eq!(l.isr.commit(&[B, ME]), None);
        assert_eq!(l.isr.commit(&[ME, B, C]), Some(IsrChange::Expanded));
    }

    #[test]
    fn a_new_epoch_of_the_same_leader_keeps_the_followers_positions() {
        let mut l = leadership(&[ME, B, C]);
        fetched(&mut l, B, 15, 20, 10, secs(101));
        l.begin_epoch(Offset(20), &[ME, B], false, secs(200));
        assert_eq!(l.remote(B).unwrap().log_end_offset, Offset(15));
        assert!(l.remote(B).unwrap().is_caught_up(Offset(20), secs(230), MAX_LAG));
        assert!(!l.remote(C).unwrap().is_caught_up(Offset(20), secs(200), MAX_LAG));
        l.begin_epoch(Offset(20), &[ME, B], true, secs(300));
        assert_eq!(l.remote(B).unwrap().log_end_offset, Offset::UNKNOWN);
        assert_eq!(l.remote(B).unwrap().broker_epoch, None);
    }
}
