//! Completes the record of a real run with what only the simulator can know.

use trial_node::Span;
use trial_real_brokers::{ClusterStatus, Launcher};
use trial_run_record::ReservationKind::{FaultMissed, NotJudged, Observation};
use trial_run_record::{
    Concern, Demand, Expectation, LoggedException, RealRecord, Reservation, RunRecord, Subject,
};
use trial_scenarios::{CheckerSelection, Expect};
use trial_sorted::Sort;

use crate::excuse::{decide, match_causes};
use crate::likeness::{count_alike, outcome};
use crate::real_bugs::match_real_bugs;
use crate::{Experiment, Failure};

/// The time that a line of a log may take to be read.
const LOG_DELAY: Span = Span::from_millis(100);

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
    mut real: RealRecord,
    record: &mut RunRecord,
) {
    let simulated = Vec::from_iter(experiment.simulated());
    let shown = match_causes(&simulated, record);
    match_real_bugs(
        &status.bug_damage,
        &experiment.scenario.expect,
        experiment.scenario.judges_design,
        record,
    );
    reserve_missed_harm(&experiment.scenario.expect, &simulated, record);

    let mut unseen = Vec::new();
    if matches!(experiment.scenario.expect.checkers, CheckerSelection::Named(_))
        && !real.not_judged.is_empty()
    {
        let names = real.not_judged.join(", ");
        unseen.push(NotJudged.because(format!("expect.checkers {names}: requires a simulated cluster")));
    }
    for kind in &experiment.scenario.expect.reached {
        let mut events = record.timeline.events.iter().filter(|it| it.at_ns >= experiment.scenario.warmup.0);
        match events.any(|it| it.kind == *kind) {
            true => {}
            false if SURVEYED_EVENTS.contains(&kind.as_str()) => {
                record.reservations.push(missed(format!("the run was not seen to reach {kind}")))
            }
            false => {
                unseen.push(missed(format!("real brokers do not show whether the run reached {kind}")));
                real.not_judged.push(format!("reaches {kind}"));
            }
        }
    }

    let mut remarks = Vec::new();
    // A broker may refuse a whole feature, such as transactions.
    if record.latency_ns.produce.max == 0 {
        let refusal = record.timeline.events.iter().find(|it| it.kind == "client-error");
        remarks.extend(refusal.map(|it| format!("no write was acknowledged; the first {}", it.what)));
    }

    if let Some(why) = &status.why_real_clock {
        remarks.push(format!("the brokers ran on the real clock, so this run does not repeat: {why}"));
    }

    if let Some(why) = &status.why_cold {
        remarks.push(format!("each broker started a new JVM, which is slower: {why}"));
    }

    let mut software = launcher.software.name();
    if let Some(next) = &launcher.upgrade {
        software += &format!(" rolled to {}", next.release());
        record.expectations.push(upgraded(next.release(), status));
        remarks.extend(
            status
                .features
                .iter()
                .flatten()
                .map(|it| format!("after the roll, the features were raised to {}", it.join(", "))),
        );
    }

    record.tell(remarks.into_iter().map(|what| Observation.because(what)));
    real.exceptions = add_exceptions(status, record);
    decide(status, record);
    record.real = Some(RealRecord {
        software,
        held_clock: status.is_seeded,
        alike: count_alike(&simulated, record),
        outcome: outcome(record, &record.checkers),
        simulated: simulated.iter().map(|it| outcome(it, &record.checkers)).collect(),
        shown,
        ..real
    });

    // These come last, because what Trial cannot see is no difference between the simulated and the real run.
    record.tell(unseen);
    record.decide();
}

/// Lists the brokers' unexpected exceptions, and gives each violation the last one before it.
pub(crate) fn add_exceptions(status: &ClusterStatus, record: &mut RunRecord) -> Vec<LoggedException> {
    let mut all = Vec::from_iter(status.exceptions.iter().cloned().map(|(host, it)| LoggedException {
        host,
        at_ns: it.at.0,
        count: it.count,
        message: it.message,
        exception: it.cause,
        place: it.place,
    }));
    all.stable_sort_by_key(|it| it.at_ns);

    for violation in &mut record.violations {
        let last = all.iter().rfind(|it| it.at_ns <= violation.at_ns.saturating_add(LOG_DELAY.0));
        violation.evidence.extend(last.map(LoggedException::in_words));
    }
    all
}

/// Adds a reservation for each harm that the scenario demands and the real run lacks.
pub(crate) fn reserve_missed_harm(expect: &Expect, simulated: &[&RunRecord], record: &mut RunRecord) {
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
            record.reservations.push(missed(format!("the real run did not show {name}")));
        }
    }
    for property in expect.violations.iter().filter(|it| record.checkers.contains(it)) {
        if record.violations.iter().all(|it| it.property != *property) {
            record.reservations.push(missed(format!("the real run did not violate {property}")));
        }
    }
    for (expected, found) in expect
        .pipelines
        .iter()
        .filter_map(|it| Some((it, record.pipelines.iter().find(|found| found.group == it.group)?)))
    {
        if Some(found.lost) < expected.lost_min || Some(found.duplicated) < expected.duplicated_min {
            record
                .reservations
                .push(missed(format!("{} lost or duplicated fewer records than expected", found.group)));
        }
    }
}

fn missed(expected: String) -> Reservation {
    FaultMissed.because(expected).about(Concern::Expected)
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
