//! Encodes and decodes the records of `__consumer_offsets`.
//!
//! A key starts with an INT16 record type, and a value with an INT16 version. Decoded records borrow from
//! their input. Kafka defines the schemas in `group-coordinator/src/main/resources/common/message/*.json`.

mod classic;
mod consumer;
mod offset;
mod share;
mod streams;
#[cfg(test)]
mod tests;

use bytes::Bytes;
use trial_wire::primitive::{ReadError, Reader, put_string};

pub use classic::{ClassicGroupMetadata, GenerationMember};
pub use consumer::{
    ClassicMemberMetadata, ConsumerGroupRecord, ConsumerMemberMetadata, CurrentMemberAssignment,
    RegularExpression, TopicMetadata, TopicPartitions,
};
pub use offset::{OffsetCommit, OffsetCommitKey};
pub use share::{
    NamedPartitions, ShareGroupEpoch, ShareGroupRecord, ShareMemberAssignment, ShareMemberMetadata,
    SharePart, ShareStatePartitions,
};
pub(super) use streams::by_subtopology;
pub use streams::{
    CopartitionGroup, HeldTasks, InternalTopic, StreamsAssignment, StreamsGroupEpoch, StreamsGroupRecord,
    StreamsMemberMetadata, StreamsMemberState, StreamsPart, Subtopology, TargetEpoch, TaskId, Tasks,
    Topology,
};

use crate::CoordinatorRecord;

/// One record of `__consumer_offsets`. Without a value it is a tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupRecord<'a> {
    /// A committed offset (keys 0 and 1).
    Offset {
        /// The group and partition.
        key: OffsetCommitKey<'a>,
        /// The offset and its metadata.
        value: Option<OffsetCommit<'a>>,
    },
    /// A classic group (key 2).
    Group {
        /// The group.
        group: &'a str,
        /// The group's latest generation.
        value: Option<ClassicGroupMetadata<'a>>,
    },
    /// A record of a KIP-848 group (keys 3 to 8 and 16).
    Consumer(ConsumerGroupRecord<'a>),
    /// A record of a share group (keys 10 to 15).
    Share(ShareGroupRecord<'a>),
    /// A record of a streams group (keys 17 and 19 to 23).
    Streams(StreamsGroupRecord<'a>),
}

/// An error decoding a `__consumer_offsets` record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum GroupRecordError {
    /// The key or the value is malformed.
    #[error(transparent)]
    Malformed(#[from] ReadError),
    /// The value has an unsupported version.
    #[error("record type {key} has unsupported value version {version}")]
    Version {
        /// The record type from the key.
        key: i16,
        /// The value's version.
        version: i16,
    },
}

impl<'a> GroupRecord<'a> {
    /// Decodes a record. Returns `None` for unknown types.
    ///
    /// # Errors
    /// [`GroupRecordError`].
    pub fn decode(
        key: &'a [u8],
        value: Option<&'a [u8]>,
    ) -> Result<Option<GroupRecord<'a>>, GroupRecordError> {
        let mut key = Reader::new(key);
        let kind = key.i16()?;
        let record = match kind {
            0 | 1 => {
                let key = OffsetCommitKey::read(&mut key)?;
                let value = read_value(kind, value, 0..=4, OffsetCommit::read)?;
                GroupRecord::Offset { key, value }
            }
            2 => {
                let group = key.string()?;
                let value = read_value(kind, value, 0..=4, ClassicGroupMetadata::read)?;
                GroupRecord::Group { group, value }
            }
            3..=8 | 16 => GroupRecord::Consumer(ConsumerGroupRecord::read(kind, &mut key, value)?),
            10..=15 => GroupRecord::Share(ShareGroupRecord::read(kind, &mut key, value)?),
            17 | 19..=23 => GroupRecord::Streams(StreamsGroupRecord::read(kind, &mut key, value)?),
            _ => return Ok(None),
        };
        key.finish()?;
        Ok(Some(record))
    }

    /// Encodes the record in the versions that Kafka 4 writes.
    pub fn encode(&self) -> CoordinatorRecord {
        match self {
            GroupRecord::Offset { key, value } => {
                record(1, |out| key.put(out), value.as_ref().map(|value| |out: &mut _| value.put(out)))
            }
            GroupRecord::Group { group, value } => record(
                2,
                |out| put_string(out, group),
                value.as_ref().map(|value| |out: &mut _| value.put(out)),
            ),
            GroupRecord::Consumer(part) => part.encode(),
            GroupRecord::Streams(record) => record.part.encode(record.group),
            GroupRecord::Share(part) => part.encode(),
        }
    }
}

/// Reads a value's version, then its body with `read`. Trailing bytes are an error.
fn read_value<'a, T>(
    key: i16,
    value: Option<&'a [u8]>,
    versions: std::ops::RangeInclusive<i16>,
    read: impl FnOnce(i16, &mut Reader<'a>) -> Result<T, ReadError>,
) -> Result<Option<T>, GroupRecordError> {
    let Some(value) = value else { return Ok(None) };
    let mut reader = Reader::new(value);
    let version = reader.i16()?;
    if !versions.contains(&version) {
        return Err(GroupRecordError::Version { key, version });
    }
    let read = read(version, &mut reader)?;
    reader.finish()?;
    Ok(Some(read))
}

/// Builds a record of type `kind`. `put_value` must also write the version.
fn record(
    kind: i16,
    put_key: impl FnOnce(&mut Vec<u8>),
    put_value: Option<impl FnOnce(&mut Vec<u8>)>,
) -> CoordinatorRecord {
    let mut key = Vec::with_capacity(64);
    key.extend_from_slice(&kind.to_be_bytes());
    put_key(&mut key);
    let value = put_value.map(|put| {
        let mut value = Vec::with_capacity(64);
        put(&mut value);
        Bytes::from(value)
    });
    CoordinatorRecord { key: Bytes::from(key), value }
}
