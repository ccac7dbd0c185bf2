//! Checks that each coordinator's state matches a replay of its log.

use std::hash::{Hash, Hasher};

use trial_coordinator::group::{GroupConfig, GroupCoordinator};
use trial_coordinator::share::{ShareCoordinator, ShareCoordinatorConfig};
use trial_coordinator::transaction::{TransactionConfig, TransactionCoordinator};
use trial_coordinator::{Coordinator, LogRecord, Marker};
use trial_node::view::{BrokerView, CoordinatorEntry, CoordinatorKind, CoordinatorView, LogRecordView};
use trial_node::{Disk, DiskError, LeaderEpoch, NodeId, Offset, ProducerId, Time, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::ControlType;

use crate::violation::Findings;
use crate::{Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::CoordinatorReplay,
    about: "A group or transaction coordinator's offsets, groups, members and transactions match a full \
            replay of its log, so its successor starts with the same state.",
    source: "Kafka documentation, Group coordinator; KIP-98",
};

/// A second coordinator, built only by replaying the log.
#[derive(Clone, Debug)]
#[allow(clippy::large_enum_variant, reason = "there are few, and they live as long as the run")]
enum ReplayedCoordinator {
    Group(GroupCoordinator),
    Transaction(TransactionCoordinator),
    Share(ShareCoordinator),
}

#[derive(Clone, Debug)]
struct Shadow {
    leader_epoch: LeaderEpoch,
    read_to: Offset,
    fresh: ReplayedCoordinator,
}

/// Keeps a shadow copy of every coordinator by replaying its log.
#[derive(Clone, Default)]
pub(crate) struct CoordinatorReplay {
    shadows: SortedMap<(NodeId, TopicIdPartition), Shadow>,
    /// Buffers for the live state and the replayed one.
    images: [Image; 2],
}

/// All the bytes of some entries. An entry is only lent for one call, and this compares exactly without formatting it.
#[derive(Clone, Default)]
struct Image(Vec<u8>);

impl Hasher for Image {
    fn write(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }

    fn finish(&self) -> u64 {
        self.0.len() as u64
    }
}

impl CoordinatorReplay {
    /// Checks a coordinator that was loaded, changed or unloaded.
    pub(crate) fn changed(
        &mut self,
        at: Time,
        broker: &dyn BrokerView,
        disk: &mut dyn Disk,
        tp: TopicIdPartition,
        out: &mut Findings,
    ) -> Result<(), DiskError> {
        let key = (broker.node_id(), tp);
        let Some(view) = broker.coordinator(tp) else {
            self.shadows.remove(&key);
            return Ok(());
        };

        let known = self.shadows.remove(&key).filter(|shadow| shadow.leader_epoch == view.leader_epoch);
        if known.is_none() {
            check_loaded(at, broker, disk, tp, view, out)?;
        }
        let mut shadow = known.unwrap_or_else(|| Shadow {
            leader_epoch: view.leader_epoch,
            read_to: Offset::ZERO,
            fresh: match view.kind {
                CoordinatorKind::Group => {
                    ReplayedCoordinator::Group(GroupCoordinator::new(GroupConfig::default()))
                }
                CoordinatorKind::Transaction => ReplayedCoordinator::Transaction(
                    TransactionCoordinator::new(TransactionConfig::default()),
                ),
                CoordinatorKind::Share => {
                    ReplayedCoordinator::Share(ShareCoordinator::new(ShareCoordinatorConfig::default()))
                }
            },
        });

        let from = shadow.read_to;
        let to = view.applied;
        if from < to {
            broker.records(disk, tp, from, &mut |record| {
                if (from..to).contains(&record.offset) {
                    shadow.fresh.read(record);
                }
            })?;
            shadow.read_to = to;
        }

        let [live, replayed] = &mut self.images;
        live.0.clear();
        replayed.0.clear();
        broker.coordinator_entries(tp, &mut |entry| logged(entry).hash(live));
        shadow.fresh.entries(&mut |entry| logged(entry).hash(replayed));

        if live.0 != replayed.0 {
            let (mut live, mut replayed) = (Vec::new(), Vec::new());
            broker.coordinator_entries(tp, &mut |entry| live.push(show(entry)));
            shadow.fresh.entries(&mut |entry| replayed.push(show(entry)));
            let only = |these: &[String], those: &[String]| {
                let list: Vec<&str> =
                    these.iter().filter(|e| !those.contains(e)).map(String::as_str).take(3).collect();
                if list.is_empty() { "nothing".to_owned() } else { list.join("; ") }
            };
            out.report(
                at,
                vec![
                    format!(
                        "the {:?} coordinator of partition {} on broker {} does not match its log up to \
                         offset {to}",
                        view.kind,
                        tp.partition,
                        broker.node_id()
                    ),
                    format!("only in the coordinator: {}", only(&live, &replayed)),
                    format!("only in the log: {}", only(&replayed, &live)),
                ],
            );
        }

        self.shadows.insert(key, shadow);
        Ok(())
    }

    /// Drops the shadows of a broker that stopped.
    pub(crate) fn down(&mut self, node: NodeId) {
        self.shadows.retain(|(broker, _), _| *broker != node);
    }
}

/// Checks that a new coordinator has applied all that its predecessors wrote.
fn check_loaded(
    at: Time,
    broker: &dyn BrokerView,
    disk: &mut dyn Disk,
    tp: TopicIdPartition,
    view: CoordinatorView,
    out: &mut Findings,
) -> Result<(), DiskError> {
    let mut end = view.applied;
    broker.batches(disk, tp, view.applied, &mut |batch| {
        if batch.leader_epoch < view.leader_epoch {
            end = batch.last_offset + 1;
        }
    })?;
    if end > view.applied {
        let what = format!(
            "the {:?} coordinator of partition {} on broker {} loaded its log up to offset {} of {end}",
            view.kind,
            tp.partition,
            broker.node_id(),
            view.applied
        );
        out.report(at, vec![what]);
    }
    Ok(())
}

impl ReplayedCoordinator {
    fn read(&mut self, record: LogRecordView<'_>) {
        match self {
            ReplayedCoordinator::Group(coordinator) => read(coordinator, record),
            ReplayedCoordinator::Transaction(coordinator) => read(coordinator, record),
            ReplayedCoordinator::Share(coordinator) => read(coordinator, record),
        }
    }

    fn entries(&self, each: &mut dyn FnMut(CoordinatorEntry<'_>)) {
        match self {
            ReplayedCoordinator::Group(coordinator) => coordinator.entries(each),
            ReplayedCoordinator::Transaction(coordinator) => coordinator.entries(each),
            ReplayedCoordinator::Share(coordinator) => coordinator.entries(each),
        }
    }
}

fn read(coordinator: &mut impl Coordinator, record: LogRecordView<'_>) {
    let producer_id = record.producer_id;
    let producer_epoch = record.producer_epoch;
    let kind = record.key.and_then(|key| ControlType::of_key(key).ok());
    match kind.filter(|_| record.control) {
        Some(kind @ (ControlType::Commit | ControlType::Abort)) => {
            let commit = kind == ControlType::Commit;
            coordinator.replay_marker(Marker { producer_id, producer_epoch, commit });
        }
        Some(_) => {}
        None if record.control => {}
        None => {
            let transaction = (record.transactional && producer_id != ProducerId::NONE)
                .then_some((producer_id, producer_epoch));
            let key = record.key.unwrap_or_default();
            let read = coordinator.replay(LogRecord {
                offset: record.offset,
                transaction,
                key,
                value: record.value,
            });
            // An unreadable record is left out of the replayed state.
            drop(read);
        }
    }
}

/// Drops what a coordinator does not log: that a classic group is in a rebalance.
fn logged(mut entry: CoordinatorEntry<'_>) -> CoordinatorEntry<'_> {
    if let CoordinatorEntry::Group { classic: true, rebalancing, .. } = &mut entry {
        *rebalancing = false;
    }
    entry
}

/// Formats an entry so that two states can be diffed as text.
fn show(entry: CoordinatorEntry<'_>) -> String {
    match entry {
        CoordinatorEntry::Group { group, classic: true, epoch, members, .. } => {
            format!("group {group} in generation {epoch} with {members} members")
        }
        entry => format!("{entry:?}"),
    }
}
