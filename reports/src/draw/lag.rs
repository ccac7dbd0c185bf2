//! Charts lag over time.

use trial_text::format::rate;

use super::POINTS_MAX;
use super::axis::{TimeAxis, ValueAxis};
use super::chart::{Curve, CurveStyle, Ink, along_time};
use super::labels::legend;
use crate::RunRecord;
use crate::layout::esc;

const INKS: [Ink; 4] = [Ink::First, Ink::Second, Ink::Third, Ink::Base];
/// The most curves in a chart: each ink, solid and dashed.
pub const LAG_CURVES_MAX: usize = 2 * INKS.len();

/// Draws up to [`LAG_CURVES_MAX`] named series of `(ns, lag)`, with their legend.
pub fn lag_chart(
    what: &str,
    series: &[(&str, &[(u64, u64)])],
    lag_max: u64,
    record: &RunRecord,
    time: TimeAxis,
) -> String {
    let styles =
        [CurveStyle::Line(2), CurveStyle::Dashed].into_iter().flat_map(|style| INKS.map(|ink| (ink, style)));
    let names: Vec<String> = series.iter().map(|(name, _)| esc(name).to_string()).collect();
    let keys: Vec<_> =
        styles.clone().zip(&names).map(|((ink, style), name)| (ink, style, name.as_str())).collect();
    let curves: Vec<Curve> = styles
        .zip(series)
        .map(|((ink, curve_style), (_, lag))| Curve {
            ink,
            curve_style,
            segments: vec![lag_points(lag, time)],
        })
        .collect();
    let y = ValueAxis::linear(lag_max.max(4) as f64);
    legend(&keys) + &along_time(what, time, &record.timeline.faults, &y, &|lag| rate(*lag), &curves)
}

/// Returns the corners of a step curve. In a long series, several samples share a step at their peak.
fn lag_points(lag: &[(u64, u64)], time: TimeAxis) -> Vec<(f64, f64)> {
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
