//! The part of share groups in a run's drain, record and expectations.

use trial_checkers::{Checkers, Part, ShareCounts, Stall};
use trial_impact::LoadFigures;
use trial_node::view::BrokerView;
use trial_node::{Offset, Pending, Symptom, Time, TopicPartition};
use trial_run_record::{
    Distribution, Expectation, ExpectationId, Mishandled, Mishandling, RunRecord, ShareGroupRecord, Subject,
};
use trial_scenarios::{Expect, Scenario};
use trial_sorted::SortedSet;
use trial_text::format::count;
use trial_workloads::WorkerView;

use crate::run::AnyRun;

/// Lists what the running `workers` have yet to do. A group without any is not waited for.
pub(crate) fn pending(now: Time, workers: &[WorkerView], checkers: &Checkers) -> Vec<Stall> {
    let outside = workers.iter().filter(|worker| !worker.is_member).map(|worker| {
        let summary =
            format!("worker {} is not a member of share group {}", worker.number, worker.group.as_str());
        let pending = worker.holdup.explain(Pending::new(Symptom::ConsumerOutsideGroup, summary));
        Stall::new(pending, vec![Part::Group(worker.group.to_string())])
    });
    let subscriptions = SortedSet::from_iter(workers.iter().map(|worker| (&worker.group, &worker.topic)));
    let behind =
        subscriptions.into_iter().flat_map(|(group, topic)| checkers.share_group_pending(now, group, topic));
    outside.chain(behind.map(Stall::from)).collect()
}

/// Adds the results of share groups to a record, with the cases from which `trial why` starts.
pub(crate) fn add_to(record: &mut RunRecord, checkers: &Checkers, load: &LoadFigures) {
    for counts in checkers.share_counts(Time(record.simulated_ns)) {
        let cases = [
            (Mishandling::Dropped, counts.exhausted, &counts.first_exhausted),
            (Mishandling::Repeated, counts.redelivered, &counts.first_redelivery),
        ];
        for (how, count, first) in cases.into_iter().filter(|(_, count, _)| *count > 0) {
            record.mishandled.extend(first.clone().map(|(at, example)| Mishandled {
                how,
                by: ShareGroupRecord::name_of(&counts.group),
                count,
                first_ns: at.0,
                example: Some(example),
                fatal_error: None,
                input: None,
                settings: Vec::new(),
                interrupted: None,
            }));
        }
        let latency_ns = load.acceptance_latency(checkers.share_acceptances(&counts.group));
        record.share_groups.push(figures(counts, latency_ns));
    }
}

fn figures(it: ShareCounts, latency_ns: Distribution) -> ShareGroupRecord {
    ShareGroupRecord {
        group: it.group,
        accepted: it.accepted,
        rejected: it.rejected,
        exhausted: it.exhausted,
        unfinished: it.unfinished,
        redelivered: it.redelivered,
        by_deposed_leaders: it.by_deposed_leaders,
        refused: it.refused,
        dead_letters: it.dead_letters,
        dead_letters_lost: it.dead_letters_lost,
        workers: it.workers,
        busy_hundredths: it.busy_hundredths,
        idle_hundredths: it.idle_hundredths,
        latency_ns,
    }
}

/// Judges `expect.share_groups`.
pub(crate) fn bounds(expect: &Expect, record: &RunRecord) -> Vec<Expectation> {
    let mut list = Vec::new();
    for it in &expect.share_groups {
        let group = &it.group;
        let found =
            record.share_groups.iter().find(|found| found.group == *group).cloned().unwrap_or_default();
        let whole = |number: u64| (number.saturating_mul(100), count(number));
        let of_group =
            |way| Subject::Service { parts: vec![ShareGroupRecord::name_of(group)], ways: vec![way] };
        let idle = (found.idle_hundredths, found.idle_in_words());
        let figures = [
            ("accepted", "accepted records", it.accepted_min, None, whole(found.accepted), Subject::Other),
            (
                "exhausted",
                "exhausted records",
                it.exhausted_min,
                it.exhausted_max,
                whole(found.exhausted),
                of_group(Mishandling::Dropped),
            ),
            (
                "redelivered",
                "redeliveries",
                it.redelivered_min,
                it.redelivered_max,
                whole(found.redelivered),
                of_group(Mishandling::Repeated),
            ),
            (
                "dead_letters",
                "dead letters",
                it.dead_letters_min,
                None,
                whole(found.dead_letters),
                Subject::Other,
            ),
            ("idle_workers", "idle workers", it.idle_workers_min, it.idle_workers_max, idle, Subject::Other),
        ];

        for (key, name, min, max, (hundredths, found), excess) in figures {
            let min =
                min.map(|min| ("min", "least", min, hundredths >= min.saturating_mul(100), Subject::Other));
            let max = max.map(|max| ("max", "most", max, hundredths <= max.saturating_mul(100), excess));
            list.extend(min.into_iter().chain(max).map(|(end, side, bound, met, subject)| Expectation {
                id: ExpectationId::key(&format!("share_groups.{key}_{end}")).of(group).bounded(bound),
                what: format!("{group} has at {side} {bound} {name}"),
                met,
                found: found.clone(),
                subject,
            }));
        }
    }
    list
}

/// Returns true if the cluster starts with the `share.version` that dead letter queues need.
pub(crate) fn has_dead_letter_queues(scenario: &Scenario) -> bool {
    let by_default = scenario.behavior().kafka() >= trial_node::KafkaVersion::V4_4;
    scenario.cluster.features.get("share.version").map_or(by_default, |level| *level >= 2)
}

impl AnyRun {
    /// Returns the value that a group of the first cluster has for a config, unless it has the default.
    pub fn group_config(&self, group: &str, name: &str) -> Option<String> {
        self.first_cluster().newest()?.group_config(group, name)
    }

    /// Returns the offset below which a share group of the first cluster has finished every record of a partition.
    pub fn share_group_position(&self, group: &str, tp: &TopicPartition) -> Option<Offset> {
        self.watch.first().checkers.share_group_position(self.world.now(), group, tp)
    }
}
