//! Transaction coordinator configuration.

use trial_node::{Behavior, Span, Time};

/// Transaction coordinator settings. Names and defaults follow Kafka.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransactionConfig {
    /// The faults of Kafka that the coordinator has.
    pub behavior: Behavior,
    /// The start of the broker, from which the scans for timed-out transactions count.
    pub started: Time,
    /// `transaction.max.timeout.ms`: the longest `transaction.timeout.ms` that a producer may ask for, in milliseconds.
    pub transaction_max_timeout_ms: i32,
    /// `transactional.id.expiration.ms`: how long an idle transactional id with no open transaction is kept.
    pub transactional_id_expiration_ms: i32,
    /// `transaction.abort.timed.out.transaction.cleanup.interval.ms`: the interval between scans for
    /// timed-out transactions.
    pub transaction_abort_timed_out_transaction_cleanup_interval: Span,
    /// `transaction.remove.expired.transaction.cleanup.interval.ms`: the interval between scans for expired
    /// transactional ids.
    pub transaction_remove_expired_transaction_cleanup_interval: Span,
    /// `offsets.topic.num.partitions`: the partition count to assume until `__consumer_offsets` exists.
    pub offsets_topic_num_partitions: i32,
}

impl Default for TransactionConfig {
    fn default() -> TransactionConfig {
        TransactionConfig {
            started: Time::ZERO,
            behavior: Behavior::default(),
            transaction_max_timeout_ms: 900_000,
            transactional_id_expiration_ms: 604_800_000,
            transaction_abort_timed_out_transaction_cleanup_interval: Span::from_secs(10),
            transaction_remove_expired_transaction_cleanup_interval: Span::from_secs(3_600),
            offsets_topic_num_partitions: 50,
        }
    }
}
