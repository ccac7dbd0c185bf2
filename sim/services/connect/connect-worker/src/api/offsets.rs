//! Reads, changes and resets a connector's offsets (KIP-875).

use std::str::FromStr;

use serde::Deserialize;
use serde_json::{Map, Value, json};
use trial_connect_api::{ConnectError, ConnectorType, SourceOffset, SourcePartition};
use trial_node::{Offset, TopicPartition};

use super::ApiError;
use super::call::{Action, Call, Outcome, ok};
use super::connectors::stored;
use super::routes::check_length;
use crate::{ConnectorOffsets, Herder, Reply, Request};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Changes {
    offsets: Option<Vec<Change>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Change {
    partition: Option<Map<String, Value>>,
    /// `None` removes the offset.
    offset: Option<Map<String, Value>>,
}

type SourceChange = (SourcePartition, Option<SourceOffset>);

pub(super) fn get(call: &Call, _: &Herder) -> Outcome {
    Ok(Action::Submit(Request::Offsets(call.name().to_owned()), |_, _, reply| {
        let offsets = match reply {
            Reply::Offsets(ConnectorOffsets::Source(offsets)) => offsets.iter().map(of_source).collect(),
            Reply::Offsets(ConnectorOffsets::Sink(offsets)) => offsets.iter().map(of_sink).collect(),
            _ => Vec::new(),
        };
        ok(json!({ "offsets": offsets }))
    }))
}

pub(super) fn alter(call: &Call, herder: &Herder) -> Outcome {
    let changes = call.body::<Changes>()?.offsets.filter(|changes| !changes.is_empty());
    let changes = changes
        .ok_or_else(|| bad("Partitions / offsets need to be provided for an alter offsets request"))?;

    stored(call.name(), herder)?;
    let offsets = if herder.connector_type(call.name()) == Some(ConnectorType::Sink) {
        ConnectorOffsets::Sink(changes.into_iter().map(for_sink).collect::<Result<_, _>>()?)
    } else {
        let changes: Vec<_> = changes.into_iter().map(for_source).collect::<Result<_, _>>()?;
        ask_connector(call, herder, &changes).map_err(|error| ApiError::Internal(error.message))?;
        ConnectorOffsets::Source(changes)
    };
    let request = Request::AlterOffsets(call.name().to_owned(), offsets);
    Ok(Action::Submit(request, |call, herder, _| confirm(call, herder, "altered")))
}

pub(super) fn reset(call: &Call, _: &Herder) -> Outcome {
    let request = Request::ResetOffsets(call.name().to_owned());
    Ok(Action::Submit(request, |call, herder, _| confirm(call, herder, "reset")))
}

/// Has the connector's class check the changes. Returns true if it keeps no offsets elsewhere.
fn ask_connector(call: &Call, herder: &Herder, changes: &[SourceChange]) -> Result<bool, ConnectError> {
    let plugin = stored(call.name(), herder).ok().and_then(|it| herder.config().tasks.plugins.of(&it.config));
    plugin.map_or(Ok(false), |plugin| plugin.check_offsets(changes))
}

fn confirm(call: &Call, herder: &Herder, done: &str) -> Outcome {
    let message = if ask_connector(call, herder, &[]) == Ok(true) {
        format!("The offsets for this connector have been {done} successfully")
    } else {
        format!(
            "The Connect framework-managed offsets for this connector have been {done} successfully. However, if \
             this connector manages offsets externally, they will need to be manually {done} in the system that \
             the connector uses."
        )
    };
    ok(json!({ "message": message }))
}

fn of_source((partition, offset): &SourceChange) -> Value {
    json!({ "partition": partition.to_value(), "offset": offset.as_ref().map(SourceOffset::to_value) })
}

fn of_sink((TopicPartition { topic, partition }, offset): &(TopicPartition, Option<Offset>)) -> Value {
    json!({
        "partition": { "kafka_topic": topic.as_str(), "kafka_partition": partition },
        "offset": offset.map(|offset| json!({ "kafka_offset": offset.0 })),
    })
}

fn for_source(Change { partition, offset }: Change) -> Result<SourceChange, ApiError> {
    let is_nested = |value: &Value| value.is_array() || value.is_object();
    if [&partition, &offset].into_iter().flatten().flat_map(Map::values).any(is_nested) {
        return Err(ApiError::Internal("Offsets may only contain primitive types as values".to_owned()));
    }
    let partition = SourcePartition::new(&partition.map_or(Value::Null, Value::Object));
    Ok((partition, offset.map(|offset| SourceOffset::new(offset.into()))))
}

fn for_sink(Change { partition, offset }: Change) -> Result<(TopicPartition, Option<Offset>), ApiError> {
    let partition = partition
        .ok_or_else(|| bad("The partition for a sink connector offset cannot be null or missing"))?;
    let (Some(topic), Some(index)) = (partition.get("kafka_topic"), partition.get("kafka_partition")) else {
        return Err(bad(
            "The partition for a sink connector offset must contain the keys 'kafka_topic' and 'kafka_partition'",
        ));
    };
    let topic =
        topic.as_str().ok_or_else(|| bad("Kafka topic names must be valid strings and may not be null"))?;
    check_length(topic)?;

    let offset = offset.map(|offset| match offset.get("kafka_offset") {
        Some(offset) => number(offset, "offset").map(Offset),
        None => Err(bad(
            "The offset for a sink connector should either be null or contain the key 'kafka_offset'",
        )),
    });
    Ok((TopicPartition::new(topic.to_owned(), number(index, "partition")?), offset.transpose()?))
}

/// Reads a number that may come with quotes, and is not negative.
fn number<T: FromStr + Default + PartialOrd>(value: &Value, what: &str) -> Result<T, ApiError> {
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let number = text.parse().ok().filter(|number| *number >= T::default());
    number.ok_or_else(|| bad(format!("A Kafka {what} must be a whole number from 0, not '{text:.100}'")))
}

fn bad(what: impl Into<String>) -> ApiError {
    ApiError::BadRequest(what.into())
}
