//! Manages this broker's partition replicas: serves produce and fetch requests, maintains the ISR and fetches
//! from other leaders.
//!
//! To drive a [`ReplicaManager`], call:
//! - [`ReplicaManager::open`] at startup, and [`ReplicaManager::set_broker_epoch`] after each registration.
//! - [`ReplicaManager::apply`] after each metadata change.
//! - `handle_*` for each client or follower request. The response is a [`ReplicaOutput`] with the same [`Token`],
//!   and may be delayed.
//! - [`ReplicaManager::handle_response`] with the outcome of each [`ReplicaOutput::ToBroker`] and
//!   [`ReplicaOutput::ToController`].
//! - [`ReplicaManager::handle_store_response`] with the outcome of each [`TierOutput::ToStore`].
//! - [`ReplicaManager::append_own`], [`ReplicaManager::await_committed`], [`ReplicaManager::read_local`] and
//!   [`ReplicaManager::verify_own`] on behalf of coordinators, which start and stop on
//!   [`ReplicaOutput::Leadership`].
//! - [`ReplicaManager::read_shared`] and its neighbors on behalf of share partitions.
//! - [`ReplicaManager::append_marker`] for each marker in a WriteTxnMarkers request.
//! - [`ReplicaManager::handle_verification`] with the result of each [`ReplicaOutput::VerifyTransaction`].
//! - [`ReplicaManager::handle_timeout`] at or after [`ReplicaManager::poll_timeout`].
//! - [`ReplicaManager::poll_output`] after any of the above, until it returns `None`.
//! - [`ReplicaManager::shutdown`] once the broker has given up leadership and is about to stop.
//!
//! # Differences from Kafka
//!
//! These are deliberate. `docs/differences-from-kafka.md` has those that matter to users.
//!
//! - Replicas load only after the broker has caught up on metadata. Kafka loads them from the first image it publishes,
//!   which reaches the high watermark known at that time.
//! - A leader that skipped a leader epoch forgets its followers' progress, because another broker may have led in
//!   between.
//! - A Fetch may return less of a partition than it could. It stops at the end of a contiguous page cache chunk if it
//!   already has 256 KiB (or `fetch.min.bytes`, if larger). Kafka does this at the end of a segment.

mod activity;
mod alter_partition;
mod apply;
mod assignments;
mod checkpoints;
mod clock;
mod committed;
mod decisions;
mod delete_records;
mod directories;
mod fetch;
mod fetch_session;
mod fetcher;
pub mod inspect;
mod isr;
mod list_offsets;
mod local;
mod log_times;
pub mod metadata;
mod partition;
mod produce;
mod producer_ids;
mod purgatory;
mod read_replica;
mod reasons;
mod record_errors;
mod retention;
mod shared;
mod slots;
#[cfg(test)]
mod tests;
mod throttle;
mod tier;
mod timers;
mod transactions;
mod verification;
mod views;

use std::collections::VecDeque;

use trial_metadata::BrokerConfig;
use trial_node::view::ReplicaView;
use trial_node::{
    Deadlines, Decision, Disk, DiskError, KafkaFault, LeaderEpoch, NodeId, Now, PartitionMap, ProducerEpoch,
    ProducerId, Reason, Rng, Time, TopicIdPartition, TopicPartition, TraceEvent,
};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{ErrorCode, RequestKind, ResponseKind, StrBytes, Uuid};

use crate::Token;

use alter_partition::AlterPartitionQueue;
use assignments::Assignments;
use checkpoints::CheckpointsDue;
use clock::ClockWitnesses;
use committed::CommitWait;
use delete_records::DelayedDeleteRecords;
use directories::Directory;
use fetch::{PartitionRead, RemoteFetch};
use fetch_session::{FetchKey, FetchSessions};
use fetcher::Fetcher;
use list_offsets::DelayedLookup;
use partition::{Partition, PartitionContext, ReadBound};
use produce::DelayedProduce;
use producer_ids::ProducerIds;
use purgatory::Purgatory;
use throttle::Throttle;
use tier::Tier;
use timers::Timer;
use verification::Verifications;

