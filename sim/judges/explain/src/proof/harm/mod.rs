//! Measures one harm in any run.

mod asking;
mod evasion;
mod waits;
mod words;

use std::cmp::Reverse;

use trial_node::kafka_fault::LOSS;
use trial_node::{Property, Symptom};
use trial_run_record::{
    Chain, Expectation, ExpectationId, GroupLag, OtherTroubles, Outage, OutageKind, RunRecord, Subject,
    Trouble, ViolationRecord,
};

use super::question::was_stopped;
use crate::damage::{Piece, figure, symptom_behind};
pub(super) use evasion::LongestOutages;
use evasion::waits_elsewhere;
pub(super) use waits::Waiters;

/// A harm is all but gone if it has shrunk to this part.
const TRACE_SHARE: u64 = 10;
/// The fewest harmed records with which a light run can stand for a count.
const LIGHT_COUNT_MIN: u64 = 10;

/// The harm of one chain.
#[derive(Clone)]
pub(super) struct Harm<'a> {
    trouble: Trouble,
    /// The properties whose violations the chain explains.
    properties: &'a [String],
    /// The expectations that the chain explains.
    expectations: &'a [ExpectationId],
    pub(super) original: &'a RunRecord,
    waiters: Waiters,
    /// The damage that is not part of it.
    others: OtherTroubles,
    began_ns: u64,
    /// False if the waits of other troubles count too, as they must for a fix.
    is_local: bool,
    /// True if it is measured in [light](super::light) runs.
    is_light: bool,
    /// True if those may dismiss any suspect, and stand for a mere count of records.
    pub(super) trusts_light_runs: bool,
}

/// The effect of a change on a harm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Relief {
    /// The run broke in another way, so it shows nothing.
    Unclear,
    Stays,
    /// The harm is at most half as large.
    Shrinks,
    /// The harm is gone, or down to a tenth.
    Gone,
}

