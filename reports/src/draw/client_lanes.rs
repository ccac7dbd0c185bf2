//! Draws what the clients of one cluster did, and the other hosts to which something happened.

use maud::html;
use trial_sorted::{Sort, SortedSet};
use trial_text::format::{count, counted};

use super::lag::lag_points;
use super::lanes;
use super::record_rows::{self, RecordRow};
use super::sheet::Sheet;
use crate::{GroupFigures, Lane, LaneState, RunRecord};

const AREA_HEIGHT: f64 = 22.0;
const HOST_HEIGHT: f64 = 14.0;
/// The most hosts with a lane of their own. More share one.
const HOSTS_APART_MAX: usize = 6;
/// The most groups whose lag is drawn.
const LAGS_MAX: usize = 2;
/// A lag is worth a lane if it exceeds what is written in this many seconds.
const LAG_SECONDS_MIN: f64 = 3.0;

/// Draws the producers and the consumers. `writes` are the rows that no broker's lane has.
pub(super) fn draw(sheet: &mut Sheet<'_>, record: &RunRecord, mut writes: Vec<RecordRow>) {
    let series = &record.series;
    writes.extend(record_rows::of_producers(record));
    let acknowledged = Traffic::of(&series.acked, series.interval_ns);
    traffic(sheet, "producers", "acknowledged", &acknowledged, &writes);
    let read = Traffic::of(&series.read, series.interval_ns);
    traffic(sheet, "consumers", "read", &read, &[]);
    for (name, rows) in record_rows::of_consumers(record) {
        rows_only(sheet, &name, &rows);
    }

    let is_behind = |group: &&GroupFigures| {
        group.lag_max as f64 > LAG_SECONDS_MIN * acknowledged.usual
            || record.lags.iter().any(|lag| lag.name == group.name && lag.breach().is_some())
    };
    for group in record.worst_groups(usize::MAX).into_iter().filter(is_behind).take(LAGS_MAX) {
        sheet.name("consumer lag", AREA_HEIGHT);
        let most = count(group.lag_max);
        let wordings = [format!("{}: up to {most} records", group.name), format!("up to {most} records")];
        area(sheet, "lag", &lag_points(&group.lag, sheet.time), group.lag_max as f64, &wordings);
        sheet.y += 8.0;
    }
}

/// Draws a lane that has nothing but rows.
pub(super) fn rows_only(sheet: &mut Sheet<'_>, name: &str, rows: &[RecordRow]) {
    sheet.in_lane(name, &mut |sheet| {
        sheet.name(name, AREA_HEIGHT);
        for row in rows {
            sheet.row(row);
        }
    });
    sheet.y += 8.0;
}

/// Records per second over time.
struct Traffic {
    /// The corners of its steps: (ns, records per second).
    points: Vec<(f64, f64)>,
    records: u64,
    /// The median rate while there was any traffic.
    usual: f64,
    /// The top of its scale. Bursts are cut off, so that they do not flatten the rest.
    top: f64,
}

impl Traffic {
    /// A lane shows no more steps than this.
    const STEPS_MAX: usize = 300;

    fn of(counts: &[u64], interval_ns: u64) -> Traffic {
        let joined = counts.len().div_ceil(Traffic::STEPS_MAX).max(1);
        let step_ns = interval_ns.max(1) as f64 * joined as f64;
        let mut points = Vec::new();
        let mut rates = Vec::new();
        for (index, counts) in counts.chunks(joined).enumerate() {
            let per_second = counts.iter().map(|count| *count as f64).sum::<f64>() * 1e9 / step_ns;
            points.extend([index, index + 1].map(|edge| (edge as f64 * step_ns, per_second)));
            if per_second > 0.0 {
                rates.push(per_second);
            }
        }

        rates.stable_sort_by(f64::total_cmp);
        let at = |tenths: usize| rates.get(rates.len() * tenths / 10).copied().unwrap_or(0.0);
        let most = rates.last().copied().unwrap_or(0.0);
        Traffic {
            points,
            records: counts.iter().fold(0, |sum, count| sum.saturating_add(*count)),
            usual: at(5),
            top: most.min(1.5 * at(8)),
        }
    }
}

