//! Renders the controls that split the network in two.

use serde_json::json;
use trial_sorted::SortedSet;

use super::cluster::button;
use super::{Live, LiveNode};
use crate::layout::esc;

/// Renders a checkbox per node and a button per rack. The script turns the checkboxes into an order.
pub(super) fn splitter(live: &Live) -> String {
    let checkbox = |(index, node): (usize, &LiveNode)| {
        let name = esc(&node.name);
        let checked = if index == 0 { " checked" } else { "" };
        format!(
            r#"<label><input type="checkbox" value="{name}" aria-label="Split off {name}"{checked}>{name}</label>"#
        )
    };
    let racks: SortedSet<_> = live.nodes.iter().filter_map(|node| node.rack.as_deref()).collect();
    format!(
        r#"<section id="network"><h2>Network</h2><p class="note">A split separates the ticked nodes from the others. Clients still reach both sides.</p><div class="buttons" id="sides">{}{}</div><div class="buttons">{}</div></section>"#,
        live.nodes.iter().enumerate().map(checkbox).collect::<String>(),
        button("Split network", "ticked nodes", "POST /fault", "", live.nodes.len() > 1),
        racks
            .into_iter()
            .map(|rack| rack_button(live, rack))
            .chain(live.regions.iter().map(|it| region_buttons(it)))
            .collect::<String>(),
    )
}

fn region_buttons(region: &str) -> String {
    let orders = [
        ("Cut power in", json!({ "power_off": { "region": region } })),
        ("Cut off", json!({ "partition": { "around": { "region": region } } })),
    ];
    let render = |(verb, order): (&str, serde_json::Value)| {
        button(&format!("{verb} region {region}"), region, "POST /fault", &order.to_string(), true)
    };
    orders.map(render).concat()
}

fn rack_button(live: &Live, rack: &str) -> String {
    let sides = [true, false].map(|is_inside| {
        let nodes = live.nodes.iter().filter(|node| (node.rack.as_deref() == Some(rack)) == is_inside);
        nodes.map(|node| node.name.as_str()).collect::<Vec<_>>()
    });
    let order = json!({ "partition": { "between": sides } }).to_string();
    button(
        &format!("Split off rack {rack}"),
        &sides[0].join(", "),
        "POST /fault",
        &order,
        !sides[1].is_empty(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rack_is_split_from_all_other_nodes() {
        let node = |(name, rack): (&str, &str)| LiveNode {
            name: name.into(),
            rack: Some(rack.into()),
            ..LiveNode::default()
        };
        let nodes = [("a", "<x>"), ("b", "y"), ("c", "<x>")].map(node).into();
        let html = splitter(&Live { nodes, ..Live::default() });
        assert!(
            html.replace("&quot;", "").contains("{between:[[a,c],[b]]}") && !html.contains("<x>"),
            "{html}"
        );
    }
}
