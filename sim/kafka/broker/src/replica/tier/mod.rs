//! Tiered storage (KIP-405): Kafka's `RemoteLogManager`, with its two plugins built in.
//!
//! Leaders `copy` closed segments to an object store, and `expire` them there. They record each step in the
//! `topic` `__remote_log_metadata`, and a broker knows remote `segments` only by replaying it. Consumers' fetches and
//! lookups below the local start become a remote `read`, as does a follower's start from the store.
//!
//! Each [`Job`] waits for one thing at a time: a write to that topic, or a request to the store.
//!
//! A broker never lists the store. A log's `log_start_offset` is its local start; clients see the
//! `earliest_offset`.
//!
//! - Uploads: In each round, a leader uploads the closed segments below the last stable offset. Each has a
//!   record in `__remote_log_metadata` before and after.
//! - Local retention: A segment goes once it is uploaded and beyond `local.retention.ms` or
//!   `local.retention.bytes`. Followers apply the same rule.
//! - Total retention: `retention.ms` and `retention.bytes` cover both tiers. The leader moves the earliest
//!   offset first, and then deletes from the store.
//! - Reads: A fetch reads one partition from the store, and waits up to `remote.fetch.max.wait.ms` (500).
//!   Consumers get nothing from a store that is slower than that.
//! - Busy readers: `remote.log.reader.threads` reads run at once, and `remote.log.reader.max.pending.tasks`
//!   wait. Further ones fail.
//! - Transactions: A remote read lists the aborted transactions, also those whose marker is in a later or a
//!   local segment.
//! - A follower that is far behind: It gets OFFSET_MOVED_TO_TIERED_STORAGE, takes leader epochs and producer
//!   state from the store, and starts at the leader's local start.
//! - ListOffsets: -2 is the earliest offset in either tier, -4 the earliest local one, and -5 the latest
//!   tiered one. Lookups by time search the store.
//! - Switching off: `remote.log.copy.disable=true` stops uploads. `remote.storage.enable=false` needs
//!   `remote.log.delete.on.disable=true`, and deletes the remote segments.
//! - Deletion: Deleting a topic deletes its remote segments. After DeleteRecords, those below the new start
//!   go in the next round.
//!
//! # Differences from Kafka
//!
//! These are deliberate. `docs/differences-from-kafka.md` has those that matter to users.
//!
//! - Remote indexes are cached in memory, and the oldest goes first. Kafka caches them on disk, so its cache survives a
//!   restart.
//! - `log-start-offset-checkpoint` holds the local start. The earliest offset is the start of the first leader epoch.
//! - A follower that starts from the store does not hold up other partitions. Kafka's fetcher thread waits for the
//!   store.
//! - Segments that overlap are counted once for `retention.bytes`, so a little more is kept after a change of leader.
//! - All partitions of a broker upload in the same round. Kafka times each one from the start of its leadership.

mod copy;
mod expire;
mod gauges;
mod objects;
mod read;
mod record;
mod search;
mod segments;
#[cfg(test)]
mod tests;
mod topic;

use std::collections::VecDeque;

use bytes::Bytes;
use trial_node::{NodeId, Offset, Span, Time, TopicIdPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::RequestKind;
use trial_wire::http::HttpRequest;

use super::partition::Partition;
use super::throttle::Throttle;
use super::timers::Timer;
use super::{ReplicaContext, ReplicaManager, ReplicaOutput, RequestId};
use crate::channel::ChannelPurpose;
use copy::Upload;
use expire::Deletion;
pub use gauges::{RemoteCounts, RemoteGauges};
use read::{IndexCache, Reads};
pub(super) use read::{Purpose, RemoteData};
use segments::RemoteSegments;
use topic::MetadataTopic;

/// The pause before work that a quota or a missing topic holds up is tried again.
const PAUSE: Span = Span::from_secs(1);

/// A piece of work that waits for the store or for `__remote_log_metadata`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Job {
    /// Uploads a segment of this partition.
    Upload(TopicIdPartition),
    /// Deletes remote segments of this partition.
    Deletion(TopicIdPartition),
    /// Reads from the store.
    Read(u64),
}

