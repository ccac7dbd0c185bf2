//! Edits the tables of a scenario's file.

use toml::{Table, Value};

use crate::Variant;

/// Returns the table at `key`, creating it if there is none.
pub fn section<'a>(parent: &'a mut Table, key: &str) -> &'a mut Table {
    if !parent.get(key).is_some_and(Value::is_table) {
        parent.insert(key.to_owned(), Table::new().into());
    }
    parent[key].as_table_mut().expect("it was just made a table")
}

/// Returns the tables at `key`: the entries of a list, or the one table.
pub fn tables<'a>(file: &'a Table, key: &str) -> impl Iterator<Item = &'a Table> + use<'a> {
    let values = match file.get(key) {
        Some(Value::Array(values)) => values,
        Some(value) => std::slice::from_ref(value),
        None => &[],
    };
    values.iter().filter_map(Value::as_table)
}

/// Like [`tables`], for editing.
pub fn tables_mut<'a>(file: &'a mut Table, key: &str) -> impl Iterator<Item = &'a mut Table> + use<'a> {
    let values = match file.get_mut(key) {
        Some(Value::Array(values)) => values,
        Some(value) => std::slice::from_mut(value),
        None => &mut [],
    };
    values.iter_mut().filter_map(Value::as_table_mut)
}

/// Leaves only the choices of `variant`, so that the file needs no flags.
pub fn pin_variant(file: &mut Table, variant: Variant) {
    let variants = section(file, "variants");
    variants.extend(variant.group_protocol.map(|p| ("group_protocol".to_owned(), vec![p.name()].into())));
    variants.extend(
        variant.transaction_version.map(|v| ("transaction_version".to_owned(), vec![i32::from(v)].into())),
    );
}
