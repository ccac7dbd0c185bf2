//! Creates and deletes consumer instances, and gives them partitions.

use serde::Deserialize;
use serde_json::{Value, json};
use trial_client::consumer::ConsumerConfig;
use trial_java::WholePattern;
use trial_kit::wait::metadata_call;
use trial_node::{Span, Time};
use trial_wire::Uuid;

use super::{check_count, instance, key, partition_json, partitions_in_body};
use crate::api::{NAME_MAX, Progress, kafka};
use crate::http::{ApiError, Format, Loose, encode};
use crate::node::{Call, InstanceKey, InstanceOptions, Interest, Removed, Reply, Step, Stop, Wait};

/// The default of `consumer.request.timeout.ms`, and its limit.
const READ_TIMEOUT_MS: u64 = 1_000;
const READ_TIMEOUT_MS_MAX: u64 = 300_000;
/// The records of one poll, which is the most that can wait in an instance's buffer.
const POLL_RECORDS: &str = "30";
/// The most memory of a compiled pattern, in bytes.
const PATTERN_BYTES_MAX: usize = 1 << 20;

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct NewInstance {
    /// The older spelling of `name`, which wins.
    id: Option<Loose<String>>,
    name: Option<Loose<String>>,
    format: Option<Loose<Format>>,
    #[serde(rename = "auto.offset.reset")]
    reset: Option<Loose<String>>,
    #[serde(rename = "auto.commit.enable")]
    auto_commit: Option<Loose<String>>,
    #[serde(rename = "fetch.min.bytes", alias = "responseMinBytes")]
    min_bytes: Option<Loose<i64>>,
    #[serde(rename = "consumer.request.timeout.ms", alias = "requestWaitMs")]
    read_timeout_ms: Option<Loose<u64>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Subscription {
    topics: Option<Vec<String>>,
    topic_pattern: Option<String>,
}

pub(crate) fn create(call: &mut Call<'_>) -> Reply {
    let mut new: NewInstance = call.request.optional_body()?.unwrap_or_default();
    let name = new.id.take().or(new.name.take()).map(|Loose(name)| name).unwrap_or_else(|| {
        format!("rest-consumer-{}", Uuid::from_u64_pair(call.rng.next_u64(), call.rng.next_u64()))
    });
    if !(1..=NAME_MAX).contains(&name.len()) {
        return Err(ApiError::ConsumerConfig(format!("name must have 1 to {NAME_MAX} bytes")).into());
    }

    let group = call.request.name("{group}");
    let base_uri = format!("{}/consumers/{}/instances/{}", call.request.origin, encode(group), encode(&name));
    let options = options(call, new).map_err(ApiError::ConsumerConfig)?;
    call.backend.instances.create(
        call.now,
        InstanceKey { group: group.to_owned(), name: name.clone() },
        options,
    )?;
    call.ok(&json!({ "instance_id": name, "base_uri": base_uri }))
}

fn options(call: &Call<'_>, new: NewInstance) -> Result<InstanceOptions, String> {
    let mut properties = call.backend.config.consumer.clone();
    properties.insert("group.id".to_owned(), call.request.name("{group}").to_owned());
    properties.entry("max.poll.records".to_owned()).or_insert_with(|| POLL_RECORDS.to_owned());
    for (name, value) in [("auto.offset.reset", new.reset), ("enable.auto.commit", new.auto_commit)] {
        properties.extend(
            value.map(|Loose(value)| (name.to_owned(), format!("{:.100}", value.trim().to_lowercase()))),
        );
    }
    let mut config = ConsumerConfig::from_properties(&properties).map_err(|error| error.to_string())?;
    config.network.behavior = call.backend.config.behavior;

    let format = new.format.map_or(Format::Binary, |Loose(format)| format);
    let read_timeout_ms = new.read_timeout_ms.map_or(READ_TIMEOUT_MS, |Loose(millis)| millis);
    if format == Format::String {
        return Err("format must be binary, json, avro, jsonschema or protobuf".to_owned());
    }
    if read_timeout_ms > READ_TIMEOUT_MS_MAX {
        return Err(format!("consumer.request.timeout.ms can be at most {READ_TIMEOUT_MS_MAX}"));
    }

    // With −1, the default, a read always waits for its timeout.
    let min_bytes = new.min_bytes.and_then(|Loose(bytes)| u64::try_from(bytes).ok()).unwrap_or(u64::MAX);
    Ok(InstanceOptions { format, config, read_timeout: Span::from_millis(read_timeout_ms), min_bytes })
}

pub(crate) fn delete(call: &mut Call<'_>) -> Reply {
    close(call, |call| call.backend.instances.remove(call.now, &key(call.request)))
}

pub(crate) fn unsubscribe(call: &mut Call<'_>) -> Reply {
    close(call, |call| call.backend.instances.renew(call.now, &key(call.request)))
}

/// Responds once the consumer has committed and left its group, so that the next one need not wait for it.
fn close(call: &mut Call<'_>, remove: fn(&mut Call<'_>) -> Result<Removed, ApiError>) -> Reply {
    let removed = match call.progress {
        Progress::Closing(removed) => removed.clone(),
        _ => remove(call)?,
    };
    *call.progress = Progress::Closing(removed.clone());

    // As in Java, a failed automatic commit is not the caller's failure.
    if let Some(Err(wait @ Stop::Wait(_))) = removed.commit.map(|commit| call.kafka(&commit)) {
        return Err(wait);
    }
    if call.backend.instances.is_closing(removed.number) {
        return Err(Stop::Wait(Wait::Closing(removed.number)));
    }
    call.no_content()
}