impl<'a> Harm<'a> {
    pub(super) fn of(chain: &'a Chain, original: &'a RunRecord) -> Option<Harm<'a>> {
        let trouble = as_outage(chain.trouble.as_ref()?, original);
        let harm = Harm {
            waiters: Waiters::of(&trouble, original),
            trouble,
            properties: &chain.explains,
            expectations: &chain.expectations,
            original,
            // The record of a whole run does not tell the topics of its clusters apart.
            others: if original.clusters.is_empty() {
                chain.apart_from.clone()
            } else {
                OtherTroubles::default()
            },
            began_ns: chain.began_ns.unwrap_or(0),
            is_local: true,
            is_light: false,
            trusts_light_runs: false,
        };
        (harm.size(original) > 0).then_some(harm)
    }

    pub(super) fn trusting_light_runs(self, trusts_light_runs: bool) -> Harm<'a> {
        Harm { trusts_light_runs, ..self }
    }

    /// Returns the same harm, wherever in a run it comes.
    pub(super) fn at_any_time(&self) -> Harm<'a> {
        Harm { others: OtherTroubles::default(), is_local: false, ..self.clone() }
    }

    /// Like [`Harm::at_any_time`], but without the places of other troubles, if it has any.
    pub(super) fn in_own_places(&self) -> Option<Harm<'a>> {
        let others = OtherTroubles { periods: Vec::new(), ..self.others.clone() };
        (!others.is_empty()).then(|| Harm { others, ..self.at_any_time() })
    }

    /// Returns true if it is about how much a run achieves, and so depends on the run's length.
    pub(super) fn needs_whole_load(&self) -> bool {
        matches!(
            self.subject(),
            Some(
                Subject::Acked
                    | Subject::ProduceLatency
                    | Subject::Service { .. }
                    | Subject::Harm
                    | Subject::Other
            )
        )
    }

    /// Returns the same harm as it shows in runs with fewer records. A lag cannot be compared there, and a mere count only roughly.
    pub(super) fn in_light_runs(&self) -> Option<Harm<'a>> {
        let is_comparable = (self.is_verdict() || self.is_wait() || self.trusts_light_runs)
            && self.lag(self.original).is_none();
        is_comparable.then(|| Harm { is_light: true, ..self.clone() })
    }

    /// Returns true if the harm is a wait, and false if it is something that happened to records.
    pub(super) fn is_wait(&self) -> bool {
        match &self.trouble {
            Trouble::Outage { .. }
            | Trouble::Stall { .. }
            | Trouble::SlowWrite { .. }
            | Trouble::Lag { .. } => true,
            Trouble::Unmet { .. } => matches!(
                self.subject(),
                Some(
                    Subject::ProduceLatency
                        | Subject::LongestOutage
                        | Subject::WriteOutage
                        | Subject::Leaderless
                )
            ),
            _ => false,
        }
    }

    /// Returns true if the harm is one outage or stall, whose time is known.
    fn is_dated_wait(&self) -> bool {
        matches!(self.trouble, Trouble::Outage { .. } | Trouble::Stall { .. })
    }

    /// Returns the lag in `run` of the group that fell behind, if that is the harm.
    pub(super) fn lag<'r>(&self, run: &'r RunRecord) -> Option<&'r GroupLag> {
        let Trouble::Lag { group } = &self.trouble else { return None };
        // Several clusters can have a group of that name.
        run.lags.iter().filter(|lag| lag.group == *group).max_by_key(|lag| lag.bound.figure(&lag.peak()))
    }

    /// Names the topic or the group that waited, as [`Outage::name`] does.
    pub(super) fn waiting(&self) -> Option<&str> {
        match &self.trouble {
            Trouble::Outage { name, .. } | Trouble::Stall { group: name, .. } => Some(name),
            Trouble::Lag { .. } => Some(&self.lag(self.original)?.name),
            Trouble::SlowWrite { partition, .. } => Some(partition.rsplit_once('-')?.0),
            _ if self.is_wait() => Some(&self.longest_own_outage()?.name),
            _ => None,
        }
    }

    /// Like [`RunRecord::longest_outage`], but without the places of other troubles.
    fn longest_own_outage(&self) -> Option<&'a Outage> {
        let own = self.original.noticed_outages().filter(|outage| !self.others.places.contains(&outage.name));
        own.min_by_key(|outage| {
            (
                outage.kind > OutageKind::Group,
                Reverse(outage.length_ns(self.original.simulated_ns)),
                outage.kind,
            )
        })
    }

    /// Returns true if clients could not do their work. Only then is it worth trading safety for anything.
    pub(super) fn is_about_availability(&self) -> bool {
        self.is_wait()
            || self.trouble == Trouble::Failed
            || matches!(self.subject(), Some(Subject::Acked | Subject::Failed))
            || (self.violated().next().is_some() && self.violated().all(Property::is_about_recovery))
    }

    /// Returns true if acknowledged records are gone.
    pub(super) fn is_loss(&self) -> bool {
        self.trouble == Trouble::Lost
            || self.subject() == Some(&Subject::Lost)
            || (self.original.lost_records > 0 && self.violated().any(is_sign_of_loss))
    }

    /// Returns true if the harm fails a run, or would unless the scenario expected it.
    pub(super) fn is_verdict(&self) -> bool {
        matches!(self.trouble, Trouble::Violation { .. } | Trouble::Unmet { .. } | Trouble::Lag { .. })
    }

    /// Returns true if the time for recovery neither makes the harm nor sets its size: a loss, or a wait that ended.
    pub(super) fn is_over_before_recovery(&self) -> bool {
        let RunRecord { outages, unavailability, .. } = self.original;
        let mut ends = outages.iter().map(|it| it.to_ns).chain(unavailability.iter().map(|it| it.to_ns));
        let has_ended = self.subject() != Some(&Subject::Leaderless) && ends.all(|end| end.is_some());
        self.is_loss() || (self.is_wait() && has_ended)
    }

    /// Returns the length of the wait in ns, or the number of records, or 1 for a harm that has no size.
    pub(super) fn size(&self, run: &RunRecord) -> u64 {
        match &self.trouble {
            Trouble::Violation { property } => {
                let is_ours = |it: &&ViolationRecord| {
                    it.property == *property || self.properties.contains(&it.property)
                };
                // That a service lags does not show that the cluster is still stuck. A fix must end both.
                let first = self.violations_in(self.original).find(is_ours).and_then(symptom);
                let lag_counts = !self.is_local || first.is_none_or(is_of_service);
                // A consumer that loses its partitions is no longer behind in them, but it has not recovered.
                // Unread records of another topic count too, which can hide a cause but never invents one.
                let is_still_unread = |it: &ViolationRecord| {
                    self.others.is_empty() && first == Some(Symptom::ConsumerBehind) && it.is_about_recovery()
                };

                let mut found = self.violations_in(run).filter(|it| is_ours(it) || is_still_unread(it));
                let is_violated = found.any(|it| lag_counts || symptom(it) != Some(Symptom::ServiceBehind));
                let records = if self.is_loss() { figure(&Subject::Lost, &self.others, run) } else { 0 };
                records.max(is_violated.into())
            }

            Trouble::Unmet { .. } => {
                // An expectation that a change has made lapse is not met.
                let found = self.expectation_in(run).or(self.expectation_in(self.original));
                let size = found.map_or(0, |bound| self.part_in(bound, run));
                size + if self.subject() == Some(&Subject::Failed) { self.still_waiting(run) } else { 0 }
            }

            Trouble::Lag { .. } => {
                let lag = self.lag(run).or(self.lag(self.original));
                lag.filter(|lag| lag.breach().is_some()).map_or(0, |lag| lag.bound.figure(&lag.peak()))
            }

            Trouble::Lost => lost(run),
            Trouble::Duplicated => duplicated(run),
            Trouble::OutOfOrder => run.out_of_order_records,
            Trouble::Unread => run.unread_records(),
            Trouble::ReadAgain => run.read_again_records,
            Trouble::Failed => run.failed_records + self.still_waiting(run),
            Trouble::Mishandled { how, by } => {
                run.mishandled.iter().filter(|it| it.how == *how && it.by == *by).map(|it| it.count).sum()
            }

            Trouble::Outage { from_ns, to_ns, .. } | Trouble::Stall { from_ns, to_ns, .. } => {
                self.longest_wait(run, *from_ns, *to_ns)
            }
            Trouble::SlowWrite { partition, from_ns, to_ns } => {
                // The series has the time and the table has the partition, so each is an upper bound.
                let in_partition = run.slowest_writes_ns.get(partition).copied().unwrap_or(u64::MAX);
                self.longest_wait(run, *from_ns, *to_ns).min(in_partition)
            }
        }
    }

    /// Returns the length of a wait in ns, even if that is within its bound. Other harms and lags have none.
    pub(super) fn length(&self, run: &RunRecord) -> Option<u64> {
        (self.is_wait() && self.lag(self.original).is_none()).then(|| self.rest(run))
    }

    /// Returns true if it adds up over time, so that a later event can make it worse.
    pub(super) fn adds_up(&self) -> bool {
        self.is_wait()
            || self
                .expectation_in(self.original)
                .is_some_and(|it| it.id.bound_of_key() > Some(0) && self.figure_in(it, self.original) > 0)
    }

    /// Like [`Harm::size`], but it also counts what is within a bound.
    pub(super) fn rest(&self, run: &RunRecord) -> u64 {
        self.expectation_in(self.original)
            .filter(|_| self.adds_up())
            .map_or_else(|| self.size(run), |bound| self.figure_in(bound, run))
    }

    /// Returns true if a run's harm is like the original's, and not just a trace of it.
    pub(super) fn shows_in(&self, run: &RunRecord) -> bool {
        // After a short wait, records may be unread that are not lost.
        if self.is_light && self.is_loss() && lost(run) == 0 {
            return false;
        }

        if self.is_light && !self.is_verdict() && !self.is_wait() {
            return self.size(run) >= LIGHT_COUNT_MIN;
        }

        let share = if self.is_wait() { 2 } else { TRACE_SHARE };
        let size = self.size(run);
        let counts_at_any_size =
            self.is_verdict() && (self.is_light || !self.is_wait()) || self.lag(run).is_some();
        size > 0 && (size.saturating_mul(share) > self.size(self.original) || counts_at_any_size)
    }

    /// Judges a change by the runs with and without it.
    pub(super) fn effect(&self, before: &RunRecord, after: Option<&RunRecord>) -> Relief {
        let Some(after) = after else { return Relief::Unclear };
        let (was, is) = (self.size(before), self.size(after));
        let stays = is.saturating_mul(2) > was;
        let is_spoiled = || self.is_dated_wait() && LongestOutages::beside(before, was).is_exceeded_in(after);
        if stays || (was_stopped(after) && !is_spoiled()) {
            Relief::Stays
        } else if self.breaks_otherwise(before, after)
            || (self.is_wait()
                && waits_elsewhere(before, after, self.lag(before).map_or(was, GroupLag::wait_max_ns)))
        {
            Relief::Unclear
        } else if is == 0 || (is.saturating_mul(TRACE_SHARE) <= was && !self.is_verdict()) {
            Relief::Gone
        } else {
            Relief::Shrinks
        }
    }

    /// Returns true if a run fails for this harm's reason, even if another check reports it.
    pub(super) fn keeps_red(&self, run: &RunRecord) -> bool {
        let is_unfinished = |it: &ViolationRecord| it.is_about_recovery() || it.facts.pending.is_some();
        let mut own = self.original.violations.iter().filter(|it| self.properties.contains(&it.property));
        let is_about_progress = self.is_about_availability() || own.any(is_unfinished);

        let is_same = |it: &ViolationRecord| {
            self.properties.contains(&it.property)
                || (is_about_progress && is_unfinished(it))
                || (self.is_loss() && it.kafka_property().is_some_and(is_sign_of_loss))
        };
        // A lag has its own measure, and a fix rightly fails the expectation that the group falls behind.
        let mut expectations =
            run.expectations.iter().filter(|_| self.lag(run).is_none() && self.others.is_empty());
        self.violations_in(run).any(|it| !it.expected && is_same(it))
            || expectations.any(|it| !it.met && self.expectations.contains(&it.id))
    }

    /// Counts the further records without an outcome. They have only not failed yet.
    fn still_waiting(&self, run: &RunRecord) -> u64 {
        without_outcome(run).saturating_sub(without_outcome(self.original))
    }

    fn figure_in(&self, bound: &Expectation, run: &RunRecord) -> u64 {
        match symptom_behind(&bound.id, run) {
            Some(symptom) if self.is_wait() => symptom.worst_ns.unwrap_or(0),
            Some(_) => 0,
            None => figure(&bound.subject, &self.others, run),
        }
    }

    /// Returns its part of the figure behind an expectation, or 0 if it does not help to break that.
    fn part_in(&self, bound: &Expectation, run: &RunRecord) -> u64 {
        match self.figure_in(bound, run) {
            _ if self.others.is_empty() && bound.met => 0,
            whole if self.others.is_empty() => whole.max(1),
            part if self.is_wait() && Some(part) <= bound.id.bound_of_key() => 0,
            part => part,
        }
    }

    fn violations_in<'r>(&self, run: &'r RunRecord) -> impl Iterator<Item = &'r ViolationRecord> {
        run.violations.iter().filter(|it| !Piece::of_violation(it).belongs_to(&self.others))
    }

    fn is_violation(&self) -> bool {
        matches!(self.trouble, Trouble::Violation { .. })
    }

    fn violated(&self) -> impl Iterator<Item = Property> {
        self.properties.iter().filter(|_| self.is_violation()).filter_map(|name| Property::named(name))
    }

    fn expectation_in<'r>(&self, run: &'r RunRecord) -> Option<&'r Expectation> {
        let Trouble::Unmet { .. } = &self.trouble else { return None };
        let id = self.expectations.first()?;
        run.expectations.iter().find(|it| it.id == *id)
    }

    fn subject(&self) -> Option<&'a Subject> {
        self.expectation_in(self.original).map(|it| &it.subject)
    }
}

