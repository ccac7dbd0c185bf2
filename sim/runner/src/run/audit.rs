//! Reads topics, offsets and logs once more at the end of a run, for the checkers.

use trial_checkers::{Part, Stall};
use trial_node::view::BrokerView;
use trial_node::{Pending, Symptom, Time, TopicPartition};
use trial_observer::Member;
use trial_scenarios::plan;
use trial_sorted::SortedSet;
use trial_wire::TopicName;
use trial_workloads::ClientNode;
use trial_world::{ClusterId, HostId, MachineProfile};

use super::{AnyRun, RunError};
use crate::hosts::{self, HostPlan};
use crate::view::ClusterView;

/// The state of an auditor's reads.
#[derive(Default)]
struct Progress {
    done: Vec<TopicPartition>,
    behind: Vec<Stall>,
}

impl AnyRun {
    /// Audits a cluster, and has its checkers make their last checks. `pending` is what the drain left.
    pub(super) fn audit_and_finish(
        &mut self,
        cluster: ClusterId,
        mut pending: Vec<Stall>,
        progress: &mut dyn FnMut(Time),
    ) -> Result<(), RunError> {
        if self.cluster(cluster).lost_at().is_some() {
            self.watch.of_mut(cluster).checkers.check_liveness(self.world.now(), &pending);
            return Ok(());
        }

        pending.extend(self.cluster(cluster).abandoned_reads().into_iter().map(Stall::from));

        // Leader balancing may be moving a coordinator when the audit ends.
        let mut committed = self.cluster(cluster).committed_offsets();
        pending.extend(self.audit(cluster, progress)?);
        committed.extend(self.cluster(cluster).committed_offsets());
        self.watch.of_mut(cluster).checkers.committed_offsets(committed);

        self.watch.of_mut(cluster).unrecovered = pending.first().map(|stall| stall.pending.clone());
        self.open_logs_again(cluster);
        self.compare_segments()?;
        self.watch.of_mut(cluster).checkers.finish(self.world.now(), &pending);
        Ok(())
    }

    /// Starts the client that reads a cluster's topics again. Its consumers are numbered from `first_consumer`.
    pub fn start_auditor(&mut self, cluster: ClusterId, auditor: HostPlan, first_consumer: u32) -> HostId {
        self.watch.of_mut(cluster).checkers.audit(first_consumer);
        self.watch.add_host(auditor.row(cluster));
        let host = self.world.add_host(auditor.on(MachineProfile::default()));
        self.place_beside_cluster(host, cluster);
        self.cut_off_stranded(host, cluster);
        self.world.start(host, &mut self.watch);
        host
    }

    /// Rereads every topic from the start with a fresh consumer, to catch records that were lost after being
    /// read. Returns the reads that did not finish.
    fn audit(&mut self, cluster: ClusterId, progress: &mut dyn FnMut(Time)) -> Result<Vec<Stall>, RunError> {
        let view = self.cluster(cluster);
        let topics = view.topics_at_the_end();
        if topics.is_empty() {
            return Ok(Vec::new());
        }
        let deadline = self.world.now() + view.watch.scenario.settle();
        let (auditor, first_consumer) = hosts::auditor(&view.watch.scenario, &topics);
        let host = self.start_auditor(cluster, auditor, first_consumer);

        loop {
            self.advance(self.world.now() + self.drain_step(), progress)?;
            let Some(auditor) = self.world.node(host).and_then(Member::client) else {
                return Ok(vec![Pending::new(Symptom::AuditDown, "the audit client is not running").into()]);
            };

            let Progress { done, behind } = self.cluster(cluster).progress_of(auditor);
            if behind.is_empty() || self.world.now() >= deadline {
                for tp in done {
                    self.watch.of_mut(cluster).checkers.audited(tp);
                }
                return Ok(behind);
            }
        }
    }

    /// Passes every log to the checkers, along with a copy of its disk.
    fn open_logs_again(&mut self, cluster: ClusterId) {
        for (host, _) in Vec::from_iter(self.watch.hosts.servers(cluster)) {
            let now = self.world.clocks(host);
            let (Some(Member::Broker(broker)), disk) = self.world.node_and_disk(host) else { continue };
            let mut copy = disk.clone();
            copy.crash_process();
            for log in broker.logs() {
                self.watch.of_mut(cluster).checkers.at_rest(now, broker.node_id(), log, &mut copy);
            }
        }
    }
}

impl ClusterView<'_> {
    /// Returns the topics to audit. These are the scenario's, or those in the newest metadata if external
    /// clients could create and delete topics.
    pub(crate) fn topics_at_the_end(&self) -> Vec<TopicName> {
        if !self.has_outside_clients() || !self.has_metadata() {
            let declared = self.watch.scenario.topics.iter().map(|t| plan::topic_name(&t.get_ref().name));
            let mut topics = Vec::from_iter(declared.filter(|topic| !self.watch.checkers.is_deleted(topic)));

            // A promise also holds for the readers of a topic that a service has made.
            let scenario = &self.watch.scenario;
            let read = Vec::from_iter(
                scenario.enabled_workloads().filter(|_| scenario.has_promise).flat_map(|it| it.topics()),
            );
            self.partitions(&mut |p| {
                if read.contains(&p.topic.as_str()) && !topics.contains(p.topic) {
                    topics.push(p.topic.clone());
                }
            });
            return topics;
        }

        let mut topics = SortedSet::new();
        self.partitions(&mut |p| {
            if !trial_coordinator::is_of_brokers(p.topic.as_str()) {
                topics.insert(p.topic.clone());
            }
        });
        topics.into_iter().collect()
    }

    fn progress_of(&self, auditor: &ClientNode) -> Progress {
        let ends = self.log_ends();
        // The auditor may have learned of partitions just before their topic was deleted.
        let mut existing = SortedSet::new();
        self.partitions(&mut |p| {
            if self.watch.checkers.was_deleted(p.topic) {
                existing.insert(TopicPartition { topic: p.topic.clone(), partition: p.id.partition });
            }
        });
        let is_gone =
            |tp: &TopicPartition| self.watch.checkers.was_deleted(&tp.topic) && !existing.contains(tp);

        let mut progress = Progress::default();
        for consumer in auditor.view().consumers {
            if consumer.partitions.is_empty() {
                let summary = "the audit found no partitions for a topic";
                let parts = Vec::from_iter(consumer.awaited.map(|tp| Part::Topic(tp.topic)));
                progress
                    .behind
                    .push(Stall::new(Pending::new(Symptom::AuditWithoutPartitions, summary), parts));
            }

            for p in consumer.partitions.into_iter().filter(|p| !is_gone(&p.tp)) {
                // Records above a stuck high watermark are unreadable but not lost.
                if p.position
                    .zip(ends.get(&p.tp))
                    .is_some_and(|(position, ends)| position >= ends.log_end_offset)
                {
                    progress.done.push(p.tp);
                } else {
                    let summary = format!("the audit cannot read {} to its end", p.tp);
                    progress.behind.push(Stall::in_log(Pending::new(Symptom::AuditBehind, summary), p.tp));
                }
            }
        }
        progress
    }
}
