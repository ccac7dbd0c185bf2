//! Finds out whether known bugs of Kafka alone broke a promise.
//!
//! Before a run or a campaign excuses a failure, Trial repeats the same faults with that bug fixed. That run must pass,
//! and the bug must explain every failure. A fix shifts the timing, which can hide another failure by chance. So the
//! run still fails in these cases, and a note names the first:
//!
//! - a violation that does not match the bug, unless the run with the fix has it too and your guarantee tolerates it;
//! - an unmet expectation about damage that the bug cannot do, such as a loss or an outage beside a bug that only
//!   writes duplicates.

use trial_explain::Detail;
use trial_node::{CauseKind, KafkaFault, Property, Time};
use trial_run_record::ReservationKind::Explanation;
use trial_run_record::promise::HarmKind;
use trial_run_record::{Demand, Expectation, RunRecord, Subject, ViolationRecord};
use trial_text::format::listed;

use crate::{Finished, PreparedRun, causes};

impl PreparedRun {
    /// Makes a red `record` of this run pass if bugs explain all that failed, and the same faults do no harm with
    /// those bugs fixed. That takes a campaign, or a scenario that accepts them all.
    pub fn excuse_kafka_bugs(mut self, record: &mut RunRecord, progress: &mut dyn FnMut(Time, Time)) {
        let bugs = suspects(record);
        if self.scenario.expect.fail_on_kafka_bugs || bugs.is_empty() {
            return;
        }

        let judges_design = self.scenario.judges_design;
        let is_accepted = bugs.iter().all(|bug| causes::is_allowed(&self.scenario, CauseKind::Kafka(*bug)));
        let avoidable = bugs.iter().find_map(|bug| Some((bug.name(), way_around(*bug)?)));
        if let Some((bug, setting)) = avoidable
            && (judges_design || !is_accepted)
        {
            record
                .tell([Explanation
                    .because(format!("Kafka's bug {bug} is no excuse, because {setting} avoids it"))]);
            return;
        }

        self.scenario = self.scenario.pinned(record.drawn_scenario.as_deref());
        self.scenario.cluster.fix_bugs.extend(&bugs);
        self.options.detail = Detail::default();
        let Ok(Finished { record: fixed, .. }) = self.run_once(progress) else { return };
        if !fixed.has_held() {
            return;
        }

        let names = Vec::from_iter(bugs.iter().map(|bug| bug.name().to_owned()));
        if let Some(failure) = unexplained(record, &bugs, &fixed) {
            let names = listed(&names, usize::MAX);
            record.tell([Explanation
                .because(format!("a rerun with {names} fixed passes, but no known bug explains {failure}"))]);
            return;
        }

        if !judges_design && !is_accepted {
            record.tell([Explanation.because(format!(
                "the guarantee holds in a rerun with {} fixed, and no setting avoids that; `--allow {}` accepts it",
                listed(&names, usize::MAX),
                names.join(",")
            ))]);
            return;
        }

        excuse(record);
        if let Some(promise) = &mut record.promise {
            promise.kafka_bugs.extend(names);
        }
        record.decide();
    }
}

/// Lists the bugs that may be the whole story. Fixing one shifts the timing, which could hide a mistake of the
/// design by chance. So a bug must have done harm itself, and no setting may be under suspicion.
fn suspects(record: &RunRecord) -> Vec<KafkaFault> {
    if record.promise.as_ref().is_none_or(|it| !it.weaknesses.is_empty()) {
        return Vec::new();
    }

    let mut unmet = record.expectations.iter().filter(|it| !it.met);
    let is_only_slow = record.violations.iter().all(|it| it.expected)
        && unmet.all(|it| it.subject == Subject::LongestOutage);
    let harmful = record.causes.iter().filter(|cause| cause.violations > 0 || is_only_slow);
    harmful.filter_map(|cause| cause.name.parse().ok()).collect()
}

