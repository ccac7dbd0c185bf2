//! Reads the [`ClientSet`] of a workload, whose fields a file has among those of the workload's kind.

use trial_workloads::ClientSet;

use super::tree::{Content, Node};

/// The field of an entry that holds the set, and the key that counts its clients.
const FIELD: &str = "clients";

/// Returns true if the struct `name` with these `fields` is the entry of a workload.
pub(super) fn is_part_of(name: &str, fields: &[&str]) -> bool {
    name.ends_with("Entry") && fields.contains(&FIELD)
}

/// Lists all keys of an entry with these `fields`, in the order in which a message names them.
pub(super) fn keys_beside(fields: &[&'static str]) -> Vec<&'static str> {
    let configs = fields.iter().position(|field| ["config", "consumer", "producer"].contains(field));
    let (own, configs) = fields.split_at(configs.unwrap_or(fields.len()));
    [own, &ClientSet::OTHER_KEYS, configs].concat()
}

/// Moves the set's keys into a table of their own, which comes last.
pub(super) fn nest(entries: &mut Vec<Node>) {
    let is_of_set =
        |entry: &mut Node| entry.key == FIELD || ClientSet::OTHER_KEYS.contains(&entry.key.as_str());
    let set = entries.extract_if(.., is_of_set).collect();
    entries.push(Node::new(FIELD, 0, Content::Table(set)));
}

/// Undoes [`nest`].
pub(super) fn flatten(entries: &mut Vec<Node>) {
    if let Some(Node { content: Content::Table(set), .. }) = entries.pop() {
        entries.extend(set);
    }
}
