//! Draws the brokers of one cluster: their roles, their stops, and the records that went wrong on them.

use trial_sorted::SortedSet;
use trial_text::format::counted;

use super::lanes;
use super::record_rows::{RowKind, WriteRows};
use super::roles::{Role, Roles};
use super::sheet::Sheet;
use crate::{Lane, LaneState, Timeline};

/// The most brokers whose bars have words. The others get a thin lane each.
const IN_FULL_MAX: usize = 6;
/// The height of the leader's bar, and of the ISR's below it.
const BAR_HEIGHT: f64 = 15.0;
/// The height that all thin lanes share, unless they are too many even for that.
const THIN_LANES_HEIGHT: f64 = 200.0;
/// A thin lane of this height has room for its name.
const NAMED_HEIGHT: f64 = 13.0;

/// Draws the brokers, and takes the rows of those that are drawn in full out of `rows`.
pub(super) fn draw<'a>(sheet: &mut Sheet<'a>, timeline: &'a Timeline, rows: &mut WriteRows<'_>) {
    let brokers = timeline.lanes.iter().filter(|lane| lane.broker && !lane.is_dedicated_controller);
    let roles = |lane| Roles::of(lane, &timeline.partitions, sheet.time.end_ns());
    let brokers = Vec::from_iter(brokers.map(|lane| (lane, roles(lane))));
    let most_led = brokers.iter().flat_map(|(_, roles)| &roles.leader).map(|role| role.partitions).max();
    let most_led = most_led.unwrap_or(1);

    let in_full = singled_out(&Vec::from_iter(brokers.iter().map(|(lane, _)| *lane)), timeline, rows);
    let (full, thin): (Vec<_>, Vec<_>) =
        brokers.iter().partition(|(lane, _)| in_full.contains(lane.host.as_str()));
    for (lane, roles) in &full {
        sheet.in_lane(&lane.host, &mut |sheet| {
            sheet.name(&lane.host, 2.0 * BAR_HEIGHT);
            sheet.y += if lane.controller.is_empty() { 0.0 } else { 3.0 };
            sheet.controller(lane, 3.0);
            bars(sheet, lane, roles, most_led, BAR_HEIGHT);
            for row in rows.take(&lane.host) {
                sheet.row(&row);
            }
        });
        sheet.y += if lanes::is_narrow(sheet.time) { 5.0 } else { 11.0 };
    }

    if thin.is_empty() {
        return;
    }
    let pitch = (THIN_LANES_HEIGHT / thin.len() as f64).clamp(2.0, 16.0);
    let has_names = pitch >= NAMED_HEIGHT && !lanes::is_narrow(sheet.time);
    if !has_names {
        sheet.heading(
            "host",
            &counted(thin.len() as u64, if full.is_empty() { "broker" } else { "more broker" }),
        );
    }
    for (lane, roles) in thin {
        sheet.in_lane(&lane.host, &mut |sheet| {
            if has_names {
                sheet.name(&lane.host, pitch * 0.75);
            }
            sheet.controller(lane, pitch * 0.2);
            bars(sheet, lane, roles, most_led, pitch * 0.375);
        });
        sheet.y += pitch * 0.25;
    }
    sheet.y += 8.0;
}

/// Picks the brokers to draw in full: all if they are few, and otherwise those that lost records or that a fault hit.
fn singled_out<'a>(brokers: &[&'a Lane], timeline: &Timeline, rows: &WriteRows<'_>) -> SortedSet<&'a str> {
    let hosts = || brokers.iter().map(|lane| lane.host.as_str());
    if brokers.len() <= IN_FULL_MAX {
        return hosts().collect();
    }

    let damaged = hosts().filter(|host| rows.has_other_than(host, RowKind::Late));
    let damaged = SortedSet::from_iter(damaged.take(IN_FULL_MAX));
    let hit = SortedSet::from_iter(timeline.faults.iter().flat_map(|fault| &fault.hosts).map(String::as_str));
    let both = SortedSet::from_iter(hosts().filter(|host| hit.contains(host) || damaged.contains(host)));
    if both.len() <= IN_FULL_MAX { both } else { damaged }
}

/// Draws a broker's two bars, each `height` high. The more partitions it leads, the darker the upper one is.
fn bars<'a>(sheet: &mut Sheet<'a>, lane: &'a Lane, roles: &Roles, most_led: usize, height: f64) {
    let top = sheet.y;
    sheet.background(2.0 * height, &lane.host);
    for role in visible(&roles.leader, sheet) {
        let heat = (4 * role.partitions).div_ceil(most_led);
        bar(sheet, lane, role, &format!("leads heat-{heat}"), (top, height));
        sheet.add_swatch("leads", "leader");
    }
    for role in visible(&roles.isr, sheet) {
        let (class, name) = match (role.partitions, role.out_of_sync) {
            (_, 0) => ("isr", "in the ISR"),
            (0, _) => ("out-of-sync", "out of the ISR"),
            _ => ("isr partly", "out of some ISRs"),
        };
        bar(sheet, lane, role, class, (top + height, height));
        sheet.add_swatch(class, name);
    }

    if roles.isr.is_empty() && height >= BAR_HEIGHT && !lane.in_isr.is_empty() {
        sheet.label((0, sheet.time.end_ns()), top + height, &["no replica of your topics".to_owned()]);
    }

    sheet.stops(lane, 2.0 * height);
    sheet.places.insert(&lane.host, (top, 2.0 * height));
    sheet.y += 2.0 * height;
}

/// Of the roles that end in one pixel, keeps the first. This bounds the size of a page with many partitions.
fn visible<'r>(roles: &'r [Role], sheet: &Sheet<'_>) -> Vec<&'r Role> {
    let mut roles = Vec::from_iter(roles);
    roles.dedup_by_key(|role| sheet.time.x(role.period.1) as u32);
    roles
}

fn bar(sheet: &mut Sheet<'_>, lane: &Lane, role: &Role, class: &str, (top, height): (f64, f64)) {
    let (from_ns, to_ns) = role.period;
    let words = lanes::during(&format!("{}: {}", lane.host, role.wordings[0]), role.period);
    sheet.shapes.push(lanes::rect(class, sheet.time, role.period, (top, height), &words));

    // Where the process has stopped, the lane says so instead.
    let running = lane.states.iter().filter(|span| span.state == LaneState::Up);
    let parts = running.map(|span| (span.from_ns.max(from_ns), span.to_ns.min(to_ns)));
    if height >= BAR_HEIGHT
        && let Some(longest) = parts.max_by_key(|(from_ns, to_ns)| to_ns.saturating_sub(*from_ns))
    {
        sheet.label(longest, top + height / 2.0, &role.wordings);
    }
}
