//! Runs scenarios on any engine, checks them and records the results.
//!
//! - [`Run`] runs a scenario with one seed and produces a [`trial_reports::RunRecord`]. External clients can
//!   take part.
//! - [`guest`] runs a scenario's clients against a real cluster.
//! - [`DataDir`] keeps a served cluster's data between sessions.

pub mod alerts;
mod bounds;
mod by_hand;
mod causes;
pub mod cluster;
pub mod coverage;
mod data_dir;
mod engines;
mod figures;
pub mod footprint;
pub mod guest;
mod hosts;
mod live;
mod member;
mod metrics;
mod nemesis;
mod observe;
mod outside;
mod profiles;
pub mod prometheus;
mod queries;
mod record;
mod recorder;
mod remarks;
mod roles;
mod run;
pub mod spec;
mod timeline;
mod traffic;

pub use data_dir::{DataDir, DataDirError};
pub use engines::{Capture, Preloaded, PreparedRun};
pub use member::{Member, MemberConfig};
pub use recorder::Detail;
pub use run::{Finished, Run, RunError, RunOptions};
pub use spec::RunSpec;
pub use trial_world::Wire;
