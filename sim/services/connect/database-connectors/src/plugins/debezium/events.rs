//! Debezium's change events: key, envelope and tombstone.

use std::sync::Arc;

use trial_connect_api::{Data, Record};
use trial_schema_formats::{Datum, Field, Shape};
use trial_wire::{StrBytes, TopicName};

use super::{BINLOG, Engine};
use crate::protocol::{Change, ChangeKind};
use crate::row::{Row, RowWriter, TimeForm};
use crate::table::Table;

/// The names that all tables of a connector share.
#[derive(Clone, Copy)]
pub(super) struct Names<'a> {
    pub engine: Engine,
    pub prefix: &'a str,
    pub dbname: &'a str,
}

/// Makes the events of one table.
#[derive(Clone, Debug)]
pub(crate) struct CapturedTable {
    pub index: usize,
    pub(super) has_tombstones: bool,
    pub(super) skipped: Vec<ChangeKind>,
    engine: Engine,
    topic: TopicName,
    writer: RowWriter,
    key: Arc<Shape>,
    envelope: Arc<Shape>,
    source: Shape,
    /// The first fields of `source`, which are the same in all events.
    place: Vec<Datum>,
}

/// The part of `source` that differs between events.
#[derive(Clone, Copy)]
pub(super) struct Moment {
    pub position: u64,
    pub transaction: usize,
    pub at_ms: i64,
    /// `true`, `last` or `false`.
    pub snapshot: &'static str,
}

pub(super) fn operation(kind: ChangeKind) -> &'static str {
    match kind {
        ChangeKind::Insert => "c",
        ChangeKind::Update => "u",
        ChangeKind::Delete => "d",
    }
}

impl CapturedTable {
    pub(super) fn new(
        (index, table): (usize, &Table),
        Names { engine, prefix, dbname }: Names<'_>,
        schema: &str,
        time_form: TimeForm,
    ) -> CapturedTable {
        let name = table.simple_name();
        let topic = format!("{prefix}.{schema}.{name}");
        let writer = RowWriter::new(index, table, format!("{topic}.Value"), time_form);

        let (connector, place, numbers) = match engine {
            Engine::Postgres => ("postgresql", [("db", dbname), ("schema", schema)], ["txId", "lsn"]),
            Engine::MySql => ("mysql", [("db", schema), ("file", BINLOG)], ["thread", "pos"]),
        };
        let place = [&[("connector", connector), ("name", prefix), ("table", name)][..], &place[..]].concat();
        let mut fields = Vec::from_iter(place.iter().map(|(field, _)| Field::new(field, Shape::Text)));
        fields.extend([Field::new("ts_ms", Shape::Int64), Field::new("snapshot", Shape::Text.optional())]);
        fields.extend(numbers.map(|field| Field::new(field, Shape::Int64.optional())));
        let source = Shape::Record { name: format!("io.debezium.connector.{connector}.Source"), fields };

        let row = Shape::clone(&writer.shape).optional();
        let envelope = vec![
            Field::new("before", row.clone()),
            Field::new("after", row),
            Field::new("source", source.clone()),
            Field::new("op", Shape::Text),
            Field::new("ts_ms", Shape::Int64.optional()),
        ];
        CapturedTable {
            index,
            has_tombstones: true,
            skipped: Vec::new(),
            engine,
            key: Arc::new(Shape::Record {
                name: format!("{topic}.Key"),
                fields: vec![writer.key_field().clone()],
            }),
            envelope: Arc::new(Shape::Record { name: format!("{topic}.Envelope"), fields: envelope }),
            source,
            place: place.iter().map(|(_, value)| Datum::Text((*value).to_owned())).collect(),
            topic: TopicName(StrBytes::from_string(topic)),
            writer,
        }
    }

    /// Makes the event of a row in a snapshot.
    pub(super) fn read(&self, row: Row, moment: Moment, now_ms: i64) -> Record {
        self.event("r", None, Some(row), moment, now_ms)
    }

    /// Makes the records of a change: none if its operation is skipped, and two for a deletion with its tombstone.
    pub fn changed(&self, change: &Change, now_ms: i64) -> Vec<Record> {
        let Change { kind, row, before, transaction, commit_ms, .. } = *change;
        if self.skipped.contains(&kind) {
            return Vec::new();
        }

        let moment = Moment { position: row.position, transaction, at_ms: commit_ms, snapshot: "false" };
        let event = match kind {
            ChangeKind::Delete => self.event("d", Some(row), None, moment, now_ms),
            // PostgreSQL logs no old values by default.
            _ => self.event(
                operation(kind),
                before.filter(|_| self.engine == Engine::MySql),
                Some(row),
                moment,
                now_ms,
            ),
        };

        let has_tombstone = kind == ChangeKind::Delete && self.has_tombstones;
        let tombstone = has_tombstone.then(|| Record::new(self.topic.clone(), event.key.clone(), Data::Null));
        [event].into_iter().chain(tombstone).collect()
    }

    fn event(
        &self,
        op: &str,
        before: Option<Row>,
        after: Option<Row>,
        moment: Moment,
        now_ms: i64,
    ) -> Record {
        let transaction = match self.engine {
            Engine::Postgres => Datum::Int(moment.transaction as i64),
            Engine::MySql => Datum::Null,
        };
        let changing = [
            Datum::Int(moment.at_ms),
            Datum::Text(moment.snapshot.to_owned()),
            transaction,
            Datum::Int(moment.position as i64),
        ];
        let source = filled(&self.source, self.place.iter().cloned().chain(changing));

        let image = |row: Option<Row>| row.map_or(Datum::Null, |row| self.writer.write(row));
        let parts = [image(before), image(after), source, Datum::Text(op.to_owned()), Datum::Int(now_ms)];
        let id = after.or(before).map(|row| Datum::Int(row.id));
        Record::new(
            self.topic.clone(),
            Data::Typed(Arc::clone(&self.key), filled(&self.key, id)),
            Data::Typed(Arc::clone(&self.envelope), filled(&self.envelope, parts)),
        )
    }
}

/// Gives the fields of a struct their values, in order.
fn filled(shape: &Shape, values: impl IntoIterator<Item = Datum>) -> Datum {
    let Shape::Record { fields, .. } = shape else { return Datum::Null };
    Datum::Record(fields.iter().map(|field| field.name.clone()).zip(values).collect())
}

/// Makes a heartbeat, whose only purpose is to carry an offset.
pub(super) fn heartbeat(topic: &str, server: &str, now_ms: i64) -> Record {
    let key =
        single("common.ServerNameKey", Field::new("serverName", Shape::Text), Datum::Text(server.to_owned()));
    let value = single("common.Heartbeat", Field::new("ts_ms", Shape::Int64), Datum::Int(now_ms));
    Record { partition: Some(0), ..Record::new(TopicName(topic.to_owned().into()), key, value) }
}

/// Makes the outline of a schema change, to see what transforms would do with one.
pub(super) fn schema_change(topic: &str) -> Record {
    let [key, value] = ["mysql.SchemaChangeKey", "mysql.SchemaChangeValue"]
        .map(|name| single(name, Field::new("databaseName", Shape::Text), Datum::Text(String::new())));
    Record::new(TopicName(topic.to_owned().into()), key, value)
}

fn single(name: &str, field: Field, value: Datum) -> Data {
    let shape = Shape::Record { name: format!("io.debezium.connector.{name}"), fields: vec![field] };
    let datum = filled(&shape, [value]);
    Data::Typed(Arc::new(shape), datum)
}
