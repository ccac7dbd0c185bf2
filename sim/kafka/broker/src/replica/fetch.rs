//! Handles Fetch requests from consumers and followers.

mod remote;

use std::mem;

use trial_node::view::AbortedTransactionView;
use trial_node::{
    Decision, KnownBug, LeaderEpoch, NodeId, Offset, Span, TopicIdPartition, TopicPartition, TraceEvent,
};
use trial_security::acl::AclOperation;
use trial_wire::messages::fetch_response::{
    AbortedTransaction, FetchableTopicResponse, LeaderIdAndEpoch, NodeEndpoint, PartitionData,
};
use trial_wire::messages::{BrokerId, FetchRequest, FetchResponse, ProducerId};
use trial_wire::{ErrorCode, ResponseKind};

use bytes::Bytes;

use super::directories::not_hosted;
use super::fetch_session::{
    DelayedFetch, EndedSession, FetchKey, FetchParams, FetchSession, FetchedPartition, NO_TOPIC_ID,
};
use super::partition::{FollowerFetch, LogRead, ReadBound, Watcher};
use super::read_replica::preferred_read_replica;
use super::slots::Slot;
use super::{ChangeFlags, PendingWork, ReplicaContext, ReplicaManager};
use crate::Token;
use crate::security::Access;
pub(super) use remote::RemoteFetch;
use remote::RemoteLimit;

/// A partition read stops after this many bytes if reading more would need a copy. Another request is
/// cheaper.
const ENOUGH: usize = trial_node::disk::PARTIAL_READ_MIN as usize;
/// The first version whose clients can read record batches (KIP-98).
const BATCH_VERSION: i16 = 4;
/// The first version that consumers may send to followers too (KIP-392).
const FETCH_FROM_FOLLOWER_VERSION: i16 = 11;
/// The first version that names topics by id (KIP-516).
const TOPIC_ID_VERSION: i16 = 13;
/// The first version with `replica_state` instead of `replica_id` (KIP-903).
const REPLICA_STATE_VERSION: i16 = 15;
/// The first version whose responses include the current leader (KIP-951).
const CURRENT_LEADER_VERSION: i16 = 16;

/// The result of reading one partition.
#[derive(Clone, Debug)]
pub(super) struct PartitionRead {
    tp: TopicIdPartition,
    /// The partition's slot in the session.
    slot: Slot,
    outcome: Result<Read, ErrorCode>,
    /// The fetch offset.
    offset: Offset,
    log_start_offset: Offset,
    /// True if the next request must reread the partition even if nothing changes.
    again: bool,
    /// True if the result contains anything the client has not been sent yet.
    has_changes: bool,
}

#[derive(Clone, Debug)]
struct Read {
    high_watermark: Offset,
    last_stable_offset: Offset,
    log_start_offset: Offset,
    diverging: Option<(LeaderEpoch, Offset)>,
    records: Bytes,
    /// The room that stayed empty although the log has more. Kafka would fill it with part of a batch, so it
    /// counts toward the fetch's minimum.
    unfilled: usize,
    /// The aborted transactions in `records`, for `read_committed` consumers.
    aborted: Vec<AbortedTransaction>,
    /// The preferred read replica (KIP-392). If set, no records were read.
    preferred: Option<NodeId>,
    /// Set if the records are to come from the object store.
    remote: Option<RemoteLimit>,
}

impl Read {
    /// A result with the partition's offsets and no records.
    fn offsets_only(partition: &super::partition::Partition, preferred: Option<NodeId>) -> Read {
        Read {
            high_watermark: partition.log.high_watermark(),
            last_stable_offset: partition.log.last_stable_offset(),
            log_start_offset: partition.log.earliest_offset(),
            diverging: None,
            records: Bytes::new(),
            unfilled: 0,
            aborted: Vec::new(),
            preferred,
            remote: None,
        }
    }
}

impl PartitionRead {
    fn len(&self) -> usize {
        self.outcome.as_ref().map_or(0, |read| read.records.len())
    }

