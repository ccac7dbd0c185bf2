//! Applies committed metadata records, publishes the changes to the rest of the broker, and writes snapshots
//! (`MetadataLoader` and `SnapshotGenerator` in Kafka).

use bytes::{Bytes, BytesMut};
use trial_metadata::{ConfigResource, FaultSignatures, MetadataDelta, MetadataImage, MetadataRecord};
use trial_node::{Io, LeaderEpoch, Now, Offset, Time, TraceEvent};
use trial_raft::{CommittedRead, OffsetAndEpoch, RaftError, SnapshotError};
use trial_wire::control::ControlRecord;
use trial_wire::messages::{SnapshotFooterRecord, SnapshotHeaderRecord};
use trial_wire::{Batch, BatchBuilder, Batches, Compression};

use crate::Broker;
use crate::pool::{MetadataPool, ReplayedBatch};

/// Bytes to read from the log at a time.
const READ_BYTES: u32 = 1 << 20;
/// The maximum decompressed size of a batch, in bytes.
const BATCH_BYTES_MAX: usize = 64 << 20;
/// A batch with fewer records is replayed by every server, so that it does not push larger ones out of the pool.
const SHARED_RECORDS_MIN: i32 = 64;
/// Records per snapshot batch.
const SNAPSHOT_BATCH_RECORDS: usize = 1_000;

/// Tracks when the next snapshot is due.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SnapshotDue {
    /// Bytes applied since the last snapshot.
    bytes: u64,
    /// The time the last snapshot was written or loaded; initially the node's start time.
    since: Time,
    /// The timestamp of the last batch, ms since the epoch.
    last_timestamp: i64,
}

impl SnapshotDue {
    pub fn new(now: Now) -> SnapshotDue {
        SnapshotDue { bytes: 0, since: now.mono, last_timestamp: 0 }
    }
}

