//! The rules for what a follower does with its leader's answer about one partition.

use trial_broker::replica::inspect::FetchPhase;
use trial_node::{Offset, Time};
use trial_wire::ErrorCode;
use trial_wire::messages::fetch_response::PartitionData;

use super::lookups::{EARLIEST, LATEST};
use super::reads::headers;
use super::replicas::Replica;

/// The state that is due after an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Due {
    /// `None` if it depends on what was removed.
    pub phase: Option<FetchPhase>,
    pub log: LogDue,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LogDue {
    Exactly {
        start: Offset,
        high_watermark: Offset,
        end: Offset,
    },
    /// The log ends where an epoch does.
    TruncatedTo(Offset),
    /// The log ends here, or at the start of the batch around this offset.
    TruncatedNear(Offset),
    Unknown,
}

impl LogDue {
    pub fn unchanged(replica: &Replica) -> LogDue {
        LogDue::Exactly { start: replica.start, high_watermark: replica.high_watermark, end: replica.end }
    }
}

/// Applies a Fetch response. `own_epoch_end` is where the follower's log ends the diverging epoch, if there is one.
/// `start` is the start of the log to which records are appended.
pub(super) fn after_fetch(
    replica: &Replica,
    start: Offset,
    data: &PartitionData,
    own_epoch_end: Option<Offset>,
    retry_at: Time,
) -> Due {
    let untouched = |phase| Due { phase: Some(phase), log: LogDue::unchanged(replica) };
    let diverging = &data.diverging_epoch;
    match ErrorCode::try_from_code(data.error_code) {
        Some(ErrorCode::OffsetOutOfRange) => untouched(FetchPhase::OutOfRange(LATEST)),
        Some(ErrorCode::FencedLeaderEpoch) => untouched(FetchPhase::Stopped),
        Some(_) => untouched(FetchPhase::Delayed(retry_at)),
        None if diverging.epoch < 0 => appended(replica, start, data, retry_at),
        None if diverging.end_offset < 0 => untouched(FetchPhase::Delayed(retry_at)),
        None => {
            let to = Offset(diverging.end_offset).min(own_epoch_end.unwrap_or(replica.end));
            // The leader's first epoch starts with its log, which may be within a batch.
            let log = if to.0 > data.log_start_offset {
                LogDue::TruncatedTo(to)
            } else {
                LogDue::TruncatedNear(to)
            };
            Due { phase: (to < replica.end).then_some(FetchPhase::Fetching), log }
        }
    }
}

fn appended(replica: &Replica, mut start: Offset, data: &PartitionData, retry_at: Time) -> Due {
    let batches = headers(data.records.as_deref().unwrap_or_default());
    match batches.first().map(|first| Offset(first.base_offset)).filter(|base| *base < replica.end) {
        // An empty log that starts within a batch goes back for all of it (KAFKA-6975).
        Some(base) if start == replica.end => start = base,
        Some(_) => {
            return Due { phase: Some(FetchPhase::Delayed(retry_at)), log: LogDue::unchanged(replica) };
        }
        None => {}
    }

    let end = batches.last().map_or(replica.end, |last| Offset(last.next_offset()));
    let high_watermark = Offset(data.high_watermark).min(end).max(start);
    let start = start.max(Offset(data.log_start_offset).min(high_watermark));
    Due { phase: Some(FetchPhase::Fetching), log: LogDue::Exactly { start, high_watermark, end } }
}

/// Applies the answer to the ListOffsets that follows OFFSET_OUT_OF_RANGE. `offset` is `None` after an error.
pub(super) fn after_lookup(replica: &Replica, timestamp: i64, offset: Option<Offset>, retry_at: Time) -> Due {
    let (phase, log) = match offset {
        None => (FetchPhase::Delayed(retry_at), LogDue::unchanged(replica)),
        Some(end) if timestamp == LATEST && end < replica.end => {
            (FetchPhase::Fetching, LogDue::TruncatedNear(end))
        }
        Some(_) if timestamp == LATEST => (FetchPhase::OutOfRange(EARLIEST), LogDue::unchanged(replica)),
        Some(start) if start > replica.end => {
            (FetchPhase::Fetching, LogDue::Exactly { start, high_watermark: start, end: start })
        }
        Some(_) => (FetchPhase::Fetching, LogDue::unchanged(replica)),
    };
    Due { phase: Some(phase), log }
}
