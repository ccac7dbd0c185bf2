//! Produces the records of a request. Both versions read their bodies into [`Drafts`], and report on the results.

mod schema;
pub(super) mod v2;
pub(super) mod v3;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use trial_workloads::topic_name;

use self::schema::{Resolved, SchemaChoice};
use super::{Progress, kafka};
use crate::http::{ApiError, Format, Request};
use crate::node::{Call, Event, JobId, NewRecord, Placed, Step, Stop, Wait};

/// The most records in one request, or in one piece of a stream.
const RECORDS_MAX: usize = 100_000;

/// The records of a request as the client wrote them.
#[derive(Clone, Debug, Default)]
struct Drafts {
    records: Vec<Result<Draft, ApiError>>,
    schemas: Vec<SchemaChoice>,
    /// True if a mistake in one record refuses the whole request.
    is_all_or_nothing: bool,
}

#[derive(Clone, Debug, Default)]
struct Draft {
    partition: Option<i32>,
    timestamp: Option<i64>,
    headers: Vec<(String, Vec<u8>)>,
    /// The key and the value, if the client mentions them.
    parts: [Option<Part>; 2],
}

#[derive(Clone, Debug)]
struct Part {
    encoding: Encoding,
    /// JSON without white space.
    data: Option<String>,
}

#[derive(Clone, Copy, Debug)]
enum Encoding {
    Plain(Format),
    /// An index into [`Drafts::schemas`].
    Schema(usize),
}

/// The facts about a record that a report repeats.
#[derive(Clone, Debug)]
struct Receipt {
    timestamp: i64,
    /// The encoding and the size of the key and of the value.
    parts: [Option<(Encoding, usize)>; 2],
}

/// The end of a [`Production`], in the order of its [`Drafts`].
struct Results {
    records: Vec<Result<(Receipt, Placed), ApiError>>,
    schemas: Vec<Result<Resolved, ApiError>>,
}

/// The records of a request on their way: schemas first, then the topic, then the producer.
#[derive(Clone, Debug)]
pub(crate) struct Production {
    drafts: Drafts,
    schemas: Vec<Result<Resolved, ApiError>>,
    encoded: Vec<Result<(Receipt, NewRecord), ApiError>>,
    /// Set once the records are with the producer. `receipts` then stands for them.
    job: Option<JobId>,
    receipts: Vec<Result<Receipt, ApiError>>,
}

/// Calls `read` once, and returns when every record has a result.
fn produce(call: &mut Call<'_>, read: fn(&Request) -> Result<Drafts, ApiError>) -> Step<Results> {
    let mut production = match std::mem::take(call.progress) {
        Progress::Producing(production) => production,
        _ => Box::new(Production {
            drafts: read(call.request)?,
            schemas: Vec::new(),
            encoded: Vec::new(),
            job: None,
            receipts: Vec::new(),
        }),
    };
    let results = production.advance(call);
    *call.progress = Progress::Producing(production);
    results
}

impl Production {
    fn advance(&mut self, call: &mut Call<'_>) -> Step<Results> {
        if self.job.is_none() {
            self.encode(call)?;
            self.check_partitions(call)?;
            self.submit(call);
        }
        let mut placed = match self.job {
            Some(job) => call.backend.writer.take_results(job).ok_or(Stop::Wait(Wait::Writer(job)))?,
            None => Vec::new(),
        }
        .into_iter();

        let records = Vec::from_iter(self.receipts.drain(..).map(|receipt| {
            Ok((receipt?, placed.next().expect("each receipt has a record").map_err(ApiError::kafka)?))
        }));
        call.backend.events.push(Event::Produced(records.iter().flatten().count() as u64));
        Ok(Results { records, schemas: std::mem::take(&mut self.schemas) })
    }

    fn encode(&mut self, call: &mut Call<'_>) -> Step<()> {
        while let Some(choice) = self.drafts.schemas.get(self.schemas.len()) {
            let resolved = self.excuse(choice.resolve(call))?;
            self.schemas.push(resolved);
        }

        for draft in std::mem::take(&mut self.drafts.records) {
            let encoded = draft.and_then(|draft| draft.encode(call.now.wall_ms, &self.schemas));
            self.encoded.push(self.excuse(encoded.map_err(Stop::Failed))?);
        }
        Ok(())
    }

