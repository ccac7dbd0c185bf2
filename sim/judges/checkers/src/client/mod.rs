//! Properties checked against the client history.

pub(crate) mod aborted_read;
pub(crate) mod above_high_watermark;
pub(crate) mod acked_offset;
pub(crate) mod conservation;
pub(crate) mod consumer_backwards;
pub(crate) mod consumer_skip;
pub(crate) mod duplicate;
pub(crate) mod exactly_once;
mod group_epochs;
pub(crate) mod group_position;
mod harm;
mod history;
pub(crate) mod lost_write;
pub(crate) mod one_owner;
mod position;
pub(crate) mod producer_order;
pub(crate) mod read_before_commit;
mod readers;
pub(crate) mod refused_read;
pub(crate) mod stale_commit;
pub(crate) mod torn_transaction;
pub(crate) mod transactions;
pub(crate) mod two_values;
mod unread;
pub(crate) mod unseen;
pub(crate) mod write_read_cycle;

#[cfg(test)]
mod tests;
#[cfg(test)]
mod transaction_tests;

pub(crate) use history::{Event, EventKinds, History, ObservedEvent, SentRecord, for_each_record};

/// The epoch in the assignment of a consumer that never joins its group.
const SELF_ASSIGNED: i32 = -1;
