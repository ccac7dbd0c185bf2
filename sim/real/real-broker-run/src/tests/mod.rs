//! Tables of made-up records, simulated and real. This module builds the records.

mod excuses;
mod programs;
mod sameness;

use trial_node::Property::{self, Duplicate, Liveness, LostWrite};
use trial_node::{CauseKind, Pending, Symptom};
use trial_run_record::{
    CauseRecord, Expectation, ExpectationId, RunRecord, Subject, Verdict, ViolationCount, ViolationFacts,
    ViolationRecord,
};

fn violation(property: Property, topic: Option<&str>) -> ViolationRecord {
    ViolationRecord {
        property: property.name().to_owned(),
        at_ns: 0,
        evidence: Vec::new(),
        trace: Vec::new(),
        expected: false,
        cause: None,
        facts: ViolationFacts { topic: topic.map(str::to_owned), ..ViolationFacts::new(property, None) },
    }
}

fn lost(topic: &str) -> ViolationRecord {
    violation(LostWrite, Some(topic))
}

fn twice(topic: &str) -> ViolationRecord {
    violation(Duplicate, Some(topic))
}

fn stuck(symptom: Symptom, topic: &str) -> ViolationRecord {
    let mut stuck = violation(Liveness, Some(topic));
    stuck.facts.pending = Some(Pending::new(symptom, ""));
    stuck
}

fn traced(cause: CauseKind, violation: ViolationRecord) -> ViolationRecord {
    ViolationRecord { cause: Some(cause.name().to_owned()), ..violation }
}

fn allowed(cause: CauseKind, violation: ViolationRecord) -> ViolationRecord {
    ViolationRecord { expected: true, ..traced(cause, violation) }
}

/// All have one sentence, so only their ids tell them apart.
fn unmet(key: &str) -> Expectation {
    Expectation {
        id: ExpectationId::key(key),
        what: "a bound holds".to_owned(),
        met: false,
        found: String::new(),
        subject: Subject::Other,
    }
}

fn met(key: &str) -> Expectation {
    Expectation { met: true, ..unmet(key) }
}

fn violating(violations: &[ViolationRecord]) -> RunRecord {
    run(violations, &[])
}

fn expecting(expectation: Expectation) -> RunRecord {
    run(&[], &[expectation])
}

fn run(violations: &[ViolationRecord], expectations: &[Expectation]) -> RunRecord {
    let cause = |it: &ViolationRecord| {
        Some(CauseRecord {
            name: it.cause.clone()?,
            kafka_fault: None,
            title: String::new(),
            at_ns: 0,
            evidence: Vec::new(),
            count: 1,
            violations: 1,
            allowed: it.expected,
        })
    };
    let count = |it: &ViolationRecord| ViolationCount {
        property: it.property.clone(),
        cause: it.cause.clone(),
        count: 1,
    };
    let holds = violations.iter().all(|it| it.expected) && expectations.iter().all(|it| it.met);

    RunRecord {
        verdict: if holds { Verdict::Pass } else { Verdict::Fail },
        checkers: [LostWrite, Duplicate, Liveness].map(|it| it.name().to_owned()).into(),
        causes: violations.iter().filter_map(cause).collect(),
        violation_counts: violations.iter().map(count).collect(),
        violations: violations.to_vec(),
        expectations: expectations.to_vec(),
        ..RunRecord::default()
    }
}
