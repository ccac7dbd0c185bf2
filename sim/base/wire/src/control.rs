//! Encodes and decodes control records, such as transaction markers, KRaft leader changes, and snapshot
//! headers and footers. A control record's key is a two-byte version followed by a two-byte type (KIP-98).

use bytes::{Buf, BufMut, Bytes, BytesMut};
use trial_messages::{
    EndTxnMarker, KRaftVersionRecord, LeaderChangeMessage, SnapshotFooterRecord, SnapshotHeaderRecord,
    VotersRecord,
};
use trial_messages::{Field, Version, decode, encode};

use crate::batch::{Batch, BatchBuilder};
use crate::codec::Compression;
use crate::primitive::Reader;

/// The type of a control record. The discriminant is the type id in its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(i16)]
pub enum ControlType {
    /// A transaction was aborted (KIP-98).
    Abort = 0,
    /// A transaction was committed (KIP-98).
    Commit = 1,
    /// A quorum leader's first record in its epoch (KIP-595).
    LeaderChange = 2,
    /// The first record of a snapshot (KIP-630).
    SnapshotHeader = 3,
    /// The last record of a snapshot (KIP-630).
    SnapshotFooter = 4,
    /// The quorum's version (KIP-853).
    KRaftVersion = 5,
    /// The quorum's voters (KIP-853).
    KRaftVoters = 6,
}

/// A control record.
#[derive(Clone, Debug, PartialEq)]
pub enum ControlRecord {
    /// [`ControlType::Abort`].
    Abort(EndTxnMarker),
    /// [`ControlType::Commit`].
    Commit(EndTxnMarker),
    /// [`ControlType::LeaderChange`].
    LeaderChange(LeaderChangeMessage),
    /// [`ControlType::SnapshotHeader`].
    SnapshotHeader(SnapshotHeaderRecord),
    /// [`ControlType::SnapshotFooter`].
    SnapshotFooter(SnapshotFooterRecord),
    /// [`ControlType::KRaftVersion`].
    KRaftVersion(KRaftVersionRecord),
    /// [`ControlType::KRaftVoters`].
    KRaftVoters(VotersRecord),
}

/// An error while decoding a control record.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ControlError {
    /// The key is too short or has a negative version.
    #[error("the key of a control record is malformed")]
    Key,
    /// The type is unknown and may come from a newer Kafka. Readers skip such records.
    #[error("control records of type {0} are unknown")]
    UnknownType(i16),
    /// The value is missing or invalid for the type.
    #[error("the value of a control record of type {}: {what}", kind.title())]
    Value {
        /// The type.
        kind: ControlType,
        /// A description of the problem.
        what: String,
    },
}

impl ControlType {
    /// Returns the name that error messages use. They can reach the trace hash.
    fn title(self) -> &'static str {
        match self {
            ControlType::Abort => "Abort",
            ControlType::Commit => "Commit",
            ControlType::LeaderChange => "LeaderChange",
            ControlType::SnapshotHeader => "SnapshotHeader",
            ControlType::SnapshotFooter => "SnapshotFooter",
            ControlType::KRaftVersion => "KRaftVersion",
            ControlType::KRaftVoters => "KRaftVoters",
        }
    }

    /// Parses the type from a control record's key.
    ///
    /// # Errors
    /// [`ControlError::Key`] or [`ControlError::UnknownType`].
    pub fn of_key(key: &[u8]) -> Result<ControlType, ControlError> {
        let mut reader = Reader::new(key);
        let (Ok(0..), Ok(id)) = (reader.i16(), reader.i16()) else {
            return Err(ControlError::Key);
        };
        Ok(match id {
            0 => ControlType::Abort,
            1 => ControlType::Commit,
            2 => ControlType::LeaderChange,
            3 => ControlType::SnapshotHeader,
            4 => ControlType::SnapshotFooter,
            5 => ControlType::KRaftVersion,
            6 => ControlType::KRaftVoters,
            unknown => return Err(ControlError::UnknownType(unknown)),
        })
    }

    /// The key of a control record of this type.
    pub fn key(self) -> [u8; 4] {
        let [high, low] = (self as i16).to_be_bytes();
        [0, 0, high, low]
    }
}

