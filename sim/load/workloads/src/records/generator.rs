//! Encodes the record with a given number.

use std::sync::Arc;

use serde_json::Value as Json;
use trial_node::{Now, Rng, Time};

use super::cell::{Cell, json};
use super::field::{Draw, Field};
use super::{Format, StructuredRecords};

/// Generates structured records, one at a time, into buffers that it reuses.
#[derive(Clone, Debug)]
pub struct RecordGenerator {
    records: Arc<StructuredRecords>,
    seed: u64,
    /// The wall time at the start of the run. It is read once, so later clock faults do not move event time.
    epoch_ms: Option<i64>,
    key: Nullable,
    value: Nullable,
}

#[derive(Clone, Debug, Default)]
struct Nullable {
    bytes: Vec<u8>,
    is_set: bool,
}

impl Nullable {
    /// Replaces the bytes with what `write` writes. It returns `None` for null.
    fn set(&mut self, write: impl FnOnce(&mut Vec<u8>) -> Option<()>) {
        self.bytes.clear();
        self.is_set = write(&mut self.bytes).is_some();
    }

    fn get(&self) -> Option<&[u8]> {
        self.is_set.then_some(&self.bytes)
    }
}

impl RecordGenerator {
    /// Creates the generator of the records for `topic`.
    pub fn new(mut records: StructuredRecords, topic: &str) -> RecordGenerator {
        // Mixed, or neighboring seeds would give the same records, one position apart.
        let seed = Rng::named(records.seed_from(topic), "records").next_u64();
        let (key, value) = Default::default();
        RecordGenerator { records: Arc::new(records), seed, epoch_ms: None, key, value }
    }

    /// Generates from another description, with the same seed and clock.
    pub(crate) fn follow(&mut self, records: &Arc<StructuredRecords>) {
        self.records = Arc::clone(records);
    }

    /// Returns true if the workload has no record with this number.
    pub(crate) fn ends_before(&self, number: u64) -> bool {
        self.records.count().is_some_and(|count| count <= number)
    }

    /// Learns the wall time at which the run began. Only the first call counts.
    pub(crate) fn set_clock(&mut self, now: Now) {
        self.epoch_ms.get_or_insert(now.wall_ms - millis(now.mono));
    }

    /// Generates record `number`, which is scheduled for `intended`, and returns its timestamp.
    pub fn generate(&mut self, number: u64, intended: Time) -> i64 {
        let records = &*self.records;
        let mut rng = Rng::named(self.seed.wrapping_add(number), "");
        let late = records.late.filter(|late| late.percent.strikes(&mut rng));
        let late_ms = late.map_or(0, |late| rng.between(0, late.by.as_millis())).cast_signed();
        let event_time = (self.epoch_ms.unwrap_or(0) + millis(intended) - late_ms).max(0);
        let is_tombstone = records.tombstone_percent.strikes(&mut rng);
        let key_format = records.key_format.map_or(Format::Kafka, Format::generated);
        let format = records.format.map_or(Format::Json, Format::generated);

        if let Some(index) = number.checked_rem(records.rows.len() as u64) {
            let row = &records.rows[index as usize];
            let value = row.value.as_ref().filter(|_| !is_tombstone);
            self.key.set(|out| row.key.as_ref().map(|key| Cell::Literal(key).write(key_format, out)));
            self.value.set(|out| value.map(|value| write_literal(value, format, out)));
            return row.timestamp.unwrap_or(event_time);
        }
        let record = Generated { records, seed: self.seed, number, event_time };
        self.key.set(|out| record.write_field(records.field(records.key.as_deref())?, key_format, out));
        self.value.set(|out| if is_tombstone { None } else { record.write_value(format, out) });
        let timestamp = records.field(records.timestamp.as_deref());
        let timestamp =
            timestamp.and_then(|field| field.draw(&mut record.draw(field, &mut self.key.bytes)?).integer());
        timestamp.unwrap_or(event_time).max(0)
    }

    /// Returns the key and value of the record generated last.
    pub fn record(&self) -> (Option<&[u8]>, Option<&[u8]>) {
        (self.key.get(), self.value.get())
    }
}

fn millis(time: Time) -> i64 {
    time.since(Time::ZERO).as_millis().cast_signed()
}

/// Writes a row's value. Text is sent as it stands, so that a row can be malformed on purpose.
fn write_literal(value: &Json, format: Format, out: &mut Vec<u8>) {
    match value {
        Json::String(text) => out.extend(text.as_bytes()),
        Json::Array(items) if format == Format::Delimited => {
            separated(items, out, |item, out| Cell::Literal(item).write(format, out));
        }
        _ => Cell::Literal(value).write(format, out),
    }
}

fn separated<T>(
    items: impl IntoIterator<Item = T>,
    out: &mut Vec<u8>,
    mut write: impl FnMut(T, &mut Vec<u8>),
) {
    for (index, item) in items.into_iter().enumerate() {
        out.extend((index > 0).then_some(b','));
        write(item, out);
    }
}

/// One record with generated fields.
struct Generated<'a> {
    records: &'a StructuredRecords,
    seed: u64,
    number: u64,
    event_time: i64,
}

impl Generated<'_> {
    /// Writes the value. Formats without names leave out the key, since their readers count columns.
    fn write_value(&self, format: Format, out: &mut Vec<u8>) -> Option<()> {
        let StructuredRecords { fields, key, .. } = self.records;
        let mut columns = fields.iter().filter(|field| Some(&field.name) != key.as_ref());
        match format {
            Format::Kafka | Format::Int => self.write_field(columns.next()?, format, out)?,
            Format::Delimited => separated(columns, out, |field, out| {
                self.write_field(field, format, out);
            }),
            Format::Json | Format::Avro | Format::Protobuf | Format::JsonSr => {
                out.push(b'{');
                separated(fields, out, |field, out| {
                    json(&field.name, out);
                    out.push(b':');
                    self.write_field(field, format, out).unwrap_or_else(|| out.extend(b"null"));
                });
                out.push(b'}');
            }
        }
        Some(())
    }

    /// Writes a field, or returns `None` if it is null.
    fn write_field(&self, field: &Field, format: Format, out: &mut Vec<u8>) -> Option<()> {
        let mut draw = self.draw(field, out)?;
        match field.list {
            None => field.draw(&mut draw).write(format, out),
            Some(lengths) => {
                let length = lengths.draw(0, draw.tied.as_mut().unwrap_or(&mut draw.rng));
                out.push(b'[');
                separated(0..length, out, |_, out| field.draw(&mut draw).write(Format::Json, out));
                out.push(b']');
            }
        }
        Some(())
    }

    /// Prepares a field's draw, or returns `None` if the field is null. `scratch` is left as it was.
    fn draw(&self, field: &Field, scratch: &mut Vec<u8>) -> Option<Draw> {
        let number = self.number / self.records.group.filter(|_| field.shared).unwrap_or(1);
        let mut rng = Rng::named(self.seed.wrapping_add(number), &field.name);
        if field.null_percent.strikes(&mut rng) {
            return None;
        }
        let tied = self.records.field(field.by.as_deref()).map(|other| {
            let start = scratch.len();
            self.write_field(other, Format::Json, scratch);
            let hash = Rng::named(0, &String::from_utf8_lossy(&scratch[start..])).next_u64();
            scratch.truncate(start);
            Rng::named(hash, &field.name)
        });
        Some(Draw { number, event_time: self.event_time, rng, tied })
    }
}
