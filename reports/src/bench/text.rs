//! Renders a benchmark's result for the terminal.

use super::figures::{NONE, OVERLOADED_MARK, OVERLOADED_NOTE, Row, SPREAD_NOTE, bytes_rate, rate};
use super::{BenchRecord, BenchReport, BenchSubject, RunState, trade_off, with_verdict};
use crate::Part::{Break, Causes, Figures, Fixes, Gaps, Notes, Table, Warnings};
use crate::Verdict;
use crate::layout::{Grid, Summary, one_line, wrap};
use trial_text::format::precise_span;

const WIDTH: usize = 100;
/// The most workloads of a single run that a brief result lists.
const LOADS_MAX: usize = 8;

/// Renders one screen: what happened, its figures, why, what to change, and then the caveats.
pub fn brief_bench_text(BenchReport { answer, .. }: &BenchReport<'_>) -> String {
    let mut out = Summary::default();
    wrap(&one_line(&answer.happened.join(" ")), WIDTH).iter().for_each(|line| out.unlabelled(line));
    answer.tell(&mut out, &[Break, Gaps, Break]);
    out.paragraphs("cluster", [&answer.subject]);
    answer.tell(&mut out, &[Figures, Break, Table, Break, Causes, Fixes, Break, Warnings, Notes]);
    out.to_text()
}

/// Renders the target, the stored answer with its reasons, all notes, and a table of all runs.
pub fn bench_text(BenchReport { record, subject, answer }: &BenchReport<'_>) -> String {
    let target = one_line(&record.headline());
    let stored = one_line(&with_verdict(record.verdict, &record.answer));
    let mut out = match record.verdict {
        Some(Verdict::Pass) | None => format!("{target}\n{stored}\n"),
        Some(Verdict::Fail | Verdict::Inconclusive) => {
            format!("{stored}\n{}{target}\n", answer.lines(&[Gaps]).to_text())
        }
    };

    let reasons = answer.lines(&[Causes, Fixes, Warnings]).to_text();
    if !reasons.is_empty() {
        out += &format!("\n{reasons}");
    }
    if !record.notes.is_empty() {
        out.push('\n');
    }
    for note in &record.notes {
        out += &format!("note: {}\n", one_line(&super::note_in_words(note)));
    }

    let rows = record.rows();
    if rows.is_empty() || *subject == BenchSubject::Reading {
        return out;
    }
    if *subject == BenchSubject::TradeOff {
        out += &format!("\n{}", trade_off::table(&record.pooled()));
    }
    out.push('\n');
    out += &table(&rows, &[RECORDS, BYTES, P50, P99, P999, END_TO_END, RATIO, CPU, STATE]);
    out += &format!("latencies: {SPREAD_NOTE}\n");

    if rows.iter().any(|row| row.run.state == RunState::Overloaded) {
        out += &format!("{OVERLOADED_MARK} {OVERLOADED_NOTE}\n");
    }
    if rows.iter().any(|row| row.load.groups.len() > 1) {
        out += "end to end: shows the slowest group\n";
    }
    out
}

/// Lists the runs that are compared, or the workloads of a single run if it has several.
pub(super) fn brief_table(record: &BenchRecord, subject: BenchSubject) -> String {
    let mut rows = record.rows();
    let columns = [RECORDS, P50, P99, END_TO_END, RATIO];
    let mut remarks = String::new();
    match (subject, subject.single_run(record)) {
        (BenchSubject::Values | BenchSubject::TradeOff, _) => {}
        (_, Some(run)) if run.loads.len() > 1 => {
            let loads = run.loads.iter().take(LOADS_MAX);
            rows = loads.map(|load| Row { name: load.name.clone(), best: false, run, load }).collect();
            if run.loads.len() > LOADS_MAX {
                remarks += &format!("  and {} more\n", run.loads.len() - LOADS_MAX);
            }
        }
        _ => rows.clear(),
    }
    if rows.is_empty() {
        return String::new();
    }
    if rows.iter().any(|row| row.run.state == RunState::Overloaded) {
        remarks += &format!("  {OVERLOADED_MARK} fell behind, so the latency includes a growing backlog\n");
    }
    if subject == BenchSubject::TradeOff {
        return trade_off::table(&record.pooled()) + &remarks;
    }
    let has_figures = |column: &Column| rows.iter().any(|row| (column.cell)(row) != NONE);
    table(&rows, &Vec::from_iter(columns.into_iter().filter(has_figures))) + &remarks
}

/// A column of a table, which is left out if it would add no information.
#[derive(Clone, Copy)]
struct Column {
    name: &'static str,
    cell: fn(&Row<'_>) -> String,
    is_needed: fn(&Row<'_>) -> bool,
}

const RECORDS: Column = Column {
    name: "records",
    cell: |row| rate(row.run.per_second(row.load.acked_records)),
    is_needed: |_| true,
};
const BYTES: Column =
    Column { name: "bytes", cell: |row| bytes_rate(row.run.per_second(row.load.acked_bytes)), ..RECORDS };
const P50: Column =
    Column { name: "p50", cell: |row| row.run.latency(&row.load.produced(), 500_000), ..RECORDS };
const P99: Column =
    Column { name: "p99", cell: |row| row.run.latency(&row.load.produced(), 990_000), ..RECORDS };
const P999: Column =
    Column { name: "p99.9", cell: |row| row.run.latency(&row.load.produced(), 999_000), ..RECORDS };
const END_TO_END: Column = Column {
    name: "end to end p99",
    cell: |row| {
        let group = row.load.slowest_group();
        group.map_or(NONE.to_owned(), |group| row.run.latency(&row.load.read_by(group), 990_000))
    },
    is_needed: |row| row.load.slowest_group().is_some(),
};
const RATIO: Column = Column {
    name: "compression",
    cell: |row| row.load.compression().map_or(NONE.to_owned(), |ratio| format!("{ratio:.2}")),
    is_needed: is_compressed,
};
const CPU: Column = Column {
    name: "CPU per MB",
    cell: |row| row.run.cpu_ns_per_mb().map_or(NONE.to_owned(), precise_span),
    is_needed: |row| is_compressed(row) && row.run.client_cpu_ns.is_some(),
};
const STATE: Column = Column {
    name: "state",
    cell: |row| row.run.state.name().to_owned(),
    is_needed: |row| matches!(row.run.state, RunState::Failed | RunState::Unsteady | RunState::Interrupted),
};

fn is_compressed(row: &Row<'_>) -> bool {
    row.load.compression().is_some_and(|ratio| ratio > 1.03)
}

/// Renders one line per workload.
fn table(rows: &[Row<'_>], columns: &[Column]) -> String {
    let columns = Vec::from_iter(columns.iter().filter(|column| rows.iter().any(column.is_needed)));
    let mut lines = vec![Vec::from_iter(
        [String::new()].into_iter().chain(columns.iter().map(|column| column.name.to_owned())),
    )];
    for row in rows {
        let name = format!("{} {}", if row.best { '>' } else { ' ' }, one_line(&row.name));
        lines.push([name].into_iter().chain(columns.iter().map(|column| (column.cell)(row))).collect());
    }
    Grid::FIGURES.lines(&lines)
}
