//! The subscriptions and assignments that consumers embed in the classic protocol.

use bytes::{BufMut, Bytes};
use trial_coordinator::ClusterMetadata;
use trial_sorted::SortedSet;
use trial_wire::primitive::Reader;
use trial_wire::{StrBytes, TopicName};

use crate::groups::answer::{Partitions, each_of};

pub(super) const CONSUMER: &str = "consumer";
/// Later versions are read as this one.
const VERSION_MAX: i16 = 3;

type NamedPartitions = Vec<(TopicName, Vec<i32>)>;

pub(super) struct Subscription {
    pub topics: SortedSet<TopicName>,
    pub owned: NamedPartitions,
    pub rack_id: Option<StrBytes>,
}

/// Reads only the topics, with which every version starts.
pub(super) fn topics(bytes: &[u8]) -> Option<Vec<TopicName>> {
    let reader = &mut Reader::new(bytes);
    reader.i16().ok()?;
    list(reader, name)
}

pub(super) fn subscription(bytes: &[u8]) -> Option<Subscription> {
    let reader = &mut Reader::new(bytes);
    let version = version(reader)?;
    let topics = list(reader, name)?.into_iter().collect();
    match reader.i32().ok()? {
        -1 => {}
        user_data => drop(reader.bytes(usize::try_from(user_data).ok()?).ok()?),
    }

    let owned = if version >= 1 { partitions(reader)? } else { Vec::new() };
    if version >= 2 {
        let _generation = reader.i32().ok()?;
    }
    let rack = if version >= 3 { reader.nullable_string().ok()? } else { None };
    Some(Subscription { topics, owned, rack_id: rack.filter(|rack| !rack.is_empty()).map(text) })
}

pub(super) fn assignment(bytes: &[u8]) -> Option<NamedPartitions> {
    if bytes.is_empty() {
        return Some(Vec::new());
    }
    let reader = &mut Reader::new(bytes);
    version(reader)?;
    partitions(reader)
}

/// Writes an assignment in the version of the member's subscription, without deleted topics.
pub(super) fn encoded(assigned: &Partitions, subscription: &[u8], metadata: &dyn ClusterMetadata) -> Bytes {
    let assigned = Vec::from_iter(assigned);
    let topics = assigned.chunk_by(|a, b| a.topic_id == b.topic_id);
    let topics = Vec::from_iter(topics.filter_map(|it| Some((metadata.topic_name(it[0].topic_id)?, it))));

    let mut out = Vec::new();
    out.put_i16(version(&mut Reader::new(subscription)).unwrap_or(0).min(VERSION_MAX));
    out.put_u32(topics.len() as u32);
    for (name, partitions) in topics {
        out.put_u16(name.len() as u16);
        out.put_slice(name.as_bytes());
        out.put_u32(partitions.len() as u32);
        partitions.iter().for_each(|it| out.put_i32(it.partition));
    }
    out.put_i32(-1);
    out.into()
}

/// Leaves out the topics that do not exist.
pub(super) fn with_ids(named: &NamedPartitions, metadata: &dyn ClusterMetadata) -> Partitions {
    named
        .iter()
        .filter_map(|(name, indexes)| Some(each_of(metadata.topic_id(name)?, indexes)))
        .flatten()
        .collect()
}

fn version(reader: &mut Reader<'_>) -> Option<i16> {
    reader.i16().ok().filter(|version| *version >= 0)
}

fn partitions(reader: &mut Reader<'_>) -> Option<NamedPartitions> {
    list(reader, |reader| Some((name(reader)?, list(reader, |reader| reader.i32().ok())?)))
}

fn list<T>(reader: &mut Reader<'_>, element: impl Fn(&mut Reader<'_>) -> Option<T>) -> Option<Vec<T>> {
    let count = u32::try_from(reader.i32().ok()?).ok()?;
    (0..count).map(|_| element(reader)).collect()
}

fn name(reader: &mut Reader<'_>) -> Option<TopicName> {
    reader.nullable_string().ok()?.map(|name| TopicName(text(name)))
}

fn text(text: &str) -> StrBytes {
    StrBytes::from_string(text.to_owned())
}
