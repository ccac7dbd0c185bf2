//! Tells a test case to people: what happened to the records, after which fault, and the facts for its picture.

mod sample;
mod steps;
#[cfg(test)]
mod tests;

use trial_node::Span;
use trial_promises::{Comparison, Harm, HarmKind, Promise};
use trial_reports::app::{Account, TryOutcome};
use trial_text::format::{count, counted, listed};

use crate::baseline::Baseline;
use crate::chain::Verb;
use crate::diagnosis::{Evidence, excuse_for_stall, is_only_sent, is_only_stored};
use crate::mistake::Mention;
use crate::plan::Drive;
use crate::stall_limit::StallLimit;
use crate::tries::{Script, Try};
use crate::verdict::without_ids;
use crate::{TestPlan, words};

/// A stall fits a timeout if it is this close to it. The group takes a few seconds to form again.
const TIMEOUT_SLACK: Span = Span::from_secs(6);

/// Tells all but the mistake, which may take other test cases to name.
pub(crate) fn of(case: &Try, evidence: &Evidence<'_>, outcome: TryOutcome) -> Account {
    let Evidence { plan, findings, seen, .. } = *evidence;
    let strike = findings.strike.as_ref();
    let moment = if strike.is_some() { "after a fault" } else { "without any fault" };

    let happened = match (outcome, StallLimit::exceeded(evidence)) {
        (TryOutcome::Harmed, _) => Some(damage(evidence)),
        _ if evidence.is_stuck() => Some(words::stall(findings, moment)),
        (TryOutcome::Stuck, Some(limit)) => Some(limit.in_words(seen, moment)),
        _ => None,
    };
    let stall_cause = stall_cause(evidence);

    let mut account = Account {
        happened,
        fault: strike.map(|strike| words::fired(plan, case, strike, &victim(plan, case))),
        fault_kind: strike.and(fault_kind(&case.script)),
        fault_names_application: strike.is_some()
            && is_only_process(plan, case)
            && words::opens_with_process(&case.script),
        stall_cause,
        tolerated: findings.tolerated.iter().filter(|harm| harm.kind != HarmKind::Changed).count() as u64,
        steps: strike.map(|strike| steps::around(case, strike, evidence)).unwrap_or_default(),
        sample: sample::of(evidence),
        ..Account::default()
    };

    account.cause = match outcome {
        TryOutcome::Held if evidence.is_stuck() => excuse_for_stall(evidence, Mention::Pronoun),
        TryOutcome::Stuck if evidence.is_stuck() => {
            excuse_for_stall(evidence, Mention::after_fault(&account))
        }
        TryOutcome::Stuck => account.stall_cause.clone(),
        _ => None,
    };
    account
}

/// Says what a pass means for the records.
pub(crate) fn kept(plan: &TestPlan, baseline: &Baseline) -> String {
    let damage = match plan.promise {
        Promise::ExactlyOnce => "lost or written twice",
        Promise::AtLeastOnce => "lost",
        Promise::AtMostOnce => "written twice",
    };
    match (plan.drive(), plan.comparison) {
        (Drive::Streams, Comparison::Table) => {
            "Each key of the output ended with the same value as in a run without faults.".to_owned()
        }
        (Drive::Streams, Comparison::Values | Comparison::Ids) => {
            let followed = baseline.inputs.len().saturating_sub(without_ids(plan, baseline));
            format!("None of {} was {damage}.", counted(followed as u64, noun(plan)))
        }
        _ => format!("No {} was {damage}.", noun(plan)),
    }
}

/// Names the things that the guarantee is about.
fn noun(plan: &TestPlan) -> &'static str {
    match (plan.drive(), plan.comparison) {
        (Drive::Itself, _) => "acknowledged record",
        (Drive::Requests, _) => "accepted request",
        (Drive::Streams, Comparison::Values | Comparison::Ids) => "input record",
        (Drive::Streams, Comparison::Outputs | Comparison::Table) => "output record",
    }
}

/// Returns true if the test has only one application, with one instance.
fn is_only_process(plan: &TestPlan, case: &Try) -> bool {
    plan.name_among_others(case.target).is_none() && plan.apps[case.target].instances <= 1
}

/// Names the process that a fault hits.
fn victim(plan: &TestPlan, case: &Try) -> String {
    let app = plan.name_among_others(case.target).unwrap_or("the application");
    match case.script {
        Script::Join(_) => format!("a new instance of {app}"),
        _ if plan.apps[case.target].instances > 1 => format!("an instance of {app}"),
        _ => app.to_owned(),
    }
}

/// Names the places of the outputs.
fn sink(plan: &TestPlan) -> String {
    let mut places = Vec::from_iter(plan.sink.topics.iter().map(|topic| format!("topic `{topic}`")));
    if plan.sink.command.is_some() {
        places.push("the database".to_owned());
    }
    listed(&places, 3)
}

