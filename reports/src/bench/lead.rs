//! Picks the picture that opens a benchmark's page.

use super::charts::{figures, percentiles};
use super::{BenchRecord, BenchRun, BenchSubject, LoadResult, across, along, rates, trade_off};
use crate::layout::{Block, ToHtml};

/// Draws the picture; empty if nothing was measured.
pub(super) fn lead(record: &BenchRecord, subject: BenchSubject) -> String {
    let Some(run) = record.runs.get(record.best.unwrap_or(0)) else { return String::new() };
    let Some(load) = slowest(run) else { return String::new() };

    let mut out = match subject {
        BenchSubject::Run => figures(&overview(load)),
        BenchSubject::Reading => figures(&[along::throughput(load)]),
        BenchSubject::Backlog => {
            figures(&[along::backlog(load), along::throughput(load), along::latency(load)])
        }
        BenchSubject::TradeOff => trade_off::chart(&record.pooled()),
        BenchSubject::Rates | BenchSubject::Values => compared(record, &load.name),
    };
    if run.loads.len() > 1 && subject != BenchSubject::TradeOff {
        let which = format!("This is {}, the slowest of {} workloads.", load.name, run.loads.len());
        out += &Block::note(which).to_html();
    }
    out
}

/// Returns the three charts that sum up a workload in one run.
pub(super) fn overview(load: &LoadResult) -> [String; 3] {
    [along::throughput(load), along::latency(load), percentiles(load)]
}

/// Charts a workload across all runs.
pub(super) fn compared(record: &BenchRecord, workload: &str) -> String {
    rates::latency_by_rate(record, workload).unwrap_or_else(|| across::sweep(record, workload))
}

fn slowest(run: &BenchRun) -> Option<&LoadResult> {
    run.loads.iter().max_by_key(|load| load.produce.at_quantile(0.99))
}
