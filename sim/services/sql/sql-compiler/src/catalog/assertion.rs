//! Compiles the `ASSERT` statements of tests. They change nothing in the catalog.

use trial_sorted::Sort;
use trial_streams_operators::{Codec, Format, RowColumn, Value, WindowKind};

use super::Catalog;
use super::properties::With;
use crate::error::{Mistake, Result, ensure};
use crate::syntax::{self, ColumnDefinition, Create, ExprNode, Name, ParsedAssertion};
use crate::{Source, SqlError, StatementText};

/// The properties that `ASSERT STREAM` and `ASSERT TABLE` compare.
const COMPARED: &[&str] = &[
    "KAFKA_TOPIC",
    "PARTITIONS",
    "FORMAT",
    "KEY_FORMAT",
    "VALUE_FORMAT",
    "KEY_DELIMITER",
    "VALUE_DELIMITER",
    "WRAP_SINGLE_VALUE",
    "TIMESTAMP",
    "TIMESTAMP_FORMAT",
    "WINDOW_TYPE",
    "WINDOW_SIZE",
];

/// A compiled `ASSERT`, for a test to check.
#[derive(Clone, Debug)]
pub enum Assertion {
    /// `ASSERT VALUES` or `ASSERT NULL VALUES`.
    Row(ExpectedRow),
    /// `ASSERT STREAM` or `ASSERT TABLE`, with the first way in which the definition differs.
    Definition(Option<String>),
    /// `ASSERT TOPIC`.
    Topic {
        /// The topic.
        name: String,
        /// False for `NOT EXISTS`.
        exists: bool,
        /// The partition count to compare.
        partitions: Option<i64>,
        /// The replication factor to compare.
        replicas: Option<i64>,
    },
    /// `ASSERT SCHEMA`, with a subject, an id or both.
    Schema {
        /// The subject.
        subject: Option<String>,
        /// The schema's id.
        id: Option<u32>,
        /// False for `NOT EXISTS`.
        exists: bool,
    },
}

/// The next row that a stream or table must have.
#[derive(Clone, Debug)]
pub struct ExpectedRow {
    /// The name of the stream or table.
    pub source: String,
    /// The columns to compare, with their values.
    pub cells: Vec<(RowColumn, Value)>,
    /// True if the record must have no value.
    pub is_tombstone: bool,
}

impl Catalog {
    /// Compiles an `ASSERT` statement.
    pub fn assertion(&self, statement: &StatementText) -> std::result::Result<Assertion, SqlError> {
        let sql = statement.expand(&self.variables);
        let parsed = syntax::parse_with(&sql, &self.types, |cursor| cursor.assertion());
        parsed.and_then(|it| self.compile_assertion(it)).map_err(|mistake| statement.locate(&sql, mistake))
    }

    /// Computes a constant as `INSERT ... VALUES` does for `column`. An error gives the cause.
    pub fn constant(&self, sql: &str, column: &RowColumn) -> std::result::Result<Value, String> {
        let node = syntax::parse_with(sql, &self.types, |cursor| cursor.expression());
        node.and_then(|node| self.evaluate(&node, column)).map_err(|mistake| mistake.message)
    }

    fn compile_assertion(&self, assertion: ParsedAssertion) -> Result<Assertion> {
        Ok(match assertion {
            ParsedAssertion::Row { source, columns, values, is_tombstone } => {
                Assertion::Row(self.expected_row(&source, columns, &values, is_tombstone)?)
            }
            ParsedAssertion::Source(create, columns) => {
                Assertion::Definition(self.first_difference(&create, &columns)?)
            }
            ParsedAssertion::Topic { name, exists, properties } => {
                let with = With::new(&properties, &["PARTITIONS", "REPLICAS"], self, name.at)?;
                let count = |property| with.number(property, 1..=i32::MAX.into());
                Assertion::Topic {
                    partitions: count("PARTITIONS")?,
                    replicas: count("REPLICAS")?,
                    name: name.text,
                    exists,
                }
            }
            ParsedAssertion::Schema { subject, id, exists } => Assertion::Schema { subject, id, exists },
        })
    }

