//! Exports a benchmark's tables as CSV (RFC 4180). Each has a header line, with units in the column names.

use super::figures::total;
use super::{BenchRecord, Histogram, PartitionResult};
use crate::spreadsheet::table;
use crate::spreadsheet_text;

/// The exported percentiles, in millionths, with their column name suffixes.
const PERCENTILES: [(u32, &str); 5] = [
    (500_000, "p50_ns"),
    (900_000, "p90_ns"),
    (990_000, "p99_ns"),
    (999_000, "p99_9_ns"),
    (999_900, "p99_99_ns"),
];

/// Renders `runs.csv`: one row per run and workload.
pub fn runs_csv(record: &BenchRecord) -> String {
    let mut header: Vec<String> = [
        "run",
        "name",
        "workload",
        "state",
        "answers",
        "warmup_ns",
        "measured_ns",
        "offered_records_per_1000_s",
        "acked_records",
        "acked_bytes",
        "batches",
        "batch_bytes",
        "failed_records",
        "backlog_records",
        "client_cpu_ns",
    ]
    .map(str::to_owned)
    .into();
    for latency in ["produce", "waiting"] {
        header.extend(columns(latency));
    }
    header.extend(["all_clients_cpu_ns", "brokers_cpu_ns", "stored_bytes"].map(str::to_owned));

    let rows = record.runs.iter().enumerate().flat_map(|(index, run)| {
        run.loads.iter().map(move |load| {
            let mut row = vec![
                (index + 1).to_string(),
                spreadsheet_text(&run.name),
                spreadsheet_text(&load.name),
                run.state.name().to_owned(),
                (record.best == Some(index)).to_string(),
                run.warmup_ns.to_string(),
                run.measured_ns.to_string(),
                load.offered_per_1000_s.map_or(String::new(), |offered| offered.to_string()),
                load.acked_records.to_string(),
                load.acked_bytes.to_string(),
                load.batches.to_string(),
                load.batch_bytes.to_string(),
                total(load.failed.values().copied()).to_string(),
                load.backlog.to_string(),
                run.client_cpu_ns.map_or(String::new(), |ns| ns.to_string()),
            ];
            row.extend(percentiles(&load.produce));
            row.extend(percentiles(&load.waiting));
            let cost = run.cost.map(|cost| [cost.clients_cpu_ns, cost.brokers_cpu_ns, cost.stored_bytes]);
            row.extend(cost.map(|cost| cost.map(|amount| amount.to_string())).unwrap_or_default());
            row
        })
    });
    table(&header.iter().map(String::as_str).collect::<Vec<_>>(), rows)
}

/// Renders `groups.csv`: one row per run, workload and consumer group.
pub fn groups_csv(record: &BenchRecord) -> String {
    let mut header: Vec<String> =
        ["run", "name", "workload", "group", "read_records", "batch_bytes", "lag_records"]
            .map(str::to_owned)
            .into();
    header.extend(columns("end_to_end"));
    let loads = record.runs.iter().enumerate().flat_map(|(index, run)| {
        run.loads.iter().flat_map(move |load| load.groups.iter().map(move |group| (index, run, load, group)))
    });
    let rows = loads.map(|(index, run, load, group)| {
        let mut row = vec![
            (index + 1).to_string(),
            spreadsheet_text(&run.name),
            spreadsheet_text(&load.name),
            spreadsheet_text(&group.name),
            group.read_records.to_string(),
            group.batch_bytes.to_string(),
            group.lag.to_string(),
        ];
        row.extend(percentiles(&group.end_to_end));
        row
    });
    table(&header.iter().map(String::as_str).collect::<Vec<_>>(), rows)
}

/// Renders `partitions.csv`: one row per run, workload and partition.
pub fn partitions_csv(record: &BenchRecord) -> String {
    let header = [
        "run",
        "name",
        "workload",
        "topic",
        "partition",
        "leader",
        "acked_records",
        "lag_records",
        "produce_mean_ns",
        "produce_max_ns",
        "answer_mean_ns",
        "answer_max_ns",
        "end_to_end_mean_ns",
        "end_to_end_max_ns",
    ];

    let mut rows = Vec::new();
    for (index, run) in record.runs.iter().enumerate() {
        for load in &run.loads {
            for PartitionResult { topic, partition, leader, figures } in &load.partitions {
                let mut row = vec![(index + 1).to_string()];
                row.extend([&run.name, &load.name, topic].map(|text| spreadsheet_text(text)));
                row.extend([partition.to_string(), leader.map(|id| id.to_string()).unwrap_or_default()]);
                row.extend([figures.produce.records, figures.lag].map(|count| count.to_string()));
                for sum in [figures.produce, figures.answer, figures.end_to_end] {
                    row.extend(
                        sum.mean_ns()
                            .map(|mean| [mean, sum.max_ns].map(|ns| ns.to_string()))
                            .unwrap_or_default(),
                    );
                }
                rows.push(row);
            }
        }
    }
    table(&header, rows.into_iter())
}

