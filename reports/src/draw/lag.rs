//! Charts lag over time.

use maud::{Html, html};
use trial_text::format::rate;

use super::axis::{TimeAxis, ValueAxis};
use super::chart::{Curve, CurveStyle, Ink, along_time, keys};
use super::markup::legend;
use super::{POINTS_MAX, for_each_screen};
use crate::FaultSpan;
use crate::layout::{Block, LagChart};

/// Each ink draws a solid and a dashed curve.
const INKS: [Ink; LagChart::CURVES_MAX / 2] = [Ink::First, Ink::Second, Ink::Third, Ink::Base];

/// Draws a service's chart over the faults of its run.
pub(crate) fn over(chart: &LagChart, faults: &[FaultSpan], time: TimeAxis) -> Block {
    let series = Vec::from_iter(chart.curves.iter().map(|(name, lag)| (name.as_str(), lag.as_slice())));
    let highest = chart.curves.iter().flat_map(|(_, lag)| lag).map(|(_, lag)| *lag).max();
    Block::html(lag_chart(&chart.title, &series, highest.unwrap_or(0), faults, time).into_string())
}

/// Draws a chart on a time axis of its own.
pub(crate) fn alone(chart: &LagChart) -> Block {
    let end_ns = chart.curves.iter().filter_map(|(_, lag)| lag.last()).map(|(at_ns, _)| *at_ns).max();
    over(chart, &[], TimeAxis::new(end_ns.unwrap_or(0)))
}

/// Draws up to [`LagChart::CURVES_MAX`] named series of `(ns, lag)`, with their legend.
pub(crate) fn lag_chart(
    what: &str,
    series: &[(&str, &[(u64, u64)])],
    lag_max: u64,
    faults: &[FaultSpan],
    time: TimeAxis,
) -> Html {
    let styles =
        [CurveStyle::Line(2), CurveStyle::Dashed].into_iter().flat_map(|style| INKS.map(|ink| (ink, style)));
    let named = series.iter().zip(styles);
    let curves = Vec::from_iter(
        named.map(|((name, lag), (ink, style))| Curve::new(name, ink, style, lag_points(lag, time))),
    );

    let y = ValueAxis::of_counts(lag_max as f64, rate);
    html! {
        (legend(&keys(&curves)))
        (for_each_screen(time, &|time| along_time(what, time, faults, &y, &curves)))
    }
}

/// Returns the corners of a step curve. In a long series, several samples share a step at their peak.
pub(super) fn lag_points(lag: &[(u64, u64)], time: TimeAxis) -> Vec<(f64, f64)> {
    let width = (time.end_ns() / POINTS_MAX as u64).max(1);
    let mut points = vec![(0.0, 0.0)];
    let mut level = 0.0;
    for samples in lag.chunk_by(|a, b| a.0 / width == b.0 / width) {
        let (at, last) = samples[samples.len() - 1];
        let peak = samples.iter().map(|(_, lag)| *lag).max().unwrap_or(last);
        points.extend([level, peak as f64, last as f64].map(|lag| (at as f64, lag)));
        level = last as f64;
    }
    points.push((time.end_ns() as f64, level));
    points.dedup();
    points
}
