//! The scenario file format and the built-in catalog. The `trial_runner` crate runs scenarios.
//!
//! - [`Scenario`]: a parsed and validated scenario file ([`Services::read`]).
//! - [`catalog`]: the built-in scenarios.
//! - [`corpus`]: record payloads.
//! - [`footprint`]: the memory that a run would take.
//! - [`Services`]: the services that a file may use. This crate knows none; they are passed in from the top.
//! - [`plan`]: host names and client configs derived from a scenario.
//! - [`secret`]: keeps passwords, keys and tokens out of files and messages.
//! - [`write`]: builds scenarios in code, and writes their files.
//!
//! # Architecture invariants
//!
//! - A saved scenario needs no other file: reading takes in the SQL and schemas that it names.
//! - A scenario starts no program unasked. The runner refuses `[[app]]`, only `trial_app_test` starts it, and a
//!   recording has no command.
//! - A link's scenario is first read under `without_files`. Code that opens a path from a scenario must
//!   therefore ask `admit` in `sealed`.

mod allow;
mod causes;
mod change;
mod check;
mod checkers;
mod clusters;
mod effort;
mod notes;
mod promise;
mod read;
mod scenario;
mod sealed;
mod services;
mod tables;
mod test_cluster;
mod text;
mod unobeyed;

pub mod catalog;
pub mod footprint;
pub mod machines;
pub mod plan;
pub mod ports;
pub mod secret;
pub mod server_properties;
pub mod write;

pub use allow::Allowances;
pub use causes::kafka_faults;
pub use change::{ChangeError, RemovedFaults, Setting, UNSET};
pub use check::{KnownNames, Mistake, log_dirs};
pub use clusters::own_lists;
pub use corpus::CorpusError;
pub use machines::Machine;
pub use plan::OUTSIDE;
pub use read::{Purpose, ScenarioError, migrate_link_option, read_schema};
pub use scenario::Scenario;
pub use sealed::{NeedsFile, without_files};
pub use services::{DeployedService, HttpService, Services};
pub use tables::admin::{self, AdminEntry};
pub use tables::app::{AppEntry, AppInput, app_host};
pub use tables::cluster::{Cluster, Recovery, Supervisor};
pub use tables::expect::{CheckerSelection, Expect, ExpectedPipeline};
pub use tables::fault::{NO_SLOW_DISK, too_often};
pub use tables::lag::LagBounds;
pub use tables::nemesis::{Aspect, Branch, NemesisEntry};
pub use tables::network::Network;
pub use tables::region::{Link, Region};
pub use tables::share_group::{ExpectedShareGroup, ShareGroup};
pub use tables::topic::{Topic, is_topic_name};
pub use tables::variants::{NoSuchVariant, ProtocolChoice, Variant, Variants};
pub use test_cluster::quick_configs;
pub use text::{culprit, explain, of_key};
pub use trial_metadata::config::{ConfigKind, ConfigLink, TOPIC_CONFIGS, broker_configs};
pub use trial_node::config::{Value, properties};
pub use trial_payloads as corpus;
pub use trial_workloads::{Poison, PoisonHandling, RebalanceCallback, Workload};
pub use unobeyed::START_SCRIPT_OF;

/// A scenario with three brokers and no topics, load or faults. Read it for [`Purpose::Serve`].
pub const BARE: &str = include_str!("../serve.toml");
/// The scenario of `trial serve demo`: an hour of light load, for the live page.
pub const DEMO: &str = include_str!("../demo.toml");
