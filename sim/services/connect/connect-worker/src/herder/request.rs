//! The requests that a herder takes, and its answers.

use trial_connect_api::{Properties, SourceOffset, SourcePartition, TaskId};
use trial_node::{Offset, TopicPartition};

use crate::store::{RestartScope, TargetState};

/// Names a request until it is answered. The caller chooses it.
pub type Ticket = u64;

/// Something for a herder to do. A `String` is a connector's name.
#[derive(Clone, Debug)]
pub enum Request {
    /// Answers once the herder is not rebalancing.
    Ping,
    /// Creates a connector, or replaces its config. The caller has validated it.
    Put {
        /// The connector.
        name: String,
        /// Its config, with `name`.
        config: Properties,
        /// The state in which it starts, if that is given.
        initial_state: Option<TargetState>,
        /// False to refuse a name that is taken.
        allow_replace: bool,
    },
    /// Deletes a connector. Its offsets stay.
    Delete(String),
    /// Pauses, resumes or stops a connector.
    SetTargetState(String, TargetState),
    /// Restarts a connector without its tasks, on the worker that runs it.
    RestartConnector(String),
    /// Restarts a task, on the worker that runs it.
    RestartTask(TaskId),
    /// Restarts a connector and its tasks through the config topic (KIP-745).
    Restart(String, RestartScope),
    /// Stores the task configs that a connector has made.
    PutTaskConfigs(String, Vec<Properties>),
    /// Fences the earlier tasks of an exactly-once source (KIP-618).
    Fence(String),
    /// Reads a connector's offsets.
    Offsets(String),
    /// Changes the offsets of a stopped connector.
    AlterOffsets(String, ConnectorOffsets),
    /// Removes all offsets of a stopped connector.
    ResetOffsets(String),
    /// Forgets the topics that a connector has used.
    ResetTopics(String),
    /// Stores the key with which workers sign their calls.
    PutSessionKey(Vec<u8>),
}

/// The offsets of a connector. `None` removes one, and occurs only in requests.
#[derive(Clone, Debug, PartialEq)]
pub enum ConnectorOffsets {
    /// A source's, from the offsets topic.
    Source(Vec<(SourcePartition, Option<SourceOffset>)>),
    /// A sink's, from its consumer group.
    Sink(Vec<(TopicPartition, Option<Offset>)>),
}

/// The result of a request that succeeded. The worker's config state has any change by then.
#[derive(Clone, Debug, PartialEq)]
pub enum Reply {
    /// There is nothing more to say.
    Done,
    /// A [`Request::Put`] has made a new connector.
    Created,
    /// The parts that a [`Request::Restart`] restarts.
    Restarting {
        /// True if the connector itself is among them.
        connector: bool,
        /// The numbers of the tasks.
        tasks: Vec<u32>,
    },
    /// The answer to [`Request::Offsets`].
    Offsets(ConnectorOffsets),
}

/// The reason why a request was not carried out.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HerderError {
    /// The leader has to do it, or the worker that runs the connector or task.
    #[error("the request is for the worker at {url}")]
    Forward {
        /// That worker's URL, such as `http://connect-1:8083/`.
        url: String,
    },
    /// There is no such connector or task (404).
    #[error("{0}")]
    NotFound(String),
    /// The name is taken, or a rebalance is in the way (409).
    #[error("{0}")]
    Conflict(String),
    /// The request cannot apply to this connector (400).
    #[error("{0}")]
    BadRequest(String),
    /// Kafka refused or did not answer (500). The change may still take effect.
    #[error("{0}")]
    Internal(String),
}

/// A request that a herder needs its leader to carry out. The result goes to `Herder::answer_call`.
#[derive(Clone, Debug)]
pub struct LeaderCall {
    /// Names the call in its answer.
    pub ticket: Ticket,
    /// The leader's URL.
    pub url: String,
    /// The connector.
    pub connector: String,
    /// The task configs to store, or `None` to fence the connector's earlier tasks.
    pub task_configs: Option<Vec<Properties>>,
}
