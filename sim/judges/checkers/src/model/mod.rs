//! The checkers' model of the cluster. Batches come from the replicas' log files, and committed offsets from
//! their high watermarks.

mod batches;
mod quorum;

use std::ops::Range;

use trial_log::PagedList;
use trial_node::view::{BatchView, BrokerView, MetadataView};
use trial_node::{
    Disk, DiskError, LeaderEpoch, NodeId, Offset, PartitionMap, TopicIdPartition, TopicPartition,
};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{TopicName, Uuid};

pub(crate) use batches::{Appended, Batches, first_difference, same_batch, show};
pub(crate) use quorum::{QuorumChange, QuorumModel};

/// Replica state other than its log.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ReplicaState {
    pub(crate) leader: bool,
    pub(crate) leader_epoch: LeaderEpoch,
    pub(crate) log_start_offset: Offset,
    /// The start of what consumers can read. It is lower than `log_start_offset` if some records are only remote.
    pub(crate) earliest_offset: Offset,
    /// Derived from the log files, not reported by the broker.
    pub(crate) log_end_offset: Offset,
    pub(crate) high_watermark: Offset,
    truncations: u64,
    /// True while the replica is online.
    pub(crate) up: bool,
    /// The log end offset before a power loss, kept until the log catches up. The replica may have
    /// acknowledged and then lost unsynced records up to this offset, but no further.
    pub(crate) before_power_loss: Option<Offset>,
    /// The recovery point at the last power loss.
    pub(crate) flushed_before_power_loss: Offset,
    recovery_point: Offset,
    /// True from the loss of a log file until the replica is opened again. Until then, it reads the open file.
    files_lost: bool,
    /// True once a fault has corrupted data somewhere on the replica's disk.
    may_be_corrupt: bool,
    /// The log end offset before the loss of files, kept until the reopened log catches up.
    pub(crate) before_destruction: Option<Offset>,
}

impl ReplicaState {
    /// Returns true if the replica, which is down, comes back with a log that corruption has cut short at `end`.
    fn is_cut_by_corruption(&self, end: Offset) -> bool {
        let flushed = self.before_power_loss.map_or(self.log_end_offset, |_| self.flushed_before_power_loss);
        self.may_be_corrupt && !self.up && end < flushed
    }

    /// Returns the end of the log that a destroyed file has left, or else the end that the log last had.
    fn surviving_end(&self) -> Offset {
        if self.files_lost && !self.up { Offset::ZERO } else { self.log_end_offset }
    }
}

/// One replica as last seen.
#[derive(Clone, Debug, Default)]
pub(crate) struct Replica {
    pub(crate) head: ReplicaState,
    pub(crate) isr: Vec<NodeId>,
    pub(crate) batches: Batches,
    /// The first offsets that damaged files have left out of the log.
    pub(crate) gap: Option<Range<Offset>>,
    /// The furthest that a log of this partition had reached when the broker gave it up.
    before_removal: Option<Offset>,
    /// True once the replica is in [`ClusterModel::written`].
    is_written: bool,
}

impl Replica {
    fn awaits_followers(&self) -> bool {
        self.head.leader && self.head.high_watermark < self.head.log_end_offset
    }
}

/// A partition's committed prefix: everything below the highest high watermark any replica has reported.
#[derive(Clone, Debug, Default)]
pub(crate) struct Committed {
    pub(crate) batches: Batches,
    pub(crate) end: Offset,
    /// The end of the prefix as last extended in each leader epoch.
    ends: SortedMap<LeaderEpoch, Offset>,
    /// The parts that `batches` lacks, in order, because the replica that reported them had deleted them before the
    /// run. Each replica deletes its segments by itself, so another may still have them.
    pub(crate) unseen: Vec<Range<Offset>>,
}

impl Committed {
    /// Returns the first batch of `log` in `from..to` that is known to differ, and the committed one.
    pub(crate) fn difference(
        &self,
        log: &Batches,
        mut from: Offset,
        to: Offset,
    ) -> Option<(Option<BatchView>, Option<BatchView>)> {
        for unseen in &self.unseen {
            if let Some(found) = first_difference(log, &self.batches, from, to.min(unseen.start)) {
                return Some(found);
            }
            from = from.max(unseen.end);
        }
        first_difference(log, &self.batches, from, to)
    }

    /// Returns true if no part from `offset` on is unseen.
    pub(crate) fn is_known_from(&self, offset: Offset) -> bool {
        self.unseen.last().is_none_or(|unseen| unseen.end <= offset)
    }

