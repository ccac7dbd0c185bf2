//! Describes a record's role in its workload, for use by checkers.

use crate::id::{Offset, TopicPartition};

/// A record's meaning within its workload. Stored in the history, not in the record.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Content {
    /// An opaque payload.
    #[default]
    Plain,
    /// A pipeline's output for one input record.
    Copy {
        /// The input's partition.
        source: TopicPartition,
        /// The input's offset.
        offset: Offset,
    },
    /// A debit or credit in a bank transfer. The amounts in one transaction sum to zero.
    Transfer {
        /// The account, numbered from 0.
        account: u32,
        /// The change to the balance, which may be negative.
        amount: i64,
    },
    /// An element appended to a list (Elle's list-append, as in Jepsen's Kafka workload). A list is a partition.
    Append,
}
