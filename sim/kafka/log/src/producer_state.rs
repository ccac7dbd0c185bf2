//! Tracks the epochs, sequence numbers and open transactions of a log's producers (KIP-98).

mod expiry;
pub(crate) mod inspect;

use std::ops::RangeInclusive;

use bytes::Bytes;
use trial_node::view::OpenTransactionView;
use trial_node::{Disk, DiskError, KafkaFault, Offset, ProducerEpoch, ProducerId, Time};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{Batch, ControlRecord, Header};

use crate::config::LogConfig;
use crate::log::{AppendError, AppendOrigin, ProducerDescription};
use crate::txn_index::AbortedTxn;
use crate::verification::{FirstWrite, VerificationGuard, Verifications};
use crate::{producer_snapshot, whole_file};

/// The number of batches cached per producer, which matches its maximum number in flight.
pub(crate) const RETAINED_BATCHES: usize = 5;

/// The maximum decompressed size of a control batch, in bytes.
const CONTROL_BATCH_LIMIT: usize = 1 << 20;

/// One batch that a producer appended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct BatchMetadata {
    pub(crate) last_sequence: i32,
    pub(crate) last_offset: Offset,
    /// The last offset minus the first. Sequence numbers have the same delta.
    pub(crate) offset_delta: i32,
    pub(crate) timestamp: i64,
}

impl BatchMetadata {
    pub(crate) fn of(header: &Header) -> BatchMetadata {
        BatchMetadata {
            last_sequence: header.last_sequence(),
            last_offset: Offset(header.last_offset()),
            offset_delta: header.last_offset_delta,
            timestamp: header.max_timestamp,
        }
    }

    pub(crate) fn first_offset(&self) -> Offset {
        self.last_offset + -i64::from(self.offset_delta)
    }

    pub(crate) fn first_sequence(&self) -> i32 {
        // Sequence numbers wrap from 2³¹ − 1 to 0.
        self.last_sequence.wrapping_sub(self.offset_delta) & i32::MAX
    }
}

/// The state of one producer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ProducerStateEntry {
    pub(crate) epoch: ProducerEpoch,
    /// The latest batches in this epoch, oldest first.
    batches: [BatchMetadata; RETAINED_BATCHES],
    batch_count: usize,
    /// The epoch of the transaction coordinator that wrote the last marker; −1 if none did.
    pub(crate) coordinator_epoch: i32,
    /// The largest timestamp in the last batch, in ms since the Unix epoch.
    pub(crate) last_timestamp: i64,
    /// The first offset of the open transaction.
    pub(crate) current_txn_first_offset: Option<Offset>,
    /// The fault by which batches before the cached ones may have dropped out of the cache too early.
    cut_short_by: Option<KafkaFault>,
    /// The time of the first expiry check since the producer last wrote.
    idle_since: Option<Time>,
}

impl ProducerStateEntry {
    pub(crate) fn new(epoch: ProducerEpoch) -> ProducerStateEntry {
        ProducerStateEntry {
            epoch,
            batches: [BatchMetadata::default(); RETAINED_BATCHES],
            batch_count: 0,
            coordinator_epoch: -1,
            last_timestamp: -1,
            current_txn_first_offset: None,
            cut_short_by: None,
            idle_since: None,
        }
    }

    fn batches(&self) -> &[BatchMetadata] {
        &self.batches[..self.batch_count]
    }

    pub(crate) fn last_batch(&self) -> Option<&BatchMetadata> {
        self.batches().last()
    }

    pub(crate) fn add_batch(&mut self, batch: BatchMetadata) {
        if self.batch_count == RETAINED_BATCHES {
            self.batches.copy_within(1.., 0);
            self.batch_count -= 1;
        }
        self.batches[self.batch_count] = batch;
        self.batch_count += 1;
    }

    fn set_epoch(&mut self, epoch: ProducerEpoch) {
        if self.epoch != epoch {
            self.epoch = epoch;
            self.batch_count = 0;
            self.cut_short_by = None;
        }
    }