    /// Returns true if this result must be sent without waiting.
    fn is_urgent(&self) -> bool {
        self.outcome.as_ref().map_or(true, |read| read.diverging.is_some() || read.preferred.is_some())
    }
}

impl ReplicaManager {
    /// Handles a Fetch request. `access` holds the client's permissions; `None` means unrestricted.
    pub(crate) fn handle_fetch(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        token: Token,
        version: i16,
        request: &FetchRequest,
        access: Option<Access>,
    ) {
        let params = self.fetch_params(version, request);
        match self.sessions.begin(ctx.metadata, ctx.rng, ctx.now.mono, params, request) {
            Err(code) => {
                let response = FetchResponse::default().with_error_code(code.code());
                self.after.respond(token, ResponseKind::Fetch(response));
            }
            Ok(began) => {
                for ended in began.ended {
                    self.fetch_session_ended(ended);
                }
                for tp in began.forgotten {
                    self.unwatch(tp, began.key, params.replica);
                }

                if self.config.replica_selector_class.ends_with("RackAwareReplicaSelector")
                    && params.replica.is_none()
                    && version >= FETCH_FROM_FOLLOWER_VERSION
                    && let Some(session) = self.sessions.get_mut(began.key)
                {
                    session.rack = request.rack_id.clone();
                }
                if let (Some(access), None) = (access, params.replica)
                    && let Some(session) = self.sessions.get_mut(began.key)
                {
                    session.set_access(access);
                }

                self.begin_fetch(ctx, token, version, began.key, request.max_wait_ms);
            }
        }

        self.settle(ctx);
    }

    fn fetch_params(&self, version: i16, request: &FetchRequest) -> FetchParams {
        let (replica, broker_epoch) = if version >= REPLICA_STATE_VERSION {
            (request.replica_state.replica_id.0, request.replica_state.replica_epoch)
        } else {
            (request.replica_id.0, -1)
        };
        let replica = (replica >= 0).then_some(NodeId(replica));
        let wanted = usize::try_from(request.max_bytes).unwrap_or(0);
        let most = usize::try_from(self.config.fetch_max_bytes).unwrap_or(0);
        let max_bytes = wanted.min(most);
        let reachable = request.max_bytes.min(self.config.fetch_max_bytes);
        FetchParams {
            replica,
            broker_epoch,
            read_committed: request.isolation_level == 1,
            leader_only: replica.is_some() || version < FETCH_FROM_FOLLOWER_VERSION,
            by_name: version < TOPIC_ID_VERSION,
            min_bytes: i64::from(request.min_bytes.min(reachable)),
            max_bytes,
            full: false,
        }
    }

    fn begin_fetch(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        token: Token,
        version: i16,
        key: FetchKey,
        max_wait_ms: i32,
    ) {
        let Some(session) = self.sessions.get_mut(key) else { return };
        let superseded = session.waiting.take();
        let params = session.params;
        self.fail_waiting(key, superseded);

        let mut reads = mem::take(&mut self.reads);
        self.read_queued(ctx, key, &mut reads);
        if let Some(replica) = params.replica {
            self.update_follower(ctx, key, replica, params.broker_epoch, &mut reads);
        }

        let is_remote = self.config.remote_storage_system_enable
            && self.begin_remote_fetch(ctx.now.mono, (key, params), &mut reads);

        let Some(session) = self.sessions.get_mut(key) else { return };
        let nothing_wanted = session.partitions.is_empty() && session.unknown.is_empty();
        if !is_remote && (max_wait_ms <= 0 || nothing_wanted || is_satisfied(session, &reads)) {
            self.answer_fetch(ctx, token, version, key, &mut reads);
        } else {
            let asked = Span::from_millis(u64::from(max_wait_ms.unsigned_abs()));
            let deadline = ctx.now.mono + if is_remote { self.config.remote_fetch_max_wait } else { asked };
            session.waiting = Some(DelayedFetch { token, version, deadline });
            requeue_for_response(session, &reads);
            self.fetch_waits.set(deadline, key);
        }

        reads.clear();
        self.reads = reads;
    }

