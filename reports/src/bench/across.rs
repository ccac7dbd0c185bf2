//! Charts runs side by side: throughput and latency for each value of a setting.

use super::bars::{self, Measure, Row};
use super::charts::figure;
use super::figures::rate;
use super::{BenchRecord, BenchRun, LoadResult};

/// One side of a comparison.
pub(super) struct Slot<'a> {
    pub(super) name: &'a str,
    pub(super) records_per_s: f64,
    pub(super) is_overloaded: bool,
}

/// Reads the length of a bar and its label from one workload of a run.
type ReadFigure<'a> = dyn Fn(&BenchRun, &LoadResult) -> Option<(f64, String)> + 'a;

/// Charts a workload's throughput and latency for each setting, or for each repetition of the only setting.
pub(super) fn sweep(record: &BenchRecord, workload: &str) -> String {
    let pooled = record.pooled();
    let record = if pooled.runs.len() > 1 { &pooled } else { record };
    let measure = |name, of: &ReadFigure<'_>| {
        let cell = |run: &BenchRun| of(run, run.loads.iter().find(|load| load.name == workload)?);
        Measure { name, cells: record.runs.iter().map(cell).collect(), is_on_phone: true }
    };

    let mut measures = vec![measure("records", &|run, load| {
        let per_second = run.per_second(load.acked_records);
        Some((per_second, rate(per_second)))
    })];
    for (name, ppm) in [("p50", 500_000), ("p99", 990_000), ("p99.9", 999_000)] {
        measures.push(measure(name, &|run, load| {
            Some((load.produce.percentile(ppm)? as f64, run.latency(&load.produced(), ppm)))
        }));
    }
    measures.retain(|measure| measure.cells.iter().any(Option::is_some));

    let (setting, mut rows) = bars::rows(record);
    // Like the table of runs, this marks no run of a tie.
    for row in &mut rows {
        row.is_best &= record.tied.is_empty();
    }
    figure("Throughput and produce latency", "", &bars::draw(setting, &rows, &measures))
}

/// Draws a bar for each slot. `by` says what the slots differ in.
pub(super) fn throughput(slots: &[Slot<'_>], by: &str) -> String {
    let row = |slot: &Slot<'_>| Row {
        name: slot.name.to_owned(),
        is_best: false,
        is_overloaded: slot.is_overloaded,
    };
    let cells = slots.iter().map(|slot| Some((slot.records_per_s, rate(slot.records_per_s)))).collect();
    let measure = Measure { name: "acknowledged records", cells, is_on_phone: true };
    figure("Throughput", by, &bars::draw("", &Vec::from_iter(slots.iter().map(row)), &[measure]))
}