    /// Returns the last sequence number in `epoch`, or −1 if there is none.
    fn last_sequence(&self, epoch: ProducerEpoch) -> i32 {
        self.last_batch().filter(|_| epoch == self.epoch).map_or(-1, |batch| batch.last_sequence)
    }

    /// Returns true if the batch is the one that the producer must write next.
    fn is_next(&self, header: &Header) -> bool {
        let epoch = ProducerEpoch(header.producer_epoch);
        epoch >= self.epoch && header.base_sequence == self.last_sequence(epoch).wrapping_add(1) & i32::MAX
    }

    fn find_duplicate(&self, header: &Header) -> Option<BatchMetadata> {
        let first = header.base_sequence;
        let last = header.last_sequence();
        if self.epoch.0 != header.producer_epoch {
            return None;
        }
        let same = |batch: &&BatchMetadata| batch.first_sequence() == first && batch.last_sequence == last;
        self.batches().iter().find(same).copied()
    }
}

/// A decoded transaction marker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct EndTxn {
    coordinator_epoch: i32,
    commit: bool,
}

/// The state of all producers in one log.
#[derive(Clone, Debug, Default)]
pub(crate) struct ProducerStateManager {
    producers: SortedMap<ProducerId, ProducerStateEntry>,
    /// Expired producers that may still be active. They serve only to report
    /// [`KafkaFault::ProducerForgotten`].
    forgotten: SortedMap<ProducerId, ProducerStateEntry>,
    /// Open transactions by their first offset.
    ongoing_txns: SortedSet<Offset>,
    /// Maps the first offset of each ended transaction to its marker, until the high watermark passes the
    /// marker.
    unreplicated_txns: SortedMap<Offset, Offset>,
    verifications: Verifications,
    /// The state reflects all batches below this offset.
    map_end_offset: Offset,
    /// The offsets of the snapshot files.
    snapshots: SortedSet<Offset>,
}

fn snapshot_path(folder: &str, offset: Offset) -> String {
    format!("{folder}/{:020}.snapshot", offset.0)
}

impl ProducerStateManager {
    /// Creates a manager for the snapshot files at the given offsets, without loading any.
    pub(crate) fn new(snapshots: SortedSet<Offset>) -> ProducerStateManager {
        ProducerStateManager { snapshots, ..ProducerStateManager::default() }
    }

    pub(crate) fn map_end_offset(&self) -> Offset {
        self.map_end_offset
    }

    /// Marks the state as current up to `offset`. There must be no batches in between.
    pub(crate) fn set_map_end_offset(&mut self, offset: Offset) {
        self.map_end_offset = offset;
    }

    pub(crate) fn has_snapshot(&self, offset: Offset) -> bool {
        self.snapshots.contains(&offset)
    }

    pub(crate) fn producers(&self) -> &SortedMap<ProducerId, ProducerStateEntry> {
        &self.producers
    }

    /// Returns true if the producer has an open transaction in this epoch.
    pub(crate) fn has_ongoing_transaction(&self, producer_id: ProducerId, epoch: ProducerEpoch) -> bool {
        self.producers
            .get(&producer_id)
            .is_some_and(|entry| entry.current_txn_first_offset.is_some() && entry.epoch == epoch)
    }

    /// Starts verifying a producer's new transaction. Returns `None` if the transaction is already open.
    pub(crate) fn begin_verification(
        &mut self,
        producer_id: ProducerId,
        epoch: ProducerEpoch,
        write: FirstWrite,
        now_ms: i64,
    ) -> Option<VerificationGuard> {
        let needed = !self.has_ongoing_transaction(producer_id, epoch);
        needed.then(|| self.verifications.begin(producer_id, epoch, write, now_ms))
    }

    pub(crate) fn confirm_verification(
        &mut self,
        producer_id: ProducerId,
        epoch: ProducerEpoch,
        guard: VerificationGuard,
    ) {
        self.verifications.confirm(producer_id, epoch, guard);
    }