impl ControlRecord {
    /// Returns the record's type.
    pub fn kind(&self) -> ControlType {
        match self {
            ControlRecord::Abort(_) => ControlType::Abort,
            ControlRecord::Commit(_) => ControlType::Commit,
            ControlRecord::LeaderChange(_) => ControlType::LeaderChange,
            ControlRecord::SnapshotHeader(_) => ControlType::SnapshotHeader,
            ControlRecord::SnapshotFooter(_) => ControlType::SnapshotFooter,
            ControlRecord::KRaftVersion(_) => ControlType::KRaftVersion,
            ControlRecord::KRaftVoters(_) => ControlType::KRaftVoters,
        }
    }

    /// Encodes the record's value, using the message's own `version` field.
    ///
    /// # Panics
    /// If that version lacks a field that is set, which is a bug in the caller.
    pub fn value(&self) -> Bytes {
        let mut out = BytesMut::new();
        match self {
            ControlRecord::Abort(marker) | ControlRecord::Commit(marker) => {
                // This is the only message without a version field, so write the version first.
                out.put_i16(0);
                encode(marker, MARKER, &mut out)
            }
            ControlRecord::LeaderChange(message) => encode(message, flexible(message.version), &mut out),
            ControlRecord::SnapshotHeader(message) => encode(message, flexible(message.version), &mut out),
            ControlRecord::SnapshotFooter(message) => encode(message, flexible(message.version), &mut out),
            ControlRecord::KRaftVersion(message) => encode(message, flexible(message.version), &mut out),
            ControlRecord::KRaftVoters(message) => encode(message, flexible(message.version), &mut out),
        }
        .expect("our own control records fit their versions");
        out.freeze()
    }

    /// Decodes a control record. Newer versions are read as the latest known version.
    ///
    /// # Errors
    /// See [`ControlError`].
    pub fn decode(key: &[u8], value: Option<&[u8]>) -> Result<ControlRecord, ControlError> {
        let kind = ControlType::of_key(key)?;
        let failed = |what: String| ControlError::Value { kind, what };
        let value = value.ok_or_else(|| failed("it is null".to_owned()))?;

        let version = match value.first_chunk() {
            Some(version) => i16::from_be_bytes(*version),
            None => return Err(failed("it is shorter than its version".to_owned())),
        };
        if version < 0 {
            return Err(failed(format!("its version is {version}")));
        }

        let bytes = Bytes::copy_from_slice(value);
        Ok(match kind {
            ControlType::Abort => ControlRecord::Abort(marker(bytes).map_err(failed)?),
            ControlType::Commit => ControlRecord::Commit(marker(bytes).map_err(failed)?),
            ControlType::LeaderChange => {
                ControlRecord::LeaderChange(message(&bytes, flexible(version.min(1))).map_err(failed)?)
            }
            ControlType::SnapshotHeader => {
                ControlRecord::SnapshotHeader(message(&bytes, flexible(0)).map_err(failed)?)
            }
            ControlType::SnapshotFooter => {
                ControlRecord::SnapshotFooter(message(&bytes, flexible(0)).map_err(failed)?)
            }
            ControlType::KRaftVersion => {
                ControlRecord::KRaftVersion(message(&bytes, flexible(0)).map_err(failed)?)
            }
            ControlType::KRaftVoters => {
                ControlRecord::KRaftVoters(message(&bytes, flexible(0)).map_err(failed)?)
            }
        })
    }

    /// Adds the record to a batch, which the caller has marked as a control batch.
    pub fn push_to(&self, batch: &mut BatchBuilder, timestamp: i64) {
        batch.push(timestamp, Some(&self.kind().key()), Some(&self.value()), &[]);
    }

    /// Wraps the record in a control batch of its own, as the log stores it. `timestamp` is in ms since the
    /// Unix epoch.
    pub fn batch(&self, base_offset: i64, leader_epoch: i32, timestamp: i64) -> Batch {
        let mut batch = BatchBuilder::new(Compression::None);
        batch.base_offset(base_offset).leader_epoch(leader_epoch).control();
        self.push_to(&mut batch, timestamp);
        batch.build()
    }
}

/// A transaction marker is the only control record that is not flexible.
const MARKER: Version = Version { number: 0, flexible: false };

fn flexible(number: i16) -> Version {
    Version { number, flexible: true }
}

fn marker(mut bytes: Bytes) -> Result<EndTxnMarker, String> {
    bytes.advance(2);
    message(&bytes, MARKER)
}

