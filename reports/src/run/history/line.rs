//! The form of a line of the history in JSON.

use serde::Serialize;

/// Something that a client did or saw.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct HistoryLine<'a> {
    /// The simulated time.
    pub(super) at_ns: u64,
    #[serde(flatten)]
    pub(super) event: Event<'a>,
}

#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(tag = "event", rename_all = "kebab-case")]
pub(super) enum Event<'a> {
    /// A process with these clients started or restarted, or a client replaced a producer that had a record in doubt.
    ClientStarted {
        /// `producers` or `consumers`.
        kind: &'a str,
        /// The number of the first client.
        first: u32,
        /// The number of clients.
        count: u32,
    },
    /// A record was handed to a producer.
    SendInvoked {
        /// The number of the producer.
        producer: u32,
        /// The producer's number for the record.
        sequence: u64,
        /// The topic.
        topic: &'a str,
        /// The time at which the record was due.
        intended_ns: u64,
        /// Its size.
        bytes: u32,
        /// True if the producer is idempotent.
        idempotent: bool,
        /// The producer's `acks`; -1 is `all`.
        acks: i16,
        /// A pipeline's input record.
        #[serde(skip_serializing_if = "Option::is_none")]
        copy_of: Option<Source>,
        /// One side of a bank transfer.
        #[serde(skip_serializing_if = "Option::is_none")]
        transfer: Option<Transfer>,
        /// True for an element of a list.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        append: bool,
    },
    /// A batch was acknowledged.
    SendAcked {
        /// The number of the producer.
        producer: u32,
        /// The producer's numbers for the records.
        sequences: &'a [u64],
        /// The partition, such as `orders-0`.
        partition: String,
        /// The first of its consecutive offsets, or null if unknown.
        base_offset: Option<i64>,
    },
    /// The producer gave up.
    SendFailed {
        /// The number of the producer.
        producer: u32,
        /// The producer's numbers for the records.
        sequences: &'a [u64],
        /// The partition, or null if it was not chosen yet.
        partition: Option<String>,
        /// Kafka's name for the error.
        error: &'a str,
        /// True if the records may still have been written.
        ambiguous: bool,
    },
    /// The application received records.
    Polled {
        /// The number of the consumer.
        consumer: u32,
        /// The partition, such as `orders-0`.
        partition: String,
        /// Each record's offset, producer and sequence; only the offset if the producer is unknown.
        records: Vec<Polled>,
    },
    /// The consumer's position jumped.
    PositionReset {
        /// The number of the consumer.
        consumer: u32,
        /// The partition, such as `orders-0`.
        partition: String,
        /// The old position, or null at startup.
        from: Option<i64>,
        /// The new position.
        to: i64,
    },
    /// The clients' sends and polls belong to this transaction until `transaction-ending`.
    TransactionBegun {
        /// The number of the producer.
        producer: u32,
        /// The producer's number for the transaction.
        transaction: u64,
        /// The number of the consumer, or null if none takes part.
        consumer: Option<u32>,
    },
    /// The application asked to commit or abort.
    TransactionEnding {
        /// The number of the producer.
        producer: u32,
        /// The producer's number for the transaction.
        transaction: u64,
        /// False for an abort.
        commit: bool,
    },
    /// The client saw how a transaction ended.
    TransactionEnded {
        /// The number of the producer.
        producer: u32,
        /// The producer's number for the transaction.
        transaction: u64,
        /// `committed`, `aborted` or `unknown`.
        outcome: &'a str,
        /// The error that left the outcome unknown.
        #[serde(skip_serializing_if = "Option::is_none")]
        error: Option<&'a str>,
    },
    /// The member got these additional partitions.
    PartitionsAssigned {
        /// The number of the consumer.
        consumer: u32,
        /// The `group.id`.
        group: &'a str,
        /// The generation or member epoch.
        epoch: i32,
        /// The partitions.
        partitions: Vec<String>,
    },
    /// The member released partitions cleanly.
    PartitionsRevoked {
        /// The number of the consumer.
        consumer: u32,
        /// The partitions.
        partitions: Vec<String>,
    },
    /// The member learned that it no longer owns partitions.
    PartitionsLost {
        /// The number of the consumer.
        consumer: u32,
        /// The partitions.
        partitions: Vec<String>,
    },
    /// An offset commit started.
    CommitInvoked {
        /// The number of the consumer.
        consumer: u32,
        /// The `group.id`.
        group: &'a str,
        /// The generation or member epoch.
        epoch: i32,
        /// The commit's id.
        commit: u64,
        /// The transaction: (producer, its number for the transaction). Null outside a transaction.
        transaction: Option<(u32, u64)>,
        /// The offsets: (partition, next offset).
        offsets: Vec<(String, i64)>,
    },
    /// The coordinator accepted a commit. Transactional offsets take effect when the transaction commits.
    CommitAcked {
        /// The number of the consumer.
        consumer: u32,
        /// The commit's id.
        commit: u64,
    },
    /// A commit failed, or its outcome is unknown.
    CommitFailed {
        /// The number of the consumer.
        consumer: u32,
        /// The commit's id.
        commit: u64,
        /// Kafka's name for the error.
        error: &'a str,
        /// True if it may still have taken effect.
        ambiguous: bool,
    },
}

/// A pipeline's input record.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub(super) struct Source {
    /// The input's partition.
    pub partition: String,
    /// The input's offset.
    pub offset: i64,
}

/// One side of a bank transfer.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub(super) struct Transfer {
    /// The number of the account.
    pub account: u32,
    /// The change of its balance.
    pub amount: i64,
}

/// A record that a consumer received.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(untagged)]
pub(super) enum Polled {
    /// The offset, the producer and the sequence.
    Known(i64, u32, u64),
    /// Only the offset, because the producer is unknown.
    Foreign([i64; 1]),
}
