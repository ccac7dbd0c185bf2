//! Renders the brokers with their buttons, the partitions and the groups.

use std::cmp::Reverse;

use serde_json::{Value, json};
use trial_sorted::Sort;

use super::health::health;
use super::{Live, LiveLag, LiveNode, LivePartition, NodeState};
use crate::clock;
use crate::layout::{esc, prose};
use trial_text::format::{count, counted};

/// The most rows in a table. Beyond that, the worst are shown.
const ROWS_MAX: usize = 60;

/// Renders a button that sends `route`, such as `POST /heal`, to the control API. A disabled button keeps the
/// keyboard's focus.
pub(super) fn button(text: &str, subject: &str, route: &str, body: &str, is_enabled: bool) -> String {
    let text = esc(text);
    let class = if route == "POST /fault" { "harm" } else { "heal" };
    format!(
        r#"<button class="{class}" aria-label="{text}: {}" aria-disabled="{}" data-route="{route}" data-body="{}">{text}</button>"#,
        esc(subject),
        !is_enabled,
        esc(body)
    )
}

pub(super) fn nodes(live: &Live) -> String {
    let mut out = String::new();
    let mut indexes = 0..;
    for nodes in live.clusters() {
        let cards = nodes.iter().zip(&mut indexes).map(|(node, index)| card(live, node, &work(live, index)));
        let id = if out.is_empty() { r#" id="brokers""# } else { "" };
        let of = nodes[0].cluster.as_ref().map_or(String::new(), |name| format!(" of cluster {}", esc(name)));
        let cards = String::from_iter(cards);
        out += &format!(r#"<section{id}><h2>Brokers{of}</h2><div class="cards">{cards}</div></section>"#);
    }

    if !live.services.is_empty() {
        let cards = live.services.iter().map(|node| {
            let beside = node.cluster.as_ref().map(|name| format!("Beside cluster {name}"));
            card(live, node, &beside.unwrap_or_default())
        });
        let cards = String::from_iter(cards);
        out +=
            &format!(r#"<section id="services"><h2>Services</h2><div class="cards">{cards}</div></section>"#);
    }
    out
}

/// Describes the job of the server at `index`.
fn work(live: &Live, index: usize) -> String {
    if !live.nodes[index].is_broker {
        return "Votes on metadata; holds no partitions".to_owned();
    }
    let leads = live.partitions.iter().filter(|partition| partition.leader == Some(index)).count();
    let in_sync = live.partitions.iter().filter(|partition| partition.isr.contains(&index)).count();
    format!("Leads {}, in the ISR of {in_sync}", counted(leads as u64, "partition"))
}

fn card(live: &Live, node: &LiveNode, work: &str) -> String {
    let (class, state) = match node.state {
        NodeState::Running if node.is_fenced => ("warn", "fenced"),
        NodeState::Running => ("good", "running"),
        NodeState::CutOff => ("bad", "cut off"),
        NodeState::Paused => ("bad", "frozen"),
        NodeState::Down => ("bad", "stopped"),
        NodeState::Off => ("bad", "no power"),
    };
    let role = if node.is_controller { r#"<span class="tag role">active controller</span>"# } else { "" };
    format!(
        r#"<div class="card {class}" id="{name}"><h3>{name} <span class="tag {class}">{state}</span>{role}</h3><p class="note">{}</p><div class="buttons">{}</div></div>"#,
        prose(node.halted.as_deref().unwrap_or(work)),
        buttons(live, node),
        name = esc(&node.name),
    )
}

fn buttons(live: &Live, node: &LiveNode) -> String {
    let name = &node.name;
    let strike =
        |text, fault: Value, is_enabled| button(text, name, "POST /fault", &fault.to_string(), is_enabled);
    let is_running = node.state == NodeState::Running;
    let heal = match live.faults.iter().rfind(|fault| fault.hosts.contains(name)) {
        Some(fault) => button("Heal", name, &format!("DELETE /fault/{}", fault.id), "", true),
        None if node.state == NodeState::Down => strike("Start", json!({ "restart": name }), true),
        None => button("Heal", name, "", "", false),
    };
    let faults = [
        strike("Cut power", json!({ "power_off": name }), is_running),
        strike("Cut network", json!({ "partition": { "around": name } }), is_running),
        strike("Freeze", json!({ "pause": name }), is_running),
    ];
    faults.concat() + &heal
}

pub(super) fn partitions(live: &Live) -> String {
    let mut shown: Vec<_> = live.partitions.iter().collect();
    if shown.len() > ROWS_MAX {
        shown.stable_sort_by_key(|partition| Reverse(health(live, partition)));
    }
    let rows = shown.into_iter().map(|partition| partition_row(live, partition));
    let head = r#"<th class="text">partition</th><th class="text">on brokers</th><th class="text">state</th><th class="wide" title="Committed records that have not expired, including aborted and compacted ones">records</th>"#;
    format!(
        r#"<section id="partitions"><h2>Partitions</h2><p class="note">One replica of each partition is its leader, and the others copy from it. Those that keep up form the <b>ISR</b>, the in-sync replicas. A record is committed once the whole ISR has it, so any of them can take over.</p><p class="legend"><span><i class="replica leader"></i>leader</span><span><i class="replica synced"></i>in the ISR</span><span><i class="replica behind"></i>out of the ISR</span><span><i class="replica gone"></i>broker is gone</span></p>{}</section>"#,
        table(head, rows, "No running broker knows of a topic.")
    )
}

fn partition_row(live: &Live, partition: &LivePartition) -> String {
    let replica = |node: usize| {
        let (class, role) = match partition.isr.contains(&node) {
            _ if partition.leader == Some(node) => ("leader", "leader"),
            true => ("synced", "in the ISR"),
            false => ("behind", "out of the ISR"),
        };
        let gone = if live.is_gone(node) { " gone" } else { "" };
        format!(
            r#"<i class="replica {class}{gone}" role="img" title="{}{gone}, {role}">{}</i>"#,
            esc(&live.nodes[node].name),
            live.nodes[..=node].iter().filter(|it| it.cluster == live.nodes[node].cluster).count()
        )
    };
    let mut replicas = partition.replicas.clone();
    replicas.stable_sort();
    let (class, label) = health(live, partition).label();
    format!(
        r#"<tr><th class="text">{}</th><td class="text">{}</td><td class="text"><span class="tag {class}">{label}</span></td><td class="wide">{}</td></tr>"#,
        esc(&partition.name),
        replicas.into_iter().map(replica).collect::<String>(),
        partition.records.map_or("–".to_owned(), count),
    )
}

pub(super) fn groups(live: &Live) -> String {
    let mut shown: Vec<_> = live.groups.iter().collect();
    if shown.len() > ROWS_MAX {
        shown.stable_sort_by_key(|group| Reverse(group.lag));
    }
    let rows = shown.into_iter().map(|group| {
        format!(
            r#"<tr><th class="text">{}</th><td class="text">{}{}</td><td class="text wide">{}</td><td class="text">{}</td></tr>"#,
            esc(&group.name),
            group.members,
            if group.rebalancing { r#" <span class="tag warn">rebalancing</span>"# } else { "" },
            esc(&live.nodes[group.coordinator].name),
            match group.lag {
                LiveLag::Known { age_ns, records } => format!("{}, {}", counted(records, "record"), clock(age_ns)),
                LiveLag::NoOffsets => "nothing committed yet".to_owned(),
                LiveLag::Unknown => "unknown while a leader is down".to_owned(),
            },
        )
    });
    let head = r#"<th class="text">group</th><th class="text">members</th><th class="text wide">coordinator</th><th class="text">lag</th>"#;
    let missing = match live.lacks_groups {
        true => {
            r#"<p class="notice warn">A coordinator is down. Its groups are missing here until another broker takes them over.</p>"#
        }
        false => "",
    };
    format!(
        r#"<section id="groups"><h2>Consumer groups</h2><p class="note"><b>Lag</b> counts the records that a group has not yet marked as read, and the age of the oldest. A partition in which it has marked none counts in full.</p>{}{missing}</section>"#,
        table(head, rows, "No running broker coordinates a group.")
    )
}

fn table(head: &str, rows: impl ExactSizeIterator<Item = String>, if_empty: &str) -> String {
    let note = match rows.len() {
        0 => return format!(r#"<p class="none">{if_empty}</p>"#),
        1..=ROWS_MAX => String::new(),
        all => format!(r#"<p class="note">Showing the {ROWS_MAX} worst of {}.</p>"#, count(all as u64)),
    };
    let rows: String = rows.take(ROWS_MAX).collect();
    format!(
        r#"<div class="rows" tabindex="0"><table><thead><tr>{head}</tr></thead><tbody>{rows}</tbody></table></div>{note}"#
    )
}
