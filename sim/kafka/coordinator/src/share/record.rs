//! Encodes and decodes the records of `__share_group_state`: ShareSnapshot (0) and ShareUpdate (1).

use bytes::{BufMut, Bytes};
use trial_node::TopicIdPartition;
use trial_wire::primitive::{
    ReadError, Reader, put_compact_array_len, put_string, put_tagged_fields, put_uuid, put_uvarint,
};

use super::{SharePartitionKey, StateBatch};
use crate::CoordinatorRecord;

const SNAPSHOT: i16 = 0;
const UPDATE: i16 = 1;
/// The start offset of a partition whose leader has yet to choose one, and a count that is not known.
pub(crate) const UNSET: i32 = -1;

/// One record of `__share_group_state`, without its key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ShareRecord {
    /// Replaces a share partition's state.
    Snapshot(ShareSnapshot),
    /// Is merged into it.
    Update(ShareUpdate),
    /// Deletes it.
    Tombstone,
}

/// The whole state of a share partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareSnapshot {
    /// The group epoch at which the partition was last initialized.
    pub state_epoch: i32,
    /// The time of the last snapshot that a request caused, in Unix milliseconds.
    pub create_timestamp_ms: i64,
    /// The time of this snapshot, which is later if it only repeats an old one.
    pub write_timestamp_ms: i64,
    /// The fields that updates have too.
    pub progress: ShareUpdate,
}

/// A share partition's progress.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareUpdate {
    /// Counts the snapshots.
    pub snapshot_epoch: i32,
    /// The epoch of the last leader that read the state.
    pub leader_epoch: i32,
    /// All records below this offset are done.
    pub start_offset: i64,
    /// The number of records from the start offset on that are done (KIP-1226).
    pub delivery_complete_count: i32,
    /// The records from the start offset on that have been delivered.
    pub batches: Vec<StateBatch>,
}

impl ShareRecord {
    /// Decodes a record. Returns `None` for an unknown type or version.
    ///
    /// # Errors
    /// [`ReadError`].
    pub fn decode(
        key: &[u8],
        value: Option<&[u8]>,
    ) -> Result<Option<(SharePartitionKey, ShareRecord)>, ReadError> {
        let mut reader = Reader::new(key);
        let kind = reader.i16()?;
        if !matches!(kind, SNAPSHOT | UPDATE) {
            return Ok(None);
        }
        let group = reader.nullable_string()?.unwrap_or_default().to_owned().into();
        let tp = TopicIdPartition { topic_id: reader.uuid()?, partition: reader.i32()? };
        reader.finish()?;
        let key = SharePartitionKey { group, tp };

        let Some(value) = value else { return Ok(Some((key, ShareRecord::Tombstone))) };
        let mut reader = Reader::new(value);
        if reader.i16()? != 0 {
            return Ok(None);
        }
        let record = read_value(kind, &mut reader)?;
        reader.finish()?;
        Ok(Some((key, record)))
    }

    /// Encodes the record. The group id must have at most `i16::MAX` bytes.
    pub fn encode(&self, key: &SharePartitionKey) -> CoordinatorRecord {
        let (kind, value) = match self {
            ShareRecord::Snapshot(snapshot) => (SNAPSHOT, Some(value(&snapshot.progress, Some(snapshot)))),
            ShareRecord::Update(update) => (UPDATE, Some(value(update, None))),
            ShareRecord::Tombstone => (SNAPSHOT, None),
        };

        let mut out = Vec::with_capacity(24 + key.group.len());
        out.put_i16(kind);
        put_string(&mut out, &key.group);
        put_uuid(&mut out, key.tp.topic_id);
        out.put_i32(key.tp.partition);
        CoordinatorRecord { key: Bytes::from(out), value }
    }
}

fn read_value(kind: i16, reader: &mut Reader<'_>) -> Result<ShareRecord, ReadError> {
    let is_snapshot = kind == SNAPSHOT;
    let snapshot_epoch = reader.i32()?;
    let state_epoch = if is_snapshot { reader.i32()? } else { 0 };
    let leader_epoch = reader.i32()?;
    let start_offset = reader.i64()?;
    let timestamps = if is_snapshot { Some((reader.i64()?, reader.i64()?)) } else { None };

    let mut batches = Vec::new();
    for _ in 0..reader.compact_array_len()? {
        batches.push(StateBatch {
            first_offset: reader.i64()?,
            last_offset: reader.i64()?,
            delivery_state: reader.i8()?,
            delivery_count: reader.i16()?,
        });
        reader.skip_tagged_fields()?;
    }

    let mut delivery_complete_count = UNSET;
    reader.tagged_fields(|tag, mut field| {
        if tag == 0 {
            delivery_complete_count = field.i32()?;
        }
        Ok(())
    })?;

    let progress =
        ShareUpdate { snapshot_epoch, leader_epoch, start_offset, delivery_complete_count, batches };
    Ok(match timestamps {
        Some((create_timestamp_ms, write_timestamp_ms)) => ShareRecord::Snapshot(ShareSnapshot {
            state_epoch,
            create_timestamp_ms,
            write_timestamp_ms,
            progress,
        }),
        None => ShareRecord::Update(progress),
    })
}

/// Encodes an update, or with `snapshot` a snapshot.
fn value(progress: &ShareUpdate, snapshot: Option<&ShareSnapshot>) -> Bytes {
    let mut out = Vec::with_capacity(56 + 20 * progress.batches.len());
    out.put_i16(0);
    out.put_i32(progress.snapshot_epoch);
    if let Some(snapshot) = snapshot {
        out.put_i32(snapshot.state_epoch);
    }
    out.put_i32(progress.leader_epoch);
    out.put_i64(progress.start_offset);
    if let Some(snapshot) = snapshot {
        out.put_i64(snapshot.create_timestamp_ms);
        out.put_i64(snapshot.write_timestamp_ms);
    }

    put_compact_array_len(&mut out, progress.batches.len());
    for batch in &progress.batches {
        out.put_i64(batch.first_offset);
        out.put_i64(batch.last_offset);
        out.put_i8(batch.delivery_state);
        out.put_i16(batch.delivery_count);
        put_uvarint(&mut out, 0);
    }

    match progress.delivery_complete_count {
        UNSET => put_uvarint(&mut out, 0),
        count => put_tagged_fields(&mut out, &[(0, &count.to_be_bytes())]),
    }
    Bytes::from(out)
}