fn is_sign_of_loss(property: Property) -> bool {
    LOSS.contains(&property) && !property.is_about_recovery()
}

fn symptom(violation: &ViolationRecord) -> Option<Symptom> {
    violation.facts.pending.as_ref().map(|pending| pending.symptom)
}

fn is_of_service(symptom: Symptom) -> bool {
    matches!(
        symptom,
        Symptom::ServiceFailed
            | Symptom::ServiceStarting
            | Symptom::ServiceRebalancing
            | Symptom::ServiceUncommitted
            | Symptom::ServiceBehind
            | Symptom::ServiceUnassigned
    )
}

/// Takes a slow write for the outage that it waited in, if any, which has both a time and a place.
fn as_outage(trouble: &Trouble, run: &RunRecord) -> Trouble {
    let Trouble::SlowWrite { partition, from_ns, to_ns } = trouble else { return trouble.clone() };
    let end = |outage: &Outage| outage.to_ns.unwrap_or(run.simulated_ns);
    let overlap = |outage: &Outage| end(outage).min(*to_ns).saturating_sub(outage.from_ns.max(*from_ns));

    let own =
        run.outages.iter().filter(|it| it.kind == OutageKind::Topic && it.partitions.contains(partition));
    match own.max_by_key(|it| overlap(it)).filter(|it| overlap(it) * 2 > to_ns.saturating_sub(*from_ns)) {
        None => trouble.clone(),
        Some(outage) => Trouble::Outage {
            kind: outage.kind,
            name: outage.name.clone(),
            partition: Some(partition.clone()),
            from_ns: outage.from_ns,
            to_ns: end(outage),
        },
    }
}

