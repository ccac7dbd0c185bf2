//! The entry `[[table]]`, and the list of them that databases and connectors share.

use std::sync::Arc;

use serde::Deserialize;
use trial_node::Span;
use trial_node::config::Value;
use trial_schema_formats::Datum;
use trial_sorted::SortedMap;
use trial_text::format::listed;
use trial_text::quantity;
use trial_workloads::{ProcessingTime, ProcessingTimeChange, Rate};

const DEFAULT_DATABASE: &str = "database";

/// A table of a simulated database. With `rows` or a rate, sources read it. Without them, a sink writes to it.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Table {
    /// Its name, which may start with a schema: `orders` or `shop.orders`.
    pub name: String,
    /// The column of its primary key, which it must have. It counts up from 1. A sink's table may list several, between commas.
    pub key: Option<String>,
    /// Its database, which is a host of that name. Defaults to `"database"`.
    pub database: Option<String>,
    /// The column that gets the time at which the row's last transaction began. Defaults to `"updated_at"`.
    pub timestamp: Option<String>,
    /// More columns, each `int`, `long`, `double`, `boolean`, `text`, `json` or `bytes`. A sink's table takes any
    /// columns.
    #[serde(default)]
    pub columns: SortedMap<String, ColumnType>,
    /// The allowed values for some of the `columns`, as in `{ kind = ["order", "refund"] }`. Others get any values.
    #[serde(default)]
    pub values: SortedMap<String, Vec<Value>>,
    /// The number of rows at the start.
    #[serde(default)]
    pub rows: u32,
    /// True if sources read it although it has neither rows nor changes. Such a table is otherwise one for sinks.
    #[serde(default)]
    pub source: bool,
    /// The rate of new rows, such as `"20/s"`. Defaults to `"0/s"`.
    #[serde(default, deserialize_with = "trial_workloads::rate_or_pause")]
    #[cfg_attr(feature = "schemars", schemars(with = "Option<String>"))]
    pub inserts: Option<Rate>,
    /// The rate of changes to random rows. Defaults to `"0/s"`.
    #[serde(default, deserialize_with = "trial_workloads::rate_or_pause")]
    #[cfg_attr(feature = "schemars", schemars(with = "Option<String>"))]
    pub updates: Option<Rate>,
    /// The rate at which random rows are deleted. Defaults to `"0/s"`.
    #[serde(default, deserialize_with = "trial_workloads::rate_or_pause")]
    #[cfg_attr(feature = "schemars", schemars(with = "Option<String>"))]
    pub deletes: Option<Rate>,
    /// The number of rows that each transaction changes. They share one timestamp. Defaults to `1`.
    pub rows_per_transaction: Option<u32>,
    /// The longest time for which a late transaction stays open. With zero, all commit at once. Defaults to `"0s"`.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub late_by: Option<Span>,
    /// The percentage of transactions that are late. Defaults to `10`.
    pub late_percent: Option<u8>,
    /// Timestamps are rounded down to this, from 1 ms up. Defaults to `"1ms"`.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub resolution: Option<Span>,
    /// True if its timestamps ignore `clock_skew`.
    #[serde(default)]
    pub steady_clock: bool,
    /// The time for which the database's log keeps its changes for Debezium. Defaults to the shortest of the
    /// database's other tables, or else to for ever.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub log_retention: Option<Span>,
    /// The time that the database takes for each row that a sink writes.
    #[serde(default, with = "quantity::SpanText")]
    pub row_time: Span,
    /// Later times per row, as in `[{ at = "30s", row_time = "200ms" }]`.
    #[serde(default)]
    pub row_time_changes: Vec<RowTimeChange>,
}

/// A step in a table's time per row.
#[derive(Clone, Copy, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RowTimeChange {
    /// Time since the start of the run.
    #[serde(with = "quantity::SpanText")]
    pub at: Span,
    /// The time for each row that is begun from then on.
    #[serde(with = "quantity::SpanText")]
    pub row_time: Span,
}

/// The type of a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum ColumnType {
    /// A 32-bit integer.
    #[serde(alias = "integer")]
    Int,
    /// A 64-bit integer.
    #[serde(alias = "bigint")]
    Long,
    /// A floating-point number.
    Double,
    /// True or false.
    Boolean,
    /// A string.
    #[serde(alias = "string", alias = "varchar")]
    Text,
    /// A string with a JSON object, which has the row's `id` and `revision`. It suits the payload of an outbox.
    #[serde(alias = "jsonb")]
    Json,
    /// The same object as bytes.
    #[serde(alias = "bytea", alias = "blob")]
    Bytes,
}

impl ColumnType {
    /// Reads one of a column's `values`. Returns `None` if it is of another type.
    pub(crate) fn parse(self, value: &Value) -> Option<Datum> {
        let text = value.text();
        Some(match self {
            ColumnType::Int => Datum::Int(text.parse::<i32>().ok()?.into()),
            ColumnType::Long => Datum::Int(text.parse().ok()?),
            ColumnType::Double => Datum::Double(text.parse().ok()?),
            ColumnType::Boolean => Datum::Bool(text.parse().ok()?),
            ColumnType::Text | ColumnType::Json => Datum::Text(text),
            ColumnType::Bytes => Datum::Bytes(text.into_bytes()),
        })
    }
}

impl Table {
    pub(crate) fn database(&self) -> &str {
        self.database.as_deref().unwrap_or(DEFAULT_DATABASE)
    }

