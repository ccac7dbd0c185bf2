//! Tells whether two runs failed in the same way.

use std::fmt;

use trial_checkers::Insight;
use trial_node::{Property, Symptom};
use trial_run_record::{NamedExpectation, RunRecord, Subject, ViolationRecord};
use trial_sorted::Sort;

/// One way in which a run failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    /// It violated a property.
    Violation {
        /// The property's name.
        property: String,
        /// For `liveness`, the thing that did not recover.
        symptom: Option<Symptom>,
        /// The topic, if the violation concerns one.
        topic: Option<String>,
    },
    /// It did not meet this expectation.
    Unmet(NamedExpectation),
}

impl Failure {
    /// Lists what makes a run red, the gravest first. For a run that passed, it lists the violations that the scenario
    /// expects or allows.
    pub fn all(record: &RunRecord) -> Vec<Failure> {
        let mut violations =
            Vec::from_iter(record.violations.iter().filter(|it| !it.expected || record.has_held()));
        violations.stable_sort_by_key(|it| it.facts.rank);
        // The clock of real brokers says nothing about latency.
        let mut unmet = Vec::from_iter(
            record.expectations.iter().filter(|it| !it.met && it.subject != Subject::ProduceLatency),
        );
        unmet.stable_sort_by_key(|it| matches!(it.subject, Subject::Acked | Subject::Harm | Subject::Other));

        let mut all = Vec::new();
        for failure in
            violations.into_iter().map(Failure::of).chain(unmet.iter().map(|it| Failure::Unmet(it.named())))
        {
            if !all.contains(&failure) {
                all.push(failure);
            }
        }
        all
    }

    /// Returns true if a run has this failure, whether its scenario allows that or not.
    pub fn is_in(&self, record: &RunRecord) -> bool {
        match self {
            Failure::Violation { .. } => record.violations.iter().any(|it| Failure::of(it) == *self),
            Failure::Unmet(unmet) => record.expectations.iter().any(|it| !it.met && it.id == unmet.id),
        }
    }

    /// Returns true if both are about the same property or expectation.
    pub fn is_akin(&self, other: &Failure) -> bool {
        match (self, other) {
            (Failure::Violation { property, .. }, Failure::Violation { property: other, .. }) => {
                property == other
            }
            _ => self == other,
        }
    }

    /// Returns false if it shows only to a checker that looks into the brokers.
    pub fn is_visible(&self, insight: Insight) -> bool {
        use Symptom::{
            CoordinatorNotLoaded, GroupRebalancing, OldQuorumEpoch, StrayReplica,
            TransactionOpenAtCoordinator,
        };
        match self {
            Failure::Violation {
                symptom:
                    Some(
                        CoordinatorNotLoaded
                        | GroupRebalancing
                        | OldQuorumEpoch
                        | StrayReplica
                        | TransactionOpenAtCoordinator,
                    ),
                ..
            } => false,
            Failure::Violation { property, .. } => {
                Property::named(property).is_none_or(|it| is_judged(it, insight))
            }
            Failure::Unmet(_) => true,
        }
    }

    pub(crate) fn of(violation: &ViolationRecord) -> Failure {
        // A survey does not tell why a replica is out of sync.
        let seen =
            |symptom| if symptom == Symptom::LogDirOffline { Symptom::UnderReplicated } else { symptom };
        let symptom = violation.facts.pending.as_ref().map(|it| seen(it.symptom));
        // A broker that is stuck holds up partitions of any topic, and a record lists only the first few.
        let topic = violation.facts.topic.clone().filter(|_| symptom.is_none());
        Failure::Violation { property: violation.property.clone(), symptom, topic }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Violation { property, topic: Some(topic), .. } => {
                write!(f, "a violation of {property} in {topic}")
            }
            Failure::Violation { property, .. } => write!(f, "a violation of {property}"),
            Failure::Unmet(unmet) => write!(f, "the unmet expectation \"{}\"", unmet.what),
        }
    }
}

/// Returns true if a run on real brokers checks the property. Those of the registry do not depend on the brokers.
pub(crate) fn is_judged(property: Property, insight: Insight) -> bool {
    insight.judges(property) || trial_checkers::PROPERTIES.iter().all(|it| it.property != property)
}
