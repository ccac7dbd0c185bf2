//! Combines the results of several client machines into one run.

use trial_sorted::SortedMap;

use super::figures::total;
use super::{BenchInterval, BenchRun, GroupResult, Histogram, LoadResult, PackedHistogram, RunState};

/// A client's part of a run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Part<'a> {
    pub(crate) run: &'a BenchRun,
    /// Start time relative to the first client, in ns.
    pub(crate) offset: u64,
}

/// Returns the overlap of all parts' measurements, as a percentage of the longest.
pub(crate) fn overlap_percent(parts: &[Part<'_>]) -> u64 {
    let from = |part: &Part<'_>| part.offset.saturating_add(part.run.warmup_ns);
    let latest = parts.iter().map(from).max().unwrap_or(0);
    let first_end =
        parts.iter().map(|part| from(part).saturating_add(part.run.measured_ns)).min().unwrap_or(0);
    let longest = parts.iter().map(|part| part.run.measured_ns).max().unwrap_or(0);
    if longest == 0 { 100 } else { (first_end.saturating_sub(latest) as f64 * 100.0 / longest as f64) as u64 }
}

/// Combines the parts of a run, which must have the same number of loads.
pub(crate) fn run(parts: &[Part<'_>]) -> BenchRun {
    let first = parts[0].run;
    let records = |part: &Part<'_>| total(part.run.loads.iter().map(|load| load.acked_records));
    // Choose the duration so that the combined rate is the sum of the parts' rates, even if their durations
    // differ.
    let all = total(parts.iter().map(records));
    let rates: f64 = parts.iter().map(|part| part.run.per_second(records(part))).sum();
    let measured = if rates > 0.0 { (all as f64 * 1e9 / rates).round() as u64 } else { first.measured_ns };
    let state = |state| parts.iter().any(|part| part.run.state == state);
    let states = [RunState::Failed, RunState::Overloaded, RunState::Interrupted, RunState::Unsteady];
    let worst = states.into_iter().find(|one| state(*one)).unwrap_or(RunState::Sustained);
    BenchRun {
        name: first.name.clone(),
        warmup_ns: parts.iter().map(|part| part.offset.saturating_add(part.run.warmup_ns)).max().unwrap_or(0),
        measured_ns: measured,
        loads: (0..first.loads.len()).map(|load| self::load(parts, load)).collect(),
        client_cpu_ns: total_if_all(parts.iter().map(|part| part.run.client_cpu_ns)),
        throttled: parts.iter().filter_map(|part| part.run.throttled).reduce(crate::Throttled::longest),
        pauses: parts.iter().filter_map(|part| part.run.pauses).max_by_key(|pauses| pauses.total_ns),
        varied: first.varied.clone(),
        ..BenchRun::empty(worst)
    }
}

fn load(parts: &[Part<'_>], load: usize) -> LoadResult {
    let loads: Vec<&LoadResult> = parts.iter().map(|part| &part.run.loads[load]).collect();
    let sum = |n: fn(&LoadResult) -> u64| total(loads.iter().map(|load| n(load)));

    let mut failed = SortedMap::new();
    let mut groups: Vec<GroupResult> = Vec::new();
    for load in &loads {
        for (error, records) in &load.failed {
            let all: &mut u64 = failed.entry(error.clone()).or_default();
            *all = all.saturating_add(*records);
        }
        for group in &load.groups {
            match groups.iter_mut().find(|other| other.name == group.name) {
                Some(all) => {
                    all.read_records = all.read_records.saturating_add(group.read_records);
                    all.batch_bytes = all.batch_bytes.saturating_add(group.batch_bytes);
                    all.lag = all.lag.saturating_add(group.lag);
                    all.end_to_end.merge(&group.end_to_end);
                }
                None => groups.push(group.clone()),
            }
        }
    }

    let offsets = parts.iter().map(|part| part.offset);
    LoadResult {
        name: loads[0].name.clone(),
        offered_per_1000_s: total_if_all(loads.iter().map(|load| load.offered_per_1000_s)),
        acked_records: sum(|load| load.acked_records),
        acked_bytes: sum(|load| load.acked_bytes),
        batches: sum(|load| load.batches),
        batch_bytes: sum(|load| load.batch_bytes),
        failed,
        backlog: sum(|load| load.backlog),
        unread: sum(|load| load.unread),
        produce: merged(loads.iter().map(|load| &load.produce)),
        waiting: merged(loads.iter().map(|load| &load.waiting)),
        groups,
        partitions: super::partitions::joined(loads.iter().flat_map(|load| &load.partitions)),
        series: series(&loads.iter().map(|load| &load.series[..]).zip(offsets).collect::<Vec<_>>()),
    }
}

/// Merges concurrent intervals. A merged interval counts as measured only if every client measured it.
fn series(parts: &[(&[BenchInterval], u64)]) -> Vec<BenchInterval> {
    let length =
        parts.iter().flat_map(|(series, _)| *series).map(|at| at.length_ns).max().unwrap_or(0).max(1);
    let mut places: SortedMap<u64, Vec<(usize, &BenchInterval)>> = SortedMap::new();
    for (part, (series, offset)) in parts.iter().enumerate() {
        for at in *series {
            let place = at.from_ns.saturating_add(*offset).saturating_add(length / 2) / length;
            places.entry(place).or_default().push((part, at));
        }
    }

    let together = |(place, all): (u64, Vec<(usize, &BenchInterval)>)| {
        let sum = |n: fn(&BenchInterval) -> u64| total(all.iter().map(|(_, at)| n(at)));
        let worst = |ns: fn(&BenchInterval) -> Option<u64>| all.iter().filter_map(|(_, at)| ns(at)).max();
        let histogram = |records: fn(&BenchInterval) -> u64,
                         of: fn(&BenchInterval) -> Option<&PackedHistogram>| {
            let busy = all.iter().filter(|(_, at)| records(at) > 0);
            let each: Option<Vec<Histogram>> = busy.map(|(_, at)| Some(of(at)?.unpack())).collect();
            each.filter(|each| !each.is_empty()).map(|each| merged(each.iter()))
        };

        let produce = histogram(|at| at.acked_records, |at| at.produce.as_ref());
        let end_to_end = histogram(|at| at.read_records, |at| at.end_to_end.as_ref());
        // Without histograms, use the worst client's percentile, which is an upper bound on the combined one.
        let percentile = |all: &Option<Histogram>, q, worst: Option<u64>| {
            all.as_ref().filter(|all| all.count() > 0).map(|all| all.at_quantile(q)).or(worst)
        };

        let everyone =
            (0..parts.len()).all(|part| all.iter().any(|(other, at)| *other == part && at.measured));
        BenchInterval {
            from_ns: place.saturating_mul(length),
            length_ns: length,
            measured: everyone && all.iter().all(|(_, at)| at.measured),
            acked_records: sum(|at| at.acked_records),
            acked_bytes: sum(|at| at.acked_bytes),
            read_records: sum(|at| at.read_records),
            backlog: sum(|at| at.backlog),
            lag: sum(|at| at.lag),
            produce_p50_ns: percentile(&produce, 0.5, worst(|at| at.produce_p50_ns)),
            produce_p99_ns: percentile(&produce, 0.99, worst(|at| at.produce_p99_ns)),
            end_to_end_p50_ns: percentile(&end_to_end, 0.5, worst(|at| at.end_to_end_p50_ns)),
            end_to_end_p99_ns: percentile(&end_to_end, 0.99, worst(|at| at.end_to_end_p99_ns)),
            client_cpu_permille: total_if_all(all.iter().map(|(_, at)| at.client_cpu_permille)),
            batch_bytes: sum(|at| at.batch_bytes),
            produce: produce.as_ref().map(PackedHistogram::from),
            end_to_end: end_to_end.as_ref().map(PackedHistogram::from),
        }
    };

    places.into_iter().map(together).collect()
}

/// Sums the counts; `None` if any is missing.
fn total_if_all(counts: impl Iterator<Item = Option<u64>>) -> Option<u64> {
    counts.collect::<Option<Vec<u64>>>().map(total)
}

pub(crate) fn merged<'a>(histograms: impl Iterator<Item = &'a Histogram>) -> Histogram {
    histograms.fold(Histogram::default(), |mut all, histogram| {
        all.merge(histogram);
        all
    })
}
