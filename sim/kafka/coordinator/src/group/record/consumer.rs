//! Codec for the records of KIP-848 groups. All values use version 0, which is a flexible version.

use trial_node::TopicIdPartition;
use trial_sorted::SortedMap;
use trial_wire::Uuid;
use trial_wire::primitive::{
    ReadError, Reader, put_compact_array, put_compact_array_len, put_compact_bytes, put_compact_string,
    put_string, put_tagged_fields, put_uuid, put_uvarint,
};

use super::streams::{TargetEpoch, put_target_epoch, target_epoch};
use super::{GroupRecordError, read_value, record};
use crate::CoordinatorRecord;

/// A record of a KIP-848 group. A record without a value is a tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConsumerGroupRecord<'a> {
    /// ConsumerGroupMetadata (key 3): the group epoch. A tombstone deletes the group.
    Metadata {
        /// The group.
        group: &'a str,
        /// The group epoch.
        epoch: Option<i32>,
    },
    /// ConsumerGroupPartitionMetadata (4): the subscribed topics as of the last epoch bump.
    PartitionMetadata {
        /// The group.
        group: &'a str,
        /// The topics.
        topics: Option<Vec<TopicMetadata<'a>>>,
    },
    /// ConsumerGroupMemberMetadata (5): a member's identity, subscription and settings.
    MemberMetadata {
        /// The group.
        group: &'a str,
        /// The member's id.
        member: &'a str,
        /// The member's metadata.
        value: Option<ConsumerMemberMetadata<'a>>,
    },
    /// ConsumerGroupTargetAssignmentMetadata (6).
    TargetAssignmentMetadata {
        /// The group.
        group: &'a str,
        /// The group epoch the target assignment was computed for, and the time.
        epoch: Option<TargetEpoch>,
    },
    /// ConsumerGroupTargetAssignmentMember (7): a member's target assignment.
    TargetAssignmentMember {
        /// The group.
        group: &'a str,
        /// The member's id.
        member: &'a str,
        /// The target partitions.
        partitions: Option<Vec<TopicPartitions>>,
    },
    /// ConsumerGroupCurrentMemberAssignment (8): a member's current assignment.
    CurrentMemberAssignment {
        /// The group.
        group: &'a str,
        /// The member's id.
        member: &'a str,
        /// The assignment.
        value: Option<CurrentMemberAssignment>,
    },
    /// ConsumerGroupRegularExpression (16): the topics that a regular expression was resolved to.
    RegularExpression {
        /// The group.
        group: &'a str,
        /// The expression.
        regex: &'a str,
        /// The topics.
        value: Option<RegularExpression<'a>>,
    },
}

/// Metadata of a subscribed topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TopicMetadata<'a> {
    /// The topic id.
    pub topic_id: Uuid,
    /// The topic name.
    pub name: &'a str,
    /// The partition count.
    pub partitions: i32,
}

/// The identity, subscription and settings reported by a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsumerMemberMetadata<'a> {
    /// `group.instance.id`.
    pub instance_id: Option<&'a str>,
    /// `client.rack`.
    pub rack_id: Option<&'a str>,
    /// `client.id`.
    pub client_id: &'a str,
    /// The client's address.
    pub client_host: &'a str,
    /// Topics subscribed to by name.
    pub subscribed_topic_names: Vec<&'a str>,
    /// The regex subscription.
    pub subscribed_topic_regex: Option<&'a str>,
    /// The time allowed for revoking partitions, in milliseconds.
    pub rebalance_timeout_ms: i32,
    /// The preferred assignor.
    pub server_assignor: Option<&'a str>,
    /// Set if the member uses the classic protocol.
    pub classic: Option<ClassicMemberMetadata<'a>>,
}

/// The JoinGroup parameters of a classic member in a KIP-848 group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClassicMemberMetadata<'a> {
    /// The session timeout, in milliseconds.
    pub session_timeout_ms: i32,
    /// Supported assignors and their metadata.
    pub protocols: Vec<(&'a str, &'a [u8])>,
}

/// Partitions of one topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicPartitions {
    /// The topic.
    pub topic_id: Uuid,
    /// The partitions' indexes.
    pub partitions: Vec<i32>,
}

impl TopicPartitions {
    fn each(&self) -> impl Iterator<Item = TopicIdPartition> {
        self.partitions.iter().map(|&partition| TopicIdPartition { topic_id: self.topic_id, partition })
    }
}

