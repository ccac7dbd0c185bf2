//! Finds what gets worse with a change.

use trial_run_record::{GroupLag, RunRecord};
use trial_sorted::Sort;
use trial_text::format::{counted, span};

use super::harm::{duplicated, group_outage_ns, lost, write_outage_ns};

const MILLISECOND: u64 = 1_000_000;
/// The least stop that is worth a mention, in ns.
const OUTAGE_MIN: u64 = 500 * MILLISECOND;
/// The most costs that a fix lists.
const COSTS_MAX: usize = 2;

/// Something that clients feel.
struct Figure {
    measure: fn(&RunRecord) -> u64,
    /// Picks the value that stands for all runs, from their sorted values.
    pick: fn(&[u64]) -> Option<&u64>,
    /// The least growth that is worth a mention.
    noticeable: u64,
    amount: fn(u64) -> String,
    /// Makes a clause of an amount.
    clause: fn(&str) -> String,
}

/// The gravest comes first.
const FIGURES: [Figure; 9] = [
    records(lost, |records| format!("it loses up to {records}")),
    records(RunRecord::unread_records, |records| format!("it leaves up to {records} unread")),
    records(duplicated, |records| format!("it duplicates up to {records}")),
    records(|run| run.failed_records, |records| format!("producers then fail to write up to {records}")),
    outage(write_outage_ns, |time| format!("writes then stop for up to {time}")),
    outage(group_outage_ns, |time| format!("consumers then stop for up to {time}")),
    outage(
        |run| run.lags.iter().map(GroupLag::wait_max_ns).max().unwrap_or(0),
        |time| format!("a group then falls behind by up to {time}"),
    ),
    records(|run| run.read_again_records, |records| format!("consumers then read up to {records} again")),
    Figure {
        measure: typical_write_ns,
        pick: median,
        noticeable: MILLISECOND / 2,
        amount: span,
        clause: |time| format!("a typical write then takes {time}"),
    },
];

/// Some runs without a change, and the same with it.
pub(super) type Comparison<'r> = (&'r [&'r RunRecord], &'r [&'r RunRecord]);

/// Returns a clause for each figure that grew by a quarter or more. One that grew only in the `light` runs says so,
/// because the user's own run would not show it.
pub(super) fn costs(full: Comparison<'_>, light: Comparison<'_>) -> Vec<String> {
    let clauses = FIGURES.iter().filter_map(|figure| {
        figure.growth(full).or_else(|| Some(format!("in the lighter runs, {}", figure.growth(light)?)))
    });
    clauses.take(COSTS_MAX).collect()
}

/// A median that is as long as an outage only says that most of the run lay in one, which has a figure of its own.
fn typical_write_ns(run: &RunRecord) -> u64 {
    let median = run.latency_ns.produce.p50;
    if median >= OUTAGE_MIN && write_outage_ns(run) >= median { 0 } else { median }
}

impl Figure {
    fn value_in(&self, runs: &[&RunRecord]) -> u64 {
        let mut values = Vec::from_iter(runs.iter().map(|run| (self.measure)(run)));
        values.stable_sort();
        (self.pick)(&values).copied().unwrap_or(0)
    }

    fn growth(&self, (before, after): Comparison<'_>) -> Option<String> {
        let (was, is) = (self.value_in(before), self.value_in(after));
        if is < was + (was / 4).max(self.noticeable) {
            return None;
        }
        let clause = (self.clause)(&(self.amount)(is));
        Some(if was == 0 { clause } else { format!("{clause} (before: {})", (self.amount)(was)) })
    }
}

const fn records(measure: fn(&RunRecord) -> u64, clause: fn(&str) -> String) -> Figure {
    Figure { measure, pick: worst, noticeable: 1, amount: |count| counted(count, "record"), clause }
}

const fn outage(measure: fn(&RunRecord) -> u64, clause: fn(&str) -> String) -> Figure {
    Figure { measure, pick: worst, noticeable: OUTAGE_MIN, amount: span, clause }
}

fn worst(sorted: &[u64]) -> Option<&u64> {
    sorted.last()
}

fn median(sorted: &[u64]) -> Option<&u64> {
    sorted.get(sorted.len() / 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn costs_of(before_ms: [u64; 3], after_ms: [u64; 3]) -> Vec<String> {
        let run = |p50_ms| {
            let mut run = RunRecord::default();
            run.latency_ns.produce.p50 = p50_ms * MILLISECOND;
            run
        };
        costs((&before_ms.map(run).each_ref(), &after_ms.map(run).each_ref()), (&[], &[]))
    }

    #[test]
    fn writes_that_wait_out_an_outage_are_not_typical() {
        let mut before = RunRecord::default();
        before.latency_ns.produce.p50 = 5 * MILLISECOND;
        let mut after = RunRecord::default();
        after.latency_ns.produce.p50 = 3_490 * MILLISECOND;
        after.unavailability.push(trial_run_record::Unavailability {
            partition: "orders-0".to_owned(),
            fault: String::new(),
            reason: String::new(),
            from_ns: 0,
            to_ns: Some(16_300 * MILLISECOND),
        });

        assert_eq!(costs((&[&before], &[&after]), (&[], &[])), ["writes then stop for up to 16.3 s"]);
        assert_eq!(
            costs((&[&before], &[&before]), (&[&before], &[&after])),
            ["in the lighter runs, writes then stop for up to 16.3 s"]
        );
    }

    #[test]
    fn one_slow_seed_neither_makes_nor_hides_the_cost_to_a_typical_write() {
        assert!(costs_of([5, 5, 5], [5, 300, 5]).is_empty());
        assert_eq!(
            costs_of([5, 300, 5], [300, 300, 300]),
            ["a typical write then takes 300 ms (before: 5 ms)"]
        );
    }
}
