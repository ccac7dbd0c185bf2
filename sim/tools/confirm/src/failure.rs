//! Tells whether two runs failed in the same way.

use std::fmt;

use trial_node::{Property, Symptom};
use trial_records::{RunRecord, Subject, Verdict, ViolationRecord};

/// One way in which a run failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    /// It violated this property. For `liveness`, the symptom is part of the way.
    Violation(String, Option<Symptom>),
    /// It did not meet this expectation.
    Unmet(String),
}

impl Failure {
    /// Lists what makes a run red. For a run that passed, it lists the violations that the scenario expects or allows.
    pub fn all(record: &RunRecord) -> Vec<Failure> {
        let violations =
            record.violations.iter().filter(|it| !it.expected || record.verdict == Verdict::Pass);
        // The clock of real brokers says nothing about latency.
        let unmet = record.expectations.iter().filter(|it| !it.met && it.subject != Subject::ProduceLatency);

        let mut all = Vec::new();
        for failure in violations.map(Failure::of).chain(unmet.map(|it| Failure::Unmet(it.what.clone()))) {
            if !all.contains(&failure) {
                all.push(failure);
            }
        }
        all
    }

    /// Returns true if a run has this failure, whether its scenario allows that or not.
    pub fn is_in(&self, record: &RunRecord) -> bool {
        match self {
            Failure::Violation(..) => record.violations.iter().any(|it| Failure::of(it) == *self),
            Failure::Unmet(what) => record.expectations.iter().any(|it| !it.met && it.what == *what),
        }
    }

    /// Returns false if it shows only to a checker that looks into the brokers.
    pub fn is_visible(&self, is_kafka: bool) -> bool {
        let Failure::Violation(name, _) = self else { return true };
        Property::named(name).is_none_or(|property| is_judged(property, is_kafka))
    }

    pub(crate) fn of(violation: &ViolationRecord) -> Failure {
        // A survey does not tell why a replica is out of sync.
        let seen =
            |symptom| if symptom == Symptom::LogDirOffline { Symptom::UnderReplicated } else { symptom };
        Failure::Violation(
            violation.property.clone(),
            violation.facts.pending.as_ref().map(|it| seen(it.symptom)),
        )
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Violation(property, _) => write!(f, "the violation of {property}"),
            Failure::Unmet(what) => write!(f, "the unmet expectation \"{what}\""),
        }
    }
}

/// Returns true if a run on real brokers checks the property. Those of the registry do not depend on the brokers.
pub(crate) fn is_judged(property: Property, is_kafka: bool) -> bool {
    trial_checkers::is_judged_on_real_brokers(property, is_kafka)
        || trial_checkers::PROPERTIES.iter().all(|it| it.property != property)
}
