//! Runs scenarios on any engine, checks them and records the results.
//!
//! - [`Run`] runs a scenario with one seed and produces a [`trial_run_record::RunRecord`]. External clients can
//!   take part, and further clusters can share its world.
//! - [`RealRun`] puts real processes in the place of its servers, after a [`Rehearsal`].
//! - [`DataDir`] keeps a served cluster's data between sessions.
//!
//! The runner has the list of services, in [`built_in`]. It judges nothing itself: [`trial_observer`] feeds each step
//! to the judges of the cluster whose host took it.
//!
//! # A run
//!
//! 1. A `RunSpec` says what to run. `trial-scenarios` parses and checks the file, each service reads its own table, and
//!    one variant is chosen.
//! 2. `trial-runner` builds a `World` with a broker, a client or a service's node on each host. A table gives each
//!    host's cluster and role.
//! 3. The world pops the next event and calls `Node::handle(now, input, io)`, which produces effects.
//! 4. Each message sent is encoded once into a scratch buffer. Its hash feeds the trace hash, and its size feeds the
//!    bandwidth model.
//! 5. The judges of that host's cluster see the step. Checkers read the client history and the brokers' views,
//!    `trial-impact` updates the figures and the timeline, and each service's `Watcher` follows its own nodes.
//! 6. When a fault is due, its roles are resolved to host names and the world applies it.
//! 7. After the load, the run drains until the cluster has recovered. An auditor reads every topic again, and the
//!    checkers finish.
//! 8. `RunRecord::decide` derives the verdict, and `trial-reports` turns the record into text, HTML, JSON and CSV.

mod app;
mod bounds;
pub mod built_in;
mod by_hand;
mod causes;
pub mod cluster;
mod data_dir;
mod engines;
mod excuses;
mod expectations;
mod hidden_configs;
pub mod hosts;
mod lag;
mod losses;
pub mod monitoring;
mod nemesis;
mod outside;
mod poison;
mod profiles;
mod promise;
pub mod proof;
pub mod real;
mod record;
mod remarks;
mod reservations;
mod roles;
mod run;
mod services;
pub mod session;
pub mod share_groups;
pub mod spec;
mod stuck;
mod symptoms;
mod view;
mod warm_up;

pub use app::OutsideHost;
pub use built_in::ReadScenario;
pub use data_dir::{DataDir, DataDirError};
pub use engines::{Capture, Preloaded, PreparedRun, RunOnSockets, SOCKET_ENGINES};
pub use real::{Gates, Layout, RealRun, Rehearsal};
pub use record::json_line;
pub use run::{
    Active, AnyRun, Finished, Run, RunCopies, RunError, RunOptions, SharedStart, unfinished_at, with_values,
};
pub use spec::RunSpec;
pub use trial_explain::Detail;
pub use trial_observer::{AppOrder, ClusterWatch, Member, MemberConfig, ProcessAction, RunObserver};
pub use trial_world::{BatchHashing, Wire};
