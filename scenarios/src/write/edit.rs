//! Edits a scenario's TOML, and writes it the way a person would.

use toml::{Table, Value};
use trial_faults::FaultPlan;
use trial_scenarios::Variant;

/// The keys that are written first, in this order. The others follow by the alphabet.
const LEADING: [&str; 14] = [
    "name",
    "about",
    "kind",
    "at",
    "warmup",
    "duration",
    "nodes",
    "variants",
    "cluster",
    "topic",
    "from",
    "to",
    "partitions",
    "replication_factor",
];

/// Returns the table at `key`, creating it if there is none.
pub(crate) fn section<'a>(parent: &'a mut Table, key: &str) -> &'a mut Table {
    if !parent.get(key).is_some_and(Value::is_table) {
        parent.insert(key.to_owned(), Table::new().into());
    }
    parent[key].as_table_mut().expect("it was just made a table")
}

/// Returns the tables at `key`: the entries of a list, or the one table.
pub(crate) fn tables<'a>(file: &'a Table, key: &str) -> impl Iterator<Item = &'a Table> + use<'a> {
    let values = match file.get(key) {
        Some(Value::Array(values)) => values,
        Some(value) => std::slice::from_ref(value),
        None => &[],
    };
    values.iter().filter_map(Value::as_table)
}

/// Like [`tables`], for editing.
pub(crate) fn tables_mut<'a>(
    file: &'a mut Table,
    key: &str,
) -> impl Iterator<Item = &'a mut Table> + use<'a> {
    let values = match file.get_mut(key) {
        Some(Value::Array(values)) => values,
        Some(value) => std::slice::from_mut(value),
        None => &mut [],
    };
    values.iter_mut().filter_map(Value::as_table_mut)
}

/// Leaves only the choices of `variant`, so that the file needs no flags.
pub(crate) fn pin_variant(file: &mut Table, variant: Variant) {
    let variants = section(file, "variants");
    variants.extend(variant.group_protocol.map(|p| ("group_protocol".to_owned(), vec![p.name()].into())));
    variants.extend(
        variant.transaction_version.map(|v| ("transaction_version".to_owned(), vec![i32::from(v)].into())),
    );
}

/// Writes a scenario with one header per section and one line per key. `faults` come last.
pub(crate) fn render(file: &Table, faults: &FaultPlan) -> String {
    let (mut plain, mut sections) = (Table::new(), Vec::new());
    for (key, value) in ordered(file) {
        if tables(file, key).next().is_none() {
            plain.insert(key.clone(), value.clone());
        }
        let header = if value.is_array() { format!("[[{key}]]") } else { format!("[{key}]") };
        // Only this section means something when it is empty.
        let bodies = tables(file, key).map(lines).filter(|body| !body.is_empty() || key == "nemesis");
        sections.extend(bodies.map(|body| format!("{header}\n{body}")));
    }
    sections.insert(0, lines(&plain));
    sections.extend((!faults.entries.is_empty()).then(|| faults.to_toml()));
    sections.join("\n")
}

fn lines(table: &Table) -> String {
    let filled = ordered(table).filter(|(_, value)| !value.as_table().is_some_and(Table::is_empty));
    let line =
        |(key, value): (&String, &Value)| match key.chars().all(|c| c.is_ascii_alphanumeric() || c == '_') {
            true => format!("{key} = {value}\n"),
            false => format!("{} = {value}\n", Value::from(key.as_str())),
        };
    filled.map(line).collect()
}

fn ordered(table: &Table) -> impl Iterator<Item = (&String, &Value)> {
    let leading = LEADING.iter().filter_map(|key| table.get_key_value(*key));
    let others = table.iter().filter(|(key, _)| !LEADING.contains(&key.as_str()));
    let (nested, simple): (Vec<_>, Vec<_>) = others.partition(|(_, value)| value.is_table());
    leading.chain(simple).chain(nested)
}

#[cfg(test)]
mod tests {
    use trial_scenarios::{Scenario, catalog};

    use super::*;

    #[test]
    fn the_catalog_survives_rendering() {
        for (name, text) in catalog::FILES {
            let file = Scenario::from_toml(name, text).unwrap().file();
            assert_eq!(render(&file, &FaultPlan::default()).parse(), Ok(file), "{name}");
        }
    }
}
