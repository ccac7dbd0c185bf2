//! Makes the input, which is the same in every try.

use bytes::Bytes;
use serde_json::Value as Json;
use trial_client::producer::partition_for_key;
use trial_delivery::{Comparison, IdSource};
use trial_node::Rng;
use trial_workloads::Workload;

use crate::obstacle::Obstacle;
use crate::{InputRecord, InputSource, TestPlan};

/// The number of keys in generated input. One wave of the default input has each once.
const KEYS: usize = 12;
/// Sets the ids of aborted records apart from all others.
const ABORTED_IDS: i64 = 1_000_000;

/// A record, and all that is decided about it before it is sent.
#[derive(Clone, Debug)]
pub(crate) struct Prepared {
    pub record: InputRecord,
    pub partition: i32,
    /// The same in every try, so that windows are too.
    pub timestamp: i64,
}

/// Returns the input for a topic with this many partitions. Its timestamps end at `now_ms`.
pub(crate) fn prepare(
    plan: &TestPlan,
    topic: &str,
    partitions: usize,
    now_ms: i64,
) -> Result<Vec<Prepared>, Obstacle> {
    let records = match &plan.input {
        InputSource::Given(records) => records.clone(),
        InputSource::Generated(count) => {
            of_workload(plan, topic, *count).unwrap_or_else(|| generated(&plan.id, *count))
        }
    };

    let needs_ids = matches!(plan.comparison, Comparison::Values | Comparison::Ids);
    if needs_ids && records.iter().all(|record| id_of(record, &plan.id).is_none()) {
        return Err(Obstacle::new(format!(
            "the input has no ids in {}; name their place with --id FIELD or --id-key, or do without them with \
             --compare outputs or --compare table",
            plan.id
        )));
    }

    let first_ms = now_ms - records.len() as i64;
    let prepared = records.into_iter().enumerate().map(|(index, record)| Prepared {
        partition: record
            .key
            .as_ref()
            .map_or(index % partitions, |key| partition_for_key(key, partitions) as usize)
            as i32,
        timestamp: first_ms + index as i64,
        record,
    });
    Ok(prepared.collect())
}

/// Copies a record for a transaction that will be aborted, with an id that no committed input has.
pub(crate) fn to_abort(input: &Prepared, source: &IdSource) -> Prepared {
    let mut copy = input.clone();
    let Some(id) = id_of(&input.record, source) else { return copy };
    let number = id.parse::<i64>().ok().and_then(|number| number.checked_add(ABORTED_IDS));
    let other = number.map_or_else(|| format!("{id}-aborted"), |number| number.to_string());

    match source {
        IdSource::Key => copy.record.key = Some(other.into()),
        IdSource::Header(name) => copy.record.headers = vec![(name.clone().into(), other.into())],
        IdSource::Field(path) => {
            let value = input.record.value.as_deref().unwrap_or_default();
            let mut json: Json = serde_json::from_slice(value).expect("the id was found in it");
            let field = field_mut(&mut json, path);
            *field = number.filter(|_| field.is_number()).map_or(other.into(), Json::from);
            copy.record.value = Some(json.to_string().into());
        }
    }
    copy
}

fn id_of(record: &InputRecord, source: &IdSource) -> Option<String> {
    let headers = Vec::from_iter(record.headers.iter().map(|(name, value)| (&name[..], &value[..])));
    source.find(record.key.as_deref(), record.value.as_deref(), &headers)
}

/// Finds a field as [`IdSource::Field`] does.
fn field_mut<'a>(json: &'a mut Json, path: &str) -> &'a mut Json {
    if json.get(path).is_some() {
        &mut json[path]
    } else {
        path.split('.').fold(json, |json, name| &mut json[name])
    }
}

fn of_workload(plan: &TestPlan, topic: &str, count: usize) -> Option<Vec<InputRecord>> {
    let records = plan.scenario.as_ref()?.workloads.iter().find_map(|workload| match workload.get_ref() {
        Workload::Produce(produce) if produce.topic == topic => produce.records.as_ref(),
        _ => None,
    })?;

    let count = records.count().map_or(count as u64, |own| own.min(crate::RECORDS_MAX as u64));
    let sample = records.sample(topic, count).into_iter();
    Some(sample.map(|(key, value)| InputRecord { key, value, headers: Vec::new() }).collect())
}

fn generated(source: &IdSource, count: usize) -> Vec<InputRecord> {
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
    (1..=count).map(record).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generated_and_aborted_records_have_their_ids_where_the_user_looks() {
        let fields = ["id", "order.id", "a\"b"].map(|path| IdSource::Field(path.to_owned()));
        for source in fields.into_iter().chain([IdSource::Key, IdSource::Header("event".to_owned())]) {
            let record = generated(&source, 7).pop().unwrap();
            assert_eq!(id_of(&record, &source).as_deref(), Some("7"), "{source}");

            let aborted = to_abort(&Prepared { record, partition: 0, timestamp: 0 }, &source);
            assert_eq!(id_of(&aborted.record, &source).as_deref(), Some("1000007"), "{source}");
        }
    }
}
