//! Encodes plain Fetch responses of any version without copying their records. A response can hold megabytes
//! of records, so the caller writes or hashes them in place.

use std::ops::RangeInclusive;

use bytes::{Bytes, BytesMut};
use trial_messages::fetch_response::{FetchableTopicResponse, PartitionData};
use trial_messages::{FetchResponse, ResponseKind};

use super::plain::is_plain_fetch_response;
use crate::Fields;

/// Record sets of at least this many bytes are passed by reference. Smaller ones are cheaper to copy.
const ZERO_COPY_MIN: usize = 16 << 10;

/// All versions of Kafka 4.
const FETCH: RangeInclusive<i16> = 4..=18;
/// The first version with log start offsets.
const LOG_START_OFFSET: i16 = 5;
/// The first version with fetch sessions (KIP-227).
const SESSION: i16 = 7;
/// The first version with preferred read replicas (KIP-392).
const PREFERRED: i16 = 11;
/// The first flexible version (KIP-482).
const FLEXIBLE: i16 = 12;
/// The first version that names topics by id (KIP-516).
const TOPIC_ID: i16 = 13;

/// Appends a plain Fetch response body to `out`. Large record sets go to `apart` instead, with their position
/// in `out`. Returns false and appends nothing for other responses, or if there are no large record sets.
pub(super) fn response(
    body: &ResponseKind,
    version: i16,
    out: &mut BytesMut,
    apart: &mut Vec<(usize, Bytes)>,
) -> bool {
    let ResponseKind::Fetch(response) = body else { return false };
    let mut partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    let fits = partitions.any(|p| p.records.as_ref().is_some_and(|records| records.len() >= ZERO_COPY_MIN))
        && FETCH.contains(&version)
        && is_plain_fetch_response(response)
        && is_expressible(response, version);
    if fits {
        put_response(response, version, &mut Fields::new(out), apart);
    }
    fits
}

/// Returns true if `version` can encode every field that is set.
fn is_expressible(response: &FetchResponse, version: i16) -> bool {
    let partition = |p: &PartitionData| version >= PREFERRED || p.preferred_read_replica.0 == -1;
    let topic = |t: &FetchableTopicResponse| {
        i16::try_from(t.topic.len()).is_ok() && t.partitions.iter().all(partition)
    };
    response.responses.iter().all(topic)
        && (version >= SESSION || (response.error_code, response.session_id) == (0, 0))
}

fn put_response(
    response: &FetchResponse,
    version: i16,
    out: &mut Fields<'_>,
    apart: &mut Vec<(usize, Bytes)>,
) {
    let flexible = version >= FLEXIBLE;
    out.put_i32(response.throttle_time_ms);
    if version >= SESSION {
        out.put_i16(response.error_code);
        out.put_i32(response.session_id);
    }

    out.put_len(flexible, Some(response.responses.len()));
    for topic in &response.responses {
        if version >= TOPIC_ID {
            out.put(*topic.topic_id.as_bytes());
        } else {
            out.put_text(flexible, Some(&topic.topic));
        }

        out.put_len(flexible, Some(topic.partitions.len()));
        for partition in &topic.partitions {
            put_partition(partition, version, out, apart);
        }
        out.put_no_tagged_fields(flexible);
    }

    out.put_no_tagged_fields(flexible);
}

fn put_partition(
    partition: &PartitionData,
    version: i16,
    out: &mut Fields<'_>,
    apart: &mut Vec<(usize, Bytes)>,
) {
    let flexible = version >= FLEXIBLE;
    out.put_i32(partition.partition_index);
    out.put_i16(partition.error_code);
    out.put_i64(partition.high_watermark);
    out.put_i64(partition.last_stable_offset);
    if version >= LOG_START_OFFSET {
        out.put_i64(partition.log_start_offset);
    }
    out.put_len(flexible, partition.aborted_transactions.as_ref().map(Vec::len));
    if version >= PREFERRED {
        out.put_i32(partition.preferred_read_replica.0);
    }
    let records = partition.records.as_ref();
    out.put_len(flexible, records.map(Bytes::len));
    match records {
        Some(records) if records.len() >= ZERO_COPY_MIN => apart.push((out.position(), records.clone())),
        Some(records) => out.put_slice(records),
        None => {}
    }
    out.put_no_tagged_fields(flexible);
}

