//! Lets share partitions read the logs that this broker leads (KIP-932).

use bytes::Bytes;
use trial_log::{LogReadError, UnifiedLog};
use trial_node::view::AbortedTransactionView;
use trial_node::{Disk, LeaderEpoch, Offset, TopicIdPartition};
use trial_wire::ErrorCode;

use super::list_offsets::{EARLIEST, LATEST};
use super::tier::{Purpose, RemoteData};
use super::{ReplicaContext, ReplicaManager, ReplicaOutput};

/// News for share partitions.
#[derive(Clone, Debug, PartialEq)]
pub enum ShareOutput {
    /// A partition may have more to offer than at its last [`ReplicaManager::read_shared`].
    Readable(TopicIdPartition),
    /// The result of [`ReplicaManager::read_shared_remotely`].
    Read {
        /// The id of the read.
        id: u64,
        /// The records.
        result: Result<SharedRecords, ErrorCode>,
    },
}

/// A read of whole batches.
#[derive(Clone, Copy, Debug)]
pub struct SharedRead {
    /// The partition.
    pub tp: TopicIdPartition,
    /// The first offset.
    pub from: Offset,
    /// A local read ends with the batch that reaches this offset.
    pub last: Offset,
    /// The limit, which the first batch may exceed.
    pub max_bytes: usize,
    /// True to stop at the last stable offset, and to list aborted transactions.
    pub read_committed: bool,
}

/// The result of a [`SharedRead`].
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SharedRecords {
    /// The batches.
    pub records: Bytes,
    /// The aborted transactions among them.
    pub aborted: Vec<AbortedTransactionView>,
    /// True if more could be read.
    pub has_more: bool,
    /// True if the read began beyond what consumers may see, as it can under a new leader.
    pub is_ahead: bool,
}

/// A place in a log.
#[derive(Clone, Copy, Debug)]
pub enum StartAt {
    /// The log's start.
    Earliest,
    /// The high watermark.
    Latest,
    /// The first record that is at least this young, in ms since the Unix epoch.
    Timestamp(i64),
}

impl ReplicaManager {
    /// The epoch in which this broker leads a partition.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER, KAFKA_STORAGE_ERROR.
    pub fn led_epoch(&self, tp: TopicIdPartition) -> Result<LeaderEpoch, ErrorCode> {
        let partition = self.served(tp)?;
        partition.check(LeaderEpoch::NONE.0, true).map(|()| partition.leader_epoch)
    }

    /// Finds an offset in a partition that this broker leads in `leader_epoch`.
    ///
    /// # Errors
    /// Those of ListOffsets, and OFFSET_NOT_AVAILABLE if no record is young enough or only the object store could tell.
    pub fn start_offset(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        tp: TopicIdPartition,
        leader_epoch: LeaderEpoch,
        at: StartAt,
    ) -> Result<Offset, ErrorCode> {
        let log = &self.served(tp)?.log;
        let timestamp = match at {
            StartAt::Earliest => EARLIEST,
            StartAt::Latest => LATEST,
            // Kafka does not wait for a remote lookup here.
            StartAt::Timestamp(_) if log.is_remote(log.earliest_offset()) => {
                return Err(ErrorCode::OffsetNotAvailable);
            }
            StartAt::Timestamp(timestamp) => timestamp,
        };
        let found = self.find_own_offset(ctx, tp, leader_epoch, timestamp);
        self.settle(ctx);
        found?.ok_or(ErrorCode::OffsetNotAvailable)
    }

    /// Reads from the local log, or returns `None` if the records are only in the object store. The next change of what
    /// can be read is reported as [`ShareOutput::Readable`].
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER, OFFSET_OUT_OF_RANGE, CORRUPT_MESSAGE, KAFKA_STORAGE_ERROR.
    pub fn read_shared(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        read: SharedRead,
    ) -> Result<Option<SharedRecords>, ErrorCode> {
        self.led_epoch(read.tp)?;
        let partition = self.partitions.get_mut(&read.tp).expect("this broker leads it");
        partition.wakes_shares = true;
        if partition.log.is_remote(read.from) {
            return Ok(None);
        }

        match read_log(&partition.log, ctx.disk, read) {
            Ok(records) => Ok(Some(records)),
            Err(error) => {
                let code = self.after.read_failed(partition.directory, error);
                self.settle(ctx);
                Err(code)
            }
        }
    }

    /// Starts a read from the object store, and returns the id of its [`ShareOutput::Read`].
    ///
    /// # Errors
    /// REPLICA_NOT_AVAILABLE before the remote segments are known, and UNKNOWN_SERVER_ERROR if too many reads wait.
    pub fn read_shared_remotely(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        read: SharedRead,
    ) -> Result<u64, ErrorCode> {
        let purpose =
            Purpose::Fetch { key: None, max_bytes: read.max_bytes, read_committed: read.read_committed };
        let id = self.read_remote(ctx.now.mono, (read.tp, read.from), purpose);
        self.settle(ctx);
        id
    }

    /// Drops the result of a read from the object store.
    pub fn cancel_shared_read(&mut self, id: u64) {
        self.cancel_remote(id);
    }

    pub(super) fn shared_read_done(&mut self, id: u64, result: Result<RemoteData, ErrorCode>) {
        let result = result.map(|RemoteData { records, aborted }| SharedRecords {
            records,
            aborted: aborted.into_iter().collect(),
            ..SharedRecords::default()
        });
        self.after.outputs.push_back(ReplicaOutput::Share(Box::new(ShareOutput::Read { id, result })));
    }
}

fn read_log(log: &UnifiedLog, disk: &mut dyn Disk, read: SharedRead) -> Result<SharedRecords, LogReadError> {
    let end = if read.read_committed { log.last_stable_offset() } else { log.high_watermark() };
    // A backlog would otherwise be read up to `max_bytes` for every few records that are acquired.
    let bound = match read.from >= log.log_start_offset() && read.last < end + -1 {
        true => log.read(disk, read.last.max(read.from), 0, end, true)?.next_offset,
        false => end,
    };
    let data = log.read(disk, read.from, read.max_bytes, bound, true)?;

    let mut aborted = Vec::new();
    if read.read_committed && !data.records.is_empty() {
        log.aborted_transactions(read.from, data.next_offset, &mut |txn| aborted.push(txn));
    }
    let has_more = !data.records.is_empty() && data.next_offset < end;
    Ok(SharedRecords { records: data.records, aborted, has_more, is_ahead: read.from > end })
}