    /// Retries a delayed fetch. If `expired`, responds with whatever is available.
    pub(super) fn complete_fetch(&mut self, ctx: &mut ReplicaContext<'_>, key: FetchKey, expired: bool) {
        if self.sessions.get_mut(key).is_none_or(|session| session.waiting.is_none()) {
            return;
        }
        if !expired && self.remote_fetches.contains_key(&key) {
            return;
        }
        let mut reads = mem::take(&mut self.reads);
        self.read_queued(ctx, key, &mut reads);
        self.end_remote_fetch(ctx.now.mono, key, &mut reads);
        if let Some(session) = self.sessions.get_mut(key)
            && let Some(waiting) = session.waiting
        {
            if expired || is_satisfied(session, &reads) {
                session.waiting = None;
                self.fetch_waits.clear(waiting.deadline, key);
                self.answer_fetch(ctx, waiting.token, waiting.version, key, &mut reads);
            } else {
                requeue_for_response(session, &reads);
            }
        }
        reads.clear();
        self.reads = reads;
    }

    /// Reads from every partition in a session's queue, and empties the queue.
    fn read_queued(&mut self, ctx: &mut ReplicaContext<'_>, key: FetchKey, reads: &mut Vec<PartitionRead>) {
        let Some(session) = self.sessions.get_mut(key) else { return };
        let ignores_isolation =
            self.config.behavior.has_bug(KnownBug::DelayedFetchIsolation) && session.waiting.is_some();
        let FetchSession { params, partitions, queue, rack, access, .. } = session;
        let params =
            if ignores_isolation { &FetchParams { read_committed: false, ..*params } } else { &*params };

        let mut budget = params.max_bytes;
        let mut min_one = true;
        let mut has_remote = false;
        while let Some(slot) = queue.pop_front() {
            let fetched = &mut partitions[slot];
            fetched.queued = false;
            let tp = fetched.tp;

            let readable = access.as_deref().is_none_or(|access| {
                // An unknown topic id needs no authorization.
                let name = ctx.metadata.topic_name(tp.topic_id);
                name.is_none_or(|name| access.topic(AclOperation::Read, name))
            });
            let (outcome, behind) = match self.partitions.get_mut(&tp) {
                _ if !readable => (Err(ErrorCode::TopicAuthorizationFailed), true),
                None => {
                    let unknown_id = !params.by_name && ctx.metadata.topic_name(tp.topic_id).is_none();
                    let code = match unknown_id {
                        true => ErrorCode::UnknownTopicId,
                        false => not_hosted(&self.offline, ctx, tp),
                    };
                    (Err(code), true)
                }
                Some(partition) => {
                    if !fetched.watching {
                        fetched.watching = true;
                        let bound = match (params.replica, params.read_committed) {
                            (Some(_), _) => ReadBound::LogEnd,
                            (None, false) => ReadBound::HighWatermark,
                            (None, true) => ReadBound::LastStableOffset,
                        };
                        partition.watchers.push(Watcher { key, slot, bound });
                    }

                    let throttled = self.leader_throttle.is_on()
                        && partition.throttled.leader
                        && params.replica.is_some_and(|replica| !partition.is_in_sync(replica))
                        && self.leader_throttle.is_exceeded(ctx.now.mono);
                    if throttled && partition.paces.throttle.is_due(ctx.now.mono) {
                        let rate = self.config.leader_replication_throttled_rate;
                        self.after.decided(
                            partition,
                            Decision::refused("leader.replication.throttled.rate", rate, ctx.now.mono),
                        );
                    }
                    let (limit, min_one) = match throttled {
                        true => (0, false),
                        false => (budget.min(usize::try_from(fetched.max_bytes).unwrap_or(0)), min_one),
                    };
                    let elsewhere = (!rack.is_empty())
                        .then(|| {
                            let me = self.node_id;
                            let offset = fetched.fetch_offset;
                            preferred_read_replica(ctx.metadata, partition, me, rack, offset)
                        })
                        .flatten();
                    let reading = ReadOptions { params, limit, min_one, elsewhere };
                    read_partition(ctx, partition, fetched, reading, &mut self.after)
                }
            };

            let read = PartitionRead {
                tp,
                slot,
                again: behind || outcome.is_err(),
                has_changes: outcome.as_ref().map_or(true, |read| {
                    !read.records.is_empty()
                        || read.diverging.is_some()
                        || read.preferred.is_some()
                        || read.high_watermark != fetched.sent_high_watermark
                        || read.log_start_offset != fetched.sent_log_start_offset
                }),
                offset: fetched.fetch_offset,
                log_start_offset: fetched.log_start_offset,
                outcome,
            };

            // The first remote partition gets all the room that it may need, and the others none.
            let remote = read.remote_limit().filter(|_| !mem::replace(&mut has_remote, true));
            let taken = remote.map_or(read.len(), |limit| limit.max_bytes.max(1));
            budget = budget.saturating_sub(taken);
            min_one = min_one && taken == 0;
            reads.push(read);
        }
    }

