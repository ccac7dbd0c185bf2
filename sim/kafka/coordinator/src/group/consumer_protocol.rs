//! Codec for the subscriptions and assignments that classic consumers exchange (ConsumerProtocol v0 to v3).
//!
//! The coordinator needs to read and write these in groups that mix classic and KIP-848 members.

use bytes::Bytes;
use trial_wire::primitive::{ReadError, Reader, put_array_len, put_string};

/// The latest known version. Later versions only add fields at the end, so they are read as this one.
const VERSION: i16 = 3;

/// The metadata a member sends to its assignor.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Subscription<'a> {
    pub(super) topics: Vec<&'a str>,
    /// Partitions the member keeps during the rebalance (KIP-429). Empty in version 0.
    pub(super) owned: Vec<TopicPartitions<'a>>,
    /// `client.rack`, if set (KIP-881).
    pub(super) rack_id: Option<&'a str>,
}

/// Partitions of one topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct TopicPartitions<'a> {
    pub(super) topic: &'a str,
    pub(super) partitions: Vec<i32>,
}

impl<'a> Subscription<'a> {
    /// Decodes a subscription.
    ///
    /// # Errors
    /// [`ReadError`].
    pub(super) fn decode(bytes: &'a [u8]) -> Result<Subscription<'a>, ReadError> {
        let mut reader = Reader::new(bytes);
        let version = version(&mut reader)?;
        let mut subscription = Subscription::default();
        for _ in 0..reader.array_len()? {
            subscription.topics.push(reader.string()?);
        }
        let _user_data = reader.nullable_bytes()?;
        if version >= 1 {
            subscription.owned = partitions(&mut reader)?;
        }
        if version >= 2 {
            let _generation = reader.i32()?;
        }
        if version >= 3 {
            subscription.rack_id = reader.nullable_string()?.filter(|rack| !rack.is_empty());
        }
        Ok(subscription)
    }
}

/// Decodes an assignment written by a group leader.
///
/// # Errors
/// [`ReadError`].
pub(super) fn decode_assignment(bytes: &[u8]) -> Result<Vec<TopicPartitions<'_>>, ReadError> {
    // Members omitted by the leader have a zero-length assignment.
    if bytes.is_empty() {
        return Ok(Vec::new());
    }
    let mut reader = Reader::new(bytes);
    version(&mut reader)?;
    partitions(&mut reader)
}

/// Encodes an assignment in the same version as `subscription`.
pub(super) fn encode_assignment(assigned: &[TopicPartitions<'_>], subscription: &[u8]) -> Bytes {
    let version = version(&mut Reader::new(subscription)).unwrap_or(0);
    let mut out = version.to_be_bytes().to_vec();
    put_array_len(&mut out, assigned.len());
    for TopicPartitions { topic, partitions } in assigned {
        put_string(&mut out, topic);
        put_array_len(&mut out, partitions.len());
        for partition in partitions {
            out.extend_from_slice(&partition.to_be_bytes());
        }
    }
    // No user data.
    out.extend_from_slice(&(-1i32).to_be_bytes());
    out.into()
}

fn version(reader: &mut Reader<'_>) -> Result<i16, ReadError> {
    let position = reader.position();
    match reader.i16()? {
        version @ 0.. => Ok(version.min(VERSION)),
        version => Err(ReadError::Length { position, length: version.into() }),
    }
}

fn partitions<'a>(reader: &mut Reader<'a>) -> Result<Vec<TopicPartitions<'a>>, ReadError> {
    let count = reader.array_len()?;
    let topic = |_| {
        let topic = reader.string()?;
        let count = reader.array_len()?;
        let partitions = (0..count).map(|_| reader.i32()).collect::<Result<_, _>>()?;
        Ok(TopicPartitions { topic, partitions })
    };
    (0..count).map(topic).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decodes_all_known_and_future_versions() {
        let topics = b"\0\0\0\x01\0\x06orders";
        let user_data = b"\0\0\0\x02ab";
        let owned = b"\0\0\0\x01\0\x06orders\0\0\0\x02\0\0\0\x01\0\0\0\x03";
        let rest = b"\0\0\0\x09\0\x02r1";
        let all = [&topics[..], user_data, owned, rest].concat();
        for version in 0..=4i16 {
            let mut bytes = version.to_be_bytes().to_vec();
            let length = match version {
                0 => topics.len() + user_data.len(),
                1 => all.len() - rest.len(),
                2 => all.len() - 4,
                _ => all.len(),
            };
            bytes.extend_from_slice(&all[..length]);
            let read = Subscription::decode(&bytes).unwrap();
            assert_eq!(read.topics, ["orders"]);
            let has = [TopicPartitions { topic: "orders", partitions: vec![1, 3] }];
            assert_eq!(read.owned, has[usize::from(version == 0)..]);
            assert_eq!(read.rack_id, (version >= 3).then_some("r1"));
            for end in 0..bytes.len() {
                assert!(Subscription::decode(&bytes[..end]).is_err(), "version {version} cut at {end}");
            }
        }
        assert!(Subscription::decode(b"\xff\xff\0\0\0\0\xff\xff\xff\xff").is_err(), "no version is below 0");
    }

    #[test]
    fn assignment_uses_the_subscription_version() {
        let given = [TopicPartitions { topic: "orders", partitions: vec![0, 2] }];
        for (version, subscription) in [(0, &b"\0\0"[..]), (1, b"\0\x01"), (3, b"\0\x09")] {
            let bytes = encode_assignment(&given, subscription);
            assert_eq!(bytes[..2], [0, version]);
            assert_eq!(decode_assignment(&bytes).unwrap(), given);
        }
        assert_eq!(decode_assignment(b"").unwrap(), []);
    }
}
