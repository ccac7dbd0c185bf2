//! Prints the results of a run on the terminal.

use std::path::PathBuf;

use trial_reports::{RunRecord, run_summary};

use crate::out::say;

/// Prints a run's summary.
pub fn print_summary(record: &RunRecord, html: Option<PathBuf>) {
    say!("{}", run_summary(record, html.as_deref()));
}

/// Prints why a run is red.
pub fn print_failures(record: &RunRecord) {
    for line in trial_reports::failure_summary(record).lines() {
        say!("{line}");
    }
}