pub use committed::Waiter;
pub(crate) use directories::as_disk_error;
pub use directories::{DirectoryView, FoundDirectory, LogDirectory};
pub use local::LogBounds;
pub use log_times::LogTimes;
pub use metadata::{MetadataCache, PartitionState, RegisteredBroker};
pub use reasons::{PartitionReason, why_unverified};
pub use shared::{ShareOutput, SharedRead, SharedRecords, StartAt};
pub use tier::{Job, RemoteCounts, RemoteGauges, TierOutput};
pub use transactions::TransactionMarker;
pub use verification::inspect::{TransactionsView, UnverifiedWrite};
pub use verification::{TransactionSupport, VerificationId};

/// Identifies a request sent by the replica manager.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestId(pub u64);

/// The reason an outbound request got no response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestFailure {
    /// The connection failed or was lost, or the destination is unknown.
    Disconnected,
    /// The request timed out and the caller closed the connection.
    TimedOut,
}

/// An action for the broker to execute, in order. Outputs are moved on every request, so large, rare payloads
/// are boxed.
#[derive(Clone, Debug, PartialEq)]
pub enum ReplicaOutput {
    /// Answer a request.
    Respond {
        /// The request.
        token: Token,
        /// The response, in the request's version.
        body: Box<ResponseKind>,
    },
    /// Complete a Produce request with `acks=0`, which has no response.
    NoResponse {
        /// The request.
        token: Token,
        /// True on failure. Kafka then closes the connection, the only way to tell the client.
        close: bool,
    },
    /// Send a request to another broker's inter-broker listener. There is at most one in flight per broker.
    ToBroker {
        /// The broker.
        node: NodeId,
        /// The id to pass to [`ReplicaManager::handle_response`].
        id: RequestId,
        /// The API version.
        version: i16,
        /// The request.
        body: Box<RequestKind>,
    },
    /// Send a request to the active controller.
    ToController {
        /// The id to pass to [`ReplicaManager::handle_response`].
        id: RequestId,
        /// The API version.
        version: i16,
        /// The request.
        body: Box<RequestKind>,
    },
    /// This broker became leader in a new epoch, or lost leadership. Even if two epochs are reported back to
    /// back, another broker may have led in between.
    Leadership {
        /// The partition.
        tp: TopicIdPartition,
        /// The new leader epoch, or `None` if this broker no longer leads.
        leader_epoch: Option<LeaderEpoch>,
    },
    /// The result of [`ReplicaManager::await_committed`].
    Committed {
        /// The caller's id for the wait.
        waiter: Waiter,
        /// NOT_LEADER_OR_FOLLOWER if leadership was lost, REQUEST_TIMED_OUT on timeout, or
        /// NOT_ENOUGH_REPLICAS_AFTER_APPEND if fewer than `min.insync.replicas` have the records.
        result: Result<(), ErrorCode>,
    },
    /// Send AddPartitionsToTxn to check that partitions belong to the producer's open transaction (KIP-890).
    /// The result must always be passed to [`ReplicaManager::handle_verification`].
    VerifyTransaction {
        /// Identifies the verification.
        id: VerificationId,
        /// The transactional id.
        transactional_id: StrBytes,
        /// The producer id.
        producer_id: ProducerId,
        /// The producer's epoch.
        producer_epoch: ProducerEpoch,
        /// The partitions, without duplicates.
        partitions: Vec<TopicPartition>,
        /// True to add the partitions (transaction version 2), false to only verify them.
        add: bool,
    },
    /// The result of [`ReplicaManager::verify_own`].
    Verified {
        /// The caller's id for the verification.
        waiter: Waiter,
        /// `Ok` if [`ReplicaManager::append_own`] may start the transaction, otherwise the error for the
        /// client.
        result: Result<(), ErrorCode>,
    },
    /// Record a trace event.
    Trace(Box<TraceEvent>),
    /// Do something for tiered storage.
    Tier(Box<TierOutput>),
    /// Tell the share partitions something.
    Share(Box<ShareOutput>),
    /// A log directory failed and its replicas are offline. Report the id to the controller (KIP-858), or
    /// halt if the directory holds the metadata log.
    DirectoryFailed {
        /// The path on the node's disk.
        path: String,
        /// The directory id.
        id: Uuid,
        /// The first error.
        error: Box<DiskError>,
    },
}

