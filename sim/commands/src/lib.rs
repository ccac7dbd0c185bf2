//! The command line of Trial, and the commands that need only the core: arguments in, text out.
//!
//! Two binaries share this crate, so there is one command line and one help text. `trial` (`sim/cli`) fills every
//! [slot](trial_slot). `trial-core` fills none, and so takes half as long to build. When it meets an empty slot, it
//! [hands the command over](handover).
//!
//! A module imports only those that are declared before it, and a test holds that order.

#![allow(
    clippy::disallowed_types,
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "only the command line prints output and measures wall time"
)]

// The process and its terminal.
pub mod exit;

pub mod version;

pub mod out;

mod verbose;

pub mod memory;

// What the user named, and what comes of it.
pub mod input;

pub mod handover;

mod flag_tips;
pub mod flags;

pub mod results;

pub mod rerun;

pub mod past_run;

pub mod proof;

pub mod schema;

pub mod help;

// One module per command.
pub mod bench;
pub mod campaign;
pub mod check;
mod compare;
mod debug;
mod init;
mod inspect;
mod list;
pub mod run;
mod shrink;
pub mod verify;
#[allow(missing_docs, reason = "clap would print the comments of groups as help")]
pub mod why;

// The command line as a whole.
pub mod args;

pub mod start;
