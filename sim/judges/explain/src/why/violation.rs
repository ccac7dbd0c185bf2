//! Leads from a checker's violation to the harm behind it.

use trial_node::kafka_fault::{CAUSES_OF_LOSS, LOSS};
use trial_node::{KafkaFault, Offset, Time};
use trial_reports::{RunRecord, ViolationRecord};

use super::facts::pick;
use super::group::Input;
use super::harms::{gravest, harm};
use super::inquiry::Inquiry;
use super::loss::Loss;
use crate::describe::when;
use crate::{Fact, Harm, PartitionIndex};

/// The most lines of a checker's evidence in a sentence.
const EVIDENCE_MAX: usize = 2;
/// The number of milestones listed before a violation without a known cause.
const MILESTONES: usize = 4;

/// The place of a violation, as far as its checker knows it.
#[derive(Clone, Copy)]
pub(super) struct Subject {
    pub(super) found: Time,
    pub(super) partition: Option<PartitionIndex>,
    pub(super) offset: Option<Offset>,
}

impl<'a> Inquiry<'a> {
    /// Explains a violation, and returns the harm as a clause.
    pub(super) fn violation(
        &mut self,
        violation: &ViolationRecord,
        subject: Subject,
        record: &RunRecord,
    ) -> String {
        let (facts, at, property) = (self.facts, Time(violation.at_ns), violation.property.as_str());
        let cause = violation.cause.as_deref();
        let struck =
            pick!(facts.rare(subject.found), Fact::KafkaFault(_, it) if Some(&*it.kind) == cause => it);
        if let Some((event, note)) =
            struck.min_by_key(|(event, _)| event.fact.partition() != subject.partition)
        {
            self.kafka_fault(event, note);
        } else if let Some(flaw) = record.causes.iter().find(|it| Some(&*it.name) == cause)
            && !CAUSES_OF_LOSS.contains(&&*flaw.name)
        {
            self.kafka_flaw(flaw);
        }
        if let Some(harm) = self.harm_behind(violation, subject) {
            return harm;
        }
        if let Some(harm) = self.failed_query(violation) {
            return harm;
        }
        self.finding(violation);
        if is_recovery(property) {
            self.no_recovery(subject.partition, record);
            return match violation.evidence.first().and_then(|line| line.split([';', ':']).next()) {
                Some(pending) if property == "liveness" => format!("the cluster did not recover ({pending})"),
                _ => "consumers never read some acknowledged records".to_owned(),
            };
        }
        if property == "served-checksum"
            && let Some(damage) = self.cite(&|it| it.harm == Harm::Damages && it.from <= at)
        {
            self.say(at, format!("before that, {damage}"));
        } else if !self.has_root() {
            self.last_milestones(subject.partition, at);
        }
        // One headline for all violations with one cause, so that their chains merge.
        let gravest = gravest(violation, &record.violations);
        self.finding(gravest);
        harm(gravest).to_owned()
    }

    /// Explains a query that gave up, which is no fault of the cluster.
    fn failed_query(&mut self, violation: &ViolationRecord) -> Option<String> {
        let (harm, error) = violation.evidence.first()?.split_once(": ")?;
        (harm.starts_with("query ") && harm.contains(" failed on ")).then(|| {
            self.reason(format!("of this error: {error}"));
            self.say(Time(violation.at_ns), "it stayed down until the run ended");
            harm.to_owned()
        })
    }

    fn finding(&mut self, ViolationRecord { at_ns, property, evidence, .. }: &ViolationRecord) {
        let lines = if is_recovery(property) { 1 } else { EVIDENCE_MAX };
        let (at, evidence) = (Time(*at_ns), evidence[..evidence.len().min(lines)].join("; "));
        self.say(at, format!("at {}, {property} found: {evidence}", when(at)));
    }

    /// Explains the loss, duplicate or second read that a violation is a sign of.
    fn harm_behind(&mut self, violation: &ViolationRecord, subject: Subject) -> Option<String> {
        let property = violation.property.as_str();
        let loses = |cause: &str| {
            CAUSES_OF_LOSS.contains(&cause)
                || cause.parse().is_ok_and(|fault: KafkaFault| fault.breaks() == LOSS)
        };
        let by_loss = violation.cause.as_deref().map(loses);
        if by_loss.unwrap_or(LOSS.contains(&property) && !is_recovery(property))
            && let Some(loss) = self.loss_behind(subject, by_loss.is_some())
        {
            return Some(self.loss(&loss));
        }
        let partition = subject.partition?;
        match property {
            "duplicate" | "acked-offset" => self.duplicate(partition, subject.offset),
            "producer-order" | "producer-sequence" => {
                self.duplicate(partition, subject.offset).or_else(|| self.reordering(partition))
            }
            "exactly-once" | "group-position" => {
                let offset = subject.offset?;
                let mut inputs = self.facts.groups().into_iter().map(|group| Input { group, partition });
                if property == "exactly-once"
                    && let Some(harm) = inputs.find_map(|input| self.dirty_read(input, offset))
                {
                    return Some(harm);
                }
                let harm = self.mishap(partition, offset)?;
                if violation.cause.is_none() {
                    self.dead_end(
                        subject.found,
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
    fn loss_behind(
        &self,
        Subject { found, partition, offset }: Subject,
        is_blamed: bool,
    ) -> Option<Loss<'a>> {
        let facts = self.facts;
        let latest = |partition| facts.losses(partition).rfind(|loss| loss.leads.0.at <= found);
        let of_record = partition.zip(offset).and_then(|(partition, offset)| {
            let mut places = [(partition, offset)].into_iter().chain(facts.outputs(partition, offset));
            places.find_map(|(partition, offset)| facts.loss_at(partition, offset))
        });
        of_record
            .or_else(|| partition.filter(|_| is_blamed || offset.is_none()).and_then(latest))
            .or_else(|| self.roster.all_partitions().into_iter().rev().filter(|_| is_blamed).find_map(latest))
    }

    fn last_milestones(&mut self, partition: Option<PartitionIndex>, at: Time) {
        let (facts, roster) = (self.facts, self.roster);
        let related = facts.rare(at).rev().filter(|event| match event.fact {
            Fact::Violated(..) | Fact::Traced(..) | Fact::Injected(_) | Fact::Healed(_) => false,
            _ if partition.is_some() => event.fact.partition() == partition,
            _ => roster.is_milestone(event),
        });
        for event in related.take(MILESTONES) {
            self.say(event.at, format!("earlier, at {}, {}", when(event.at), roster.describe(event)));
        }
        self.circumstances(at);
        self.dead_end(at, "no setting or known fault of Kafka accounts for this violation");
    }
}

fn is_recovery(property: &str) -> bool {
    matches!(property, "liveness" | "unseen-after-heal")
}