/// An action that only tiered storage asks of the broker.
#[derive(Clone, Debug, PartialEq)]
pub enum TierOutput {
    /// Ask the controller to create `__remote_log_metadata`.
    CreateTopic,
    /// Send a request about that topic to a broker, which may be this one, as a client would.
    ToBroker {
        /// The broker and the connection.
        to: (NodeId, ChannelPurpose),
        /// The id to pass to [`ReplicaManager::handle_response`].
        id: RequestId,
        /// The request, in its latest version.
        body: Box<RequestKind>,
    },
    /// Send a request to the object store, and pass the outcome to [`ReplicaManager::handle_store_response`].
    ToStore {
        /// The job that waits.
        job: Job,
        /// The request.
        request: HttpRequest,
    },
}

/// The state of tiered storage on one broker.
#[derive(Clone, Debug)]
pub(super) struct Tier {
    /// True if [`ReplicaManager::drive_tier`] may have something to do.
    pub is_woken: bool,
    topic: MetadataTopic,
    segments: SortedMap<TopicIdPartition, RemoteSegments>,
    uploads: Pool<Upload>,
    deletions: Pool<Deletion>,
    /// The partitions that were deleted or untiered under this leader, and may still have remote segments.
    purging: SortedSet<TopicIdPartition>,
    reads: Reads,
    indexes: IndexCache,
    pub copy_throttle: Throttle,
    pub fetch_throttle: Throttle,
    counts: SortedMap<trial_wire::Uuid, RemoteCounts>,
}

/// A thread pool whose tasks are partitions.
#[derive(Clone, Debug)]
struct Pool<T> {
    running: SortedMap<TopicIdPartition, T>,
    queue: VecDeque<TopicIdPartition>,
    queued: SortedSet<TopicIdPartition>,
}

impl<T> Pool<T> {
    fn new() -> Pool<T> {
        Pool { running: SortedMap::new(), queue: VecDeque::new(), queued: SortedSet::new() }
    }

    fn submit(&mut self, tp: TopicIdPartition) {
        if !self.running.contains_key(&tp) && self.queued.insert(tp) {
            self.queue.push_back(tp);
        }
    }

    /// Takes the next partition, if one of `threads` is free.
    fn next(&mut self, threads: usize) -> Option<TopicIdPartition> {
        let tp = (self.running.len() < threads).then(|| self.queue.pop_front())??;
        self.queued.remove(&tp);
        Some(tp)
    }
}

impl Tier {
    pub fn new() -> Tier {
        Tier {
            is_woken: false,
            topic: MetadataTopic::default(),
            segments: SortedMap::new(),
            uploads: Pool::new(),
            deletions: Pool::new(),
            purging: SortedSet::new(),
            reads: Reads::default(),
            indexes: IndexCache::default(),
            copy_throttle: Throttle::new(),
            fetch_throttle: Throttle::new(),
            counts: SortedMap::new(),
        }
    }

    /// The remote segments of a partition, once this broker has read their records.
    fn segments(&self, tp: TopicIdPartition) -> Option<&RemoteSegments> {
        self.topic.is_loaded(tp).then(|| self.segments.get(&tp).unwrap_or(RemoteSegments::EMPTY))
    }

    /// The offset up to which a replica may delete its local segments.
    pub fn uploaded_to(&self, partition: &Partition) -> Offset {
        let segments = self.segments(partition.id).filter(|_| !self.purging.contains(&partition.id));
        segments.map_or(partition.log.log_start_offset(), |segments| segments.uploaded_to(&partition.log))
    }

    /// Takes note of a tiered replica that is new here, or has a new role or config.
    pub fn watch(&mut self, partition: &Partition) {
        if partition.log.config().tiering.is_some() {
            self.stop_purging(partition.id);
            self.topic.want(partition.id);
            self.is_woken = true;
        }
    }

    /// Deletes all remote segments of a partition that was deleted or untiered, if this broker leads it.
    pub fn purge(&mut self, partition: &Partition) {
        if partition.log.config().tiering.is_some() && partition.is_leader() {
            self.purging.insert(partition.id);
            self.deletions.submit(partition.id);
            self.is_woken = true;
        }
    }

    /// Drops what is known of a deleted partition, once its last segment is gone.
    fn forget_if_empty(&mut self, tp: TopicIdPartition) {
        if self.segments.get(&tp).is_some_and(|segments| segments.all().len() == 0) {
            self.segments.remove(&tp);
            self.counts.remove(&tp.topic_id);
        }
    }

    fn counts(&mut self, tp: TopicIdPartition) -> &mut RemoteCounts {
        self.counts.entry(tp.topic_id).or_default()
    }
}

