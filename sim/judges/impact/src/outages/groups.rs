//! Routes the client history to the consumer groups that it concerns.
//!
//! A report gives these figures of a consumer group:
//!
//! - Time to join runs from the group's first request for a coordinator until a member has partitions.
//! - End-to-end latency leaves out records sent before the group first had their partition. In the first 15 s of an
//!   undisturbed group, a partition that moves to another member starts anew. Later rebalances count in full.
//! - Lag is the distance from the consumers' positions to the last acknowledged offsets. Transactions count once they
//!   commit. It is lower than the lag of `kafka-consumer-groups`, which starts from the committed offsets.

use std::ops::Range;

use trial_node::{
    ClientEvent, GroupEvent, Offset, Span, Time, TopicPartition, TransactionEvent, TransactionOutcome,
};
use trial_scenarios::Scenario;
use trial_scenarios::plan::{ClientNumbers, topic_name};
use trial_sorted::SortedMap;
use trial_wire::TopicName;
use trial_world::HostId;

use super::group::{Group, MemberSettings, STALL_MIN};
use super::grown;
use super::period::Period;
use crate::load::LoadFigures;

/// A transaction and the offsets that it wrote. They add to the lag once it commits.
#[derive(Clone, Debug)]
pub(super) struct Transaction {
    pub host: HostId,
    pub period: Period,
    pub written: SortedMap<TopicPartition, Range<Offset>>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Groups {
    pub all: Vec<Group>,
    /// The transactions that were open for long enough to stall a group.
    pub long_transactions: Vec<Transaction>,
    open_transactions: SortedMap<HostId, Transaction>,
    by_consumer: SortedMap<u32, (usize, MemberSettings)>,
    by_name: SortedMap<String, usize>,
    by_host: Vec<Option<usize>>,
    by_topic: SortedMap<TopicName, Vec<usize>>,
}

impl Groups {
    pub fn new(scenario: &Scenario) -> Groups {
        let mut groups = Groups::default();
        let workloads = scenario.workloads.iter().map(|workload| workload.get_ref());
        for (workload, numbers) in workloads.zip(ClientNumbers::of(scenario).0) {
            // Clients that read only as part of their own transactions do not try to keep up.
            let role =
                workload.consumer().filter(|role| role.group.is_some() || workload.producer().is_none());
            let Some(role) = role.filter(|_| workload.is_enabled()) else { continue };
            let topics =
                workload.pipeline().map_or_else(|| workload.topics(), |pipeline| vec![pipeline.from]);
            let index = groups.find_or_add(role.group, &topics);
            groups.all[index].reads_committed |= role.reads_committed();

            let session_ms = role.config.get("session.timeout.ms").and_then(|ms| ms.text().parse().ok());
            let settings = MemberSettings {
                processing_time: workload.processing_time(),
                session_timeout: session_ms.map(|ms| Span::from_millis(1).times(ms)),
                is_static: role.instance_id().is_some(),
                assigns_in_group: role.assigns && role.group.is_some(),
                stop: workload.lifetime().stop.map(|stop| Time::ZERO + stop),
            };
            groups.by_consumer.extend(
                (0..workload.clients()).map(|client| (numbers.consumer + client, (index, settings.clone()))),
            );
            for topic in topics {
                let readers = groups.by_topic.entry(topic_name(topic)).or_default();
                readers.extend((!readers.contains(&index)).then_some(index));
            }
        }
        groups
    }

    fn find_or_add(&mut self, id: Option<&str>, topics: &[&str]) -> usize {
        let name = id.map_or_else(
            || format!("consumers of {}", topics.join(", ")),
            trial_run_record::GroupFigures::name_of,
        );
        let name = match self.by_name.get(&name) {
            Some(index) if id.is_some() => return *index,
            Some(_) => format!("{name} ({})", self.all.len() + 1),
            None => name,
        };
        self.by_name.entry(name.clone()).or_insert(self.all.len());
        self.all.push(Group::new(name, id.map(str::to_owned)));
        self.all.len() - 1
    }

    pub fn of_host(&mut self, host: HostId) -> Option<&mut Group> {
        Some(&mut self.all[(*self.by_host.get(host.0 as usize)?)?])
    }

    pub fn event(&mut self, at: Time, host: HostId, event: &ClientEvent, load: &mut LoadFigures) {
        match (event, self.of_host(host)) {
            (ClientEvent::Polled { tp, records, .. }, Some(group)) => {
                group.polled(at, host, tp, records, load)
            }
            (ClientEvent::Polled { records, .. }, None) => {
                for record in records {
                    if let Some(intended) = record.id.and_then(|id| load.intended(id)) {
                        load.delivered(at.since(intended));
                    }
                }
            }
            (ClientEvent::PositionReset { tp, to, .. }, Some(group)) => group.positioned(at, host, tp, *to),
            (ClientEvent::Group(GroupEvent::Assigned { partitions, epoch: 0.., .. }), Some(group)) => {
                group.assigned(at, host, partitions)
            }
            (ClientEvent::Group(GroupEvent::Lost { .. }), Some(group)) => group.lost(at, host),

            (ClientEvent::ClientStarted { consumers: true, first, .. }, _) => {
                if let Some((index, settings)) = self.by_consumer.get(first).cloned() {
                    *grown(&mut self.by_host, host.0 as usize) = Some(index);
                    self.all[index].members.entry(host).or_default().settings = settings;
                }
            }

            (ClientEvent::SendAcked { sequences, tp, base_offset, .. }, _)
                if *base_offset != Offset::UNKNOWN =>
            {
                let end = *base_offset + sequences.len() as i64;
                let offsets = *base_offset..end;
                match self.open_transactions.get_mut(&host) {
                    Some(open) => open.written.entry(tp.clone()).or_insert(offsets).end = end,
                    None => self.written(at, tp, &offsets),
                }
            }
            (ClientEvent::Transaction(TransactionEvent::Begun { .. }), _) => {
                self.end_transaction(at, host, false);
                let period = Period::new(at, Time::MAX);
                self.open_transactions.insert(host, Transaction { host, period, written: SortedMap::new() });
            }
            (ClientEvent::Transaction(TransactionEvent::Ended { outcome, .. }), _) => {
                self.end_transaction(at, host, *outcome == TransactionOutcome::Committed);
            }
            _ => {}
        }
    }

    pub fn finish(&mut self, end: Time) {
        self.long_transactions.extend(std::mem::take(&mut self.open_transactions).into_values());
        for group in &mut self.all {
            group.finish(end);
        }
    }

    fn written(&mut self, at: Time, tp: &TopicPartition, offsets: &Range<Offset>) {
        for index in self.by_topic.get(&tp.topic).into_iter().flatten() {
            self.all[*index].written(at, tp, offsets.start, offsets.end);
        }
    }

    fn end_transaction(&mut self, at: Time, host: HostId, committed: bool) {
        let Some(mut transaction) = self.open_transactions.remove(&host) else { return };
        if committed {
            for (tp, offsets) in &transaction.written {
                self.written(at, tp, offsets);
            }
        }
        transaction.period.to = at;
        if transaction.period.length() > STALL_MIN {
            self.long_transactions.push(transaction);
        }
    }
}
