//! The events that a partition leader reports about a share group (KIP-932).

use std::fmt;

use trial_wire::{ErrorCode, StrBytes, TopicName};

use crate::id::{Offset, TopicPartition};

/// A notable change in one share partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareEvent {
    /// The share group.
    pub group: StrBytes,
    /// The partition.
    pub tp: TopicPartition,
    /// The change.
    pub change: ShareChange,
}

/// The kinds of [`ShareEvent`]. A range includes both of its ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ShareChange {
    /// The leader read the state from the share coordinator, and starts to deliver.
    Loaded {
        /// The first offset that may still be delivered.
        start_offset: Offset,
        /// The value of `share.auto.offset.reset` that chose the start offset, if none was stored.
        reset: Option<&'static str>,
    },
    /// The leader could not read the state, or find a start offset. The next fetch tries again.
    LoadFailed {
        /// The share coordinator's error, or the log's.
        error: ErrorCode,
    },
    /// A member held records for longer than the lock lasts.
    LocksExpired {
        /// The member.
        member: StrBytes,
        /// The first offset.
        first: Offset,
        /// The last offset.
        last: Offset,
        /// The deliveries so far.
        delivery_count: i16,
    },
    /// Records used up their deliveries. If their lock expired, that is not stored yet.
    Exhausted {
        /// The first offset.
        first: Offset,
        /// The last offset.
        last: Offset,
        /// The deliveries.
        delivery_count: i16,
    },
    /// The share coordinator did not confirm a write, even after retries.
    WriteFailed {
        /// The last error.
        error: ErrorCode,
    },
    /// The log's start moved past records that may not have been delivered.
    Skipped {
        /// The first offset.
        first: Offset,
        /// The last offset.
        last: Offset,
    },
    /// Rejected or exhausted records are in the dead letter queue (KIP-1191).
    DeadLettersWritten {
        /// The first offset.
        first: Offset,
        /// The last offset.
        last: Offset,
        /// The queue.
        topic: TopicName,
    },
    /// The leader gave up on writing dead letters. The records are archived all the same.
    DeadLettersLost {
        /// The first offset.
        first: Offset,
        /// The last offset.
        last: Offset,
        /// The reason, as a clause.
        why: String,
    },
}

impl fmt::Display for ShareEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.group.as_str(), self.tp)?;
        match &self.change {
            ShareChange::Loaded { start_offset, reset: None } => write!(f, " start_offset={start_offset}"),
            ShareChange::Loaded { start_offset, reset: Some(reset) } => {
                write!(f, " start_offset={start_offset} reset={reset}")
            }
            ShareChange::LoadFailed { error } | ShareChange::WriteFailed { error } => {
                write!(f, " error={}", error.name())
            }
            ShareChange::LocksExpired { member, first, last, delivery_count } => {
                write!(
                    f,
                    " offsets={first}-{last} delivery_count={delivery_count} member={}",
                    member.as_str()
                )
            }
            ShareChange::Exhausted { first, last, delivery_count } => {
                write!(f, " offsets={first}-{last} delivery_count={delivery_count}")
            }
            ShareChange::Skipped { first, last } => write!(f, " offsets={first}-{last}"),
            ShareChange::DeadLettersWritten { first, last, topic } => {
                write!(f, " offsets={first}-{last} topic={}", topic.as_str())
            }
            ShareChange::DeadLettersLost { first, last, why } => write!(f, " offsets={first}-{last}: {why}"),
        }
    }
}
