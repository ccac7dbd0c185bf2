//! Records the changes in groups, committed offsets and transactions.
//!
//! A coordinator lists all of its entries after every change, so an unchanged offset must not allocate.

use crate::{Fact, Group, HostIndex, PartitionIndex, Protocol, Transaction};
use trial_node::view::{BrokerView, CoordinatorEntry, CoordinatorKind};
use trial_node::{LeaderEpoch, Offset, Time, TopicIdPartition};
use trial_sorted::SortedMap;

use super::Recorder;

/// The state as last recorded.
#[derive(Clone, Default)]
pub(super) struct Known {
    /// The leader epoch of each partition's newest coordinator, and the offset that it has applied.
    progress: SortedMap<TopicIdPartition, (LeaderEpoch, Offset)>,
    groups: SortedMap<String, (HostIndex, Group)>,
    /// By the coordinator's partition.
    committed: SortedMap<TopicIdPartition, GroupOffsets>,
    transactions: SortedMap<String, (HostIndex, Transaction)>,
}

type GroupOffsets = SortedMap<String, SortedMap<PartitionIndex, KnownOffset>>;

#[derive(Clone)]
struct KnownOffset {
    offset: Offset,
    /// True if the listing that is under way has had it.
    is_listed: bool,
}

impl Recorder {
    pub(super) fn coordinator(
        &mut self,
        at: Time,
        host: HostIndex,
        broker: &dyn BrokerView,
        id: TopicIdPartition,
    ) {
        let Some(view) = broker.coordinator(id) else { return };
        let known = self.coordinators.progress.entry(id).or_default();
        if view.leader_epoch < known.0 {
            return;
        }
        let now = (view.leader_epoch, view.applied);
        let has_replayed = std::mem::replace(known, now) != now;
        match view.kind {
            // A classic group starts to rebalance without writing a record.
            CoordinatorKind::Group => self.groups(at, host, broker, id),
            CoordinatorKind::Transaction if has_replayed => self.transactions(at, host, broker, id),
            CoordinatorKind::Transaction | CoordinatorKind::Share => {}
        }
    }

    fn groups(&mut self, at: Time, host: HostIndex, broker: &dyn BrokerView, id: TopicIdPartition) {
        let mut committed = std::mem::take(self.coordinators.committed.entry(id).or_default());

        // Only the entry after a group shows that it is a streams group.
        let mut held: Option<Group> = None;
        broker.coordinator_entries(id, &mut |entry| {
            if let Some(mut group) = held.take() {
                if matches!(entry, CoordinatorEntry::StreamsMember { .. }) {
                    group.protocol = Protocol::Streams;
                }
                self.group(at, host, group);
            }
            held = self.group_entry(at, host, entry, &mut committed);
        });
        if let Some(group) = held {
            self.group(at, host, group);
        }

        for (group, offsets) in committed.iter_mut() {
            offsets.retain(|partition, known| {
                if !known.is_listed {
                    self.push(at, host, Fact::OffsetGone(*partition, group.clone()));
                }
                std::mem::take(&mut known.is_listed)
            });
        }
        self.coordinators.committed.insert(id, committed);
    }

    fn group(&mut self, at: Time, host: HostIndex, mut group: Group) {
        let known = &mut self.coordinators.groups;
        let was_streams = known.get(&group.name).is_some_and(|(_, it)| it.protocol == Protocol::Streams);
        if was_streams && group.members == 0 && group.protocol == Protocol::Consumer {
            group.protocol = Protocol::Streams;
        }

        let now = (host, group);
        if is_news(known, &now.1.name, &now) {
            self.push(at, host, Fact::Group(Box::new(now.1)));
        }
    }

    /// Records an offset, or returns a group.
    fn group_entry(
        &mut self,
        at: Time,
        host: HostIndex,
        entry: CoordinatorEntry<'_>,
        committed: &mut GroupOffsets,
    ) -> Option<Group> {
        match entry {
            CoordinatorEntry::Offset { group, topic, partition, offset, .. } => {
                let partition = self.partition_of(topic, partition);
                match committed.get_mut(group).and_then(|offsets| offsets.get_mut(&partition)) {
                    Some(known) if known.offset == offset => known.is_listed = true,
                    _ => {
                        let known = KnownOffset { offset, is_listed: true };
                        committed.entry(group.to_owned()).or_default().insert(partition, known);
                        self.push(at, host, Fact::Committed(partition, group.to_owned(), offset));
                    }
                }
                None
            }
            CoordinatorEntry::Group { group, classic, epoch, members, rebalancing } => {
                let protocol = if classic { Protocol::Classic } else { Protocol::Consumer };
                Some(Group { name: group.to_owned(), protocol, epoch, members, rebalancing })
            }
            CoordinatorEntry::ShareGroup { group, epoch, assignment_epoch, members } => {
                let rebalancing = members > 0 && epoch > assignment_epoch;
                Some(Group { name: group.to_owned(), protocol: Protocol::Share, epoch, members, rebalancing })
            }
            _ => None,
        }
    }

    fn transactions(&mut self, at: Time, host: HostIndex, broker: &dyn BrokerView, id: TopicIdPartition) {
        let mut transactions: Vec<Transaction> = Vec::new();
        broker.coordinator_entries(id, &mut |entry| match entry {
            CoordinatorEntry::Transaction {
                transactional_id,
                producer_id,
                producer_epoch,
                state,
                partitions,
                ..
            } => {
                transactions.push(Transaction {
                    id: transactional_id.to_owned(),
                    producer: (producer_id, producer_epoch),
                    state: format!("{state:?}"),
                    partitions: Vec::with_capacity(partitions),
                });
            }
            CoordinatorEntry::TransactionPartition { transactional_id, topic, partition } => {
                if let Some(open) = transactions.iter_mut().rfind(|open| open.id == transactional_id) {
                    open.partitions.push(self.partition_of(topic, partition));
                }
            }
            _ => {}
        });

        for now in transactions.into_iter().map(|transaction| (host, transaction)) {
            let (_, Transaction { id, .. }) = &now;
            if is_news(&mut self.coordinators.transactions, id, &now) {
                let (_, transaction) = now;
                self.push(at, host, Fact::Transaction(Box::new(transaction)));
            }
        }
    }
}

/// Stores a value. Returns true if it differs from the one before.
fn is_news<V: Clone + PartialEq>(known: &mut SortedMap<String, V>, key: &str, value: &V) -> bool {
    match known.get_mut(key) {
        Some(before) if before == value => return false,
        Some(before) => before.clone_from(value),
        None => _ = known.insert(key.to_owned(), value.clone()),
    }
    true
}
