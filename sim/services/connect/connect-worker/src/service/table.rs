//! The tables `[connect]` and `[[connector]]`, and the expectations about them.

use serde::Deserialize;
use trial_node::Span;
use trial_node::config::Value;
use trial_run_record::promise::Terms;
use trial_sorted::SortedMap;
use trial_text::quantity;

use crate::store::TargetState;

/// A cluster of Kafka Connect workers. It is implied by any `[[connector]]`. A Kafka cluster can have one, so
/// `[connect]` means the same.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ConnectTable {
    /// The number of workers, 1 to 20. The hosts are `connect-0`, `connect-1`, and so on.
    #[serde(default = "two")]
    pub workers: u32,
    /// The workers' properties, as in `connect-distributed.properties`. Those without effect get a note.
    #[serde(default)]
    pub config: SortedMap<String, Value>,
    /// The user to authenticate as, from `[cluster.users]`.
    pub user: Option<String>,
}

/// A connector, which the workers' leader creates as if it had been posted to the REST API.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ConnectorTable {
    /// Its name. Defaults to the one in its file or config.
    pub name: Option<String>,
    /// A file with its config: the JSON for Connect's REST API, or properties.
    pub file: Option<String>,
    /// Its config. These settings replace those of the file. Those without effect get a note.
    #[serde(default)]
    pub config: SortedMap<String, Value>,
    /// The time at which it is created. Defaults to the start of the load.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub start: Option<Span>,
    /// The state in which it is created. Defaults to `"running"`.
    pub initial_state: Option<InitialState>,
    /// The time after which it or a task is restarted once it has failed, as an operator would. By default, and in
    /// Connect itself, nothing restarts them.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub auto_restart: Option<Span>,
    /// When a generator or a stand-in makes up records: `during-load`, `always` or `never`.
    #[serde(default)]
    pub generates: Generates,
    /// The promise for the path up to this connector, or `"none"`. By default the file's promise holds.
    pub promise: Option<Terms>,
}

/// The time in which a source makes up records.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema, serde::Serialize))]
#[serde(rename_all = "kebab-case")]
pub enum Generates {
    /// Until the scenario's `duration` is over.
    #[default]
    DuringLoad,
    /// As long as it runs, like a connector that a client has posted.
    Always,
    /// It writes nothing.
    Never,
}

/// The state in which a connector is created.
#[derive(Clone, Copy, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum InitialState {
    /// It runs.
    Running,
    /// It is paused before it has made any tasks.
    Paused,
    /// It is stopped.
    Stopped,
}

/// Expected results for the workers.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ExpectedConnect {
    /// The minimum number of rebalances.
    pub rebalances_min: Option<u64>,
    /// The maximum number of rebalances.
    pub rebalances_max: Option<u64>,
}

/// Expected results for a connector.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ExpectedConnector {
    /// The connector. Defaults to each of them.
    pub name: Option<String>,
    /// The minimum number of records that a source writes or a sink is given, repeats included.
    pub records_min: Option<u64>,
    /// The maximum number of records that it skips because of errors.
    pub skipped_max: Option<u64>,
    /// The maximum number of times that it or a task fails.
    pub failures_max: Option<u64>,
    /// The longest time for which a task may run on no worker, once it has started. One that never starts counts
    /// from its connector's `start`.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub down_max: Option<Span>,
    /// The longest time for which a task may be on two workers.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub twice_max: Option<Span>,
}

fn two() -> u32 {
    2
}

impl From<InitialState> for TargetState {
    fn from(state: InitialState) -> TargetState {
        match state {
            InitialState::Running => TargetState::Started,
            InitialState::Paused => TargetState::Paused,
            InitialState::Stopped => TargetState::Stopped,
        }
    }
}
