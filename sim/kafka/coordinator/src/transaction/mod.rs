//! The transaction coordinator, which manages transactional ids and commits or aborts their transactions.
//!
//! 1. InitProducerId. The coordinator bumps the epoch and aborts any open transaction.
//! 2. Produce. In transaction version 1, the client sends AddPartitionsToTxn first, and the leader only
//!    verifies that the partition was added. In version 2 (KIP-890), the leader adds the partition itself
//!    before appending.
//! 3. TxnOffsetCommit, preceded by AddOffsetsToTxn in version 1. The group coordinator checks the generation
//!    (KIP-447) and appends the offsets as part of the transaction. They take effect with the commit marker.
//! 4. EndTxn. The coordinator appends PrepareCommit or PrepareAbort and waits for it to commit. In version 2,
//!    that record carries the next epoch.
//! 5. WriteTxnMarkers goes to the leader of every partition in the transaction. Once all markers are
//!    replicated, the coordinator appends CompleteCommit or CompleteAbort.
//!
//! A transaction's first record holds back the last stable offset until its marker is below the high
//! watermark. A `read_committed` Fetch stops at that offset and lists aborted transactions from the log's
//! index. The consumer skips their batches.
//!
//! # Differences from Kafka
//!
//! These are deliberate. `docs/differences-from-kafka.md` has those that matter to users.
//!
//! - Before 4.2, `WriteTxnMarkers` v1 carries the transaction version in a tagged field. Leaders use it only to report
//!   or fix the `late-marker` bug. Kafka 4.1 doesn't send it. From 4.2 on, both put it in v2 (KIP-1228).
//! - The aborted transaction index is written with the other indexes, when the segment is rolled or closed. Until then,
//!   recovery rebuilds it from the log. Kafka appends to it on every abort.
//! - After a jump of the wall clock, a timed-out transaction can be aborted one scan later than in Kafka.
//! - An append to `__transaction_state` times out after `request.timeout.ms`. Kafka uses the transaction's timeout.

mod add_partitions;
mod answer;
mod config;
mod coordinator;
mod describe;
mod end_txn;
mod init_producer_id;
mod markers;
mod metadata;
pub mod record;
mod state;
mod timers;

pub use config::TransactionConfig;
pub use coordinator::TransactionCoordinator;
pub use markers::marker_transaction_version;

#[cfg(test)]
mod tests;
