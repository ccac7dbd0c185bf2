//! The `trial` binary: the command line of `trial_commands`, with every part that stands beside the core.
//!
//! A module imports only those that are declared before it, and a test holds that order.

#![allow(
    clippy::disallowed_types,
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "only the command line prints output and measures wall time"
)]

// Shared by several commands.
mod huge_pages;
mod import_notes;
mod keeper;
mod observe;
mod open_files;
mod project;
mod real;
mod remote;

mod importer;
mod served;

// The parts of the core's commands that stand beside it.
mod bench;
mod run;

mod kubernetes;

// One module per command.
mod calibrate;
mod compose;
mod confirm;
mod log;
mod manual;
mod serve;
mod size;
mod sql;
mod test;
mod upgrade;

mod import;
mod replay;

mod causes;
mod commands;

use std::process::ExitCode;

use trial_allocator as _;

fn main() -> ExitCode {
    // A keeper needs neither flags nor the memory watch, which could end it before the application.
    if let Some(code) = keeper::keep_if_asked() {
        return code;
    }

    commands::install();
    trial_commands::start::main()
}
