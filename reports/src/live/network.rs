//! Renders the controls that split the network in two.

use maud::{Html, html};
use serde_json::json;
use trial_sorted::SortedSet;

use super::Live;
use super::cluster::button;
use crate::draw::markup::Printable;

/// Renders a checkbox per node and a button per rack. The script turns the checkboxes into an order.
pub(super) fn splitter(live: &Live) -> Html {
    let racks: SortedSet<_> = live.nodes.iter().filter_map(|node| node.rack.as_deref()).collect();
    html! {
        section #network {
            h2 { "Network" }
            p.note { "A split separates the ticked nodes from the others. Clients still reach both sides." }
            div.buttons #sides {
                @for (index, node) in live.nodes.iter().enumerate() {
                    @let name = Printable(&node.name);
                    label {
                        input type="checkbox" value=(name) aria-label={ "Split off " (name) } checked[index == 0];
                        (name)
                    }
                }
                (button("Split network", "ticked nodes", "POST /fault", "", live.nodes.len() > 1))
            }
            div.buttons {
                @for rack in racks { (rack_button(live, rack)) }
                @for region in &live.regions { (region_buttons(region)) }
            }
        }
    }
}

fn region_buttons(region: &str) -> Html {
    let orders = [
        ("Cut power in", json!({ "power_off": { "region": region } })),
        ("Cut off", json!({ "partition": { "around": { "region": region } } })),
    ];
    html! {
        @for (verb, order) in orders {
            (button(&format!("{verb} region {region}"), region, "POST /fault", &order.to_string(), true))
        }
    }
}

fn rack_button(live: &Live, rack: &str) -> Html {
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
    use crate::live::LiveNode;

    #[test]
    fn a_rack_is_split_from_all_other_nodes() {
        let node = |(name, rack): (&str, &str)| LiveNode {
            name: name.into(),
            rack: Some(rack.into()),
            ..LiveNode::default()
        };
        let nodes = [("a", "<x>"), ("b", "y"), ("c", "<x>")].map(node).into();
        let html = splitter(&Live { nodes, ..Live::default() }).into_string();
        assert!(
            html.replace("&quot;", "").contains("{between:[[a,c],[b]]}") && !html.contains("<x>"),
            "{html}"
        );
    }
}
