//! Adapts a connector's config to a scenario: old names, templates, and the files that it names.
//!
//! A setting with `${env:NAME}`, `${NAME}` or `$NAME` gets its default, and a name that has no default becomes
//! `sample`. The Avro schema of Datagen's `schema.filename` is copied in. The last parts of its path are looked for in
//! the config's folder and in its parent.

use std::path::{Component, Path, PathBuf};

use trial_connect_api::has_placeholder;
use trial_import_inputs::files;
use trial_java::json::Json;

use super::Connector;

const RENAMED_IN_DEBEZIUM: [(&str, &str); 5] = [
    ("database.server.name", "topic.prefix"),
    ("database.whitelist", "database.include.list"),
    ("schema.whitelist", "schema.include.list"),
    ("table.blacklist", "table.exclude.list"),
    ("table.whitelist", "table.include.list"),
];
/// The names without a default, which therefore cannot be left out.
const NEEDED_NAMES: [&str; 4] = ["database.dbname", "kafka.topic", "topic.prefix", "topics"];
const SCHEMA_FILE: &str = "schema.filename";
const SCHEMA_STRING: &str = "schema.string";
/// The most parts of a schema file's path that are looked for.
const PATH_PARTS_MAX: usize = 16;

pub(super) fn adapt(connector: &mut Connector, notes: &mut Vec<String>) {
    rename_old_settings(connector, notes);
    for name in NEEDED_NAMES {
        if connector.config.get(name).is_some_and(|value| is_template(name, value)) {
            connector.replace(name, "sample");
            notes.push(format!(
                "assumed {name}=sample for {}, since a placeholder stands for it",
                connector.name()
            ));
        }
    }
    take_in_schema(connector, notes);
}

/// Returns true for a value that a config provider or `envsubst` completes. A connector's own `${topic}` is none.
pub(super) fn is_template(name: &str, value: &str) -> bool {
    // A schema may have any text in its docs and options.
    if name == SCHEMA_STRING && value.trim_start().starts_with('{') {
        return false;
    }

    // In `Cast$Key`, the letters after `$` are no variable.
    let starts_variable = |rest: &str| {
        let mut words =
            rest.trim_start_matches('{').split(|it: char| !it.is_ascii_alphanumeric() && it != '_');
        words.next().is_some_and(|name| {
            name.starts_with(|it: char| it.is_ascii_uppercase()) && name == name.to_ascii_uppercase()
        })
    };
    has_placeholder(value) || value.split('$').skip(1).any(starts_variable)
}

/// Gives the settings of Debezium 1 their present names.
fn rename_old_settings(connector: &mut Connector, notes: &mut Vec<String>) {
    if !connector.class().starts_with("io.debezium.") {
        return;
    }
    for (old, new) in RENAMED_IN_DEBEZIUM {
        if let Some(value) = connector.config.remove(old) {
            connector.config.entry(new.to_owned()).or_insert(value);
            notes.push(format!("took {old} as {new}, which is its name since Debezium 2"));
        }
    }
}

/// Replaces Datagen's schema file with its text. The path is one in a container, so any end of it counts, from the
/// config's folder or the one above.
fn take_in_schema(connector: &mut Connector, notes: &mut Vec<String>) {
    let Some(name) = connector.config.get(SCHEMA_FILE).filter(|_| connector.is_generator()) else { return };
    let parts = Path::new(name.trim()).components().filter(|part| matches!(part, Component::Normal(_)));
    let parts = Vec::from_iter(parts);
    let folder = Path::new(&connector.place).parent().unwrap_or(Path::new(""));

    let first = parts.len().saturating_sub(PATH_PARTS_MAX);
    let ends = (first..parts.len()).map(|start| PathBuf::from_iter(&parts[start..]));
    let paths = ends.flat_map(|end| [folder.join(&end), folder.join("..").join(end)]);
    let found = paths.filter(|path| files::exists(path)).find_map(|path| {
        // Only a record's schema is copied, since any other file may hold a secret.
        let schema = Json::parse_with_comments(&files::read(&path).ok()?).ok()?;
        let is_record = matches!(schema.as_object()?.get("type")?, Json::String(it) if it == "record");
        is_record.then(|| (path, schema.to_string()))
    });

    if let Some((path, schema)) = found {
        connector.config.remove(SCHEMA_FILE);
        connector.config.insert(SCHEMA_STRING.to_owned(), schema);
        notes.push(format!("took {} as the schema of {}", files::shown(&path), connector.name()));
    }
}
