//! Leads from a checker's violation to the harm behind it.

use trial_node::kafka_fault::LOSS;
use trial_node::{CauseKind, Offset, Property, Symptom, Time};
use trial_run_record::{RunRecord, Trouble, ViolationFacts, ViolationRecord};

use super::facts::pick;
use super::finding::Damage;
use super::group::GroupInput;
use super::inquiry::Inquiry;
use super::loss::Loss;
use crate::describe::when;
use crate::{Fact, FaultEffect, PartitionIndex};

/// The most lines of a checker's evidence in a sentence.
const EVIDENCE_MAX: usize = 2;
/// The number of milestones listed before a violation without a known cause.
const MILESTONES: usize = 4;

/// The place of a violation, as far as its checker knows it.
#[derive(Clone, Copy)]
pub(super) struct Place {
    pub(super) found: Time,
    pub(super) partition: Option<PartitionIndex>,
    pub(super) offset: Option<Offset>,
}

impl<'a> Inquiry<'a> {
    /// Explains a violation, and returns the harm as a clause.
    pub(super) fn violation(
        &mut self,
        violation: &ViolationRecord,
        place: Place,
        record: &RunRecord,
    ) -> String {
        let at = Time(violation.at_ns);
        self.is_about(Trouble::Violation { property: violation.property.clone() });
        self.began_by(at.max(place.found));

        self.known_cause(violation, place, record);
        if let Some(harm) = self.harm_behind(violation, place) {
            return harm;
        }
        if let Some(harm) = self.failed_service(violation).or_else(|| self.account_of(violation)) {
            self.explains(damage_of(violation));
            return harm;
        }

        self.finding(violation);
        if violation.is_about_recovery() {
            self.lasting_error(violation);
            self.no_recovery(place.partition, violation.facts.group.as_deref(), record);
            self.explains(damage_of(violation));

            let ViolationFacts { harm, pending, .. } = &violation.facts;
            return pending.as_ref().map_or(harm.clone(), |pending| format!("{harm} ({})", pending.summary));
        }

        if violation.kafka_property().is_some_and(trial_checkers::is_about_share_groups) {
            self.share_events(place.partition, at);
        }
        if !self.has_root() {
            self.last_milestones(place.partition, at);
        }

        // All violations with one cause explain the same damage, so that their chains merge.
        let gravest = gravest(violation, &record.violations);
        self.finding(gravest);
        self.explains(damage_of(gravest));
        gravest.facts.harm.clone()
    }

    /// Names the fault or flaw of Kafka that the checkers blame, if they blame one.
    fn known_cause(&mut self, violation: &ViolationRecord, place: Place, record: &RunRecord) {
        let Some(cause) = violation.cause_kind() else { return };
        if cause == CauseKind::DamagedFile {
            return self.damaged_file(Time(violation.at_ns), record);
        }

        let facts = self.facts;
        let struck = pick!(facts.rare(place.found), Fact::KafkaFault(_, it) if it.kind == cause.name() => it);

        if let Some((event, note)) = struck.min_by_key(|(event, _)| event.fact.partition() != place.partition)
        {
            self.kafka_fault(event, note);
        } else if !cause.depends_on_settings()
            && let Some(flaw) = record.causes.iter().find(|it| it.name == cause.name())
        {
            self.kafka_flaw(flaw);
        }
    }

    /// Names the faults that damaged a broker's files, and what the broker made of them.
    fn damaged_file(&mut self, at: Time, record: &RunRecord) {
        let name = CauseKind::DamagedFile.name();
        self.tell_faults(&|it| it.effect == FaultEffect::Damages && it.from <= at);
        self.suspect(Some(name.to_owned()), &format!("Kafka goes on using a damaged file ({name})"));
        if let Some(cause) = record.causes.iter().find(|it| it.name == name)
            && let Some(facts) = cause.evidence.first()
        {
            self.say(Time(cause.at_ns), facts);
        }
    }

    /// Explains a service that gave up, which is no fault of the cluster.
    fn failed_service(&mut self, violation: &ViolationRecord) -> Option<String> {
        let failure = violation.facts.pending.as_ref().filter(|it| it.symptom == Symptom::ServiceFailed)?;
        let error = failure.reason.as_ref()?;
        match self.facts.record.mishandled.iter().find(|it| it.fatal_error.as_ref() == Some(error)) {
            Some(entry) => _ = self.mishandling(entry),
            None => self.reason(format!("it failed with this error: {error}")),
        }
        self.say(Time(violation.at_ns), "it stayed down until the run ended");
        Some(failure.summary.clone())
    }

