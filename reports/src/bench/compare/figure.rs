//! Defines the figures to compare and computes them from runs.

use super::noise::{Measured, WINDOWS};
use crate::bench::combine::merged;
use crate::bench::figures::{bytes_rate, rate, total};
use crate::bench::{BenchInterval, BenchRun, Histogram, LoadResult, PackedHistogram, Spread, Windows};
use trial_run_record::median;
use trial_text::format::precise_span;

/// The 100th percentile (the maximum), in millionths.
pub(crate) const ALL: u32 = 1_000_000;

/// A metric of a load.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Figure {
    /// Acknowledged records per second.
    Records,
    /// Acknowledged keys and values per second, in bytes.
    Bytes,
    /// Latency from intended send time to acknowledgement, at a quantile given in millionths.
    Produce(u32),
    /// Latency from intended send time to read, across all groups, at a quantile given in millionths.
    EndToEnd(u32),
    /// Client CPU time per MB of keys and values, across all workloads.
    Cpu,
    /// Compression ratio: record bytes per batch byte.
    Compression,
}

/// A run of a workload.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Case<'a> {
    pub(crate) run: &'a BenchRun,
    pub(crate) load: &'a LoadResult,
}

impl Figure {
    /// The figures that every comparison shows.
    pub(crate) const SHOWN: [Figure; 10] = [
        Figure::Records,
        Figure::Bytes,
        Figure::Produce(500_000),
        Figure::Produce(990_000),
        Figure::Produce(999_000),
        Figure::EndToEnd(500_000),
        Figure::EndToEnd(990_000),
        Figure::EndToEnd(999_000),
        Figure::Cpu,
        Figure::Compression,
    ];

    /// Returns the display name, such as `produce p99.9`.
    pub fn name(self) -> String {
        match self {
            Figure::Records => "throughput".to_owned(),
            Figure::Bytes => "in bytes".to_owned(),
            Figure::Produce(ppm) => format!("produce {}", percentile_name(ppm)),
            Figure::EndToEnd(ppm) => format!("end to end {}", percentile_name(ppm)),
            Figure::Cpu => "CPU per MB".to_owned(),
            Figure::Compression => "compression".to_owned(),
        }
    }