fn traffic(sheet: &mut Sheet<'_>, name: &str, verb: &str, traffic: &Traffic, rows: &[RecordRow]) {
    if traffic.usual == 0.0 && rows.is_empty() {
        return;
    }

    sheet.in_lane(name, &mut |sheet| {
        sheet.name(name, AREA_HEIGHT);
        let words = match traffic.records {
            0 => format!("no records {verb}"),
            records => format!("{} {verb}", counted(records, "record")),
        };
        area(sheet, "traffic", &traffic.points, traffic.top, &[words]);
        for row in rows {
            sheet.row(row);
        }
    });
    sheet.y += 8.0;
}

/// Fills a lane up to a curve of (ns, value), in which `top` is the full height.
fn area(sheet: &mut Sheet<'_>, class: &str, points: &[(f64, f64)], top: f64, wordings: &[String]) {
    let (time, bottom) = (sheet.time, sheet.y + AREA_HEIGHT);
    sheet.background(AREA_HEIGHT, "");
    if top > 0.0 {
        let corner = |(ns, value): &(f64, f64)| {
            format!(" {:.0},{:.0}", time.x(*ns as u64), bottom - AREA_HEIGHT * (value / top).min(1.0))
        };
        let mut corners = Vec::from_iter(points.iter().map(corner));
        corners.dedup();
        let path = format!("M{:.0},{bottom:.0}{} V{bottom:.0}z", time.x(0), corners.concat());
        sheet.shapes.push(html! { path class=(class) d=(path) {} });
    }
    sheet.label((0, time.end_ns()), sheet.y + AREA_HEIGHT / 2.0, wordings);
    sheet.y = bottom;
}

/// Draws the hosts besides Kafka's own that a fault hit or that stopped. The lanes of the others would be empty.
pub(super) fn other_hosts<'a>(sheet: &mut Sheet<'a>, record: &'a RunRecord) {
    let timeline = &record.timeline;
    let hit = SortedSet::from_iter(timeline.faults.iter().flat_map(|fault| &fault.hosts));
    // Each cluster of a run lists all hosts.
    let mut drawn =
        SortedSet::from_iter(timeline.lanes.iter().filter(|lane| lane.broker).map(|lane| &lane.host));
    let mut hosts = Vec::new();
    for lane in &timeline.lanes {
        let has_stopped = lane.states.iter().any(|span| span.state != LaneState::Up && span.from_ns > 0);
        if (has_stopped || hit.contains(&lane.host)) && drawn.insert(&lane.host) {
            hosts.push(lane);
        }
    }

    if hosts.len() <= HOSTS_APART_MAX {
        hosts.into_iter().for_each(|lane| host(sheet, lane));
    } else {
        crowd(sheet, &hosts);
    }
}

/// Draws a lane that shows whether a process ran, and whether it was the active controller.
pub(super) fn host<'a>(sheet: &mut Sheet<'a>, lane: &'a Lane) {
    sheet.in_lane(&lane.host, &mut |sheet| {
        sheet.name(&lane.host, HOST_HEIGHT);
        sheet.background(HOST_HEIGHT, "");
        sheet.controller(lane, 3.0);
        let running = lane.states.iter().find(|span| span.state == LaneState::Up);
        if let Some(span) = running {
            sheet.label((span.from_ns, span.to_ns), sheet.y + HOST_HEIGHT / 2.0, &["running".to_owned()]);
        }
        sheet.stops(lane, HOST_HEIGHT);
    });
    sheet.places.insert(&lane.host, (sheet.y, HOST_HEIGHT));
    sheet.y += HOST_HEIGHT + if lanes::is_narrow(sheet.time) { 3.0 } else { 7.0 };
}

/// Draws one lane for many hosts, which shows how many of them ran.
fn crowd(sheet: &mut Sheet<'_>, hosts: &[&Lane]) {
    let mut changes: Vec<(u64, i32)> = Vec::new();
    for span in hosts.iter().flat_map(|lane| &lane.states).filter(|span| span.state == LaneState::Up) {
        changes.extend([(span.from_ns, 1), (span.to_ns, -1)]);
    }
    changes.stable_sort();

    let mut running = 0.0;
    let mut points = Vec::new();
    for (at_ns, change) in changes {
        points.push((at_ns as f64, running));
        running += f64::from(change);
        points.push((at_ns as f64, running));
    }
    sheet.name(&counted(hosts.len() as u64, "client"), AREA_HEIGHT);
    area(sheet, "traffic", &points, hosts.len() as f64, &["how many of them are running".to_owned()]);
    sheet.y += 8.0;
}
