//! Lets a ShareFetch wait for records, and then acquires them (`DelayedShareFetch` in Kafka).

use std::ops::Range;

use bytes::Bytes;
use trial_node::{ConnId, Decision, Io, KafkaFault, Now, Offset, Time, TopicIdPartition};
use trial_sorted::{Sort, SortedSet};
use trial_wire::messages::ShareFetchRequest;
use trial_wire::{Batches, ErrorCode, TopicName};

use super::hosted::HostedId;
use super::partition::{Demand, LogBatch, StateRange};
use super::requests::ShareRequest;
use super::{RemoteReader, Shares, Timer};
use crate::Broker;
use crate::replica::{SharedRead, SharedRecords, StartAt};

/// The value of `ShareAcquireMode` for `record_limit`.
const RECORD_LIMIT: i8 = 1;

/// The records that a member has acquired in one partition.
#[derive(Clone, Debug, Default)]
pub(super) struct Delivery {
    /// Whole batches, which may hold other records too.
    pub records: Bytes,
    pub acquired: Vec<StateRange>,
}

/// The part of a ShareFetch that reads.
#[derive(Clone, Debug)]
pub(super) struct WaitingFetch {
    demand: Demand,
    min_bytes: usize,
    max_bytes: usize,
    read_committed: bool,
    since: Time,
    deadline: Time,
    partitions: Vec<(TopicIdPartition, HostedId)>,
    /// The reads that went to the object store, with their ids. Once there are any, the fetch waits only for them.
    remote: Vec<(u64, PartitionRead)>,
}

#[derive(Clone, Debug)]
struct PartitionRead {
    id: HostedId,
    read: SharedRead,
    /// `None` while the records are only in the object store.
    result: Option<Result<SharedRecords, ErrorCode>>,
}

impl Shares {
    /// Fails a partition in the fetch that waits on `conn`. As in Kafka, that does not end the wait.
    pub(super) fn fail_fetch(&mut self, conn: ConnId, id: HostedId, error: ErrorCode) {
        let Some(ShareRequest { waiting: Some(waiting), fetched, .. }) = self.requests.get_mut(&conn) else {
            return;
        };
        if let Some((tp, _)) = waiting.partitions.iter().find(|(_, other)| *other == id) {
            fetched.insert(*tp, Err(error));
        }
    }
}

impl Broker {
    /// Makes a request wait for the `wanted` partitions, as far as this broker leads them.
    pub(super) fn begin_waiting(
        &mut self,
        request: &mut ShareRequest,
        body: &ShareFetchRequest,
        mut wanted: Vec<(TopicIdPartition, TopicName)>,
        (since, deadline): (Time, Time),
    ) {
        let max_bytes = usize::try_from(body.max_bytes.min(self.effective.fetch_max_bytes)).unwrap_or(0);
        if wanted.is_empty() || body.max_records == 0 || max_bytes == 0 {
            return;
        }
        // The first partition may use up `max_records`, so they take turns.
        let turn = usize::try_from(request.epoch).unwrap_or(0) % wanted.len();
        wanted.rotate_left(turn);

        let conn = request.token.conn;
        let mut partitions = Vec::new();
        for (tp, topic) in wanted {
            match self.host_share_partition(conn, &request.key.group, (tp, topic)) {
                Ok(id) => {
                    self.shares.hosted.entry(id).and_modify(|hosted| hosted.waiters.push(conn));
                    partitions.push((tp, id));
                }
                Err(error) => drop(request.fetched.insert(tp, Err(error))),
            }
        }
        if partitions.is_empty() {
            return;
        }

        let demand = Demand {
            member: request.key.member.clone(),
            max_records: body.max_records.into(),
            batch_size: body.batch_size.into(),
            is_strict: body.share_acquire_mode == RECORD_LIMIT,
        };
        let min_bytes = usize::try_from(body.min_bytes).unwrap_or(0).min(max_bytes);
        let read_committed = self.share_config(&request.key.group).read_committed;
        let remote = Vec::new();
        self.shares.timers.set(deadline, Timer::Fetch(conn));
        request.waiting = Some(WaitingFetch {
            demand,
            min_bytes,
            max_bytes,
            read_committed,
            since,
            deadline,
            partitions,
            remote,
        });
    }

    /// Retries the fetches that wait for a share partition, oldest first.
    pub(super) fn retry_share_fetches(&mut self, now: Now, io: &mut Io<'_>, id: HostedId) {
        let waiters = self.shares.hosted.get(&id).map(|hosted| hosted.waiters.clone());
        for conn in waiters.unwrap_or_default() {
            self.retry_share_fetch(now, io, conn);
        }
    }

    /// Completes the fetch on `conn` if enough records are there.
    pub(super) fn retry_share_fetch(&mut self, now: Now, io: &mut Io<'_>, conn: ConnId) {
        let request = self.shares.requests.get_mut(&conn);
        let Some(mut waiting) = request.and_then(|it| it.waiting.take_if(|it| it.remote.is_empty())) else {
            return;
        };

        let mut reads = self.read_share_partitions(now, io, &waiting, waiting.max_bytes);
        self.begin_remote_reads(now, io, conn, &mut waiting, &mut reads);
        if waiting.remote.is_empty() && is_enough(&reads, waiting.min_bytes) {
            return self.complete_share_fetch(now, io, conn, waiting, reads);
        }
        self.shares.requests.entry(conn).and_modify(|request| request.waiting = Some(waiting));
    }

