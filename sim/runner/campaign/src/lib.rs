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

#![allow(clippy::disallowed_types, reason = "the pool measures wall time; no run sees it")]

mod cache;
pub mod campaign;
pub mod command;
mod error;
mod execute;
mod failure;
mod finding;
mod job;
mod json;
mod junit;
mod migrate;
mod pool;
pub mod proof;
mod real;
pub mod shrink;
mod worker;

pub use error::CampaignError;
pub use execute::{ReplayJob, SESSION_JOBS, with_causes};
pub use failure::{Abort, RunFailure};
pub use finding::Finding;
pub use job::{Breakdown, Completed, Excerpt, Extent, Job, JobOutput, JobResult, OUT_OF_MEMORY, TopicShape};
pub use junit::{JunitFile, is_expendable};
pub use pool::Pool;
pub use real::{NewRealWorker, REAL_JOBS, RealChoices, RealJob, RealWorker};
pub use worker::work;
