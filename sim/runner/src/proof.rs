//! The parts of a proof that do not depend on who repeats the runs: worker processes, or a web page.

use trial_run_record::{RunEdit, RunRecord};

use crate::spec::RunSpec;
use crate::spec::options::{FIX_BUGS, RunOption, SET, WITHOUT_FAULT};

/// The chains that are proved unless the user asks for more.
pub const CHAINS_OF_RUN: usize = 2;
/// The most repetitions for one run, unless the user asks for more.
pub const RERUNS_MAX: u32 = 400;
/// The fewest repetitions with which a proof gets anywhere.
pub const RERUNS_MIN: u32 = 60;
/// The events that all repetitions of a run may add up to. Unlike a time, this is the same on every machine.
const EVENTS_MAX: u64 = 60_000_000;
/// A repetition may have this many times the events of its original, or else the second number.
const RERUN_GROWTH_MAX: u64 = 10;
const RERUN_EVENTS_MIN: u64 = 500_000;

/// Returns the number of repetitions that a run of this size gets by default. It can be below [`RERUNS_MIN`].
pub fn affordable_reruns(record: &RunRecord) -> u32 {
    (EVENTS_MAX / record.events.max(1)).min(RERUNS_MAX.into()) as u32
}

/// Returns the number of events after which a repetition is given up. A bold change can keep a cluster busy for ever.
pub fn events_per_rerun(record: &RunRecord) -> u64 {
    record.events.saturating_mul(RERUN_GROWTH_MAX).max(RERUN_EVENTS_MIN)
}

/// Returns `spec` with one more change.
///
/// # Panics
/// If the edit has a malformed setting, which no proof proposes.
pub fn edited(spec: &RunSpec, edit: &RunEdit) -> RunSpec {
    let mut spec = spec.clone();
    for (option, value) in options_of(edit) {
        (option.set)(&mut spec, &value).expect("a proof writes valid values");
    }
    spec
}

/// Lists the options that make a change, each with one value.
pub fn options_of(edit: &RunEdit) -> Vec<(&'static RunOption, String)> {
    let RunEdit { set, without_faults, fix_bugs } = edit;
    let set = set.iter().map(|setting| (&SET, setting.to_string()));
    let without_faults = without_faults.iter().map(|number| (&WITHOUT_FAULT, number.to_string()));
    let fix_bugs = fix_bugs.iter().map(|name| (&FIX_BUGS, name.clone()));
    set.chain(without_faults).chain(fix_bugs).collect()
}