pub(crate) fn subscription(call: &mut Call<'_>) -> Reply {
    let topics = Value::from_iter(instance(call)?.topics.iter().map(|topic| topic.as_str()));
    call.ok(&json!({ "topics": topics }))
}

pub(crate) fn subscribe(call: &mut Call<'_>) -> Reply {
    match call.request.body()? {
        Subscription { topics: Some(topics), topic_pattern: None } if topics.is_empty() => unsubscribe(call),
        Subscription { topics: Some(topics), topic_pattern: None } => subscribe_to_topics(call, &topics),
        Subscription { topics: None, topic_pattern: Some(pattern) } => subscribe_to_pattern(call, &pattern),
        _ => Err(ApiError::Payload("A subscription needs either topics or topic_pattern.".to_owned()).into()),
    }
}

fn subscribe_to_topics(call: &mut Call<'_>, names: &[String]) -> Reply {
    check_count(names.len())?;
    let topics: Vec<_> = names.iter().map(|name| kafka::valid_topic(name)).collect::<Result<_, _>>()?;
    let creation = metadata_call(&topics, true);

    let instance = instance(call)?;
    if !matches!(instance.interest, Interest::None | Interest::Topics) {
        return Err(exclusive());
    }
    instance.interest = Interest::Topics;
    instance.subscribe(topics);

    call.backend.kafka.admin.call(call.now, creation);
    call.no_content()
}

fn subscribe_to_pattern(call: &mut Call<'_>, pattern: &str) -> Reply {
    let pattern = WholePattern::within(&kafka::text(pattern)?, PATTERN_BYTES_MAX)
        .map_err(|error| ApiError::Payload(format!("Invalid topic_pattern: {:.500}", error.to_string())))?;

    let instance = instance(call)?;
    if !matches!(instance.interest, Interest::None | Interest::Pattern { .. }) {
        return Err(exclusive());
    }
    instance.interest = Interest::Pattern { pattern, match_at: Time::ZERO };
    call.no_content()
}

pub(crate) fn assignment(call: &mut Call<'_>) -> Reply {
    let partitions = Value::from_iter(instance(call)?.assignment().keys().map(partition_json));
    call.ok(&json!({ "partitions": partitions }))
}

pub(crate) fn assign(call: &mut Call<'_>) -> Reply {
    let partitions = partitions_in_body(call.request)?;
    if partitions.is_empty() {
        return unsubscribe(call);
    }
    check_unsubscribed(call)?;

    for partition in &partitions {
        kafka::partition(call.request, &kafka::topic_to_use(call, &partition.topic)?, partition.partition)?;
    }
    let committed = kafka::committed(call, call.request.name("{group}"))?;

    // The partitions that stay go on from where they were.
    let old = instance(call)?;
    let positions = old.positions();
    let mut buffer = std::mem::take(&mut old.buffer);
    buffer.retain(|record| partitions.contains(&record.partition));
    if let Some(commit) = call.backend.instances.renew(call.now, &key(call.request))?.commit {
        call.backend.kafka.admin.call(call.now, commit);
    }

    let new = instance(call)?;
    new.buffer = buffer;
    for partition in &partitions {
        let committed = committed.get(partition).map(|it| &it.offset);
        new.assign(partition, positions.get(partition).or(committed).copied());
    }
    call.no_content()
}

fn check_unsubscribed(call: &mut Call<'_>) -> Step<()> {
    match instance(call)?.interest {
        Interest::None | Interest::Assignment => Ok(()),
        Interest::Topics | Interest::Pattern { .. } => Err(exclusive()),
    }
}

fn exclusive() -> Stop {
    let what = "an instance has topics, a pattern or an assignment, but only one of them; delete its subscription first";
    ApiError::IllegalState(what.to_owned()).into()
}
