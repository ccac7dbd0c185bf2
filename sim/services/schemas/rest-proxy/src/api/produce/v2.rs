//! Produce in version 2: the media type names the format, and all records share their schemas.

use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use trial_wire::http::StatusCode;

use super::schema::{SchemaChoice, Source, Subject};
use super::{Draft, Drafts, Encoding, Part, RECORDS_MAX, too_many_records};
use crate::api::Progress;
use crate::http::{ApiError, Format, Loose, Request, member, ordered};
use crate::node::{Call, Reply};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Body {
    records: Vec<Record>,
    key_schema: Option<String>,
    key_schema_id: Option<Loose<u32>>,
    value_schema: Option<String>,
    value_schema_id: Option<Loose<u32>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Record {
    partition: Option<Loose<i32>>,
    key: Option<IgnoredAny>,
    value: Option<IgnoredAny>,
}

pub(crate) fn produce(call: &mut Call<'_>) -> Reply {
    let results = super::produce(call, read)?;
    let mut status = StatusCode::OK;
    let offsets = Value::from_iter(results.records.iter().map(|result| match result {
        Ok((_, placed)) => {
            json!({ "partition": placed.partition, "offset": placed.offset, "error_code": null, "error": null })
        }
        Err(error) => {
            let code = match error.code() {
                40301 => {
                    status = StatusCode::FORBIDDEN;
                    40301
                }
                40403 | 50003 => 50003,
                _ => 50002,
            };
            json!({ "partition": null, "offset": null, "error_code": code, "error": error.to_string() })
        }
    }));

    let schema_id = |is_key| {
        let Progress::Producing(production) = &*call.progress else { return None };
        let index = production.drafts.schemas.iter().position(|choice| choice.is_key == is_key)?;
        results.schemas[index].as_ref().ok().map(|resolved| resolved.codec.id())
    };
    let body =
        json!({ "offsets": offsets, "key_schema_id": schema_id(true), "value_schema_id": schema_id(false) });
    call.reply(status, &body)
}

fn read(request: &Request) -> Result<Drafts, ApiError> {
    let format = Format::of_body(request)?;
    let in_path = request.number("{partition}")?;
    let body: Body = request.body()?;
    match body.records.len() {
        0 => return Err(ApiError::Unprocessable("records must not be empty".to_owned())),
        1..=RECORDS_MAX => {}
        _ => return Err(too_many_records()),
    }

    let mut drafts = Drafts { is_all_or_nothing: true, ..Drafts::default() };
    let keys = encoding(&mut drafts, format, true, body.key_schema_id, body.key_schema)?;
    let values = encoding(&mut drafts, format, false, body.value_schema_id, body.value_schema)?;

    let json = ordered(request.bytes())?;
    let written = member(&json, "records")?.as_array().unwrap_or_default();
    for (Record { partition, key, value }, json) in body.records.into_iter().zip(written) {
        let part = |name, encoding: Option<Encoding>, missing: ApiError| -> Result<Part, ApiError> {
            Ok(Part { encoding: encoding.ok_or(missing)?, data: Some(member(json, name)?.to_string()) })
        };
        let parts = [
            key.map(|_| part("key", keys, ApiError::NoKeySchema)).transpose()?,
            value.map(|_| part("value", values, ApiError::NoValueSchema)).transpose()?,
        ];
        let partition = partition.map(|Loose(partition)| partition).or(in_path);
        drafts.records.push(Ok(Draft { partition, parts, ..Draft::default() }));
    }
    Ok(drafts)
}

/// Returns `None` if the format needs a schema and the request has none.
fn encoding(
    drafts: &mut Drafts,
    format: Format,
    is_key: bool,
    id: Option<Loose<u32>>,
    text: Option<String>,
) -> Result<Option<Encoding>, ApiError> {
    let Format::Schema(schema_type) = format else { return Ok(Some(Encoding::Plain(format))) };
    let source = match (id, text) {
        (None, None) => return Ok(None),
        (Some(Loose(id)), None) => Source::Id(id, Some(schema_type)),
        (None, Some(text)) => Source::Text(schema_type, text),
        (Some(_), Some(_)) => return Err(ApiError::bad("give either a schema or its id, not both")),
    };

    drafts.schemas.push(SchemaChoice { is_key, source, subject: Subject::OfTopic });
    Ok(Some(Encoding::Schema(drafts.schemas.len() - 1)))
}
