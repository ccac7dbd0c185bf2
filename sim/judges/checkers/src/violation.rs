//! Collects property violations and their evidence.

use trial_node::{CauseKind, Offset, Pending, Property, Time, TopicPartition};
use trial_sorted::SortedMap;

use crate::cause::{Causes, Scope};
use crate::forgotten::ForgottenBatches;
use crate::links::Part;

/// A violation of a property.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The property.
    pub property: Property,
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
    /// The group, if the violation concerns one.
    pub group: Option<String>,
    /// For `liveness`, the thing that did not recover.
    pub pending: Option<Pending>,
}

impl Violation {
    /// The number of violations kept per property and cause. Further ones are only counted.
    pub const MAX_PER_PROPERTY: u64 = 5;
    /// The first of each further topic or group is kept up to this number, since it may be a trouble of its own.
    const MAX_WITH_OTHER_PLACES: u64 = 20;
}

/// Collects violations.
#[derive(Clone, Debug, Default)]
pub(crate) struct Findings {
    /// The properties whose violations are kept. Some others run too, because these depend on them.
    wanted: Vec<Property>,
    /// The property that is being checked.
    property: Option<Property>,
    /// The place that the next report is about.
    subject: Option<(TopicPartition, Option<Offset>)>,
    /// The time by which the harm of the next report was done, if that is not the time of the report.
    done_by: Option<Time>,
    violations: Vec<Violation>,
    /// The checks that could not be made.
    pub(crate) unjudged: Vec<String>,
    counts: SortedMap<&'static str, u64>,
    /// The same counts, split by cause.
    counts_by_cause: SortedMap<(&'static str, Option<CauseKind>), u64>,
    pub(crate) causes: Causes,
    pub(crate) forgotten: ForgottenBatches,
}

impl Findings {
    pub(crate) fn new(wanted: &[Property]) -> Findings {
        Findings { wanted: wanted.to_vec(), ..Findings::default() }
    }

    pub(crate) fn wants(&self, property: Property) -> bool {
        self.wanted.contains(&property)
    }

    /// Ignores further violations of these properties.
    pub(crate) fn mute(&mut self, properties: &[Property]) {
        self.wanted.retain(|property| !properties.contains(property));
    }

    /// Attributes subsequent reports to `property`.
    pub(crate) fn of(&mut self, property: Property) {
        self.property = Some(property);
    }

    /// Names the place that the next report is about, from which an explanation can start.
    pub(crate) fn about(&mut self, tp: &TopicPartition, offset: Option<Offset>) -> &mut Findings {
        self.subject = Some((tp.clone(), offset));
        self
    }

    /// Dates the harm of the next report. A cause that struck later does not explain it.
    pub(crate) fn done_by(&mut self, at: Time) -> &mut Findings {
        self.done_by = Some(at);
        self
    }

    /// Dates the harm of the next report by the write of a record.
    pub(crate) fn done_by_write(&mut self, tp: &TopicPartition, offset: Offset) -> &mut Findings {
        self.done_by(self.causes.written_by(tp, offset))
    }

    /// Dates a reader's jump to `end`. A later loss can put records at the offsets that it passed.
    pub(crate) fn done_by_jump(&mut self, at: Time, tp: &TopicPartition, end: Offset) -> &mut Findings {
        self.done_by(at.max(self.causes.rewritten_at(tp, end + -1)))
    }

    /// Records that a check could not be made, which is no violation.
    pub(crate) fn cannot_judge(&mut self, why: String) {
        self.unjudged.push(why);
    }

    /// Reports a violation in the partition that it is [about](Findings::about), or else in the brokers' own state.
    pub(crate) fn report(&mut self, at: Time, evidence: Vec<String>) {
        match self.subject.clone() {
            Some((tp, _)) => self.report_in(Scope::Work(&[Part::Partition(tp)]), at, evidence),
            None => self.report_in(Scope::Brokers, at, evidence),
        }
    }

    /// Reports a violation by one group in one partition.
    pub(crate) fn report_of_group(
        &mut self,
        (group, tp): (&str, &TopicPartition),
        at: Time,
        evidence: Vec<String>,
    ) {
        self.subject.get_or_insert_with(|| (tp.clone(), None));
        self.report_in(
            Scope::Work(&[Part::Partition(tp.clone()), Part::Commits(group.to_owned())]),
            at,
            evidence,
        );
    }

    /// Reports a violation that only causes within `scope` can explain.
    pub(crate) fn report_in(&mut self, scope: Scope<'_>, at: Time, evidence: Vec<String>) {
        self.add(scope, at, evidence, None);
    }

    /// Counts a violation and traces its cause, and keeps it if it is among the first of its kind.
    pub(crate) fn add(
        &mut self,
        scope: Scope<'_>,
        at: Time,
        evidence: Vec<String>,
        pending: Option<&Pending>,
    ) {
        let property = self.property.expect("a property is named before it is checked");
        let subject = self.subject.take();
        let done_by = self.done_by.take().unwrap_or(at);
        if !self.wants(property) {
            return;
        }

        *self.counts.entry(property.name()).or_default() += 1;
        let cause = self.causes.blame(property, scope, done_by);
        *self.counts_by_cause.entry((property.name(), cause)).or_default() += 1;

        let (partition, offset) = match (subject, scope) {
            (Some((tp, offset)), _) => (Some(tp), offset),
            (None, Scope::Missing(tp, offset)) => (Some(tp.clone()), Some(offset)),
            (None, _) => (scope.partition().cloned(), None),
        };
        let group = if let Scope::Work(parts) = scope { self.causes.links.group_of(parts) } else { None };

        // Limit each cause separately, so that explained violations never crowd out an unexplained one.
        let alike = self.violations.iter().filter(|other| other.property == property && other.cause == cause);
        let topic = partition.as_ref().map(|tp| &tp.topic);
        let is_known_place = alike
            .clone()
            .any(|it| it.partition.as_ref().map(|tp| &tp.topic) == topic && it.group.as_deref() == group);
        let most =
            if is_known_place { Violation::MAX_PER_PROPERTY } else { Violation::MAX_WITH_OTHER_PLACES };
        if (alike.count() as u64) < most {
            let (group, pending) = (group.map(str::to_owned), pending.cloned());
            self.violations.push(Violation {
                property,
                at,
                evidence,
                cause,
                partition,
                offset,
                group,
                pending,
            });
        }
    }

    pub(crate) fn violations(&self) -> &[Violation] {
        &self.violations
    }

    pub(crate) fn counts(&self) -> &SortedMap<&'static str, u64> {
        &self.counts
    }

    pub(crate) fn counts_by_cause(&self) -> &SortedMap<(&'static str, Option<CauseKind>), u64> {
        &self.counts_by_cause
    }
}
