//! Follows the metadata log as an observer (KIP-595, KIP-630), uncommitted records included.

use bytes::Bytes;
use trial_metadata::{MetadataDelta, MetadataImage, MetadataRecord};
use trial_node::{NodeId, Rng};
use trial_wire::messages::{fetch_response, fetch_snapshot_response};
use trial_wire::{Batches, ResponseKind};

use super::quorum::{self, LogEnd};
use super::{STRANGER, Versioned, version};

/// The largest batch of metadata.
const BATCH_BYTES_MAX: usize = 8 << 20;

#[derive(Clone, Debug, Default)]
pub(super) struct Mirror {
    pub image: MetadataImage,
    pub leader: Option<NodeId>,
    pub end: LogEnd,
    epoch: i32,
    /// A snapshot, and the part of it that has arrived.
    download: Option<(LogEnd, Vec<u8>)>,
}

impl Mirror {
    pub fn request(&self, rng: &mut Rng) -> Versioned {
        let max_bytes = *rng.pick(&[1_500, 1 << 20]);
        if let Some((id, content)) = &self.download {
            let request = quorum::fetch_snapshot(self.epoch, *id, content.len() as i64, max_bytes);
            return (version(rng, 0, 1), request.into());
        }

        let version = version(rng, 12, 17);
        let request = quorum::fetch(version, STRANGER, self.epoch, self.end);
        (version, request.with_max_wait_ms(700).with_max_bytes(max_bytes).into())
    }

    /// Takes the answer to its request. Returns true if the next one should follow at once.
    pub fn read(&mut self, answer: Option<&ResponseKind>) -> bool {
        let read = match answer {
            Some(ResponseKind::Fetch(it)) => {
                it.responses.first().and_then(|topic| self.fetched(topic.partitions.first()?))
            }
            Some(ResponseKind::FetchSnapshot(it)) => {
                it.topics.first().and_then(|topic| self.downloaded(topic.partitions.first()?))
            }
            _ => None,
        };

        if read.is_none() {
            self.leader = None;
            self.download = None;
        }
        read.is_some()
    }

    fn fetched(&mut self, partition: &fetch_response::PartitionData) -> Option<()> {
        let current = &partition.current_leader;
        if *current.leader_id < 0 || current.leader_epoch < self.epoch {
            return None;
        }
        self.leader = Some(NodeId(*current.leader_id));
        self.epoch = current.leader_epoch;

        let snapshot = &partition.snapshot_id;
        if snapshot.epoch >= 0 {
            self.download = Some((LogEnd { offset: snapshot.end_offset, epoch: snapshot.epoch }, Vec::new()));
        } else if partition.diverging_epoch.epoch >= 0 || self.apply(partition.records.clone()?).is_none() {
            *self = Mirror::default();
            return None;
        }
        Some(())
    }

    fn downloaded(&mut self, partition: &fetch_snapshot_response::PartitionSnapshot) -> Option<()> {
        let (id, mut content) = self.download.take().filter(|_| partition.error_code == 0)?;
        content.extend_from_slice(&partition.unaligned_records);
        if (content.len() as i64) < partition.size {
            self.download = Some((id, content));
            return Some(());
        }

        self.image = MetadataImage::default();
        let applied = self.apply(content.into());
        self.end = id;
        if applied.is_none() {
            *self = Mirror::default();
        }
        applied
    }

    fn apply(&mut self, batches: Bytes) -> Option<()> {
        for batch in Batches::new(batches) {
            let batch = batch.ok()?;
            let header = batch.header();
            self.end = LogEnd { offset: header.next_offset(), epoch: header.partition_leader_epoch };
            if header.is_control() {
                continue;
            }

            for record in batch.records(BATCH_BYTES_MAX).ok()? {
                let record = MetadataRecord::decode(&record.value?).ok()?;
                self.image.replay(&record, &mut MetadataDelta::default()).ok()?;
            }
        }
        Some(())
    }
}
