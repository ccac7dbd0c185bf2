//! Turns a record into a statement.

use trial_connect_api::{ConnectError, Data, Record};
use trial_schema_formats::Datum;
use trial_sorted::SortedMap;

use super::{Dialect, KeyMode, SinkSettings};
use crate::protocol::{Action, Origin, Statement};

const COORDINATES: [&str; 3] = ["__connect_topic", "__connect_partition", "__connect_offset"];

type Columns = Vec<(String, String)>;

impl SinkSettings {
    /// Returns `None` for a record that the sink ignores.
    ///
    /// # Errors
    /// A record that no table can take. `errors.tolerance` does not cover that.
    pub fn statement(&self, record: &Record, origin: Origin) -> Result<Option<Statement>, ConnectError> {
        let refuse = |why: String| ConnectError::fatal(format!("the record at {origin} {why}"));
        let row = self.row_in(&record.value).map_err(refuse)?;
        let action = match row {
            Some(_) => self.action,
            None if self.deletes => Action::Delete,
            None if self.dialect == Dialect::Debezium => return Ok(None),
            None => return Err(refuse("is a tombstone, which needs delete.enabled=true".to_owned())),
        };

        let key = self.key_in(&record.key, row, &origin).map_err(refuse)?;
        let is_wanted = |name: &str| self.fields.is_empty() || self.fields.iter().any(|field| field == name);
        let others = row.map(|row| columns(row, is_wanted)).transpose().map_err(refuse)?.unwrap_or_default();
        Ok(Some(Statement {
            action,
            table: self.table_of(record.topic.as_str()),
            key: key.iter().map(|(name, _)| name.clone()).collect(),
            values: SortedMap::from_iter(others.into_iter().chain(key)),
            origin,
        }))
    }

    /// Returns the struct to write, or `None` for a deletion.
    fn row_in<'a>(&self, value: &'a Data) -> Result<Option<&'a Datum>, String> {
        match value {
            _ if value.is_null() => Ok(None),
            Data::Typed(_, row @ Datum::Record(_)) => {
                let is_event = self.dialect == Dialect::Debezium && row.field("op").is_some();
                let row = row.field("after").filter(|_| is_event).unwrap_or(row);
                Ok(Some(row).filter(|row| **row != Datum::Null))
            }
            _ => {
                Err("has a value that is not a struct with a schema; use a converter that has schemas"
                    .to_owned())
            }
        }
    }

    fn key_in(&self, key: &Data, row: Option<&Datum>, origin: &Origin) -> Result<Columns, String> {
        let mode = self.dialect.key_mode_name();
        let parent = match (self.key_mode, key, row) {
            (KeyMode::None, ..) | (KeyMode::RecordValue, _, None) => return Ok(Vec::new()),
            (KeyMode::Kafka, ..) => {
                let given = Vec::from_iter(self.key_fields.iter().map(String::as_str));
                let names = if given.len() == COORDINATES.len() { &given[..] } else { &COORDINATES[..] };
                let values =
                    [format!("{:?}", origin.topic), origin.partition.to_string(), origin.offset.to_string()];
                return Ok(names.iter().map(|name| name.to_lowercase()).zip(values).collect());
            }
            (KeyMode::RecordValue, _, Some(row)) => row,
            (KeyMode::RecordKey, Data::Typed(_, parent @ Datum::Record(_)), _) => parent,
            (KeyMode::RecordKey, Data::Typed(_, plain), _) if !key.is_null() => {
                return match &self.key_fields[..] {
                    [name] => Ok(vec![(name.to_lowercase(), plain.to_string())]),
                    _ => {
                        Err("has a key that is not a struct, so the key's fields must name one column"
                            .to_owned())
                    }
                };
            }
            (KeyMode::RecordKey, ..) => {
                return Err(format!("has no key with a schema, which {mode}=record_key needs"));
            }
        };

        if let Some(missing) = self.key_fields.iter().find(|name| parent.field(name).is_none()) {
            return Err(format!("lacks the field {missing} of the primary key"));
        }
        columns(parent, |name| {
            self.key_fields.is_empty() || self.key_fields.iter().any(|field| field == name)
        })
    }
}

fn columns(parent: &Datum, is_wanted: impl Fn(&str) -> bool) -> Result<Columns, String> {
    let Datum::Record(fields) = parent else { return Ok(Vec::new()) };
    let wanted = fields.iter().filter(|(name, _)| is_wanted(name));
    let columns = wanted.map(|(name, value)| match value {
        Datum::Record(_) | Datum::Map(_) => Err(format!(
            "has the nested field {name}, which fits no column; use the transform ExtractNewRecordState or Flatten"
        )),
        _ => Ok((name.to_lowercase(), value.to_string())),
    });
    columns.collect()
}
