//! `GET records`: polls an instance until the response is full or its time is up.

use std::fmt::{Display, Write as _};
use std::ops::Range;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::de::IgnoredAny;
use trial_node::{Span, Time, TopicPartition};
use trial_schema_formats::Frame;
use trial_sorted::SortedMap;
use trial_wire::http::StatusCode;

use super::{instance, key};
use crate::api::{Progress, kafka};
use crate::http::{self, ApiError, Format};
use crate::node::{Call, Event, Interest, Polled, Reply, Served, Step, Stop, Wait};

/// A response takes no more records once it has this many bytes.
const RESPONSE_BYTES_MAX: usize = 32 << 20;
/// The time after which a read looks for new topics that match a pattern.
const MATCH_EVERY: Span = Span::from_secs(5);

/// A read in progress.
#[derive(Clone, Debug)]
pub(crate) struct Reading {
    /// [`crate::node::Instance::number`].
    instance: u64,
    format: Format,
    until: Time,
    /// The limits on `bytes`.
    min_bytes: u64,
    max_bytes: u64,
    /// The size of the keys and values so far.
    bytes: u64,
    /// The records so far, with commas between them.
    body: String,
    count: u64,
    offsets: SortedMap<TopicPartition, Range<i64>>,
}

pub(crate) fn read(call: &mut Call<'_>) -> Reply {
    let mut reading = match std::mem::take(call.progress) {
        Progress::Reading(reading) => reading,
        _ => begin(call)?,
    };

    match reading.fill(call) {
        Err(Stop::Wait(wait)) => {
            *call.progress = Progress::Reading(reading);
            return Err(Stop::Wait(wait));
        }
        // The records that it has taken must go out. The next read meets the error again.
        Err(failure) if reading.body.is_empty() => return Err(failure),
        _ => {}
    }

    let drained = instance(call).ok().filter(|it| it.number == reading.instance && it.buffer.is_empty());
    let positions = drained.map(|instance| instance.positions()).unwrap_or_default();
    let served =
        Served { instance: key(call.request), count: reading.count, offsets: reading.offsets, positions };
    call.backend.events.push(Event::Served(served));
    Ok(http::response(StatusCode::OK, reading.format.media_type(), format!("[{}]", reading.body)))
}

fn begin(call: &mut Call<'_>) -> Step<Reading> {
    let (request, now) = (call.request, call.now.mono);
    let positive =
        |name| Ok::<_, ApiError>(request.numeric_parameter::<i64>(name)?.filter(|number| *number > 0));
    let timeout_ms = positive("timeout")?.map_or(u64::MAX, i64::unsigned_abs);
    let max_bytes = positive("max_bytes")?.map_or(u64::MAX, i64::unsigned_abs);

    let format = instance(call)?.options.format;
    if !format.is_accepted(request) {
        return Err(ApiError::WrongFormat(format).into());
    }
    match_pattern(call)?;

    let instance = instance(call)?;
    if matches!(instance.interest, Interest::None) {
        return Err(
            ApiError::IllegalState("the instance has no subscription and no assignment".to_owned()).into()
        );
    }
    let reading = Reading {
        instance: instance.number,
        format,
        until: now + Span::from_millis(timeout_ms.min(instance.options.read_timeout.as_millis())),
        min_bytes: instance.options.min_bytes,
        max_bytes,
        bytes: 0,
        body: String::new(),
        count: 0,
        offsets: SortedMap::new(),
    };

    instance.used_until = instance.used_until.max(reading.until);
    if let Some(commit) = instance.auto_commit(now) {
        call.backend.kafka.admin.call(call.now, commit);
    }
    Ok(reading)
}

fn match_pattern(call: &mut Call<'_>) -> Step<()> {
    let now = call.now.mono;
    if !matches!(instance(call)?.interest, Interest::Pattern { match_at, .. } if match_at <= now) {
        return Ok(());
    }
    let topics = kafka::topics(call)?;

    let instance = instance(call)?;
    if let Interest::Pattern { pattern, match_at } = &mut instance.interest {
        *match_at = now + MATCH_EVERY;
        let matching =
            topics.into_iter().map(|topic| topic.name).filter(|name| pattern.matches(name)).collect();
        instance.subscribe(matching);
    }
    Ok(())
}