/// A member's current assignment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CurrentMemberAssignment {
    /// The member epoch.
    pub member_epoch: i32,
    /// The previous epoch, still accepted from a member that missed the last bump.
    pub previous_member_epoch: i32,
    /// 0 stable, 1 unrevoked partitions, 2 unreleased partitions, 127 unknown.
    pub state: i8,
    /// The assigned partitions.
    pub assigned: Vec<TopicPartitions>,
    /// Partitions the member has yet to revoke.
    pub pending_revocation: Vec<TopicPartitions>,
    /// The epoch in which the member got each partition of both lists (KIP-1251). Empty before Kafka 4.3.
    pub assignment_epochs: SortedMap<TopicIdPartition, i32>,
}

/// The topics that match a regex.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegularExpression<'a> {
    /// The topic names.
    pub topics: Vec<&'a str>,
    /// The metadata offset at resolution.
    pub version: i64,
    /// Time of resolution, in Unix milliseconds.
    pub timestamp_ms: i64,
}

impl<'a> ConsumerGroupRecord<'a> {
    /// Returns the group id.
    pub fn group(&self) -> &'a str {
        match self {
            ConsumerGroupRecord::Metadata { group, .. }
            | ConsumerGroupRecord::PartitionMetadata { group, .. }
            | ConsumerGroupRecord::MemberMetadata { group, .. }
            | ConsumerGroupRecord::TargetAssignmentMetadata { group, .. }
            | ConsumerGroupRecord::TargetAssignmentMember { group, .. }
            | ConsumerGroupRecord::CurrentMemberAssignment { group, .. }
            | ConsumerGroupRecord::RegularExpression { group, .. } => group,
        }
    }

    /// Returns true if the record holds a classic member's metadata.
    pub fn is_classic_member(&self) -> bool {
        matches!(self, ConsumerGroupRecord::MemberMetadata { value: Some(value), .. } if value.classic.is_some())
    }

    /// Returns true if the record has no value.
    pub fn is_tombstone(&self) -> bool {
        match self {
            ConsumerGroupRecord::Metadata { epoch, .. } => epoch.is_none(),
            ConsumerGroupRecord::TargetAssignmentMetadata { epoch, .. } => epoch.is_none(),
            ConsumerGroupRecord::PartitionMetadata { topics, .. } => topics.is_none(),
            ConsumerGroupRecord::MemberMetadata { value, .. } => value.is_none(),
            ConsumerGroupRecord::TargetAssignmentMember { partitions, .. } => partitions.is_none(),
            ConsumerGroupRecord::CurrentMemberAssignment { value, .. } => value.is_none(),
            ConsumerGroupRecord::RegularExpression { value, .. } => value.is_none(),
        }
    }

    /// Encodes the key and value.
    pub fn encode(&self) -> CoordinatorRecord {
        match self {
            ConsumerGroupRecord::Metadata { group, epoch } => encode(3, &[group], epoch.as_ref(), put_i32),
            ConsumerGroupRecord::PartitionMetadata { group, topics } => {
                encode(4, &[group], topics.as_deref(), |out, topics| {
                    put_compact_array(out, topics, put_topic_metadata)
                })
            }
            ConsumerGroupRecord::MemberMetadata { group, member, value } => {
                encode(5, &[group, member], value.as_ref(), put_member)
            }
            ConsumerGroupRecord::TargetAssignmentMetadata { group, epoch } => {
                encode(6, &[group], epoch.as_ref(), put_target_epoch)
            }
            ConsumerGroupRecord::TargetAssignmentMember { group, member, partitions } => {
                encode(7, &[group, member], partitions.as_deref(), |out, partitions| {
                    put_compact_array(out, partitions, put_partitions);
                })
            }
            ConsumerGroupRecord::CurrentMemberAssignment { group, member, value } => {
                encode(8, &[group, member], value.as_ref(), |out, value| {
                    put_i32(out, &value.member_epoch);
                    put_i32(out, &value.previous_member_epoch);
                    out.extend_from_slice(&value.state.to_be_bytes());
                    for topics in [&value.assigned, &value.pending_revocation] {
                        put_compact_array(out, topics, |out, topic| {
                            put_held(out, topic, &value.assignment_epochs)
                        });
                    }
                })
            }
            ConsumerGroupRecord::RegularExpression { group, regex, value } => {
                encode(16, &[group, regex], value.as_ref(), |out, value| {
                    put_compact_array(out, &value.topics, put_str);
                    out.extend_from_slice(&value.version.to_be_bytes());
                    out.extend_from_slice(&value.timestamp_ms.to_be_bytes());
                })
            }
        }
    }

    pub(super) fn read(
        kind: i16,
        key: &mut Reader<'a>,
        value: Option<&'a [u8]>,
    ) -> Result<Self, GroupRecordError> {
        let group = key.string()?;

        Ok(match kind {
            3 => ConsumerGroupRecord::Metadata { group, epoch: decode(kind, value, Reader::i32)? },
            4 => ConsumerGroupRecord::PartitionMetadata {
                group,
                topics: decode(kind, value, |reader| reader.compact_array(topic_metadata))?,
            },
            5 => ConsumerGroupRecord::MemberMetadata {
                group,
                member: key.string()?,
                value: read_value(kind, value, 0..=0, |_, reader| member(reader))?,
            },
            6 => ConsumerGroupRecord::TargetAssignmentMetadata {
                group,
                epoch: read_value(kind, value, 0..=0, |_, reader| target_epoch(reader))?,
            },
            7 => ConsumerGroupRecord::TargetAssignmentMember {
                group,
                member: key.string()?,
                partitions: decode(kind, value, |reader| reader.compact_array(partitions))?,
            },
            8 => ConsumerGroupRecord::CurrentMemberAssignment {
                group,
                member: key.string()?,
                value: decode(kind, value, |reader| {
                    let mut assignment_epochs = SortedMap::new();
                    Ok(CurrentMemberAssignment {
                        member_epoch: reader.i32()?,
                        previous_member_epoch: reader.i32()?,
                        state: reader.i8()?,
                        assigned: held(reader, &mut assignment_epochs)?,
                        pending_revocation: held(reader, &mut assignment_epochs)?,
                        assignment_epochs,
                    })
                })?,
            },
            16 => ConsumerGroupRecord::RegularExpression {
                group,
                regex: key.string()?,
                value: decode(kind, value, |reader| {
                    Ok(RegularExpression {
                        topics: reader.compact_array(Reader::compact_string)?,
                        version: reader.i64()?,
                        timestamp_ms: reader.i64()?,
                    })
                })?,
            },
            _ => unreachable!("caller checked the record type"),
        })
    }
}

