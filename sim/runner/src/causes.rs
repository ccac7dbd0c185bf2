//! Summarizes the known causes of a run and judges them against the scenario's expectations.

use trial_checkers::{Allowed, CauseKind, Checkers};
use trial_metadata::BootstrapFeatures;
use trial_metadata::feature::ELIGIBLE_LEADER_REPLICAS_VERSION_FEATURE as ELR_VERSION;
use trial_node::{KafkaFault, Presence};
use trial_run_record::{CauseRecord, Demand, Expectation, ExpectationId, Note, Subject};
use trial_scenarios::Scenario;
use trial_sorted::{Sort, SortedMap};
use trial_text::format::counted;

/// The number of occurrences whose facts are kept per cause.
const EVIDENCE_MAX: usize = 3;

/// Returns true if violations with this cause do not fail the run.
pub(crate) fn is_allowed(scenario: &Scenario, kind: CauseKind) -> bool {
    let expect = &scenario.expect;
    match kind {
        CauseKind::Kafka(fault) => {
            let is_shown = expect.shows.iter().any(|shown| reported_as(scenario, *shown) == fault);
            scenario.behavior().has(fault) && (is_shown || expect.allow.causes.contains(&kind))
        }
        CauseKind::PowerLoss
        | CauseKind::UncleanElection
        | CauseKind::LateEndTxn
        | CauseKind::DamagedFile
        | CauseKind::DisksDestroyed => expect.allow.causes.contains(&kind),
    }
}

/// Returns the fault that a run reports in place of `fault`. Without eligible leader replicas, a controller elects
/// a replaced disk for the same reason as an unmounted one, and cannot tell them apart.
fn reported_as(scenario: &Scenario, fault: KafkaFault) -> KafkaFault {
    let chosen = scenario.cluster.features.iter().map(|(name, level)| (name.as_str(), *level));
    let features = BootstrapFeatures::new_for(scenario.behavior(), chosen);
    match fault {
        KafkaFault::EmptyReplicaElected if features.is_ok_and(|it| it.level(ELR_VERSION) == 0) => {
            KafkaFault::UnmountedDisk
        }
        _ => fault,
    }
}

/// Lists the Kafka faults that struck and the other causes that did harm, earliest first.
pub(crate) fn records(scenario: &Scenario, checkers: &Checkers) -> Vec<CauseRecord> {
    let mut causes: Vec<_> = checkers.causes().collect();
    causes.retain(|(kind, cause)| cause.violations > 0 || matches!(kind, CauseKind::Kafka(_)));
    // Occurrences that did harm come first, so that the evidence shows them.
    causes.stable_sort_by_key(|(_, cause)| (cause.violations == 0, cause.at));

    let mut records = SortedMap::new();
    for (kind, cause) in causes {
        let mut blamed = checkers.violations().iter().filter(|v| v.cause == Some(kind));
        let expected =
            blamed.all(|v| scenario.expect.violations.iter().any(|name| name == v.property.name()));
        let record = records.entry(kind).or_insert_with(|| CauseRecord {
            name: kind.name().to_owned(),
            kafka_fault: if let CauseKind::Kafka(fault) = kind { Some(fault as u8) } else { None },
            title: kind.title().to_owned(),
            at_ns: cause.at.0,
            evidence: Vec::new(),
            count: 0,
            violations: 0,
            allowed: is_allowed(scenario, kind) || (expected && cause.violations > 0),
        });

        record.at_ns = record.at_ns.min(cause.at.0);
        record.count += cause.count;
        record.violations += cause.violations;
        if record.evidence.len() < EVIDENCE_MAX {
            record.evidence.push(format!("at {}, {}", cause.at.in_words(), cause.what));
        }
    }

    let mut records: Vec<_> = records.into_values().collect();
    records.stable_sort_by_key(|record| record.at_ns);
    records
}

/// Evaluates `expect.shows`.
pub(crate) fn expectations(scenario: &Scenario, causes: &[CauseRecord]) -> Vec<Expectation> {
    let judge = |fault: KafkaFault| {
        let name = fault.name();
        let cause = causes.iter().find(|cause| cause.name == name);
        let found = cause.map_or("it never occurred".to_owned(), |cause| {
            format!(
                "it occurred {} and matches {}",
                counted(cause.count, "time"),
                counted(cause.violations, "violation")
            )
        });

        if let Some(what) = absence(scenario, fault, causes) {
            let id = Demand::BugAbsent.id().of(name);
            Expectation { id, what, met: cause.is_none(), found, subject: Subject::Other }
        } else if scenario.behavior().has(fault) {
            // A consumer that this fault kills is started again, and only rarely does its group then fail to form.
            let may_break_nothing =
                fault.breaks().is_empty() || fault == KafkaFault::EarlyUpgradeKillsConsumer;
            let met = cause.is_some_and(|cause| cause.violations > 0 || may_break_nothing);
            let id = ExpectationId::key("shows").of(name);
            Expectation { id, what: format!("shows {name}"), met, found, subject: Subject::Harm }
        } else {
            Expectation {
                id: Demand::BugFixed.id().of(name),
                what: format!("{name} is fixed"),
                met: cause.is_none(),
                found,
                subject: Subject::Other,
            }
        }
    };
    scenario.expect.shows.iter().map(|fault| judge(reported_as(scenario, *fault))).collect()
}

/// Explains why a run does not show the faults of `expect.shows` that its cluster lacks.
pub(crate) fn remarks(scenario: &Scenario, causes: &[CauseRecord]) -> Vec<String> {
    let kafka = scenario.behavior().kafka();
    let remark = |fault: &KafkaFault| {
        let reported = reported_as(scenario, *fault);
        if reported != *fault {
            let (name, other) = (fault.name(), reported.name());
            return Some(format!("without eligible leader replicas, the bug {name} is reported as {other}"));
        }

        let absence = absence(scenario, *fault, causes)?;
        let nearest = fault.versions().rfind(|other| *other < kafka).or(fault.versions().next())?;
        Some(format!("{absence}; to see it, use --kafka {nearest}"))
    };
    scenario.expect.shows.iter().filter_map(remark).collect()
}

/// Says that the scenario's version of Kafka lacks a fault, if it does.
fn absence(scenario: &Scenario, fault: KafkaFault, causes: &[CauseRecord]) -> Option<String> {
    let (kafka, name) = (scenario.behavior().kafka(), fault.name());
    match fault.presence(kafka) {
        Presence::Gone => Some(format!("Kafka {kafka} does not have the bug {name}")),
        // The scenario may have switched on what the fault needs.
        Presence::Dormant(why) if causes.iter().all(|cause| cause.name != name) => {
            Some(format!("a new cluster of Kafka {kafka} cannot meet the bug {name}, because {why}"))
        }
        _ => None,
    }
}

/// Names the fixed faults as `--fix-bugs` takes them.
pub(crate) fn fixed_bugs(scenario: &Scenario) -> Vec<String> {
    let fixed = KafkaFault::ALL.iter().filter(|fault| scenario.cluster.fix_bugs.contains(fault));
    let names: Vec<String> = fixed.map(|fault| fault.name().to_owned()).collect();
    if names.len() == KafkaFault::ALL.len() { vec!["all".to_owned()] } else { names }
}

/// Lists the losses and duplicates that settings allow.
pub(crate) fn notes(checkers: &Checkers) -> Vec<Note> {
    let Allowed { counts, unread } = checkers.allowed();
    let note = |(explanation, count)| Note {
        count,
        unread: unread.contains(&explanation),
        what: format!("{} {explanation}", counted(count, "record")),
    };
    counts.into_iter().map(note).collect()
}
