//! Shows alerts in a run's report: as lanes under the faults, and rule by rule.

use maud::{Html, html};
use trial_sorted::SortedMap;

use crate::draw::axis::TimeAxis;
use crate::draw::markup::{Printable, joined, legend, sentence, swatch};
use crate::draw::{fault_bands, for_each_screen, lanes, timeline};
use crate::layout::{Block, Section, ToHtml, already_escaped};
use crate::{AlertRecord, Alerts, RunRecord};

const LANES_MAX: usize = 50;
const FIRINGS_MAX: usize = 10;

/// Draws a lane for each rule whose expression ever held.
fn lanes(record: &RunRecord, alerts: &Alerts, time: TimeAxis) -> Vec<Block> {
    let stirred: Vec<_> = alerts.by_interest().into_iter().filter(|rule| rule.stirred()).collect();
    if stirred.is_empty() {
        return Vec::new();
    }

    let draw = |time| {
        let time = lanes::without_margin(time);
        let mut shapes = Vec::new();
        let mut y = 2.0;
        for rule in stirred.iter().take(LANES_MAX) {
            shapes.push(lane(rule, time, y));
            y += 30.0;
        }
        let bands = fault_bands::bands(&record.timeline.faults, time, (0.0, y), &SortedMap::new());
        timeline::framed("Pending and firing alerts", time, (0.0, y), &html! { (bands) (joined(&shapes)) })
    };

    let keys = ["pending", "firing"].map(|state| (swatch(state), state));
    let picture = html! { (legend(&keys)) (for_each_screen(time, &draw)) };
    let mut blocks = vec![Block::html(picture.into_string())];
    blocks.extend(Block::left_out(stirred.len(), LANES_MAX, "record.json"));
    blocks
}

fn lane(rule: &AlertRecord, time: TimeAxis, y: f64) -> Html {
    let bar = (y + 15.0, 9.0);
    let firing: Vec<_> =
        rule.firings.iter().map(|firing| (firing.from_ns, firing.to_ns.unwrap_or(time.end_ns()))).collect();
    html! {
        (lanes::caption(&rule.title(), time, y + 11.0))
        (lanes::rect("up", time, (0, time.end_ns()), bar, ""))
        (lanes::periods("pending", "pending", &rule.pending, time, bar))
        (lanes::periods("firing", "firing", &firing, time, bar))
    }
}

/// Renders the outcome of every rule.
pub(crate) fn section(record: &RunRecord, time: TimeAxis) -> Section {
    let Some(alerts) = &record.alerts else { return Section::default() };
    let mut blocks = vec![Block::paragraph(alerts.headline() + ".")];
    blocks.extend(lanes(record, alerts, time));
    blocks.extend(alerts.by_interest().into_iter().map(entry));
    Section::new("alerts", "Alerts", blocks)
}

fn entry(rule: &AlertRecord) -> Block {
    let mut lines: Vec<String> =
        rule.firings.iter().take(FIRINGS_MAX).map(|firing| firing.describe()).collect();
    if lines.is_empty() {
        lines.push(rule.outcome());
    }
    lines.extend(rule.about());

    let entry = html! {
        div.entry {
            h3 { (Printable(rule.title())) }
            div {
                @for line in &lines { p { (sentence(line)) } }
                @if let Some(note) = Block::left_out(rule.firings.len(), FIRINGS_MAX, "record.json") {
                    (already_escaped(note.to_html()))
                }
                @for why in rule.blind.iter() { p.blame { "Blind: " (sentence(why)) } }
                p.note { code { (Printable(&rule.expression)) } }
            }
        }
        "\n"
    };
    Block::html(entry.into_string())
}
