//! Codec for the records of streams groups (KIP-1071). All values use version 0, which is a flexible version.
//!
//! Kafka assigns no warm-up tasks yet, so their lists are written empty and skipped when read.

use trial_sorted::{SortedMap, SortedSet};
use trial_wire::primitive::{
    ReadError, Reader, put_compact_array, put_compact_array_len, put_compact_string, put_string,
    put_tagged_fields, put_uvarint,
};
use trial_wire::{StrBytes, TopicName};

use super::consumer::put_i32;
use super::{GroupRecordError, read_value, record};
use crate::CoordinatorRecord;
use crate::group::context::owned;

/// A record of a streams group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StreamsGroupRecord<'a> {
    /// The group.
    pub group: &'a str,
    /// The part of the group that the record replaces.
    pub part: StreamsPart<'a>,
}

/// A part of a streams group. Without a value, its record is a tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StreamsPart<'a> {
    /// StreamsGroupMetadata (key 17). A tombstone deletes the group.
    Epoch(Option<StreamsGroupEpoch>),
    /// StreamsGroupMemberMetadata (19), with the member's id.
    Member(&'a str, Option<StreamsMemberMetadata>),
    /// StreamsGroupTargetAssignmentMetadata (20).
    TargetEpoch(Option<TargetEpoch>),
    /// StreamsGroupTargetAssignmentMember (21), with the member's id.
    Target(&'a str, Option<Tasks>),
    /// StreamsGroupCurrentMemberAssignment (22), with the member's id.
    Assignment(&'a str, Option<StreamsAssignment>),
    /// StreamsGroupTopology (23).
    Topology(Option<Topology>),
}

/// The group epoch, and the inputs whose change raises it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StreamsGroupEpoch {
    /// The group epoch.
    pub epoch: i32,
    /// A hash of the topics that the topology needs.
    pub metadata_hash: i64,
    /// The topology's epoch if its topics fit it, and otherwise −1.
    pub validated_topology_epoch: i32,
    /// The assignor's settings.
    pub assignment_configs: SortedMap<StrBytes, StrBytes>,
}

/// The identity and settings of one stream thread.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StreamsMemberMetadata {
    /// `group.instance.id`.
    pub instance_id: Option<StrBytes>,
    /// `client.rack`.
    pub rack_id: Option<StrBytes>,
    /// `client.id`.
    pub client_id: StrBytes,
    /// The client's address.
    pub client_host: StrBytes,
    /// The time allowed for revoking tasks, in milliseconds.
    pub rebalance_timeout_ms: i32,
    /// The epoch of the member's topology.
    pub topology_epoch: i32,
    /// The process, whose threads share their state on disk.
    pub process_id: StrBytes,
    /// The host and port of `application.server`.
    pub endpoint: Option<(StrBytes, u16)>,
    /// The settings with the prefix `client.tag.`.
    pub client_tags: SortedMap<StrBytes, StrBytes>,
}

/// The origin of a target assignment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TargetEpoch {
    /// The group epoch that it was computed for.
    pub epoch: i32,
    /// The time at which it was computed, in Unix milliseconds; 0 if unknown.
    pub timestamp_ms: i64,
}

/// One partition of one subtopology.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TaskId {
    /// The subtopology's id.
    pub subtopology: StrBytes,
    /// The partition.
    pub partition: i32,
}

/// Tasks by role.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tasks {
    /// The tasks that process records.
    pub active: SortedSet<TaskId>,
    /// The tasks that only follow their changelogs.
    pub standby: SortedSet<TaskId>,
}

/// Tasks that a member has been given.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HeldTasks {
    /// The active tasks, each with the epoch since which the member has it.
    pub active: SortedMap<TaskId, i32>,
    /// The standby tasks.
    pub standby: SortedSet<TaskId>,
}

/// A member's progress towards its target.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum StreamsMemberState {
    /// It has the target of its epoch.
    #[default]
    Stable = 1,
    /// It must give up tasks first.
    UnrevokedTasks = 2,
    /// It waits for tasks that others still hold.
    UnreleasedTasks = 3,
}

