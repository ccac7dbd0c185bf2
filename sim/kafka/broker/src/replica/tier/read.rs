//! Runs remote reads on a pool of threads with a bounded queue.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use trial_log::{RemoteIndexes, TimestampAndOffset};
use trial_node::view::AbortedTransactionView;
use trial_node::{Decision, LeaderEpoch, NodeId, Offset, Time, TopicIdPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{ErrorCode, Uuid};

use super::Job;
use super::search::{Gathered, Search, Stop};
use crate::replica::fetch_session::FetchKey;
use crate::replica::{ReplicaContext, ReplicaManager};

/// The reason for a remote read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::replica) enum Purpose {
    /// A consumer's fetch. Without a `key`, a share partition reads.
    Fetch { key: Option<FetchKey>, max_bytes: usize, read_committed: bool },
    /// One partition of a ListOffsets request.
    Lookup { request: u64, timestamp: i64 },
    /// A follower's start from the store, after the segment that has a record of `epoch` at the read's offset. It
    /// takes no thread of the pool.
    Restore { leader: NodeId, leader_epoch: LeaderEpoch, epoch: LeaderEpoch },
}

/// The result of a remote fetch.
#[derive(Clone, Debug, Default)]
pub(in crate::replica) struct RemoteData {
    pub records: Bytes,
    pub aborted: SortedSet<AbortedTransactionView>,
}

enum Found {
    Data(RemoteData),
    Offset(Option<TimestampAndOffset>),
    /// The end of a segment, and its indexes.
    Start(Offset, Arc<RemoteIndexes>),
}

#[derive(Clone, Debug)]
struct Read {
    tp: TopicIdPartition,
    from: Offset,
    purpose: Purpose,
    gathered: Gathered,
    /// The object that it has asked the store for.
    awaited: Option<Stop>,
    /// True if nobody waits for it any more. It keeps its thread until the store has answered.
    is_cancelled: bool,
}

/// All unfinished reads.
#[derive(Clone, Debug, Default)]
pub(super) struct Reads {
    by_id: SortedMap<u64, Read>,
    pub queue: VecDeque<u64>,
    busy_threads: usize,
    last_id: u64,
}

/// A segment's id with its partition, as in Kafka. Data folders of 0.3.0 have the same UUID in several partitions.
type RemoteSegmentId = (TopicIdPartition, Uuid);

/// The indexes that were fetched last (`RemoteIndexCache` in Kafka).
#[derive(Clone, Debug, Default)]
pub(super) struct IndexCache {
    by_id: SortedMap<RemoteSegmentId, Arc<RemoteIndexes>>,
    /// The ids with the sizes of their objects, oldest first.
    order: VecDeque<(RemoteSegmentId, usize)>,
    bytes: usize,
}

impl IndexCache {
    pub fn get(&self, id: RemoteSegmentId) -> Option<&Arc<RemoteIndexes>> {
        self.by_id.get(&id)
    }

    pub fn remove(&mut self, id: RemoteSegmentId) {
        if self.by_id.remove(&id).is_some()
            && let Some(place) = self.order.iter().position(|(other, _)| *other == id)
        {
            self.bytes -= self.order.remove(place).map_or(0, |(_, size)| size);
        }
    }

    fn insert(&mut self, id: RemoteSegmentId, indexes: Arc<RemoteIndexes>, size: usize, bytes_max: usize) {
        if self.by_id.insert(id, indexes).is_none() {
            self.order.push_back((id, size));
            self.bytes += size;
        }
        while let Some(&(oldest, _)) = self.order.front().filter(|_| self.bytes > bytes_max) {
            self.remove(oldest);
        }
    }
}

impl ReplicaManager {
    /// Queues a read at `from`, and returns its id. It starts at the end of the step.
    ///
    /// # Errors
    /// REPLICA_NOT_AVAILABLE before the remote segments are known, and UNKNOWN_SERVER_ERROR if the queue is full.
    pub(in crate::replica) fn read_remote(
        &mut self,
        now: Time,
        (tp, from): (TopicIdPartition, Offset),
        purpose: Purpose,
    ) -> Result<u64, ErrorCode> {
        self.tier.segments(tp).ok_or(ErrorCode::ReplicaNotAvailable)?;
        let reads = &mut self.tier.reads;
        let pending_max = self.config.remote_reads_pending_max;
        let is_restore = matches!(purpose, Purpose::Restore { .. });
        if !is_restore
            && reads.busy_threads + reads.queue.len() >= self.config.remote_reader_threads + pending_max
        {
            self.after.decisions.push(Decision::refused(
                "remote.log.reader.max.pending.tasks",
                pending_max,
                now,
            ));
            return Err(ErrorCode::UnknownServerError);
        }

        reads.last_id += 1;
        let id = reads.last_id;
        let gathered = Gathered { cursor: from, ..Gathered::default() };
        reads.by_id.insert(id, Read { tp, from, purpose, gathered, awaited: None, is_cancelled: false });
        match is_restore {
            true => reads.queue.push_front(id),
            false => reads.queue.push_back(id),
        }

        let counts = self.tier.counts(tp);
        counts.restores += u64::from(is_restore);
        counts.fetches += u64::from(matches!(purpose, Purpose::Fetch { .. }));
        self.tier.is_woken = true;
        Ok(id)
    }

    /// Drops the result of a read whose request has timed out.
    pub(in crate::replica) fn cancel_remote(&mut self, id: u64) {
        let reads = &mut self.tier.reads;
        if let Some(place) = reads.queue.iter().position(|queued| *queued == id) {
            reads.queue.remove(place);
            reads.by_id.remove(&id);
        } else if let Some(read) = reads.by_id.get_mut(&id) {
            read.is_cancelled = true;
        }
    }

