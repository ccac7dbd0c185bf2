//! Sums the tries up in a verdict that claims only what they have shown.

mod gaps;
mod limits;
#[cfg(test)]
mod tests;

use trial_promises::{Comparison, Expected, Promise};
use trial_reports::app::{SCHEMA, SearchRecord, TestRecord, TryOutcome, TryRecord};
use trial_reports::{ReservationKind, Verdict};
use trial_sorted::SortedSet;
use trial_text::format::{counted, listed};

pub(crate) use self::gaps::is_unfired;
use crate::baseline::Baseline;
use crate::plan::Drive;
use crate::rig::Oddity;
use crate::{TestPlan, account};

const NO_SEARCH: &str = "the search finished no test case in its time; raise --for";
const STOPPED: &str = "The test was stopped before all test cases had run.";

/// The extent of a sweep.
pub(crate) struct Coverage<'a> {
    pub baseline: &'a Baseline,
    /// The number of tries that the user left out.
    pub left_out: usize,
    pub oddities: &'a SortedSet<Oddity>,
    /// The reason why a try broke off. It may hide harm, so it rules out green.
    pub blocked: Option<String>,
    /// False if the user stopped it.
    pub is_whole: bool,
    /// True for each kind of write whose service failed in some try.
    pub failed_services: [bool; 3],
    /// The topics that the application wrote to in some try.
    pub written: &'a SortedSet<String>,
    /// The most inputs in one try whose outputs changed, as a weaker guarantee allows.
    pub most_changed: usize,
    pub search: Option<SearchRecord>,
}

/// Judges a sweep that has learned the application's results.
pub(crate) fn of(plan: &TestPlan, tries: Vec<TryRecord>, coverage: &Coverage<'_>) -> TestRecord {
    let mut record = TestRecord {
        search: coverage.search.clone(),
        kept: Some(account::kept(plan, coverage.baseline)),
        checked: checked(plan, coverage, &tries),
        ..undecided(plan, tries)
    };

    let limits = limits::all(plan, coverage, &record.tries);
    let notes = limits.into_iter().map(|limit| ReservationKind::TestLimit.because(limit));
    for reservation in gaps::all(plan, coverage, &record.tries).into_iter().chain(notes) {
        record.add(reservation);
    }

    let obstacle = obstacle(coverage, &record.tries);
    record.decide(obstacle);
    if record.verdict == Verdict::Fail && !coverage.is_whole {
        record.remark(STOPPED.to_owned());
    }
    record
}

/// Judges a sweep that got no further than its runs without faults. Without an `obstacle`, it was stopped.
pub(crate) fn without_baseline(
    plan: &TestPlan,
    tries: Vec<TryRecord>,
    obstacle: Option<String>,
) -> TestRecord {
    let mut record = undecided(plan, tries);
    record.decide(Some(obstacle.unwrap_or_else(|| STOPPED.to_owned())));
    record
}

fn undecided(plan: &TestPlan, tries: Vec<TryRecord>) -> TestRecord {
    TestRecord {
        schema: SCHEMA,
        promise: plan.promise.name().to_owned(),
        tolerance: plan.tolerance.clone(),
        longest_stall_ns: tries.iter().map(|it| it.longest_stall_ns).max().unwrap_or(0),
        leading: leading(&tries),
        tries,
        ..TestRecord::default()
    }
}

/// Returns the reason why the test cannot pass, whatever the user allows.
fn obstacle(coverage: &Coverage<'_>, tries: &[TryRecord]) -> Option<String> {
    if !coverage.is_whole {
        return Some(STOPPED.to_owned());
    }
    if coverage.blocked.is_some() || tries.iter().any(|it| it.fault_ns.is_some()) {
        return coverage.blocked.clone();
    }

    Some(match tries.iter().find(|it| it.outcome == TryOutcome::Missed) {
        Some(missed) => format!(
            "No fault hit the application. {} Choose other faults; --list prints the test cases.",
            missed.why.as_deref().unwrap_or_default()
        ),
        None if coverage.search.is_some() => format!("No fault was injected, because {NO_SEARCH}."),
        None => "No test case with a fault was selected. Change --only or --skip.".to_owned(),
    })
}