    /// Validates a data batch from a client or coordinator. Returns the original if a client's batch is a
    /// duplicate.
    ///
    /// An unknown producer may start at any sequence number, because its earlier records may have been
    /// deleted (KAFKA-7190). Under transaction version 2 it must start at 0.
    pub(crate) fn check(
        &self,
        header: &Header,
        origin: AppendOrigin,
        config: &LogConfig,
    ) -> Result<Option<BatchMetadata>, AppendError> {
        let producer_id = ProducerId(header.producer_id);
        let epoch = ProducerEpoch(header.producer_epoch);
        let entry = self.producers.get(&producer_id);

        if origin == AppendOrigin::Client
            && let Some(duplicate) = entry.and_then(|entry| entry.find_duplicate(header))
        {
            return Ok(Some(duplicate));
        }

        // A producer can recover from a stale epoch, so that error comes first (KAFKA-19690).
        let fenced = entry.is_some_and(|entry| epoch < entry.epoch);
        if config.transaction_partition_verification && header.is_transactional() && !fenced {
            let goes_on =
                entry.is_some_and(|entry| entry.current_txn_first_offset.is_some() && entry.epoch == epoch);
            if !goes_on && !self.verifications.is_verified(producer_id, epoch) {
                return Err(AppendError::InvalidTxnState { producer_id });
            }
        }

        let Some(entry) = entry else {
            if origin == AppendOrigin::Client {
                let sequence = header.base_sequence;
                // KAFKA-18202
                if sequence != 0 && self.verifications.begins_epoch(producer_id, epoch) {
                    return Err(AppendError::OutOfOrderSequence { producer_id, sequence, last_sequence: -1 });
                }
                self.check_verified_sequence(header)?;
            }
            return Ok(None);
        };

        if epoch < entry.epoch {
            return Err(AppendError::InvalidProducerEpoch { producer_id, epoch, current: entry.epoch });
        }

        if origin == AppendOrigin::Client {
            self.check_verified_sequence(header)?;
            if !entry.is_next(header) {
                let sequence = header.base_sequence;
                let last_sequence = entry.last_sequence(epoch);
                return Err(AppendError::OutOfOrderSequence { producer_id, sequence, last_sequence });
            }
        }

        if entry.current_txn_first_offset.is_some() && !header.is_transactional() {
            return Err(AppendError::InvalidTxnState { producer_id });
        }
        Ok(None)
    }

    /// Checks whether an out-of-order batch may be a retry that a full cache would have recognized. Returns
    /// the fault that shortened the cache.
    pub(crate) fn missed_retry(&self, header: &Header) -> Option<KafkaFault> {
        let entry = self.producers.get(&ProducerId(header.producer_id))?;
        let behind =
            entry.batches().first()?.first_sequence().wrapping_sub(header.last_sequence()) & i32::MAX;
        let is_earlier = entry.epoch.0 == header.producer_epoch && (1..i32::MAX / 2).contains(&behind);
        entry.cut_short_by.filter(|_| is_earlier && entry.batch_count < RETAINED_BATCHES)
    }

    /// Returns true if the batch lies between the producer's first and last sequence in the current epoch.
    pub(crate) fn is_earlier(&self, header: &Header) -> bool {
        let entry = self.producers.get(&ProducerId(header.producer_id));
        entry.is_some_and(|entry| {
            (1..entry.last_sequence(ProducerEpoch(header.producer_epoch))).contains(&header.base_sequence)
        })
    }

    /// Rejects a batch that would overtake one with a lower sequence that is still being verified.
    fn check_verified_sequence(&self, header: &Header) -> Result<(), AppendError> {
        let producer_id = ProducerId(header.producer_id);
        let sequence = header.base_sequence;
        match self.verifications.lowest_sequence(producer_id) {
            Some(lowest) if sequence > lowest => {
                Err(AppendError::OutOfOrderSequence { producer_id, sequence, last_sequence: lowest })
            }
            _ => Ok(()),
        }
    }

