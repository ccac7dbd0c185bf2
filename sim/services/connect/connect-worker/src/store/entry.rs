//! Builds the records of the three topics, as Kafka Connect writes them.

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::{Value, json};
use trial_connect_api::{Properties, SourceOffset, SourcePartition, TaskId};
use trial_kit::log::Entry;

use super::{Job, RestartScope, Status, TargetState};

pub(crate) fn connector(name: &str, config: &Properties) -> Entry {
    Entry::new(format!("connector-{name}"), json!({ "properties": config }))
}

pub(crate) fn deleted_connector(name: &str) -> Vec<Entry> {
    vec![Entry::tombstone(format!("connector-{name}")), Entry::tombstone(format!("target-state-{name}"))]
}

/// Workers before Kafka 3.5 read only `state`, and know no STOPPED.
pub(crate) fn target_state(name: &str, state: TargetState) -> Entry {
    let older = if state == TargetState::Stopped { TargetState::Paused } else { state };
    Entry::new(format!("target-state-{name}"), json!({ "state": older, "state.v2": state }))
}

/// Returns a record for each task, and the one that commits them.
pub(crate) fn tasks(name: &str, configs: &[Properties]) -> Vec<Entry> {
    let tasks = configs.iter().enumerate();
    let tasks = tasks
        .map(|(task, config)| Entry::new(format!("task-{name}-{task}"), json!({ "properties": config })));
    tasks.chain([Entry::new(format!("commit-{name}"), json!({ "tasks": configs.len() }))]).collect()
}

pub(crate) fn fenced_count(name: &str, count: usize) -> Entry {
    Entry::new(format!("tasks-fencing-{name}"), json!({ "task-count": count }))
}

pub(crate) fn restart(name: &str, scope: RestartScope) -> Entry {
    let value = json!({ "include-tasks": scope.include_tasks, "only-failed": scope.only_failed });
    Entry::new(format!("restart-connector-{name}"), value)
}

pub(crate) fn session_key(key: &[u8], now_ms: i64) -> Entry {
    let key = BASE64.encode(key);
    let value = format!(r#"{{"key":"{key}","algorithm":"HmacSHA256","creation-timestamp":{now_ms}}}"#);
    Entry::new("session-key".to_owned(), value)
}

pub(crate) fn offset(connector: &str, partition: &SourcePartition, offset: Option<&SourceOffset>) -> Entry {
    Entry { key: partition.key(connector), value: offset.map(SourceOffset::to_string) }
}

pub(crate) fn status(job: &Job, status: Option<&Status>) -> Entry {
    let key = match job {
        Job::Connector(name) => format!("status-connector-{name}"),
        Job::Task(id) => format!("status-task-{id}"),
    };
    Entry { key, value: status.and_then(|status| serde_json::to_string(status).ok()) }
}

pub(crate) fn used_topic(topic: &str, id: &TaskId, now_ms: i64) -> Entry {
    let [name, connector] = [topic, &id.connector].map(Value::from);
    let task = id.task;
    let value = format!(
        r#"{{"topic":{{"name":{name},"connector":{connector},"task":{task},"discoverTimestamp":{now_ms}}}}}"#
    );
    Entry { value: Some(value), ..forgotten_topic(topic, &id.connector) }
}

pub(crate) fn forgotten_topic(topic: &str, connector: &str) -> Entry {
    Entry::tombstone(format!("status-topic-{topic}:connector-{connector}"))
}