    fn extend(&mut self, log: &Batches, end: Offset, epoch: LeaderEpoch) {
        self.batches.extend_from(log, self.end, end);
        self.end = end;
        self.ends.insert(epoch, end);
    }

    /// The end of the prefix that the leader of `epoch` must have. A leader that learns of its election late
    /// cannot have what its successors have committed since.
    pub(crate) fn end_as_of(&self, epoch: LeaderEpoch) -> Offset {
        self.ends.range(..=epoch).map(|(_, end)| *end).max().unwrap_or(Offset::ZERO).min(self.end)
    }
}

/// The part of a partition's log that predates the run: batches below `end` with a leader epoch no newer than
/// `epoch`. We cannot check whether they were written correctly.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Inherited {
    pub(crate) end: Offset,
    epoch: LeaderEpoch,
}

impl Inherited {
    /// Returns true if the batch predates the run.
    pub(crate) fn has(self, batch: &BatchView) -> bool {
        batch.base_offset < self.end && batch.leader_epoch <= self.epoch
    }
}

/// All replicas of all partitions. Replicas on stopped brokers keep their last known state.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClusterModel {
    slots: PartitionMap<Slot>,
    partitions: Vec<Partition>,
    /// The results of the last [`ClusterModel::update`].
    found: ReplicaUpdate,
    /// The partitions in which each broker has at some time led with uncommitted records. An idle one is not looked at.
    written: SortedMap<NodeId, SortedSet<Slot>>,
    /// The newest partition of each name.
    named: SortedMap<TopicPartition, Slot>,
    /// Brokers started with logs that predate the run.
    pub(crate) began_with_data: bool,
    /// The newest metadata any broker has applied: its offset, digest and partition states.
    decided: (MetadataView, PartitionMap<ControllerState>),
    /// The quorum's highest high watermark. It is ahead of `decided` if a controller halted between answering
    /// and applying its decision.
    committed_metadata: Option<Offset>,
}

/// A partition's state according to the controller.
#[derive(Clone, Debug, Default)]
struct ControllerState {
    /// The offset of the newest metadata that has the partition.
    seen_at: Offset,
    leader_epoch: LeaderEpoch,
    isr: Vec<NodeId>,
    elr: Vec<NodeId>,
}

/// A partition's index in the model. Properties also use it as a cheap key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Slot(u32);

/// A value per partition, indexed by slot.
#[derive(Clone, Debug)]
pub(crate) struct PerSlot<T>(Vec<T>);

impl<T> Default for PerSlot<T> {
    fn default() -> Self {
        PerSlot(Vec::new())
    }
}

impl<T: Default> PerSlot<T> {
    /// Returns the partition's value, creating it if needed.
    #[inline]
    pub(crate) fn of(&mut self, slot: Slot) -> &mut T {
        let index = slot.0 as usize;
        if self.0.len() <= index {
            self.0.resize_with(index + 1, T::default);
        }
        &mut self.0[index]
    }
}

/// A partition's replicas in the order first seen. There are so few that a linear scan beats a map.
#[derive(Clone, Debug, Default)]
pub(crate) struct Replicas(Vec<(NodeId, Replica)>);

impl Replicas {
    fn place(&self, broker: NodeId) -> Option<usize> {
        self.0.iter().position(|(id, _)| *id == broker)
    }

    pub(crate) fn get(&self, broker: NodeId) -> Option<&Replica> {
        self.place(broker).map(|place| &self.0[place].1)
    }

    /// Returns the offset up to which some replica has records that were not destroyed. Records that only a power
    /// failure took count as such.
    pub(crate) fn undestroyed_end(&self) -> Offset {
        let end = |head: &ReplicaState| match head.files_lost || head.before_destruction.is_some() {
            true => head.surviving_end(),
            false => head.log_end_offset.max(head.before_power_loss.unwrap_or(Offset::ZERO)),
        };
        self.0.iter().map(|(_, replica)| end(&replica.head)).max().unwrap_or(Offset::ZERO)
    }

    pub(crate) fn holders(&self) -> impl Iterator<Item = NodeId> {
        self.0.iter().map(|(id, _)| *id)
    }

    /// Lists the brokers that lost the partition's files and have not caught up since.
    pub(crate) fn destroyed(&self) -> impl Iterator<Item = NodeId> {
        self.0.iter().filter(|(_, replica)| replica.head.before_destruction.is_some()).map(|(id, _)| *id)
    }