    /// Updates the follower's progress from its fetch offsets.
    fn update_follower(
        &mut self,
        ctx: &ReplicaContext<'_>,
        key: FetchKey,
        replica: NodeId,
        broker_epoch: i64,
        reads: &mut [PartitionRead],
    ) {
        let partition_ctx = self.partition_context(ctx);
        for read in reads.iter_mut() {
            let Ok(Read { diverging, .. }) = read.outcome else { continue };
            if diverging.is_some() && !self.config.behavior.has_bug(KnownBug::DivergedFetchCounts) {
                continue;
            }
            let Some(partition) = self.partitions.get_mut(&read.tp) else { continue };

            let fetch = FollowerFetch {
                replica,
                broker_epoch,
                offset: read.offset,
                log_start_offset: read.log_start_offset,
                session: (!key.is_temporary()).then_some(key),
            };
            match partition.update_follower(fetch, partition_ctx) {
                Err(code) => {
                    read.outcome = Err(code);
                    read.has_changes = true;
                    read.again = true;
                }
                Ok(update) => {
                    if let Some(proposal) = update.proposal {
                        self.alter_partition.submit(read.tp, proposal, partition);
                    }
                    if update.log_start_moved {
                        self.after.acknowledged.push(read.tp);
                    }

                    // A follower that has lost power falls behind without any append.
                    let begins_to_lag = partition.begins_to_lag();
                    if update.high_watermark_moved {
                        let flags = ChangeFlags { high_watermark: true, ..ChangeFlags::default() };
                        self.after.note(partition, &mut self.sessions, flags);
                        self.high_watermark_moved(ctx.now.mono);
                    }
                    if begins_to_lag {
                        self.list_as_lagging(ctx.now.mono, read.tp);
                    }
                }
            }
        }
    }

