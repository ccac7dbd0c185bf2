//! Draws a chart with values on both axes: curves, labelled dots, and lines that mark a goal.

use maud::{Html, html};

use super::axis::{Canvas, ValueAxis};
use super::chart::{self, Curve, Ink, Point};
use super::lanes::{BOLD_LETTER, text_width};
use super::markup::{joined, legend, line, px, text, tooltip};
use crate::layout::already_escaped;
use crate::layout::by_screen;

/// The right margin. The last label, such as 99.999%, is wide.
const RIGHT: f64 = 36.0;
/// Dots that are closer than this share a label.
const NEAR: f64 = 12.0;
/// The room between a dot and its label.
const LABEL_GAP: f64 = 10.0;

/// A chart that is not over time.
pub struct Plot {
    /// Its name, for a screen reader.
    pub what: &'static str,
    /// The horizontal axis.
    pub x: ValueAxis,
    /// The vertical axis.
    pub y: ValueAxis,
    /// Later curves lie on top.
    pub curves: Vec<Curve>,
    /// Earlier dots lie on top.
    pub dots: Vec<Dot>,
    /// A labelled line at a value of `x`.
    pub upright: Option<(f64, &'static str)>,
    /// A labelled line at a value of `y`.
    pub across: Option<(f64, &'static str)>,
}

/// A single value in a [`Plot`].
#[derive(Default)]
pub struct Dot {
    /// Its values.
    pub at: Point,
    /// Its colour.
    pub ink: Ink,
    /// True for a ring.
    pub is_hollow: bool,
    /// The legend's name for dots of its kind, if any.
    pub kind: &'static str,
    /// The words beside it, if any.
    pub label: String,
    /// The words for the pointer, if any.
    pub tooltip: String,
}

impl Dot {
    fn draw(&self, (x, y): Point) -> Html {
        let radius = if self.label.is_empty() { 3 } else { 5 };
        let color = self.ink.color();
        let fill = if self.is_hollow { "var(--paper)" } else { color };
        html! {
            circle cx=(px(x)) cy=(px(y)) r=(radius) fill=(fill) stroke=(color) stroke-width="2" {
                (tooltip(&self.tooltip))
            }
        }
    }
}

impl Plot {
    /// Creates an empty chart.
    pub fn new(what: &'static str, x: ValueAxis, y: ValueAxis) -> Plot {
        Plot { what, x, y, curves: Vec::new(), dots: Vec::new(), upright: None, across: None }
    }

    /// Draws the chart on `canvas`, and again for a phone if that is too wide for one.
    pub fn draw(&self, canvas: Canvas) -> Html {
        let narrow = self.draw_on(Canvas::NARROW);
        if canvas == Canvas::NARROW {
            narrow
        } else {
            already_escaped(by_screen(&self.draw_on(canvas).into_string(), &narrow.into_string()))
        }
    }

    /// Names the curves and the kinds of dots.
    pub fn legend(&self) -> Html {
        let mut keys = chart::keys(&self.curves);
        for dot in &self.dots {
            if !dot.kind.is_empty() && keys.iter().all(|(_, name)| *name != dot.kind) {
                keys.push((dot.draw((7.0, 5.0)), dot.kind));
            }
        }
        legend(&keys)
    }

    fn draw_on(&self, canvas: Canvas) -> Html {
        let height = match canvas {
            Canvas::WIDE => 300.0,
            Canvas::HALF => 240.0,
            _ => chart::HEIGHT,
        };
        let (left, right) = (f64::from(canvas.left), f64::from(canvas.width) - RIGHT);
        let top = if self.upright.is_some() { 20.0 } else { 8.0 };
        let bottom = height - chart::TICKS_HEIGHT;
        let x = |value| self.x.place(value, (left, right));
        let y = |value| self.y.place(value, (bottom, top));
        let place = |at: Point| (x(at.0), y(at.1));

        html! {
            svg.chart viewBox={ "0 0 " (canvas.width) " " (height) } role="img" aria-label=(self.what) {
                (chart::value_grid(&self.y, (left, right), (top, bottom)))
                @for tick in &self.x.bold { (line("grid", (x(*tick), top), (x(*tick), bottom))) }
                @for (middle, label) in labels_with_room(&self.x, (left, right)) {
                    (text("tick", middle, bottom + 16.0, &label))
                }
                @for curve in &self.curves { (curve.draw(&place, bottom)) }
                @if let Some((value, name)) = self.upright {
                    (line("rule", (x(value), top), (x(value), bottom)))
                    (text("label middle", x(value), top - 7.0, name))
                }
                @if let Some((value, name)) = self.across {
                    (line("rule", (left, y(value)), (right, y(value))))
                    (text("label", left + 6.0, y(value) - 6.0, name))
                }
                @for dot in self.dots.iter().rev() { (dot.draw(place(dot.at))) }
                (self.dot_labels(&place, canvas))
            }
            "\n"
        }
    }

    /// Writes each label right of its dot, or left of it if the edge or another dot is in the way.
    fn dot_labels(&self, place: &dyn Fn(Point) -> Point, canvas: Canvas) -> Html {
        let mut labels: Vec<(Point, String)> = Vec::new();
        for dot in self.dots.iter().filter(|dot| !dot.label.is_empty()) {
            let (x, y) = place(dot.at);
            let is_near =
                |(other_x, other_y): Point| (other_x - x).abs() < NEAR && (other_y - y).abs() < NEAR;
            match labels.iter_mut().find(|(other, _)| is_near(*other)) {
                Some((_, words)) => *words += &format!(", {}", dot.label),
                None => labels.push(((x, y), dot.label.clone())),
            }
        }

        let mut texts = Vec::new();
        for &((x, y), ref words) in &labels {
            let end = x + LABEL_GAP + text_width(words, BOLD_LETTER);
            let is_in_the_way =
                |(other_x, other_y): Point| x < other_x && other_x < end + NEAR && (other_y - y).abs() < NEAR;
            if end > f64::from(canvas.width) || labels.iter().any(|(other, _)| is_in_the_way(*other)) {
                texts.push(text("label end", x - LABEL_GAP, y + 4.0, words));
            } else {
                texts.push(text("label", x + LABEL_GAP, y + 4.0, words));
            }
        }
        joined(&texts)
    }
}

/// Lists the labels of a horizontal axis with their middles, without those that have no room beside the next.
fn labels_with_room(axis: &ValueAxis, ends: (f64, f64)) -> Vec<(f64, String)> {
    let mut labels = Vec::new();
    let mut taken_from = f64::INFINITY;
    for tick in axis.bold.iter().rev() {
        let label = (axis.label)(*tick);
        let middle = axis.place(*tick, ends);
        let half = (text_width(&label, BOLD_LETTER) + BOLD_LETTER) / 2.0;
        if middle + half <= taken_from {
            labels.insert(0, (middle, label));
            taken_from = middle - half;
        }
    }
    labels
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dots_in_one_place_share_a_label_which_stays_inside_the_chart() {
        let axis = || ValueAxis::of_counts(9.0, |value| value.to_string());
        let dot = |at, label: &str| Dot { at, label: label.to_owned(), ..Dot::default() };
        let dots = vec![dot((2.0, 2.0), "a"), dot((2.1, 2.0), "<b>"), dot((10.0, 6.0), "the last")];

        let svg = Plot { dots, ..Plot::new("", axis(), axis()) }.draw(Canvas::NARROW).into_string();
        let labels =
            svg.split("<text class=\"label").skip(1).map(|label| label.split_once("</text>").unwrap().0);
        assert_eq!(
            Vec::from_iter(labels),
            ["\" x=\"127.6\" y=\"144.8\">a, &lt;b&gt;", " end\" x=\"322.0\" y=\"78.4\">the last"]
        );
    }
}
