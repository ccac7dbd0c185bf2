//! Replays the config topic.

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use trial_connect_api::{Properties, TaskId};
use trial_sorted::SortedMap;

use super::{Job, State, task_id};

/// The state that a connector has been told to be in.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum TargetState {
    /// It and its tasks run.
    #[default]
    Started,
    /// Its tasks exist, but move no records.
    Paused,
    /// It has no tasks (KIP-875).
    Stopped,
}

/// The parts of a connector that a restart covers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct RestartScope {
    /// True to restart its tasks too.
    pub include_tasks: bool,
    /// True to leave alone what has not failed.
    pub only_failed: bool,
}

/// The config topic, as far as one worker has read it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConfigState {
    /// The connectors, by name.
    pub connectors: SortedMap<String, StoredConnector>,
    /// The key with which workers sign their calls to the leader (KIP-507).
    pub session_key: Option<Vec<u8>>,
    /// The offset after the last record.
    pub offset: i64,
    /// The offset after the last record that changed the set of connectors or tasks, which takes a rebalance.
    pub(crate) work_offset: i64,
    /// Kept apart from the connectors, because a target state can come before its connector.
    targets: SortedMap<String, TargetState>,
    /// Task configs that wait for their commit record.
    staged: SortedMap<TaskId, Properties>,
    /// The number of tasks that may have producers. It outlives the connector, as its zombies may.
    fenced_counts: SortedMap<String, u32>,
}

/// A connector in the config topic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoredConnector {
    /// Its config.
    pub config: Properties,
    /// The configs of its tasks. There are none while compaction has left the set incomplete.
    pub tasks: Vec<Properties>,
    /// The offset after the record with its config.
    pub(crate) config_offset: i64,
    /// The offset after its last commit record, which tells generations of tasks apart.
    pub(crate) tasks_offset: i64,
    /// True from a commit record until the leader has fenced the tasks before it.
    pub(crate) awaits_fencing: bool,
    /// Its config at the last complete commit.
    applied: Option<Properties>,
}

/// A record that asks for more than a change of the state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Notice {
    Restart(String, RestartScope),
    Deleted(String),
}

impl RestartScope {
    pub(crate) fn covers(self, job: &Job, state: Option<State>) -> bool {
        (self.include_tasks || matches!(job, Job::Connector(_)))
            && (!self.only_failed || state == Some(State::Failed))
    }
}

impl StoredConnector {
    /// Returns true if these task configs are stored, and for its present config.
    pub(crate) fn has_tasks(&self, tasks: &[Properties]) -> bool {
        self.tasks == tasks && self.applied.as_ref() == Some(&self.config)
    }
}

impl ConfigState {
    /// Returns the state that a connector should be in.
    pub fn target_state(&self, connector: &str) -> TargetState {
        self.targets.get(connector).copied().unwrap_or_default()
    }

    /// Returns a task's config.
    pub fn task(&self, id: &TaskId) -> Option<&Properties> {
        self.connectors.get(&id.connector)?.tasks.get(id.task as usize)
    }

    /// Returns true if a connector or task exists.
    pub fn has(&self, job: &Job) -> bool {
        match job {
            Job::Connector(name) => self.connectors.contains_key(name),
            Job::Task(id) => self.task(id).is_some(),
        }
    }

    /// Lists the connectors, each followed by its tasks.
    pub fn jobs(&self) -> impl Iterator<Item = Job> {
        self.connectors.iter().flat_map(|(name, connector)| {
            let tasks =
                (0..connector.tasks.len() as u32).map(|task| TaskId { connector: name.clone(), task });
            [Job::Connector(name.clone())].into_iter().chain(tasks.map(Job::Task))
        })
    }

    pub(crate) fn fenced_count(&self, connector: &str) -> Option<u32> {
        self.fenced_counts.get(connector).copied()
    }

    /// Applies a record. One that it cannot read changes only the offset.
    pub(crate) fn replay(&mut self, offset: i64, key: &str, value: Option<&[u8]>) -> Option<Notice> {
        self.offset = offset + 1;
        let value: Value = value.map_or(Ok(Value::Null), serde_json::from_slice).ok()?;
        let count = |field: &str| u32::try_from(value[field].as_u64()?).ok();

        if let Some(name) = key.strip_prefix("target-state-") {
            self.set_target(name, &value);
        } else if let Some(name) = key.strip_prefix("connector-") {
            return self.set_config(name, &value);
        } else if let Some(id) = key.strip_prefix("task-") {
            self.staged.insert(task_id(id)?, properties(&value)?);
        } else if let Some(name) = key.strip_prefix("commit-") {
            self.commit(name, count("tasks")?);
        } else if let Some(name) = key.strip_prefix("tasks-fencing-") {
            self.fenced_counts.insert(name.to_owned(), count("task-count")?);
            self.connectors.get_mut(name)?.awaits_fencing = false;
        } else if let Some(name) = key.strip_prefix("restart-connector-") {
            return Some(Notice::Restart(name.to_owned(), RestartScope::deserialize(&value).ok()?));
        } else if key == "session-key" {
            self.session_key = Some(BASE64.decode(value["key"].as_str()?).ok()?);
        }
        None
    }

    fn set_target(&mut self, name: &str, value: &Value) {
        let read = |field: &str| TargetState::deserialize(&value[field]).ok();
        if value.is_null() {
            self.targets.remove(name);
        } else if let Some(state) = read("state.v2").or_else(|| read("state")) {
            self.targets.insert(name.to_owned(), state);
        }
    }

    fn set_config(&mut self, name: &str, value: &Value) -> Option<Notice> {
        if value.is_null() {
            self.staged.retain(|id, _| id.connector != name);
            if self.connectors.remove(name).is_some() {
                self.work_offset = self.offset;
            }
            return Some(Notice::Deleted(name.to_owned()));
        }

        let config = properties(value)?;
        if !self.connectors.contains_key(name) {
            self.work_offset = self.offset;
        }
        let connector = self.connectors.entry(name.to_owned()).or_default();
        connector.config = config;
        connector.config_offset = self.offset;
        None
    }

    fn commit(&mut self, name: &str, count: u32) {
        let staged = self.staged.extract_if(.., |id, _| id.connector == name);
        let mut staged: SortedMap<u32, Properties> = staged.map(|(id, config)| (id.task, config)).collect();

        // Tasks before their connector are taken for leftovers of a deleted one, though compaction also leaves
        // that order behind (KAFKA-17719).
        let Some(connector) = self.connectors.get_mut(name) else { return };
        let tasks: Option<Vec<Properties>> = (0..count).map(|task| staged.remove(&task)).collect();
        connector.applied = tasks.is_some().then(|| connector.config.clone());
        connector.tasks = tasks.unwrap_or_default();
        connector.tasks_offset = self.offset;
        connector.awaits_fencing = true;
        self.work_offset = self.offset;
    }
}

/// Leaves out the properties that are null.
fn properties(value: &Value) -> Option<Properties> {
    let given = value["properties"].as_object()?;
    Some(given.iter().filter_map(|(name, value)| Some((name.clone(), value.as_str()?.to_owned()))).collect())
}
