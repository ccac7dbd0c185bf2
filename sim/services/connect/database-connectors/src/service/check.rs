//! Finds the mistakes in `[[table]]` entries.

use trial_node::Span;
use trial_service_api::{Problem, ScenarioView, Spanned};
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::count;

use super::TableDeployment;
use super::pipeline::Reader;
use crate::row::REVISION_COLUMN;
use crate::server::CHANGES_MAX;
use crate::table::Table;

const TABLES_MAX: usize = 100;
const COLUMNS_MAX: usize = 100;
const NAME_LEN_MAX: usize = 128;
const TRANSACTION_SIZE_MAX: u32 = 100_000;
const PER_SECOND_MAX: u64 = 100_000;
const SPAN_MAX: Span = Span::from_secs(86_400);

/// Finds the first mistake in the entries themselves. Connectors are not read before they are right, so that one
/// mistake gets one message.
pub(super) fn shapes(entries: &[Spanned<Table>]) -> Result<(), Problem> {
    let mut rows = 0;
    for (index, entry) in entries.iter().enumerate() {
        let table = entry.get_ref();
        let refuse = |key: &str, what: String| Err(Problem::new(entry.span().start, key, what));
        if index == TABLES_MAX {
            return refuse("", format!("a scenario can have at most {TABLES_MAX} tables"));
        }
        if let Some((key, what)) = wrong_name(table) {
            return refuse(key, what);
        }
        if let Some((key, what)) =
            wrong_columns(table).or_else(|| wrong_values(table)).or_else(|| wrong_load(table))
        {
            return refuse(key, format!("table {}: {what}", table.name));
        }

        if entries[..index].iter().any(|other| is_same(table, other.get_ref())) {
            let what =
                format!("there is another table {}; rename one, or give it another `database`", table.name);
            return refuse("name", what);
        }
        rows += u64::from(table.rows);
        if rows > CHANGES_MAX {
            return refuse(
                "rows",
                format!("all tables together can start with at most {} rows", count(CHANGES_MAX)),
            );
        }
    }
    Ok(())
}

/// Sinks know a table by the last part of its name, so only sources may differ in their schemas alone.
fn is_same(one: &Table, other: &Table) -> bool {
    let schemas = one.schema().zip(other.schema()).filter(|_| one.is_source() && other.is_source());
    one.database() == other.database()
        && one.simple_name().eq_ignore_ascii_case(other.simple_name())
        && schemas.is_none_or(|(one, other)| one.eq_ignore_ascii_case(other))
}

fn is_made_of(name: &str, others: &[char]) -> bool {
    let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || others.contains(&letter);
    (1..=NAME_LEN_MAX).contains(&name.len()) && name.chars().all(is_allowed)
}

fn wrong_name(table: &Table) -> Option<(&'static str, String)> {
    if !is_made_of(&table.name, &['_', '-', '.']) || table.name.split('.').any(str::is_empty) {
        let what = format!(
            "a table's name needs 1 to {NAME_LEN_MAX} letters, digits, `_` or `-`, as in orders or shop.orders"
        );
        return Some(("name", what));
    }
    let what = "a database's name is that of its host, and may have letters, digits, `_` and `-`";
    (!is_made_of(table.database(), &['_', '-'])).then(|| ("database", what.to_owned()))
}

fn wrong_columns(table: &Table) -> Option<(&'static str, String)> {
    let key = if table.key.is_some() { "key" } else { "" };
    match table.key_columns().count() {
        0 => {
            return Some((
                key,
                "it has no key, so its rows cannot be told apart; name a column, as in key = \"id\"".into(),
            ));
        }
        2.. if table.is_source() => {
            return Some((key, "a table with `rows` or a rate needs a key of one column".into()));
        }
        _ => {}
    }
    if table.columns.len() > COLUMNS_MAX {
        return Some(("columns", format!("it can have at most {COLUMNS_MAX} columns")));
    }

    let mut taken = SortedSet::from([REVISION_COLUMN.to_owned()]);
    let own = table.key_columns().map(|name| ("key", name));
    let own = own.chain(table.is_source().then(|| ("timestamp", table.timestamp_column())));
    for (key, name) in own.chain(table.columns.keys().map(|name| ("columns", name.as_str()))) {
        if !is_made_of(name, &['_']) {
            return Some((key, format!("a column's name needs 1 to {NAME_LEN_MAX} letters, digits or `_`")));
        }
        if !taken.insert(name.to_lowercase()) && table.is_source() {
            return Some((
                key,
                format!("it already has the column {name}, as its key, timestamp or revision"),
            ));
        }
    }
    None
}

