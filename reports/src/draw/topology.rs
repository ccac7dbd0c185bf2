//! Draws each sub-topology as a graph in which records flow downwards.

use maud::{Html, html};

use super::markup::{Printable, joined};
use crate::layout::{Topology, TopologyNode, shortened};

/// The styles that a page with such a graph needs.
pub(crate) const STYLE: &str = include_str!("topology.css");

const BOX_WIDTH: usize = 290;
const BOX_HEIGHT: usize = 36;
const GAP: usize = 18;
const TITLE_CHARS_MAX: usize = 32;
const DETAIL_CHARS_MAX: usize = 42;

/// A node's cell in the grid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Place {
    column: usize,
    row: usize,
}

impl Place {
    /// Returns the middle of the box's upper edge.
    fn top(self) -> (usize, usize) {
        (self.column * (BOX_WIDTH + GAP) + BOX_WIDTH / 2 + 1, self.row * (BOX_HEIGHT + GAP) + 4)
    }
}

pub(crate) fn draw(topology: &Topology) -> String {
    let prefix = format!("{}-", topology.application_id);
    let figures = topology.parts.iter().enumerate().map(|(index, nodes)| figure(index, nodes, &prefix));
    html! { div.topology { @for figure in figures { (figure) "\n" } } }.into_string()
}

fn figure(index: usize, nodes: &[TopologyNode], prefix: &str) -> Html {
    let places = lay_out(nodes);
    let place_of = |name: &String| nodes.iter().position(|node| node.name == *name).map(|at| places[at]);

    let mut edges = Vec::new();
    let mut boxes = Vec::new();
    let mut width = 0;
    let mut height = 0;
    for (node, &place) in nodes.iter().zip(&places) {
        edges.extend(node.children.iter().filter_map(place_of).map(|child| edge("flow", place, child)));
        edges.extend(node.reads.iter().filter_map(place_of).map(|table| edge("lookup", table, place)));
        boxes.push(node_box(node, place, prefix));
        let (x, y) = place.top();
        width = width.max(x + BOX_WIDTH / 2 + 1);
        height = height.max(y + BOX_HEIGHT + GAP);
    }

    let name = format!("Sub-topology {index}");
    html! {
        figure {
            figcaption { (name) }
            svg role="img" aria-label=(name) width=(width) height=(height) { (joined(&edges)) (joined(&boxes)) }
        }
    }
}

/// Puts each node below its inputs. It continues the column of a parent that ends one, or else opens another.
fn lay_out(nodes: &[TopologyNode]) -> Vec<Place> {
    let mut places = Vec::<Place>::new();
    let mut column_ends = Vec::<&TopologyNode>::new();
    for node in nodes {
        let is_parent = |other: &TopologyNode| other.children.contains(&node.name);
        let inputs = nodes
            .iter()
            .zip(&places)
            .filter(|(other, _)| is_parent(other) || node.reads.as_ref() == Some(&other.name));
        let row = inputs.map(|(_, place)| place.row + 1).max().unwrap_or(0);
        let column = column_ends.iter().position(|end| is_parent(end)).unwrap_or(column_ends.len());
        match column_ends.get_mut(column) {
            Some(end) => *end = node,
            None => column_ends.push(node),
        }
        places.push(Place { column, row });
    }
    places
}

fn edge(class: &str, from: Place, to: Place) -> Html {
    let (from_x, from_y) = from.top();
    let (to_x, to_y) = to.top();
    let start = from_y + BOX_HEIGHT;
    let bend = to_y.saturating_sub(GAP * 2 / 3);
    html! { path class=(class) d=(format!("M{from_x} {start}V{bend}H{to_x}V{to_y}m-4 -5l4 5l4 -5")) {} }
}

/// Draws a node. Internal topics lose the `prefix` that they all have.
fn node_box(node: &TopologyNode, place: Place, prefix: &str) -> Html {
    let (class, radius) = match (&node.topic, &node.store) {
        (Some(_), _) => ("topic", BOX_HEIGHT / 2),
        (_, Some(_)) => ("stateful", 4),
        _ => ("step", 4),
    };
    let (title, detail) = match node.topic.as_ref().map(|topic| topic.strip_prefix(prefix).ok_or(topic)) {
        Some(Ok(internal)) => ("repartition topic".to_owned(), internal.to_owned()),
        Some(Err(topic)) => (topic.clone(), operation(&node.name)),
        None if node.notes.is_empty() => (operation(&node.name), node.store.clone().unwrap_or_default()),
        None => (operation(&node.name), node.notes.join("; ")),
    };
    let facts = [&node.name].into_iter().chain(&node.topic).chain(&node.store).chain(&node.notes);
    let (x, y) = place.top();
    html! {
        g {
            title { (Printable(Vec::from_iter(facts.map(String::as_str)).join("\n"))) }
            rect class=(class) x=(x - BOX_WIDTH / 2) y=(y) width=(BOX_WIDTH) height=(BOX_HEIGHT) rx=(radius) {}
            text x=(x) y=(y + if detail.is_empty() { 22 } else { 15 }) {
                (Printable(shortened(&title, TITLE_CHARS_MAX)))
            }
            text x=(x) y=(y + 29) { (Printable(shortened(&detail, DETAIL_CHARS_MAX))) }
        }
    }
}

/// Turns `KSTREAM-KEY-SELECT-0000000003` into `key select`.
fn operation(name: &str) -> String {
    let words =
        name.split('-').filter(|word| !["KSTREAM", "KTABLE"].contains(word) && word.parse::<u64>().is_err());
    Vec::from_iter(words)
        .join(" ")
        .to_lowercase()
        .replace("values", " values")
        .replace("tostream", "to stream")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(name: &str, children: &[&str]) -> TopologyNode {
        let children = children.iter().map(ToString::to_string).collect();
        TopologyNode { name: name.to_owned(), children, ..TopologyNode::default() }
    }

    #[test]
    fn a_join_stands_below_its_table_and_names_stay_text() {
        let join =
            TopologyNode { reads: Some("table".into()), notes: vec!["ON <b>".into()], ..node("join", &[]) };
        let nodes = [node("orders", &["join"]), node("users", &["table"]), node("table", &[]), join];
        assert_eq!(
            lay_out(&nodes),
            [(0, 0), (1, 0), (1, 1), (0, 2)].map(|(column, row)| Place { column, row })
        );
        let drawn = figure(0, &nodes, "app-").into_string();
        assert!(drawn.contains("ON &lt;b&gt;") && !drawn.contains("<b>") && drawn.contains("lookup"));
    }
}