/// A member's current assignment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StreamsAssignment {
    /// The member epoch.
    pub epoch: i32,
    /// The previous epoch, still accepted from a member that missed the last bump.
    pub previous_epoch: i32,
    /// The member's progress.
    pub state: StreamsMemberState,
    /// The assigned tasks.
    pub assigned: HeldTasks,
    /// The tasks that the member has yet to give up.
    pub revoking: HeldTasks,
}

/// The topics of an application, as its first member described them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topology {
    /// The topology epoch.
    pub epoch: i32,
    /// The subtopologies by id.
    pub subtopologies: SortedMap<StrBytes, Subtopology>,
}

/// A connected part of a topology. It runs as one task per partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Subtopology {
    /// The user's topics that it reads.
    pub sources: Vec<TopicName>,
    /// The changelogs of its stores.
    pub changelogs: Vec<InternalTopic>,
    /// The repartition topics that it writes.
    pub repartition_sinks: Vec<TopicName>,
    /// The repartition topics that it reads.
    pub repartition_sources: Vec<InternalTopic>,
    /// The sets of inputs that need equal partition counts.
    pub copartition_groups: Vec<CopartitionGroup>,
}

/// A topic that the broker creates for an application.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InternalTopic {
    /// The name.
    pub name: TopicName,
    /// The partition count, or 0 if the coordinator derives it.
    pub partitions: i32,
    /// The replication factor, or 0 for the broker's default.
    pub replication_factor: i16,
    /// The topic's configs.
    pub configs: Vec<(StrBytes, StrBytes)>,
}

/// Inputs of a subtopology that are joined.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CopartitionGroup {
    /// Indexes into [`Subtopology::sources`].
    pub sources: Vec<i16>,
    /// Indexes into [`Subtopology::repartition_sources`].
    pub repartition_sources: Vec<i16>,
}

impl StreamsPart<'_> {
    /// Returns true if the record has no value.
    pub fn is_tombstone(&self) -> bool {
        use StreamsPart::*;
        matches!(
            self,
            Epoch(None)
                | Member(_, None)
                | TargetEpoch(None)
                | Target(_, None)
                | Assignment(_, None)
                | Topology(None)
        )
    }

    /// Encodes the key and value for a group.
    pub fn encode(&self, group: &str) -> CoordinatorRecord {
        match self {
            StreamsPart::Epoch(value) => encode(17, &[group], value, put_epoch),
            StreamsPart::Member(member, value) => encode(19, &[group, member], value, put_member),
            StreamsPart::TargetEpoch(value) => encode(20, &[group], value, put_target_epoch),
            StreamsPart::Target(member, value) => encode(21, &[group, member], value, put_target),
            StreamsPart::Assignment(member, value) => encode(22, &[group, member], value, put_assignment),
            StreamsPart::Topology(value) => encode(23, &[group], value, put_topology),
        }
    }
}

impl<'a> StreamsGroupRecord<'a> {
    pub(super) fn read(
        kind: i16,
        key: &mut Reader<'a>,
        value: Option<&'a [u8]>,
    ) -> Result<Self, GroupRecordError> {
        let group = key.string()?;
        let part = match kind {
            17 => StreamsPart::Epoch(decode(kind, value, epoch)?),
            19 => StreamsPart::Member(key.string()?, decode(kind, value, member)?),
            20 => StreamsPart::TargetEpoch(decode(kind, value, target_epoch)?),
            21 => StreamsPart::Target(key.string()?, decode(kind, value, target)?),
            22 => StreamsPart::Assignment(key.string()?, decode(kind, value, assignment)?),
            23 => StreamsPart::Topology(decode(kind, value, topology)?),
            _ => unreachable!("caller checked the record type"),
        };
        Ok(StreamsGroupRecord { group, part })
    }
}

/// Groups sorted tasks by subtopology.
pub(in crate::group) fn by_subtopology<'t>(
    tasks: impl IntoIterator<Item = &'t TaskId>,
) -> Vec<(StrBytes, Vec<i32>)> {
    let mut grouped: Vec<(StrBytes, Vec<i32>)> = Vec::new();
    for task in tasks {
        match grouped.last_mut() {
            Some((id, partitions)) if *id == task.subtopology => partitions.push(task.partition),
            _ => grouped.push((task.subtopology.clone(), vec![task.partition])),
        }
    }
    grouped
}

