//! Writes scenario files as a person would: one header for each table, and one line for each key.
//!
//! A [`Draft`] is built from typed [`DraftSection`]s, or taken from the edited tables of another scenario's file.

mod edit;
mod entry;
#[cfg(test)]
mod round_trip;
mod sections;
#[cfg(test)]
mod tests;

use std::fmt;

use toml::{Table, Value};
use trial_faults::FaultPlan;
use trial_node::Span;

use entry::Item;

pub use edit::{pin_variant, section, tables, tables_mut};
pub use entry::Entry;
pub use sections::{ClusterSpec, DraftSection, FaultTarget};

/// The keys of an edited file that are written first, in this order. The others follow by the alphabet.
const LEADING: [&str; 20] = [
    "name",
    "about",
    "kind",
    "promise",
    "survive",
    "longest_outage",
    "at",
    "when",
    "warmup",
    "duration",
    "nodes",
    "variants",
    "cluster",
    "region",
    "link",
    "topic",
    "from",
    "to",
    "partitions",
    "replication_factor",
];

/// The tables that mean nothing without keys. An empty `[nemesis]`, or the empty table of a service, switches it on.
const VOID_IF_EMPTY: &str =
    "acl admin app cluster expect fault link machine network region share_group topic variants workload";

/// The same for the tables within a table. Others, such as `roll = {}`, ask for their defaults.
const VOID_KEYS: [&str; 5] = ["config", "consumer", "expect", "features", "producer"];

/// A scenario that has not been checked. It displays as a file; [`crate::Services::read_draft`] checks it.
#[derive(Clone, Debug)]
pub struct Draft {
    /// The comments that open the file, one line each.
    pub notes: Vec<String>,
    head: Vec<Entry>,
    /// The tables, in the order in which they are written.
    pub sections: Vec<DraftSection>,
}

impl Draft {
    /// Starts a scenario without any tables.
    pub fn new(name: &str, about: &str, duration: Span) -> Draft {
        let head =
            vec![Entry::text("name", name), Entry::text("about", about), Entry::span("duration", duration)];
        Draft { notes: Vec::new(), head, sections: Vec::new() }
    }

    /// Writes `topic = []`, which shows a reader that the file lacks topics on purpose.
    pub fn declare_no_topics(&mut self) {
        self.head.push(Entry::new("topic", Item::List(Vec::new())));
    }

    /// Writes `unsupported`, if there are any names.
    pub fn declare_not_obeyed(&mut self, names: Vec<String>) {
        self.head.extend((!names.is_empty()).then(|| Entry::new("unsupported", Item::List(names))));
    }

    fn of_file(file: &Table) -> Draft {
        let mut plain = Table::new();
        let mut sections = Vec::new();
        for (key, value) in ordered(file) {
            if tables(file, key).next().is_none() {
                plain.insert(key.clone(), value.clone());
            }
            for entries in tables(file, key).map(entries) {
                if !entries.is_empty() || !VOID_IF_EMPTY.split(' ').any(|name| name == key) {
                    sections.push(DraftSection { name: key.clone(), repeats: value.is_array(), entries });
                }
            }
        }
        Draft { notes: Vec::new(), head: entries(&plain), sections }
    }

    /// Returns the tables that the file would be read as.
    pub(crate) fn to_table(&self) -> Table {
        let mut file = entry::table(&self.head);
        for DraftSection { name, repeats, entries } in &self.sections {
            let table = Value::Table(entry::table(entries));
            match file.get_mut(name) {
                Some(Value::Array(earlier)) => earlier.push(table),
                _ => _ = file.insert(name.clone(), if *repeats { vec![table].into() } else { table }),
            }
        }
        file
    }
}

impl fmt::Display for Draft {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for note in &self.notes {
            writeln!(f, "# {}", note.replace(char::is_control, " "))?;
        }
        if !self.notes.is_empty() {
            writeln!(f)?;
        }

        for entry in &self.head {
            entry.write("", f)?;
        }

        for DraftSection { name, repeats, entries } in &self.sections {
            if *repeats {
                writeln!(f, "\n[[{name}]]")?
            } else {
                writeln!(f, "\n[{name}]")?
            }
            for entry in entries {
                entry.write(name, f)?;
            }
        }
        Ok(())
    }
}

/// Writes the edited tables of a scenario's file. `faults` come last.
pub fn render(file: &Table, faults: &FaultPlan) -> String {
    let draft = Draft::of_file(file);
    if faults.entries.is_empty() { draft.to_string() } else { format!("{draft}\n{}", faults.to_toml()) }
}

/// Writes a table as `to_string` does. That moves the rest of its text for each header, which is slow for a large file.
pub(crate) fn document(file: &Table) -> String {
    let mut buffer = toml::ser::Buffer::new();
    serde::Serialize::serialize(file, toml::Serializer::new(&mut buffer)).expect("a table is valid TOML");
    buffer.to_string()
}

fn entries(table: &Table) -> Vec<Entry> {
    let is_void =
        |key: &str, value: &Value| VOID_KEYS.contains(&key) && value.as_table().is_some_and(Table::is_empty);
    let filled = ordered(table).filter(|(key, value)| !is_void(key, value));
    filled.map(|(key, value)| Entry::value(key, value.clone())).collect()
}

fn ordered(table: &Table) -> impl Iterator<Item = (&String, &Value)> {
    let leading = LEADING.iter().filter_map(|key| table.get_key_value(*key));
    let others = table.iter().filter(|(key, _)| !LEADING.contains(&key.as_str()));
    let (nested, simple): (Vec<_>, Vec<_>) = others.partition(|(_, value)| value.is_table());
    leading.chain(simple).chain(nested)
}
