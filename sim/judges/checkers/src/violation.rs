//! Collects property violations and their evidence.

use std::collections::BTreeMap;

use trial_node::{Offset, Time, TopicPartition};

use crate::cause::{CauseKind, Causes, Scope};
use crate::forgotten::ForgottenBatches;

/// A violation of a property.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The property's name.
    pub property: &'static str,
    /// The time it was detected.
    pub at: Time,
    /// The supporting facts, one per line.
    pub evidence: Vec<String>,
    /// The known cause, if there is one.
    pub cause: Option<CauseKind>,
    /// The partition, if the violation concerns one.
    pub partition: Option<TopicPartition>,
    /// The offset, if the violation concerns one record.
    pub offset: Option<Offset>,
}

impl Violation {
    /// The number of violations kept per property and cause. Further ones are only counted.
    pub const MAX_PER_PROPERTY: u64 = 5;
}

/// Collects violations.
#[derive(Clone, Debug, Default)]
pub(crate) struct Findings {
    property: &'static str,
    violations: Vec<Violation>,
    /// The place that the next report is about.
    subject: Option<(TopicPartition, Option<Offset>)>,
    counts: BTreeMap<&'static str, u64>,
    pub(crate) causes: Causes,
    pub(crate) forgotten: ForgottenBatches,
    /// Properties that always run, because others depend on them, but whose violations are not wanted.
    pub(crate) muted: Vec<&'static str>,
}

impl Findings {
    /// Attributes subsequent reports to `property`.
    pub(crate) fn of(&mut self, property: &'static str) {
        self.property = property;
    }

    /// Names the place that the next report is about, from which an explanation can start.
    pub(crate) fn about(&mut self, tp: &TopicPartition, offset: Option<Offset>) -> &mut Findings {
        self.subject = Some((tp.clone(), offset));
        self
    }

    pub(crate) fn report(&mut self, at: Time, evidence: Vec<String>) {
        self.report_in(Scope::Cluster, at, evidence);
    }

    /// Reports a violation that only causes within `scope` can explain.
    pub(crate) fn report_in(&mut self, scope: Scope<'_>, at: Time, evidence: Vec<String>) {
        let (property, subject) = (self.property, self.subject.take());
        if self.muted.contains(&property) {
            return;
        }
        *self.counts.entry(property).or_default() += 1;
        let cause = self.causes.blame(crate::query::caused_like(property), scope);
        // Limit each cause separately, so that explained violations never crowd out an unexplained one.
        let alike = self.violations.iter().filter(|v| (v.property, v.cause) == (property, cause));
        if (alike.count() as u64) < Violation::MAX_PER_PROPERTY {
            let (partition, offset) = match (subject, scope) {
                (Some((tp, offset)), _) => (Some(tp), offset),
                (None, Scope::Replicas(tp) | Scope::Clients(tp)) => (Some(tp.clone()), None),
                (None, Scope::Cluster | Scope::Processes) => (None, None),
            };
            self.violations.push(Violation { property, at, evidence, cause, partition, offset });
        }
    }

    pub(crate) fn violations(&self) -> &[Violation] {
        &self.violations
    }

    pub(crate) fn counts(&self) -> &BTreeMap<&'static str, u64> {
        &self.counts
    }
}