/// `put` also writes the value's tagged fields.
fn encode<T>(kind: i16, key: &[&str], value: &Option<T>, put: fn(&mut Vec<u8>, &T)) -> CoordinatorRecord {
    let put_value = value.as_ref().map(|value| {
        move |out: &mut Vec<u8>| {
            out.extend_from_slice(&0i16.to_be_bytes());
            put(out, value);
        }
    });
    record(kind, |out| key.iter().for_each(|part| put_string(out, part)), put_value)
}

fn decode<T>(
    kind: i16,
    value: Option<&[u8]>,
    read: fn(&mut Reader<'_>) -> Result<T, ReadError>,
) -> Result<Option<T>, GroupRecordError> {
    read_value(kind, value, 0..=0, |_, reader| read(reader))
}

fn epoch(reader: &mut Reader<'_>) -> Result<StreamsGroupEpoch, ReadError> {
    let mut value = StreamsGroupEpoch {
        epoch: reader.i32()?,
        metadata_hash: reader.i64()?,
        validated_topology_epoch: -1,
        assignment_configs: SortedMap::new(),
    };
    reader.tagged_fields(|tag, mut field| {
        match tag {
            0 => value.validated_topology_epoch = field.i32()?,
            1 => value.assignment_configs = list(&mut field, pair)?,
            _ => {}
        }
        Ok(())
    })?;
    Ok(value)
}

fn put_epoch(out: &mut Vec<u8>, value: &StreamsGroupEpoch) {
    put_i32(out, &value.epoch);
    out.extend_from_slice(&value.metadata_hash.to_be_bytes());

    let mut configs = Vec::new();
    put_compact_array(&mut configs, &value.assignment_configs, put_pair);
    let tags: [(u32, &[u8]); 2] = [(0, &value.validated_topology_epoch.to_be_bytes()), (1, &configs)];
    // A tagged field with its default value is left out.
    put_tagged_fields(out, &tags[usize::from(value.validated_topology_epoch == -1)..]);
}

fn member(reader: &mut Reader<'_>) -> Result<StreamsMemberMetadata, ReadError> {
    let value = StreamsMemberMetadata {
        instance_id: reader.compact_nullable_string()?.map(owned),
        rack_id: reader.compact_nullable_string()?.map(owned),
        client_id: text(reader)?,
        client_host: text(reader)?,
        rebalance_timeout_ms: reader.i32()?,
        topology_epoch: reader.i32()?,
        process_id: text(reader)?,
        endpoint: if reader.i8()? < 0 { None } else { Some(ended((text(reader)?, reader.u16()?), reader)?) },
        client_tags: list(reader, pair)?,
    };
    ended(value, reader)
}

fn put_member(out: &mut Vec<u8>, value: &StreamsMemberMetadata) {
    put_compact_string(out, value.instance_id.as_deref());
    put_compact_string(out, value.rack_id.as_deref());
    put_text(out, &value.client_id);
    put_text(out, &value.client_host);
    put_i32(out, &value.rebalance_timeout_ms);
    put_i32(out, &value.topology_epoch);
    put_text(out, &value.process_id);
    match &value.endpoint {
        None => out.push(0xff),
        Some((host, port)) => {
            out.push(1);
            put_text(out, host);
            out.extend_from_slice(&port.to_be_bytes());
            put_end(out);
        }
    }
    put_compact_array(out, &value.client_tags, put_pair);
    put_end(out);
}

pub(super) fn target_epoch(reader: &mut Reader<'_>) -> Result<TargetEpoch, ReadError> {
    let mut value = TargetEpoch { epoch: reader.i32()?, timestamp_ms: 0 };
    reader.tagged_fields(|tag, mut field| {
        if tag == 0 {
            value.timestamp_ms = field.i64()?;
        }
        Ok(())
    })?;
    Ok(value)
}

pub(super) fn put_target_epoch(out: &mut Vec<u8>, value: &TargetEpoch) {
    put_i32(out, &value.epoch);
    match value.timestamp_ms {
        0 => put_end(out),
        timestamp_ms => put_tagged_fields(out, &[(0, &timestamp_ms.to_be_bytes())]),
    }
}

fn target(reader: &mut Reader<'_>) -> Result<Tasks, ReadError> {
    let HeldTasks { active, standby } = held(reader, 0)?;
    ended(Tasks { active: active.into_keys().collect(), standby }, reader)
}

fn put_target(out: &mut Vec<u8>, value: &Tasks) {
    put_tasks(out, &value.active);
    put_tasks(out, &value.standby);
    put_compact_array_len(out, 0);
    put_end(out);
}

fn assignment(reader: &mut Reader<'_>) -> Result<StreamsAssignment, ReadError> {
    let epoch = reader.i32()?;
    let previous_epoch = reader.i32()?;
    let state = match reader.i8()? {
        1 => StreamsMemberState::Stable,
        2 => StreamsMemberState::UnrevokedTasks,
        _ => StreamsMemberState::UnreleasedTasks,
    };
    let assigned = held(reader, epoch)?;
    let revoking = held(reader, epoch)?;
    ended(StreamsAssignment { epoch, previous_epoch, state, assigned, revoking }, reader)
}

fn put_assignment(out: &mut Vec<u8>, value: &StreamsAssignment) {
    put_i32(out, &value.epoch);
    put_i32(out, &value.previous_epoch);
    out.push(value.state as u8);
    put_held(out, &value.assigned);
    put_held(out, &value.revoking);
    put_end(out);
}

/// Reads active, standby and warm-up tasks. A task without an epoch of its own gets `member_epoch`.
fn held(reader: &mut Reader<'_>, member_epoch: i32) -> Result<HeldTasks, ReadError> {
    let active = tasks(reader, member_epoch)?;
    let standby = tasks(reader, member_epoch)?.into_keys().collect();
    tasks(reader, member_epoch)?;
    Ok(HeldTasks { active, standby })
}

fn put_held(out: &mut Vec<u8>, held: &HeldTasks) {
    let grouped = by_subtopology(held.active.keys());
    let mut epochs = held.active.values();
    put_compact_array_len(out, grouped.len());
    for (subtopology, partitions) in &grouped {
        put_text(out, subtopology);
        put_compact_array(out, partitions, put_i32);
        let mut field = Vec::new();
        put_compact_array(&mut field, epochs.by_ref().take(partitions.len()), put_i32);
        put_tagged_fields(out, &[(0, &field)]);
    }
    put_tasks(out, &held.standby);
    put_compact_array_len(out, 0);
}

fn tasks(reader: &mut Reader<'_>, member_epoch: i32) -> Result<SortedMap<TaskId, i32>, ReadError> {
    let mut tasks = SortedMap::new();
    for _ in 0..reader.compact_array_len()? {
        let subtopology = text(reader)?;
        let partitions: Vec<i32> = list(reader, Reader::i32)?;
        let mut epochs = Vec::new();
        reader.tagged_fields(|tag, mut field| {
            if tag == 0 {
                epochs = list(&mut field, Reader::i32)?;
            }
            Ok(())
        })?;

        for (index, partition) in partitions.into_iter().enumerate() {
            let epoch = epochs.get(index).copied().unwrap_or(member_epoch);
            tasks.insert(TaskId { subtopology: subtopology.clone(), partition }, epoch);
        }
    }
    Ok(tasks)
}

fn put_tasks(out: &mut Vec<u8>, tasks: &SortedSet<TaskId>) {
    put_compact_array(out, by_subtopology(tasks), |out, (subtopology, partitions)| {
        put_text(out, &subtopology);
        put_compact_array(out, &partitions, put_i32);
        put_end(out);
    });
}

fn topology(reader: &mut Reader<'_>) -> Result<Topology, ReadError> {
    ended(Topology { epoch: reader.i32()?, subtopologies: list(reader, subtopology)? }, reader)
}

fn subtopology(reader: &mut Reader<'_>) -> Result<(StrBytes, Subtopology), ReadError> {
    let id = text(reader)?;
    let sources = list(reader, topic_name)?;
    let _patterns: Vec<_> = list(reader, text)?;
    let subtopology = Subtopology {
        sources,
        changelogs: list(reader, internal_topic)?,
        repartition_sinks: list(reader, topic_name)?,
        repartition_sources: list(reader, internal_topic)?,
        copartition_groups: list(reader, |reader| {
            let sources = list(reader, Reader::i16)?;
            let _patterns: Vec<_> = list(reader, Reader::i16)?;
            ended(CopartitionGroup { sources, repartition_sources: list(reader, Reader::i16)? }, reader)
        })?,
    };
    ended((id, subtopology), reader)
}

/// The lists of patterns stay empty, because heartbeats with patterns are refused.
fn put_topology(out: &mut Vec<u8>, value: &Topology) {
    let put_name = |out: &mut Vec<u8>, name: &TopicName| put_text(out, name);
    let put_index = |out: &mut Vec<u8>, index: &i16| out.extend_from_slice(&index.to_be_bytes());

    put_i32(out, &value.epoch);
    put_compact_array(out, &value.subtopologies, |out, (id, part)| {
        put_text(out, id);
        put_compact_array(out, &part.sources, put_name);
        put_compact_array_len(out, 0);
        put_compact_array(out, &part.changelogs, put_internal_topic);
        put_compact_array(out, &part.repartition_sinks, put_name);
        put_compact_array(out, &part.repartition_sources, put_internal_topic);
        put_compact_array(out, &part.copartition_groups, |out, group| {
            put_compact_array(out, &group.sources, put_index);
            put_compact_array_len(out, 0);
            put_compact_array(out, &group.repartition_sources, put_index);
            put_end(out);
        });
        put_end(out);
    });
    put_end(out);
}

fn internal_topic(reader: &mut Reader<'_>) -> Result<InternalTopic, ReadError> {
    let topic = InternalTopic {
        name: topic_name(reader)?,
        partitions: reader.i32()?,
        replication_factor: reader.i16()?,
        configs: list(reader, pair)?,
    };
    ended(topic, reader)
}

fn put_internal_topic(out: &mut Vec<u8>, topic: &InternalTopic) {
    put_text(out, &topic.name);
    put_i32(out, &topic.partitions);
    out.extend_from_slice(&topic.replication_factor.to_be_bytes());
    put_compact_array(out, &topic.configs, |out, (key, value)| put_pair(out, (key, value)));
    put_end(out);
}

fn pair(reader: &mut Reader<'_>) -> Result<(StrBytes, StrBytes), ReadError> {
    ended((text(reader)?, text(reader)?), reader)
}

fn put_pair(out: &mut Vec<u8>, (key, value): (&StrBytes, &StrBytes)) {
    put_text(out, key);
    put_text(out, value);
    put_end(out);
}

/// Reads an array. A null array is empty.
fn list<'a, T, C: FromIterator<T>>(
    reader: &mut Reader<'a>,
    read: impl Fn(&mut Reader<'a>) -> Result<T, ReadError>,
) -> Result<C, ReadError> {
    (0..reader.compact_nullable_array_len()?.unwrap_or(0)).map(|_| read(reader)).collect()
}

/// Skips the tagged fields that end a structure.
fn ended<T>(value: T, reader: &mut Reader<'_>) -> Result<T, ReadError> {
    reader.skip_tagged_fields().map(|()| value)
}

fn put_end(out: &mut Vec<u8>) {
    put_uvarint(out, 0);
}

fn text(reader: &mut Reader<'_>) -> Result<StrBytes, ReadError> {
    reader.compact_string().map(owned)
}

fn topic_name(reader: &mut Reader<'_>) -> Result<TopicName, ReadError> {
    text(reader).map(TopicName)
}

fn put_text(out: &mut Vec<u8>, value: &str) {
    put_compact_string(out, Some(value));
}
