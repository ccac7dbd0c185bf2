//! Finds out whether known bugs of Kafka alone broke a promise.

use trial_explain::Detail;
use trial_node::{KafkaFault, Time};
use trial_run_record::{RunRecord, Subject, Verdict};

use crate::PreparedRun;

impl PreparedRun {
    /// Makes a red `record` of this run pass if the same faults do no harm with the bugs mended.
    pub fn excuse_kafka_bugs(mut self, record: &mut RunRecord, progress: &mut dyn FnMut(Time, Time)) {
        let bugs = suspects(record);
        if self.scenario.expect.fail_on_kafka_bugs || bugs.is_empty() {
            return;
        }
        if let Some((bug, setting)) = bugs.iter().find_map(|bug| Some((bug.name(), way_around(*bug)?))) {
            record.remarks.push(format!("Kafka's bug {bug} is no excuse, because {setting} avoids it"));
            return;
        }

        self.scenario = self.scenario.pinned(record.drawn_scenario.as_deref());
        self.scenario.cluster.mend.extend(&bugs);
        self.options.detail = Detail::default();
        if self.run_once(progress).is_ok_and(|mended| mended.record.verdict == Verdict::Pass) {
            excuse(record);
            record.decide();
            record
                .promise
                .iter_mut()
                .for_each(|it| it.kafka_bugs.extend(bugs.iter().map(|bug| bug.name().to_owned())));
        }
    }
}

/// Lists the bugs that may be the whole story. Mending one shifts the timing, which could hide a mistake of the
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

fn excuse(record: &mut RunRecord) {
    record.violations.iter_mut().for_each(|violation| violation.expected = true);
    record.causes.iter_mut().for_each(|cause| cause.allowed = true);

    let unmet = record.expectations.extract_if(.., |it| !it.met);
    record
        .remarks
        .extend(unmet.map(|it| format!("\"{}\" holds only with Kafka's bugs fixed: {}", it.what, it.found)));
    record.clusters.iter_mut().for_each(|cluster| excuse(&mut cluster.record));
}
