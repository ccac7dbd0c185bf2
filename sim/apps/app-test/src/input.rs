//! Makes the input, which is the same in every try.

use std::ops::Range;

use bytes::Bytes;
use serde_json::Value as Json;
use trial_client::producer::partition_for_key;
use trial_node::Rng;
use trial_node::Span;
use trial_promises::{Comparison, IdSource};
use trial_scenarios::Scenario;
use trial_serdes::ParsedSchema;
use trial_workloads::{ProduceEntry, UserSchema, Workload};

use crate::encoding::{Encoder, PROVISIONAL_ID, is_uuid};
use crate::obstacle::Obstacle;
use crate::{Input, InputRecord, InputSource, Route, TestPlan, rig};

/// The number of moments at which inputs with a spread event time lie.
const BURSTS: i64 = 5;

/// The number of keys in generated input. One wave of the default input has each once.
pub(crate) const KEYS: usize = 12;
/// Sets the ids of aborted records apart from all others.
const ABORTED_IDS: i64 = 1_000_000;
/// The same for ids that are UUIDs, which start with this.
const ABORTED_UUIDS: &str = "ab047ed0";

/// A record, and all that is decided about it before it is sent.
#[derive(Clone, Debug)]
pub(crate) struct Prepared {
    pub record: InputRecord,
    /// Its index in [`TestPlan::inputs`].
    pub input: usize,
    pub partition: i32,
    /// The same in every try, so that windows are too.
    pub timestamp: i64,
}

/// The schemas of the input. A part without one is sent as it is.
#[derive(Default)]
pub(crate) struct Encoders<'a> {
    key: Option<Encoder<'a>>,
    value: Option<Encoder<'a>>,
}

impl Encoders<'_> {
    pub fn of(input: &Input) -> Encoders<'_> {
        Encoders {
            key: input.key_schema.as_ref().map(Encoder::new),
            value: input.value_schema.as_ref().map(Encoder::new),
        }
    }

    /// Encodes records that are JSON. An empty value becomes a tombstone.
    fn encode(&self, mut records: Vec<InputRecord>) -> Result<Vec<InputRecord>, Obstacle> {
        for (number, record) in (1..).zip(&mut records) {
            for (part, bytes, encoder) in
                [("key", &mut record.key, &self.key), ("value", &mut record.value, &self.value)]
            {
                let Some(encoder) = encoder else { continue };
                let encoded =
                    bytes.as_deref().filter(|text| !text.is_empty()).map(|text| encoder.encode(text));
                *bytes = encoded.transpose().map_err(|why| {
                    Obstacle::new(format!(
                        "the {part} of input {number} does not fit {}: {why}",
                        encoder.file
                    ))
                })?;
            }
        }
        Ok(records)
    }

    /// Replaces the parts of generated records that have a schema with random values. They keep their numbers.
    fn fill(
        &self,
        mut records: Vec<InputRecord>,
        source: &IdSource,
        first_id: usize,
    ) -> Result<Vec<InputRecord>, Obstacle> {
        let field = if let IdSource::Field(path) = source { Some(path.as_str()) } else { None };
        for (id, record) in (first_id..).zip(&mut records) {
            let key = if *source == IdSource::Key { id } else { id % KEYS + 1 };
            for (bytes, encoder, number, path) in
                [(&mut record.key, &self.key, key, Some("")), (&mut record.value, &self.value, id, field)]
            {
                let Some(encoder) = encoder else { continue };
                *bytes = Some(encoder.generate(number, path).map_err(|why| {
                    let file = encoder.file;
                    Obstacle::new(format!(
                        "cannot generate a record that fits {file}: {why}; give records with --input FILE"
                    ))
                })?);
            }
        }
        Ok(records)
    }

    fn id_of(&self, record: &InputRecord, source: &IdSource) -> Option<String> {
        let plain = |bytes: &Option<Bytes>, encoder: &Option<Encoder<'_>>| match encoder {
            Some(encoder) => encoder.plain(bytes.as_ref()?),
            None => bytes.clone(),
        };
        let headers = Vec::from_iter(record.headers.iter().map(|(name, value)| (&name[..], &value[..])));
        source.find(
            plain(&record.key, &self.key).as_deref(),
            plain(&record.value, &self.value).as_deref(),
            &headers,
        )
    }
}

