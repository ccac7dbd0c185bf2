//! The groups of flags that several commands take. Each converts to a part of a [`trial_runner::RunSpec`].

pub mod app;
pub mod brokers;
pub mod kubernetes;
mod monitoring;
mod options;
mod past_run;
mod proof;
pub mod remote;
mod search;
mod shard;
mod values;

pub use monitoring::{AlertArgs, LabelArgs};
pub use options::{
    EditFlags, MergeFlags, PastRunFlags, ReplayFlags, ResultFlags, RunFlags, SearchFlags, SessionFlags,
    UpgradeFlags,
};
pub use past_run::PastRunArgs;
pub use proof::ProofArgs;
pub use search::{EffortArgs, SearchArgs};
pub use shard::shard;
pub use values::{Choice, Range, jobs, one_of, range, real_time, seed, seeds};