fn wrong_values(table: &Table) -> Option<(&'static str, String)> {
    table.values.iter().find_map(|(name, values)| {
        let what = match table.columns.get(name) {
            None => format!("`values` names {name}, which `columns` lacks"),
            Some(kind) if values.is_empty() || values.iter().any(|value| kind.parse(value).is_none()) => {
                format!("the values of {name} must be one or more of its type")
            }
            Some(_) => return None,
        };
        Some(("values", what))
    })
}

fn wrong_load(table: &Table) -> Option<(&'static str, String)> {
    for (key, rate) in ["inserts", "updates", "deletes"].into_iter().zip(table.rates()) {
        if rate.is_some_and(|rate| rate.records_per_1000_s() > PER_SECOND_MAX * 1_000) {
            return Some((key, format!("{key} can be at most {}/s", count(PER_SECOND_MAX))));
        }
        if rate.is_some() && table.rows == 0 && table.inserts.is_none() {
            return Some((key, format!("{key} need rows to work on; set `rows` or `inserts`")));
        }
    }

    let resolution = table.resolution.unwrap_or(Span::from_millis(1));
    let rules = [
        (
            "rows_per_transaction",
            (1..=TRANSACTION_SIZE_MAX).contains(&table.transaction_size()),
            format!("from 1 to {}", count(TRANSACTION_SIZE_MAX.into())),
        ),
        (
            "row_time",
            !table.is_source() || table.write_time().is_none(),
            "on a sink's table, which has no `rows` and no rate".to_owned(),
        ),
        ("late_percent", table.late_percent <= Some(100), "from 0 to 100".to_owned()),
        ("late_by", table.lateness() <= SPAN_MAX, "at most a day".to_owned()),
        (
            "resolution",
            resolution <= SPAN_MAX && resolution == Span::from_millis(table.resolution_ms() as u64),
            "whole milliseconds, from 1 ms to a day".to_owned(),
        ),
    ];
    let (key, _, rule) = rules.into_iter().find(|(_, holds, _)| !holds)?;
    Some((key, format!("{key} must be {rule}")))
}

/// Finds the mistakes that show only beside the scenario's connectors.
pub(super) fn against_connectors(deployment: &TableDeployment, scenario: &dyn ScenarioView) -> Vec<Problem> {
    let TableDeployment { pipeline, expected, starts, .. } = deployment;
    let mut problems = Vec::new();

    let end = scenario.duration();
    for (table, start) in deployment.catalog.tables.iter().zip(starts) {
        if table.write_time().is_some_and(|time| !time.is_ordered_before(end)) {
            let what = format!("row_time_changes: the times must ascend, and be before {end}");
            problems.push(Problem::new(*start, "row_time_changes", what));
        }
    }

    let mut owners = SortedMap::new();
    for route in &pipeline.routes {
        let Reader::Log(settings) = &route.reader else { continue };
        let Some(slot) = &settings.slot else { continue };
        let owner = *owners.entry((route.database, slot)).or_insert(&route.connector);
        if *owner != route.connector {
            let what = format!(
                "the connectors {owner} and {} use the same replication slot, {slot}; give each a slot.name of its own",
                route.connector
            );
            problems.push(Problem::new(starts[route.table], "", what));
            break;
        }
    }

    let from = scenario.source().find("expect").unwrap_or(0);
    for name in expected.iter().filter_map(|expected| expected.connector.as_ref()) {
        if !pipeline.names.contains(name) {
            problems.push(Problem::new(
                from,
                "connector",
                format!("expect.tables: there is no connector {name:?}"),
            ));
        }
    }
    problems
}