#[cfg(test)]
mod tests {
    use trial_messages::StrBytes;
    use trial_messages::fetch_response::LeaderIdAndEpoch;
    use trial_messages::{BrokerId, MetadataResponse, TopicName};
    use uuid::Uuid;

    use super::*;
    use crate::message::encode_response;

    fn partition(index: i32, records: Option<usize>) -> PartitionData {
        PartitionData::default()
            .with_partition_index(index)
            .with_high_watermark(77)
            .with_last_stable_offset(66)
            .with_log_start_offset(55)
            .with_aborted_transactions((index % 2 == 0).then(Vec::new))
            .with_records(records.map(|len| Bytes::from(vec![index as u8; len])))
    }

    fn fetched() -> FetchResponse {
        let lens = [None, Some(0), Some(ZERO_COPY_MIN - 1), Some(ZERO_COPY_MIN), Some(3 * ZERO_COPY_MIN)];
        let partitions = (0..).zip(lens).map(|(index, len)| partition(index, len)).collect();
        let topic = FetchableTopicResponse::default()
            .with_topic(TopicName(StrBytes::from_static_str("orders")))
            .with_topic_id(Uuid::from_u128(9))
            .with_partitions(partitions);
        let responses = vec![topic.clone(), FetchableTopicResponse::default(), topic];
        FetchResponse::default().with_throttle_time_ms(3).with_responses(responses)
    }

    /// Encodes with [`response`] and reassembles the pieces.
    fn joined(body: &ResponseKind, version: i16) -> Option<(Vec<u8>, usize)> {
        let (mut out, mut apart) = (BytesMut::from(&b"before"[..]), Vec::new());
        if !response(body, version, &mut out, &mut apart) {
            assert_eq!((&out[..], apart.len()), (&b"before"[..], 0));
            return None;
        }
        let (mut all, mut done) = (Vec::new(), 0);
        for (at, records) in &apart {
            all.extend_from_slice(&out[done..*at]);
            all.extend_from_slice(records);
            done = *at;
        }
        all.extend_from_slice(&out[done..]);
        Some((all, apart.len()))
    }

    #[test]
    fn vectored_encoding_matches_contiguous_encoding() {
        for version in FETCH {
            let mut response = fetched();
            if version >= SESSION {
                response = response.with_session_id(8).with_error_code(1);
            }
            if version >= PREFERRED {
                response.responses[0].partitions[0].preferred_read_replica = BrokerId(4);
            }
            let body = ResponseKind::Fetch(response);
            let mut whole = BytesMut::from(&b"before"[..]);
            encode_response(&body, version, &mut whole).expect("it can be encoded");
            assert_eq!(joined(&body, version), Some((whole.to_vec(), 4)), "{version}");
        }
    }

    #[test]
    fn small_or_non_plain_messages_are_not_vectored() {
        let plain = fetched();
        let mut moved = plain.clone();
        moved.responses[2].partitions[1].current_leader = LeaderIdAndEpoch::default().with_leader_epoch(3);
        let mut small = plain.clone();
        small.responses.iter_mut().for_each(|topic| topic.partitions.truncate(3));
        let preferred = |version| {
            let mut preferred = plain.clone();
            preferred.responses[0].partitions[0].preferred_read_replica = BrokerId(4);
            (preferred, version)
        };
        let cases = [(moved, 16), (small, 16), (plain.clone().with_session_id(1), 6), preferred(10)];
        for (response, version) in cases {
            assert_eq!(joined(&ResponseKind::Fetch(response), version), None, "{version}");
        }
        assert_eq!(joined(&ResponseKind::Metadata(MetadataResponse::default()), 12), None);
    }
}
