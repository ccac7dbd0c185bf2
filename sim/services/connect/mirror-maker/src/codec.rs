//! The records in MirrorMaker's own topics, in its formats.

use trial_node::{Offset, TopicPartition};
use trial_wire::primitive::Reader;

/// The version that starts the value of a checkpoint and of a heartbeat.
const VERSION: i16 = 0;

/// The offsets of one record on the source and on the target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OffsetSync {
    /// The partition, by its name on the source.
    pub partition: TopicPartition,
    /// The record's offset on the source.
    pub upstream: Offset,
    /// The offset of its copy.
    pub downstream: Offset,
}

impl OffsetSync {
    /// Encodes the record's key.
    pub fn key(&self) -> Vec<u8> {
        encode_partition(&self.partition)
    }

    /// Encodes the record's value.
    pub fn value(&self) -> Vec<u8> {
        [self.upstream.0.to_be_bytes(), self.downstream.0.to_be_bytes()].concat()
    }

    /// Decodes a record, unless it is of another kind.
    pub fn decode(key: &[u8], value: &[u8]) -> Option<OffsetSync> {
        let mut value = Reader::new(value);
        Some(OffsetSync {
            partition: read_partition(&mut Reader::new(key))?,
            upstream: Offset(value.i64().ok()?),
            downstream: Offset(value.i64().ok()?),
        })
    }
}

/// A group's committed offset on the source, and the offset from which it can go on at the target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checkpoint {
    /// The group.
    pub group: String,
    /// The partition, by its name on the target.
    pub partition: TopicPartition,
    /// The committed offset on the source.
    pub upstream: Offset,
    /// The translated offset.
    pub downstream: Offset,
    /// The metadata of the commit.
    pub metadata: String,
}

impl Checkpoint {
    /// Encodes the record's key.
    pub fn key(&self) -> Vec<u8> {
        [encode_string(&self.group), encode_partition(&self.partition)].concat()
    }

    /// Encodes the record's value.
    pub fn value(&self) -> Vec<u8> {
        let offsets = [self.upstream.0.to_be_bytes(), self.downstream.0.to_be_bytes()].concat();
        [&VERSION.to_be_bytes()[..], &offsets, &encode_string(&self.metadata)].concat()
    }

    /// Decodes a record, unless it is of another kind.
    pub fn decode(key: &[u8], value: &[u8]) -> Option<Checkpoint> {
        let mut key = Reader::new(key);
        let mut value = Reader::new(value);
        value.i16().ok()?;
        Some(Checkpoint {
            group: read_string(&mut key)?,
            partition: read_partition(&mut key)?,
            upstream: Offset(value.i64().ok()?),
            downstream: Offset(value.i64().ok()?),
            metadata: read_string(&mut value)?,
        })
    }
}

/// A sign that a flow's workers can write to its target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Heartbeat {
    /// The alias of the source.
    pub source: String,
    /// The alias of the target.
    pub target: String,
    /// The worker's clock, in milliseconds since the epoch.
    pub timestamp_ms: i64,
}

impl Heartbeat {
    /// Encodes the record's key.
    pub fn key(&self) -> Vec<u8> {
        [encode_string(&self.source), encode_string(&self.target)].concat()
    }

    /// Encodes the record's value.
    pub fn value(&self) -> Vec<u8> {
        [&VERSION.to_be_bytes()[..], &self.timestamp_ms.to_be_bytes()].concat()
    }
}

/// Encodes a STRING. Kafka's limits keep names and metadata shorter than it can hold.
fn encode_string(text: &str) -> Vec<u8> {
    let text = &text[..text.floor_char_boundary(i16::MAX as usize)];
    [&(text.len() as i16).to_be_bytes(), text.as_bytes()].concat()
}

fn encode_partition(partition: &TopicPartition) -> Vec<u8> {
    [&encode_string(partition.topic.as_str())[..], &partition.partition.to_be_bytes()].concat()
}

fn read_string(reader: &mut Reader<'_>) -> Option<String> {
    reader.nullable_string().ok()?.map(str::to_owned)
}

fn read_partition(reader: &mut Reader<'_>) -> Option<TopicPartition> {
    Some(TopicPartition::new(read_string(reader)?, reader.i32().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_checkpoint_has_kafkas_layout() {
        let checkpoint = Checkpoint {
            group: "g".to_owned(),
            partition: TopicPartition::new("A.t", 2),
            upstream: Offset(258),
            downstream: Offset(7),
            metadata: "m".to_owned(),
        };
        let (key, value) = (checkpoint.key(), checkpoint.value());
        assert_eq!(key, b"\0\x01g\0\x03A.t\0\0\0\x02");
        assert_eq!(value, b"\0\0\0\0\0\0\0\0\x01\x02\0\0\0\0\0\0\0\x07\0\x01m");

        assert!((0..value.len()).all(|len| Checkpoint::decode(&key, &value[..len]).is_none()));
        assert_eq!(Checkpoint::decode(&key, &value), Some(checkpoint));
    }

    #[test]
    fn an_offset_sync_has_no_version() {
        let sync =
            OffsetSync { partition: TopicPartition::new("t", 1), upstream: Offset(3), downstream: Offset(4) };
        assert_eq!(sync.key(), b"\0\x01t\0\0\0\x01");
        assert_eq!(sync.value(), b"\0\0\0\0\0\0\0\x03\0\0\0\0\0\0\0\x04");
        assert_eq!(OffsetSync::decode(&sync.key(), &sync.value()), Some(sync));
    }

    #[test]
    fn a_heartbeat_names_its_flow() {
        let heartbeat = Heartbeat { source: "A".to_owned(), target: "B".to_owned(), timestamp_ms: 5 };
        assert_eq!(heartbeat.key(), b"\0\x01A\0\x01B");
        assert_eq!(heartbeat.value(), b"\0\0\0\0\0\0\0\0\0\x05");
    }
}
