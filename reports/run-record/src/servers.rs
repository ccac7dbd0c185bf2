//! Figures of single brokers and controllers: their restarts, and the producer ids that they remember.

use serde::{Deserialize, Serialize};
use trial_text::format::{counted, span};

/// The restarts of one host by the scenario's supervisor.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Restarts {
    /// The host.
    pub host: String,
    /// The number of times that the supervisor started it.
    pub count: u64,
    /// The reason for its last exit.
    pub reason: String,
}

impl Restarts {
    /// Describes the restarts in a sentence.
    pub fn in_words(&self) -> String {
        let Restarts { host, count, reason } = self;
        format!("the supervisor restarted {host} {}; its last exit: {reason}", counted(*count, "time"))
    }
}

/// The producer ids that one broker remembers. An id counts once for each of its replicas that has it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct ProducerIds {
    /// The broker's host.
    pub host: String,
    /// The highest count, sampled once per second.
    pub peak: u64,
    /// The count at the end of the run, or when the broker last ran.
    pub at_end: u64,
    /// The broker's `producer.id.expiration.ms` at that time.
    pub expiration_ms: u64,
}

impl ProducerIds {
    /// Describes the counts in a sentence.
    pub fn in_words(&self) -> String {
        let ProducerIds { host, peak, at_end, expiration_ms } = self;
        format!(
            "{host} remembered up to {} ({at_end} at the end), and keeps each for {} after its last record \
             (producer.id.expiration.ms)",
            counted(*peak, "producer id"),
            span(expiration_ms.saturating_mul(1_000_000))
        )
    }
}