    fn check_partitions(&mut self, call: &mut Call<'_>) -> Step<()> {
        let name = call.request.name("{topic}");
        let named = self.encoded.iter().flatten().map(|(_, record)| record.partition.unwrap_or(0));
        let Some(highest) = named.max() else { return Ok(()) };
        let count = self.excuse(partition_count(call, name, highest))?;

        for index in 0..self.encoded.len() {
            let Ok((_, NewRecord { partition, .. })) = self.encoded[index] else { continue };
            let error = match (&count, partition) {
                (Err(error), _) => error.clone(),
                (Ok(count), Some(partition)) if !(0..*count).contains(&partition) => {
                    kafka::no_partition(call.request, name, partition)
                }
                _ => continue,
            };
            self.encoded[index] = self.excuse(Err(error.into()))?;
        }
        Ok(())
    }

    fn submit(&mut self, call: &mut Call<'_>) {
        let mut records = Vec::new();
        for encoded in self.encoded.drain(..) {
            self.receipts.push(encoded.map(|(receipt, record)| {
                records.push(record);
                receipt
            }));
        }

        let topic = topic_name(call.request.name("{topic}"));
        self.job = (!records.is_empty()).then(|| call.backend.writer.submit(call.now, &topic, records));
    }

    /// Keeps a failure for the records that it concerns, unless it refuses the whole request.
    fn excuse<T>(&self, step: Step<T>) -> Step<Result<T, ApiError>> {
        match step {
            Err(Stop::Failed(error)) if !self.drafts.is_all_or_nothing => Ok(Err(error)),
            step => step.map(Ok),
        }
    }
}

/// Asks Kafka only if the producer does not know the `highest` partition that is needed.
fn partition_count(call: &mut Call<'_>, name: &str, highest: i32) -> Step<i32> {
    let known = call.backend.writer.partition_count(&topic_name(name)).map(|count| count as i32);
    if let Some(count) = known.filter(|count| highest < *count) {
        return Ok(count);
    }

    let topic = kafka::topic_to_use(call, name)?;
    call.backend.writer.trust(&topic.name);
    Ok(topic.partitions.len() as i32)
}

impl Draft {
    fn encode(
        self,
        now_ms: i64,
        schemas: &[Result<Resolved, ApiError>],
    ) -> Result<(Receipt, NewRecord), ApiError> {
        let timestamp = self.timestamp.unwrap_or(now_ms);
        let mut receipt = Receipt { timestamp, parts: [None; 2] };
        let mut bytes = [None, None];

        for (index, part) in self.parts.into_iter().enumerate() {
            let Some(part) = part else { continue };
            bytes[index] = part.encode(["key", "value"][index], schemas)?;
            receipt.parts[index] = Some((part.encoding, bytes[index].as_ref().map_or(0, Vec::len)));
        }
        let [key, value] = bytes;
        Ok((receipt, NewRecord { partition: self.partition, timestamp, key, value, headers: self.headers }))
    }
}

impl Part {
    fn encode(
        &self,
        name: &str,
        schemas: &[Result<Resolved, ApiError>],
    ) -> Result<Option<Vec<u8>>, ApiError> {
        let codec = match self.encoding {
            Encoding::Schema(index) => Some(&schemas[index].as_ref().map_err(Clone::clone)?.codec),
            Encoding::Plain(_) => None,
        };
        let Some(data) = &self.data else { return Ok(None) };
        let string = || serde_json::from_str::<String>(data).ok();
        let wrong = |kind| ApiError::bad(format!("the {name} {data:.100} is not {kind}"));

        let mut bytes = Vec::new();
        match (codec, self.encoding) {
            (Some(codec), _) => codec.encode(&serde_json::from_str(data)?, &mut bytes).map_err(|error| {
                ApiError::bad(format!("the {name} does not fit schema {}: {error}", codec.id()))
            })?,
            (_, Encoding::Plain(Format::Json)) => bytes = data.clone().into_bytes(),
            (_, Encoding::Plain(Format::String)) => {
                bytes = string().ok_or_else(|| wrong("a string"))?.into_bytes()
            }
            _ => bytes = string().as_deref().and_then(from_base64).ok_or_else(|| wrong("a base64 string"))?,
        }
        Ok(Some(bytes))
    }
}

fn from_base64(text: &str) -> Option<Vec<u8>> {
    STANDARD.decode(text).or_else(|_| STANDARD_NO_PAD.decode(text)).ok()
}

fn too_many_records() -> ApiError {
    ApiError::Payload(format!("A request can have at most {RECORDS_MAX} records."))
}