/// Returns the records of all inputs. Those of each stream are spread evenly over one time, which ends at `now_ms`.
/// Those of tables are older.
pub(crate) fn prepare(plan: &TestPlan, now_ms: i64) -> Result<Vec<Prepared>, Obstacle> {
    let mut first_id = 1;
    let mut all = Vec::new();
    for input in &plan.inputs {
        // Each stream has ids of its own, so that a loss in one cannot hide behind another.
        let records = records_of(plan, input, first_id)?;
        first_id += if input.is_table() { 0 } else { records.len() };
        all.push(records);
    }

    let longest = all.iter().map(Vec::len).max().unwrap_or(0) as i64;
    let length_ms = longest.max(plan.event_time.as_millis().cast_signed());
    let mut prepared = Vec::new();
    for (index, (input, records)) in plan.inputs.iter().zip(all).enumerate() {
        let partitions = input.topic().map_or(1, |topic| rig::partitions(plan, topic));
        let first_ms = now_ms - length_ms * if input.is_table() { 2 } else { 1 };
        let count = records.len() as i64;
        // In bursts, so that a window has several records of each key.
        let burst = if plan.event_time == Span::ZERO { 1 } else { (count / BURSTS).max(1) };
        let millis = |number: i64| number / burst * burst * length_ms / count + number % burst;
        prepared.extend(records.into_iter().enumerate().map(|(number, record)| {
            Prepared {
                input: index,
                partition: record
                    .key
                    .as_ref()
                    .map_or(number % partitions, |key| partition_for_key(key, partitions) as usize)
                    as i32,
                timestamp: first_ms + millis(number as i64),
                record,
            }
        }));
    }
    Ok(prepared)
}

fn records_of(plan: &TestPlan, input: &Input, first_id: usize) -> Result<Vec<InputRecord>, Obstacle> {
    let encoders = Encoders::of(input);
    let records = match &input.source {
        InputSource::Given(records) => encoders.encode(records.clone())?,
        InputSource::Generated(count) => match of_workload(plan, input, *count)? {
            Some(records) => records,
            None => encoders.fill(generated(&input.id, first_id..first_id + count), &input.id, first_id)?,
        },
    };

    // The id of a request may come with its response.
    let needs_ids = matches!(plan.comparison, Comparison::Values | Comparison::Ids);
    match &input.route {
        Route::Stream(topic)
            if needs_ids && records.iter().all(|it| encoders.id_of(it, &input.id).is_none()) =>
        {
            Err(Obstacle::new(format!(
                "the input has no ids in {} of `{topic}`; name their place with --id FIELD, --in-id FIELD or --id-key, or do \
                 without them with --compare outputs or --compare table. If it only serves for lookups, give it with --table",
                input.id
            )))
        }
        _ => Ok(records),
    }
}

/// Copies a record for a transaction that will be aborted, with an id that no committed input has. If the schema
/// allows no such id, it keeps its own, and an application that reads it writes it twice.
pub(crate) fn to_abort(input: &Prepared, source: &IdSource, encoders: &Encoders<'_>) -> Prepared {
    let mut copy = input.clone();
    let Some(id) = encoders.id_of(&input.record, source) else { return copy };
    let number = id.parse::<i64>().ok().and_then(|number| number.checked_add(ABORTED_IDS));
    let other = match number {
        Some(number) => number.to_string(),
        None if is_uuid(&id) => format!("{ABORTED_UUIDS}{}", &id[ABORTED_UUIDS.len()..]),
        None => format!("{id}-aborted"),
    };

    let InputRecord { key, value, headers } = &mut copy.record;
    let change = |bytes: &mut Option<Bytes>, encoder: &Encoder<'_>, path| {
        *bytes = bytes.take().map(|bytes| encoder.with_id(&bytes, path, &other).unwrap_or(bytes));
    };
    match (source, &encoders.key, &encoders.value) {
        (IdSource::Key, Some(encoder), _) => change(key, encoder, ""),
        (IdSource::Key, None, _) => *key = Some(other.into()),
        (IdSource::Header(name), ..) => *headers = vec![(name.clone().into(), other.into())],
        (IdSource::Field(path), _, Some(encoder)) => change(value, encoder, path),
        (IdSource::Field(path), _, None) => {
            let text = value.as_deref().unwrap_or_default();
            let mut json: Json = serde_json::from_slice(text).expect("the id was found in it");
            change_field(&mut json, path, &|field| match number {
                Some(number) if field.is_number() => number.into(),
                _ => other.as_str().into(),
            });
            *value = Some(json.to_string().into());
        }
    }
    copy
}

