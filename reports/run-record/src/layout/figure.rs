//! The data of the figures that a service can have drawn.

use serde::{Deserialize, Serialize};

/// Step curves of lag. A run's page draws them on its time axis, over its faults.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LagChart {
    /// The quantity that it shows.
    pub title: String,
    /// The name and the `(ns, lag)` samples of each curve.
    pub curves: Vec<(String, Vec<(u64, u64)>)>,
}

impl LagChart {
    /// The most curves that are drawn.
    pub const CURVES_MAX: usize = 8;
}

/// The graph of a Kafka Streams application.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topology {
    /// The prefix of its internal topics.
    pub application_id: String,
    /// The nodes of each sub-topology, parents first.
    pub parts: Vec<Vec<TopologyNode>>,
}

/// A source, processor or sink.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct TopologyNode {
    /// The name that Kafka Streams would give it.
    pub name: String,
    /// The topic of a source or sink.
    pub topic: Option<String>,
    /// The store that it writes.
    pub store: Option<String>,
    /// The SQL clauses that it carries out.
    pub notes: Vec<String>,
    /// The nodes that get its records.
    pub children: Vec<String>,
    /// The node whose store it reads.
    pub reads: Option<String>,
}
