//! The JDBC source, which polls tables: its settings and its offsets.

mod task;

use std::sync::Arc;

use serde_json::{Map, Value, json};
use trial_connector::{Data, Pattern, Record, Settings, SourceOffset, SourcePartition};
use trial_node::Span;
use trial_wire::{StrBytes, TopicName};

pub(super) use self::task::PollTask;
use super::link::{Attempts, PAUSE_MIN};
use super::{database_at, nothing_to_read, patterns, schema_in};
use crate::protocol::Cursor;
use crate::row::{Row, RowWriter, TimeForm};
use crate::table::{Catalog, Table, simple_name};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    Bulk,
    Incrementing,
    Timestamp,
    TimestampIncrementing,
}

#[derive(Clone, Debug)]
pub(crate) struct PollSettings {
    pub database: usize,
    pub tables: Vec<PolledTable>,
    pub mode: Mode,
    pub interval: Span,
    pub delay: Span,
    pub attempts: Attempts,
    /// True if a timestamp becomes the offset only with the last row that has it.
    pub holds_offsets_back: bool,
    batch_max: usize,
    /// The timestamp to start after. `None` is the time of the first query.
    initial_ms: Option<i64>,
    /// Negative for no limit.
    query_retries: i64,
}

#[derive(Clone, Debug)]
pub(crate) struct PolledTable {
    pub index: usize,
    pub partition: SourcePartition,
    topic: TopicName,
    writer: RowWriter,
}

impl Mode {
    pub fn has_timestamps(self) -> bool {
        matches!(self, Mode::Timestamp | Mode::TimestampIncrementing)
    }

    fn has_ids(self) -> bool {
        matches!(self, Mode::Incrementing | Mode::TimestampIncrementing)
    }

    /// Returns the cursor that is just past a row. By timestamp alone, it is past all rows with the same.
    pub fn cursor(self, timestamp_ms: i64, id: i64) -> Cursor {
        match self {
            Mode::Bulk | Mode::Incrementing => Cursor { timestamp_ms: 0, id },
            Mode::Timestamp => Cursor { timestamp_ms, id: i64::MAX },
            Mode::TimestampIncrementing => Cursor { timestamp_ms, id },
        }
    }

    pub fn cursor_of(self, row: Row) -> Cursor {
        self.cursor(row.timestamp_ms, row.id)
    }

    pub fn cursor_at(self, offset: &SourceOffset) -> Cursor {
        self.cursor(offset.number("timestamp").unwrap_or(0), offset.number("incrementing").unwrap_or(-1))
    }

    fn offset(self, cursor: Cursor) -> SourceOffset {
        let mut fields = Map::new();
        if self.has_ids() {
            fields.insert("incrementing".to_owned(), cursor.id.into());
        }
        if self.has_timestamps() {
            let nanos_in_second = cursor.timestamp_ms.rem_euclid(1_000) * 1_000_000;
            fields.insert("timestamp".to_owned(), cursor.timestamp_ms.into());
            fields.insert("timestamp_nanos".to_owned(), nanos_in_second.into());
        }
        SourceOffset::new(Value::Object(fields))
    }
}

impl PolledTable {
    pub fn record(&self, row: Row) -> Record {
        let value = Data::Typed(Arc::clone(&self.writer.shape), self.writer.write(row));
        Record::new(self.topic.clone(), Data::Null, value)
    }
}

impl PollSettings {
    pub(super) fn read(
        settings: &mut Settings<'_>,
        catalog: &Catalog,
        holds_offsets_back: bool,
    ) -> PollSettings {
        let url = settings.required("connection.url");
        let database = database_at(settings, "connection.url", url, catalog);
        settings.required("mode");
        let modes = [
            ("bulk", Mode::Bulk),
            ("incrementing", Mode::Incrementing),
            ("timestamp", Mode::Timestamp),
            ("timestamp+incrementing", Mode::TimestampIncrementing),
        ];
        let mode = settings.choice("mode", &modes);

        let tables = select_tables(settings, catalog, database);
        let definitions = Vec::from_iter(tables.iter().map(|table| &catalog.tables[table.index]));
        check_columns(settings, mode, &definitions);

        let initial_ms = settings.number("timestamp.initial", 0, -1..=i64::MAX);
        PollSettings {
            database: database.unwrap_or_default(),
            tables,
            mode,
            interval: settings.millis("poll.interval.ms", 5_000).max(PAUSE_MIN),
            delay: settings.millis("timestamp.delay.interval.ms", 0),
            attempts: Attempts::read(settings),
            holds_offsets_back,
            batch_max: settings.number("batch.max.rows", 100, 1..=i32::MAX as usize),
            initial_ms: (initial_ms >= 0 || !mode.has_timestamps()).then_some(initial_ms),
            query_retries: settings.number("query.retry.attempts", -1, -1..=i64::MAX),
        }
    }