    fn answer_fetch(
        &mut self,
        ctx: &ReplicaContext<'_>,
        token: Token,
        version: i16,
        key: FetchKey,
        reads: &mut [PartitionRead],
    ) {
        let Some(session) = self.sessions.get_mut(key) else { return };
        let full = session.params.full;
        session.params.full = false;

        let mut response = FetchResponse::default().with_session_id(session.id());
        for (name, partition) in session.unknown.drain(..) {
            let readable = session.access.as_deref().is_none_or(|it| it.topic(AclOperation::Read, &name));
            let data = error_data(
                partition,
                match readable {
                    true => ErrorCode::UnknownTopicOrPartition,
                    false => ErrorCode::TopicAuthorizationFailed,
                },
            );
            response
                .responses
                .push(FetchableTopicResponse::default().with_topic(name).with_partitions(vec![data]));
        }

        // For fairness, partitions that returned no data go first next time.
        for served in [false, true] {
            for read in reads.iter().filter(|read| read.again && (read.len() > 0) == served) {
                session.enqueue(read.slot);
            }
        }

        for read in reads {
            if !full && !read.has_changes {
                continue;
            }

            let fetched = &mut session.partitions[read.slot];
            let sent = read.outcome.as_ref().ok();
            fetched.sent_high_watermark = sent.map_or(Offset::UNKNOWN, |read| read.high_watermark);
            fetched.sent_log_start_offset = sent.map_or(Offset::UNKNOWN, |read| read.log_start_offset);
            let tp = read.tp;

            if let Ok(Read { preferred: Some(replica), .. }) = read.outcome
                && let Some(partition) = self.partitions.get(&tp)
            {
                self.after.trace(TraceEvent::ReadReplicaChosen {
                    tp: TopicPartition { topic: partition.topic.clone(), partition: tp.partition },
                    replica,
                });
            }

            if self.leader_throttle.is_on()
                && session.params.replica.is_some()
                && self.partitions.get(&tp).is_some_and(|partition| partition.throttled.leader)
            {
                self.leader_throttle.record(ctx.now.mono, read.len());
            }

            let mut data = if version < BATCH_VERSION && self.partitions.get(&tp).is_some() {
                // As in Kafka 3.9 with `message.downconversion.enable=false` (KIP-283).
                error_data(tp.partition, ErrorCode::UnsupportedVersion)
            } else {
                partition_data(read, &session.params)
            };
            if data.error_code == ErrorCode::OffsetOutOfRange.code()
                && let Some(partition) = self.partitions.get(&tp)
            {
                let offset = session.partitions[read.slot].fetch_offset;
                self.after.reasons.push((token, tp, partition.why_out_of_range(offset)));
            }
            if version >= CURRENT_LEADER_VERSION && data.error_code != 0 {
                add_current_leader(ctx, tp, &mut data, &mut response.node_endpoints);
                // Followers know the brokers from their own metadata.
                if session.params.replica.is_some() {
                    response.node_endpoints.clear();
                }
            }

            let by_name = session.params.by_name;
            match response.responses.last_mut().filter(|topic| topic_is(ctx, topic, tp, by_name)) {
                Some(topic) => topic.partitions.push(data),
                None => {
                    let mut topic = FetchableTopicResponse::default();
                    topic.partitions = vec![data];
                    if by_name {
                        topic.topic = ctx.metadata.topic_name(tp.topic_id).cloned().unwrap_or_default();
                        topic.topic_id = NO_TOPIC_ID;
                    } else {
                        topic.topic_id = tp.topic_id;
                    }
                    if response.responses.is_empty() {
                        // Most responses have a single topic.
                        response.responses = Vec::with_capacity(1);
                    }
                    response.responses.push(topic);
                }
            }
        }

        if key.is_temporary()
            && let Some(ended) = self.sessions.end(key)
        {
            self.fetch_session_ended(ended);
        }
        self.after.respond(token, ResponseKind::Fetch(response));
    }

    /// Rolls the session back when a response is withheld for exceeding a quota. If the response `begins` the
    /// session, the session is closed.
    pub(crate) fn withhold_fetch(&mut self, ctx: &ReplicaContext<'_>, answer: &FetchResponse, begins: bool) {
        let Some(session) = self.sessions.of_id(answer.session_id) else { return };
        let key = session.key;
        if !begins {
            session.mark_unsent(ctx.metadata, answer);
        } else if let Some(ended) = self.sessions.end(key) {
            self.fetch_session_ended(ended);
        }
    }

    fn fetch_session_ended(&mut self, ended: EndedSession) {
        for tp in ended.watched {
            self.unwatch(tp, ended.key, ended.replica);
        }
        self.fail_waiting(ended.key, ended.waiting);
    }

    /// Fails a delayed fetch whose session has ended or received a newer request.
    fn fail_waiting(&mut self, key: FetchKey, waiting: Option<DelayedFetch>) {
        if let Some(waiting) = waiting {
            self.fetch_waits.clear(waiting.deadline, key);
            self.abandon_remote_fetch(key);
            let code = ErrorCode::InvalidFetchSessionEpoch.code();
            let response = FetchResponse::default().with_error_code(code);
            self.after.respond(waiting.token, ResponseKind::Fetch(response));
        }
    }