/// Broker state that the replica manager borrows for one call.
pub struct ReplicaContext<'a> {
    /// The current monotonic and wall-clock time.
    pub now: Now,
    /// The broker's disk.
    pub disk: &'a mut dyn Disk,
    /// The broker's random stream.
    pub rng: &'a mut Rng,
    /// The cluster's metadata as the broker knows it.
    pub metadata: &'a dyn MetadataCache,
}

/// Metadata changes that affect replication.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MetadataChanges {
    /// Partitions that were created or changed, whether or not this broker hosts them.
    pub partitions: Vec<TopicIdPartition>,
    /// Topics that were deleted.
    pub deleted_topics: Vec<Uuid>,
    /// Topics whose configuration changed; every hosted topic if the cluster's or this broker's did.
    pub configured_topics: Vec<Uuid>,
}

/// Owns this broker's replicas. The module docs explain how to drive it.
#[derive(Clone, Debug)]
pub struct ReplicaManager {
    node_id: NodeId,
    config: BrokerConfig,
    broker_epoch: i64,
    /// Boxed because they are large, and the map keeps spare room.
    partitions: PartitionMap<Box<Partition>>,
    /// The config of the log that was opened or changed last. The next log nearly always has the same.
    recent_log_config: Option<std::sync::Arc<trial_log::LogConfig>>,
    activity: activity::Activity,
    sessions: FetchSessions,
    fetch_waits: Deadlines<FetchKey>,
    produces: Purgatory<TopicIdPartition, DelayedProduce>,
    commits: Purgatory<TopicIdPartition, CommitWait>,
    deletions: Purgatory<TopicIdPartition, DelayedDeleteRecords>,
    verifications: Verifications,
    fetchers: SortedMap<NodeId, Fetcher>,
    alter_partition: AlterPartitionQueue,
    producer_ids: ProducerIds,
    /// Outbound requests awaiting a response.
    requests: Vec<(RequestId, RequestPurpose)>,
    last_request: u64,
    /// Partitions with a lagging ISR member, queued for the next shrink check.
    lagging: Vec<TopicIdPartition>,
    directories: Vec<Directory>,
    /// The partitions whose replica is, or may be, in a directory that is offline.
    offline: SortedSet<TopicIdPartition>,
    /// Leader replicas that changed and then went offline in this step. Kept so that observers can see the
    /// change.
    lost: Vec<Partition>,
    /// True once all existing replicas are loaded. Any replica added later is new to this broker.
    loaded: bool,
    assignments: Assignments,
    checkpoints_due: CheckpointsDue,
    timers: Deadlines<Timer>,
    started: Time,
    clock: ClockWitnesses,
    after: PendingWork,
    /// Rate limits for throttled replicas.
    leader_throttle: Throttle,
    follower_throttle: Throttle,
    tier: Tier,
    /// The fetches and ListOffsets requests that wait for the object store.
    remote_fetches: SortedMap<FetchKey, RemoteFetch>,
    remote_lookups: SortedMap<u64, DelayedLookup>,
    last_lookup: u64,
    /// All logs are closed.
    stopped: bool,
    /// A scratch buffer, reused to avoid allocations.
    reads: Vec<PartitionRead>,
}

/// The purpose of an outbound request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RequestPurpose {
    Fetcher(NodeId),
    AlterPartition,
    AllocateProducerIds,
    AssignReplicasToDirs,
    /// A write to `__remote_log_metadata`.
    SegmentWrite(Job),
    /// A read of that topic from this leader.
    SegmentRead(NodeId),
}