    /// Each row needs an offset of its own for that.
    pub(super) fn supports_exactly_once(&self) -> bool {
        self.holds_offsets_back && self.mode.has_ids()
    }
}

fn select_tables(
    settings: &mut Settings<'_>,
    catalog: &Catalog,
    database: Option<usize>,
) -> Vec<PolledTable> {
    let prefix = settings.text("topic.prefix", "");
    let query = settings.optional("query");
    let mut named = settings.list("table.whitelist", "");
    let unwanted = settings.list("table.blacklist", "");
    let included_texts = settings.list("table.include.list", "");
    let included = patterns(settings, "table.include.list");
    let excluded = patterns(settings, "table.exclude.list");

    let has_list = !named.is_empty() || !included.is_empty();
    if let Some(query) = query {
        match table_in(query) {
            _ if has_list => settings.error("query", "a query cannot be combined with a list of tables"),
            _ if prefix.is_empty() => {
                settings.error("topic.prefix", "a query needs topic.prefix as its topic")
            }
            Some(name) => named.push(name.to_owned()),
            None => settings.error("query", "Trial needs a query that names a table after FROM"),
        }
    }
    let Some(database) = database else { return Vec::new() };

    let mut tables = Vec::new();
    for (index, table) in catalog.tables_of(database).filter(|(_, table)| table.is_source()) {
        let name = table.simple_name();
        let schema = schema_in(table, &[&named[..], &included_texts[..]].concat());
        let full_name = format!("{}.{name}", schema.as_deref().unwrap_or("public"));

        let is_named =
            |list: &[String]| list.iter().any(|entry| simple_name(entry).eq_ignore_ascii_case(name));
        let is_matched = |list: &[Pattern]| list.iter().any(|it| it.matches(&full_name) || it.matches(name));
        let is_wanted =
            (named.is_empty() && included.is_empty()) || is_named(&named) || is_matched(&included);
        if !is_wanted || is_named(&unwanted) || is_matched(&excluded) {
            continue;
        }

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
        settings.error(
            if query.is_some() { "query" } else { "table.whitelist" },
            nothing_to_read(catalog, database),
        );
    }
    tables
}

/// Finds the first table that a query reads.
pub(super) fn table_in(query: &str) -> Option<&str> {
    let words = Vec::from_iter(query.split_whitespace());
    let mut names = words.windows(2).filter(|pair| pair[0].eq_ignore_ascii_case("from")).map(|pair| pair[1]);
    names.find(|name| !name.starts_with('(')).and_then(|name| name.split([')', ';', ',']).next())
}

/// Checks that the connector polls by the columns that the tables have.
fn check_columns(settings: &mut Settings<'_>, mode: Mode, tables: &[&Table]) {
    let id = settings.optional("incrementing.column.name");
    let mut timestamps = settings.list("timestamp.column.name", "");
    for mapping in settings.list("timestamp.columns.mapping", "") {
        let columns = mapping.rsplit(':').next().unwrap_or_default().split('|');
        timestamps.extend(columns.map(|column| column.trim_matches(['[', ']', ' ']).to_owned()));
    }

    for table in tables {
        let (name, key, timestamp) = (&table.name, table.key_column(), table.timestamp_column());
        if let Some(id) = id.filter(|id| mode.has_ids() && !key.is_empty() && !id.eq_ignore_ascii_case(key)) {
            let why = format!("the table {name} counts up {key}, not {id}; set `key` in its [[table]]");
            settings.error("incrementing.column.name", why);
        }
        if mode.has_timestamps() && !timestamps.iter().any(|column| column.eq_ignore_ascii_case(timestamp)) {
            let why = format!(
                "timestamp.column.name must name {timestamp}, the timestamp of the table {name}; or set \
                 `timestamp` in its [[table]]"
            );
            settings.error("timestamp.column.name", why);
        }
    }
}