/// Renders `series.csv`: one row per run, workload and interval, including warm-up.
pub fn bench_series_csv(record: &BenchRecord) -> String {
    let header = [
        "run",
        "name",
        "workload",
        "from_ns",
        "length_ns",
        "measured",
        "acked_records",
        "acked_bytes",
        "batch_bytes",
        "read_records",
        "backlog_records",
        "lag_records",
        "produce_p50_ns",
        "produce_p99_ns",
        "end_to_end_p50_ns",
        "end_to_end_p99_ns",
        "client_cpu_permille",
    ];

    let optional = |value: Option<u64>| value.map_or(String::new(), |value| value.to_string());
    let loads = record.runs.iter().enumerate().flat_map(|(index, run)| {
        run.loads.iter().flat_map(move |load| load.series.iter().map(move |at| (index, run, load, at)))
    });
    let rows = loads.map(|(index, run, load, at)| {
        vec![
            (index + 1).to_string(),
            spreadsheet_text(&run.name),
            spreadsheet_text(&load.name),
            at.from_ns.to_string(),
            at.length_ns.to_string(),
            at.measured.to_string(),
            at.acked_records.to_string(),
            at.acked_bytes.to_string(),
            at.batch_bytes.to_string(),
            at.read_records.to_string(),
            at.backlog.to_string(),
            at.lag.to_string(),
            optional(at.produce_p50_ns),
            optional(at.produce_p99_ns),
            optional(at.end_to_end_p50_ns),
            optional(at.end_to_end_p99_ns),
            optional(at.client_cpu_permille),
        ]
    });
    table(&header, rows)
}

/// Renders `latency.csv`: the quantile curves of every run.
pub fn bench_latency_csv(record: &BenchRecord) -> String {
    let mut rows = Vec::new();
    for (index, run) in record.runs.iter().enumerate() {
        for load in &run.loads {
            let own = [("produce", "", &load.produce), ("waiting", "", &load.waiting)];
            let groups =
                load.groups.iter().map(|group| ("end_to_end", group.name.as_str(), &group.end_to_end));
            for (latency, group, histogram) in own.into_iter().chain(groups) {
                rows.extend(curve(histogram).into_iter().map(|(quantile, ns)| {
                    vec![
                        (index + 1).to_string(),
                        spreadsheet_text(&run.name),
                        spreadsheet_text(&load.name),
                        latency.to_owned(),
                        spreadsheet_text(group),
                        quantile.to_string(),
                        ns.to_string(),
                    ]
                }));
            }
        }
    }
    table(&["run", "name", "workload", "latency", "group", "quantile_millionths", "ns"], rows.into_iter())
}

/// Returns (quantile in millionths, ns) points, up to the highest quantile with enough samples.
pub(crate) fn curve(histogram: &Histogram) -> Vec<(u32, u64)> {
    let steps = histogram.hdr().iter_quantiles(5);
    let points = steps.map(|step| (step.quantile_iterated_to() * 1e6).round() as u32);
    let mut points: Vec<(u32, u64)> =
        points.map_while(|ppm| Some((ppm, histogram.percentile(ppm)?))).collect();
    points.dedup_by_key(|(ppm, _)| *ppm);
    points
}

fn columns(latency: &str) -> impl Iterator<Item = String> {
    PERCENTILES.iter().map(move |(_, name)| format!("{latency}_{name}"))
}

/// Returns one cell per percentile, empty if there are too few samples.
fn percentiles(histogram: &Histogram) -> impl Iterator<Item = String> {
    PERCENTILES.iter().map(|(ppm, _)| histogram.percentile(*ppm).map_or(String::new(), |ns| ns.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_curve_ends_where_samples_run_out() {
        let mut histogram = Histogram::default();
        (1..=1_000).for_each(|ms| histogram.record(ms * 1_000_000));
        let points = curve(&histogram);
        assert!(points.windows(2).all(|pair| pair[0].0 < pair[1].0 && pair[0].1 <= pair[1].1), "{points:?}");
        assert!(points.last().is_some_and(|(ppm, _)| (980_000..=990_000).contains(ppm)), "{points:?}");
        assert_eq!(curve(&Histogram::default()), []);
    }
}
