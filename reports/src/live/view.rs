//! Renders the changing part of the live page.

use maud::{Html, html};
use trial_text::format::{count, counted, span};

use super::cluster::{self, button};
use super::health::status;
use super::{Live, StoryKind, network, tables};
use crate::clock;
use crate::draw::axis::TimeAxis;
use crate::draw::markup::{Printable, sentence};
use crate::draw::timeline;
use crate::layout::{ToHtml, already_escaped, sentences};
use crate::run::latency::{self, Sizes};

/// Renders the page's content. Every part is always present, so that the script can update it in place.
///
/// `query` is that of `GET /live`. It has what the user searches for, as in `partitions=orders-7&groups=billing`.
pub fn content(live: &Live, query: &str) -> String {
    let content = html! {
        (header(live))
        (cluster::nodes(live))
        (network::splitter(live))
        div.columns {
            div { (tables::partitions(live, query)) (tables::groups(live, query)) }
            div { (active_faults(live)) (story(live)) }
        }
        (charts(live))
    };
    content.into_string()
}

fn header(live: &Live) -> Html {
    let record = &live.record;
    let series = &record.series;
    let (class, headline, meaning) = status(live);
    let last = |values: &[u64]| values.last().copied().unwrap_or(0);
    let tiles = [
        ("Written", format!("{}/s", count(last(&series.acked)))),
        ("Read", format!("{}/s", count(last(&series.read)))),
        ("Slowest write", Some(last(&series.produce_max)).filter(|ns| *ns > 0).map_or("–".to_owned(), span)),
    ];

    html! {
        header {
            h1 {
                (Printable(&record.scenario)) " "
                span.badge.small { "a simulated Kafka cluster, at " (clock(record.simulated_ns)) }
            }
            p.story { (sentence(&record.about)) }
            div.columns {
                p #status class=(class) role="status" { b { (Printable(headline)) } " " (meaning) }
                div.tiles { @for (name, value) in tiles { div { span.name { (name) } b { (value) } } } }
            }
            (load_notice(live))
            (damage_notice(live))
        }
    }
}

fn load_notice(live: &Live) -> Html {
    let is_idle = live.record.series.sent.iter().rev().take(30).all(|sent| *sent == 0);
    let load = match live.load_ends_ns {
        Some(end) if end < live.record.simulated_ns => {
            format!("The scenario's producers stopped at {}.", clock(end))
        }
        None if is_idle => "No client is writing.".to_owned(),
        _ => return html! {},
    };
    html! {
        p.notice {
            (load) " "
            span.served {
                "Connect your own, or start a cluster with an hour of load: "
                code { "trial serve demo --control 127.0.0.1:9021" }
            }
        }
    }
}

fn damage_notice(live: &Live) -> Html {
    let mut damage = live.violations.clone();
    if live.lost_records > 0 {
        damage.insert(
            0,
            format!("your clients have lost {}", counted(live.lost_records, "acknowledged record")),
        );
    }
    html! {
        @if !damage.is_empty() {
            p #damage .notice.bad { (Printable(sentences(&damage))) " The report will have the evidence." }
        }
    }
}

fn active_faults(live: &Live) -> Html {
    let heal_all = button("Heal all", "active faults", "POST /heal", "", !live.faults.is_empty());
    html! {
        section #faults {
            h2 { "Active faults " (heal_all) }
            ul {
                @for fault in &live.faults {
                    @let age = clock(live.record.simulated_ns - fault.since_ns);
                    li data-fault=(fault.id) {
                        span { (sentence(&fault.what)) " " span.note { (age) " ago" } }
                        (button("Heal", &fault.what, &format!("DELETE /fault/{}", fault.id), "", true))
                    }
                }
                @if live.faults.is_empty() { li.none { "None." } }
            }
        }
    }
}

fn story(live: &Live) -> Html {
    let item = |kind, time: &str, words: &str| {
        let class = match kind {
            StoryKind::Fault => "bad",
            StoryKind::Heal => "good",
            StoryKind::Reaction => "reaction",
        };
        html! { li class=(class) { span.note { (time) } span { (sentence(words)) } } }
    };
    html! {
        section #story {
            h2 { "What happened " span.note { "newest first" } }
            ol.rows tabindex="0" aria-label="Events" {
                @for line in &live.story { (item(line.kind, &clock(line.at_ns), &line.text)) }
                (item(StoryKind::Reaction, "0 s", "The cluster starts."))
            }
        }
    }
}

fn charts(live: &Live) -> Html {
    let record = &live.record;
    let time = TimeAxis::new(record.simulated_ns);
    // On a phone, these charts scroll along with the run.
    let only_wide: Sizes = |time, draw| draw(time);
    let mut blocks = latency::throughput(record, time, only_wide);
    blocks.extend(latency::along(record, time, only_wide));

    html! {
        section #time {
            h2 { "Timeline" }
            p.note {
                "The counts include the partitions of Kafka's internal topics. "
                span.on-phone { "Swipe sideways to see the whole run." }
            }
            div.scroll tabindex="0" role="group" aria-label="Charts" {
                (timeline::draw(record, time))
                @for block in &blocks { (already_escaped(block.to_html())) }
            }
        }
    }
}
