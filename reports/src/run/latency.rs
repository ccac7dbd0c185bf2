//! Charts a run's throughput and latency over time, and its latency distributions.

use maud::{Html, html};
use trial_sorted::Sort;
use trial_text::format::{bytes, count, rate, span};

use crate::draw::POINTS_MAX;
use crate::draw::axis::{Canvas, TimeAxis, ValueAxis, log_ns};
use crate::draw::chart::{Curve, CurveStyle, Ink, Point, along_time, keys};
use crate::draw::markup::legend;
use crate::draw::plot::Plot;
use crate::layout::{Block, Column, Section, Table, Text};
use crate::{Distribution, RunRecord};

/// The throughput axis ends at this multiple of the usual rate, so that one burst does not flatten the rest.
const BURST_MAX: f64 = 4.0;

/// Draws a chart in each size that a page has.
pub(crate) type Sizes = fn(TimeAxis, &dyn Fn(TimeAxis) -> Html) -> Html;

/// Charts records per second over time.
pub(crate) fn throughput(record: &RunRecord, time: TimeAxis, sizes: Sizes) -> Vec<Block> {
    let series = &record.series;
    let heading = Block::heading(Text::from("Throughput").aside("records/s"));
    if series.sent.is_empty() || series.interval_ns == 0 {
        return vec![heading, Block::nothing("No interval was recorded.")];
    }

    let joined = joined(series.sent.len());
    let interval = series.interval_ns.saturating_mul(joined as u64);
    let per_second = |values: &[u64]| -> Vec<Option<f64>> {
        let sums = values.chunks(joined).map(|c| c.iter().fold(0u64, |sum, v| sum.saturating_add(*v)));
        sums.enumerate()
            .map(|(i, sum)| {
                let from = (i as u64).saturating_mul(interval);
                let length = interval.min(time.end_ns().saturating_sub(from));
                (length > 0).then(|| sum as f64 * 1e9 / length as f64)
            })
            .collect()
    };

    let quantities = [
        (Ink::Base, CurveStyle::Area, &series.sent, "sent (handed to producers)"),
        // Draw the wide line under the narrow one. They usually coincide, and both should stay visible.
        (Ink::Second, CurveStyle::Line(5), &series.read, "read by consumers"),
        (Ink::First, CurveStyle::Line(2), &series.acked, "acknowledged"),
    ];
    let mut rates: Vec<f64> = Vec::new();
    let mut curves = Vec::new();
    for (ink, style, values, name) in quantities {
        let values = per_second(values);
        rates.extend(values.iter().flatten().filter(|rate| **rate > 0.0));
        curves.push(Curve::steps(name, ink, style, &steps(&values, interval, time)));
    }

    rates.stable_sort_by(f64::total_cmp);
    let most = rates.last().copied().unwrap_or(0.0);
    let usual = rates.get(rates.len() * 9 / 10).copied().unwrap_or(0.0);
    let y = ValueAxis::linear(most.min(BURST_MAX * usual), rate);
    let what = format!("Records per second over {} time: sent, acknowledged, read", record.kind_of_time());
    let draw = |time| along_time(&what, time, &record.timeline.faults, &y, &curves);
    let chart = html! { (legend(&keys(&curves))) (sizes(time, &draw)) };

    let total = series.acked_bytes.iter().fold(0u64, |sum, v| sum.saturating_add(*v));
    let peak = per_second(&series.acked_bytes).into_iter().flatten().fold(0.0, f64::max);
    let mean = total as f64 * 1e9 / time.end_ns() as f64;
    let mut note = format!(
        "Keys and values acknowledged: {} in total, {}/s on average, {}/s at peak (over {}).",
        bytes(total),
        bytes(mean as u64),
        bytes(peak as u64),
        span(interval),
    );
    if most > y.high {
        note += &format!(" Bursts of up to {} records/s are cut off.", rate(most));
    }
    vec![heading, Block::html(chart.into_string()), Block::note(note)]
}

/// Charts produce and end-to-end latency over time, on the same scale.
pub(crate) fn along(record: &RunRecord, time: TimeAxis, sizes: Sizes) -> Vec<Block> {
    let s = &record.series;
    let all = [
        &s.produce_p50,
        &s.produce_p99,
        &s.produce_max,
        &s.end_to_end_p50,
        &s.end_to_end_p99,
        &s.end_to_end_max,
    ];
    let values = || all.iter().flat_map(|v| v.iter()).copied().filter(|v| *v > 0);
    let y =
        ValueAxis::of_latencies(values().min().unwrap_or(100_000), values().max().unwrap_or(1_000_000_000));

    let joined = joined(s.sent.len());
    let note = if joined == 1 {
        String::new()
    } else {
        format!("; each step shows the worst of {joined} intervals")
    };

    let mut blocks = Vec::new();
    for (name, what, [p50, p99, max]) in [
        ("Produce latency", "from the intended send time to the acknowledgement", [all[0], all[1], all[2]]),
        ("End-to-end latency", "from the intended send time to a consumer's read", [all[3], all[4], all[5]]),
    ] {
        blocks.push(Block::heading(
            Text::from(name).aside(Text::from(what).and(format!("; logarithmic{note}"))),
        ));
        if p50.iter().chain(max).all(|v| *v == 0) || s.interval_ns == 0 {
            blocks.push(Block::nothing("No latency was recorded."));
            continue;
        }

        let quantities = [
            (Ink::Third, CurveStyle::Dashed, max, "max"),
            (Ink::Second, CurveStyle::Line(2), p99, "p99"),
            (Ink::First, CurveStyle::Line(2), p50, "p50"),
        ];
        let curves = quantities.map(|(ink, style, values, percentile)| {
            let worst = values.chunks(joined).map(|chunk| chunk.iter().copied().max().filter(|ns| *ns > 0));
            let values = Vec::from_iter(worst.map(|ns| ns.map(log_ns)));
            let interval_ns = s.interval_ns.saturating_mul(joined as u64);
            Curve::steps(percentile, ink, style, &steps(&values, interval_ns, time))
        });
        let draw = |time| along_time(name, time, &record.timeline.faults, &y, &curves);
        blocks.push(Block::html(html! { (legend(&keys(&curves))) (sizes(time, &draw)) }.into_string()));
    }
    blocks
}