/// Replaces the field that [`IdSource::Field`] finds.
fn change_field(json: &mut Json, path: &str, new: &dyn Fn(&Json) -> Json) {
    if let Some(field) = json.get_mut(path) {
        *field = new(field);
    } else if let Some(mut inner) = json.as_str().and_then(|text| serde_json::from_str(text).ok()) {
        change_field(&mut inner, path, new);
        *json = inner.to_string().into();
    } else if let Some((name, rest)) = path.split_once('.')
        && let Some(inner) = json.get_mut(name)
    {
        change_field(inner, rest, new);
    }
}

/// Returns the records that the scenario's producer of the input describes, if it does.
fn of_workload(plan: &TestPlan, input: &Input, count: usize) -> Result<Option<Vec<InputRecord>>, Obstacle> {
    let Some(topic) = input.topic() else { return Ok(None) };
    let mut described =
        producers(plan.scenario.as_ref(), topic).filter_map(|it| Some((it, it.records.as_ref()?)));
    let Some((produce, records)) = described.next() else { return Ok(None) };
    let count = records.count().map_or(count as u64, |own| own.min(crate::RECORDS_MAX as u64));
    let record = |(key, value)| InputRecord { key, value, headers: Vec::new() };

    // In its own schemas, the workload makes up the fields that its records lack.
    let text = |schema: &Option<UserSchema>| schema.as_ref().map(|it| it.schema().canonical().to_owned());
    let own = produce.first_schemas();
    let own = [&own.key, &own.value].map(text);
    if own == [None, None] || own != [&input.key_schema, &input.value_schema].map(text) {
        return Encoders::of(input)
            .encode(records.sample(topic, count).into_iter().map(record).collect())
            .map(Some);
    }

    let sample = trial_serdes::encoded_sample(produce, count, PROVISIONAL_ID).map_err(Obstacle::new)?;
    Ok(Some(
        sample.into_iter().map(|it| record((it.key.map(Bytes::from), it.value.map(Bytes::from)))).collect(),
    ))
}

/// Lists a scenario's producers of a topic. For the input's topic, they only lend their records and schemas.
pub fn producers<'a>(
    scenario: Option<&'a Scenario>,
    topic: &'a str,
) -> impl Iterator<Item = &'a ProduceEntry> {
    let workloads = scenario.into_iter().flat_map(|scenario| &scenario.workloads);
    workloads.filter_map(move |workload| match workload.get_ref() {
        Workload::Produce(produce) if produce.topic == topic => Some::<&ProduceEntry>(produce),
        _ => None,
    })
}

fn generated(source: &IdSource, ids: Range<usize>) -> Vec<InputRecord> {
    let mut rng = Rng::named(0, "amounts");
    let record = |id: usize| {
        let path = if let IdSource::Field(path) = source { path.as_str() } else { "id" };
        let nested =
            path.rsplit('.').fold(id.to_string(), |inner, name| format!("{{{}: {inner}}}", Json::from(name)));
        let amount =
            if path == "amount" { String::new() } else { format!(", \"amount\": {}", rng.between(1, 9)) };
        let value = format!("{}{amount}}}", &nested[..nested.len() - 1]);

        let key = if *source == IdSource::Key { id.to_string() } else { format!("key-{}", id % KEYS) };
        let headers = match source {
            IdSource::Header(name) => vec![(Bytes::from(name.clone()), Bytes::from(id.to_string()))],
            IdSource::Field(_) | IdSource::Key => Vec::new(),
        };
        InputRecord { key: Some(key.into()), value: Some(value.into()), headers }
    };
    ids.map(record).collect()
}

#[cfg(test)]
mod tests;