    /// Completes the fetch on `conn` with whatever is there.
    pub(super) fn end_share_fetch(&mut self, now: Now, io: &mut Io<'_>, conn: ConnId) {
        let Some(request) = self.shares.requests.get_mut(&conn) else { return };
        let Some(mut waiting) = request.waiting.take() else {
            return self.answer_share_request(now, io, conn);
        };

        // The remote partitions are still marked as being read, which keeps them out of the local read.
        let remote = std::mem::take(&mut waiting.remote);
        let taken: usize =
            remote.iter().flat_map(|(_, it)| it.result.iter().flatten()).map(|it| it.records.len()).sum();
        let local = self.read_share_partitions(now, io, &waiting, waiting.max_bytes.saturating_sub(taken));

        let mut reads = Vec::new();
        for (id, read) in remote {
            self.shares.hosted.entry(read.id).and_modify(|hosted| hosted.is_being_read = false);
            if read.result.is_none() {
                self.shares.remote_reads.remove(&id);
                self.replicas.cancel_shared_read(id);
                let wait = self.effective.remote_fetch_max_wait;
                io.decided([Decision::gave_up("remote.fetch.max.wait.ms", wait, now.mono)]);
            }
            reads.push(read);
        }
        reads.extend(local);
        self.complete_share_fetch(now, io, conn, waiting, reads);
    }

    /// Reads from each partition that may deliver records. They share `max_bytes` evenly.
    fn read_share_partitions(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        waiting: &WaitingFetch,
        max_bytes: usize,
    ) -> Vec<PartitionRead> {
        let mut reads = Vec::new();
        for &(tp, id) in waiting.partitions.iter().filter(|_| max_bytes > 0) {
            let is_free = self.shares.hosted.get(&id).is_some_and(|hosted| !hosted.is_being_read);
            let Some(partition) = self.shares.active(id).filter(|_| is_free) else { continue };
            let Some(from) = partition.fetch_offset() else {
                let locks_max = partition.rules.locks_max;
                self.note_lock_limit(now.mono, io, id, locks_max);
                continue;
            };

            // A minimum above one byte counts what the log has, not what may be acquired.
            let last = if waiting.min_bytes > 1 {
                i64::MAX
            } else {
                partition.last_needed(from, waiting.demand.max_records)
            };
            let read_committed = waiting.read_committed;
            let read = SharedRead { tp, from: Offset(from), last: Offset(last), max_bytes, read_committed };
            reads.push(PartitionRead { id, read, result: None });
        }

        let share = max_bytes / reads.len().max(1);
        for PartitionRead { read, result, .. } in &mut reads {
            read.max_bytes = share;
            *result = self.replicate(now, io, |replicas, ctx| replicas.read_shared(ctx, *read)).transpose();
        }
        reads
    }

    fn note_lock_limit(&mut self, now: Time, io: &mut Io<'_>, id: HostedId, locks_max: i64) {
        if let Some(hosted) = self.shares.hosted.get_mut(&id)
            && hosted.limit_pace.is_due(now)
        {
            let decision = Decision::refused("group.share.partition.max.record.locks", locks_max, now);
            let tp = hosted.name();
            io.decided([decision.instead(locks_max * 2).of(tp.clone())]);

            if self.shares.active(id).is_some_and(|partition| partition.is_stalled_by_window()) {
                let what =
                    format!("finished records of {tp} use up the {locks_max} locks, and nothing frees them");
                io.trace(KafkaFault::FilledHoleStall.met(Some(tp), what));
            }
        }
    }

    /// Moves the `reads` that need the object store to `waiting`.
    fn begin_remote_reads(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        conn: ConnId,
        waiting: &mut WaitingFetch,
        reads: &mut [PartitionRead],
    ) {
        for read in reads.iter_mut().filter(|read| read.result.is_none()) {
            match self.replicate(now, io, |replicas, ctx| replicas.read_shared_remotely(ctx, read.read)) {
                Ok(id) => {
                    self.shares.hosted.entry(read.id).and_modify(|hosted| hosted.is_being_read = true);
                    self.shares.remote_reads.insert(id, RemoteReader::Fetch(conn));
                    waiting.remote.push((id, read.clone()));
                }
                Err(error) => read.result = Some(Err(error)),
            }
        }

        if !waiting.remote.is_empty() {
            self.shares.timers.clear(waiting.deadline, Timer::Fetch(conn));
            waiting.deadline = waiting.deadline.max(waiting.since + self.effective.remote_fetch_max_wait);
            self.shares.timers.set(waiting.deadline, Timer::Fetch(conn));
        }
    }