/// Renders the percentile chart and table for both latencies.
pub(crate) fn distributions(record: &RunRecord) -> Section {
    let both = [
        Measured {
            name: "produce",
            what: "intended send time → acknowledgement",
            distribution: &record.latency_ns.produce,
            ink: Ink::First,
        },
        Measured {
            name: "end to end",
            what: "intended send time → consumer's read",
            distribution: &record.latency_ns.end_to_end,
            ink: Ink::Second,
        },
    ];

    let kind = if record.in_real_time() { "Real" } else { "Simulated" };
    let method = Text::from(kind).and(Text::from(" time, measured from each record's ")).and(Text::stressed("intended")).and(
        " send time, so producer stalls count as latency. End-to-end latency covers the records sent once their \
         consumers had their partitions. Each step to the right is ten times as rare.",
    );

    let mut blocks = vec![Block::paragraph(method)];
    blocks.extend(percentile_chart(&both));
    blocks.push(percentile_table(&both));
    Section::new("latency", "Latency distribution", blocks)
}

/// One kind of latency.
struct Measured<'a> {
    name: &'static str,
    /// Its start and end.
    what: &'static str,
    distribution: &'a Distribution,
    ink: Ink,
}

fn percentile_chart(latencies: &[Measured<'_>]) -> Vec<Block> {
    let present: Vec<_> = latencies.iter().filter(|latency| latency.distribution.count > 0).collect();
    if present.is_empty() {
        return vec![Block::nothing("No record was acknowledged or read, so there is no latency.")];
    }

    let distributions = || present.iter().map(|latency| latency.distribution);
    let x = ValueAxis::of_percentiles(distributions().map(|d| d.count).max().unwrap_or(1));
    let min = distributions().map(|d| d.min).min().unwrap_or(1);
    let max = distributions().map(|d| d.max).max().unwrap_or(1);

    let mut plot = Plot::new("Latency by percentile", x, ValueAxis::of_latencies(min, max));
    for latency in present {
        let points = quantile_points(latency.distribution, plot.x.high);
        plot.curves.push(Curve::new(latency.name, latency.ink, CurveStyle::Line(2), points));
    }
    vec![Block::html(html! { (plot.legend()) (plot.draw(Canvas::WIDE)) }.into_string())]
}

fn percentile_table(latencies: &[Measured<'_>]) -> Block {
    let figures = ["min", "p50", "p90", "p99", "p99.9", "p99.99", "max", "records"].map(Column::figures);
    let mut table = Table::numbers([Column::names("latency")].into_iter().chain(figures));
    for Measured { name, what, distribution: d, .. } in latencies {
        let mut row = vec![Text::from(*name).aside(*what)];
        for ns in [d.min, d.p50, d.p90, d.p99, d.p99_9, d.p99_99, d.max] {
            row.push(if d.count == 0 { "–".into() } else { span(ns).into() });
        }
        row.push(count(d.count).into());
        table.push(row);
    }
    Block::Table(table)
}

/// Returns the number of intervals per plotted point.
fn joined(intervals: usize) -> usize {
    intervals.div_ceil(POINTS_MAX).max(1)
}

/// Gives each value its interval. The last one ends with the run.
fn steps(values: &[Option<f64>], interval_ns: u64, time: TimeAxis) -> Vec<((u64, u64), Option<f64>)> {
    let start = |index: u64| interval_ns.saturating_mul(index).min(time.end_ns());
    (0..).zip(values).map(|(index, value)| ((start(index), start(index + 1)), *value)).collect()
}

fn quantile_points(d: &Distribution, high: f64) -> Vec<Point> {
    // Every quantile rarer than one in `count` equals the maximum.
    let last = (d.count as f64).log10().clamp(0.0, high);
    let named = [
        (0, d.min),
        (500_000, d.p50),
        (900_000, d.p90),
        (990_000, d.p99),
        (999_000, d.p99_9),
        (999_900, d.p99_99),
        (1_000_000, d.max),
    ];
    let curve = if d.curve.is_empty() { &named[..] } else { &d.curve[..] };
    let mut points: Vec<Point> = curve
        .iter()
        .map(|(millionths, ns)| {
            let rare = 1_000_000u32.saturating_sub(*millionths);
            let x = if rare == 0 { last } else { (6.0 - f64::from(rare).log10()).min(last) };
            (x, log_ns(*ns))
        })
        .collect();
    if points.first().is_some_and(|(x, _)| *x > 0.0) {
        points.insert(0, (0.0, log_ns(d.min)));
    }
    points.push((last.max(0.02), log_ns(d.max)));
    points
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quantile_curve_ends_where_the_values_do() {
        let d = Distribution {
            count: 100,
            min: 10,
            max: 1_000,
            curve: vec![(500_000, 100), (999_999, 1_000)],
            ..Distribution::default()
        };
        let points = quantile_points(&d, 2.0);
        assert_eq!(points.first(), Some(&(0.0, 1.0)));
        assert!(points.iter().all(|(x, _)| *x <= 2.0));
        assert_eq!(points.last(), Some(&(2.0, 3.0)));
    }
}