    fn get_mut(&mut self, broker: NodeId) -> Option<&mut Replica> {
        self.place(broker).map(|place| &mut self.0[place].1)
    }

    /// Returns the index of a broker's replica, creating it if needed.
    fn place_or_new(&mut self, broker: NodeId) -> usize {
        self.place(broker).unwrap_or_else(|| {
            self.0.push((broker, Replica::default()));
            self.0.len() - 1
        })
    }
}

#[derive(Clone, Debug)]
struct Partition {
    id: TopicIdPartition,
    name: TopicPartition,
    replicas: Replicas,
    committed: Committed,
    inherited: Inherited,
    /// Some replica may have been compacted, and others may have fetched from it.
    compacted: bool,
    /// A leader has lacked committed records, so `committed` no longer describes the log.
    diverged: bool,
}

/// The controller's decision to add a follower to an ISR.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Admission {
    pub(crate) slot: Slot,
    pub(crate) replica: NodeId,
    pub(crate) leader_epoch: LeaderEpoch,
}

/// The news in a broker's metadata.
pub(crate) struct Learned<'a> {
    pub admissions: Vec<Admission>,
    /// The partitions that changed, if nothing else did.
    pub only: Option<&'a [TopicIdPartition]>,
}

/// A value per replica of each partition.
#[derive(Clone, Debug)]
pub(crate) struct PerReplica<T>(PerSlot<Vec<T>>);

impl<T> Default for PerReplica<T> {
    fn default() -> Self {
        PerReplica(PerSlot::default())
    }
}

impl<T: Default> PerReplica<T> {
    /// Returns the changed replica's value, creating it if needed.
    #[inline]
    pub(crate) fn of(&mut self, change: &Change<'_>) -> &mut T {
        let replicas = self.0.of(change.slot);
        if replicas.len() <= change.place {
            replicas.resize_with(change.place + 1, T::default);
        }
        &mut replicas[change.place]
    }
}

/// The result of [`ClusterModel::update`], from which a [`Change`] is built.
#[derive(Clone, Debug, Default)]
struct ReplicaUpdate {
    slot: Slot,
    broker: NodeId,
    /// The replica's index within the partition.
    place: usize,
    before: ReplicaState,
    /// The number of the replica's batches that are not new.
    known_batches: usize,
    truncated_to: Option<Offset>,
    inherited_before: Offset,
    lost: bool,
}

/// A bit set of kinds of replica change. Each property subscribes to the kinds it needs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReplicaChanges(u8);

impl ReplicaChanges {
    /// The replica became leader, or now leads in a different epoch.
    pub(crate) const BECAME_LEADER: ReplicaChanges = ReplicaChanges(1);
    /// The replica is the leader and advanced its high watermark; see [`Change::claimed`].
    pub(crate) const HIGH_WATERMARK: ReplicaChanges = ReplicaChanges(2);
    /// The log was appended to or truncated.
    pub(crate) const LOG: ReplicaChanges = ReplicaChanges(4);
    /// The replica is the leader, or its leader epoch changed.
    pub(crate) const LEADERSHIP: ReplicaChanges = ReplicaChanges(8);
    /// Any change, including kinds not listed above.
    pub(crate) const ALL: ReplicaChanges = ReplicaChanges(31);
    /// Number of possible sets.
    pub(crate) const SETS: usize = 32;

    /// Returns the set with the given index, which must be below [`ReplicaChanges::SETS`].
    pub(crate) fn nth(number: usize) -> ReplicaChanges {
        ReplicaChanges(number as u8)
    }

    /// The set's index in a dispatch table.
    pub(crate) fn number(self) -> usize {
        usize::from(self.0)
    }

    /// Returns true if the two sets overlap.
    pub(crate) fn intersects(self, change_kinds: ReplicaChanges) -> bool {
        self.0 & change_kinds.0 != 0
    }
}