/// Names the first failure that the `bugs` do not explain. The `fixed` run may lack it only by its other timing.
fn unexplained(record: &RunRecord, bugs: &[KafkaFault], fixed: &RunRecord) -> Option<String> {
    let is_explained = |violation: &ViolationRecord| {
        let is_of_bug = matches!(violation.cause_kind(), Some(CauseKind::Kafka(bug)) if bugs.contains(&bug));
        // A kept promise tolerates harm that it does not forbid. Such harm counts here only because a bug broke the promise.
        let is_tolerated = fixed.violations.iter().any(|other| {
            (&other.property, &other.cause, &other.facts.topic)
                == (&violation.property, &violation.cause, &violation.facts.topic)
        });
        violation.expected || is_of_bug || is_tolerated
    };
    if let Some(violation) = record.violations.iter().find(|violation| !is_explained(violation)) {
        return Some(format!("the violation of {}", violation.property));
    }

    let mut unmet = record.expectations.iter().filter(|expectation| !expectation.met);
    let left = unmet.find(|expectation| !bugs.iter().any(|bug| can_fail(*bug, expectation)))?;
    Some(format!("why \"{}\" is not met", left.what))
}

/// Returns true if the bug does the kind of harm that fails the expectation.
fn can_fail(bug: KafkaFault, expectation: &Expectation) -> bool {
    let breaks = |property| bug.breaks().contains(&property);
    let moves_readers = breaks(Property::GroupPosition);
    let repeats = breaks(Property::Duplicate) || moves_readers;
    // A bug that breaks no property only delays. A reader that waits for good also lacks records.
    let holds_back = bug.breaks().is_empty()
        || breaks(Property::LostWrite)
        || bug.breaks().iter().any(|property| property.is_about_recovery());

    match (&expectation.subject, expectation.id.demand()) {
        (Subject::Harm | Subject::MissedDeletions { .. }, _) => false,
        (Subject::Lost, _) => breaks(Property::LostWrite),
        (Subject::Duplicated, _) => breaks(Property::Duplicate),
        (Subject::OutOfOrder, _) => breaks(Property::ProducerOrder),
        (Subject::ReadAgain | Subject::PipelineDuplicated { .. }, _)
        | (_, Demand::NoHarm(HarmKind::Twice)) => repeats,
        (Subject::PipelineLost { .. } | Subject::Missed, _) | (_, Demand::NoHarm(HarmKind::Lost)) => {
            holds_back || moves_readers
        }
        (
            Subject::Acked
            | Subject::Failed
            | Subject::ProduceLatency
            | Subject::LongestOutage
            | Subject::WriteOutage
            | Subject::Leaderless
            | Subject::Lag { .. },
            _,
        ) => holds_back,
        // These do not tell their kind of harm, so only a bug that does none is ruled out.
        (Subject::Service { .. } | Subject::Promise | Subject::Breach { .. } | Subject::Other, _) => {
            !bug.breaks().is_empty()
        }
    }
}

/// Names the setting that `docs/found-in-kafka.md` gives against a bug.
fn way_around(bug: KafkaFault) -> Option<&'static str> {
    use KafkaFault::*;
    Some(match bug {
        ZombieRejoins | BackgroundRevocation | FencedCommit | StaticSelfFence | LostTaskAssignment => {
            "group.protocol=classic"
        }
        DowngradeForgetsPartitions | EarlyUpgradeKillsConsumer | MigrationPause => {
            "one group.protocol for all members"
        }
        SilentCoordinator => "group.protocol=consumer, or a lower max.poll.interval.ms,",
        RestartDuplicates | FirstBatchOvertaken => "max.in.flight.requests.per.connection=1",
        ProducerForgotten => "a longer producer.id.expiration.ms",
        CompactionDuplicates => "a min.compaction.lag.ms above delivery.timeout.ms",
        LatestNotStored => "share.auto.offset.reset=earliest",
        ThrottledRecordsDropped => "a share group without a quota",
        SmallSegments => "a segment.bytes above the largest fetch",
        _ => return None,
    })
}

/// Excuses every failure, once [`unexplained`] has found none.
fn excuse(record: &mut RunRecord) {
    record.violations.iter_mut().for_each(|violation| violation.expected = true);
    record.causes.iter_mut().for_each(|cause| cause.allowed = true);

    for unmet in Vec::from_iter(record.expectations.extract_if(.., |it| !it.met)) {
        let what = format!("\"{}\" holds only with Kafka's bugs fixed: {}", unmet.what, unmet.found);
        record.tell([Explanation.because(what)]);
    }
    record.clusters.iter_mut().for_each(|cluster| excuse(&mut cluster.record));
}

#[cfg(test)]
mod tests {
    use trial_node::KafkaFault::{EmptyReplicaElected, LateInit, LateRegistration, SixthBatch};

