//! The process that ends an application or a real broker if Trial dies.

use std::process::ExitCode;

use anyhow::{Context, Result};
use trial_app_test::Keeper;
use trial_commands::exit;
use trial_commands::out::complain;

/// Does the work of a keeper if this process was started as one, and returns its exit code.
pub fn keep_if_asked() -> Option<ExitCode> {
    let mut words = std::env::args_os().skip(1);
    if words.next()? != Keeper::COMMAND {
        return None;
    }
    let Err(error) = trial_app_test::keep(words.collect()) else { return Some(ExitCode::SUCCESS) };
    complain!("error: {error}");
    Some(ExitCode::from(exit::BAD_INPUT))
}

/// Returns the command under which any process that Trial starts is run.
pub fn keeper() -> Result<Keeper> {
    Keeper::of_this_program().context("cannot find Trial's own binary")
}
