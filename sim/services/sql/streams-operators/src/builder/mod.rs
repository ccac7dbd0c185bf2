//! Builds a [`Plan`] with the vocabulary of Kafka Streams.

mod finish;
mod graph;
mod grouped;
mod joins;
mod names;
mod options;
mod stream;
mod table;

use std::cell::RefCell;

pub use grouped::{KGroupedStream, KGroupedTable};
pub use options::{Aggregation, Consumed, JoinKind, Produced};
pub use stream::KStream;
pub use table::KTable;

use crate::Plan;
use graph::Graph;

/// Collects operators. Mistakes are reported by [`build`](Self::build), so calls can be chained.
pub struct StreamsBuilder {
    application_id: String,
    graph: RefCell<Graph>,
}

/// A mistake in a plan.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants and their fields")]
pub enum PlanError {
    #[error("the plan has no source; start it with `stream` or `table`")]
    NoSource,
    #[error("the plan has more than {limit} operators; split it")]
    TooLarge { limit: usize },
    #[error("the {setting} of {ms} ms is too short; use at least {ms_min} ms")]
    TooShort { setting: &'static str, ms: i64, ms_min: i64 },
    #[error("the {setting} of {ms} ms is too long; use at most {ms_max} ms")]
    TooLong { setting: &'static str, ms: i64, ms_max: i64 },
    #[error("`{name}` is not a valid topic name; use 1 to 249 letters, digits, `.`, `_` and `-`")]
    InvalidTopicName { name: String },
    #[error(
        "two parts of the plan would use the topic `{name}`; give each store and repartition its own name"
    )]
    DuplicateTopic { name: String },
    #[error("{join} cannot be an outer join; use an inner or left join")]
    OuterJoin { join: &'static str },
    #[error("the keys of the two sides are not windowed alike; give the windowed side a new key first")]
    WindowMismatch,
    #[error("only a windowed aggregate has final results; add a window")]
    NoWindowToClose,
    #[error("session windows must be able to merge; give the aggregation a `merger`")]
    NoMerger,
    #[error("an aggregate of a table must take replaced rows out again; give the aggregation a `subtractor`")]
    NoSubtractor,
}

impl StreamsBuilder {
    /// Starts an empty plan.
    pub fn new(application_id: impl Into<String>) -> Self {
        Self { application_id: application_id.into(), graph: RefCell::default() }
    }

    /// Reads a topic as independent events.
    pub fn stream(&self, topic: &str, consumed: Consumed) -> KStream<'_> {
        KStream {
            graph: &self.graph,
            node: self.graph.borrow_mut().add_source(topic, consumed),
            rekeyed: false,
        }
    }

    /// Reads a topic as updates to one row per key.
    pub fn table(&self, topic: &str, consumed: Consumed) -> KTable<'_> {
        let graph = &mut *self.graph.borrow_mut();
        let store = graph.names.store(topic);
        let source = graph.add_source(topic, consumed);
        let name = graph.names.generate("KTABLE-SOURCE");
        KTable { graph: &self.graph, node: graph.add_table(name, source, store) }
    }

    /// Checks the plan and cuts it into sub-topologies.
    pub fn build(self) -> Result<Plan, PlanError> {
        self.graph.into_inner().finish(self.application_id)
    }
}

fn assert_same_builder(one: &RefCell<Graph>, other: &RefCell<Graph>) {
    assert!(std::ptr::eq(one, other), "both sides must come from the same StreamsBuilder");
}