    /// Validates the producer epoch and coordinator epoch of a transaction marker.
    pub(crate) fn check_marker(&self, marker: &Batch) -> Result<(), AppendError> {
        let header = marker.header();
        let producer_id = ProducerId(header.producer_id);
        let epoch = ProducerEpoch(header.producer_epoch);
        let Some(entry) = self.producers.get(&producer_id) else { return Ok(()) };
        if epoch < entry.epoch {
            return Err(AppendError::InvalidProducerEpoch { producer_id, epoch, current: entry.epoch });
        }
        let coordinator_epoch = end_txn(marker).map_or(-1, |end| end.coordinator_epoch);
        if coordinator_epoch < entry.coordinator_epoch {
            return Err(AppendError::TransactionCoordinatorFenced {
                producer_id,
                coordinator_epoch,
                current: entry.coordinator_epoch,
            });
        }
        Ok(())
    }

    /// Applies an appended batch of any origin and returns the transaction it aborts, if any. For a control
    /// batch, `control` must hold the full batch.
    pub(crate) fn update(&mut self, header: &Header, control: Option<&Batch>) -> Option<AbortedTxn> {
        self.map_end_offset = Offset(header.next_offset());
        if header.producer_id < 0 {
            return None;
        }

        let producer_id = ProducerId(header.producer_id);
        let epoch = ProducerEpoch(header.producer_epoch);
        // In version 2 a marker has the epoch of the next transaction, whose verification goes on
        // (KAFKA-18654).
        let ends_previous = header.is_control() && self.verifications.begins_epoch(producer_id, epoch);
        if header.is_transactional() && !ends_previous {
            self.verifications.end(producer_id);
        }

        let end = match control {
            None => None,
            // Skip batches emptied by compaction, and unknown control records from a newer Kafka.
            Some(control) => Some(end_txn(control)?),
        };

        let entry = self.producers.entry(producer_id).or_insert_with(|| ProducerStateEntry {
            cut_short_by: self.forgotten.remove(&producer_id).map(|_| KafkaFault::ProducerForgotten),
            ..ProducerStateEntry::new(epoch)
        });
        entry.idle_since = None;
        entry.set_epoch(epoch);
        entry.last_timestamp = header.max_timestamp;

        let Some(end) = end else {
            entry.add_batch(BatchMetadata::of(header));
            if header.is_transactional() && entry.current_txn_first_offset.is_none() {
                entry.current_txn_first_offset = Some(Offset(header.base_offset));
                self.ongoing_txns.insert(Offset(header.base_offset));
            }
            return None;
        };

        entry.coordinator_epoch = end.coordinator_epoch;
        let first_offset = entry.current_txn_first_offset.take()?;
        let last_offset = Offset(header.last_offset());
        self.ongoing_txns.remove(&first_offset);
        self.unreplicated_txns.insert(first_offset, last_offset);

        let next_open = self.ongoing_txns.first().copied();
        let last_stable_offset = next_open.unwrap_or(last_offset + 1);
        (!end.commit).then_some(AbortedTxn { producer_id, first_offset, last_offset, last_stable_offset })
    }

    /// Calls `each` for every open transaction, in producer id order.
    pub(crate) fn open_transactions(&self, each: &mut dyn FnMut(OpenTransactionView)) {
        if self.ongoing_txns.is_empty() {
            return;
        }
        for (producer_id, entry) in &self.producers {
            if let Some(first_offset) = entry.current_txn_first_offset {
                let producer_epoch = entry.epoch;
                each(OpenTransactionView { producer_id: *producer_id, producer_epoch, first_offset });
            }
        }
    }

    /// Calls `each` for every known producer, in id order.
    pub(crate) fn describe(&self, each: &mut dyn FnMut(ProducerDescription)) {
        for (producer_id, entry) in &self.producers {
            each(ProducerDescription {
                producer_id: *producer_id,
                producer_epoch: entry.epoch,
                last_sequence: entry.last_batch().map_or(-1, |batch| batch.last_sequence),
                last_offset: entry.last_batch().map_or(Offset(-1), |batch| batch.last_offset),
                last_timestamp: entry.last_timestamp,
                coordinator_epoch: entry.coordinator_epoch,
                current_txn_first_offset: entry.current_txn_first_offset,
            });
        }
    }

