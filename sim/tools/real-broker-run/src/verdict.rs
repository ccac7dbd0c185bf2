//! Completes the record of a real run with what only the simulator can know.
//!
//! A real broker does not say which known fault it has met. So a violation counts as allowed if the simulator traced
//! violations in its topic to an allowed cause that can have this effect. A fault counts as shown if the real run has
//! one of the very violations that the simulator traced to it.

use trial_node::{CauseKind, Property};
use trial_real_brokers::{ClusterStatus, Launcher};
use trial_run_record::ReservationKind::{FaultMissed, KnownDifference, NotJudged};
use trial_run_record::{
    Demand, Expectation, Outcome, RealRecord, RunRecord, Subject, Verdict, ViolationRecord,
};
use trial_scenarios::Expect;
use trial_sorted::SortedSet;
use trial_text::format::listed;

use crate::fit::CLIENT_FAULTS;
use crate::{Experiment, Failure};

/// The reason for giving no verdict on overloaded brokers.
pub const TOO_SLOW: &str = "this machine was too slow: a broker computed for seconds without rest; lower the load, or end other work";

/// The events of brokers that surveys show.
const SURVEYED_EVENTS: [&str; 10] = [
    "broker-started",
    "broker-unfenced",
    "controller-activated",
    "controller-fenced-broker",
    "controller-unfenced-broker",
    "isr-expanded",
    "isr-shrunk",
    "leader-elected",
    "shutdown-started",
    "topic-deleted",
];

/// Removes the demands that something must happen, since that depends on timing. [`judge`] makes reservations of them.
pub(crate) fn lift_demands(expect: &mut Expect) {
    expect.shows.clear();
    expect.reached.clear();
    for pipeline in &mut expect.pipelines {
        pipeline.lost_min = None;
        pipeline.duplicated_min = None;
    }
}

pub(crate) fn judge(
    experiment: &Experiment,
    launcher: &Launcher,
    status: &ClusterStatus,
    mut not_judged: Vec<String>,
    record: &mut RunRecord,
) {
    let simulated = Vec::from_iter(experiment.simulated());
    let shown = match_causes(&simulated, record);
    reserve_missed_harm(&experiment.scenario.expect, &simulated, record);
    for kind in &experiment.scenario.expect.reached {
        let mut events = record.timeline.events.iter().filter(|it| it.at_ns >= experiment.scenario.warmup.0);
        match events.any(|it| it.kind == *kind) {
            true => {}
            false if SURVEYED_EVENTS.contains(&kind.as_str()) => {
                record.reservations.push(FaultMissed.because(format!("the run was not seen to reach {kind}")))
            }
            false => not_judged.push(format!("reaches {kind}")),
        }
    }

    // A broker may refuse a whole feature, such as transactions.
    if record.latency_ns.produce.max == 0 {
        let refusal = record.timeline.events.iter().find(|it| it.kind == "client-error");
        record.remarks.extend(refusal.map(|it| format!("no write was acknowledged; the first {}", it.what)));
    }

    let mut software = launcher.software.name();
    if let Some(next) = &launcher.upgrade {
        software += &format!(" rolled to {}", next.release());
        record.expectations.push(upgraded(next.release(), status));
        record.remarks.extend(
            status
                .features
                .iter()
                .flatten()
                .map(|it| format!("after the roll, the features were raised to {}", it.join(", "))),
        );
    }

    let holds = record.violations.iter().all(|it| it.expected) && record.expectations.iter().all(|it| it.met);
    record.verdict = if holds { Verdict::Pass } else { Verdict::Fail };
    if !holds {
        leave_undecided(status, record);
    }

    let simulated = Vec::from_iter(simulated.iter().map(|it| outcome(it, &record.checkers)));
    let outcome = outcome(record, &record.checkers);
    record.real = Some(RealRecord {
        software,
        held_clock: launcher.holds_clock(),
        alike: outcome.count_alike(&simulated),
        outcome,
        simulated,
        shown,
        not_judged,
    });
}

/// Allows the violations that the scenario allows in the simulator. Returns the faults of Kafka that were shown.
fn match_causes(simulated: &[&RunRecord], record: &mut RunRecord) -> Vec<String> {
    let mut shown = Vec::new();
    let violations = || simulated.iter().flat_map(|it| &it.violations);
    let causes = || simulated.iter().flat_map(|it| &it.causes).filter(|it| it.violations > 0);
    for kind in SortedSet::from_iter(causes().filter_map(|it| CauseKind::named(&it.name))) {
        let name = kind.name();
        let traced = Vec::from_iter(violations().filter(|it| it.cause.as_deref() == Some(name)));
        let is_allowed = causes().any(|it| it.name == name && it.allowed);
        let mut fitting = SortedSet::new();
        for violation in &mut record.violations {
            let is_same_place = |it: &&ViolationRecord| match Failure::of(violation) {
                Failure::Violation { topic: Some(_), .. } => it.facts.topic == violation.facts.topic,
                _ => it.property == violation.property,
            };
            let can_break = Property::named(&violation.property).is_some_and(|it| kind.can_break(it));
            if can_break && traced.iter().any(is_same_place) {
                fitting.insert(violation.property.clone());
                violation.expected |= is_allowed
                    && violations().all(|it| it.expected || Failure::of(it) != Failure::of(violation));
            }
        }
        if fitting.is_empty() {
            continue;
        }

        let mut remark = format!(
            "the violations of {} fit {name}, which the simulator met in this scenario",
            listed(&Vec::from_iter(fitting), 3)
        );
        match kind {
            CauseKind::Kafka(fault) if CLIENT_FAULTS.contains(&fault) => {
                remark += "; that fault is in the Java client, and Trial's model of it ran here"
            }
            CauseKind::Kafka(_) if traced.iter().any(|it| Failure::of(it).is_in(record)) => {
                shown.push(name.to_owned())
            }
            _ => {}
        }
        record.remarks.push(remark);

        // A run with a known cause need not have done any work.
        record
            .expectations
            .retain(|it| simulated.iter().any(|run| run.expectations.iter().any(|other| other.id == it.id)));
    }
    shown
}