    pub(super) fn start_reads(&mut self, ctx: &mut ReplicaContext<'_>) {
        loop {
            let Reads { by_id, queue, busy_threads, .. } = &mut self.tier.reads;
            let is_free = *busy_threads < self.config.remote_reader_threads;
            let Some(id) = queue.pop_front_if(|id| is_free || !by_id[&*id].takes_thread()) else { return };
            let read = by_id.remove(&id).expect("a queued read is known");
            self.run_read(ctx, id, read);
        }
    }

    pub(super) fn object_read(&mut self, ctx: &mut ReplicaContext<'_>, id: u64, body: Option<Bytes>) {
        let Some(mut read) = self.tier.reads.by_id.remove(&id) else { return };
        self.tier.reads.busy_threads -= usize::from(read.takes_thread());

        match (read.awaited.take(), body) {
            (Some(Stop::NeedsRecords(segment, _)), Some(body)) => {
                read.gathered.records = Some((segment.id, body))
            }
            (Some(Stop::NeedsIndexes(segment)), Some(body)) => {
                let size = body.len();
                let Ok(indexes) = RemoteIndexes::decode(segment.start, body).map(Arc::new) else {
                    return self.end_read(ctx, id, &read, Err(ErrorCode::UnknownServerError));
                };
                self.tier.indexes.insert(
                    (segment.tp, segment.id),
                    indexes.clone(),
                    size,
                    self.config.remote_index_cache_bytes,
                );
                read.gathered.indexes.insert(segment.id, indexes);
            }
            _ => return self.end_read(ctx, id, &read, Err(ErrorCode::UnknownServerError)),
        }
        if !read.is_cancelled {
            self.run_read(ctx, id, read);
        }
    }

    fn run_read(&mut self, ctx: &mut ReplicaContext<'_>, id: u64, mut read: Read) {
        let stop = match self.search(ctx, &mut read) {
            Ok(found) => return self.end_read(ctx, id, &read, Ok(found)),
            Err(stop) => stop,
        };
        let request = match &stop {
            Stop::Failed(code) => return self.end_read(ctx, id, &read, Err(*code)),
            Stop::NeedsIndexes(segment) => segment.get_indexes(),
            Stop::NeedsRecords(segment, range) => segment.get_records(range.clone()),
        };

        self.ask_store(Job::Read(id), request);
        self.tier.reads.busy_threads += usize::from(read.takes_thread());
        self.tier.reads.by_id.insert(id, Read { awaited: Some(stop), ..read });
    }

    fn search(&mut self, ctx: &mut ReplicaContext<'_>, read: &mut Read) -> Result<Found, Stop> {
        let hosted = self.partitions.get(&read.tp).zip(self.tier.segments(read.tp));
        let (partition, segments) = hosted.ok_or(Stop::Failed(ErrorCode::NotLeaderOrFollower))?;
        let log = &partition.log;
        let mut search = Search { log, segments, cache: &self.tier.indexes, gathered: &mut read.gathered };

        match read.purpose {
            Purpose::Lookup { timestamp, .. } => search.first_at(timestamp).map(Found::Offset),
            Purpose::Restore { epoch, .. } => {
                let segment = segments.holding_in_epoch(read.from, epoch);
                let segment = segment.ok_or(Stop::Failed(ErrorCode::ReplicaNotAvailable))?;
                Ok(Found::Start(segment.end, search.indexes(segment)?))
            }
            Purpose::Fetch { max_bytes, read_committed, .. } => {
                let data = match search.records(max_bytes)? {
                    Some(data) => data,
                    None => {
                        let bound =
                            if read_committed { log.last_stable_offset() } else { log.high_watermark() };
                        let local = log.read(ctx.disk, search.gathered.cursor, max_bytes, bound, true);
                        local.map_err(|error| {
                            Stop::Failed(self.after.read_failed(partition.directory, error))
                        })?
                    }
                };
                let aborted =
                    read_committed.then(|| search.aborted(read.from, data.next_offset)).transpose()?;
                Ok(Found::Data(RemoteData { records: data.records, aborted: aborted.unwrap_or_default() }))
            }
        }
    }

    fn end_read(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        id: u64,
        read: &Read,
        found: Result<Found, ErrorCode>,
    ) {
        let counts = self.tier.counts(read.tp);
        match (read.purpose, found) {
            (Purpose::Fetch { key, .. }, Ok(Found::Data(data))) => {
                counts.fetched_bytes += data.records.len() as u64;
                self.tier.fetch_throttle.record(ctx.now.mono, data.records.len());
                self.remote_fetched(ctx, key, id, Ok(data));
            }
            (Purpose::Fetch { key, .. }, Err(code)) => {
                counts.failed_fetches += 1;
                self.remote_fetched(ctx, key, id, Err(code));
            }
            (Purpose::Lookup { request, .. }, Ok(Found::Offset(found))) => {
                self.remote_looked_up(ctx, request, id, Ok(found));
            }
            (Purpose::Lookup { request, .. }, Err(code)) => {
                self.remote_looked_up(ctx, request, id, Err(code))
            }
            (Purpose::Restore { leader, leader_epoch, .. }, Ok(Found::Start(offset, indexes))) => {
                self.start_from_store(ctx, (leader, leader_epoch), read.tp, Some((offset, &indexes)));
            }
            (Purpose::Restore { leader, leader_epoch, .. }, Err(_)) => {
                counts.failed_restores += 1;
                self.start_from_store(ctx, (leader, leader_epoch), read.tp, None);
            }
            (_, Ok(_)) => unreachable!("a search finds what its purpose asks for"),
        }
    }
}

impl Read {
    fn takes_thread(&self) -> bool {
        !matches!(self.purpose, Purpose::Restore { .. })
    }
}