    /// Returns its name without the schema.
    pub(crate) fn simple_name(&self) -> &str {
        simple_name(&self.name)
    }

    pub(crate) fn schema(&self) -> Option<&str> {
        self.name.rsplit_once('.').map(|(schema, _)| schema)
    }

    pub(crate) fn key_columns(&self) -> impl Iterator<Item = &str> {
        self.key.iter().flat_map(|key| key.split(',')).map(str::trim).filter(|column| !column.is_empty())
    }

    pub(crate) fn key_column(&self) -> &str {
        self.key_columns().next().unwrap_or_default()
    }

    pub(crate) fn timestamp_column(&self) -> &str {
        self.timestamp.as_deref().unwrap_or("updated_at")
    }

    pub(crate) fn rates(&self) -> [Option<Rate>; 3] {
        [self.inserts, self.updates, self.deletes]
    }

    /// Returns true if the database fills it, and false if it is for a sink.
    pub(crate) fn is_source(&self) -> bool {
        self.source || self.makes_rows()
    }

    /// Returns true if the database itself writes to it.
    pub(crate) fn makes_rows(&self) -> bool {
        self.rows > 0 || self.rates().iter().any(Option::is_some)
    }

    pub(crate) fn transaction_size(&self) -> u32 {
        self.rows_per_transaction.unwrap_or(1)
    }

    /// Returns the time per written row, unless it is always zero.
    pub(crate) fn write_time(&self) -> Option<ProcessingTime> {
        let changes = self
            .row_time_changes
            .iter()
            .map(|it| ProcessingTimeChange { at: it.at, processing_time: it.row_time });
        Some(ProcessingTime { initial: self.row_time, changes: changes.collect() })
            .filter(|time| time.longest() > Span::ZERO)
    }

    pub(crate) fn lateness(&self) -> Span {
        self.late_by.unwrap_or_default()
    }

    pub(crate) fn resolution_ms(&self) -> i64 {
        self.resolution.map_or(1, |resolution| resolution.as_millis().max(1) as i64)
    }
}

/// Drops the catalog, the schema and any quotes from the name of a table.
pub(crate) fn simple_name(name: &str) -> &str {
    name.rsplit('.').next().unwrap_or(name).trim_matches(['"', '`', '[', ']', ' '])
}

/// The tables of one cluster's scenario. Everything else knows a table by its index here.
#[derive(Debug, Default)]
pub(crate) struct Catalog {
    pub tables: Vec<Table>,
    pub databases: Vec<Database>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Database {
    pub name: String,
    pub host: String,
}

impl Catalog {
    pub fn new(tables: Vec<Table>, host_of: impl Fn(&str) -> String) -> Arc<Catalog> {
        let mut databases: Vec<Database> = Vec::new();
        for name in tables.iter().map(Table::database) {
            if !databases.iter().any(|database| database.name == name) {
                databases.push(Database { name: name.to_owned(), host: host_of(name) });
            }
        }
        Arc::new(Catalog { tables, databases })
    }

    /// Lists the tables of a database, with their indexes.
    pub fn tables_of(&self, database: usize) -> impl Iterator<Item = (usize, &Table)> {
        let name = self.databases.get(database).map(|database| database.name.as_str());
        self.tables.iter().enumerate().filter(move |(_, table)| Some(table.database()) == name)
    }

    pub fn log_retention(&self, table: usize) -> Option<Span> {
        let own = &self.tables[table];
        let others = self.tables.iter().filter(|other| other.database() == own.database());
        own.log_retention.or_else(|| others.filter_map(|other| other.log_retention).min())
    }

    /// Returns a table's time per row. A table that a sink creates has that of the database's first slow one.
    pub fn write_time(&self, database: usize, name: &str) -> Option<ProcessingTime> {
        let first = self.tables_of(database).find_map(|(_, table)| table.write_time())?;
        self.find(database, name).map_or(Some(first), |(_, table)| table.write_time())
    }

    pub fn find(&self, database: usize, name: &str) -> Option<(usize, &Table)> {
        self.tables_of(database)
            .find(|(_, table)| table.simple_name().eq_ignore_ascii_case(simple_name(name)))
    }

    /// Finds the database that a connector means: the one whose name is the first word of its address that names any,
    /// or else the default one, or else the only one. The error never quotes the address, which may hold a password.
    pub fn resolve(&self, address: &str) -> Result<usize, String> {
        let index_of = |name: &str| self.databases.iter().position(|it| it.name.eq_ignore_ascii_case(name));

        // `jdbc:mysql://` names a driver, and what follows `?` are options.
        let place = address.split_once("//").map_or(address, |(_, place)| place);
        let place = place.split('?').next().unwrap_or(place);
        let mut words = place.split(|letter: char| !letter.is_alphanumeric() && !matches!(letter, '-' | '_'));

        let named = words.find_map(index_of).or_else(|| index_of(DEFAULT_DATABASE));
        named.or((self.databases.len() == 1).then_some(0)).ok_or_else(|| {
            let names = Vec::from_iter(self.databases.iter().map(|database| database.name.clone()));
            match names.is_empty() {
                true => "the scenario has no database; add a [[table]]".to_owned(),
                false => format!(
                    "the address names none of the databases {}; set `database` in a [[table]] to its host",
                    listed(&names, 5)
                ),
            }
        })
    }
}
