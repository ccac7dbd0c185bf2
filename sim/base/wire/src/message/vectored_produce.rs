//! Encodes plain Produce requests of any version without copying their records, which go straight to the
//! socket.

use std::ops::RangeInclusive;

use bytes::{Bytes, BytesMut};
use trial_messages::produce_request::{PartitionProduceData, TopicProduceData};
use trial_messages::{ProduceRequest, RequestKind};

use super::plain::has_no_tagged_fields;
use crate::Fields;

/// Record sets of at least this many bytes are passed by reference. Copying a smaller one is cheaper than
/// giving the socket an extra slice.
const ZERO_COPY_MIN: usize = 4 << 10;

/// All versions of Kafka 4.
const PRODUCE: RangeInclusive<i16> = 3..=13;
/// The first flexible version (KIP-482).
const FLEXIBLE: i16 = 9;
/// The first version that names topics by id (KIP-516).
const TOPIC_ID: i16 = 13;

/// Appends a Produce request body to `out`. Large record sets go to `apart` instead, with their position in
/// `out`. Returns false and appends nothing for other requests, or if there are no large record sets.
pub(super) fn request(
    body: &RequestKind,
    version: i16,
    out: &mut BytesMut,
    apart: &mut Vec<(usize, Bytes)>,
) -> bool {
    let RequestKind::Produce(request) = body else { return false };
    let mut partitions = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
    let fits = partitions.any(|p| p.records.as_ref().is_some_and(|records| records.len() >= ZERO_COPY_MIN))
        && PRODUCE.contains(&version)
        && has_no_tagged_fields(request)
        && is_expressible(request);
    if fits {
        put_request(request, version, &mut Fields::new(out), apart);
    }
    fits
}

/// Returns true if all strings are short enough for every version.
fn is_expressible(request: &ProduceRequest) -> bool {
    let fits = |name: &str| i16::try_from(name.len()).is_ok();
    request.transactional_id.as_ref().is_none_or(|id| fits(id))
        && request.topic_data.iter().all(|t| fits(&t.name))
}

fn put_request(
    request: &ProduceRequest,
    version: i16,
    out: &mut Fields<'_>,
    apart: &mut Vec<(usize, Bytes)>,
) {
    let flexible = version >= FLEXIBLE;
    out.put_text(flexible, request.transactional_id.as_ref().map(|id| id.as_str()));
    out.put_i16(request.acks);
    out.put_i32(request.timeout_ms);

    out.put_len(flexible, Some(request.topic_data.len()));
    for TopicProduceData { name, topic_id, partition_data, .. } in &request.topic_data {
        match version {
            TOPIC_ID.. => out.put(*topic_id.as_bytes()),
            _ => out.put_text(flexible, Some(name)),
        }

        out.put_len(flexible, Some(partition_data.len()));
        for PartitionProduceData { index, records, .. } in partition_data {
            out.put_i32(*index);
            out.put_len(flexible, records.as_ref().map(Bytes::len));
            match records {
                Some(records) if records.len() >= ZERO_COPY_MIN => {
                    apart.push((out.position(), records.clone()))
                }
                Some(records) => out.put_slice(records),
                None => {}
            }
            out.put_no_tagged_fields(flexible);
        }
        out.put_no_tagged_fields(flexible);
    }

    out.put_no_tagged_fields(flexible);
}

#[cfg(test)]
mod tests {
    use trial_messages::StrBytes;
    use trial_messages::{MetadataRequest, TopicName, TransactionalId};
    use uuid::Uuid;

    use super::request as request_around;
    use super::*;
    use crate::message::encode_request;

    fn produced(lens: &[Option<usize>]) -> ProduceRequest {
        let partition = |(index, len): (usize, &Option<usize>)| {
            let records = len.map(|len| Bytes::from(vec![index as u8; len]));
            PartitionProduceData::default().with_index(index as i32).with_records(records)
        };
        let topic = TopicProduceData::default()
            .with_name(TopicName(StrBytes::from_static_str("orders")))
            .with_topic_id(Uuid::from_u128(9))
            .with_partition_data(lens.iter().enumerate().map(partition).collect());
        ProduceRequest::default().with_acks(-1).with_timeout_ms(3).with_topic_data(vec![
            topic.clone(),
            TopicProduceData::default(),
            topic,
        ])
    }

    #[test]
    fn vectored_encoding_matches_contiguous_encoding() {
        let plain =
            produced(&[None, Some(0), Some(ZERO_COPY_MIN - 1), Some(ZERO_COPY_MIN), Some(3 * ZERO_COPY_MIN)]);
        let id = TransactionalId(StrBytes::from_static_str("billing-0"));
        for request in [plain.clone(), plain.with_transactional_id(Some(id))] {
            let body = RequestKind::Produce(request);
            for version in PRODUCE {
                let mut whole = BytesMut::from(&b"before"[..]);
                encode_request(&body, version, &mut whole).expect("it can be encoded");
                let (mut out, mut apart) = (BytesMut::from(&b"before"[..]), Vec::new());
                assert!(request_around(&body, version, &mut out, &mut apart));
                assert_eq!(apart.len(), 4);
                for (at, records) in apart.iter().rev() {
                    let rest = out.split_off(*at);
                    out.extend_from_slice(records);
                    out.extend_from_slice(&rest);
                }
                assert_eq!(out, whole, "{version}");
            }
        }
    }

    #[test]
    fn small_or_non_plain_messages_are_not_vectored() {
        let large = produced(&[Some(ZERO_COPY_MIN)]);
        let mut tagged = large.clone();
        tagged.unknown_tagged_fields.insert(7, Bytes::from_static(b"x"));
        let long = TransactionalId(StrBytes::from_string("x".repeat(40_000)));
        let cases = [
            (RequestKind::Produce(produced(&[Some(ZERO_COPY_MIN - 1)])), 9),
            (RequestKind::Produce(tagged), 9),
            (RequestKind::Produce(large.clone().with_transactional_id(Some(long))), 9),
            (RequestKind::Produce(large), 99),
            (RequestKind::Metadata(MetadataRequest::default()), 9),
        ];
        for (body, version) in cases {
            let (mut out, mut apart) = (BytesMut::new(), Vec::new());
            assert!(!request_around(&body, version, &mut out, &mut apart));
            assert_eq!((out.len(), apart.len()), (0, 0));
        }
    }
}