/// Encodes a record with no tagged fields, except for keys 5, 6 and 12, where `put` writes them.
pub(super) fn encode<T: ?Sized>(
    kind: i16,
    key: &[&str],
    value: Option<&T>,
    put: impl FnOnce(&mut Vec<u8>, &T),
) -> CoordinatorRecord {
    let put_key = |out: &mut Vec<u8>| {
        for part in key {
            put_string(out, part);
        }
    };
    let put_value = value.map(|value| {
        |out: &mut Vec<u8>| {
            out.extend_from_slice(&0i16.to_be_bytes());
            put(out, value);
            if !matches!(kind, 5 | 6 | 12) {
                put_uvarint(out, 0);
            }
        }
    });
    record(kind, put_key, put_value)
}

/// Decodes a value and skips its tagged fields.
pub(super) fn decode<'a, T>(
    kind: i16,
    value: Option<&'a [u8]>,
    read: impl FnOnce(&mut Reader<'a>) -> Result<T, ReadError>,
) -> Result<Option<T>, GroupRecordError> {
    read_value(kind, value, 0..=0, |_, reader| {
        let value = read(reader)?;
        reader.skip_tagged_fields()?;
        Ok(value)
    })
}

pub(super) fn put_i32(out: &mut Vec<u8>, value: &i32) {
    out.extend_from_slice(&value.to_be_bytes());
}

pub(super) fn put_str(out: &mut Vec<u8>, value: &&str) {
    put_compact_string(out, Some(value));
}

fn topic_metadata<'a>(reader: &mut Reader<'a>) -> Result<TopicMetadata<'a>, ReadError> {
    let topic =
        TopicMetadata { topic_id: reader.uuid()?, name: reader.compact_string()?, partitions: reader.i32()? };
    // The racks of each partition, which Kafka 4 no longer writes.
    for _ in 0..reader.compact_array_len()? {
        reader.i32()?;
        reader.compact_array(Reader::compact_string)?;
        reader.skip_tagged_fields()?;
    }
    reader.skip_tagged_fields()?;
    Ok(topic)
}

fn put_topic_metadata(out: &mut Vec<u8>, topic: &TopicMetadata<'_>) {
    put_uuid(out, topic.topic_id);
    put_compact_string(out, Some(topic.name));
    put_i32(out, &topic.partitions);
    put_compact_array_len(out, 0);
    put_uvarint(out, 0);
}

