//! Names the bugs that only real Kafka has, and excuses their damage where Kafka's other bugs would be excused.

use trial_node::{CauseKind, KafkaFault};
use trial_real_brokers::{BugDamage, RealBug};
use trial_run_record::{CauseRecord, ReservationKind, RunRecord, ViolationCount, ViolationRecord};
use trial_scenarios::Expect;

pub(crate) fn match_real_bugs(
    all: &[BugDamage],
    expect: &Expect,
    judges_design: bool,
    record: &mut RunRecord,
) {
    // These bugs have no names of their own in `allow`, where "kafka-bugs" has become a list by now.
    let is_allowed = KafkaFault::ALL.iter().all(|it| expect.allow.causes.contains(&CauseKind::Kafka(*it)));
    // No rerun could hide a weakness of the design here, because only the bug's own violation is excused.
    let is_excused = is_allowed || (judges_design && record.promise.is_some() && !expect.fail_on_kafka_bugs);
    let hint = if is_excused || expect.fail_on_kafka_bugs { "" } else { "; --allow kafka-bugs accepts it" };

    for damage in all {
        let Some(index) = record.violations.iter().position(|it| is_explained(it, damage)) else { continue };
        let name = damage.bug.name().to_owned();
        let remark = format!("the run met Kafka's bug {name}, in docs/found-in-kafka.md{hint}");

        if is_excused && are_all_listed(damage.property.name(), record) {
            excuse(index, damage.bug, record);
            if let Some(promise) = &mut record.promise
                && !is_allowed
                && !promise.kafka_bugs.contains(&name)
            {
                promise.kafka_bugs.push(name);
            }
        }
        if !record.remarks.contains(&remark) {
            record.tell([ReservationKind::Explanation.because(remark)]);
        }
    }
}

fn is_explained(violation: &ViolationRecord, damage: &BugDamage) -> bool {
    violation.cause.is_none()
        && violation.at_ns == damage.at.0
        && violation.kafka_property() == Some(damage.property)
        && violation.facts.topic == damage.topic
}

/// The verdict goes by the listed violations, and one that is only counted may have another cause.
fn are_all_listed(property: &str, record: &RunRecord) -> bool {
    let counts = record.violation_counts.iter().filter(|it| it.property == property && it.cause.is_none());
    let listed = record.violations.iter().filter(|it| it.property == property && it.cause.is_none());
    counts.map(|it| it.count).sum::<u64>() == listed.count() as u64
}

fn excuse(index: usize, bug: RealBug, record: &mut RunRecord) {
    let violation = &mut record.violations[index];
    violation.expected = true;
    violation.cause = Some(bug.name().to_owned());
    let ViolationRecord { property, cause, at_ns, evidence, .. } = violation.clone();

    let counts = &mut record.violation_counts;
    if let Some(unknown) = counts.iter_mut().find(|it| it.property == property && it.cause.is_none()) {
        unknown.count -= 1;
    }
    counts.retain(|it| it.count > 0);
    match counts.iter_mut().find(|it| it.property == property && it.cause == cause) {
        Some(known) => known.count += 1,
        None => counts.push(ViolationCount { property, cause, count: 1 }),
    }

    match record.causes.iter_mut().find(|it| it.name == bug.name()) {
        Some(known) => known.violations += 1,
        None => record.causes.push(CauseRecord {
            name: bug.name().to_owned(),
            kafka_fault: None,
            title: bug.title().to_owned(),
            at_ns,
            evidence,
            count: 1,
            violations: 1,
            allowed: true,
        }),
    }
}
