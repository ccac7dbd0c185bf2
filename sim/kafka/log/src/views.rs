//! Describes batches and their records to observers.

use trial_node::view::{BatchView, LogRecordView};
use trial_node::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, RecordId, RunMark};
use trial_wire::{Batch, BatchError, Header};

/// The maximum decompressed size of a batch that an observer reads, in bytes.
const DECOMPRESSED_BATCH_LIMIT: usize = 256 << 20;

/// Describes a batch by its header.
#[inline]
pub fn batch_view(header: &Header) -> BatchView {
    let sequenced = !header.is_control();
    BatchView {
        base_offset: Offset(header.base_offset),
        last_offset: Offset(header.last_offset()),
        max_timestamp: header.max_timestamp,
        leader_epoch: LeaderEpoch(header.partition_leader_epoch),
        crc: header.crc,
        producer_id: ProducerId(header.producer_id),
        producer_epoch: ProducerEpoch(header.producer_epoch),
        base_sequence: if sequenced { header.base_sequence } else { -1 },
        last_sequence: if sequenced { header.last_sequence() } else { -1 },
        control: header.is_control(),
        transactional: header.is_transactional(),
        size: header.size as u32,
    }
}

/// Calls `each` for a batch's records from an offset on.
///
/// # Errors
/// Fails if the batch cannot be decoded.
pub fn record_views(
    batch: &Batch,
    from: Offset,
    each: &mut dyn FnMut(LogRecordView<'_>),
) -> Result<(), BatchError> {
    let header = batch.header();
    batch.for_each_record(DECOMPRESSED_BATCH_LIMIT, |record| {
        if record.offset >= from.0 {
            let id = record.headers.find(RecordId::HEADER.as_bytes()).flatten();
            each(LogRecordView {
                offset: Offset(record.offset),
                timestamp: record.timestamp,
                leader_epoch: LeaderEpoch(header.partition_leader_epoch),
                producer_id: ProducerId(header.producer_id),
                producer_epoch: ProducerEpoch(header.producer_epoch),
                transactional: header.is_transactional(),
                control: header.is_control(),
                key: record.key,
                value: record.value,
                id: id.and_then(|id| RecordId::from_header(id, RunMark::default())),
            });
        }
    })
}
