//! The replica manager's timers: periodic tasks, retries and request timeouts.

mod inspect;

use trial_node::{Decision, NodeId, Span, Time, TopicIdPartition};
use trial_sorted::Sort;

use super::verification::VerificationId;
use super::{ReplicaContext, ReplicaManager};

/// A scheduled task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Timer {
    /// Shrink ISRs whose followers have lagged too long. Runs only while a follower is behind.
    CheckIsr,
    /// Write the high watermarks. Runs only when one has moved.
    CheckpointHighWatermarks,
    /// Flush rolled segments and write the recovery points. Runs only when something was appended.
    CheckpointRecoveryPoints,
    /// Retry a failed AlterPartition request.
    AlterPartition,
    /// Retry a failed AllocateProducerIds request.
    AllocateProducerIds,
    /// Retry failed directory assignments.
    AssignReplicasToDirs,
    /// Resume a fetcher whose leader was unreachable.
    Fetcher(NodeId),
    /// Resume fetching a partition after its backoff.
    FetchedPartition(NodeId, TopicIdPartition),
    /// Retry a verification after CONCURRENT_TRANSACTIONS.
    Verify(VerificationId),
    /// Expire idle producers.
    ExpireProducers,
    /// Compact the logs that have grown enough.
    CleanLogs,
    /// Enforce time and size retention.
    DeleteOldSegments,
    /// Write a directory's log start offsets. Runs only after DeleteRecords.
    CheckpointLogStarts(usize),
    /// Upload closed segments, and delete expired remote ones.
    TierTasks,
    /// Resume the work of tiered storage after a backoff.
    WakeTier,
    /// Time out a ListOffsets request that waits for the object store.
    RemoteLookup(u64),
}

impl ReplicaManager {
    /// The next timer deadline. O(1).
    pub fn poll_timeout(&self) -> Option<Time> {
        // This is the most frequent call, so it avoids iterators.
        let never = |at: Option<Time>| at.unwrap_or(Time::MAX);
        let at = never(self.timers.next())
            .min(never(self.fetch_waits.next()))
            .min(never(self.produces.next_deadline()))
            .min(never(self.commits.next_deadline()))
            .min(never(self.deletions.next_deadline()));
        (at != Time::MAX).then_some(at)
    }

    /// Fires expired timers and times out delayed operations.
    pub fn handle_timeout(&mut self, ctx: &mut ReplicaContext<'_>) {
        let now = ctx.now.mono;
        while let Some(timer) = self.timers.pop(now) {
            match timer {
                Timer::CheckIsr => self.check_isr(ctx),
                Timer::CheckpointHighWatermarks => self.checkpoint_high_watermarks(ctx),
                Timer::CheckpointRecoveryPoints => self.checkpoint_recovery_points(ctx),
                Timer::CheckpointLogStarts(directory) => {
                    self.directories[directory].checkpoints.hasten_log_starts()
                }
                Timer::AlterPartition => self.alter_partition.backed_off(),
                Timer::AllocateProducerIds => self.request_producer_ids(),
                Timer::AssignReplicasToDirs => self.assignments.backed_off(),
                Timer::Fetcher(leader) => self.fetcher_backed_off(leader),
                Timer::Verify(id) => self.verify_again(ctx, id),
                Timer::ExpireProducers => self.expire_producers(ctx),
                Timer::CleanLogs => self.clean_logs(ctx),
                Timer::DeleteOldSegments => self.delete_old_segments(ctx),
                Timer::TierTasks => self.run_tier_tasks(now),
                Timer::WakeTier => self.tier.is_woken = true,
                Timer::RemoteLookup(request) => self.answer_lookup(request),
                Timer::FetchedPartition(leader, tp) => self.fetched_partition_backed_off(leader, tp, now),
            }
        }

        while let Some(delayed) = self.produces.pop_expired(now) {
            self.expire_produce(ctx, delayed);
        }
        while let Some(wait) = self.commits.pop_expired(now) {
            self.expire_commit(wait);
        }
        while let Some(delayed) = self.deletions.pop_expired(now) {
            self.expire_deletion(delayed);
        }
        while let Some(key) = self.fetch_waits.pop(now) {
            self.complete_fetch(ctx, key, true);
        }

        self.settle(ctx);
    }

    /// The next instant after `now` that is a multiple of `interval` after the start.
    pub(super) fn next_tick(&self, now: Time, interval: Span) -> Time {
        let interval = if interval.0 == 0 { Span::from_millis(1) } else { interval };
        let ticks = now.since(self.started).0 / interval.0 + 1;
        self.started + interval.times(ticks)
    }

    /// Queues a partition for the next ISR check if one of its ISR members is behind.
    pub(super) fn watch_lag(&mut self, now: Time, tp: TopicIdPartition) {
        if self.partitions.get_mut(&tp).is_some_and(|it| it.begins_to_lag()) {
            self.list_as_lagging(now, tp);
        }
    }

    /// Queues a partition for which [`Partition::begins_to_lag`] returned true.
    pub(super) fn list_as_lagging(&mut self, now: Time, tp: TopicIdPartition) {
        if self.lagging.is_empty() {
            // As in Kafka, check at half the maximum lag, so a follower is removed within 1.5 times that lag.
            let at = self.next_tick(now, Span(self.config.replica_lag_time_max.0 / 2));
            self.timers.set(at, Timer::CheckIsr);
        }
        self.lagging.push(tp);
    }

    fn check_isr(&mut self, ctx: &mut ReplicaContext<'_>) {
        let partition_ctx = self.partition_context(ctx);
        let mut lagging = std::mem::take(&mut self.lagging);
        // A partition is listed twice if leadership was lost and regained since the last check.
        lagging.stable_sort();
        lagging.dedup();
        lagging.retain(|tp| {
            let Some(partition) = self.partitions.get_mut(tp) else { return false };
            if let Some(proposal) = partition.maybe_shrink_isr(partition_ctx) {
                let lag_max = self.config.replica_lag_time_max;
                for decision in Decision::timed_out("replica.lag.time.max.ms", lag_max, partition_ctx.now) {
                    self.after.decided(partition, decision.at_least(self.config.replica_fetch_wait_max));
                }
                self.alter_partition.submit(*tp, proposal, partition);
            }
            let end = partition.log.log_end_offset();
            let Some(leadership) = partition.leadership() else { return false };
            leadership.listed_as_lagging = leadership.is_lagging(end);
            leadership.listed_as_lagging
        });
        self.lagging = lagging;
        if !self.lagging.is_empty() {
            let at = self.next_tick(ctx.now.mono, Span(self.config.replica_lag_time_max.0 / 2));
            self.timers.set(at, Timer::CheckIsr);
        }
    }
}
