//! The shapes from which lanes over time are made.

use maud::{Html, html};
use trial_text::format::{count, moment};

use super::axis::{Canvas, TimeAxis};
use super::markup::{Printable, joined, px, text, tooltip};
use crate::layout::shortened;

/// The width of a character in a bar, and of a bold one, in the widest of the page's fonts.
pub(crate) const LETTER: f64 = 6.4;
pub(crate) const BOLD_LETTER: f64 = 7.2;

/// Draws periods, sorted by their start. Those too close to tell apart share a shape.
pub(crate) fn periods(
    class: &str,
    what: &str,
    spans: &[(u64, u64)],
    time: TimeAxis,
    place: (f64, f64),
) -> Html {
    let draw = |(span, members): ((u64, u64), &[(u64, u64)])| {
        let times = if members.len() == 1 {
            String::new()
        } else {
            format!(" {} times", count(members.len() as u64))
        };
        rect(class, time, span, place, &during(&format!("{what}{times}"), span))
    };
    joined(&Vec::from_iter(runs(spans, time, |span| *span).into_iter().map(draw)))
}

/// Splits items, sorted by their start, wherever a visible gap lies between them.
pub(crate) fn runs<T>(
    mut items: &[T],
    time: TimeAxis,
    span: impl Fn(&T) -> (u64, u64),
) -> Vec<((u64, u64), &[T])> {
    let mut runs = Vec::new();
    while let Some((from, mut to)) = items.first().map(&span) {
        let mut length = 1;
        while let Some(next) =
            items.get(length).map(&span).filter(|next| next.0.saturating_sub(to) < time.grain_ns())
        {
            (to, length) = (to.max(next.1), length + 1);
        }
        runs.push(((from, to), &items[..length]));
        items = &items[length..];
    }
    runs
}

/// Draws a bar over a period, with `words` for the pointer.
pub(crate) fn rect(
    class: &str,
    time: TimeAxis,
    (from_ns, to_ns): (u64, u64),
    (y, height): (f64, f64),
    words: &str,
) -> Html {
    let x = time.x(from_ns);
    let width = (time.x(to_ns) - x).max(1.0);
    html! { rect class=(class) x=(px(x)) y=(px(y)) width=(px(width)) height=(px(height)) { (tooltip(words)) } }
}

/// Says when something happened, for a tooltip.
pub(crate) fn during(what: &str, (from_ns, to_ns): (u64, u64)) -> String {
    if from_ns == to_ns {
        format!("{what}, at {}", moment(from_ns))
    } else {
        format!("{what}, {} to {}", moment(from_ns), moment(to_ns))
    }
}

/// Writes the name of a lane above `y`, at the left edge.
pub(crate) fn host_name(class: &str, name: &str, y: f64, max: usize) -> Html {
    let short = shortened(name, max);
    html! { text class=(class) x="0" y=(px(y)) { (Printable(&short)) @if short != name { (tooltip(name)) } } }
}

/// Writes a name that is too long for the margin above its lane.
pub(crate) fn caption(name: &str, time: TimeAxis, y: f64) -> Html {
    let room = f64::from(time.canvas().inner_width());
    text("n", time.x(0) + 3.0, y, &shortened(name, (room / LETTER) as usize))
}

pub(crate) fn text_width(words: &str, letter: f64) -> f64 {
    letter * words.chars().count() as f64
}

/// Gives a phone's left margin to the lanes. Their names then stand above them.
pub(crate) fn without_margin(time: TimeAxis) -> TimeAxis {
    if is_narrow(time) { time.on(Canvas { left: 12, ..Canvas::NARROW }) } else { time }
}

pub(crate) fn is_narrow(time: TimeAxis) -> bool {
    time.canvas().width <= Canvas::NARROW.width
}