/// Work deferred to the end of a step, so that a multi-partition request is checked once instead of once per
/// partition.
#[derive(Clone, Debug, Default)]
struct PendingWork {
    outputs: VecDeque<ReplicaOutput>,
    decisions: Vec<Decision>,
    reasons: Vec<PartitionReason>,
    /// The reason for which the last append of a coordinator failed.
    own_reason: Option<Box<Reason>>,
    /// Replicas that observers must recheck.
    changed: Vec<TopicIdPartition>,
    /// Incremented whenever `changed` is cleared. Replicas in the list are stamped with this value.
    generation: u64,
    /// Replicas that changed since the last periodic task. Unlike the other lists, it outlasts the step.
    touched: SortedSet<TopicIdPartition>,
    /// Partitions whose delayed produces, commit waits and deletions need rechecking.
    acknowledged: Vec<TopicIdPartition>,
    /// Delayed fetches that may now complete.
    woken: Vec<FetchKey>,
    /// Fetchers that may have something to send.
    fetchers: Vec<NodeId>,
    /// Directories that had a disk error.
    failed: Vec<(usize, DiskError)>,
    /// The faults of Kafka that this process has reported.
    reported: SortedSet<(KafkaFault, TopicIdPartition)>,
}

/// Flags for the parts of a replica that changed.
#[derive(Clone, Copy, Debug, Default)]
struct ChangeFlags {
    /// The log end offset moved.
    log_end: bool,
    /// The high watermark, last stable offset or log start offset moved.
    high_watermark: bool,
    /// The role or leader epoch changed.
    role: bool,
    /// The ISR changed. A removed follower must be rechecked on its next fetch.
    isr: bool,
}

impl PendingWork {
    /// Notifies observers, purgatories and fetch sessions that a replica changed.
    fn note(&mut self, partition: &mut Partition, sessions: &mut FetchSessions, flags: ChangeFlags) {
        self.touch(partition);
        if partition.changed_in != self.generation {
            partition.changed_in = self.generation;
            self.changed.push(partition.id);
        }
        if flags.high_watermark || flags.role {
            self.acknowledged.push(partition.id);
        }
        let last_stable_offset = partition.log.last_stable_offset();
        let stable_moved = partition.noted_last_stable_offset != last_stable_offset;
        partition.noted_last_stable_offset = last_stable_offset;
        if (flags.high_watermark || stable_moved) && std::mem::take(&mut partition.wakes_shares) {
            self.outputs.push_back(ReplicaOutput::Share(Box::new(ShareOutput::Readable(partition.id))));
        }
        for watcher in &partition.watchers {
            let readable = match watcher.bound {
                ReadBound::LogEnd => flags.log_end,
                ReadBound::HighWatermark => flags.high_watermark,
                ReadBound::LastStableOffset => stable_moved,
            };
            let concerned = readable || flags.role || flags.high_watermark;
            if (concerned || (flags.isr && watcher.bound == ReadBound::LogEnd))
                && let Some(session) = sessions.get_mut(watcher.key)
            {
                session.enqueue(watcher.slot);
                if (readable || flags.role) && session.waiting.is_some() {
                    self.woken.push(watcher.key);
                }
            }
        }
    }

    #[inline]
    fn respond(&mut self, token: Token, body: ResponseKind) {
        self.outputs.push_back(ReplicaOutput::Respond { token, body: Box::new(body) });
    }

    /// Reports a fault of Kafka, once per partition.
    fn met(&mut self, fault: KafkaFault, partition: &Partition, what: impl FnOnce() -> String) {
        if self.reported.insert((fault, partition.id)) {
            let tp = TopicPartition { topic: partition.topic.clone(), partition: partition.id.partition };
            self.trace(fault.met(Some(tp), what()));
        }
    }

    fn trace(&mut self, event: TraceEvent) {
        self.outputs.push_back(ReplicaOutput::Trace(Box::new(event)));
    }
}

