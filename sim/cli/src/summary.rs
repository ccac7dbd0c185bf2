//! Prints the results of a run on the terminal.

use std::path::PathBuf;

use trial_node::Time;
use trial_reports::{FailedAdminStep, RunRecord, run_summary};

use crate::out::say;

/// Prints a run's summary.
pub fn print_summary(record: &RunRecord, html: Option<PathBuf>) {
    // A stored record has no field for these steps. Their events carry a mark that the workload defines.
    let failed_steps = record.timeline.events.iter().filter_map(|event| {
        let (_, what) = event.what.split_once(trial_workloads::OperateWorkload::FAILED)?;
        Some(FailedAdminStep { at: Time(event.at_ns), what: what.trim_end() })
    });
    say!("{}", run_summary(record, &Vec::from_iter(failed_steps), html.as_deref()));
}

/// Prints why a run is red.
pub fn print_failures(record: &RunRecord) {
    for line in trial_reports::failure_summary(record).lines() {
        say!("{line}");
    }
}
