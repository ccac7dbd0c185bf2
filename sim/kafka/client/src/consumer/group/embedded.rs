//! Encodes and decodes ConsumerProtocol (versions 0 to 3): the subscriptions and assignments embedded in
//! JoinGroup and SyncGroup. The coordinator forwards them as opaque bytes.

use bytes::Bytes;
use trial_node::TopicPartition;
use trial_wire::primitive::{ReadError, Reader, put_array_len, put_bytes, put_string};
use trial_wire::{StrBytes, TopicName};

/// The version we write. Later versions only append fields, so we decode them as this one.
const VERSION: i16 = 3;

/// A member's subscribed topics and owned partitions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Subscription {
    pub topics: Vec<TopicName>,
    /// Assignor-specific data.
    pub user_data: Option<Bytes>,
    /// The partitions kept through the rebalance (KIP-429), in ascending order.
    pub owned: Vec<TopicPartition>,
    /// The generation in which `owned` was assigned; −1 if none or unknown (KIP-792).
    pub generation: i32,
}

impl Subscription {
    pub fn encode(&self) -> Bytes {
        let mut out = VERSION.to_be_bytes().to_vec();
        put_array_len(&mut out, self.topics.len());
        for topic in &self.topics {
            put_string(&mut out, topic);
        }
        put_nullable_bytes(&mut out, self.user_data.as_deref());
        put_partitions(&mut out, &self.owned);
        out.extend_from_slice(&self.generation.to_be_bytes());
        // No rack.
        out.extend_from_slice(&(-1i16).to_be_bytes());
        out.into()
    }

    /// Decodes a subscription written by [`Subscription::encode`] or another client.
    ///
    /// # Errors
    /// [`ReadError`] if the bytes are malformed.
    pub fn decode(bytes: &Bytes) -> Result<Subscription, ReadError> {
        let mut reader = Reader::new(bytes);
        let version = reader.i16()?;
        let mut subscription = Subscription { generation: -1, ..Subscription::default() };
        for _ in 0..reader.array_len()? {
            subscription.topics.push(topic_name(&mut reader)?);
        }
        subscription.user_data = reader.nullable_bytes()?.map(Bytes::copy_from_slice);
        if version >= 1 {
            subscription.owned = partitions(&mut reader)?;
        }
        if version >= 2 {
            subscription.generation = reader.i32()?;
        }
        Ok(subscription)
    }
}

pub(super) fn encode_assignment(partitions: &[TopicPartition]) -> Bytes {
    encode_assignment_with(partitions, None)
}

pub(super) fn encode_assignment_with(partitions: &[TopicPartition], user_data: Option<&[u8]>) -> Bytes {
    let mut out = VERSION.to_be_bytes().to_vec();
    put_partitions(&mut out, partitions);
    put_nullable_bytes(&mut out, user_data);
    out.into()
}

pub(super) fn assignment_user_data(bytes: &Bytes) -> Option<Bytes> {
    let mut reader = Reader::new(bytes);
    reader.i16().ok()?;
    partitions(&mut reader).ok()?;
    reader.nullable_bytes().ok()?.map(Bytes::copy_from_slice)
}

/// Decodes the partitions that a classic group has assigned to a member.
///
/// # Errors
/// [`ReadError`] if the bytes are malformed.
pub fn decode_assignment(bytes: &Bytes) -> Result<Vec<TopicPartition>, ReadError> {
    // A member that the leader omitted gets an empty assignment.
    if bytes.is_empty() {
        return Ok(Vec::new());
    }
    let mut reader = Reader::new(bytes);
    reader.i16()?;
    partitions(&mut reader)
}

/// Encodes the sticky assignor's user data: the previous assignment and its generation.
pub(super) fn encode_sticky_user_data(partitions: &[TopicPartition], generation: i32) -> Bytes {
    let mut out = Vec::new();
    put_partitions(&mut out, partitions);
    out.extend_from_slice(&generation.to_be_bytes());
    out.into()
}