/// Returns the index of the most telling failed try.
pub(crate) fn leading(tries: &[TryRecord]) -> Option<usize> {
    let rank = |it: &TryRecord| (it.outcome != TryOutcome::Harmed, it.fault_ns.is_some(), it.fix.is_none());
    (0..tries.len())
        .filter(|index| tries[*index].outcome.is_failure())
        .min_by_key(|index| rank(&tries[*index]))
}

/// Words a note on the progress of the test. None of these can hide harm.
pub(crate) fn describe(oddity: Oddity) -> &'static str {
    match oddity {
        Oddity::IgnoresSigterm => {
            "the application does not end after SIGTERM, so Trial kills it; a clean shutdown is not tested"
        }
        Oddity::StartsSlowly => {
            "the application is slow to start, or has the wrong address; Trial keeps waiting until --start-timeout"
        }
        Oddity::NeedsRealTime => {
            "a test case failed while a database or a service kept real time, so Trial repeats such test cases on the real \
             clock; each takes some minutes"
        }
        Oddity::CleanupFails => "the command of --cleanup failed, so something of a test case may be left",
        Oddity::Floods => {
            "the application floods its output, which slows the test; Trial keeps only the last lines"
        }
    }
}

fn checked(plan: &TestPlan, coverage: &Coverage<'_>, tries: &[TryRecord]) -> Vec<String> {
    let baseline = coverage.baseline;
    let fired = tries.iter().filter(|it| it.fault_ns.is_some()).count();
    let harms = match plan.promise {
        Promise::ExactlyOnce => "lost or written twice",
        Promise::AtLeastOnce => "lost",
        Promise::AtMostOnce => "written twice",
    };
    let inputs = counted(baseline.inputs.len().saturating_sub(without_ids(plan, baseline)) as u64, "input");
    let how = match plan.comparison {
        _ if plan.drive() == Drive::Requests => {
            format!(
                "{} by id: whether an accepted one is {harms}",
                counted(baseline.offers.len() as u64, "request")
            )
        }
        _ if plan.drive() == Drive::Itself => format!("whether an acknowledged record is {harms}"),
        Comparison::Values | Comparison::Ids => {
            format!(
                "Trial followed {inputs} by id, and looked for any that were {harms}, and for outputs without an input"
            )
        }
        Comparison::Outputs => format!("all outputs of {inputs}: whether one is {harms}, or invented"),
        Comparison::Table => {
            format!("the last value of each key after {inputs}, against a run without faults")
        }
    };

    let mut checked = vec![format!("in {} with faults, {how}", counted(fired as u64, "test case"))];
    let fields = baseline.expected.as_ref().and_then(Expected::shape).unwrap_or_default().fields;
    if !fields.is_empty() && plan.promise == Promise::ExactlyOnce {
        checked.push(format!("that outputs have the same {} as without faults", listed(&fields, 6)));
    }
    let filled = Vec::from_iter(plan.sink.topics.iter().filter(|it| !baseline.empty_outputs.contains(it)));
    let is_by_id = matches!(plan.comparison, Comparison::Values | Comparison::Ids);
    if plan.sink.command.is_some() && !filled.is_empty() && is_by_id && plan.promise != Promise::AtMostOnce {
        checked.push(format!(
            "that an id which reaches both the database and {} without faults never reaches only one",
            quoted(filled)
        ));
    }
    if plan.ordered {
        checked.push("the order of each input key within an output partition".to_owned());
    }
    if let Some(search) = coverage.search.as_ref().filter(|search| search.tries > 0) {
        checked.push(format!(
            "the same in a search, with {} of combined faults",
            counted(search.rounds, "round")
        ));
    }
    checked
}

fn quoted<'a>(topics: impl IntoIterator<Item = &'a String>) -> String {
    listed(&Vec::from_iter(topics.into_iter().map(|topic| format!("`{topic}`"))), 8)
}

/// Counts the inputs that cannot be matched.
pub(crate) fn without_ids(plan: &TestPlan, baseline: &Baseline) -> usize {
    let needs_ids = matches!(plan.comparison, Comparison::Values | Comparison::Ids);
    let accepted = baseline.offers.iter().filter(|offer| offer.is_accepted).map(|offer| &offer.entry);
    baseline.inputs.iter().chain(accepted).filter(|input| needs_ids && input.id.is_none()).count()
}
