//! The scenario file format and the built-in catalog. The `trial_runner` crate runs scenarios.
//!
//! - [`Scenario`]: a parsed and validated scenario file ([`Scenario::from_toml`]).
//! - [`catalog`]: the built-in scenarios.
//! - [`corpus`]: record payloads.
//! - [`plan`]: host names and client configs derived from a scenario.
//! - [`secret`]: keeps passwords, keys and tokens out of files and messages.
//! - [`write`]: builds scenarios in code, and writes their files.

mod causes;
mod change;
mod check;
mod notes;
mod query;
mod read;
mod scenario;
mod tables;
mod text;

pub mod catalog;
pub mod corpus;
pub mod machines;
pub mod plan;
pub mod secret;
pub mod server_properties;
pub mod write;

pub use causes::{causes, kafka_faults};
pub use change::{ChangeError, RemovedFaults, Setting};
pub use check::{KnownNames, log_dirs};
pub use corpus::CorpusError;
pub use machines::Machine;
pub use plan::OUTSIDE;
pub use query::{Application, ExpectedQuery, Program, QueryEntry};
pub use read::ScenarioError;
pub use scenario::Scenario;
pub use tables::admin as operate; // SHIM
pub use tables::admin::{self, AdminEntry};
pub use tables::cluster::Cluster;
pub use tables::expect::{CheckerSelection, Expect, ExpectedPipeline};
pub use tables::fault::{NO_SLOW_DISK, too_often};
pub use tables::nemesis::{Aspect, Branch, NemesisEntry};
pub use tables::network::Network;
pub use tables::topic::{Topic, is_topic_name};
pub use tables::variants::{GroupProtocol, NoSuchVariant, Variant, Variants};
pub use text::{culprit, explain, of_key};
pub use trial_checkers::PROPERTIES;
pub use trial_metadata::config::{TOPIC_CONFIGS, broker_configs};
pub use trial_node::config::{Value, properties};
pub use trial_workloads::Workload;

// SHIM
mod model {
    pub(crate) use crate::{Scenario, Topic};
}

/// A scenario with three brokers and no topics, load or faults. Parse it with [`Scenario::to_serve`].
pub const BARE: &str = include_str!("../serve.toml");
/// The scenario of `trial serve demo`: an hour of light load, for the live page.
pub const DEMO: &str = include_str!("../demo.toml");
