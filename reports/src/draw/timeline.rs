//! Draws a run's timeline: the faults, the brokers and the clients, and on them the records that went wrong.

use maud::{Html, html};
use trial_text::format::moment;

use super::axis::TimeAxis;
use super::chart::TICKS_HEIGHT;
use super::fault_bands::{self, FAULT_ROW};
use super::markup::{Printable, joined, legend, line, px, text, tooltip};
use super::record_rows::{self, WriteRows};
use super::sheet::Sheet;
use super::{broker_lanes, client_lanes, glyph, lanes};
use crate::{OutageKind, RunRecord};

/// The most failed checks that are marked. The earliest matter most.
const VIOLATIONS_MAX: usize = 5;

/// Draws the timeline, and its legend below it.
pub(crate) fn draw(record: &RunRecord, time: TimeAxis) -> Html {
    let time = lanes::without_margin(time);
    let faults = &record.timeline.faults;
    let (labels, rows) = fault_bands::labels(faults, &blamed_faults(record), time);
    let top = 3.0 + FAULT_ROW * rows as f64;

    let mut sheet = Sheet::new(time, top + 8.0);
    if record.clusters.is_empty() {
        cluster(&mut sheet, record);
    }
    for own in &record.clusters {
        sheet.heading("cluster", &format!("Cluster {}", own.name));
        sheet.y += 4.0;
        cluster(&mut sheet, &own.record);
    }
    client_lanes::other_hosts(&mut sheet, record);
    let found = record_rows::found_by_checks(record);
    if !found.is_empty() {
        client_lanes::rows_only(&mut sheet, "found by checks", &found);
    }
    let bottom = sheet.y;

    violations(&mut sheet, record, (top, bottom));
    glyph::draw(&mut sheet, &record.timeline.events);
    if !faults.is_empty() {
        sheet.add_swatch("fault", "fault");
    }
    if time.compressed().is_some() {
        sheet.add_swatch("compressed", "quiet time, compressed");
    }

    let bands = fault_bands::bands(faults, time, (top, bottom), &sheet.places);
    let what = "Timeline of the brokers, the clients and the faults";
    let remark = format!("The axis is {} time.", record.kind_of_time());
    let mut keys: Vec<(Html, &str)> = sheet.keys;
    keys.push((html! {}, &remark));
    html! {
        (framed(what, time, (top, bottom), &html! { (bands) (joined(&sheet.shapes)) (labels) }))
        (legend(&keys))
    }
}

fn cluster<'a>(sheet: &mut Sheet<'a>, record: &'a RunRecord) {
    let mut writes = WriteRows::of(record);
    broker_lanes::draw(sheet, &record.timeline, &mut writes);
    for lane in record.timeline.lanes.iter().filter(|lane| lane.is_dedicated_controller) {
        client_lanes::host(sheet, lane);
    }

    let quorum = record.outages.iter().find(|outage| outage.kind == OutageKind::Quorum);
    if let Some(row) = quorum.and_then(|outage| record_rows::outages(record, outage.kind, &outage.name)) {
        client_lanes::rows_only(sheet, "KRaft quorum", &[row]);
    }
    client_lanes::draw(sheet, record, writes.rest());
}

/// Lists the faults behind the run's worst problem, as indexes into the timeline's.
fn blamed_faults(record: &RunRecord) -> Vec<usize> {
    if let Some(why) = &record.why
        && let Some(chain) = why.chains.first()
    {
        let named = why.faults.iter().filter(|fault| chain.faults.contains(&fault.number));
        return named.flat_map(|fault| fault.spans.first().copied()).collect();
    }
    let of_records = record.anomalies.first().map(|anomaly| &anomaly.faults);
    of_records.or(record.longest_outage().map(|outage| &outage.faults)).cloned().unwrap_or_default()
}

fn violations(sheet: &mut Sheet<'_>, record: &RunRecord, (top, bottom): (f64, f64)) {
    for violation in record.violations.iter().take(VIOLATIONS_MAX) {
        let x = sheet.time.x(violation.at_ns);
        let path = format!("M{},{} V{}", px(x), px(top), px(bottom));
        let words = format!("{} failed at {}", violation.property, moment(violation.at_ns));
        sheet.shapes.push(html! { path.violated d=(path) { (tooltip(&words)) } });
        sheet.add_key(html! { path.violated d="M7,-1 V11" {} }, "a check failed");
    }
}

/// Puts lanes or curves on a grid with a time axis.
pub(crate) fn framed(what: &str, time: TimeAxis, (top, bottom): (f64, f64), content: &Html) -> Html {
    let width = f64::from(time.canvas().width);
    let mut grid = vec![line("axis", (time.x(0), bottom), (time.x(time.end_ns()), bottom))];
    for tick in time.ticks() {
        let x = time.x(tick);
        let label = time.label(tick);
        // At the edges of a phone, a label has no room to be centred.
        let half = lanes::text_width(&label, lanes::BOLD_LETTER) / 2.0;
        grid.push(line("grid", (x, top), (x, bottom)));
        grid.push(text("tick", x.max(half).min(width - half), bottom + 16.0, &label));
    }

    let height = (bottom + TICKS_HEIGHT).round();
    html! {
        svg.timeline viewBox={ "0 0 " (width) " " (height) } role="img" aria-label=(Printable(what)) {
            (joined(&grid))
            (content)
            @if let Some(period) = time.compressed() {
                (lanes::rect("compressed", time, period, (top, bottom - top), ""))
            }
        }
        "\n"
    }
}
