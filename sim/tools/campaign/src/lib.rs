//! Runs many seeds on all cores, groups their failures and shrinks them.
//!
//! - [`Pool`] runs [`Job`]s in worker processes, which call [`work`]. A run that panics or hangs takes down only
//!   its worker.
//! - [`campaign`] draws plans, keeps the results in a folder, and continues or merges such folders.
//! - [`proof`] repeats one run with changes, to prove its causes.
//! - [`shrink`] reduces a scenario or a recorded session for as long as a [`RunFailure`] remains.
//!
//! Architecture invariant: results are taken in the order in which jobs were submitted, and no decision reads a
//! later one. The number of workers therefore changes nothing but the time.
//!
//! A campaign reads the real clock only to stop on time, detect hangs and pace its output.
//!
//! Workers **branch** the runs of shrinking, of proofs and of kept plans (`Beginnings` in the runner). They
//! keep a clone of the whole run, judges included, from just before the faults at which later runs are likely
//! to part (`Forks`). A later run with the same seed and settings goes on from the last clone that its faults
//! share, and must give the record that it would give from the start. So a judge may hold nothing that a
//! clone would share and change. Clones are kept only while the process uses less than a quarter of its
//! memory budget, and less than 1 GiB. `TRIAL_NO_BRANCHING=1` turns them off. `scripts/measure/branching`
//! measures the gain. It is small, because most runs of a proof change a setting or the seed, and shrinking
//! soon moves the failure to the start.

#![allow(clippy::disallowed_types, reason = "the pool measures wall time; no run sees it")]

pub mod campaign;
pub mod command;
mod error;
mod execute;
mod failure;
mod files;
mod finding;
mod job;
mod pool;
pub mod proof;
pub mod shrink;
mod worker;

pub use error::CampaignError;
pub use failure::{Abort, RunFailure};
pub use files::JunitFile;
pub use finding::Finding;
pub use job::{Breakdown, Completed, Excerpt, Job, JobOutput, JobResult, OUT_OF_MEMORY, TopicShape};
pub use pool::Pool;
pub use worker::work;