pub(super) fn partitions(reader: &mut Reader<'_>) -> Result<TopicPartitions, ReadError> {
    let partitions =
        TopicPartitions { topic_id: reader.uuid()?, partitions: reader.compact_array(Reader::i32)? };
    reader.skip_tagged_fields()?;
    Ok(partitions)
}

pub(super) fn put_partitions(out: &mut Vec<u8>, topic: &TopicPartitions) {
    put_uuid(out, topic.topic_id);
    put_compact_array(out, &topic.partitions, put_i32);
    put_uvarint(out, 0);
}

/// Reads a member's partitions, and adds their assignment epochs to `epochs`.
fn held(
    reader: &mut Reader<'_>,
    epochs: &mut SortedMap<TopicIdPartition, i32>,
) -> Result<Vec<TopicPartitions>, ReadError> {
    let mut topics = Vec::new();
    for _ in 0..reader.compact_array_len()? {
        let topic =
            TopicPartitions { topic_id: reader.uuid()?, partitions: reader.compact_array(Reader::i32)? };
        reader.tagged_fields(|tag, mut field| {
            if tag == 0 {
                epochs.extend(topic.each().zip(field.compact_array(Reader::i32)?));
            }
            Ok(())
        })?;
        topics.push(topic);
    }
    Ok(topics)
}

fn put_held(out: &mut Vec<u8>, topic: &TopicPartitions, epochs: &SortedMap<TopicIdPartition, i32>) {
    let epochs: Option<Vec<i32>> = topic.each().map(|partition| epochs.get(&partition).copied()).collect();
    let Some(epochs) = epochs.filter(|epochs| !epochs.is_empty()) else { return put_partitions(out, topic) };

    let mut field = Vec::new();
    put_compact_array(&mut field, &epochs, put_i32);
    put_uuid(out, topic.topic_id);
    put_compact_array(out, &topic.partitions, put_i32);
    put_tagged_fields(out, &[(0, &field)]);
}

fn member<'a>(reader: &mut Reader<'a>) -> Result<ConsumerMemberMetadata<'a>, ReadError> {
    let mut member = ConsumerMemberMetadata {
        instance_id: reader.compact_nullable_string()?,
        rack_id: reader.compact_nullable_string()?,
        client_id: reader.compact_string()?,
        client_host: reader.compact_string()?,
        subscribed_topic_names: reader.compact_array(Reader::compact_string)?,
        subscribed_topic_regex: reader.compact_nullable_string()?,
        rebalance_timeout_ms: reader.i32()?,
        server_assignor: reader.compact_nullable_string()?,
        classic: None,
    };
    reader.tagged_fields(|tag, mut field| {
        if tag == 0 {
            member.classic = classic_member(&mut field)?;
            field.finish()?;
        }
        Ok(())
    })?;
    Ok(member)
}

/// Reads a nullable struct, which starts with a presence byte.
fn classic_member<'a>(reader: &mut Reader<'a>) -> Result<Option<ClassicMemberMetadata<'a>>, ReadError> {
    if reader.i8()? < 0 {
        return Ok(None);
    }
    let session_timeout_ms = reader.i32()?;
    let protocols = reader.compact_array(|reader| {
        let protocol = (reader.compact_string()?, reader.compact_bytes()?);
        reader.skip_tagged_fields()?;
        Ok(protocol)
    })?;
    reader.skip_tagged_fields()?;
    Ok(Some(ClassicMemberMetadata { session_timeout_ms, protocols }))
}

fn put_member(out: &mut Vec<u8>, member: &ConsumerMemberMetadata<'_>) {
    put_compact_string(out, member.instance_id);
    put_compact_string(out, member.rack_id);
    put_compact_string(out, Some(member.client_id));
    put_compact_string(out, Some(member.client_host));
    put_compact_array(out, &member.subscribed_topic_names, put_str);
    put_compact_string(out, member.subscribed_topic_regex);
    put_i32(out, &member.rebalance_timeout_ms);
    put_compact_string(out, member.server_assignor);
    let Some(classic) = &member.classic else {
        return put_uvarint(out, 0);
    };
    let mut field = vec![1];
    put_i32(&mut field, &classic.session_timeout_ms);
    put_compact_array(&mut field, &classic.protocols, |out, (name, metadata)| {
        put_compact_string(out, Some(name));
        put_compact_bytes(out, Some(metadata));
        put_uvarint(out, 0);
    });
    put_uvarint(&mut field, 0);
    put_tagged_fields(out, &[(0, &field)]);
}