    /// Takes the result of the remote read `id`.
    pub(super) fn share_fetch_read_remotely(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        conn: ConnId,
        id: u64,
        result: Result<SharedRecords, ErrorCode>,
    ) {
        let Some(waiting) = self.shares.requests.get_mut(&conn).and_then(|it| it.waiting.as_mut()) else {
            return;
        };
        if let Some((_, read)) = waiting.remote.iter_mut().find(|(other, _)| *other == id) {
            read.result = Some(result);
        }
        if waiting.remote.iter().all(|(_, read)| read.result.is_some()) {
            self.end_share_fetch(now, io, conn);
        }
    }

    fn complete_share_fetch(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        conn: ConnId,
        WaitingFetch { mut demand, deadline, partitions, .. }: WaitingFetch,
        reads: Vec<PartitionRead>,
    ) {
        self.shares.timers.clear(deadline, Timer::Fetch(conn));
        for (_, id) in partitions {
            self.shares.hosted.entry(id).and_modify(|hosted| hosted.waiters.retain(|other| *other != conn));
        }

        for PartitionRead { id, read, result } in reads {
            let result = match result {
                None => continue,
                Some(Ok(records)) => Ok(self.acquire_records(now.mono, id, &mut demand, read.from, &records)),
                Some(Err(ErrorCode::OffsetOutOfRange)) => self.follow_log_start(now, io, id, read.tp),
                Some(Err(error)) => Err(error),
            };
            self.share_partition_changed(now, io, id);
            self.shares
                .requests
                .entry(conn)
                .and_modify(|request| drop(request.fetched.insert(read.tp, result)));
        }
        self.maybe_answer_share_request(now, io, conn);
    }

    fn acquire_records(
        &mut self,
        now: Time,
        id: HostedId,
        demand: &mut Demand,
        from: Offset,
        read: &SharedRecords,
    ) -> Delivery {
        if read.records.is_empty() {
            return Delivery::default();
        }
        // Others may take what this member leaves.
        self.shares.woken.push_back(id);
        let Some(partition) = self.shares.active(id).filter(|_| demand.max_records > 0) else {
            return Delivery::default();
        };

        let (batches, places) = list_batches(read);
        let acquired = partition.acquire(now, demand, from.0, &batches);
        let (Some(first), Some(last)) = (acquired.first(), acquired.last()) else {
            return Delivery::default();
        };
        demand.max_records -= acquired.iter().map(|range| range.last - range.first + 1).sum::<i64>();

        let holder =
            |offset: i64| &places[batches.partition_point(|batch| batch.first <= offset).saturating_sub(1)];
        Delivery { records: read.records.slice(holder(first.first).start..holder(last.last).end), acquired }
    }

    /// Moves a share partition up to the start of its log. The fetch that noticed gets no error, and no records.
    fn follow_log_start(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        id: HostedId,
        tp: TopicIdPartition,
    ) -> Result<Delivery, ErrorCode> {
        let Some(epoch) = self.shares.hosted.get(&id).map(|hosted| hosted.leader_epoch) else {
            return Ok(Delivery::default());
        };
        let start = self
            .replicate(now, io, |replicas, ctx| replicas.start_offset(ctx, tp, epoch, StartAt::Earliest))?;
        if let Some(partition) = self.shares.active(id) {
            partition.log_start_moved(start.0);
        }
        Ok(Delivery::default())
    }
}

/// Returns true if a fetch with these reads need not wait.
fn is_enough(reads: &[PartitionRead], min_bytes: usize) -> bool {
    let mut bytes: usize = 0;
    for PartitionRead { read, result, .. } in reads {
        match result {
            Some(Ok(found)) if found.is_ahead => return true,
            Some(Ok(found)) if found.has_more => {
                bytes = bytes.saturating_add(read.max_bytes.max(found.records.len()))
            }
            Some(Ok(found)) => bytes = bytes.saturating_add(found.records.len()),
            Some(Err(_)) => return true,
            None => {}
        }
    }
    !reads.is_empty() && bytes >= min_bytes
}

/// Lists the batches of a read, and their places in its bytes.
fn list_batches(read: &SharedRecords) -> (Vec<LogBatch>, Vec<Range<usize>>) {
    let mut aborted = read.aborted.clone();
    aborted.stable_sort_by_key(|txn| std::cmp::Reverse(txn.first_offset));
    let mut aborting = SortedSet::new();

    let (mut batches, mut places) = (Vec::new(), Vec::new());
    let mut rest = Batches::new(read.records.clone());
    while let Some(Ok(batch)) = rest.next_trusted() {
        let header = batch.header();
        while let Some(txn) = aborted.pop_if(|txn| txn.first_offset.0 <= header.last_offset()) {
            aborting.insert(txn.producer_id.0);
        }
        // Markers are delivered, and the member acknowledges them as gaps.
        if header.is_control() {
            aborting.remove(&header.producer_id);
        }

        let is_aborted = header.is_transactional() && aborting.contains(&header.producer_id);
        batches.push(LogBatch { first: header.base_offset, last: header.last_offset(), is_aborted });
        places.push(rest.position() - header.size..rest.position());
    }
    (batches, places)
}
