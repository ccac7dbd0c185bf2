//! Says what happened to a run's records and clients. Each fact stands once, however many checks found it.

use trial_node::Property;
use trial_sorted::SortedSet;
use trial_text::format::{count, counted, listed, moment, span};

use crate::promise::PromiseRecord;
use crate::{
    AnomalyKind, CauseRecord, Demand, Expectation, ExpectedHarm, Outage, OutageKind, ReasonKind,
    ReservationKind, RunRecord, Subject, TimeBound, Verdict, ViolationRecord,
};

/// The most partitions, errors or places that a sentence names.
const NAMES_MAX: usize = 3;
/// The most kinds of violation that get a sentence.
const VIOLATIONS_MAX: usize = 4;

/// Lists what went wrong as clauses, the gravest first.
pub(super) fn damage(record: &RunRecord) -> Vec<String> {
    let counts = counts(record);
    let unmet = Vec::from_iter(record.expectations.iter().filter(|it| !it.met));

    // What fails the run comes before what the scenario allows.
    let (mut clauses, mut allowed) = (Vec::new(), Vec::new());
    let has_violation = record.violations.iter().any(|it| !it.expected);
    for (subject, clause) in &counts {
        match unmet.iter().find(|it| it.subject == *subject) {
            Some(broken) => clauses.push(format!("{clause}{}", consequence(record, broken))),
            None if has_violation && *subject != Subject::Failed => clauses.push(clause.clone()),
            None => allowed.push(clause.clone()),
        }
    }
    clauses.extend(violations(record, false));

    let is_counted = |it: &Expectation| counts.iter().any(|(subject, _)| *subject == it.subject);
    for expectation in unmet.into_iter().filter(|it| !is_counted(it)) {
        // One stage can break the guarantees of several others.
        let clause = unmet_in_words(record, expectation);
        if !clauses.contains(&clause) {
            clauses.push(clause);
        }
    }

    let remark = if record.verdict == Verdict::Fail { " (the scenario allows this)" } else { "" };
    clauses.extend(allowed);
    clauses.extend(violations(record, true).into_iter().map(|clause| clause + remark));
    clauses.extend(record.notes.iter().filter(|note| note.unread).map(|note| note.what.clone()));
    for lag in record.lags.iter().filter(|lag| lag.expected && lag.breach().is_some()) {
        clauses.push(format!(
            "{} fell behind by {}",
            lag.name,
            lag.bound.amount(lag.bound.figure(&lag.peak()))
        ));
    }
    clauses
}

/// Lists the bugs of Kafka that a run which passed was written to show, and that broke no check.
pub(super) fn expected_bugs(record: &RunRecord) -> impl Iterator<Item = &CauseRecord> {
    let is_expected = record.has_held()
        && record.expected_harms.iter().any(|harm| matches!(harm, ExpectedHarm::KafkaFault));
    let bugs = record.causes.iter().filter(|it| it.kafka_fault.is_some() && it.allowed && it.violations == 0);
    bugs.filter(move |_| is_expected)
}

/// Tells what those bugs did, since no count or violation does.
pub(super) fn traces_of_bugs(record: &RunRecord) -> impl Iterator<Item = String> {
    expected_bugs(record).filter_map(|bug| bug.evidence.first().cloned())
}

/// Says that the records are safe, if the final audit has shown that.
pub(super) fn all_is_kept(record: &RunRecord) -> Option<String> {
    let was_audited = record.checkers.iter().any(|name| name == Property::LostWrite.name())
        && record.verdict != Verdict::Inconclusive
        && record.stopped.is_none()
        && record.violations.is_empty()
        && record
            .reservations
            .iter()
            .all(|it| !matches!(it.kind, ReservationKind::NotJudged | ReservationKind::Unrecovered));
    // The audit covers neither what services and outside clients do with records, nor a cluster that is lost.
    let is_whole_story = record.outside.is_none()
        && record.clusters.is_empty()
        && record.services.presentations().next().is_none()
        && record.mishandled.is_empty()
        && record.unread_records() == 0;
    let is_clean = record.record_counts().iter().all(|it| !it.is_harm || it.count == 0);

    (was_audited && is_whole_story && is_clean && record.acked_records > 0).then(|| {
        format!("none of the {} was lost or duplicated", counted(record.acked_records, "acknowledged record"))
    })
}

/// Says that the scenario's guarantee was kept, if it was.
pub(super) fn guarantee_kept(record: &RunRecord) -> Option<String> {
    let promise = record.promise.as_ref().filter(|it| it.kafka_bugs.is_empty() && !it.ends.is_empty())?;
    (record.verdict == Verdict::Pass).then(|| format!("the guarantee held: {}", promise.in_words()))
}

