//! Selects the tables of a JDBC source, and checks the columns by which it polls them.

use serde_json::json;
use trial_connect_api::{Settings, SourcePartition, WholePattern};
use trial_wire::{StrBytes, TopicName};

use super::{Mode, PolledTable};
use crate::plugins::{Vendor, nothing_to_read, schema_in};
use crate::row::{RowWriter, TimeForm};
use crate::table::{Catalog, Table, simple_name};

const INCLUDED: &str = "table.include.list";
const EXCLUDED: &str = "table.exclude.list";
const IDS: Columns = Columns { name: "incrementing.column.name", mapping: "incrementing.column.mapping" };
const TIMES: Columns = Columns { name: "timestamp.column.name", mapping: "timestamp.columns.mapping" };
const OLD: [&str; 4] = ["table.whitelist", "table.blacklist", IDS.name, TIMES.name];
/// Only Confluent's source has these, since 10.9.0.
const NEW: [&str; 4] = [INCLUDED, EXCLUDED, IDS.mapping, TIMES.mapping];

/// The setting that names a column for all tables, and the one that names it by table.
#[derive(Clone, Copy)]
struct Columns {
    name: &'static str,
    mapping: &'static str,
}

pub(super) fn select(
    settings: &mut Settings<'_>,
    catalog: &Catalog,
    database: Option<usize>,
    vendor: Vendor,
    mode: Mode,
) -> Vec<PolledTable> {
    let prefix = settings.text("topic.prefix", "");
    let query = settings.optional("query");
    let mut named = settings.list("table.whitelist", "");
    let unwanted = settings.list("table.blacklist", "");
    let [included_texts, excluded_texts] = [INCLUDED, EXCLUDED]
        .map(|name| if vendor == Vendor::Confluent { settings.list(name, "") } else { Vec::new() });
    let included = Vec::from_iter(included_texts.iter().filter_map(|it| settings.compile(INCLUDED, it)));
    let excluded = Vec::from_iter(excluded_texts.iter().filter_map(|it| settings.compile(EXCLUDED, it)));

    let old = first_set(settings, OLD);
    if let Some(query) = query {
        let has_list = [&named, &unwanted, &included_texts, &excluded_texts].iter().any(|it| !it.is_empty());
        if has_list {
            settings.error("query", "a query cannot be combined with a list of tables");
        }
        named.extend(read_query(settings, query, mode));
    } else if vendor == Vendor::Confluent && !check_style(settings, old, mode) {
        return Vec::new();
    }
    let Some(database) = database else { return Vec::new() };

    let mut tables = Vec::new();
    for (index, table) in catalog.tables_of(database).filter(|(_, table)| table.is_source()) {
        let name = table.simple_name();
        let schema = schema_in(table, &[&named[..], &included_texts[..]].concat());
        let full_name = format!("{}.{name}", schema.as_deref().unwrap_or("public"));

        // SQL ignores the letter case of a name, but the lists do not.
        let is_same = |other: &str| other == name || (query.is_some() && other.eq_ignore_ascii_case(name));
        let is_named = |list: &[String]| list.iter().any(|entry| is_same(simple_name(entry)));
        let is_matched = |list: &[WholePattern]| list.iter().any(|it| it.matches(&full_name));
        let is_wanted =
            (named.is_empty() && included.is_empty()) || is_named(&named) || is_matched(&included);
        if !is_wanted || is_named(&unwanted) || is_matched(&excluded) {
            continue;
        }
        check_columns(settings, mode, table, (!included.is_empty()).then_some(&full_name));

        let (topic, partition) = match query {
            Some(_) => (prefix.clone(), json!({ "query": "query" })),
            None => (format!("{prefix}{name}"), json!({ "protocol": "1", "table": full_name })),
        };
        tables.push(PolledTable {
            index,
            partition: SourcePartition::new(&partition),
            topic: TopicName(StrBytes::from_string(topic)),
            writer: RowWriter::new(index, table, name.to_owned(), TimeForm::Timestamp),
        });
    }

    if tables.is_empty() {
        let (name, hint) = match query {
            Some(_) => ("query", ""),
            None if included.is_empty() => ("table.whitelist", ""),
            None => (INCLUDED, ". A pattern must match SCHEMA.TABLE, in the same letter case"),
        };
        settings.error(name, nothing_to_read(catalog, database) + hint);
    }
    tables
}

/// Reads all of `names`, and returns the first that is set.
fn first_set(settings: &mut Settings<'_>, names: [&'static str; 4]) -> Option<&'static str> {
    names.map(|name| settings.optional(name).map(|_| name)).into_iter().flatten().next()
}

