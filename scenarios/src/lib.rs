//! Scenario files: what a run is made of. Nothing here runs.
//!
//! - [`Scenario`]: a scenario file, read and checked ([`Scenario::from_toml`]);
//! - [`catalog`]: the scenarios that are built into the binary;
//! - [`corpus`]: the texts that records are cut from;
//! - [`plan`]: the hosts that a scenario names, and what its clients are told.

mod check;
mod consistency;
mod model;
mod security;
mod text;
mod variant;

pub mod catalog;
pub mod corpus;
pub mod operate;
pub mod plan;

pub use check::{NO_SLOW_DISK, Names, ScenarioError, log_dirs, too_often};
pub use corpus::CorpusError;
pub use model::{Cluster, Expect, ExpectedPipeline, Machine, Network, Scenario, Topic, Which};
pub use operate::AdminEntry;
pub use plan::OUTSIDE;
pub use text::{culprit, explain, of_key};
pub use trial_checkers::PROPERTIES;
pub use trial_client::Workload;
pub use trial_metadata::config::{TOPIC_CONFIGS, broker_configs};
pub use trial_node::config::{Value, properties};
pub use variant::{GroupProtocol, NoSuchVariant, Variant, Variants};

/// A scenario file with three brokers and nothing else: no topics, no load, no faults. For [`Scenario::to_serve`].
pub const BARE: &str = include_str!("../serve.toml");