fn without_outcome(run: &RunRecord) -> u64 {
    run.sent_records.saturating_sub(run.acked_records + run.failed_records)
}

/// Lists the violations that fail `after`, of properties that held `before`.
pub(super) fn new_violations<'r>(
    before: &RunRecord,
    after: &'r RunRecord,
) -> impl Iterator<Item = &'r ViolationRecord> {
    after
        .violations
        .iter()
        .filter(|new| !new.expected && before.violations.iter().all(|it| it.property != new.property))
}

pub(super) fn write_outage_ns(run: &RunRecord) -> u64 {
    let waits =
        run.unavailability.iter().map(|it| it.to_ns.unwrap_or(run.simulated_ns).saturating_sub(it.from_ns));
    waits.max().unwrap_or(0)
}

pub(crate) fn lost(run: &RunRecord) -> u64 {
    run.pipelines.iter().map(|it| it.lost).sum::<u64>().max(run.lost_records)
}

pub(crate) fn duplicated(run: &RunRecord) -> u64 {
    run.pipelines.iter().map(|it| it.duplicated).sum::<u64>().max(run.duplicated_records)
}

pub(super) fn group_outage_ns(run: &RunRecord) -> u64 {
    let of_groups = run.outages.iter().filter(|outage| outage.kind == OutageKind::Group);
    of_groups.map(|outage| outage.length_ns(run.simulated_ns)).max().unwrap_or(0)
}
