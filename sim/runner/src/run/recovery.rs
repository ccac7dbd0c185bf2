//! Finds what has not recovered yet after the last fault.

use std::collections::{BTreeMap, VecDeque};

use trial_checkers::{ClusterState, Pending, pending};
use trial_node::view::BrokerView;
use trial_node::{NodeId, Offset, Span, Time, TopicPartition, Symptom};
use trial_workloads::{ClientView};
use trial_world::{Engine, HostId};

use super::{DRAIN_STEP, METADATA_PROPAGATION, Run};
use crate::member::Member;

impl<E: Engine<Member>> Run<E> {
    /// Returns the time between two checks for recovery. Each visits every partition, so a very large cluster
    /// is checked less often.
    pub(super) fn drain_step(&self) -> Span {
        let partitions: u64 =
            self.scenario.topics.iter().map(|topic| u64::from(topic.get_ref().partitions)).sum();
        Span(DRAIN_STEP.0 * (partitions / 10_000).max(1))
    }

    /// Returns the current time and the highest metadata offset any broker has applied.
    pub(crate) fn metadata_applied(&self) -> (Time, Offset) {
        let hosts = (0..self.scenario.cluster.servers()).filter_map(|host| self.world.node(HostId(host)));
        let offsets = hosts.filter_map(|member| match member {
            Member::Broker(broker) => Some(broker.metadata().offset),
            Member::Client(_) | Member::Query(_) => None,
        });
        (self.world.now(), offsets.max().unwrap_or(Offset::ZERO))
    }

    /// Lists everything that has not recovered yet. `applied` holds samples from `metadata_applied`, oldest
    /// first.
    pub(crate) fn pending(&self, applied: &mut VecDeque<(Time, Offset)>) -> Vec<Pending> {
        let brokers = self.scenario.cluster.servers();
        applied.push_back(self.metadata_applied());
        while applied.get(1).is_some_and(|(at, _)| *at + METADATA_PROPAGATION <= self.world.now()) {
            applied.pop_front();
        }
        // External clients may reassign partitions too.
        let assignments = match self.outside {
            None => trial_scenarios::operate::assignments(&self.scenario),
            Some(_) => BTreeMap::new(),
        };
        let mut state = ClusterState { metadata_due: applied[0].1, assignments, ..ClusterState::default() };
        let controllers = self.scenario.cluster.nodes..brokers;
        state
            .controllers
            .extend(controllers.map(|host| (NodeId(host as i32 + 1), self.world.name(HostId(host)))));
        let ends = self.ends();
        let mut unfinished = self.unfinished_queries(&ends);
        for host in (0..self.world.host_count() as u32).map(HostId) {
            match self.world.node(host) {
                Some(Member::Broker(broker)) => state.brokers.push(&**broker as &dyn BrokerView),
                Some(Member::Query(_)) => {}
                Some(Member::Client(client)) => {
                    let view = client.view();
                    state.outstanding += view.producers.iter().map(|p| p.outstanding).sum::<u64>();
                    unfinished.extend(unfinished_at(&view));
                    for consumer in &view.consumers {
                        // A member that gave up its partitions to rejoin is behind in none of them.
                        if consumer.epoch.is_some()
                            && matches!(consumer.holdup.request, Some((trial_wire::ApiKey::JoinGroup, _)))
                            && !self.watch.checkers.all_acked_are_read()
                        {
                            let summary =
                                format!("consumer {} is still rejoining its group", consumer.number);
                            unfinished.push(
                                Pending::new(Symptom::ConsumerRejoining, summary).remarking(consumer.holdup),
                            );
                        }
                        for p in consumer
                            .partitions
                            .iter()
                            .filter(|p| !self.watch.checkers.is_deleted(&p.tp.topic))
                        {
                            // The consumer's own end offset is stale if it has stopped fetching.
                            let end =
                                ends.get(&p.tp).map(|(high_watermark, _)| *high_watermark).max(p.end_offset);
                            if p.position.is_none() || p.position < end {
                                let text =
                                    |o: Option<Offset>| o.map_or("nothing".to_owned(), |o| o.to_string());
                                let what = format!(
                                    "read up to {}, the end is {}{}",
                                    text(p.position),
                                    text(end),
                                    consumer.holdup
                                );
                                state.behind.push((consumer.number, p.tp.clone(), what));
                            }
                        }
                    }
                }
                None if host.0 < brokers && self.is_struck(host) => {
                    state.struck.push(NodeId(host.0 as i32 + 1));
                }
                None if host.0 < brokers => {
                    state.down.push((NodeId(host.0 as i32 + 1), self.why_down(host)));
                }
                None if self.is_struck(host) || self.world.is_outside(host) => {}
                None => state.clients_down.push((self.world.name(host).to_owned(), self.why_down(host))),
            }
        }
        let mut pending = pending(&state);
        pending.extend(unfinished);
        pending
    }

    /// The high watermark and log end offset of every partition with a running leader.
    pub(crate) fn ends(&self) -> BTreeMap<TopicPartition, (Offset, Offset)> {
        let mut ends = BTreeMap::new();
        for host in (0..self.scenario.cluster.servers()).map(HostId) {
            let Some(Member::Broker(broker)) = self.world.node(host) else { continue };
            broker.hosted(&mut |p, replica| {
                if replica.leader && replica.leader_epoch == p.leader_epoch {
                    let tp = TopicPartition { topic: p.topic.clone(), partition: p.id.partition };
                    ends.insert(tp, (replica.high_watermark, replica.log_end_offset));
                }
            });
        }
        ends
    }

    /// Explains why a host's process is down.
    pub fn why_down(&self, host: HostId) -> String {
        let halted = self.watch.halted.get(&host);
        halted.map_or("it is down".to_owned(), |(at, why)| format!("{why} (at {at})"))
    }
}

/// Lists a client's unfinished sends, transactions, rebalances and offset commits, and what holds each up.
pub fn unfinished_at(view: &ClientView) -> Vec<Pending> {
    let transactions = view.producers.iter().filter_map(|producer| {
        let (number, holdup) = (producer.number, producer.holdup);
        let Some(transaction) = producer.transaction else {
            return (producer.outstanding > 0).then(|| {
                let summary = format!("producer {number} has unacknowledged records");
                Pending::new(Symptom::ProducerWaiting, summary).remarking(holdup)
            });
        };
        let (id, since) = (transaction.id.number, transaction.since);
        let summary = format!("transaction {id} of producer {number} has been open since {since}");
        Some(Pending::new(Symptom::TransactionOpenAtProducer, summary).remarking(holdup))
    });
    let consumers = view.consumers.iter().filter_map(|consumer| {
        let group = consumer.group.as_ref()?.as_str();
        let (symptom, what) = if consumer.epoch.is_none() {
            (Symptom::ConsumerOutsideGroup, format!("is not a member of group {group}"))
        } else if consumer.revoking {
            (Symptom::ConsumerRevoking, format!("is still revoking partitions in group {group}"))
        } else if consumer.uncommitted {
            (Symptom::OffsetsUncommitted, format!("has uncommitted offsets in group {group}"))
        } else {
            return None;
        };
        Some(Pending::new(symptom, format!("consumer {} {what}", consumer.number)).remarking(consumer.holdup))
    });
    transactions.chain(consumers).collect()
}