    fn unwatch(&mut self, tp: TopicIdPartition, key: FetchKey, replica: Option<NodeId>) {
        let Some(partition) = self.partitions.get_mut(&tp) else { return };
        partition.watchers.retain(|watcher| watcher.key != key);
        if let Some(remote) = replica.and_then(|id| partition.leadership()?.remote(id))
            && remote.session == Some(key)
        {
            remote.session = None;
        }
    }
}

/// Options for reading one partition.
#[derive(Clone, Copy)]
struct ReadOptions<'a> {
    params: &'a FetchParams,
    /// The byte limit. With `min_one`, the first batch may exceed it.
    limit: usize,
    min_one: bool,
    /// The replica that the consumer should read from instead (KIP-392).
    elsewhere: Option<NodeId>,
}

/// Reads one partition. The flag is true if the next fetch must read it again.
#[inline]
fn read_partition(
    ctx: &mut ReplicaContext<'_>,
    partition: &super::partition::Partition,
    fetched: &FetchedPartition,
    reading: ReadOptions<'_>,
    after: &mut PendingWork,
) -> (Result<Read, ErrorCode>, bool) {
    let ReadOptions { params, limit, min_one, elsewhere } = reading;
    if let Err(code) = partition.check(fetched.current_leader_epoch, params.leader_only) {
        return (Err(code), true);
    }
    if let Some(elsewhere) = elsewhere {
        return (Ok(Read::offsets_only(partition, Some(elsewhere))), true);
    }

    let bound = match params.replica {
        Some(replica) if !partition.is_assigned(replica) => {
            // Either this broker has not seen the follower's assignment yet, or the follower has not seen its
            // removal.
            let knows_epoch = fetched.current_leader_epoch >= 0;
            let code =
                if knows_epoch { ErrorCode::UnknownLeaderEpoch } else { ErrorCode::NotLeaderOrFollower };
            return (Err(code), true);
        }
        Some(_) => partition.log.log_end_offset(),
        None if params.read_committed => partition.log.last_stable_offset(),
        None => partition.log.high_watermark(),
    };

    let enough = usize::try_from(params.min_bytes).unwrap_or(0).max(ENOUGH);
    // Stopping early must not spare a follower a response that is too large for its segments.
    let may_overflow = partition.log.config().follower_append_max().is_some_and(|max| limit > max);
    let limits = (if may_overflow { limit } else { enough }, limit);
    let read =
        partition.read(ctx.disk, fetched.fetch_offset, fetched.last_fetched_epoch, limits, bound, min_one);

    let mut told = Read::offsets_only(partition, None);
    match read {
        Err(error) => return (Err(after.read_failed(partition.directory, error)), true),
        Ok(LogRead::Diverging(epoch, end_offset)) => told.diverging = Some((epoch, end_offset)),
        Ok(LogRead::Remote) if params.replica.is_some() => {
            return (Err(ErrorCode::OffsetMovedToTieredStorage), true);
        }
        // A follower that has just started from the store may lack the markers of remote transactions.
        Ok(LogRead::Remote)
            if params.read_committed
                && !partition.is_leader()
                && partition.log.is_unstable_before_start() => {}
        Ok(LogRead::Remote) => {
            told.remote = (limit > 0 || min_one).then_some(RemoteLimit { max_bytes: limit, min_one })
        }
        Ok(LogRead::Data(data)) => {
            if params.read_committed && params.replica.is_none() && !data.records.is_empty() {
                partition.log.aborted_transactions(fetched.fetch_offset, data.next_offset, &mut |txn| {
                    told.aborted.push(aborted_transaction(txn));
                });
            }
            if data.next_offset < bound && !(min_one && data.records.is_empty()) {
                told.unfilled = limit.saturating_sub(data.records.len());
            }
            told.records = data.records;
        }
    }

    let behind = fetched.fetch_offset < bound || told.diverging.is_some();
    // Recheck an out-of-sync follower on every fetch, since it may become eligible for the ISR.
    let joins = params.replica.is_some_and(|replica| !partition.is_in_sync(replica));
    (Ok(told), behind || joins)
}

