//! Starts a follower from the object store, once its leader has answered OFFSET_MOVED_TO_TIERED_STORAGE.
//!
//! The follower asks for the leader's local start and for the epoch of the record before that. The remote segment
//! with that record has the leader epochs and the producer state, and the follower's log goes on from its end.

use trial_log::RemoteIndexes;
use trial_node::{LeaderEpoch, NodeId, Offset, Time, TopicIdPartition, TopicPartition, TraceEvent};
use trial_wire::messages::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use trial_wire::messages::{BrokerId, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse};
use trial_wire::{RequestKind, TopicName};

use super::{Fetcher, Phase};
use crate::replica::tier::Purpose;
use crate::replica::{ReplicaContext, ReplicaManager};

/// The leader's local log start offset, and the epoch there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct LocalStart {
    pub offset: Offset,
    pub epoch: LeaderEpoch,
}

/// A partition that needs to know where the epoch before that of the local start ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct EpochLookup {
    pub tp: TopicIdPartition,
    leader_epoch: LeaderEpoch,
    start: LocalStart,
}

impl EpochLookup {
    pub fn request(self, me: NodeId, topic: &TopicName) -> RequestKind {
        let wanted = OffsetForLeaderPartition::default()
            .with_partition(self.tp.partition)
            .with_current_leader_epoch(self.leader_epoch.0)
            .with_leader_epoch(self.start.epoch.0 - 1);
        let topic = OffsetForLeaderTopic::default().with_topic(topic.clone()).with_partitions(vec![wanted]);
        OffsetForLeaderEpochRequest::default().with_replica_id(BrokerId(me.0)).with_topics(vec![topic]).into()
    }
}

impl Fetcher {
    pub(super) fn next_epoch_lookup(&self) -> Option<EpochLookup> {
        if self.active == self.partitions.len() {
            return None;
        }
        self.partitions.iter().find_map(|(tp, slot)| match self.partitions[slot].phase {
            Phase::Moved(start) => {
                Some(EpochLookup { tp, leader_epoch: self.partitions[slot].leader_epoch, start })
            }
            _ => None,
        })
    }

    fn is_in(&self, tp: TopicIdPartition, leader_epoch: LeaderEpoch, phase: Phase) -> bool {
        let fetching = self.partitions.find(tp).map(|slot| &self.partitions[slot]);
        fetching.is_some_and(|fetching| (fetching.leader_epoch, fetching.phase) == (leader_epoch, phase))
    }
}

impl ReplicaManager {
    pub(super) fn local_start_found(
        &mut self,
        now: Time,
        (leader, leader_epoch): (NodeId, LeaderEpoch),
        tp: TopicIdPartition,
        start: LocalStart,
    ) {
        match self.fetchers.get_mut(&leader) {
            Some(fetcher) if start.epoch.0 > 0 => fetcher.set_phase(tp, Phase::Moved(start)),
            _ => self.restore(now, leader, EpochLookup { tp, leader_epoch, start }, start.epoch),
        }
    }

    pub(super) fn handle_epoch_lookup(
        &mut self,
        now: Time,
        leader: NodeId,
        lookup: EpochLookup,
        response: &OffsetForLeaderEpochResponse,
    ) {
        let EpochLookup { tp, leader_epoch, start } = lookup;
        if !self.fetchers.get(&leader).is_some_and(|it| it.is_in(tp, leader_epoch, Phase::Moved(start))) {
            return;
        }
        match response.topics.first().and_then(|topic| topic.partitions.first()) {
            Some(end) if end.error_code == 0 => {
                let is_earlier = end.end_offset >= start.offset.0;
                self.restore(
                    now,
                    leader,
                    lookup,
                    if is_earlier { LeaderEpoch(end.leader_epoch) } else { start.epoch },
                );
            }
            _ => self.delay(now, leader, tp),
        }
    }

    /// Fetches the indexes of the segment that has a record of `epoch` just before the local start.
    fn restore(&mut self, now: Time, leader: NodeId, lookup: EpochLookup, epoch: LeaderEpoch) {
        let EpochLookup { tp, leader_epoch, start } = lookup;
        let started =
            self.read_remote(now, (tp, start.offset + -1), Purpose::Restore { leader, leader_epoch, epoch });
        match self.fetchers.get_mut(&leader) {
            Some(fetcher) if started.is_ok() => fetcher.set_phase(tp, Phase::Restoring),
            _ => self.delay(now, leader, tp),
        }
    }

    /// Replaces the log with an empty one after a remote segment. Without one, it starts over after a backoff.
    pub(in crate::replica) fn start_from_store(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        (leader, leader_epoch): (NodeId, LeaderEpoch),
        tp: TopicIdPartition,
        segment: Option<(Offset, &RemoteIndexes)>,
    ) {
        let fetcher =
            self.fetchers.get_mut(&leader).filter(|it| it.is_in(tp, leader_epoch, Phase::Restoring));
        let Some((fetcher, partition)) = fetcher.zip(self.partitions.get_mut(&tp)) else { return };
        let Some((to, indexes)) = segment.filter(|_| partition.log.config().tiering.is_some()) else {
            return self.delay(ctx.now.mono, leader, tp);
        };

        let log = &mut partition.log;
        let (from, high_watermark, recovery_point) =
            (log.log_end_offset(), log.high_watermark(), log.recovery_point());
        if let Err(error) = log.start_after_remote(ctx.disk, to, indexes) {
            return self.after.directory_failed(partition.directory, error);
        }
        let checkpoints = &mut self.directories[partition.directory].checkpoints;
        checkpoints.recovery_point_moved(recovery_point, to);
        checkpoints.log_start_moved();
        self.tier.watch(partition);

        let name = TopicPartition { topic: partition.topic.clone(), partition: tp.partition };
        self.after.trace(TraceEvent::FollowerStartedFromStore { tp: name, from, to });
        fetcher.set_phase(tp, Phase::Fetching);
        self.log_replaced(ctx.now.mono, tp, high_watermark);
        self.reposition(leader, tp);
        self.after.fetchers.push(leader);
    }
}