/// The metadata log is corrupt or unreadable.
#[derive(Debug, thiserror::Error)]
enum LoadError {
    #[error(transparent)]
    Raft(#[from] RaftError),
    #[error("metadata log: {0}")]
    Batch(#[from] trial_wire::BatchError),
    #[error("metadata log at offset {offset}: {source}")]
    Record { offset: i64, source: trial_metadata::MetadataDecodeError },
    #[error("metadata log at offset {offset}: {source}")]
    Replay { offset: i64, source: trial_metadata::ImageReplayError },
    #[error("metadata log at offset {offset}: a record has no value")]
    NoValue { offset: i64 },
}

impl Broker {
    /// Applies newly committed records.
    pub(crate) fn publish(&mut self, now: Now, io: &mut Io<'_>) {
        let mut delta = MetadataDelta::default();
        let before = self.published.image.digest();
        let loaded = self.load(now, io, &mut delta);
        self.fail_on_error(loaded);

        if self.published.image.digest() != before {
            self.published.note_change(before, &delta);
        }
        if !delta.is_empty() {
            self.publish_delta(now, io, &delta);
        }
        self.maybe_snapshot(now, io);
    }

    fn load(&mut self, now: Now, io: &mut Io<'_>, delta: &mut MetadataDelta) -> Result<(), LoadError> {
        loop {
            let from = self.published.next_offset;
            match self.quorum.raft.read_committed(io.disk, from, READ_BYTES)? {
                CommittedRead::Nothing => return Ok(()),
                CommittedRead::Batches(bytes) => self.load_batches(bytes, delta)?,
                CommittedRead::Snapshot(id) => self.load_snapshot(now, io, id, delta)?,
            }
        }
    }

    fn load_batches(&mut self, bytes: Bytes, delta: &mut MetadataDelta) -> Result<(), LoadError> {
        for batch in Batches::new(bytes) {
            let batch = batch?;
            let header = *batch.header();
            replay(
                &batch,
                &self.config.metadata_pool,
                &mut self.published.image,
                delta,
                &mut |image, offset, record| {
                    // The active controller has reported these faults.
                    self.published.signatures.observe(self.config.behavior, image, offset, record);
                },
            )?;
            self.published.last_timestamp = Some(header.max_timestamp);
            self.published.next_offset = Offset(header.next_offset());
            self.published.last_epoch = LeaderEpoch(header.partition_leader_epoch);
            self.snapshot_due.bytes += header.size as u64;
            self.snapshot_due.last_timestamp = header.max_timestamp;
        }
        Ok(())
    }

    /// Replaces the image with a snapshot. Everything in either image is treated as changed; marking the
    /// cluster-wide defaults covers all configs.
    fn load_snapshot(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        id: OffsetAndEpoch,
        delta: &mut MetadataDelta,
    ) -> Result<(), LoadError> {
        let content = self.quorum.raft.read_snapshot(io.disk, id)?;
        let mut image = MetadataImage::sharing(&self.config.metadata_pool.partitions);
        let mut loaded = MetadataDelta::default();
        for batch in Batches::new(content) {
            replay(&batch?, &self.config.metadata_pool, &mut image, &mut loaded, &mut |_, _, _| {})?;
        }

        let old = std::mem::replace(&mut self.published.image, image);
        let image = &self.published.image;
        loaded.deleted_topics.append(&mut delta.deleted_topics);
        let gone = old.topics().iter().filter(|(id, _)| image.topic(**id).is_none());
        loaded.deleted_topics.extend(gone.map(|(id, topic)| (*id, topic.clone())));
        loaded.brokers.extend(old.brokers().keys());
        loaded.acls.append(&mut delta.acls);
        loaded.acls.extend(old.acls().keys());
        loaded.configs.insert(ConfigResource::BrokerDefault);
        *delta = loaded;

        self.published.next_offset = id.offset;
        self.published.last_epoch = id.epoch;
        self.published.last_timestamp = None;
        self.published.signatures = FaultSignatures::default();
        self.snapshot_due = SnapshotDue::new(now);
        Ok(())
    }

    fn publish_delta(&mut self, now: Now, io: &mut Io<'_>, delta: &MetadataDelta) {
        self.security.acls_changed(&self.published.image, delta);
        let changes = self.published.changes(delta);
        if !delta.configs.is_empty() {
            let image = &self.published.image;
            let node = self.config.node_id;
            self.effective = trial_metadata::BrokerConfig::resolve(&self.static_config, image, node);
            self.replicas.set_config(self.effective.clone());
        }
        if delta.brokers.contains(&self.config.node_id) {
            self.registration_changed(io);
        }
        if self.caught_up {
            self.replicate(now, io, |replicas, ctx| replicas.apply(ctx, &changes));
            self.metadata_changed(now, io, delta);
            self.share_metadata_changed(delta);
        }
    }

    /// Starts the replicas when their logs have had their time to load. Meanwhile the broker stays fenced and sends
    /// heartbeats, and a controller in the same process works.
    pub(crate) fn load_logs(&mut self, now: Now, io: &mut Io<'_>) {
        match self.config.log_times.map(|times| self.replicas.loading_time(io.disk, &times)) {
            Some((takes, unclean)) if takes.0 > 0 => {
                io.trace(TraceEvent::LoadingLogs { takes, unclean });
                self.loaded_at = Some(now.mono + takes);
            }
            _ => self.start_replicas(now, io),
        }
    }

    /// Loads the replicas once the controller confirms that the broker has caught up.
    ///
    /// By then the broker has applied its own registration and every change made while it was down. With
    /// older metadata, it could wrongly act as leader with a log that has lost its tail.
    pub(crate) fn start_replicas(&mut self, now: Now, io: &mut Io<'_>) {
        self.caught_up = true;
        if let Some(timestamp) = self.published.last_timestamp {
            self.replicas.compare_clock(now.mono, timestamp);
        }
        self.start_coordinators();
        let everything = self.published.everything();
        self.replicate(now, io, |replicas, ctx| {
            replicas.apply(ctx, &everything);
            replicas.remove_strays(ctx);
        });
        self.lifecycle.set_ready_to_unfence(now);
    }

    /// Emits a trace event when this incarnation of the broker is fenced or unfenced.
    fn registration_changed(&mut self, io: &mut Io<'_>) {
        let own = self.published.image.broker(self.config.node_id);
        let epoch = self.lifecycle.broker_epoch();
        let unfenced = own.is_some_and(|own| own.broker_epoch == epoch && !own.fenced);
        if unfenced != self.unfenced {
            self.unfenced = unfenced;
            io.trace(if unfenced { TraceEvent::BrokerUnfenced } else { TraceEvent::BrokerFenced });
        }
    }

    fn maybe_snapshot(&mut self, now: Now, io: &mut Io<'_>) {
        let SnapshotDue { bytes, since, last_timestamp } = self.snapshot_due;
        let max_bytes = self.effective.metadata_log_max_record_bytes_between_snapshots;
        let interval = self.effective.metadata_log_max_snapshot_interval;
        let too_many = bytes >= u64::try_from(max_bytes).expect("validated to be positive");
        let too_old = interval.0 > 0 && bytes > 0 && now.mono.since(since) >= interval;
        if !(too_many || too_old) {
            return;
        }
        let id = OffsetAndEpoch::new(self.published.next_offset, self.published.last_epoch);
        let image = &self.published.image;
        let encode = || snapshot(&image.to_records(), id.epoch, last_timestamp);
        let content = self.config.metadata_pool.snapshot(image.digest(), id.epoch, last_timestamp, encode);
        debug_assert_eq!(content, encode());

        let raft = &mut self.quorum.raft;
        let done = match raft.create_snapshot(io.disk, id, content) {
            // After a crash the log can fall behind the latest snapshot, which makes this one stale.
            Ok(()) | Err(SnapshotError::Stale { .. }) => {
                raft.clean_up_to_latest_snapshot(io.disk).map_err(SnapshotError::from)
            }
            Err(error) => Err(error),
        };
        self.fail_on_error(done);
        self.snapshot_due = SnapshotDue::new(now);
    }
}

/// Applies a batch to the image, skipping control batches. `observe` sees each record before it is applied.
fn replay(
    batch: &Batch,
    pool: &MetadataPool,
    image: &mut MetadataImage,
    delta: &mut MetadataDelta,
    observe: &mut dyn FnMut(&MetadataImage, Offset, &MetadataRecord),
) -> Result<(), LoadError> {
    if batch.header().is_control() {
        return Ok(());
    }

    let digest = image.digest();
    let is_shared = batch.header().record_count >= SHARED_RECORDS_MIN;
    if is_shared && let Some(replayed) = pool.replayed(digest, batch.bytes()) {
        for (offset, record, partition) in replayed.iter() {
            observe(image, *offset, record);
            let done = match partition {
                Some(partition) => image.adopt(partition, delta),
                None => image.replay(record, delta),
            };
            done.map_err(|source| LoadError::Replay { offset: offset.0, source })?;
        }
        return Ok(());
    }

    let mut replayed = ReplayedBatch::new();
    for record in batch.open(BATCH_BYTES_MAX)?.iter() {
        let record = record?;
        let offset = record.offset;
        let value = record.value.ok_or(LoadError::NoValue { offset })?;
        let record = MetadataRecord::decode(value).map_err(|source| LoadError::Record { offset, source })?;
        observe(image, Offset(offset), &record);
        image.replay(&record, delta).map_err(|source| LoadError::Replay { offset, source })?;
        if is_shared {
            let partition = image.replayed(&record);
            replayed.push((Offset(offset), record, partition));
        }
    }
    if is_shared {
        pool.tell_replayed(digest, batch.bytes(), replayed);
    }
    Ok(())
}

/// Encodes a snapshot (KIP-630): header, record batches and footer, with offsets starting at 0.
fn snapshot(records: &[MetadataRecord], epoch: LeaderEpoch, last_timestamp: i64) -> Bytes {
    let mut out = BytesMut::new();
    let header = SnapshotHeaderRecord::default().with_last_contained_log_timestamp(last_timestamp);
    let header = ControlRecord::SnapshotHeader(header).batch(0, epoch.0, last_timestamp);
    out.extend_from_slice(header.bytes());
    let mut offset = 1;
    let mut value = Vec::new();
    for records in records.chunks(SNAPSHOT_BATCH_RECORDS) {
        let mut batch = BatchBuilder::new(Compression::None);
        batch.base_offset(offset).leader_epoch(epoch.0);
        for record in records {
            value.clear();
            record.encode(&mut value);
            batch.push(last_timestamp, None, Some(&value), &[]);
        }
        offset += records.len() as i64;
        out.extend_from_slice(batch.build().bytes());
    }
    let footer = ControlRecord::SnapshotFooter(SnapshotFooterRecord::default());
    out.extend_from_slice(footer.batch(offset, epoch.0, last_timestamp).bytes());
    out.freeze()
}

#[cfg(test)]
mod tests {
    use trial_metadata::{PartitionChange, PartitionRegistration};
    use trial_node::{NodeId, TopicIdPartition};
    use trial_wire::{TopicName, Uuid};

    use super::*;

    /// Returns the image and the delta that `batches` lead to, and what an observer sees on the way.
    fn replayed(
        pool: &MetadataPool,
        batches: &[&[MetadataRecord]],
    ) -> (MetadataImage, MetadataDelta, Vec<(u128, Offset)>) {
        let mut image = MetadataImage::sharing(&pool.partitions);
        let mut delta = MetadataDelta::default();
        let mut seen = Vec::new();
        for records in batches {
            for batch in Batches::new(snapshot(records, LeaderEpoch(1), 0)) {
                let mut observe =
                    |image: &MetadataImage, offset, _: &MetadataRecord| seen.push((image.digest(), offset));
                replay(&batch.unwrap(), pool, &mut image, &mut delta, &mut observe).unwrap();
            }
        }
        (image, delta, seen)
    }

    #[test]
    fn a_server_cannot_tell_that_another_has_replayed_a_batch() {
        let topic_id = Uuid::from_u128(7);
        let ids = || (0..SHARED_RECORDS_MIN).map(|partition| TopicIdPartition { topic_id, partition });
        let created_on = |node| {
            let topic = MetadataRecord::Topic { name: TopicName("orders".into()), topic_id };
            let registration = PartitionRegistration { replicas: vec![NodeId(node)], ..Default::default() };
            let partitions =
                ids().map(|id| MetadataRecord::Partition { id, registration: registration.clone() });
            Vec::from_iter([topic].into_iter().chain(partitions))
        };
        let change = |id| PartitionChange { id, leader: Some(NodeId(2)), ..Default::default() };
        let elections = Vec::from_iter(ids().chain(ids()).map(change).map(MetadataRecord::PartitionChange));

        // The same elections meet two different images.
        let pool = MetadataPool::default();
        for node in [1, 1, 3, 3] {
            let batches = [&created_on(node)[..], &elections];
            assert!(replayed(&pool, &batches) == replayed(&MetadataPool::default(), &batches), "on {node}");
        }
    }
}
