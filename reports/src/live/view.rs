//! Renders the changing part of the live page.

use super::cluster::{self, button};
use super::health::status;
use super::{Live, StoryKind, network};
use crate::clock;
use crate::draw::axis::TimeAxis;
use crate::draw::timeline;
use crate::layout::{ToHtml, blocks_to_html, esc, prose, sentences};
use crate::run::latency::{self, Sizes};
use trial_text::format::{count, counted, span};

impl ToHtml for Live {
    /// Renders the page's content. Every part is always present, so that the script can update it in place.
    fn to_html(&self) -> String {
        let partitions = cluster::partitions(self);
        let groups = cluster::groups(self);
        let faults = active_faults(self);
        let story = told(self);
        let columns = format!(
            r#"<div class="columns"><div>{partitions}{groups}</div><div>{faults}{story}</div></div>"#
        );
        [header(self), cluster::nodes(self), network::splitter(self), columns, charts(self)].concat()
    }
}

fn header(live: &Live) -> String {
    let record = &live.record;
    let series = &record.series;
    let (class, headline, meaning) = status(live);
    let last = |values: &[u64]| values.last().copied().unwrap_or(0);
    let tiles = [
        ("Written", format!("{}/s", count(last(&series.acked)))),
        ("Read", format!("{}/s", count(last(&series.read)))),
        ("Slowest write", Some(last(&series.produce_max)).filter(|ns| *ns > 0).map_or("–".to_owned(), span)),
    ];
    let tiles =
        tiles.map(|(name, value)| format!(r#"<div><span class="name">{name}</span><b>{value}</b></div>"#));
    format!(
        r#"<header><h1>{} <span class="badge small">a simulated Kafka cluster, at {}</span></h1><p class="story">{}</p><div class="columns"><p id="status" class="{class}" role="status"><b>{headline}</b> {meaning}</p><div class="tiles">{}</div></div>{}</header>"#,
        esc(&record.scenario),
        clock(record.simulated_ns),
        prose(&record.about),
        tiles.concat(),
        notices(live),
    )
}

fn notices(live: &Live) -> String {
    let is_idle = live.record.series.sent.iter().rev().take(30).all(|sent| *sent == 0);
    let load = match live.load_ends_ns {
        Some(end) if end < live.record.simulated_ns => {
            Some(format!("The scenario's producers stopped at {}.", clock(end)))
        }
        None if is_idle => Some("No client is writing.".to_owned()),
        _ => None,
    };
    let mut out = load.map_or(String::new(), |load| {
        format!(r#"<p class="notice">{load} <span class="served">Connect your own, or start a cluster with an hour of load: <code>trial serve demo --control 127.0.0.1:9021</code></span></p>"#)
    });

    let lost = format!("your clients have lost {}", counted(live.lost_records, "acknowledged record"));
    let damage = Vec::from_iter((live.lost_records > 0).then_some(&lost).into_iter().chain(&live.violations));
    if !damage.is_empty() {
        out += &format!(
            r#"<p id="damage" class="notice bad">{} The report will have the evidence.</p>"#,
            esc(&sentences(damage))
        );
    }
    out
}

fn active_faults(live: &Live) -> String {
    let mut items = String::new();
    for fault in &live.faults {
        let heal = button("Heal", &fault.what, &format!("DELETE /fault/{}", fault.id), "", true);
        let age = clock(live.record.simulated_ns - fault.since_ns);
        items += &format!(
            r#"<li data-fault="{}"><span>{} <span class="note">{age} ago</span></span>{heal}</li>"#,
            fault.id,
            prose(&fault.what)
        );
    }
    if items.is_empty() {
        items += r#"<li class="none">None.</li>"#;
    }
    let heal_all = button("Heal all", "active faults", "POST /heal", "", !live.faults.is_empty());
    format!(r#"<section id="faults"><h2>Active faults {heal_all}</h2><ul>{items}</ul></section>"#)
}

fn told(live: &Live) -> String {
    let mut items = String::new();
    for line in &live.story {
        let class = match line.kind {
            StoryKind::Fault => "bad",
            StoryKind::Heal => "good",
            StoryKind::Reaction => "reaction",
        };
        items += &format!(
            r#"<li class="{class}"><span class="note">{}</span><span>{}</span></li>"#,
            clock(line.at_ns),
            prose(&line.text)
        );
    }
    items += r#"<li class="reaction"><span class="note">0 s</span><span>The cluster starts.</span></li>"#;
    format!(
        r#"<section id="story"><h2>What happened <span class="note">newest first</span></h2><ol class="rows" tabindex="0" aria-label="Events">{items}</ol></section>"#
    )
}

fn charts(live: &Live) -> String {
    let record = &live.record;
    let time = TimeAxis::new(record.simulated_ns);
    // On a phone, these charts scroll along with the run.
    let only_wide: Sizes = |time, draw| draw(time);
    format!(
        r#"<section id="time"><h2>Timeline</h2><p class="note">The counts include the partitions of Kafka's internal topics. <span class="on-phone">Swipe sideways to see the whole run.</span></p><div class="scroll" tabindex="0" role="group" aria-label="Charts">{}{}{}</div></section>"#,
        timeline::draw(record, time),
        blocks_to_html(&latency::throughput(record, time, only_wide)),
        blocks_to_html(&latency::along(record, time, only_wide)),
    )
}
