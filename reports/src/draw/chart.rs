//! Draws curves, and charts of them over time. [`super::plot`] has the charts with values on both axes.

use maud::{Html, html};
use trial_sorted::SortedMap;

use super::axis::{TimeAxis, ValueAxis};
use super::markup::{line, text};
use super::{fault_bands, timeline};
use crate::FaultSpan;

/// The height of a chart over time, and of any chart on a phone.
pub(super) const HEIGHT: f64 = 196.0;
/// The room below a chart, for the labels of its axis.
pub(super) const TICKS_HEIGHT: f64 = 22.0;

/// An x and a y.
pub type Point = (f64, f64);

/// A colour's role. The style sheet has its light and its dark value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Ink {
    /// The colour of text.
    #[default]
    Text,
    /// Faults and overload.
    Fault,
    /// The reference series.
    Base,
    /// The first series.
    First,
    /// The second series.
    Second,
    /// The third series.
    Third,
}

impl Ink {
    pub(super) fn color(self) -> &'static str {
        match self {
            Ink::Text => "var(--ink)",
            Ink::Fault => "var(--fault)",
            Ink::Base => "var(--base)",
            Ink::First => "var(--first)",
            Ink::Second => "var(--second)",
            Ink::Third => "var(--third)",
        }
    }
}

/// A curve's line or fill style.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CurveStyle {
    /// Solid, with its width in pixels. A wide line lets others show through.
    Line(u32),
    /// Thin and dashed.
    Dashed,
    /// Filled down to the axis.
    Area,
    /// Faintly filled inside its points.
    Band,
}

/// A data series in axis coordinates, split wherever the data has a gap.
pub struct Curve {
    /// Its name in the legend, if any.
    pub name: String,
    /// Its colour.
    pub ink: Ink,
    /// Its line or fill.
    pub style: CurveStyle,
    /// The points of each unbroken part.
    pub segments: Vec<Vec<Point>>,
}

impl Curve {
    /// Creates a curve without gaps.
    pub fn new(name: &str, ink: Ink, style: CurveStyle, points: Vec<Point>) -> Curve {
        let segments = if points.is_empty() { Vec::new() } else { vec![points] };
        Curve { name: name.to_owned(), ink, style, segments }
    }

    /// Creates a step curve from periods and their values. `None` leaves a gap.
    pub(crate) fn steps(
        name: &str,
        ink: Ink,
        style: CurveStyle,
        steps: &[((u64, u64), Option<f64>)],
    ) -> Curve {
        let mut segments = vec![Vec::new()];
        for &((from_ns, to_ns), value) in steps {
            match (value, segments.last_mut()) {
                (Some(value), Some(open)) if from_ns < to_ns => {
                    open.extend([(from_ns as f64, value), (to_ns as f64, value)]);
                }
                _ => segments.push(Vec::new()),
            }
        }
        segments.retain(|segment| !segment.is_empty());
        Curve { name: name.to_owned(), ink, style, segments }
    }

    /// Draws the curve. `place` turns values into coordinates, and `bottom` is where an area ends.
    pub(super) fn draw(&self, place: &dyn Fn(Point) -> Point, bottom: f64) -> Html {
        html! {
            @for segment in &self.segments {
                (self.shape(segment.iter().map(|point| place(*point)).collect(), bottom))
            }
        }
    }

    fn shape(&self, mut corners: Vec<Point>, bottom: f64) -> Html {
        if self.style == CurveStyle::Area
            && let (Some(&(left, _)), Some(&(right, _))) = (corners.first(), corners.last())
        {
            corners.extend([(right, bottom), (left, bottom)]);
        }
        let mut corners = Vec::from_iter(corners.iter().map(|(x, y)| format!("{x:.0},{y:.0}")));
        corners.dedup();

        let points = corners.join(" ");
        let color = self.ink.color();
        match self.style {
            CurveStyle::Line(width) => {
                let opacity = (width > 2).then_some("0.5");
                html! { polyline points=(points) stroke=(color) stroke-width=(width) opacity=[opacity] {} }
            }
            CurveStyle::Dashed => html! { polyline points=(points) stroke=(color) stroke-dasharray="3 2" {} },
            CurveStyle::Area => html! { polygon points=(points) fill=(color) opacity="0.3" {} },
            CurveStyle::Band => html! { polygon points=(points) fill=(color) opacity="0.14" {} },
        }
    }
}

/// Lists the legend's entries for the curves that have a name and any points.
pub(crate) fn keys(curves: &[Curve]) -> Vec<(Html, &str)> {
    let mut keys = Vec::new();
    for curve in curves.iter().filter(|curve| !curve.name.is_empty() && !curve.segments.is_empty()) {
        let y = if curve.style == CurveStyle::Area { 0.0 } else { 5.0 };
        keys.push((curve.shape(vec![(0.0, y), (14.0, y)], 10.0), curve.name.as_str()));
    }
    keys
}

/// Draws a chart over time, as wide as the canvas of `time`.
pub(crate) fn along_time(
    what: &str,
    time: TimeAxis,
    faults: &[FaultSpan],
    y: &ValueAxis,
    curves: &[Curve],
) -> Html {
    let (top, bottom) = (18.0, HEIGHT - TICKS_HEIGHT);
    let place = |(ns, value): Point| (time.x(ns as u64), y.place(value, (bottom, top)));
    let content = html! {
        (value_grid(y, (time.x(0), time.x(time.end_ns())), (top, bottom)))
        (fault_bands::bands(faults, time, (top, bottom), &SortedMap::new()))
        @for curve in curves { (curve.draw(&place, bottom)) }
        (fault_bands::numbers(faults, time))
    };
    timeline::framed(what, time, (top, bottom), &content)
}

/// Draws the grid lines of a vertical axis, and their labels in the left margin.
pub(super) fn value_grid(axis: &ValueAxis, (left, right): (f64, f64), (top, bottom): (f64, f64)) -> Html {
    let y = |value: f64| axis.place(value, (bottom, top));
    html! {
        @for tick in &axis.light { (line("grid light", (left, y(*tick)), (right, y(*tick)))) }
        @for tick in &axis.bold {
            (line("grid", (left, y(*tick)), (right, y(*tick))))
            (text("tick end", left - 7.0, y(*tick) + 4.0, &(axis.label)(*tick)))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_curve_breaks_where_there_is_no_value() {
        let steps = [
            ((0, 10), Some(1.0)),
            ((10, 20), Some(2.0)),
            ((20, 30), None),
            ((30, 35), Some(3.0)),
            ((40, 35), Some(4.0)),
        ];
        let curve = Curve::steps("", Ink::First, CurveStyle::Line(1), &steps);
        let first = vec![(0.0, 1.0), (10.0, 1.0), (10.0, 2.0), (20.0, 2.0)];
        assert_eq!(curve.segments, [first, vec![(30.0, 3.0), (35.0, 3.0)]]);
    }

    #[test]
    fn a_value_beyond_the_axis_is_cut_off_and_an_area_reaches_down_to_it() {
        let curve = Curve::new("", Ink::Base, CurveStyle::Area, vec![(0.0, 5.0), (10.0, 99.0)]);
        let y = ValueAxis::of_counts(9.0, |value| value.to_string());
        let svg = along_time("a \"b\"", TimeAxis::new(10), &[], &y, &[curve]).into_string();
        assert!(svg.contains("<polygon points=\"136,96 1100,18 1100,174 136,174\""), "{svg}");
        assert!(svg.contains("a &quot;b&quot;"), "{svg}");
    }
}
