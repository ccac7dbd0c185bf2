//! Answers a reader's first questions about a run: what happened, why, and what to change.
//!
//! The terminal and the page both show this, so they say the same.

use trial_text::format::counted;

use super::causes::Causes;
use super::happened;
use crate::layout::sentences;
use crate::{CauseRecord, Reservation, ReservationKind, RunRecord, Subject, Verdict};

/// The answer, in whole sentences.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Answer {
    /// What follows "pass, " in the verdict, if the pass is not clean.
    pub qualification: Option<String>,
    /// What happened to records and clients, the gravest first.
    pub happened: Vec<String>,
    /// The cause of the first problem.
    pub why: Option<String>,
    /// Further problems with their causes, and the known bugs of Kafka that `why` does not name.
    pub also: Vec<String>,
    /// The best change, with its result and its cost.
    pub fix: Option<String>,
    /// The command that tries it.
    pub fix_command: Option<String>,
    /// The ways to accept the loss that fails the run.
    pub acceptance: Option<&'static str>,
    /// The reasons why the run is inconclusive, with what to do about them.
    pub missing: Vec<String>,
    /// The other things that were not tried or not checked.
    pub warnings: Vec<String>,
    /// True if `happened` has the longest outage.
    pub(super) tells_outage: bool,
}

impl Answer {
    /// Answers from a run's record, with or without an explanation.
    pub fn of(record: &RunRecord) -> Answer {
        let damage = happened::damage(record);
        // Beside damage or a failed check, an outage is not the subject.
        let outage = if damage.is_empty() { record.longest_outage() } else { None };
        let is_bounded = |it: &crate::Expectation| {
            !it.met && matches!(it.subject, Subject::LongestOutage | Subject::WriteOutage)
        };

        let mut clauses =
            Vec::from_iter(record.stopped.iter().map(|why| format!("the run was stopped: {why}")));
        clauses.extend(damage);
        clauses.extend(happened::traces_of_bugs(record));
        clauses.extend(happened::guarantee_kept(record));
        clauses.extend(happened::all_is_kept(record));
        // A trace often is that outage, in other words.
        let has_traces = happened::expected_bugs(record).next().is_some();
        let told_outage = if has_traces { None } else { outage };
        clauses.extend(told_outage.and_then(|outage| happened::stopped_writes(record, outage)));
        clauses.extend(told_outage.map(|outage| happened::outage(record, outage)));
        if record.obstacles().next().is_some() {
            clauses
                .insert(0, "no check failed, but Trial could not test all that the scenario asks".to_owned());
        } else if clauses.is_empty() && record.has_held() && !record.checkers.is_empty() {
            clauses.push("no check failed".to_owned());
        }

        let Causes { why, also, bug } = Causes::of(record, outage);
        let explanation = record.why.as_ref();
        let fix = explanation.and_then(|why| why.best_fix_in_words()).or_else(|| advice(record, bug));
        Answer {
            qualification: qualification(record),
            happened: clauses.iter().map(|clause| sentences([clause])).collect(),
            why,
            also,
            fix,
            fix_command: explanation.and_then(|why| why.best_fix()?.command.clone()),
            acceptance: record.way_to_accept_loss(),
            missing: record.missing(),
            warnings: record.warnings().map(warning).collect(),
            tells_outage: told_outage.is_some() || record.expectations.iter().any(is_bounded),
        }
    }
}

/// Continues "pass, " like [`RunRecord::qualification`], without the counts that the next lines have.
fn qualification(record: &RunRecord) -> Option<String> {
    if record.verdict != Verdict::Pass {
        return None;
    }

    let has_bug = record.promise.as_ref().is_some_and(|promise| !promise.kafka_bugs.is_empty());
    let damage = match record.caveat() {
        _ if has_bug => Some("but a known bug of Kafka broke the guarantee"),
        Some(caveat) if caveat.expected.is_empty() => Some("but with damage that the scenario allows"),
        Some(_) => Some("with the failure that the scenario expects"),
        None => None,
    };
    let warnings = record.reservations.len() as u64;
    let warnings = (warnings > 0).then(|| format!("with {}", counted(warnings, "warning")));
    damage
        .map(str::to_owned)
        .into_iter()
        .chain(warnings)
        .reduce(|damage, warnings| format!("{damage}, and {warnings}"))
}

fn warning(warning: &Reservation) -> String {
    match warning.kind {
        // A fault's own words would read as an order.
        ReservationKind::FaultMissed | ReservationKind::FaultSkipped => {
            format!("Not tested: {}.", warning.what)
        }
        _ => warning.sentence(),
    }
}

/// Says what to change if no change was tried.
fn advice(record: &RunRecord, bug: Option<&CauseRecord>) -> Option<String> {
    if record.lacks_only_expected_harm() {
        return Some(record.advice_on_expected_harm());
    }

    let CauseRecord { name, kafka_fault, .. } = bug?;
    Some(format!(
        "The bug is Kafka's own; docs/found-in-kafka.md describes it as number {}. To see this run without it, add \
         `--fix-bugs {name}`.",
        (*kafka_fault)?
    ))
}
