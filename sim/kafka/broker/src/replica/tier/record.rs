//! The records of `__remote_log_metadata`, in Kafka's format.

use std::ops::RangeInclusive;

use trial_metadata::check_topic_name;
use trial_node::partitioning::partition_for_key;
use trial_node::{LeaderEpoch, NodeId, Offset, TopicIdPartition, TopicPartition};
use trial_sorted::Sort;
use trial_wire::primitive::{
    ReadError, Reader, put_compact_array_len, put_compact_bytes, put_compact_string, put_tagged_fields,
    put_uuid, put_uvarint,
};
use trial_wire::{TopicName, Uuid};

const FRAME_VERSION: u32 = 1;
const SEGMENT_RECORD: u32 = 0;
const UPDATE_RECORD: u32 = 1;
/// Offsets that leave room for any arithmetic. Clients may write to the topic too.
const OFFSETS: RangeInclusive<i64> = 0..=i64::MAX / 2;

/// The progress of one attempt to upload a segment. Discriminants match the record format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum SegmentState {
    CopyStarted = 0,
    CopyFinished = 1,
    DeleteStarted = 2,
    DeleteFinished = 3,
}

/// One attempt to upload a segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct RemoteSegment {
    pub id: Uuid,
    pub tp: TopicIdPartition,
    pub topic: TopicName,
    pub start: Offset,
    /// The offset after the last record.
    pub end: Offset,
    pub max_timestamp: i64,
    pub size: u32,
    /// The leader epochs of its records with their first offsets, oldest first.
    pub epochs: Vec<(LeaderEpoch, Offset)>,
    pub state: SegmentState,
}

/// A decoded record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum SegmentRecord {
    Added(RemoteSegment),
    Updated { tp: TopicIdPartition, id: Uuid, state: SegmentState },
}

/// Returns the partition of `__remote_log_metadata`, one of `count`, that has the records about `tp`.
pub(super) fn metadata_partition(tp: TopicIdPartition, count: i32) -> i32 {
    // Java's `Objects.hash` of the id's halves and the index.
    let (high, low) = tp.topic_id.as_u64_pair();
    let parts = [(low ^ low >> 32) as i32, (high ^ high >> 32) as i32, tp.partition];
    let hash = parts.into_iter().fold(1i32, |hash, part| hash.wrapping_mul(31).wrapping_add(part));
    partition_for_key(&hash.to_be_bytes(), count as usize) as i32
}

impl RemoteSegment {
    pub fn name(&self) -> TopicPartition {
        TopicPartition { topic: self.topic.clone(), partition: self.tp.partition }
    }

    /// Encodes the record with which `broker` moves the segment to `state`.
    pub fn record(&self, state: SegmentState, broker: NodeId, now_ms: i64) -> Vec<u8> {
        let is_new = state == SegmentState::CopyStarted;
        let mut out = Vec::new();
        for field in [FRAME_VERSION, if is_new { SEGMENT_RECORD } else { UPDATE_RECORD }, 0] {
            put_uvarint(&mut out, field);
        }

        put_compact_string(&mut out, Some(self.topic.as_str()));
        put_uuid(&mut out, self.tp.topic_id);
        out.extend(self.tp.partition.to_be_bytes());
        put_tagged_fields(&mut out, &[]);
        put_uuid(&mut out, self.id);
        put_tagged_fields(&mut out, &[]);

        if is_new {
            out.extend(self.start.0.to_be_bytes());
            out.extend((self.end.0 - 1).to_be_bytes());
            out.extend(broker.0.to_be_bytes());
            out.extend(self.max_timestamp.to_be_bytes());
            out.extend(now_ms.to_be_bytes());
            put_compact_array_len(&mut out, self.epochs.len());
            for (epoch, offset) in &self.epochs {
                out.extend(epoch.0.to_be_bytes());
                out.extend(offset.0.to_be_bytes());
                put_tagged_fields(&mut out, &[]);
            }
            out.extend(self.size.to_be_bytes());
        } else {
            out.extend(broker.0.to_be_bytes());
            out.extend(now_ms.to_be_bytes());
        }

        // The plugin's custom metadata.
        put_compact_bytes(&mut out, None);
        out.push(state as u8);
        put_tagged_fields(&mut out, &[]);
        out
    }
}

impl SegmentRecord {
    /// Decodes a record's value. Returns `None` for anything but a valid record about a segment.
    pub fn decode(value: &[u8]) -> Option<SegmentRecord> {
        read(&mut Reader::new(value)).ok()?
    }
}

fn read(reader: &mut Reader<'_>) -> Result<Option<SegmentRecord>, ReadError> {
    let (FRAME_VERSION, kind @ (SEGMENT_RECORD | UPDATE_RECORD), 0) =
        (reader.uvarint()?, reader.uvarint()?, reader.uvarint()?)
    else {
        return Ok(None);
    };
    let topic = reader.compact_string()?;
    let tp = TopicIdPartition { topic_id: reader.uuid()?, partition: reader.i32()? };
    reader.skip_tagged_fields()?;
    let id = reader.uuid()?;
    reader.skip_tagged_fields()?;

    if kind == UPDATE_RECORD {
        let (_broker, _written_ms) = (reader.i32()?, reader.i64()?);
        return Ok(read_state(reader)?.map(|state| SegmentRecord::Updated { tp, id, state }));
    }

    let (start, last) = (reader.i64()?, reader.i64()?);
    let (_broker, max_timestamp, _written_ms) = (reader.i32()?, reader.i64()?, reader.i64()?);
    let mut epochs = Vec::new();
    for _ in 0..reader.compact_array_len()? {
        epochs.push((LeaderEpoch(reader.i32()?), Offset(reader.i64()?)));
        reader.skip_tagged_fields()?;
    }
    epochs.stable_sort();
    let size = reader.u32()?;

    let is_valid = OFFSETS.contains(&start) && OFFSETS.contains(&last) && check_topic_name(topic).is_ok();
    Ok(read_state(reader)?.filter(|_| is_valid).map(|state| {
        let topic = TopicName(topic.to_owned().into());
        let (start, end) = (Offset(start), Offset(last + 1));
        SegmentRecord::Added(RemoteSegment { id, tp, topic, start, end, max_timestamp, size, epochs, state })
    }))
}

fn read_state(reader: &mut Reader<'_>) -> Result<Option<SegmentState>, ReadError> {
    use SegmentState::{CopyFinished, CopyStarted, DeleteFinished, DeleteStarted};

    let _custom_metadata = reader.compact_nullable_bytes()?;
    let code = reader.i8()?;
    Ok([CopyStarted, CopyFinished, DeleteStarted, DeleteFinished]
        .into_iter()
        .find(|state| *state as i8 == code))
}
