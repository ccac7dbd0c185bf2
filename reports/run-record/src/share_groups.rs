//! The results of share groups.
//!
//! A report's figures have these meanings:
//!
//! - "accepted, rejected": A worker acknowledged the record in that way, and the brokers confirmed or stored the
//!   acknowledgement.
//! - "exhausted": The record reached the delivery limit.
//! - "unfinished": The record was available or locked at the end. It fails the run if one of the group's simulated
//!   workers is running.
//! - "redelivered": Deliveries that were not a record's first.
//! - "idle": Workers that held no record, on average from the first delivery to the last acknowledgement.
//! - "accepted after": From a record's intended send time until its acceptance reached a broker. Records sent before
//!   the group's first delivery from their partition do not count.
//! - "acknowledged too late": The lock had ended, so the work was done in vain.
//! - "delivered by a replaced leader": A leader that is cut off goes on delivering from memory, even records that the
//!   new leader has finished.
//!
//! A new leader knows no locks, so it may deliver a record that a worker still holds. That is no violation. Dead
//! letters can come twice after a change of leader.

use serde::{Deserialize, Serialize};
use trial_text::format::{count, counted, span};

use super::Distribution;

/// The outcomes of a share group's records, and the load on its workers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct ShareGroupRecord {
    /// The `group.id`.
    pub group: String,
    /// The records that a worker accepted.
    pub accepted: u64,
    /// The records that a worker rejected.
    pub rejected: u64,
    /// The records that reached the delivery limit.
    pub exhausted: u64,
    /// The records that were still available or locked at the end.
    pub unfinished: u64,
    /// The deliveries that were not a record's first.
    pub redelivered: u64,
    /// The redeliveries that a replaced leader made after the record was finished.
    pub by_deposed_leaders: u64,
    /// The acknowledged records that were answered with `INVALID_RECORD_STATE`, because the worker no longer held them.
    pub refused: u64,
    /// The records in the dead letter queue.
    pub dead_letters: u64,
    /// The records that were archived after the write to the dead letter queue had failed.
    pub dead_letters_lost: u64,
    /// The most workers that had a share session at one time.
    pub workers: u64,
    /// The average number of workers that held records, in hundredths.
    pub busy_hundredths: u64,
    /// The average number of workers that held no records, in hundredths.
    pub idle_hundredths: u64,
    /// From the intended send time until the acceptance reached a broker.
    #[serde(default)]
    pub latency_ns: Distribution,
}

impl ShareGroupRecord {
    /// Returns the name under which a share group's outages are listed.
    pub fn name_of(group: &str) -> String {
        format!("share group {group}")
    }

    /// Formats the average number of idle workers.
    pub fn idle_in_words(&self) -> String {
        tenths(self.idle_hundredths)
    }

    /// Describes the results in one line, and then in as many more as they need.
    pub fn lines(&self) -> Vec<String> {
        let unless_zero = |number: u64, what: &str| (number > 0).then(|| format!("{} {what}", count(number)));
        let outcomes = format!(
            "{}: {} accepted, {} rejected, {} exhausted{}; {} redelivered",
            self.group,
            count(self.accepted),
            count(self.rejected),
            count(self.exhausted),
            unless_zero(self.unfinished, "unfinished").map_or(String::new(), |it| format!(", {it}")),
            count(self.redelivered)
        );
        let workers =
            format!("{} of {} idle on average", self.idle_in_words(), counted(self.workers, "worker"));

        let Distribution { count: samples, p50, p99, max, .. } = self.latency_ns;
        let more = [
            (samples > 0)
                .then(|| format!("accepted after p50 {}, p99 {}, max {}", span(p50), span(p99), span(max))),
            unless_zero(self.dead_letters, "in the dead letter queue"),
            unless_zero(self.dead_letters_lost, "archived without a dead letter, because its write failed"),
            unless_zero(self.refused, "acknowledged too late: the worker had lost its lock"),
            unless_zero(self.by_deposed_leaders, "delivered by a replaced leader after they were finished"),
        ];
        [outcomes, workers].into_iter().chain(more.into_iter().flatten()).collect()
    }
}

fn tenths(hundredths: u64) -> String {
    let tenths = (hundredths + 5) / 10;
    format!("{}.{}", tenths / 10, tenths % 10)
}