impl ReplicaManager {
    /// Reads each directory's checkpoints and lists its partition folders. Logs are recovered later, once the
    /// metadata assigns them to this broker. An unreadable directory starts offline and emits
    /// [`ReplicaOutput::DirectoryFailed`].
    pub fn open(
        node_id: NodeId,
        config: BrokerConfig,
        disk: &mut dyn Disk,
        directories: Vec<LogDirectory>,
        now: Now,
    ) -> ReplicaManager {
        let mut timers = Deadlines::default();
        timers.set(now.mono + config.producer_id_expiration_check_interval, Timer::ExpireProducers);
        if config.log_cleaner_enable {
            timers.set(now.mono + config.log_cleaner_backoff, Timer::CleanLogs);
        }
        timers.set(now.mono + config.log_retention_check_interval, Timer::DeleteOldSegments);
        if config.remote_storage_system_enable {
            timers.set(now.mono + config.remote_task_interval, Timer::TierTasks);
        }

        let mut replicas = ReplicaManager {
            sessions: FetchSessions::new(config.max_incremental_fetch_session_cache_slots),
            node_id,
            config,
            broker_epoch: -1,
            partitions: PartitionMap::default(),
            recent_log_config: None,
            activity: activity::Activity::default(),
            fetch_waits: Deadlines::default(),
            produces: Purgatory::new(),
            commits: Purgatory::new(),
            deletions: Purgatory::new(),
            verifications: Verifications::default(),
            fetchers: SortedMap::new(),
            alter_partition: AlterPartitionQueue::default(),
            producer_ids: ProducerIds::default(),
            requests: Vec::new(),
            last_request: 0,
            lagging: Vec::new(),
            directories: Vec::new(),
            offline: SortedSet::new(),
            lost: Vec::new(),
            loaded: false,
            assignments: Assignments::default(),
            checkpoints_due: CheckpointsDue::default(),
            timers,
            started: now.mono,
            clock: ClockWitnesses::new(now),
            after: PendingWork::default(),
            leader_throttle: Throttle::new(),
            follower_throttle: Throttle::new(),
            tier: Tier::new(),
            remote_fetches: SortedMap::new(),
            remote_lookups: SortedMap::new(),
            last_lookup: 0,
            stopped: false,
            reads: Vec::new(),
        };

        for directory in directories {
            let (directory, failed) = Directory::open(disk, directory);
            if let Some(error) = failed {
                replicas.after.directory_is_offline(&directory, error);
            }
            replicas.directories.push(directory);
        }
        replicas
    }

    /// Sets the broker epoch after a successful registration. It is −1 until the first.
    pub fn set_broker_epoch(&mut self, epoch: i64) {
        self.broker_epoch = epoch;
    }

    /// Applies the broker's configs after a dynamic change.
    pub fn set_config(&mut self, config: BrokerConfig) {
        let limit = |rate: i64| u64::try_from(rate).ok().filter(|_| rate < i64::MAX).unwrap_or(u64::MAX);
        self.leader_throttle.set_limit(limit(config.leader_replication_throttled_rate));
        self.follower_throttle.set_limit(limit(config.follower_replication_throttled_rate));
        self.tier.copy_throttle.set_limit(limit(config.remote_copy_rate_max));
        self.tier.fetch_throttle.set_limit(limit(config.remote_fetch_rate_max));
        self.config = config;
    }

    /// Handles the outcome of an outbound request. Responses to abandoned requests are ignored.
    pub fn handle_response(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        id: RequestId,
        result: Result<Box<ResponseKind>, RequestFailure>,
    ) {
        match self.take_request(id) {
            Some(RequestPurpose::Fetcher(leader)) => self.handle_leader_response(ctx, leader, result),
            Some(RequestPurpose::AlterPartition) => self.handle_alter_partition_response(ctx, result),
            Some(RequestPurpose::AllocateProducerIds) => {
                self.handle_allocate_producer_ids_response(ctx, result)
            }
            Some(RequestPurpose::AssignReplicasToDirs) => self.handle_assignments_response(ctx, result),
            Some(RequestPurpose::SegmentWrite(job)) => {
                self.handle_segment_write(ctx, job, result.as_deref().ok())
            }
            Some(RequestPurpose::SegmentRead(leader)) => {
                self.handle_segment_read(ctx, leader, result.as_deref().ok())
            }
            None => {}
        }
        self.settle(ctx);
    }

    /// Returns the next action to execute.
    pub fn poll_output(&mut self) -> Option<ReplicaOutput> {
        self.after.outputs.pop_front()
    }

    /// Returns true if [`ReplicaManager::poll_output`] has an output ready.
    pub fn has_outputs(&self) -> bool {
        !self.after.outputs.is_empty()
    }