/// A change to one replica.
#[derive(Debug)]
pub(crate) struct Change<'a> {
    /// The partition.
    pub(crate) slot: Slot,
    /// The replica's index within the partition.
    place: usize,
    /// The partition's name, for violation messages.
    pub(crate) name: &'a TopicPartition,
    pub(crate) broker: NodeId,
    pub(crate) before: &'a ReplicaState,
    pub(crate) now: &'a Replica,
    /// Newly appended batches.
    pub(crate) appended: Appended<'a>,
    /// If the log was truncated, the end of the unchanged prefix.
    pub(crate) truncated_to: Option<Offset>,
    /// The committed prefix before this change.
    pub(crate) committed: &'a Committed,
    /// The data known to predate the run.
    pub(crate) inherited: Inherited,
    /// The value of `inherited.end` before this change.
    pub(crate) inherited_before: Offset,
    /// True if the partition may have been compacted. Replicas then rewrite batches independently, so only
    /// records can be compared.
    pub(crate) compacted: bool,
    /// True if an earlier leader already lacked committed records.
    pub(crate) diverged: bool,
    /// True if the log directory failed in this step. `now` is then the state at the time of the failure.
    pub(crate) lost: bool,
}

impl Change<'_> {
    /// Classifies the change.
    pub(crate) fn change_kinds(&self) -> ReplicaChanges {
        let before = self.before;
        let now = &self.now.head;
        let other_epoch = before.leader_epoch != now.leader_epoch;
        let kinds = [
            (ReplicaChanges::BECAME_LEADER, now.leader && (!before.leader || other_epoch)),
            (ReplicaChanges::HIGH_WATERMARK, self.claimed().is_some()),
            (ReplicaChanges::LOG, !self.appended.is_empty() || self.truncated_to.is_some()),
            (ReplicaChanges::LEADERSHIP, now.leader || other_epoch),
        ];
        let not_new = kinds.iter().filter(|(_, is_new)| !is_new);
        ReplicaChanges(not_new.fold(ReplicaChanges::ALL.0, |change_kinds, (kind, _)| change_kinds & !kind.0))
    }

    /// Returns the new high watermark if the replica is the leader and just advanced it.
    pub(crate) fn claimed(&self) -> Option<Offset> {
        let head = &self.now.head;
        (head.leader && head.high_watermark > self.before.high_watermark).then_some(head.high_watermark)
    }

    /// Returns the new end of the committed prefix if this replica's high watermark extends it.
    pub(crate) fn newly_committed(&self) -> Option<Offset> {
        let head = &self.now.head;
        // A high watermark past the replica's own log end is a bug and commits nothing beyond that end.
        Some(head.high_watermark.min(head.log_end_offset)).filter(|claimed| *claimed > self.committed.end)
    }

    /// Describes [`Change::claimed`] for a violation message.
    pub(crate) fn claim(&self) -> String {
        let (Change { broker, name, before, now, .. }, epoch) = (self, self.now.head.leader_epoch);
        let from = before.high_watermark;
        let to = now.head.high_watermark;
        format!(
            "broker {broker} leads {name} in epoch {epoch} and moved its high watermark from {from} to {to}"
        )
    }
}

