//! Columns that hold a record's headers.
//!
//! `name ARRAY<STRUCT<key STRING, value BYTES>> HEADERS` holds all headers of a record, and `name BYTES HEADER('id')`
//! the last one named `id`. They come after the other columns, and `INSERT` cannot write them. A query that reads such
//! a source passes each record's headers on to its results, with empty values for null ones. Results that wait in a
//! cache have none.

use trial_streams_operators::{Header, Record, RowColumn, Type, Value};

use crate::Source;
use crate::error::{Result, ensure};

/// The content of a header column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HeaderColumn {
    /// `HEADERS`: all of them, in order.
    All,
    /// `HEADER('name')`: the value of the last one with this name.
    One(String),
}

impl std::fmt::Display for HeaderColumn {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            HeaderColumn::All => f.write_str("headers"),
            HeaderColumn::One(name) => write!(f, "header('{name}')"),
        }
    }
}

impl HeaderColumn {
    /// Checks the column's type, and that no earlier column holds the same header.
    pub(super) fn check(&self, column: &RowColumn, earlier: &[HeaderColumn], at: usize) -> Result<()> {
        let entry =
            Type::Struct([RowColumn::new("KEY", Type::String), RowColumn::new("VALUE", Type::Bytes)].into());
        let ty = if *self == HeaderColumn::All { entry.array() } else { Type::Bytes };
        ensure!(column.ty == ty, at, "the header column `{}` must be {ty}", column.name);

        let overlaps = |other: &HeaderColumn| other == self || [other, self].contains(&&HeaderColumn::All);
        ensure!(
            !earlier.iter().any(overlaps),
            at,
            "`{}` holds a header that an earlier column holds; keep one HEADERS column, or one column per header",
            column.name
        );
        Ok(())
    }

    /// Appends the columns to a record's value. A tombstone has none.
    pub(crate) fn append(columns: &[HeaderColumn], record: &mut Record, headers: &[Header]) {
        let entry = |header: &Header| {
            Value::row([Value::String(header.name.clone()), header.value.clone().map(Value::Bytes).into()])
        };
        let read = |column: &HeaderColumn| match column {
            HeaderColumn::All => Value::array(headers.iter().map(entry)),
            HeaderColumn::One(name) => Header::last(headers, name).into(),
        };
        if !record.value.is_null() {
            record.value = Value::row(record.value.items().iter().cloned().chain(columns.iter().map(read)));
        }
    }
}

impl Source {
    /// Tells whether a column is one of its header columns.
    pub fn is_header(&self, column: &str) -> bool {
        self.value_and_header_columns().1.iter().any(|header| header.name == column)
    }

    /// Divides the value columns into those of a record's value and those of its [`headers`](Source::headers).
    pub fn value_and_header_columns(&self) -> (&[RowColumn], &[RowColumn]) {
        self.schema.value.split_at(self.schema.value.len() - self.headers.len())
    }
}
