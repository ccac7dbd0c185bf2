//! The figures in which the settings of a sweep differ, for its table and its chart.

use maud::html;
use trial_text::format::{listed, precise_span};

use super::bars::{self, Measure};
use super::charts::figure;
use super::figures::{NONE, bytes_rate, total};
use super::{BenchRecord, BenchRun, Histogram, TargetKind, Windows};
use crate::layout::{Grid, one_line};

/// The codecs that have levels, each with Kafka's default. For gzip, Kafka passes -1, which zlib takes for 6.
const DEFAULT_LEVELS: [(&str, u32); 3] = [("lz4", 9), ("zstd", 3), ("gzip", 6)];

/// The CPU time that a stored MB counts as. A typical broker has 8 cores and writes 312 MB/s, so either takes the same
/// share of its machine.
pub const STORED_MB_NS: f64 = 25e6;

impl BenchRun {
    /// Returns the CPU time of clients and brokers per MB of records, plus [`STORED_MB_NS`] for each MB stored.
    pub fn cost_ns_per_mb(&self) -> Option<f64> {
        let cost = self.cost?;
        let stored_ns = cost.stored_bytes as f64 / 1e6 * STORED_MB_NS;
        self.per_mb(cost.clients_cpu_ns as f64 + cost.brokers_cpu_ns as f64 + stored_ns)
    }

    /// Divides an amount by the MB of acknowledged keys and values.
    pub fn per_mb(&self, amount: f64) -> Option<f64> {
        let bytes = total(self.loads.iter().map(|load| load.acked_bytes));
        (bytes > 0).then(|| amount * 1e6 / bytes as f64)
    }
}

/// Lists the measures that any run has.
fn measures(record: &BenchRecord) -> Vec<Measure> {
    let measure = |name, of: &dyn Fn(&BenchRun) -> Option<(f64, String)>| Measure {
        name,
        cells: record.runs.iter().map(of).collect(),
        is_on_phone: true,
    };
    let on_phone = |is_on_phone, measure| Measure { is_on_phone, ..measure };
    let mut varied = record.runs.iter().flat_map(|run| run.varied.keys());
    let compares_codecs = varied.any(|name| name.contains("compression."));

    let time = |ns: Option<f64>| ns.map(|ns| (ns, precise_span(ns as u64)));
    let latency = |run: &BenchRun, windows: Windows, ppm| {
        Some((Histogram::percentile(windows.all(), ppm)? as f64, run.latency(&windows, ppm)))
    };
    let throughput = |run: &BenchRun| {
        let per_s = run.per_second(total(run.loads.iter().map(|load| load.acked_bytes)));
        Some((per_s, bytes_rate(per_s)))
    };
    let clients_cpu = |run: &BenchRun| time(run.per_mb(run.cost?.clients_cpu_ns as f64));
    let ratio = |run: &BenchRun| run.compression().map(|ratio| (ratio, format!("{ratio:.2}")));
    let least = record.runs.iter().filter_map(BenchRun::cost_ns_per_mb).fold(f64::INFINITY, f64::min);
    let usual = record.best.and_then(|best| record.runs.get(best)?.cost_ns_per_mb()).unwrap_or(least);

    let mut all = vec![
        on_phone(!compares_codecs, measure("throughput", &throughput)),
        on_phone(false, measure("p50", &|run| latency(run, Windows::of_produce(&run.loads), 500_000))),
        on_phone(
            !compares_codecs,
            measure("p99", &|run| latency(run, Windows::of_produce(&run.loads), 990_000)),
        ),
        on_phone(
            false,
            measure("end to\nend p99", &|run| latency(run, Windows::of_end_to_end(&run.loads), 990_000)),
        ),
        on_phone(compares_codecs, measure("compr.\nratio", &ratio)),
        on_phone(compares_codecs, measure("clients'\nCPU/MB", &clients_cpu)),
        measure("brokers'\nCPU/MB", &|run| time(run.per_mb(run.cost?.brokers_cpu_ns as f64))),
        measure("cost", &|run| run.cost_ns_per_mb().map(|ns| (ns, format!("{:.2}", ns / usual.max(1.0))))),
    ];
    all.retain(|measure| measure.cells.iter().any(Option::is_some));
    all
}