    fn finding(&mut self, violation: &ViolationRecord) {
        let at = Time(violation.at_ns);
        let lines = if violation.is_about_recovery() { 1 } else { EVIDENCE_MAX };
        let evidence = violation.evidence[..violation.evidence.len().min(lines)].join("; ");
        self.say(at, format!("at {}, the check {} found: {evidence}", when(at), violation.property));
    }

    /// Explains the loss, duplicate or second read that a violation is a sign of.
    fn harm_behind(&mut self, violation: &ViolationRecord, place: Place) -> Option<String> {
        let property = violation.kafka_property();
        let cause = violation.cause_kind();
        let may_be_loss = match cause {
            Some(cause) => cause.loses_records(),
            None => property.is_some_and(|it| LOSS.contains(&it) && !it.is_about_recovery()),
        };
        if may_be_loss && let Some(loss) = self.loss_behind(place, cause.is_some()) {
            return Some(self.loss(&loss));
        }

        let partition = place.partition?;
        match property? {
            Property::Duplicate | Property::AckedOffset => self.duplicate(partition, place.offset),
            Property::ProducerOrder | Property::ProducerSequence => {
                self.duplicate(partition, place.offset).or_else(|| self.reordering(partition))
            }
            property @ (Property::ExactlyOnce | Property::GroupPosition) => {
                let offset = place.offset?;
                let mut inputs = self.facts.groups().into_iter().map(|group| GroupInput { group, partition });
                if property == Property::ExactlyOnce
                    && let Some(harm) = inputs.find_map(|input| self.dirty_read(input, offset))
                {
                    return Some(harm);
                }

                let harm = self.mishap(partition, offset)?;
                if cause.is_none() {
                    self.dead_end(
                        place.found,
                        &format!("nothing recorded says why that could break {property}"),
                    );
                }
                Some(harm)
            }
            _ => None,
        }
    }

    /// Finds the loss of the violation's record, or else the latest loss in its partition. If the checkers
    /// have blamed a loss, one in any partition will do, the coordinators' first.
    fn loss_behind(&self, Place { found, partition, offset }: Place, is_blamed: bool) -> Option<Loss<'a>> {
        let facts = self.facts;
        let latest = |partition| facts.losses(partition).rfind(|loss| loss.leads.at <= found);
        let of_record = partition.zip(offset).and_then(|(partition, offset)| {
            let mut places = [(partition, offset)].into_iter().chain(facts.outputs(partition, offset));
            places.find_map(|(partition, offset)| facts.loss_at(partition, offset))
        });
        of_record
            .or_else(|| partition.filter(|_| is_blamed || offset.is_none()).and_then(latest))
            .or_else(|| self.roster.all_partitions().into_iter().rev().filter(|_| is_blamed).find_map(latest))
    }

    /// Tells what the leaders of a partition last reported about share groups.
    fn share_events(&mut self, partition: Option<PartitionIndex>, at: Time) {
        let is_of_share_group = |kind: &str| kind.starts_with("share-") || kind.starts_with("dead-letters-");
        let related = self.facts.rare(at).rev().filter(|event| {
            matches!(&event.fact, Fact::Traced(of, note) if *of == partition && is_of_share_group(&note.kind))
        });
        for event in related.take(MILESTONES) {
            self.tell(event);
        }
    }

    fn last_milestones(&mut self, partition: Option<PartitionIndex>, at: Time) {
        let facts = self.facts;
        let roster = self.roster;
        let related = facts.rare(at).rev().filter(|event| match event.fact {
            Fact::Violated(..)
            | Fact::Traced(..)
            | Fact::Tasks(..)
            | Fact::Throttled(..)
            | Fact::Injected(_)
            | Fact::Healed(_) => false,
            _ if partition.is_some() => event.fact.partition() == partition,
            _ => roster.is_milestone(event),
        });
        for event in related.take(MILESTONES) {
            self.tell(event);
        }
        self.circumstances(at);
        self.dead_end(at, "no recorded event or known bug of Kafka accounts for this violation");
    }
}

fn damage_of(violation: &ViolationRecord) -> Damage {
    Damage::Violation { property: violation.property.clone(), pending: violation.facts.pending.clone() }
}

/// Returns the gravest violation with the same known cause as `violation`. A failure to recover is none of them,
/// because it has a chain of its own.
fn gravest<'a>(violation: &'a ViolationRecord, all: &'a [ViolationRecord]) -> &'a ViolationRecord {
    let related = all.iter().filter(|other| other.cause.is_some() && other.cause == violation.cause);
    related
        .filter(|other| !other.is_about_recovery())
        .min_by_key(|other| other.facts.rank)
        .unwrap_or(violation)
}
