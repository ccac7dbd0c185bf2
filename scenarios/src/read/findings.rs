//! Collects a file's problems, and keeps one mistake from being reported as several.

use std::path::PathBuf;

use trial_service_api::Manifest;
use trial_sorted::SortedSet;

use super::lenient::ReadError;
use super::tree::{Content, Node};
use crate::check::Basis;
use crate::text::{explain, of_key};

/// Permissive values for required fields that are missing or wrong, so that the rest can still be checked.
const STAND_INS: [(&str, &str); 6] = [
    ("at", "0s"),
    ("duration", "1000d"),
    ("nodes", "99"),
    ("partitions", "10000"),
    ("rate", "1/h"),
    ("replication_factor", "1"),
];

/// The problems and notes of one file.
#[derive(Default)]
pub(super) struct Findings {
    /// The text of the file.
    pub source: String,
    /// The folder from which the paths in the file start.
    pub folder: PathBuf,
    /// Each problem's byte offset and message.
    pub problems: Vec<(usize, String)>,
    /// Each note's byte offset and text.
    pub notes: Vec<(usize, String)>,
    /// The client properties that have no effect.
    pub ignored: SortedSet<String>,
    /// The settings that were dropped although they can change what is delivered.
    pub not_obeyed: SortedSet<String>,
    /// The services that the file may use.
    pub services: Vec<Manifest>,
    /// The service whose entries are being read.
    pub reading: Option<Manifest>,
}

impl Findings {
    /// Returns the keys that services add to the struct `table`, and the field after which messages list them.
    pub fn keys_of_services(&self, table: &str) -> (Vec<&'static str>, &'static str) {
        let services = self.services.iter().filter(|_| self.reading.is_none());
        match table {
            "Scenario" => (services.map(|service| service.table).collect(), "workload"),
            "Expect" => (services.map(|service| service.plural).collect(), "pipelines"),
            _ => (Vec::new(), ""),
        }
    }

    pub fn reject(&mut self, node: &mut Node, what: String) {
        node.rejected = true;
        self.problems.push((node.at, what));
    }

    /// Reports an error that came up while reading `node`, and changes the node so that it will not recur.
    pub fn blame(&mut self, node: &mut Node, error: ReadError) -> ReadError {
        match error {
            ReadError::Reported => {}
            ReadError::Missing(field) => self.missing(node, field),
            ReadError::Invalid(_) if node.descendants().iter().any(|part| part.rejected) => {
                node.rejected = true
            }
            ReadError::Invalid(message) => {
                node.rejected = true;
                self.problems.push(match message.split_once(": ").and_then(|(key, _)| node.child(key)) {
                    Some(entry) => (entry.at, message),
                    None => (node.at, of_key(Some(&node.key), explain(&message))),
                });
            }
        }
        ReadError::Reported
    }

    fn missing(&mut self, node: &mut Node, field: &'static str) {
        let Content::Table(entries) = &mut node.content else {
            return self.reject(node, ReadError::Missing(field).to_string());
        };
        // A fault with a trigger needs no time, and the mistake in its trigger has been reported.
        if field == "at"
            && entries
                .iter()
                .any(|entry| entry.key == "when" && entry.rejected && !entry.children().is_empty())
        {
            node.rejected = true;
            return;
        }
        if entries.iter().all(|entry| entry.key != field) {
            let mut absent = Node::of_text(field, node.at, "");
            self.reject(&mut absent, ReadError::Missing(field).to_string());
            entries.push(absent);
        }
        match STAND_INS.iter().find(|(name, _)| *name == field) {
            Some((_, value)) => entries.push(Node::of_text(field, node.at, value)),
            None => node.rejected = true,
        }
    }
}

/// Returns true if a part of the `basis` of a complaint about the entry at offset `from` was rejected.
pub(super) fn is_unread(basis: Basis, services: &[Manifest], nodes: &[&Node], from: usize) -> bool {
    let keys: &[&str] = match basis {
        Basis::LoadLength => &["duration", "stop"],
        Basis::NodeCount => &["nodes"],
        Basis::PartitionCount => &["partitions"],
        Basis::Placement => &["partitions", "replication_factor", "assignments"],
        Basis::Topics => &["topic"],
        Basis::Clients => &["workload", "clients"],
        Basis::Groups => &["workload", "group"],
        Basis::OwnEntry => {
            let mut own = nodes.iter().filter(|node| node.at == from).flat_map(|node| node.descendants());
            return own.any(|part| part.rejected);
        }
    };

    // A service brings hosts, groups and topics too.
    let is_of_service = |key: &str| {
        matches!(basis, Basis::Clients | Basis::Groups | Basis::Topics)
            && services.iter().any(|it| it.table == key)
    };
    nodes.iter().any(|node| node.rejected && (keys.contains(&node.key.as_str()) || is_of_service(&node.key)))
}
