//! The scenario file format and the built-in catalog. The `trial_runner` crate runs scenarios.
//!
//! - [`Scenario`]: a parsed and validated scenario file ([`Scenario::from_toml`]).
//! - [`catalog`]: the built-in scenarios.
//! - [`corpus`]: record payloads.
//! - [`plan`]: host names and client configs derived from a scenario.
//! - [`secret`]: keeps passwords, keys and tokens out of files and messages.

mod causes;
mod change;
mod check;
mod checkers;
mod consistency;
pub mod machines;
mod model;
mod nemesis;
mod notes;
mod query;
mod read;
mod security;
mod text;
mod topology;
mod variant;
mod vary;

pub mod catalog;
pub mod corpus;
pub mod operate;
pub mod plan;
pub mod secret;
pub mod server_properties;

pub use causes::{causes, kafka_faults};
pub use change::{ChangeError, RemovedFaults, Setting};
pub use check::{KnownNames, NO_SLOW_DISK, is_topic_name, log_dirs, too_often};
pub use checkers::{all_properties, property_named};
pub use corpus::CorpusError;
pub use machines::Machine;
pub use model::{CheckerSelection, Cluster, Expect, ExpectedPipeline, Network, Scenario, Topic};
pub use nemesis::{Aspect, Branch, NemesisEntry};
pub use operate::AdminEntry;
pub use plan::OUTSIDE;
pub use query::{Application, ExpectedQuery, Program, QueryEntry};
pub use read::ScenarioError;
pub use text::{culprit, explain, of_key};
pub use trial_client::Workload;
pub use trial_metadata::config::{TOPIC_CONFIGS, broker_configs};
pub use trial_node::config::{Value, properties};
pub use variant::{GroupProtocol, NoSuchVariant, Variant, Variants};

/// A scenario with three brokers and no topics, load or faults. Parse it with [`Scenario::to_serve`].
pub const BARE: &str = include_str!("../serve.toml");
/// The scenario of `trial serve demo`: an hour of light load, for the live page.
pub const DEMO: &str = include_str!("../demo.toml");
