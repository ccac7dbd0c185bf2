//! The reasons why a benchmark cannot be planned.

use crate::openmessaging::OpenmessagingError;
use trial_node::OpenError;
use trial_scenarios::CorpusError;
use trial_text::format;

use crate::amounts::TOO_FAST;
use crate::scenario::LoadError;

/// A request that makes no benchmark. Where there is a source, the message only names the place.
#[derive(Debug, thiserror::Error)]
pub enum BenchPlanError {
    /// The size of a value is out of range.
    #[error("--size: must be from 1 byte to 1 MB")]
    Size,
    /// The values come from a source that has its own sizes.
    #[error(
        "--size: with --payload or a line of Kafka's tools, give one size; leave it out to keep the payload's own sizes"
    )]
    SeveralSizes,
    /// The payload cannot be read.
    #[error("--payload")]
    Payload(#[source] CorpusError),
    /// The named scenario has no load that can be measured.
    #[error("{0}")]
    Scenario(String, #[source] LoadError),
    /// No topic of the named list gets records.
    #[error("{0}: every topic is idle, so there is nothing to measure; give one a rate")]
    Idle(String),
    /// A topic of a list is beyond the limits of the flags.
    #[error(
        "{file}: {load}: a benchmark runs up to 10,000 partitions, 1,000 producers and 1,000 groups a topic"
    )]
    TooMany {
        /// The list as the user named it.
        file: String,
        /// The load's name.
        load: String,
    },
    /// A file's rate is above [`crate::amounts::RATE_MAX`].
    #[error("{scenario}: the rate of {load}: {TOO_FAST}")]
    TooFast {
        /// The scenario as the user named it.
        scenario: String,
        /// The load's name.
        load: String,
    },
    /// A file of the OpenMessaging Benchmark is invalid.
    #[error(transparent)]
    Openmessaging(#[from] OpenmessagingError),
    /// The sample would repeat within a compressed batch.
    #[error(
        "--payload: a sample of {} is too small: it would repeat within a batch, and compress better than your data; give at least {} ({})",
        format::counted(*.found, "record"), format::counted(*.wanted, "record"), format::bytes(*.bytes)
    )]
    ShortSample {
        /// The records in the sample.
        found: u64,
        /// The records that should be enough.
        wanted: u64,
        /// Their size.
        bytes: u64,
    },
    /// A producer config is invalid.
    #[error("producers")]
    Producers(#[source] OpenError),
    /// A consumer config is invalid.
    #[error("consumers")]
    Consumers(#[source] OpenError),
    /// The payload has no records between its delimiters.
    #[error("--payload-delimiter: {0} has nothing but delimiters")]
    OnlyDelimiters(String),
    /// The named property of a real cluster's clients is invalid.
    #[error("--command-config: {0}")]
    Property(String, #[source] OpenError),
    /// Only acknowledgements hold a producer back, so the run would queue requests until memory runs out.
    #[error(
        "acks=0 needs a fixed --rate, and no --max or --p99: without acknowledgements nothing shows when the cluster is full; use --acks 1 to find the highest rate"
    )]
    NoBackPressure,
}
