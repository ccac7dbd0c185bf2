//! `cluster.recovery`: the time that brokers take to load and close their logs.
//!
//! With `rate = "50KiB/s"`, a recovery also follows the run's own data. Each thread takes one log at a time, and reads
//! it from the segment with its recovery point on.
//!
//! A new process must first wait for the old one's session to end, which adds up to about `broker.session.timeout.ms`
//! to a start, and counts against a probe. In Kafka 3.9 a clean stop ends the session at once; from 4.0 it does not.
//!
//! While it loads, a broker is registered, fenced and closed to clients, and a controller in the same process works.
//! Any stop during that time, or a kill during `shutdown`, makes the next start an unclean one, from the beginning.

use serde::Deserialize;
use trial_broker::replica::LogTimes;
use trial_node::{KafkaVersion, Span};
use trial_sorted::SortedMap;
use trial_text::quantity::{self, format_span};

use crate::Scenario;

const TIME_MAX: Span = Span::from_secs(24 * 3_600);

/// The time that one thread needs for the logs in one directory. `num.recovery.threads.per.data.dir` threads share
/// that work.
#[derive(Clone, Copy, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Recovery {
    /// The time to load the logs after a clean stop.
    #[serde(default, with = "quantity::SpanText")]
    pub clean: Span,
    /// The time to recover the logs after any other stop. By default it equals `clean`.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub unclean: Option<Span>,
    /// Adds to `unclean` the time to read the run's own unflushed segments at this speed, such as `"50KiB/s"`.
    #[serde(default, with = "quantity::OptionalBandwidthText")]
    pub rate: Option<u64>,
    /// The time to close the logs at the end of a controlled shutdown.
    #[serde(default, with = "quantity::SpanText")]
    pub shutdown: Span,
}

impl Recovery {
    /// The broker config for the number of threads.
    pub const THREADS: &str = "num.recovery.threads.per.data.dir";

    /// The longest time from a stop to the end of the next start, apart from what `rate` adds.
    pub fn longest(&self) -> Span {
        self.shutdown + self.clean.max(self.unclean.unwrap_or_default())
    }

    /// Returns the key that is out of range, with an error message.
    pub(super) fn wrong_time(&self) -> Option<(&'static str, String)> {
        let times = [
            ("clean", self.clean),
            ("unclean", self.unclean.unwrap_or_default()),
            ("shutdown", self.shutdown),
        ];
        let (key, time) = times.into_iter().find(|(_, time)| *time > TIME_MAX)?;
        Some((key, format!("recovery: {key} = {}: must be at most 24h", format_span(time))))
    }
}

impl Scenario {
    /// Returns the times of a broker that starts with these properties.
    pub fn log_times(&self, properties: &SortedMap<String, String>) -> Option<LogTimes> {
        let Recovery { clean, unclean, rate, shutdown } = self.cluster.recovery?;
        // KIP-1030 raised the default.
        let default = if self.behavior().kafka() < KafkaVersion::V4_0 { 1 } else { 2 };
        let threads =
            properties.get(Recovery::THREADS).and_then(|it| it.trim().parse().ok()).unwrap_or(default);
        Some(LogTimes { clean, unclean: unclean.unwrap_or(clean), rate, shutdown, threads })
    }
}
