//! Produce in version 3: each record names its formats and schemas, and gets a report of its own.

use jiff::Timestamp;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Deserializer, Value, json};
use trial_java::json::Json;
use trial_service_api::stream::goes_on;
use trial_sorted::SortedSet;
use trial_wire::http::StatusCode;

use super::schema::{SchemaChoice, Source, Subject};
use super::{Draft, Drafts, Encoding, Part, RECORDS_MAX, Results, from_base64, too_many_records};
use crate::api::v3::Cluster;
use crate::http::{self, ApiError, Format, JSON, Loose, Request, member, ordered};
use crate::node::{Call, Reply};

/// The most entries of a batch (`api.v3.produce.batch.maximum.entries`).
const ENTRIES_MAX: usize = 10;
/// The most different schemas that the records of one request may name.
const SCHEMAS_MAX: usize = 100;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Record {
    /// Names an entry of a batch.
    id: Option<Loose<String>>,
    partition_id: Option<Loose<i32>>,
    headers: Option<Vec<Header>>,
    key: Option<Data>,
    value: Option<Data>,
    timestamp: Option<Loose<Timestamp>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Header {
    name: String,
    value: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Data {
    #[serde(rename = "type")]
    format: Option<Loose<Format>>,
    subject: Option<String>,
    subject_name_strategy: Option<Loose<Subject>>,
    schema_id: Option<Loose<u32>>,
    schema_version: Option<Loose<u32>>,
    schema: Option<String>,
    data: Option<IgnoredAny>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Batch {
    entries: Vec<Record>,
}

/// Answers a body, or one piece of it, that has any number of records one after another. The status is 200 even
/// if they all fail.
pub(crate) fn stream(call: &mut Call<'_>) -> Reply {
    let cluster = Cluster::in_path(call)?;
    let results = super::produce(call, read_stream)?;

    let mut body = String::new();
    for mut report in reports(call, &cluster, &results) {
        if report.get("error_code").is_none() {
            report["error_code"] = 200.into();
        }
        body.extend([report.to_string().as_str(), "\r\n"]);
    }
    Ok(http::response(StatusCode::OK, JSON, body))
}

fn read_stream(request: &Request) -> Result<Drafts, ApiError> {
    if !request.has_body() && !request.continues_stream && !goes_on(&request.http) {
        return Err(ApiError::no_body());
    }

    // A wrong record does not end the stream, so its end is found first, by the same rules as at the edge.
    let mut drafts = Drafts::default();
    let mut values = Deserializer::from_slice(request.bytes()).into_iter::<IgnoredAny>();
    let mut start = 0;
    while let Some(value) = values.next() {
        if drafts.records.len() == RECORDS_MAX {
            // Reports are matched to records by their order, so none may be left out.
            return Err(too_many_records());
        }
        let end = values.byte_offset();
        let bytes = &request.bytes()[start..end];
        let record = value.and_then(|_| serde_json::from_slice::<Record>(bytes));
        start = end;
        let draft = record.map_err(|error| ApiError::bad(format!("{:.500}", error.to_string())));
        let draft = draft.and_then(|record| record.draft(&ordered(bytes)?, &mut drafts.schemas));
        drafts.records.push(draft);
    }
    Ok(drafts)
}

pub(crate) fn batch(call: &mut Call<'_>) -> Reply {
    let cluster = Cluster::in_path(call)?;
    let results = super::produce(call, read_batch)?;

    let (mut successes, mut failures) = (Vec::new(), Vec::new());
    for (mut report, entry) in reports(call, &cluster, &results).zip(call.request.body::<Batch>()?.entries) {
        report["id"] = entry.id.map(|Loose(id)| id).into();
        if report.get("error_code").is_none() { &mut successes } else { &mut failures }.push(report);
    }
    call.reply(StatusCode::MULTI_STATUS, &json!({ "successes": successes, "failures": failures }))
}

fn read_batch(request: &Request) -> Result<Drafts, ApiError> {
    let Batch { entries } = request.body()?;
    let ids = SortedSet::from_iter(entries.iter().filter_map(|entry| entry.id.as_ref()).map(|Loose(id)| id));
    if !(1..=ENTRIES_MAX).contains(&entries.len()) {
        return Err(ApiError::InvalidBatch(format!("A batch must have 1 to {ENTRIES_MAX} entries.")));
    }
    if ids.len() < entries.len() {
        return Err(ApiError::InvalidBatch("Each entry of a batch needs an id of its own.".to_owned()));
    }

    let json = ordered(request.bytes())?;
    let entries = entries.into_iter().zip(member(&json, "entries")?.as_array().unwrap_or_default());
    let mut drafts = Drafts::default();
    drafts.records = entries.map(|(entry, json)| entry.draft(json, &mut drafts.schemas)).collect();
    Ok(drafts)
}

impl Record {
    fn draft(self, json: &Json, schemas: &mut Vec<SchemaChoice>) -> Result<Draft, ApiError> {
        let timestamp = self.timestamp.map(|Loose(time)| time.as_millisecond());
        if timestamp.is_some_and(|millis| millis < 0) {
            return Err(ApiError::bad("a timestamp cannot be before 1970"));
        }

        let mut headers = Vec::new();
        for Header { name, value } in self.headers.unwrap_or_default() {
            let wrong =
                || ApiError::bad(format!("the value of the header \"{name:.100}\" is not a base64 string"));
            let value = from_base64(value.as_deref().unwrap_or_default()).ok_or_else(wrong)?;
            headers.push((name, value));
        }

        let key = self.key.map(|data| data.part(member(json, "key")?, true, schemas)).transpose()?;
        let value = self.value.map(|data| data.part(member(json, "value")?, false, schemas)).transpose()?;
        let partition = self.partition_id.map(|Loose(partition)| partition);
        Ok(Draft { partition, timestamp, headers, parts: [key, value] })
    }
}

impl Data {
    fn part(self, json: &Json, is_key: bool, schemas: &mut Vec<SchemaChoice>) -> Result<Part, ApiError> {
        let data = self.data.map(|_| member(json, "data")).transpose()?.map(Json::to_string);
        let subject = match (self.subject, self.subject_name_strategy) {
            (Some(_), Some(_)) => return Err(ApiError::bad("give either subject or subject_name_strategy")),
            (name, strategy) => name.map(Subject::Named).or(strategy.map(|Loose(strategy)| strategy)),
        };

        let source = match (self.format, self.schema_id, self.schema_version, self.schema) {
            (Some(Loose(Format::Schema(schema_type))), None, None, Some(text)) => {
                Source::Text(schema_type, text)
            }
            (Some(Loose(Format::Schema(_))), ..) | (None, None, None, Some(_)) => {
                let what = "a new schema needs type and schema; a registered one is named without either";
                return Err(ApiError::bad(what));
            }
            (Some(Loose(format)), None, None, None) if subject.is_none() => {
                return Ok(Part { encoding: Encoding::Plain(format), data });
            }
            (Some(Loose(format)), ..) => {
                return Err(ApiError::bad(format!(
                    "the type {} takes no schema and no subject",
                    format.name()
                )));
            }
            (None, Some(Loose(id)), None, None) => Source::Id(id, None),
            (None, None, Some(Loose(version)), None) => Source::Version(version),
            (None, None, None, None) => Source::Latest,
            (None, ..) => return Err(ApiError::bad("give only one of schema_id, schema_version and schema")),
        };

        let choice = SchemaChoice { is_key, source, subject: subject.unwrap_or(Subject::OfTopic) };
        let index = schemas.iter().position(|known| *known == choice).unwrap_or(schemas.len());
        if index == SCHEMAS_MAX {
            return Err(ApiError::Payload(format!("A request can name at most {SCHEMAS_MAX} schemas.")));
        }
        schemas.extend((index == schemas.len()).then_some(choice));
        Ok(Part { encoding: Encoding::Schema(index), data })
    }
}

/// Describes each result. Only failures have an `error_code`.
fn reports(call: &Call<'_>, cluster: &Cluster, results: &Results) -> impl Iterator<Item = Value> {
    results.records.iter().map(move |result| {
        let (receipt, placed) = match result {
            Ok(written) => written,
            Err(error) => return error.report(),
        };
        let mut report = json!({
            "cluster_id": cluster.id,
            "topic_name": call.request.name("{topic}"),
            "partition_id": placed.partition,
            "offset": placed.offset,
            "timestamp": Timestamp::from_millisecond(receipt.timestamp).ok().map(|time| time.to_string()),
        });

        for (name, part) in ["key", "value"].into_iter().zip(receipt.parts) {
            if let Some((encoding, size)) = part {
                report[name] = describe(encoding, results);
                report[name]["size"] = size.into();
            }
        }
        report
    })
}

fn describe(encoding: Encoding, results: &Results) -> Value {
    match encoding {
        Encoding::Plain(format) => json!({ "type": format.name() }),
        Encoding::Schema(index) => {
            let schema = results.schemas[index].as_ref().expect("a written record has its schemas");
            json!({
                "type": Format::Schema(schema.codec.schema().schema_type()).name(),
                "subject": schema.subject,
                "schema_id": schema.codec.id(),
                "schema_version": schema.version,
            })
        }
    }
}
