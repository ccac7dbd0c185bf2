//! Codec for the records of share groups (KIP-932). All values use version 0, which is a flexible version.

use bytes::BufMut;
use trial_wire::Uuid;
use trial_wire::primitive::{
    ReadError, Reader, put_compact_array, put_compact_string, put_uuid, put_uvarint,
};

use super::consumer::{decode, encode, partitions, put_i32, put_partitions, put_str};
use super::streams::{TargetEpoch, put_target_epoch, target_epoch};
use super::{GroupRecordError, TopicPartitions, read_value};
use crate::CoordinatorRecord;

/// A record of a share group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareGroupRecord<'a> {
    /// The group.
    pub group: &'a str,
    /// The rest of the key, and the value.
    pub part: SharePart<'a>,
}

/// The part of a share group that a record sets. `None` is a tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SharePart<'a> {
    /// ShareGroupMemberMetadata (key 10), with the member's id.
    Member(&'a str, Option<ShareMemberMetadata<'a>>),
    /// ShareGroupMetadata (11). A tombstone deletes the group.
    Epoch(Option<ShareGroupEpoch>),
    /// ShareGroupTargetAssignmentMetadata (12).
    TargetEpoch(Option<TargetEpoch>),
    /// ShareGroupTargetAssignmentMember (13), with the member's id.
    Target(&'a str, Option<Vec<TopicPartitions>>),
    /// ShareGroupCurrentMemberAssignment (14), with the member's id.
    Assignment(&'a str, Option<ShareMemberAssignment>),
    /// ShareGroupStatePartitionMetadata (15).
    StatePartitions(Option<ShareStatePartitions<'a>>),
}

/// The identity and subscription that a member reported.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareMemberMetadata<'a> {
    /// `client.rack`.
    pub rack_id: Option<&'a str>,
    /// `client.id`.
    pub client_id: &'a str,
    /// The client's address.
    pub client_host: &'a str,
    /// The subscription.
    pub subscribed_topic_names: Vec<&'a str>,
}

/// A group's epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ShareGroupEpoch {
    /// Rises when members, subscriptions or topics change.
    pub epoch: i32,
    /// A hash of the subscribed topics as of that epoch (KIP-1101).
    pub metadata_hash: i64,
}

/// A member's current assignment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareMemberAssignment {
    /// The member epoch.
    pub member_epoch: i32,
    /// The previous epoch, still accepted from a member that missed the last bump.
    pub previous_member_epoch: i32,
    /// The assigned partitions.
    pub assigned: Vec<TopicPartitions>,
}

/// The partitions for which share coordinators may hold state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareStatePartitions<'a> {
    /// Partitions whose initialization has begun.
    pub initializing: Vec<NamedPartitions<'a>>,
    /// Partitions that may be assigned.
    pub initialized: Vec<NamedPartitions<'a>>,
    /// The ids and names of topics whose state is being deleted.
    pub deleting: Vec<(Uuid, &'a str)>,
}

/// Partitions of one topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamedPartitions<'a> {
    /// The topic's id.
    pub topic_id: Uuid,
    /// The topic's name.
    pub name: &'a str,
    /// The partitions' indexes.
    pub partitions: Vec<i32>,
}

impl SharePart<'_> {
    /// Returns true if the record has no value.
    pub fn is_tombstone(&self) -> bool {
        use SharePart::*;
        matches!(
            self,
            Member(_, None)
                | Epoch(None)
                | TargetEpoch(None)
                | Target(_, None)
                | Assignment(_, None)
                | StatePartitions(None)
        )
    }
}

