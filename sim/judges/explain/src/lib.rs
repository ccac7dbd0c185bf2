//! The recording of a run, and the answers that can be read from it. Nothing here runs a cluster.
//!
//! A [`Recording`] is a list of [`Event`]s, which the runner writes when it repeats a run. Its readers are:
//!
//! - [`State`] and [`Snapshot`]: the cluster at one instant, for `trial inspect` and the report's [`frames`]
//! - [`Debugger`]: steps forwards and backwards
//! - [`explain`] and [`answer`]: chains of events, with suspects
//! - [`prove`]: causes and fixes, from runs that the caller repeats
//! - [`parting`]: the first difference between two runs
//!
//! An [`Archive`] keeps a recording in a file, from which any instant can be read quickly.
//!
//! A green run makes no recording. A red one is repeated with a recorder, and must reach the same trace hash.
//! `inspect` and `debug` read a recording instead of clones of the world, because a recording can be saved
//! for the next command.
//!
//! A *harm* is a loss, duplicate, outage or other failure to explain. Its *chain* is the recorded events that
//! lead to it by Kafka's rules. A *suspect* may be to blame, and a *fix* is a change that prevents the harm
//! in every seed tried.
//!
//! A retry is recognized by its batch's checksum. A batch that is rebuilt or recompressed counts as a new
//! one.

mod archive;
mod columns;
mod damage;
mod debugger;
mod describe;
mod event;
mod gist;
mod load;
mod parting;
mod proof;
mod recorder;
mod recording;
pub mod rollout;
mod snapshot;
mod state;
mod why;

pub use archive::Archive;
#[cfg(feature = "schemars")]
pub use columns::Inspection;
pub use debugger::Debugger;
pub use describe::list;
pub use event::*;
pub use load::{group_of, load_changes};
pub use parting::{Parting, parting};
pub use proof::{
    FixesWanted, ProofScope, Repeater, Repetition, RerunNeeds, RerunQuestion, prove, setting_tables,
};
pub use recorder::{Detail, Recorder};
pub use recording::*;
pub use snapshot::{Selection, Snapshot, frames};
pub use state::State;
pub use why::{WhyQuestion, answer, explain};