/// Decodes the sticky assignor's user data.
///
/// # Errors
/// [`ReadError`] if the bytes are malformed.
pub(super) fn decode_sticky_user_data(bytes: &Bytes) -> Result<(Vec<TopicPartition>, i32), ReadError> {
    let mut reader = Reader::new(bytes);
    let partitions = partitions(&mut reader)?;
    // Very old clients write no generation.
    let generation = if reader.is_empty() { -1 } else { reader.i32()? };
    Ok((partitions, generation))
}

fn put_nullable_bytes(out: &mut Vec<u8>, bytes: Option<&[u8]>) {
    match bytes {
        None => out.extend_from_slice(&(-1i32).to_be_bytes()),
        Some(bytes) => put_bytes(out, bytes),
    }
}

/// Writes partitions grouped by topic, in the order given.
fn put_partitions(out: &mut Vec<u8>, partitions: &[TopicPartition]) {
    let topics: Vec<&[TopicPartition]> = partitions.chunk_by(|a, b| a.topic == b.topic).collect();
    put_array_len(out, topics.len());
    for topic in topics {
        put_string(out, &topic[0].topic);
        put_array_len(out, topic.len());
        for tp in topic {
            out.extend_from_slice(&tp.partition.to_be_bytes());
        }
    }
}

fn topic_name(reader: &mut Reader<'_>) -> Result<TopicName, ReadError> {
    Ok(TopicName(StrBytes::from_string(reader.string()?.to_owned())))
}

fn partitions(reader: &mut Reader<'_>) -> Result<Vec<TopicPartition>, ReadError> {
    let mut all = Vec::new();
    for _ in 0..reader.array_len()? {
        let topic = topic_name(reader)?;
        for _ in 0..reader.array_len()? {
            all.push(TopicPartition { topic: topic.clone(), partition: reader.i32()? });
        }
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn any_partitions() -> impl Strategy<Value = Vec<TopicPartition>> {
        let tp = ("[a-c]{1,2}", 0..50i32)
            .prop_map(|(topic, partition)| TopicPartition::new(StrBytes::from_string(topic), partition));
        proptest::collection::btree_set(tp, 0..20).prop_map(|all| all.into_iter().collect())
    }

    proptest! {
        #[test]
        fn encoding_round_trips(
            topics in proptest::collection::vec("[a-z.]{1,20}", 0..5),
            user_data in proptest::option::of(proptest::collection::vec(any::<u8>(), 0..20)),
            owned in any_partitions(),
            generation in -1..1000i32,
        ) {
            let topics = topics.into_iter().map(|topic| TopicName(StrBytes::from_string(topic))).collect();
            let subscription =
                Subscription { topics, user_data: user_data.map(Bytes::from), owned: owned.clone(), generation };
            prop_assert_eq!(Subscription::decode(&subscription.encode()), Ok(subscription));
            prop_assert_eq!(decode_assignment(&encode_assignment(&owned)), Ok(owned.clone()));
            prop_assert_eq!(decode_sticky_user_data(&encode_sticky_user_data(&owned, generation)), Ok((owned, generation)));
        }

        #[test]
        fn malformed_input_does_not_panic(bytes in proptest::collection::vec(any::<u8>(), 0..60)) {
            let bytes = Bytes::from(bytes);
            prop_assert!(Subscription::decode(&bytes).is_err() || bytes.len() >= 10);
            prop_assert!(decode_assignment(&bytes).is_err() || bytes.is_empty() || bytes.len() >= 6);
            prop_assert!(decode_sticky_user_data(&bytes).is_err() || bytes.len() >= 4);
        }
    }

    #[test]
    fn older_versions_decode() {
        let subscription = Subscription {
            topics: vec![TopicName(StrBytes::from_static_str("a"))],
            user_data: Some(Bytes::from_static(b"x")),
            owned: vec![TopicPartition::new(StrBytes::from_static_str("a"), 4)],
            generation: 9,
        };
        let mut bytes = subscription.encode().to_vec();
        bytes[1] = 1;
        let decoded = Subscription::decode(&Bytes::from(bytes.clone())).unwrap();
        assert_eq!(decoded, Subscription { generation: -1, ..subscription.clone() });
        bytes[1] = 0;
        let decoded = Subscription::decode(&Bytes::from(bytes)).unwrap();
        assert_eq!(decoded, Subscription { generation: -1, owned: vec![], ..subscription });
    }
}
