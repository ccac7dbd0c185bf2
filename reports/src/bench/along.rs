//! Charts the measurement of one run over time. The warm-up is left out, because its peaks would set the scale.

use maud::html;
use trial_text::format::count;

use super::charts::{axis_rate, figure};
use super::figures::total;
use super::{BenchInterval, BenchRun, LoadResult};
use crate::draw::Canvas;
use crate::draw::axis::{TimeAxis, ValueAxis, log_ns};
use crate::draw::chart::{Curve, CurveStyle, Ink, along_time, keys};
use crate::draw::markup::legend;

/// Longer series are downsampled by merging intervals.
const POINTS_MAX: usize = 140;

/// Adjacent intervals drawn as one point.
type Joined<'a> = &'a [BenchInterval];

/// A time series: colour, style, name and value function.
type Quantity<'a> = (Ink, CurveStyle, &'a str, &'a dyn Fn(Joined<'_>) -> Option<f64>);

pub(super) fn throughput(load: &LoadResult) -> String {
    let per_second = |joined: Joined<'_>, n: fn(&BenchInterval) -> u64| {
        let length = total(joined.iter().map(|at| at.length_ns));
        (length > 0).then(|| total(joined.iter().map(n)) as f64 * 1e9 / length as f64)
    };
    let offered = load.offered_per_1000_s.map(|offered| offered as f64 / 1e3);
    let groups = load.groups.len() as f64;
    let read = |at: Joined<'_>| match load.groups.is_empty() {
        true => None,
        false => Some(per_second(at, |at| at.read_records)? / groups),
    };
    let quantities: [Quantity<'_>; 3] = [
        (Ink::Third, CurveStyle::Dashed, "offered", &|_| offered),
        (Ink::Second, CurveStyle::Line(5), if groups > 1.0 { "read per group" } else { "read" }, &read),
        (Ink::First, CurveStyle::Line(2), "acknowledged", &|at| per_second(at, |at| at.acked_records)),
    ];
    let y = ValueAxis::linear(highest(load, &quantities), axis_rate);
    drawn(("Throughput", "records/s, after the warm-up"), load, &quantities, &y)
}

pub(super) fn latency(load: &LoadResult) -> String {
    let worst = |joined: Joined<'_>, ns: fn(&BenchInterval) -> Option<u64>| {
        joined.iter().filter_map(ns).max().map(log_ns)
    };
    let quantities: [Quantity<'_>; 3] = [
        (Ink::Second, CurveStyle::Line(5), "end-to-end p99", &|at| worst(at, |at| at.end_to_end_p99_ns)),
        (Ink::First, CurveStyle::Line(2), "produce p99", &|at| worst(at, |at| at.produce_p99_ns)),
        (Ink::Base, CurveStyle::Line(2), "p50", &|at| worst(at, |at| at.produce_p50_ns)),
    ];
    let each = |at: &BenchInterval| [at.produce_p50_ns, at.produce_p99_ns, at.end_to_end_p99_ns];
    let all = || measured(load).iter().flat_map(each).flatten();
    let Some((min, max)) = all().min().zip(all().max()) else { return String::new() };
    drawn(("Latency", "logarithmic"), load, &quantities, &ValueAxis::of_latencies(min, max))
}

pub(super) fn backlog(load: &LoadResult) -> String {
    let last = |joined: Joined<'_>, n: fn(&BenchInterval) -> u64| joined.last().map(|at| n(at) as f64);
    let quantities: [Quantity<'_>; 2] = [
        (Ink::Second, CurveStyle::Line(2), "consumer lag", &|at| last(at, |at| at.lag)),
        (Ink::First, CurveStyle::Line(2), "not yet acknowledged", &|at| last(at, |at| at.backlog)),
    ];
    let shown = &quantities[usize::from(load.groups.is_empty())..];
    let label = |records: f64| match records {
        ..10_000.0 => count(records as u64),
        _ => axis_rate(records).replace("/s", ""),
    };
    drawn(("Backlog", "records"), load, shown, &ValueAxis::of_counts(highest(load, shown), label))
}

/// Charts the CPU of the load generator; empty if it was not measured.
pub(super) fn client(run: &BenchRun) -> String {
    let Some(load) = run.loads.first() else { return String::new() };
    let most =
        |at: Joined<'_>| at.iter().filter_map(|at| at.client_cpu_permille).max().map(|n| n as f64 / 1e3);
    let busy: [Quantity<'_>; 1] = [(Ink::First, CurveStyle::Line(2), "cores in use", &most)];
    let y = ValueAxis::linear(highest(load, &busy), |cores| format!("{cores:.1}"));
    drawn(("CPU of the load generator", "cores"), load, &busy, &y)
}

fn measured(load: &LoadResult) -> &[BenchInterval] {
    let first = load.series.iter().position(|at| at.measured).unwrap_or(load.series.len());
    let end = load.series.iter().rposition(|at| at.measured).map_or(first, |last| last + 1);
    &load.series[first..end]
}

fn points(load: &LoadResult) -> impl Iterator<Item = Joined<'_>> {
    let series = measured(load);
    series.chunks(series.len().div_ceil(POINTS_MAX).max(1))
}

fn highest(load: &LoadResult, quantities: &[Quantity<'_>]) -> f64 {
    let values = points(load).flat_map(|at| quantities.iter().filter_map(move |(.., value)| value(at)));
    values.fold(0.0, f64::max)
}

/// Draws a figure, or nothing if no quantity has a value.
fn drawn(
    (name, scale): (&str, &str),
    load: &LoadResult,
    quantities: &[Quantity<'_>],
    y: &ValueAxis,
) -> String {
    let series = measured(load);
    let Some((first, last)) = series.first().zip(series.last()) else { return String::new() };
    let start_of = |at: &BenchInterval| at.from_ns.saturating_sub(first.from_ns);
    let end_of = |at: &BenchInterval| start_of(at).saturating_add(at.length_ns);

    let mut curves = Vec::new();
    for &(ink, style, name, value) in quantities {
        let steps = points(load).map(|at| ((start_of(&at[0]), end_of(&at[at.len() - 1])), value(at)));
        curves.push(Curve::steps(name, ink, style, &Vec::from_iter(steps)));
    }
    if curves.iter().all(|curve| curve.segments.is_empty()) {
        return String::new();
    }

    let time = TimeAxis::new(end_of(last)).on(Canvas::NARROW);
    figure(name, scale, &html! { (along_time(name, time, &[], y, &curves)) (legend(&keys(&curves))) })
}
