//! Reads topics, offsets and logs once more at the end of a run, for the checkers.

use std::collections::{BTreeMap, BTreeSet};

use trial_node::view::{BrokerView, CoordinatorEntry};
use trial_node::{Offset, Pending, Symptom, Time, TopicPartition};
use trial_scenarios::plan;
use trial_wire::TopicName;
use trial_world::{Engine, HostId, HostSpec, MachineProfile};

use super::{Run, RunError};
use crate::hosts::{self, HostPlan};
use crate::member::Member;

impl<E: Engine<Member>> Run<E> {
    /// Rereads every topic from the start with a fresh consumer, to catch records that were lost after being
    /// read. Returns a message for each read that did not finish.
    pub(super) fn audit(&mut self, progress: &mut dyn FnMut(Time)) -> Result<Vec<Pending>, RunError> {
        let topics = self.topics_at_the_end();
        if topics.is_empty() {
            return Ok(Vec::new());
        }
        let (HostPlan { name, config }, first) = hosts::auditor(&self.scenario, &topics);
        self.watch.checkers.audit(first);
        self.watch.add_host(name.clone());
        let host =
            self.world.add_host(HostSpec { name, ports: vec![], profile: MachineProfile::default(), config });
        self.world.start(host, &mut self.watch);
        let deadline = self.world.now() + self.scenario.settle();
        loop {
            self.advance(self.world.now() + self.drain_step(), progress)?;
            let Some(Member::Client(auditor)) = self.world.node(host) else { break };
            let (mut behind, mut done) = (Vec::new(), Vec::new());
            let ends = self.ends();
            for consumer in auditor.view().consumers {
                if consumer.partitions.is_empty() {
                    behind.push(Pending::new(
                        Symptom::AuditWithoutPartitions,
                        "the audit found no partitions for a topic",
                    ));
                }
                for p in consumer.partitions {
                    // Records above a stuck high watermark are unreadable but not lost.
                    match (p.position, ends.get(&p.tp)) {
                        (Some(position), Some((_, log_end_offset))) if position >= *log_end_offset => {
                            done.push(p.tp)
                        }
                        _ => behind.push(Pending::new(
                            Symptom::AuditBehind,
                            format!("the audit cannot read {} to its end", p.tp),
                        )),
                    }
                }
            }
            if behind.is_empty() || self.world.now() >= deadline {
                done.into_iter().for_each(|tp| self.watch.checkers.audited(tp));
                return Ok(behind);
            }
        }
        Ok(vec![Pending::new(Symptom::AuditDown, "the audit client is not running")])
    }

    /// Returns the topics to audit. These are the scenario's, or those in the newest metadata if external
    /// clients could create and delete topics.
    pub(crate) fn topics_at_the_end(&self) -> Vec<TopicName> {
        let newest = self.newest().filter(|_| self.outside.is_some());
        let Some(newest) = newest else {
            let declared = self.scenario.topics.iter().map(|t| plan::topic_name(&t.get_ref().name));
            return declared.filter(|topic| !self.watch.checkers.is_deleted(topic)).collect();
        };
        let mut topics = BTreeSet::new();
        newest.partitions(&mut |p| {
            if !trial_coordinator::is_internal(p.topic.as_str()) {
                topics.insert(p.topic.clone());
            }
        });
        topics.into_iter().collect()
    }

    /// Committed group offsets, according to the running coordinators.
    pub(super) fn committed_offsets(&self) -> BTreeMap<(String, TopicPartition), Offset> {
        let mut committed = BTreeMap::new();
        for host in (0..self.scenario.cluster.servers()).map(HostId) {
            let Some(Member::Broker(broker)) = self.world.node(host) else { continue };
            broker.hosted(&mut |p, replica| {
                if !replica.leader || replica.leader_epoch != p.leader_epoch {
                    return;
                }
                broker.coordinator_entries(p.id, &mut |entry| {
                    if let CoordinatorEntry::Offset { group, topic, partition, offset, .. } = entry {
                        let tp = TopicPartition::new(topic.to_owned(), partition);
                        committed.insert((group.to_owned(), tp), offset);
                    }
                });
            });
        }
        committed
    }

    /// Passes every log to the checkers, along with a copy of its disk.
    pub(super) fn open_logs_again(&mut self) {
        for host in (0..self.scenario.cluster.servers()).map(HostId) {
            let now = self.world.clocks(host);
            let (Some(Member::Broker(broker)), disk) = self.world.node_and_disk(host) else { continue };
            let mut copy = disk.clone();
            copy.crash_process();
            for log in broker.logs() {
                self.watch.checkers.at_rest(now, broker.node_id(), log, &mut copy);
            }
        }
    }
}