impl ClusterModel {
    /// Refreshes a replica from its broker, or returns false if it no longer exists. [`ClusterModel::change`]
    /// then returns the difference.
    pub(crate) fn update(
        &mut self,
        broker: &dyn BrokerView,
        disk: &mut dyn Disk,
        tp: TopicIdPartition,
    ) -> Result<bool, DiskError> {
        let node = broker.node_id();
        let there = broker.replica(tp);
        let lost = there.is_none();
        let Some(view) = there.or_else(|| broker.lost_replica(tp)) else {
            // A removed replica (deleted topic) need not keep any data. Remember its offsets anyway: the
            // leader may not have seen the deletion and may still count on it.
            let partition = self.slots.get(&tp).map(|slot| &mut self.partitions[slot.0 as usize]);
            if let Some(replica) = partition.and_then(|partition| partition.replicas.get_mut(node)) {
                replica.before_removal = replica.before_removal.max(Some(replica.head.log_end_offset));
                replica.head = ReplicaState { leader: false, up: false, ..replica.head };
                replica.batches = Batches::default();
            }
            return Ok(false);
        };

        let slot = self.slot_or_new(tp, view.topic);
        let Partition { replicas, committed, inherited, compacted, .. } =
            &mut self.partitions[slot.0 as usize];
        *compacted |= view.compacted;
        let known = replicas.0.len();
        let place = replicas.place_or_new(node);
        let is_new = replicas.0.len() > known;
        let replica = &mut replicas.0[place].1;

        let found = &mut self.found;
        found.before = replica.head;
        let before = &found.before;
        found.known_batches = replica.batches.0.len();
        let truncated_to = if !before.up
            || view.truncations != before.truncations
            || view.log_end_offset < before.log_end_offset
        {
            let mut fresh = PagedList::new(disk.swap());
            broker.batches(disk, tp, view.log_start_offset, &mut |b| fresh.push(b))?;
            // A log that starts over at its own end loses no offset, but all that it knew of producers.
            let start = view.log_start_offset;
            let started_over = before.up && before.log_start_offset < start && start == before.log_end_offset;
            let (known, cut) = replica.batches.replace(start, *compacted, fresh);
            found.known_batches = known;
            let may_have_gap = before.may_be_corrupt || before.files_lost || replica.gap.is_some();
            if may_have_gap && !*compacted {
                replica.gap = replica.batches.first_gap(start..view.log_end_offset);
            }
            cut.or(started_over.then_some(start))
        } else {
            if view.log_end_offset > before.log_end_offset {
                broker.batches(disk, tp, before.log_end_offset, &mut |b| replica.batches.0.push(b))?;
            }
            None
        };

        if replica.isr != view.isr {
            replica.isr = view.isr.to_vec();
        }
        let log_end_offset = replica.batches.end(view.log_start_offset);
        let files_lost = before.files_lost && before.up;
        replica.head = ReplicaState {
            files_lost,
            may_be_corrupt: before.may_be_corrupt,
            before_destruction: match files_lost {
                true => Some(log_end_offset),
                false if before.is_cut_by_corruption(log_end_offset) => Some(before.log_end_offset),
                false => before.before_destruction.filter(|had| log_end_offset < *had),
            },
            leader: view.leader,
            leader_epoch: view.leader_epoch,
            log_start_offset: view.log_start_offset,
            earliest_offset: view.earliest_offset(),
            log_end_offset,
            high_watermark: view.high_watermark,
            truncations: view.truncations,
            up: true,
            recovery_point: view.recovery_point,
            flushed_before_power_loss: before.flushed_before_power_loss,
            before_power_loss: before.before_power_loss.filter(|had| log_end_offset < *had),
        };

        if !replica.is_written && replica.awaits_followers() {
            replica.is_written = true;
            self.written.entry(node).or_default().insert(slot);
        }

        found.slot = slot;
        found.broker = node;
        found.place = place;
        found.truncated_to = truncated_to;
        found.inherited_before = inherited.end;
        found.lost = lost;

        // Ignore a replica that first appears after the others have committed new records.
        if self.began_with_data
            && is_new
            && committed.end <= inherited.end
            && let Some(last) = replica.batches.0.last()
        {
            inherited.end = inherited.end.max(log_end_offset);
            inherited.epoch = inherited.epoch.max(last.leader_epoch);
        }
        Ok(true)
    }

    pub(crate) fn slot(&self, tp: TopicIdPartition) -> Option<Slot> {
        self.slots.get(&tp).copied()
    }

    pub(crate) fn slots(&self) -> impl Iterator<Item = Slot> + use<> {
        (0..self.partitions.len() as u32).map(Slot)
    }

    /// Finds the partition that a request means. It has either the topic's name or its id.
    pub(crate) fn addressed(&self, topic: &TopicName, topic_id: Uuid, partition: i32) -> Option<Slot> {
        if topic.is_empty() {
            return self.slot(TopicIdPartition { topic_id, partition });
        }
        self.named.get(&TopicPartition { topic: topic.clone(), partition }).copied()
    }

    /// Returns false once the partition's topic has been deleted.
    pub(crate) fn exists(&self, slot: Slot) -> bool {
        self.decided.1.contains_key(&self.partitions[slot.0 as usize].id)
    }

    /// Returns the running leader, unless some replica knows of a later epoch.
    pub(crate) fn leader(&self, slot: Slot) -> Option<&Replica> {
        let replicas = self.replicas(slot).0.iter().map(|(_, replica)| replica);
        replicas.max_by_key(|it| (it.head.leader_epoch, it.head.leader)).filter(|it| it.head.leader)
    }

    pub(crate) fn name_of(&self, id: TopicIdPartition) -> Option<&TopicPartition> {
        self.slot(id).map(|slot| &self.partitions[slot.0 as usize].name)
    }

    /// Returns the id of the newest partition with this name.
    pub(crate) fn id_of(&self, name: &TopicPartition) -> Option<TopicIdPartition> {
        self.named.get(name).map(|slot| self.partitions[slot.0 as usize].id)
    }