    use super::*;

    /// A property, and the cause that it matches.
    type Violation = (&'static str, Option<&'static str>);

    fn violating(violations: &[Violation], expected: bool) -> RunRecord {
        let violations = violations.iter().map(|(property, cause)| ViolationRecord {
            property: (*property).to_owned(),
            at_ns: 0,
            evidence: Vec::new(),
            trace: Vec::new(),
            expected,
            cause: cause.map(str::to_owned),
            facts: Default::default(),
        });
        RunRecord { violations: violations.collect(), ..RunRecord::default() }
    }

    #[test]
    fn a_bug_explains_only_its_own_violations() {
        const OWN: Violation = ("duplicate", Some("sixth-batch"));
        const POWER_LOSS: Violation = ("lost-write", Some("power-loss"));

        // The violations of the run, those that the fixed run tolerates, and the property that stays unexplained.
        let table: [(&[Violation], &[Violation], Option<&str>); 7] = [
            (&[OWN], &[], None),
            (&[OWN, ("duplicate", None)], &[], Some("duplicate")),
            (&[OWN, ("log-matching", None)], &[], Some("log-matching")),
            (&[OWN, ("liveness", Some("late-registration"))], &[], Some("liveness")),
            (&[OWN, POWER_LOSS], &[], Some("lost-write")),
            (&[OWN, POWER_LOSS], &[POWER_LOSS], None),
            (&[OWN, ("lost-write", None)], &[POWER_LOSS], Some("lost-write")),
        ];
        for (violations, tolerated, wanted) in table {
            let found =
                unexplained(&violating(violations, false), &[SixthBatch], &violating(tolerated, true));
            assert_eq!(found, wanted.map(|it| format!("the violation of {it}")), "{violations:?}");
        }
        assert_eq!(unexplained(&violating(&[POWER_LOSS], true), &[SixthBatch], &RunRecord::default()), None);
    }

    #[test]
    fn a_bug_explains_only_the_kind_of_harm_that_it_does() {
        let key = |name: &str| Demand::Key(name.to_owned());
        let repeated = || Subject::PipelineDuplicated { group: "g".to_owned() };
        let table = [
            (SixthBatch, Demand::NoHarm(HarmKind::Twice), Subject::Duplicated, true),
            (SixthBatch, Demand::NoHarm(HarmKind::Twice), Subject::Promise, true),
            (SixthBatch, Demand::NoHarm(HarmKind::OutOfOrder), Subject::OutOfOrder, true),
            (SixthBatch, Demand::NoHarm(HarmKind::Lost), Subject::Promise, false),
            (SixthBatch, key("lost_max"), Subject::Lost, false),
            (SixthBatch, Demand::Recovers, Subject::LongestOutage, false),
            (LateInit, Demand::Recovers, Subject::LongestOutage, true),
            (LateInit, Demand::NoHarm(HarmKind::Twice), Subject::Promise, false),
            (LateRegistration, Demand::WritesContinue, Subject::WriteOutage, true),
            (LateRegistration, Demand::NoHarm(HarmKind::Lost), Subject::Promise, true),
            (LateRegistration, key("duplicated_max"), Subject::Duplicated, false),
            (LateRegistration, key("lost_max"), Subject::Lost, false),
            (LateRegistration, key("read_again_max"), Subject::ReadAgain, false),
            (LateRegistration, key("pipelines.duplicated_max"), repeated(), false),
            (LateRegistration, Demand::NoHarm(HarmKind::Twice), Subject::Promise, false),
            (SixthBatch, key("pipelines.duplicated_max"), repeated(), true),
            (SixthBatch, key("failed_max"), Subject::Failed, false),
            (EmptyReplicaElected, Demand::NoHarm(HarmKind::Lost), Subject::Lost, true),
            (EmptyReplicaElected, key("failed_min"), Subject::Harm, false),
        ];
        for (bug, demand, subject, is_explained) in table {
            let unmet = Expectation {
                id: demand.id(),
                what: String::new(),
                met: false,
                found: String::new(),
                subject,
            };
            let record = RunRecord { expectations: vec![unmet], ..RunRecord::default() };
            let found = unexplained(&record, &[bug], &RunRecord::default());
            assert_eq!(found.is_none(), is_explained, "{bug:?}: {:?}", record.expectations);
        }
    }
}