    /// Returns the first offset of the earliest transaction that is open or whose marker is not replicated
    /// yet.
    #[inline]
    pub(crate) fn first_unstable_offset(&self) -> Option<Offset> {
        let ongoing = self.ongoing_txns.first();
        let unreplicated = self.unreplicated_txns.first_key_value().map(|(first, _)| first);
        ongoing.into_iter().chain(unreplicated).min().copied()
    }

    pub(crate) fn on_high_watermark_updated(&mut self, high_watermark: Offset) {
        if !self.unreplicated_txns.is_empty() {
            self.unreplicated_txns.retain(|_, marker| *marker >= high_watermark);
        }
    }

    /// Writes a snapshot, unless one already exists at this offset.
    pub(crate) fn take_snapshot(&mut self, disk: &mut dyn Disk, folder: &str) -> Result<(), DiskError> {
        if self.map_end_offset > Offset::ZERO && self.snapshots.insert(self.map_end_offset) {
            let content: Bytes = producer_snapshot::encode(self.producers.iter());
            whole_file::write(disk, &snapshot_path(folder, self.map_end_offset), content)?;
        }
        Ok(())
    }

    /// Returns the state in the newest readable snapshot within `offsets`, or else an empty one at their start.
    pub(crate) fn earlier(
        &self,
        disk: &mut dyn Disk,
        folder: &str,
        offsets: RangeInclusive<Offset>,
    ) -> Result<ProducerStateManager, DiskError> {
        let mut earlier = ProducerStateManager { map_end_offset: *offsets.start(), ..Default::default() };
        for &offset in self.snapshots.range(offsets).rev() {
            let content = whole_file::read(disk, &snapshot_path(folder, offset))?;
            if let Some(Ok(entries)) = content.map(|bytes| producer_snapshot::decode(&bytes)) {
                earlier.ongoing_txns.extend(entries.iter().filter_map(|(_, it)| it.current_txn_first_offset));
                earlier.producers.extend(entries);
                earlier.map_end_offset = offset;
                break;
            }
        }
        Ok(earlier)
    }

    /// Durably stores `content` as the snapshot at `offset`.
    pub(crate) fn keep_snapshot(
        &mut self,
        disk: &mut dyn Disk,
        folder: &str,
        (offset, content): (Offset, Bytes),
    ) -> Result<(), DiskError> {
        let path = snapshot_path(folder, offset);
        whole_file::write(disk, &path, content)?;
        self.snapshots.insert(offset);

        let file = disk.open(&path, false)?;
        let synced = disk.sync(file);
        disk.close(file);
        synced.and_then(|()| disk.sync_folder(folder))
    }

    /// Makes the newest snapshot durable; the folder still has to be synced.
    pub(crate) fn sync_snapshot(&self, disk: &mut dyn Disk, folder: &str) -> Result<(), DiskError> {
        let Some(offset) = self.snapshots.last() else { return Ok(()) };
        let file = disk.open(&snapshot_path(folder, *offset), false)?;
        let synced = disk.sync(file);
        disk.close(file);
        synced
    }

