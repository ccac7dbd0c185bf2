//! Records that a consumer's application cannot process, and the `poison` table that describes them.
//!
//! Each attempt takes `processing_time`, and at least 10 ms. The thread then sleeps for `backoff` and polls again, so
//! its other partitions advance slowly. With `polls_between_retries = false` it does not poll. If the attempts then
//! outlast `max.poll.interval.ms`, even a skip is never committed, and the run fails. No commit passes a record that
//! the application has not given up, even with `enable.auto.offset.store`.
//!
//! A note and `poison_records` in the JSON count the records that were met, skipped and written as dead letters. The
//! last two count as read. A group that meets none is named in the verdict, and so are skips under a guarantee. A
//! `share` workload has `poison_percent` instead, and a `pipeline` has neither.

mod handler;

use serde::Deserialize;
use trial_node::{Offset, PolledRecord, Span, TopicPartition};
use trial_text::quantity;

use super::kind::InvalidField;
use super::skipped::SkippedRecord;

pub(super) use handler::{ErrorHandler, PoisonRecord};

/// Records on which every attempt fails, and the way in which the application handles that.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Poison {
    /// The records, counted from 0: `100` for that record of each producer, or `"2:100"` for that of producer 2.
    #[serde(default)]
    pub records: Vec<SkippedRecord>,
    /// Poisons every so many records of each producer.
    pub every: Option<u64>,
    /// The application's last resort.
    pub handling: PoisonHandling,
    /// The further attempts before it crashes, skips the record or writes a dead letter.
    #[serde(default)]
    pub retries: u32,
    /// The wait before each retry, and before the restart after a crash.
    #[serde(default = "one_second", with = "quantity::SpanText")]
    pub backoff: Span,
    /// With `false`, it retries in a loop of its own, so all attempts count against one `max.poll.interval.ms`.
    #[serde(default = "super::kind::yes")]
    pub polls_between_retries: bool,
    /// The `[[topic]]` for dead letters.
    pub dead_letter_topic: Option<String>,
    /// The client configs with which the dead letters' producer logs in.
    #[serde(skip)]
    pub(super) login: trial_sorted::SortedMap<String, String>,
}

/// An application's answer to a record that keeps failing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum PoisonHandling {
    /// It closes its consumer and exits, and a supervisor starts it again.
    Crash,
    /// It retries for ever.
    Retry,
    /// It drops the record.
    Skip,
    /// It writes the record to `dead_letter_topic`, and goes on once that is acknowledged.
    DeadLetter,
}

/// A failed attempt at a poison record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PoisonFailure {
    /// The record's partition.
    pub tp: TopicPartition,
    /// The record's offset.
    pub offset: Offset,
    /// True if the application then got past the record.
    pub is_passed: bool,
}

fn one_second() -> Span {
    Span::from_secs(1)
}

impl Poison {
    /// A record that no workload wrote has no number, so its offset stands in.
    pub(super) fn has(&self, record: PolledRecord) -> bool {
        let number = record.id.map_or(record.offset.0.unsigned_abs(), |id| id.sequence);
        let producer = record.id.map(|id| id.producer);
        self.every.is_some_and(|every| number.wrapping_add(1).is_multiple_of(every))
            || self
                .records
                .iter()
                .any(|it| it.number == number && (it.producer.is_none() || it.producer == producer))
    }

    /// Checks the table of a workload that reads `topics`.
    pub(super) fn check(&self, has_group: bool, topics: &[&str]) -> Result<(), InvalidField> {
        let dead_letters = self.dead_letter_topic.as_deref();
        let problems = [
            (!has_group, "needs a `group`; add one"),
            (
                self.records.is_empty() && self.every.is_none(),
                "names no record; set `records`, as in [100], or `every`",
            ),
            (self.every == Some(0), "`every` must be at least 1"),
            (
                self.handling == PoisonHandling::DeadLetter && dead_letters.is_none(),
                "dead letters need a `dead_letter_topic`",
            ),
            (
                dead_letters.is_some_and(|it| topics.contains(&it)),
                "the workload reads its `dead_letter_topic`; use another topic",
            ),
        ];
        let problem = problems.iter().find(|(applies, _)| *applies);
        problem.map_or(Ok(()), |(_, what)| {
            Err(InvalidField { needle: "poison", what: format!("poison: {what}") })
        })
    }
}
