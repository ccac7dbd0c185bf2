//! The JDBC source, which polls tables: its settings and its offsets.
//!
//! Confluent's source takes either `table.whitelist` and the `.column.name` settings, or `table.include.list` and the
//! mappings. Its patterns must match `SCHEMA.TABLE`, in the same letter case.

pub(super) mod tables;
mod task;

use std::sync::Arc;

use serde_json::{Map, Value};
use trial_connect_api::{Data, Record, Settings, SourceOffset, SourcePartition};
use trial_node::Span;
use trial_wire::TopicName;

pub(super) use self::task::PollTask;
use super::link::{Attempts, PAUSE_MIN};
use super::{Vendor, database_at};
use crate::protocol::Cursor;
use crate::row::{Row, RowWriter};
use crate::table::Catalog;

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
    /// Below 1 for no limit.
    query_attempts: i64,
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

    pub fn has_ids(self) -> bool {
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
    pub(super) fn read(settings: &mut Settings<'_>, catalog: &Catalog, vendor: Vendor) -> PollSettings {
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

        let tables = tables::select(settings, catalog, database, vendor, mode);

        let is_confluent = vendor == Vendor::Confluent;
        let initial_ms = match is_confluent {
            true => settings.number("timestamp.initial", 0, -1..=i64::MAX),
            false => settings.number("timestamp.initial.ms", 0, i64::MIN..=i64::MAX).max(0),
        };
        PollSettings {
            database: database.unwrap_or_default(),
            tables,
            mode,
            interval: settings.millis("poll.interval.ms", 5_000).max(PAUSE_MIN),
            delay: settings.millis("timestamp.delay.interval.ms", 0),
            attempts: Attempts::read(settings),
            holds_offsets_back: is_confluent,
            batch_max: settings.number(
                "batch.max.rows",
                if is_confluent { 1_000 } else { 100 },
                1..=i32::MAX as usize,
            ),
            initial_ms: (initial_ms >= 0 || !mode.has_timestamps()).then_some(initial_ms),
            query_attempts: if is_confluent {
                settings.number("query.retry.attempts", -1, -1..=i64::MAX)
            } else {
                -1
            },
        }
    }
}