    /// Returns the unit used in JSON.
    pub(crate) fn unit(self) -> &'static str {
        match self {
            Figure::Records => "records/s",
            Figure::Bytes => "bytes/s",
            Figure::Produce(_) | Figure::EndToEnd(_) => "ns",
            Figure::Cpu => "ns/MB",
            Figure::Compression => "record bytes per batch byte",
        }
    }

    /// Formats a value for display.
    pub(crate) fn word(self, value: f64) -> String {
        match self {
            Figure::Records => rate(value),
            Figure::Bytes => bytes_rate(value),
            Figure::Produce(_) | Figure::EndToEnd(_) | Figure::Cpu => precise_span(value.round() as u64),
            Figure::Compression => format!("{value:.2}"),
        }
    }

    pub(crate) fn more_is_better(self) -> bool {
        matches!(self, Figure::Records | Figure::Bytes | Figure::Compression)
    }

    /// Returns true for latencies, which are meaningless in an overloaded run.
    pub(crate) fn is_latency(self) -> bool {
        matches!(self, Figure::Produce(_) | Figure::EndToEnd(_))
    }

    /// Returns the run-to-run variation to assume when there are no repetitions. Across seeds, the p99 of a
    /// simulated load has a standard deviation of 6 %, and real machines are hardly steadier.
    pub(crate) fn changes_between_runs(self) -> f64 {
        match self {
            Figure::Compression => 0.0,
            Figure::Produce(950_000..) | Figure::EndToEnd(950_000..) => 0.2,
            _ => 0.1,
        }
    }

    /// Computes the figure across all repetitions; `None` if it was not measured or has too few samples.
    pub(crate) fn of(self, repetitions: &[Case<'_>]) -> Option<f64> {
        let at = |all: Histogram, ppm| {
            if ppm == ALL { all.max() } else { all.percentile(ppm) }.map(|ns| ns as f64)
        };
        match self {
            Figure::Produce(ppm) => at(produce(repetitions), ppm),
            Figure::EndToEnd(ppm) => {
                let groups = repetitions.iter().flat_map(|case| &case.load.groups);
                at(merged(groups.map(|group| &group.end_to_end)), ppm)
            }
            _ => {
                let each: Option<Vec<(f64, f64)>> =
                    repetitions.iter().map(|case| self.ratio(*case)).collect();
                let (above, below) =
                    each?.into_iter().fold((0.0, 0.0), |sum, (above, below)| (sum.0 + above, sum.1 + below));
                (below > 0.0).then_some(above / below)
            }
        }
    }

    /// Returns the figure's numerator and denominator over a whole run.
    fn ratio(self, Case { run, load }: Case<'_>) -> Option<(f64, f64)> {
        let seconds = run.measured_ns as f64 / 1e9;
        match self {
            Figure::Records => Some((load.acked_records as f64, seconds)),
            Figure::Bytes if load.acked_bytes == 0 => None,
            Figure::Bytes => Some((load.acked_bytes as f64, seconds)),
            Figure::Cpu => {
                let bytes = total(run.loads.iter().map(|load| load.acked_bytes));
                Some((run.client_cpu_ns? as f64, bytes as f64 / 1e6))
            }
            Figure::Compression if load.batch_bytes == 0 => None,
            Figure::Compression => Some((load.acked_bytes as f64, load.batch_bytes as f64)),
            Figure::Produce(_) | Figure::EndToEnd(_) => None,
        }
    }

    /// Returns the range that a run's own report gives for a latency.
    pub(crate) fn spread(self, case: Case<'_>) -> Option<Spread> {
        match self {
            Figure::Produce(ppm) => case.load.produced().spread(ppm),
            Figure::EndToEnd(ppm) => Windows::of_end_to_end(std::slice::from_ref(case.load)).spread(ppm),
            _ => None,
        }
    }

    /// Computes the figure for a whole run and for each of its windows.
    pub(crate) fn measured(self, case: Case<'_>) -> Option<Measured> {
        Some(Measured { value: self.of(&[case])?, windows: self.windows(case) })
    }

    /// Computes the figure for each window of a run; empty if any window lacks it.
    fn windows(self, Case { run, load }: Case<'_>) -> Vec<f64> {
        let each = |of: &dyn Fn(&[&BenchInterval]) -> Option<f64>| {
            cut(load).iter().map(|window| of(window)).collect::<Option<Vec<f64>>>().unwrap_or_default()
        };
        let quotient = |above: &dyn Fn(&BenchInterval) -> Option<f64>,
                        below: &dyn Fn(&BenchInterval) -> f64| {
            each(&|window| {
                let above: Option<f64> = window.iter().map(|at| above(at)).sum();
                let below: f64 = window.iter().map(|at| below(at)).sum();
                above.filter(|_| below > 0.0).map(|above| above / below)
            })
        };
        let seconds = |at: &BenchInterval| at.length_ns as f64 / 1e9;

        match self {
            Figure::Records => quotient(&|at| Some(at.acked_records as f64), &seconds),
            Figure::Bytes => quotient(&|at| Some(at.acked_bytes as f64), &seconds),
            Figure::Compression => quotient(&|at| Some(at.acked_bytes as f64), &|at| at.batch_bytes as f64),
            // Process CPU time cannot be attributed to one of several workloads.
            Figure::Cpu if run.loads.len() > 1 => Vec::new(),
            Figure::Cpu => {
                quotient(&|at| Some(at.client_cpu_permille? as f64 * at.length_ns as f64 / 1e3), &|at| {
                    at.acked_bytes as f64 / 1e6
                })
            }
            Figure::Produce(ppm) => {
                let ns = [|at: &BenchInterval| at.produce_p50_ns, |at: &BenchInterval| at.produce_p99_ns];
                each(&|window| quantile(ppm, window, |at| at.produce.as_ref(), ns))
            }
            Figure::EndToEnd(ppm) => {
                let ns =
                    [|at: &BenchInterval| at.end_to_end_p50_ns, |at: &BenchInterval| at.end_to_end_p99_ns];
                each(&|window| quantile(ppm, window, |at| at.end_to_end.as_ref(), ns))
            }
        }
    }
}

/// Merges the produce latencies of all repetitions.
pub(crate) fn produce(repetitions: &[Case<'_>]) -> Histogram {
    merged(repetitions.iter().map(|case| &case.load.produce))
}

/// Splits the measured intervals into windows of roughly equal length.
fn cut(load: &LoadResult) -> Vec<Vec<&BenchInterval>> {
    let measured: Vec<&BenchInterval> = load.series.iter().filter(|at| at.measured).collect();
    let windows = measured.len().min(WINDOWS);
    let at = |i| measured.len() * i / windows;
    (0..windows).map(|i| measured[at(i)..at(i + 1)].to_vec()).collect()
}

/// Returns a window's latency at quantile `ppm`. Without histograms, only p50 and p99 are available,
/// estimated as the median of the per-interval values.
fn quantile(
    ppm: u32,
    window: &[&BenchInterval],
    kept: fn(&BenchInterval) -> Option<&PackedHistogram>,
    [p50, p99]: [fn(&BenchInterval) -> Option<u64>; 2],
) -> Option<f64> {
    let each: Option<Vec<Histogram>> = window.iter().map(|at| Some(kept(at)?.unpack())).collect();
    if let Some(each) = each {
        let all = merged(each.iter());
        return (all.count() > 0).then(|| all.at_quantile(f64::from(ppm) / 1e6) as f64);
    }
    let ns = match ppm {
        500_000 => p50,
        990_000 => p99,
        _ => return None,
    };
    let values = window.iter().filter_map(|at| ns(at)).collect();
    median(values, u64::cmp).map(|ns| ns as f64)
}

/// Formats a quantile in millionths: 999,000 becomes `p99.9`.
fn percentile_name(ppm: u32) -> String {
    match ppm {
        ALL => "max".to_owned(),
        _ => format!("p{}", f64::from(ppm) / 1e4),
    }
}