impl ReplicaManager {
    /// Handles the outcome of a [`TierOutput::ToStore`]: the body of the response, or `None` if it failed.
    pub fn handle_store_response(&mut self, ctx: &mut ReplicaContext<'_>, job: Job, body: Option<Bytes>) {
        match job {
            Job::Upload(tp) => self.upload_stored(ctx, tp, body.is_some()),
            Job::Deletion(tp) => self.object_deleted(ctx, tp, body.is_some()),
            Job::Read(id) => self.object_read(ctx, id, body),
        }
        self.tier.is_woken = true;
        self.settle(ctx);
    }

    /// Runs the periodic tasks of all tiered replicas.
    pub(super) fn run_tier_tasks(&mut self, now: Time) {
        self.schedule_all();
        self.timers.set(now + self.config.remote_task_interval, Timer::TierTasks);
    }

    /// Sends the requests that are due, and starts the jobs that have a thread.
    pub(super) fn drive_tier(&mut self, ctx: &mut ReplicaContext<'_>) {
        self.tier.is_woken = false;
        if !self.loaded || self.stopped || !self.config.remote_storage_system_enable {
            return;
        }
        let Some(topic_id) = self.metadata_topic(ctx) else { return };

        let exists = |partition| ctx.metadata.partition(TopicIdPartition { topic_id, partition }).is_some();
        for tp in self.tier.topic.subscribe(exists) {
            self.segments_changed(ctx, tp);
            self.schedule(tp);
        }
        while let Some(tp) = self.tier.deletions.next(self.config.remote_expiration_threads) {
            self.expire(ctx, tp);
        }
        while !self.is_copy_throttled(ctx.now.mono)
            && let Some(tp) = self.tier.uploads.next(self.config.remote_copier_threads)
        {
            self.start_upload(ctx, tp);
        }
        self.start_reads(ctx);
        self.drive_metadata_topic(ctx, topic_id);
    }

    fn schedule_all(&mut self) {
        let tiered = self.partitions.values().filter(|partition| partition.log.config().tiering.is_some());
        for tp in
            Vec::from_iter(tiered.map(|partition| partition.id).chain(self.tier.purging.iter().copied()))
        {
            self.schedule(tp);
        }
    }

    fn schedule(&mut self, tp: TopicIdPartition) {
        if self.partitions.get(&tp).is_some_and(|it| it.is_leader()) || self.tier.purging.contains(&tp) {
            self.tier.uploads.submit(tp);
            self.tier.deletions.submit(tp);
            self.tier.is_woken = true;
        }
    }

    /// Brings a replica into line with its remote segments.
    fn segments_changed(&mut self, ctx: &mut ReplicaContext<'_>, tp: TopicIdPartition) {
        let tiered =
            self.partitions.get_mut(&tp).filter(|partition| partition.log.config().tiering.is_some());
        let Some((partition, segments)) = tiered.zip(self.tier.segments(tp)) else { return };

        let uploaded_to = self.tier.uploaded_to(partition);
        if uploaded_to > partition.log.earliest_offset() {
            partition.last_tiered = uploaded_to + -1;
        }
        if let Some(start) = segments.start_after_deletions(&partition.log) {
            self.advance_earliest(ctx, tp, start);
        }
    }

    /// Continues a job whose record has been read back.
    fn record_written(&mut self, ctx: &mut ReplicaContext<'_>, job: Job) {
        match job {
            Job::Upload(tp) => self.upload_recorded(ctx, tp),
            Job::Deletion(tp) => self.deletion_recorded(ctx, tp),
            Job::Read(_) => unreachable!("reads write no records"),
        }
    }

    fn is_copy_throttled(&mut self, now: Time) -> bool {
        let is_throttled = !self.tier.uploads.queue.is_empty() && self.tier.copy_throttle.is_exceeded(now);
        if is_throttled {
            self.wake_tier_after(now, PAUSE);
        }
        is_throttled
    }

    /// Sets a timer for the next multiple of `pause`, so that all who wait share one.
    fn wake_tier_after(&mut self, now: Time, pause: Span) -> Time {
        let at = self.next_tick(now, pause);
        self.timers.set(at, Timer::WakeTier);
        at
    }

    fn tier_output(&mut self, output: TierOutput) {
        self.after.outputs.push_back(ReplicaOutput::Tier(Box::new(output)));
    }

    fn ask_store(&mut self, job: Job, request: HttpRequest) {
        self.tier_output(TierOutput::ToStore { job, request });
    }
}
