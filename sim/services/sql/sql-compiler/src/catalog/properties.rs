//! The `WITH` clause.
//!
//! - `KAFKA_TOPIC`: the topic; a query's default is the new name.
//! - `PARTITIONS`, `REPLICAS`, `RETENTION_MS`, `CLEANUP_POLICY`: settings of a new topic; a declaration creates one
//!   only with `PARTITIONS`.
//! - `VALUE_DELIMITER`, `KEY_DELIMITER`: one character, `TAB` or `SPACE`.
//! - `WRAP_SINGLE_VALUE`: `false` writes the only column without an object or record around it.
//! - `TIMESTAMP`, `TIMESTAMP_FORMAT`: the column with the event time; records without a valid one are skipped.
//! - `WINDOW_TYPE`, `WINDOW_SIZE`: the windows in an existing topic's keys.
//! - `VALUE_SCHEMA_ID`, `KEY_SCHEMA_ID`: the registered schema that gives the columns, and that is written with.
//! - `VALUE_SCHEMA_FULL_NAME`, `KEY_SCHEMA_FULL_NAME`: the name of the record or message to write, or the message to
//!   read if a Protobuf schema has several.
//! - `VALUE_PROTOBUF_NULLABLE_REPRESENTATION`, `KEY_...`: `OPTIONAL` or `WRAPPER` keeps nulls; by default Protobuf
//!   reads them back as 0 or empty.
//!
//! `KAFKA` holds one column, and is the default format of keys. Queries inherit their formats. `PROTOBUF_NOSR` needs no
//! registry; its fields are numbered in the order of the columns.

use std::ops::RangeInclusive;

use trial_java::calendar::{self, Zone};
use trial_streams_operators::{Record, Schema, Type, WindowKind};

use super::Catalog;
use crate::error::{Mistake, Result, bail, ensure};
use crate::expr::Slot;
use crate::syntax::{Name, WithProperty, unit_ms};

/// The properties of every `CREATE`.
pub const COMMON: &[&str] = &[
    "KAFKA_TOPIC",
    "PARTITIONS",
    "REPLICAS",
    "RETENTION_MS",
    "CLEANUP_POLICY",
    "FORMAT",
    "KEY_FORMAT",
    "VALUE_FORMAT",
    "KEY_DELIMITER",
    "VALUE_DELIMITER",
    "WRAP_SINGLE_VALUE",
    "TIMESTAMP",
    "TIMESTAMP_FORMAT",
    "KEY_SCHEMA_ID",
    "VALUE_SCHEMA_ID",
    "KEY_SCHEMA_FULL_NAME",
    "VALUE_SCHEMA_FULL_NAME",
    "VALUE_AVRO_SCHEMA_FULL_NAME",
    "KEY_PROTOBUF_NULLABLE_REPRESENTATION",
    "VALUE_PROTOBUF_NULLABLE_REPRESENTATION",
];

/// The further properties of a source over an existing topic.
pub const OF_WINDOWS: &[&str] = &["WINDOW_TYPE", "WINDOW_SIZE"];
/// The properties of `INSERT INTO`.
pub const OF_INSERTS: &[&str] = &["QUERY_ID"];

/// Returns true if any statement reads a property of this name after `WITH`.
pub fn is_with_property(name: &str) -> bool {
    [COMMON, OF_WINDOWS, OF_INSERTS].concat().iter().any(|known| known.eq_ignore_ascii_case(name))
}

pub struct With<'a> {
    entries: &'a [WithProperty],
    /// The source of the settings that are defaults, and of the registry's answers.
    pub session: &'a Catalog,
    /// The place to blame for a missing property.
    pub at: usize,
}

impl<'a> With<'a> {
    pub fn new(entries: &'a [WithProperty], known: &[&str], session: &'a Catalog, at: usize) -> Result<Self> {
        for (index, WithProperty { name: Name { text, at }, .. }) in entries.iter().enumerate() {
            ensure!(
                text != "KEY",
                *at,
                "KEY is no longer a property; write KEY or PRIMARY KEY after the column's type"
            );
            if !known.contains(&text.as_str()) {
                return Err(Mistake::unknown(*at, "property", text, known));
            }
            ensure!(
                entries[..index].iter().all(|earlier| earlier.name.text != *text),
                *at,
                "{text} is given twice; remove one"
            );
        }
        Ok(With { entries, session, at })
    }

