//! Frames a benchmark's charts, and draws latency by percentile.

use maud::{Html, html};
use trial_sorted::Sort;

use super::figures::rate;
use super::tables::curve;
use super::{Histogram, LoadResult};
use crate::draw::Canvas;
use crate::draw::axis::{ValueAxis, log_ns};
use crate::draw::chart::{Curve, CurveStyle, Ink};
use crate::draw::markup::Printable;
use crate::draw::plot::Plot;
use crate::layout::already_escaped;

/// Gives a chart its heading, with its unit or scale in small print.
pub(super) fn figure(name: &str, scale: &str, chart: &Html) -> String {
    html! { figure { h4 { (Printable(name)) " " small { (Printable(scale)) } } "\n" (chart) } "\n" }
        .into_string()
}

/// Sets figures side by side, or on a phone one below the other.
pub(super) fn figures(each: &[String]) -> String {
    html! { div.figures { (already_escaped(each.concat())) } "\n" }.into_string()
}

/// Charts a workload's latencies by percentile.
pub(crate) fn percentiles(load: &LoadResult) -> String {
    let mut groups: Vec<_> = load.groups.iter().filter(|group| group.end_to_end.count() > 0).collect();
    groups.stable_sort_by_key(|group| group.end_to_end.at_quantile(0.99));
    let named = |group: &super::GroupResult| match group.name.as_str() {
        name if groups.len() > 1 && !name.is_empty() => format!("end to end, {name}"),
        _ => "end to end".to_owned(),
    };
    let line = |ink, name: String, histogram: &Histogram| (ink, CurveStyle::Line(2), name, curve(histogram));

    let mut curves = vec![
        line(Ink::Base, "in the producer".to_owned(), &load.waiting),
        line(Ink::First, "produce".to_owned(), &load.produce),
    ];
    // There are few colours, so show only the fastest and slowest group.
    if let [fastest, .., slowest] = groups[..] {
        let which = |which| {
            if groups.len() > 2 { format!(" ({which} of {} groups)", groups.len()) } else { String::new() }
        };
        curves.push(line(Ink::Second, named(slowest) + &which("slowest"), &slowest.end_to_end));
        curves.push(line(Ink::Third, named(fastest) + &which("fastest"), &fastest.end_to_end));
    } else if let [only] = groups[..] {
        curves.push(line(Ink::Second, named(only), &only.end_to_end));
    }
    quantile_curves(Canvas::NARROW, &curves)
}

/// Charts up to three named latencies by percentile.
pub fn latency_chart<'a>(latencies: impl Iterator<Item = (String, &'a Histogram)>) -> String {
    let line = |((name, latency), ink): ((String, &Histogram), Ink)| {
        (ink, CurveStyle::Line(2), name, curve(latency))
    };
    let curves = latencies.zip([Ink::First, Ink::Second, Ink::Third]).map(line);
    quantile_curves(Canvas::WIDE, &Vec::from_iter(curves))
}

/// A percentile curve: colour, style, name, and points (quantile in millionths, ns).
pub(crate) type QuantileCurve = (Ink, CurveStyle, String, Vec<(u32, u64)>);

/// Draws percentile curves in one chart.
pub(crate) fn quantile_curves(canvas: Canvas, curves: &[QuantileCurve]) -> String {
    let points = || curves.iter().flat_map(|(.., points)| points);
    let (Some(min), Some(max)) = (points().map(|(_, ns)| *ns).min(), points().map(|(_, ns)| *ns).max())
    else {
        return String::new();
    };

    let rarest = points().map(|(ppm, _)| *ppm).max().unwrap_or(0);
    let x = ValueAxis::of_percentiles(1_000_000 / u64::from(1_000_000 - rarest.min(999_999)));
    let place =
        |(ppm, ns): &(u32, u64)| (6.0 - f64::from(1_000_000 - ppm.min(&999_999)).log10(), log_ns(*ns));

    let mut plot = Plot::new("Latency by percentile", x, ValueAxis::of_latencies(min, max));
    for (ink, style, name, points) in curves {
        plot.curves.push(Curve::new(name, *ink, *style, points.iter().map(place).collect()));
    }
    figure(plot.what, "logarithmic", &html! { (plot.draw(canvas)) (plot.legend()) })
}

/// Formats a rate for an axis, without trailing zeros after the decimal point.
pub(super) fn axis_rate(per_second: f64) -> String {
    match rate(per_second).split_once(' ') {
        Some((value, unit)) if value.contains('.') => {
            format!("{} {unit}", value.trim_end_matches('0').trim_end_matches('.'))
        }
        Some((value, unit)) => format!("{value} {unit}"),
        None => format!("{}/s", trial_text::format::rate(per_second)),
    }
}
