//! Holds a run to its scenario's promise. `trial_promises` is the judge; this module gathers its evidence.
//!
//! Records are judged from end to end, whatever the stages between.

mod deletions;
mod exposure;
mod kafka_bugs;
mod promised;
mod stages;
mod survive;

use trial_node::{CauseKind, Property};
use trial_promises::{Flow, Judgement};
use trial_run_record::promise::{HarmKind, PromiseRecord};
use trial_run_record::{ReservationKind, RunRecord, ViolationRecord};
use trial_scenarios::Scenario;

pub(crate) use self::promised::Promised;
pub(crate) use self::survive::Limits;
use crate::run::AnyRun;

/// The properties of transactions. No weaker promise gives them up.
const ATOMICITY: [Property; 6] = [
    Property::TornTransaction,
    Property::Conservation,
    Property::AbortedRead,
    Property::ReadBeforeCommit,
    Property::WriteReadCycle,
    Property::RefusedRead,
];

impl AnyRun {
    /// Adds the parts of the promise to the `records` of the clusters, as expectations. Returns what it has judged.
    pub(crate) fn judge_promise(&self, records: &mut [RunRecord]) -> Promised {
        // Nobody accounts for the records of outside clients here. `trial test` judges an application.
        let is_alone =
            self.outside.is_empty() || (self.traffic.has_ended() && !self.traffic.has_changed_data());
        if !self.scenario.has_promise || self.stopped.is_some() || !is_alone {
            return Promised::default();
        }
        let Some(survive) = self.scenario.must_survive() else { return Promised::default() };

        let stages =
            self.watch.cluster_ids().zip(&*records).flat_map(|(id, record)| self.cluster(id).stages(record));
        let stages = Vec::from_iter(stages);
        let promised = Promised::of(&self.scenario, &stages);
        let dead_letters = Vec::from_iter(stages.iter().filter_map(|it| it.stage.dead_letters.clone()));
        let orphans = Vec::from_iter(self.clusters().flat_map(|cluster| cluster.orphans(&stages)));
        let mut judgement = Flow::new(stages).judge(self.scenario.promise, &self.disturbances());
        judgement.unjudged.extend(orphans);
        if judgement.is_kept() && self.scenario.promise.is_some_and(|it| it.delivery.is_some()) {
            for record in records.iter_mut() {
                tolerate_unpromised(&self.scenario, record, &judgement.counted, &dead_letters);
            }
        }

        let Judgement { ends, may_read_again, claims, breaches, weaknesses, recovery, unjudged, .. } =
            judgement;
        for (cluster, claim) in claims {
            records[cluster].expectations.push(claim);
        }
        for (cluster, id, deed) in breaches {
            records[cluster].breaches.push((id, deed));
        }
        records[0]
            .reservations
            .extend(unjudged.into_iter().map(|what| ReservationKind::NotJudged.because(what)));
        let times_recovery = ends.iter().any(|(_, terms)| terms.recovery_max.is_some());
        let gaps = self.gaps_in_faults(records, survive, times_recovery);
        records[0].tell(gaps);

        let may_read_again = Vec::from_iter(may_read_again);
        let promise =
            PromiseRecord { survive, ends, may_read_again, recovery, weaknesses, kafka_bugs: Vec::new() };
        records.iter_mut().for_each(|record| record.promise = Some(promise.clone()));
        promised
    }
}

/// Lets the violations pass whose harm a kept promise has weighed, such as a loss under at-most-once. One of Kafka's
/// own properties needs a known cause for that, since it may otherwise be a bug of Trial.
fn tolerate_unpromised(
    scenario: &Scenario,
    record: &mut RunRecord,
    counted: &[Property],
    dead_letters: &[String],
) {
    // No stage accounts for the offsets or the state that an internal topic has lost, or for a dead letter once it is
    // acknowledged.
    let is_unaccounted = |name: &str| {
        let is_declared =
            scenario.each_cluster().flat_map(|it| &it.topics).any(|it| it.get_ref().name == name);
        let is_aside = !is_declared || dead_letters.iter().any(|it| it == name);
        trial_coordinator::is_of_brokers(name)
            || (is_aside && scenario.promise.is_some_and(|it| it.forbid(HarmKind::Lost)))
    };
    let is_weighed = |it: &ViolationRecord| match it.kafka_property() {
        Some(_) if it.facts.topic.as_deref().is_some_and(is_unaccounted) => false,
        // The damage is still on the disk, even if every reader has got past it.
        Some(_) if it.cause_kind() == Some(CauseKind::DamagedFile) => false,
        Some(property) => {
            it.cause.is_some() && !property.is_about_recovery() && !ATOMICITY.contains(&property)
        }
        None => counted.iter().any(|property| property.name() == it.property),
    };
    for violation in &mut record.violations {
        violation.expected |= is_weighed(violation);
    }

    for cause in &mut record.causes {
        cause.allowed |=
            record.violations.iter().all(|it| it.expected || it.cause.as_ref() != Some(&cause.name));
    }
}