impl<'a> ShareGroupRecord<'a> {
    /// Encodes the key and value.
    pub fn encode(&self) -> CoordinatorRecord {
        let group = self.group;
        match &self.part {
            SharePart::Member(member, value) => encode(10, &[group, member], value.as_ref(), |out, value| {
                put_compact_string(out, value.rack_id);
                put_str(out, &value.client_id);
                put_str(out, &value.client_host);
                put_compact_array(out, &value.subscribed_topic_names, put_str);
            }),
            SharePart::Epoch(value) => encode(11, &[group], value.as_ref(), |out, value| {
                out.put_i32(value.epoch);
                out.put_i64(value.metadata_hash);
            }),
            SharePart::TargetEpoch(value) => encode(12, &[group], value.as_ref(), put_target_epoch),
            SharePart::Target(member, value) => {
                encode(13, &[group, member], value.as_deref(), |out, value| {
                    put_compact_array(out, value, put_partitions);
                })
            }
            SharePart::Assignment(member, value) => {
                encode(14, &[group, member], value.as_ref(), |out, value| {
                    out.put_i32(value.member_epoch);
                    out.put_i32(value.previous_member_epoch);
                    // The state is always "stable", because nothing has to be revoked.
                    out.put_i8(0);
                    put_compact_array(out, &value.assigned, put_partitions);
                })
            }
            SharePart::StatePartitions(value) => encode(15, &[group], value.as_ref(), put_state_partitions),
        }
    }

    pub(super) fn read(
        kind: i16,
        key: &mut Reader<'a>,
        value: Option<&'a [u8]>,
    ) -> Result<Self, GroupRecordError> {
        let group = key.string()?;
        let part = match kind {
            10 => SharePart::Member(key.string()?, decode(kind, value, member)?),
            11 => SharePart::Epoch(decode(kind, value, |reader| {
                Ok(ShareGroupEpoch { epoch: reader.i32()?, metadata_hash: reader.i64()? })
            })?),
            12 => SharePart::TargetEpoch(read_value(kind, value, 0..=0, |_, reader| target_epoch(reader))?),
            13 => SharePart::Target(
                key.string()?,
                decode(kind, value, |reader| reader.compact_array(partitions))?,
            ),
            14 => SharePart::Assignment(key.string()?, decode(kind, value, assignment)?),
            15 => SharePart::StatePartitions(decode(kind, value, state_partitions)?),
            _ => unreachable!("caller checked the record type"),
        };
        Ok(ShareGroupRecord { group, part })
    }
}

fn member<'a>(reader: &mut Reader<'a>) -> Result<ShareMemberMetadata<'a>, ReadError> {
    Ok(ShareMemberMetadata {
        rack_id: reader.compact_nullable_string()?,
        client_id: reader.compact_string()?,
        client_host: reader.compact_string()?,
        subscribed_topic_names: reader.compact_array(Reader::compact_string)?,
    })
}

fn assignment(reader: &mut Reader<'_>) -> Result<ShareMemberAssignment, ReadError> {
    let member_epoch = reader.i32()?;
    let previous_member_epoch = reader.i32()?;
    let _state = reader.i8()?;
    Ok(ShareMemberAssignment {
        member_epoch,
        previous_member_epoch,
        assigned: reader.compact_array(partitions)?,
    })
}

fn state_partitions<'a>(reader: &mut Reader<'a>) -> Result<ShareStatePartitions<'a>, ReadError> {
    let named = |reader: &mut Reader<'a>| {
        let topic = NamedPartitions {
            topic_id: reader.uuid()?,
            name: reader.compact_string()?,
            partitions: reader.compact_array(Reader::i32)?,
        };
        reader.skip_tagged_fields()?;
        Ok(topic)
    };
    Ok(ShareStatePartitions {
        initializing: reader.compact_array(named)?,
        initialized: reader.compact_array(named)?,
        deleting: reader.compact_array(|reader| {
            let topic = (reader.uuid()?, reader.compact_string()?);
            reader.skip_tagged_fields()?;
            Ok(topic)
        })?,
    })
}

fn put_state_partitions(out: &mut Vec<u8>, value: &ShareStatePartitions<'_>) {
    for topics in [&value.initializing, &value.initialized] {
        put_compact_array(out, topics, |out, topic| {
            put_uuid(out, topic.topic_id);
            put_str(out, &topic.name);
            put_compact_array(out, &topic.partitions, put_i32);
            put_uvarint(out, 0);
        });
    }
    put_compact_array(out, &value.deleting, |out, (topic_id, name)| {
        put_uuid(out, *topic_id);
        put_str(out, name);
        put_uvarint(out, 0);
    });
}
