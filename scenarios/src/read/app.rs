//! Fills in what a scenario for a user's application may leave out.

use toml::Table;
use trial_node::Span;
use trial_text::quantity::parse_span;

use super::fields::spelled;
use super::tree::{Content, Node};

/// The time after the warm-up in which a campaign's random faults strike, if the file has no `duration`.
const LOAD: Span = Span::from_secs(60);

/// Returns true if the file has this key, in any spelling.
pub(super) fn has(root: &Node, key: &'static str) -> bool {
    find(root, key).is_some()
}

fn find<'a>(root: &'a Node, key: &'static str) -> Option<&'a Node> {
    root.children().iter().find(|entry| spelled(&entry.key, &[key]).is_some())
}

/// Adds the cluster of `trial serve`, and a `duration` unless something is timed by it. The new nodes stand at
/// the offset `end`.
pub(super) fn add_defaults(root: &mut Node, mut end: usize) {
    let mut added = Vec::new();
    if !["duration", "fault", "nemesis", "admin"].into_iter().any(|key| has(root, key)) {
        let warmup = find(root, "warmup").and_then(Node::text).and_then(|text| parse_span(&text).ok());
        let duration = Span(warmup.map_or(0, |warmup| warmup.0).saturating_add(LOAD.0));
        added.push(Node::of_text("duration", end, &duration.to_string()));
    }

    if !has(root, "cluster") {
        let bare: Table = crate::BARE.parse().expect("the built-in scenario is valid");
        for key in ["cluster", "network"].into_iter().filter(|key| !has(root, key)) {
            added.push(Node::of_value(key, bare[key].clone(), &mut end));
        }
    }

    if let Content::Table(entries) = &mut root.content {
        entries.extend(added);
    }
}