/// Describes an outage, without its reasons.
pub(super) fn outage(record: &RunRecord, outage: &Outage) -> String {
    let subject = outage.subject(2);
    let stops_whole_group = outage
        .reasons
        .iter()
        .any(|reason| matches!(reason.kind, ReasonKind::NoCoordinator | ReasonKind::Rebalance));
    let state = match outage.kind {
        OutageKind::Group if outage.partitions.is_empty() || stops_whole_group => "stood still".to_owned(),
        OutageKind::Group => format!("stood still on {}", listed(&outage.partitions, NAMES_MAX)),
        _ if outage.partitions.len() > 1 => "were unavailable".to_owned(),
        _ => "was unavailable".to_owned(),
    };
    let start = moment(outage.from_ns);
    match outage.to_ns {
        Some(_) => {
            format!("{subject} {state} for {}, from {start} on", span(outage.length_ns(record.simulated_ns)))
        }
        None => format!("{subject} {state} from {start} until the run ended"),
    }
}

/// Tells how long writes stopped under the fault that later held up a group.
pub(super) fn stopped_writes(record: &RunRecord, of_group: &Outage) -> Option<String> {
    let fault = of_group.faults.first()?;
    if of_group.kind != OutageKind::Group {
        return None;
    }

    let is_related =
        |it: &&Outage| it.kind == OutageKind::Topic && !it.unnoticed && it.faults.first() == Some(fault);
    let outages = Vec::from_iter(record.outages.iter().filter(is_related));
    let lengths = || outages.iter().map(|outage| outage.length_ns(record.simulated_ns));
    let (shortest, longest) = (span(lengths().min()?), span(lengths().max()?));
    let length = if shortest == longest { longest } else { format!("{shortest} to {longest}") };

    let partitions = SortedSet::from_iter(outages.iter().flat_map(|outage| &outage.partitions));
    let topics = Vec::from_iter(SortedSet::from_iter(outages.iter().map(|outage| outage.name.clone())));
    Some(format!(
        "writes to {} of {} stopped for {length}, from {} on",
        counted(partitions.len() as u64, "partition"),
        listed(&topics, NAMES_MAX),
        moment(outages.iter().map(|outage| outage.from_ns).min()?)
    ))
}

/// Lists the counts of records that went wrong, each with the figure that an expectation may have bounded.
fn counts(record: &RunRecord) -> Vec<(Subject, String)> {
    let were = |records: u64| if records == 1 { "was" } else { "were" };
    let place = |preposition: &str, kind| {
        let alike = record.anomalies.iter().filter(|it| it.kind == kind);
        let partitions = Vec::from_iter(SortedSet::from_iter(alike.map(|it| it.partition.clone())));
        if partitions.is_empty() {
            String::new()
        } else {
            format!(" {preposition} {}", listed(&partitions, NAMES_MAX))
        }
    };

    let mut counts = Vec::new();
    if let lost @ 1.. = record.lost_records {
        let all = counted(record.all_acked_records(), "acknowledged record");
        let place = place("from", AnomalyKind::Lost);
        counts.push((Subject::Lost, format!("{} of {all} {} lost{place}", count(lost), were(lost))));
    }
    for (subject, kind, records, fate) in [
        (Subject::Duplicated, AnomalyKind::Duplicated, record.duplicated_records, "duplicated"),
        (Subject::OutOfOrder, AnomalyKind::OutOfOrder, record.out_of_order_records, "out of order"),
    ] {
        if records > 0 {
            let clause =
                format!("{} {} {fate}{}", counted(records, "record"), were(records), place("in", kind));
            counts.push((subject, clause));
        }
    }

    for pipeline in &record.pipelines {
        let group = pipeline.group.clone();
        let inputs = counted(pipeline.inputs, "record");
        let name = format!("pipeline {group} ({} to {})", pipeline.from, pipeline.to);
        if pipeline.lost > 0 {
            let clause = format!("{name} lost {} of {inputs}", count(pipeline.lost));
            counts.push((Subject::PipelineLost { group: group.clone() }, clause));
        }
        if pipeline.duplicated > 0 {
            let clause = format!("{name} duplicated {} of {inputs}", count(pipeline.duplicated));
            counts.push((Subject::PipelineDuplicated { group }, clause));
        }
    }

    if record.failed_records > 0 {
        let errors = listed(&Vec::from_iter(record.failures.keys().cloned()), NAMES_MAX);
        let sends = counted(record.sent_records, "send");
        counts.push((
            Subject::Failed,
            format!("{} of {sends} failed with {errors}", count(record.failed_records)),
        ));
    }
    counts
}

/// Continues a fact with the expectation that it breaks.
fn consequence(record: &RunRecord, unmet: &Expectation) -> String {
    match (unmet.id.demand(), unmet.id.bound()) {
        (Demand::NoHarm(_), _) => format!(", so {} does not hold", guarantee(record.promise.as_ref(), unmet)),
        (_, Some(0)) => ", and the scenario allows none".to_owned(),
        (_, Some(max)) => format!(", and the scenario allows at most {}", count(max)),
        (_, None) => format!(", and the scenario expects \"{}\"", unmet.what),
    }
}

