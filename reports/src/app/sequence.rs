//! Draws a test case from top to bottom: its input, the application's steps around the fault, and its output
//! below that of the control run. Each id has a column, so a missing or a second output stands out.

use maud::{Html, html};
use trial_run_record::promise::HarmKind;
use trial_text::format::{count, counted, moment};

use super::{Step, Traced, TryRecord};
use crate::draw::lanes::{BOLD_LETTER, LETTER};
use crate::draw::markup::{Printable, joined, px, text};
use crate::layout::{by_screen, shortened, unmarked, wrap};

pub(super) const STYLE: &str = "\
svg.sequence { display: block; width: 100%; height: auto; }
.narrow svg.sequence { max-width: 480px; }
.sequence text { font-size: 12px; fill: var(--ink); }
.sequence .part, .sequence .what, .sequence .total { font-weight: 600; }
.sequence .detail, .sequence .time { font-size: 11px; fill: var(--label); }
.sequence .record rect { fill: var(--up); stroke: var(--base); stroke-width: 0.75; }
.sequence .record text { font-size: 11px; text-anchor: middle; }
.sequence .record.wrong rect { fill: var(--bad); stroke: var(--bad); }
.sequence .record.wrong text { fill: var(--paper); font-weight: 600; }
.sequence .record.lost rect { fill: var(--bad-soft); stroke: var(--bad); stroke-width: 1.25; stroke-dasharray: 3 2; }
.sequence .record.lost text, .sequence .total.wrong { fill: var(--bad); font-weight: 600; }
.sequence .record.allowed rect { fill: var(--amber-soft); stroke: var(--amber); }
.sequence .record.allowed text, .sequence .total.allowed { fill: var(--amber-ink); }
.sequence .total.same { fill: var(--good); }
.sequence .course { fill: none; stroke: var(--base); stroke-width: 1.5; }
.sequence circle { fill: var(--first); }
.sequence .cross { stroke: var(--fault); stroke-width: 3; }
.sequence .fault .what { fill: var(--fault); }
";

const LINE: f64 = 15.0;
const BOX_HEIGHT: f64 = 20.0;
/// The width of a character in a box, with its share of the margins and of an ellipsis.
const BOX_LETTER: f64 = 8.2;
const GAP: f64 = 3.0;
/// More outputs of one id share a box.
const STACK_MAX: usize = 2;
/// The most lines of a step's words.
const STEP_LINES_MAX: usize = 4;

#[derive(Clone, Copy)]
struct Screen {
    width: f64,
    columns: usize,
}

const WIDE: Screen = Screen { width: 1120.0, columns: 24 };
const NARROW: Screen = Screen { width: 368.0, columns: 10 };

/// Draws the case for a desktop and for a phone. Returns `None` if it has no records to show.
pub(super) fn draw(case: &TryRecord) -> Option<String> {
    if case.account.sample.records.is_empty() {
        return None;
    }
    let [wide, narrow] = [WIDE, NARROW].map(|screen| Picture::new(case, screen).draw());
    Some(by_screen(&wide.into_string(), &narrow.into_string()))
}

struct Picture<'a> {
    case: &'a TryRecord,
    screen: Screen,
    records: &'a [Traced],
    parts: Vec<Html>,
    /// The top of the next part.
    y: f64,
}

