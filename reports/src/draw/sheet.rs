//! A timeline that is being drawn, lane by lane from the top.

use maud::{Html, html};
use trial_sorted::SortedMap;

use super::axis::TimeAxis;
use super::lanes::{self, BOLD_LETTER, LETTER};
use super::markup::{Printable, joined, px, swatch, text, tooltip};
use super::record_rows::{RecordRow, RowKind};
use crate::layout::shortened;
use crate::{Lane, LaneState};

const ROW_HEIGHT: f64 = 16.0;
/// The height of a line of text of its own.
const LINE_HEIGHT: f64 = 14.0;
/// The room between words and the edge of a bar.
pub(super) const PADDING: f64 = 5.0;
/// A single record must still be visible.
const RECORD_WIDTH_MIN: f64 = 4.0;
/// The most characters that fit into the left margin.
const NAME_MAX: usize = 18;

pub(super) struct Sheet<'a> {
    pub time: TimeAxis,
    pub shapes: Vec<Html>,
    /// The top of the next lane.
    pub y: f64,
    /// The top and height of each host's lane.
    pub places: SortedMap<&'a str, (f64, f64)>,
    /// The legend's shapes and their meanings.
    pub keys: Vec<(Html, &'static str)>,
}

impl<'a> Sheet<'a> {
    pub fn new(time: TimeAxis, y: f64) -> Sheet<'a> {
        Sheet { time, shapes: Vec::new(), y, places: SortedMap::new(), keys: Vec::new() }
    }

    pub fn width(&self) -> f64 {
        self.time.canvas().width.into()
    }

    pub fn add_key(&mut self, shape: Html, name: &'static str) {
        if self.keys.iter().all(|(_, known)| *known != name) {
            self.keys.push((shape, name));
        }
    }

    pub fn add_swatch(&mut self, class: &str, name: &'static str) {
        self.add_key(swatch(class), name);
    }

    /// Groups what `draw` adds under the name of its lane, so that programs can find it.
    pub fn in_lane(&mut self, name: &str, draw: &mut dyn FnMut(&mut Sheet<'a>)) {
        let first = self.shapes.len();
        draw(self);
        let own = self.shapes.split_off(first);
        self.shapes.push(html! { g data-lane=(Printable(name)) { (joined(&own)) } });
    }

    /// Writes a line of its own.
    pub fn heading(&mut self, class: &str, words: &str) {
        self.y += LINE_HEIGHT;
        self.shapes.push(lanes::host_name(class, words, self.y - 4.0, (self.width() / 8.0) as usize));
    }

    /// Names the next lane, which is `height` high: in the margin if it fits there, and otherwise above it.
    pub fn name(&mut self, name: &str, height: f64) {
        if lanes::is_narrow(self.time) || name.chars().count() > NAME_MAX {
            self.heading("host", name);
        } else {
            self.shapes.push(lanes::host_name("host", name, self.y + height / 2.0 + 4.0, NAME_MAX));
        }
    }

    pub fn background(&mut self, height: f64, words: &str) {
        self.shapes.push(lanes::rect("up", self.time, (0, self.time.end_ns()), (self.y, height), words));
    }

    /// Writes the first of `wordings` that fits into a period, if any does. `middle` is the middle of its bar.
    pub fn label(&mut self, (from_ns, to_ns): (u64, u64), middle: f64, wordings: &[String]) {
        let left = self.time.x(from_ns) + PADDING;
        let room = self.time.x(to_ns) - left - 2.0;
        if let Some(words) = wordings.iter().find(|words| lanes::text_width(words, LETTER) <= room) {
            self.shapes.push(text("n", left, middle + 4.0, words));
        }
    }

    /// Draws the line above the next lane that shows when its host was the active controller.
    pub fn controller(&mut self, lane: &Lane, height: f64) {
        if !lane.controller.is_empty() {
            let place = (self.y - height, height);
            self.shapes.push(lanes::periods(
                "controller",
                "active controller",
                &lane.controller,
                self.time,
                place,
            ));
            self.add_swatch("controller", "active controller");
        }
    }

    /// Greys the next lane out where its process was down or paused. What the cluster still expects of it shows through.
    pub fn stops(&mut self, lane: &Lane, height: f64) {
        for (state, word) in [(LaneState::Down, "down"), (LaneState::Paused, "paused")] {
            let spans = lane.states.iter().filter(|span| span.state == state);
            let spans = Vec::from_iter(spans.map(|span| (span.from_ns, span.to_ns)));
            self.shapes.push(lanes::periods(word, word, &spans, self.time, (self.y, height)));

            for (from_ns, to_ns) in spans {
                let (left, right) = (self.time.x(from_ns), self.time.x(to_ns));
                if height >= 12.0 && right - left >= lanes::text_width(word, BOLD_LETTER) + PADDING {
                    self.shapes.push(text("state", (left + right) / 2.0, self.y + height / 2.0 + 4.0, word));
                }
                self.add_swatch(word, word);
            }
        }
    }

    /// Draws a row of records that went wrong. Its words stand in its bar, beside its bars, or else below them.
    pub fn row(&mut self, row: &RecordRow) {
        self.y += 2.0;
        let class = row.kind.class();
        let mut bars = Vec::new();
        for ((from_ns, to_ns), _) in lanes::runs(&row.periods, self.time, |period| *period) {
            let left = self.time.x(from_ns);
            let width = (self.time.x(to_ns) - left).max(RECORD_WIDTH_MIN);
            self.shapes.push(html! {
                rect class={ "records " (class) } x=(px(left)) y=(px(self.y)) width=(px(width)) height=(ROW_HEIGHT) rx="2" {
                    (tooltip(&lanes::during(&row.wordings[0], (from_ns, to_ns))))
                }
            });
            bars.push((left, left + width));
        }

        let baseline = self.y + 12.0;
        self.y += ROW_HEIGHT;
        let (Some(&(left, _)), Some(&(_, right))) = (bars.first(), bars.last()) else { return };
        // A count is that of all bars, so it stands in a bar only if there is no other.
        let widest = bars.iter().max_by(|one, other| (one.1 - one.0).total_cmp(&(other.1 - other.0)));
        let (from, to) = match widest {
            Some(bar) if bars.len() == 1 || row.kind == RowKind::Late => *bar,
            _ => (left, left),
        };
        let places = [
            (to - from, from + PADDING, "inside"),
            (self.width() - right, right + PADDING, "beside"),
            (left - self.time.x(0), left - PADDING, "beside end"),
        ];
        for words in &row.wordings {
            let width = lanes::text_width(words, BOLD_LETTER) + PADDING;
            if let Some((_, x, place)) = places.iter().find(|(room, ..)| width <= *room) {
                self.shapes.push(text(&format!("records {class} {place}"), *x, baseline, words));
                return;
            }
        }

        let shortest = row.wordings.last().map_or("", String::as_str);
        let words = shortened(shortest, (self.width() / BOLD_LETTER) as usize);
        let x = left.min(self.width() - lanes::text_width(&words, BOLD_LETTER));
        self.y += LINE_HEIGHT;
        self.shapes.push(text(&format!("records {class} beside"), x, self.y - 3.0, &words));
    }
}