impl Reading {
    /// Adds records until the response is due.
    fn fill(&mut self, call: &mut Call<'_>) -> Step<()> {
        let (key, now) = (key(call.request), call.now);
        loop {
            let instance = call.backend.instances.get(now, &key)?;
            let has_enough = self.bytes > self.min_bytes;
            if instance.number != self.instance {
                return Ok(());
            }
            if instance.buffer.is_empty() && !has_enough {
                instance.poll(now)?;
            }

            let Some(record) = instance.buffer.pop_front() else {
                let wait = Wait::Instance { key, step: instance.steps, until: self.until };
                return if has_enough || self.until <= now.mono { Ok(()) } else { Err(Stop::Wait(wait)) };
            };
            let added = self.add(call, &record);
            if !matches!(added, Ok(true)) {
                call.backend.instances.get(now, &key)?.buffer.push_front(record);
                return added.map(drop);
            }
        }
    }

    /// Returns false if the record does not fit.
    fn add(&mut self, call: &mut Call<'_>, record: &Polled) -> Step<bool> {
        let bytes = self.bytes + record.parts.iter().flatten().map(|part| part.len() as u64).sum::<u64>();
        if bytes >= self.max_bytes || self.body.len() >= RESPONSE_BYTES_MAX {
            return Ok(false);
        }
        let key = decode(call, self.format, record, 0)?;
        let value = decode(call, self.format, record, 1)?;

        // The name of a topic needs no escapes.
        let Polled { partition: TopicPartition { topic, partition }, offset, .. } = record;
        let (topic, comma) = (topic.as_str(), if self.body.is_empty() { "" } else { "," });
        write!(
            self.body,
            r#"{comma}{{"topic":"{topic}","key":{key},"value":{value},"partition":{partition},"offset":{offset}}}"#
        )
        .expect("a string takes all text");

        self.bytes = bytes;
        let offsets = self.offsets.entry(record.partition.clone()).or_insert(*offset..*offset);
        *offsets = offsets.start.min(*offset)..offsets.end.max(offset + 1);
        self.count += 1;
        Ok(true)
    }
}

/// Returns one of [`Polled::parts`] as JSON.
fn decode(call: &mut Call<'_>, format: Format, record: &Polled, part: usize) -> Step<String> {
    let Some(bytes) = &record.parts[part] else { return Ok("null".to_owned()) };
    let unreadable = |reason: &dyn Display| {
        let reason = format!("its {}: {reason}", ["key", "value"][part]);
        Stop::from(ApiError::Unreadable {
            partition: record.partition.clone(),
            offset: record.offset,
            reason,
        })
    };

    match format {
        Format::Binary | Format::String => Ok(format!("\"{}\"", STANDARD.encode(bytes))),
        Format::Json => {
            let text =
                str::from_utf8(bytes).ok().filter(|text| serde_json::from_str::<IgnoredAny>(text).is_ok());
            text.map(|text| text.trim().to_owned()).ok_or_else(|| unreadable(&"not JSON"))
        }
        Format::Schema(expected) => {
            let header = record.schema_headers[part].as_deref();
            let frame = Frame::read(bytes, header).map_err(|error| unreadable(&error))?;
            let subject = trial_registry_client::subject_of(&record.partition.topic, part == 0);
            let schema = match call.registry(|schemas| schemas.by_id(frame.id, &subject)) {
                Err(Stop::Failed(ApiError::Registry(error))) => return Err(unreadable(&error)),
                answer => answer?,
            };
            if schema.schema_type() != expected {
                return Err(unreadable(&format_args!("schema {} is {}", frame.id, schema.schema_type())));
            }
            frame.to_native_json(&schema).map_err(|error| unreadable(&error))
        }
    }
}
