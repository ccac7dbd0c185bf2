//! Debezium's `EventRouter`, which turns each new row of an outbox table into the event that it holds.

use std::sync::Arc;

use trial_schema_formats::{Datum, Shape, TimeUnit};

use super::debezium::is_envelope;
use super::expansion::expand;
use super::object::{Member, Object};
use super::routing::{Renaming, checked};
use super::{Apply, Side};
use crate::{ConnectError, Data, Header, Record, Settings};

pub(super) const CLASS: &str = "io.debezium.transforms.outbox.EventRouter";
const PURPOSE: &str = "Read Outbox Event";
const PLACEMENT: &str = "table.fields.additional.placement";

/// The columns of an outbox table that a router reads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutboxColumns {
    /// The event's id, which becomes a header.
    pub id: String,
    /// The record's key.
    pub key: String,
    /// The record's value.
    pub payload: String,
    /// The text from which the topic is made.
    pub route: String,
    /// The record's timestamp.
    pub timestamp: Option<String>,
    /// The version of the value's schema, which is a 32-bit integer.
    pub version: Option<String>,
    /// Further columns, each with its place and its name there.
    pub additions: Vec<(String, Placement, String)>,
}

/// The part of a record that gets a further column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Placement {
    /// A header.
    Header,
    /// A field of the value, beside `payload`.
    Envelope,
    /// The partition, which needs a 32-bit integer.
    Partition,
}

struct EventRouter {
    columns: OutboxColumns,
    topic: Renaming,
    fails_on_updates: bool,
    ignores_missing: bool,
    has_tombstones: bool,
    expands_payload: bool,
    keeps_nulls: bool,
}

pub(super) fn event_router(settings: &mut Settings<'_>, _: Side) -> Apply {
    // The original takes this setting, but never reads that column.
    settings.text("table.field.event.type", "type");
    let regex = settings.text("route.topic.regex", "(?<routedByValue>.*)");
    let replacement = settings.text("route.topic.replacement", "outbox.event.${routedByValue}");

    let router = EventRouter {
        columns: OutboxColumns::read(settings),
        topic: Renaming::new(settings, "route.topic.regex", &regex, &replacement),
        fails_on_updates: settings
            .choice("table.op.invalid.behavior", &[("warn", false), ("error", false), ("fatal", true)]),
        ignores_missing: settings
            .choice("table.field.additional.missing", &[("error", false), ("ignore", true)]),
        has_tombstones: settings.flag("route.tombstone.on.empty.payload", false),
        expands_payload: settings.flag("table.expand.json.payload", false),
        keeps_nulls: settings
            .choice("table.json.payload.null.behavior", &[("ignore", false), ("optional_bytes", true)]),
    };
    Arc::new(move |record, _| router.apply(record))
}

impl OutboxColumns {
    pub(super) fn read(settings: &mut Settings<'_>) -> OutboxColumns {
        let mut additions = Vec::new();
        for item in settings.list(PLACEMENT, "") {
            match addition(&item) {
                Some(addition) => additions.push(addition),
                None => settings.invalid(
                    PLACEMENT,
                    "each item needs COLUMN:PLACE or COLUMN:PLACE:NAME, with header, envelope or partition as PLACE",
                ),
            }
        }

        OutboxColumns {
            id: settings.text("table.field.event.id", "id"),
            key: settings.text("table.field.event.key", "aggregateid"),
            payload: settings.text("table.field.event.payload", "payload"),
            route: settings.text("route.by.field", "aggregatetype"),
            timestamp: settings.optional("table.field.event.timestamp").map(str::to_owned),
            version: settings.optional("table.field.event.schema.version").map(str::to_owned),
            additions,
        }
    }
}

fn addition(item: &str) -> Option<(String, Placement, String)> {
    let (column, place, name) = match Vec::from_iter(item.split(':').map(str::trim))[..] {
        [column, place] => (column, place, column),
        [column, place, name] => (column, place, name),
        _ => return None,
    };
    let place = match place.to_ascii_lowercase().as_str() {
        "header" => Placement::Header,
        "envelope" => Placement::Envelope,
        "partition" => Placement::Partition,
        _ => return None,
    };
    Some((column.to_owned(), place, name.to_owned()))
}