fn label(run: &BenchRun) -> String {
    if run.name.is_empty() { "all runs".to_owned() } else { one_line(&run.name) }
}

/// Explains the last columns.
fn footnote(record: &BenchRecord) -> String {
    let estimated = match record.target.kind {
        TargetKind::Simulated => "",
        _ => "; the brokers' CPU is estimated",
    };
    format!("cost: CPU time and stored bytes per MB, relative to the best{estimated}")
}

/// Renders one line for each run of a pooled record.
pub(super) fn table(record: &BenchRecord) -> String {
    let measures = measures(record);
    let header = |line: usize| {
        let words = measures.iter().map(|measure| measure.name.rsplit('\n').nth(line).unwrap_or_default());
        Vec::from_iter([""].into_iter().chain(words).map(str::to_owned))
    };

    // The names of a grid stand once, above their values.
    let mut lines = vec![header(1), header(0)];
    let names = record.runs.first().map(|run| Vec::from_iter(run.varied.keys().cloned())).unwrap_or_default();
    let is_grid = names.len() > 1 && record.runs.iter().all(|run| run.varied.keys().eq(&names));
    if is_grid {
        let (upper, lower) = names.split_at(names.len() / 2);
        lines[0][0] = one_line(&format!("{},", upper.join(", ")));
        lines[1][0] = one_line(&lower.join(", "));
        lines.iter_mut().for_each(|line| line[0].insert_str(0, "  "));
    }

    for (number, run) in record.runs.iter().enumerate() {
        let is_best = record.best == Some(number) && record.runs.len() > 1;
        let values = || one_line(&Vec::from_iter(run.varied.values().cloned()).join(", "));
        let name =
            format!("{} {}", if is_best { '>' } else { ' ' }, if is_grid { values() } else { label(run) });
        let text =
            |measure: &Measure| measure.cells[number].clone().map_or(NONE.to_owned(), |(_, text)| text);
        lines.push([name].into_iter().chain(measures.iter().map(text)).collect());
    }

    let has_cost = record.runs.iter().any(|run| run.cost.is_some());
    Grid::FIGURES.lines(&lines) + &if has_cost { format!("  {}\n", footnote(record)) } else { String::new() }
}

/// Charts a pooled record: a row for each setting, and in it a bar for each measure.
pub(super) fn chart(record: &BenchRecord) -> String {
    let (setting, rows) = bars::rows(record);
    let chart = html! {
        (bars::draw(setting, &rows, &measures(record)))
        @if let Some(levels) = default_levels(record) { p.note { (levels) } }
    };
    let has_cost = record.runs.iter().any(|run| run.cost.is_some());
    figure(
        "What each setting gives and costs",
        &if has_cost { footnote(record) } else { String::new() },
        &chart,
    )
}

/// Explains the runs that name a codec without a level.
fn default_levels(record: &BenchRecord) -> Option<String> {
    let mut levels = Vec::new();
    for (codec, level) in DEFAULT_LEVELS {
        let own_level = format!("compression.{codec}.level");
        let is_level = |name: &str| name.ends_with(&own_level) || name.ends_with("compression.level");
        let is_given = record.settings.iter().any(|setting| setting.given && is_level(&setting.name));
        let has_no_level = |run: &BenchRun| {
            run.varied.values().any(|value| value == codec) && !run.varied.keys().any(|name| is_level(name))
        };
        if !is_given && record.runs.iter().any(has_no_level) {
            levels.push(format!("{level} for {codec}"));
        }
    }

    if levels.is_empty() {
        return None;
    }
    Some(format!("A codec without a number has its default level: {}.", listed(&levels, levels.len())))
}