fn message<M: Field>(bytes: &Bytes, version: Version) -> Result<M, String> {
    decode(bytes, version).map(|(message, _)| message).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use trial_messages::BrokerId;
    use trial_messages::StrBytes;
    use trial_messages::leader_change_message::Voter;
    use trial_messages::voters_record;
    use uuid::Uuid;

    use super::*;

    fn every_kind() -> Vec<ControlRecord> {
        let marker = EndTxnMarker::default().with_coordinator_epoch(7);
        let voter = Voter::default().with_voter_id(1).with_voter_directory_id(Uuid::from_u128(5));
        let endpoint = voters_record::Endpoint::default()
            .with_name(StrBytes::from_static_str("CONTROLLER"))
            .with_host(StrBytes::from_static_str("node-1"))
            .with_port(9093);
        vec![
            ControlRecord::Abort(marker.clone()),
            ControlRecord::Commit(marker),
            ControlRecord::LeaderChange(
                LeaderChangeMessage::default()
                    .with_version(1)
                    .with_leader_id(BrokerId(1))
                    .with_voters(vec![voter.clone()])
                    .with_granting_voters(vec![voter]),
            ),
            ControlRecord::SnapshotHeader(
                SnapshotHeaderRecord::default().with_last_contained_log_timestamp(99),
            ),
            ControlRecord::SnapshotFooter(SnapshotFooterRecord::default()),
            ControlRecord::KRaftVersion(KRaftVersionRecord::default().with_k_raft_version(1)),
            ControlRecord::KRaftVoters(VotersRecord::default().with_voters(vec![
                voters_record::Voter::default().with_voter_id(BrokerId(1)).with_endpoints(vec![endpoint]),
            ])),
        ]
    }

    #[test]
    fn every_kind_reads_as_it_was_written() {
        for (record, number) in every_kind().into_iter().zip(0..) {
            let batch = record.batch(40, 3, 1000);
            assert!(batch.header().is_control());
            assert_eq!((batch.header().base_offset, batch.header().partition_leader_epoch), (40, 3));
            let records = batch.records(1000).unwrap();
            let key = records[0].key.as_deref().unwrap();
            assert_eq!(key, [0, 0, 0, number]);
            assert_eq!(ControlRecord::decode(key, records[0].value.as_deref()), Ok(record));
        }
    }

    #[test]
    fn a_marker_is_its_version_and_the_coordinators_epoch() {
        let [abort, ..] = &every_kind()[..] else { panic!("empty") };
        assert_eq!(abort.value(), &[0, 0, 0, 0, 0, 7][..]);
    }

    /// A known attack: a few bytes that claim four billion voters.
    #[test]
    fn inflated_voter_counts_are_rejected() {
        let lie = |prefix: &[u8]| [prefix, &[0xff, 0xff, 0xff, 0xff, 0x0f]].concat();
        let refused =
            |kind: ControlType, value: Vec<u8>| match ControlRecord::decode(&kind.key(), Some(&value)) {
                Err(ControlError::Value { what, .. }) => what,
                other => panic!("{other:?}"),
            };
        let leader = [0, 1, 0, 0, 0, 1];
        assert!(refused(ControlType::LeaderChange, lie(&leader)).contains("impossible"));
        assert!(
            refused(ControlType::LeaderChange, lie(&[&leader[..], &[1]].concat())).contains("impossible")
        );
        assert!(refused(ControlType::KRaftVoters, lie(&[0, 0])).contains("impossible"));
        let voter = [&[0, 0, 2][..], &[0; 20]].concat();
        assert!(refused(ControlType::KRaftVoters, lie(&voter)).contains("impossible"));
    }

    #[test]
    fn invalid_control_records_are_rejected_with_a_reason() {
        assert_eq!(ControlType::of_key(&[0, 0, 0]), Err(ControlError::Key));
        assert_eq!(ControlType::of_key(&[0xff, 0xff, 0, 0]), Err(ControlError::Key));
        assert_eq!(ControlType::of_key(&[0, 0, 0, 7]), Err(ControlError::UnknownType(7)));
        for record in every_kind() {
            let (key, value) = (record.kind().key(), record.value());
            assert!(matches!(ControlRecord::decode(&key, None), Err(ControlError::Value { .. })));
            for cut in 0..value.len() {
                let cut = ControlRecord::decode(&key, Some(&value[..cut]));
                assert!(matches!(cut, Err(ControlError::Value { .. })), "{cut:?}");
            }
        }
    }
}
