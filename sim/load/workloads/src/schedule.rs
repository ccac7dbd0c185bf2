//! Computes exact, drift-free times for records and transactions at a rate that changes in steps.

use serde::{Deserialize, Deserializer, de};
use trial_node::{Span, Time};
use trial_text::quantity;

use super::config::Rate;

/// A step in a workload's rate.
#[derive(Clone, Copy, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RateChange {
    /// Time since the start of the run.
    #[serde(with = "quantity::SpanText")]
    pub at: Span,
    /// The rate from then on, such as `"50/s"`. `"0/s"` is a pause.
    #[serde(deserialize_with = "rate_or_pause")]
    #[cfg_attr(feature = "schemars", schemars(with = "String"))]
    pub rate: Option<Rate>,
}

/// Reads a rate such as `"20/s"`. A rate of zero is `None`.
pub fn rate_or_pause<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Rate>, D::Error> {
    let (records, per) =
        quantity::parse_rate(&String::deserialize(deserializer)?).map_err(de::Error::custom)?;
    Ok((records > 0).then_some(Rate { records, per }))
}

/// One producer's part of a workload's schedule.
#[derive(Clone, Debug)]
pub(super) struct Schedule {
    /// In time order, and never empty.
    phases: Vec<Phase>,
    /// The producer's index among `of` producers.
    index: u32,
    of: u32,
}

/// A stretch of time with one rate.
#[derive(Clone, Copy, Debug)]
struct Phase {
    start_at: Time,
    /// The workload-wide number of its first record.
    first: u64,
    rate: Option<Rate>,
}

impl Schedule {
    /// Builds the schedule of producer `index` out of `of`. The changes must be in time order.
    pub fn new(start_at: Time, rate: Rate, changes: &[RateChange], (index, of): (u32, u32)) -> Schedule {
        let mut schedule =
            Schedule { phases: vec![Phase { start_at, first: 0, rate: Some(rate) }], index, of };
        for change in changes {
            let start_at = start_at.max(Time::ZERO + change.at);
            schedule.phases.push(Phase {
                start_at,
                first: schedule.count_before(start_at),
                rate: change.rate,
            });
        }
        schedule
    }

    /// Counts the whole workload's records that are scheduled before `end`.
    pub fn count_before(&self, end: Time) -> u64 {
        let phase = self.phases[self.phases[1..].partition_point(|phase| phase.start_at <= end)];
        let Some(rate) = phase.rate else { return phase.first };
        let wait = u128::from(end.since(phase.start_at).0);
        let records = (wait * u128::from(rate.records)).div_ceil(u128::from(rate.per.0));
        phase.first.saturating_add(u64::try_from(records).unwrap_or(u64::MAX))
    }

    /// Converts this producer's record number to a workload-wide one.
    pub fn global(&self, sequence: u64) -> u64 {
        sequence * u64::from(self.of) + u64::from(self.index)
    }

    /// Returns the scheduled time of record `sequence`.
    pub fn intended(&self, sequence: u64) -> Time {
        let global = self.global(sequence);
        let phase = &self.phases[self.phases[1..].partition_point(|phase| phase.first <= global)];
        let Some(rate) = phase.rate else { return Time::MAX };
        let after = u128::from(global - phase.first) * u128::from(rate.per.0) / u128::from(rate.records);
        phase.start_at + Span(u64::try_from(after).unwrap_or(u64::MAX))
    }

    /// Returns the producer's first record scheduled at or after `from`.
    pub fn first_from(&self, from: Time) -> u64 {
        self.count_before(from).saturating_sub(self.index.into()).div_ceil(self.of.into())
    }
}

/// Steps through a client's scheduled transactions until it is stopped.
#[derive(Clone, Debug)]
pub(super) struct TransactionSchedule {
    schedule: Schedule,
    next: u64,
    stop_at: Option<Time>,
    pub stopped: bool,
}

impl TransactionSchedule {
    /// Starts at the first transaction scheduled at or after `from`.
    pub fn new(schedule: Schedule, stop_at: Option<Time>, from: Time) -> TransactionSchedule {
        TransactionSchedule { next: schedule.first_from(from), schedule, stop_at, stopped: false }
    }

    /// Moves `stop_at`.
    pub fn postpone(&mut self, by: Span) {
        self.stop_at = self.stop_at.map(|at| at + by);
    }

    /// Brings `stop_at` forward to `end`, if that is earlier.
    pub fn end_by(&mut self, end: Time) {
        self.stop_at = self.stop_at.map(|at| at.min(end));
    }

    /// Stops once `stop_at` is reached.
    pub fn check_stop(&mut self, now: Time) {
        self.stopped |= self.stop_at.is_some_and(|stop_at| stop_at <= now);
    }

    /// Takes the next transaction if it is due, returning its number and scheduled time.
    pub fn take(&mut self, now: Time) -> Option<(u64, Time)> {
        let intended = self.schedule.intended(self.next);
        if self.stopped || intended > now {
            return None;
        }
        self.next += 1;
        Some((self.next - 1, intended))
    }

    /// Returns the next transaction's time or the stop time, whichever is earlier.
    pub fn next(&self) -> Option<Time> {
        let next = self.schedule.intended(self.next);
        (!self.stopped).then(|| self.stop_at.map_or(next, |stop_at| stop_at.min(next)))
    }

    /// Returns the stop time, unless already stopped.
    pub fn end(&self) -> Option<Time> {
        self.stop_at.filter(|_| !self.stopped)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn thirds_of_a_second_do_not_drift() {
        let schedule = Schedule::new(Time(5), Rate { records: 3, per: Span(10) }, &[], (0, 1));
        let times: Vec<u64> = (0..7).map(|n| schedule.intended(n).0).collect();
        assert_eq!(times, [5, 8, 11, 15, 18, 21, 25]);
    }

    #[test]
    fn producers_take_turns() {
        let rate = Rate::per_second(1_000);
        let of_two = |index| Schedule::new(Time::ZERO, rate, &[], (index, 2));
        assert_eq!(of_two(0).intended(1), Time::ZERO + Span::from_millis(2));
        assert_eq!(of_two(1).intended(1), Time::ZERO + Span::from_millis(3));
    }

    proptest! {
        #[test]
        fn first_from_finds_the_earliest_record(
            start in 0u64..1_000, from in 0u64..10_000, records in 1u64..50, per in 1u64..50, of in 1u32..5, index in 0u32..5,
        ) {
            let index = index % of;
            let rate = Rate { records, per: Span(per) };
            let changes = [(500, None), (2_000, Some(rate)), (7_000, None)];
            let changes = changes.map(|(at, rate)| RateChange { at: Span(at), rate });
            let schedule = Schedule::new(Time(start), rate, &changes, (index, of));
            let first = schedule.first_from(Time(from));
            prop_assert!(schedule.intended(first) >= Time(from));
            prop_assert!(first == 0 || schedule.intended(first - 1) < Time(from));
        }
    }
}