    fn expected_row(
        &self,
        name: &Name,
        mut names: Vec<Name>,
        values: &[ExprNode],
        is_tombstone: bool,
    ) -> Result<ExpectedRow> {
        let source = self.find_source(name)?;
        let value_columns = &source.schema.value;
        if names.is_empty() {
            let all = source.schema.key.iter().chain(value_columns.iter().filter(|_| !is_tombstone));
            names.extend(all.map(|column| Name { text: column.name.clone(), at: name.at }));
        }
        ensure!(
            names.len() == values.len(),
            values.last().map_or(name.at, |value| value.at),
            "expected one value for each of ({}), found {}",
            Vec::from_iter(names.iter().map(|name| &*name.text)).join(", "),
            values.len()
        );

        let columns = source.row_columns();
        let known = Vec::from_iter(columns.iter().map(|column| &*column.name));
        let mut cells = Vec::new();
        for (Name { text, at }, node) in names.iter().zip(values) {
            let column = columns.iter().find(|column| column.name == *text);
            let column = column.ok_or_else(|| Mistake::unknown(*at, "column", text, &known))?;
            let value = self.evaluate(node, column)?;
            ensure!(
                !is_tombstone || value.is_null() || !value_columns.contains(column),
                *at,
                "a tombstone has no `{text}`; list only its key"
            );
            cells.push((column.clone(), value));
        }
        Ok(ExpectedRow { source: source.name.clone(), cells, is_tombstone })
    }

    fn first_difference(&self, create: &Create, columns: &[ColumnDefinition]) -> Result<Option<String>> {
        let source = self.find_source(&create.name)?;
        let mut facts = vec![("kind", create.kind.to_string(), source.kind.to_string())];
        if !columns.is_empty() {
            let (key, mut value): (Vec<_>, Vec<_>) = columns.iter().partition(|column| column.is_key);
            value.stable_sort_by_key(|column| column.header.is_some());
            let mut asserted = source.schema.clone();
            asserted.key = key.iter().map(|it| it.column.clone()).collect();
            asserted.value = value.iter().map(|it| it.column.clone()).collect();
            facts.push(("schema", asserted.to_string(), source.schema.to_string()));

            let listed = |headers: Vec<String>| format!("[{}]", headers.join(", "));
            let asserted = value.iter().filter_map(|it| it.header.as_ref()).map(ToString::to_string);
            let found = source.headers.iter().map(ToString::to_string);
            facts.push((
                "content of the header columns",
                listed(asserted.collect()),
                listed(found.collect()),
            ));
        }
        if !create.properties.is_empty() {
            facts
                .extend(properties(source, &With::new(&create.properties, COMPARED, self, create.name.at)?)?);
        }

        let differing = facts.into_iter().find(|(_, asserted, found)| asserted != found);
        Ok(differing.map(|(what, asserted, found)| {
            format!("the {what} of {} is {found}, not {asserted}", source.name)
        }))
    }
}

/// Lists each property as asserted and as found. Those that are left out must have their defaults, apart from the
/// topic's, the value's format and the window.
fn properties(source: &Source, with: &With) -> Result<Vec<(&'static str, String, String)>> {
    let mut facts = Vec::new();
    if let Some(topic) = with.get("KAFKA_TOPIC") {
        facts.push(("topic", topic.text.clone(), source.topic.clone()));
    }
    if let Some(count) = with.number("PARTITIONS", 1..=i32::MAX.into())? {
        facts.push(("partition count", count.to_string(), source.partitions.to_string()));
    }

    let key = with.key_codec(&source.schema.key, None)?;
    let has_format = with.get("VALUE_FORMAT").or(with.get("FORMAT")).is_some();
    let value = with.value_codec(
        source.value_and_header_columns().0,
        (!has_format).then(|| source.value_codec.format()),
    )?;
    facts.push(("key format", encoding(&key), encoding(&source.key_codec)));
    facts.push(("value format", encoding(&value), encoding(&source.value_codec)));

    let timestamp =
        |column: Option<&super::TimestampColumn>| column.map_or("none".into(), |it| it.to_string());
    facts.push((
        "timestamp column",
        timestamp(with.timestamp(&source.schema)?.as_ref()),
        timestamp(source.timestamp.as_ref()),
    ));
    if let Some(asserted) = with.window()? {
        let window = |kind| match kind {
            None => "none".to_owned(),
            Some(WindowKind::Session) => "a session".to_owned(),
            Some(WindowKind::Time { size_ms }) => format!("{size_ms} ms long"),
        };
        facts.push(("window", window(Some(asserted)), window(source.window)));
    }
    Ok(facts)
}

fn encoding(codec: &Codec) -> String {
    match codec.format() {
        Format::Delimited(delimiter) => format!("DELIMITED by {delimiter:?}"),
        format if codec.is_unwrapped() && format != Format::Kafka => format!("unwrapped {format}"),
        format => format.to_string(),
    }
}
