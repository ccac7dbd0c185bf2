//! The part of a consumer's fetch that goes to the object store. As before Kafka 4.2, that is one partition.

use trial_node::{Decision, Offset, Time, TopicIdPartition};
use trial_wire::ErrorCode;

use super::{PartitionRead, aborted_transaction};
use crate::replica::fetch_session::{FetchKey, FetchParams};
use crate::replica::tier::{Purpose, RemoteData};
use crate::replica::{ReplicaContext, ReplicaManager};

/// The limits of a read from the store.
#[derive(Clone, Copy, Debug)]
pub(super) struct RemoteLimit {
    pub max_bytes: usize,
    pub min_one: bool,
}

/// The remote read that a fetch waits for.
#[derive(Clone, Debug)]
pub(in crate::replica) struct RemoteFetch {
    id: u64,
    at: (TopicIdPartition, Offset),
    limit: RemoteLimit,
    result: Option<Result<RemoteData, ErrorCode>>,
}

impl ReplicaManager {
    /// Starts the remote read of the first partition that needs one. Returns true if the fetch must wait for it.
    pub(super) fn begin_remote_fetch(
        &mut self,
        now: Time,
        (key, params): (FetchKey, FetchParams),
        reads: &mut [PartitionRead],
    ) -> bool {
        let Some((limit, read)) = reads.iter_mut().find_map(|read| Some((read.remote_limit()?, read))) else {
            return false;
        };
        if self.tier.fetch_throttle.is_exceeded(now) {
            let rate = self.config.remote_fetch_rate_max;
            self.after.decisions.push(Decision::refused(
                "remote.log.manager.fetch.max.bytes.per.second",
                rate,
                now,
            ));
            return false;
        }

        let at = (read.tp, read.offset);
        let purpose = Purpose::Fetch {
            key: Some(key),
            max_bytes: limit.max_bytes,
            read_committed: params.read_committed,
        };
        match self.read_remote(now, at, purpose) {
            Ok(id) => drop(self.remote_fetches.insert(key, RemoteFetch { id, at, limit, result: None })),
            Err(code) => read.fail(code),
        }
        read.outcome.is_ok()
    }

    /// Answers the fetch that waits for the remote read `id`.
    pub(in crate::replica) fn remote_fetched(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        key: Option<FetchKey>,
        id: u64,
        result: Result<RemoteData, ErrorCode>,
    ) {
        let Some(key) = key else { return self.shared_read_done(id, result) };
        if let Some(fetch) = self.remote_fetches.get_mut(&key).filter(|fetch| fetch.id == id) {
            fetch.result = Some(result);
            self.complete_fetch(ctx, key, true);
        }
    }

    /// Adds the result of the session's remote read to `reads`. If it has not arrived, the partition stays empty.
    pub(super) fn end_remote_fetch(&mut self, now: Time, key: FetchKey, reads: &mut [PartitionRead]) {
        let Some(RemoteFetch { id, at, limit, result }) = self.remote_fetches.remove(&key) else { return };
        let Some(result) = result else {
            let wait = self.config.remote_fetch_max_wait;
            self.after.decisions.push(Decision::gave_up("remote.fetch.max.wait.ms", wait, now));
            return self.cancel_remote(id);
        };

        // The log's start or the broker's role may have changed meanwhile.
        let Some(read) = reads.iter_mut().find(|read| (read.tp, read.offset) == at) else { return };
        match (&mut read.outcome, result) {
            (Ok(told), _)
                if told.preferred.is_some() || told.diverging.is_some() || !told.records.is_empty() => {}
            (Ok(told), Ok(data)) if limit.min_one || data.records.len() <= limit.max_bytes => {
                told.aborted = data.aborted.into_iter().map(aborted_transaction).collect();
                told.records = data.records;
                read.has_changes = true;
            }
            (Ok(_), Err(code)) => read.fail(code),
            _ => {}
        }
    }

    /// Drops the remote read of a session that has ended or got a newer request.
    pub(super) fn abandon_remote_fetch(&mut self, key: FetchKey) {
        if let Some(fetch) = self.remote_fetches.remove(&key) {
            self.cancel_remote(fetch.id);
        }
    }
}

impl PartitionRead {
    pub(super) fn remote_limit(&self) -> Option<RemoteLimit> {
        self.outcome.as_ref().ok()?.remote
    }

    fn fail(&mut self, code: ErrorCode) {
        self.outcome = Err(code);
        self.has_changes = true;
    }
}