    pub(crate) fn batches_of(&self, id: TopicIdPartition, broker: NodeId) -> Option<&Batches> {
        self.replicas(self.slot(id)?).get(broker).map(|replica| &replica.batches)
    }

    /// Lists the partitions that a broker leads and has not committed to their end.
    pub(crate) fn awaiting_followers(&self, broker: NodeId) -> impl Iterator<Item = TopicIdPartition> {
        let written =
            self.written.get(&broker).into_iter().flatten().map(|slot| &self.partitions[slot.0 as usize]);
        written.filter(move |p| p.replicas.get(broker).is_some_and(Replica::awaits_followers)).map(|p| p.id)
    }

    fn slot_or_new(&mut self, tp: TopicIdPartition, topic: &TopicName) -> Slot {
        if let Some(slot) = self.slots.get(&tp) {
            return *slot;
        }

        let slot = Slot(self.partitions.len() as u32);
        self.slots.insert(tp, slot);
        let name = TopicPartition { topic: topic.clone(), partition: tp.partition };
        self.named.insert(name.clone(), slot);
        self.partitions.push(Partition {
            id: tp,
            name,
            replicas: Replicas::default(),
            committed: Committed::default(),
            inherited: Inherited::default(),
            compacted: false,
            diverged: false,
        });

        slot
    }