impl<'a> Picture<'a> {
    fn new(case: &'a TryRecord, screen: Screen) -> Picture<'a> {
        let all = &case.account.sample.records;
        let first_wrong = all.iter().position(|record| record.harm.is_some()).unwrap_or(0);
        let start = first_wrong.saturating_sub(2).min(all.len().saturating_sub(screen.columns));
        let records = &all[start..all.len().min(start + screen.columns)];
        Picture { case, screen, records, parts: Vec::new(), y: 0.0 }
    }

    fn draw(mut self) -> Html {
        let sample = &self.case.account.sample;
        self.heading(&format!("Input: {}", sample.input), &format!("a sample, by {}", sample.matched_by));
        self.row("input", &|record| vec![("", record.name.clone()); usize::from(record.is_input)]);

        let steps = &self.case.account.steps;
        if !steps.is_empty() {
            self.heading("The application, around the fault", "");
            if self.screen.width < WIDE.width { self.steps_down(steps) } else { self.steps_across(steps) }
        }

        if let Some(outputs) = sample.control_outputs {
            self.heading(&format!("Output without the fault: {}", counted(outputs, "record")), "control run");
            self.row("control", &|record| stack(record, record.control));
        }
        let run = if steps.is_empty() { "of this run" } else { "with the fault" };
        self.heading(
            &format!("Output {run}: {}", counted(self.case.outputs, "record")),
            &format!("in {}", sample.sink),
        );
        self.row("output", &marked_outputs);
        self.totals();

        let view_box = format!("0 0 {} {:.0}", self.screen.width, self.y + GAP);
        let what = "The input, the fault, and the outputs without and with it";
        html! {
            svg.sequence viewBox=(view_box) role="img" aria-label=(what) {
                @for part in &self.parts { "\n" (part) }
            }
            "\n"
        }
    }

    fn heading(&mut self, title: &str, aside: &str) {
        self.y += LINE + if self.y > 0.0 { self.screen.width / 100.0 + GAP } else { 0.0 };
        let room = (self.screen.width / BOLD_LETTER) as usize;
        let title = shortened(&unmarked(title), room);
        let left = room - title.chars().count();
        let aside = if left > 8 { shortened(&unmarked(aside), left + 2) } else { String::new() };
        self.parts.push(html! {
            text x="0" y=(px(self.y - 4.0)) {
                tspan.part { (Printable(&title)) }
                tspan.detail dx="8" { (Printable(&aside)) }
            }
        });
    }

    /// Draws each record's boxes, given by class and label, below each other in its column.
    fn row(&mut self, name: &str, boxes: &dyn Fn(&Traced) -> Vec<(&'static str, String)>) {
        let pitch = self.screen.width / self.screen.columns as f64;
        let width = pitch - GAP;
        let mut height = 1;
        let mut shapes = Vec::new();
        for (column, record) in self.records.iter().enumerate() {
            let is_allowed = record.harm.is_some_and(|harm| !self.is_forbidden(harm));
            for (level, (class, label)) in boxes(record).iter().enumerate() {
                let allowed = if is_allowed && !class.is_empty() { " allowed" } else { "" };
                let (x, y) = (1.0 + column as f64 * pitch, self.y + GAP + level as f64 * (BOX_HEIGHT + GAP));
                shapes.push(html! {
                    g class=(format!("record {class}{allowed}").trim_end()) {
                        title { (Printable(shortened(&record.name, 100))) }
                        rect x=(px(x)) y=(px(y)) width=(px(width)) height=(BOX_HEIGHT) rx="3" {}
                        text x=(px(x + width / 2.0)) y=(px(y + 14.0)) {
                            (Printable(tail(label, (width / BOX_LETTER) as usize)))
                        }
                    }
                });
                height = height.max(level + 1);
            }
        }
        self.parts.push(html! { g data-row=(name) { (joined(&shapes)) } });
        self.y += height as f64 * (BOX_HEIGHT + GAP);
    }

    fn is_forbidden(&self, harm: HarmKind) -> bool {
        self.case.harms.iter().any(|forbidden| forbidden.kind == harm.name())
    }

    /// Says what the marked boxes mean.
    fn totals(&mut self) {
        let sample = &self.case.account.sample;
        let mut lines = Vec::new();
        for &(harm, total) in &sample.totals {
            let shown = self.records.iter().filter(|record| record.harm == Some(harm)).count() as u64;
            let mut words = format!("{} {}", count(total), in_words(harm));
            if !self.is_forbidden(harm) {
                words += ", which is allowed";
            }
            if shown < total && sample.matched_by == "id" {
                words += &format!(" ({} shown)", count(shown));
            }
            lines.push((if self.is_forbidden(harm) { "total wrong" } else { "total allowed" }, words));
        }
        match (lines.is_empty(), self.case.outcome.is_failure()) {
            (true, true) => {
                lines.push(("total wrong", format!("The application stalled for {}", self.case.stall())))
            }
            (true, false) if sample.matched_by == "key" => {
                lines.push(("total same", "✓ The guarantee held".to_owned()))
            }
            (true, false) => lines.push(("total same", "✓ Nothing lost, nothing written twice".to_owned())),
            (false, _) => {}
        }

        for (class, words) in lines {
            self.y += LINE + GAP;
            self.parts.push(text(class, 0.0, self.y - GAP, &words));
        }
    }

    fn steps_across(&mut self, steps: &[Step]) {
        let pitch = self.screen.width / steps.len().max(5) as f64;
        let axis = self.y + LINE + 10.0;
        let arrow = format!("M0,{axis} H{} m-7,-4 l7,4 -7,4", self.screen.width - 1.0);
        self.parts.push(html! { path.course d=(arrow) {} });

        let mut lines_max = 0;
        for (index, step) in steps.iter().enumerate() {
            let x = index as f64 * pitch;
            let mut shapes = vec![text("time", x, axis - 11.0, &time(step)), mark(step, x + 7.0, axis)];
            let what = fitted(&step.what, (pitch - 8.0) / BOLD_LETTER).into_iter().map(|line| ("what", line));
            let clauses = step.detail.split(", ").flat_map(|clause| fitted(clause, (pitch - 8.0) / LETTER));
            let detail = clauses.map(|line| ("detail", line));
            for (number, (class, line)) in what.chain(detail).enumerate() {
                shapes.push(text(class, x, axis + 7.0 + LINE * (number + 1) as f64, &line));
                lines_max = lines_max.max(number + 1);
            }
            self.add_step(step, &shapes);
        }
        self.y = axis + 8.0 + LINE * lines_max as f64;
    }

    fn steps_down(&mut self, steps: &[Step]) {
        const AXIS: f64 = 66.0;
        const LEFT: f64 = 78.0;
        let room = (self.screen.width - LEFT) / BOLD_LETTER;
        let axis_at = self.parts.len();
        let top = self.y + GAP;

        for step in steps {
            self.y += LINE + 2.0;
            let mut shapes =
                vec![text("time", 0.0, self.y - 2.0, &time(step)), mark(step, AXIS, self.y - 6.0)];

            let lines = fitted(&step.what, room);
            for (number, line) in lines.iter().enumerate() {
                self.y += if number > 0 { LINE } else { 0.0 };
                shapes.push(text("what", LEFT, self.y - 2.0, line));
            }
            // The detail loses its last clauses until it fits beside the words.
            let x = LEFT + BOLD_LETTER * lines.last().map_or(0, |line| line.chars().count()) as f64 + 6.0;
            let mut shorter =
                std::iter::successors(Some(step.detail.as_str()), |words| Some(words.rsplit_once(", ")?.0));
            if let Some(detail) = shorter
                .find(|words| x + LETTER * stretch(words) * words.chars().count() as f64 <= self.screen.width)
            {
                shapes.push(text("detail", x, self.y - 2.0, detail));
            }
            self.add_step(step, &shapes);
        }
        let course = format!("M{AXIS},{top:.1} V{:.1}", self.y);
        self.parts.insert(axis_at, html! { path.course d=(course) {} });
    }

    fn add_step(&mut self, step: &Step, shapes: &[Html]) {
        self.parts.push(html! { g.step.fault[step.is_fault] { (joined(shapes)) } });
    }
}

/// Gives a step's time in seconds, which is short enough for a phone.
fn time(step: &Step) -> String {
    match step.at_ns / 1_000_000_000 {
        ..100 => moment(step.at_ns),
        whole => format!("{} s", count(whole)),
    }
}

fn mark(step: &Step, x: f64, y: f64) -> Html {
    html! {
        @if step.is_fault {
            path.cross d=(format!("M{x:.1},{y:.1} m-5,-5 l10,10 m0,-10 l-10,10")) {}
        } @else {
            circle cx=(px(x)) cy=(px(y)) r="4" {}
        }
    }
}

/// Returns the factor by which words may be wider than usual. The names of errors are in capitals.
fn stretch(words: &str) -> f64 {
    if words.contains('_') { 1.25 } else { 1.0 }
}

/// Breaks words into a few lines of `room` characters.
fn fitted(words: &str, room: f64) -> Vec<String> {
    let room = (room / stretch(words)) as usize;
    let mut lines = wrap(&unmarked(words), room);
    lines.retain(|line| !line.is_empty());
    if lines.len() > STEP_LINES_MAX {
        let rest = lines.split_off(STEP_LINES_MAX - 1).join(" ");
        lines.push(rest);
    }
    lines.iter().map(|line| shortened(line, room)).collect()
}

/// Keeps the end of a name, since ids often share their start.
fn tail(name: &str, max: usize) -> String {
    match name.chars().count().checked_sub(max) {
        None | Some(0) => name.to_owned(),
        Some(excess) => "…".chars().chain(name.chars().skip(excess + 1)).collect(),
    }
}

fn stack(record: &Traced, outputs: usize) -> Vec<(&'static str, String)> {
    if outputs > STACK_MAX {
        vec![("", format!("×{outputs}"))]
    } else {
        vec![("", record.name.clone()); outputs]
    }
}

/// Lists the boxes of a record's outputs in the test case, with what is wrong marked.
fn marked_outputs(record: &Traced) -> Vec<(&'static str, String)> {
    let mut boxes = stack(record, record.outputs);
    match record.harm {
        None => {}
        Some(HarmKind::Lost | HarmKind::Partial) => boxes.push(("lost", "lost".to_owned())),
        Some(_) if boxes.is_empty() => boxes.push(("lost", "none".to_owned())),
        Some(HarmKind::Twice) => boxes.iter_mut().rev().take(1).for_each(|(class, _)| *class = "wrong"),
        Some(_) => boxes.iter_mut().for_each(|(class, _)| *class = "wrong"),
    }
    boxes
}

fn in_words(harm: HarmKind) -> &'static str {
    match harm {
        HarmKind::Lost => "lost",
        HarmKind::Partial => "written only in part",
        HarmKind::Twice => "written twice",
        HarmKind::Invented => "that should not exist",
        HarmKind::Changed => "with a wrong value",
        HarmKind::OutOfOrder => "out of order",
    }
}
