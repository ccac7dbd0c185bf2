//! Renders the brokers and services as cards with their buttons.

use maud::{Html, html};
use serde_json::{Value, json};
use trial_sorted::SortedSet;
use trial_text::format::{counted, listed};

use super::{Live, LiveNode, NodeState};
use crate::draw::markup::{Printable, sentence};

/// Renders a button that sends `route`, such as `POST /heal`, to the control API. A disabled button keeps the
/// keyboard's focus.
pub(super) fn button(text: &str, subject: &str, route: &str, body: &str, is_enabled: bool) -> Html {
    let class = if route == "POST /fault" { "harm" } else { "heal" };
    let label = format!("{text}: {subject}");
    html! {
        button class=(class) aria-label=(Printable(label)) aria-disabled=(!is_enabled) data-route=(route)
            data-body=(Printable(body)) { (Printable(text)) }
    }
}

pub(super) fn nodes(live: &Live) -> Html {
    let mut indexes = 0..;
    html! {
        @for (number, nodes) in live.clusters().enumerate() {
            section id=[(number == 0).then_some("brokers")] {
                h2 { "Brokers" @if let Some(name) = &nodes[0].cluster { " of cluster " (Printable(name)) } }
                div.cards {
                    @for (node, index) in nodes.iter().zip(&mut indexes) { (card(live, node, &work(live, index))) }
                }
            }
        }
        @if !live.services.is_empty() {
            section #services {
                h2 { "Services" }
                div.cards {
                    @for node in &live.services {
                        @let beside = node.cluster.as_ref().map(|name| format!("Beside cluster {name}"));
                        (card(live, node, &beside.unwrap_or_default()))
                    }
                }
            }
        }
    }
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

fn card(live: &Live, node: &LiveNode, work: &str) -> Html {
    let beyond = beyond_split(live, node);
    let is_split = node.state == NodeState::Running && !beyond.is_empty();
    let (class, state) = match node.state {
        NodeState::Running if node.is_fenced => ("warn", "fenced"),
        NodeState::Running if is_split => ("warn", "split"),
        NodeState::Running => ("good", "running"),
        NodeState::CutOff => ("bad", "cut off"),
        NodeState::Paused => ("bad", "frozen"),
        NodeState::Down => ("bad", "stopped"),
        NodeState::Off => ("bad", "no power"),
    };
    // A second line would move the buttons under the pointer.
    let note = match &node.halted {
        Some(reason) => reason.clone(),
        None if is_split => format!("Cannot reach {}", listed(&beyond, 2)),
        None => work.to_owned(),
    };

    html! {
        div class={ "card " (class) } id=(Printable(&node.name)) {
            h3 {
                (Printable(&node.name)) " " span class={ "tag " (class) } { (state) }
                @if node.is_controller { span.tag.role { "active controller" } }
            }
            p.note { (sentence(&note)) }
            div.buttons { (buttons(live, node)) }
        }
    }
}

/// Lists the hosts from which splits of the network separate a node.
fn beyond_split(live: &Live, node: &LiveNode) -> Vec<String> {
    let mut beyond = SortedSet::new();
    for fault in &live.faults {
        let Some(own) = fault.sides.iter().position(|side| side.contains(&node.name)) else { continue };
        let others = fault.sides.iter().enumerate().filter(|(side, _)| *side != own);
        beyond.extend(others.flat_map(|(_, hosts)| hosts).filter(|host| **host != node.name));
    }
    beyond.into_iter().cloned().collect()
}

fn buttons(live: &Live, node: &LiveNode) -> Html {
    let name = &node.name;
    let strike =
        |text, fault: Value, is_enabled| button(text, name, "POST /fault", &fault.to_string(), is_enabled);
    let is_running = node.state == NodeState::Running;
    let heal = match live.faults.iter().rfind(|fault| fault.hosts.contains(name)) {
        Some(fault) => button("Heal", name, &format!("DELETE /fault/{}", fault.id), "", true),
        None if node.state == NodeState::Down => strike("Start", json!({ "restart": name }), true),
        None => button("Heal", name, "", "", false),
    };
    html! {
        (strike("Cut power", json!({ "power_off": name }), is_running))
        (strike("Cut network", json!({ "partition": { "around": name } }), is_running))
        (strike("Freeze", json!({ "pause": name }), is_running))
        (heal)
    }
}