    /// The replicas that were created, changed or removed since [`ReplicaManager::clear_changed`], each once.
    pub fn changed(&self) -> &[TopicIdPartition] {
        &self.after.changed
    }

    /// Resets the change list and closes the logs of lost replicas.
    pub fn clear_changed(&mut self, disk: &mut dyn Disk) {
        self.after.changed.clear();
        self.after.generation += 1;
        if !self.lost.is_empty() {
            for partition in self.lost.drain(..) {
                partition.log.abandon(disk);
            }
        }
    }

    /// A replica as an observer sees it; `None` if this broker does not host it.
    pub fn replica(&self, tp: TopicIdPartition) -> Option<ReplicaView<'_>> {
        self.partitions.get(&tp).map(|it| it.view())
    }

    /// Every hosted replica, by id.
    pub fn views(&self) -> impl Iterator<Item = (TopicIdPartition, ReplicaView<'_>)> {
        self.partitions.values().map(|partition| (partition.id, partition.view()))
    }

    /// Like [`ReplicaManager::views`], for the leaders of one topic.
    pub fn leader_views(&self, topic_id: Uuid) -> impl Iterator<Item = (TopicIdPartition, ReplicaView<'_>)> {
        let leaders = self.partitions.of_topic(topic_id).filter(|(_, partition)| partition.is_leader());
        leaders.map(|(id, partition)| (*id, partition.view()))
    }

    /// The final state of a leader replica that changed and then lost its directory since
    /// [`ReplicaManager::clear_changed`].
    pub fn lost_replica(&self, tp: TopicIdPartition) -> Option<ReplicaView<'_>> {
        self.lost.iter().find(|partition| partition.id == tp).map(Partition::view)
    }

    fn partition_context<'a>(&self, ctx: &ReplicaContext<'a>) -> PartitionContext<'a> {
        PartitionContext {
            me: self.node_id,
            now: ctx.now.mono,
            replica_lag_time_max: self.config.replica_lag_time_max,
            metadata: ctx.metadata,
        }
    }

    /// Registers an outbound request and returns its id.
    fn send(&mut self, sent: RequestPurpose) -> RequestId {
        self.last_request += 1;
        let id = RequestId(self.last_request);
        self.requests.push((id, sent));
        id
    }

    /// Removes a pending request and returns its purpose.
    fn take_request(&mut self, id: RequestId) -> Option<RequestPurpose> {
        // The list is short: one request per fetcher and a few others.
        let slot = self.requests.iter().position(|(other, _)| *other == id)?;
        Some(self.requests.swap_remove(slot).1)
    }

    /// Runs the work deferred to the end of the step.
    fn settle(&mut self, ctx: &mut ReplicaContext<'_>) {
        loop {
            // Take failed directories offline first, so that their data is not acknowledged or served. Urgent
            // checkpoints come next, because they must precede any response and can fail too.
            self.take_failed_offline(ctx);
            self.write_urgent_checkpoints(ctx);
            if !self.after.failed.is_empty() {
                continue;
            }
            if self.tier.is_woken {
                self.drive_tier(ctx);
                continue;
            }

            // Most steps fill only one of these lists.
            if !self.after.acknowledged.is_empty() {
                let mut acknowledged = std::mem::take(&mut self.after.acknowledged);
                for tp in acknowledged.drain(..) {
                    self.complete_produces(ctx, tp);
                    self.complete_commits(tp);
                    self.complete_deletions(ctx, tp);
                }
                self.after.acknowledged = acknowledged;
            }
            if !self.after.woken.is_empty() {
                let mut woken = std::mem::take(&mut self.after.woken);
                for key in woken.drain(..) {
                    self.complete_fetch(ctx, key, false);
                }
                self.after.woken = woken;
            }
            if !self.after.fetchers.is_empty() {
                let mut fetchers = std::mem::take(&mut self.after.fetchers);
                for leader in fetchers.drain(..) {
                    self.drive_fetcher(ctx, leader);
                }
                self.after.fetchers = fetchers;
            }

            self.send_alter_partition();
            self.send_assignments(ctx);
            if self.after.failed.is_empty() {
                return;
            }
        }
    }
}