fn aborted_transaction(txn: AbortedTransactionView) -> AbortedTransaction {
    AbortedTransaction::default()
        .with_producer_id(ProducerId(txn.producer_id.0))
        .with_first_offset(txn.first_offset.0)
}

fn is_satisfied(session: &FetchSession, reads: &[PartitionRead]) -> bool {
    let counted = |read: &Read| read.records.len() + read.unfilled;
    let bytes: usize = reads.iter().flat_map(|read| &read.outcome).map(counted).sum();
    !session.unknown.is_empty()
        || i64::try_from(bytes).unwrap_or(i64::MAX) >= session.params.min_bytes
        || reads.iter().any(PartitionRead::is_urgent)
}

/// Requeues the partitions that the delayed response must include.
fn requeue_for_response(session: &mut FetchSession, reads: &[PartitionRead]) {
    for read in reads {
        if read.again || read.has_changes || session.params.full {
            session.enqueue(read.slot);
        }
    }
}

fn topic_is(
    ctx: &ReplicaContext<'_>,
    topic: &FetchableTopicResponse,
    tp: TopicIdPartition,
    by_name: bool,
) -> bool {
    if by_name {
        ctx.metadata.topic_name(tp.topic_id).is_some_and(|name| *name == topic.topic)
    } else {
        topic.topic_id == tp.topic_id
    }
}

fn error_data(partition: i32, code: ErrorCode) -> PartitionData {
    PartitionData::default()
        .with_partition_index(partition)
        .with_error_code(code.code())
        .with_high_watermark(-1)
        .with_aborted_transactions(None)
}

/// Moves a read result into a response entry.
fn partition_data(read: &mut PartitionRead, params: &FetchParams) -> PartitionData {
    let partition = read.tp.partition;
    match &mut read.outcome {
        Err(code) => error_data(partition, *code),
        Ok(read) => {
            // Assign fields directly; each `with_` call would move the whole struct.
            let mut data = PartitionData::default();
            data.partition_index = partition;
            data.high_watermark = read.high_watermark.0;
            data.last_stable_offset = read.last_stable_offset.0;
            data.log_start_offset = read.log_start_offset.0;
            data.aborted_transactions = params.read_committed.then(|| mem::take(&mut read.aborted));
            data.records = Some(mem::take(&mut read.records));
            if let Some(node) = read.preferred {
                data.preferred_read_replica = BrokerId(node.0);
            }
            if let Some((epoch, end_offset)) = read.diverging {
                data.diverging_epoch.epoch = epoch.0;
                data.diverging_epoch.end_offset = end_offset.0;
            }
            data
        }
    }
}

/// Adds the current leader to the response if the client used the wrong broker or a stale epoch.
fn add_current_leader(
    ctx: &ReplicaContext<'_>,
    tp: TopicIdPartition,
    data: &mut PartitionData,
    endpoints: &mut Vec<NodeEndpoint>,
) {
    let wrong = [ErrorCode::NotLeaderOrFollower, ErrorCode::FencedLeaderEpoch];
    if !wrong.iter().any(|code| code.code() == data.error_code) {
        return;
    }
    let Some(state) = ctx.metadata.partition(tp) else { return };
    data.current_leader = LeaderIdAndEpoch::default()
        .with_leader_id(BrokerId(state.leader.0))
        .with_leader_epoch(state.leader_epoch.0);
    let named = endpoints.iter().any(|node| node.node_id.0 == state.leader.0);
    if let Some(broker) = ctx.metadata.broker(state.leader).filter(|_| !named) {
        endpoints.push(
            NodeEndpoint::default()
                .with_node_id(BrokerId(state.leader.0))
                .with_host(broker.endpoint.host.clone())
                .with_port(i32::from(broker.endpoint.port)),
        );
    }
}
