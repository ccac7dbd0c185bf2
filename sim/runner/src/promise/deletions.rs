//! Judges the deletions that readers of compacted topics have missed. A reader that keeps a deleted key has lost a record.

use trial_checkers::{KeptKeys, TableReader};
use trial_node::view::BrokerView;
use trial_node::{Promise, Time};
use trial_run_record::promise::{HarmKind, Stage, Weakness};
use trial_run_record::{Demand, Expectation, Note, RunRecord, Subject};
use trial_scenarios::plan;
use trial_text::format::counted;

use crate::view::ClusterView;

const RETENTION: &str = "delete.retention.ms";
/// Kafka's default for it.
const DAY_MS: u64 = 86_400_000;

/// One reader of a compacted topic that has deleted keys. It may have missed none of them.
pub(super) struct MissedDeletions<'a> {
    /// The name of its stage.
    reader: String,
    /// True for a pipeline that was written to deliver at most once.
    may_lose: bool,
    /// The topic's cluster.
    source: ClusterView<'a>,
    topic: String,
    kept: KeptKeys,
}

impl<'a> ClusterView<'a> {
    /// Fails a reader for the tombstones that compaction took from it, if no promise speaks for that reader.
    ///
    /// A tombstone that it skipped, or that expired with its segment, is allowed by the settings like any other record.
    pub(crate) fn judge_deletions(&self, record: &mut RunRecord) {
        let scenario = &self.watch.scenario;
        let all = self.missed_deletions();
        let stages = if scenario.has_promise && !all.is_empty() { self.stages(record) } else { Vec::new() };

        for missed in all {
            let weakness = missed.source.short_retention(&missed.topic);
            let count = if weakness.is_some() { missed.kept.compacted } else { 0 };
            let deed = format!("{} {}", missed.reader, missed.in_words(count));

            let own = stages.iter().find(|it| it.stage.name == missed.reader).and_then(|it| it.stage.promise);
            let terms = own.or(scenario.promise);
            if terms.is_some_and(|it| it.forbid(HarmKind::Lost)) && self.run.outside.is_empty() {
                continue;
            }

            let is_accepted = scenario.accepts_loss()
                || missed.may_lose
                || own.is_some_and(|it| !it.forbid(HarmKind::Lost))
                || scenario.expect.allow.unread_records;
            let max = scenario.expect.lost_max.or((!is_accepted).then_some(0));
            let is_allowed = count == 0 || max.is_none_or(|max| count <= max);
            if is_allowed && let (1.., Some(weakness)) = (count, &weakness) {
                record.notes.push(Note {
                    count,
                    unread: true,
                    what: format!("{deed} ({})", weakness.setting),
                });
            }

            // A proof needs the expectation also in a run that meets it.
            record.expectations.extend(max.map(|max| Expectation {
                id: Demand::NoLoss.id().of(&missed.reader).of(&missed.topic).bounded(max),
                what: format!("{} misses at most {max} deletions in {}", missed.reader, missed.topic),
                met: is_allowed,
                found: format!("{} missed", counted(count, "deletion")),
                subject: Subject::MissedDeletions { deed, weaknesses: Vec::from_iter(weakness) },
            }));
        }
    }

    /// Lists the workloads and services of this cluster that read a topic with deleted keys.
    pub(super) fn missed_deletions(&self) -> Vec<MissedDeletions<'a>> {
        let has_any = self.run.watch.clusters.iter().any(|it| it.checkers.has_compacted_topics());
        if !has_any || self.lost_at().is_some() {
            return Vec::new();
        }

        let mut all = self.missed_by_workloads();
        for passed in self.services().flat_map(|(watcher, view)| watcher.passed_over(&view)) {
            let other = passed.cluster.as_ref().and_then(|name| self.run.cluster_called(name));
            let source = other.unwrap_or(ClusterView { run: self.run, watch: self.watch });
            let topic = passed.partition.topic.to_string();
            if !source.watch.checkers.has_deleted_keys(&topic) {
                continue;
            }

            let kept = source.watch.checkers.keys_kept_past(&passed.partition, &passed.offsets);
            match all.iter_mut().find(|it| it.reader == passed.reader && it.topic == topic) {
                Some(known) => known.kept += kept,
                None => {
                    all.push(MissedDeletions { reader: passed.reader, may_lose: false, source, topic, kept })
                }
            }
        }
        all
    }

    fn missed_by_workloads(&self) -> Vec<MissedDeletions<'a>> {
        let checkers = &self.watch.checkers;
        let mut all = Vec::new();
        for team in self.teams() {
            // A share group keeps no state by key, and a failover accounts for the clients that it moves.
            let (workload, _) = team.members[0];
            if workload.worker().is_some() || workload.consumer().is_none() || workload.is_steered() {
                continue;
            }

            let pipeline = workload.pipeline();
            let reader = TableReader {
                consumers: &team.consumers,
                copiers: pipeline.is_some().then_some(&team.producers[..]),
                stops: team.members.iter().all(|(it, _)| it.lifetime().stop.is_some()),
            };
            for topic in team.inputs().into_iter().filter(|topic| checkers.has_deleted_keys(topic)) {
                all.push(MissedDeletions {
                    reader: team.name.clone(),
                    may_lose: pipeline.as_ref().is_some_and(|it| it.semantics == Promise::AtMostOnce),
                    source: ClusterView { run: self.run, watch: self.watch },
                    kept: checkers.keys_kept_by(reader, &topic),
                    topic,
                });
            }
        }
        all
    }

    /// Describes the topic's `delete.retention.ms`, if the run was long enough for a tombstone to outlive it.
    fn short_retention(&self, topic: &str) -> Option<Weakness> {
        let scenario = &self.watch.scenario;
        let is_declared = scenario.topics.iter().any(|it| it.get_ref().name == topic);

        // Only the brokers know the configs of a topic that a service has made.
        let mut values = scenario.topic_values(topic, RETENTION);
        let in_force = self.newest().and_then(|it| it.config(Some(&plan::topic_name(topic)), RETENTION));
        values.extend(in_force.map(|it| it.to_string()));
        let shortest = values.iter().filter_map(|it| it.parse::<u64>().ok()).min()?;

        let run_ms = self.run.world.now().since(Time::ZERO).as_millis();
        let enough = run_ms.max(scenario.longest_outage().as_millis()).next_multiple_of(DAY_MS);
        let prefix = if is_declared { format!("topic.{topic}.") } else { String::new() };
        let effect = "let compaction remove tombstones before the reader got to them";
        (shortest <= run_ms)
            .then(|| Weakness::new(&prefix, (RETENTION, &shortest.to_string()), &enough.to_string(), effect))
    }
}

impl MissedDeletions<'_> {
    /// Adds them to the damage of the reader's stage. No setting excuses anything here.
    pub(super) fn add_to(&self, stages: &mut [Stage]) {
        let mut own = stages.iter_mut().filter(|it| it.name == self.reader && it.reads.contains(&self.topic));
        let count = self.kept.total();
        let Some(damage) = own.next().and_then(|it| it.harmed(HarmKind::Lost, count, &self.in_words(count)))
        else {
            return;
        };

        if self.kept.compacted > 0 {
            damage.weaknesses.extend(self.source.short_retention(&self.topic));
        }
        if self.kept.expired > 0 {
            damage.weaknesses.extend(self.source.retention_limits(std::slice::from_ref(&self.topic)));
        }
    }

    fn in_words(&self, count: u64) -> String {
        let keys = if count == 1 { "a key that is" } else { "keys that are" };
        format!("missed {} in {} and keeps {keys} gone", counted(count, "deletion"), self.topic)
    }
}
