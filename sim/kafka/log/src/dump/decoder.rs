//! Turns record keys and values into text, like the decoders of `kafka-dump-log`.

use trial_wire::primitive::{ReadError, Reader};

use super::json::Json;
use super::schema::Schema;
use super::schemas;

/// The version of the frame around each metadata record.
const METADATA_FRAME_VERSION: u32 = 1;

/// The format of a log's keys and values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Decoder {
    /// UTF-8 text.
    #[default]
    Text,
    /// The records of `__consumer_offsets`.
    Offsets,
    /// The records of `__transaction_state`.
    TransactionLog,
    /// The records of `__cluster_metadata` and its snapshots.
    ClusterMetadata,
    /// The records of `__share_group_state`.
    ShareGroupState,
}

#[derive(Debug, thiserror::Error)]
enum DecodeError {
    #[error("The record has no key.")]
    NoKey,
    #[error("Unknown frame version {0}.")]
    Frame(u32),
    #[error("Unknown record type {0}.")]
    Type(i64),
    #[error("Unknown record version {0}.")]
    Version(i64),
    #[error("Malformed record: {0}.")]
    Malformed(#[from] ReadError),
}

impl Decoder {
    /// Returns the key and the payload to print. For a record that cannot be decoded, they give the reason.
    pub(super) fn decode(self, offset: i64, key: Option<&[u8]>, value: Option<&[u8]>) -> [Option<String>; 2] {
        let tables = match self {
            Decoder::Text => {
                return [key, value].map(|bytes| Some(String::from_utf8_lossy(bytes?).into_owned()));
            }
            Decoder::ClusterMetadata => {
                let failed = |error| format!("Error at {offset}, skipping. {error}");
                return [None, Some(metadata(value.unwrap_or_default()).unwrap_or_else(failed))];
            }
            Decoder::Offsets => (schemas::GROUP_KEYS, schemas::GROUP_VALUES),
            Decoder::TransactionLog => (schemas::TRANSACTION_KEYS, schemas::TRANSACTION_VALUES),
            Decoder::ShareGroupState => (schemas::SHARE_KEYS, schemas::SHARE_VALUES),
        };
        let why = match coordinator(tables, key, value) {
            Ok(decoded) => return decoded.map(Some),
            Err(DecodeError::Type(id)) => format!("Unknown record type {id} at offset {offset}, skipping."),
            Err(error) => format!("Error at offset {offset}, skipping. {error}"),
        };
        [Some(why), None]
    }
}

fn metadata(value: &[u8]) -> Result<String, DecodeError> {
    let reader = &mut Reader::new(value);
    let frame = reader.uvarint()?;
    if frame != METADATA_FRAME_VERSION {
        return Err(DecodeError::Frame(frame));
    }
    let schema = find(schemas::METADATA, reader.uvarint()?.into())?;
    let version = known_version(schema, reader.uvarint()?.into())?;
    let data = schema.read(reader, version)?;
    reader.finish()?;
    Ok(format!(r#"{{"type":"{}","version":{version},"data":{data}}}"#, schema.name))
}

fn coordinator(
    (keys, values): (&[Schema], &[Schema]),
    key: Option<&[u8]>,
    value: Option<&[u8]>,
) -> Result<[String; 2], DecodeError> {
    let reader = &mut Reader::new(key.ok_or(DecodeError::NoKey)?);
    let id = reader.i16()?.into();
    let key = format!(r#"{{"type":"{id}","data":{}}}"#, find(keys, id)?.read(reader, 0)?);
    let Some(value) = value else { return Ok([key, "<DELETE>".to_owned()]) };
    let reader = &mut Reader::new(value);
    let schema = find(values, id)?;
    let version = known_version(schema, reader.i16()?.into())?;
    let mut data = schema.read(reader, version)?;
    open_consumer_protocol(&mut data);
    Ok([key, format!(r#"{{"version":"{version}","data":{data}}}"#)])
}

fn find(table: &[Schema], id: i64) -> Result<&Schema, DecodeError> {
    table.iter().find(|schema| i64::from(schema.id) == id).ok_or(DecodeError::Type(id))
}

fn known_version(schema: &Schema, version: i64) -> Result<i16, DecodeError> {
    (0..=schema.latest).find(|known| i64::from(*known) == version).ok_or(DecodeError::Version(version))
}

/// Decodes the subscriptions and assignments in a classic consumer group's record. Malformed ones stay bytes.
fn open_consumer_protocol(group: &mut Json<'_>) {
    if !matches!(group.field("protocolType"), Some(Json::Text(protocol)) if protocol == "consumer") {
        return;
    }
    let Some(Json::Array(members)) = group.field("members") else { return };
    let parts = [
        ("subscription", &schemas::CONSUMER_PROTOCOL_SUBSCRIPTION),
        ("assignment", &schemas::CONSUMER_PROTOCOL_ASSIGNMENT),
    ];
    for member in members {
        for (name, schema) in parts {
            let Some(part) = member.field(name) else { continue };
            let Json::Binary(bytes) = *part else { continue };
            let reader = &mut Reader::new(bytes);
            if let Ok(decoded) = reader.i16().and_then(|version| schema.read(reader, version)) {
                *part = decoded;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decoded(decoder: Decoder, key: &[u8], value: Option<&[u8]>) -> [String; 2] {
        decoder.decode(7, Some(key), value).map(Option::unwrap_or_default)
    }

    #[test]
    fn a_tombstone_shows_its_key_with_escapes() {
        assert_eq!(
            decoded(Decoder::TransactionLog, b"\0\0\0\x04a\"\n\x1b", None),
            [r#"{"type":"0","data":{"transactionalId":"a\"\n\u001B"}}"#, "<DELETE>"]
        );
    }

    #[test]
    fn subscriptions_are_decoded_and_malformed_assignments_stay_bytes() {
        let group = b"\0\0\0\x08consumer\0\0\0\x05\xff\xff\xff\xff\0\0\0\x01";
        let member = b"\0\x01m\0\x01c\0\x01/\0\0\0\x09";
        let parts = b"\0\0\0\x0d\0\0\0\0\0\x01\0\x01t\xff\xff\xff\xff\0\0\0\x01\x01";
        let value = [&group[..], member, parts].concat();
        assert_eq!(
            decoded(Decoder::Offsets, b"\0\x02\0\x01g", Some(&value))[1],
            concat!(
                r#"{"version":"0","data":{"protocolType":"consumer","generation":5,"protocol":null,"#,
                r#""leader":null,"members":[{"memberId":"m","clientId":"c","clientHost":"/","#,
                r#""sessionTimeout":9,"subscription":{"topics":["t"],"userData":null},"assignment":"AQ=="}]}}"#
            )
        );
        for length in 0..value.len() {
            let [key, _] = decoded(Decoder::Offsets, b"\0\x02\0\x01g", Some(&value[..length]));
            assert!(key.starts_with("Error at offset 7, skipping. Malformed record"), "{key}");
        }
    }

    #[test]
    fn tagged_fields_are_shown_unless_they_are_unknown_or_have_their_default() {
        let tags = b"\x03\0\x05\x02\0\0\0\x03\x01\x04\xff\xff\xff\xfe\x63\x01\0";
        let value = [&b"\x01\x05\0\0\0\0\x04"[..], &[0; 16], tags].concat();
        assert_eq!(
            decoded(Decoder::ClusterMetadata, b"", Some(&value))[1],
            concat!(
                r#"{"type":"PARTITION_CHANGE_RECORD","version":0,"#,
                r#""data":{"partitionId":4,"topicId":"AAAAAAAAAAAAAAAAAAAAAA","isr":[3]}}"#
            )
        );
    }

    #[test]
    fn a_tagged_struct_can_be_null() {
        let member = b"\0\0\0\0\x01\x01\x01\0\0\0\0\x09\0\x01\0\x01\0";
        let [_, payload] = decoded(Decoder::Offsets, b"\0\x05\0\0\0\0", Some(member));
        assert!(payload.ends_with(r#""classicMemberMetadata":null}}"#), "{payload}");
    }

    #[test]
    fn records_of_a_newer_kafka_are_skipped() {
        let why = |key, value| decoded(Decoder::Offsets, key, Some(value))[0].clone();
        assert_eq!(why(b"\0\x63", b""), "Unknown record type 99 at offset 7, skipping.");
        assert_eq!(why(b"\0\x02\0\0", b"\0\x63"), "Error at offset 7, skipping. Unknown record version 99.");
    }
}