/// Gives each kind of damage a sentence.
fn damage(evidence: &Evidence<'_>) -> String {
    let harms = evidence.findings.caught.harms.chunk_by(|one, next| one.kind == next.kind);
    Vec::from_iter(harms.map(|harms| damage_of_kind(evidence, harms))).join(" ")
}

fn damage_of_kind(evidence: &Evidence<'_>, harms: &[Harm]) -> String {
    let Evidence { plan, findings, .. } = *evidence;
    let number = harms.len() as u64;
    let were = if number == 1 { "was" } else { "were" };

    let accepted = findings.caught.offers.iter().filter(|offer| offer.is_accepted).count();
    let inputs = (findings.caught.delivered.inputs.len() + accepted) as u64;
    let subject = if harms.iter().all(|harm| harm.input.is_some()) && number <= inputs {
        format!("{} of {}", count(number), counted(inputs, noun(plan)))
    } else if plan.drive() == Drive::Streams && harms.iter().all(|harm| harm.input.is_none()) {
        counted(number, "output record")
    } else {
        counted(number, noun(plan))
    };
    let outputs = counted(number, "output record");

    let half = if harms.iter().all(is_only_stored) && !plan.sink.topics.is_empty() {
        Some("reached the database, but never Kafka")
    } else if harms.iter().all(is_only_sent) && plan.sink.command.is_some() {
        Some("reached Kafka, but never the database")
    } else {
        None
    };
    let has_one_sink = plan.sink.topics.len() + usize::from(plan.sink.command.is_some()) == 1;
    let place = if has_one_sink { sink(plan) } else { "the output".to_owned() };

    match (harms[0].kind, half) {
        (HarmKind::Lost, Some(half)) => format!("{subject} {half}."),
        (HarmKind::Lost, None) => format!("{subject} {were} lost, and never reached {place}."),
        (HarmKind::Partial, _) => {
            let effect = half.unwrap_or("took effect only in part");
            format!("{} got no success response and {effect}.", counted(number, "request"))
        }
        (HarmKind::Twice, _) => format!("{subject} {were} written twice to {place}."),
        (HarmKind::Invented, _) if plan.comparison == Comparison::Outputs => {
            format!("{outputs} appeared that a run without faults does not write.")
        }
        (HarmKind::Invented, _) => format!("{outputs} came from no committed input record."),
        (HarmKind::Changed, _) if plan.comparison == Comparison::Table => {
            format!(
                "{} ended with another value than in a run without faults.",
                counted(number, "output key")
            )
        }
        (HarmKind::Changed, _) => format!("{outputs} differed from a run without faults."),
        (HarmKind::OutOfOrder, _) => format!("{outputs} {were} written out of order."),
    }
}

fn fault_kind(script: &Script) -> Option<&'static str> {
    Some(match script {
        Script::Calm { .. } => return None,
        Script::Kill(..)
        | Script::KillInFirstBatch(..)
        | Script::KillWhileProcessing(..)
        | Script::KillWhileRefused(..) => "kills",
        Script::Restart(..) => "restarts",
        Script::Pause(..) | Script::Zombie(_) => "pauses",
        Script::Join(_) => "rebalances",
        Script::CloseAfter(_) | Script::LoseResponses(..) => "network faults",
        Script::Error(..) | Script::RefuseWrites(..) => "error responses",
        Script::AbortedInput => "aborted input",
        Script::Resend => "repeated input",
        Script::Broker(..) | Script::RollingRestart => "broker failures",
        Script::Chain(chain) => match chain.only_step().map(|step| (step.role, step.verb)) {
            Some((Some(_), _)) => "broker failures",
            Some((
                None,
                Verb::DatabaseDown | Verb::DatabaseBreak | Verb::DatabaseDrop | Verb::DatabaseLose,
            )) => "database failures",
            Some((None, Verb::HttpDown | Verb::HttpError | Verb::HttpLose)) => "HTTP failures",
            Some((None, Verb::Throttle)) => "throttling",
            Some((None, _)) => "other faults",
            None => "combined faults",
        },
        Script::AsWritten => "the scenario's faults",
    })
}

/// Names the session timeout, if an instance was stopped and the stall is about that long.
fn stall_cause(evidence: &Evidence<'_>) -> Option<String> {
    let Evidence { plan, script, conduct, seen, .. } = *evidence;
    conduct.join?;

    // The downtime itself counts as no stall.
    let absence = seen.longest_stall + script.downtime().unwrap_or_default();
    let has_replaced_instance = seen.starts > plan.instances() as usize;
    if !has_replaced_instance || absence.0.abs_diff(conduct.session().0) > TIMEOUT_SLACK.0 {
        return None;
    }

    let stop = if matches!(script, Script::Join(_)) { "Trial then stopped that instance. " } else { "" };
    Some(format!(
        "{stop}The wait fits the session timeout of {}, for which a group keeps the partitions of a member that is \
         gone without leaving.",
        words::seconds(conduct.session())
    ))
}