    pub fn get(&self, name: &str) -> Option<&'a Name> {
        self.entries.iter().find(|entry| entry.name.text == name).map(|entry| &entry.value)
    }

    pub fn session(&self, name: &str) -> Option<Name> {
        self.session.setting(name).map(|text| Name { text: text.into(), at: self.at })
    }

    pub fn place_of(&self, name: &str) -> usize {
        self.get(name).map_or(self.at, |value| value.at)
    }

    pub fn number(&self, name: &str, range: RangeInclusive<i64>) -> Result<Option<i64>> {
        let Some(value) = self.get(name) else { return Ok(None) };
        let number = value.text.trim().parse().ok().filter(|number| range.contains(number));
        ensure!(
            number.is_some(),
            value.at,
            "{name} must be a whole number from {} to {}",
            range.start(),
            range.end()
        );
        Ok(number)
    }

    pub fn window(&self) -> Result<Option<WindowKind>> {
        let ty = self.get("WINDOW_TYPE").map(|ty| ty.text.to_uppercase());
        let at = self.place_of("WINDOW_TYPE");
        match (ty.as_deref(), self.get("WINDOW_SIZE")) {
            (None, None) => Ok(None),
            (Some("SESSION"), None) => Ok(Some(WindowKind::Session)),
            (None | Some("SESSION"), Some(size)) => {
                bail!(size.at, "WINDOW_SIZE needs WINDOW_TYPE='TUMBLING' or 'HOPPING'")
            }
            (Some("TUMBLING" | "HOPPING"), None) => {
                bail!(at, "these windows need their size; add WINDOW_SIZE='30 SECONDS', for example")
            }
            (Some("TUMBLING" | "HOPPING"), Some(size)) => {
                let (count, unit) = size.text.trim().split_once(' ').unwrap_or_default();
                let Ok(count @ 1..) = count.parse::<u32>() else {
                    bail!(size.at, "write WINDOW_SIZE as a number and a unit, such as '30 SECONDS'")
                };
                Ok(Some(WindowKind::Time {
                    size_ms: i64::from(count) * unit_ms(&unit.trim().to_uppercase(), size.at)?,
                }))
            }
            (Some(other), _) => {
                Err(Mistake::unknown(at, "window type", other, &["TUMBLING", "HOPPING", "SESSION"]))
            }
        }
    }

    pub fn timestamp(&self, schema: &Schema) -> Result<Option<TimestampColumn>> {
        let Some(Name { text, at }) = self.get("TIMESTAMP") else { return Ok(None) };
        let name = if text.starts_with(['`', '"']) {
            text.trim_matches(['`', '"']).into()
        } else {
            text.to_uppercase()
        };
        let Some((index, column)) = schema.columns().enumerate().find(|(_, column)| column.name == name)
        else {
            return Err(Mistake::unknown(
                *at,
                "column",
                &name,
                &schema.columns().map(|column| &*column.name).collect::<Vec<_>>(),
            ));
        };

        let format = match (&column.ty, self.get("TIMESTAMP_FORMAT")) {
            (Type::BigInt | Type::Timestamp, None) => None,
            (Type::String, Some(format)) => {
                calendar::check(&format.text).map_err(|message| Mistake::new(format.at, message))?;
                Some(format.text.clone())
            }
            (ty, _) => bail!(
                *at,
                "`{name}` is {ty}; a timestamp column is BIGINT or TIMESTAMP without TIMESTAMP_FORMAT, or STRING with it"
            ),
        };

        let slot =
            index.checked_sub(schema.key.len()).map_or(Slot::of_key(index, schema.key.len()), Slot::Value);
        Ok(Some(TimestampColumn { name, slot, format }))
    }
}

/// The column that holds a record's event time.
#[derive(Clone, Debug, PartialEq)]
pub struct TimestampColumn {
    pub name: String,
    slot: Slot,
    format: Option<String>,
}

impl std::fmt::Display for TimestampColumn {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.name)?;
        self.format.iter().try_for_each(|format| write!(f, " in the format '{format}'"))
    }
}

impl TimestampColumn {
    /// Returns a record's event time. A tombstone has no value columns, and keeps its own timestamp.
    pub fn read(&self, record: &Record) -> std::result::Result<i64, String> {
        if record.value.is_null() && !self.slot.is_key() {
            return Ok(record.timestamp);
        }
        let value = self.slot.read(record);
        let parse = || calendar::parse(value.as_str()?, self.format.as_ref()?, &Zone::UTC);
        value.as_i64().or_else(parse).filter(|ms| *ms >= 0).ok_or_else(|| {
            format!(
                "the timestamp column `{}` holds {:?}, which is not a valid time",
                self.name,
                format!("{value:.60}")
            )
        })
    }
}