    /// Loads the latest usable snapshot above `log_start_offset` and at or below both `replay_from` and
    /// `log_end_offset`. Without one, resets to an empty state at the log start offset. The caller must then
    /// replay the log from [`ProducerStateManager::map_end_offset`].
    ///
    /// Unusable and out-of-range snapshots are durably removed, since their offsets may soon hold different
    /// records. Returns the paths of the unusable ones, each with a reason.
    pub(crate) fn truncate_and_reload(
        &mut self,
        disk: &mut dyn Disk,
        folder: &str,
        log_start_offset: Offset,
        log_end_offset: Offset,
        replay_from: Offset,
    ) -> Result<Vec<(String, String)>, DiskError> {
        let out_of_bounds = |offset: &Offset| *offset > log_end_offset || *offset <= log_start_offset;
        let strays: Vec<Offset> = self.snapshots.iter().copied().filter(out_of_bounds).collect();
        self.remove_snapshots(disk, folder, &strays)?;

        let mut unusable = Vec::new();
        self.producers.clear();
        self.ongoing_txns.clear();
        self.unreplicated_txns.clear();
        self.map_end_offset = log_start_offset;

        while let Some(offset) = self.snapshots.range(..=replay_from).next_back().copied() {
            let path = snapshot_path(folder, offset);
            let content = whole_file::read(disk, &path)?;
            match content.ok_or("missing".to_owned()).and_then(|bytes| producer_snapshot::decode(&bytes)) {
                Ok(entries) => {
                    self.ongoing_txns
                        .extend(entries.iter().filter_map(|(_, entry)| entry.current_txn_first_offset));
                    self.producers.extend(entries);
                    // A snapshot holds only each producer's last batch.
                    for entry in self.producers.values_mut() {
                        entry.cut_short_by = Some(KafkaFault::RestartDuplicates);
                    }
                    self.map_end_offset = offset;
                    break;
                }
                Err(what) => {
                    self.remove_snapshots(disk, folder, &[offset])?;
                    unusable.push((path, what));
                }
            }
        }
        Ok(unusable)
    }

    /// Clears all state and snapshots, for an empty log at `offset`.
    pub(crate) fn truncate_fully_and_start_at(
        &mut self,
        disk: &mut dyn Disk,
        folder: &str,
        offset: Offset,
    ) -> Result<(), DiskError> {
        let all: Vec<Offset> = self.snapshots.iter().copied().collect();
        self.remove_snapshots(disk, folder, &all)?;
        *self = ProducerStateManager { map_end_offset: offset, ..ProducerStateManager::default() };
        Ok(())
    }

    /// Removes the snapshots below `offset`. Their producers stay in memory.
    pub(crate) fn delete_snapshots_before(
        &mut self,
        disk: &mut dyn Disk,
        folder: &str,
        offset: Offset,
    ) -> Result<(), DiskError> {
        let old: Vec<Offset> = self.snapshots.range(..offset).copied().collect();
        self.remove_snapshots(disk, folder, &old)
    }

    /// Removes the snapshots that `keep` rejects, such as one from a shutdown after which the log has grown.
    pub(crate) fn retain_snapshots(
        &mut self,
        disk: &mut dyn Disk,
        folder: &str,
        keep: impl Fn(Offset) -> bool,
    ) -> Result<(), DiskError> {
        let strays: Vec<Offset> = self.snapshots.iter().copied().filter(|offset| !keep(*offset)).collect();
        self.remove_snapshots(disk, folder, &strays)
    }

    fn remove_snapshots(
        &mut self,
        disk: &mut dyn Disk,
        folder: &str,
        offsets: &[Offset],
    ) -> Result<(), DiskError> {
        for offset in offsets {
            match disk.remove(&snapshot_path(folder, *offset)) {
                Ok(()) | Err(DiskError::NotFound { .. }) => self.snapshots.remove(offset),
                Err(error) => return Err(error),
            };
        }
        if offsets.is_empty() { Ok(()) } else { disk.sync_folder(folder) }
    }
}

/// Decodes the batch's transaction marker, if it has one.
fn end_txn(batch: &Batch) -> Option<EndTxn> {
    let records = batch.open(CONTROL_BATCH_LIMIT).ok()?;
    let record = records.iter().next()?.ok()?;
    match ControlRecord::decode(record.key?, record.value).ok()? {
        ControlRecord::Abort(marker) => {
            Some(EndTxn { coordinator_epoch: marker.coordinator_epoch, commit: false })
        }
        ControlRecord::Commit(marker) => {
            Some(EndTxn { coordinator_epoch: marker.coordinator_epoch, commit: true })
        }
        _ => None,
    }
}