impl EventRouter {
    fn apply(&self, record: &mut Record) -> Result<bool, ConnectError> {
        if record.value.is_null() || !is_envelope(&record.value) {
            return Ok(!record.value.is_null());
        }

        let mut envelope = Object::open(std::mem::take(&mut record.value), PURPOSE)?;
        let operation = text(column(&envelope, "op")?)?;
        if operation == "u" && self.fails_on_updates {
            let what =
                format!("the outbox row {} was updated, and table.op.invalid.behavior is fatal", record.key);
            return Err(ConnectError::of_class("java.lang.IllegalStateException", what));
        } else if operation == "u" || operation == "d" {
            return Ok(false);
        }

        let row = envelope.remove("after").filter(|row| row.value != Datum::Null);
        let row = row.ok_or_else(|| ConnectError::data("the change event has no new row"))?;
        let row = Object::open(row.into_data(), PURPOSE)?;
        let route = text(column(&row, &self.columns.route)?)?;

        record.timestamp = self.timestamp(&envelope, &row)?;
        record.key = column(&row, &self.columns.key)?.into_data();
        record.headers.push(Header { name: "id".into(), value: column(&row, &self.columns.id)?.into_data() });
        record.partition = None;
        record.value = self.place_columns(&row, &route, record)?;
        record.topic = checked(self.topic.apply(&route)?.unwrap_or(route))?;
        Ok(true)
    }

    fn timestamp(&self, envelope: &Object, row: &Object) -> Result<Option<i64>, ConnectError> {
        let own = self.columns.timestamp.as_ref().map(|name| column(row, name)).transpose()?;
        match own.filter(|own| own.value != Datum::Null) {
            // Debezium has the unit from the name of the column's schema, which simulated tables lack. From 1973 on,
            // the size tells it.
            Some(Member { value: Datum::Int(time), field }) if *field.shape.required() == Shape::Int64 => {
                Ok(Some(match time {
                    ..100_000_000_000_000 => time,
                    100_000_000_000_000..100_000_000_000_000_000 => time / 1_000,
                    _ => time / 1_000_000,
                }))
            }
            // Milliseconds are Connect's own type, which Debezium refuses.
            Some(Member { value: Datum::Timestamp(nanos), field })
                if *field.shape.required() != Shape::Timestamp(TimeUnit::Millis) =>
            {
                Ok(i64::try_from(nanos / 1_000_000).ok())
            }
            Some(own) => Err(wrong_type(&own, "one of Debezium's timestamps without a zone")),
            None => match column(envelope, "ts_ms")?.value {
                Datum::Int(time) => Ok(Some(time)),
                _ => Ok(None),
            },
        }
    }

    /// Gives `record` its further headers and its partition, and returns its value.
    fn place_columns(&self, row: &Object, route: &str, record: &mut Record) -> Result<Data, ConnectError> {
        let mut payload = column(row, &self.columns.payload)?;
        if self.expands_payload {
            expand(&mut payload, self.keeps_nulls)?;
        }
        let is_empty = match &payload.value {
            Datum::Text(text) => text.trim().is_empty(),
            other => *other == Datum::Null,
        };

        let name = match row.name.as_deref().unwrap_or_default().rsplit_once('.') {
            Some((table, last)) => format!("{table}.{route}.{last}"),
            None => route.to_owned(),
        };
        let members = vec![Member::new("payload", payload.field.shape, payload.value)];
        let mut value = Object { name: Some(name), is_optional: false, members };

        let additions = &self.columns.additions;
        for (source, place, name) in
            additions.iter().filter(|it| !self.ignores_missing || row.get(&it.0).is_some())
        {
            let found = column(row, source)?;
            match place {
                Placement::Header => {
                    record.headers.push(Header { name: name.clone().into(), value: found.into_data() });
                }
                Placement::Envelope => value.insert(Member::new(name, found.field.shape, found.value))?,
                Placement::Partition => record.partition = integer(found)?,
            }
        }

        let has_envelope = additions.iter().any(|(_, place, _)| *place == Placement::Envelope);
        if let Some(version) = self.columns.version.as_ref().filter(|_| has_envelope) {
            integer(column(row, version)?)?;
        }
        Ok(match has_envelope {
            _ if is_empty && self.has_tombstones => Data::Null,
            true => value.close(),
            false => value.members.swap_remove(0).into_data(),
        })
    }
}

fn column(row: &Object, name: &str) -> Result<Member, ConnectError> {
    row.get(name).cloned().ok_or_else(|| ConnectError::data(format!("{name} is not a valid field name")))
}

fn text(member: Member) -> Result<String, ConnectError> {
    match member.value {
        Datum::Text(text) => Ok(text),
        _ => Err(wrong_type(&member, "a string")),
    }
}

fn integer(member: Member) -> Result<Option<i32>, ConnectError> {
    match (member.field.shape.required(), &member.value) {
        (Shape::Int32, Datum::Int(number)) => Ok(i32::try_from(*number).ok()),
        (Shape::Int32, Datum::Null) => Ok(None),
        _ => Err(wrong_type(&member, "a 32-bit integer")),
    }
}

fn wrong_type(member: &Member, wanted: &str) -> ConnectError {
    ConnectError::data(format!("the outbox router needs {wanted} in the field {}", member.field.name))
}