/// Applies the rules of Confluent's `JdbcSourceConnectorValidation`. Returns false if it refuses the config.
fn check_style(settings: &mut Settings<'_>, old: Option<&str>, mode: Mode) -> bool {
    let Some(new) = first_set(settings, NEW) else {
        if old.is_none() {
            let release = Vendor::Confluent.release();
            let what = format!("or {INCLUDED} is missing, which Confluent's source {release} refuses");
            settings.caveat("table.whitelist", what);
        }
        return true;
    };

    let mut mappings = [(IDS.mapping, mode.has_ids()), (TIMES.mapping, mode.has_timestamps())].into_iter();
    let why = match (old, mappings.find(|(name, is_used)| settings.optional(name).is_some() != *is_used)) {
        (Some(old), _) => {
            format!(
                "{new} cannot be combined with {old}; use either {}, or {}",
                OLD.join(", "),
                NEW.join(", ")
            )
        }
        _ if new != INCLUDED => format!("{new} needs {INCLUDED}"),
        (_, Some((mapping, true))) => format!("in this mode, {INCLUDED} needs {mapping}"),
        (_, Some((mapping, false))) => format!("this mode does not use {mapping}; remove it"),
        (None, None) => return true,
    };
    settings.error(new, why);
    false
}

/// Returns the table that stands for a query.
fn read_query(settings: &mut Settings<'_>, query: &str, mode: Mode) -> Option<String> {
    if settings.optional("topic.prefix").is_none() {
        settings.error("topic.prefix", "a query needs topic.prefix as its topic");
    }
    if mode.has_ids() && settings.optional(IDS.name).is_none() {
        settings.error("query", format!("in this mode, a query needs {}", IDS.name));
    }
    if !matches!(Vec::from_iter(query.split_whitespace())[..], [_, "*", _, _]) {
        settings.caveat("query", "is taken as SELECT * FROM its first table");
    }

    let table = table_in(query);
    if table.is_none() {
        settings.error("query", "Trial needs a query that names a table after FROM");
    }
    table.map(str::to_owned)
}

/// Finds the first table that a query reads.
pub(crate) fn table_in(query: &str) -> Option<&str> {
    let words = Vec::from_iter(query.split_whitespace());
    let mut names = words.windows(2).filter(|pair| pair[0].eq_ignore_ascii_case("from")).map(|pair| pair[1]);
    names.find(|name| !name.starts_with('(')).and_then(|name| name.split([')', ';', ',']).next())
}

/// Returns the id and the timestamp by which a config polls a table, if it names them.
pub(crate) fn columns_of(settings: &mut Settings<'_>, full_name: &str) -> [Option<String>; 2] {
    [IDS, TIMES].map(|it| settings.list(it.name, "").into_iter().chain(it.mapped(settings, full_name)).next())
}

impl Columns {
    /// Reads a table's entry among those of the form `PATTERN:COLUMN` or `PATTERN:[COLUMN|COLUMN]`.
    fn mapped(self, settings: &mut Settings<'_>, full_name: &str) -> Vec<String> {
        let entries = settings.list(self.mapping, "");
        let own = entries.iter().filter_map(|entry| {
            let (pattern, columns) = entry.split_once(':')?;
            settings.compile(self.mapping, pattern.trim())?.matches(full_name).then_some(columns)
        });

        let [columns] = Vec::from_iter(own)[..] else {
            settings.error(self.mapping, format!("exactly one entry must match the table {full_name}"));
            return Vec::new();
        };
        columns.split('|').map(|column| column.trim_matches(['[', ']', ' ']).to_owned()).collect()
    }

    /// Returns the setting that applies, and its columns.
    fn read(self, settings: &mut Settings<'_>, mapped_as: Option<&str>) -> (&'static str, Vec<String>) {
        match mapped_as {
            Some(full_name) => (self.mapping, self.mapped(settings, full_name)),
            None => (self.name, settings.list(self.name, "")),
        }
    }
}

/// Checks that the connector polls by the columns that the table has. Mappings know it as `mapped_as`.
fn check_columns(settings: &mut Settings<'_>, mode: Mode, table: &Table, mapped_as: Option<&str>) {
    let (name, key, timestamp) = (&table.name, table.key_column(), table.timestamp_column());
    if mode.has_ids() {
        let (setting, ids) = IDS.read(settings, mapped_as);
        if let Some(id) = ids.iter().find(|id| !key.is_empty() && !id.eq_ignore_ascii_case(key)) {
            let why = format!("the table {name} counts up {key}, not {id}; set `key` in its [[table]]");
            settings.error(setting, why);
        }
    }

    if mode.has_timestamps() {
        let (setting, columns) = TIMES.read(settings, mapped_as);
        if !columns.iter().any(|column| column.eq_ignore_ascii_case(timestamp)) {
            let why = format!(
                "{setting} must name {timestamp}, the timestamp of the table {name}; or set `timestamp` in its \
                 [[table]]"
            );
            settings.error(setting, why);
        }
    }
}
