//! Estimates how long a scenario will keep its user waiting.

use trial_runner::spec::EngineKind;
use trial_scenarios::Scenario;
use trial_scenarios::footprint::Footprint;

/// Warn about runs estimated to take at least this many ns.
const LONG: u128 = 2 * MINUTE;
const MINUTE: u128 = 60_000_000_000;

/// Returns an estimate of time and memory if the run will be long.
pub fn note_if_long(scenario: &Scenario, engine: &EngineKind) -> Option<String> {
    let end_ns = u128::from(scenario.planned_end().0);
    let load = scenario.planned_load();
    let work_ns = scenario.planned_work_ns();
    let takes_ns = if *engine == EngineKind::Tcp { work_ns.max(end_ns) } else { work_ns };
    if takes_ns < LONG {
        return None;
    }

    // A run that is about to be refused needs no note.
    let footprint = Footprint::of(scenario, None);
    footprint.admit().ok()?;

    let end = hours_or_minutes(end_ns);
    let takes = hours_or_minutes(takes_ns);
    let gigabytes = footprint.bytes().div_ceil(1_000_000_000);
    Some(format!(
        "{load} records or transactions in {end} of simulated time: expect at least {takes} per run \
         and {gigabytes} GB of memory; press Ctrl-C to cancel"
    ))
}

/// Formats a duration given in ns, rounding up.
fn hours_or_minutes(ns: u128) -> String {
    match ns.div_ceil(MINUTE) {
        minutes if minutes < 100 => format!("{minutes} min"),
        minutes => format!("{} h", minutes.div_ceil(60)),
    }
}