    /// Returns the change found by the last [`ClusterModel::update`].
    pub(crate) fn change(&self) -> Change<'_> {
        let found = &self.found;
        let partition = &self.partitions[found.slot.0 as usize];
        let now = &partition.replicas.0[found.place].1;
        Change {
            slot: found.slot,
            place: found.place,
            name: &partition.name,
            broker: found.broker,
            before: &found.before,
            now,
            appended: Appended { log: &now.batches, known: found.known_batches },
            truncated_to: found.truncated_to,
            committed: &partition.committed,
            inherited: partition.inherited,
            inherited_before: found.inherited_before,
            compacted: partition.compacted,
            diverged: partition.diverged,
            lost: found.lost,
        }
    }

    /// Marks the last updated replica as offline because its log directory failed. Any move of its log start
    /// is checked when the directory returns, since it may not have persisted.
    pub(crate) fn lost(&mut self) {
        let found = &self.found;
        let Partition { replicas, .. } = &mut self.partitions[found.slot.0 as usize];
        let replica = &mut replicas.0[found.place].1;
        let ReplicaState { log_start_offset, earliest_offset, .. } = found.before;
        replica.head =
            ReplicaState { leader: false, up: false, log_start_offset, earliest_offset, ..replica.head };
        replica.batches = Batches::default();
    }

    /// Extends the committed prefix to `claimed`, as [reported](Change::newly_committed) by the last updated
    /// replica. Call this after the properties have checked the change.
    pub(crate) fn commit(&mut self, claimed: Offset) {
        let Partition { replicas, committed, .. } = &mut self.partitions[self.found.slot.0 as usize];
        let replica = &replicas.0[self.found.place].1;
        let unseen = committed.end..replica.head.log_start_offset.min(claimed);
        if self.began_with_data && !unseen.is_empty() {
            committed.unseen.push(unseen);
        }
        committed.extend(&replica.batches, claimed, replica.head.leader_epoch);
    }

    pub(crate) fn down(&mut self, node: NodeId, lost_power: bool) {
        for replica in self.partitions.iter_mut().filter_map(|p| p.replicas.get_mut(node)) {
            replica.head.up = false;
            replica.head.leader = false;
            if lost_power {
                replica.head.flushed_before_power_loss = replica.head.recovery_point;
                replica.head.before_power_loss =
                    replica.head.before_power_loss.max(Some(replica.head.log_end_offset));
            }
        }
    }

    /// Records that data on a broker's disk is corrupt. Recovery shows which logs that hit.
    pub(crate) fn corrupt(&mut self, node: NodeId) {
        for replica in self.partitions.iter_mut().filter_map(|p| p.replicas.get_mut(node)) {
            replica.head.may_be_corrupt = true;
        }
    }

    /// Records that a log file of a broker's replica is gone.
    pub(crate) fn destroy(&mut self, node: NodeId, tp: &TopicPartition) {
        let partition = self.named.get(tp).map(|slot| &mut self.partitions[slot.0 as usize]);
        if let Some(Replica { head, .. }) = partition.and_then(|partition| partition.replicas.get_mut(node)) {
            head.files_lost = true;
            head.before_destruction = head.before_destruction.max(Some(head.log_end_offset));
        }
    }

    /// Returns true if files of the partition were destroyed, and no replica has a record left.
    pub(crate) fn is_destroyed(&self, tp: &TopicPartition) -> bool {
        self.named.get(tp).map(|slot| self.replicas(*slot)).is_some_and(|replicas| {
            replicas.destroyed().next().is_some()
                && replicas.0.iter().all(|(_, replica)| replica.head.surviving_end() == Offset::ZERO)
        })
    }

    /// Returns true if a broker's replica differs from the committed log at an offset that some replica has deleted.
    pub(crate) fn has_diverged(&self, node: NodeId, tp: &TopicPartition) -> bool {
        let Some(slot) = self.named.get(tp) else { return false };
        let Partition { replicas, committed, .. } = &self.partitions[slot.0 as usize];

        let deleted_to = replicas.0.iter().map(|(_, it)| it.head.earliest_offset).max().unwrap_or_default();
        let mut own =
            replicas.get(node).into_iter().flat_map(|it| it.batches.range(Offset::ZERO, deleted_to));
        own.any(|own| {
            let mut there = committed.batches.range(own.base_offset, own.last_offset + 1);
            there.any(|batch| batch.leader_epoch != own.leader_epoch)
        })
    }

    /// Adopts the ISRs in a broker's metadata and returns the followers that joined one. Returns `None` unless
    /// the metadata is the newest seen so far and has changed.
    pub(crate) fn learn<'a>(&mut self, broker: &'a dyn BrokerView) -> Option<Learned<'a>> {
        self.committed_metadata = self.committed_metadata.max(broker.quorum().high_watermark);
        let view = broker.metadata();
        let (known, decided) = &mut self.decided;
        if view.offset <= known.offset {
            return None;
        }
        let before = Some(std::mem::replace(known, view).digest).filter(|digest| *digest != view.digest)?;

        let only = broker.partitions_changed_since(before);
        let mut admissions = Vec::new();
        broker.partitions_among(only, &mut |p| {
            let leader_epoch = p.leader_epoch;
            if !decided.contains_key(&p.id) {
                decided.insert(p.id, ControllerState { isr: p.isr.to_vec(), ..Default::default() });
            }
            let state = decided.get_mut(&p.id).expect("it was just added");
            if state.isr != p.isr {
                if let Some(&slot) = self.slots.get(&p.id) {
                    let joined = p.isr.iter().filter(|id| **id != p.leader && !state.isr.contains(id));
                    admissions.extend(joined.map(|&replica| Admission { slot, replica, leader_epoch }));
                }
                state.isr = p.isr.to_vec();
            }

            (state.leader_epoch, state.seen_at) = (leader_epoch, view.offset);
            // Kafka can list a former replica as eligible, but elects only current ones.
            state.elr.clear();
            state.elr.extend(p.elr.iter().filter(|id| p.replicas.contains(id)));
        });
        if only.is_none() {
            let deleted = decided.iter().filter(|(_, state)| state.seen_at != view.offset);
            for tp in Vec::from_iter(deleted.map(|(tp, _)| *tp)) {
                decided.remove(&tp);
            }
        }
        Some(Learned { admissions, only })
    }

    /// Records that the last updated replica leads without all committed records.
    pub(crate) fn diverge(&mut self) {
        self.partitions[self.found.slot.0 as usize].diverged = true;
    }

    /// Records that the last updated replica leads a log that starts over below what destroyed files held.
    pub(crate) fn write_off_destroyed(&mut self) {
        for (_, replica) in &mut self.partitions[self.found.slot.0 as usize].replicas.0 {
            replica.head.before_destruction = None;
        }
    }

    /// Returns true if the partition may have been compacted at any time, whatever its policy is now.
    pub(crate) fn was_compacted(&self, slot: Slot) -> bool {
        self.partitions[slot.0 as usize].compacted
    }

    /// Returns a partition's name and committed prefix.
    pub(crate) fn committed(&self, slot: Slot) -> (&TopicPartition, &Committed) {
        let partition = &self.partitions[slot.0 as usize];
        (&partition.name, &partition.committed)
    }

    /// Returns a partition's name and committed prefix, unless it has lost committed records.
    pub(crate) fn intact(&self, slot: Slot) -> Option<(&TopicPartition, &Committed)> {
        let partition = &self.partitions[slot.0 as usize];
        (!partition.diverged).then_some((&partition.name, &partition.committed))
    }

    /// Finds a broker's online replica by name, unless its partition has lost committed records.
    pub(crate) fn intact_replica(
        &self,
        name: &TopicPartition,
        broker: NodeId,
    ) -> Option<(TopicIdPartition, &Replica, &Committed)> {
        let partition = Some(&self.partitions[self.named.get(name)?.0 as usize]).filter(|p| !p.diverged)?;
        let replica = partition.replicas.get(broker).filter(|replica| replica.head.up)?;
        Some((partition.id, replica, &partition.committed))
    }

    /// Records that compaction was switched on for a topic. Returns its partitions that already have committed
    /// records, each with the end of those.
    pub(crate) fn start_compacting(&mut self, topic: &TopicName) -> Vec<(TopicIdPartition, Offset)> {
        let filled =
            self.partitions.iter_mut().filter(|p| p.name.topic == *topic && p.committed.end > Offset::ZERO);
        let start = |partition: &mut Partition| {
            partition.compacted = true;
            (partition.id, partition.committed.end)
        };
        filled.map(start).collect()
    }

    /// Returns the controller's latest ISR known to any broker, if it is current in this epoch. The leader
    /// must honour this ISR even before it is confirmed (KIP-497).
    pub(crate) fn decided_isr(&self, slot: Slot, epoch: LeaderEpoch) -> &[NodeId] {
        self.decided(slot, epoch).map_or(&[], |decided| &decided.isr)
    }

    /// Like `decided_isr`, for the eligible leader replicas (KIP-966).
    pub(crate) fn decided_elr(&self, slot: Slot, epoch: LeaderEpoch) -> &[NodeId] {
        self.decided(slot, epoch).map_or(&[], |decided| &decided.elr)
    }

    fn decided(&self, slot: Slot, epoch: LeaderEpoch) -> Option<&ControllerState> {
        let decided = self.decided.1.get(&self.partitions[slot.0 as usize].id);
        let is_current = self.committed_metadata <= Some(self.decided.0.offset);
        decided.filter(|decided| is_current && decided.leader_epoch == epoch)
    }

    /// Returns the highest high watermark any replica of the partition has reported. For a recreated topic,
    /// uses the newest incarnation.
    pub(crate) fn committed_end(&self, tp: &TopicPartition) -> Option<Offset> {
        self.named.get(tp).map(|slot| self.partitions[slot.0 as usize].committed.end)
    }

    /// Returns the batch that a consumer gets at an offset. Once committed records are lost, only the newest leader
    /// can tell.
    pub(crate) fn readable_batch(&self, tp: &TopicPartition, offset: Offset) -> Option<(Slot, BatchView)> {
        let slot = *self.named.get(tp)?;
        let Partition { replicas, committed, diverged, .. } = &self.partitions[slot.0 as usize];

        let replicas = replicas.0.iter().map(|(_, replica)| replica).filter(|_| *diverged);
        let leader = replicas.max_by_key(|replica| (replica.head.leader_epoch, replica.head.leader));
        let mut logs = leader.map(|leader| &leader.batches).into_iter().chain([&committed.batches]);
        logs.find_map(|log| log.range(offset, offset + 1).next()).map(|batch| (slot, batch))
    }

    /// Returns a replica's log end, formatted for a message, if it lacks records below `claimed`. Records
    /// lost in a power failure are excused: the controller only finds out when the broker re-registers.
    ///
    /// The leader of `epoch` may also count on a log that was moved off the broker and back in later epochs.
    pub(crate) fn falls_short(
        &self,
        slot: Slot,
        member: NodeId,
        claimed: Offset,
        epoch: LeaderEpoch,
    ) -> Option<String> {
        let Some(Replica { head: held, before_removal, gap, .. }) = self.replicas(slot).get(member) else {
            return (!self.began_with_data).then(|| "nothing".to_owned());
        };
        if let Some(gap) = gap.as_ref().filter(|gap| held.log_start_offset < gap.end && gap.start < claimed) {
            return Some(format!("{} and resumes at {}", gap.start, gap.end));
        }

        let removed = before_removal.filter(|_| epoch < held.leader_epoch);
        let holds = Some(held.log_end_offset).max(held.before_power_loss).max(removed) >= Some(claimed);
        (!holds).then(|| held.log_end_offset.to_string())
    }

    pub(crate) fn replicas(&self, slot: Slot) -> &Replicas {
        &self.partitions[slot.0 as usize].replicas
    }
}
