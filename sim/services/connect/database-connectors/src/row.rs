//! The rows of a source's table, and the mark by which the judge knows them.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use trial_schema_formats::{Datum, Field, Shape, TimeUnit};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::table::{ColumnType, Table};

pub(crate) const REVISION_COLUMN: &str = "revision";

/// One version of a row. Its other columns follow from `position`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Row {
    pub id: i64,
    pub timestamp_ms: i64,
    /// The place of its change in the database's log, from 1.
    pub position: u64,
}

/// Names a change among those of all databases. It prints as the value of the column `revision`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Revision {
    pub table: usize,
    pub position: u64,
}

impl fmt::Display for Revision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "rev({}.{})", self.table, self.position)
    }
}

impl Revision {
    /// Finds the newest revision in a record of any format. A change event also holds the row as it was before.
    pub fn find(bytes: &[u8]) -> Option<Revision> {
        let mut newest = None;
        let mut rest = bytes;
        while let Some(open) = rest.iter().position(|byte| *byte == b'(') {
            let (before, after) = (&rest[..open], &rest[open + 1..]);
            if before.ends_with(b"rev") {
                newest = newest.max(Revision::parse(after));
            }
            rest = after;
        }
        newest
    }

    fn parse(bytes: &[u8]) -> Option<Revision> {
        let close = bytes.iter().take(32).position(|byte| *byte == b')')?;
        let (table, position) = str::from_utf8(&bytes[..close]).ok()?.split_once('.')?;
        Some(Revision { table: table.parse().ok()?, position: position.parse().ok()? })
    }
}

/// The form in which a connector writes a timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TimeForm {
    /// Connect's own type.
    Timestamp,
    /// A number since 1970.
    Number(TimeUnit),
}

/// Turns the rows of one table into Connect's structs.
#[derive(Clone, Debug)]
pub(crate) struct RowWriter {
    table: usize,
    time_form: TimeForm,
    /// The key, the timestamp, the revision and then the user's columns.
    fields: Vec<Field>,
    /// The type of each of the user's columns, and its only values if it has any.
    columns: Vec<(ColumnType, Vec<Datum>)>,
    pub shape: Arc<Shape>,
}

impl RowWriter {
    pub fn new(index: usize, table: &Table, name: String, time_form: TimeForm) -> RowWriter {
        let time = match time_form {
            TimeForm::Timestamp => Shape::Timestamp(TimeUnit::Millis),
            TimeForm::Number(_) => Shape::Int64,
        };
        let mut fields = vec![
            Field::new(table.key_column(), Shape::Int64),
            Field::new(table.timestamp_column(), time),
            Field::new(REVISION_COLUMN, Shape::Text),
        ];

        fields.extend(table.columns.iter().map(|(name, column_type)| {
            let shape = match column_type {
                ColumnType::Int => Shape::Int32,
                ColumnType::Long => Shape::Int64,
                ColumnType::Double => Shape::Double,
                ColumnType::Boolean => Shape::Bool,
                ColumnType::Text | ColumnType::Json => Shape::Text,
                ColumnType::Bytes => Shape::Bytes,
            };
            Field::new(name, shape)
        }));
        let shape = Arc::new(Shape::Record { name, fields: fields.clone() });

        let columns = table.columns.iter().map(|(name, column_type)| {
            let values = table.values.get(name).into_iter().flatten();
            (*column_type, values.filter_map(|value| column_type.parse(value)).collect())
        });
        RowWriter { table: index, time_form, fields, columns: columns.collect(), shape }
    }

    pub fn key_field(&self) -> &Field {
        &self.fields[0]
    }

    pub fn write(&self, row: Row) -> Datum {
        let nanos = i128::from(row.timestamp_ms) * 1_000_000;
        let time = match self.time_form {
            TimeForm::Timestamp => Datum::Timestamp(nanos),
            TimeForm::Number(unit) => Datum::Int((nanos / i128::from(unit.nanos())) as i64),
        };
        let revision = Revision { table: self.table, position: row.position };
        let fixed = [Datum::Int(row.id), time, Datum::Text(revision.to_string())];

        let document = || format!(r#"{{"id":{},"{REVISION_COLUMN}":"{revision}"}}"#, row.id);
        let made_up =
            self.fields[fixed.len()..].iter().zip(&self.columns).map(|(field, (column_type, values))| {
                let number = (xxh3_64_with_seed(field.name.as_bytes(), row.position) % 1_000) as i64;
                match column_type {
                    _ if !values.is_empty() => values[number as usize % values.len()].clone(),
                    ColumnType::Int | ColumnType::Long => Datum::Int(number),
                    ColumnType::Boolean => Datum::Bool(number % 2 == 0),
                    ColumnType::Double => Datum::Double(number as f64 / 4.0),
                    ColumnType::Text => Datum::Text(format!("{}-{number}", field.name)),
                    ColumnType::Json => Datum::Text(document()),
                    ColumnType::Bytes => Datum::Bytes(document().into_bytes()),
                }
            });
        let names = self.fields.iter().map(|field| field.name.clone());
        Datum::Record(names.zip(fixed.into_iter().chain(made_up)).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_revision_is_found_among_other_bytes() {
        let found = Revision::find(b"\xff(rev(x)rev(2.9)\x00rev(2.10)7rev(2.");
        assert_eq!(found, Some(Revision { table: 2, position: 10 }));
        assert_eq!(Revision::find(b"review (2.10)"), None);
    }
}
