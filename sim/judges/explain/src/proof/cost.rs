//! Finds what gets worse with a change.

use trial_records::RunRecord;
use trial_sorted::Sort;
use trial_text::format::{counted, span};

use super::harm::{duplicated, group_outage_ns, lost, write_outage_ns};

const MILLISECOND: u64 = 1_000_000;
/// The most costs that are told.
const COSTS_MAX: usize = 2;

/// Something that clients feel.
struct Figure {
    measure: fn(&RunRecord) -> u64,
    /// Picks the value that stands for all runs, from their sorted values.
    pick: fn(&[u64]) -> Option<&u64>,
    /// The least growth that is worth telling.
    noticeable: u64,
    amount: fn(u64) -> String,
    /// The words before and after the amount.
    words: [&'static str; 2],
}

/// The gravest comes first.
const FIGURES: [Figure; 8] = [
    records(lost, "lost"),
    records(RunRecord::unread_records, "unread"),
    records(duplicated, "duplicated"),
    records(|run| run.failed_records, "not sent"),
    wait(write_outage_ns, 500 * MILLISECOND, "writes then stop for up to "),
    wait(group_outage_ns, 500 * MILLISECOND, "consumers then stop for up to "),
    records(|run| run.read_again_records, "read again"),
    Figure {
        pick: median,
        ..wait(|run| run.latency_ns.produce.p50, MILLISECOND / 2, "a typical write then takes ")
    },
];

/// Compares the runs with and without a change, and returns a clause for each figure that grew by a
/// quarter or more.
pub(super) fn costs(before: &[&RunRecord], after: &[&RunRecord]) -> Vec<String> {
    let grown =
        FIGURES.iter().filter_map(|Figure { measure, pick, noticeable, amount, words: [start, end] }| {
            let [was, is] = [before, after].map(|runs| {
                let mut values = Vec::from_iter(runs.iter().map(|run| measure(run)));
                values.stable_sort();
                pick(&values).copied().unwrap_or(0)
            });
            let earlier = if was == 0 { String::new() } else { format!(" (before: {})", amount(was)) };
            let space = if end.is_empty() { "" } else { " " };
            (is >= was + (was / 4).max(*noticeable))
                .then(|| format!("{start}{}{space}{end}{earlier}", amount(is)))
        });
    grown.take(COSTS_MAX).collect()
}

const fn records(measure: fn(&RunRecord) -> u64, fate: &'static str) -> Figure {
    Figure {
        measure,
        pick: worst,
        noticeable: 1,
        amount: |count| counted(count, "record"),
        words: ["it costs up to ", fate],
    }
}

const fn wait(measure: fn(&RunRecord) -> u64, noticeable: u64, start: &'static str) -> Figure {
    Figure { measure, pick: worst, noticeable, amount: span, words: [start, ""] }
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
        costs(&before_ms.map(run).each_ref(), &after_ms.map(run).each_ref())
    }

    #[test]
    fn one_slow_seed_neither_makes_nor_hides_the_cost_to_a_typical_write() {
        assert!(costs_of([5, 5, 5], [5, 300, 5]).is_empty());
        assert_eq!(costs_of([5, 300, 5], [300, 300, 300]).len(), 1);
    }
}
