//! Codec for GroupMetadataValue, which stores one generation of a classic group.

use trial_wire::primitive::{ReadError, Reader, put_array_len, put_bytes, put_nullable_string, put_string};

/// A generation of a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClassicGroupMetadata<'a> {
    /// `consumer` for consumers; empty if the group has never had members.
    pub protocol_type: &'a str,
    /// The generation, 0 and up.
    pub generation: i32,
    /// The selected assignor.
    pub protocol: Option<&'a str>,
    /// The leader's member id.
    pub leader: Option<&'a str>,
    /// Time of the last state change in Unix milliseconds, or -1 if unknown.
    pub current_state_timestamp_ms: i64,
    /// The members.
    pub members: Vec<GenerationMember<'a>>,
}

/// A member of a generation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GenerationMember<'a> {
    /// The member id.
    pub member_id: &'a str,
    /// `group.instance.id` (KIP-345).
    pub group_instance_id: Option<&'a str>,
    /// `client.id`.
    pub client_id: &'a str,
    /// The client's address.
    pub client_host: &'a str,
    /// The rebalance timeout, in milliseconds.
    pub rebalance_timeout_ms: i32,
    /// The session timeout, in milliseconds.
    pub session_timeout_ms: i32,
    /// The member's metadata for the selected assignor.
    pub subscription: &'a [u8],
    /// The assignment from the leader.
    pub assignment: &'a [u8],
}

impl<'a> ClassicGroupMetadata<'a> {
    pub(super) fn read(version: i16, reader: &mut Reader<'a>) -> Result<Self, ReadError> {
        let flexible = version >= 4;
        let protocol_type = if flexible { reader.compact_string()? } else { reader.string()? };
        let generation = reader.i32()?;
        let protocol = nullable_string(flexible, reader)?;
        let leader = nullable_string(flexible, reader)?;
        let current_state_timestamp_ms = if version >= 2 { reader.i64()? } else { -1 };
        let count = if flexible { reader.compact_array_len()? } else { reader.array_len()? };
        let mut members = Vec::new();
        for _ in 0..count {
            members.push(GenerationMember::read(version, reader)?);
        }
        if flexible {
            reader.skip_tagged_fields()?;
        }
        Ok(ClassicGroupMetadata {
            protocol_type,
            generation,
            protocol,
            leader,
            current_state_timestamp_ms,
            members,
        })
    }

    /// Writes version 3.
    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&3i16.to_be_bytes());
        put_string(out, self.protocol_type);
        out.extend_from_slice(&self.generation.to_be_bytes());
        put_nullable_string(out, self.protocol);
        put_nullable_string(out, self.leader);
        out.extend_from_slice(&self.current_state_timestamp_ms.to_be_bytes());
        put_array_len(out, self.members.len());
        for member in &self.members {
            member.put(out);
        }
    }
}

impl<'a> GenerationMember<'a> {
    fn read(version: i16, reader: &mut Reader<'a>) -> Result<Self, ReadError> {
        let flexible = version >= 4;
        let member_id = if flexible { reader.compact_string()? } else { reader.string()? };
        let group_instance_id = if version >= 3 { nullable_string(flexible, reader)? } else { None };
        let client_id = if flexible { reader.compact_string()? } else { reader.string()? };
        let client_host = if flexible { reader.compact_string()? } else { reader.string()? };
        let rebalance_timeout_ms = if version >= 1 { reader.i32()? } else { -1 };
        let session_timeout_ms = reader.i32()?;
        let subscription = if flexible { reader.compact_bytes()? } else { bytes(reader)? };
        let assignment = if flexible { reader.compact_bytes()? } else { bytes(reader)? };
        if flexible {
            reader.skip_tagged_fields()?;
        }
        Ok(GenerationMember {
            member_id,
            group_instance_id,
            client_id,
            client_host,
            rebalance_timeout_ms,
            session_timeout_ms,
            subscription,
            assignment,
        })
    }

    fn put(&self, out: &mut Vec<u8>) {
        put_string(out, self.member_id);
        put_nullable_string(out, self.group_instance_id);
        put_string(out, self.client_id);
        put_string(out, self.client_host);
        out.extend_from_slice(&self.rebalance_timeout_ms.to_be_bytes());
        out.extend_from_slice(&self.session_timeout_ms.to_be_bytes());
        put_bytes(out, self.subscription);
        put_bytes(out, self.assignment);
    }
}

fn nullable_string<'a>(flexible: bool, reader: &mut Reader<'a>) -> Result<Option<&'a str>, ReadError> {
    if flexible { reader.compact_nullable_string() } else { reader.nullable_string() }
}

fn bytes<'a>(reader: &mut Reader<'a>) -> Result<&'a [u8], ReadError> {
    let length = reader.array_len()?;
    reader.bytes(length)
}