/// Names the guarantee to which an expectation belongs.
fn guarantee(promise: Option<&PromiseRecord>, part: &Expectation) -> String {
    let end = promise.and_then(|promise| promise.ends.iter().find(|(end, _)| part.id.is_about(end)));
    match end {
        Some((_, terms)) if *part.id.demand() == Demand::NoHarm(crate::promise::HarmKind::OutOfOrder) => {
            format!("ordered {} delivery", terms.delivery.map_or("", |it| it.name()))
        }
        Some((_, terms)) => terms.delivery.map_or("the guarantee", |it| it.name()).to_owned(),
        None => "the guarantee".to_owned(),
    }
}

fn unmet_in_words(record: &RunRecord, unmet: &Expectation) -> String {
    let Expectation { what, found, id, subject, .. } = unmet;
    match (id.demand(), subject) {
        // The settings are causes, which come later.
        (Demand::NoHarm(_), Subject::Breach { deed, .. }) => format!("{deed}{}", consequence(record, unmet)),
        (_, Subject::MissedDeletions { deed, .. }) => format!(
            "{deed}{} (to accept such a loss, raise expect.lost_max or use --allow lost-records)",
            consequence(record, unmet)
        ),
        (Demand::NoHarm(_), _) => format!("{found}{}", consequence(record, unmet)),
        (Demand::Recovers, _) if let Some(max_ns) = id.bound() => {
            format!("{found}, and the guarantee allows at most {}", span(max_ns))
        }
        (Demand::WritesContinue, _) => {
            format!("{found}, although the scenario says that it must survive that")
        }
        (Demand::Delivers, _) => found.clone(),
        (Demand::NoLoss, Subject::Missed) => {
            format!("readers missed acknowledged records ({found}){}", consequence(record, unmet))
        }
        (Demand::NoLoss, Subject::Service { parts, .. }) => {
            format!(
                "{} lost acknowledged records ({found}){}",
                parts.join(" and "),
                consequence(record, unmet)
            )
        }
        _ if let Some(max_ns) = id.bound_of_key()
            && let Some(TimeBound { figure, limit }) = subject.time_bound(max_ns) =>
        {
            format!("{figure} was {found}, and the scenario allows at most {limit}")
        }
        _ => format!("Expected: {what}. Found: {found}"),
    }
}

/// Describes the violations that no count stands for. Those with one known cause are one event, told by the gravest.
fn violations(record: &RunRecord, are_expected: bool) -> Vec<String> {
    let groups = record.violation_groups();
    let mut told = Vec::new();
    for violation in groups.iter().map(|group| group.first).filter(|it| it.expected == are_expected) {
        let related = groups.iter().map(|it| it.first).filter(|it| is_same_event(it, violation));
        let gravest = related.clone().min_by_key(|it| it.facts.rank).unwrap_or(violation);
        if std::ptr::eq(gravest, violation) && !related.clone().any(|it| is_counted(record, it)) {
            told.push(violation);
        }
    }

    let mut clauses = Vec::from_iter(told.iter().take(VIOLATIONS_MAX).map(|it| violation_in_words(it)));
    if told.len() > VIOLATIONS_MAX {
        clauses.push(format!("{} failed too", counted((told.len() - VIOLATIONS_MAX) as u64, "more check")));
    }
    clauses
}

fn is_same_event(a: &ViolationRecord, b: &ViolationRecord) -> bool {
    // A cluster that stays down is news of its own.
    let is_alike =
        a.cause == b.cause && a.expected == b.expected && a.is_about_recovery() == b.is_about_recovery();
    std::ptr::eq(a, b) || (a.cause.is_some() && is_alike)
}

fn is_counted(record: &RunRecord, violation: &ViolationRecord) -> bool {
    match violation.kafka_property() {
        Some(Property::LostWrite) => record.lost_records > 0,
        Some(Property::Duplicate) => record.duplicated_records > 0,
        Some(Property::ProducerOrder) => record.out_of_order_records > 0,
        Some(Property::ExactlyOnce) => record.pipelines.iter().any(|it| it.lost + it.duplicated > 0),
        _ => false,
    }
}

fn violation_in_words(violation: &ViolationRecord) -> String {
    let evidence = violation.evidence.first().map_or(String::new(), |fact| format!(": {fact}"));
    // A record that was read from JSON has only the name.
    let harm = match (&*violation.facts.harm, violation.kafka_property()) {
        ("", Some(property)) => property.harm().to_owned(),
        ("", None) => format!("the check {} failed", violation.property),
        (harm, _) => harm.to_owned(),
    };
    format!("{harm}{evidence}")
}