fn reserve_missed_harm(expect: &Expect, simulated: &[&RunRecord], record: &mut RunRecord) {
    record.expected_harms.clone_from(&simulated[0].expected_harms);
    for name in expect.shows.iter().map(|fault| fault.name()) {
        let traced =
            simulated.iter().flat_map(|it| &it.violations).filter(|it| it.cause.as_deref() == Some(name));
        let visible = Vec::from_iter(traced.filter(|it| record.checkers.contains(&it.property)));
        let has_struck = simulated.iter().flat_map(|it| &it.causes).any(|it| it.name == name);
        if has_struck && visible.is_empty() {
            record.reservations.push(
                NotJudged.because(format!("{name} breaks no property that is checked on real brokers")),
            );
        } else if has_struck && !visible.iter().any(|it| Failure::of(it).is_in(record)) {
            record.reservations.push(FaultMissed.because(format!("the real run did not show {name}")));
        }
    }
    for property in expect.violations.iter().filter(|it| record.checkers.contains(it)) {
        if record.violations.iter().all(|it| it.property != *property) {
            record.reservations.push(FaultMissed.because(format!("the real run did not violate {property}")));
        }
    }
    for (expected, found) in expect
        .pipelines
        .iter()
        .filter_map(|it| Some((it, record.pipelines.iter().find(|found| found.group == it.group)?)))
    {
        if Some(found.lost) < expected.lost_min || Some(found.duplicated) < expected.duplicated_min {
            record.reservations.push(
                FaultMissed
                    .because(format!("{} lost or duplicated fewer records than expected", found.group)),
            );
        }
    }
}

fn upgraded(release: &str, status: &ClusterStatus) -> Expectation {
    let found = match &status.features {
        Some(Ok(levels)) => levels.join(", "),
        Some(Err(refusal)) => format!("the controller refused them with {refusal}"),
        None => "the roll did not finish".to_owned(),
    };
    let what = format!("every server runs {release}, with its features");
    let id = Demand::Upgrades.id().of(release);
    Expectation { id, what, met: matches!(status.features, Some(Ok(_))), found, subject: Subject::Other }
}

/// A slow machine can cause outages, and the harm that settings allow an outage to do. It does not excuse a broken
/// promise, nor a cluster that stays stuck while the machine is idle.
fn leave_undecided(status: &ClusterStatus, record: &mut RunRecord) {
    let difference =
        record.reservations.iter().find(|it| it.kind == KnownDifference).map(|it| it.what.clone());
    let is_excused = |it: &ViolationRecord| {
        status.is_overloaded && Property::named(&it.property).is_some_and(Property::is_about_recovery)
    };
    let is_refused = matches!(status.features, Some(Err(_)));
    if let Some(why) = status.was_overloaded.then(|| TOO_SLOW.to_owned()).or(difference)
        && record.violations.iter().all(|it| it.expected || is_excused(it))
        && !is_refused
    {
        record.violations.iter_mut().for_each(|it| it.expected = true);
        record.stopped = Some(why);
    }
}

fn outcome(record: &RunRecord, judged: &[String]) -> Outcome {
    let violations = || record.violation_counts.iter().filter(|it| judged.contains(&it.property));
    let unmet = record.expectations.iter().filter(|it| !it.met).map(|it| it.what.clone());
    let outages =
        record.outages.iter().map(|it| it.to_ns.unwrap_or(record.simulated_ns).saturating_sub(it.from_ns));
    Outcome {
        verdict: record.verdict,
        lost: record.lost_records + record.pipelines.iter().map(|it| it.lost).sum::<u64>(),
        duplicated: record.duplicated_records + record.pipelines.iter().map(|it| it.duplicated).sum::<u64>(),
        stuck: violations().any(|it| it.property == Property::Liveness.name()),
        violations: violations().map(|it| it.count).sum(),
        failures: violations().map(|it| it.property.clone()).chain(unmet).collect(),
        slowest_write_ns: record.latency_ns.produce.max,
        longest_outage_ns: outages.max().unwrap_or(0),
    }
}
